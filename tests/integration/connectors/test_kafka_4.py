"""What differs with Kafka 4, on a broker of its own. `make soak T=kafka-4` also runs the Kafka tests of `make test-full` with that release."""

import ctypes
import json
import pathlib
import re
import time
import unittest

import kafka
from cluster import ROOT, Cluster, Daemon, free_port_row
from servers import large, output_of
from test_kafka_secure import PASSWORD, READERS, SCRAM_USER, SECURITY, WRONG, login
from test_kafka_tables import BOUNDED, RESTARTS, Scripts

VERSION = "4.4.0"  # as in tests/soak.py
SHIPPED = ROOT / "build-rdkafka" / "prefix" / "lib"
MECHANISMS = ("SCRAM-SHA-256", "SCRAM-SHA-512")
EXACTLY_ONCE = {"sink.delivery-guarantee": "exactly-once"}
NO_RESTART = "SET 'execution.checkpointing.interval' = '200 ms'; SET 'restart-strategy.type' = 'none'; SET 'table.dml-sync' = 'true';"


class ScramBroker(kafka.Broker):
    def __init__(self) -> None:
        port = free_port_row(3)
        self.login_servers = f"127.0.0.1:{port + 2}"
        listeners = f"PLAINTEXT://127.0.0.1:{port},LOGIN://{self.login_servers}"
        super().__init__([f"listeners={listeners},CONTROLLER://127.0.0.1:{port + 1}", f"advertised.listeners={listeners}",
                          "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,LOGIN:SASL_PLAINTEXT",
                          f"sasl.enabled.mechanisms={','.join(MECHANISMS)}",
                          *(f"listener.name.login.{name.lower()}.sasl.jaas.config={SECURITY}.scram.ScramLoginModule required;" for name in MECHANISMS)],
                         port, {"KAFKA_VERSION": VERSION})

    def add_user(self) -> None:
        for name in MECHANISMS:
            self.run("tool", "kafka.admin.ConfigCommand", "--bootstrap-server", self.servers, "--alter", "--entity-type", "users",
                     "--entity-name", SCRAM_USER, "--add-config", f"{name}=[password={PASSWORD}]")


def librdkafka_of(taskmanager: Daemon) -> int:
    """The version of the library that it has loaded."""
    paths = re.findall(r"/\S*librdkafka\.so\S*", pathlib.Path(f"/proc/{taskmanager.process.pid}/maps").read_text())
    return int(ctypes.CDLL(paths[0]).rd_kafka_version()) >> 8


