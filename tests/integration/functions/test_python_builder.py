"""What Python's builder refuses, and how it names functions. These tests run programs, but no job."""

import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

from cluster import DEADLINE_S
from fake_engine import SDK

HEAD = """\
import math, weir
LIMIT = 5
SEEN = {0: [[]]}
def slow(speed: float) -> bool: return speed < LIMIT
def known(speed: float) -> bool: return speed in SEEN
def above(limit): return lambda speed: speed > limit
job = weir.Job("test")
s = job.table("cars")
"""

REFUSED = [
    ("s.filter(above(3))", "the lambda is a closure over limit"),
    ("s.filter(lambda speed, low=LIMIT: speed > low)", "closure over its defaults"),
    ("for low in (1, 2): s.filter(lambda speed: speed > low)", "the lambda reads 'low', which a host would not know"),
    ("s.filter(slow); LIMIT = 6; job.run()", "slow reads 'LIMIT', which has changed"),
    ("SEEN[1] = 2; s.filter(lambda speed: known(speed))", "reads 'SEEN', which has changed"),
    ("slow.limit = 3; s.filter(lambda speed: speed > slow.limit)", "reads 'slow', which has changed"),
    ("SEEN[0][0].append(1); s.filter(known)", "reads 'SEEN', which has changed"),
    ("s.filter(lambda speed: speed > len(__import__('os').getenv('WEIR_SCRIPT')))", "reads WEIR_SCRIPT from the environment"),
    ("def late(speed): return True\ns.filter(late)", "could not find late; define it at the top level, above the line"),
    ("s.map(lambda speed: speed)", "name it, as in returns=float"),
    ("s.filter(lambda speed: (yield speed))", "belongs in flat_map()"),
    ("s.flat_map(slow)", "belongs in map()"),
    ("s.key_by('id').tumble('ts', 5).into('t')", "into() cannot follow a window"),
    ("s.key_by(slow)", "compute a key with add_column()"),
    ("s.tumble('ts', 0.0001)", "whole number of milliseconds"),
    ("s.key_by('id').join(s)", "as many keys"),
    ("s.aggregate(slow)", "needs a class with @weir.aggregate"),
    ("s.into('t'); s.print()", "can have no other output"),
    ("s.reduce(lambda a, b: a, 'speed'); s.reduce(lambda a, b: b, 'speed')", "choose another with name="),
    ("job.sql_file('nowhere.sql')", "cannot read nowhere.sql"),
    ("weir.file('../x')", "leaves it"),
]

# The lines of a module, in which N is the number of the program's arguments, and what a function reads of it.
DEPENDENT = [
    ("X = N", "own.X"), ("X = N", "getattr(own, 'X')"), ("X = N\ndef f(): return [X for _ in 'a']", "own.f()"),
    ("def f():\n    import deep.er\n    return deep.er.N", "own.f()"), ("from deep import er", "own.er.N"),
    ("class C: pass\nX = C()\nX._n = [{'a': (N,)}]", "own.X"), ("class C:\n    n = N\nclass X(C): pass", "own.X"),
    ("class C:\n    __slots__ = ('n',)\nX = C()\nX.n = N", "own.X"), ("class X:\n    @property\n    def n(self): return N", "own.X"),
    ("@dataclasses.dataclass\nclass X:\n    n: list = dataclasses.field(default_factory=lambda: [N])", "own.X"),
    ("class E(enum.Enum):\n    A = 1\n    B = 2\nX = E(N)", "own.X"), ("X = (lambda n: lambda: n)(N)", "own.X"),
    ("def X(n=N): pass", "own.X"), ("def X(*, n=N): pass", "own.X"), ("@functools.cache\ndef X(): return N", "own.X"),
    ("X = functools.partial(max, N)", "own.X"), ("X = (min, max)[N - 1]", "own.X"), ("X = {N}.__contains__", "own.X"),
    ("X = [*range(1000), N]", "own.X"), ("X = {str(i): {N} for i in range(300)}", "own.X"), ("X = [N]\nX.append(X)", "own.X"),
    ("X = f'/api/{N}'", "own.X"), ("X = pathlib.Path(__file__).parent / str(N)", "own.X"), ("X = re.compile('a' * 300 + str(N))", "own.X"),
    ("X = decimal.Decimal(N)", "own.X"), ("X = datetime.date(2026, 1, N)", "own.X"), ("X = textwrap.TextWrapper(N)", "own.X"),
    ("X = configparser.ConfigParser()\nX['a'] = {'n': N}", "own.X"),
]
IMPORTS = "import configparser, dataclasses, datetime, decimal, enum, functools, logging, pathlib, re, sys, textwrap, threading, time\n"
# Two runs must agree on these, although they differ inside.
STEADY = "STARTED = time.time()\nX = [logging.getLogger('own'), threading.Lock(), object(), {'a', 'b', 'c'}, sys.stderr, re.compile('a').match]"


