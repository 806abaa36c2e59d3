"""What all kinds of functions share: the call that the engine describes, and its parameters."""

from __future__ import annotations

import inspect
from collections.abc import Sequence
from typing import Any, Callable, NamedTuple

from . import _types as sql
from ._context import Behavior
from ._declare import Options
from ._hints import choices, hints_of, is_plain_dict, names_no_type, takes_none, type_of
from ._pace import Pace
from ._row import RowDict
from ._types import Type
from ._values import Batch, Columns
from ._wire import Error, Reader, blob, i64, listed, text, u8, u32

SCALAR, TABLE, AGGREGATE, PROCESS, ASYNC_SCALAR, ASYNC_TABLE = range(1, 7)
SOURCE, SINK = 8, 9
DETERMINISTIC, MERGES, RETRACTS, BROADCAST, STOPS_AT_TIMERS, HAS_TRAITS, RECOVERS = 1, 2, 4, 8, 16, 32, 64
REQUIRED_COLUMN_TRAIT, DEFAULT_TRAIT, HANDLER_TRAIT, VERSION_TRAIT, VALUE_TRAIT, MEMBER_TRAIT = range(6)
VALUE_FORM, CONSTANT_FORM, TABLE_FORM = range(3)


class Trait(NamedTuple):
    kind: int
    name: str
    value: int
    item: bytes | None = None

    def encoded(self) -> bytes:
        item = u8(self.item is None) + blob(self.item or b"") if self.kind == VALUE_TRAIT else b""
        return u8(self.kind) + text(self.name) + u32(self.value) + item


class Argument(NamedTuple):
    name: str
    column: str
    form: int
    type: Type
    item: bytes | None = None
    keys: Sequence[str] = ()


class Call(NamedTuple):
    name: str
    symbol: str
    files: list[tuple[str, str]]
    body: str
    declared: list[tuple[str, Type]]
    declared_result: Type | None
    arguments: list[Argument]


def _read_argument(reader: Reader) -> Argument:
    argument = Argument(reader.text(), reader.text(), reader.u8(), sql.read_type(reader))
    if argument.form == CONSTANT_FORM:
        return argument._replace(item=reader.item())
    if argument.form == TABLE_FORM:
        argument = argument._replace(keys=reader.listed(reader.text))
        reader.text()  # the time column, which the engine reads for us
    return argument


def read_call(reader: Reader) -> Call:
    return Call(reader.text(), reader.text(), reader.listed(lambda: (reader.text(), reader.text())), reader.text(),
                reader.listed(lambda: sql.read_field(reader)), sql.read_type(reader) if reader.u8() else None,
                reader.listed(lambda: _read_argument(reader)))


class Parameter(NamedTuple):
    name: str
    type: Type
    strict: bool = False  # True if its annotation does not allow None


def parameter_for(name: str, hint: Any, given: Type) -> Parameter:
    """The parameter that an annotation makes of an argument. `hint` is Any if there is no annotation."""
    written = isinstance(hint, (Type, str))
    if not written and names_no_type(hint):
        if Behavior.converts_dicts and all(map(is_plain_dict, choices(hint))) and given.id in (sql.ROW, sql.VARCHAR):
            # Nested rows stay of the class Row, as in releases before 0.14.0.
            return Parameter(name, given._replace(not_null=False, python=RowDict) if given.id == sql.ROW else type_of(dict))
        return Parameter(name, sql.STRING if given.id == sql.NULL else given._replace(not_null=False))
    wanted = type_of(hint)._replace(not_null=False)
    fitted = sql.fit(wanted, given)
    if fitted is None:
        raise Error(f"the parameter '{name}' takes {wanted}, but the argument is {given}; use CAST, or change the annotation")
    return Parameter(name, fitted, not written and not takes_none(hint))


def signature_of(code: Callable[..., Any], is_method: bool = False) -> inspect.Signature:
    """With evaluated annotations, and Any where there is none. A method loses `self`."""
    try:
        signature = inspect.signature(code)
    except ValueError:
        return inspect.Signature([inspect.Parameter("arguments", inspect.Parameter.VAR_POSITIONAL, annotation=Any)])
    source = getattr(code, "func", code)  # of a functools.partial
    hints = hints_of(source if inspect.isroutine(source) or hasattr(source, "__wrapped__") else type(source).__call__)
    parameters = [one.replace(annotation=hints.get(name, Any)) for name, one in signature.parameters.items()]
    return inspect.Signature(parameters[is_method:], return_annotation=hints.get("return", Any))


