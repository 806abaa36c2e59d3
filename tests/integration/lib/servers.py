"""Real databases and brokers for a test, started by the scripts in tests/servers."""

import contextlib
import functools
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile

from cluster import ROOT, free_port_row, wait_for

SOAK = os.environ.get("WEIR_SOAK") == "1"


def soak_only(test):
    """Marks a test or a class that is slow or a variant of another. Its turn in CI comes less often."""
    test.is_seldom = True
    return test


def large(test):
    """Marks a test or a class that CI never runs, because of its data, width, build or installation. It needs WEIR_SOAK=1."""
    test.is_large = True
    return test


def needs(download):
    """Marks a test or a class that needs one of the optional downloads in fetch.py."""
    def mark(test):
        test.needed_download = download
        return test

    return mark


def quick(test):
    """Marks a test that `make test` runs. There is one for each promise of the README.

    It needs only the three programs: no outside server, browser, older release or failpoints."""
    test.quick = True
    return test


@functools.cache
def psql() -> str:
    """Debian's psql is a Perl script that finds the newest real one, and takes longer than most queries."""
    installed = pathlib.Path("/usr/lib/postgresql").glob("[0-9][0-9]/bin/psql")
    return max(map(str, installed), default="psql")


def output_of(*command, stdin="", environment=None):
    """Runs a server's own client. If that fails, the AssertionError has its message."""
    done = subprocess.run([str(word) for word in command], input=stdin.encode(), env={**os.environ, **(environment or {})},
                          capture_output=True, timeout=900, check=False)
    if done.returncode != 0:
        raise AssertionError(f"{command[0]} ended with {done.returncode}: {done.stderr.decode(errors='replace')[-2000:]}")
    return done.stdout.decode()


def descendants(pid):
    """The process and all below it. PostgreSQL's leave their parent's group."""
    yield pid
    with contextlib.suppress(OSError):
        for children in pathlib.Path(f"/proc/{pid}/task").glob("*/children"):
            for child in children.read_text().split():
                yield from descendants(int(child))


def has_ended(pid):
    try:
        return "State:\tZ" in pathlib.Path(f"/proc/{pid}/status").read_text()
    except OSError:
        return True


class Server:
    """A running server. It keeps its port and its data when it is killed and started again."""

    def __init__(self, name, ports=1, environment=None, flags=()):
        self.script = ROOT / "tests" / "servers" / f"{name}.sh"
        self.environment = {"START_TIMEOUT": "600", **(environment or {})}
        self.port = free_port_row(ports)
        self.address = f"127.0.0.1:{self.port}"
        # Not the lane's own folder: under root a server runs as another user, who cannot enter that.
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix=f"weir-{name}-", dir="/tmp"))
        self.pid = None
        if flags:
            (self.folder / "log").touch()  # by which the script knows the folder as its own
            self.set_flags(*flags)
        self.start()

    def start(self):
        """Returns when the server answers. Does nothing if it runs."""
        if self.pid is None:
            output_of(self.script, "start", self.folder, self.port, environment=self.environment)
            self.pid = int((self.folder / "pid").read_text().split()[0])

    def set_flags(self, *flags: object) -> None:
        """They hold from the next start until the next call. The server's script says what they mean."""
        (self.folder / "flags").write_text("".join(f"{flag}\n" for flag in flags))

    def restart_with(self, *flags: object) -> None:
        self.stop()
        self.set_flags(*flags)
        self.start()

    def send(self, number, pids=None):
        for pid in pids or (descendants(self.pid) if self.pid else ()):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)

    def freeze(self):
        self.send(signal.SIGSTOP)

    def thaw(self):
        self.send(signal.SIGCONT)

    def kill(self):
        if self.pid is None:
            return
        self.freeze()  # so that it starts no further process
        pids = list(descendants(self.pid))
        self.send(signal.SIGKILL, pids)
        wait_for(lambda: all(map(has_ended, pids)), f"{self.script.stem} has ended")
        self.pid = None

    def stop(self):
        """Asks it to leave, so that it saves what it holds."""
        self.thaw()
        output_of(self.script, "stop", self.folder, self.port, environment=self.environment)
        self.pid = None

    def close(self):
        self.stop()
        shutil.rmtree(self.folder, ignore_errors=True)
