"""Each test's outcome: how a lane determines it, and how the run reports it."""

import collections
import os
import pathlib
import shutil
import sys
import tempfile
import time
import traceback
import unittest
from collections.abc import Callable
from typing import Any

import kept_folders
from cluster import KAFKA_CLIENT
from deadlines import CRASH_SIGNS, is_missed_deadline
from journal import Outcome, class_of

FLAKY_MAX = 2


class LaneResult(unittest.TextTestResult):
    """Runs in a lane. Prints each test's result, keeps the files of a failed one, and sends the outcome to run.py."""

    def __init__(self, stream: Any, send: Callable[..., None], kept: pathlib.Path) -> None:
        super().__init__(stream, descriptions=True, verbosity=2)
        self.send = send
        self.kept = kept
        self.printed = {"ERROR": 0, "FAIL": 0}
        self.class_name = ""
        self.has_started_test = False  # in the current unit
        self.name = ""
        self.verdicts: set[str] = set()
        self.reason = ""
        self.began = 0.0

    def run_unit(self, unit: list[unittest.TestCase]) -> None:
        self.class_name = class_of(unit[0].id())
        self.has_started_test = False
        self.begin(self.class_name)
        unittest.TestSuite(unit).run(self)
        self._previousTestClass = None  # otherwise the next suite would call tearDownClass again
        if self.has_started_test and "late" in self.verdicts:
            self.verdicts.add("failed")  # a tearDownClass cannot be rerun alone
        if self.verdicts:
            self.end()

    def begin(self, name: str) -> None:
        """Starts recording for a test, or for its class's fixture."""
        self.name, self.verdicts, self.reason, self.began = name, set(), "", time.monotonic()
        shutil.rmtree(self.kept / name, ignore_errors=True)
        os.environ[kept_folders.DESTINATION] = str(self.kept / name)

    def end(self, **more: object) -> None:
        verdict = next((word for word in ("failed", "late", "skipped") if word in self.verdicts), "passed")
        for flavour, found in (("ERROR", self.errors), ("FAIL", self.failures)):
            if len(found) > self.printed[flavour]:
                self.printErrorList("LATE" if verdict == "late" else flavour, found[self.printed[flavour]:])
                self.stream.writeln(self.separator2)
                self.printed[flavour] = len(found)
        if verdict in ("failed", "late"):
            self.stream.writeln(f"its files are kept in {self.kept / self.name}")
        else:
            shutil.rmtree(self.kept / self.name, ignore_errors=True)
        self.tell(outcome=[self.name, verdict, time.monotonic() - self.began, self.reason], block=True, **more)

    def tell(self, **fields: object) -> None:
        sys.stdout.flush()
        sys.stderr.flush()
        self.send(size=os.fstat(2).st_size, **fields)

    def note_failure(self, error: BaseException) -> None:
        """unittest reports a failure before it runs the test's cleanups, so the files still exist."""
        if not self.verdicts & {"failed", "late"}:
            kept_folders.copy_files(pathlib.Path(tempfile.gettempdir()), self.kept / self.name)
        self.verdicts.add("late" if only_missed_deadline(error) else "failed")

    def getDescription(self, test: unittest.TestCase) -> str:
        client = os.environ.get(KAFKA_CLIENT)
        return super().getDescription(test) + (f" [Kafka is read by {client}]" if client else "")

    def startTest(self, test: unittest.TestCase) -> None:
        self.has_started_test = True
        self.tell(running=test.id())
        self.begin(test.id())
        super().startTest(test)

    def stopTest(self, test: unittest.TestCase) -> None:
        super().stopTest(test)
        self.stream.writeln(f"    {time.monotonic() - self.began:.1f} s")
        self.end(running=None)
        self.begin(self.class_name)

    def addError(self, test: unittest.TestCase, err: Any) -> None:
        super().addError(test, err)
        self.note_failure(err[1])

    def addFailure(self, test: unittest.TestCase, err: Any) -> None:
        super().addFailure(test, err)
        self.note_failure(err[1])

    def addSubTest(self, test: unittest.TestCase, subtest: unittest.TestCase, err: Any) -> None:
        super().addSubTest(test, subtest, err)
        if err is not None:
            self.note_failure(err[1])

    def addSkip(self, test: unittest.TestCase, reason: str) -> None:
        super().addSkip(test, reason)
        self.verdicts.add("skipped")
        self.reason = f"{self.reason}; {reason}" if self.reason else reason  # several subtests may be skipped

    def addUnexpectedSuccess(self, test: unittest.TestCase) -> None:
        super().addUnexpectedSuccess(test)
        self.note_failure(AssertionError("unexpected success"))


def only_missed_deadline(error: BaseException) -> bool:
    """False also if the deadline was missed while another failure was propagating, as in a `finally`."""
    text = "".join(traceback.format_exception_only(error))
    if not is_missed_deadline(error) or any(sign in text for sign in CRASH_SIGNS):
        return False
    return error.__context__ is None or only_missed_deadline(error.__context__)


def write_table(outcomes: list[Outcome], path: pathlib.Path) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    rows = [f"{outcome.seconds:.1f}\t{outcome.verdict}\t{outcome.name}\n" for outcome in outcomes]
    path.write_text("".join(["seconds\toutcome\ttest\n", *rows]))


def print_summary(outcomes: list[Outcome]) -> bool:
    """Returns whether the run has passed."""
    for outcome in outcomes:
        if outcome.verdict == "flaky":
            print(f"FLAKY: {outcome.name} missed a deadline, and passed when it ran alone")
        elif outcome.verdict == "late":
            print(f"FAIL: {outcome.name} missed a deadline")
    counts = collections.Counter(outcome.verdict for outcome in outcomes)
    if counts["late"] > FLAKY_MAX:
        print(f"FAIL: {counts['late']} tests missed a deadline; none was rerun, since at most {FLAKY_MAX} may be flaky")
    failed = counts["failed"] + counts["late"]
    print(f"{counts['passed'] + counts['flaky']} passed, {failed} failed, {counts['skipped']} skipped", flush=True)
    return bool(outcomes) and failed == 0
