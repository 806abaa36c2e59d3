"""A cluster changes to another release under load, one daemon after the other, back again, and forward for good.

With WEIR_UPGRADE_FAULTS=SEED daemons are killed instead of asked to leave, another one dies now and then, and the cluster has TLS inside."""

import collections
import datetime
import os
import pathlib
import random
import shutil
import subprocess
import tempfile
import unittest

import kafka
import release
import stored_jobs as stored
import test_ha
import test_tls
from cluster import BUILD, Cluster, read_rows, wait_for
from servers import soak_only

FAULTS = os.environ.get("WEIR_UPGRADE_FAULTS")

# Row n has time n ms. Windows of 3 s of many keys: their state lies in files, the others' in the tasks' own.
JOB = """
job: upgraded
settings:
  parallelism.default: 2
  execution.checkpointing.interval: 200 ms
  restart-strategy.type: fixed-delay
  restart-strategy.fixed-delay.attempts: 1000
  restart-strategy.fixed-delay.delay: 20 ms
tables:
  numbers:
    columns: {{n: BIGINT, kind: STRING, ts: "TIMESTAMP(3)"}}
    watermark: {{column: ts, delay: 100 ms}}
    with: {{connector: datagen, rows-per-second: {rate}, number-of-rows: 1000000000, seed: 7, fields.n.kind: sequence, fields.n.start: 0,
           fields.n.end: 999999999, fields.kind.values: ["a", "b", "c"], fields.ts.kind: time, fields.ts.step: 1 ms}}
  copies:
    columns: {{n: BIGINT, kind: STRING}}
    with: {{connector: filesystem, path: {folder}/copies, format: json}}
  kinds:
    columns: {{window_start: TIMESTAMP(3), kind: STRING, how_many: BIGINT, total: BIGINT}}
    with: {{connector: filesystem, path: {folder}/kinds, format: json}}
  keys:
    columns: {{window_start: TIMESTAMP(3), k: BIGINT, how_many: BIGINT, total: BIGINT}}
    with: {{connector: filesystem, path: {folder}/keys, format: json}}
pipeline:
  - {{id: read, source: numbers}}
  - {{id: copy, input: read, project: {{n: n, kind: kind}}}}
  - {{id: keep, input: copy, sink: copies}}
  - {{id: count, input: read, key_by: [kind], window: {{tumble: 5 s}}, aggregate: {{how_many: "COUNT(*)", total: "SUM(n)"}}}}
  - {{id: counted, input: count, project: [window_start, kind, how_many, total]}}
  - {{id: write, input: counted, sink: kinds}}
  - {{id: keyed, input: read, project: {{k: "n % {keys}", n: n, ts: ts}}}}
  - {{id: group, input: keyed, key_by: [k], window: {{tumble: {window} s}}, aggregate: {{how_many: "COUNT(*)", total: "SUM(n)"}}}}
  - {{id: grouped, input: group, project: [window_start, k, how_many, total]}}
  - {{id: store, input: grouped, sink: keys}}
"""
RATE, KEYS, WINDOW_S = 8000, 12_000, 24


def milliseconds(text):
    return int(datetime.datetime.fromisoformat(text).replace(tzinfo=datetime.UTC).timestamp() * 1000)


