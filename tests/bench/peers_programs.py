"""The comparisons of peers_code_bench.py that run unchanged Flink programs on Weir.

A Table program is compared with its own SQL, and a DataStream program with the same jar on a warm Flink cluster.
"""

import collections
import contextlib
import functools
import json
import os
import pathlib
import resource
import shutil
import statistics
import subprocess
import time
import zipfile
from collections.abc import Callable
from typing import Any, NamedTuple

import kafka_bench
import peers_bench
from cluster import wait_for
from code_cluster import CodeCluster
from java_jars import build_jar
from peers_engines import (
    ANSWER_DEADLINE_S,
    FLINK_CONNECTORS,
    FLINK_CONSUMER,
    PEERS,
    Flink,
    Job,
    Weir,
    kafka_options,
    vehicle_sql,
)
from process_families import anonymous_mb

FLINK = "2.2.0"
TABLE_AIM_S = 3
LANES = 4
MESSAGES_PER_BYTE = 10000  # of the progress file; KeyedVehicles.java has the same number
SAMPLE_INTERVAL_S = 0.1
STATUS_INTERVAL_S = 2
HEAP_MB = 352  # what Weir's JVM has by default
# With the heap, RocksDB gets the 1 GiB that is the default budget of Weir's TaskManager.
ROCKSDB = {"taskmanager.memory.managed.size": f"{1024 - HEAP_MB}m", "execution.checkpointing.incremental": "true",
           "state.backend.rocksdb.use-bloom-filter": "true", "state.backend.rocksdb.compression.per.level": "NO_COMPRESSION"}


class Workload(NamedTuple):
    """`rounds` and `warm_ups` are defaults. Only Flink is warmed up, since Weir starts a JVM for each job."""

    title: str
    keys: int = 0
    window_ms: int = 0
    backend: str = "hashmap"
    checkpoints: str = "1 s"
    rounds: int = 3
    warm_ups: int = 2


WORKLOADS = {
    "table": Workload("Table program"),
    "few-keys": Workload("DataStream, 6 keys", keys=6, window_ms=20000, warm_ups=3),
    "many-keys": Workload("DataStream, 100,000 keys", keys=100000, window_ms=500000),
    "large-state": Workload("DataStream, state beyond the cache", keys=2000000, backend="rocksdb", checkpoints="5 s", rounds=1, warm_ups=1),
}


def expected_lines(path: pathlib.Path, workload: Workload) -> list[str]:
    """What KeyedVehicles must write for this input, sorted."""
    speeds = collections.defaultdict(list)
    with open(path) as file:
        for vehicle in map(json.loads, file):
            if vehicle["speed"] >= 0:
                key = (int(vehicle["vehicleId"].removeprefix("VH-")) * LANES + vehicle["lane"]) % workload.keys
                if key < 10 or key % 100 == 0:
                    start = vehicle["ts"] - vehicle["ts"] % workload.window_ms if workload.window_ms else 0
                    speeds[key, start].append(round(100 * vehicle["speed"]))
    if workload.window_ms:
        return sorted(f"{key} {start} {len(own)} {sum(own)}" for (key, start), own in speeds.items())
    return sorted(f"{key} {count + 1}" for (key, _), own in speeds.items() for count in range(len(own)))


# --- the engines ---


@functools.cache
def stream_jar(folder: pathlib.Path) -> pathlib.Path:
    """The jar includes Flink's Kafka connector."""
    installed = subprocess.run([PEERS / "install.sh", "flink", FLINK, FLINK_CONNECTORS[FLINK]], stdout=subprocess.PIPE, text=True, check=True)
    libraries = pathlib.Path(installed.stdout.splitlines()[-1])
    own = build_jar(folder / "classes.jar", PEERS / "KeyedVehicles.java", PEERS / "VehicleStream.java", libraries=libraries)
    jar = shutil.copyfile(next(libraries.glob("flink-sql-connector-kafka*")), folder / "vehicles.jar")
    with zipfile.ZipFile(own) as classes, zipfile.ZipFile(jar, "a") as fat:
        for name in classes.namelist():
            fat.writestr(name, classes.read(name))
    return jar


