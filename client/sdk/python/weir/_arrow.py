"""Converts between Arrow arrays and Python values, one column at a time. Only this module imports nanoarrow."""

from __future__ import annotations

import array
import importlib
import io
from collections.abc import Iterable, Iterator, Sequence
from itertools import accumulate, chain
from typing import IO, Any

from . import _types as sql
from ._pages import KINDS, Change, Page, make_map, make_row
from ._types import Type
from ._values import BadValue, codec_of
from ._wire import Error, Reader


def library(name: str) -> Any:
    try:
        return importlib.import_module(name)
    except ModuleNotFoundError as error:
        raise Error(f"this needs the package {error.name}; run: pip install {error.name}") from None


na = library("nanoarrow")
ipc = library("nanoarrow.ipc")

_FORMATS = {sql.NULL: "n", sql.BOOLEAN: "b", sql.TINYINT: "c", sql.SMALLINT: "s", sql.INT: "i", sql.BIGINT: "l", sql.FLOAT: "f", sql.DOUBLE: "g",
            sql.VARCHAR: "u", sql.VARBINARY: "z", sql.DATE: "tdD", sql.TIME: "ttu", sql.TIMESTAMP: "tsu:", sql.TIMESTAMP_LTZ: "tsu:UTC",
            sql.INTERVAL_YEAR: "i", sql.INTERVAL_DAY: "tDu"}
_BITS = codec_of(Type(sql.BOOLEAN))
_HEAD_BYTES = 2  # of a column on the wire, which otherwise has Arrow's layout if its values have a fixed width


def schema_of(of: Type) -> Any:
    parts = list(map(schema_of, of.parts))
    if of.id == sql.ROW:
        return na.c_schema(na.struct(dict(zip(of.names, parts))))
    if parts:
        return na.c_schema(na.list_(parts[0]) if of.id == sql.ARRAY else na.map_(parts[0].modify(nullable=False), parts[1]))
    return na.c_schema(na.null()).modify(format=f"d:{of.precision},{of.scale}" if of.id == sql.DECIMAL else _FORMATS[of.id])


def _offsets(lengths: Iterable[int]) -> array.array[int]:
    return array.array("i", accumulate(lengths, initial=0))


def _children(of: Type, values: Sequence[Any]) -> list[Any]:
    if of.id == sql.ARRAY:
        return [array_of(of.parts[0], list(chain.from_iterable(filter(None, values))))]
    if of.id != sql.ROW:
        pairs = [pair for value in filter(None, values) for pair in value.items()]
        if any(key is None for key, _ in pairs):
            raise Error("a map has the key NULL, which Arrow cannot hold; replace that key in the query")
        entries = _children(of._replace(id=sql.ROW, names=("key", "value")), pairs)
        return [na.c_array_from_buffers(schema_of(of).child(0), len(pairs), [None], children=entries)]
    children = []
    for index, (name, part) in enumerate(of.fields):
        try:
            children.append(array_of(part, [None if value is None else value[index] for value in values]))
        except BadValue as error:
            raise error.within(f"'{name}'") from None
    return children


def array_of(of: Type, values: Sequence[Any]) -> Any:
    """The value of a ROW is a sequence of its fields."""
    count = len(values)
    if of.id == sql.NULL:
        return na.c_array_from_buffers(schema_of(of), count, [], null_count=count)
    valid = [value is not None for value in values]
    validity = b"" if all(valid) else _BITS.write(valid)[_HEAD_BYTES:]
    buffers: list[Any] = []
    if of.id > sql.ROW:
        buffers = [_offsets(len(value or ()) for value in values)]
    elif of.id != sql.ROW:
        data = codec_of(of).write(values)[_HEAD_BYTES + len(validity):]
        end = 4 + 4 * count
        buffers = [_offsets(array.array("i", data[4:end])), data[end:]] if of.id in (sql.VARCHAR, sql.VARBINARY) else [data]
    return na.c_array_from_buffers(schema_of(of), count, [validity or None, *buffers], null_count=valid.count(False),
                                   children=_children(of, values) if of.id >= sql.ROW else ())


def _values_of(view: Any, of: Type) -> list[Any]:
    """Reads an array that the engine has written, which has no offset."""
    count = len(view)
    if of.id == sql.NULL or count == 0:
        return [None] * count
    validity, *buffers = map(bytes, view.buffers)
    values: list[Any]
    if of.id == sql.ROW:
        fields = zip(*map(_values_of, view.children, of.parts)) if of.parts else [()] * count
        values = [make_row(of.names, row) for row in fields]
    elif of.parts or of.id in (sql.VARCHAR, sql.VARBINARY):
        ends = array.array("i", buffers[0])
        cuts = map(slice, ends, ends[1:])
        if of.id > sql.ARRAY:
            keys, parts = map(_values_of, view.child(0).children, of.parts)
            values = [make_map(of, keys[cut], parts[cut]) for cut in cuts]
        else:
            whole = _values_of(view.child(0), of.parts[0]) if of.parts else buffers[1]
            values = [whole[cut] for cut in cuts]
            values = list(map(bytes.decode, values)) if of.id == sql.VARCHAR else values
    else:
        return codec_of(of).read(Reader(bytes((of.id, bool(validity))) + validity + buffers[0]), count)
    if not validity:
        return values
    return [value if valid else None for value, valid in zip(values, _BITS.read(Reader(bytes((sql.BOOLEAN, 0)) + validity), count))]


class ArrowPage(Page):
    """An IPC stream whose first column has the row kinds."""

    def __init__(self, data: bytes, of: Type) -> None:
        self._type = of
        with ipc.InputStream.from_readable(io.BytesIO(data)) as source, na.c_array_stream(source) as stream:
            self._batches = list(stream)
        self.rows = sum(map(len, self._batches))
        self.bytes = len(data)

    def changes(self) -> Iterator[Change]:
        for batch in self._batches:
            kinds, *columns = batch.view().children
            yield from zip(map(KINDS.__getitem__, bytes(kinds.buffer(1))), zip(*map(_values_of, columns, self._type.parts)))

    def batches(self, schema: Any) -> list[Any]:
        return [na.c_array_from_buffers(schema, len(batch), [None], 0, children=list(batch.children)[1:], validation_level="none")
                for batch in self._batches]


def stream_of(batches: list[Any], schema: Any) -> Any:
    return library("nanoarrow.c_array_stream").CArrayStream.from_c_arrays(batches, schema, validate=False)


def write_stream(data: Any, file: IO[bytes]) -> None:
    with ipc.StreamWriter.from_writable(file) as writer:
        writer.write_stream(data)
