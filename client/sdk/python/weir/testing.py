"""Unit tests for process functions, with a watermark and a clock that the test moves. No engine is started."""

from __future__ import annotations

import copy
import dataclasses
import datetime
import heapq
from typing import Any, Generic, NamedTuple, TypeVar, Union, cast

from ._calls import each_row
from ._context import EVENT_TIME, PROCESSING_TIME, Event, Subtask, milliseconds
from ._declare import CONSTANT, options_of
from ._function import signature_of
from ._hints import names_no_type, takes_none, type_of
from ._maps import _BEHIND, _CLEAR, _PUT, _THIS, BROADCAST_SORT, LIST_SORT
from ._output import Rows
from ._pace import Pace
from ._processes import _handler, main_output, table_methods
from ._state import States, fields_of, running_class
from ._wire import NONE, Error, Reader, blob, listed, numbers, u8

__all__ = ["Harness", "Output"]

T = TypeVar("T")
Time = Union[int, datetime.datetime]

_MIN, _MAX = -(2**63), 2**63 - 1
_TIMER_ROUNDS_MAX = 10_000
_KINDS = ("+I", "-U", "+U", "-D")
_METHOD_ORDER = {"on_broadcast": 0, "on_row": 1, "on_left": 1, "on_right": 2}  # among rows of the same time


class Output(NamedTuple):
    """A row that the function has emitted, with the time of its input row or timer in milliseconds."""

    key: Any
    row: Any
    time: int | None


class _Timer(NamedTuple):
    """The tuple's order is the order of firing."""

    at: int
    field: int  # its place among the fields; NONE for a timer of set_timer()
    name: str
    clock: int


class _Row(NamedTuple):
    method: str
    key: Any
    at: int | None
    values: list[Any]
    kind: int


@dataclasses.dataclass
class _Stored:
    """What the engine keeps for one key."""

    fields: bytes | None = None
    maps: dict[int, dict[bytes, bytes | None]] = dataclasses.field(default_factory=dict)
    timers: set[_Timer] = dataclasses.field(default_factory=set)
    expires: int | None = None
    rounds: int = 0

    def drop_field_timers(self) -> None:
        self.timers = {timer for timer in self.timers if timer.field == NONE}

    def edit_timer(self, edit: Reader) -> None:
        edit.u32()
        cancels, name = edit.u8(), edit.text()
        timer = _Timer(edit.i64(), NONE, name, edit.u8())
        self.timers = {other for other in self.timers if other != timer and not (name and other.name == name)}
        if not cancels:
            self.timers.add(timer)


class _Maps(NamedTuple):
    """Answers the reads of a call's maps, in place of the engine."""

    own: _Stored
    shared: _Stored

    def _entries(self, reader: Reader) -> dict[bytes, bytes | None]:
        return (self.shared if reader.u32() == NONE else self.own).maps.setdefault(reader.u32(), {})

    def start(self) -> None:
        pass

    def ask(self, kind: int, payload: bytes, expected: int) -> Reader:
        reader = Reader(payload)
        entries, which, wanted = self._entries(reader), reader.u8(), reader.blob()
        keys = entries.keys() & {wanted} if which == _THIS else sorted(key for key in entries if which != _BEHIND or key > wanted)
        return Reader(listed(blob(key) + u8(entries[key] is None) + blob(entries[key] or b"") for key in keys) + u8(0))

    def edit(self, reader: Reader) -> None:
        entries, edit, key, item = self._entries(reader), reader.u8(), reader.blob(), reader.item()
        if edit == _PUT:
            entries[key] = item
        elif edit == _CLEAR:
            entries.clear()
        else:
            entries.pop(key, None)