class OnWeir(Weir):
    """`words_of` gives the arguments of `weir run` for a job. The job may write to `folder`."""

    def __init__(self, stack: contextlib.ExitStack, label: str, folder: pathlib.Path, words_of: Callable[[Job], list[str]]) -> None:
        super().__init__(stack, kafka_bench.Variant(label), functools.partial(CodeCluster, [f"functions.writable-paths={folder}"]))
        self.words_of = words_of

    def start(self, job: Job) -> None:
        result = self.cluster.weir("run", "-d", "-p", "1", *self.words_of(job), timeout_s=ANSWER_DEADLINE_S)
        if result.returncode != 0:
            raise AssertionError(f"{self.name}: {result.stderr}")
        self.job_id = result.stdout.strip()


class OnFlink(Flink):
    """One cluster runs all workloads. The jar lies on its class path, so that its classes stay compiled from job to job."""

    client_class = "KeyedClient"
    words_of: Callable[[Job], list[str]]

    def __init__(self, stack: contextlib.ExitStack, folder: pathlib.Path) -> None:
        super().__init__(stack, folder / "flink-programs", FLINK, ROCKSDB, [stream_jar(folder)], heap_mb=HEAP_MB)
        self.freeze()

    def start(self, job: Job) -> None:
        self.job_id = self.ask(self.client, *self.words_of(job))


def start_table(stack: contextlib.ExitStack, folder: pathlib.Path) -> list[Any]:
    def script(job: Job, head: str = "") -> str:
        (folder / "job.sql").write_text(head + vehicle_sql(*kafka_options(job)))
        return str(folder / "job.sql")

    jar = build_jar(folder / "table.jar", PEERS / "TableProgram.java")
    return [OnWeir(stack, "Table program", folder, lambda job: ["-c", "TableProgram", str(jar), "--", script(job)]),
            OnWeir(stack, "SQL", folder, lambda job: [script(job, "SET 'execution.checkpointing.interval' = '1 s';\n")])]


def start_stream(stack: contextlib.ExitStack, folder: pathlib.Path, workload: Workload, flink: OnFlink) -> list[Any]:
    def words_of(job: Job) -> list[str]:
        given = {**vars(job), "keys": workload.keys, "window-ms": workload.window_ms, "backend": workload.backend,
                 "checkpoints": workload.checkpoints, "progress": folder / "progress",
                 "consumer": ",".join(f"{key}={value}" for key, value in FLINK_CONSUMER.items())}
        return [word for name, value in given.items() for word in (f"--{name}", str(value))]

    jar = stream_jar(folder.parent)
    flink.words_of = words_of
    return [OnWeir(stack, "", folder, lambda job: ["--flink", "2.2", "-c", "KeyedVehicles", str(jar), "--", *words_of(job)]), flink]


# --- measuring ---


class Run(NamedTuple):
    """The servers are the JobManager, the TaskManager and the processes that they start. Memory is the peak."""

    servers_s: float
    client_s: float  # 0 for Flink, whose client stays running
    late_per_million_s: float | None  # the servers' CPU in the second half of the input
    servers_mb: float
    taskmanager_mb: float


def reaped_cpu_s() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def measure(bench: Any, engine: Any, job: Job, progress: pathlib.Path, has_all_rows: Callable[[], bool]) -> Run:
    pids = [process.pid for process in engine.processes]
    progress.write_bytes(b"")
    engine.thaw()
    peers_bench.wait_until_idle(pids)
    spent, reaped_s = bench.start_meter(pids), reaped_cpu_s()
    engine.start(job)
    client_s = reaped_cpu_s() - reaped_s
    memory: list[list[float]] = []
    halfway: list[tuple[int, float]] = []
    asked = time.monotonic()

    def sample() -> bool:
        """Returns True when the job is over. Asking for its status costs the engine CPU, so that is rare."""
        nonlocal asked
        time.sleep(SAMPLE_INTERVAL_S)
        memory.append(anonymous_mb(pids))
        left = bench.count - progress.stat().st_size * MESSAGES_PER_BYTE
        if not halfway and 0 < left <= bench.count / 2:
            halfway.append((left, spent()))
        if time.monotonic() - asked < STATUS_INTERVAL_S:
            return has_all_rows()
        asked = time.monotonic()
        return bool(engine.has_ended())

    wait_for(sample, f"{engine.name} has written its rows", peers_bench.JOB_DEADLINE_S)
    engine.finish()
    servers_s = spent()
    engine.freeze()
    late_s = next(((servers_s - before_s) / left * 1e6 for left, before_s in halfway), None)
    return Run(servers_s, client_s, late_s, max(map(sum, memory)), max(taskmanager for _, taskmanager in memory))


