"""The results of a call, on their way to the engine."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Callable

from . import _types as sql
from ._hints import type_of
from ._pace import Pace
from ._row import Row
from ._types import Type
from ._values import BadValue, Columns, RowCodec, has_fields
from ._wire import FRAME_BYTES_MAX, GO_ON, MORE, ROWS_MAX, numbers, u32

_OUTPUT_BYTES = 1 << 20


class Results:
    """One value for each row or state."""

    def __init__(self, of: Type) -> None:
        self._columns = Columns("the result", [("", of)])
        self.codec = self._columns.codecs[0]

    def frozen(self, code: Callable[..., Any]) -> Callable[..., Any]:
        """Encodes results at once where they could change, as a list does that the function fills anew for each row."""
        if not self.codec.mutable:
            return code

        def call(*values: Any) -> Any:
            result = code(*values)
            try:
                return self.codec.freeze(result)
            except BadValue as error:
                raise error.within("the result") from None

        return call

    def output(self, values: Sequence[Any]) -> bytes:
        return u32(0) + self._columns.write(len(values), [values])

    def answer(self, values: Sequence[Any], pace: Pace) -> bytes:
        """Leaves results off if they overfill the frame. The engine then asks for them again."""
        output = self.output(values)
        while len(output) > FRAME_BYTES_MAX - 64 and len(values) > 1:
            values = values[: len(values) // 2]
            output = self.output(values)
        return pace.progress(len(values)) + output


def row_type(hint: Any) -> Type:
    """The columns of a table whose rows have this annotation. A plain value is the column f0."""
    of = type_of(hint)
    return of if of.id == sql.ROW else sql.row_of([("f0", of)])


class Rows:
    """Any number of rows for each input row."""

    def __init__(self, of: Type) -> None:
        self._row = RowCodec(of)
        self._columns = Columns("the output's column", of.fields)
        self._sized = [(index, codec) for index, codec in enumerate(self._row.parts) if codec.sized]
        self._one_plain = len(of.parts) == 1 and of.parts[0].id < sql.ROW
        self._bare = of.names == ("f0",) and of.python is None and of.parts[0].id != sql.ROW and of.parts[0].is_mutable
        self.sources: list[int] = []
        self._rows: list[Sequence[Any]] = []
        self.size = 0  # about how many bytes the frozen fields have had since take()

    def fields(self, value: Any) -> Sequence[Any]:
        if self._bare and not isinstance(value, (tuple, Row)):
            return (value,)
        if self._one_plain and not isinstance(value, (tuple, list, dict, Row)) and not has_fields(value):
            return (value,)
        return self._row.fields(value)

    def frozen(self, fields: Sequence[Any]) -> Sequence[Any]:
        """Encodes the fields that the function could still change, and counts the bytes."""
        if not self._sized:
            return fields
        fields = list(fields)
        for index, codec in self._sized:
            value = fields[index]
            if codec.mutable:
                try:
                    value = fields[index] = codec.freeze(value)
                except BadValue as error:
                    raise error.within(self._columns.labels[index]) from None
            if isinstance(value, (str, bytes)):
                self.size += len(value)
        return fields

    def append(self, source: int, fields: Sequence[Any]) -> None:
        self.sources.append(source)
        self._rows.append(fields)

    def add(self, source: int, fields: Sequence[Any], pace: Pace) -> None:
        self.append(source, self.frozen(fields))
        if len(self._rows) >= ROWS_MAX or self.size >= _OUTPUT_BYTES:
            pace.ask(MORE, self.take(), GO_ON)

    def take(self) -> bytes:
        sources, rows = self.sources, self._rows
        self.sources, self._rows, self.size = [], [], 0
        try:
            return numbers("I", sources) + self._columns.write(len(rows), zip(*rows) if rows else [()] * len(self._row.parts))
        except BadValue as error:
            error.row = None if error.row is None else sources[error.row]
            raise
