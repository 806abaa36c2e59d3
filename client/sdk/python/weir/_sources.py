"""Sources. Each partition's generator runs on a thread of its own, and fills a bounded queue.

The host's main thread answers the engine from those queues, so no command waits for the user's code.
"""

from __future__ import annotations

import collections
import datetime
import pickle
import threading
from collections.abc import Iterator, Sequence
from typing import Any, Callable, get_args, get_origin

from . import _types as sql
from ._calls import each_row
from ._connector import ASSIGN, LIST, Code, Connector
from ._function import RECOVERS, SOURCE
from ._hints import element_of, is_plain_dict, names_no_type
from ._output import Rows, row_type
from ._pace import Pace
from ._stored_pickle import dumps
from ._types import Type
from ._values import Columns, Frozen
from ._wire import COMPLETED, DONE, ROWS_MAX, Channel, Closed, Error, Reader, blob, listed, text, u8, u32

_PARTITIONS_MAX = 100_000
_THREADS_MAX = 1000
_RUNS_MAX = 256
_POSITION_BYTES_MAX = 16 << 10
_QUEUED_ROWS, _QUEUED_BYTES = 2 * ROWS_MAX, 4 << 20  # shared by the partitions of a subtask
_BATCH_BYTES = 1 << 20
_IMMUTABLE = {int, float, str, bytes, datetime.datetime, type(None)}


def annotated_columns(code: Code) -> Type | None:
    """The columns that a source's annotation names, if it does."""
    hint = element_of(code.signature.return_annotation) or Any
    if "position" in code.signature.parameters and hint is not Any:
        if get_origin(hint) is not tuple or len(get_args(hint)) != 2:
            raise Error(f"{code.name} takes a position, so it must yield pairs; annotate it as in `-> Iterator[tuple[Order, int]]`")
        hint = get_args(hint)[0]
    return None if names_no_type(hint) or is_plain_dict(hint) else row_type(hint)


def _frozen(position: Any) -> Frozen:
    encoded = position if type(position) is Frozen else Frozen(dumps(position))
    if len(encoded) > _POSITION_BYTES_MAX:
        raise Error(f"a position has {len(encoded)} bytes, and the limit is {_POSITION_BYTES_MAX}; use an offset or a cursor")
    return encoded


def _synchronous(rows: Any) -> Iterator[Any]:
    import asyncio

    loop, iterator = asyncio.new_event_loop(), rows.__aiter__()
    try:
        while True:
            yield loop.run_until_complete(iterator.__anext__())
    except StopAsyncIteration:
        return
    finally:
        loop.close()


class _Partition:
    def __init__(self, number: int, name: str, start: bytes) -> None:
        self.number, self.name, self.start = number, name, start
        self.queue: collections.deque[tuple[Sequence[Any], Any, int]] = collections.deque()  # fields, position, bytes so far
        self.taken_bytes = 0
        self.has_room = threading.Event()
        self.has_ended = False


