"""The Java host through `weir run --local`: its setup, its failures, and the cases that all hosts share."""

import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

from cluster import BUILD, ROOT, wait_for
from code_cluster import CodeCluster
from host_cases import NUMBERS, HostCases, final_rows
from java_jars import DEADLINE_S, HERE, build_jar, flink_jars
from servers import soak_only

EXAMPLE = ROOT / "examples/code/java"
FAULTY = "SET 'restart-strategy.type' = 'none';\n" + NUMBERS + "CREATE FUNCTION faulty AS 'example.Faulty' USING JAR 'money.jar';\n"


class JavaHost(unittest.TestCase):
    folder: pathlib.Path

    @classmethod
    def setUpClass(cls) -> None:
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="weir-test-")))
        build_jar(cls.folder / "money.jar", EXAMPLE / "ToEuro.java", HERE / "Faulty.java", HERE / "Shared.java")
        shutil.copy(EXAMPLE / "prices.sql", cls.folder)

    def weir(self, *words: str, code: int, **environment: str) -> subprocess.CompletedProcess[str]:
        result = subprocess.run([BUILD / "weir", "run", "--local", *words], cwd=self.folder, env={**os.environ, **environment},
                                stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=DEADLINE_S, check=False)
        self.assertEqual(result.returncode, code, result.stderr)
        return result

    def misbehave(self, how: str, settings: str = "", code: int = 1) -> str:
        (self.folder / "faulty.sql").write_text(f"{FAULTY}{settings}SELECT n FROM numbers WHERE faulty('{how}', n) = 7;\n")
        return self.weir("faulty.sql", code=code).stderr

    def test_the_example_of_the_page_needs_only_flink_home(self) -> None:
        blocks = dict(re.findall(r"```(\w+)\n(.*?)```", (ROOT / "docs/reference/code/java.md").read_text().partition("\n## ")[0], re.DOTALL))
        self.assertIn(blocks["java"], (EXAMPLE / "ToEuro.java").read_text())
        self.assertIn(blocks["sql"], (EXAMPLE / "prices.sql").read_text())
        (self.folder / "flink").mkdir()
        (self.folder / "flink/lib").symlink_to(flink_jars())
        result = self.weir("prices.sql", code=0, FLINK_HOME=str(self.folder / "flink"))
        self.assertEqual(final_rows(result.stdout), ["kettle, 36.79", "tea, 4.50"])

    def test_what_is_missing_is_named(self) -> None:
        said = self.weir("-D", "functions.java.executable=no-java", "prices.sql", code=1).stderr
        self.assertIn('Java functions need Java 17 or later, and "no-java" was not found; install it', said)
        said = self.weir("-D", f"functions.java.classpath={self.folder}", "prices.sql", code=1).stderr
        self.assertIn("has no flink-table*.jar; name the folder lib of Flink 2.2 or later", said)

    def test_the_jvm_gets_the_configured_options(self) -> None:
        said = self.weir("-D", "functions.java.options=-Da=b  -XX:+NoSuchOption", "prices.sql", code=1).stderr
        self.assertIn("Unrecognized VM option 'NoSuchOption'", said)

    def test_a_class_or_call_that_does_not_fit_is_refused_before_the_job_starts(self) -> None:
        (self.folder / "wrong.sql").write_text(FAULTY + "CREATE FUNCTION absent AS 'example.Absent' USING JAR 'money.jar';\n"
                                               "SELECT absent(n), faulty(n, n) FROM numbers;\n")
        said = self.weir("wrong.sql", code=1).stderr
        self.assertIn("the class example.Absent is not in money.jar", said)
        self.assertRegex(said, r"cannot be called with \(BIGINT, BIGINT\), only as faulty\(how => STRING, n => BIGINT\)")

    def test_an_exception_names_the_line_and_the_row(self) -> None:
        said = self.misbehave("throw")
        self.assertRegex(said, r"faulty.*Faulty.java:\d+.*IllegalStateException: no luck; caused by java.lang.ArithmeticException: the cause.*5000\)")

    def test_an_aggregate_of_a_batch_without_rows_has_its_first_value(self) -> None:
        (self.folder / "empty.sql").write_text(f"SET 'execution.runtime-mode' = 'batch';\n{NUMBERS}"
                                               "CREATE FUNCTION total AS 'example.Shared$Total' USING JAR 'money.jar';\n"
                                               "SELECT total(n), SUM(n), COUNT(*) FROM numbers WHERE n < 0 UNION ALL "
                                               "SELECT total(n), SUM(n), COUNT(*) FROM numbers WHERE n < 5;\n")
        self.assertEqual(final_rows(self.weir("empty.sql", code=0).stdout), ["0, null, 0", "10, 10, 5"])

    @soak_only
    def test_a_leak_an_exit_and_an_endless_loop_end_the_job(self) -> None:
        self.assertRegex(self.misbehave("leak"), r"Faulty.java:\d+.*OutOfMemoryError.*functions.java.memory.size")
        self.assertRegex(self.misbehave("exit"), r"faulty.*\b7\b.*System.exit was called at Faulty.java:\d+")
        self.assertRegex(self.misbehave("spin", "SET 'functions.timeout' = '20 s';\n"),
                         r"(?s)has not returned for 12 s.*Faulty.java:\d+.*faulty.*functions.timeout")

    @soak_only
    def test_logging_and_interrupts_do_no_harm(self) -> None:
        said = self.misbehave("log", code=0)
        self.assertIn("INFO example.Faulty: row 5000 of log", said)
        self.assertIn("faulty: metric faulty.opened = 1", said)
        self.misbehave("interrupt", code=0)


