"""udf, udtf and udaf as PyFlink spells them, and the classes that they wrap."""

from __future__ import annotations

import copy
import inspect
from collections.abc import Iterator, Sequence
from typing import Any, Callable

from weir import Error, Row
from weir import _types as sql
from weir._aggregates import Aggregate
from weir._calls import Scalar, Table
from weir._context import Subtask
from weir._declare import Options
from weir._function import Call, Function, Parameter, bind, place_of, positional
from weir._state import Field, States
from weir._values import RowCodec

from .._metrics import MetricGroup
from .._missing import find_class
from .types import DataType

__getattr__ = find_class


class FunctionContext:
    def __init__(self) -> None:
        self._metrics = MetricGroup()

    def get_job_parameter(self, key: str, default_value: Any = None) -> Any:
        return (Subtask.parameters or {}).get(key, default_value)

    def get_metric_group(self) -> MetricGroup:
        return self._metrics


class UserDefinedFunction:
    def open(self, function_context: FunctionContext) -> None:
        pass

    def close(self) -> None:
        pass

    def is_deterministic(self) -> bool:
        return True


class ScalarFunction(UserDefinedFunction):
    """Subclasses have eval(self, *arguments)."""


class AsyncScalarFunction(UserDefinedFunction):
    """Subclasses have async eval(self, *arguments)."""


class TableFunction(UserDefinedFunction):
    """Subclasses have eval(self, *arguments), which yields rows."""


class AggregateFunction(UserDefinedFunction):
    """Subclasses have create_accumulator, accumulate and get_value, and may have retract and merge."""

    def __class_getitem__(cls, _: Any) -> Any:
        return cls

    def _weir_build(self, call: Call) -> Function:
        """An instance that knows its types needs no udaf()."""
        function: Function = udaf(self)._weir_build(call)
        return function


class DelegatingScalarFunction:
    """PyFlink pickles a plain function inside one of these classes. weir/_pickled.py takes it out again."""

    func: Any


DelegatingAsyncScalarFunction = DelegationTableFunction = DelegatingPandasAggregateFunction = DelegatingScalarFunction


class PandasAggregateFunctionWrapper:
    func: Any


def _data_type(written: Any, what: str) -> DataType:
    if not isinstance(written, (DataType, str)):
        raise Error(f"{what} must be a DataType or the text of a SQL type, but is of the type {type(written).__name__}")
    return written if isinstance(written, DataType) else DataType(written)


def _types(written: Any, what: str) -> list[sql.Type]:
    return [_data_type(one, what).type for one in (written if isinstance(written, (list, tuple)) else [written])]


class UserDefinedFunctionWrapper:
    def __init__(self, code: Any, input_types: Any, deterministic: bool | None, func_type: str,
                 make: Callable[[Any, Call, Options, Any], Function]) -> None:
        if isinstance(code, type):
            raise Error(f"pass an instance of {code.__name__}, not the class")
        if func_type not in ("general", "pandas", "arrow"):
            raise Error(f"the func_type '{func_type}' is not valid; use 'general' or 'pandas'")
        if deterministic is None:
            deterministic = code.is_deterministic() if isinstance(code, UserDefinedFunction) else True
        self._code = code
        self._input_types = None if input_types is None else _types(input_types, "input_types")
        self._options = Options(deterministic=deterministic, arrays="" if func_type == "general" else func_type)
        self._make = make

    def __call__(self, *arguments: Any) -> Any:
        raise Error("a function that udf() has wrapped can be called only from SQL")

    def _weir_build(self, call: Call) -> Function:
        code = self._code
        if isinstance(code, UserDefinedFunction):
            code = copy.deepcopy(code)  # each call in a query has its own instance, as in Flink
        function = self._make(code, call, self._options, self._input_types)
        if isinstance(code, UserDefinedFunction):
            context = FunctionContext()

            def close() -> None:
                code.close()
                context.get_metric_group().log(type(code).__name__)

            function.on_open, function.on_close = lambda: code.open(context), close
        return function


def _bound(code: Callable[..., Any], call: Call, types: Sequence[sql.Type] | None, before: int = 0) -> list[Parameter]:
    """PyFlink ignores annotations."""
    try:
        parameters = list(inspect.signature(code).parameters.values())[before:]
    except ValueError:
        parameters = [inspect.Parameter("arguments", inspect.Parameter.VAR_POSITIONAL)]
    return bind(inspect.Signature([one.replace(annotation=Any) for one in parameters]), call, types)


