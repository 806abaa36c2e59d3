"""A DataStream job between Kafka topics in daily operation: its diagnoses, and all faults and procedures at parallelism 32."""

import collections
import contextlib
import json
import os
import random
import unittest
from typing import Any
from unittest import mock

import kafka
import kit
from cluster import wait_for
from java_jars import flink_jars
from servers import large, soak_only
from stored_program import SOURCES
from stream_programs import build_fat_jar, kafka_connector, new_folder
from test_stream_cluster import ProgramCluster

PARTITIONS, KEYS = 4, 200
NEIGHBOUR = """SET 'pipeline.name' = 'neighbour'; SET 'execution.checkpointing.interval' = '1 s';
CREATE TABLE numbers (n INT) WITH ('connector' = 'datagen', 'rows-per-second' = '10');
CREATE TABLE counts (k INT, c BIGINT) WITH ('connector' = 'blackhole');
INSERT INTO counts SELECT n % 5, COUNT(*) FROM numbers GROUP BY n % 5;"""
AUTOSCALING = ["enabled=true", "stabilization.interval=1 s", "metrics.window=3 s", "scale-down.interval=2 s", "scale-down.max-factor=1"]


class Orders(unittest.TestCase):
    """Feeds stream_operated/Orders.java, and computes the records that it must write."""

    def prepare(self, broker: kafka.Broker, runtime: str, **cluster: Any) -> None:
        self.broker = broker
        self.cluster = self.enterContext(ProgramCluster(options=["history.interval=1 s", "taskmanager.memory.size=2 gb"], **cluster))
        libraries = [*flink_jars(runtime).glob("*.jar"), *kafka_connector(runtime).glob("*.jar")]
        jar = build_fat_jar(new_folder() / "orders.jar", [SOURCES / "Orders.java"], libraries)
        self.source, sink = broker.topic("orders", PARTITIONS), broker.topic("totals", 2)
        self.program = ["--flink", runtime, "-c", "operated.Orders", jar, "--", broker.servers, self.source, sink]
        self.reader = self.enterContext(contextlib.closing(kafka.Reader(broker, sink, new_folder())))
        self.totals: collections.Counter[int] = collections.Counter()
        self.seconds: list[list[str]] = []

    def feed(self, partitions: int = PARTITIONS) -> None:
        """Produces the next second of event time, which closes the one before."""
        second = len(self.seconds) + 1
        dice = random.Random(second)
        orders = [(ms, dice.randrange(KEYS), dice.randrange(100)) for ms in range(1000)]
        self.broker.produce(self.source, [(ms % partitions, f"k{key},{second * 1000 + ms},{value}") for ms, key, value in orders])
        for _, key, value in orders:
            self.totals[key] += value
        self.seconds.append([f"k{key},{second},{self.totals[key]}" for key in {key for _, key, _ in orders}])

    def check_output(self, after: str) -> None:
        self.feed()
        expected = sorted(line for lines in self.seconds[:-1] for line in lines)
        found = self.reader.wait(lambda found: len(found) >= len(expected), f"the totals after {after}", kit.PATIENCE_S)
        self.assertEqual(sorted(record[-1] for record in found), expected, after)

    def cause(self, kind: str) -> str:
        """What `weir why` says about this cause, or ""."""
        return "".join(json.dumps(cause) for cause in self.cluster.get("/jobs/orders/why")["causes"] if cause["kind"] == kind)


