"""The builder's streams. A step that changes rows defines a view. Keys, times and windows are only noted until a step uses them."""

from __future__ import annotations

import dataclasses
import datetime
import decimal
import functools
import math
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, Callable, NamedTuple, Union

from . import _types as sql
from ._aggregates import reduced_hint
from ._build import result_of
from ._declare import options_of
from ._function import signature_of
from ._hints import is_record, record_names, type_of
from ._output import row_type
from ._processes import main_output, table_methods
from ._row_parameter import NAME, InferredColumns, RowColumns, row_columns
from ._types import Type, quoted
from ._wire import Error

if TYPE_CHECKING:
    from ._connection import Connection
    from ._job import Job
    from ._result import Result

Seconds = Union[float, datetime.timedelta]


class CallSite(NamedTuple):
    """How a step calls a function."""

    use: str  # the beginning of the function's symbol (_build.py)
    step_name: str
    arguments: str

_WINDOW = ("window_start", "window_end")


def literal(value: Any) -> str:
    if value is None or isinstance(value, bool):
        return "NULL" if value is None else str(value).upper()
    if isinstance(value, str):
        return "'" + value.replace("'", "''") + "'"
    if isinstance(value, float) and math.isfinite(value):
        return repr(value) if "e" in repr(value) else f"{value!r}e0"
    if isinstance(value, (int, decimal.Decimal)):
        return format(value, "d" if isinstance(value, int) else "f")
    if isinstance(value, datetime.timedelta):
        return _interval(value.total_seconds())
    raise Error(f"a {type(value).__name__} cannot be a constant; use None, a bool, a finite number, a str or a timedelta")


def _seconds(length: Seconds) -> float:
    return length.total_seconds() if isinstance(length, datetime.timedelta) else length


def _interval(seconds: float, is_length: bool = False) -> str:
    if not abs(seconds) < 1e11 or (is_length and seconds < 0.001) or abs(seconds * 1000 - round(seconds * 1000)) > 1e-2:
        raise Error(f"{seconds} seconds are not valid; a length is a whole number of milliseconds, and at least one")
    return f"INTERVAL '{decimal.Decimal(round(seconds * 1000)).scaleb(-3).normalize():f}' SECOND"


def _names(names: Sequence[str], prefix: str = "") -> list[str]:
    return [prefix + (name if name == "*" else quoted(name)) for name in names]


def _open_parameters(function: Any, is_method: bool = False) -> dict[str, Any]:
    """Leaves out keyword-only parameters with defaults, such as those that functools.partial has bound."""
    return {name: one for name, one in signature_of(function, is_method).parameters.items() if one.kind != one.KEYWORD_ONLY or one.default is one.empty}


def _columns(function: Any, columns: Sequence[str], is_method: bool = False) -> tuple[str, ...]:
    """The columns that a function reads: those that the step names, or else its parameters."""
    if not callable(function) or isinstance(function, type):
        raise Error(f"this step needs a function, but got {getattr(function, '__name__', 'a ' + type(function).__name__)}")
    parameters = _open_parameters(function, is_method)
    if isinstance(function, functools.partial) and any(one.kind == one.KEYWORD_ONLY for one in parameters.values()):
        raise Error("functools.partial can bind by name only the parameters after the columns; bind earlier ones by position")
    if not columns and any(one.kind not in (one.POSITIONAL_ONLY, one.POSITIONAL_OR_KEYWORD) for one in parameters.values()):
        raise Error("the function's parameters do not name its columns, since they have a star; list the columns after the function")
    return tuple(columns or parameters)


def _check_apart(fields: Sequence[str], others: Sequence[str], what: str) -> None:
    for name in fields:
        if name in others:
            raise Error(f"the result would have the column '{name}' twice, as {what} and as a field of the function's result")


def _check_kind(cls: Any, kind: str) -> None:
    if not isinstance(cls, type) or options_of(cls).kind != kind:
        raise Error(f"{kind}() needs a class with @weir.{kind}, but got {getattr(cls, '__name__', 'a ' + type(cls).__name__)}")


