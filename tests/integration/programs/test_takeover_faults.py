"""Flink's savepoints on a cluster: plans, refusals, damage, S3, and kills before the first checkpoint."""

import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

import kit
from cluster import bytes_in, wait_for
from real_flink import FlinkJob, takeover_jar
from servers import Server, large, output_of, soak_only
from stream_programs import committed_lines
from test_stream_cluster import ProgramCluster
from test_stream_memory import PeakMemory
from test_takeover import ROCKSDB

RESTARTS = ["-D", "restart-strategy.type=fixed-delay", "-D", "restart-strategy.fixed-delay.delay=50 ms", "-D", "restart-strategy.fixed-delay.attempts=9"]
FAST = "rate=0"
SECRET = "weirsecret"


class LedgerCase(unittest.TestCase):
    """Each key has a map and a list that are too large for one value."""

    runtime, numbers, keys, receipt_bytes = "1.20", 40_000, 2, 20

    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="weir-it-")))
        self.arguments = [f"numbers={self.numbers}", f"keys={self.keys}", f"bytes={self.receipt_bytes}", f"out={self.folder}/out"]

    def start_flink(self, *settings: str, rate: int = 4000, booked: int = 10_000) -> FlinkJob:
        flink = self.enterContext(FlinkJob(self.runtime, takeover_jar(self.runtime), ["Ledger", *self.arguments, f"rate={rate}", f"announce={booked}"], settings))
        flink.await_line("booked")
        return flink

    def start_cluster(self, *options: str) -> None:
        self.cluster = self.enterContext(ProgramCluster(taskmanagers=1, slots=3,
                                                        options=["heartbeat.timeout=30 s", f"functions.writable-paths={self.folder}/out", *options]))

    def weir(self, *words: object, more: str = FAST, runtime: str = "") -> subprocess.CompletedProcess[str]:
        (self.folder / "out").mkdir(exist_ok=True)
        program = ["--flink", runtime or self.runtime, "-c", "Ledger", takeover_jar(runtime or self.runtime), "--", *self.arguments, FAST, more]
        program += ["detached=1"] if "-d" in words else []
        done: subprocess.CompletedProcess[str] = self.cluster.weir(*map(str, [*words, *program]), timeout_s=kit.PATIENCE_S)
        return done

    def assert_refused(self, done: subprocess.CompletedProcess[str], pattern: str) -> None:
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertRegex(done.stdout + done.stderr, pattern)

    def assert_finishes(self, job: str, deadline_s: float = kit.PATIENCE_S) -> None:
        self.cluster.wait_state(job, "FINISHED", "FAILED", deadline_s=deadline_s)
        self.assertEqual(self.cluster.get(f"/jobs/{job}")["state"], "FINISHED", self.cluster.get(f"/jobs/{job}/exceptions")["root-exception"])
        booked = [range(key, self.numbers, self.keys) for key in range(self.keys)]
        self.assertEqual(committed_lines(self.folder / "out"), sorted(
            f"key-{each.start} {sum(each)} {len({n % 97 for n in each})} {sum(each)} {len(each) * self.receipt_bytes}" for each in booked))

    def started(self, done: subprocess.CompletedProcess[str]) -> str:
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout.split()[-1]