class StreamDiagnoses(Orders):
    @soak_only
    def test_a_silent_partition_is_named(self) -> None:
        self.prepare(kafka.broker(), "1.20")
        self.cluster.must("run", "-d", "-p", 2, *self.program, "watermarks")
        self.feed()
        self.feed(PARTITIONS - 1)
        said = wait_for(lambda: self.cause("idle-split"), "the silent partition", kit.PATIENCE_S)
        for text in (said, self.cluster.must("status", "orders")):
            self.assertRegex(text, r"(?s)partition 3 of.*withIdleness")
        self.check_output("the partition has records again")
        wait_for(lambda: not self.cause("idle-split"), "the end of the wait")

    @soak_only
    def test_a_hosted_source_with_a_silent_partition_is_named(self) -> None:
        self.prepare(kafka.broker(), "2.2")
        with mock.patch.dict(os.environ, WEIR_CONNECTORS="hosted"):
            self.cluster.must("run", "-d", "-p", 2, *self.program, "watermarks")
        self.feed()
        self.feed(PARTITIONS - 1)
        self.assertRegex(wait_for(lambda: self.cause("idle-split"), "the stalled source", kit.PATIENCE_S), "orders.*whose watermark has stalled")

    @soak_only
    def test_missing_watermarks_and_a_slow_operator_are_named(self) -> None:
        def cause_while_fed(kind: str, value: int) -> str:
            self.broker.produce(self.source, [(n % PARTITIONS, f"k{n},1000,{value}") for n in range(200)])
            return self.cause(kind)

        self.prepare(kafka.broker(), "2.2")
        self.cluster.must("run", "-d", "-p", 2, *self.program, "none")
        self.assertRegex(wait_for(lambda: cause_while_fed("no-watermark", 1), "no watermark", kit.PATIENCE_S), "seconds.* gets no watermark")
        self.assertRegex(wait_for(lambda: cause_while_fed("function", -1), "the slow step", kit.PATIENCE_S), "The step .*parse cannot keep up")


class WideStream(Orders):
    def width(self) -> int:
        return int(max(vertex["parallelism"] for vertex in self.cluster.get("/jobs/orders")["vertices"]))

    def kill_processes(self) -> None:
        cluster = self.cluster
        self.feed()
        cluster.kill_hosts()
        self.check_output("the death of the JVMs")
        self.feed()
        cluster.taskmanagers[1].kill()
        cluster.start_taskmanager()
        self.check_output("the death of a TaskManager")
        self.feed()
        cluster.start_jobmanager(number=cluster.kill_leader())
        self.check_output("the death of the leader")
        self.feed()
        self.broker.run("kill")
        wait_for(lambda: self.cause("connector"), "the outage", kit.PATIENCE_S)
        self.broker.run("start")
        self.check_output("an outage of Kafka")

    def replace_jobs(self) -> None:
        cluster = self.cluster
        self.feed()
        cluster.must("savepoint", "orders")
        cluster.must("release", "orders", *self.program, "watermarks")
        self.assertEqual(self.width(), 32)
        self.check_output("a release")
        self.feed()
        settings = [word for setting in AUTOSCALING for word in ("-D", f"job.autoscaler.{setting}")]
        cluster.must("run", "-d", "-p", 32, "-s", cluster.must("stop", "orders"), *settings, *self.program, "watermarks")
        self.check_output("a savepoint")
        wait_for(lambda: self.width() < 32, "the autoscaler", kit.PATIENCE_S)
        self.check_output("autoscaling")

    @large
    def test_the_records_are_exact_and_a_neighbour_never_restarts(self) -> None:
        self.prepare(self.enterContext(contextlib.closing(kafka.Broker())), "2.2", jobmanagers=3, slots=17)
        cluster = self.cluster
        neighbour = cluster.must("run", "-d", cluster.write("neighbour.sql", NEIGHBOUR))
        cluster.await_checkpoints(neighbour)
        cluster.start_taskmanager()
        cluster.must("run", "-d", "-p", 32, *self.program, "watermarks")
        self.feed()
        self.check_output("the start")
        self.kill_processes()

        leaving = cluster.taskmanagers[-1]
        cluster.start_taskmanager()
        self.feed()
        cluster.must("cluster", "decommission", leaving.ready["rpc"])
        self.assertEqual(leaving.stop(), 0)
        self.check_output("a decommissioning")

        self.replace_jobs()
        cluster.await_checkpoints(neighbour)
        self.assertEqual(cluster.get(f"/jobs/{neighbour}/exceptions")["exceptionHistory"]["entries"], [])
        self.assertEqual(cluster.get(f"/jobs/{neighbour}/checkpoints")["counts"]["restored"], 0)
