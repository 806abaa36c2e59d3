"""Real connectors of Flink from their JARs: Paimon, JDBC with Derby, MongoDB CDC, and files on HDFS."""

import contextlib
import http.server
import json
import pathlib
import re
import tempfile
import threading
import unittest
import zipfile
from collections.abc import Callable, Iterator

import kit
import release
from cluster import ROOT, wait_for
from java_jars import build_jar, flink_jars
from servers import Server, large, needs, output_of, soak_only
from stream_programs import new_folder
from test_jar_tables import PASSWORD, copies_of_password
from test_stream_cluster import ProgramCluster

HADOOP = ["org.apache.hadoop:hadoop-client-api:3.5.0", "org.apache.hadoop:hadoop-client-runtime:3.5.0", "commons-logging:commons-logging:1.1.3"]
PAIMONS = {version: f"org.apache.paimon:paimon-flink-{flink}:{version}" for version, flink in {
    "0.4.0-incubating": "1.17", "0.7.0-incubating": "1.18", "0.8.2": "1.19", "1.3.1": "1.20", "2.1.0": "2.2"}.items()}
PAIMON = [PAIMONS["1.3.1"], *HADOOP]
DERBY = ["org.apache.flink:flink-connector-jdbc:3.3.0-1.20", "org.apache.derby:derbyclient:10.14.2.0"]
MONGODB = ["org.apache.flink:flink-sql-connector-mongodb-cdc:3.5.0"]
DOWNLOAD = "Flink's table connectors"
PAIMON_DOWNLOAD = "Paimon"


def jars_of(*artifacts: str) -> list[str]:
    return [output_of(ROOT / "tests/bench/peers/install.sh", "jar", artifact).strip() for artifact in artifacts]


def install_connectors() -> None:
    jars_of(*PAIMONS.values(), *HADOOP, *DERBY, *MONGODB)
    for name in ("derby", "mongodb", "hdfs"):
        output_of(ROOT / f"tests/servers/{name}.sh", "fetch")


def many_tables_jar(version: str) -> pathlib.Path:
    libraries, folder = [pathlib.Path(jar) for jar in jars_of(PAIMONS[version], *HADOOP)], new_folder()
    for library in (*libraries, *flink_jars("1.20").glob("*.jar")):
        (folder / library.name).symlink_to(library)
    code = (pathlib.Path(__file__).parent / "paimon/ManyTables.java").read_text()
    (folder / "ManyTables.java").write_text(code if version >= "1.3" else re.sub(r"/\* since 1.3 \*/.*", "", code))
    jar = build_jar(new_folder() / "tables.jar", folder / "ManyTables.java", libraries=folder)
    with zipfile.ZipFile(jar, "a") as fat:
        fat.writestr("META-INF/MANIFEST.MF", "Main-Class: paimon.ManyTables\n")
        for library in libraries:
            with zipfile.ZipFile(library) as part:
                for name in set(part.namelist()) - set(fat.namelist()):
                    fat.writestr(name, part.read(name))
    return jar


class WithJars(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="weir-it-")))
        self.options = ["heartbeat.timeout=30 s", f"functions.writable-paths={self.folder}", "functions.java.memory.size=1 gb"]
        self.cluster = self.enterContext(ProgramCluster(taskmanagers=2, slots=4, options=self.options))
        self.prelude = ""
        self.written = 0

    def add_jars(self, *artifacts: str) -> None:
        self.prelude += "".join(f"ADD JAR '{jar}';\n" for jar in jars_of(*artifacts))

    def serve(self, name: str) -> Server:
        server = Server(name)
        self.addCleanup(server.close)
        return server

    def run_script(self, text: str, *flags: str) -> str:
        (self.folder / "job.sql").write_text(self.prelude + text)
        return self.cluster.must("run", *flags, self.folder / "job.sql")

    def submit(self, text: str, *flags: str) -> str:
        return self.run_script("SET 'parallelism.default' = '2';\nSET 'execution.checkpointing.interval' = '1 s';\n" + text, "-d", *flags).split()[-1]

    def select(self, query: str) -> list[int]:
        """The numbers of a query's only row."""
        printed = self.run_script(f"SET 'execution.runtime-mode' = 'batch';\n{query};")
        return [int(number) for number in re.findall(r"\d+", printed.splitlines()[-1])]


