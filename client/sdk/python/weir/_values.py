"""Python values to the engine's bytes and back, as single items and as whole columns.

A codec never changes a value to make it fit: it raises BadValue. The one exception is a FLOAT,
which is rounded to its 32 bits. No message shows a value, since viewers of a job read them.
"""

from __future__ import annotations

import collections
import datetime
import decimal
import enum
import numbers
import operator
import struct
from collections.abc import Iterable, Mapping, Sequence
from itertools import accumulate, repeat
from typing import Any, Callable, NamedTuple

from . import _types as sql
from ._adapters import is_uuid
from ._hints import is_model, record_names
from ._row import Row, RowDict
from ._types import Adapter, Type
from ._wire import Error, Reader, blob, u32

_NULL_BIT = 0x80000000
_NONE_TYPE = type(None)
_EXACT = decimal.Context(prec=100, traps=[decimal.Inexact, decimal.InvalidOperation, decimal.Overflow])
_EPOCH = datetime.datetime(1970, 1, 1)
_EPOCH_UTC = _EPOCH.replace(tzinfo=datetime.timezone.utc)
_EPOCH_DAY = _EPOCH.toordinal()
_MICROSECOND = datetime.timedelta(microseconds=1)


class BadValue(Error):
    """A value does not fit its type. `row` is its index, if it came in a column."""

    row: int | None = None

    def within(self, what: str) -> BadValue:
        self.args = (f"{what}: {self}",)
        return self


class Frozen(bytes):
    """A value that was encoded early, since the user's code could still change the original."""


def _each(convert: Callable[[Any], Any], values: Iterable[Any], null: Any) -> list[Any]:
    done: list[Any] = []
    try:
        for value in values:
            done.append(null if value is None else convert(value))
    except BadValue as error:
        error.row = len(done)
        raise
    return done


