"""A job from a source with positions into a sink with two phases. Its arguments are a folder and the number of partitions.

Each partition counts up to the number in the file `limit`, and ends there once the file `end` exists.
tests/data/formats has a savepoint of this job.
"""

import json
import os
import pathlib
import sys
import time
from collections.abc import Iterator
from typing import Literal, NamedTuple

import weir


class Number(NamedTuple):
    shard: str
    n: int


def folder() -> pathlib.Path:
    return pathlib.Path(weir.parameter("folder"))


def pause_at(point: str) -> None:
    """Waits to be killed if the test has asked for it."""
    try:
        os.rename(folder() / f"pause-{point}", folder() / "paused")
    except FileNotFoundError:
        return
    time.sleep(3600)


class Numbers:
    def partitions(self) -> list[str]:
        return ["short", *(f"shard-{number}" for number in range(weir.parameter("partitions", 0)))]

    def read(self, partition: str, position: int = 0) -> Iterator[tuple[Number, int]]:
        while partition != "short":
            ends, limit = (folder() / "end").exists(), int((folder() / "limit").read_text())
            yield from ((Number(partition, n), n + 1) for n in range(position, limit))
            if ends:
                return
            position = limit
            time.sleep(0.02)
        if position == 0:
            yield Number(partition, 0), 1


@weir.process
class InOrder:
    """Counts the rows itself, so its state must agree with the source's positions."""

    count: int = 0
    phase: Literal["new", "running"] = "new"

    def on_row(self, n: int) -> int:
        assert (n, n == 0) == (self.count, self.phase == "new")
        self.count, self.phase = n + 1, "running"
        return n


class Files:
    def __init__(self) -> None:
        self.lines: list[str] = []

    def write(self, rows: list[Number]) -> None:
        self.lines += [json.dumps(row._asdict()) + "\n" for row in rows]
        pause_at("write")

    def prepare(self, transaction: str) -> int:
        size = (folder() / "prepared" / transaction).write_text("".join(self.lines))
        self.lines = []
        pause_at("prepared")
        return size

    def commit(self, transaction: str, size: int) -> None:
        pause_at("commit")
        path = folder() / "out" / f"part-{transaction}"
        if not path.exists():
            os.rename(folder() / "prepared" / transaction, path)
        assert path.stat().st_size == size
        pause_at("committed")

    def recover(self) -> list[str]:
        return os.listdir(folder() / "prepared")

    def abort(self, transaction: str) -> None:
        os.remove(folder() / "prepared" / transaction)


job = weir.Job("relay")
job.set("execution.checkpointing.interval", "200 ms")
job.set("restart-strategy.type", "fixed-delay")
job.set("restart-strategy.fixed-delay.attempts", 1000)
job.set("restart-strategy.fixed-delay.delay", "100 ms")
job.set_parameter("folder", sys.argv[1])
job.set_parameter("partitions", sys.argv[2])
job.source(Numbers).key_by("shard").process(InOrder).select("shard", n="f0").sink(Files)
job.run()
