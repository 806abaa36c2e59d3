"""A cluster changes to another release under load, one daemon after the other, back again, and forward for good.

With WEIR_UPGRADE_FAULTS=SEED daemons are killed instead of asked to leave, another one dies now and then, and the cluster has TLS inside."""

import collections
import datetime
import json
import os
import pathlib
import random
import shutil
import subprocess
import tempfile
import unittest
import urllib.error
import urllib.request

import kafka
import release
import stored_console
import stored_jobs as stored
import test_ha
import test_openapi
import test_tls
from cluster import (
    BUILD,
    SHORT_ELECTION,
    SHORT_HEARTBEAT,
    Cluster,
    read_rows,
    request,
    wait_for,
)
from servers import large
from stored_console import await_running, has_rates, send, take_checkpoint, text_of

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
            return Cluster(options=[SHORT_ELECTION], **arguments)
        folder = pathlib.Path(tempfile.mkdtemp(prefix="weir-tls-"))
        self.addCleanup(shutil.rmtree, folder)
        subprocess.run([self.old / "weir", "certs", "init", folder / "certs", "--nodes", "jobmanager:1,taskmanager:12", "--hosts", "127.0.0.1,localhost"],
                       stdout=subprocess.DEVNULL, check=True)
        return test_tls.TlsCluster(folder / "certs", options=[SHORT_HEARTBEAT, SHORT_ELECTION], **arguments)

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


@large
class UpgradeFromTheFirstRelease(Upgrade):
    commit = release.FIRST


@large
class UpgradeFromTheSecondRelease(Upgrade):
    commit = release.SECOND


@large
class UpgradeFromTheThirdRelease(Upgrade):
    commit = release.THIRD


@large
class UpgradeFromTheFourthRelease(Upgrade):
    commit = release.FOURTH


@large
class UpgradeFromTheFifthRelease(Upgrade):
    commit = release.FIFTH


@large
class UpgradeFromTheSixthRelease(Upgrade):
    commit = release.SIXTH


@large
class UpgradeFromTheSeventhRelease(Upgrade):
    commit = release.SEVENTH


@large
class UpgradeFromTheEighthRelease(Upgrade):
    commit = release.EIGHTH


@large
class UpgradeFromTheNinthRelease(Upgrade):
    commit = release.NINTH


@large
class UpgradeFromTheTenthRelease(Upgrade):
    commit = release.TENTH


@large
class UpgradeFromTheEleventhRelease(Upgrade):
    commit = release.ELEVENTH


@large
class UpgradeFromTheTwelfthRelease(Upgrade):
    commit = release.TWELFTH


@large
class UpgradeFromTheThirteenthRelease(Upgrade):
    commit = release.THIRTEENTH


@large
class UpgradeFromTheFourteenthRelease(Upgrade):
    commit = release.FOURTEENTH


@large
class UpgradeFromTheSixteenthRelease(Upgrade):
    commit = release.SIXTEENTH


@large
class UpgradeFromThePatchOfTheSixteenthRelease(Upgrade):
    commit = release.SIXTEENTH_PATCH


