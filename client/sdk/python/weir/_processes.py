"""Process functions: classes with @weir.process."""

from __future__ import annotations

import functools
import inspect
from collections.abc import Iterable, Iterator, Sequence
from typing import Any, Callable, NamedTuple

from . import _function
from . import _types as sql
from . import _wire as wire
from ._calls import each_row
from ._context import EVENT_TIME, Event, Subtask
from ._declare import CONSTANT, options_of
from ._evolution import read_old_codec, state_traits
from ._function import (
    BROADCAST,
    CONSTANT_FORM,
    DEFAULT_TRAIT,
    HANDLER_TRAIT,
    REQUIRED_COLUMN_TRAIT,
    RETRACTS,
    STOPS_AT_TIMERS,
    TABLE_FORM,
    Argument,
    Call,
    Function,
    Inputs,
    Parameter,
    Trait,
    parameter_for,
    place_of,
    signature_of,
)
from ._hints import choices, element_of, is_record, type_of
from ._maps import BROADCAST_SORT
from ._output import Rows, row_type
from ._pace import Pace
from ._state import Field, States, fields_of, running_class
from ._types import Type
from ._values import Columns, codec_of
from ._wire import Error, Reader, blob, listed

_MIGRATION = 2  # in place of the number of a table


class _Handler(NamedTuple):
    code: Callable[..., Any]
    yields: bool  # False if it returns one row or None


def _handler(code: Callable[..., Any]) -> _Handler:
    if inspect.iscoroutinefunction(code) or inspect.isasyncgenfunction(code):
        raise Error(f"{code.__qualname__} is asynchronous, which the methods of a process function cannot be")
    return _Handler(code, inspect.isgeneratorfunction(code) or element_of(signature_of(code).return_annotation) is not None)


def table_methods(cls: Any) -> list[str]:
    """The method for each table, in the order of the arguments."""
    keyed = ["on_row"] if hasattr(cls, "on_row") else ["on_left", "on_right"]
    if [name for name in ("on_row", "on_left", "on_right") if hasattr(cls, name)] != keyed:
        raise Error(f"{cls.__name__} needs either on_row, or both on_left and on_right")
    return [*keyed, "on_broadcast"] if hasattr(cls, "on_broadcast") else keyed


def main_output(cls: Any) -> Type:
    """The columns of the rows that the methods give, side outputs aside."""
    found: list[Any] = []
    for name in ("on_row", "on_left", "on_right", "on_timer"):
        hint = signature_of(getattr(cls, name)).return_annotation if hasattr(cls, name) else Any
        for choice in choices(element_of(hint) or hint):
            if choice not in (Any, type(None), *options_of(cls).side_outputs, *found):
                found.append(choice)
    if not found:
        raise Error(f"the output of {cls.__name__} has no type; annotate a method, as in `def on_row(self, ...) -> Iterator[Alarm]`")
    if len(found) > 1:
        raise Error(f"{cls.__name__} gives rows of several types; name all but one in @weir.process(side_outputs=[...])")
    return row_type(found[0])


class _Table:
    """One table argument, and the method that takes its rows."""

    def __init__(self, cls: type, method: str, argument: Argument) -> None:
        code = getattr(cls, method)
        given = dict(argument.type.fields)
        wanted = signature_of(code, is_method=True).parameters
        for name, one in wanted.items():
            if one.kind not in (one.POSITIONAL_ONLY, one.POSITIONAL_OR_KEYWORD):
                raise Error(f"the parameters of {cls.__name__}.{method} name its columns, so they cannot have a star")
            if name not in given:
                raise Error(f"{cls.__name__}.{method} reads the column '{name}', but the table has only {', '.join(given)}")
        columns = [parameter_for(name, one.annotation, given[name]) for name, one in wanted.items()]
        self.handler = _handler(code)
        self.unread = not columns
        if self.unread:  # a ROW cannot be empty
            first = argument.keys[0] if argument.keys else argument.type.names[0]
            columns = [parameter_for(first, Any, given[first])]
        self.inputs = Inputs("the column", columns)
        self.parameter = Parameter(method[3:], sql.row_of([(one.name, one.type) for one in columns]))
        self.required = [one.name for one in columns if one.strict]
        self.is_broadcast = method == "on_broadcast"


