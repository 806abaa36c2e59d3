"""Benchmarks with the real daemons. Each figure goes to build/bench/NAME.json as {name, value (the median), unit, runs, min, max}; a table
goes to standard output.

    run.py [-n MESSAGES] [-r RUNS] [--readers LIST] [--before FOLDER] [NAME...]

NAME is the first letters of figures, such as `file-window-p1` or `start`. With --readers or --before, Weir's variants take turns in the
figures `kafka-*`, whose names then end in @ and the variant.
"""

import argparse
import json
import os
import pathlib
import shutil
import statistics
import subprocess
import sys
import tempfile
import time

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = map(str, (HERE.parent / "integration").glob("*/"))

import alignment_bench  # noqa: E402
import code_bench  # noqa: E402
import growth_bench  # noqa: E402
import ha_bench  # noqa: E402
import iceberg_sink_bench  # noqa: E402
import idle_bench  # noqa: E402
import kafka_bench  # noqa: E402
import parquet_bench  # noqa: E402
import pressure_bench  # noqa: E402
from cluster import BUILD, Cluster, read_rows  # noqa: E402

TICK_S = 1 / os.sysconf("SC_CLK_TCK")
JOB_DEADLINE_S = 600
COLUMNS = '{vehicleId: STRING, vehicleType: STRING, speed: DOUBLE, ts: "TIMESTAMP_LTZ(3)", roadId: STRING, lane: INT}'

FILES = 'with: {{connector: filesystem, path: "{path}", format: json}}'
FILES_SQL = "WITH ('connector' = 'filesystem', 'path' = '{path}', 'format' = 'json')"
DATAGEN = """\
with: {{connector: datagen, rows-per-second: {rate}, number-of-rows: {count}, seed: 7, start-time: "2026-01-01 00:00:00",
           fields.vehicleId.length: 10, fields.vehicleType.values: [CAR, TRUCK, BUS, MOTORCYCLE, VAN], fields.speed.min: 20,
           fields.speed.max: 140, fields.ts.kind: time, fields.ts.step: 1 ms, fields.roadId.length: 5, fields.lane.min: 0, fields.lane.max: 3}}"""
DATAGEN_WITHOUT_END = DATAGEN.replace("number-of-rows: {count}, ", "")
BLACKHOLE = "with: {{connector: blackhole}}"

HEAD = """\
job: {job}
tables:
  vehicles:
    columns: {columns}
    watermark: {{column: ts, delay: 2 s}}
    {source}
"""
# Every message passes the filter: the whole load reaches what follows.
WINDOW = HEAD + """\
  statistics:
    columns: {{window_start: TIMESTAMP(3), window_end: TIMESTAMP(3), vehicleType: STRING, vehicles: BIGINT, avg_speed: DOUBLE}}
    {sink}
pipeline:
  - {{id: read, source: vehicles}}
  - {{id: valid, input: read, filter: "vehicleType IS NOT NULL AND speed >= 0"}}
  - {{id: count, input: valid, key_by: [vehicleType], window: {{tumble: 20 s}},
     aggregate: {{vehicles: "COUNT(*)", avg_speed: "AVG(speed)"}}}}
  - {{id: write, input: count, sink: statistics}}
"""
WINDOW_SQL = """\
SET 'pipeline.name' = '{job}';
CREATE TABLE vehicles (vehicleId STRING, vehicleType STRING, speed DOUBLE, ts BIGINT, roadId STRING, lane INT,
                       seen AS TO_TIMESTAMP_LTZ(ts, 3), WATERMARK FOR seen AS seen - INTERVAL '2' SECOND) {source};
CREATE TABLE statistics (window_start TIMESTAMP(3), window_end TIMESTAMP(3), vehicleType STRING, vehicles BIGINT, avg_speed DOUBLE) {sink};
INSERT INTO statistics
SELECT window_start, window_end, vehicleType, COUNT(*), AVG(speed)
FROM TABLE(TUMBLE(TABLE vehicles, DESCRIPTOR(seen), INTERVAL '20' SECOND))
WHERE vehicleType IS NOT NULL AND speed >= 0
GROUP BY window_start, window_end, vehicleType;
"""
COPY = HEAD + """\
  copies:
    columns: {columns}
    {sink}
pipeline:
  - {{id: read, source: vehicles}}
  - {{id: valid, input: read, filter: "vehicleType IS NOT NULL AND speed >= 0"}}
  - {{id: write, input: valid, sink: copies}}
"""