def _pack_bits(bits: Iterable[Any], count: int) -> bytes:
    digits = bytes(bits).translate(b"01" + bytes(254))[::-1]
    return int(digits or b"0", 2).to_bytes((count + 7) // 8, "little")


def _read_bits(reader: Reader, count: int) -> list[bool]:
    number = int.from_bytes(reader.take((count + 7) // 8), "little")
    return [digit == "1" for digit in format(number, f"0{count}b")[::-1][:count]]


class Codec:
    """This base class has the layout of the types whose values differ in size."""

    mutable = False  # True if the user's code can change a value after it has handed it over
    sized = True  # True if values differ in size

    def __init__(self, of: Type) -> None:
        self.type = of

    def load(self, item: bytes) -> Any:
        raise NotImplementedError

    def dump(self, value: Any) -> bytes:
        raise NotImplementedError

    def load_item(self, item: bytes | None) -> Any:
        return None if item is None else self.load(item)

    def dump_item(self, value: Any) -> bytes | None:
        return None if value is None else value if type(value) is Frozen else self.dump(value)

    def freeze(self, value: Any) -> Frozen | None:
        return None if value is None else value if type(value) is Frozen else Frozen(self.dump(value))

    def wrong(self, value: Any, expected: str) -> BadValue:
        return BadValue(f"{self.type} needs {expected}, but got {type(value).__name__}")

    def read(self, reader: Reader, rows: int) -> list[Any]:
        type_id, has_nulls = reader.take(2)
        if type_id != self.type.id:
            raise Error(f"the engine sent a column of type {type_id} in place of {self.type}")
        valid = _read_bits(reader, rows) if has_nulls else None
        values = self._read(reader, rows)
        if valid is not None:
            values = [value if known else None for value, known in zip(values, valid)]
        return self._finish(values)

    def write(self, values: Sequence[Any]) -> bytes:
        kinds = set(map(type, values))
        if _NONE_TYPE not in kinds:
            return bytes((self.type.id, 0)) + self._write(values, kinds)
        valid = [value is not None for value in values]
        if self.type.not_null:
            error = BadValue(f"{self.type} NOT NULL needs a value, but got None")
            error.row = valid.index(False)
            raise error
        return bytes((self.type.id, 1)) + _pack_bits(valid, len(valid)) + self._write(values, kinds)

    def _read(self, reader: Reader, rows: int) -> list[Any]:
        total = reader.u32()
        ends = list(accumulate(reader.array("I", rows), initial=0))
        return self._cut(reader.take(total), zip(ends, ends[1:]))

    def _cut(self, data: bytes, cuts: Iterable[tuple[int, int]]) -> list[Any]:
        return [data[start:end] for start, end in cuts]

    def _finish(self, values: list[Any]) -> list[Any]:
        return _each(self.load, values, None)

    def _write(self, values: Sequence[Any], kinds: set[type]) -> bytes:
        items = _each(self.dump_item, values, b"")
        return self._joined(items, b"".join(items))

    @staticmethod
    def _joined(items: Sequence[Any], data: bytes) -> bytes:
        return struct.pack(f"<{len(items) + 1}I", len(data), *map(len, items)) + data


class _Bytes(Codec):
    mutable = True

    def load(self, item: bytes) -> Any:
        return item

    def dump(self, value: Any) -> bytes:
        if not isinstance(value, (bytes, bytearray, memoryview)):
            raise self.wrong(value, "bytes")
        data = bytes(value)
        if len(data) > self.type.length:
            raise BadValue(f"{len(data)} bytes are too many for {self.type}")
        return data


class _Text(Codec):
    def load(self, item: bytes) -> Any:
        try:
            return item.decode()
        except UnicodeError:
            raise BadValue("the text is not UTF-8; pass it as BYTES") from None

    def dump(self, value: Any) -> bytes:
        if not isinstance(value, str):
            if isinstance(value, enum.Enum) or is_uuid(type(value)):
                return self.dump(value.value if isinstance(value, enum.Enum) else str(value))
            raise self.wrong(value, "a str")
        if len(value) > self.type.length:
            raise BadValue(f"{len(value)} characters are too many for {self.type}")
        try:
            return value.encode()
        except UnicodeError:
            raise BadValue("the text has a lone surrogate, which UTF-8 cannot hold") from None

    def _cut(self, data: bytes, cuts: Iterable[tuple[int, int]]) -> list[Any]:
        if not data.isascii():
            return _each(self.load, super()._cut(data, cuts), None)
        whole = data.decode()
        return [whole[start:end] for start, end in cuts]

    def _finish(self, values: list[Any]) -> list[Any]:
        return values

    def _write(self, values: Sequence[Any], kinds: set[type]) -> bytes:
        if kinds <= {str, _NONE_TYPE} and self.type.length == sql.LENGTH_MAX:
            texts = [value or "" for value in values] if _NONE_TYPE in kinds else values
            whole = "".join(texts)
            if whole.isascii():
                return self._joined(texts, whole.encode())
        return super()._write(values, kinds)


class _Boolean(Codec):
    sized = False

    def load(self, item: bytes) -> Any:
        return item != b"\0"

    def dump(self, value: Any) -> bytes:
        if type(value).__name__ not in ("bool", "bool_"):  # numpy has a class of its own
            raise self.wrong(value, "a bool")
        return b"\1" if value else b"\0"

    def _read(self, reader: Reader, rows: int) -> list[Any]:
        return _read_bits(reader, rows)

    def _finish(self, values: list[Any]) -> list[Any]:
        return values

    def _write(self, values: Sequence[Any], kinds: set[type]) -> bytes:
        return _pack_bits(values if kinds == {bool} else b"".join(_each(self.dump, values, b"\0")), len(values))


class _Number(Codec):
    """The types that are stored as one number. Subclasses convert between it and the value."""

    sized = False
    plain: type | None = None  # the class whose values are that number already

    def __init__(self, of: Type, code: str) -> None:
        super().__init__(of)
        self.code = code
        self._one = struct.Struct("<" + code)

    def to_value(self, number: Any) -> Any:
        return number

    def to_number(self, value: Any) -> Any:
        raise NotImplementedError

    def load(self, item: bytes) -> Any:
        return self._checked_value(self._one.unpack(item)[0])

    def dump(self, value: Any) -> bytes:
        try:
            return self._one.pack(self.to_number(value))
        except (struct.error, OverflowError):
            raise BadValue(f"the value is out of the range of {self.type}") from None

    def _checked_value(self, number: Any) -> Any:
        try:
            return self.to_value(number)
        except (ValueError, OverflowError):
            raise BadValue(f"the {self.type} is out of Python's range") from None

    def _read(self, reader: Reader, rows: int) -> list[Any]:
        cells: Any = memoryview(reader.take(rows * self._one.size))
        values: list[Any] = cells.cast(self.code).tolist()
        return values

    def _finish(self, values: list[Any]) -> list[Any]:
        return values if self.plain else _each(self._checked_value, values, None)

    def _write(self, values: Sequence[Any], kinds: set[type]) -> bytes:
        if kinds <= {self.plain, _NONE_TYPE}:
            known = [0 if value is None else value for value in values] if _NONE_TYPE in kinds else values
            try:
                return struct.Struct(f"<{len(values)}{self.code}").pack(*known)
            except (struct.error, OverflowError):
                pass  # the slow way finds the row
        return b"".join(_each(self.dump, values, bytes(self._one.size)))


class _Integer(_Number):
    plain = int

    def to_number(self, value: Any) -> Any:
        if type(value) is not int and (isinstance(value, bool) or not isinstance(value, numbers.Integral)):
            if isinstance(value, enum.Enum):
                return self.to_number(value.value)
            raise self.wrong(value, "an int")
        return operator.index(value)


class _Float(_Number):
    plain = float

    def to_number(self, value: Any) -> Any:
        if isinstance(value, float):
            return value
        if isinstance(value, bool) or not isinstance(value, numbers.Real):
            raise self.wrong(value, "a float")
        if isinstance(value, numbers.Rational) and float(value) != (int(value) if isinstance(value, numbers.Integral) else value):
            raise BadValue(f"{self.type} cannot hold the number exactly; convert it with float()")
        return float(value)


class _Date(_Number):
    def to_value(self, number: Any) -> Any:
        return datetime.date.fromordinal(number + _EPOCH_DAY)

    def to_number(self, value: Any) -> Any:
        if not isinstance(value, datetime.date) or isinstance(value, datetime.datetime):
            raise self.wrong(value, "a date")
        return value.toordinal() - _EPOCH_DAY


class _Interval(_Number):
    def to_value(self, number: Any) -> Any:
        return _MICROSECOND * number

    def to_number(self, value: Any) -> Any:
        if not isinstance(value, datetime.timedelta):
            raise self.wrong(value, "a timedelta")
        return value // _MICROSECOND


class _Timestamp(_Number):
    def to_value(self, number: Any) -> Any:
        return (_EPOCH_UTC if self.type.id == sql.TIMESTAMP_LTZ else _EPOCH) + _MICROSECOND * number

    def to_number(self, value: Any) -> Any:
        if not isinstance(value, datetime.datetime):
            raise self.wrong(value, "a datetime")
        if type(value).__name__ == "NaTType":
            raise BadValue(f"{self.type} cannot hold pandas.NaT; return None for NULL")
        zoned = value.utcoffset() is not None
        if zoned and self.type.id != sql.TIMESTAMP_LTZ:
            raise BadValue(f"{self.type} has no time zone, but the value has one; annotate it as weir.Instant")
        if not zoned and self.type.id == sql.TIMESTAMP_LTZ:
            raise BadValue(f"{self.type} needs a datetime with a time zone")
        microseconds = (value - (_EPOCH_UTC if zoned else _EPOCH)) // _MICROSECOND
        if microseconds % 10 ** (6 - self.type.precision) or getattr(value, "nanosecond", 0):
            raise BadValue(f"the value has more digits of a second than {self.type}; round it")
        return microseconds


class _Time(_Timestamp):
    def to_value(self, number: Any) -> Any:
        return super().to_value(number).time()

    def to_number(self, value: Any) -> Any:
        if not isinstance(value, datetime.time) or value.tzinfo is not None:
            raise self.wrong(value, "a time without a zone")
        return super().to_number(datetime.datetime.combine(_EPOCH, value))


class _Decimal(Codec):
    sized = False

    def load(self, item: bytes) -> Any:
        return decimal.Decimal(int.from_bytes(item, "little", signed=True)).scaleb(-self.type.scale, _EXACT)

    def dump(self, value: Any) -> bytes:
        if isinstance(value, bool) or not isinstance(value, (decimal.Decimal, int)):
            raise self.wrong(value, "a Decimal")
        number = decimal.Decimal(value)
        if not number.is_finite() or (number and number.adjusted() >= self.type.precision - self.type.scale):
            raise BadValue(f"the value is out of the range of {self.type}")
        try:
            unscaled = int(number.scaleb(self.type.scale, _EXACT).to_integral_exact(context=_EXACT))
        except decimal.DecimalException:
            raise BadValue(f"the value has more decimal places than {self.type}; use round(value, {self.type.scale})") from None
        return unscaled.to_bytes(16, "little", signed=True)

    def _read(self, reader: Reader, rows: int) -> list[Any]:
        return self._cut(reader.take(16 * rows), ((16 * i, 16 * i + 16) for i in range(rows)))

    def _write(self, values: Sequence[Any], kinds: set[type]) -> bytes:
        return b"".join(_each(self.dump, values, bytes(16)))


class _Adapted(Codec):
    def __init__(self, of: Type, adapter: Adapter) -> None:
        super().__init__(of)
        self._plain, self._adapter = codec_of(of._replace(adapter=None)), adapter
        self.mutable, self.sized = adapter.mutable, self._plain.sized

    def _to_python(self, value: Any) -> Any:
        try:
            return self._adapter.load(value)
        except Error as error:
            raise BadValue(error) from None

    def _to_plain(self, value: Any) -> Any:
        try:
            return value if type(value) is Frozen else self._adapter.dump(value)
        except Error as error:
            raise BadValue(error) from None

    def load(self, item: bytes) -> Any:
        return self._to_python(self._plain.load(item))

    def dump(self, value: Any) -> bytes:
        return self._plain.dump(self._to_plain(value))

    def read(self, reader: Reader, rows: int) -> list[Any]:
        return _each(self._to_python, self._plain.read(reader, rows), None)

    def write(self, values: Sequence[Any]) -> bytes:
        return self._plain.write(_each(self._to_plain, values, None))


def _split(value: bytes) -> list[bytes | None]:
    """The items of a nested value (common/data/nested.h)."""
    table = int.from_bytes(value[-4:], "little") & ~_NULL_BIT
    items: list[bytes | None] = []
    start = 0
    for end in struct.unpack_from(f"<{(len(value) - table) // 4}I", value, table):
        if end & _NULL_BIT:
            items.append(None)
        else:
            items.append(value[start:end])
            start = end
    return items


def _join(items: list[bytes | None]) -> bytes:
    ends = []
    end = 0
    for item in items:
        end += len(item or b"")
        ends.append(end | _NULL_BIT if item is None else end)
    return b"".join(filter(None, items)) + struct.pack(f"<{len(ends)}I", *ends)


def _new_entry(collection: Any) -> Any:
    factory = getattr(collection, "default_factory", None)
    return None if factory is None else factory()


def _check_class(value: Any, fresh: Any) -> None:
    """Refuses a collection of a state that would act differently after it has been stored, when it is like `fresh`."""
    kinds = {type(value), type(fresh)}
    if len(kinds) > 1 and kinds not in ({tuple, list}, {frozenset, set}):
        raise BadValue(f"this {type(value).__name__} would come back as a {type(fresh).__name__}; "
                       "give the field's annotation and default the class that you use")
    if _new_entry(value) != _new_entry(fresh):
        raise BadValue("this defaultdict would come back with the factory of the field's default; use that one")


class _Array(Codec):
    mutable = True

    def __init__(self, of: Type, hashable: bool) -> None:
        super().__init__(of)
        self._make = of.python or (tuple if hashable else list)
        self._element = codec_of(of.parts[0], hashable or of.python in (set, frozenset))

    def load(self, item: bytes) -> Any:
        return self._make(map(self._element.load_item, _split(item)))

    def dump(self, value: Any) -> bytes:
        if not isinstance(value, (list, tuple, set, frozenset, collections.deque, range)) and type(value).__name__ != "ndarray":
            raise self.wrong(value, "a list")
        if self.type.stored and type(value) is not self._make:
            _check_class(value, self._make())
        if getattr(value, "maxlen", None) is not None and self._make is collections.deque:
            raise BadValue("the maxlen of a deque is not stored; use a plain deque, and remove old elements with popleft()")
        items = list(map(self._element.dump_item, value))
        if isinstance(value, (set, frozenset)):
            items.sort(key=lambda item: (item is not None, item))  # the order of a set differs between processes
        return _join(items)


class _Map(Codec):
    mutable = True

    def __init__(self, of: Type) -> None:
        super().__init__(of)
        self._key = codec_of(of.parts[0], hashable=True)
        self._value = codec_of(of.parts[1])
        self._make = of.python or (collections.Counter if of.id == sql.MULTISET else dict)

    def load(self, item: bytes) -> Any:
        items = _split(item)
        try:
            entries = dict(zip(map(self._key.load_item, items[::2]), map(self._value.load_item, items[1::2])))
        except TypeError:
            raise BadValue(f"the keys of {self.type} cannot be the keys of a dict") from None
        return entries if self._make is dict else self._make(entries)

    def dump(self, value: Any) -> bytes:
        if not isinstance(value, Mapping):
            raise self.wrong(value, "a dict")
        if self.type.stored and not (self._make is dict and type(value) in (dict, RowDict)):
            _check_class(value, self._make())
        if self.type.id == sql.MULTISET and not all(isinstance(count, int) and count > 0 for count in value.values()):
            raise BadValue(f"the counts of {self.type} must be above 0; `+counter` drops the others")
        return _join([item for key, part in value.items() for item in (self._key.dump_item(key), self._value.dump_item(part))])


def has_fields(value: Any) -> bool:
    """True for an instance of a dataclass or a pydantic model."""
    return hasattr(value, "__dataclass_fields__") or hasattr(value, "__pydantic_fields_set__")


def _constructor(of: Type) -> Any:
    """A pydantic model validates its input, but not its stored state, which a validator could change each time."""
    model = of.python
    if not is_model(model):
        return model
    if of.stored:
        if model.__private_attributes__:
            raise Error(f"{model.__name__} has private attributes, which its ROW would lose; make them fields, or use weir.Pickled")
        return model.model_construct
    aliases = {name: field.validation_alias for name, field in model.model_fields.items() if isinstance(field.validation_alias, str)}
    return (lambda **values: model(**{aliases.get(name, name): value for name, value in values.items()})) if aliases else model


class RowCodec(Codec):
    mutable = True

    def __init__(self, of: Type, hashable: bool = False) -> None:
        super().__init__(of)
        self.parts = [codec_of(part, hashable) for part in of.parts]
        self._wanted = [] if of.python in (None, tuple, dict, RowDict) else [(name, of.names.index(name)) for name in record_names(of.python)]
        self._construct = _constructor(of)

    def make(self, values: Sequence[Any]) -> Any:
        if self.type.python is tuple:
            return tuple(values)
        if self.type.python in (dict, RowDict):
            return self.type.python(zip(self.type.names, values))
        if self.type.python is not None:
            return self._construct(**{name: values[index] for name, index in self._wanted})
        row = Row(*values)
        row.set_field_names(self.type.names)
        return row

    def fields(self, value: Any) -> Sequence[Any]:
        """The fields of a value in the type's order. They go by name if the value has the type's names."""
        names = self.type.names
        if isinstance(value, (tuple, list, Row)):
            if len(value) != len(names):
                raise BadValue(f"{self.type} has {len(names)} fields, but the value has {len(value)}")
            own = getattr(value, "_fields", names)
            if self._wanted and own != names and isinstance(value, tuple) and set(own) != set(names):
                raise BadValue(f"a {type(value).__name__} has other fields than the declared {self.type.python.__name__}")
            return tuple(value) if own == names or set(own) != set(names) else [value[own.index(name)] for name in names]
        if isinstance(value, Mapping):
            if value.keys() != set(names):
                raise BadValue(f"the keys of the dict are not the fields of {self.type}")
            return [value[name] for name in names]
        if has_fields(value) and set(record_names(type(value))) == set(names):
            return [getattr(value, name) for name in names]
        raise self.wrong(value, "a tuple, or a dict or a dataclass with its fields")

    def load(self, item: bytes) -> Any:
        return self.make([part.load_item(field) for part, field in zip(self.parts, _split(item))])

    def dump(self, value: Any) -> bytes:
        fields = self.fields(value)
        items: list[bytes | None] = []
        try:
            for part, field in zip(self.parts, fields):
                items.append(part.dump_item(field))
        except BadValue as error:
            raise error.within(f"field '{self.type.names[len(items)]}'") from None
        return _join(items)


_NUMBERS: dict[int, tuple[type[_Number], str]] = {
    sql.TINYINT: (_Integer, "b"), sql.SMALLINT: (_Integer, "h"), sql.INT: (_Integer, "i"), sql.BIGINT: (_Integer, "q"),
    sql.FLOAT: (_Float, "f"), sql.DOUBLE: (_Float, "d"), sql.DATE: (_Date, "i"), sql.TIME: (_Time, "q"),
    sql.TIMESTAMP: (_Timestamp, "q"), sql.TIMESTAMP_LTZ: (_Timestamp, "q"), sql.INTERVAL_YEAR: (_Integer, "i"),
    sql.INTERVAL_DAY: (_Interval, "q"),
}


def codec_of(of: Type, hashable: bool = False) -> Codec:
    if of.adapter is not None:
        return _Adapted(of, of.adapter)
    if of.id in _NUMBERS:
        make, code = _NUMBERS[of.id]
        return make(of, code)
    if of.id == sql.ROW:
        return RowCodec(of, hashable)
    if of.id == sql.ARRAY:
        return _Array(of, hashable)
    if of.id in (sql.MAP, sql.MULTISET):
        return _Map(of)
    return {sql.BOOLEAN: _Boolean, sql.DECIMAL: _Decimal, sql.VARCHAR: _Text}.get(of.id, _Bytes)(of)


class Batch(NamedTuple):
    rows: int
    columns: list[list[Any]]
    with_nulls: set[int]  # the indices of the columns that have a NULL

    def tuples(self) -> Iterable[tuple[Any, ...]]:
        return zip(*self.columns) if self.columns else repeat((), self.rows)


class Columns:
    """The `rows` of the protocol for some named types. `role` says in messages what a column is."""

    def __init__(self, role: str, fields: Iterable[tuple[str, Type]]) -> None:
        fields = list(fields)
        self.labels = [f"{role} '{name}'" if name else role for name, _ in fields]
        self.codecs = [codec_of(of) for _, of in fields]

    def open(self, reader: Reader) -> tuple[int, Reader]:
        body = Reader(reader.blob())
        rows, count = body.u32(), body.u32()
        if count != len(self.codecs):
            raise Error(f"the engine sent {count} columns in place of {len(self.codecs)}")
        return rows, body

    def read(self, reader: Reader) -> Batch:
        rows, body = self.open(reader)
        batch = Batch(rows, [], set())
        try:
            for index, codec in enumerate(self.codecs):
                if body.peek(1):
                    batch.with_nulls.add(index)
                batch.columns.append(codec.read(body, rows))
        except BadValue as error:
            raise error.within(self.labels[len(batch.columns)]) from None
        return batch

    def write(self, rows: int, columns: Iterable[Sequence[Any]]) -> bytes:
        parts: list[bytes] = []
        try:
            for codec, column in zip(self.codecs, columns):
                parts.append(codec.write(column))
        except BadValue as error:
            raise error.within(self.labels[len(parts)]) from None
        return blob(b"".join((u32(rows), u32(len(self.codecs)), *parts)))
