"""Python classes whose values are stored in a plain SQL type: enums, literals, UUIDs, JSON objects and pickles."""

from __future__ import annotations

import enum
import sys
from collections.abc import Sequence
from typing import Any

from . import _types as sql
from ._row import RowDict
from ._types import Adapter, Type
from ._wire import Error


def _type_of_values(values: Sequence[Any], name: str) -> Type:
    classes = set(map(type, values))
    found = {str: sql.STRING, int: Type(sql.BIGINT), bool: Type(sql.BOOLEAN)}.get(classes.pop()) if len(classes) == 1 else None
    if found is None:
        raise Error(f"the values of {name} must be all str, all int or all bool")
    return found


def _require(value: Any, cls: type) -> Any:
    if not isinstance(value, cls):
        raise Error(f"expected a {cls.__name__}, but got {type(value).__name__}")
    return value


def enum_type(cls: type[enum.Enum]) -> Type:
    def load(value: Any) -> Any:
        try:
            return cls(value)
        except ValueError:
            raise Error(f"the value is not a member of {cls.__name__}") from None

    members = list(cls.__members__.values())
    # A number counts with its name, since enum.auto() renumbers the members when one is inserted.
    identities = tuple(repr(one.value) if isinstance(one.value, str) else f"{one.name}={one.value}" for one in members)
    adapter = Adapter(load, lambda member: _require(member, cls).value, identities)
    return _type_of_values([one.value for one in members], cls.__name__)._replace(adapter=adapter)


def literal_type(choices: Sequence[Any]) -> Type:
    values = [value for value in choices if value is not None]
    name = f"Literal[{', '.join(map(repr, values))}]"

    def check(value: Any) -> Any:
        if value not in values:
            raise Error(f"the value is not in {name}")
        return value

    return _type_of_values(values, name)._replace(adapter=Adapter(check, check, tuple(map(repr, values))))


def is_uuid(cls: Any) -> bool:
    """Does not import uuid, which would slow down the start of every host."""
    return "uuid" in sys.modules and cls is sys.modules["uuid"].UUID


def uuid_type(cls: type) -> Type:
    def load(value: str) -> Any:
        try:
            return cls(value)
        except ValueError:
            raise Error("the text is not a UUID") from None

    return sql.STRING._replace(adapter=Adapter(load, lambda value: str(_require(value, cls)), ("UUID",)))


def json_type() -> Type:
    import json

    encode = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":")).encode

    def load(value: str) -> Any:
        try:
            return _require(json.loads(value), dict)
        except ValueError:
            raise Error("the text is not JSON") from None

    def dump(value: Any) -> str:
        try:
            encoded = encode(_require(value, dict))
            if type(value) in (dict, RowDict) and json.loads(encoded) == value:
                return encoded
        except (TypeError, ValueError):
            pass
        raise Error("a plain dict is stored as JSON, so it can have only str keys, and None, bool, finite numbers, str, list and dict "
                    "as values; annotate its types, as in dict[int, datetime], or use weir.Pickled[dict]")

    return sql.STRING._replace(adapter=Adapter(load, dump, ("JSON",), mutable=True))


def pickled_type(names: Sequence[str]) -> Type:
    import pickle

    from ._stored_pickle import dumps

    return sql.BYTES._replace(adapter=Adapter(pickle.loads, dumps, tuple(f"pickle {name}" for name in names), mutable=True))
