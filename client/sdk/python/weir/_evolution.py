"""What the engine needs to know to convert a state in a later release, and the old state that migrate() gets."""

from __future__ import annotations

import dataclasses
import zlib
from collections.abc import Iterator
from typing import Any, Callable

from . import _types as sql
from ._function import MEMBER_TRAIT, VALUE_TRAIT, VERSION_TRAIT, Trait
from ._hints import is_model, is_record, record_hints, takes_none
from ._maps import LIST_SORT
from ._state import States
from ._types import Type
from ._values import Codec, codec_of
from ._wire import Reader

_DEFAULT_BYTES_MAX = 16 << 10  # defaults are stored in the job's plan


def _default_of(record: Any, name: str) -> Callable[[], Any] | None:
    if is_model(record):
        declared = record.model_fields[name]
        if not declared.is_required():
            return declared.default_factory or (lambda: declared.default)
    elif dataclasses.is_dataclass(record):
        field = record.__dataclass_fields__[name]
        if field.default_factory is not dataclasses.MISSING:
            return field.default_factory
        if field.default is not dataclasses.MISSING:
            return lambda: field.default
    elif name in getattr(record, "_field_defaults", ()):
        return lambda: record._field_defaults[name]
    return (lambda: None) if takes_none(record_hints(record)[name]) else None


def _default_trait(path: str, of: Type, default: Callable[[], Any] | None, is_optional: bool = False) -> Iterator[Trait]:
    """A factory such as uuid4 has no trait, since all stored values would share one of its results."""
    if default is None:
        return
    try:
        first, second = (codec_of(of).dump_item(default()) for _ in range(2))
    except Exception:  # noqa: BLE001
        return  # a factory may work only while the function is called
    if first == second and len(first or b"") <= _DEFAULT_BYTES_MAX:
        yield Trait(VALUE_TRAIT, path, int(is_optional), first)


def _traits_of(path: str, of: Type) -> Iterator[Trait]:
    for member in of.adapter.members if of.adapter else ():
        yield Trait(MEMBER_TRAIT, path, zlib.crc32(member.encode()))
    for index, (name, part) in enumerate(of.fields):
        inner = f"{path}.{name if of.id == sql.ROW else index}"
        if is_record(of.python) and name in record_hints(of.python):
            yield from _default_trait(inner, part, _default_of(of.python, name))
        yield from _traits_of(inner, part)


def _collection(sort: int, key: Type, value: Type) -> Type:
    return sql.nested(sql.ARRAY, value) if sort == LIST_SORT else sql.nested(sql.MAP, key, value)


def state_traits(states: States, version: int) -> Iterator[Trait]:
    yield Trait(VERSION_TRAIT, "", version)
    for field in states.values:
        yield from _default_trait(field.name, field.type, field.default, field.optional)
        yield from _traits_of(field.name, field.type)
    for one in states.maps:
        yield from _traits_of(one.name, _collection(one.sort, one.key.type, one.value.type))


def read_old_codec(reader: Reader) -> Codec:
    """Reads the types of a `migration`. The codec makes a weir.Row of each old state."""
    fields = reader.listed(lambda: sql.read_field(reader))
    maps = reader.listed(lambda: (reader.text(), _collection(reader.u8(), sql.read_type(reader), sql.read_type(reader))))
    return codec_of(sql.row_of([*fields, *maps]))