class Faults(LedgerCase):
    def copy_of(self, savepoint: pathlib.Path) -> tuple[pathlib.Path, pathlib.Path]:
        """Returns the copy and its largest file."""
        copy = pathlib.Path(shutil.copytree(savepoint, tempfile.mkdtemp(dir=self.folder), dirs_exist_ok=True))
        return copy, max(copy.iterdir(), key=lambda path: path.stat().st_size)

    def test_a_plan_a_refusal_and_a_kill_before_the_first_checkpoint(self) -> None:
        with self.start_flink(*ROCKSDB, "pipeline.max-parallelism=200") as flink:
            savepoint = flink.save(self.folder, is_native=True)
        self.start_cluster()
        planned = self.weir("plan", "--json", "--against", savepoint, more="uid=other")
        self.assertEqual(planned.returncode, 1, planned.stderr)
        self.assertLessEqual({("kept", "Source: numbers"), ("new", "book"), ("lost", "an operator with keyed state")},
                             {(state["fate"], state["title"]) for state in json.loads(planned.stdout)["states"]})
        copy, largest = self.copy_of(savepoint)
        os.truncate(largest, 1000)
        self.assert_refused(self.weir("run", "-s", copy), f"is damaged: its file {largest.name} has 1000 bytes instead of")

        job = self.started(self.weir("run", "-d", "-p", 3, "-s", savepoint, *RESTARTS, more="rate=8000"))
        wait_for(lambda: any(vertex["metrics"]["read-records"] > 0 for vertex in self.cluster.get(f"/jobs/{job}")["vertices"]), "records", kit.PATIENCE_S)
        self.cluster.kill_hosts()
        self.assert_finishes(job)
        self.assertGreater(self.cluster.get(f"/jobs/{job}")["restarts"], 0)

    @soak_only
    def test_what_cannot_be_continued_is_refused_by_name(self) -> None:
        with self.start_flink("execution.checkpointing.interval=500 ms", "state.checkpoints.num-retained=1000", rate=2000, booked=3000) as flink:
            written = wait_for(lambda: list(pathlib.Path(flink.scratch.name).glob("checkpoints/*/chk-*/_metadata")), "a checkpoint", kit.PATIENCE_S)
            checkpoint = shutil.copytree(written[0].parent, self.folder / "checkpoint")
            heap = flink.save(self.folder / "heap", stops=False, is_native=True)
            savepoint = flink.save(self.folder / "canonical", stops=False)
        self.start_cluster()
        self.assert_refused(self.weir("run", "-s", checkpoint), "is a checkpoint of Flink")
        self.assert_refused(self.weir("run", "-n", "-s", heap), "book, is incompatible: .* native format of the heap backend; take .* canonical")
        self.assert_refused(self.weir("run", "-s", savepoint, runtime="2.2"), "is from Flink 1, but the program runs on 2.2")
        self.assert_refused(self.weir("run", "-n", "-s", savepoint, more="retyped=1"), 'the values of its state "account" have a type that cannot')
        self.assert_refused(self.weir("plan", "--against", savepoint, more="retyped=1"), r"(?s)incompatible .* book.*also with -n")
        self.assert_refused(self.weir("run", "-s", savepoint, more="uid=other"), "(?s)is lost: no step of the program has this id.* by -n")
        self.assertEqual(self.cluster.get("/jobs")["jobs"], [])
        allowed = self.weir("run", "-n", "-s", savepoint, more="uid=other")
        self.assertEqual(allowed.returncode, 0, allowed.stderr)
        self.assertRegex(allowed.stderr, "(?s)book, is new.*is lost.*is not from `flink stop`")

    def test_raw_state_and_the_changelog_are_refused(self) -> None:
        self.start_cluster()
        self.arguments.append("raw=1")
        with self.start_flink(booked=100) as flink:
            canonical = flink.save(self.folder / "canonical")
        self.assert_refused(self.weir("run", "-n", "-s", canonical), "raw, is incompatible: it has raw state, which Weir does not support")
        self.arguments.remove("raw=1")
        with self.start_flink("state.changelog.enabled=true", booked=100) as flink:
            changelog = flink.save(self.folder / "changelog", is_native=True)
        self.assert_refused(self.weir("run", "-n", "-s", changelog), "book, is incompatible: .* native format of the changelog backend; take .* canonical")
        self.assertEqual(self.cluster.get("/jobs")["jobs"], [])

    def test_a_native_savepoint_without_its_heap_timers_is_refused(self) -> None:
        on_heap = [*ROCKSDB, "state.backend.rocksdb.timer-service.factory=HEAP"]  # the cluster's setting, which the program lacks
        with self.start_flink(*on_heap, booked=100) as flink:
            native = flink.save(self.folder / "native", is_native=True)
        with self.start_flink(*on_heap, booked=100) as flink:
            canonical = flink.save(self.folder / "canonical")
        self.start_cluster()
        self.assert_refused(self.weir("run", "-n", "-s", native), "book, is incompatible: .*timers.* on the heap.*; take .* canonical")
        self.assert_finishes(self.started(self.weir("run", "-d", "-s", canonical)))

    def test_the_native_format_of_forst_is_refused(self) -> None:
        self.runtime, forst = "2.2", "state.backend.type=forst"
        with self.start_flink(forst, booked=100) as flink:
            savepoint = flink.save(self.folder, is_native=True)
        self.start_cluster()
        self.assert_refused(self.weir("run", "-n", "-s", savepoint, more=forst), "book, is incompatible: .* native format of ForSt; take .* canonical")
        # Only the program's setting shows the backend. Without it the files pass for RocksDB's, which must give the right rows.
        self.assert_finishes(self.started(self.weir("run", "-d", "-s", savepoint)))

    @soak_only
    def test_damage_is_reported(self) -> None:
        with self.start_flink() as flink:
            savepoint = flink.save(self.folder)
        self.start_cluster()
        copy, largest = self.copy_of(savepoint)
        largest.unlink()
        self.assert_refused(self.weir("run", "-s", copy), f"is damaged: its file {largest.name} is missing")
        os.truncate(copy / "_metadata", 300)
        self.assert_refused(self.weir("run", "-s", copy), "is damaged: its _metadata cannot be read")
        (copy / "_metadata").write_bytes(bytes(100))
        self.assert_refused(self.weir("run", "-s", copy), "its _metadata is damaged")
        copy, largest = self.copy_of(savepoint)
        with largest.open("r+b") as file:
            file.seek(largest.stat().st_size // 2)
            file.write(bytes(range(128, 256)) * 40)
        self.assert_refused(self.weir("run", "-s", copy, *RESTARTS), "savepoint.* is damaged")
        job, = self.cluster.get("/jobs")["jobs"]
        self.assertEqual(self.cluster.get(f"/jobs/{job['id']}")["restarts"], 0)
        released = self.weir("release", "ledger")
        self.assert_refused(released, "--scratch")

    @soak_only
    def test_a_savepoint_on_s3_is_needed_only_until_the_first_checkpoint(self) -> None:
        with self.start_flink() as flink:
            savepoint = flink.save(self.folder)
        server = Server("s3proxy")
        self.addCleanup(server.close)

        def request(method: str, name: str, *body: str) -> None:
            output_of("curl", "-fsS", "--noproxy", "*", "--aws-sigv4", "aws:amz:us-east-1:s3", "--user", f"weir:{SECRET}", "-X", method, *body,
                      "-Hx-amz-content-sha256: UNSIGNED-PAYLOAD", "-HContent-Type: application/octet-stream", "-HExpect:", f"http://{server.address}/{name}")

        request("PUT", "state", "--data-binary", "")
        for path in savepoint.iterdir():
            request("PUT", f"state/moves/{path.name}", "--data-binary", f"@{path}")
        self.start_cluster(f"s3.endpoint=http://{server.address}", "s3.path.style.access=true", "s3.access-key=weir", f"s3.secret-key={SECRET}")
        job = self.started(self.weir("run", "-d", "-D", "execution.savepoint.path=s3a://state/moves/_metadata",
                                     "-D", "execution.checkpointing.interval=1 h", *RESTARTS, more="rate=500"))
        wait_for(lambda: self.cluster.checkpoint(job), "the checkpoint after the import", kit.PATIENCE_S)
        request("DELETE", "state/moves/_metadata")
        self.cluster.kill_hosts()
        wait_for(lambda: self.cluster.get(f"/jobs/{job}")["restarts"], "a restart", kit.PATIENCE_S)
        self.cluster.wait_state(job, "RUNNING", deadline_s=kit.PATIENCE_S)
        self.assert_finishes(self.started(self.weir("release", "-p", 2, "-D", "execution.checkpointing.interval=1 s", "ledger")))


@large
class LargeState(LedgerCase):
    """WEIR_TAKEOVER_MB chooses another size than 5 GB."""

    runtime, keys, receipt_bytes = "2.2", 20_011, 10_000
    budget_mb, jvm_mb = 1400, 1024  # the first includes the second
    booked = int(os.environ.get("WEIR_TAKEOVER_MB", "5000")) * 100
    numbers = booked + 50_000

    def take_over(self, is_native: bool) -> None:
        with self.start_flink("state.backend.type=rocksdb", rate=10_000, booked=self.booked) as flink:
            savepoint = flink.save(self.folder, is_native=is_native)
        self.assertGreater(bytes_in(savepoint), self.booked * self.receipt_bytes)
        self.start_cluster(f"taskmanager.memory.size={self.budget_mb}mb", f"functions.java.memory.size={self.jvm_mb}mb")
        taskmanager, = self.cluster.taskmanagers
        peak = self.enterContext(PeakMemory(taskmanager))
        job = self.started(self.weir("run", "-d", "-p", 3, "-s", savepoint, "-D", "state.backend.type=rocksdb", "-D", "execution.checkpointing.interval=1 h",
                                     *RESTARTS))
        wait_for(lambda: "MiB so far" in taskmanager.log_path.read_text(), "the import's progress", kit.PATIENCE_S)
        self.assertEqual(self.cluster.get(f"/jobs/{job}/checkpoints")["counts"]["total"], 0)
        self.cluster.kill_hosts()
        self.assert_finishes(job, deadline_s=3600)
        self.assertEqual(self.cluster.get(f"/jobs/{job}")["restarts"], 1)
        print(f"at most {peak.own_mb} MB in the TaskManager, and {peak.total_mb} MB with its JVM")
        self.assertLess(peak.total_mb, self.budget_mb)

    def test_a_canonical_savepoint_is_imported_within_the_memory_budget(self) -> None:
        self.take_over(is_native=False)

    def test_a_native_savepoint_is_imported_within_the_memory_budget(self) -> None:
        self.take_over(is_native=True)
