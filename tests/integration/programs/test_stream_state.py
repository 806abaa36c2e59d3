"""DataStream programs whose state and timers exceed the JVM's cache, compared with what real Flink writes for them."""

import functools
import os
import pathlib
import subprocess
import tempfile
import unittest
from unittest import mock

import kit
from cluster import wait_for
from deadlines import stretched
from flink_programs import (
    DEADLINE_S,
    HERE,
    IS_RECORDING,
    OPENS,
    install_pyflink,
    run_weir,
    split_sections,
)
from java_jars import JAVA, build_jar, class_path, flink_jars
from servers import large, soak_only
from stream_programs import committed_lines, new_folder
from test_stream_cluster import ProgramCluster

RUNTIME = "1.20"
RECORD = HERE / "stream_state/flink.txt"
EVENTS = 20000
PROGRAMS = {
    "all_steps": ["ManyKeys", f"events={EVENTS}", "keys=1000", "steps=rolling,one-window,sliding,sessions,timers,large-values"],
    "containers": ["ManyKeys", f"events={EVENTS}", "keys=7", "steps=rolling,maps,lists,merged-lists"],
    "containers_on_rocksdb": ["ManyKeys", f"events={EVENTS}", "keys=7", "steps=rolling,sorted-maps,lists,merged-lists,keys-as-bytes",
                              "state.backend.type=rocksdb"],
    "million_timers": ["ManyKeys", "events=1200000", "keys=4000000", "steps=one-window"],
    "expiry": ["Expiry", "5000", "200"],
    "large_expiry": ["Expiry", "20000", "12000"],
}
RESTARTS = ["execution.checkpointing.interval=300 ms", "restart-strategy.type=fixed-delay", "restart-strategy.fixed-delay.attempts=20",
            "restart-strategy.fixed-delay.delay=50 ms"]
LITTLE_MEMORY = ["-D", "functions.java.memory.size=256mb", "-D", "taskmanager.memory.size=400mb"]


@functools.cache
def state_jar() -> pathlib.Path:
    return build_jar(new_folder() / "state.jar", *RECORD.parent.glob("*.java"), libraries=flink_jars(RUNTIME))


def recorded(name: str) -> list[str]:
    return split_sections(RECORD.read_text())[name].splitlines()


class StateBeyondTheCache(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="weir-it-")))
        self.out = self.folder / "out"

    def compare_locally(self, name: str, *options: str, cache_entries: int = 0) -> None:
        main, *arguments = PROGRAMS[name]
        run = run_weir(self.folder, "run", "--local", "--flink", RUNTIME, *options, "-c", main, state_jar(), "--", *arguments, f"out={self.out}",
                       environment={**os.environ, "WEIR_STATE_CACHE_ENTRIES": str(cache_entries)})
        run.assert_ran_on_weir()
        self.assertEqual(run.stdout.splitlines() + committed_lines(self.out), recorded(name))

    def open_gate(self, events: int) -> None:
        (self.folder / "next").write_text(str(events))
        (self.folder / "next").rename(self.folder / "gate")

    def advance(self, events: int) -> None:
        """Returns once a checkpoint includes all these events."""
        self.open_gate(events)
        wait_for(lambda: sum(line.startswith("rolling") for line in committed_lines(self.out)) >= 10 * events // EVENTS, "output", kit.PATIENCE_S)

    def compare_with_faults(self, cache_entries: int, name: str = "all_steps") -> None:
        cluster = self.enterContext(ProgramCluster(slots=3, options=[f"functions.writable-paths={self.folder}"]))
        main, *arguments = PROGRAMS[name]
        self.open_gate(0)
        with mock.patch.dict(os.environ, WEIR_STATE_CACHE_ENTRIES=str(cache_entries)):
            job = cluster.submit("run", state_jar(), "-d", "-p", "2", "--flink", RUNTIME, "-c", main,
                                 arguments=[*arguments, *RESTARTS, f"out={self.out}", f"gate={self.folder}/gate"])
        self.advance(6000)
        self.open_gate(10000)
        cluster.kill_hosts()
        self.advance(14000)
        rescaled = cluster.weir("rescale", job, "-p", "3", timeout_s=kit.PATIENCE_S)
        self.assertEqual(rescaled.returncode, 0, rescaled.stderr)
        self.open_gate(EVENTS)
        cluster.wait_state(job, "FINISHED", deadline_s=kit.PATIENCE_S)
        self.assertEqual(committed_lines(self.out), recorded(name))

    def test_a_kill_and_a_rescaling_with_a_small_cache(self) -> None:
        self.compare_with_faults(cache_entries=100)

    @soak_only
    def test_a_kill_and_a_rescaling_with_a_tiny_cache(self) -> None:
        self.compare_with_faults(cache_entries=3)

    def test_large_maps_and_lists_through_a_kill_and_a_rescaling(self) -> None:
        self.compare_with_faults(cache_entries=300, name="containers")

    def test_a_program_that_chose_rocksdb_gets_its_behaviour(self) -> None:
        self.compare_with_faults(cache_entries=5, name="containers_on_rocksdb")

    @soak_only
    def test_large_maps_and_lists_with_other_caches(self) -> None:
        for name, cache_entries in (("containers", 5), ("containers_on_rocksdb", 300), ("containers_on_rocksdb", 0)):
            with self.subTest(name=name, cache_entries=cache_entries):
                self.setUp()
                self.compare_with_faults(cache_entries, name)

    def test_expired_items_are_removed_from_large_maps_and_lists(self) -> None:
        for backend in ("hashmap", "rocksdb"):
            run = run_weir(self.folder, "run", "--local", "--flink", RUNTIME, "-c", "ExpiredContainers", state_jar(), "--", backend,
                           environment={**os.environ, "WEIR_STATE_CACHE_ENTRIES": "5"})
            self.assertEqual(run.stdout.splitlines(), ["list: 1 keys, 30 elements", "map: 1 keys, 30 elements"], run.stderr)

    def test_expired_entries_are_removed_without_being_read(self) -> None:
        self.compare_locally("expiry", cache_entries=100)

    @soak_only
    def test_expired_entries_are_removed_from_the_disk(self) -> None:
        self.compare_locally("large_expiry", *LITTLE_MEMORY, cache_entries=1000)

    @large
    def test_one_watermark_fires_more_windows_than_the_heap_holds(self) -> None:
        self.compare_locally("million_timers", *LITTLE_MEMORY)

    @large
    def test_the_record_is_what_flink_writes(self) -> None:
        flink = next(install_pyflink(RUNTIME).parents[1].glob("lib/python*/site-packages/pyflink/lib"))
        text = ""
        for name, words in PROGRAMS.items():
            command = [*JAVA, *OPENS, "-Xmx2g", "-cp", f"{class_path(flink)}:{state_jar()}", *words, f"out={self.folder / name}",
                       "execution.checkpointing.interval=1 h"]
            done = subprocess.run(command, stdout=subprocess.PIPE, text=True, timeout=stretched(DEADLINE_S), check=True)
            text += f"=== {name}\n{done.stdout}" + "".join(f"{line}\n" for line in committed_lines(self.folder / name))
        if IS_RECORDING:
            RECORD.write_text(text)
        self.assertEqual(text, RECORD.read_text())
