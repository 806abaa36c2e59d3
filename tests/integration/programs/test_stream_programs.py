"""DataStream programs with `weir run --local`, compared with what real Flink prints for them."""

import os
import pathlib
import re
import tempfile
import unittest
import zipfile

from flink_programs import IS_RECORDING, Run, run_weir
from servers import large
from stream_programs import (
    GRAPHS,
    MIXED_CASES,
    ON_ROCKSDB,
    RECORD,
    all_on_flink,
    cases_jar,
    committed_lines,
    graph_arguments,
    recorded,
    recorded_graphs,
)

CASES = r"(?!graph\.|mixed\.|rocksdb\.|batch\.).*"


def recorded_batches(count: str) -> list[str]:
    return recorded(rf"batch\.{count}\..*")


class InAFolder(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="weir-it-")))

    def run_class(self, name: str, *arguments: str, runtime: str = "1.20", parallelism: int = 2, **variables: str) -> Run:
        return run_weir(self.folder, "run", "--local", "--flink", runtime, "-p", parallelism, "-c", f"stream.{name}", cases_jar(runtime), "--",
                        *arguments, environment={**os.environ, **variables})


class SameAsFlink(InAFolder):
    def assert_lines(self, run: Run, expected: list[str]) -> None:
        run.assert_ran_on_weir()
        self.assertTrue(expected)
        self.assertEqual(sorted(run.stdout.splitlines()), expected)

    def test_all_cases_on_1_20(self) -> None:
        self.assert_lines(self.run_class("Cases"), recorded(CASES))

    def test_all_cases_on_2_2_with_a_cache_of_one_entry(self) -> None:
        run = self.run_class("Cases", runtime="2.2", parallelism=1, WEIR_STATE_CACHE_ENTRIES="1")
        self.assert_lines(run, recorded(CASES))

    def test_a_program_that_chooses_rocksdb_gets_copies(self) -> None:
        self.assert_lines(self.run_class("Cases", *ON_ROCKSDB), [line.removeprefix("rocksdb.") for line in recorded("rocksdb.*")])

    def test_batch_mode_sorts_by_key_and_time(self) -> None:
        self.assert_lines(self.run_class("Batches", "2000", parallelism=3), recorded_batches("2000"))

    @large
    def test_batch_mode_spills(self) -> None:
        for runtime, parallelism in (("2.2", 1), ("1.20", 32)):
            self.assert_lines(self.run_class("Batches", "2000000", runtime=runtime, parallelism=parallelism), recorded_batches("2000000"))

    def test_parallelism_32(self) -> None:
        few = r"restartable\.(all-states|allowed-lateness|interval-join|broadcast-state|union-state|generator)"
        self.assert_lines(self.run_class("Cases", f"cases={few}", parallelism=32), recorded(few))

    @large
    def test_tables_between_streams_at_parallelism_32(self) -> None:
        self.assert_lines(self.run_class("Cases", f"cases={MIXED_CASES}", parallelism=32), recorded(MIXED_CASES))

    def test_random_graphs_of_several_hundred_subtasks(self) -> None:
        self.assert_lines(self.run_class("Cases", *graph_arguments(1, 20), parallelism=3), recorded_graphs(range(1, 21)))

    @large
    def test_all_random_graphs(self) -> None:
        for first in range(1, GRAPHS, 20):
            with self.subTest(first=first):
                run = self.run_class("Cases", *graph_arguments(first, first + 19), runtime=("1.20", "2.2")[first // 20 % 2], parallelism=first % 3 + 1)
                self.assert_lines(run, recorded_graphs(range(first, first + 20)))

    @large
    def test_the_record_is_what_flink_prints(self) -> None:
        for runtime in ("1.20", "2.2"):
            lines = all_on_flink(runtime)
            if IS_RECORDING and runtime == "1.20":
                RECORD.write_text("".join(f"{line}\n" for line in lines))
            self.assertEqual(lines, recorded(".*"))


class MainMethods(InAFolder):
    def test_files_and_collected_results(self) -> None:
        run = self.run_class("Uses", "files", "collect", "clock", "local", SUFFIX="!")
        run.assert_ran_on_weir()
        self.assertEqual(committed_lines(self.folder / "out"), ["one!", "three!", "two!"])
        self.assertEqual(run.stdout.splitlines(), ["[k@3=3, k@1=1, k@2=2]", "counted 5000", "[0 of 3, 1 of 3, 2 of 3]"])

    def test_the_timeout_applies_to_each_timer(self) -> None:
        run = self.run_class("Uses", "slow-timers")
        run.assert_ran_on_weir()
        self.assertEqual(run.stdout, "[320]\n")

    def assert_fails(self, program: str, *patterns: str) -> Run:
        run = self.run_class("Uses", program, runtime="2.2")
        self.assertEqual(run.returncode, 1, run.stderr)
        for pattern in patterns:
            self.assertRegex(run.stderr, pattern)
        return run

    def test_a_null_key_is_named(self) -> None:
        self.assert_fails("null-key", "the keyBy after it has a null key")

    def test_an_exception_names_its_line(self) -> None:
        self.assert_fails("throws", r"the step divide.* failed at Uses\.java:\d+: \"java.lang.ArithmeticException: / by zero\"")

    def test_what_weir_cannot_run_is_refused_before_the_job_starts(self) -> None:
        run = self.assert_fails("sorted-partition", r'Uses\.java:\d+: step "order": sortPartition\(\) is not supported')
        self.assertNotIn("submitted", run.stderr)
        self.assert_fails("queryable", "registerCachedFile", "queryable state is not supported")

    def test_what_the_jar_lacks_is_named_and_advice_fits_programs(self) -> None:
        with zipfile.ZipFile(cases_jar("2.2")) as whole, zipfile.ZipFile(self.folder / "job.jar", "w") as jar:
            for name in set(whole.namelist()) - {"library/Library$Dropped.class"}:
                jar.writestr(name, whole.read(name).replace(b"dropped", b"renamed") if name.startswith("library/") else whole.read(name))
        run = run_weir(self.folder, "run", "--local", "--flink", "2.2", "-c", "stream.Unlinked", "job.jar")
        self.assertEqual((run.returncode, run.stderr.count("may fail"), run.stderr.count("submitted")), (1, 2, 2), run.stderr)
        for pattern in (r'warning: step "class" may fail: Library.java:\d+ needs the class library.Library.Dropped,',
                        r'warning: step "method" may fail: Unlinked.java:\d+ uses the method library.Library.droppedMethod\(int\)',
                        r'step "field" cannot start: Unlinked.java:\d+ uses the field library.Library.droppedField',
                        "late rows were dropped.*allowedLateness"):
            self.assertRegex(run.stderr, pattern)
        self.assertEqual(re.findall(r"the static field (\S+),", run.stderr), ["Unlinked.SHARED"])
        self.assertIn("into the program's jar", run.stdout)
        self.assertNotRegex(run.stdout + run.stderr, "ADD JAR|SET '")

    def test_an_accumulator_reaches_the_program(self) -> None:
        run = self.run_class("Uses", "accumulator", runtime="2.2")
        run.assert_ran_on_weir()
        self.assertEqual(run.stdout.splitlines()[-1], "2")  # each subtask adds 1 when it opens


class HandWrittenCalls(InAFolder):
    def test_a_wrong_call_of_hosted_is_a_problem_of_the_script(self) -> None:
        (self.folder / "job.jar").write_bytes(b"PK")
        head = "CREATE FUNCTION f AS 'Main' LANGUAGE JAVA USING JAR 'job.jar'; CREATE VIEW v AS SELECT 1 AS n;\n"
        head += "CREATE VIEW c AS SELECT * FROM HOSTED(code => 'F', uid => 'c', name => 'c', bounded => TRUE);\n"
        for arguments, problem in {
            "code => 'F'": "needs the arguments",
            "code => 'G', uid => 'u', name => 'n', bounded => TRUE": "must name a function in Java",
            "code => 'F', uid => 'u', name => 'n'": "needs either `bounded`",
            "TABLE v, 0, code => 'F', uid => 'u', name => 'n'": "only the result of another call",
            "TABLE c, 1024, code => 'F', uid => 'u', name => 'n'": "from 0 to 1023",
            "TABLE c, 0, code => 'F', uid => 'c', name => 'n'": "names two operators",
            "TABLE c, code => 'F', uid => 'u', name => 'n'": "the input of a chain",
            "TABLE c, 0, code => 'F', uid => 'u', name => 'n', output => 1": "CAST.NULL AS ROW",
            "TABLE c, 0, code => 'F', uid => 'u', name => 'n', state => 'x'": "'ID NAME'",
        }.items():
            with self.subTest(arguments):
                (self.folder / "job.sql").write_text(f"{head}SELECT port FROM HOSTED({arguments});")
                run = run_weir(self.folder, "check", "job.sql")
                self.assertEqual(run.returncode, 1)
                self.assertRegex(run.stdout + run.stderr, problem)