class Source(Connector):
    kind = SOURCE

    def __init__(self, thing: Any, columns: Type) -> None:
        super().__init__(Code(thing, "read"), columns)
        parameters = self.code.signature.parameters
        for name, one in parameters.items():
            if name not in ("partition", "position") and one.default is one.empty:
                raise Error(f"a source can have the parameters 'partition' and 'position', but {self.code.name} needs '{name}'")
        if ("partition" in parameters) != hasattr(thing, "partitions"):
            raise Error(f"{self.code.name} needs both a method partitions() and a parameter 'partition' of read(), or neither")
        self._has_position = "position" in parameters
        self.flags |= RECOVERS if self._has_position else 0
        annotated = annotated_columns(self.code)
        self._type = annotated if annotated is not None and str(annotated) == str(columns) else columns
        self._columns = Columns("the column", self._type.fields)
        self._read: Callable[..., Any]
        self._channel: Channel | None = None
        self._names: list[str] | None = None
        self._partitions: collections.deque[_Partition] = collections.deque()
        self._failure: BaseException | None = None
        self._answering = threading.Lock()  # keeps a wake-up from overtaking the empty answer that it follows
        self._owes_wake_up = False

    def _spawn(self, work: Callable[..., None], *arguments: Any) -> None:
        def run() -> None:
            try:
                work(*arguments)
            except BaseException as error:  # noqa: BLE001
                self._failure = self._failure or error
            self._wake()

        threading.Thread(target=run, name="weir-source", daemon=True).start()

    def _wake(self) -> None:
        with self._answering:
            if self._owes_wake_up and self._channel is not None:
                self._owes_wake_up = False
                try:
                    self._channel.send(COMPLETED, b"")
                except Closed:
                    pass  # the main thread sees the end of the socket too

    def _list(self) -> None:
        instance, self._read = self.code.create()
        found = instance.partitions() if hasattr(instance, "partitions") else ["0"]
        names = list(found)
        if isinstance(found, str) or not all(isinstance(name, str) and name for name in names) or len(set(names)) < len(names):
            raise Error("partitions() must return a list of distinct names, each a str that is not empty")
        if len(names) > _PARTITIONS_MAX:
            raise Error(f"partitions() has returned {len(names)} names, and the limit is {_PARTITIONS_MAX}")
        self._names = names

    def _open(self, partition: _Partition) -> Any:
        parameters = self.code.signature.parameters
        arguments: dict[str, Any] = {"partition": partition.name} if "partition" in parameters else {}
        if self._has_position and (partition.start or parameters["position"].default is self.code.signature.empty):
            arguments["position"] = pickle.loads(partition.start) if partition.start else None
        rows = self._read(**arguments)
        if rows is None:
            raise Error(f"{self.code.name} must yield its rows, but it returned None")
        return _synchronous(rows) if hasattr(rows, "__aiter__") else each_row(rows)

    def _fill(self, partition: _Partition, rows_max: int, bytes_max: int) -> None:
        rows, queue, names, position = Rows(self._type), partition.queue, self._type.names, None
        takes_dicts = names != ("f0",) or self._type.parts[0].id < sql.MAP
        for row in self._open(partition):
            if self._has_position:
                if type(row) is not tuple or len(row) != 2:
                    raise Error(f"{self.code.name} takes a position, so it must yield pairs of a row and the position after it")
                row, position = row
                position = position if type(position) in _IMMUTABLE else _frozen(position)
            fields = rows.frozen(tuple(map(row.get, names)) if takes_dicts and isinstance(row, dict) else rows.fields(row))
            if isinstance(position, (str, bytes)):
                rows.size += len(position)
            queue.append((fields, position, rows.size))
            if self._owes_wake_up:
                self._wake()
            while len(queue) >= rows_max or rows.size - partition.taken_bytes >= bytes_max:
                partition.has_room.wait()
                partition.has_room.clear()
        partition.has_ended = True

    def _assign(self, reader: Reader) -> None:
        self._partitions.extend(reader.listed(lambda: _Partition(reader.u32(), reader.text(), reader.blob())))
        count = len(self._partitions)
        if count > _THREADS_MAX:
            raise Error(f"one subtask would read {count} partitions, and the limit is {_THREADS_MAX}; combine some, or raise the parallelism")
        for partition in self._partitions:
            self._spawn(self._fill, partition, _QUEUED_ROWS // count, _QUEUED_BYTES // count)

    def _poll(self, rows_max: int) -> bytes | None:
        """Takes an equal share from the partitions that have rows, beginning with those that have waited longest."""
        ready = [one for one in self._partitions if one.has_ended or one.queue][: min(rows_max, _RUNS_MAX)]
        rows: list[Sequence[Any]] = []
        runs: list[bytes] = []
        size = 0
        for one in ready:
            has_ended = one.has_ended  # read first, since the thread may add its last rows meanwhile
            taken = [one.queue.popleft() for _ in range(min(len(one.queue), rows_max // len(ready)))]
            has_ended = has_ended and not one.queue
            runs.append(u32(one.number) + u32(len(taken)) + u8(has_ended) + blob(_frozen(taken[-1][1]) if taken and self._has_position else b""))
            self._partitions.remove(one)
            if not has_ended:
                self._partitions.append(one)
            if taken:
                rows += [entry[0] for entry in taken]
                size += taken[-1][2] - one.taken_bytes
                one.taken_bytes = taken[-1][2]
                one.has_room.set()
            if size >= _BATCH_BYTES:
                break
        output = u32(len(rows)) + self._columns.write(len(rows), zip(*rows)) if rows else self.no_rows
        return output + listed(runs) if runs else None

    def answer(self, kind: int, reader: Reader, pace: Pace) -> bytes | None:
        command = reader.u8()
        if command == ASSIGN:
            self._assign(reader)
            return pace.progress(0) + self.no_rows
        if self._channel is None:
            self._channel = pace.channel
            self._spawn(self._list)
        with self._answering:
            self._owes_wake_up = True  # before the queues are read, so that a row is either taken or announced
            reply: bytes | None = b""
            try:
                if self._failure is not None:
                    raise self._failure
                if command == LIST:
                    reply = None if self._names is None else self.no_rows + listed(map(text, self._names))
                else:
                    reply = self._poll(reader.u32())
            finally:
                self._owes_wake_up = reply is None
            pace.channel.send(DONE, pace.progress(0) + (reply or self.no_rows))
        return None