class Report:
    def __init__(self, folder, prefixes):
        self.folder = folder
        self.prefixes = prefixes
        self.figures = []
        folder.mkdir(parents=True, exist_ok=True)

    def wants(self, name):
        """Whether a figure of that name, or one below it, was asked for."""
        return not self.prefixes or any(name.startswith(prefix) or prefix.startswith(name) for prefix in self.prefixes)

    def add(self, name, values, unit):
        figure = {"name": name, "value": statistics.median(values), "unit": unit, "runs": len(values), "min": min(values), "max": max(values)}
        (self.folder / f"{name}.json").write_text(json.dumps(figure) + "\n")
        self.figures.append(figure)
        print(f"  {name}: {shown(figure['value'])} {unit}", file=sys.stderr, flush=True)

    def print(self):
        print(f"\n{'figure':48} {'median':>10} {'min':>10} {'max':>10} unit")
        for figure in self.figures:
            print(f"{figure['name']:48} {shown(figure['value']):>10} {shown(figure['min']):>10} {shown(figure['max']):>10} {figure['unit']}")
        print("\nCPU: user + system of all daemons, library threads included. `make bench-peers` runs Flink beside Weir."
              "\nNoise: below 2x means nothing.")


def shown(value):
    return f"{value:,.0f}" if abs(value) >= 1000 else f"{value:.3g}"


def cpu_s(pid):
    """User and system time of all threads of a process, ended ones too."""
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) * TICK_S


def rss_mb(pid):
    for line in pathlib.Path(f"/proc/{pid}/status").read_text().splitlines():
        if line.startswith("VmRSS:"):
            return int(line.split()[1]) / 1024
    raise AssertionError(f"process {pid} has no VmRSS")


def write_messages(folder, count):
    """Vehicles 1 ms of event time apart, which the source cuts into splits; returns the mean of their bytes, line end included."""
    folder.mkdir()
    with open(folder / "vehicles.jsonl", "w") as file:
        file.writelines(kafka_bench.vehicle_lines(count))
        return file.tell() / count


def job_of(cluster, submitted):
    if submitted.returncode != 0:
        raise AssertionError(submitted.stderr)
    jobs = cluster.get("/jobs/overview")["jobs"]
    return max(jobs, key=lambda job: job["start-time"])["jid"]


class Pipelines:
    """CPU seconds and rate of jobs over `count` messages."""

    def __init__(self, report, cluster, count, runs):
        self.report = report
        self.cluster = cluster
        self.count = count
        self.runs = runs
        self.messages = None

    def input(self):
        if self.messages is None:
            self.messages = self.cluster.folder / "vehicles"
            print(f"  writing {self.count:,} messages", file=sys.stderr, flush=True)
            mean = write_messages(self.messages, self.count)
            print(f"  {mean:.1f} bytes each, line end included", file=sys.stderr, flush=True)
        return self.messages

    def run(self, name, template, source, sink, parallelism):
        """source, sink: a table's `with` line. A filesystem sink's rows must account for every message."""
        name = f"{name}-p{parallelism}"
        if not self.report.wants(name):
            return
        pids = [daemon.process.pid for daemon in [self.cluster.jobmanager, *self.cluster.taskmanagers]]
        cpu, rate = [], []
        for run in range(self.runs):
            output = self.cluster.folder / f"{name}-{run}"
            path = self.input() if source in (FILES, FILES_SQL) else None
            text = template.format(job=f"{name}-{run}", columns=COLUMNS, source=source.format(path=path, count=self.count, rate=0),
                                   sink=sink.format(path=output))
            file = self.cluster.write("job.sql" if template is WINDOW_SQL else "job.yaml", text)
            before = sum(cpu_s(pid) for pid in pids)
            submitted = self.cluster.weir("run", "-p", str(parallelism), str(file), timeout_s=JOB_DEADLINE_S)
            spent = sum(cpu_s(pid) for pid in pids) - before
            job = self.cluster.get(f"/jobs/{job_of(self.cluster, submitted)}")
            if job["state"] != "FINISHED":
                raise AssertionError(f"{name}: the job is {job['state']}")
            if sink in (FILES, FILES_SQL):
                counted = sum(row["vehicles"] for row in read_rows(output))
                if counted != self.count:
                    raise AssertionError(f"{name}: the windows count {counted} of {self.count} messages")
                shutil.rmtree(output)
            cpu.append(spent / self.count * 1e6)
            rate.append(self.count / (job["timestamps"]["FINISHED"] - job["timestamps"]["RUNNING"]) * 1000)
        self.report.add(f"{name}.rate", rate, "messages/s")
        self.report.add(f"{name}.cpu", cpu, "CPU-s/M messages")


