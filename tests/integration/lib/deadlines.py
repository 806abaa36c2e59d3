"""Waiting for conditions, with deadlines that stretch with the machine's load.

run.py reruns a test that only missed a deadline. A wait for output must never qualify, because lost
or wrong rows look the same as late ones. So an expired wait checks its condition one last time and
records what the condition reads. It raises MissedDeadline only if that was status information and
nothing else. Any other expired wait raises a plain AssertionError.
"""

import functools
import os
import re
import subprocess
import sys
import threading
import time
import urllib.error
from collections.abc import Callable
from typing import Any

DEADLINE_S = float(os.environ.get("WEIR_TEST_DEADLINE_S", "30"))
STRETCH_MAX = 6.0
CRASH_SIGNS = ("Sanitizer", "runtime error:", "assertion failed")

STATUS_FILE = re.compile(r"^/proc/|^/dev/null$|manager[^/]*\.log$")
STATUS_REQUEST = re.compile(rb"GET /(overview|cluster|taskmanagers|jobs|metrics|alerts|history|events)(?!\S*/(state|sample))")
STATUS_COMMANDS = ("status", "list", "cluster", "why")
_recording = threading.local()


class MissedDeadline(AssertionError):
    """Something took too long, and there is no sign of a wrong result."""


def is_missed_deadline(error: BaseException | None) -> bool:
    if isinstance(error, subprocess.TimeoutExpired):
        return not any(sign in f"{error.stdout!r} {error.stderr!r}" for sign in CRASH_SIGNS)
    if isinstance(error, urllib.error.URLError):
        return isinstance(error.reason, TimeoutError)
    return isinstance(error, (MissedDeadline, TimeoutError))


def slowness(normal_load_per_core: float = 1.0) -> float:
    """How many times longer things take under the current load, from 1 to STRETCH_MAX."""
    cores = len(os.sched_getaffinity(0))
    return min(max(os.getloadavg()[0] / (normal_load_per_core * cores), 1.0), STRETCH_MAX)


def stretched(timeout_s: float) -> float:
    """The time-out to give a blocking call, such as a subprocess or an HTTP request."""
    return timeout_s * slowness()


def _record_access(event: str, arguments: tuple[Any, ...]) -> None:
    is_status = getattr(_recording, "is_status", None)
    if is_status is None:
        return
    if event in ("open", "os.listdir", "os.scandir", "pathlib.Path.glob", "pathlib.Path.rglob"):
        if not isinstance(arguments[0], int):  # a descriptor is the pipe of a subprocess
            is_status.append(bool(STATUS_FILE.search(str(arguments[0]))))
    elif event == "http.client.send":
        is_status.append(isinstance(arguments[1], bytes) and bool(STATUS_REQUEST.match(arguments[1])))
    elif event == "subprocess.Popen":
        program, *words = map(str, arguments[1])
        is_status.append(os.path.basename(program) == "weir" and bool(words) and words[0] in STATUS_COMMANDS)


@functools.cache
def _install_audit_hook() -> None:
    """Python cannot remove an audit hook, so it is installed only when a wait first expires."""
    sys.addaudithook(_record_access)


def _last_check(condition: Callable[[], Any]) -> tuple[Any, bool]:
    """Returns the condition's value, and whether it read status information and nothing else."""
    _install_audit_hook()
    is_status: list[bool] = []
    _recording.is_status = is_status
    try:
        return condition(), bool(is_status) and all(is_status)
    finally:
        _recording.is_status = None


def poll(condition: Callable[[], Any], what: str, deadline_s: float, stretch: Callable[[], float] = slowness, only_status: bool = False) -> Any:
    """Waits until condition() is true and returns its value. Each second counts as 1 / stretch().

    With only_status the caller vouches that the condition does not depend on a job's output."""
    left_s, began = deadline_s, time.monotonic()
    at = began
    while left_s >= 0:
        asked = time.monotonic()
        if value := condition():
            return value
        before, at = at, time.monotonic()
        left_s -= (at - before) / stretch()
        time.sleep(min(max(0.02, 3 * (at - asked)), 0.25))  # an expensive check must not starve the daemons
    value, read_only_status = _last_check(condition)
    if value:
        return value
    kind = MissedDeadline if only_status or read_only_status else AssertionError
    raise kind(f"not within {deadline_s:g} s (waited {at - began:.0f} s, load {os.getloadavg()[0]:.1f}): {what}")


def wait_for(condition: Callable[[], Any], what: str, deadline_s: float = DEADLINE_S) -> Any:
    """Like poll, but never gives up before WEIR_TEST_DEADLINE_S."""
    return poll(condition, what, max(deadline_s, DEADLINE_S))
