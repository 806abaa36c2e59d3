"""One run of an everyday job in one engine.

The job reads its warm-up input first, so that its start does not count and the JVM has compiled the
job's own generated classes. The measurement lasts from there until a checkpoint covers the measured
input and the sink has been written. The job then gets its last records, and finishes.
"""

import argparse
import contextlib
import json
import os
import pathlib
import signal
import subprocess
import tempfile
import time
import uuid
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

import everyday_tables as tables
import sql_peers
from cluster import BUILD, request
from everyday_tables import LAST, MEASURED, WARM_UP
from peers_bench import say
from peers_engines import PEERS

RESULTS = BUILD / "bench" / "everyday"
FLINK_JDBC_VERSION = "4.0.0-2.0"
QUIET_S = 0.25  # longer than the period of Flink's watermarks
ENDED = ("FINISHED", "FAILED", "CANCELED")
SETTINGS = {"execution.checkpointing.interval": "10 s", "restart-strategy.type": "none", "table.local-time-zone": "UTC",
            "table.exec.mini-batch.enabled": "true", "table.exec.mini-batch.allow-latency": "1 s", "table.exec.mini-batch.size": "50000"}
ROCKSDB = {"state.backend.type": "rocksdb", "execution.checkpointing.incremental": "true", "state.backend.rocksdb.use-bloom-filter": "true",
           "state.backend.rocksdb.memory.partitioned-index-filters": "true"}


class Figures(NamedTuple):
    sink: str  # the DuckDB table with the final rows
    rows: int
    records: int
    cpu_s: float
    seconds: float
    written: int
    checkpoints: int
    state_bytes: int
    spilled_bytes: int  # Weir only
    load: float


def flink_jars() -> list[pathlib.Path]:
    """The JDBC connector depends on an older flink-connector-base than the one in Flink itself."""
    jars: list[pathlib.Path] = []
    for package in (["flink-parquet", sql_peers.FLINK_VERSION], ["flink-everyday", sql_peers.FLINK_VERSION, FLINK_JDBC_VERSION]):
        installed = subprocess.run([PEERS / "install.sh", *package], stdout=subprocess.PIPE, text=True, check=True)
        jars += sorted(pathlib.Path(installed.stdout.splitlines()[-1]).glob("*.jar"))
    return [jar for jar in jars if not jar.name.startswith("flink-connector-base")]


