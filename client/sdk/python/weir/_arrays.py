"""Scalar functions that take whole columns, as Arrow arrays or pandas series.

Numbers, booleans and texts go between the wire and Arrow without a loop in Python. All other
types, and results whose Arrow type is not the declared one, take the way through the codecs.
"""

from __future__ import annotations

import importlib
import struct
from collections.abc import Sequence
from typing import Any, Callable

from . import _types as sql
from ._declare import Options
from ._function import SCALAR, Function, Inputs, Parameter
from ._pace import Pace
from ._types import Type
from ._values import BadValue, Codec, codec_of
from ._wire import Error, Reader, blob, u32

pa: Any = importlib.import_module("pyarrow")
pc: Any = importlib.import_module("pyarrow.compute")

_NUMBERS = {sql.TINYINT: pa.int8(), sql.SMALLINT: pa.int16(), sql.INT: pa.int32(), sql.BIGINT: pa.int64(),
            sql.FLOAT: pa.float32(), sql.DOUBLE: pa.float64(), sql.BOOLEAN: pa.bool_()}
_OTHERS = {sql.VARCHAR: pa.string(), sql.VARBINARY: pa.binary(), sql.DATE: pa.date32(), sql.TIME: pa.time64("us"),
           sql.TIMESTAMP: pa.timestamp("us"), sql.TIMESTAMP_LTZ: pa.timestamp("us", "UTC"), sql.INTERVAL_YEAR: pa.int32(),
           sql.INTERVAL_DAY: pa.duration("us"), sql.NULL: pa.null()}
_AS_ON_THE_WIRE = {*_NUMBERS, sql.DECIMAL, sql.DATE, sql.TIME, sql.TIMESTAMP, sql.TIMESTAMP_LTZ, sql.INTERVAL_YEAR, sql.INTERVAL_DAY}


def _arrow_type(of: Type) -> Any:
    if of.id == sql.DECIMAL:
        return pa.decimal128(of.precision, of.scale)
    parts = [_arrow_type(part) for part in of.parts]
    if of.id == sql.ROW:
        return pa.struct(list(zip(of.names, parts)))
    if of.id == sql.ARRAY:
        return pa.list_(parts[0])
    return pa.map_(*parts) if parts else _NUMBERS.get(of.id) or _OTHERS[of.id]


def _without_classes(of: Type) -> Type:
    return of._replace(python=tuple if of.id == sql.ROW else None, adapter=None, parts=tuple(map(_without_classes, of.parts)))


def _with_dicts(value: Any, of: Type) -> Any:
    """Arrow gives a map as a list of pairs."""
    if value is None or of.id < sql.ROW:
        return value
    if of.id == sql.ARRAY and isinstance(value, list):
        return [_with_dicts(element, of.parts[0]) for element in value]
    if of.id == sql.ROW and isinstance(value, dict) and value.keys() == set(of.names):
        return {name: _with_dicts(value[name], part) for name, part in of.fields}
    if of.id >= sql.MAP and isinstance(value, (list, dict)):
        pairs = value.items() if isinstance(value, dict) else value
        return {tuple(key) if isinstance(key, list) else key: _with_dicts(part, of.parts[1]) for key, part in pairs}
    return value


