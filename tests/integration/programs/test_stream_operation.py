"""Releases, stored savepoints, metrics and accumulators of DataStream programs."""

import re
import unittest

import kit
from cluster import wait_for
from flink_programs import run_weir
from java_jars import build_jar, flink_jars
from servers import soak_only
from stored_program import SAVED, SOURCES, Totalling, expected
from stream_programs import new_folder
from test_formats import archives_of, unpack
from test_stream_cluster import ProgramCluster

WIDER_FIELD = ("public int sum", "public long sum")


class IncompatibleReleases(unittest.TestCase):
    def await_rollback(self, cluster: Totalling, number: int, state: str) -> str:
        """Returns the job that has replaced the release of this number."""
        def has_rolled_back() -> bool:
            newest = cluster.get("/jobs/totals/releases")["releases"][0]
            return (newest["number"], newest["state"]) == (number + 1, "running")

        wait_for(has_rolled_back, "the rollback", kit.PATIENCE_S)
        rollback, failed, *_ = cluster.get("/jobs/totals/releases")["releases"]
        self.assertEqual((rollback["back"], rollback["user"], failed["state"]), (number - 1, "rollback", "failed"))
        self.assertIn(f'state "{state}"', failed["failure"])
        return str(rollback["job"])

    def check_waiting_source(self, cluster: Totalling, job: str) -> None:
        def metric(name: str) -> int:
            return int(cluster.get(f"/jobs/{job}")["vertices"][0]["metrics"][name])

        wait_for(lambda: metric("read-records") == SAVED, "the source's records are counted")
        idle_ms = metric("accumulated-idle-time")
        wait_for(lambda: metric("accumulated-idle-time") > idle_ms, "the source is idle")
        self.assertNotRegex(cluster.must("status", job), "start →|→ discarded")

    def test_a_changed_type_is_named_and_rolled_back(self) -> None:
        with Totalling() as cluster:
            self.check_waiting_source(cluster, cluster.begin("1.20"))
            done = cluster.weir("release", "totals", *cluster.program("1.20", WIDER_FIELD), timeout_s=kit.PATIENCE_S)
            self.assertEqual(done.returncode, 1, done.stderr)
            self.assertRegex(done.stderr, 'the cluster rolls it back.*state "total"')
            self.assertEqual(cluster.finish(self.await_rollback(cluster, 2, "total")), expected())

    @soak_only
    def test_every_kind_of_change_is_rolled_back_without_the_client(self) -> None:
        with Totalling(jobmanagers=3) as cluster:
            def release(*changes: tuple[str, str]) -> str:
                return cluster.must("release", "totals", "-d", *cluster.program("2.2", *changes))

            cluster.begin("2.2")
            release(("Integer", "Long"), ("int next", "long next"))
            cluster.start_jobmanager(number=cluster.kill_leader())
            self.await_rollback(cluster, 2, "position")

            release(*[(f"Total{end}", f"Renamed{end}") for end in " >.("])
            self.await_rollback(cluster, 4, "total")

            late = cluster.program("2.2", ("MapState<Long, String>", "MapState<Long, Long>"), ("String.class", "Long.class"), ("n.toString()", "n"))
            cluster.await_checkpoints(cluster.must("release", "totals", *late))
            cluster.open_gate(SAVED + 50)
            self.await_rollback(cluster, 6, "last")

            evolved = cluster.program("2.2", ("public int sum;", "public int sum; public String added;"))
            self.assertEqual(cluster.finish(cluster.must("release", "totals", *evolved)), expected())


class StoredProgram(unittest.TestCase):
    def restore(self, runtime: str) -> None:
        for archive in archives_of("program"):
            with self.subTest(release=archive.parent.name), Totalling(folder=unpack(archive)) as cluster:
                # Numbers that are read again would be dropped, so the first ones can only come from the savepoint.
                program = cluster.program(runtime, ('.uid("numbers")', f'.uid("numbers").filter(n -> n >= {SAVED}).setParallelism(1)'))
                job = cluster.must("run", "-d", "-p", 3, "-s", cluster.folder / f"savepoint-{runtime}", *program)
                self.assertEqual(cluster.finish(job), expected())

    def test_a_savepoint_of_flink_1_restores_at_another_parallelism(self) -> None:
        self.restore("1.20")

    @soak_only
    def test_a_savepoint_of_flink_2_restores_at_another_parallelism(self) -> None:
        self.restore("2.2")


class MetricsAndAccumulators(unittest.TestCase):
    def program(self, runtime: str) -> list[str]:
        jar = build_jar(new_folder() / "measured.jar", SOURCES / "Measured.java", libraries=flink_jars(runtime))
        return ["-p", "2", "--flink", runtime, "-c", "operated.Measured", str(jar)]

    def check(self, stdout: str, stderr: str, log: str) -> None:
        self.assertIn("10100 null\n{found=[Found[number=42, text=x], Found[number=42, text=x]], sum=10100}\n", stdout, stderr)
        self.assertIn("those of one subtask take more than 1 MiB", stderr)
        metrics = ["broken = java.lang.IllegalStateException: no value", "kind.all.records = 50", "rate = 150", "twice = 100"]
        for subtask in (1, 2):
            self.assertEqual(re.findall(rf'first \({subtask}/2\): metric ([^"\n]*)', log), metrics, log)

    def test_on_a_cluster(self) -> None:
        with ProgramCluster(taskmanagers=2, slots=1) as cluster:
            done = cluster.weir("run", *self.program("2.2"), timeout_s=kit.PATIENCE_S)
            self.check(done.stdout, done.stderr, cluster.must("logs", "measured"))

    @soak_only
    def test_locally(self) -> None:
        run = run_weir(new_folder(), "run", "--local", *self.program("1.20"))
        self.check(run.stdout, run.stderr, run.stderr)