class Upgrade(test_ha.Ha, unittest.TestCase):
    commit = release.PREVIOUS

    def setUp(self):
        self.old = release.build(self.commit)
        self.random = random.Random(FAULTS)

    def test_there_and_back_and_there(self):
        self.cluster = cluster = self.start()
        self.addCleanup(cluster.close)
        text = JOB.format(folder=cluster.folder, rate=RATE, keys=KEYS, window=WINDOW_S)
        result = cluster.weir("run", "-d", str(cluster.write("upgraded.yaml", text)), build=BUILD)
        self.assertEqual(result.returncode, 0, result.stderr)
        self.job = cluster.get("/jobs/overview")["jobs"][0]["jid"]
        for build in (BUILD, self.old, BUILD):
            self.change_jobmanagers(build)
            self.check_clients()
            self.change_taskmanagers(build)
        wait_for(lambda: len(read_rows(cluster.folder / "keys")) > KEYS, "a second long window is written", 60)
        result = cluster.weir("cancel", self.job, build=self.old)
        self.assertEqual(result.returncode, 0, result.stderr)
        cluster.wait_state(self.job, "CANCELED")
        self.check_output(cluster.folder)

    def start(self):
        """Of the old release; with faults there are also certificates, which it has made."""
        arguments = {"jobmanagers": 3, "taskmanagers": 3, "build": self.old, "checkpoints": True}
        if not FAULTS:
            return Cluster(**arguments)
        folder = pathlib.Path(tempfile.mkdtemp(prefix="weir-tls-"))
        self.addCleanup(shutil.rmtree, folder)
        subprocess.run([self.old / "weir", "certs", "init", folder / "certs", "--nodes", "jobmanager:1,taskmanager:12", "--hosts", "127.0.0.1,localhost"],
                       stdout=subprocess.DEVNULL, check=True)
        return test_tls.TlsCluster(folder / "certs", **arguments)

    # --- one after the other ---

    def leave(self, daemon):
        if FAULTS and self.random.random() < 0.5:
            daemon.kill()
        else:
            self.assertEqual(daemon.stop(), 0)

    def change_jobmanagers(self, build):
        """The tasks never notice."""
        before = self.settled(self.cluster, self.job)
        for number in self.random.sample(range(3), 3):
            self.leave(self.cluster.jobmanagers[number])
            if FAULTS:
                self.new_checkpoint(self.cluster, self.job)
            self.cluster.start_jobmanager(number=number, build=build)
            self.new_checkpoint(self.cluster, self.job)
            self.check_untouched(self.cluster, self.job, before)

    def change_taskmanagers(self, build):
        """Their tasks go on elsewhere, from a checkpoint that the other release may have written."""
        for daemon in [daemon for daemon in self.cluster.taskmanagers if daemon.alive()]:
            self.leave(daemon)
            self.cluster.start_taskmanager(build=build)
            self.cluster.wait_registered(3)
            if FAULTS:
                self.cluster.start_jobmanager(number=self.cluster.kill_leader(), build=self.random.choice([build, daemon.build]))
            self.new_checkpoint(self.cluster, self.job)

    def check_clients(self):
        """Of both releases."""
        for build in (self.old, BUILD):
            for words in (["list"], ["status", self.job], ["cluster"]):
                result = self.cluster.weir(*words, build=build)
                self.assertEqual(result.returncode, 0, f"{build}/weir {' '.join(words)}: {result.stderr}")

    # --- the output ---

    def check_output(self, folder):
        """Each source's rows from the first to some last one, each once; all windows that have ended before, and what is in them."""
        copies = read_rows(folder / "copies")
        for first in (0, 1):
            part = sorted(row["n"] for row in copies if row["n"] % 2 == first)
            self.assertEqual(part, list(range(first, first + 2 * len(part), 2)), "a row was lost or doubled")
        self.assertGreater(len(copies), 5 * RATE)
        kinds = collections.defaultdict(list)
        for row in copies:
            kinds[row["n"] // 5000, row["kind"]].append(row["n"])
        self.check_windows(read_rows(folder / "kinds"), "kind", 5000, {key: (len(numbers), sum(numbers)) for key, numbers in kinds.items()})
        size = WINDOW_S * 1000
        keys = {}
        for window in range(len(copies) // size):
            for k in range(KEYS):
                numbers = [n for n in range(window * size + (k - window * size) % KEYS, (window + 1) * size, KEYS)]
                keys[window, k] = (len(numbers), sum(numbers))
        self.check_windows(read_rows(folder / "keys"), "k", size, keys)

    def check_windows(self, rows, key, size_ms, expected):
        found = {(milliseconds(row["window_start"]) // size_ms, row[key]): (row["how_many"], row["total"]) for row in rows}
        self.assertEqual(len(found), len(rows), "a window came twice")
        last = max(window for window, _ in found)
        self.assertGreater(last, 0)
        self.assertEqual(found, {place: value for place, value in expected.items() if place[0] <= last})


@soak_only
class UpgradeFromTheFirstRelease(Upgrade):
    commit = release.FIRST


@soak_only
class UpgradeFromTheSecondRelease(Upgrade):
    commit = release.SECOND


class UpgradeOfKafkaJob(unittest.TestCase):
    """Positions and cursors that one release has left with the brokers are the other's, in both directions."""

    kafka_client = "weir"

    def test_exactly_once_there_and_back_and_there(self):
        first = release.build()
        self.play(first, BUILD, first, release.build(release.PREVIOUS), BUILD)

    @soak_only
    def test_at_the_level_of_the_previous_release(self):
        previous = release.build(release.PREVIOUS)
        self.play(previous, BUILD, previous, BUILD)

    def play(self, old, *later):
        broker = kafka.broker()
        source, results, newest = (broker.topic(name, stored.PARTITIONS) for name in ("upgrade-in", "upgrade-results", "upgrade-newest"))
        environment = {"STORED_SOURCE": broker.servers, "STORED_SINKS": broker.servers}
        with Cluster(taskmanagers=0, slots=2, build=old, checkpoints=True) as cluster:
            cluster.start_taskmanager(environment)
            readers = [kafka.Reader(broker, topic, cluster.folder) for topic in (results, newest)]
            for reader in readers:
                self.addCleanup(reader.close)
            result = cluster.weir("run", "-d", str(cluster.write("kafka.yaml", stored.kafka_job(source, results, newest))), build=old)
            self.assertEqual(result.returncode, 0, result.stderr)
            delivered = stored.KafkaResults(readers)
            for step, build in enumerate((old, *later)):
                if step > 0:
                    cluster.jobmanager.stop()
                    cluster.start_jobmanager(build=build)
                    cluster.taskmanagers[-1].kill()
                    cluster.start_taskmanager(environment, build=build)
                broker.produce(source, stored.kafka_lines(step * 1500, (step + 1) * 1500))
                delivered.wait(stored.kafka_rows(0, (step + 1) * 1500))


if __name__ == "__main__":
    unittest.main()
