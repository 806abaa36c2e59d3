"""A Kafka source while things change around it: partitions are added or quiet, the topic is deleted, brokers fail."""

import json
import os
import signal
import socketserver
import struct
import threading
import unittest

import kafka
import release
import test_kafka_replaced
from cluster import BUILD, SHORT_HEARTBEAT, Cluster, read_rows, wait_for
from servers import large

JOB = """
job: {name}
settings: {{execution.checkpointing.interval: 100 ms, restart-strategy.type: fixed-delay,
           restart-strategy.fixed-delay.attempts: 100, restart-strategy.fixed-delay.delay: 10 ms, {settings}}}
tables:
  numbers:
    columns: {{n: BIGINT, at: TIMESTAMP_LTZ(3)}}
    watermark: {{column: at, delay: 0 s}}
    with: {{connector: kafka, topic: {topic}, properties.bootstrap.servers: "{servers}", format: json,
           properties.fetch.max.wait.ms: 20, scan.startup.mode: earliest-offset, {options}}}
  out:
    columns: {{{columns}}}
    with: {{connector: filesystem, path: "{folder}/{name}", format: json}}
pipeline:
  - {{id: read, source: numbers}}
{steps}
"""
COPY = {"columns": "n: BIGINT, at: TIMESTAMP_LTZ(3)", "steps": "  - {id: write, input: read, sink: out}"}
COUNT = {"columns": "window_start: TIMESTAMP(3), window_end: TIMESTAMP(3), n: BIGINT",
         "steps": '  - {id: count, input: read, window: {tumble: 10 s}, aggregate: {n: "COUNT(*)"}}\n'
                  "  - {id: write, input: count, sink: out}"}
OFTEN = "scan.topic-partition-discovery.interval: 100 ms"
ADAPTIVE = ["jobmanager.scheduler=adaptive", "jobmanager.adaptive-scheduler.resource-stabilization-timeout=0 s",
            "jobmanager.adaptive-scheduler.scaling-interval.min=0 s"]


def submit(cluster, servers, topic, name="job", kind=COPY, settings="", options="", build=BUILD):
    text = JOB.format(name=name, servers=servers, topic=topic, folder=cluster.folder, settings=settings, options=options, **kind)
    (cluster.folder / name).mkdir()
    result = cluster.weir("run", "-d", str(cluster.write(f"{name}.yaml", text)), build=build)
    if result.returncode != 0:
        raise AssertionError(result.stderr)
    return result.stdout.strip()


