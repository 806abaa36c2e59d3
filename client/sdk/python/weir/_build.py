"""Makes the Function that serves a call.

A host never reaches the line of a program that uses a function, so the builder writes what that
line says into the symbol:

    [filter | flat_map | reduce | merge] [row:FIELD,...] MODULE.NAME [RETURNS type] [READS [module.]name=checksum,...]

With `row:`, the arguments are passed as one row with these fields, whose names are in hex. _loader.py has the
symbols that can replace MODULE.NAME.
"""

from __future__ import annotations

import inspect
from collections.abc import Sequence
from typing import Any, Callable

from . import _loader
from . import _types as sql
from ._aggregates import aggregate_of, reducer
from ._calls import Scalar, Table
from ._declare import options_of
from ._function import Call, Function, Parameter, bind, place_of, positional, signature_of
from ._hints import element_of, type_of
from ._output import row_type
from ._processes import Process
from ._row_parameter import NAME, bind_row
from ._types import Type
from ._wire import Error


def build(call: Call) -> Function:
    _loader.use_files(call.files)
    if call.body or not call.symbol:
        code = _loader.inline(call.name, [name for name, _ in call.declared], call.body)
        return _plain(code, call, "", call.declared_result)
    if call.files and call.files[0][0].endswith(".pyflink"):
        from ._pickled import build_pickled

        return build_pickled(call)
    symbol, _, reads = call.symbol.partition(" READS ")
    symbol, _, written = symbol.partition(" RETURNS ")
    use, _, symbol = symbol.rpartition(" ")
    use, _, fields = (word.strip() for word in use.partition("row:"))
    thing = _loader.find(symbol, call.files)
    _loader.compare_variables(reads)
    if call.arguments and call.arguments[0].name in ("$source", "$sink"):
        from . import _sinks, _sources

        return (_sources.Source if call.arguments[0].name == "$source" else _sinks.Sink)(thing, call.arguments[0].type)
    kind = options_of(thing).kind
    if hasattr(thing, "_weir_build") and not isinstance(thing, type):
        function: Function = thing._weir_build(call)
        return function
    if use in ("reduce", "merge"):
        return reducer(thing, call, merges=use == "merge")
    if kind == "aggregate":
        return aggregate_of(thing, call)
    if kind == "process":
        return Process(thing, call)
    if isinstance(thing, type):
        raise Error(f"'{symbol}' is a class; mark it with @weir.aggregate or @weir.process, or wrap it with PyFlink's udf()")
    if not callable(thing):
        raise Error(f"'{symbol}' is not a function, but of the type {type(thing).__name__}")
    return _plain(thing, call, use, sql.parse(written) if written else call.declared_result, [bytes.fromhex(one).decode() for one in fields.split(",") if one])


def result_of(code: Callable[..., Any], returns: Any = None) -> tuple[Any, bool]:
    """The annotation of a function's result or of its rows, and whether it gives rows."""
    annotated = signature_of(code).return_annotation
    hint = next((one for one in (returns, options_of(code).returns) if one is not None), annotated)
    unwrapped = inspect.unwrap(code)
    yields = inspect.isgeneratorfunction(unwrapped) or inspect.isasyncgenfunction(unwrapped)
    if hint is Any:
        name = getattr(code, "__name__", "the function")
        if name == "<lambda>":
            raise Error("the type of a lambda's result is not known; name it, as in returns=float")
        raise Error(f"the result of {name} has no type; annotate it, as in `-> {'Iterator[str]' if yields else 'float'}`")
    element = None if isinstance(hint, (str, Type)) else element_of(hint)
    return hint if element is None else element, yields or element is not None or element_of(annotated) is not None


def _plain(thing: Callable[..., Any], call: Call, use: str, declared_result: Type | None, fields: Sequence[str] = ()) -> Function:
    options = options_of(thing)
    if fields and [argument.column for argument in call.arguments] != [NAME]:
        parameters, code = bind_row(thing, call, fields)
    else:
        parameters = bind(signature_of(thing), call, [of for _, of in call.declared] if call.declared else None)
        code = positional(thing, [argument.name for argument in call.arguments])
    is_async = inspect.iscoroutinefunction(thing) or inspect.isasyncgenfunction(thing)
    if use == "filter":
        result, is_table = Type(sql.BOOLEAN), False
        code = code if is_async or options.arrays else _truth_of(code)
    else:
        hint, is_table = result_of(thing, declared_result)
        is_table = is_table or use == "flat_map"
        result = row_type(hint) if is_table else type_of(hint)
    if options.arrays:
        if is_table or is_async:
            raise Error(f"only a plain scalar function can take {options.arrays} arrays; this one yields rows or is asynchronous")
        from ._arrays import Vectorized

        return Vectorized(code, options, [Parameter(one.name, one.type) for one in parameters], result, place_of(thing))
    if is_async:
        from ._async import Asynchronous

        return Asynchronous(code, options, parameters, result, place_of(thing), is_table)
    return (Table if is_table else Scalar)(code, options, parameters, result, place_of(thing))


def _truth_of(code: Callable[..., Any]) -> Callable[..., bool]:
    return lambda *values: bool(code(*values))