def bind(signature: inspect.Signature, call: Call, types: Sequence[Type] | None = None) -> list[Parameter]:
    """One parameter for each argument. `types` replaces the annotations."""
    if any(argument.form == TABLE_FORM for argument in call.arguments):
        raise Error("only a @weir.process class takes a TABLE as an argument")
    placed = [index for index, argument in enumerate(call.arguments) if not argument.name]
    try:
        bound = signature.bind(*placed, **{argument.name: index for index, argument in enumerate(call.arguments) if argument.name})
    except TypeError as error:
        raise Error(f"{call.name}({', '.join(signature.parameters)}) cannot take these arguments: {error}") from None
    if types is not None and len(types) != len(call.arguments):
        raise Error(f"{call.name} declares {len(types)} arguments, but the call has {len(call.arguments)}")
    found: dict[int, Parameter] = {}
    for position, (name, taken) in enumerate(bound.arguments.items()):
        indices = taken.values() if isinstance(taken, dict) else taken if isinstance(taken, tuple) else [taken]
        for offset, index in enumerate(indices):
            hint = signature.parameters[name].annotation if types is None else types[position + offset]
            found[index] = parameter_for(name if isinstance(taken, int) else f"{name}{offset}", hint, call.arguments[index].type)
    return [found[index] for index in range(len(call.arguments))]


def positional(code: Callable[..., Any], names: Sequence[str], before: int = 0) -> Callable[..., Any]:
    """Makes `code` take all values by position. The last ones have these names; `before` counts `self`."""
    if not any(names):
        return code
    named = [name for name in names if name]
    placed = before + len(names) - len(named)
    return lambda *values: code(*values[:placed], **dict(zip(named, values[placed:])))


def place_of(thing: Any) -> str:
    """The file and line of a function, for messages."""
    code = getattr(inspect.unwrap(thing), "__code__", None)
    return "" if code is None else f"{code.co_filename}:{code.co_firstlineno}"


class Inputs(Columns):
    def __init__(self, role: str, parameters: Sequence[Parameter]) -> None:
        super().__init__(role, [(one.name, one.type) for one in parameters])
        self._strict = {index for index, one in enumerate(parameters) if one.strict}

    def refused(self, batch: Batch) -> dict[int, int]:
        """The rows with a NULL that their parameter does not allow, each with that parameter's index."""
        return {row: index for index in self._strict & batch.with_nulls for row, value in enumerate(batch.columns[index]) if value is None}

    def null_error(self, index: int) -> Error:
        return Error(f"{self.labels[index]} is NULL; filter such rows out, or annotate the parameter as Optional")


class Function:
    """One call in one query. A subclass fills in the description, and answers the requests of its kind."""

    kind = 0
    row: int | None = None  # the row on which the last request failed

    def __init__(self, options: Options, parameters: Sequence[Parameter], result: Type, place: str) -> None:
        self.flags = DETERMINISTIC if options.deterministic else 0
        self.parameters = parameters
        self.result = result
        self.place = place
        self.ttl_ms = options.ttl_ms
        self.on_open: Callable[[], Any] = lambda: None
        self.on_close: Callable[[], Any] = lambda: None

    def state_description(self) -> bytes:
        return u32(0) + u32(0)

    def traits(self) -> list[Trait]:
        """What only a release needs to know."""
        return []

    def description(self, place: str, knows_traits: bool = False) -> bytes:
        traits = [trait.encoded() for trait in self.traits()] if knows_traits else []
        parameters = listed(sql.field_bytes(one.name, one.type) for one in self.parameters)
        head = u8(self.kind) + u32(self.flags | (HAS_TRAITS if traits else 0)) + parameters + sql.type_bytes(self.result._replace(not_null=False))
        return head + self.state_description() + i64(self.ttl_ms) + text(place) + (listed(traits) if traits else b"")

    def answer(self, kind: int, reader: Reader, pace: Pace) -> bytes | None:
        """The payload of DONE, or None if the request has no answer."""
        raise NotImplementedError