class Process(Function):
    kind = _function.PROCESS

    def __init__(self, cls: Any, call: Call) -> None:
        options, fields, methods = options_of(cls), fields_of(cls), table_methods(cls)
        tables = [argument for argument in call.arguments if argument.form == TABLE_FORM]
        self._check_tables(cls.__name__, tables, methods)
        self._tables = [_Table(cls, method, argument) for method, argument in zip(methods, tables)]
        self._main = main_output(cls)
        self._side_outputs = {side: index for index, side in enumerate(options.side_outputs)}
        self._states = States(running_class(cls, fields), fields, drops_unused=True)
        self._constants: list[tuple[Parameter, Argument, bool]] = []
        parameters = self._bind(call, [field for field in fields if field.role == CONSTANT.number])
        super().__init__(options, parameters, self._result_type(cls), place_of(getattr(cls, methods[0])))
        self.flags |= STOPS_AT_TIMERS | (RETRACTS if options.updates else 0) | (BROADCAST if "on_broadcast" in methods else 0)
        self.on_open = self._set_constants
        self._rows, self._main_rows = Rows(self.result), Rows(self._main)
        given = dict(tables[0].type.fields)
        self._keys = Columns("the key", [(name, given[name]) for name in tables[0].keys])
        self._timer_fields = [field.name for field in fields if field.role > 0]
        self._event_timer_fields = [field.name for field in fields if field.role == EVENT_TIME]
        self._on_timer = _handler(cls.on_timer) if hasattr(cls, "on_timer") else None
        self._timer_takes_name = self._on_timer is not None and len(inspect.signature(cls.on_timer).parameters) > 1
        if self._timer_fields and self._on_timer is None:
            raise Error(f"{cls.__name__} has the timer '{self._timer_fields[0]}', but no method on_timer")
        if ("on_broadcast" in methods) != any(field.sort == BROADCAST_SORT for field in fields):
            raise Error(f"{cls.__name__} needs both a weir.Broadcast field and the method on_broadcast, or neither")

    @staticmethod
    def _check_tables(name: str, tables: Sequence[Argument], methods: Sequence[str]) -> None:
        if len(tables) != len(methods):
            raise Error(f"{name} takes a TABLE for each of {', '.join(methods)}, but the call has {len(tables)}")
        if len(tables) > 1 and any(table.name not in ("", method[3:]) for table, method in zip(tables, methods)):
            raise Error(f"pass the tables of {name} by position, in the order of {', '.join(methods)}")

    def _result_type(self, cls: Any) -> Type:
        if not self._side_outputs:
            return self._main
        if not all(is_record(side) and not issubclass(side, dict) for side in self._side_outputs):
            raise Error(f"the side outputs of {cls.__name__} must be NamedTuples or dataclasses")
        fields = [*self._main.fields, ("output", sql.STRING), *((side.__name__, type_of(side)) for side in self._side_outputs)]
        if len(dict(fields)) < len(fields):
            raise Error(f"with side outputs, the columns of {cls.__name__} cannot be named 'output' or like a side output")
        return sql.row_of(fields)

    def _bind(self, call: Call, constants: Sequence[Field]) -> list[Parameter]:
        unset = {field.name: field for field in constants}
        tables = iter(self._tables)
        parameters = []
        for argument in call.arguments:
            if argument.form == TABLE_FORM:
                parameters.append(next(tables).parameter)
                continue
            field = unset.pop(argument.name or next(iter(unset), ""), None)
            if field is None:
                raise Error(f"{call.name} has no weir.Constant field left for the argument {argument.name or len(parameters) + 1}")
            if argument.form != CONSTANT_FORM:
                raise Error(f"the argument '{field.name}' of {call.name} must be a constant")
            parameters.append(parameter_for(field.name, field.type, argument.type))
            self._constants.append((parameters[-1], argument, field.optional))
        for field in unset.values():
            if field.default is None:
                raise Error(f"{call.name} needs the argument '{field.name}'")
        return parameters

    def _set_constants(self) -> None:
        for parameter, argument, optional in self._constants:
            if argument.item is None and not optional:
                raise Error(f"the argument '{parameter.name}' is NULL; annotate it as Optional")
            setattr(self._states.cls, parameter.name, codec_of(parameter.type).load_item(argument.item))

    def state_description(self) -> bytes:
        return self._states.description()

    def traits(self) -> list[Trait]:
        required = [Trait(REQUIRED_COLUMN_TRAIT, name, self.parameters.index(table.parameter)) for table in self._tables for name in table.required]
        defaults = [Trait(DEFAULT_TRAIT, name, value) for name, value in self._states.default_hashes().items()]
        cls = self._states.cls
        handlers = [Trait(HANDLER_TRAIT, name, int(hasattr(cls, name))) for name in ("on_timer", "migrate")]
        return [*required, *defaults, *handlers, *state_traits(self._states, options_of(cls).version)]

    def _read_keys(self, data: bytes) -> Sequence[Any]:
        batch = self._keys.read(Reader(blob(data)))
        return batch.columns[0] if len(batch.columns) == 1 else list(batch.tuples())

    def answer(self, kind: int, reader: Reader, pace: Pace) -> bytes:
        event = Event(reader.i64(), reader.i64(), functools.cache(functools.partial(self._read_keys, reader.blob())))
        event.timer_fields, event.clear = self._timer_fields, self._states.clear
        states = self._states.read(reader, pace)
        for one in self._states.maps:
            one.writable = one.sort != BROADCAST_SORT
        Subtask.event = event
        try:
            done = self._process(event, states, reader, pace) if kind == wire.PROCESS else self._fire(event, states, reader, pace)
        except BaseException:
            self.row = event.row if kind == wire.PROCESS else None
            raise
        finally:
            Subtask.event = None
        if event.timer_edits and self._on_timer is None:
            raise Error(f"{self._states.cls.__name__} sets a timer, but has no method on_timer")
        return pace.progress(done) + self._rows.take() + self._states.write() + listed(event.timer_edits)

    def _process(self, event: Event, states: Sequence[Any], reader: Reader, pace: Pace) -> int:
        stops_at_timers, number = divmod(reader.u32(), 2**31)
        owners, event.kinds, event.times = reader.numbers("I"), reader.numbers("B"), reader.numbers("q")
        if number == _MIGRATION:
            event.owners = owners
            return self._migrate(event, states, reader, pace)
        table = self._tables[number]
        batch = table.inputs.read(reader)
        refused = table.inputs.refused(batch)
        columns = [] if table.unread else batch.columns
        if not table.is_broadcast:
            event.owners = owners
            of_rows = self._up_to_a_timer(event, states) if stops_at_timers and self._on_timer else map(states.__getitem__, owners)
            return self._run(event, table.handler, zip(of_rows, *columns), pace, table.inputs, refused)
        for one in self._states.maps:
            one.writable = True
        shared = self._states.without_key()
        done = self._run(event, table.handler, zip([shared] * batch.rows, *columns), pace, table.inputs, refused)
        self._states.check_without_key(shared)
        return done

    def _migrate(self, event: Event, states: Sequence[Any], reader: Reader, pace: Pace) -> int:
        reader.blob()  # the rows, which have no columns
        version, codec = reader.u32(), read_old_codec(reader)
        further = [version] if len(inspect.signature(states[0].migrate).parameters) > 1 else []

        def migrate(state: Any, old: bytes) -> None:
            if state.migrate(codec.load(old), *further) is not None:
                raise Error("migrate() must assign the fields of self, and cannot return or yield anything")

        return self._run(event, _Handler(migrate, False), zip(states, reader.listed(reader.blob)), pace)

    def _up_to_a_timer(self, event: Event, states: Sequence[Any]) -> Iterator[Any]:
        """The state of each row, up to the first row whose key has an earlier timer, which the engine must fire first."""
        names, first_timers = self._event_timer_fields, event.first_timers
        for row, (owner, at) in enumerate(zip(event.owners, event.times)):
            state = states[owner]
            for name in names:
                timer = getattr(state, name)
                if row and hasattr(timer, "__index__") and timer < at:  # another type fails when the state is written
                    return
            if first_timers and first_timers.get(owner, at) < at:
                return
            yield state

    def _fire(self, event: Event, states: Sequence[Any], reader: Reader, pace: Pace) -> int:
        timers = reader.listed(lambda: (reader.text(), reader.i64(), reader.u8()))
        if self._on_timer is None:  # an earlier release has set these timers
            return len(timers)
        event.owners, event.times = range(len(timers)), [at for _, at, _ in timers]
        calls = zip(states, (name for name, _, _ in timers)) if self._timer_takes_name else zip(states)
        return self._run(event, self._on_timer, calls, pace)

    def _run(self, event: Event, handler: _Handler, calls: Iterable[tuple[Any, ...]], pace: Pace, inputs: Inputs | None = None,
             refused: dict[int, int] | None = None) -> int:
        code, yields = handler
        row = -1
        for row, values in enumerate(calls):
            event.row = row
            if refused and inputs and row in refused:
                raise inputs.null_error(refused[row])
            result = code(*values)
            if result is not None:
                for value in each_row(result) if yields else (result,):
                    if not event.owners:
                        raise Error("on_broadcast cannot give rows")
                    self._rows.add(row, self._fields(value), pace)
            if pace.late:
                break
        return row + 1

    def _fields(self, value: Any) -> Sequence[Any]:
        if not self._side_outputs:
            return self._rows.fields(value)
        sides = [value if type(value) is side else None for side in self._side_outputs]
        if type(value) in self._side_outputs:
            return [*[None] * len(self._main.parts), type(value).__name__, *sides]
        return [*self._main_rows.fields(value), None, *sides]
