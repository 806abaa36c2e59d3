"""What a running function can ask about its job and its row."""

from __future__ import annotations

import datetime
import os
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Any, Callable, TypeVar, overload

from ._wire import Error, i64, text, u8, u32

T = TypeVar("T")

EVENT_TIME, PROCESSING_TIME = 1, 2
_SET, _CANCEL = 0, 1
_EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.timezone.utc)


class Stop(BaseException):
    """Ends a program in a host at the line that makes its Job."""


class Behavior:
    """What differs for the jobs of earlier releases (common/plan/python_behavior.h)."""

    stores_default_state = True  # a key stays stored when its fields equal their defaults
    converts_dicts = True  # the argument of a parameter that is annotated as a bare `dict`

    @classmethod
    def configure(cls, job_parameters: dict[str, str]) -> None:
        def is_current(name: str, current: str, earlier: str) -> bool:
            value = job_parameters.get(name, current)
            if value not in (current, earlier):
                raise Error(f"the job parameter {name} is '{value}'; use '{current}' or '{earlier}'")
            return value == current

        cls.stores_default_state = is_current("weir.python.default-state", "store", "drop")
        cls.converts_dicts = is_current("weir.python.dict", "convert", "ignore")


class Subtask:
    """The task that this process serves. Its fields are empty in a program that the client runs."""

    hosted = False
    folder = ""  # holds the uploaded files
    parameters: dict[str, str] | None = None  # None until a function is open
    job = ""
    index = 0
    parallelism = 1
    event: Event | None = None


class Event:
    """The request that a process function is working on, and the row or timer within it."""

    def __init__(self, watermark: int, now: int, keys: Callable[[], Sequence[Any]]) -> None:
        self.watermark = watermark
        self.now = now
        self.keys = keys
        self.row = 0
        self.owners: Sequence[int] = ()  # the state of each row; empty for broadcast rows
        self.times: Sequence[int] = ()
        self.kinds: Sequence[int] = ()
        self.timer_fields: Sequence[str] = ()
        self.timer_edits: list[bytes] = []
        self.first_timers: dict[int, int] = {}  # by state: the earliest time of the event timers in `timer_edits`
        self.clear: Callable[[int], None] = lambda _: None

    def owner(self, caller: str) -> int:
        if not self.owners:
            raise Error(f"weir.{caller}() needs a key, and a broadcast row has none")
        return self.owners[self.row]


files_named: list[str] = []  # by weir.file(), in a program that the client runs


def _event(caller: str) -> Event:
    if Subtask.event is None:
        raise Error(f"weir.{caller}() works only in the methods of a @weir.process class, while a job calls them")
    return Subtask.event


def program_path() -> Path:
    path = getattr(sys.modules["__main__"], "__file__", None)
    if path is None:
        raise Error("a program must lie in a file, since each host runs it again; start it with: weir run --local PROGRAM.py")
    return Path(os.path.abspath(path))


def is_installed(path: str) -> bool:
    """Whether a file belongs to Python, or to an installed package or command."""
    folders = (os.path.dirname(os.__file__), os.path.join(sys.prefix, "bin"))
    return path.startswith(tuple(folder + "/" for folder in folders)) or "/site-packages/" in path or "/dist-packages/" in path


def program_folder() -> Path:
    """Where relative paths begin. In a notebook or under a test runner, that is the working directory."""
    path = getattr(sys.modules["__main__"], "__file__", None)
    is_runner = path is None or is_installed(path) or not path.endswith(".py")
    return Path.cwd() if is_runner and "WEIR_SCRIPT" not in os.environ else program_path().parent


def file(name: str) -> Path:
    """The path of a file that lies beside the program, such as a model. The file is uploaded with the job."""
    if os.path.isabs(name) or ".." in Path(name).parts:
        raise Error(f"weir.file() takes a path within the program's folder, and '{name}' leaves it")
    path = Path(Subtask.folder if Subtask.hosted else program_folder(), name)
    if not path.is_file():
        advice = "call weir.file() above the line that makes the Job, or name it in USING FILE" if Subtask.hosted else f"it is not at {path}"
        raise Error(f"there is no file '{name}'; {advice}")
    if not Subtask.hosted:
        files_named.append(Path(name).as_posix())
    return path


