"""How `weir` starts, serves and ends a Flink program. test_table_programs.py compares the programs' results with Flink's."""

import contextlib
import json
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import unittest
import zipfile
from collections.abc import Iterator, Mapping

import kit
import release
from cluster import BUILD, DEADLINE_S, read_rows, wait_for
from code_cluster import CodeCluster
from deadlines import stretched
from flink_programs import HERE, Run, compile_programs, install_pyflink, run_weir
from java_jars import build_jar, flink_jars
from servers import descendants, soak_only
from test_stream_cluster import ProgramCluster

POM = """<project><properties><flink.version>{}</flink.version></properties><dependencies>
  <dependency><groupId>org.apache.flink</groupId><artifactId>flink-connector-kafka</artifactId><version>3.3.0-1.20</version></dependency>
  <dependency><groupId>org.apache.flink</groupId><artifactId>flink-streaming-java</artifactId><version>${{flink.version}}</version></dependency>
</dependencies></project>"""
ONLY_IN_FLINK_1 = "@SuppressWarnings(\"deprecation\") class Old { Object time = org.apache.flink.streaming.api.windowing.time.Time.seconds(1); }"
OPENED_AS_IN_FLINK_1 = """@SuppressWarnings("deprecation") class Old extends org.apache.flink.api.common.functions.AbstractRichFunction {
    @Override public void open(org.apache.flink.configuration.Configuration configuration) {} }"""
PYTHON_PROGRAM = """\
from pyflink.table import EnvironmentSettings, TableEnvironment
from pyflink.table.udf import udf
tables = TableEnvironment.create(EnvironmentSettings.in_streaming_mode())
tables.create_temporary_function("twice", udf(lambda n: 2 * n, result_type="INT"))
tables.execute_sql("CREATE TABLE shown (n INT) WITH ('connector' = 'print')")
try:
    tables.execute_sql("INSERT INTO shown SELECT twice(" + __import__("sys").argv[1] + ")").wait()
finally:
    print("after the job")
"""


def line_of(text: str) -> int:
    return next(number for number, line in enumerate((HERE / "launcher/Faults.java").read_text().splitlines(), 1) if text in line)


def is_running(pid: int) -> bool:
    with contextlib.suppress(OSError):
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] != "Z"
    return False


