"""Java functions on each Flink runtime: what the runtime provides, and functions that are serialized objects."""

import pathlib
import subprocess
import tempfile
import unittest

from cluster import BUILD
from host_cases import final_rows
from java_jars import DEADLINE_S, HERE, JAVA, build_jar, class_path, flink_jars
from servers import soak_only

PROVIDED = """SET 'pipeline.global-job-parameters.colour' = 'it''s: red';
CREATE FUNCTION provided AS 'example.Provided' USING JAR 'job.jar';
SELECT provided(s) FROM (VALUES ('a')) AS t (s);
"""
OBJECTS = """ADD JAR 'job.jar';
CREATE FUNCTION add_ten AS 'example.Objects$Add' LANGUAGE JAVA USING JAR 'job.jar', FILE 'add.ser';
CREATE FUNCTION add_more AS 'example.Objects$Add' USING FILE 'other/add.ser';
CREATE FUNCTION opened AS 'example.Objects$Opened';
CREATE FUNCTION parts AS 'example.Objects$Split' USING FILE 'split.ser';
CREATE FUNCTION weighted AS 'example.Objects$Weighted' USING FILE 'weighted.ser';
CREATE FUNCTION later AS 'example.Objects$Later' USING FILE 'later.ser';
CREATE VIEW v AS SELECT later(part) AS part, add_more(add_ten(n)) AS n, opened(n) AS adders
FROM (VALUES (1, 'a-b'), (2, 'b')) AS t (n, s), LATERAL TABLE(parts(s)) AS p (part);
SELECT part, weighted(n), MAX(adders) FROM v GROUP BY part;
"""


class JavaRuntimes(unittest.TestCase):
    folder: pathlib.Path

    @classmethod
    def setUpClass(cls) -> None:
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="weir-test-")))
        (cls.folder / "other").mkdir()
        build_jar(cls.folder / "job.jar", HERE / "Objects.java", HERE / "v1_20/Provided.java", libraries=flink_jars("1.20"))

    def serialize(self, runtime: str) -> None:
        subprocess.run([*JAVA, "-cp", f"job.jar:{class_path(flink_jars(runtime))}", "example.Objects"], cwd=self.folder, check=True,
                       timeout=DEADLINE_S)

    def run_script(self, runtime: str | None, script: str, code: int) -> subprocess.CompletedProcess[str]:
        setting = f"SET 'functions.java.flink' = '{runtime}';\n" if runtime else ""
        (self.folder / "job.sql").write_text(f"SET 'restart-strategy.type' = 'none';\n{setting}{script}")
        result = subprocess.run([BUILD / "weir", "run", "--local", "job.sql"], cwd=self.folder, stdin=subprocess.DEVNULL,
                                capture_output=True, text=True, timeout=DEADLINE_S, check=False)
        self.assertEqual(result.returncode, code, result.stderr)
        return result

    def assert_logged(self, said: str) -> None:
        self.assertIn("INFO example.Provided: from Log4j 2", said)
        self.assertIn("WARN example.Provided: from Log4j 1", said)
        self.assertNotIn("hidden", said)

    def test_a_function_gets_what_flink_1_provides(self) -> None:
        result = self.run_script("1.20", PROVIDED, code=0)
        self.assertEqual(final_rows(result.stdout), ["a 0/1 it's: red it's: red none"])
        self.assert_logged(result.stderr)
        self.assertIn("provided: metric opened = 1", result.stderr)

    def test_a_method_that_flink_2_removed_names_the_setting(self) -> None:
        said = self.run_script(None, PROVIDED, code=1).stderr
        self.assertRegex(said, r"Provided.java:\d+.*NoSuchMethodError.*getIndexOfThisSubtask.*SET 'functions.java.flink' = '1.20'")
        self.assert_logged(said)

    def test_an_unknown_runtime_is_refused(self) -> None:
        self.assertIn("functions.java.flink: '1.13' is not valid; expected one of 1.20, 2.2", self.run_script("1.13", "SELECT 1;", code=1).stderr)

    def check_objects(self, runtime: str) -> None:
        self.serialize(runtime)
        self.assertEqual(final_rows(self.run_script(runtime, OBJECTS, code=0).stdout), ["#a, 633, 2", "#b, 1269, 2"])

    def test_functions_of_each_kind_can_be_serialized_objects(self) -> None:
        self.check_objects("1.20")

    @soak_only
    def test_serialized_objects_run_on_flink_2(self) -> None:
        self.check_objects("2.2")

    def test_a_wrong_object_is_refused_before_the_job_starts(self) -> None:
        self.serialize("2.2")
        (self.folder / "cut.ser").write_bytes((self.folder / "add.ser").read_bytes()[:40])
        said = self.run_script("2.2", """ADD JAR 'job.jar';
            CREATE FUNCTION cut AS 'example.Objects$Add' USING FILE 'cut.ser';
            CREATE FUNCTION other AS 'example.Objects$Add' USING FILE 'split.ser';
            CREATE FUNCTION two AS 'example.Objects$Add' USING FILE 'add.ser', FILE 'split.ser';
            SELECT cut(1), other(1), two(1);""", code=1).stderr
        self.assertIn("cut.ser cannot be deserialized: java.io.EOFException", said)
        self.assertIn("split.ser holds an instance of example.Objects$Split, expected an instance of example.Objects$Add", said)
        self.assertIn("it has the serialized objects [add.ser, split.ser]; give it only one", said)
