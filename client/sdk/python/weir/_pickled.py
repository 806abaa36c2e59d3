"""Runs the functions of PyFlink programs, which arrive as pickled objects.

A file NAME.pyflink has a line of JSON that describes the function, and then PyFlink's pickle of it.
PythonFunctions.java writes that file.
"""

from __future__ import annotations

import importlib
import json
import pickle
import sys
from collections.abc import Sequence
from typing import Any, Callable

from pyflink.table import data_view
from pyflink.table import udf as flink
from pyflink.table.types import DataField, DataType, DataTypes

from . import _types as sql
from ._function import Call, Function
from ._row import Row
from ._wire import Error


def _load(path: str) -> tuple[dict[str, Any], Any]:
    with open(path, "rb") as file:
        header = json.loads(file.readline())
        own = "{}.{}".format(*sys.version_info)
        if header["python"] != own:
            raise Error(f"the program ran on Python {header['python']}, but its functions would run on {own}; "
                        "set python.executable to the same version")
        try:
            thing = pickle.load(file)
        except ModuleNotFoundError as error:
            raise Error(f"the function needs the module {error.name}; install it for {sys.executable}, or set python.executable") from None
    while isinstance(thing, (flink.DelegatingScalarFunction, flink.PandasAggregateFunctionWrapper)):
        thing = thing.func
    return header, thing


def _accumulator_type(described: dict[str, Any]) -> DataType:
    if "fields" in described:
        return DataTypes.ROW([DataField(name, _accumulator_type(field)) for name, field in zip(described["names"], described["fields"])])
    return DataType(described["type"], view=getattr(data_view, described["view"]) if "view" in described else None)


def _take_row(thing: Any, method: str, call: Call, is_pandas: bool) -> Any:
    """Table.map and its relatives pass all columns as one Row, or as one DataFrame."""
    names = [argument.column or f"f{index}" for index, argument in enumerate(call.arguments)]
    is_object = isinstance(thing, flink.UserDefinedFunction)
    code: Callable[..., Any] = getattr(type(thing), method) if is_object else thing

    def run(*values: Any) -> Any:
        before, columns = values[: -len(names)], dict(zip(names, values[-len(names):]))
        return code(*before, importlib.import_module("pandas").DataFrame(columns) if is_pandas else Row(**columns))

    if not is_object:
        return run
    thing.__class__ = type(type(thing).__name__, (type(thing),), {method: run})
    return thing


class _PandasAggregate(flink.AggregateFunction):
    """Keeps a group's arguments in one list each, and passes them to the function as series."""

    def __init__(self, thing: Any, count: int) -> None:
        self._thing = thing
        self._count = count

    def open(self, function_context: flink.FunctionContext) -> None:
        if isinstance(self._thing, flink.UserDefinedFunction):
            self._thing.open(function_context)

    def close(self) -> None:
        if isinstance(self._thing, flink.UserDefinedFunction):
            self._thing.close()

    def create_accumulator(self) -> list[list[Any]]:
        return [[] for _ in range(self._count)]

    def accumulate(self, columns: Sequence[list[Any]], *values: Any) -> None:
        for column, value in zip(columns, values):
            column.append(value)

    def retract(self, columns: Sequence[list[Any]], *values: Any) -> None:
        index = list(zip(*columns)).index(values)
        for column in columns:
            del column[index]

    def merge(self, columns: Sequence[list[Any]], others: Sequence[Sequence[list[Any]]]) -> None:
        for other in others:
            for column, more in zip(columns, other):
                column.extend(more)

    def get_value(self, columns: Sequence[list[Any]]) -> Any:
        series = list(map(importlib.import_module("pandas").Series, columns))
        thing = self._thing
        if not isinstance(thing, flink.UserDefinedFunction):
            return _without_numpy(thing(*series))
        function: Any = thing
        accumulator = function.create_accumulator()
        function.accumulate(accumulator, *series)
        return _without_numpy(function.get_value(accumulator))


def _without_numpy(value: Any) -> Any:
    if isinstance(value, (Row, tuple)):
        return tuple(map(_without_numpy, value))
    return value.tolist() if hasattr(value, "tolist") else value


def _aggregate(thing: Any, header: dict[str, Any], call: Call) -> Any:
    inputs = header.get("inputs")
    if not header["pandas"]:
        return flink.udaf(thing, inputs, header["result"], _accumulator_type(header["accumulator"]), header["deterministic"])
    types = [sql.parse(text) for text in inputs] if inputs else [argument.type for argument in call.arguments]
    columns = DataTypes.ROW([DataField(f"f{index}", DataTypes.ARRAY(DataType(of))) for index, of in enumerate(types)])
    return flink.udaf(_PandasAggregate(thing, len(types)), inputs, header["result"], columns, header["deterministic"])


def build_pickled(call: Call) -> Function:
    header, thing = _load(call.files[0][1])
    if header["takesRow"]:
        thing = _take_row(thing, "accumulate" if header["kind"] == "AGGREGATE" else "eval", call, header["pandas"])
    if header["kind"] == "AGGREGATE":
        wrapper = _aggregate(thing, header, call)
    elif header["kind"] == "TABLE":
        wrapper = flink.udtf(thing, header.get("inputs"), header["result"], header["deterministic"])
    else:
        wrapper = flink.udf(thing, header.get("inputs"), header["result"], header["deterministic"],
                            func_type="pandas" if header["pandas"] else "general")
    function: Function = wrapper._weir_build(call)
    return function
