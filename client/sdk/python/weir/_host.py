"""The Python host, which a TaskManager starts as `python3 -m weir._host`.

It answers the engine's requests one after the other, as docs/internals/host-protocol.md says.
"""

from __future__ import annotations

import decimal
import gc
import os
import socket
import sys

from . import _wire as wire
from ._build import build
from ._context import Behavior, Subtask
from ._failure import failure, shortened
from ._function import Function, read_call
from ._pace import Pace
from ._wire import Channel, Closed, Error, Reader, text, u32

_SOCKET_FD = 3
_DECIMAL_DIGITS = 76  # holds the product of two DECIMALs; Python's own 28 would round even a sum


class Host:
    def __init__(self, channel: Channel) -> None:
        self._channel = channel
        self._pace = Pace(channel)
        self._functions: dict[int, Function] = {}
        self._handles = 0
        self._version = 1
        self._current: Function | None = None

    def serve(self) -> None:
        while True:
            kind, reader = self._channel.receive()
            self._current = None
            try:
                answer = self._answer(kind, reader)
                if answer is not None:
                    self._channel.send(wire.DONE, answer)
            except Closed:
                raise
            except BaseException as error:  # noqa: BLE001
                self._fail(error)

    def _fail(self, error: BaseException) -> None:
        self._pace.stop()
        row = error.row if isinstance(error, Error) and hasattr(error, "row") else None
        place = ""
        if self._current is not None:
            row, place = self._current.row if row is None else row, self._current.place
        self._channel.send(wire.FAILED, failure(error, wire.NONE if row is None else row, place))

    def _answer(self, kind: int, reader: Reader) -> bytes | None:
        if kind == wire.HELLO:
            lowest, highest = reader.u32(), reader.u32()
            self._version = min(highest, wire.VERSION)
            if self._version < lowest:
                raise Error(f"this host speaks version {wire.VERSION} of the protocol, and the engine {lowest} to {highest}")
            return u32(self._version) + text("Python {}.{}.{}".format(*sys.version_info))
        if kind == wire.DESCRIBE:
            function = build(read_call(reader))
            return function.description(shortened(function.place), self._version >= wire.VERSION_WITH_TRAITS)
        if kind == wire.OPEN:
            return self._open(reader)
        handle = self._handles if kind == wire.COMMAND else reader.u32()  # a source or sink has its host to itself
        self._current = self._functions[handle]
        if kind == wire.CLOSE:
            self._functions.pop(handle).on_close()
            return b""
        self._pace.start()
        return self._current.answer(kind, reader, self._pace)

    def _open(self, reader: Reader) -> bytes:
        call = read_call(reader)
        subtask = reader.text(), reader.u32(), reader.u32()
        reader.text()  # the time zone; instants reach Python in UTC
        parameters = dict(reader.listed(lambda: (reader.text(), reader.text())))
        Behavior.configure(parameters)
        function = self._current = build(call)
        Subtask.job, Subtask.index, Subtask.parallelism = subtask
        Subtask.parameters = parameters
        function.on_open()
        self._handles += 1
        self._functions[self._handles] = function
        return u32(self._handles) + function.description(shortened(function.place))


def main() -> None:
    Subtask.hosted = True
    decimal.DefaultContext.prec = decimal.getcontext().prec = _DECIMAL_DIGITS
    os.set_inheritable(_SOCKET_FD, False)
    # A batch makes thousands of objects that live until its end. The default threshold would scan them often.
    gc.set_threshold(20_000)
    try:
        Host(Channel(socket.socket(fileno=_SOCKET_FD))).serve()
    except Closed:
        sys.stdout.flush()
        os._exit(0)  # threads that the user's code has started must not keep the host alive


if __name__ == "__main__":
    main()
