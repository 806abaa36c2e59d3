"""DataStream programs on real Kafka, with Weir's connectors and with their own. A model in Python gives the records."""

import collections
import os
import pathlib
import random
import tempfile
import unittest
import zipfile
from unittest import mock

import kafka
import kit
import release
from cluster import BUILD, ROOT, wait_for
from flink_programs import HERE, run_weir
from java_jars import flink_jars
from servers import large, output_of
from stream_programs import build_fat_jar, topics_jar
from test_stream_cluster import ProgramCluster

PARTITIONS = 3
SECONDS = 30


def make_events() -> list[tuple[int, str, int, int]]:
    """Each partition is in order, but they are far apart when a job reads them. Only watermarks by partition lose no event."""
    rng = random.Random(1)
    return [(rng.randrange(PARTITIONS), f"k{rng.randrange(20)}", time, rng.randrange(100)) for time in range(1000, SECONDS * 1000, 7)]


def described(topic: str, n: int) -> str:
    """What Topics.Described says about the record that Topics.Varied has written."""
    def text(content: str, choice: int) -> str:
        return "null" if choice == 0 else "<>" if choice == 1 else f"<{content}>"

    headers = " ".join(f"h{(i + 1) % 2}={text(f'x{n}', i)}" for i in range(n % 5))
    return f"p{n % 2},{n // 2},{topic},{1000 + n},CreateTime,{text(f'k{n}', n % 3)},{text(f'ü{n}', n % 4)},{headers}"


