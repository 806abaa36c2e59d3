"""Sinks, which take batches, flush at checkpoints, and may commit in two phases.

A transaction is named weir-SINK-ATTEMPT-SUBTASK-NUMBER. After a restart, the subtask whose number is
SUBTASK modulo the parallelism first commits the restored transactions. It can then abort all others of
that SUBTASK from earlier attempts, since no checkpoint will ever commit them.
"""

from __future__ import annotations

import decimal
import hashlib
import inspect
import pickle
import re
from typing import Any, get_args

from . import _types as sql
from ._connector import COMMIT, FINISH, PREPARE, START, WRITE, Code, Connector
from ._function import RECOVERS, RETRACTS, SINK
from ._hints import is_plain_dict, names_no_type, type_of
from ._pace import Pace
from ._stored_pickle import dumps
from ._types import Adapter, Type
from ._values import Columns, RowCodec
from ._wire import Error, Reader

_KINDS = ("+I", "-U", "+U", "-D")


def _uncast(fitted: Type, given: Type) -> Type:
    """The given SQL type with the classes of the fitted one, since the engine does not cast a sink's columns."""
    adapter = fitted.adapter
    if fitted.id != given.id and fitted.id in (sql.FLOAT, sql.DOUBLE, sql.DECIMAL):
        cast = decimal.Decimal if fitted.id == sql.DECIMAL else float
        adapter = Adapter(cast, cast, ())
    return given._replace(python=fitted.python, adapter=adapter, parts=tuple(map(_uncast, fitted.parts, given.parts)))


def _row_type(hint: Any, columns: Type) -> tuple[Type, bool]:
    """The type of the rows in a list with this annotation, and whether a row is just the value of its one column."""
    element = get_args(hint)[0] if get_args(hint) else Any
    if is_plain_dict(element):
        return sql.with_dicts(columns), False
    if element is tuple or get_args(element) == (Any, ...):
        return columns._replace(python=tuple), False
    if names_no_type(element):
        return columns, False
    wanted = type_of(element)
    fitted = sql.fit(wanted if wanted.id == sql.ROW else sql.row_of([("f0", wanted)]), columns)
    if fitted is None:
        raise Error(f"the sink takes rows of {wanted}, but gets {columns}; select other columns, or change the annotation")
    return _uncast(fitted, columns), wanted.id != sql.ROW


class Sink(Connector):
    kind = SINK

    def __init__(self, thing: Any, columns: Type) -> None:
        super().__init__(Code(thing, "write"), columns)
        name, parameters = self.code.name, self.code.signature.parameters
        self._takes_kinds = "kinds" in parameters
        try:
            self.code.signature.bind([], **({"kinds": []} if self._takes_kinds else {}))
        except TypeError:
            raise Error(f"the sink {name} must take a list of rows, and may take 'kinds'") from None
        if inspect.isgeneratorfunction(self.code.main) or inspect.isasyncgenfunction(self.code.main):
            raise Error(f"the sink {name} cannot yield")
        for method, needed in [("prepare", "commit"), ("commit", "prepare"), ("recover", "abort"), ("abort", "recover"), ("abort", "commit")]:
            if hasattr(thing, method) and not hasattr(thing, needed):
                raise Error(f"the sink {name} has a method {method}(), so it needs {needed}() too")
        self.flags |= (RECOVERS if hasattr(thing, "commit") else 0) | (RETRACTS if self._takes_kinds else 0)
        of, self._is_bare = _row_type(next(iter(parameters.values())).annotation, columns)
        self._columns, self._row = Columns("the column", of.fields), RowCodec(of)
        self._instance: Any = None
        self._loop: Any = None
        self._prefix, self._transactions, self._has_rows = "", 0, False
        self.on_open, self.on_close = self._open, self._close

    def _close(self) -> None:
        try:
            self._call("close")
        finally:
            self._instance = None

    def _open(self) -> None:
        self._instance, self._main = self.code.create()

    def _awaited(self, result: Any) -> Any:
        if not inspect.isawaitable(result):
            return result
        import asyncio

        self._loop = self._loop or asyncio.new_event_loop()
        return self._loop.run_until_complete(result)

    def _call(self, method: str, *arguments: Any) -> Any:
        return self._awaited(getattr(self._instance, method)(*arguments)) if hasattr(self._instance, method) else None

    def _start(self, reader: Reader) -> None:
        sink = hashlib.sha256(f"{reader.text()}/{reader.text()}".encode()).hexdigest()[:20]
        attempt, subtask, parallelism = reader.i64(), reader.u32(), reader.u32()
        self._prefix = f"weir-{sink}-{attempt}-{subtask}-"
        for transaction in list(self._call("recover") or ()):
            own = re.fullmatch(rf"weir-{sink}-(\d+)-(\d+)-\d+", transaction)
            if own and int(own[1]) < attempt and int(own[2]) % parallelism == subtask:
                self._call("abort", transaction)

    def _write(self, reader: Reader) -> int:
        kinds, batch = reader.numbers("B"), self._columns.read(reader)
        rows = batch.columns[0] if self._is_bare else list(map(self._row.make, batch.tuples()))
        named = {"kinds": [_KINDS[kind] for kind in kinds] or ["+I"] * batch.rows} if self._takes_kinds else {}
        self._has_rows = True
        self._awaited(self._main(rows, **named))
        return batch.rows

    def _prepare(self) -> bytes:
        self._call("flush")
        if not self._has_rows or not self.flags & RECOVERS:
            return b""
        self._has_rows = False
        self._transactions += 1
        transaction = f"{self._prefix}{self._transactions}"
        prepared = self._call("prepare", transaction)
        return dumps((transaction, prepared if self._commit_takes_result() else None))

    def _commit_takes_result(self) -> bool:
        return len(inspect.signature(self._instance.commit).parameters) > 1

    def answer(self, kind: int, reader: Reader, pace: Pace) -> bytes:
        command, done, reply = reader.u8(), 0, b""
        if command == START:
            self._start(reader)
        elif command == WRITE:
            done = self._write(reader)
        elif command == PREPARE:
            reply = self._prepare()
        elif command == COMMIT:
            self._call("commit", *pickle.loads(reader.blob())[: 1 + self._commit_takes_result()])
        elif command == FINISH:
            self._close()
        return pace.progress(done) + self.no_rows + reply