class Contender:
    """A cluster with one TaskManager, which starts on demand. Without a `build`, it is Flink."""

    def __init__(self, name: str, build: pathlib.Path | None, arguments: argparse.Namespace) -> None:
        self.name, self.build, self.arguments = name, build, arguments
        self.stack = contextlib.ExitStack()
        self.engine: Any = None
        self.paces: set[bool] = set()  # the values of is_steady that this cluster has run

    def start(self) -> None:
        width, memory_mb, state_mb = self.arguments.parallelism, self.arguments.memory, self.arguments.state_memory
        if self.build:
            # The TaskManager is paused while its backlog is produced.
            self.engine = sql_peers.Weir(self.stack, self.name, width, state_mb or memory_mb, self.build, taskmanagers=1,
                                         options=[f"heartbeat.timeout={tables.TRANSFER_DEADLINE_S} s", "cluster.fencing.timeout=0 s"])
        else:
            folder = pathlib.Path(self.stack.enter_context(tempfile.TemporaryDirectory(prefix="weir-everyday-")))
            settings: dict[str, object] = {f"taskmanager.memory.network.{bound}": f"{64 * width}m" for bound in ("min", "max")}
            settings["taskmanager.memory.managed.size"] = f"{state_mb or 256 * width}m"
            settings["web.refresh-interval"] = "100 ms"  # how long the REST API caches a job's tasks and checkpoints
            self.engine = sql_peers.Flink(self.stack, folder / "flink", width, memory_mb, settings, flink_jars(), taskmanagers=1)
        say(f"the TaskManager of {self.name} is process {self.engine.pids[1]}")

    def close(self) -> None:
        self.engine, self.paces = None, set()
        self.stack.close()

    @contextlib.contextmanager
    def awake(self) -> Iterator[None]:
        """A cluster that cannot cancel its jobs afterwards is closed, so the next run gets a new one."""
        if not self.engine:
            self.start()
        if not self.build:
            self.engine.cluster.thaw()
        try:
            yield
        finally:
            try:
                self.cancel_jobs()
                self.engine.rest()
            except (AssertionError, OSError) as problem:
                say(f"{self.name} needs a new cluster: {problem}")
                self.close()

    def cancel_jobs(self) -> None:
        deadline = time.monotonic() + 15
        while running := [job["id"] for job in self.http("GET", "/jobs")["jobs"] if job["status"] not in ENDED]:
            if time.monotonic() > deadline:
                raise AssertionError("a cancelled job does not end")
            request(self.engine.cluster.address, "PATCH", f"/jobs/{running[0]}?mode=cancel")
            time.sleep(QUIET_S)
        cluster = self.engine.cluster
        if any(process.poll() is not None for process in ([cluster.taskmanagers[0].process] if self.build else cluster.jvms)):
            raise AssertionError("one of its processes has ended")

    def http(self, method: str, path: str, body: bytes | None = None) -> Any:
        status, text, _ = request(self.engine.cluster.address, method, path, body, "application/json" if body else None)
        if status >= 300:
            raise AssertionError(f"{method} {path}: {status} {text[:1000]}")
        return json.loads(text)

    def submit(self, script: str) -> str:
        if not self.build:
            return str(self.engine.execute(script, is_detached=True)[0][0])
        done = self.engine.cluster.weir("run", "-d", str(self.engine.cluster.write("job.sql", script)), build=self.build)
        if done.returncode != 0:
            raise AssertionError(done.stderr)
        return str(done.stdout.strip())

    @contextlib.contextmanager
    def paused(self) -> Iterator[None]:
        os.kill(self.engine.pids[1], signal.SIGSTOP)
        try:
            yield
        finally:
            os.kill(self.engine.pids[1], signal.SIGCONT)


