"""Jobs move between processors and versions of RocksDB. `tests/systems/run.sh moves` builds the programs, and runs these tests."""

import itertools
import json
import pathlib
import re
import tempfile
import unittest

import sql_state_job
import stored_jobs as stored
from cluster import BUILD, ROOT, Cluster, read_rows, wait_for
from servers import large

SYSTEMS = {"here": BUILD, "debian13": ROOT / "build-systems/run-debian13", "aarch64": ROOT / "build-systems/run-aarch64"}
TOUR = ("here", "debian13", "aarch64", "here", "aarch64", "debian13", "here")  # has every move from one to another
OPTIONS = (*stored.OPTIONS, "heartbeat.timeout=40 s")

DISTINCT_ROWS = f"""
SET 'parallelism.default' = '2';
SET 'execution.checkpointing.interval' = '1 s';
SET 'restart-strategy.type' = 'fixed-delay';
SET 'restart-strategy.fixed-delay.attempts' = '1000';
CREATE TABLE log (k BIGINT, s STRING) WITH (
  'connector' = 'filesystem', 'path' = '{stored.HERE}/log.json', 'source.tail' = 'true', 'format' = 'json');
CREATE TABLE seen (k BIGINT) WITH ('connector' = 'filesystem', 'path' = '{stored.HERE}/seen', 'format' = 'json');
INSERT INTO seen SELECT k FROM (
  SELECT DISTINCT k, REPEAT(s, 8), SQRT(CAST(k % 3 - 1 AS DOUBLE)), CAST(k AS DECIMAL(30, 4)) / 7 FROM log);
"""

# Fused operations, the width of a long double and casts of what does not fit would show here.
NUMBERS = """
SET 'execution.runtime-mode' = 'batch';
CREATE TABLE t (n BIGINT) WITH ('connector' = 'datagen', 'fields.n.kind' = 'sequence', 'fields.n.start' = '1', 'fields.n.end' = '600');
SELECT n % 200, VAR_SAMP(d), STDDEV_POP(d), VAR_POP(1e9 + x), STDDEV_SAMP(n * n * n * 7), SUM(x * x + x), AVG(x),
       MAX(TRY_CAST(x * 1e18 AS BIGINT)), MAX(TRY_CAST(x * 1e8 AS INT)), MAX(TRY_CAST(SQRT(-x) AS BIGINT)), MAX(ROUND(x, 3))
FROM (SELECT n, CAST(n * n * n AS DECIMAL(38, 12)) / 7 AS d, CAST(n AS DOUBLE) / 7 AS x FROM t) GROUP BY n % 200;
"""


def new_folder() -> pathlib.Path:
    return pathlib.Path(tempfile.mkdtemp(prefix="weir-it-"))


def move(cluster: Cluster, system: str) -> None:
    """Kills the daemons, and starts those of the system on the same folders."""
    for daemon in (cluster.taskmanagers[-1], cluster.jobmanager):
        daemon.kill()
    cluster.build = SYSTEMS[system]
    cluster.start_jobmanager()
    cluster.start_taskmanager()


def feed(cluster: Cluster, keys: range) -> None:
    with (cluster.folder / "log.json").open("a") as log:
        log.writelines(json.dumps({"k": k, "s": f'é"{k * 7919:012}'}, ensure_ascii=False) + "\n" for k in keys)


@unittest.skipUnless(all(folder.exists() for folder in SYSTEMS.values()), "run tests/systems/run.sh moves")
class Moves(unittest.TestCase):
    def weir(self, cluster: Cluster, *words: object) -> str:
        result = cluster.weir(*map(str, words))
        self.assertEqual(result.returncode, 0, result.stderr)
        return str(result.stdout.strip())

    def tour(self, keys: int, memory: str) -> list[int]:
        """Old keys come again on every system, so state that is lost or not found gives a row twice.
        Returns the bytes of state on disk on each system."""
        on_disk = []
        with Cluster(options=(*OPTIONS, f"taskmanager.memory.size={memory}"), folder=new_folder()) as cluster:
            feed(cluster, range(keys))
            job = self.weir(cluster, "run", "-d", cluster.write("job.sql", DISTINCT_ROWS))
            for step, system in enumerate(TOUR):
                if step > 0:
                    move(cluster, system)
                feed(cluster, range(step, keys, 23))
                feed(cluster, range(keys, keys + 1000))
                keys += 1000
                sql_state_job.await_lines(cluster.folder / "seen", keys)
                self.assertEqual(step > 0, cluster.get(f"/jobs/{job}/checkpoints")["latest"]["restored"] is not None, system)
                on_disk.append(sum(vertex["metrics"]["state-disk-bytes"] for vertex in cluster.get(f"/jobs/{job}")["vertices"]))
            self.weir(cluster, "stop", job)
            self.assertTrue(sorted(row["k"] for row in read_rows(cluster.folder / "seen")) == list(range(keys)), "each key once")
        return on_disk

    @large
    def test_checkpoints_of_state_in_memory(self) -> None:
        self.assertEqual(max(self.tour(40_000, "1 gb")), 0)

    @large
    def test_checkpoints_of_state_on_disk(self) -> None:
        self.assertGreater(max(self.tour(200_000, "32 mb")), 0)

    def stop_and_go_on(self, writer: str, reader: str) -> None:
        state_job = sql_state_job.STORED
        text = state_job.script(stored.HERE)
        with Cluster(slots=3, options=OPTIONS, build=SYSTEMS[writer], folder=new_folder()) as cluster:
            slower = re.sub(r"(?<='rows-per-second' = ')\d+", "40", text)
            job = self.weir(cluster, "run", "-d", cluster.write("slower.sql", slower))
            wait_for(lambda: cluster.get(f"/jobs/{job}")["vertices"][0]["metrics"]["read-records"] >= state_job.keys, "each key has a row")
            self.weir(cluster, "stop", job)
            (savepoint,) = cluster.folder.glob("checkpoints/savepoints/*")
            move(cluster, reader)
            state_job.check(self, cluster, self.weir(cluster, "run", "-d", "-p", 3, "-s", savepoint, cluster.write("job.sql", text)))

    @large
    def test_savepoints_of_every_kind_of_state(self) -> None:
        for writer, reader in itertools.pairwise(TOUR):
            with self.subTest(writer=writer, reader=reader):
                self.stop_and_go_on(writer, reader)

    @large
    def test_numbers_have_the_same_digits(self) -> None:
        rows = {}
        for system, build in SYSTEMS.items():
            with Cluster(options=OPTIONS, build=build, folder=new_folder()) as cluster:
                changes = self.weir(cluster, "sql", "-f", cluster.write("numbers.sql", NUMBERS)).splitlines()
                rows[system] = {line[2:].split(",")[0]: line[2:] for line in changes if line.startswith("+")}
            self.assertEqual(len(rows[system]), 200)
            self.assertEqual([row for key, row in rows[system].items() if row != rows["here"][key]], [], system)