@large
class ConsoleDuringUpgrade(unittest.TestCase):
    """What the console asks for, from 0.3.0 on: in a mixed cluster, before the level rises, after the way back, and at the new level."""

    maxDiff = None

    def test_it_answers_throughout_and_stores_nothing_before_the_level_rises(self):
        old = release.build(release.THIRD)
        folder = pathlib.Path(tempfile.mkdtemp(prefix="weir-it-"))
        self.cluster = cluster = Cluster(jobmanagers=3, taskmanagers=2, slots=4, build=old, options=stored.OPTIONS, folder=folder)
        self.addCleanup(cluster.close)
        self.old_options = cluster.options
        self.submit("old")
        self.change(BUILD, jobmanagers=[(cluster.wait_leader() + 1) % 3], taskmanagers=1)
        self.check_standbys(503)
        self.change(BUILD, jobmanagers=[(cluster.wait_leader() + 2) % 3])
        while cluster.jobmanager.build == old:
            self.change(old, jobmanagers=[cluster.wait_leader()])
        self.check_below_the_level("mixed")
        self.change(BUILD, jobmanagers=range(3), taskmanagers=2)
        self.check_below_the_level("held")
        self.change(old, jobmanagers=range(3), taskmanagers=2)
        for name in ("old", "mixed", "held"):
            cluster.wait_state(name, "RUNNING")
        self.check_nothing_new()
        self.change(BUILD, jobmanagers=range(3), taskmanagers=2)
        wait_for(lambda: cluster.weir("cluster", "upgrade", "--now").returncode == 0 and cluster.get("/cluster")["level"] == 16, "the level rises")
        self.check_at_the_level()

    def change(self, build, jobmanagers, taskmanagers=0):
        cluster = self.cluster
        cluster.options = self.old_options + (["-D", "history.interval=200 ms"] if build == BUILD else [])
        for number in jobmanagers:
            self.assertEqual(cluster.jobmanagers[number].stop(), 0)
            cluster.start_jobmanager(number=number, build=build)
            wait_for(lambda: sorted(one["role"] for one in cluster.get("/cluster")["jobmanagers"]) == ["leader", "standby", "standby"], "all are back")
        for daemon in [daemon for daemon in cluster.taskmanagers if daemon.alive()][:taskmanagers]:
            self.assertEqual(daemon.stop(), 0)
            cluster.start_taskmanager(build=build)
            cluster.wait_registered(2)

    def submit(self, name):
        """A job that runs, and one that fails."""
        for job, state in ((name, "RUNNING"), (f"{name}-failed", "FAILED")):
            text = self.text_of(job, can_write=state == "RUNNING")
            status, answer = self.cluster.http("POST", f"/jobs?jobid={job.encode().hex().ljust(32, '0')}", text.encode(), "application/yaml")
            self.assertEqual(status, 202, answer)
            self.cluster.wait_state(job, state)

    def text_of(self, name, can_write=True):
        lines = text_of(name, can_write=can_write).replace("1 h", "300 ms").replace("jobmanager.log", "jobmanager-0.log").splitlines()
        return "\n".join(["# only in the text", *(line for line in lines if "alerts." not in line)])

    def at_leader(self, *question):
        """A standby of 0.3.0 does not redirect the paths that it does not know."""
        return wait_for(lambda: (answer := request(self.cluster.address, *question))[0] not in (307, 503) and answer[:2], "the leader answers")

    def get(self, path):
        status, text = self.at_leader("GET", path)
        self.assertEqual(status, 200, f"{path}: {text}")
        document = json.loads(text)
        self.assertEqual(test_openapi.faults(test_openapi.operation_of("GET", path.partition("?")[0]).answers[200][1], document), [], path)
        return document

    def check_pages(self, *jobs):
        for path in ("/whoami", "/cluster", "/jobs/overview", "/events", "/alerts", "/history?jobs=live", "/catalog?columns=true"):
            self.get(path)
        for taskmanager in self.get("/taskmanagers")["taskmanagers"]:
            self.get(f"/taskmanagers/{taskmanager['id']}")
            self.get(f"/history?taskmanager={taskmanager['id']}")
        for job in (*jobs, *(f"{job}-failed" for job in jobs)):
            vertex = self.get(f"/jobs/{job}")["vertices"][0]["id"]
            for part in ("why", "rejected", "releases", "config", "exceptions", "checkpoints", "resource-requirements", f"vertices/{vertex}"):
                self.get(f"/jobs/{job}/{part}")
        for job in jobs:
            wait_for(lambda job=job: self.get(f"/jobs/{job}/why")["verdict"] == "well", f"{job} is well")
            wait_for(lambda job=job: self.get(f"/jobs/{job}")["weir"]["checkpoint"], f"{job} shows a checkpoint")
            self.assertIn("Not a directory", json.dumps(self.get(f"/jobs/{job}-failed/why")))
            self.assertIn("Not a directory", self.get(f"/jobs/{job}-failed/exceptions")["root-exception"])

    def check_standbys(self, status):
        """The new ones, as the console asks them."""
        def status_at(address):
            try:
                with test_openapi.OPENER.open(urllib.request.Request(f"http://{address}/overview", headers={"Weir-Console": "1"})) as answer:
                    return answer.status
            except urllib.error.HTTPError as refusal:
                with refusal:
                    return b"upgrade" in refusal.read() and refusal.status

        for number, daemon in enumerate(self.cluster.jobmanagers):
            if daemon.build == BUILD and daemon is not self.cluster.jobmanager:
                wait_for(lambda daemon=daemon: status_at(daemon.ready["rest"]) == status, f"JobManager {number} answers {status}")

    def check_below_the_level(self, name):
        cluster = self.cluster
        self.submit(name)
        self.check_pages("old", name)
        self.check_standbys(503)
        self.assertIn("upgrade", self.get("/alerts")["warning"])
        self.assertEqual([(one["number"], one["state"], one["text"]) for one in self.get(f"/jobs/{name}/releases")["releases"]], [(1, "running", None)])
        self.assertEqual([one["weir"]["resident"] for one in self.get("/taskmanagers")["taskmanagers"]], [None, None], "samples were sent")
        bounds = self.get("/jobs/old/resource-requirements")
        for method, path, body in (("POST", "/jobs/old/releases", json.dumps({"text": "x"})), ("POST", "/jobs/old/checkpoints", "{}"),
                                   ("PUT", "/jobs/old/resource-requirements", json.dumps(bounds)), ("POST", "/jobs/old/rescale", '{"parallelism": 1}'),
                                   ("POST", f"/jobs?jobid={'c' * 32}", text_of("limits"))):
            status, answer = self.at_leader(method, path, body.encode(), "application/yaml" if "jobid" in path else "application/json")
            self.assertIn(status, range(400, 500), path)
            self.assertIn("upgrade", answer, path)
        self.assertEqual(cluster.http("PUT", "/log-level?level=info")[0], 200)

    def check_nothing_new(self):
        """0.3.0 has read the whole log, so it knows the kinds of its records. It would pass over new fields."""
        folder = self.cluster.folder
        self.assertEqual(list(folder.glob("*.data/history")), [])
        log = b"".join(path.read_bytes() for path in folder.glob("*.data/log-*"))
        self.assertIn(b"held-failed", log)
        for new in (b"only in the text", b"parallelism.default"):
            self.assertNotIn(new, log)

    def check_at_the_level(self):
        cluster = self.cluster
        self.check_standbys(200)
        self.check_pages("old", "mixed", "held")
        wait_for(lambda: has_rates(cluster, "old"), "a job of 0.3.0 has a history")
        wait_for(lambda: all(one["weir"]["resident"] for one in self.get("/taskmanagers")["taskmanagers"]), "TaskManagers send samples")
        vertex = self.get("/jobs/old")["vertices"][0]["id"]
        wait_for(lambda: all(one["weir"]["splits"] for one in self.get(f"/jobs/old/vertices/{vertex}")["subtasks"]), "its tasks have samples")
        wait_for(lambda: "old-failed" in [alert["subject"] for alert in self.get("/alerts")["firing"]], "an alert")
        self.assertIsNone(self.get("/alerts")["warning"])
        self.assertIn("finished its upgrade to Weir 0.16.0", [event["text"] for event in self.get("/events")["events"]])
        self.assertTrue(take_checkpoint(cluster, "old")["checkpointId"])
        send(cluster, "PUT", "/jobs/held/resource-requirements",
             {vertex: {"parallelism": {"lowerBound": 1, "upperBound": 1}} for vertex in self.get("/jobs/held/resource-requirements")})
        wait_for(lambda: stored_console.parallelism_of(cluster, "held") == {1}, "a job shrinks")
        for number, order in ((2, {"text": self.text_of("old"), "language": "yaml"}), (3, {"back": 1})):
            send(cluster, "POST", "/jobs/old/releases", order)
            await_running(cluster, "old", number)
        self.assertTrue(self.get("/jobs/old/releases")["releases"][1]["text"])
        for name in ("old", "mixed", "held"):
            self.assertEqual(cluster.weir("stop", name).returncode, 0)
            stored_console.check_output(self, cluster.folder / name)