class Run:
    def __init__(self, stack: contextlib.ExitStack, contender: Contender, postgres: tables.Postgres, data: tables.Input) -> None:
        self.contender, self.data, self.arguments = contender, data, contender.arguments
        name = f"run{uuid.uuid4().hex[:8]}"
        self.sources, self.sink = tables.Sources(stack, name, data), tables.create_sink(stack, postgres, name, data)
        script = self.script(postgres)
        (RESULTS / f"{data.job.name}.sql").write_text(script)
        stack.enter_context(contender.awake())
        self.path = f"/jobs/{contender.submit(script)}"
        self.deadline = time.monotonic() + self.arguments.timeout

    def script(self, postgres: tables.Postgres) -> str:
        job = self.data.job
        settings = {**SETTINGS, "parallelism.default": self.arguments.parallelism, **(ROCKSDB if self.arguments.state_memory else {}), **job.settings}
        return "".join([*(f"SET '{key}' = '{value}';\n" for key, value in settings.items()), *map(self.sources.definition, job.sources),
                        postgres.lookup_table() if job.has_lookup else "", tables.create_table("results", self.sink.columns, self.sink.options),
                        f"INSERT INTO results {job.query};\n"])

    def get(self, path: str = "") -> Any:
        return self.contender.http("GET", self.path + path)

    def status(self) -> str:
        status = str(self.get("/status")["status"])
        if status in ("FAILED", "CANCELED"):
            trace = "\n".join(entry["stacktrace"] for entry in self.get("/exceptions")["exceptionHistory"]["entries"])
            raise AssertionError(f"the job is {status}: {' '.join(line for line in trace.splitlines() if line[:1].strip())[-1500:]}")
        return status

    def wait(self, condition: Callable[[], object], what: str, pause_s: float = 0.1) -> Any:
        """Requests cost the engine CPU, so the job's status is checked only every few seconds."""
        checked = time.monotonic()
        while not (value := condition()):
            if time.monotonic() > self.deadline:
                raise AssertionError(f"after {self.arguments.timeout:g} s, the run was still waiting until {what}; --timeout allows more")
            if time.monotonic() > checked + 3:
                checked = time.monotonic()
                self.status()
            time.sleep(pause_s)
        return value

    def is_quiet(self) -> bool:
        """An idle job still polls its topics, with a consumer for each source subtask."""
        idle_cores = 0.1 + 0.003 * self.arguments.parallelism * len(self.data.job.sources)
        before = self.contender.engine.cpu_s()
        time.sleep(QUIET_S)
        return bool(self.contender.engine.cpu_s() - before < idle_cores * QUIET_S)

    def checkpoint(self) -> None:
        self.status()
        trigger = self.contender.http("POST", f"{self.path}/checkpoints", b"{}")["request-id"]
        self.wait(lambda: self.get(f"/checkpoints/{trigger}")["status"]["id"] == "COMPLETED", "a checkpoint completes", 0.2)

    def catch_up(self, part: str) -> Any:
        """Returns the statistics of the checkpoints, of which the latest covers the part."""
        def is_written() -> bool:
            position = self.sink.position()
            return self.is_quiet() and self.sink.position() == position

        def try_checkpoint() -> Any:
            self.wait(self.is_quiet, f"the {part} input is processed", 0)
            self.checkpoint()
            self.wait(is_written, "the sink is written", 0)
            statistics = self.get("/checkpoints")
            return statistics if self.covers(statistics["latest"]["completed"], part) else None

        return self.wait(try_checkpoint, f"a checkpoint covers the {part} input", 0)

    def covers(self, checkpoint: Any, part: str) -> bool:
        if not checkpoint:
            return False
        if self.contender.build:
            return self.sources.is_committed(part)
        return self.sources.is_in_flink_checkpoint(part, pathlib.Path(checkpoint["external_path"].removeprefix("file:")))

    def measure(self) -> Figures:
        engine, is_steady = self.contender.engine, self.data.job.is_steady
        self.sources.feed(WARM_UP)
        self.wait(lambda: self.status() == "RUNNING" and all(vertex["status"] == "RUNNING" for vertex in self.get()["vertices"]), "the job runs")
        before, written = self.catch_up(WARM_UP), self.sink.written()
        cpu_s, began = engine.cpu_s(), time.monotonic()
        with contextlib.nullcontext() if is_steady else self.contender.paused():
            self.sources.feed(MEASURED, is_steady)
        after = self.catch_up(MEASURED)
        cpu_s, seconds = engine.cpu_s() - cpu_s, time.monotonic() - began
        written = self.sink.written() - written
        spilled = sum(vertex["metrics"].get("state-disk-bytes", 0) for vertex in self.get()["vertices"])
        self.sources.feed(LAST)
        self.wait(lambda: self.status() == "FINISHED", "the job finishes")
        if not (rows := self.sink.read_back()):
            raise AssertionError("the sink is empty")
        return Figures(self.sink.name, rows, self.data.records, cpu_s, seconds, written, after["counts"]["completed"] - before["counts"]["completed"],
                       after["latest"]["completed"]["state_size"], spilled, os.getloadavg()[0])


def measure(contender: Contender, postgres: tables.Postgres, data: tables.Input) -> Figures:
    """Flink runs its first backlog and its first steady job twice, to compile the code that all such jobs share."""
    is_cold = not contender.build and data.job.is_steady not in contender.paces
    for _ in range(2 if is_cold else 1):
        with contextlib.ExitStack() as stack:
            figures = Run(stack, contender, postgres, data).measure()
    contender.paces.add(data.job.is_steady)
    return figures
