"""Runs the integration tests, in lanes beside each other, and ends with one line: `N passed, N failed, N skipped`.

run.py [OPTION...] [PATTERN...] runs the tests whose names contain a PATTERN, such as `test_first_jobs` or `Slots`; --help lists the options.
A test that is marked `soak_only` needs a PATTERN or its turn. With WEIR_SOAK=1 all tests run, also the `large` ones.
Ctrl-C or SIGTERM ends all that it started.

A test that only missed a deadline (lib/deadlines.py) runs once more at the end, alone. If it passes then, it is reported as flaky.

WEIR_TEST_JOURNAL=FILE saves each outcome there. The same command then runs only the tests that have not passed yet.

WEIR_TEST_KAFKA_CLIENT=weir|librdkafka says who reads Kafka; if it is empty, the daemons' default does. Without the variable each class of Kafka
tests has one of the two, always the same: its attribute `kafka_client`, or else what a hash of its name gives.

Most tests wait most of the time. A lane is a process of its own with temporary files and a range of ports of its own, which takes the next test, or the
next class whose tests share a fixture, whenever it is through with one. The first lane has the Kafka broker: it takes what needs that, then helps with
the rest. A test's output is printed as one block when the test has ended.
"""

import argparse
import collections
import contextlib
import faulthandler
import json
import os
import pathlib
import select
import shutil
import signal
import socket
import sys
import tempfile
import time
import traceback
import unittest
import uuid
from collections.abc import Callable

# The modules of all folders here import each other by their bare names.
HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = map(str, HERE.glob("*/"))

import kafka
import kept_folders
from cluster import KAFKA_CLIENT, KAFKA_CLIENTS, ROOT
from deadlines import DEADLINE_S, poll, stretched
from journal import JOURNAL, Journal, Outcome, class_of
from outcomes import FLAKY_MAX, LaneResult, print_summary, write_table
from selection import (
    CHOSEN_CLIENT,
    discover,
    kafka_client_of,
    of_this_turn,
    reads_kafka,
    shard_of,
    split,
    tier_of,
    uses_broker,
)
from servers import SOAK

ENDING = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)


def serve(control, units, kept):
    """A lane: runs the units whose numbers it is given."""
    stream = unittest.runner._WritelnDecorator(sys.stderr)
    lines = control.makefile("r")
    result = LaneResult(stream, lambda **fields: control.sendall(json.dumps(fields).encode() + b"\n"), kept)
    while True:
        result.tell(wants=True, block=True)
        line = lines.readline()
        if not line or json.loads(line) is None:
            return
        unit = units[json.loads(line)]
        os.environ[KAFKA_CLIENT] = kafka_client_of(unit[0])
        kafka.is_broker_allowed = uses_broker(type(unit[0]))
        result.run_unit(unit)