def _read(reader: Reader, rows: int, codec: Codec, arrow: Any) -> Any:
    if codec.type.id >= sql.ROW:
        return pa.array(codec.read(reader, rows), arrow)
    valid = pa.py_buffer(reader.take((rows + 7) // 8)) if reader.take(2)[1] else None
    if codec.type.id in _AS_ON_THE_WIRE:
        return pa.Array.from_buffers(arrow, rows, [valid, pa.py_buffer(reader.take((rows * arrow.bit_width + 7) // 8))])
    total = reader.u32()
    ends = pc.cumulative_sum(pa.Array.from_buffers(pa.int32(), rows + 1, [None, pa.py_buffer(bytes(4) + reader.take(4 * rows))]))
    return pa.Array.from_buffers(arrow, rows, [valid, ends.buffers()[1], pa.py_buffer(reader.take(total))])


def _bytes_of(array: Any) -> bytes:
    """The values of an array of a fixed width, without its NULLs' marks."""
    array = pa.concat_arrays([array]) if array.offset else array
    data: bytes = array.buffers()[1][: (len(array) * array.type.bit_width + 7) // 8].to_pybytes()
    if array.type == pa.bool_() and len(array) % 8:
        return data[:-1] + bytes([data[-1] & ((1 << len(array) % 8) - 1)])
    return data


def _write(array: Any, of: Type) -> bytes:
    head = bytes((of.id, 1)) + _bytes_of(array.is_valid()) if array.null_count else bytes((of.id, 0))
    if of.id in _NUMBERS:
        return head + _bytes_of(array.fill_null(False if of.id == sql.BOOLEAN else 0) if array.null_count else array)
    array = array.fill_null("") if array.null_count else array
    start, end = (struct.unpack_from("<i", array.buffers()[1], 4 * (array.offset + at))[0] for at in (0, len(array)))
    data: bytes = array.buffers()[2][start:end].to_pybytes() if end > start else b""
    return head + u32(len(data)) + _bytes_of(pc.binary_length(array)) + data


class Vectorized(Function):
    kind = SCALAR

    def __init__(self, code: Callable[..., Any], options: Options, parameters: Sequence[Parameter], result: Type, place: str) -> None:
        super().__init__(options, parameters, result, place)
        if not parameters:
            raise Error(f"a function that takes {options.arrays} arrays needs at least one argument")
        self._code = code
        self._pandas: Any = importlib.import_module("pandas") if options.arrays == "pandas" else None
        self._inputs = Inputs("the argument", [Parameter(one.name, _without_classes(one.type)) for one in parameters])
        self._input_types = [_arrow_type(one.type) for one in parameters]
        self._codec, self._type = codec_of(result), _arrow_type(result)
        self._is_direct = (result.id in _NUMBERS or result.length == sql.LENGTH_MAX) and not result.not_null

    def _series(self, array: Any) -> Any:
        if pa.types.is_struct(array.type):
            return self._pandas.DataFrame({field.name: self._series(part) for field, part in zip(array.type, array.flatten())})
        # Arrow would turn integers with NULLs into floats, which lose digits.
        if pa.types.is_map(array.type) or (pa.types.is_list(array.type) and (array.values.null_count or pa.types.is_nested(array.values.type))):
            return self._pandas.Series(array.to_pylist(), dtype=object)
        if array.null_count and pa.types.is_integer(array.type):
            return array.to_pandas(types_mapper=lambda of: self._pandas.api.types.pandas_dtype(f"Int{of.bit_width}"))
        return array.to_pandas()

    def _column(self, result: Any, rows: int) -> bytes:
        if isinstance(result, (str, bytes, dict)) or not hasattr(result, "__len__"):
            raise Error(f"the function must return an array with one value for each row, but it returned a {type(result).__name__}")
        if len(result) != rows:
            raise Error(f"the function got {rows} rows, but returned {len(result)}")
        if self._pandas and isinstance(result, (self._pandas.Series, self._pandas.DataFrame)):
            in_order = self._pandas.RangeIndex(rows)
            if not result.index.equals(in_order) and result.index.isin(in_order).all() and result.index.is_unique:
                raise Error("the function has returned its rows in another order, so values would go to the wrong rows; end with sort_index()")
        if isinstance(result, pa.ChunkedArray):
            result = result.combine_chunks()
        elif self._pandas and isinstance(result, self._pandas.DataFrame):
            parts = [pa.array(result.iloc[:, index], from_pandas=True).to_pylist() for index in range(result.shape[1])]
            by_name = set(result.columns) == set(self.result.names)
            result = [dict(zip(result.columns, fields)) if by_name else fields for fields in zip(*parts)]
        elif hasattr(result, "dtype") and self.result.id < sql.ROW:
            result = pa.array(result, from_pandas=self._pandas is not None)
            result = result.combine_chunks() if isinstance(result, pa.ChunkedArray) else result
        if isinstance(result, pa.Array):
            if pa.types.is_large_string(result.type):
                result = result.cast(pa.string())
            if self._is_direct and result.type == self._type:
                return _write(result, self.result)
            result = result.to_pylist()
        return self._codec.write([_with_dicts(value, self.result) for value in result])

    def answer(self, kind: int, reader: Reader, pace: Pace) -> bytes:
        rows, body = self._inputs.open(reader)
        arrays = [_read(body, rows, codec, arrow) for codec, arrow in zip(self._inputs.codecs, self._input_types)]
        result = self._code(*(map(self._series, arrays) if self._pandas else arrays))
        try:
            column = self._column(result, rows)
        except BadValue as error:
            raise error.within("the result") from None
        return pace.progress(rows) + u32(0) + blob(u32(rows) + u32(1) + column)
