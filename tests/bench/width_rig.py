"""What the parts of width_bench.py share: clusters of a given shape, unbounded jobs, and the report."""

import argparse
import concurrent.futures
import contextlib
import json
import math
import os
import pathlib
import tempfile
from collections.abc import Iterator
from typing import NamedTuple

import nexmark_bench
import peers_bench
import sql_peers
import width_counters
from cluster import request, wait_for
from peers_bench import say
from peers_engines import ANSWER_DEADLINE_S
from sql_peers import Engine

KEY_GROUPS = 128
JVM_OVERHEAD_MB = 600
# Flink takes about three buffers of 32 KB for each channel, and the queries have up to four shuffles.
FLINK_MB_PER_SUBTASK_PAIR = 3 * 4 / 32
FLINK_MANAGED_MB_PER_SLOT = 32


class Shape(NamedTuple):
    taskmanagers: int
    parallelism: int

    def __str__(self) -> str:
        return f"parallelism {self.parallelism} on {self.taskmanagers} TaskManager{'s' * (self.taskmanagers > 1)}"


BASELINE = Shape(taskmanagers=1, parallelism=32)


def shapes(arguments: argparse.Namespace) -> list[Shape]:
    """The shapes in which every TaskManager has work. Without --all, they differ from the baseline in one dimension at most."""
    return [Shape(count, parallelism) for count in arguments.taskmanagers for parallelism in arguments.parallelism
            if count <= parallelism and (arguments.all or count == BASELINE.taskmanagers or parallelism == BASELINE.parallelism)]


def start_weirs(stack: contextlib.ExitStack, arguments: argparse.Namespace, shape: Shape) -> list[Engine]:
    options = [f"pipeline.max-parallelism={shape.parallelism}"] if shape.parallelism > KEY_GROUPS else []
    return [sql_peers.Weir(stack, name, shape.parallelism, arguments.memory, build, shape.taskmanagers, options + arguments.define)
            for name, build in {"Weir": arguments.weir, "Weir before": arguments.before}.items() if build]


def start_engines(stack: contextlib.ExitStack, arguments: argparse.Namespace, shape: Shape, flink_settings: dict[str, object]) -> list[Engine]:
    """Starts the builds of Weir, and Flink if it fits into the available memory."""
    engines = start_weirs(stack, arguments, shape)
    if arguments.no_flink:
        return engines
    slots = math.ceil(shape.parallelism / shape.taskmanagers)
    network_mb = 64 + round(FLINK_MB_PER_SUBTASK_PAIR * slots * shape.parallelism)
    managed_mb = max(256, FLINK_MANAGED_MB_PER_SLOT * slots)
    needed_mb = arguments.memory + shape.taskmanagers * (network_mb + managed_mb) + (shape.taskmanagers + 2) * JVM_OVERHEAD_MB
    available_mb = int(pathlib.Path("/proc/meminfo").read_text().split("MemAvailable:")[1].split()[0]) >> 10
    if needed_mb > available_mb:
        print(f"Flink is left out at {shape}: it needs {needed_mb} MB, and {available_mb} MB are available. Try a lower --memory.\n")
        return engines
    memory = {f"taskmanager.memory.{name}": f"{mb}m" for name, mb in [("network.min", network_mb), ("network.max", network_mb), ("managed.size", managed_mb)]}
    folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="weir-width-"))) / "flink"
    return [*engines, sql_peers.Flink(stack, folder, shape.parallelism, arguments.memory, flink_settings | memory, taskmanagers=shape.taskmanagers)]


@contextlib.contextmanager
def running(engine: Engine, script: str) -> Iterator[str]:
    """Yields the id of an unbounded job once all its tasks run, and cancels the job afterwards."""
    def jobs() -> list[dict]:
        return [job for job in engine.cluster.get("/jobs/overview")["jobs"] if job["end-time"] < 0]

    def running_job() -> str | None:
        if client.done():
            raise AssertionError(f"the job has ended: {client.exception()}")
        return next((job["jid"] for job in jobs() if job["tasks"]["running"] == job["tasks"]["total"] > 0), None)

    engine.wake()
    client = concurrent.futures.ThreadPoolExecutor(1).submit(engine.execute, script)
    try:
        yield wait_for(running_job, f"all tasks of {engine.name} run", ANSWER_DEADLINE_S)
        if not running_job():
            raise AssertionError("some tasks stopped during the measurement")
    finally:
        for job in jobs():
            request(engine.cluster.address, "PATCH", f"/jobs/{job['jid']}?mode=cancel")
        wait_for(client.done, f"the job of {engine.name} is cancelled", ANSWER_DEADLINE_S)
        engine.rest()


class Report:
    """The figures of one part. Each row is one measured round, and is saved at once."""

    def __init__(self, part: str, arguments: argparse.Namespace) -> None:
        self.part, self.arguments = part, arguments
        self.rows: list[dict[str, str | float]] = []
        self.problems: list[str] = []

    @contextlib.contextmanager
    def observed(self, engine: Engine, shape: Shape, job: str) -> Iterator[width_counters.Counts]:
        """Counts the events of the TaskManagers, and profiles the first one if --profile was given."""
        with contextlib.ExitStack() as stack:
            if self.arguments.profile and engine.name == "Weir":
                path = self.arguments.output / f"width-{job}-t{shape.taskmanagers}-p{shape.parallelism}.perf"
                stack.enter_context(nexmark_bench.profiled(engine.cluster.taskmanagers[0], path))
            yield stack.enter_context(width_counters.counted(engine.pids[1:]))

    @contextlib.contextmanager
    def attempt(self, engine: Engine, shape: Shape) -> Iterator[None]:
        """Records a failure, so that the other measurements still run."""
        say(f"{self.part}, {shape}, {engine.name}")
        try:
            yield
        except AssertionError as problem:
            self.problems.append(f"{engine.name} at {shape}: {problem}")
            say(self.problems[-1])

    def add(self, engine: Engine, shape: Shape, job: str, figures: dict[str, float]) -> None:
        self.rows.append({"job": job, "TaskManagers": shape.taskmanagers, "parallelism": shape.parallelism, "engine": engine.name,
                          "load": os.getloadavg()[0], **figures})
        self.save()

    def save(self) -> None:
        (self.arguments.output / f"width-{self.part}.json").write_text(json.dumps({"rows": self.rows, "problems": self.problems}, indent=1) + "\n")

    def __str__(self) -> str:
        def cell(value: str | float) -> str:
            if isinstance(value, str):
                return value
            return f"{value:,.0f}" if value >= 100 else f"{value:.3g}"

        names = list(dict.fromkeys(name for row in self.rows for name in row))
        table = peers_bench.markdown([names, *([cell(row.get(name, "")) for name in names] for row in self.rows)]) if self.rows else ""
        return "\n".join([table, "", *self.problems])