@overload
def parameter(name: str) -> str: ...
@overload
def parameter(name: str, default: None) -> str | None: ...
@overload
def parameter(name: str, default: T) -> T: ...
def parameter(name: str, default: Any = ...) -> Any:
    """A parameter of the job. If the default is a bool, an int or a float, the value is converted to that."""
    if Subtask.parameters is None and Subtask.hosted:
        raise Error(f"the parameter '{name}' is not known yet when a file is loaded; read it inside a function")
    value = (Subtask.parameters or {}).get(name)
    if value is None:
        if default is ...:
            raise Error(f"the job has no parameter '{name}'; set it, or give weir.parameter() a default")
        return default
    try:
        if isinstance(default, bool):
            return {"true": True, "false": False}[value.lower()]
        return type(default)(value) if type(default) in (int, float) else value
    except (KeyError, ValueError):
        raise Error(f"the job's parameter '{name}' is not a valid {type(default).__name__}") from None


def time() -> int:
    """The time of the present row or timer, in milliseconds since 1970."""
    event = _event("time")
    if not event.times:
        raise Error("the rows have no time; call order_by() or on_time() before process(), or write on_time => DESCRIPTOR(column) in SQL")
    return event.times[event.row]


def watermark() -> int:
    """The time up to which the input is complete. It is 2**63 - 1 once the input has ended."""
    return _event("watermark").watermark


def processing_time() -> int:
    """The engine's clock, in milliseconds since 1970."""
    return _event("processing_time").now


def key() -> Any:
    """The key of the present row or timer. A key of several columns is a tuple."""
    event = _event("key")
    return event.keys()[event.owner("key")]


def row_kind() -> str:
    """One of "+I", "-U", "+U" and "-D". Only a class with `updates=True` sees others than "+I"."""
    event = _event("row_kind")
    return ("+I", "-U", "+U", "-D")[event.kinds[event.row] if event.kinds else 0]


def milliseconds(at: int | datetime.datetime, processing: bool = False) -> int:
    """A datetime without a zone is like a TIMESTAMP column in event time, and like datetime.now() in processing time."""
    if not isinstance(at, datetime.datetime):
        return at
    if at.utcoffset() is None:
        at = at.astimezone() if processing else at.replace(tzinfo=datetime.timezone.utc)
    return (at - _EPOCH) // datetime.timedelta(milliseconds=1)


def _edit_timer(caller: str, edit: int, name: str, at: int, processing: bool) -> None:
    event = _event(caller)
    if name in event.timer_fields:
        raise Error(f"the timer '{name}' is a field; assign a time or None to it")
    if type(at) is not int or not -(2**63) <= at < 2**63:
        raise Error(f"weir.{caller}() needs milliseconds since 1970 as an int of 64 bits, or a datetime")
    clock = PROCESSING_TIME if processing else EVENT_TIME
    event.timer_edits.append(u32(event.owner(caller)) + u8(edit) + text(name) + i64(at) + u8(clock))
    if edit == _SET and not processing:
        owner = event.owner(caller)
        event.first_timers[owner] = min(at, event.first_timers.get(owner, at))


def set_timer(at: int | datetime.datetime, name: str = "", *, processing: bool = False) -> None:
    """Sets a timer of the present key that has no field. One with a name replaces the timer of that name."""
    _edit_timer("set_timer", _SET, name, milliseconds(at, processing), processing)


def cancel_timer(which: int | datetime.datetime | str, *, processing: bool = False) -> None:
    """Cancels a timer of set_timer() by its name, or by its time if it has no name."""
    name, at = (which, 0) if isinstance(which, str) else ("", milliseconds(which, processing))
    _edit_timer("cancel_timer", _CANCEL, name, at, processing)


def clear() -> None:
    """Gives all fields of the present key their defaults, and empties its maps and lists."""
    event = _event("clear")
    event.clear(event.owner("clear"))
