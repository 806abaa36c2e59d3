"""SQL types from Python's annotations."""

from __future__ import annotations

import collections
import dataclasses
import datetime
import decimal
import enum
import types
import typing
from collections import abc
from typing import Annotated, Any, Literal, Union, get_args, get_origin

from . import _adapters
from . import _types as sql
from ._declare import PICKLED
from ._row import Row
from ._types import Type
from ._wire import Error

_PLAIN: dict[Any, Type] = {
    bool: Type(sql.BOOLEAN),
    int: Type(sql.BIGINT),
    float: Type(sql.DOUBLE),
    str: sql.STRING,
    bytes: sql.BYTES,
    decimal.Decimal: Type(sql.DECIMAL, 38, 18, loose=True),
    datetime.date: Type(sql.DATE),
    datetime.time: Type(sql.TIME, 6),
    datetime.datetime: Type(sql.TIMESTAMP, 6, loose=True),
    datetime.timedelta: Type(sql.INTERVAL_DAY),
}
_UNIONS = (Union, getattr(types, "UnionType", Union))
_SEQUENCES = {list: None, abc.Sequence: None, set: set, frozenset: frozenset, collections.deque: collections.deque}
_ITERATORS = (abc.Iterator, abc.Iterable, abc.Generator, abc.AsyncIterator, abc.AsyncIterable, abc.AsyncGenerator)


def hints_of(thing: Any) -> dict[str, Any]:
    try:
        return typing.get_type_hints(thing, include_extras=True)
    except KeyError:  # Python 3.9 looks for the module of a class, which a pickled one may not have
        return typing.get_type_hints(thing, {}, include_extras=True)
    except (NameError, TypeError) as error:
        raise Error(f"the annotations of {getattr(thing, '__name__', thing)} cannot be evaluated: {error}") from None


def choices(hint: Any) -> list[Any]:
    """The members of a union other than None, or the annotation itself."""
    return [part for part in get_args(hint) if part is not type(None)] if get_origin(hint) in _UNIONS else [hint]


def takes_none(hint: Any) -> bool:
    if get_origin(hint) is Annotated:
        return takes_none(get_args(hint)[0])
    if get_origin(hint) is Literal:
        return None in get_args(hint)
    return hint in (Any, object) or (get_origin(hint) in _UNIONS and type(None) in get_args(hint))


def marks(hint: Any) -> tuple[Any, ...]:
    return get_args(hint)[1:] if get_origin(hint) is Annotated else ()


def element_of(hint: Any) -> Any:
    """T for Iterator[T] and its like, else None."""
    return get_args(hint)[0] if get_origin(hint) in _ITERATORS and get_args(hint) else None


def is_model(cls: Any) -> bool:
    """True for a model of pydantic 2."""
    return hasattr(cls, "model_construct") and hasattr(cls, "model_fields")


def is_plain_dict(hint: Any) -> bool:
    return (get_origin(hint) or hint) is dict and get_args(hint) in ((), (str, Any), (str, object))


def is_record(hint: Any) -> bool:
    """True for a NamedTuple, a dataclass, a TypedDict and a pydantic model."""
    if get_origin(hint) is not None or not isinstance(hint, type):
        return False
    return is_model(hint) or dataclasses.is_dataclass(hint) or hasattr(hint, "__required_keys__") or (issubclass(hint, tuple) and hasattr(hint, "_fields"))


def record_names(record: Any) -> list[str]:
    if is_model(record):
        return list(record.model_fields)
    if dataclasses.is_dataclass(record):
        return [field.name for field in dataclasses.fields(record)]
    return list(getattr(record, "_fields", None) or record.__annotations__)


def record_hints(record: Any) -> dict[str, Any]:
    if is_model(record):
        if record.model_config.get("extra") == "allow":
            raise Error(f"{record.__name__} allows extra fields, which its ROW would lose; declare them, or use weir.Pickled")
        return {name: field.rebuild_annotation() for name, field in record.model_fields.items()}
    hints = hints_of(record)
    return {name: hints.get(name, Any) for name in record_names(record)}


def names_no_type(hint: Any) -> bool:
    """True if a parameter with this annotation takes an argument of any type."""
    for choice in choices(hint):
        of = get_origin(choice) or choice
        bare = not get_args(choice) and of in (Any, object, Row, list, dict, tuple)
        if not bare and getattr(of, "__module__", "").partition(".")[0] not in ("pyarrow", "pandas", "numpy"):
            return False
    return True


def type_of(hint: Any, outer: tuple[Any, ...] = ()) -> Type:
    """The SQL type of an annotation, of a text such as "DECIMAL(10, 2)", or of a PyFlink DataType."""
    if isinstance(hint, Type):
        return hint
    if isinstance(hint, str):
        return sql.parse(hint)
    if hint in outer:
        raise Error(f"{hint.__name__} contains itself, which no SQL type can")
    origin, parts = get_origin(hint), get_args(hint)
    if origin is Annotated:
        if any(mark is PICKLED for mark in parts[1:]):
            return _adapters.pickled_type([getattr(get_origin(one) or one, "__name__", "Any") for one in choices(parts[0])])
        written = [mark for mark in parts[1:] if isinstance(mark, str)]
        return sql.parse(written[-1]) if written else type_of(parts[0], outer)
    if origin in _UNIONS and len(choices(hint)) == 1:
        return type_of(choices(hint)[0], outer)
    if hasattr(hint, "__supertype__"):
        return type_of(hint.__supertype__, outer)
    if origin is None and hint in _PLAIN:
        return _PLAIN[hint]
    if origin is Literal:
        return _adapters.literal_type(parts)
    if isinstance(hint, enum.EnumMeta):
        return _adapters.enum_type(typing.cast(Any, hint))
    if _adapters.is_uuid(hint):
        return _adapters.uuid_type(hint)
    if is_plain_dict(hint):
        return _adapters.json_type()
    if is_record(hint):
        return sql.row_of([(name, type_of(field, (*outer, hint))) for name, field in record_hints(hint).items()], hint)
    if origin is tuple and parts[1:] == (...,):
        return sql.nested(sql.ARRAY, type_of(parts[0], outer), python=tuple)
    if origin is tuple and parts:
        return sql.row_of([(f"f{i}", type_of(part, outer)) for i, part in enumerate(parts)], tuple)
    if origin in _SEQUENCES and parts:
        return sql.nested(sql.ARRAY, type_of(parts[0], outer), python=_SEQUENCES[origin])
    if origin is collections.Counter and parts:
        return sql.nested(sql.MULTISET, type_of(parts[0], outer))
    if origin in (dict, collections.defaultdict, abc.Mapping, abc.MutableMapping) and parts:
        return sql.nested(sql.MAP, type_of(parts[0], outer), type_of(parts[1], outer))
    name = hint.__name__ if origin is None and isinstance(hint, type) else hint
    raise Error(f"{name} has no SQL type; use bool, int, float, str, bytes, Decimal, date, time, datetime, timedelta, "
                'list[T], dict[K, V], a NamedTuple, a dataclass, an Enum, Annotated[int, "SMALLINT"], or for state weir.Pickled[T]')