class ChangingTopics(unittest.TestCase):
    def setUp(self):
        self.broker = kafka.broker()
        self.topic = self.broker.topic("changing")
        self.produced = 0

    def submit(self, cluster, **more):
        return submit(cluster, self.broker.servers, self.topic, **more)

    def produce(self, partitions, seconds=range(25)):
        """One record for each of these seconds into each of these partitions."""
        places = enumerate(((partition, second) for partition in partitions for second in seconds), self.produced)
        lines = [(partition, json.dumps({"n": n, "at": f"2026-01-01 00:00:{second:02}Z"})) for n, (partition, second) in places]
        self.broker.produce(self.topic, lines)
        self.produced += len(lines)

    def grow(self, count):
        self.broker.tool("resize", self.topic, count)
        self.produce(range(count))

    def check_output(self, cluster, expected=None, name="job"):
        """The column n of the output; by default every record's number, once."""
        expected = expected or list(range(self.produced))
        wait_for(lambda: len(read_rows(cluster.folder / name)) >= len(expected), f"{len(expected)} rows of {name}")
        self.assertEqual(sorted(row["n"] for row in read_rows(cluster.folder / name)), expected)

    def test_added_partitions_are_read_once_through_kills_and_rescaling(self):
        with Cluster(taskmanagers=4, slots=1, checkpoints=True, options=ADAPTIVE) as cluster:
            def subtasks():
                return cluster.get(f"/jobs/{job}/vertices/{cluster.get(f'/jobs/{job}')['vertices'][0]['id']}")["subtasks"]

            def kill_subtask(number):
                host = subtasks()[number]["taskmanager-id"]
                next(tm for tm in cluster.taskmanagers if f":{tm.ready['rpc'].rsplit(':', 1)[1]}-" in host).kill()

            def wait_running(count):
                wait_for(lambda: [task["status"] for task in subtasks()] == ["RUNNING"] * count, f"{count} subtasks run")

            job = self.submit(cluster, settings="parallelism.default: 3", options=f"{OFTEN}, properties.group.id: {self.topic}")
            wait_running(3)
            self.grow(2)
            self.check_output(cluster)
            self.assertEqual(cluster.get(f"/jobs/{job}")["restarts"], 0)
            self.grow(5)
            kill_subtask(1)  # its region restarts in the spare slot
            self.produce(range(5))
            self.check_output(cluster)
            wait_running(3)
            self.grow(6)
            # While the group has a member it takes no offsets. Rescaling does not wait for them; a cancel does.
            member = test_kafka_replaced.Member(self.broker, self.topic, self.topic)
            self.addCleanup(member.leave)
            kill_subtask(2)
            wait_running(2)
            self.grow(7)
            self.check_output(cluster)
            self.assertEqual(cluster.weir("cancel", "-d", job).returncode, 0)
            wait_for(lambda: "offsets of group" in (cluster.get(f"/jobs/{job}")["waiting-for"] or ""), "the job waits for its group")
            member.leave()
            cluster.wait_state(job, "CANCELED", deadline_s=60)
            self.check_output(cluster)
            self.assertEqual([int(line[1]) for line in self.broker.tool("committed", self.topic, self.topic)],
                             [125, 125, 100, 100, 100, 50, 25])

    @large
    def test_jobs_of_the_old_release_read_added_partitions_once_the_level_has_risen(self):
        old = release.build(release.FIRST)
        with Cluster(build=old, checkpoints=True, options=[SHORT_HEARTBEAT]) as cluster:
            self.produce([0])
            self.submit(cluster, build=old)
            self.check_output(cluster)
            cluster.taskmanagers[0].kill()
            cluster.jobmanager.stop()
            cluster.start_jobmanager(build=BUILD)
            tm = cluster.start_taskmanager(build=BUILD)
            running = self.submit(cluster, name="running", options=OFTEN)
            self.check_output(cluster, name="running")
            self.grow(2)
            wait_for(lambda: "kafka_partition_not_read" in tm.log_path.read_text(), "the partition is logged")
            self.check_output(cluster, list(range(50)), "running")
            wait_for(lambda: cluster.weir("cluster", "upgrade", "--now").returncode == 0, "the level rises")
            self.check_output(cluster, name="running")
            self.assertEqual(cluster.get(f"/jobs/{running}")["restarts"], 0)
            tm.kill()  # the old job has the default interval
            cluster.start_taskmanager(build=BUILD)
            self.check_output(cluster)

    def test_windows_say_which_partition_they_wait_for(self):
        self.broker.tool("resize", self.topic, 2)
        self.produce([0])
        with Cluster(slots=4, checkpoints=True) as cluster:
            def wait_status(name, words):
                wait_for(lambda: words in " ".join(cluster.weir("status", name).stdout.split()), f"the status says: {words}")

            job = self.submit(cluster, kind=COUNT, settings="parallelism.default: 3")
            self.submit(cluster, name="cured", kind=COUNT, settings="table.exec.source.idle-timeout: 500 ms")
            wait_status(job, f"wait for partition 1 of topic {self.topic}, where no records come; set table.exec.source.idle-timeout")
            wait_status("cured", "idle 2 splits")
            self.produce([1])
            self.check_output(cluster, [20, 20])
            wait_for(lambda: cluster.get(f"/jobs/{job}")["waiting-windows"] == [], "no window waits")
            wait_for(lambda: cluster.get("/jobs/cured")["vertices"][0]["metrics"]["idle-split-records"] > 0, "rows of idle splits")

            # Partitions that were added while the job was down are waited for: none of their rows is late.
            cluster.taskmanagers[0].kill()
            self.broker.tool("resize", self.topic, 4)
            self.produce(range(4), range(30, 41))
            cluster.start_taskmanager()
            self.check_output(cluster, [10, 20, 20, 40])

    def test_a_release_with_an_idle_timeout_closes_the_windows_that_waited(self) -> None:
        self.broker.tool("resize", self.topic, 2)
        self.produce([0])
        with Cluster(slots=4, checkpoints=True) as cluster:
            names = {f"p{parallelism}": f"parallelism.default: {parallelism}" for parallelism in (1, 3)}
            for name, settings in names.items():
                self.submit(cluster, name=name, kind=COUNT, settings=settings)
            for name, settings in names.items():
                wait_for(lambda name=name: cluster.get(f"/jobs/{name}")["waiting-windows"], "the windows wait")
                path = cluster.folder / f"{name}.yaml"
                path.write_text(path.read_text().replace(settings, f"{settings}, table.exec.source.idle-timeout: 200 ms"))
                result = cluster.weir("release", name, str(path))
                self.assertEqual(result.returncode, 0, result.stderr)
                self.check_output(cluster, [10, 10], name)

    def test_a_frozen_broker_holds_nothing_up_and_a_deleted_topic_is_named(self):
        self.grow(4)
        with Cluster(slots=8, checkpoints=True) as cluster:
            canceled = self.submit(cluster, name="canceled", settings="parallelism.default: 6", options=OFTEN)
            job = self.submit(cluster)
            self.check_output(cluster, name="canceled")
            self.check_output(cluster)
            pid = int((self.broker.folder / "broker.pid").read_text())
            os.kill(pid, signal.SIGSTOP)
            try:
                self.assertEqual(cluster.weir("cancel", canceled).returncode, 0)
                cluster.wait_state(canceled, "CANCELED")
                self.assertEqual(cluster.get(f"/jobs/{job}")["restarts"], 0)
                self.assertEqual(cluster.taskmanagers[0].stop(), 0)
            finally:
                os.kill(pid, signal.SIGCONT)
            cluster.start_taskmanager()
            self.produce(range(4))
            self.check_output(cluster)
            self.broker.tool("resize", self.topic, 0)
            cluster.wait_state(job, "FAILED")
            self.assertIn(f'topic "{self.topic}"', cluster.get(f"/jobs/{job}/exceptions")["root-exception"])

    def test_a_topic_that_was_made_anew_ends_the_job(self):
        """Restarts would succeed once the new topic is as long as the old one, and skip its first records."""
        self.produce([0])
        with Cluster(checkpoints=True) as cluster:
            job = self.submit(cluster)
            self.check_output(cluster)
            cluster.taskmanagers[0].kill()
            self.broker.tool("resize", self.topic, 0)
            self.broker.tool("create", self.topic, 1)
            self.produce([0], range(5))
            cluster.start_taskmanager()
            cluster.wait_state(job, "FAILED")
            self.assertIn("offset 25 is to be read next", cluster.get(f"/jobs/{job}/exceptions")["root-exception"])
            self.assertLess(cluster.get(f"/jobs/{job}")["restarts"], 100)


