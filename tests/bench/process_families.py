"""The CPU and memory of servers, together with the processes that they start."""

import contextlib
import ctypes
import os
import pathlib
from collections.abc import Iterable
from typing import NamedTuple

import peers_bench

PR_SET_CHILD_SUBREAPER = 36


class Process(NamedTuple):
    parent: int
    reaped_cpu_s: float  # of the children that it has waited for


def list_processes() -> dict[int, Process]:
    processes = {}
    for path in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            fields = (path / "stat").read_bytes().rsplit(b")", 1)[1].split()
            processes[int(path.name)] = Process(int(fields[1]), (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK"))
    return processes


def children(processes: dict[int, Process], parent: int) -> set[int]:
    return {pid for pid, process in processes.items() if process.parent == parent}


def families(processes: dict[int, Process], pids: Iterable[int]) -> set[int]:
    return {member for pid in pids for member in (pid, *families(processes, children(processes, pid)))}


def family_cpu_s(strangers: set[int]) -> float:
    """The CPU of all descendants of this process, but for the families of `strangers`. A process
    that is reaped during the reading would count twice or not at all, so the reading is then repeated."""
    def members() -> dict[int, Process]:
        processes = list_processes()
        return {pid: processes[pid] for pid in families(processes, children(processes, os.getpid()) - strangers)}

    for _ in range(100):
        with contextlib.suppress(OSError):
            family = members()
            seconds: float = peers_bench.cpu_s(*family) + sum(process.reaped_cpu_s for process in family.values())
            if family == members():
                return seconds
    raise AssertionError("the engine keeps starting and ending processes")


def adopt_orphans() -> None:
    """A worker that outlives its parent becomes our child, and its CPU stays readable since we never reap it."""
    if ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) != 0:
        raise AssertionError("this process cannot become a subreaper")


def anonymous_mb(pids: Iterable[int]) -> list[float]:
    """The resident memory of each process's family. Pages of files are left out, since processes share them."""
    def pages(pid: int) -> int:
        with contextlib.suppress(OSError):
            _, resident, shared = map(int, pathlib.Path(f"/proc/{pid}/statm").read_text().split()[:3])
            return resident - shared
        return 0

    processes = list_processes()
    return [sum(map(pages, families(processes, [pid]))) * os.sysconf("SC_PAGE_SIZE") / 2**20 for pid in pids]