class RawInState(unittest.TestCase):
    """Each version of Bag.java continues the state of the first one."""

    @soak_only
    def test_a_changed_class_is_never_misread(self) -> None:
        cluster = self.enterContext(CodeCluster(options=["heartbeat.timeout=30 s"]))

        def script(old: str, new: str) -> str:
            build_jar(cluster.folder / "bag.jar", pathlib.Path(cluster.write("Bag.java", (HERE / "Bag.java").read_text().replace(old, new))))
            return str(cluster.write("job.sql", """SET 'pipeline.name' = 'bag'; SET 'execution.checkpointing.interval' = '200 ms';
                SET 'restart-strategy.type' = 'none'; CREATE FUNCTION bag AS 'example.Bag' USING JAR 'bag.jar';
                CREATE TABLE t (n INT) WITH ('connector' = 'datagen', 'rows-per-second' = '20');
                CREATE TABLE o (said STRING) WITH ('connector' = 'print'); INSERT INTO o SELECT bag(n) FROM t;"""))

        def weir(*words: str) -> subprocess.CompletedProcess[str]:
            result: subprocess.CompletedProcess[str] = cluster.weir(*words, timeout_s=DEADLINE_S)
            return result

        def await_output(text: str) -> None:
            wait_for(lambda: text in cluster.taskmanagers[0].out_path.read_text(), text, DEADLINE_S // 4)

        self.assertEqual(weir("run", "-d", script("", "")).stderr, "")
        await_output("first 1 2 RED")
        savepoint = weir("stop", "bag").stdout.strip()
        self.assertRegex(weir("run", "-d", "-s", savepoint, script("int fills;", "int extra; int fills;")).stderr,
                         r"has `content_raw_\w+` in its state in place of `content_raw_\w+`")
        job = weir("run", "-d", "-s", savepoint, script("int a = 1;", "int c; int a = 1;")).stdout.strip()
        wait_for(lambda: cluster.get(f"/jobs/{job}")["state"] == "FAILED", "the job fails", DEADLINE_S // 4)
        self.assertIn("a RAW value was not written by the present example.Bag$Item", cluster.taskmanagers[0].log_path.read_text())
        weir("run", "-d", "-s", savepoint, script("RED, GREEN", "GREEN, RED"))
        await_output("second 1 2 RED")


@soak_only
class JavaCases(HostCases, unittest.TestCase):
    """CI seldom runs these, since test_java_flink.py covers the same with fewer starts of a JVM."""

    source = "Shared.java"
    jar: pathlib.Path

    @classmethod
    def setUpClass(cls) -> None:
        folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="weir-test-")))
        cls.jar = build_jar(folder / "cases.jar", HERE / "Shared.java", HERE / "Scalars.java")

    def declare(self, name: str) -> str:
        nested = "Scalars$Same" if name.startswith("same_") else f"Shared${name.title()}"
        return f"AS 'example.{nested}' USING JAR '{self.jar}'"