class Lane:
    """run.py's side of one."""

    def __init__(self, number, lanes, units, folder, kept):
        self.kept = kept
        self.number = number
        self.tag = uuid.uuid4().hex
        self.folder = folder / self.tag[:8]
        self.folder.mkdir()
        self.output = self.folder / "output"
        self.shown = 0  # bytes of the output
        self.unit, self.left = [], []  # what it was given, and the names of those tests that have not ended
        self.outcomes = []  # of its unit so far
        self.running = None
        self.ending = False  # it was told that there is nothing more
        self.text = b""
        self.control, theirs = socket.socketpair()
        sys.stdout.flush()
        self.pid = os.fork()
        if self.pid == 0:
            self.control.close()
            self.become(theirs, lanes, units)
        theirs.close()
        self.touch()

    def become(self, control, lanes, units):
        """The new process: not of the terminal's group, so that Ctrl-C is run.py's affair."""
        code = 1
        try:
            os.setsid()
            signal.set_wakeup_fd(-1)
            for number in ENDING:
                signal.signal(number, signal.SIG_DFL)
            output = os.open(self.output, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o600)
            for descriptor in (1, 2):
                os.dup2(output, descriptor)
            os.close(output)
            faulthandler.register(signal.SIGUSR1, chain=True)  # the signal then ends the process
            faulthandler.enable()
            os.environ.update({"WEIR_TEST_LANE": f"{self.number}/{lanes}", "TMPDIR": str(self.folder),
                               "WEIR_TEST_TAGS": f"{os.environ.get('WEIR_TEST_TAGS', '')} {self.tag}"})
            tempfile.tempdir = None
            try:
                serve(control, units, self.kept)
            finally:
                kafka.close_broker()
            code = 0
        except BaseException:
            traceback.print_exc()
        finally:  # it is a copy of run.py, on whose stack it must not go back
            with contextlib.suppress(BaseException):
                sys.stdout.flush()
            os._exit(code)

    def touch(self):
        self.heard = time.monotonic()

    def show(self, size=None):
        """Prints what it has put out since, as one block."""
        with open(self.output, "rb") as output:
            output.seek(self.shown)
            block = output.read(size - self.shown if size is not None else -1)
        self.shown += len(block)
        sys.stdout.buffer.write(block)
        sys.stdout.flush()

    def give(self, number, unit):
        self.unit, self.left = unit, [test.id() for test in unit]
        self.ending = number is None
        with contextlib.suppress(OSError):  # it has just died, and its end will be seen
            self.control.sendall(json.dumps(number).encode() + b"\n")

    def dump(self):
        """Has it print where it hangs. It ends once the stacks are whole."""
        os.kill(self.pid, signal.SIGUSR1)
        with contextlib.suppress(AssertionError):
            poll(lambda: os.waitid(os.P_PID, self.pid, os.WEXITED | os.WNOHANG | os.WNOWAIT), "its threads' stacks", DEADLINE_S)

    def nothing_lives(self):
        """Whether there was no process with its tag in the environment, whatever session it is in; those that there are get a SIGKILL."""
        found = 0
        for path in pathlib.Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                if self.tag.encode() in (path / "environ").read_bytes():
                    found += 1
                    os.kill(int(path.name), signal.SIGKILL)
        return found == 0

    def close(self, kill):
        """Its exit code, once nothing of it is left."""
        if kill:
            os.kill(self.pid, signal.SIGKILL)  # not waited for yet, so its pid is nobody else's
        status = os.waitpid(self.pid, 0)[1]
        poll(self.nothing_lives, f"lane {self.number + 1}'s processes are gone", 60)
        self.control.close()
        with contextlib.suppress(OSError):  # Ctrl-C may have ended the reader of a pipe before
            self.show()
        return os.waitstatus_to_exitcode(status)