def start_ms(binary, options):
    """From exec to the ready line."""
    began = time.monotonic()
    with subprocess.Popen([BUILD / binary, *options], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as process:
        line = process.stdout.readline().decode()
        took = (time.monotonic() - began) * 1000
        process.terminate()
        if line.split()[1:2] != ["ready"]:
            raise AssertionError(f"{binary} said {line!r}")
    return took


def measure_starts(report, runs):
    for name in ["jobmanager", "taskmanager"]:
        if not report.wants(f"start.{name}"):
            continue
        values = []
        for _ in range(runs):
            with tempfile.TemporaryDirectory(prefix="weir-bench-") as folder:
                options = (["-D", "jobmanager.rpc.port=0", "-D", "rest.port=0", "-D", f"jobmanager.data.dir={folder}"] if name == "jobmanager"
                           else ["-D", "jobmanager.rpc.port=1", "-D", f"taskmanager.tmp.dir={folder}"])
                values.append(start_ms(f"weir-{name}", options))
        report.add(f"start.{name}", values, "ms")


def measure_sizes(report):
    for name in ["weir", "weir-jobmanager", "weir-taskmanager"]:
        if not report.wants(f"size.{name}"):
            continue
        with tempfile.TemporaryDirectory(prefix="weir-bench-") as folder:
            stripped = pathlib.Path(folder) / name
            subprocess.run(["strip", "-o", stripped, BUILD / name], check=True)
            report.add(f"size.{name}", [stripped.stat().st_size / 1e6], "MB")


def measure_idle(report, cluster):
    for name, daemon in [("jobmanager", cluster.jobmanager), ("taskmanager", cluster.taskmanagers[0])]:
        if report.wants(f"idle-rss.{name}"):
            report.add(f"idle-rss.{name}", [rss_mb(daemon.process.pid)], "MB")


def measure_submit(report, cluster, runs):
    """From starting the client to every task running, as the REST API tells it."""
    if not report.wants("submit-to-running"):
        return
    values = []
    for run in range(runs):
        source = DATAGEN_WITHOUT_END.format(rate=10)
        file = cluster.write("job.yaml", WINDOW.format(job=f"submit-{run}", columns=COLUMNS, source=source, sink=BLACKHOLE.format()))
        began = time.monotonic()
        job = job_of(cluster, cluster.weir("run", "-d", "-p", "2", str(file)))
        while not all(vertex["status"] == "RUNNING" for vertex in cluster.get(f"/jobs/{job}")["vertices"]):
            if time.monotonic() - began > JOB_DEADLINE_S:
                raise AssertionError(f"job {job} does not run")
        values.append((time.monotonic() - began) * 1000)
        cancelled = cluster.weir("cancel", job)
        if cancelled.returncode != 0:
            raise AssertionError(cancelled.stderr)
        cluster.wait_state(job, "CANCELED")
    report.add("submit-to-running", values, "ms")


STATE = """\
job: state
settings: {{execution.checkpointing.interval: 1 s}}
tables:
  numbers:
    columns: {{n: BIGINT, ts: "TIMESTAMP(3)"}}
    watermark: {{column: ts, delay: 1 s}}
    with: {{connector: datagen, rows-per-second: 200000, fields.n.kind: sequence, fields.n.start: 0, fields.n.end: 1000000000000,
           fields.ts.kind: time, fields.ts.step: 1 ms}}
  counts:
    columns: {{window_start: TIMESTAMP(3), window_end: TIMESTAMP(3), k: BIGINT, rows: BIGINT, total: BIGINT}}
    with: {{connector: blackhole}}
pipeline:
  - {{id: read, source: numbers}}
  - {{id: keyed, input: read, project: {{k: "n % {keys}", n: n, ts: ts}}}}
  - {{id: count, input: keyed, key_by: [k], window: {{tumble: 100000 s}}, aggregate: {{rows: "COUNT(*)", total: "SUM(n)"}}}}
  - {{id: write, input: count, sink: counts}}
"""


def measure_checkpoints(report, runs):
    """Checkpoints of at least 100 MB, of which 200,000 of 3.2 million keys have changed."""
    if not report.wants("checkpoint-100mb"):
        return
    keys = 3_200_000
    with Cluster(taskmanagers=1, slots=2, options=["taskmanager.memory.size=4g"]) as cluster:
        job = job_of(cluster, cluster.weir("run", "-d", "-p", "1", str(cluster.write("job.yaml", STATE.format(keys=keys)))))
        seen = {}
        began = time.monotonic()
        while len(seen) < 3 * runs:
            if time.monotonic() - began > JOB_DEADLINE_S:
                raise AssertionError("no checkpoints of the whole state")
            full = time.monotonic() - began > keys / 200_000 + 4  # every key has been seen
            newest = cluster.get(f"/jobs/{job}/checkpoints")["latest"]["completed"]
            if full and newest and newest["state_size"] >= 100e6:
                seen[newest["id"]] = newest
            time.sleep(0.1)
        cluster.weir("cancel", job, "--now")
    report.add("checkpoint-100mb.duration", [ckpt["end_to_end_duration"] for ckpt in seen.values()], "ms")
    report.add("checkpoint-100mb.state", [ckpt["state_size"] / 1e6 for ckpt in seen.values()], "MB")
    report.add("checkpoint-100mb.new", [ckpt["checkpointed_size"] / 1e6 for ckpt in seen.values()], "MB")


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    parser.add_argument("-n", "--messages", type=int, default=5000000)
    parser.add_argument("-r", "--runs", type=int, default=3)
    parser.add_argument("names", nargs="*", metavar="NAME")
    kafka_bench.add_variant_arguments(parser, readers="default")
    arguments = parser.parse_args()
    report = Report(BUILD / "bench", arguments.names)
    measure_sizes(report)
    measure_starts(report, max(arguments.runs, 5))
    with Cluster(taskmanagers=1, slots=2) as cluster:
        measure_idle(report, cluster)
        measure_submit(report, cluster, arguments.runs)
        pipelines = Pipelines(report, cluster, arguments.messages, arguments.runs)
        for parallelism in [1, 2]:
            pipelines.run("file-window", WINDOW, FILES, FILES, parallelism)
            pipelines.run("file-window-sql", WINDOW_SQL, FILES_SQL, FILES_SQL, parallelism)
            pipelines.run("datagen-blackhole", COPY, DATAGEN, BLACKHOLE, parallelism)
            pipelines.run("datagen-window", WINDOW, DATAGEN, BLACKHOLE, parallelism)
    measure_checkpoints(report, arguments.runs)
    idle_bench.measure(report, arguments.runs)
    kafka_bench.measure(report, kafka_bench.variants(arguments), arguments.messages, arguments.runs)
    ha_bench.measure(report)
    growth_bench.measure(report, arguments.runs)
    pressure_bench.measure(report)
    code_bench.measure(report, arguments.messages, arguments.runs, arguments.before)
    alignment_bench.measure(report, arguments.runs)
    parquet_bench.measure(report, arguments.messages, arguments.runs)
    iceberg_sink_bench.measure(report, arguments.messages, arguments.runs)
    if not report.figures:
        parser.error("no figure has such a name")
    report.print()


if __name__ == "__main__":
    main()
