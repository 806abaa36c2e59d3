"""Figures of run.py: what the sink "iceberg" costs, and how fast Weir reads its table after many updates.

A batch job loads a table with a key. A streaming job then updates a fifth of its rows in a random order, 100,000 a second, with a commit every
two seconds. The CPU of that job has the building of the index in it."""

import statistics

import duck
import iceberg_files
from cluster import Cluster
from parquet_bench import JOB_DEADLINE_S, Report

TABLE = """CREATE TABLE t (k BIGINT, v BIGINT, s STRING, PRIMARY KEY (k) NOT ENFORCED) WITH ('connector' = 'iceberg', 'catalog-type' = 'hadoop',
    'warehouse' = '{folder}', 'catalog-database' = 'db', 'catalog-table' = '{name}', 'sink.commit-interval' = '2 s');
    CREATE TABLE numbers (n BIGINT) WITH ('connector' = 'datagen', 'rows-per-second' = '{rate}', 'fields.n.kind' = 'sequence',
    'fields.n.start' = '1', 'fields.n.end' = '{count}');"""
LOAD = "SET 'execution.runtime-mode' = 'batch'; {tables} INSERT INTO t SELECT n, n, 'customer ' || CAST(n % 100000 AS STRING) FROM numbers;"
UPDATE = """SET 'table.dml-sync' = 'true'; SET 'execution.checkpointing.interval' = '500 ms'; {tables}
    INSERT INTO t SELECT n * 2654435761 % {rows} + 1, -n, 'changed ' || CAST(n AS STRING) FROM numbers;"""
READ = """SET 'execution.runtime-mode' = 'batch'; {tables} CREATE TABLE nowhere (k BIGINT, v BIGINT, s STRING) WITH ('connector' = 'blackhole');
    INSERT INTO nowhere SELECT * FROM t;"""
UNITS = {"load.cpu": "CPU-s/M rows", "upserts.cpu": "CPU-s/M changes", "commit.delay": "s", "read.ratio": "times the CPU before the updates"}


def measure_once(cluster: Cluster, name: str, rows: int) -> dict[str, float]:
    def run(script: str, rate: int, count: int) -> tuple[float, iceberg_files.Version]:
        daemons = [cluster.jobmanager, *cluster.taskmanagers]
        before_s = sum(daemon.cpu_s() for daemon in daemons)
        tables = TABLE.format(folder=cluster.folder, name=name, rate=rate, count=count)
        result = cluster.weir("run", "-p", "1", str(cluster.write("job.sql", script.format(tables=tables, rows=rows))), timeout_s=JOB_DEADLINE_S)
        if result.returncode != 0:
            raise AssertionError(result.stderr)
        cpu_s = sum(daemon.cpu_s() for daemon in daemons) - before_s
        return cpu_s / count * 1e6, iceberg_files.Version(iceberg_files.newest_in(cluster.folder / "db" / name) or {})

    load_s = run(LOAD, 0, rows)[0]
    read_s = run(READ, 0, rows)[0]
    upserts_s, updated = run(UPDATE, 100_000, rows // 5)
    job = updated.snapshots[-1]["summary"]["weir.sink"].partition(".")[0]
    ended_ms = {each["id"]: each["latest_ack_timestamp"] for each in cluster.get(f"/jobs/{job}/checkpoints")["history"]}
    commits = [(int(each["summary"]["weir.checkpoint"]), each["timestamp-ms"]) for each in updated.of_action("rows")[1:]]
    if updated.select("count(*), count(*) FILTER (v < 0)", updated.at()) != [(rows, rows // 5)]:
        raise AssertionError("the table does not have the updates")
    return {"load.cpu": load_s, "upserts.cpu": upserts_s,
            "commit.delay": statistics.median((at_ms - ended_ms[number]) / 1000 for number, at_ms in commits if number in ended_ms),
            "read.ratio": run(READ, 0, rows)[0] / max(read_s, 1e-9)}


def measure(report: Report, messages: int, runs: int) -> None:
    if not report.wants("iceberg-sink"):
        return
    duck.connection()
    with Cluster(taskmanagers=1, slots=1, checkpoints=True) as cluster:
        found = [measure_once(cluster, f"t{number}", messages) for number in range(runs)]
    for name, unit in UNITS.items():
        report.add(f"iceberg-sink.{name}", [each[name] for each in found], unit)