class Run:
    def __init__(self, tests, lanes, patience_s, folder, kept, record):
        self.record = record
        self.fixed_patience_s = patience_s
        self.kept = kept
        self.units = split(tests)
        needing = [number for number, unit in enumerate(self.units) if uses_broker(type(unit[0]))]
        self.brokers = collections.deque(needing)
        self.others = collections.deque(number for number in range(len(self.units)) if number not in set(needing))
        self.lanes = lanes
        self.folder = folder
        self.running = []
        # A signal is looked for where the lanes are: it must not come between a lane's start and its place in the list, say.
        self.signals, wakes = socket.socketpair()
        wakes.setblocking(False)
        signal.set_wakeup_fd(wakes.fileno())
        for number in ENDING:
            signal.signal(number, lambda *_: None)
        self.wakes = wakes

    @property
    def patience_s(self) -> float:
        return self.fixed_patience_s or stretched(20 * DEADLINE_S)

    def take(self, lane):
        for queue in [self.brokers, self.others] if lane == 0 else [self.others]:
            if queue:
                return queue.popleft()
        return None

    def start(self, number):
        self.running.append(Lane(number, self.lanes, self.units, self.folder, self.kept))

    def play(self):
        for number in range(self.lanes):
            self.start(number)
        while self.running:
            timeout_s = max(0, min(lane.heard for lane in self.running) + self.patience_s - time.monotonic())
            ready, _, _ = select.select([self.signals, *(lane.control for lane in self.running)], [], [], timeout_s)
            if self.signals in ready:
                raise KeyboardInterrupt
            for lane in [lane for lane in self.running if lane.control in ready]:
                self.hear(lane)
            for lane in [lane for lane in self.running if time.monotonic() > lane.heard + self.patience_s]:
                lane.dump()
                self.lost(lane, f"hangs: nothing has ended there for {self.patience_s:g} s")

    def hear(self, lane):
        data = b""
        with contextlib.suppress(ConnectionResetError):
            data = lane.control.recv(1 << 16)
        if not data:
            self.lost(lane, None)
            return
        lane.touch()
        *lines, lane.text = (lane.text + data).split(b"\n")
        for line in lines:
            said = json.loads(line)
            if "outcome" in said:
                lane.outcomes.append(Outcome(*said["outcome"]))
            if "running" in said:
                lane.running = said["running"]
                if lane.running is None:
                    del lane.left[0]
            if "block" in said:
                lane.show(said["size"])
            if "wants" in said:
                self.record(lane.outcomes)
                lane.outcomes = []
                number = self.take(lane.number)
                lane.give(number, self.units[number] if number is not None else [])

    def lost(self, lane, why):
        """It is at its end, or brought there. Early: it takes with it the test that ran, and those of its unit that did not; the rest is another's."""
        code = lane.close(kill=why is not None)
        self.running.remove(lane)
        if lane.ending and code == 0:
            return
        where = lane.running or (class_of(lane.unit[0].id()) if lane.unit else "no test")
        why = why or (f"was killed by signal {-code}" if code < 0 else f"ended with {code}")
        print(f"\nERROR: {where}: lane {lane.number + 1} {why}; tests of it that did not end: {len(lane.left)}", flush=True)
        kept_folders.copy_files(lane.folder, self.kept / where)
        fixture = [class_of(lane.unit[0].id())] if lane.outcomes else []  # it was not checked after the tests that have ended
        self.record(lane.outcomes + [Outcome(name, "failed") for name in lane.left + fixture or [where]])
        if self.others or (self.brokers and lane.number == 0):
            self.start(lane.number)

    def kill(self):
        for lane in self.running:
            lane.close(kill=True)


def play(tests: list[unittest.TestCase], lanes: int, patience_s: float | None, kept: pathlib.Path, record: Callable[[list[Outcome]], None]) -> None:
    folder = pathlib.Path(tempfile.mkdtemp(prefix="weir-lanes-"))
    run = Run(tests, lanes, patience_s, folder, kept, record)
    try:
        run.play()
    finally:
        run.kill()
        signal.set_wakeup_fd(-1)
        shutil.rmtree(folder, ignore_errors=True)