class WithPaimon(WithJars):
    version = "1.3.1"

    def setUp(self) -> None:
        super().setUp()
        (self.folder / "numbers").mkdir()
        self.add_jars(PAIMONS[self.version], *HADOOP)
        # Otherwise an old version shuffles the rows, or has an endless source for compaction. Its writers and committer would not end.
        options = ", 'bucket' = '-1', 'write-only' = 'true'" if self.version < "0.9" else ""
        self.prelude += f"""CREATE CATALOG lake WITH ('type' = 'paimon', 'warehouse' = 'file://{self.folder}/lake');
            CREATE TABLE IF NOT EXISTS lake.`default`.log (m BIGINT) WITH ('sink.savepoint.auto-tag' = 'true'{options});\n"""

    def write_file(self, n: int) -> None:
        (self.folder / "next").write_text(f"{n}\n" * 100)
        (self.folder / "next").rename(self.folder / f"numbers/{n}")

    def hold_writers(self, count: int) -> tuple[str, list[threading.Event]]:
        """A job with one file for each writer, whose rows wait for a lookup until the file's event is set."""
        answers = [threading.Event() for _ in range(count)]

        class Lookups(http.server.BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                answers[int(self.path.rpartition("=")[2])].wait()
                with contextlib.suppress(OSError):
                    self.send_response_only(200)
                    self.send_header("Content-Length", "8")
                    self.end_headers()
                    self.wfile.write(b'{"m": 2}')

        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Lookups))
        threading.Thread(target=server.serve_forever, args=(0.05,)).start()
        self.addCleanup(server.shutdown)
        for n, answer in enumerate(answers):
            self.addCleanup(answer.set)
            self.write_file(n)
        return f"""SET 'execution.checkpointing.interval' = '1 h';
            SET 'parallelism.default' = '{count}';
            CREATE TABLE numbers (n BIGINT, clock AS PROCTIME()) WITH ('connector' = 'filesystem', 'path' = '{self.folder}/numbers', 'format' = 'csv');
            CREATE TABLE outside (n BIGINT, m BIGINT) WITH ('connector' = 'http', 'url' = 'http://127.0.0.1:{server.server_port}/', 'format' = 'json');
            INSERT INTO lake.`default`.log SELECT m FROM numbers JOIN outside FOR SYSTEM_TIME AS OF clock ON outside.n = numbers.n;""", answers

    def await_input(self, job: str, step: str) -> None:
        wait_for(lambda: any(vertex["metrics"]["read-records"] for vertex in self.cluster.get(f"/jobs/{job}")["vertices"] if step in vertex["name"]),
                 f"the {step} has input", kit.PATIENCE_S)

    def check_files_arrive(self, job: str, count: int) -> None:
        self.cluster.wait_state(job, "FINISHED", deadline_s=2 * kit.PATIENCE_S)
        self.assertEqual(self.select("SELECT COUNT(*), SUM(m) FROM lake.`default`.log"), [100 * count, 200 * count])

    def end_sink(self, table: str, row: str, runs: int) -> list[list[str]]:
        """Each run adds a file, and commits under the id of the end at its stop. Returns the script and flags that would continue each."""
        head = """SET 'execution.checkpointing.interval' = '1 h';
            SET 'parallelism.default' = '1';
            SET 'table.exec.sink.upsert-materialize' = 'NONE';
            CREATE TABLE endless (n INT) WITH ('connector' = 'datagen', 'rows-per-second' = '1');
            CREATE TABLE nowhere (n INT) WITH ('connector' = 'blackhole');\n"""
        ends: list[list[str]] = []
        for n in range(runs):
            self.write_file(n)
            head += f"CREATE TABLE file{n} (n BIGINT) WITH ('connector' = 'filesystem', 'path' = '{self.folder}/numbers/{n}', 'format' = 'csv');\n"
            files = " UNION ALL ".join(f"SELECT {row} FROM file{each}" for each in range(n + 1))
            script = f"{head}EXECUTE STATEMENT SET BEGIN INSERT INTO lake.`default`.{table} {files}; INSERT INTO nowhere SELECT n FROM endless; END;"
            job = self.submit(script, *(ends[-1][1:] if ends else []))
            self.await_input(job, "Committer")
            ends.append([script, "-s", self.cluster.must("stop", job).split()[-1]])
        return ends

    def create_sums(self, retention: str = "'tag.automatic-creation' = 'process-time', 'tag.creation-period' = 'daily'") -> None:
        """It retains one snapshot, and compacts at each commit. By default a tag keeps the files of its first commit."""
        self.run_script(f"""CREATE TABLE lake.`default`.sums (k BIGINT PRIMARY KEY NOT ENFORCED, m BIGINT) WITH ('bucket' = '1',
            'merge-engine' = 'aggregation', 'fields.m.aggregate-function' = 'sum', 'num-sorted-run.compaction-trigger' = '2',
            'compaction.max-size-amplification-percent' = '1', 'manifest.merge-min-count' = '2', 'snapshot.num-retained.min' = '1',
            'snapshot.num-retained.max' = '1', {retention});""")

    def restore_after_other_writers(self) -> str:
        end, = self.end_sink("sums", "n % 1, n - n + 1", 1)
        self.run_script("SET 'execution.runtime-mode' = 'batch'; SET 'table.dml-sync' = 'true'; SET 'table.exec.sink.upsert-materialize' = 'NONE';"
                        + 2 * "INSERT INTO lake.`default`.sums VALUES (0, 1);")
        return self.submit(end[0].replace("'1 h'", "'1 s'"), *end[1:])

    def watch_later(self) -> str:
        (self.folder / "later").mkdir()
        return (f"CREATE TABLE later (n BIGINT) WITH ('connector' = 'filesystem', 'path' = '{self.folder}/later', 'format' = 'csv', "
                "'source.monitor-interval' = '100 ms');\n")

    def write_later(self, n: int) -> None:
        self.write_file(n)
        (self.folder / f"numbers/{n}").rename(self.folder / f"later/{n}")

    def await_rows(self, count: int) -> None:
        wait_for(lambda: any(json.loads(path.read_text())["totalRecordCount"] == count for path in self.folder.glob("lake/*/plain/snapshot/snapshot-*")),
                 "the commit", kit.PATIENCE_S)

    @contextlib.contextmanager
    def failing_after_rollback(self, script: str, savepoint: list[str]) -> Iterator[str]:
        """Yields the second job from the savepoint, which cannot commit meanwhile. The first one has passed the id that it tries."""
        cluster, table = self.cluster, self.folder / "lake/default.db/plain"
        job = self.submit(script.replace("'1 h'", "'100 ms'"), *savepoint)
        cluster.await_checkpoints(job, 40)
        self.write_later(1)
        self.await_rows(200)
        cluster.must("stop", job)
        passed = cluster.checkpoint(job)
        (self.folder / "later/1").unlink()
        job = self.submit(script.replace("'1 h'", "'2 s'"), *savepoint)
        cluster.await_checkpoints(job, 1)
        (table / "manifest").rename(table / "hidden")
        (table / "manifest").touch()
        self.write_later(2)
        wait_for(lambda: cluster.get(f"/jobs/{job}/exceptions")["exceptionHistory"]["entries"], "the failed commit", kit.PATIENCE_S)
        self.assertLess(cluster.checkpoint(job), passed)
        yield job
        (table / "manifest").unlink()
        (table / "hidden").rename(table / "manifest")

    def check_rollback(self, script: str, savepoint: list[str]) -> None:
        with self.failing_after_rollback(script, savepoint) as job:
            pass
        self.await_rows(300)
        self.cluster.must("stop", job)
        self.assertEqual(self.select("SELECT COUNT(*), SUM(m) FROM lake.`default`.plain"), [300, 300])

    def check_many_tables(self) -> None:
        self.run_script("".join(f"CREATE TABLE lake.`default`.{name} (k BIGINT PRIMARY KEY NOT ENFORCED) WITH ('bucket' = '1');" for name in ("even", "odd")))
        jar = many_tables_jar(self.version)
        flags: list[str] = []
        for run in range(2):
            job = self.cluster.must("run", "-d", "--flink", "1.20", *flags, jar, "--", self.folder / "lake", str(run)).split()[-1]
            self.await_input(job, "Committer")
            flags = ["-n", "-s", self.cluster.must("stop", job).split()[-1]]
        self.assertEqual(self.select("SELECT COUNT(*), SUM(k) FROM (SELECT k FROM lake.`default`.even UNION ALL SELECT k FROM lake.`default`.odd)"),
                         [400, sum(range(400))])