class Harness(Generic[T]):
    """Runs a @weir.process class as a job would. Each method returns the rows that were emitted meanwhile.

    With `ordered`, rows wait for the watermark as after order_by(). Further keywords are the class's
    constants. The state is encoded after each call, so whatever a job could not store fails here too.
    """

    def __init__(self, cls: type[T], /, *, ordered: bool = False, parameters: dict[str, str] | None = None, **constants: Any) -> None:
        self._options = options_of(cls)
        if self._options.kind != "process":
            raise Error("a Harness needs a class with @weir.process")
        fields = fields_of(cls)
        self._states = States(running_class(cls, fields), fields, drops_unused=True)
        for field in (field for field in fields if field.role == CONSTANT.number):
            if field.name in constants:
                setattr(self._states.cls, field.name, constants.pop(field.name))
            elif field.default is None:
                raise Error(f"{cls.__name__} needs the argument '{field.name}'")
        if constants:
            raise Error(f"{cls.__name__} has no weir.Constant field '{next(iter(constants))}'")
        self._cls, self._is_ordered, self._parameters = cls, ordered, parameters or {}
        methods = table_methods(cls) + ["on_timer"] * hasattr(cls, "on_timer")
        self._handlers = {name: _handler(getattr(cls, name)) for name in methods}
        self._columns = {name: signature_of(getattr(cls, name), is_method=True).parameters for name in methods}
        self._main = Rows(main_output(cls))
        self._sides = {side: Rows(type_of(side)) for side in self._options.side_outputs}
        self._timer_fields = [field for field in fields if field.role > 0]
        self._keys: dict[Any, _Stored] = {}
        self._shared = _Stored()
        self._waiting: list[tuple[int, int, int, _Row]] = []
        self._output: list[Output] = []
        self._arrivals = self._now = 0
        self._watermark = self._visible_watermark = self._latest = _MIN

    def row(self, key: Any, time: Time | None = None, kind: str = "+I", /, **columns: Any) -> list[Output]:
        """Sends a row for on_row()."""
        return self._send("on_row", key, time, kind, columns)

    def left(self, key: Any, time: Time | None = None, kind: str = "+I", /, **columns: Any) -> list[Output]:
        """Sends a row for on_left()."""
        return self._send("on_left", key, time, kind, columns)

    def right(self, key: Any, time: Time | None = None, kind: str = "+I", /, **columns: Any) -> list[Output]:
        """Sends a row for on_right()."""
        return self._send("on_right", key, time, kind, columns)

    def broadcast(self, time: Time | None = None, kind: str = "+I", /, **columns: Any) -> list[Output]:
        """Sends a row for on_broadcast(). Without a time it applies at once."""
        return self._send("on_broadcast", None, time, kind, columns)

    def advance_watermark(self, to: Time) -> list[Output]:
        """Delivers the rows and event-time timers that become due. A watermark never moves back."""
        if milliseconds(to) > self._watermark:
            self._watermark = milliseconds(to)
            self._run_event_time()
        return self._take_output()

    def advance_clock(self, to: Time | datetime.timedelta) -> list[Output]:
        """Moves processing time, which starts at 0, to a time or by a duration. Timers fire and state expires on the way."""
        end = self._now + to // datetime.timedelta(milliseconds=1) if isinstance(to, datetime.timedelta) else milliseconds(to, True)
        if end < self._now:
            raise Error("the clock cannot move back")
        while due := self._next_timer(PROCESSING_TIME, end):
            if not self._expire(due[1].at - 1):
                self._now = max(self._now, due[1].at)
                self._fire(*due)
        self._expire(end)
        self._now = end
        return self._take_output()

    def finish(self) -> list[Output]:
        """Ends the input, which delivers all waiting rows and fires all timers."""
        self._watermark = _MAX
        self._run_event_time()
        for key, stored in self._keys.items():
            last = max((timer.at for timer in stored.timers), default=_MIN)
            while due := [timer for timer in stored.timers if timer.clock == PROCESSING_TIME and timer.at <= last]:
                self._fire(key, min(due))
        self._run_event_time()
        return self._take_output()

    def state(self, key: Any) -> T | None:
        """A copy of the key's state with plain dicts and lists, or None if nothing is stored."""
        stored = self._keys.get(key, _Stored())
        if stored.fields is None and not any(stored.maps.values()):
            return None
        state = self._load(stored)
        for one in self._states.maps:
            setattr(state, one.name, (list if one.sort == LIST_SORT else dict)(getattr(state, one.name)))
        return cast(T, state)

    def _take_output(self) -> list[Output]:
        output, self._output = self._output, []
        return output

    def _send(self, method: str, key: Any, time: Time | None, kind: str, columns: dict[str, Any]) -> list[Output]:
        if method not in self._handlers:
            raise Error(f"{self._cls.__name__} has no method {method}")
        if kind not in (_KINDS if self._options.updates else _KINDS[:1]):
            raise Error(f"a row's kind is +I, or with @weir.process(updates=True) one of {', '.join(_KINDS)}")
        for name, one in self._columns[method].items():
            if name not in columns:
                raise Error(f"{self._cls.__name__}.{method} reads the column '{name}', which the row lacks")
            if columns[name] is None and not takes_none(one.annotation) and not names_no_type(one.annotation):
                raise Error(f"the column '{name}' is NULL; filter such rows out, or annotate the parameter as Optional")
        if self._is_ordered and time is None and method != "on_broadcast":
            raise Error("an ordered Harness needs the time of each row")
        values = [copy.deepcopy(columns[name]) for name in self._columns[method]]
        row = _Row(method, key, None if time is None else milliseconds(time), values, _KINDS.index(kind))
        self._latest = self._latest if row.at is None else max(self._latest, row.at)
        self._arrivals += 1
        if not self._is_ordered or row.at is None:
            self._call(row)
        elif row.at >= self._watermark or method == "on_broadcast":
            heapq.heappush(self._waiting, (row.at, _METHOD_ORDER[method], self._arrivals, row))
        return self._take_output()

    def _next_timer(self, clock: int, until: int) -> tuple[Any, _Timer] | None:
        due = ((key, timer) for key, stored in self._keys.items() for timer in stored.timers if timer.clock == clock and timer.at <= until)
        return min(due, key=lambda one: one[1], default=None)

    def _run_event_time(self) -> None:
        until = self._watermark - (self._is_ordered and self._watermark != _MAX)
        while True:
            has_row = bool(self._waiting) and self._waiting[0][0] <= until
            due = self._next_timer(EVENT_TIME, self._waiting[0][0] - 1 if has_row else until)
            if due is None and not has_row:
                break
            at = due[1].at if due else self._waiting[0][0]
            is_exact = not self._is_ordered or (until == _MAX and at > self._latest)
            self._visible_watermark = until if is_exact else max(self._visible_watermark, at - 1)
            if due:
                self._fire(*due)
            else:
                self._call(heapq.heappop(self._waiting)[-1])
        self._visible_watermark = until

    def _expire(self, until: int) -> bool:
        expired = [stored for stored in self._keys.values() if stored.expires is not None and stored.expires <= until]
        for stored in expired:
            stored.fields, stored.maps, stored.expires = None, {}, None
            stored.drop_field_timers()
        return bool(expired)

    def _fire(self, key: Any, timer: _Timer) -> None:
        stored = self._keys[key]
        stored.timers.remove(timer)
        before = set(stored.timers)
        self._call(_Row("on_timer", key, timer.at, [timer.name] if self._columns["on_timer"] else [], 0), timer)
        has_ended = self._watermark == _MAX and timer.at > self._latest
        stored.rounds += any(new.clock == timer.clock and (has_ended or new.at <= timer.at) for new in stored.timers - before)
        if stored.rounds >= _TIMER_ROUNDS_MAX:
            raise Error(f"the timers of one key have set {_TIMER_ROUNDS_MAX} further ones that were due at once; "
                        "set each timer to a later time, and none once the watermark is 2**63 - 1")

    def _load(self, stored: _Stored) -> Any:
        encoded = self._states.absent() if stored.fields is None else numbers("B", [1]) + blob(stored.fields)
        return self._states.read(Reader(encoded), cast(Pace, _Maps(stored, self._shared)))[0]

    def _call(self, row: _Row, timer: _Timer | None = None) -> None:
        is_keyed = row.method != "on_broadcast"
        stored = self._keys.setdefault(row.key, _Stored()) if is_keyed else _Stored()
        state = self._load(stored)
        if timer is None:
            stored.rounds = 0
        elif timer.field != NONE:
            setattr(state, timer.name, None)
        for one in self._states.maps:
            one.writable = one.sort != BROADCAST_SORT or not is_keyed
        event = Event(self._visible_watermark, self._now, lambda: [row.key])
        event.owners, event.times, event.kinds = [0] * is_keyed, [] if row.at is None else [row.at], [row.kind]
        event.timer_fields, event.clear = [field.name for field in self._timer_fields], self._states.clear
        receiver = state if is_keyed else self._states.without_key()
        outer = Subtask.event, Subtask.parameters
        Subtask.event, Subtask.parameters = event, self._parameters
        try:
            code, yields = self._handlers[row.method]
            result = code(receiver, *row.values)
            for value in each_row(result) if yields or result is None else [result]:
                self._emit(row, value)
        finally:
            Subtask.event, Subtask.parameters = outer
        if not is_keyed:
            self._states.check_without_key(receiver)
        self._store(stored, state, event)

    def _emit(self, row: _Row, value: Any) -> None:
        if row.method == "on_broadcast":
            raise Error("on_broadcast cannot give rows")
        rows = self._sides.get(type(value), self._main)
        rows.append(0, rows.fields(value))
        rows.take()  # fails if the value does not fit its type
        self._output.append(Output(row.key, copy.deepcopy(value), row.at))

    def _store(self, stored: _Stored, state: Any, event: Event) -> None:
        answer = Reader(self._states.write())
        exists, fields = answer.numbers("B")[0], answer.blob()
        stored.fields = fields if exists else None
        for _ in range(answer.u32()):
            _Maps(stored, self._shared).edit(answer)
        stored.drop_field_timers()
        stored.timers |= {_Timer(getattr(state, field.name), place, field.name, field.role)
                          for place, field in enumerate(self._timer_fields) if getattr(state, field.name) is not None}
        for edit in event.timer_edits:
            stored.edit_timer(Reader(edit))
        stored.expires = self._now + self._options.ttl_ms if self._options.ttl_ms else None
        if stored.timers and "on_timer" not in self._handlers:
            raise Error(f"{self._cls.__name__} sets a timer, but has no method on_timer")
        if self._latest == _MIN and any(timer.clock == EVENT_TIME for timer in stored.timers):
            raise Error(f"{self._cls.__name__} has set a timer of event time, but its rows have no time")