def run_job(bench: Any, engine: Any, folder: pathlib.Path, expected: list[str] | None) -> Run:
    """Without `expected`, the rows must be those of the vehicle job in SQL."""
    count = len(bench.plain_truth if expected is None else expected)
    with contextlib.closing(peers_bench.TopicOutput(bench.broker, folder)) as output:
        job = Job(output.name, bench.topic, output.name, bench.broker.servers)
        run = measure(bench, engine, job, folder / "progress", lambda: len(output.reader.records()) >= count)
        lines = sorted(line for _, line in output.final_rows())
    if expected is None:
        peers_bench.check_rows(engine.name, lines, bench.plain_truth)
    elif lines != expected:
        raise AssertionError(f"{engine.name} wrote {len(lines)} rows for {count}; these differ: {sorted(set(lines) ^ set(expected))[:6]}")
    return run


def compare(bench: Any, folder: pathlib.Path, workload: Workload, get_flink: Callable[[], OnFlink], loads: list[float]) -> dict[str, list[Run]]:
    """Returns the counted runs of the program on Weir, and then those of its peer."""
    expected = expected_lines(bench.file, workload) if workload.keys else None
    bench.truth = bench.plain_truth if expected is None else expected
    with contextlib.ExitStack() as stack:
        engines = start_stream(stack, folder, workload, get_flink()) if workload.keys else start_table(stack, folder)
        runs: dict[str, list[Run]] = {engine.name: [] for engine in engines}
        for number in range(1 - workload.warm_ups, workload.rounds + 1):
            for engine in kafka_bench.in_turn(engines, number):
                if number > 0 or isinstance(engine, OnFlink):
                    run = run_job(bench, engine, folder, expected)
                    peers_bench.say(f"{f'round {number}' if number > 0 else 'warm-up'}, {engine.name}: {run.servers_s:.1f} CPU-s")
                if number > 0:
                    runs[engine.name].append(run)
                    loads.append(os.getloadavg()[0])
    return runs


# --- the report ---


def cell(runs: list[Run], field: str, form: str) -> str:
    values = [getattr(run, field) for run in runs]
    return f"{statistics.median(values):{form}} ({min(values):{form}} to {max(values):{form}})" if all(values) else ""


def verdicts(workload: Workload, own: list[Run], peer: list[Run]) -> list[str]:
    if not workload.keys:
        program_s, sql_s = (statistics.median(run.servers_s + run.client_s for run in runs) for runs in (own, peer))
        extra_s = program_s - sql_s
        return [f"The aim of at most {TABLE_AIM_S} CPU-s more than the SQL is {'met' if extra_s <= TABLE_AIM_S else 'missed'}: {extra_s:.1f}."]
    lines = []
    for field, what in {"servers_s": "CPU for the whole job", "late_per_million_s": "CPU in the second half", "servers_mb": "memory"}.items():
        ours, theirs = (peers_bench.median_of(runs, field) for runs in (own, peer))
        if ours and theirs:
            lines.append(f"The aim of no more {what} is {'met' if ours <= theirs else 'missed'}: {ours / theirs:.2f} times Flink's.")
    return lines


def report(workload: Workload, runs: dict[str, list[Run]]) -> str:
    rows = [[workload.title, "Servers, CPU-s", "Client, CPU-s", "Second half, CPU-s per million", "Servers, MB", "TaskManager, MB"]]
    for name, own in runs.items():
        rows.append([name, *(cell(own, field, ",.0f" if field.endswith("_mb") else ".2f") for field in Run._fields)])
    return "\n".join([peers_bench.markdown(rows), "", *verdicts(workload, *runs.values())])