@needs(PAIMON_DOWNLOAD)
class Paimon(WithPaimon):
    """Subclasses repeat these tests with the versions whose classes differ."""

    def test_a_restore_after_one_writer_has_ended_loses_nothing(self) -> None:
        script, answers = self.hold_writers(2)
        answers[0].set()
        job = self.submit(script)
        self.await_input(job, "Committer")
        self.cluster.must("rescale", job, "-p", "3")
        answers[1].set()
        self.check_files_arrive(job, 2)

    def test_a_sink_that_had_ended_gets_further_input(self) -> None:
        self.end_sink("log", "n", 2)
        self.assertEqual(self.select("SELECT COUNT(*), SUM(m) FROM lake.`default`.log"), [200, 100])

    def test_a_rollback_neither_repeats_nor_skips_files(self) -> None:
        self.run_script("CREATE TABLE lake.`default`.plain (m BIGINT) WITH ('write-only' = 'true');")
        script, *savepoint = self.end_sink("plain", "n", 1)[0]  # It has committed files under the id of the end.
        self.check_rollback(self.watch_later() + script.replace("FROM file0", "FROM file0 UNION ALL SELECT n FROM later"), savepoint)

    @large
    def test_the_savepoint_of_an_expired_snapshot_is_not_committed_again(self) -> None:
        self.create_sums()
        job = self.submit(*self.end_sink("sums", "n % 1, n - n + 1", 3)[0])
        wait_for(lambda: "has expired the snapshots" in str(self.cluster.get(f"/jobs/{job}/exceptions")), "the refusal", kit.PATIENCE_S)
        self.assertEqual(self.select("SELECT COUNT(*), SUM(m) FROM lake.`default`.sums"), [1, 300])

    @large
    def test_files_are_not_committed_again_after_another_writer_has_expired_all_snapshots(self) -> None:
        self.create_sums()
        job = self.restore_after_other_writers()
        self.cluster.await_checkpoints(job)
        self.cluster.must("stop", job)
        self.assertEqual(self.select("SELECT COUNT(*), SUM(m) FROM lake.`default`.sums"), [1, 102])

    @large
    def test_savepoints_of_0_16_0_with_ended_writers(self) -> None:
        """That release commits the first writer's files under the id of the end, and saves those of the second under the same id."""
        script, answers = self.hold_writers(3)
        current = self.cluster
        self.cluster = self.enterContext(ProgramCluster(slots=4, build=release.build(release.SIXTEENTH), options=[
            *self.options, f"state.savepoints.dir={self.folder}/savepoints"]))
        savepoints: list[str] = []
        for answer in answers[:2]:
            answer.set()
            job = self.submit(script, *(["-s", savepoints[-1]] if savepoints else []))
            self.await_input(job, "Committer")
            savepoints.append(self.cluster.must("stop", job).split()[-1])
        self.cluster = current
        job = self.submit(script, "-s", savepoints[-1])
        wait_for(lambda: self.select("SELECT COUNT(*) FROM lake.`default`.log") == [200], "the second writer's rows", kit.PATIENCE_S)
        self.cluster.kill_hosts()
        answers[2].set()
        self.check_files_arrive(job, 3)