class PythonBuilder(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="weir-it-")))

    def run_program(self, source: str, *arguments: str) -> subprocess.CompletedProcess[str]:
        (self.folder / "job.py").write_text(source)
        environment = {"PYTHONPATH": str(SDK), "WEIR_SCRIPT": "/dev/stdout"}
        return subprocess.run([sys.executable, "-S", "job.py", *arguments], cwd=self.folder, env=environment, capture_output=True, text=True,
                              timeout=DEADLINE_S, check=False)

    def functions(self, source: str) -> list[tuple[str, str]]:
        result = self.run_program(source + "\njob.run()")
        self.assertEqual(result.returncode, 0, result.stderr)
        return re.findall(r"FUNCTION `(\w+)` AS '(.*?)(?: READS.*)?' LANGUAGE", result.stdout)

    def test_mistakes_are_refused_at_their_line(self) -> None:
        for line, message in REFUSED:
            result = self.run_program(HEAD + line)
            self.assertEqual(result.returncode, 1, line)
            self.assertRegex(result.stderr, rf"\Aerror: job.py:{9 + line.count(chr(10))}: .*{re.escape(message)}.*\n\Z")

    def test_the_checksums_tell_when_a_value_depends_on_the_arguments(self) -> None:
        cases = [*DEPENDENT, (STEADY, "own.X")]
        for number, (lines, _) in enumerate(cases):
            (self.folder / f"own{number}.py").write_text(f"{IMPORTS}N = len(sys.argv)\n{lines}")
        (self.folder / "deep").mkdir()
        (self.folder / "deep/er.py").write_text("import sys\nN = len(sys.argv)")
        source = "import deep.er, weir\n" + "".join(f"import own{number}\n" for number in range(len(cases))) + "job = weir.Job('j')\n"
        source += "".join(f"job.table('t').filter(lambda n: {read.replace('own', f'own{number}')})\n" for number, (_, read) in enumerate(cases))
        runs = [self.run_program(source + "job.run()", *arguments) for arguments in ([], [], ["more"])]
        first, again, other = (re.findall(r" READS (.*?)'", run.stdout) for run in runs)
        self.assertEqual(len(first), len(cases), runs[0].stderr)
        self.assertEqual(first, again)
        self.assertEqual([lines for (lines, _), a, b in zip(cases, first, other, strict=True) if a == b], [STEADY])

    def test_names_do_not_depend_on_other_lines(self) -> None:
        own = "s.filter(lambda speed: speed > 1).key_by('id').reduce(lambda a, b: a + b, 'speed')\n"
        other = "\ns.filter(lambda id: id > 1).reduce(lambda a, b: a, 'id')\n"
        before, after = ([name for name, _ in self.functions(HEAD + source)] for source in (own, other + own))
        self.assertEqual(before, ["cars_filter_speed", "cars_reduce_speed"])
        self.assertEqual(after[2:], before)

    def test_the_symbols_of_rows_and_partials_are_stable(self) -> None:
        source = "s.filter(lambda row: row.v > row['a b'])\ns.filter(__import__('functools').partial(slow))"
        self.assertEqual([symbol for _, symbol in self.functions(HEAD + source)], ["filter row:76,612062 __main__.lambda:9:9", "filter partial:0:__main__.slow"])

    def test_lambdas_of_one_line_are_told_apart(self) -> None:
        line = "s.filter(lambda x: math.floor(x) > 1).filter(lambda x: math.floor(x) > 1.0).filter(lambda x: any(y for y in x))"
        self.assertEqual([symbol for _, symbol in self.functions(HEAD + line)],
                         [f"filter __main__.lambda:9:{found.start()}" for found in re.finditer("lambda", line)])

    def test_own_modules_and_files_go_with_the_program(self) -> None:
        for name in ("lib/__init__.py", "lib/geo.py", "unused.py", "data/model.json"):
            (self.folder / name).parent.mkdir(exist_ok=True)
            (self.folder / name).write_text("def far(x): return x")
        result = self.run_program(f"import lib.geo, weir\nweir.file('data/model.json')\n{HEAD}s.filter(lib.geo.far)\njob.run()")
        self.assertIn("AS 'filter __main__:lib.geo.far READS lib.geo.far=", result.stdout)
        self.assertIn(" LANGUAGE PYTHON USING FILE 'job.py', FILE 'data/model.json', "
                      "FILE 'lib/__init__.py', FILE 'lib/geo.py';", result.stdout)
