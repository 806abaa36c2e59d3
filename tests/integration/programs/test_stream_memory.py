"""DataStream programs whose state is several times as large as the JVM's heap and the TaskManager's budget."""

import contextlib
import functools
import pathlib
import re
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from typing import Self

import kit
from cluster import SANITIZED, Daemon
from code_cluster import hosts_of
from flink_programs import HERE, run_weir
from java_jars import build_jar, flink_jars
from stream_programs import new_folder
from test_stream_cluster import ProgramCluster

SMALL_JVM = "functions.java.memory.size=256mb"  # its heap has 96 MB


@functools.cache
def large_maps_jar() -> pathlib.Path:
    return build_jar(new_folder() / "maps.jar", HERE / "stream_heap/LargeMaps.java", libraries=flink_jars("1.20"))


def anonymous_mb(pid: int) -> int:
    """The resident memory without mapped files, which are outside the budget. 0 if the process has ended."""
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        return sum(int(kb) >> 10 for kb in re.findall(r"RssAnon:\s*(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text()))
    return 0


class PeakMemory:
    """Samples the memory of a TaskManager: its own, and that together with its JVMs."""

    INTERVAL_S = 0.02

    def __init__(self, taskmanager: Daemon) -> None:
        self.taskmanager = taskmanager
        self.own_mb = self.total_mb = 0
        self.has_ended = threading.Event()
        self.pool = ThreadPoolExecutor(1)

    def __enter__(self) -> Self:
        self.sampling = self.pool.submit(self.sample)
        return self

    def __exit__(self, *_: object) -> None:
        self.has_ended.set()
        self.pool.shutdown()
        self.sampling.result()

    def sample(self) -> None:
        while not self.has_ended.wait(self.INTERVAL_S):
            hosts = hosts_of([self.taskmanager], "weir.host.Host")
            own_mb = anonymous_mb(self.taskmanager.process.pid)
            self.own_mb = max(self.own_mb, own_mb)
            self.total_mb = max(self.total_mb, own_mb + sum(map(anonymous_mb, hosts)))


class SmallHeap(unittest.TestCase):
    def fill_and_read(self, parallelism: int, keys: int, records: int, entries: int, backend: str = "hashmap", has_ttl: bool = False) -> None:
        run = run_weir(new_folder(), "run", "--local", "--flink", "1.20", "-p", parallelism, "-D", SMALL_JVM, "-D", "restart-strategy.type=none",
                       "-D", "execution.checkpointing.interval=1 h", "-c", "LargeMaps", large_maps_jar(), "--", backend, keys, records, entries,
                       *(["ttl"] if has_ttl else []))
        run.assert_ran_on_weir()
        self.assertCountEqual(run.stdout.splitlines(), [f"{key} {records * entries}" for key in range(keys)])

    def test_each_record_writes_and_each_timer_reads_two_megabytes(self) -> None:
        self.fill_and_read(parallelism=1, keys=100, records=1, entries=200)

    def test_the_last_checkpoint_loads_no_map_that_timers_have_only_scanned(self) -> None:
        self.fill_and_read(parallelism=1, keys=500, records=40, entries=1, backend="rocksdb")

    def test_the_cleanup_of_expired_entries_loads_few_maps_at_once(self) -> None:
        self.fill_and_read(parallelism=1, keys=1000, records=20, entries=1, has_ttl=True)

    def test_eight_subtasks_share_the_heap(self) -> None:
        self.fill_and_read(parallelism=8, keys=200, records=100, entries=1)


@unittest.skipIf(SANITIZED, "a sanitizer has its own allocator")
class SmallBudget(unittest.TestCase):
    def test_the_taskmanager_and_its_jvm_stay_within_the_budget(self) -> None:
        budget_mb = 500
        with ProgramCluster(taskmanagers=1, slots=3, options=[f"taskmanager.memory.size={budget_mb}mb", SMALL_JVM, "taskmanager.state.spill=true"]) as cluster:
            taskmanager, = cluster.taskmanagers
            with PeakMemory(taskmanager) as peak:
                job = cluster.submit("run", large_maps_jar(), "-d", "-p", "3", "--flink", "1.20", "-c", "LargeMaps", arguments=["rocksdb", "600", "100", "1"])
                cluster.wait_state(job, "FINISHED", deadline_s=kit.PATIENCE_S)
            self.assertIn("event=state_goes_to_disk", taskmanager.log_path.read_text())
            self.assertGreater(peak.total_mb, peak.own_mb)
            self.assertLess(peak.total_mb, budget_mb)
