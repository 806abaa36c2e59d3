"""The tables that Job.source() and Stream.sink() define."""

from __future__ import annotations

import datetime
from typing import TYPE_CHECKING, Any

from ._connector import Code
from ._sources import annotated_columns
from ._stream import Stream, literal
from ._types import quoted
from ._wire import Error

if TYPE_CHECKING:
    from ._job import Job


def _options(function: str) -> str:
    return f"WITH ('connector' = 'python', 'function' = {literal(function)})"


def source_stream(job: Job, source: Any, columns: str, time: str, delay: datetime.timedelta, name: str) -> Stream:
    code = Code(source, "read")
    if not columns:
        annotated = annotated_columns(code)
        if annotated is None:
            raise Error(f'the columns of {code.name} are not known; annotate it, as in `-> Iterator[Order]`, or pass columns="id BIGINT, ..."')
        columns = ", ".join(f"{quoted(column)} {of}" for column, of in annotated.fields)
    if not isinstance(delay, datetime.timedelta) or (delay and not time):
        raise Error("delay= takes a timedelta, and needs time= with the column of event time")
    if time:
        columns += f", WATERMARK FOR {quoted(time)} AS {quoted(time)}" + (f" - {literal(delay)}" if delay else "")
    function = job._declare(source, name=name, step_name="source")
    job.sql(f"CREATE TEMPORARY TABLE {quoted(function)} ({columns}) {_options(function)};")
    return job.table(quoted(function))


def write_to_sink(stream: Stream, sink: Any, name: str) -> None:
    stream._check("sink()")
    Code(sink, "write")
    job, rows = stream._job, stream.select("*")
    function = job._declare(sink, name=name, step_name=f"{stream._origin}_sink")
    job.sql(f"CREATE TEMPORARY TABLE {quoted(function)} {_options(function)} LIKE {rows};")
    rows.into(quoted(function))
