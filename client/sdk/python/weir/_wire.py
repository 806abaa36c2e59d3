"""Frames, numbers and lists as docs/internals/host-protocol.md lays them out."""

from __future__ import annotations

import socket
import struct
import threading
from collections.abc import Iterable, Sequence
from typing import Callable, TypeVar

T = TypeVar("T")

VERSION = 2
VERSION_WITH_TRAITS = 2
NONE = 0xFFFFFFFF  # stands for no row, and for no state
ROWS_MAX = 4096
FRAME_BYTES_MAX = 64 << 20

HELLO, DESCRIBE, OPEN, CLOSE, CALL, ADD, MERGE, RESULT, PROCESS, TIMERS, SUBMIT, GO_ON, ENTRIES = range(1, 14)
COMMAND = 15
DONE, FAILED, MORE, READ, COMPLETED = range(64, 69)

u8 = struct.Struct("<B").pack
u32 = struct.Struct("<I").pack
u64 = struct.Struct("<Q").pack
i64 = struct.Struct("<q").pack


class Error(Exception):
    """A mistake in the use of Weir. The message says what to change."""


def blob(data: bytes) -> bytes:
    return u32(len(data)) + data


def text(value: str) -> bytes:
    return blob(value.encode(errors="backslashreplace"))


def listed(parts: Iterable[bytes]) -> bytes:
    whole = list(parts)
    return u32(len(whole)) + b"".join(whole)


def numbers(code: str, values: Sequence[int]) -> bytes:
    return struct.pack(f"<I{len(values)}{code}", len(values), *values)


class Reader:
    def __init__(self, data: bytes) -> None:
        self._data = data
        self._at = 0

    def take(self, count: int) -> bytes:
        start = self._at
        self._at += count
        if self._at > len(self._data):
            raise Error("a frame from the engine is cut off")
        return self._data[start : self._at]

    def peek(self, offset: int) -> int:
        return self._data[self._at + offset]

    def u8(self) -> int:
        return self.take(1)[0]

    def u32(self) -> int:
        return int.from_bytes(self.take(4), "little")

    def i64(self) -> int:
        return int.from_bytes(self.take(8), "little", signed=True)

    def blob(self) -> bytes:
        return self.take(self.u32())

    def text(self) -> str:
        return self.blob().decode()

    def item(self) -> bytes | None:
        is_null = self.u8()
        data = self.blob()
        return None if is_null else data

    def array(self, code: str, count: int) -> Sequence[int]:
        return struct.unpack(f"<{count}{code}", self.take(count * struct.calcsize("<" + code)))

    def numbers(self, code: str) -> Sequence[int]:
        return self.array(code, self.u32())

    def listed(self, read: Callable[[], T]) -> list[T]:
        return [read() for _ in range(self.u32())]


class Closed(BaseException):
    """The engine has closed the socket. Users' handlers of Exception do not catch this."""


class Channel:
    """The socket to the engine. Any thread may send."""

    def __init__(self, connection: socket.socket) -> None:
        self._socket = connection
        self._input = connection.makefile("rb", 1 << 16)
        self._sending = threading.Lock()

    def receive(self) -> tuple[int, Reader]:
        length, kind = struct.unpack("<II", self._read(8))
        return kind, Reader(self._read(length))

    def send(self, kind: int, payload: bytes) -> None:
        if len(payload) > FRAME_BYTES_MAX:
            raise Error(f"an answer has {len(payload)} bytes, and at most {FRAME_BYTES_MAX} fit; make results and state smaller")
        with self._sending:
            try:
                self._socket.sendall(u32(len(payload)) + u32(kind) + payload)
            except ConnectionError:
                raise Closed from None

    def ask(self, kind: int, payload: bytes, expected: int) -> Reader:
        self.send(kind, payload)
        found, answer = self.receive()
        if found != expected:
            raise Closed
        return answer

    def _read(self, count: int) -> bytes:
        try:
            data = self._input.read(count)
        except ConnectionError:
            raise Closed from None
        if len(data) < count:
            raise Closed
        return data
