"""The states of aggregates and process functions: rows of the engine to instances of the user's class, and back."""

from __future__ import annotations

import collections
import copy
import dataclasses
import decimal
import functools
import operator
import zlib
from collections.abc import Collection, Iterable, Sequence
from itertools import compress, repeat
from typing import Any, Callable, ClassVar, NamedTuple, get_args, get_origin

from . import _types as sql
from ._context import PROCESSING_TIME, Behavior, milliseconds
from ._declare import CONSTANT, PICKLED, Role, has_own_init
from ._hints import choices, hints_of, is_plain_dict, marks, takes_none, type_of
from ._maps import BROADCAST_SORT, LIST_SORT, MAP_SORT, Broadcast, List, Map, MapField
from ._pace import Pace
from ._types import Type
from ._values import BadValue, Columns, codec_of
from ._wire import NONE, Error, Reader, listed, numbers, text, u8

_SORTS = {Map: MAP_SORT, List: LIST_SORT, Broadcast: BROADCAST_SORT}
_ZEROS: dict[int, Callable[[], Any]] = {
    sql.BOOLEAN: bool, **dict.fromkeys(sql.INTEGER_DIGITS, int), sql.FLOAT: float, sql.DOUBLE: float,
    sql.DECIMAL: decimal.Decimal, sql.VARCHAR: str, sql.VARBINARY: bytes, sql.ARRAY: list, sql.MAP: dict,
    sql.MULTISET: collections.Counter,
}


class Field(NamedTuple):
    name: str
    type: Type  # of a map's values
    default: Callable[[], Any] | None = lambda: None  # None for a constant that the call must give
    optional: bool = True
    role: int = 0  # a value, a timer's clock, or CONSTANT.number
    sort: int | None = None  # of a map
    key: Type = Type(sql.BIGINT)


def _written_default(cls: type, name: str) -> Callable[[], Any] | None:
    declared = getattr(cls, "__dataclass_fields__", {}).get(name)
    if declared is not None and declared.default_factory is not dataclasses.MISSING:
        factory: Callable[[], Any] = declared.default_factory
        return factory
    value = getattr(cls, name, dataclasses.MISSING) if declared is None else declared.default
    if isinstance(value, dataclasses.Field):
        raise Error("dataclasses.field() needs @dataclass; a plain default such as [] is copied for each key anyway")
    return None if value is dataclasses.MISSING else lambda: copy.deepcopy(value)


def _stored(of: Type, model: Any = None) -> Type:
    """The type as part of a state. A dict comes back like `model`, if that is a defaultdict or a Counter."""
    parts = tuple(map(_stored, of.parts))
    if of.id == sql.MAP and type(model) is collections.defaultdict and model.default_factory is not None:
        return of._replace(stored=True, python=functools.partial(collections.defaultdict, model.default_factory),
                           parts=(parts[0], _stored(of.parts[1], model.default_factory())))
    return of._replace(stored=True, parts=parts, python=type(model) if of.id == sql.MAP and type(model) is collections.Counter else of.python)


def _zero(hint: Any, of: Type) -> Any:
    """What makes the value of a field without a default, or None."""
    if PICKLED in marks(hint):
        cls = get_origin(get_args(hint)[0]) or get_args(hint)[0]
        try:
            cls()
        except TypeError:
            return None
        return cls
    if of.adapter is not None:
        return dict if is_plain_dict(hint) else None
    return of.python if of.id == sql.ARRAY and of.python else _ZEROS.get(of.id)


def _field(cls: type, name: str, hint: Any) -> Field:
    default = _written_default(cls, name)
    sort = _SORTS.get(get_origin(hint) or hint)
    if sort is not None:
        parts = get_args(hint)
        if not parts or default is not None:
            raise Error("write a map or a list with its types and without a default, as in `seen: weir.Map[str, int]`")
        if sort == LIST_SORT:
            return Field(name, _stored(type_of(parts[0])), list, sort=sort)
        return Field(name, _stored(type_of(parts[1])), dict, sort=sort, key=type_of(parts[0]))
    role = next((mark.number for mark in marks(hint) if isinstance(mark, Role)), 0)
    of, optional = type_of(hint)._replace(not_null=False), takes_none(hint)
    if role > 0 and default is not None and default() is not None:
        raise Error("a timer starts as None")
    if role != CONSTANT.number:
        of = _stored(of, default() if default else None)
        if get_origin(choices(hint)[0]) is collections.defaultdict and of.python is None:
            raise Error("a defaultdict needs a default with its factory, such as defaultdict(int)")
    if default is None and role != CONSTANT.number:
        default = (lambda: None) if optional else _zero(hint, of)
        if default is None:
            raise Error("it needs a default, or the annotation Optional")
    if default is not None and default() is None and not optional:
        raise Error("its default is None, so annotate it as Optional")
    return Field(name, of, default, optional, role)