@needs(PAIMON_DOWNLOAD)
class PaimonJobs(WithPaimon):
    def test_a_committer_of_many_tables_gets_further_input(self) -> None:
        self.check_many_tables()

    @large
    def test_files_that_only_a_changelog_keeps_are_not_committed_again(self) -> None:
        self.create_sums("'changelog.num-retained.min' = '50', 'changelog.num-retained.max' = '50'")
        job = self.restore_after_other_writers()
        wait_for(lambda: self.cluster.checkpoint(job) or "has expired the snapshots" in str(self.cluster.get(f"/jobs/{job}/exceptions")),
                 "a checkpoint or the refusal", kit.PATIENCE_S)
        self.assertEqual(self.select("SELECT COUNT(*), SUM(m) FROM lake.`default`.sums"), [1, 102])
        self.assertIn("has expired the snapshots", str(self.cluster.get(f"/jobs/{job}/exceptions")))

    @large
    def test_the_files_of_a_failed_rollback_are_not_taken_for_expired_ones(self) -> None:
        expiring = "'write-only' = 'false', 'snapshot.num-retained.min' = '1', 'snapshot.num-retained.max' = '1'"
        insert = f"INSERT INTO lake.`default`.plain /*+ OPTIONS({expiring}) */ VALUES {', '.join(['(0)'] * 50)};\n"
        self.run_script(f"""CREATE TABLE lake.`default`.plain (m BIGINT) WITH ('write-only' = 'true');
            SET 'execution.runtime-mode' = 'batch';
            SET 'table.dml-sync' = 'true';
            {insert * 2}""")
        script = self.watch_later() + """SET 'execution.checkpointing.interval' = '1 h';
            SET 'execution.checkpointing.externalized-checkpoint-retention' = 'RETAIN_ON_CANCELLATION';
            INSERT INTO lake.`default`.plain SELECT n FROM later;"""
        job = self.submit(script)
        with self.failing_after_rollback(script, ["-s", self.cluster.must("stop", job).split()[-1]]) as job:
            self.cluster.weir("cancel", job)
        checkpoint = self.cluster.get(f"/jobs/{job}/checkpoints")["latest"]["completed"]["external_path"].removeprefix("file:")
        job = self.submit(script, "-s", self.cluster.must("savepoint", "--from", checkpoint, self.folder / "saved").split()[-1])
        wait_for(lambda: "has expired the snapshots" in str(self.cluster.get(f"/jobs/{job}/exceptions")), "the refusal", kit.PATIENCE_S)

    @soak_only
    def test_the_rerun_of_a_job_without_checkpoints_commits_nothing_twice(self) -> None:
        script, answers = self.hold_writers(1)
        tables = script.partition("INSERT INTO")[0].replace("SET 'execution.checkpointing.interval' = '1 h'", "SET 'execution.runtime-mode' = 'batch'")
        job = self.run_script(f"""{tables} SET 'restart-strategy.type' = 'fixed-delay';
            SET 'restart-strategy.fixed-delay.attempts' = '5';
            CREATE TABLE nowhere (m BIGINT) WITH ('connector' = 'blackhole');
            CREATE TABLE few (n BIGINT) WITH ('connector' = 'datagen', 'number-of-rows' = '100', 'fields.n.min' = '2', 'fields.n.max' = '2');
            EXECUTE STATEMENT SET BEGIN
            INSERT INTO lake.`default`.log SELECT n FROM few;
            INSERT INTO nowhere SELECT m FROM numbers JOIN outside FOR SYSTEM_TIME AS OF clock ON outside.n = numbers.n;
            END;""", "-d").split()[-1]
        wait_for(lambda: list(self.folder.glob("lake/*/log/snapshot/snapshot-*")), "the commit", kit.PATIENCE_S)
        for daemon in (*self.cluster.taskmanagers, self.cluster.jobmanager):
            daemon.kill()
        self.cluster.start_jobmanager()
        self.cluster.start_taskmanager()
        answers[0].set()
        self.check_files_arrive(job, 1)