class Launcher(unittest.TestCase):
    jar: pathlib.Path

    @classmethod
    def setUpClass(cls) -> None:
        folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="weir-it-")))
        cls.jar = compile_programs(folder / "job.jar", "2.2", (HERE / "launcher").glob("*.java"))

    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="weir-it-")))
        self.out = self.folder / "out"
        self.out.mkdir()
        self.copy_jar("job.jar", {"META-INF/MANIFEST.MF": "Main-Class: Numbers\n", "META-INF/maven/a/b/pom.xml": POM.format("2.1.1")})

    def copy_jar(self, name: str, more: Mapping[str, str]) -> None:
        with zipfile.ZipFile(shutil.copy(self.jar, self.folder / name), "a") as archive:
            for path, text in more.items():
                archive.writestr(path, text)

    def weir(self, *arguments: object, environment: Mapping[str, str] | None = None) -> Run:
        return run_weir(self.folder, *arguments, environment=environment)

    def assert_fails(self, run: Run, message: str) -> None:
        self.assertEqual(run.returncode, 1, run.stderr)
        self.assertIn(message, run.stderr)

    def await_more_rows(self, label: str | None = None) -> None:
        before = len(read_rows(self.out))
        wait_for(lambda: any(label in (None, row["label"]) for row in self.rows()[before:]), "more rows are committed", 4 * DEADLINE_S)

    def rows(self) -> list[dict[str, object]]:
        return sorted(read_rows(self.out), key=lambda row: row["n"])

    def assert_each_number_once(self) -> None:
        numbers = [row["n"] for row in self.rows()]
        self.assertEqual(numbers, list(range(1, len(numbers) + 1)))

    @contextlib.contextmanager
    def running(self, *arguments: object, ended_by: signal.Signals) -> Iterator[subprocess.Popen[bytes]]:
        """Signals only the client, and then expects all its processes and temporary files to go."""
        scratch = pathlib.Path(tempfile.mkdtemp(dir=self.folder))
        client = subprocess.Popen([BUILD / "weir", *map(str, arguments)], cwd=self.folder, env={**os.environ, "TMPDIR": str(scratch)},
                                  stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(client.kill)
        yield client
        pids = list(descendants(client.pid))
        client.send_signal(ended_by)
        client.wait(stretched(DEADLINE_S))
        wait_for(lambda: not any(map(is_running, pids)) and not list(scratch.iterdir()), "nothing is left behind")

    def test_state_survives_a_kill_and_ctrl_c(self) -> None:
        command = ["run", "--state", "state", "job.jar", "--", self.out]
        with self.running(*command, ended_by=signal.SIGKILL):
            self.await_more_rows()
        with self.running(*command, ended_by=signal.SIGINT) as client:
            self.await_more_rows()
        self.assertEqual(client.returncode, 130)
        self.assert_each_number_once()
        self.assert_fails(self.weir(*command, "other"), "state")

    def test_a_job_on_a_cluster_is_released_killed_and_restored(self) -> None:
        with CodeCluster() as cluster:
            environment = cluster.client_environment()
            first = self.weir("run", "-d", "job.jar", "--", self.out, "a", environment=environment)
            first.assert_ran_on_weir()
            self.assertRegex(first.stdout, r"^[0-9a-f]{32}\n$")
            self.await_more_rows("a")
            cluster.taskmanagers[0].kill()
            cluster.start_taskmanager()
            planned = self.weir("plan", "--against", "numbers", "job.jar", "--", self.out, "b", environment={**environment, "STORES": "1"})
            self.assertEqual(planned.returncode, 0, planned.stderr)
            self.assertIn("defined [n]", planned.stderr)
            self.assertNotIn("stored", cluster.weir("sql", "-e", "SHOW TABLES FROM cluster.default_database").stdout)
            self.await_more_rows("a")
            released = self.weir("release", "numbers", "job.jar", "--", self.out, "b", environment=environment)
            self.assertEqual(released.returncode, 0, released.stderr)
            self.await_more_rows("b")
            savepoint = cluster.weir("stop", "numbers", self.folder / "savepoints").stdout.strip()
            self.weir("run", "-d", "-s", savepoint, "job.jar", "--", self.out, "c", environment=environment).assert_ran_on_weir()
            self.await_more_rows("c")
            waiting = self.weir("run", "-d", "-c", "Faults", "job.jar", "--", "endless", environment=environment)
            waiting.assert_ran_on_weir()
            cluster.wait_state(waiting.stdout.strip(), "RUNNING")
        self.assert_each_number_once()

    def test_check_stops_at_the_first_job(self) -> None:
        run = self.weir("check", "job.jar", "--", self.out, environment={**os.environ, "STORES": "1"})
        self.assertEqual(run.stdout, "native  INSERT INTO written\njob.jar: OK\n")
        self.assertEqual(run.stderr, "defined [n]\n")
        self.assertEqual(list(self.out.iterdir()), [])
        report = json.loads(self.weir("check", "--json", "-c", "Faults", "job.jar", "--", "column").stdout)
        self.assertEqual([(problem["file"], problem["line"]) for problem in report["problems"]], [("Faults.java", line_of('"column"'))])

    def test_errors_name_the_programs_line(self) -> None:
        def fault(name: str) -> Run:
            return self.weir("run", "--local", "-c", "Faults", "job.jar", "--", name)

        run = fault("column")
        self.assert_fails(run, f"weir: Faults.java:{line_of('missing')}: t has no column `missing`")
        self.assertIn("flink-sql-connector-kafka-3.3.0-1.20.jar is ignored", run.stderr)
        self.assertNotIn("\tat ", run.stderr)
        self.assert_fails(fault("throw"), f"has failed in Faults.java:{line_of('no input')}: java.lang.IllegalStateException: no input")
        run = fault("job")
        self.assert_fails(run, f"Faults.java:{line_of('CAST(s')}: CAST")
        self.assertEqual(run.stdout, "")

    def test_the_command_waits_for_jobs_of_the_same_name(self) -> None:
        run = self.weir("run", "--local", "--json", "-c", "Faults", "job.jar", "--", "twice")
        run.assert_ran_on_weir()
        self.assertEqual(run.stdout.count('\n  "state": "FINISHED"'), 2, run.stdout)
        self.assertIn('nowhere-2"', run.stdout)

    def test_what_weir_lacks_is_refused(self) -> None:
        self.copy_jar("bundle.jar", {"META-INF/services/org.apache.flink.table.factories.Factory": "org.example.MissingPlannerFactory"})
        run = self.weir("run", "--local", "--flink", "2.2", "-c", "Faults", "bundle.jar", "--", "unsupported")
        expected = ["a compiled plan", "the Java catalog", "use toChangelogStream", "CREATE TABLE AS in an environment", "a number of rows",
                    "own", "built before `v`", "built before `v`"]
        for line, words in zip(run.stdout.splitlines(), expected, strict=True):
            self.assertIn(words, line)

    def test_a_bad_jar_or_class_is_refused(self) -> None:
        (self.folder / "damaged.jar").write_bytes(self.jar.read_bytes()[:1000])
        self.copy_jar("old.jar", {"META-INF/maven/a/b/pom.xml": POM.format("1.12.7")})
        self.copy_jar("fat.jar", {".flink-runtime.version.properties": "project.version=1.11.2"})
        self.copy_jar("bare.jar", {})
        (self.folder / "job.sql").write_text("SELECT 1")
        for arguments, message in [(["damaged.jar"], "damaged.jar is not a valid jar"),
                                   (["damaged.jar", "--flink", "2.2"], "damaged.jar is not a valid jar"),
                                   (["absent.jar"], "cannot open the program absent.jar"),
                                   (["old.jar"], "old.jar was built for Flink 1.12, but Weir needs 1.13 or later"),
                                   (["fat.jar"], "fat.jar was built for Flink 1.11"),
                                   (["bare.jar", "--flink", "2.2"], "bare.jar names no main class"),
                                   (["job.jar", "-c", "Absent"], "job.jar has no class Absent"),
                                   (["job.jar", "-c", "Numbers$Label"], "has no method public static void main"),
                                   (["job.sql", "-c", "Main"], "job.sql is not one")]:
            with self.subTest(arguments=arguments):
                self.assert_fails(self.weir("run", "--local", *arguments), message)

    def test_a_pyflink_program_says_what_to_install(self) -> None:
        (self.folder / "job.py").write_text(PYTHON_PROGRAM)
        subprocess.run(["python3", "-m", "venv", "--without-pip", self.folder / "bare"], check=True)
        run = self.weir("run", "--local", "job.py", environment={**os.environ, "WEIR_PYTHON": str(self.folder / "bare/bin/python")})
        self.assert_fails(run, "-m pip install 'apache-flink==2.2.*'")
        pinned = next(self.folder.glob("bare/lib/python*/site-packages")) / "apache_flink.dist-info"
        pinned.mkdir()
        for version in ("1.16.3", "1.19.1"):
            (pinned / "METADATA").write_text(f"Name: apache-flink\nVersion: {version}\n")
            run = self.weir("run", "--local", "job.py", environment={**os.environ, "WEIR_PYTHON": str(self.folder / "bare/bin/python")})
            self.assert_fails(run, f"but {version} is installed; run `{self.folder}/bare/bin/python -m pip install 'apache-flink==1.20.*'`")

    def test_a_function_with_the_old_open_runs_on_flink_1(self) -> None:
        (self.folder / "Old.java").write_text(OPENED_AS_IN_FLINK_1)
        compile_programs(self.folder / "old.jar", "1.20", [self.folder / "Old.java", HERE / "launcher/Faults.java"])
        self.assertEqual(self.weir("run", "--local", "-c", "Faults", "old.jar", "--", "runtime").stdout, "1.20\n")

    def test_the_old_open_does_not_change_the_runtime_of_a_stored_job(self) -> None:
        program = ["-c", "Counts", str(build_jar(self.folder / "counts.jar", HERE / "launcher/v1_20/Counts.java", libraries=flink_jars("1.20")))]

        def assert_stays(*command: str) -> None:
            run = cluster.weir(*command, *program, timeout_s=kit.PATIENCE_S)
            self.assertEqual((run.returncode, "starts again on Flink 2.2" in run.stderr), (0, True), run)
            cluster.await_checkpoints("counts")

        with ProgramCluster(build=release.build(release.PREVIOUS), options=[f"state.savepoints.dir={self.folder}/savepoints"]) as cluster:
            self.assertEqual(cluster.weir("run", "-d", *program, timeout_s=kit.PATIENCE_S, build=cluster.build).returncode, 0)
            cluster.await_checkpoints("counts")
            assert_stays("release", "counts")
            savepoint = cluster.must("stop", "counts")
        with ProgramCluster() as cluster:
            assert_stays("run", "-d", "-s", savepoint)
            self.assertEqual(cluster.get("/state/steps?against=counts")["flink"], "2.2")
            cluster.must("cancel", "counts")
            cluster.must("run", "-d", *program)
            cluster.await_checkpoints("counts")
            cluster.must("release", "counts", *program)
            self.assertEqual(cluster.get("/state/steps?against=counts")["flink"], "1.20")

    @soak_only
    def test_the_runtime_follows_from_the_jar(self) -> None:
        self.copy_jar("declared.jar", {"META-INF/maven/a/b/pom.xml": POM.format("1.13.6")})
        self.copy_jar("bare.jar", {"META-INF/maven/com.amazonaws/aws-kinesisanalytics-runtime/pom.xml": POM.format("1.8.3")})
        (self.folder / "Old.java").write_text(ONLY_IN_FLINK_1)
        compile_programs(self.folder / "old.jar", "1.20", [self.folder / "Old.java", HERE / "launcher/Faults.java"])
        for arguments, runtime in [(["job.jar"], "2.2"), (["declared.jar"], "1.20"), (["declared.jar", "--flink", "2.2"], "2.2"),
                                   (["bare.jar"], "2.2"), (["old.jar"], "1.20")]:
            with self.subTest(arguments=arguments):
                self.assertEqual(self.weir("run", "--local", "-c", "Faults", *arguments, "--", "runtime").stdout, f"{runtime}\n")

    @soak_only
    def test_a_slow_reader_gets_all_rows_and_exact_instants(self) -> None:
        run = self.weir("run", "--local", "-D", "client.heartbeat.timeout=5s", "-c", "SlowReader", "job.jar", "--", 12000)
        run.assert_ran_on_weir()
        self.assertEqual(run.stdout.split(), ["20000", "+I[2024-10-27T00:30:00Z]", "+I[2024-10-27T01:30:00Z]"])

    @soak_only
    def test_a_program_takes_savepoints_and_apply_knows_an_unchanged_jar(self) -> None:
        (self.folder / "jobs").mkdir()
        shutil.copy(self.folder / "job.jar", self.folder / "jobs/numbers_job.jar")
        with CodeCluster() as cluster:
            environment = {**cluster.client_environment(), "NUMBERS": str(self.folder / "applied")}
            run = self.weir("run", "-p", 2, "-c", "Savepoints", "job.jar", "--", self.out, self.folder / "savepoints", environment=environment)
            run.assert_ran_on_weir()
            *savepoints, has_ended = run.stdout.split()
            self.assertEqual(([pathlib.Path(path.removeprefix("file:")).is_dir() for path in savepoints], has_ended), ([True, True], "true"))
            for word in ("released", "unchanged"):
                run = self.weir("apply", "jobs", environment=environment)
                self.assertEqual(run.returncode, 0, run.stdout + run.stderr)
                self.assertIn(word, run.stdout)

    @soak_only
    def test_a_pyflink_program_is_checked_and_its_lines_are_named(self) -> None:
        (self.folder / "job.py").write_text(PYTHON_PROGRAM)
        environment = {**os.environ, "WEIR_PYTHON": str(install_pyflink("2.2"))}
        run = self.weir("check", "job.py", "--", 1, environment=environment)
        self.assertEqual((run.stdout, run.stderr), ("native  INSERT INTO shown\njob.py: OK\n", ""))
        run = self.weir("run", "--local", "job.py", "--", "missing", environment=environment)
        self.assert_fails(run, "weir: job.py:7: ")
        self.assertNotIn("Traceback", run.stderr)
