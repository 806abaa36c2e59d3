"""Java functions with state on a real cluster, while their JVM is killed. A model in Python gives the rows."""

import collections
import json
import os
import random
import signal
import unittest

import kit
from cluster import read_rows, wait_for
from code_cluster import CodeCluster, hosts_of
from java_jars import HERE, build_jar

PAUSE_MS = 150
WINDOW_MS = 10_000
Event = tuple[int, int, int]  # the time, the key and a number

JOB = """SET 'parallelism.default' = '2'; SET 'table.local-time-zone' = 'UTC';
SET 'execution.checkpointing.interval' = '200 ms';
SET 'restart-strategy.type' = 'fixed-delay'; SET 'restart-strategy.fixed-delay.attempts' = '5'; SET 'restart-strategy.fixed-delay.delay' = '10 ms';
ADD JAR '{folder}/functions.jar';
CREATE FUNCTION ledger AS 'example.Ledger';
CREATE FUNCTION histogram AS 'example.Aggregates$Histogram';
CREATE TABLE events (ms BIGINT, k INT, n INT, ts AS TO_TIMESTAMP_LTZ(ms, 3), WATERMARK FOR ts AS ts - INTERVAL '1' SECOND)
  WITH ('connector' = 'filesystem', 'path' = '{folder}/events.json', 'format' = 'json', 'source.tail' = 'true');
CREATE TABLE found (k INT, said STRING) WITH ('connector' = 'filesystem', 'path' = '{folder}/found', 'format' = 'json');
INSERT INTO found
SELECT * FROM ledger(TABLE events PARTITION BY k ORDER BY ts)
UNION ALL SELECT k, histogram(CAST(MOD(n, 4) AS STRING))
FROM TABLE(TUMBLE(TABLE events, DESCRIPTOR(ts), INTERVAL '10' SECOND)) GROUP BY k, window_start, window_end;
"""


def make_events() -> list[Event]:
    rng, now, events = random.Random(1), 0, []
    for _ in range(6000):
        now += 400 if rng.randrange(200) == 0 else rng.randrange(1, 10)
        events.append((now, rng.randrange(3), rng.randrange(2000)))
    return events


def expected_of(key: int, events: list[Event]) -> list[str]:
    rows, hits, burst = [], 0, 0
    notes: set[int] = set()
    windows: dict[int, collections.Counter[int]] = collections.defaultdict(collections.Counter)
    own = [(ms, n) for ms, k, n in events if k == key]
    for i, (ms, n) in enumerate(own):
        windows[ms // WINDOW_MS][n % 4] += 1
        hits += n in notes
        notes ^= {n}
        burst += n
        if i + 1 == len(own) or own[i + 1][0] > ms + PAUSE_MS:
            rows.append(f"{ms + PAUSE_MS} {hits} {sum(notes)} {burst}")
            notes, burst = {note for note in notes if note % 50}, 0
    return rows + ["{" + ", ".join(f"{rest}={count}" for rest, count in sorted(counts.items())) + "} 0" for counts in windows.values()]


class JavaOnACluster(unittest.TestCase):
    def test_a_task_that_closes_slowly_leaves_the_jvm_to_the_others(self) -> None:
        cluster = self.enterContext(CodeCluster(slots=2, options=["heartbeat.timeout=30 s"]))
        build_jar(cluster.folder / "functions.jar", HERE / "Lingering.java")
        script = cluster.write("job.sql", f"""SET 'restart-strategy.type' = 'none';
            CREATE FUNCTION lingering AS 'example.Lingering' USING JAR '{cluster.folder}/functions.jar';
            CREATE TABLE endless (n BIGINT) WITH ('connector' = 'datagen', 'rows-per-second' = '100');
            CREATE TABLE brief (n BIGINT) WITH ('connector' = 'datagen', 'number-of-rows' = '1');
            CREATE TABLE nowhere (n BIGINT) WITH ('connector' = 'blackhole');
            INSERT INTO nowhere SELECT lingering(n) FROM endless UNION ALL SELECT lingering(n + 0 * n) FROM brief""")
        job = cluster.weir("run", "-d", script).stdout.strip()
        log = f"/taskmanagers/{cluster.get('/taskmanagers')['taskmanagers'][0]['id']}/log"
        wait_for(lambda: "function_not_closed" in cluster.http("GET", log)[1], "the brief task has ended")

        def written() -> int:
            details = cluster.get(f"/jobs/{job}")
            self.assertEqual(details["state"], "RUNNING")
            return int(details["vertices"][-1]["metrics"]["read-records"])

        before = written()
        wait_for(lambda: written() > before + 300, "the other task goes on")

    def test_state_outlives_the_jvm(self) -> None:
        cluster = self.enterContext(CodeCluster(slots=2, options=["heartbeat.timeout=30 s"]))
        build_jar(cluster.folder / "functions.jar", HERE / "Ledger.java", HERE / "Aggregates.java")

        def append(events: list[Event]) -> None:
            with (cluster.folder / "events.json").open("a") as file:
                file.writelines(json.dumps({"ms": ms, "k": k, "n": n}) + "\n" for ms, k, n in events)

        def found() -> list[tuple[int, str]]:
            return sorted((row["k"], row["said"]) for row in read_rows(cluster.folder / "found")) if (cluster.folder / "found").exists() else []

        events = make_events()
        append(events[:3000])
        started = cluster.weir("run", "-d", str(cluster.write("job.sql", JOB.format(folder=cluster.folder))), timeout_s=kit.PATIENCE_S)
        self.assertEqual(started.returncode, 0, started.stderr)
        wait_for(found, "the first committed rows", kit.PATIENCE_S)
        append(events[3000:4000])
        for pid in hosts_of(cluster.taskmanagers, "weir.host.Host"):
            os.kill(pid, signal.SIGKILL)
        append([*events[4000:], (events[-1][0] + 10 * WINDOW_MS, 3, 1)])

        expected = sorted((key, row) for key in range(3) for row in expected_of(key, events))
        wait_for(lambda: len(found()) >= len(expected), "all rows", kit.PATIENCE_S)
        self.assertEqual(found(), expected)
        self.assertGreater(cluster.get(f"/jobs/{started.stdout.strip()}")["restarts"], 0)