@soak_only
class PaimonThatFiltersIds(Paimon):
    version = "0.8.2"

    def test_a_committer_of_many_tables_gets_further_input(self) -> None:
        self.check_many_tables()


@large
@needs(DOWNLOAD)
class UnknownPaimon(WithPaimon):
    version = "0.4.0-incubating"

    def test_only_a_restore_warns_that_the_filter_is_not_corrected(self) -> None:
        self.run_script("CREATE TABLE lake.`default`.plain (m BIGINT);")
        self.end_sink("plain", "n", 2)
        self.assertCountEqual(["write-in-doubt" in str(self.cluster.get(f"/jobs/{job['id']}")) for job in self.cluster.get("/jobs")["jobs"]], [False, True])


@large
@needs(DOWNLOAD)
class OldestPaimon(Paimon):
    version = "0.7.0-incubating"


@large
@needs(DOWNLOAD)
class NewestPaimon(Paimon):
    version = "2.1.0"

    def test_a_rollback_of_a_coordinator_skips_no_files(self) -> None:
        self.run_script("CREATE TABLE lake.`default`.plain (m BIGINT) WITH ('write-only' = 'true', 'sink.coordinator-commit.enabled' = 'true');")
        script = self.watch_later() + "SET 'execution.checkpointing.interval' = '1 h'; INSERT INTO lake.`default`.plain SELECT n FROM later;"
        self.write_later(0)
        job = self.submit(script.replace("'1 h'", "'1 s'"))
        self.await_rows(100)
        self.check_rollback(script, ["-s", self.cluster.must("stop", job).split()[-1]])


