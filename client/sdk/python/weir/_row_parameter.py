"""Functions whose only parameter is `row`, as in `lambda row: row.v > 4`.

The builder does not know a stream's columns, so it passes those that the function's code names.
"""

from __future__ import annotations

import dis
import functools
import inspect
import types
from collections.abc import Iterator, Sequence
from typing import Any, Callable

from . import _types as sql
from ._declare import options_of
from ._function import Call, Parameter, parameter_for, signature_of
from ._hints import is_record, record_names
from ._row import Row
from ._values import RowCodec
from ._wire import Error

NAME = "row"


class RowColumns(tuple[str, ...]):
    """Columns that a function gets as one ROW."""

    __slots__ = ()


class InferredColumns(RowColumns):
    """The step has not listed them, so a column that is called `row` takes their place."""

    __slots__ = ()


def _uses(code: types.CodeType) -> Iterator[str | None]:
    """The field of each use of the row, or None for a use of the whole row."""
    steps = [step for step in dis.get_instructions(code) if step.opname != "EXTENDED_ARG"]
    for step, second, third in zip(steps, steps[1:], [*steps[2:], steps[-1]]):
        # From 3.13 on, one instruction can name two variables, and LOAD_FAST also loads the cells of closures.
        names = step.argval if isinstance(step.argval, tuple) else (step.argval,)
        is_load = step.opname == "LOAD_DEREF" or ("LOAD_FAST" in step.opname and NAME not in (*code.co_cellvars, *code.co_freevars))
        if not is_load or NAME not in names:
            continue
        is_attribute = second.opname == "LOAD_ATTR" and "self" not in second.argrepr.replace(second.argval, "", 1)  # and no method
        is_item = second.opname == "LOAD_CONST" and isinstance(second.argval, str) and (third.opname == "BINARY_SUBSCR" or third.argrepr == "[]")
        yield second.argval if (is_attribute or is_item) and NAME not in names[:-1] else None
    for inner in code.co_consts:
        if isinstance(inner, types.CodeType) and NAME in inner.co_freevars:
            yield from _uses(inner)


def row_columns(function: Any, listed: Sequence[str]) -> RowColumns | None:
    """None if the parameter stands for one column, as it always did before 0.14.0."""
    hint = signature_of(function).parameters[NAME].annotation
    if listed:
        return RowColumns(listed) if len(listed) > 1 else None
    if is_record(hint):
        return InferredColumns(record_names(hint))
    code = getattr(inspect.unwrap(function.func if isinstance(function, functools.partial) else function), "__code__", None)
    if code is None or hint not in (Any, Row):
        return None
    fields = list(dict.fromkeys(_uses(code)))
    return InferredColumns(filter(None, fields)) if fields and None not in fields else None


def bind_row(function: Callable[..., Any], call: Call, fields: Sequence[str]) -> tuple[list[Parameter], Callable[..., Any]]:
    """In a host: a parameter for each field, and a function that takes them by position."""
    if options_of(function).arrays:
        raise Error("a function that takes arrays needs a parameter for each column, and not `row`")
    given = sql.row_of([(name, argument.type._replace(not_null=False)) for name, argument in zip(fields, call.arguments)])
    row = parameter_for(NAME, signature_of(function).parameters[NAME].annotation, given).type
    make = RowCodec(row).make
    return [Parameter(name, part) for name, part in row.fields], lambda *values: function(make(values))
