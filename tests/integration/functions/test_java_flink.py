"""The same jar gives the same rows in Flink and in Weir. java/flink_rows.json has the rows that Flink gave."""

import json
import os
import pathlib
import re
import subprocess
import tempfile
import unittest

from cluster import BUILD, ROOT
from host_cases import final_rows
from java_jars import (
    DEADLINE_S,
    HERE,
    JAVA,
    SOURCES,
    build_jar,
    cases,
    class_path,
    declarations,
    query_of,
)
from servers import large, soak_only

RECORDED = HERE / "flink_rows.json"


class JavaLikeFlink(unittest.TestCase):
    maxDiff = None

    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="weir-test-")))
        self.script = declarations(build_jar(self.folder / "functions.jar", *SOURCES))

    @large
    def test_flink_gives_the_recorded_rows(self) -> None:
        """With WEIR_RECORD=1 this runs only the cases that the file lacks, and adds them."""
        recorded = json.loads(RECORDED.read_text())
        is_recording = os.environ.get("WEIR_RECORD") == "1"
        wanted = [case for case in cases() if not is_recording or case not in recorded]
        installed = subprocess.run([ROOT / "tests/bench/peers/install.sh", "flink", "2.2.0", "5.0.0-2.2"], stdout=subprocess.PIPE, text=True, check=True)
        flink = pathlib.Path(installed.stdout.splitlines()[-1])
        build_jar(self.folder / "run.jar", HERE / "flink/RunInFlink.java", libraries=flink)
        local = "".join(f"SET '{name}' = '127.0.0.1';\n" for name in ("rest.bind-address", "jobmanager.bind-host", "taskmanager.bind-host", "taskmanager.host"))
        (self.folder / "all.sql").write_text(local + self.script + "".join(query_of(case) + ";\n" for case in wanted))
        said = subprocess.run([*JAVA, "-Dfile.encoding=UTF-8", "--add-opens=java.base/java.util=ALL-UNNAMED", "-cp", f"run.jar:{class_path(flink)}",
                               "RunInFlink", "all.sql"], cwd=self.folder, stdout=subprocess.PIPE, encoding="utf-8", check=True, timeout=3 * DEADLINE_S)
        results: list[list[str] | None] = []
        rows: list[str] = []
        for line in said.stdout.splitlines():
            if line.startswith("ROW "):
                rows.append(line.removeprefix("ROW "))
            elif line == "DONE" or line.startswith("REFUSED "):
                if line != "DONE":
                    print(wanted[len(results)], line)
                results.append(sorted(rows) if line == "DONE" else None)
                rows = []
        found = dict(zip(wanted, results, strict=True))
        if is_recording:
            RECORDED.write_text(json.dumps({case: (recorded | found)[case] for case in cases()}, indent=1, ensure_ascii=False) + "\n")
        else:
            self.assertEqual(found, recorded)

    def run_in_weir(self, query: str) -> subprocess.CompletedProcess[str]:
        (self.folder / "cases.sql").write_text(f"SET 'restart-strategy.type' = 'none';\n{self.script}{query};\n")
        return subprocess.run([BUILD / "weir", "run", "--local", "cases.sql"], cwd=self.folder, env={**os.environ, "TZ": "UTC"},
                              stdin=subprocess.DEVNULL, capture_output=True, encoding="utf-8", timeout=DEADLINE_S, check=False)

    def test_weir_gives_the_recorded_rows(self) -> None:
        self.assert_recorded_rows(cases())

    def test_the_runtime_of_flink_1_gives_them_too(self) -> None:
        self.script = "SET 'functions.java.flink' = '1.20';\n" + self.script
        process_functions = re.findall(r"class (\w+) extends ProcessTableFunction", (HERE / "Processes.java").read_text())
        self.assert_recorded_rows([case for case in cases() if not any(f"j_{name.lower()}(" in case for name in process_functions)])

    def assert_recorded_rows(self, chosen: list[str]) -> None:
        """All cases are one job, since each start of a JVM takes a second."""
        recorded = json.loads(RECORDED.read_text())
        wanted = [case for case in chosen if recorded[case] is not None]
        result = self.run_in_weir("\nUNION ALL\n".join(f"SELECT {i}, v FROM ({query_of(case)}) AS q (v)" for i, case in enumerate(wanted)))
        self.assertEqual(result.returncode, 0, result.stderr)
        found: dict[str, list[str]] = {case: [] for case in wanted}
        for row in final_rows(result.stdout):
            number, _, text = row.partition(", ")
            found[wanted[int(number)]].append(text)
        self.assertEqual({case: rows for case, rows in found.items() if rows != recorded[case]},
                         {case: recorded[case] for case, rows in found.items() if rows != recorded[case]})

    @soak_only
    def test_a_raw_result_is_not_silently_cast_to_a_string(self) -> None:
        refused = self.run_in_weir("SELECT CAST(j_bits(1) AS STRING)")
        self.assertEqual(refused.returncode, 1)
        self.assertIn("the RAW result of j_bits cannot be cast", refused.stderr)
        self.assertIn("gives its serialized bytes", self.run_in_weir("SELECT CAST(b AS STRING) IS NULL FROM (SELECT j_bits(1) AS b)").stderr)

    def test_weir_refuses_what_flink_refuses(self) -> None:
        for case, rows in json.loads(RECORDED.read_text()).items():
            if rows is None:
                with self.subTest(case):
                    result = self.run_in_weir(query_of(case))
                    self.assertEqual((result.returncode, result.stdout), (1, ""))
                    self.assertRegex(result.stderr, r"cases.sql:\d+:\d+: .*j_")
