"""Runs the embedded engine, weir-local, as a child process. client/local/local_contract.h has the contract.

The engine ends when its lifeline, a socket to this process, closes. That also happens after kill -9.
"""

from __future__ import annotations

import codecs
import contextlib
import fcntl
import os
import select
import shutil
import signal
import socket
import sys
import tempfile
import threading
import weakref
from collections.abc import Mapping
from pathlib import Path

from ._wire import Error

VERSION = "0.16.2"

_START_S = 120
_STOP_S = 20
_SPARE_FD_MIN = 16
_OUTPUT_BYTES = 1 << 20  # at least the capacity of a pipe

# Functions run as the user who has written them, so they get that user's files and environment.
_SETTINGS = {"functions.confinement": "none", "functions.environment": "*", "functions.memory.size": "4 gb"}


def _find_program() -> str:
    """Looks in the wheel, the archive or installation, the checkout, and then in PATH."""
    root = Path(__file__).resolve().parent.parent
    folders = [root / "weir_engine/bin", *([root / "../bin", root / "../../../build"] if root.name == "python" else [])]
    found = shutil.which("weir-local", path=os.pathsep.join([*map(str, folders), *os.get_exec_path()]))
    if found is None:
        raise Error("this installation of weir has no engine; install the wheel that `make wheel` builds, put weir-local in PATH, "
                    "or use a cluster with weir.connect(url)")
    return found


def _make_folder() -> tuple[str, int]:
    """Creates and locks a run folder. The `weir` command deletes those that are not locked (client/local/run_folder.h)."""
    draft = tempfile.mkdtemp(prefix=".weir-new-run.")
    descriptor = os.open(draft, os.O_RDONLY | os.O_DIRECTORY)
    fcntl.flock(descriptor, fcntl.LOCK_EX)
    folder = os.path.join(os.path.dirname(draft), ".weir-local-run." + draft[-6:])
    os.rename(draft, folder)
    return folder, descriptor


class _Output:
    """Forwards one of the engine's streams to sys.stdout or sys.stderr, where notebooks and pytest see it."""

    def __init__(self, name: str) -> None:
        self._name = name
        self._reader, self.writer = os.pipe()
        os.set_blocking(self._reader, False)
        self._decoder = codecs.getincrementaldecoder("utf-8")("replace")
        self._lock = threading.Lock()
        self._is_open = True
        threading.Thread(target=self._run, name=f"weir-{name}", daemon=True).start()

    def _run(self) -> None:
        poll = select.poll()
        poll.register(self._reader, select.POLLIN)
        while self._is_open:
            poll.poll()
            self.forward()
        os.close(self._reader)

    def forward(self) -> None:
        with self._lock, contextlib.suppress(OSError, ValueError):  # the pipe is empty, or the stream is closed
            data = os.read(self._reader, _OUTPUT_BYTES) if self._is_open else b""
            self._is_open = bool(data)
            if data:
                print(self._decoder.decode(data), end="", file=getattr(sys, self._name), flush=True)


def _spawn(command: list[str], descriptors: list[int]) -> int:
    """The descriptors become the child's from 1 on. They are copied first, since the numbers may overlap."""
    copies = [fcntl.fcntl(one, fcntl.F_DUPFD_CLOEXEC, _SPARE_FD_MIN) for one in descriptors]
    moves = [(os.POSIX_SPAWN_DUP2, copy, number) for number, copy in enumerate(copies, 1)]
    environment = {**os.environ, "WEIR_SYS_PATH": os.pathsep.join(map(os.path.abspath, sys.path))}
    try:
        return os.posix_spawn(command[0], command, environment, file_actions=[(os.POSIX_SPAWN_OPEN, 0, os.devnull, os.O_RDONLY, 0), *moves])
    finally:
        for copy in copies:
            os.close(copy)


def _stop(pid: int, lifeline: socket.socket) -> None:
    try:
        lifeline.shutdown(socket.SHUT_WR)
        lifeline.settimeout(_STOP_S)
        while lifeline.recv(4096):
            pass
    except OSError:
        os.kill(pid, signal.SIGKILL)
    with contextlib.suppress(ChildProcessError):
        os.waitpid(pid, 0)


class Engine:
    """It is stopped by close(), by the garbage collector, or when Python exits."""

    def __init__(self, settings: Mapping[str, str]) -> None:
        program = _find_program()
        self.folder, descriptor = _make_folder()
        self.socket_path = f"/proc/self/fd/{descriptor}/port-1"
        cleanup = contextlib.ExitStack()
        self.close = weakref.finalize(self, cleanup.close)
        cleanup.callback(os.close, descriptor)
        cleanup.callback(shutil.rmtree, self.folder, ignore_errors=True)
        self._lifeline, theirs = socket.socketpair()
        cleanup.enter_context(self._lifeline)
        _engines.add(self)
        self._outputs = [_Output("stdout"), _Output("stderr")]
        pairs = [f"{name}={value}" for name, value in {**_SETTINGS, "python.executable": sys.executable, **settings}.items()]
        try:
            pid = _spawn([program, VERSION, self.folder, os.getcwd(), "", "new", *pairs],
                         [*(output.writer for output in self._outputs), theirs.fileno(), descriptor, descriptor])
        finally:
            theirs.close()
            for output in self._outputs:
                os.close(output.writer)
                cleanup.callback(output.forward)
        cleanup.callback(_stop, pid, self._lifeline)
        self._await_start()

    def _await_start(self) -> None:
        answer = b""
        try:
            self._lifeline.settimeout(_START_S)
            with contextlib.suppress(OSError):
                answer = self._lifeline.recv(4096)
        finally:
            if answer != b"\0":
                self.close()
        if answer != b"\0":
            raise Error(f"the embedded engine did not start: {answer.decode(errors='replace') or 'see its output on standard error'}")

    def is_running(self) -> bool:
        if not self.close.alive:
            return False
        poll = select.poll()
        poll.register(self._lifeline, select.POLLIN)
        return not poll.poll(0)

    def forward_output(self) -> None:
        """Returns when all that the engine has printed so far is forwarded."""
        for output in self._outputs:
            output.forward()


_engines: weakref.WeakSet[Engine] = weakref.WeakSet()


def _disown_engines() -> None:
    """A forked child must neither stop its parent's engines nor keep them alive."""
    for engine in _engines:
        engine.close.detach()
        engine._lifeline.close()


os.register_at_fork(after_in_child=_disown_engines)
