"""Reads of a materialized view: `make bench-views T="-n 1e7"`.

The view sums a sequence by key. Once it has all keys, its job keeps updating them while the view is read. Every answer is checked.
"""

import argparse
import collections
import concurrent.futures
import http.client
import json
import pathlib
import random
import statistics
import sys
import time
from collections.abc import Callable
from typing import Any

sys.path[:0] = map(str, (pathlib.Path(__file__).resolve().parents[1] / "integration").glob("*/"))
import views
from cluster import Cluster, wait_for

PERIOD_S, CROWD = 8, 100

SCRIPT = """
CREATE TABLE initial_keys (n BIGINT) WITH ('connector' = 'datagen', 'rows-per-second' = '1000000000',
  'fields.n.kind' = 'sequence', 'fields.n.start' = '0', 'fields.n.end' = '{last}');
CREATE TABLE updates (n BIGINT) WITH ('connector' = 'datagen', 'rows-per-second' = '{rows}', 'fields.n.min' = '0', 'fields.n.max' = '{last}');
CREATE MATERIALIZED VIEW totals AS
SELECT n, COUNT(*) AS seen, SUM(n) AS total FROM (SELECT n FROM initial_keys UNION ALL SELECT n FROM updates) GROUP BY n;
"""
SCAN = "SELECT COUNT(*), SUM(total - n * seen) FROM totals"


class Reader:
    def __init__(self, cluster: Cluster, keys: int) -> None:
        self.connection, self.keys = http.client.HTTPConnection(cluster.address), keys

    def call(self, method: str, path: str, body: Any = None) -> Any:
        self.connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/json"})
        response = self.connection.getresponse()
        text = response.read().decode()
        if response.status >= 300:
            raise views.Refused(response.status, text)
        return json.loads(text)

    def get(self) -> None:
        key = random.randrange(self.keys)
        (row,) = self.call("GET", f"/views/totals?key={key}")["rows"]
        assert row["total"] == key * row["seen"], row

    def select(self) -> None:
        key = random.randrange(self.keys)
        result = self.call("POST", "/sql", {"text": f"SELECT seen, total FROM totals WHERE n = {key}"})["results"][0]["resultId"]
        (row,) = self.call("GET", f"/sql/results/{result}?from=0")["rows"]
        assert row["total"] == key * row["seen"], row


def repeat(read: Callable[[], None]) -> dict[int, list[float]]:
    """The latencies of one period, by HTTP status."""
    latencies, end = collections.defaultdict(list), time.monotonic() + PERIOD_S
    while (began := time.monotonic()) < end:
        status = 200
        try:
            read()
        except views.Refused as refusal:
            status = refusal.status
        latencies[status].append(time.monotonic() - began)
    return latencies


def measure(cluster: Cluster, job: str, label: str, reads: list[Callable[[], None]], job_cpu_s: float = 0) -> float:
    """Prints one line, and returns the CPU seconds of both daemons per answer. `job_cpu_s`, the cost of a period without readers, is left out."""
    daemons = [cluster.jobmanager, *cluster.taskmanagers]
    before, began_ms = sum(daemon.cpu_s() for daemon in daemons), time.time() * 1e3
    with concurrent.futures.ThreadPoolExecutor(len(reads)) as pool:
        outcomes = list(pool.map(repeat, reads))
    cpu_s: float = sum(daemon.cpu_s() for daemon in daemons) - before
    merged = {status: [one for outcome in outcomes for one in outcome[status]] for status in sorted(set().union(*outcomes))}
    checkpoints = [one["end_to_end_duration"] for one in cluster.get(f"/jobs/{job}/checkpoints")["history"]
                   if one["status"] == "COMPLETED" and one["trigger_timestamp"] > began_ms]
    answers = ", ".join(f"{len(found)} x {status} in a median of {statistics.median(found) * 1e3:.2f} ms" for status, found in merged.items())
    print(f"{label}: {answers}; {cpu_s:.2f} CPU-s; {len(checkpoints)} checkpoints in a median of {statistics.median(checkpoints)} ms", flush=True)
    return (cpu_s - job_cpu_s) / len(merged[200])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("-n", dest="keys", type=lambda text: int(float(text)), default=10**7)
    parser.add_argument("--rows", type=int, default=10_000, help="updates per second")
    options = parser.parse_args()
    with Cluster(slots=2, checkpoints=True, options=["taskmanager.memory.size=4 gb"]) as cluster:
        def scan() -> None:
            assert views.select(cluster, SCAN) == [(options.keys, 0)]

        views.run(cluster, SCRIPT.format(last=options.keys - 1, rows=options.rows))
        job = views.await_served(cluster, "totals")
        wait_for(lambda: all(views.lookup(cluster, "totals", options.keys - back) for back in range(1, 20)), "the view has all keys", 1200)
        measure(cluster, job, "warming up", [Reader(cluster, options.keys).get])
        job_cpu_s = measure(cluster, job, "no reader", [lambda: time.sleep(PERIOD_S)])
        print(f"  {1 / measure(cluster, job, 'GET by key', [Reader(cluster, options.keys).get], job_cpu_s):.0f} lookups per CPU-s")
        print(f"  {1 / measure(cluster, job, 'SELECT by key', [Reader(cluster, options.keys).select], job_cpu_s):.0f} lookups per CPU-s")
        print(f"  {measure(cluster, job, 'scan', [scan], job_cpu_s) / options.keys * 1e6:.2f} us of CPU per row")
        measure(cluster, job, f"{CROWD} readers", [Reader(cluster, options.keys).get for _ in range(CROWD)])


if __name__ == "__main__":
    main()