def rerun_late(journal: Journal, tests: list[unittest.TestCase], arguments: argparse.Namespace) -> None:
    """With more than FLAKY_MAX late tests the run fails in any case, so none is rerun."""
    late = [outcome for outcome in journal.outcomes if outcome.verdict == "late"]
    if len(late) > FLAKY_MAX:
        return
    for outcome in late:
        print(f"\n{outcome.name} missed a deadline, and runs once more, alone", flush=True)
        again = [test for test in tests if outcome.name in (test.id(), class_of(test.id()))]
        second: list[Outcome] = []
        play(again, 1, arguments.patience, arguments.results / "failed-again", second.extend)
        verdicts = {each.verdict for each in second}
        if "failed" in verdicts:
            outcome.verdict = "failed"
        elif verdicts - {"skipped"} == {"passed"}:
            outcome.verdict = "flaky"
        journal.record([each for each in second if each.name != outcome.name])  # the tests of a class whose fixture was late


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description="The integration tests.")
    parser.add_argument("--lanes", type=int, default=2, choices=range(1, 9), metavar="N")
    parser.add_argument("--folder", type=pathlib.Path, default=HERE, help="where the test_*.py are")
    parser.add_argument("--patience", type=float, metavar="S", help="a test that takes longer is taken to hang (default: 20 deadlines)")
    tier = parser.add_mutually_exclusive_group()
    tier.add_argument("--quick", action="store_true", help="only the tests of `make test`")
    tier.add_argument("--turn", action="store_true", help="only the tests of `make test-full` at this commit (runner/turns.py)")
    tier.add_argument("--exact", action="store_true", help="each PATTERN is the full name of a test, of any tier")
    parser.add_argument("--list", action="store_true", help="only name the tests")
    parser.add_argument("--kafka", choices=("only", "without"), help="only the tests with Kafka, or only the others")
    parser.add_argument("--shard", type=int, nargs=2, default=(1, 1), metavar=("K", "N"), help="only the K-th of N parts of the tests")
    parser.add_argument("--offline", action="store_true", help="fail a test whose server fetch.py has not downloaded")
    parser.add_argument("--no-rerun", action="store_true", help="a missed deadline fails the run")
    parser.add_argument("--results", type=pathlib.Path, default=ROOT / "build/test-results", metavar="DIR",
                        help="receives the table of times and outcomes, and the files of failed tests (default: build/test-results)")
    parser.add_argument("patterns", nargs="*", default=[""], metavar="PATTERN")
    arguments = parser.parse_args()
    arguments.results = arguments.results.resolve()
    if not 1 <= arguments.shard[0] <= arguments.shard[1]:
        parser.error("--shard K N needs a K from 1 to N")
    if CHOSEN_CLIENT not in (None, "", *KAFKA_CLIENTS):
        parser.error(f"{KAFKA_CLIENT} is {CHOSEN_CLIENT}; expected {' or '.join(KAFKA_CLIENTS)}")
    return arguments


def is_chosen(test: unittest.TestCase, arguments: argparse.Namespace) -> bool:
    if arguments.kafka and reads_kafka(test) != (arguments.kafka == "only"):
        return False
    if shard_of(test, arguments.shard[1]) != arguments.shard[0]:
        return False
    if arguments.exact:
        return test.id() in arguments.patterns
    tier = tier_of(test)
    runs = {"large": SOAK, "seldom": SOAK or arguments.turn or any(arguments.patterns)}.get(tier, True)
    return (tier == "quick" if arguments.quick else runs) and any(pattern in test.id() for pattern in arguments.patterns)


def open_journal(tests: list[unittest.TestCase], arguments: argparse.Namespace) -> Journal:
    path = os.environ.pop(JOURNAL, None)  # a test may start a run.py of its own
    run = str([CHOSEN_CLIENT, os.environ.get("WEIR_BIN_DIR"), arguments.kafka, *arguments.shard, *arguments.patterns])
    return Journal(pathlib.Path(path).resolve() if path else None, run, {test.id() for test in tests})


def main():
    arguments = parse_arguments()
    if arguments.offline:
        os.environ["WEIR_TEST_OFFLINE"] = "1"
    tests = discover(arguments.folder)
    if arguments.turn:
        tests = of_this_turn(tests, arguments.folder)
    tests = [test for test in tests if is_chosen(test, arguments)]
    if arguments.list:
        print(*(f"{tier_of(test)}\t{test.id()}" for test in tests), sep="\n")
        return 0
    journal = open_journal(tests, arguments)
    passed = {outcome.name for outcome in journal.outcomes} & {test.id() for test in tests}
    if passed:
        print(f"{len(passed)} of {len(tests)} tests have already passed, and are not run again", flush=True)
    began = time.monotonic()
    try:
        play([test for test in tests if test.id() not in passed], arguments.lanes, arguments.patience, arguments.results / "failed", journal.record)
        if not arguments.no_rerun:
            rerun_late(journal, tests, arguments)
    except KeyboardInterrupt:
        print("\ninterrupted", flush=True)
        return 130
    table = arguments.results / ("quick.tsv" if arguments.quick else "integration.tsv")
    write_table(journal.outcomes, table)
    print(f"    {time.monotonic() - began:.0f} s in all; each test's time is in {table}")
    return 0 if print_summary(journal.outcomes) else 1


if __name__ == "__main__":
    sys.exit(main())
