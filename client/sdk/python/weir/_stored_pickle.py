"""Pickles for checkpoints. They name their classes, and never contain them, so a release's new code applies to them."""

from __future__ import annotations

import io
import pickle
from typing import Any

from ._wire import Error

_PROTOCOL = 4  # fixed, so that every supported Python reads the checkpoints of every other
_UNPICKLABLE = (pickle.PicklingError, TypeError, AttributeError)

_classes: dict[tuple[str, str], type] = {}


def find_class(module: str, name: str) -> type:
    """Finds a class that cannot be imported, such as one from a notebook. Stored pickles refer to this function."""
    waiting: list[type] = [object]
    while (module, name) not in _classes:
        if not waiting:
            raise Error(f"a stored pickle needs the class {module}.{name}, which the job no longer has")
        cls = waiting.pop()
        waiting += type.__subclasses__(cls)
        if cls.__qualname__ == name and cls.__module__ == module:
            _classes[module, name] = cls
    return _classes[module, name]


class _Pickler(pickle.Pickler):
    def reducer_override(self, thing: Any) -> Any:
        if not isinstance(thing, type):
            return NotImplemented
        try:
            pickle.dumps(thing, _PROTOCOL)
        except _UNPICKLABLE:
            _classes[thing.__module__, thing.__qualname__] = thing
            return find_class, (thing.__module__, thing.__qualname__)
        return NotImplemented


def dumps(value: Any) -> bytes:
    try:
        return pickle.dumps(value, _PROTOCOL)
    except _UNPICKLABLE:
        output = io.BytesIO()
    try:
        _Pickler(output, _PROTOCOL).dump(value)
    except _UNPICKLABLE as error:
        raise Error(f"this {type(value).__name__} cannot be pickled: {error}") from None
    return output.getvalue()