@dataclasses.dataclass(frozen=True, repr=False, eq=False)
class Stream:
    """Rows on their way. A stream never changes, so it may be used several times.

    A function reads the columns that its parameters name, or those that are listed behind it.
    `returns` gives the type of a lambda's result, and `name` the function's name in SQL.
    """

    _job: Job
    _view: str
    _origin: str  # the table that the rows come from, for the names of lambdas
    _keys: tuple[str, ...] = ()
    _time: str = ""
    _is_ordered: bool = False
    _window: tuple[str, str] | None = None  # the window's function, and its last arguments
    _second: Stream | None = None
    _side_outputs: dict[type, str] = dataclasses.field(default_factory=dict)  # the query of each

    def __str__(self) -> str:
        self._check("SQL")
        return self._view

    def _check(self, step: str, *uses: str) -> None:
        """Refuses what is noted in the stream if the step would ignore it."""
        noted = {"a window": self._window, "key_by()": self._keys, "order_by() or on_time()": self._time and not self._window,
                 "connect()": self._second}
        for what, value in noted.items():
            if value and not any(use in what for use in uses):
                raise Error(f"{step} cannot follow {what}; move it before that")

    def _check_both(self, other: Stream, step: str, *uses: str) -> None:
        if not isinstance(other, Stream) or other._job is not self._job:
            raise Error(f"{step} needs another stream of the same job")
        self._check(step, *uses)
        other._check(step, *uses)

    def _select(self, items: Sequence[str], rest: str = "") -> Stream:
        return self._job._view(f"SELECT {', '.join(items)} FROM {rest or self._view}", self._origin)

    def _inputs(self, function: Any, listed: Sequence[str]) -> tuple[str, ...]:
        columns = _columns(function, listed)
        takes_row = list(_open_parameters(function)) == [NAME]
        return (row_columns(function, listed) if takes_row else None) or columns

    def _call(self, function: Any, columns: Sequence[str], step: str, use: str = "", returns: Type | None = None, name: str = "",
              prefix: str = "") -> str:
        columns_0_6 = (NAME,) if isinstance(columns, InferredColumns) else columns
        calls = (self._call_site(one, step, use, prefix) for one in (columns, columns_0_6))
        return self._job._call(function, str(returns or ""), name, *calls)

    def _call_site(self, columns: Sequence[str], step: str, use: str, prefix: str) -> CallSite:
        arguments = ", ".join(_names(columns, prefix))
        if isinstance(columns, InferredColumns):
            arguments = f"`$COLUMN_OR`({prefix}{quoted(NAME)}, {arguments})"
        if isinstance(columns, RowColumns):
            use = f"{use} row:{','.join(name.encode().hex() for name in columns)}".lstrip()
        return CallSite(use, "_".join((self._origin, step, *columns)), arguments)

    def _scalar(self, function: Any, columns: Sequence[str], step: str, returns: Any, name: str) -> tuple[str, Type]:
        columns = self._inputs(function, columns)
        hint, is_table = result_of(function, returns)
        if is_table:
            raise Error("the function gives rows, so it belongs in flat_map()")
        result = type_of(hint)
        return self._call(function, columns, step, returns=None if returns is None else result, name=name), result

    def select(self, *expressions: str, **named: str) -> Stream:
        """The values of SQL expressions, as in select("id", kmh="speed * 1.6")."""
        self._check("select()")
        return self._select([*expressions, *(f"{expression} AS {quoted(name)}" for name, expression in named.items())])

    def add_column(self, column: str, value: str | Callable[..., Any], *columns: str, returns: Any = None) -> Stream:
        """Keeps all columns, and adds the result of a function or of a SQL expression."""
        self._check("add_column()", "key_by", "order_by", "window")
        if isinstance(value, str) and (columns or returns is not None):
            raise Error("a SQL expression names its own columns and has its own type")
        expression = value if isinstance(value, str) else self._scalar(value, columns, column, returns, "")[0]
        return self._with_rows(self._select(["*", f"{expression} AS {quoted(column)}"]))

    def _with_rows(self, rows: Stream) -> Stream:
        return dataclasses.replace(self, _view=rows._view, _side_outputs={})

    def filter(self, condition: str | Callable[..., Any], *columns: str, name: str = "") -> Stream:
        """The rows for which a function or a SQL condition is true."""
        self._check("filter()", "key_by", "order_by", "window")
        if not isinstance(condition, str):
            if callable(condition) and result_of(condition, bool)[1]:
                raise Error("the function gives rows, so it belongs in flat_map()")
            condition = self._call(condition, self._inputs(condition, columns), "filter", "filter", name=name)
        elif columns or name:
            raise Error("a SQL condition names its own columns and needs no name")
        return self._with_rows(self._select(["*"], f"{self._view} WHERE {condition}"))

    def map(self, function: Callable[..., Any], *columns: str, returns: Any = None, keep: Sequence[str] = (), name: str = "") -> Stream:
        """The columns of `keep`, and then the fields of the function's result. A plain result is one column, f0."""
        self._check("map()")
        keep = [keep] if isinstance(keep, str) else keep
        call, result = self._scalar(function, columns, "map", returns, name)
        if result.id != sql.ROW:
            return self._select([*_names(keep), f"{call} AS f0"])
        if "*" in keep:
            raise Error("the function returns a row, so map() needs the names of the columns to keep; or use add_column()")
        _check_apart(result.names, keep, "a kept column")
        inner = f"(SELECT {', '.join([*_names(keep), call])} AS weir_result FROM {self._view})"
        return self._select([*_names(keep), *_names(result.names, "weir_result.")], inner)

    def flat_map(self, function: Callable[..., Any], *columns: str, returns: Any = None, keep: Sequence[str] = (), name: str = "") -> Stream:
        """A row for each that the function yields, behind the columns of `keep`."""
        self._check("flat_map()")
        keep = [keep] if isinstance(keep, str) else keep
        columns = self._inputs(function, columns)
        hint, is_table = result_of(function, returns)
        if not is_table and returns is None:
            raise Error("the function gives one value, so it belongs in map(); for rows, annotate it as in `-> Iterator[str]`")
        _check_apart(row_type(hint).names, keep, "a kept column")
        call = self._call(function, columns, "flat_map", "" if is_table else "flat_map", None if returns is None else type_of(hint), name, "s.")
        return self._select([*_names(keep, "s."), "t.*"], f"{self._view} AS s, LATERAL TABLE({call}) AS t")

    def key_by(self, *columns: str) -> Stream:
        """Names the key for the next aggregate, reduction, join or process function."""
        self._check("key_by()", "key_by", "order_by", "window")
        if not columns or not all(isinstance(column, str) for column in columns):
            raise Error("key_by() takes the names of columns; compute a key with add_column() first")
        return dataclasses.replace(self, _keys=columns)

    def _windowed(self, time: str, function: str, *seconds: Seconds) -> Stream:
        self._check("a window", "key_by")
        return dataclasses.replace(self, _time=time, _window=(function, ", ".join(_interval(_seconds(one), True) for one in seconds)))

    def tumble(self, time: str, seconds: Seconds) -> Stream:
        """Windows that follow each other without a gap."""
        return self._windowed(time, "TUMBLE", seconds)

    def slide(self, time: str, seconds: Seconds, every_seconds: Seconds) -> Stream:
        """Windows that overlap. SQL calls them HOP."""
        return self._windowed(time, "HOP", every_seconds, seconds)

    def session(self, time: str, gap_seconds: Seconds) -> Stream:
        """Windows that end when their key has had no row for so long."""
        return self._windowed(time, "SESSION", gap_seconds)

    def _table(self, with_keys: bool) -> str:
        return f"TABLE {self._view}" + (f" PARTITION BY ({', '.join(_names(self._keys))})" if with_keys and self._keys else "")

    def _rows(self) -> str:
        if self._window is None:
            return self._view
        function, lengths = self._window
        return f"TABLE({function}({self._table(function == 'SESSION')}, DESCRIPTOR({quoted(self._time)}), {lengths}))"

    def _grouped(self, call: str, fields: Sequence[str] | None, column: str, named: dict[str, str]) -> Stream:
        groups = _names([*(_WINDOW if self._window else ()), *self._keys])
        items = [*groups, *([f"{call} AS {quoted(column if fields is None else 'weir_result')}"] if call else [])]
        items += [f"{expression} AS {quoted(name)}" for name, expression in named.items()]
        rest = self._rows() + (f" GROUP BY {', '.join(groups)}" if groups else "")
        if fields is None:
            return self._select(items, rest)
        return self._select([*groups, *_names(fields, "weir_result."), *_names(list(named))], f"(SELECT {', '.join(items)} FROM {rest})")

    def aggregate(self, aggregate: type | None = None, /, *columns: str, **named: str) -> Stream:
        """window_start and window_end if there is a window, the keys, the class's result, and SQL aggregates such as n="COUNT(*)"."""
        self._check("aggregate()", "key_by", "window")
        if aggregate is None:
            if not named:
                raise Error('aggregate() needs a class with @weir.aggregate, or SQL aggregates such as n="COUNT(*)"')
            return self._grouped("", None, "", named)
        _check_kind(aggregate, "aggregate")
        cls: Any = aggregate
        result = type_of(result_of(cls.result)[0])
        _check_apart(result.names, self._keys, "a key")
        call = self._call(cls, _columns(cls.add, columns, is_method=True), "aggregate")
        return self._grouped(call, result.names if result.id == sql.ROW else None, cls.__name__, named)

    def reduce(self, function: Callable[[Any, Any], Any], *columns: str, name: str = "") -> Stream:
        """Combines the values of each key and window, two at a time.

        The values are those of one column, rows of several, or instances of the class with which
        the function's parameters are annotated.
        """
        self._check("reduce()", "key_by", "window")
        hint = reduced_hint(function)
        fields = record_names(hint) if is_record(hint) else None
        columns = columns or tuple(fields or ())
        if not columns or (fields is not None and len(columns) != len(fields)):
            raise Error("reduce() needs the columns to combine; list them after the function, one for each field of its values")
        if fields is None and len(columns) > 1:
            fields = list(columns)
        is_session = self._window is not None and self._window[0] == "SESSION"
        call = self._call(function, columns, "reduce", "merge" if is_session else "reduce", name=name)
        return self._grouped(call, None if fields is None else [field for field in fields if field not in self._keys], columns[0], {})

    def union(self, *others: Stream) -> Stream:
        """The rows of all these streams, whose columns are matched by position."""
        for other in (self, *others):
            self._check_both(other, "union()")
        return self._job._view(" UNION ALL ".join(f"SELECT * FROM {one._view}" for one in (self, *others)), self._origin)

    def _join(self, other: Stream, kind: str, condition: str = "") -> Stream:
        if len(self._keys) != len(other._keys) or not (self._keys or self._window):
            raise Error(f"a join needs as many keys on both streams, but they have {len(self._keys)} and {len(other._keys)}; use key_by()")
        if self._window != other._window:
            raise Error("a join needs the same windows on both streams, or none")
        window = _WINDOW if self._window else ()
        left, right = [*self._keys, *window], [*other._keys, *window]
        if left == right:
            how = f"USING ({', '.join(_names(left))})"
        else:
            how = "ON " + " AND ".join(f"a.{quoted(one)} = b.{quoted(another)}" for one, another in zip(left, right))
        first, second = (one._view if one._window is None else f"(SELECT * FROM {one._rows()})" for one in (self, other))
        return self._select(["*"], f"{first} AS a {kind} {second} AS b {how}{condition}")

    def join(self, other: Stream) -> Stream:
        """Pairs the rows with equal keys. If both streams have windows, it pairs only within them."""
        self._check_both(other, "join()", "key_by", "window")
        return self._join(other, "JOIN")

    def left_join(self, other: Stream) -> Stream:
        """Like join(), but a row of this stream without a partner comes with NULLs."""
        self._check_both(other, "left_join()", "key_by", "window")
        return self._join(other, "LEFT JOIN")

    def full_join(self, other: Stream) -> Stream:
        """Like join(), but a row of either stream without a partner comes with NULLs."""
        self._check_both(other, "full_join()", "key_by", "window")
        return self._join(other, "FULL JOIN")

    def interval_join(self, other: Stream, from_seconds: Seconds, to_seconds: Seconds) -> Stream:
        """Pairs a row with those of `other` that have its key, and a time so many seconds after its own."""
        self._check_both(other, "interval_join()", "key_by", "order_by")
        if not self._time or not other._time:
            raise Error("interval_join() needs the time of both streams; name it with on_time()")
        from_seconds, to_seconds = _seconds(from_seconds), _seconds(to_seconds)
        if from_seconds > to_seconds:
            raise Error(f"the interval from {from_seconds} to {to_seconds} seconds is empty")
        time = f"a.{quoted(self._time)}"
        return self._join(other, "JOIN", f" WHERE b.{quoted(other._time)} BETWEEN {time} + {_interval(from_seconds)} AND {time} + {_interval(to_seconds)}")

    def order_by(self, time: str) -> Stream:
        """Names the time for process(). Rows wait for the watermark, and then come in order with the timers. Late rows are dropped."""
        self._check("order_by()", "key_by")
        return dataclasses.replace(self, _time=time, _is_ordered=True)

    def on_time(self, time: str) -> Stream:
        """Names the time for interval_join() or process(). Rows come at once, in the order of their arrival."""
        self._check("on_time()", "key_by")
        return dataclasses.replace(self, _time=time)

    def connect(self, other: Stream) -> Stream:
        """Gives the next process() a further input. One without a key is broadcast, and comes last."""
        self._check("connect()", "key_by", "order_by", "connect")
        if self._second is not None:
            return dataclasses.replace(self, _second=self._second.connect(other))
        self._check_both(other, "connect()", "key_by", "order_by")
        return dataclasses.replace(self, _second=other)

    def process(self, process: type, /, *, uid: str = "", **constants: Any) -> Stream:
        """The keys, the rows that the class gives, and rowtime if the input has a time. `uid` names the state."""
        self._check("process()", "key_by", "order_by", "connect")
        _check_kind(process, "process")
        inputs = [self]
        while inputs[-1]._second is not None:
            inputs.append(inputs[-1]._second)
        methods = table_methods(process)
        if len(inputs) != len(methods):
            raise Error(f"{process.__name__} needs a stream for each of {', '.join(methods)}, but has {len(inputs)}; connect() adds one")
        arguments = [one._table(True) + (f" ORDER BY {quoted(one._time)}" if one._is_ordered else "") for one in inputs]
        arguments += [f"{quoted(name)} => {literal(value)}" for name, value in constants.items()]
        times = list(dict.fromkeys(one._time for one in inputs if one._time))
        arguments += [f"on_time => DESCRIPTOR({', '.join(_names(times))})"] if times else []
        arguments += [f"uid => {literal(uid)}"] if uid else []
        fields, sides = main_output(process).names, options_of(process).side_outputs
        _check_apart(fields, [key for one in inputs for key in one._keys], "a key")
        name = self._job._declare(process, step_name="process")
        every = self._select(["*"], f"{quoted(name)}({', '.join(arguments)})")
        before, behind = _names(self._keys), ["rowtime"] if times else []
        main = self._select([*before, *_names(fields), *behind], every._view + (" WHERE `output` IS NULL" if sides else ""))
        return dataclasses.replace(main, _side_outputs={
            side: f"SELECT {', '.join([*before, quoted(side.__name__) + '.*', *behind])} FROM {every._view} WHERE `output` = {literal(side.__name__)}"
            for side in sides})

    def side_output(self, rows: type) -> Stream:
        """The rows of this class that a process function gives. It follows process() directly."""
        self._check("side_output()")
        if rows not in self._side_outputs:
            raise Error(f"this stream has no side output {getattr(rows, '__name__', rows)}; name the class in "
                        "@weir.process(side_outputs=[...]), and call side_output() on the result of process()")
        return self._job._view(self._side_outputs[rows], self._origin)

    def view(self, name: str) -> None:
        """Names the stream for the job's SQL."""
        self._job.sql(f"CREATE TEMPORARY VIEW {name} AS SELECT * FROM {self};")

    def sink(self, sink: Any, *, name: str = "") -> None:
        """Passes the rows in lists to a function, or to a class with write()."""
        from ._tables import write_to_sink

        write_to_sink(self, sink, name)

    def into(self, table: str) -> None:
        """Writes the rows to a table, whose columns are matched by position."""
        self._check("into()")
        self._job._output(f"INSERT INTO {table} SELECT * FROM {self._view}", is_print=False)

    def collect(self, connection: Connection | None = None) -> Result:
        """Runs the job with these rows as its only output, by default on the embedded engine."""
        from ._connection import collect

        self._check("collect()")
        return collect(self._job, f"SELECT * FROM {self._view};", connection)

    def print(self) -> None:
        """Prints the rows when the job runs."""
        self._check("print()")
        self._job._output(f"SELECT * FROM {self._view}", is_print=True)