@large
class Kafka4(Scripts, unittest.TestCase):
    broker: ScramBroker

    @classmethod
    def setUpClass(cls) -> None:
        if not SHIPPED.exists():
            output_of("make", "-C", ROOT, "librdkafka")
        cls.broker = ScramBroker()
        cls.addClassCleanup(cls.broker.close)
        cls.broker.add_user()

    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster(taskmanagers=0, slots=8, checkpoints=True, options=("heartbeat.timeout=30 s",)))

    def add_taskmanager(self, libraries: pathlib.Path | str = SHIPPED) -> Daemon:
        return self.cluster.start_taskmanager({"PASSWORD": PASSWORD, "WRONG": WRONG, "LD_LIBRARY_PATH": str(libraries)})

    def scram(self, mechanism: str, secret: str = "PASSWORD") -> dict[str, str]:
        properties = {"bootstrap.servers": self.broker.login_servers, "security.protocol": "SASL_PLAINTEXT", **login(mechanism, secret)}
        return {f"properties.{key}": value for key, value in properties.items()}

    def failure(self, script: str) -> str:
        result = self.try_script(NO_RESTART + script)
        self.assertNotEqual(result.returncode, 0)
        return str(result.stdout + result.stderr)

    def failures_of_logins(self, secret: str) -> list[str]:
        topic, options = self.broker.topic("refused"), self.scram("SCRAM-SHA-512", secret)
        return [*(self.failure(self.table("t", "n INT", topic, {**options, **more}) + "INSERT INTO t VALUES (1);") for more in ({}, EXACTLY_ONCE)),
                *(self.failure(self.table("t", "n INT", topic, {**options, "scan.client": reader}) + self.into_folder("SELECT n FROM t")[0])
                  for reader in READERS)]

    def test_scram_serves_both_sinks_and_both_readers(self) -> None:
        self.add_taskmanager()
        for mechanism in MECHANISMS:
            topic, options = self.broker.topic("scram", 2), self.scram(mechanism)
            for n, more in enumerate(({}, EXACTLY_ONCE)):
                self.run_script(NO_RESTART + self.table("t", "n INT", topic, {**options, **more}) + f"INSERT INTO t VALUES ({n});")
            reader = kafka.Reader(self.broker, topic, self.cluster.folder)
            self.addCleanup(reader.close)
            reader.wait(lambda records: len(records) == 2, "the transaction's marker is written", 120)
            for client in READERS:
                with self.subTest(mechanism, reader=client):
                    table = self.table("t", "n INT, epoch INT METADATA FROM 'leader-epoch'", topic, {**options, **BOUNDED, "scan.client": client})
                    self.assertEqual(self.select(table, "SELECT * FROM t"), [(0, 0), (1, 0)])

    def test_transactions_with_scram_lose_and_double_nothing_when_taskmanagers_die(self) -> None:
        taskmanager = self.add_taskmanager()
        topic, options = self.broker.topic("given", 3), self.scram("SCRAM-SHA-512")
        readers = []
        for client in READERS:
            copy = self.broker.topic("copy", 2)
            tables = self.table("t", "n INT", topic, {**options, "scan.client": client}) + self.table("u", "n INT", copy, {**options, **EXACTLY_ONCE})
            self.run_script(f"SET 'pipeline.name' = '{client}';" + RESTARTS + tables + "INSERT INTO u SELECT n FROM t;", "-d")
            readers.append(kafka.Reader(self.broker, copy, self.cluster.folder))
            self.addCleanup(readers[-1].close)
        step, kills = 3000, 3
        for kill in range(kills):
            producer = kafka.Producer(self.broker, topic, [f"{n % 3}\t{json.dumps({'n': n})}" for n in range(kill * step, (kill + 1) * step)], 1000)
            for reader in readers:
                reader.wait(lambda records, kill=kill: len(records) > kill * step, "new rows are committed", 120)
            taskmanager.kill()
            taskmanager = self.add_taskmanager()
            producer.join()
            self.assertIsNone(producer.failure)
        for reader in readers:
            records = reader.wait(lambda records: len({record[4] for record in records}) == kills * step, "all rows are committed", 120)
            self.assertEqual(sorted(json.loads(record[4])["n"] for record in records), list(range(kills * step)))

    def test_a_wrong_password_does_not_blame_a_current_library(self) -> None:
        self.add_taskmanager()
        for text in self.failures_of_logins("WRONG"):
            self.assertIn("invalid credentials", text)
            self.assertNotIn("or later is needed", text)

    def test_an_older_library_is_named_as_the_cause(self) -> None:
        taskmanager = self.add_taskmanager(libraries="")
        self.cluster.wait_registered(1)
        if librdkafka_of(taskmanager) >= 0x020601:
            self.skipTest("this build's librdkafka can log in")
        for text in self.failures_of_logins("PASSWORD"):
            self.assertRegex(text, r"If the password is right: librdkafka 2\.\d\.\d cannot .* 2\.6\.1 or later is needed, as in Weir's package and tarball")

    def test_a_timestamp_that_is_too_far_ahead_is_named(self) -> None:
        self.add_taskmanager()
        ahead_ms = int(time.time() + 7200) * 1000
        for more in ({}, EXACTLY_ONCE):
            table = self.table("t", "n INT, ts TIMESTAMP_LTZ(3) METADATA FROM 'timestamp'", self.broker.topic("ahead"), more)
            self.assertIn("message.timestamp.after.max.ms", self.failure(table + f"INSERT INTO t VALUES (1, TO_TIMESTAMP_LTZ({ahead_ms}, 3));"))