class StreamOnKafka(unittest.TestCase):
    def setUp(self) -> None:
        self.broker = kafka.broker()
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="weir-it-")))

    def reader(self, topic: str) -> kafka.Reader:
        reader = kafka.Reader(self.broker, topic, self.folder)
        self.addCleanup(reader.close)
        return reader

    def test_keys_headers_and_tombstones_are_the_same_natively_and_hosted(self) -> None:
        def weir(command: list[str], *arguments: str, connectors: str = "") -> list[str]:
            run = run_weir(self.folder, *command, "--flink", "2.2", "-p", 3, "-c", "stream.Topics", topics_jar("2.2"), "--", *arguments,
                           environment={**os.environ, "WEIR_CONNECTORS": connectors})
            self.assertEqual(run.returncode, 0, run.stderr)
            return sorted(run.stdout.splitlines())

        servers, records = self.broker.servers, self.broker.topic("records", 2)
        self.assertIn("hosted  Sink: Writer: its own schema creates the ProducerRecords", weir(["check"], "write", servers, records))
        self.assertLessEqual({"native  Source: records", "native  Sink: Writer"}, set(weir(["check"], "copy", servers, records, "copies")))
        weir(["run", "--local"], "write", servers, records)
        expected = sorted(described(records, n) for n in range(12))
        partitions = []
        for connectors in ("", "hosted"):
            copies = self.broker.topic("copies", 5)
            self.assertEqual(weir(["run", "--local"], "copy", servers, records, copies, connectors=connectors), expected)
            found = self.reader(copies).wait(lambda found: len(found) >= len(expected), "the copies")
            self.assertEqual(sorted((key, value) for *_, key, value in found), [(line[:2], line) for line in expected])
            partitions.append({key: partition for partition, _, _, key, _ in found})
        self.assertEqual(partitions[0], partitions[1])

    def test_a_record_that_cannot_be_parsed_is_named(self) -> None:
        topic = self.broker.topic("numbers", 2)
        self.broker.produce(topic, [(1, "1"), (1, "2"), (1, "three")])
        run = run_weir(self.folder, "run", "--local", "--flink", "2.2", "-c", "stream.Topics", topics_jar("2.2"), "--", "parse", self.broker.servers, topic)
        self.assertIn(f"{topic} [1] offset 2: java.lang.NumberFormatException", run.stderr)

    @large
    def test_the_connectors_of_flink_1_13_and_1_16_can_be_hosted(self) -> None:
        flink = pathlib.Path(output_of(ROOT / "tests/bench/peers/install.sh", "flink-1", "1.13.6").strip())
        jar = build_fat_jar(self.folder / "words.jar", [HERE / "stream_kafka/v1_13/FirstWords.java"], flink.glob("*.jar"))
        bundled = "org/apache/flink/api/common/functions/RuntimeContext.class"  # as in a jar whose Flink is not "provided"
        with zipfile.ZipFile(jar, "a") as fat, zipfile.ZipFile(next(flink.glob("flink-core*.jar"))) as core:
            fat.writestr(bundled, core.read(bundled))
        arguments, hosted = ["--", self.broker.servers, self.broker.topic("words", 1)], {**os.environ, "WEIR_CONNECTORS": "hosted"}
        run = run_weir(self.folder, "run", "--local", "-c", "FirstWords", jar, *arguments, environment=hosted)
        run.assert_ran_on_weir()
        self.assertEqual(run.stdout, "[a, b, c]\n")

        old = [pathlib.Path(output_of(ROOT / "tests/bench/peers/install.sh", "jar", artifact).strip())
               for artifact in ("org.apache.flink:flink-connector-kafka:1.16.0", "org.apache.kafka:kafka-clients:3.2.3")]
        jar = build_fat_jar(self.folder / "first.jar", [HERE / "stream_kafka/v1_16/FirstRecord.java"], [*flink_jars("1.20").glob("*.jar"), *old])
        run = run_weir(self.folder, "run", "--local", "--flink", "1.20", "-c", "FirstRecord", jar, *arguments, environment=hosted)
        self.assertEqual(run.stdout, "[a]\n", run.stderr)

    def test_a_hosted_connector_is_announced_and_stays_hosted(self) -> None:
        cluster = self.enterContext(ProgramCluster())
        source, sink = self.broker.topic("groupless", 1), self.broker.topic("sums", 1)
        program = ["--flink", "1.20", "-c", "stream.Topics", str(topics_jar("1.20")), "--", "sums", self.broker.servers, source, sink]
        with mock.patch.dict(os.environ, DNS_LOOKUP="resolve_canonical_bootstrap_servers_only"):
            started = cluster.weir("run", "-d", *program, timeout_s=kit.PATIENCE_S)
        self.assertRegex(started.stderr, 'step "Source: events" is hosted.*client.dns.lookup')
        cluster.await_checkpoints(started.stdout.strip())
        steps = cluster.get("/state/steps?against=sums")
        resumed = cluster.must("run", "-d", "-s", cluster.must("stop", "sums"), *program)
        self.assertEqual(cluster.get(f"/state/steps?against={resumed}"), steps)
        self.assertNotIn("has changed", cluster.must("release", "--dry-run", "--skip-check", "sums", *program))

    def test_a_hosted_legacy_producer_with_the_default_timeout_survives_the_upgrade(self) -> None:
        cluster = self.enterContext(ProgramCluster(build=release.build(release.PREVIOUS), options=["heartbeat.timeout=30 s"]))
        source, sink = self.broker.topic("events", 1), self.broker.topic("hour", 1)
        reader = self.reader(sink)

        def close_window(second: int) -> None:
            self.broker.produce(source, [(0, f"k,{second * 1000 + 500},1")])
            reader.wait(lambda found: len(found) >= second, "the sums", kit.PATIENCE_S)

        self.broker.produce(source, [(0, "k,0,1")])
        with mock.patch.dict(os.environ, WEIR_CONNECTORS="hosted"):
            started = cluster.weir("run", "-d", "--flink", "1.20", "-c", "stream.OldTopics", str(topics_jar("1.20")), "--", "sums", self.broker.servers,
                                   source, sink, timeout_s=kit.PATIENCE_S, build=cluster.build)
        self.assertEqual(started.returncode, 0, started.stderr)
        close_window(1)
        cluster.await_checkpoints("sums")
        for daemon in (cluster.taskmanagers[0], cluster.jobmanager):
            daemon.kill()
        cluster.start_jobmanager(build=BUILD)
        cluster.start_taskmanager(build=BUILD)
        close_window(2)
        wait_for(lambda: "is lowered from 3600000" in str(cluster.get("/jobs/sums").get("warnings")), "the warning")
        cluster.kill_hosts()
        close_window(3)
        self.assertEqual([record[-1] for record in reader.records()], ["k,0,1", "k,1,1", "k,2,1"])
        self.assertGreater(reader.records()[-1][1], 2, "the marker of each transaction takes an offset")

    def check_sums(self, runtime: str, main_class: str, connectors: str) -> None:
        cluster = self.enterContext(ProgramCluster(taskmanagers=2, slots=2, options=["heartbeat.timeout=30 s"]))
        source, sink = self.broker.topic("events", PARTITIONS), self.broker.topic("sums", 2)
        reader, events = self.reader(sink), make_events()

        def produce(first: int, end: int) -> None:
            self.broker.produce(source, sorted(((p, f"{key},{time},{value}") for p, key, time, value in events[first:end]), key=lambda line: line[0]))

        def await_more(count: int) -> int:
            return len(reader.wait(lambda found: len(found) > count, "more sums", kit.PATIENCE_S))

        produce(0, 1500)
        os.environ["WEIR_CONNECTORS"] = connectors
        try:
            job = cluster.submit("run", topics_jar(runtime), "-d", "-p", "2", "--flink", runtime, "-c", main_class,
                                 arguments=["sums", self.broker.servers, source, sink])
        finally:
            del os.environ["WEIR_CONNECTORS"]
        count = await_more(0)
        produce(1500, 2500)
        cluster.kill_hosts()
        count = await_more(count)
        rescaled = cluster.weir("rescale", job, "-p", "4", timeout_s=kit.PATIENCE_S)
        self.assertEqual(rescaled.returncode, 0, rescaled.stderr)
        produce(2500, len(events))
        self.broker.produce(source, [(partition, f"end,{SECONDS * 2000},0") for partition in range(PARTITIONS)])

        sums: collections.Counter[tuple[str, int]] = collections.Counter()
        for _, key, time, value in events:
            sums[key, time // 1000] += value
        await_more(len(sums) - 1)
        cluster.await_checkpoints(job)
        self.assertEqual(sorted(record[-1] for record in reader.records()), sorted(f"{key},{second},{total}" for (key, second), total in sums.items()))
        self.broker.produce(sink, [(0, "end"), (1, "end")])  # each transaction may have written to another partition
        await_more(len(sums) + 1)
        ends = [offset for _, offset, *_, value in reader.records() if value == "end"]
        self.assertGreater(sum(ends), len(sums), "the marker of each transaction takes an offset")

    def test_native_connectors_are_exactly_once(self) -> None:
        self.check_sums("2.2", "stream.Topics", "")

    def test_native_legacy_connectors_are_exactly_once(self) -> None:
        self.check_sums("1.20", "stream.OldTopics", "")

    def test_only_a_hosted_sink_warns_of_its_transactional_ids(self) -> None:
        for main_class, connectors, topic, warns in [("Topics", "hosted", "sums", True), ("OldTopics", "hosted", "sums", True),
                                                     ("Topics", "hosted", "plain", False), ("Topics", "", "sums", False)]:
            run = run_weir(self.folder, "check", "--flink", "1.20", "-c", f"stream.{main_class}", topics_jar("1.20"),
                           "--", "sums", self.broker.servers, "events", topic, environment={**os.environ, "WEIR_CONNECTORS": connectors})
            self.assertEqual((run.returncode, "the same Kafka transactional ids" in run.stdout + run.stderr), (0, warns), run)

    def test_hosted_connectors_are_exactly_once(self) -> None:
        self.check_sums("1.20", "stream.Topics", "hosted")

    def test_hosted_legacy_connectors_are_exactly_once(self) -> None:
        self.check_sums("1.20", "stream.OldTopics", "hosted")