def fields_of(cls: type) -> list[Field]:
    if has_own_init(cls):
        raise Error(f"{cls.__name__} has an __init__, which a host would not call; give its fields defaults instead")
    fields = []
    hints = hints_of(cls)
    for name in dir(cls):
        if name not in hints and not name.startswith("__") and type(getattr(cls, name, None)).__hash__ is None:
            raise Error(f"'{name}' of {cls.__name__} has no annotation, so it would not be state, and all keys would share it; "
                        "annotate its type, or mark a constant as ClassVar")
    for name, hint in hints.items():
        try:
            if (get_origin(hint) or hint) is not ClassVar:
                fields.append(_field(cls, name, hint))
        except Error as error:
            raise Error(f"the field '{name}' of {cls.__name__}: {error}") from None
    return fields


class _TimerField:
    """Converts an assigned datetime at once, so that a timer reads the same before and after it is stored."""

    def __init__(self, field: Field) -> None:
        self._name, self._processing = field.name, field.role == PROCESSING_TIME

    def __set__(self, state: Any, at: Any) -> None:
        state.__dict__[self._name] = at if type(at) is int or at is None else milliseconds(at, self._processing)


def running_class(cls: type, fields: Sequence[Field]) -> type:
    """The subclass for one call of a process function, which also takes that call's constants."""
    return type(cls.__name__, (cls,), {field.name: _TimerField(field) for field in fields if field.role > 0})


def _set_all(states: Sequence[Any], name: str, values: Any) -> None:
    collections.deque(map(setattr, states, repeat(name), values), 0)


def _unassigned_class(cls: type, names: set[str]) -> type:
    """The class of a key without stored state. Assigning one of these fields turns the instance into a `cls`, at no cost to later assignments."""
    def assign(state: Any, name: str, value: Any) -> None:
        if name in names:
            object.__setattr__(state, "__class__", cls)
        cls.__setattr__(state, name, value)  # type: ignore[call-arg]

    return type(cls.__name__, (cls,), {"__setattr__": assign, "__slots__": ()})


def _is_absent(value: Any) -> bool:
    return value is None or (isinstance(value, Collection) and not isinstance(value, (str, bytes)) and len(value) == 0)