def _evaluator(thing: Any, call: Call, types: Any) -> tuple[Callable[..., Any], list[Parameter], str]:
    code = getattr(thing, "eval") if isinstance(thing, UserDefinedFunction) else thing  # noqa: B009
    return positional(code, [argument.name for argument in call.arguments]), _bound(code, call, types), place_of(code)


def _wrap(f: Any, *how: Any) -> Any:
    return (lambda code: UserDefinedFunctionWrapper(code, *how)) if f is None else UserDefinedFunctionWrapper(f, *how)


def udf(f: Any = None, input_types: Any = None, result_type: Any = None, deterministic: bool | None = None,
        name: str | None = None, func_type: str = "general", udf_type: str | None = None) -> Any:
    result = _data_type(result_type, "result_type").type

    def make(thing: Any, call: Call, options: Options, types: Any) -> Function:
        code, parameters, place = _evaluator(thing, call, types)
        if options.arrays:
            from weir._arrays import Vectorized

            return Vectorized(code, options, parameters, result, place)
        if inspect.iscoroutinefunction(getattr(thing, "eval", thing)):
            from weir._async import Asynchronous

            return Asynchronous(code, options, parameters, result, place, is_table=False)
        return Scalar(code, options, parameters, result, place)

    return _wrap(f, input_types, deterministic, udf_type or func_type, make)


def udtf(f: Any = None, input_types: Any = None, result_types: Any = None, deterministic: bool | None = None,
         name: str | None = None) -> Any:
    columns = _types(result_types, "result_types")
    is_row = not isinstance(result_types, (list, tuple)) and columns[0].id == sql.ROW
    result = columns[0] if is_row else sql.row_of([(f"f{i}", of) for i, of in enumerate(columns)])

    def make(thing: Any, call: Call, options: Options, types: Any) -> Function:
        code, parameters, place = _evaluator(thing, call, types)

        def rows(*values: Any) -> Iterator[Any]:
            given = code(*values)
            for row in () if given is None else given if isinstance(given, (list, range, Iterator)) else [given]:
                yield row if isinstance(row, (tuple, Row)) else (row,)

        return Table(rows, options, parameters, result, place)

    return _wrap(f, input_types, deterministic, "general", make)


def _accumulator_class(function: Any, declared: DataType) -> States:
    """A class like those of @weir.aggregate, with the accumulator in one field. A view is stored as a MAP or an ARRAY."""
    views: dict[int, Any] = {index: field.data_type.view for index, field in enumerate(declared.fields) if field.data_type.view}
    row = RowCodec(declared.type) if views else None

    def accumulator(state: Any) -> Any:
        if state.accumulator is None:
            state.accumulator = function.create_accumulator()
        if row is None:
            return state.accumulator
        whole = row.make(row.fields(state.accumulator))
        for index, view in views.items():
            if not isinstance(whole[index], view):
                whole[index] = view(whole[index])
        return whole

    def method(code: Callable[..., Any]) -> Callable[..., Any]:
        def run(state: Any, /, *values: Any, **named: Any) -> Any:
            whole = accumulator(state)
            result = code(whole, *values, **named)
            if views:
                state.accumulator = [value.stored if index in views and value is not None else value for index, value in enumerate(whole)]
            return result

        return run

    methods = {"add": method(function.accumulate), "result": method(function.get_value)}
    if hasattr(function, "retract"):
        methods["retract"] = method(function.retract)
    if hasattr(function, "merge"):
        methods["merge"] = method(lambda whole, other: function.merge(whole, [accumulator(other)]))
    return States(type(type(function).__name__, (), methods), [Field("accumulator", declared.type._replace(not_null=False))])


def udaf(f: Any = None, input_types: Any = None, result_type: Any = None, accumulator_type: Any = None,
         deterministic: bool | None = None, name: str | None = None, func_type: str = "general") -> Any:
    def make(thing: Any, call: Call, options: Options, types: Any) -> Function:
        if options.arrays or not isinstance(thing, AggregateFunction):
            raise Error("udaf() needs an AggregateFunction; aggregates over pandas series are not supported")
        function: Any = thing
        result = _data_type(result_type or function.get_result_type(), "result_type")
        declared = _data_type(accumulator_type or function.get_accumulator_type(), "accumulator_type")
        return Aggregate(_accumulator_class(function, declared), options, _bound(function.accumulate, call, types, before=1),
                         result.type, place_of(function.accumulate), [argument.name for argument in call.arguments])

    return _wrap(f, input_types, deterministic, func_type, make)


def udtaf(*_: Any, **__: Any) -> Any:
    raise Error("table aggregates (udtaf) are not supported, since SQL cannot call them; return an ARRAY from udaf() and UNNEST it")
