"""Python programs through the real daemons. The oracles are in this file."""

import collections
import datetime
import json
import math
import pathlib
import random
import tempfile
import unittest
from collections.abc import Callable, Iterable
from typing import Any, NamedTuple

from cluster import ROOT, read_rows, wait_for
from code_cluster import CodeCluster
from host_cases import final_rows, weir

PROGRAMS = pathlib.Path(__file__).parent / "python"


class Event(NamedTuple):
    n: int
    user: str
    amount: int
    ms: int


def grouped(events: Iterable[Event], keys: Callable[[Event], Iterable[Any]]) -> dict[Any, list[Event]]:
    groups = collections.defaultdict(list)
    for event in events:
        for key in keys(event):
            groups[key].append(event)
    return groups


def sessions(events: list[Event], gap_ms: int) -> list[list[Event]]:
    found: list[list[Event]] = []
    for event in sorted(events, key=lambda event: (event.user, event.ms)):
        if not found or found[-1][-1].user != event.user or event.ms - found[-1][-1].ms > gap_ms:
            found.append([])
        found[-1].append(event)
    return found


def expected_steps(events: list[Event]) -> dict[str, list[tuple[Any, ...]]]:
    high = [e for e in events if e.amount >= 900]
    users = grouped(events, lambda e: [e.user])
    minutes = grouped(events, lambda e: [(e.ms // 60000 * 60, e.user)])
    slides = grouped(events, lambda e: [(e.ms // 20000 * 20 - back, e.user) for back in (0, 20, 40)])
    with_odd = [(a, b) for a in high for b in users[a.user] if b.n % 2]
    following = [(a, next((b for b in own[i:] if b.n % 2), None)) for own in users.values() for i, a in enumerate(own) if a.n % 2 == 0]
    return {
        "map": [(e.n, 2 * e.n, e.user.upper()) for e in high],
        "lambda": [(e.n, e.amount / 2) for e in high],
        "flat_map": [(e.n, part) for e in high for part in (*e.user, e.n)],
        "async": [(-e.n, sign * e.n) for e in high if e.n % 2 for sign in (1, -1)],
        "sql": [(2 * e.n,) for e in high],
        "tumble": [(*key, max(collections.Counter(e.amount % 5 for e in own).values()), sum(e.amount for e in own)) for key, own in minutes.items()],
        "slide": [(*key, len({e.amount for e in own})) for key, own in slides.items()],
        "session": [(own[0].user, own[0].n, max(e.amount for e in own)) for own in sessions(events, 1995)],
        "reduce": [(*key, sum(e.amount for e in own)) for key, own in minutes.items()],
        "builtin": [(*key, max(e.amount for e in own)) for key, own in minutes.items()],
        "join": [(e.n, "top") for e in high if e.amount == 999],
        "window_join": [(a.n, b.n) for a, b in with_odd if a.ms // 1000 == b.ms // 1000],
        "interval_join": [(a.n, b.n) for a, b in with_odd if 0 <= b.ms - a.ms <= 500],
        "process": [(own[0].user, len(own), sum(e.amount for e in own)) for own in sessions(events, 1995)],
        "side_output": [(e.user, e.amount) for e in events if e.amount > 990],
        "connect": [(a.n, b.n) for a, b in following if b is not None],
        "broadcast": [(user, "end", sum(e.amount for e in own) * {"u1": 2, "u2": 3}.get(user, 0)) for user, own in users.items()],
    }


class Ledger:
    """What ledger.py does, with a dict and a list."""

    def __init__(self) -> None:
        self.entries: dict[int, list[int]] = {}
        self.log: list[int] = []

    def answer(self, n: int, step: str, slot: int) -> int:
        if step == "scan":
            return sum(key + values[-1] for key, values in self.entries.items()) + sum(self.log)
        if step == "put":
            self.entries[slot], self.log = [n], [*self.log, n]
        elif step == "grow":
            self.entries.get(slot, []).append(n)
        elif step == "remove":
            self.entries.pop(slot, None)
        elif step == "pop":
            self.log = self.log[:-1]
        elif step == "clear":
            self.entries, self.log = {}, []
        return len(self.entries.get(slot, [])) + (self.log[slot % len(self.log)] if self.log else 0)


class PythonPrograms(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="weir-it-")))

    def test_every_step_of_the_builder(self) -> None:
        rng = random.Random(1)
        events = [Event(n, f"u{rng.randrange(20)}", rng.randrange(1000), 10**8 + 30 * n) for n in range(6000)]
        (self.folder / "events").mkdir()
        arrivals = sorted(events, key=lambda event: event.ms + rng.randrange(4000))
        (self.folder / "events/all.json").write_text("".join(json.dumps(event._asdict()) + "\n" for event in arrivals))
        result = weir("run", "--local", "--var", f"folder={self.folder}", PROGRAMS / "steps.py")
        self.assertEqual(result.returncode, 0, result.stderr)
        found = collections.defaultdict(list)
        for row in read_rows(self.folder / "results"):
            found[row["step"]].append(row["result"])
        for step, rows in expected_steps(events).items():
            with self.subTest(step):
                self.assertTrue(rows)
                self.assertEqual(collections.Counter(found[step]), collections.Counter(" ".join(map(str, row)) for row in rows))

    def test_state_survives_a_release_a_rescaling_and_a_kill(self) -> None:
        rng = random.Random(2)
        ledgers, answers, sums = [Ledger() for _ in range(3)], {}, [0, 0, 0]
        cluster = self.enterContext(CodeCluster(slots=2))
        for name in ("steps", "answers", "sums"):
            (self.folder / name).mkdir()

        def feed(first: int, count: int) -> None:
            lines = []
            for n in range(first, first + count):
                step = rng.choices(["put", "grow", "remove", "pop", "scan"], [600, 200, 100, 100, 3])[0]
                row: dict[str, Any] = {"n": n, "account": rng.randrange(3), "step": "clear" if n == 5500 else step, "slot": rng.randrange(2000)}
                answers[n] = ledgers[row["account"]].answer(n, row["step"], row["slot"])
                sums[row["account"]] += n if row["step"] == "put" else 0
                lines.append(json.dumps(row) + "\n")
            (self.folder / "part").write_text("".join(lines))
            (self.folder / "part").rename(self.folder / f"steps/{first}.json")

        def has_sums() -> bool:
            return {(row["account"], row["n"]) for row in read_rows(self.folder / "sums")} >= set(enumerate(sums))

        def check() -> None:
            wait_for(lambda: len(read_rows(self.folder / "answers")) >= len(answers) and has_sums(), "all rows are published")
            self.assertEqual(sorted((row["n"], row["answer"]) for row in read_rows(self.folder / "answers")), sorted(answers.items()))

        def submit(source: str, *words: str) -> None:
            result = cluster.weir(*words, "--var", f"folder={self.folder}", str(cluster.write("ledger.py", source)))
            self.assertEqual(result.returncode, 0, result.stdout + result.stderr)

        source = (PROGRAMS / "ledger.py").read_text()
        feed(0, 4000)
        submit(source, "run", "-d")
        check()
        source = source.replace("# further fields", "more: int = 1").replace("# further steps", "\nsteps.filter(lambda n: n > 0)")
        submit(source, "release", "-p", "2", "ledger")
        feed(4000, 2000)
        cluster.taskmanagers.pop().kill()
        cluster.start_taskmanager()
        check()

    def test_own_modules_are_prepared_by_the_program(self) -> None:
        (self.folder / "lib").mkdir()
        (self.folder / "lib/scale.py").write_text("FACTOR = 1\ndef scaled(n: int) -> int: return FACTOR * n")
        (self.folder / "job.py").write_text("import lib.scale, weir\nlib.scale.FACTOR = 3\njob = weir.Job('j')\n"
                                            "job.query('SELECT 2 AS n').map(lib.scale.scaled).print()\njob.run()")
        result = weir("run", "--local", self.folder / "job.py")
        self.assertEqual(final_rows(result.stdout), ["6"], result.stderr)

    def test_a_value_that_differs_in_the_host_is_refused(self) -> None:
        """test_python_builder.py has the other kinds of values."""
        (self.folder / "config.py").write_text("import pathlib\nHERE = pathlib.Path(__file__).parent\nLIMIT = 1 + pathlib.Path('more').exists()\n"
                                               "def is_small(n: int) -> bool: return n < LIMIT and HERE.is_dir()")
        (self.folder / "job.py").write_text("import config, weir\njob = weir.Job('j')\njob.query('SELECT 0 AS n').filter(config.is_small).print()\njob.run()")
        (self.folder / "more").touch()
        result = weir("run", "--local", "job.py", folder=self.folder)
        self.assertRegex(result.stderr, r"job\.py:3: .*'config.LIMIT' has another value here")
        (self.folder / "more").unlink()
        result = weir("run", "--local", "job.py", folder=self.folder)
        self.assertEqual(final_rows(result.stdout), ["0"], result.stderr)

    def test_collections_in_a_state_keep_their_class(self) -> None:
        def run(field: str, add: str, result: str) -> tuple[list[str], str]:
            (self.folder / "own.py").write_text(f"import weir\nfrom collections import *\n@weir.aggregate\nclass Seen:\n    {field}\n"
                                                f"    def add(self, n: int): {add}\n    def result(self) -> int: return {result}")
            done = weir("sql", "--local", "-e", "CREATE FUNCTION seen AS 'own.Seen' LANGUAGE PYTHON USING FILE 'own.py';"
                        "SELECT seen(n) FROM (VALUES (1), (1), (2)) AS t (n)", folder=self.folder)
            return final_rows(done.stdout), done.stderr

        fields = "a: defaultdict[int, dict[int, int]] = defaultdict(lambda: defaultdict(int)); b: dict[int, int] = Counter()"
        self.assertEqual(run(fields, "self.a[n][0] += 1; self.b.update([n])", "10 * self.a[1][0] + self.b[1] + self.a[7][7]")[0], ["22"])
        self.assertIn("this deque would come back as a list", run("a: list[int] = deque(maxlen=2)", "self.a.append(n)", "0")[1])
        self.assertIn("this Counter would come back as a dict", run("a: dict[int, int]", "self.a = Counter([n])", "0")[1])

    def test_a_list_that_would_not_be_state_is_refused(self) -> None:
        (self.folder / "job.py").write_text("import weir\n@weir.aggregate\nclass Seen:\n    n: int = 0\n    seen = bytearray()\n"
                                            "    def add(self, n: int): self.seen.append(n)\n    def result(self) -> int: return len(self.seen)\n"
                                            "job = weir.Job('j')\njob.query('SELECT 1 AS k, 1 AS n').key_by('k').aggregate(Seen).print()\njob.run()")
        self.assertIn("'seen' of Seen has no annotation", weir("run", "--local", self.folder / "job.py").stderr)

    def test_decimals_keep_all_their_digits(self) -> None:
        result = weir("sql", "--local", "-e", "CREATE FUNCTION more(x DECIMAL(38, 18)) RETURNS DECIMAL(38, 18) LANGUAGE PYTHON AS $$ return x + 1 $$;"
                      "SELECT more(CAST('12345678901234567890.123456789012345678' AS DECIMAL(38, 18)))")
        self.assertEqual(final_rows(result.stdout), ["12345678901234567891.123456789012345678"], result.stderr)

    def test_the_examples(self) -> None:
        def rows(*words: str | pathlib.Path) -> list[list[str]]:
            result = weir(*words)
            self.assertEqual(result.returncode, 0, result.stderr)
            return [row.split(", ") for row in final_rows(result.stdout)]

        def input_of(example: str, table: str) -> list[list[str]]:
            return rows("sql", "--local", "-e", (ROOT / "examples/code" / example).read_text().split('"""')[3] + f"; SELECT * FROM {table}")

        probes: dict[str, tuple[str, datetime.datetime]] = {}
        alerts = []
        for card, amount, paid in sorted(input_of("fraud.py", "payments"), key=lambda row: datetime.datetime.fromisoformat(row[2])):
            now = datetime.datetime.fromisoformat(paid)
            if float(amount) < 1:
                probes[card] = amount, now
            elif float(amount) > 500 and card in probes and (now - probes[card][1]).total_seconds() <= 60:
                alerts.append([card, probes.pop(card)[0], amount, paid])
        self.assertTrue(alerts)
        self.assertCountEqual(rows("run", "--local", ROOT / "examples/code/fraud.py"), alerts)
        risky = [row for row in input_of("scoring.py", "readings") if 0.11 * float(row[1]) + 0.7 * float(row[2]) - 16 > math.log(19)]
        self.assertTrue(risky)
        self.assertCountEqual([row[:3] for row in rows("run", "--local", ROOT / "examples/code/scoring.py")], risky)