class Doorkeeper(socketserver.StreamRequestHandler):
    """The beginning of a broker. It hangs up at each request in server.cuts, once; after that it refuses the password."""

    METADATA, HANDSHAKE, VERSIONS, AUTHENTICATE = 3, 17, 18, 36
    UNSUPPORTED_VERSION, AUTHENTICATION_FAILED = 35, 58

    def handle(self):
        while size := self.rfile.read(4):
            api, version, number = struct.unpack_from(">hhi", self.rfile.read(int.from_bytes(size, "big")))
            if self.server.cuts[:1] == [api]:
                del self.server.cuts[0]
                return
            body = self.answer(api, version)
            self.wfile.write(struct.pack(">ii", 4 + len(body), number) + body)

    def answer(self, api, version):
        if api == self.VERSIONS and version > 0:
            return struct.pack(">hi", self.UNSUPPORTED_VERSION, 0)
        if api == self.VERSIONS:
            newest = {self.METADATA: 2, self.HANDSHAKE: 1, self.VERSIONS: 0, self.AUTHENTICATE: 0}
            return struct.pack(">hi", 0, len(newest)) + b"".join(struct.pack(">hhh", key, 0, last) for key, last in newest.items())
        if api == self.HANDSHAKE:
            return struct.pack(">hih5s", 0, 1, 5, b"PLAIN")
        return struct.pack(">hh14si", self.AUTHENTICATION_FAILED, 14, b"wrong password", 0)


class Logins(unittest.TestCase):
    def test_a_cut_handshake_is_tried_again_and_a_refused_password_is_not(self):
        options = ("properties.security.protocol: SASL_PLAINTEXT, properties.sasl.mechanism: PLAIN, properties.sasl.jaas.config: "
                   """'org.apache.kafka.common.security.plain.PlainLoginModule required username="u" password="${env:PASSWORD}";'""")
        server = socketserver.ThreadingTCPServer(("127.0.0.1", 0), Doorkeeper)
        with server, Cluster(taskmanagers=0, checkpoints=True) as cluster:
            cluster.start_taskmanager({"PASSWORD": "made up"})
            server.cuts = [Doorkeeper.HANDSHAKE, Doorkeeper.AUTHENTICATE]
            threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
            try:
                job = submit(cluster, f"127.0.0.1:{server.server_address[1]}", "numbers", options=options)
                cluster.wait_state(job, "FAILED")
            finally:
                server.shutdown()
            self.assertIn("wrong password", cluster.get(f"/jobs/{job}/exceptions")["root-exception"])
            self.assertEqual(server.cuts, [])


if __name__ == "__main__":
    unittest.main()
