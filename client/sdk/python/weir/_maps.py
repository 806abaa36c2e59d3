"""Maps and lists that lie in the engine's state, and are read from there as they are needed."""

from __future__ import annotations

import heapq
from collections.abc import Iterable, Iterator, MutableMapping
from typing import Any, Generic, TypeVar

from . import _types as sql
from ._pace import Pace
from ._types import Type
from ._values import BadValue, codec_of
from ._wire import ENTRIES, READ, Error, blob, u8, u32

K = TypeVar("K")
V = TypeVar("V")

MAP_SORT, LIST_SORT, BROADCAST_SORT = range(3)
_THIS, _BEHIND, _FIRST = range(3)
_PUT, _REMOVE, _CLEAR = range(3)
_MISSES_BEFORE_PAGE = 4  # after so many single reads in a request, a map reads its first page
_CACHE_BYTES_MAX = 4 << 20  # for each field, over all states of a request
_ENTRY_BYTES = 100  # Python's own cost of a cached entry
_ABSENT: Any = object()


def _has_inexact_keys(of: Type) -> bool:
    return (of.id < sql.ROW and of.is_mutable) or any(part.id in (sql.FLOAT, sql.DOUBLE, sql.MAP, sql.MULTISET) or _has_inexact_keys(part) for part in of.parts)


class MapField:
    """One map of a function, with what its instances for the states of a request share."""

    def __init__(self, name: str, number: int, sort: int, key: Type, value: Type) -> None:
        if sql.MAP <= key.id or _has_inexact_keys(key):
            raise Error(f"the keys of the map '{name}' cannot be {key}, since equal ones may differ in their bytes")
        self.name, self.number, self.sort = name, number, sort
        self.key, self.value = codec_of(key, hashable=True), codec_of(value)
        self.writable = True
        self.pace: Pace
        self._caching: list[Map[Any, Any]] = []
        self._cached_bytes = 0

    def begin(self, pace: Pace) -> None:
        self.pace = pace
        self._caching, self._cached_bytes = [], 0

    def make_room(self, reader: Map[Any, Any], size: int) -> None:
        if self._cached_bytes + size > _CACHE_BYTES_MAX:
            for one in self._caching:
                one._forget()
            self._caching, self._cached_bytes = [], 0
        self._caching.append(reader)
        self._cached_bytes += size


