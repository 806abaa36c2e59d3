"""The order of the callbacks that Flink's operators, sources and coordinators get. The same rules must hold on real Flink and on Weir."""

import functools
import pathlib
import re
import subprocess
import unittest
from collections.abc import Callable

import kit
from cluster import BUILD, wait_for
from deadlines import stretched
from java_jars import build_jar, flink_jars
from servers import large, soak_only
from stream_programs import flink_command, new_folder, sources_of
from test_stream_cluster import ProgramCluster

BLOCKS, LENGTH, KEYS = 60, 50, 40  # as in stream_contract/
END_OF_TIME = 2**63 - 1
MAIN = "contract.Contract"

Line = tuple[str, list[int]]
Start = Callable[[list[str]], "subprocess.Popen[str]"]


@functools.cache
def contract_jar(runtime: str) -> pathlib.Path:
    return build_jar(new_folder() / "contract.jar", *sources_of("stream_contract", runtime), libraries=flink_jars(runtime))


def numbers(trace: list[Line], callback: str) -> list[int]:
    return [values[0] for name, values in trace if name == callback]


class OperatorContract(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = new_folder()

    def traces(self, pattern: str) -> list[list[Line]]:
        texts = [path.read_text() for path in sorted(self.folder.glob(f"{pattern}.trace"))]
        return [[(line.split()[0], [int(word) for word in line.split()[1:]]) for line in text[:text.rfind("\n") + 1].splitlines()] for text in texts]

    def all_numbers(self, pattern: str, callback: str) -> list[int]:
        return [number for trace in self.traces(pattern) for number in numbers(trace, callback)]

    def open_gate(self, blocks: int) -> None:
        (self.folder / "next").write_text(str(blocks))
        (self.folder / "next").rename(self.folder / "gate")

    def await_checkpoint(self, phase: str) -> None:
        begun = max(self.all_numbers(f"{phase}.probe.*", "snapshot"), default=0)
        wait_for(lambda: max(self.all_numbers(f"{phase}.probe.*", "complete"), default=0) > begun, "a checkpoint", kit.PATIENCE_S)

    def await_block(self, phase: str, block: int) -> None:
        wait_for(lambda: max(self.all_numbers(f"{phase}.reader.*", "split"), default=-1) >= block, f"block {block}", kit.PATIENCE_S)

    # --- the rules ---

    def check_instance(self, trace: list[Line], has_ended: bool) -> None:
        names = [name for name, _ in trace]
        checkpoints = "(complete |abort |prepare snapshot )*"
        end = f"(total )*{checkpoints}end {checkpoints}finish {checkpoints}close " if has_ended else "(prepare )?(close )?"
        self.assertRegex("".join(f"{name} " for name in names), re.compile(f"^initialize (open (records |watermark |{checkpoints[1:-2]})*)?{end}$"))
        self.assertIn(numbers(trace, "open"), ([], [-7]))
        for callback in ("snapshot", "complete", "watermark"):
            self.assertEqual(numbers(trace, callback), sorted(set(numbers(trace, callback))), callback)
        self.assertGreater(min(numbers(trace, "snapshot"), default=END_OF_TIME), numbers(trace, "initialize")[0])
        self.assertLessEqual(set(numbers(trace, "complete")), set(numbers(trace, "snapshot")))
        self.assertEqual(END_OF_TIME in numbers(trace, "watermark"), has_ended)

    def check_tickets(self, phase: str) -> int:
        """At a checkpoint, each subtask has exactly the events that its coordinator had sent. Returns how many that proved."""
        completed = set(self.all_numbers(f"{phase}.probe.*", "complete"))
        sent = {values[0]: values[1] for trace in self.traces(f"{phase}.coordinator.*") for name, values in trace if name == "snapshot"}
        got = [values for trace in self.traces(f"{phase}.probe.*") for name, values in trace
               if name == "snapshot" and values[0] in completed and values[1] > 0 and sent[values[0]] > 0]
        self.assertEqual(got, [[checkpoint, sent[checkpoint]] for checkpoint, _ in got])
        self.assertFalse(completed & set(self.all_numbers(f"{phase}.probe.*", "abort")))
        return len(got)

    def check_readers(self, phase: str, parallelism: int) -> None:
        readers = self.traces(f"{phase}.reader.*")
        self.assertEqual([set(numbers(trace, "start")) for trace in readers], [{parallelism}] * parallelism)
        self.assertGreaterEqual(sum(bool(numbers(trace, "split")) for trace in readers), min(parallelism, 3))

    # --- the story ---

    def play(self, start: Start, before: int, after: int, disturb: Callable[[], object] = lambda: None) -> None:
        """The job idles, loses a checkpoint, fails, is stopped in the middle of its splits, and continues at another parallelism."""
        self.open_gate(0)
        first = start([str(self.folder), "first", str(before), ""])
        self.await_checkpoint("first")
        self.open_gate(10)
        self.await_block("first", 9)
        (self.folder / "first.stall").touch()
        wait_for(lambda: not (self.folder / "first.stall").exists(), "a slow snapshot", kit.PATIENCE_S)
        self.open_gate(20)
        wait_for(lambda: self.all_numbers("first.probe.*", "abort"), "an aborted checkpoint", kit.PATIENCE_S)
        self.await_checkpoint("first")
        self.open_gate(30)
        (self.folder / "first.fail").touch()
        wait_for(lambda: any(numbers(trace, "initialize") > [0] for trace in self.traces("first.probe.*")), "a restart", kit.PATIENCE_S)
        self.await_checkpoint("first")
        self.open_gate(40)
        disturb()
        self.await_block("first", 39)
        self.await_checkpoint("first")
        self.open_gate(50)
        (self.folder / "first.stop").touch()
        savepoint = first.communicate(timeout=stretched(kit.PATIENCE_S))[0].strip()
        self.assertEqual(first.returncode, 0)

        (self.folder / "second.last").touch()
        second = start([str(self.folder), "second", str(after), savepoint])
        self.await_checkpoint("second")
        self.open_gate(BLOCKS)
        self.assertEqual(second.wait(timeout=stretched(kit.PATIENCE_S)), 0)
        self.check_traces(before, after)

    def check_traces(self, before: int, after: int) -> None:
        for phase, parallelism in (("first", before), ("second", after)):
            for trace in self.traces(f"{phase}.probe.*"):
                self.check_instance(trace, has_ended=phase == "second")
            self.check_readers(phase, parallelism)
        self.assertGreater(self.check_tickets("first"), 0)
        stopped_at = max(self.all_numbers("first.probe.*", "snapshot"))
        self.assertEqual(self.all_numbers("first.probe.*", "complete").count(stopped_at), before)
        self.assertEqual(self.all_numbers("second.probe.*", "initialize"), [stopped_at] * after)
        self.assertGreater(self.all_numbers("second.coordinator.*", "restore")[0], 0)
        totals = sorted(values for trace in self.traces("second.probe.*") for name, values in trace if name == "total")
        self.assertEqual(totals, [[key, BLOCKS * LENGTH // KEYS, sum(range(key, BLOCKS * LENGTH, KEYS))] for key in range(KEYS)])

    def spawn(self, command: list[str], environment: dict[str, str] | None = None) -> "subprocess.Popen[str]":
        process = self.enterContext(subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, text=True))
        self.addCleanup(process.kill)
        return process

    def play_on_flink(self, runtime: str, before: int, after: int) -> None:
        def end_tickets() -> None:
            """Flink fails a job whose coordinator sends to a task that has stopped."""
            (self.folder / "first.last").touch()
            self.await_checkpoint("first")

        self.play(lambda arguments: self.spawn([*flink_command(runtime, contract_jar(runtime)), MAIN, *arguments]), before, after, end_tickets)

    def play_on_weir(self, runtime: str, before: int, after: int, jobmanagers: int = 1) -> None:
        slots = (max(before, after) + 1) // 2
        cluster = self.enterContext(ProgramCluster(jobmanagers=jobmanagers, taskmanagers=2, slots=slots, options=[f"functions.writable-paths={self.folder}"]))
        command = [str(BUILD / "weir"), "run", "--flink", runtime, "-c", MAIN, str(contract_jar(runtime)), "--"]
        self.play(lambda arguments: self.spawn([*command, *arguments], cluster.client_environment()), before, after,
                  cluster.kill_leader if jobmanagers > 1 else cluster.kill_hosts)

    def test_the_rules_hold_across_taskmanagers(self) -> None:
        self.play_on_weir("1.20", 3, 4, jobmanagers=3)

    def test_the_rules_hold_from_parallelism_1(self) -> None:
        self.play_on_weir("2.2", 1, 3)

    @soak_only
    def test_the_rules_hold_through_a_kill_and_a_scale_down(self) -> None:
        self.play_on_weir("2.2", 3, 1)

    @large
    def test_the_rules_hold_at_parallelism_32(self) -> None:
        self.play_on_weir("1.20", 32, 5)

    @large
    def test_the_rules_hold_on_flink(self) -> None:
        for runtime, before, after in (("1.20", 3, 4), ("1.20", 1, 3), ("2.2", 3, 1)):
            with self.subTest(runtime=runtime, before=before):
                self.setUp()
                self.play_on_flink(runtime, before, after)
