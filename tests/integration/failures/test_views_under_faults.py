"""Every answer of a view equals its query over a prefix of each Kafka partition, and answers never go back."""

import collections
import itertools
import json
import threading
import unittest
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import kafka
from cluster import SHORT_ELECTION, SHORT_HEARTBEAT, Cluster, wait_for
from servers import large
from views import Refused, Row, await_served, lookup, run, select

BUCKETS = 7
VIEW = """SET 'parallelism.default' = '{parallelism}'; SET 'execution.checkpointing.interval' = '200 ms';
    CREATE TABLE events (p INT, n BIGINT) WITH ('connector' = 'kafka', 'topic' = '{topic}', 'properties.bootstrap.servers' = '{servers}',
      'scan.startup.mode' = '{mode}', 'format' = 'json');
    CREATE OR REPLACE MATERIALIZED VIEW sums AS
      SELECT p, n % {buckets} AS bucket, COUNT(*) AS seen, SUM(n * {factor}) AS total, {factor} AS factor FROM events GROUP BY p, n % {buckets}"""


class ViewsUnderFaults(unittest.TestCase):
    lengths: collections.Counter[int]
    factor: int

    def check(self, rows: list[Row]) -> int:
        """Returns how many records the answer covers."""
        lengths: collections.Counter[int] = collections.Counter()
        for partition, _, seen, _, _ in rows:
            lengths[partition] += seen
        factor = rows[0][4] if rows else 1
        expected = [(partition, bucket, len(own := range(bucket, length, BUCKETS)), factor * (own[0] + own[-1]) * len(own) // 2, factor)
                    for partition, length in lengths.items() for bucket in range(min(BUCKETS, length))]
        self.assertCountEqual(rows, expected)
        self.assertEqual(self.lengths - lengths, {}, "the answer is older than the one before")
        self.assertGreaterEqual(factor, self.factor)
        self.lengths, self.factor = lengths, factor
        return lengths.total()

    def read(self) -> None:
        """A read may fail during a fault, but it must not give a wrong answer."""
        ways: dict[str, Callable[[], list[Row]]] = {
            "route": lambda: lookup(self.cluster, "sums"), "direct": lambda: select(self.cluster, "SELECT * FROM sums"),
            "job": lambda: select(self.cluster, "SELECT * FROM sums WHERE p < 2 UNION ALL SELECT * FROM sums WHERE p >= 2")}
        for way in itertools.cycle(["route", "direct"] * 10 + ["job"]):
            if self.stops.wait(0.01):
                return
            try:
                self.check(ways[way]())
                self.answers[way] += 1
            except Refused:
                self.answers["refused"] += 1

    def produce(self, partitions: int, count: int) -> None:
        numbers = range(self.produced, self.produced + count)
        kafka.broker().produce(self.topic, [(p, json.dumps({"p": p, "n": n})) for n in numbers for p in range(partitions)])
        self.produced += count

    def feed(self, partitions: int) -> None:
        while not self.stops.wait(0.02):
            self.produce(partitions, 20)

    def await_progress(self) -> None:
        goal = self.produced
        wait_for(lambda: self.reader.result() if self.reader.done() else self.lengths[0] > goal, "readers see new rows", 90)

    def replace_taskmanager(self) -> None:
        victim = next(daemon for daemon in self.cluster.taskmanagers if daemon.alive())
        victim.kill()
        self.cluster.start_taskmanager()

    def go_through_faults(self, parallelism: int, partitions: int, backlog: int) -> None:
        self.topic = kafka.broker().topic("events", partitions)
        cluster = self.cluster = self.enterContext(Cluster(taskmanagers=2, slots=parallelism + 2, jobmanagers=3, checkpoints=True,
                                                           options=[SHORT_ELECTION, SHORT_HEARTBEAT]))
        self.lengths = collections.Counter()
        self.answers: collections.Counter[str] = collections.Counter()
        self.factor, self.produced, self.stops = 1, 0, threading.Event()

        def define(factor: int, mode: str = "earliest-offset") -> None:
            run(cluster, VIEW.format(parallelism=parallelism, topic=self.topic, servers=kafka.broker().servers, mode=mode, buckets=BUCKETS, factor=factor))

        self.produce(partitions, backlog)
        define(1)
        await_served(cluster, "sums")
        self.assertRaisesRegex(Refused, "skips earlier rows", define, 2, "latest-offset")
        with ThreadPoolExecutor(2) as pool:
            self.reader, feeder = pool.submit(self.read), pool.submit(self.feed, partitions)
            try:
                for faults in ([self.replace_taskmanager], [lambda: define(2)],
                               [lambda: self.assertEqual(cluster.weir("rescale", "sums", "-p", str(parallelism - 1)).returncode, 0)],
                               [lambda: define(2)], [lambda: define(3), lambda: define(4), cluster.kill_leader], [lambda: define(5), self.replace_taskmanager]):
                    for fault in faults:
                        fault()
                    await_served(cluster, "sums", deadline_s=120)
                    self.await_progress()
            finally:
                self.stops.set()
        feeder.result()
        self.reader.result()
        wait_for(lambda: self.check(lookup(cluster, "sums")) == partitions * self.produced, "the view has all rows")
        self.assertEqual(self.factor, 5)
        self.assertTrue(all(self.answers[way] for way in ("route", "direct", "job")), self.answers)

    def test_kills_rescaling_and_replacement(self) -> None:
        self.go_through_faults(parallelism=3, partitions=4, backlog=50_000)

    @large
    def test_the_same_on_a_wide_cluster(self) -> None:
        self.go_through_faults(parallelism=32, partitions=128, backlog=15_000)
