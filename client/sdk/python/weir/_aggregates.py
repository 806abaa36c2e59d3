"""Aggregates: classes with @weir.aggregate, and the functions that reduce() takes."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Callable

from . import _types as sql
from . import _wire as wire
from ._declare import Options, options_of
from ._evolution import state_traits
from ._function import AGGREGATE, MERGES, RETRACTS, Call, Function, Inputs, Parameter, Trait, bind, parameter_for, place_of, positional, signature_of
from ._hints import choices, is_model, is_record, type_of
from ._output import Results
from ._pace import Pace
from ._state import Field, States, fields_of
from ._types import Type
from ._values import RowCodec
from ._wire import Error, Reader, u32


class Aggregate(Function):
    kind = AGGREGATE

    def __init__(self, states: States, options: Options, parameters: Sequence[Parameter], result: Type, place: str,
                 names: Sequence[str] = ()) -> None:
        super().__init__(options, parameters, result, place)
        cls: Any = states.cls
        self._states = states
        self._inputs = Inputs("the argument", parameters)
        self._results = Results(result)
        self._add = positional(cls.add, names, 1)
        self._retract = positional(getattr(cls, "retract", None) or cls.add, names, 1)
        self._result = self._results.frozen(cls.result)
        self._merge = getattr(cls, "merge", None)
        self.flags |= (MERGES if self._merge else 0) | (RETRACTS if getattr(cls, "retract", None) else 0)

    def state_description(self) -> bytes:
        return self._states.description()

    def traits(self) -> list[Trait]:
        return list(state_traits(self._states, 1))

    def answer(self, kind: int, reader: Reader, pace: Pace) -> bytes:
        states = self._states.read(reader, pace)
        if kind == wire.RESULT:
            results: list[Any] = []
            for state in states:
                results.append(self._result(state))
                if pace.late:
                    break
            return self._results.answer(results, pace)
        owners = [states[number] for number in reader.numbers("I")]
        done = self._add_rows(owners, reader, pace) if kind == wire.ADD else self._merge_states(owners, reader, pace)
        return pace.progress(done) + self._states.write() + u32(0)

    def _add_rows(self, owners: list[Any], reader: Reader, pace: Pace) -> int:
        retracted = reader.numbers("B")
        batch = self._inputs.read(reader)
        refused = self._inputs.refused(batch)
        add = self._add
        row = -1
        try:
            if len(batch.columns) == 1 and not refused and not retracted:
                for row, (owner, value) in enumerate(zip(owners, batch.columns[0])):
                    add(owner, value)
                    if pace.late:
                        break
            else:
                for row, values in enumerate(zip(owners, *batch.columns)):
                    if row not in refused:
                        (self._retract if retracted and retracted[row] else add)(*values)
                    if pace.late:
                        break
        except BaseException:
            self.row = row
            raise
        return row + 1

    def _merge_states(self, owners: list[Any], reader: Reader, pace: Pace) -> int:
        assert self._merge is not None
        done = 0
        for owner, other in zip(owners, self._states.instances(reader)[0]):
            self._merge(owner, other)
            done += 1
            if pace.late:
                break
        return done


def aggregate_of(cls: Any, call: Call) -> Aggregate:
    fields = fields_of(cls)
    for field in fields:
        if field.role != 0 or field.sort is not None:
            raise Error(f"the field '{field.name}' of {cls.__name__}: only a process function has timers, constants, "
                        "weir.Map and weir.List; an aggregate can have a dict, a list or a set")
    hint = signature_of(cls.result).return_annotation
    if hint is Any:
        raise Error(f"the result of {cls.__name__} has no type; annotate it, as in `def result(self) -> float`")
    return Aggregate(States(cls, fields), options_of(cls), bind(signature_of(cls.add, is_method=True), call), type_of(hint),
                     place_of(cls.add), [argument.name for argument in call.arguments])


def reduced_hint(code: Callable[..., Any]) -> Any:
    """The annotation of the values that a function of reduce() combines."""
    parameters = list(signature_of(code).parameters.values())
    if len(parameters) != 2 and not any(one.kind == one.VAR_POSITIONAL for one in parameters):
        raise Error("the function of reduce() takes two values, and returns one of the same type")
    return choices(parameters[0].annotation)[0]


def reducer(code: Callable[..., Any], call: Call, merges: bool) -> Aggregate:
    """Reduces the values of one column, or rows of several. A NULL in the one column is skipped."""
    hint = reduced_hint(code)
    make: Callable[..., Any]
    if is_record(hint):
        record = type_of(hint)
        fitted = [parameter_for(name, part, argument.type) for (name, part), argument in zip(record.fields, call.arguments)]
        parameters = [Parameter(one.name, one.type) for one in fitted]
    elif len(call.arguments) > 1:
        parameters = [parameter_for(argument.column or f"f{i}", Any, argument.type) for i, argument in enumerate(call.arguments)]
    else:
        parameters = [parameter_for("value", hint, call.arguments[0].type)._replace(strict=True)]
    if parameters[0].strict:
        result, make = parameters[0].type, lambda value: value
    else:
        result = sql.row_of([(one.name, one.type) for one in parameters], hint if is_record(hint) else None)
        codec = RowCodec(result)
        make = lambda *values: codec.make(values)

    def combine(state: Any, value: Any) -> None:
        if state.reduced is not None:
            value = code(state.reduced, value)
            if value is None:
                raise Error("the function of reduce() has returned None")
            if not parameters[0].strict:
                value = codec.make(codec.fields(value))
        state.reduced = value

    def merge(state: Any, other: Any) -> None:
        if other.reduced is not None:
            combine(state, other.reduced)

    methods = {"add": lambda state, *values: combine(state, make(*values)), "result": lambda state: state.reduced,
               "merge": merge if merges else None}
    states = States(type(call.name, (), methods), [Field("reduced", result._replace(stored=is_model(result.python)))])
    return Aggregate(states, options_of(code), parameters, result, place_of(code))