@large
class UpgradeOfRemainders(unittest.TestCase):
    """Up to 0.5.0, the remainder of a whole DECIMAL and an INT was a DECIMAL. Savepoints hold it as one."""

    TABLES = """
        SET 'execution.checkpointing.interval' = '200 ms';
        CREATE TABLE numbers (n BIGINT NOT NULL, d AS CAST(n AS DECIMAL(19, 0))) WITH ('connector' = 'datagen', 'rows-per-second' = '20');
        CREATE TABLE counts (n BIGINT) WITH ('connector' = 'blackhole');
        INSERT INTO counts SELECT COUNT(*) FROM """
    AS_KEY = "numbers GROUP BY MOD(d, 7)"
    BEHIND_VIEW = "(SELECT MOD(d, {}) AS rest FROM numbers) GROUP BY rest"

    def start(self, cluster: Cluster, query: str, *flags: str) -> subprocess.CompletedProcess[str]:
        return cluster.weir("run", "-d", *flags, str(cluster.write("job.sql", self.TABLES + query)))

    def save(self, cluster: Cluster, started: subprocess.CompletedProcess[str], folder: str) -> str:
        self.assertEqual(started.returncode, 0, started.stderr)
        job = started.stdout.split()[-1]
        wait_for(lambda: cluster.get(f"/jobs/{job}/checkpoints")["latest"]["completed"], "a checkpoint")
        stopped = cluster.weir("stop", job, folder)
        self.assertEqual(stopped.returncode, 0, stopped.stderr)
        return stopped.stdout.split()[-1]

    def test_the_state_is_kept_as_it_is_or_with_the_cast_that_the_manual_gives(self) -> None:
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="weir-it-"))
        with Cluster(build=release.build(release.FIFTH), checkpoints=True) as old:
            as_key, behind_view = (self.save(old, self.start(old, query), folder) for query in (self.AS_KEY, self.BEHIND_VIEW.format(7)))
        with Cluster(checkpoints=True) as new:
            self.save(new, self.start(new, self.AS_KEY, "-s", as_key), folder)
            refused = self.start(new, self.BEHIND_VIEW.format(7), "-s", behind_view)
            self.assertNotEqual(refused.returncode, 0)
            self.assertIn("DECIMAL(10, 0)", refused.stderr)
            self.save(new, self.start(new, self.BEHIND_VIEW.format("CAST(7 AS DECIMAL(10, 0))"), "-s", behind_view), folder)


class UpgradeOfKafkaJob(unittest.TestCase):
    """Positions and cursors that one release has left with the brokers are the other's, in both directions."""

    kafka_client = "weir"

    @large
    def test_exactly_once_there_and_back_and_there(self):
        first = release.build(release.FIRST)
        self.play(first, BUILD, first, release.build(release.PREVIOUS), BUILD)

    def test_at_the_level_of_the_previous_release(self):
        previous = release.build(release.PREVIOUS)
        self.play(previous, BUILD, previous, BUILD)

    def play(self, old, *later):
        broker = kafka.broker()
        source, results, newest = (broker.topic(name, stored.PARTITIONS) for name in ("upgrade-in", "upgrade-results", "upgrade-newest"))
        environment = {"STORED_SOURCE": broker.servers, "STORED_SINKS": broker.servers}
        with Cluster(taskmanagers=0, slots=2, build=old, checkpoints=True, options=[SHORT_HEARTBEAT]) as cluster:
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
