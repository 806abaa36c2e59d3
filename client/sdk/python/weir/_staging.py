"""Passes lists and DataFrames to the engine, as temporary files in Arrow's IPC stream format."""

from __future__ import annotations

import contextlib
import dataclasses
import datetime
import numbers
import os
import weakref
from collections.abc import Mapping, Sequence
from decimal import Decimal
from itertools import chain, islice
from typing import IO, Any

from . import _types as sql
from ._hints import type_of
from ._stream import literal
from ._types import Type, quoted
from ._wire import ROWS_MAX, Error

_BATCH_ROWS = 65536
_BATCH_BYTES = 4 << 20
_CLASSES: list[tuple[Any, type]] = [
    (bool, bool), (numbers.Integral, int), (numbers.Real, float), (str, str), ((bytes, bytearray), bytes), ((Decimal, int), Decimal),
    (datetime.datetime, datetime.datetime), (datetime.date, datetime.date), (datetime.time, datetime.time), (datetime.timedelta, datetime.timedelta)]


def _fields(value: Any) -> Mapping[Any, Any] | None:
    """The fields of a value that stands for a ROW."""
    if isinstance(value, Mapping):
        return value
    if dataclasses.is_dataclass(value):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    if hasattr(type(value), "model_fields"):  # pydantic
        return dict(value)
    if isinstance(value, tuple) or hasattr(value, "_fields"):
        return dict(zip(getattr(value, "_fields", None) or (f"f{index}" for index in range(len(value))), value))
    return None


def _scalar_type(name: str, known: list[Any]) -> Type:
    classes = set(map(type, known))
    hint = next((hint for bases, hint in _CLASSES if all(issubclass(one, bases) for one in classes)), None)
    if hint is None:
        raise Error(f"no SQL type fits the values of '{name}', which are {' and '.join(sorted(one.__name__ for one in classes))}; convert them")
    if hint is datetime.timedelta and any(getattr(value, "nanoseconds", 0) for value in known):  # of pandas
        raise Error(f"a duration in '{name}' has nanoseconds; round it to microseconds")
    if hint is Decimal:
        exponents = (Decimal(value).as_tuple().exponent for value in known)
        return Type(sql.DECIMAL, 38, min(38, max([0, *(-one for one in exponents if isinstance(one, int))])))
    return Type(sql.TIMESTAMP_LTZ, 6) if hint is datetime.datetime and known[0].tzinfo else type_of(hint)


def _infer(name: str, values: Sequence[Any]) -> tuple[Type, Sequence[Any]]:
    """The type that fits all values, and the values with each ROW as a tuple."""
    values = [None if type(value).__name__ in ("NaTType", "NAType") else value for value in values]  # the NULLs of pandas
    known = [value for value in values if value is not None]
    if not known:
        return sql.STRING, values
    if all(isinstance(value, list) for value in known):
        part, elements = _infer(name, list(chain.from_iterable(known)))
        rest = iter(elements)
        return sql.nested(sql.ARRAY, part), [None if value is None else list(islice(rest, len(value))) for value in values]
    if any(_fields(value) is None for value in known):
        return _scalar_type(name, known), values
    records = [_fields(value) or {} for value in values]
    keys = dict.fromkeys(chain.from_iterable(records))
    columns = {str(key): _infer(str(key), [record.get(key) for record in records]) for key in keys}
    if len(columns) < len(keys):
        raise Error(f"the values of '{name}' have different keys with the same text, such as 1 and '1'; use only strings")
    if not columns:
        raise Error(f"the values of '{name}' have no fields")
    rows = zip(*(column for _, column in columns.values()))
    return sql.row_of([(key, of) for key, (of, _) in columns.items()]), [None if value is None else row for value, row in zip(values, rows)]


def _write_rows(data: Sequence[Any], file: IO[bytes]) -> None:
    from . import _arrow

    if not data:
        raise Error("an empty list has no columns; pass an empty DataFrame or Arrow table instead")
    of, rows = _infer("f0", data)
    if of.id != sql.ROW:
        of, rows = sql.row_of([("f0", of)]), list(zip(rows))
    elif None in rows:
        raise Error(f"row {rows.index(None)} of the list is None")
    batches = [_arrow.array_of(of, rows[start:start + ROWS_MAX]) for start in range(0, len(rows), ROWS_MAX)]
    _arrow.write_stream(_arrow.stream_of(batches, _arrow.schema_of(of)), file)


def _refuse_column(name: str, of: object) -> Error:
    return Error(f"the column '{name}' has the type {of}, which SQL lacks; convert it, for example to a string")


def _has_extension(pa: Any, of: Any) -> bool:
    """The values of an extension type, such as a period of pandas, mean something else than what they are stored as."""
    parts = [of.value_type] if pa.types.is_dictionary(of) else [of.field(index).type for index in range(of.num_fields)]
    return isinstance(of, pa.BaseExtensionType) or any(_has_extension(pa, part) for part in parts)


