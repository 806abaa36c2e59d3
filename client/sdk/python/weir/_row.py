"""The value of a ROW for which the user has named no class."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any


class Row:
    """Fields that are read and set by position or by name, as in `row[0]`, `row["id"]` and `row.id`."""

    __slots__ = ("_fields", "_values")
    _fields: Sequence[str]
    _values: list[Any]

    def __init__(self, /, *values: Any, **named: Any) -> None:
        if values and named:
            raise ValueError("a Row takes values by position or by name, but not both")
        object.__setattr__(self, "_fields", tuple(named))
        object.__setattr__(self, "_values", list(values or named.values()))

    def __call__(self, *values: Any) -> Row:
        """As in PyFlink, `Row("id", "name")(1, "x")` makes a row with these names."""
        return Row(**dict(zip(self._values, values)))

    def as_dict(self) -> dict[str, Any]:
        return dict(zip(self._fields, self._values))

    def set_field_names(self, names: Sequence[str]) -> None:
        object.__setattr__(self, "_fields", names)

    def _index(self, key: Any) -> Any:
        if not isinstance(key, str):
            return key
        if key not in self._fields:
            raise KeyError(key)
        return self._fields.index(key)

    def __getitem__(self, key: int | str | slice) -> Any:
        return self._values[self._index(key)]

    def __setitem__(self, key: int | str, value: Any) -> None:
        self._values[self._index(key)] = value

    def __getattr__(self, name: str) -> Any:
        if name in Row.__slots__ or name not in self._fields:
            raise AttributeError(f"the row has no field '{name}'")
        return self[name]

    def __setattr__(self, name: str, value: Any) -> None:
        if name in Row.__slots__:
            object.__setattr__(self, name, value)
        else:
            self[name] = value

    def __iter__(self) -> Iterator[Any]:
        return iter(self._values)

    def __len__(self) -> int:
        return len(self._values)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Row) and self._values == other._values

    def __hash__(self) -> int:
        return hash(tuple(self._values))

    def __repr__(self) -> str:
        named = [f"{name}={value!r}" for name, value in self.as_dict().items()]
        return f"Row({', '.join(named or map(repr, self._values))})"


class RowDict(dict[str, Any]):
    """The ROW of a parameter that is annotated as `dict`. Releases before 0.14.0 passed a Row, so its accessors still work."""

    __slots__ = ()

    def as_dict(self) -> dict[str, Any]:
        return dict(self)

    def __missing__(self, key: Any) -> Any:
        if not isinstance(key, int):
            raise KeyError(key)
        return list(self.values())[key]

    def __getattr__(self, name: str) -> Any:
        if name not in self:
            raise AttributeError(f"the row has no field '{name}'")
        return self[name]

    def __setattr__(self, name: str, value: Any) -> None:
        self[name] = value

    def __reduce__(self) -> tuple[Any, ...]:
        return dict, (self.as_dict(),)