@large
@needs(DOWNLOAD)
class Connectors(WithJars):
    def look_up(self, table: str, column: str) -> list[int]:
        """How many of the keys from 7 to 12 the table has, and their sum of a column."""
        return self.select(f"""SELECT COUNT(*), SUM({column}) FROM (SELECT n, PROCTIME() AS clock FROM (VALUES 7, 8, 9, 10, 11, 12) AS t (n))
            JOIN {table} FOR SYSTEM_TIME AS OF clock ON k = n""")

    def watched(self) -> str:
        (self.folder / "numbers").mkdir()
        return (f"CREATE TABLE numbers (n BIGINT) WITH ('connector' = 'filesystem', 'path' = '{self.folder}/numbers', 'format' = 'csv', "
                "'source.monitor-interval' = '100 ms');\n")

    def write_numbers(self) -> None:
        (self.folder / "next").write_text("".join(f"{self.written + n}\n" for n in range(1000)))
        (self.folder / "next").rename(self.folder / f"numbers/{self.written}")
        self.written += 1000

    def disturb(self, job: str, script: str, write: Callable[[], None], await_rows: Callable[[], None]) -> str:
        """Writes input before and after each of: killed JVMs, a rescaling, a killed TaskManager, and a stop. Returns the last job."""
        cluster = self.cluster

        def replace_taskmanager() -> None:
            cluster.taskmanagers[0].kill()
            cluster.start_taskmanager()

        for step in (cluster.kill_hosts, lambda: cluster.must("rescale", job, "-p", "3"), replace_taskmanager):
            write()
            await_rows()
            write()
            step()
        await_rows()
        job = self.submit(script, "-s", cluster.must("stop", job).split()[-1])
        write()
        await_rows()
        return job

    def test_paimon_is_written_and_read_as_a_stream(self) -> None:
        self.add_jars(*PAIMON)
        self.prelude += f"CREATE CATALOG lake WITH ('type' = 'paimon', 'warehouse' = 'file://{self.folder}/lake');\n"
        self.run_script("""CREATE TABLE lake.`default`.log (n BIGINT);
            CREATE TABLE lake.`default`.totals (k BIGINT PRIMARY KEY NOT ENFORCED, c BIGINT)
                WITH ('bucket' = '2', 'sink.writer-coordinator.enabled' = 'true');""")
        script = self.watched() + f"""
            CREATE TABLE copied (n BIGINT) WITH ('connector' = 'filesystem', 'path' = '{self.folder}/copied', 'format' = 'csv',
                'sink.rolling-policy.rollover-interval' = '1 ms');
            EXECUTE STATEMENT SET BEGIN
            INSERT INTO lake.`default`.log SELECT n FROM numbers;
            INSERT INTO copied SELECT n FROM lake.`default`.log /*+ OPTIONS('continuous.discovery-interval' = '200 ms') */;
            INSERT INTO lake.`default`.totals SELECT MOD(n, 10), COUNT(*) FROM numbers GROUP BY MOD(n, 10);
            END;"""

        def copied() -> list[int]:
            return sorted(int(line) for path in self.folder.glob("copied/part-*") for line in path.read_text().split())

        job = self.disturb(self.submit(script), script, self.write_numbers,
                           lambda: wait_for(lambda: len(copied()) >= self.written, "the rows have passed Paimon", 2 * kit.PATIENCE_S))
        self.cluster.must("stop", job)
        self.assertEqual(copied(), list(range(self.written)))
        self.assertEqual(self.select("SELECT COUNT(*), SUM(c) FROM lake.`default`.totals WHERE k >= 5"), [5, self.written // 2])
        self.assertEqual(self.look_up("lake.`default`.totals", "c"), [3, self.written * 3 // 10])

    def test_a_merging_table_of_paimon_gets_every_change(self) -> None:
        self.add_jars(*PAIMON)
        self.prelude += f"CREATE CATALOG lake WITH ('type' = 'paimon', 'warehouse' = 'file://{self.folder}/lake');\n"
        self.run_script("""CREATE TABLE lake.`default`.sums (k BIGINT PRIMARY KEY NOT ENFORCED, v BIGINT)
            WITH ('bucket' = '1', 'merge-engine' = 'aggregation', 'fields.v.aggregate-function' = 'sum');""")
        script = self.watched() + """SET 'pipeline.name' = 'sums';
            SET 'execution.checkpointing.interval' = '1 s';
            INSERT INTO lake.`default`.sums SELECT MOD(k, 2), c FROM (SELECT MOD(n, 10) AS k, COUNT(*) AS c FROM numbers GROUP BY MOD(n, 10));"""
        self.write_numbers()
        job = self.run_script("SET 'restart-strategy.type' = 'none';\n" + script, "-d").split()[-1]
        self.cluster.wait_state(job, "FAILED", deadline_s=kit.PATIENCE_S)
        self.assertIn("Sink materializer must not be used", str(self.cluster.get(f"/jobs/{job}/exceptions")))
        self.run_script("SET 'table.exec.sink.upsert-materialize' = 'NONE';\n" + script, "-d")
        self.cluster.must("rescale", "sums", "-p", "3")
        self.write_numbers()
        wait_for(lambda: self.select("SELECT COUNT(*), COALESCE(SUM(v), 0) FROM lake.`default`.sums") == [2, self.written], "the sums", kit.PATIENCE_S)

    def test_changes_of_mongodb_are_summed_in_derby(self) -> None:
        mongodb, derby = self.serve("mongodb"), self.serve("derby")
        url = f"jdbc:derby://{derby.address}/shop"

        def in_derby(statement: str) -> str:
            return str(output_of(derby.script, "ij", stdin=f"connect '{url};create=true;user=weir;password={PASSWORD}';\n{statement};\n"))

        def write() -> None:
            first = self.written
            output_of(mongodb.script, "python", stdin=f"""import pymongo
orders = pymongo.MongoClient("{mongodb.address}").shop.orders
orders.insert_many({{"_id": n, "k": n % 10, "amount": 1}} for n in range({first}, {first + 100}))
orders.update_many({{"_id": {{"$gte": {first + 80}}}}}, {{"$set": {{"amount": 2}}}})
orders.delete_many({{"_id": {{"$gte": {first}, "$lt": {first + 20}}}}})""")
            self.written += 100

        def await_rows() -> None:
            totals = rf"\n{self.written * 8 // 10} *\|{self.written} "
            wait_for(lambda: re.search(totals, in_derby("SELECT SUM(c), SUM(s) FROM sums")), "Derby has the sums", 2 * kit.PATIENCE_S)

        in_derby("CREATE TABLE sums (k INT PRIMARY KEY, c BIGINT, s INT)")
        write()
        self.add_jars(*DERBY, *MONGODB)
        self.prelude += f"""CREATE TABLE sums (k INT PRIMARY KEY NOT ENFORCED, c BIGINT, s INT)
            WITH ('connector' = 'jdbc', 'url' = '{url};password={PASSWORD};user=weir', 'table-name' = 'sums',
                'driver' = 'org.apache.derby.jdbc.ClientDriver');\n"""
        script = f"""CREATE TABLE orders (_id INT PRIMARY KEY NOT ENFORCED, k INT, amount INT) WITH ('connector' = 'mongodb-cdc',
                'hosts' = '{mongodb.address}', 'database' = 'shop', 'collection' = 'orders', 'scan.incremental.snapshot.enabled' = 'true');
            INSERT INTO sums SELECT k, COUNT(*), SUM(amount) FROM orders GROUP BY k;"""
        self.cluster.must("cancel", self.disturb(self.submit(script), script, write, await_rows))
        self.assertEqual(self.select("SELECT COUNT(*), SUM(s) FROM sums WHERE k < 5"), [5, self.written // 2])
        self.assertEqual(self.look_up("sums /*+ OPTIONS('lookup.cache' = 'PARTIAL', 'lookup.partial-cache.max-rows' = '9') */", "s"),
                         [3, self.written * 3 // 10])
        self.assertEqual(copies_of_password(self.cluster), [])

    def test_files_are_written_to_hdfs_and_read_again(self) -> None:
        hdfs = self.serve("hdfs")
        self.add_jars(*HADOOP)
        self.prelude += f"CREATE TABLE kept (n BIGINT) WITH ('connector' = 'filesystem', 'path' = 'hdfs://{hdfs.address}/kept', 'format' = 'json');\n"
        self.run_script("SET 'execution.checkpointing.interval' = '1 s';\nINSERT INTO kept VALUES (1), (2), (39);")
        self.assertEqual(self.select("SELECT COUNT(*), SUM(n) FROM kept"), [3, 42])