class Map(MutableMapping[K, V]):
    """A dict in the state of a key. It may be larger than memory, and has no particular order.

    len() reads the whole map.
    """

    def __init__(self, field: MapField, state: int, is_empty: bool) -> None:
        self._field = field
        self._state = state
        self._is_empty = is_empty  # True if the engine's entries do not count: there are none, or they are cleared
        self._cleared = False
        self._read: dict[bytes, bytes | None] = {}  # copies of the engine's entries
        self._whole = False  # True if _read has all of them
        self._misses = 0
        self._own: dict[bytes, Any] = {}  # values that were set or removed, or that were lent out
        self._lent: dict[bytes, bytes | None] = {}  # how lent values, which may be changed in place, were encoded then

    def _forget(self) -> None:
        self._read, self._whole = {}, False

    def _key(self, key: Any) -> bytes:
        if self._field.sort == LIST_SORT:
            return int.to_bytes(key, 8, "big")
        try:
            if isinstance(key, float):
                key = key + 0.0 if key == key else float("nan")  # noqa: PLR0124
            return self._field.key.dump(key)
        except BadValue as error:
            raise error.within(f"a key of '{self._field.name}'") from None

    def _item(self, value: Any) -> bytes | None:
        try:
            return self._field.value.dump_item(value)
        except BadValue as error:
            raise error.within(f"a value of '{self._field.name}'") from None

    def _fetch(self, which: int, key: bytes) -> tuple[dict[bytes, bytes | None], bool]:
        answer = self._field.pace.ask(READ, u32(self._state) + u32(self._field.number) + u8(which) + blob(key), ENTRIES)
        entries = dict(answer.listed(lambda: (answer.blob(), answer.item())))
        more = bool(answer.u8())
        self._field.make_room(self, sum(len(one) + len(item or b"") + _ENTRY_BYTES for one, item in entries.items()))
        self._read.update(entries)
        if which == _FIRST and not more:
            self._whole = True
        return entries, more

    def _stored(self, key: bytes) -> Any:
        if self._is_empty:
            return _ABSENT
        if key not in self._read and not self._whole:
            self._misses += 1
            if self._misses == _MISSES_BEFORE_PAGE:
                self._fetch(_FIRST, b"")
            if key not in self._read and not self._whole:
                self._fetch(_THIS, key)
                self._read.setdefault(key, _ABSENT)
        return self._read.get(key, _ABSENT)

    def _get(self, key: bytes) -> Any:
        if key in self._own:
            return self._own[key]
        item = self._stored(key)
        if item is _ABSENT:
            return item
        value = self._field.value.load_item(item)
        if self._field.value.type.is_mutable:
            self._own[key], self._lent[key] = value, self._item(value)
        return value

    def _set(self, key: bytes, value: Any) -> None:
        self._check_writable()
        self._own[key] = value
        self._lent.pop(key, None)

    def _check_writable(self) -> None:
        if not self._field.writable:
            raise Error(f"only on_broadcast may change the broadcast map '{self._field.name}'")

    def _stored_keys(self) -> Iterator[bytes]:
        if self._is_empty:
            return
        if self._whole:
            yield from sorted(key for key, item in self._read.items() if item is not _ABSENT)
            return
        entries, more = self._fetch(_FIRST, b"")
        yield from entries
        while more:
            entries, more = self._fetch(_BEHIND, next(reversed(entries)))
            yield from entries

    def _keys(self) -> Iterator[bytes]:
        last = None
        for key in heapq.merge(self._stored_keys(), sorted(self._own)):
            if key != last and (self._own[key] is not _ABSENT if key in self._own else not self._is_empty):
                yield key
            last = key

    def _edits(self) -> list[bytes]:
        head = u32(self._state) + u32(self._field.number)
        edits = [head + u8(_CLEAR) + blob(b"") + u8(1) + blob(b"")] if self._cleared else []
        for key, value in self._own.items():
            item = None if value is _ABSENT else self._item(value)
            if (key in self._lent and item == self._lent[key]) or (value is _ABSENT and self._is_empty):
                continue
            self._check_writable()
            edits.append(head + u8(_REMOVE if value is _ABSENT else _PUT) + blob(key) + u8(item is None) + blob(item or b""))
        return edits

    def __getitem__(self, key: K) -> V:
        value: V = _ABSENT if key is None else self._get(self._key(key))
        if value is _ABSENT:
            raise KeyError(key)
        return value

    def __setitem__(self, key: K, value: V) -> None:
        codec = self._field.value
        if not codec.type.is_mutable:
            value = codec.load_item(self._item(value))  # fails at the user's line, and reads the same in a later batch
        self._set(self._key(key), value)

    def __delitem__(self, key: K) -> None:
        if key not in self:
            raise KeyError(key)
        self._set(self._key(key), _ABSENT)

    def __iter__(self) -> Iterator[K]:
        return map(self._field.key.load, self._keys())

    def __len__(self) -> int:
        return sum(1 for _ in self._keys())

    def __bool__(self) -> bool:
        return next(self._keys(), None) is not None

    def clear(self) -> None:
        self._check_writable()
        self._cleared = self._cleared or not self._is_empty
        self._is_empty = True
        self._own, self._lent = {}, {}


class Broadcast(Map[K, V]):
    """A map that all keys share. Only on_broadcast may change it."""


class List(Generic[V]):
    """A list in the state of a key. It may be larger than memory, and grows and shrinks at its end."""

    def __init__(self, entries: Map[int, V], size: int) -> None:
        self._entries = entries
        self._size = size

    def _index(self, index: int) -> int:
        if not -self._size <= index < self._size:
            raise IndexError("list index out of range")
        return index % self._size

    def append(self, value: V) -> None:
        self._entries[self._size] = value
        self._size += 1

    def extend(self, values: Iterable[V]) -> None:
        for value in values:
            self.append(value)

    def pop(self) -> V:
        value = self._entries.pop(self._index(-1))
        self._size -= 1
        return value

    def clear(self) -> None:
        self._entries.clear()
        self._size = 0

    def __len__(self) -> int:
        return self._size

    def __getitem__(self, index: int) -> V:
        return self._entries[self._index(index)]

    def __setitem__(self, index: int, value: V) -> None:
        self._entries[self._index(index)] = value

    def __iter__(self) -> Iterator[V]:
        return (self._entries[int.from_bytes(key, "big")] for key in self._entries._keys())