def _staged_field(pa: Any, field: Any) -> Any:
    """Replaces dictionaries, which the engine does not read, and views, whose every slice would be written with all the strings."""
    of = field.type
    if pa.types.is_dictionary(of):
        return _staged_field(pa, field.with_type(of.value_type))
    if pa.types.is_struct(of):
        of = pa.struct([_staged_field(pa, part) for part in of])
    elif pa.types.is_map(of):
        of = pa.map_(_staged_field(pa, of.key_field), _staged_field(pa, of.item_field), of.keys_sorted)
    elif pa.types.is_large_list(of):
        of = pa.large_list(_staged_field(pa, of.value_field))
    elif pa.types.is_list(of) or pa.types.is_fixed_size_list(of):
        of = pa.list_(_staged_field(pa, of.value_field), getattr(of, "list_size", -1))
    elif str(of) in ("string_view", "binary_view") and int(pa.__version__.partition(".")[0]) >= 18:  # older ones cannot cast views
        of = pa.large_string() if of == pa.string_view() else pa.large_binary()
    return field.with_type(of)


def _write_pyarrow(pa: Any, data: Any, file: IO[bytes]) -> None:
    reader = pa.RecordBatchReader.from_stream(data)
    for field in reader.schema:
        if _has_extension(pa, field.type):
            raise _refuse_column(field.name, field.type)
    schema = pa.schema([_staged_field(pa, field) for field in reader.schema])
    with pa.ipc.new_stream(file, schema) as writer:
        for batch in reader:
            try:
                size = batch.nbytes
            except TypeError:  # older versions of PyArrow cannot measure views
                size = batch.get_total_buffer_size()
            step = min(_BATCH_ROWS, _BATCH_BYTES * len(batch) // (size + 1) + 1)
            for start in range(0, len(batch), step):
                part = batch.slice(start, step)
                writer.write_batch(part if part.schema == schema else part.cast(schema))


def _write_polars(pl: Any, data: Any, file: IO[bytes]) -> None:
    frame = data.lazy().collect()
    for name, of in frame.schema.items():
        if of == pl.Object or hasattr(of, "ext_name"):
            raise _refuse_column(name, of)
    frame = frame.cast({name: pl.String for name, of in frame.schema.items() if of in (pl.Categorical, pl.Enum)})
    step = min(_BATCH_ROWS, _BATCH_BYTES * len(frame) // (frame.estimated_size() + 1) + 1)
    for start in range(0, len(frame) or 1, step):
        # Polars has no option for the size of batches, so the streams of slices are joined. Each has a schema and an end marker.
        stream = frame.slice(start, step).write_ipc_stream(None, compat_level=pl.CompatLevel.oldest()).getbuffer()
        file.write(stream[8 + int.from_bytes(stream[4:8], "little") if start else 0:-8])


def _write(data: Any, file: IO[bytes]) -> None:
    from . import _arrow

    packages = {base.__module__.partition(".")[0] for base in type(data).__mro__}
    data = data.to_frame() if packages & {"pandas", "polars"} and hasattr(type(data), "to_frame") else data
    if "pandas" in packages:
        pa = _arrow.library("pyarrow")
        _write_pyarrow(pa, pa.Table.from_pandas(data, preserve_index=any(data.index.names)), file)
    elif "pyarrow" in packages:
        _write_pyarrow(_arrow.library("pyarrow"), data, file)
    elif "polars" in packages:
        _write_polars(_arrow.library("polars"), data, file)
    elif hasattr(data, "__arrow_c_stream__"):
        _arrow.write_stream(data, file)
    elif isinstance(data, (list, tuple, range)):
        _write_rows(data, file)
    else:
        raise Error(f"a {type(data).__name__} cannot be a table; pass a list of rows, a DataFrame of pandas or Polars, or an Arrow table")


def _remove(path: str, owner: int, readers: set[str]) -> None:
    with contextlib.suppress(OSError):
        if os.getpid() == owner and not readers:
            os.remove(path)


class StagedTable:
    """The file is removed with this object, unless a job still reads it."""

    def __init__(self, data: Any, folder: str) -> None:
        self._path = os.path.join(folder, f"weir-{os.urandom(12).hex()}.arrows")
        self._readers: set[str] = set()
        weakref.finalize(self, _remove, self._path, os.getpid(), self._readers)
        with open(self._path, "xb") as file:
            _write(data, file)

    def add_reader(self, job: str) -> None:
        self._readers.add(job)

    def remove_reader(self, job: str) -> None:
        self._readers.discard(job)

    def create(self, name: str, time: str = "") -> str:
        watermark = f" (WATERMARK FOR {quoted(time)} AS {quoted(time)})" if time else ""
        return f"CREATE TEMPORARY TABLE {quoted(name)}{watermark} WITH ('connector' = 'filesystem', 'format' = 'arrow', 'path' = {literal(self._path)});"