class States:
    """Holds the states of one request at a time."""

    def __init__(self, cls: type, fields: Sequence[Field], drops_unused: bool = False) -> None:
        self.cls = cls
        self._drops_unused = drops_unused
        self.values = [field for field in fields if field.sort is None and field.role != CONSTANT.number]
        self.maps = [MapField(field.name, number, field.sort or MAP_SORT, field.key, field.type)
                     for number, field in enumerate(field for field in fields if field.sort is not None)]
        self._sizes = [Field(f"{one.name}_size", Type(sql.BIGINT)) for one in self.maps if one.sort == LIST_SORT]
        for size in self._sizes:
            if any(field.name == size.name for field in fields):
                raise Error(f"a list keeps its length in the field '{size.name}', so give your own field another name")
        self._names = {field.name for field in fields if field.role != CONSTANT.number}
        self._columns = Columns("the state's field", [(field.name, field.type) for field in (*self.values, *self._sizes)])
        self._defaults = [self._encoded_default(field) for field in self.values]
        # A value that equals its default is still stored, because the next release may have another default.
        valued = {field.name for field in self.values if field.default and not _is_absent(field.default())}
        self._unassigned = _unassigned_class(cls, valued) if drops_unused and valued and Behavior.stores_default_state else None
        self.states: list[Any] = []
        self._views: list[list[Any]] = []  # for each map, the Map or List of each state
        self._shared: list[Broadcast[Any, Any]] = []

    @staticmethod
    def _encoded_default(field: Field) -> bytes | None:
        try:
            return codec_of(field.type).dump_item(field.default() if field.default else None)
        except BadValue as error:
            raise error.within(f"the default of the field '{field.name}'") from None

    def description(self) -> bytes:
        fields = listed(sql.field_bytes(field.name, field.type) + u8(field.role) for field in (*self.values, *self._sizes))
        return fields + listed(text(one.name) + u8(one.sort) + sql.type_bytes(one.key.type) + sql.type_bytes(one.value.type)
                               for one in self.maps)

    def default_hashes(self) -> dict[str, int]:
        """They depend on the value alone, so a field keeps its hash when its type widens."""
        values = {field.name: field.default() if field.default else None for field in self.values if field.role == 0}
        # The text of a pickled object may have its address.
        values.update({field.name: default for field, default in zip(self.values, self._defaults)
                       if field.type.id == sql.VARBINARY and field.type.adapter})
        return {name: zlib.crc32(ascii(sorted(map(ascii, value)) if isinstance(value, (set, frozenset)) else
                                       dict(value) if isinstance(value, dict) else value).encode()) for name, value in values.items()}

    def _mark_unassigned(self, states: Iterable[Any]) -> None:
        if self._unassigned:
            for state in states:
                object.__setattr__(state, "__class__", self._unassigned)

    def instances(self, reader: Reader, exists: Sequence[int] = ()) -> tuple[list[Any], list[list[Any]]]:
        """New instances with their plain fields, and the columns with the sizes of their lists."""
        try:
            batch = self._columns.read(reader)
        except BadValue as error:
            error.row = None
            raise
        states: list[Any] = list(map(object.__new__, repeat(self.cls, batch.rows)))
        for index, (field, default) in enumerate(zip(self.values, self._defaults)):
            column = batch.columns[index]
            if default is not None and index in batch.with_nulls:
                codec = self._columns.codecs[index]
                fixed = codec.load(default)
                for state, value in enumerate(column):
                    if value is None and not (field.optional and (not exists or exists[state])):
                        column[state] = codec.load(default) if codec.mutable else fixed
            _set_all(states, field.name, column)
        return states, batch.columns[len(self.values) :]

    def read(self, reader: Reader, pace: Pace) -> list[Any]:
        exists = reader.numbers("B")
        self.states, sizes = self.instances(reader, exists)
        self._views, self._shared = [], []
        for one in self.maps:
            one.begin(pace)
            views: list[Any]
            if one.sort == BROADCAST_SORT:
                self._shared.append(Broadcast(one, NONE, False))
                views = self._shared[-1:] * len(self.states)
            elif one.sort == LIST_SORT:
                views = [List(Map(one, state, not size), size or 0) for state, size in enumerate(sizes.pop(0))]
            else:
                views = [Map(one, state, False) for state in range(len(exists))]  # a key without a row may have entries
            _set_all(self.states, one.name, views)
            self._views.append(views)
        self._mark_unassigned(compress(self.states, map(operator.not_, exists)))
        # The way of the states does not count as the call's time. It costs the same for fewer rows,
        # so with a large state the engine would cut the calls down to one row each.
        pace.start()
        return self.states

    def absent(self) -> bytes:
        """The `states` of a request for one key without stored state."""
        return numbers("B", [0]) + self._columns.write(1, repeat([None]))

    def without_key(self) -> Any:
        """An instance for broadcast rows, which has only the broadcast maps."""
        state: Any = object.__new__(self.cls)
        for shared in self._shared:
            setattr(state, shared._field.name, shared)
        return state

    def check_without_key(self, state: Any) -> None:
        if vars(state).keys() != {one._field.name for one in self._shared} or any(
                getattr(state, one._field.name) is not one for one in self._shared):
            raise Error("on_broadcast has set a field, but a broadcast row has no key; it may change only broadcast maps")

    def clear(self, index: int) -> None:
        for field, codec, default in zip(self.values, self._columns.codecs, self._defaults):
            setattr(self.states[index], field.name, codec.load_item(default))
        for one, views in zip(self.maps, self._views):
            if one.sort != BROADCAST_SORT:
                views[index].clear()
        self._mark_unassigned([self.states[index]])

    def _check(self) -> None:
        """Refuses what would be lost in silence at the end of the batch."""
        if self.states and hasattr(self.states[0], "__dict__") and sum(map(len, map(vars, self.states))) != len(self._names) * len(self.states):
            for name in sorted({name for state in self.states for name in vars(state).keys() - self._names}):
                raise Error(f"{self.cls.__name__} has set self.{name}, which is not a field of its state; annotate it in the class")
        for one, views in zip(self.maps, self._views):
            if any(map(operator.is_not, map(operator.attrgetter(one.name), self.states), views)):
                raise Error(f"self.{one.name} was replaced; change it in place, as with clear()")

    def _maps(self) -> list[Map[Any, Any]]:
        return [view._entries if isinstance(view, List) else view
                for one, views in zip(self.maps, self._views) if one.sort != BROADCAST_SORT for view in views]

    def _in_use(self, columns: list[list[Any]]) -> list[bool]:
        """For each state, whether it holds an assigned value, or its row differs from that of a new one."""
        used = [type(state) is self.cls for state in self.states] if self._unassigned else [False] * len(self.states)
        for index, default in enumerate(self._defaults):
            codec = self._columns.codecs[index]
            if codec.mutable:
                try:
                    columns[index] = list(map(codec.freeze, columns[index]))
                except BadValue as error:
                    raise error.within(self._columns.labels[index]) from None
            fresh = default if codec.mutable else codec.load_item(default)
            used = [bool(known or value != fresh) for known, value in zip(used, columns[index])]
        for sizes in columns[len(self.values) :]:
            used = [known or size > 0 for known, size in zip(used, sizes)]
        return used

    def write(self) -> bytes:
        """The `states` of an answer, and its edits of maps."""
        self._check()
        columns = [list(map(operator.attrgetter(field.name), self.states)) for field in self.values]
        for field, column in zip(self.values, columns):
            if not field.optional and any(map(operator.is_, column, repeat(None))):
                raise Error(f"the state's field '{field.name}' was set to None; annotate it as Optional")
        columns += [list(map(len, views)) for one, views in zip(self.maps, self._views) if one.sort == LIST_SORT]
        exists = self._in_use(columns) if self._drops_unused else [True] * len(self.states)
        if not all(exists):
            columns = [[value if known else None for value, known in zip(column, exists)] for column in columns]
        try:
            rows = self._columns.write(len(self.states), columns)
        except BadValue as error:
            error.row = None
            raise
        return numbers("B", exists) + rows + listed(edit for one in (*self._maps(), *self._shared) for edit in one._edits())
