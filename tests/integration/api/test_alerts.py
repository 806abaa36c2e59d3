"""Alerts of real daemons, as `weir alerts`, the log and a webhook on loopback get them."""

import datetime
import http.server
import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import threading
import time
import unittest

import release
from cluster import BUILD, DEADLINE_S, SHORT_HEARTBEAT, Cluster, free_ports, wait_for
from servers import large, soak_only
from test_first_jobs import datagen_job
from test_sql_http import post
from test_tls import TlsCluster, certs

SECRET = "s3cr3t-path"
QUICK = ["history.interval=100 ms", "alerts.lost.for=300 ms", SHORT_HEARTBEAT]

BROKEN = """\
job: {job}
settings: {{{settings}}}
tables:
  input:
    columns: {{id: BIGINT}}
    with: {{connector: filesystem, path: "{path}", format: json}}
  output:
    columns: {{id: BIGINT}}
    with: {{connector: blackhole}}
pipeline:
  - {{id: read, source: input}}
  - {{id: write, input: read, sink: output}}
"""

TEN_MINUTES_BEHIND = """\
job: {job}
settings: {{{settings}}}
tables:
  input:
    columns: {{id: BIGINT, ts: "TIMESTAMP_LTZ(3)"}}
    watermark: {{column: ts, delay: 0 ms}}
    with: {{connector: datagen, rows-per-second: 100, start-time: "{start}", fields.ts.kind: time, fields.ts.step: 10 ms}}
  output:
    columns: {{id: BIGINT, ts: "TIMESTAMP_LTZ(3)"}}
    with: {{connector: blackhole}}
pipeline:
  - {{id: read, source: input}}
  - {{id: write, input: read, sink: output}}
"""


def behind_job(job, settings):
    start = datetime.datetime.now(datetime.UTC) - datetime.timedelta(minutes=10)
    return TEN_MINUTES_BEHIND.format(job=job, settings=settings, start=f"{start:%Y-%m-%d %H:%M:%S}")


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        receiver = self.server.receiver
        message = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        status = receiver.status
        receiver.requests.append((self.path, self.headers["Content-Type"], status, message))
        if status is None:
            receiver.closed.wait()
            return
        self.send_response(status)
        self.send_header("Location", "/elsewhere")
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass


class Receiver:
    """A webhook that answers with `status`, or never if that is None. It listens from start() on."""

    def __init__(self):
        (self.port,) = free_ports(1)
        self.status = 204
        self.requests = []
        self.closed = threading.Event()
        self.server = None

    def start(self):
        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", self.port), Handler)
        self.server.receiver = self
        threading.Thread(target=self.server.serve_forever, args=(0.02,), daemon=True).start()

    def close(self):
        self.closed.set()
        if self.server:
            self.server.shutdown()
            self.server.server_close()

    def accepted(self, rule):
        return [message for _, _, status, message in self.requests if status == 204 and message["rule"] == rule]

    def story(self, rule):
        return [(message["status"], message["subject"]) for message in self.accepted(rule)]


class Alerts(unittest.TestCase):
    def start(self, options=(), listens=True, **shape):
        self.receiver = Receiver()
        if listens:
            self.receiver.start()
        url = f"alerts.webhook.url=http://127.0.0.1:{self.receiver.port}/{SECRET}"
        self.cluster = Cluster(options=[*QUICK, url, *options], **shape)
        self.addCleanup(self.cluster.close)
        self.addCleanup(self.receiver.close)

    def submit(self, text):
        result = self.cluster.weir("run", "-d", str(self.cluster.write("job.yaml", text)))
        self.assertEqual(result.returncode, 0, result.stderr)
        return result.stdout.strip()

    def submit_broken(self, name, settings=""):
        """`weir run` is not used, since it would report the failure."""
        text = BROKEN.format(job=name, settings=settings, path=self.cluster.write("broken/rows.json", "no JSON\n").parent)
        job = f"{len(self.cluster.get('/jobs')['jobs']) + 1:032x}"
        status, answer = self.cluster.http("POST", f"/jobs?jobid={job}", text.encode(), "application/yaml")
        self.assertEqual(status, 202, answer)
        return job

    def firing(self, rule):
        return [alert for alert in self.cluster.get("/alerts")["firing"] if alert["rule"] == rule]

    def webhook(self):
        return self.cluster.get("/alerts")["webhook"]

    def wait_story(self, rule, *story):
        wait_for(lambda: len(self.receiver.story(rule)) >= len(story) and self.webhook()["owed"] == 0, f"the webhook has got {story}")
        self.assertEqual(self.receiver.story(rule), list(story))

    def wait_error(self, text):
        wait_for(lambda: text in (self.webhook()["lastError"] or ""), f"the webhook's error has {text!r}")

    def test_a_failure_begins_and_ends_once_although_the_webhook_is_down_and_refuses(self):
        self.start(listens=False)
        quiet = self.submit_broken("quiet", "alerts.off: failed")
        self.cluster.wait_state(quiet, "FAILED")
        table = f"CREATE TABLE t (id BIGINT) WITH ('connector' = 'filesystem', 'path' = '{self.cluster.folder}/broken', 'format' = 'json');"
        select = post(self.cluster, f"{table} SELECT * FROM t")["results"][-1]["resultId"]
        self.cluster.wait_state(select, "FAILED")
        job = self.submit_broken("cars")
        (alert,) = wait_for(lambda: self.firing("failed"), "an alert fires")
        self.assertEqual((alert["subject"], alert["job"]), ("cars", job))
        self.wait_error("connect")
        shown = self.cluster.weir("alerts").stdout
        self.assertRegex(shown, r"failed .* cars has failed: .*rows\.json")
        self.assertIn(f"Alerts are sent to 127.0.0.1:{self.receiver.port}.\nThe last request failed", shown)

        self.submit(datagen_job("cars", rate=10))
        wait_for(lambda: not self.firing("failed"), "the alert has ended")
        self.receiver.status = 500
        self.receiver.start()
        self.wait_error("500")
        self.receiver.status = 204
        self.wait_story("failed", ("firing", "cars"), ("resolved", "cars"))
        self.assertEqual({(message["id"], message["since"], message["job"]) for message in self.receiver.accepted("failed")},
                         {(alert["id"], alert["since"], job)})
        self.assertEqual({request[:2] for request in self.receiver.requests}, {(f"/{SECRET}", "application/json")})
        self.assertIsNone(self.webhook()["lastError"])
        log = self.cluster.jobmanager.log_path.read_text()
        self.assertEqual([log.count(f"id={alert['id']} "), log.count("event=alert_began"), log.count("event=alert_ended")], [2, 1, 1])
        self.assertNotIn(SECRET, log + shown + self.cluster.http("GET", "/jobmanager/config")[1])

    def test_wrong_settings_are_refused(self):
        for setting, text in (("alerts.off=behind,slow", '"slow"; expected some of'), (f"alerts.webhook.url=ftp://h/{SECRET}", "expected http://")):
            for command in ([BUILD / "weir", "config", "check"], [BUILD / "weir-jobmanager", "-D", "jobmanager.rpc.port=0", "-D", "rest.port=0"]):
                with self.subTest(setting=setting, command=command[0].name), tempfile.TemporaryDirectory() as folder:
                    result = subprocess.run([*command, "-D", f"jobmanager.data.dir={folder}", "-D", setting], stdin=subprocess.DEVNULL,
                                            env={**os.environ, "WEIR_HOME_DIR": folder}, capture_output=True, text=True, timeout=DEADLINE_S, check=False)
                    self.assertNotEqual(result.returncode, 0)
                    self.assertIn(text, result.stderr)
                    self.assertNotIn(SECRET, result.stderr)

    @soak_only
    def test_a_silent_webhook_holds_nothing_up_and_a_redirect_is_not_followed(self):
        self.start()
        self.receiver.status = None
        self.submit_broken("first")
        wait_for(lambda: self.receiver.requests, "the webhook is asked")
        self.submit_broken("second")
        wait_for(lambda: len(self.firing("failed")) == 2, "both alerts fire")
        self.wait_error("timed out")
        self.receiver.status = 307
        self.wait_error("redirects are not followed")
        self.receiver.status = 204
        self.wait_story("failed", ("firing", "first"), ("firing", "second"))
        self.assertEqual({request[0] for request in self.receiver.requests}, {f"/{SECRET}"})

    @soak_only
    def test_jobs_have_limits_of_their_own(self):
        self.start(["alerts.behind.for=200 ms", "alerts.off=lost"], slots=4, checkpoints=True)
        refused = self.cluster.weir("run", "-d", str(self.cluster.write("job.yaml", behind_job("wrong", "alerts.off: memory"))))
        self.assertIn("which are the rules about a job", refused.stderr)
        patient = self.submit(behind_job("patient", "alerts.behind.time: 1 h"))
        wait_for(lambda: self.cluster.get(f"/jobs/{patient}/metrics?get=watermarkLag"), "the first job has a watermark")
        self.submit(behind_job("late", ""))
        self.wait_story("behind", ("firing", "late"))
        self.assertRegex(self.firing("behind")[0]["text"], r"^is 1\d min behind")
        self.cluster.weir("cancel", "late")
        self.wait_story("behind", ("firing", "late"), ("resolved", "late"))

        self.submit_broken("flapping", "restart-strategy.type: fixed-delay, restart-strategy.fixed-delay.attempts: 1000, alerts.restarts.count: 2, "
                           "restart-strategy.fixed-delay.delay: 200 ms")
        self.wait_story("restarts", ("firing", "flapping"))
        post(self.cluster, "SET 'alerts.checkpoint.age' = '1 s'; SET 'execution.checkpointing.interval' = '100 ms'; SET 'parallelism.default' = '9';"
             "SET 'pipeline.name' = 'unplaced'; CREATE TABLE a (n BIGINT) WITH ('connector' = 'datagen');"
             "CREATE TABLE b (n BIGINT) WITH ('connector' = 'blackhole'); INSERT INTO b SELECT n FROM a")
        self.wait_story("checkpoint", ("firing", "unplaced"))

    @soak_only
    def test_a_taskmanager_is_missed_only_if_it_was_not_stopped_in_order(self):
        self.start(["heartbeat.timeout=5 s"], taskmanagers=3)
        self.wait_counted()
        self.assertEqual(self.cluster.taskmanagers[0].stop(), 0)
        self.cluster.taskmanagers[1].kill()
        self.cluster.wait_registered(1)
        self.wait_story("lost", ("firing", "TaskManager on 127.0.0.1"))
        self.assertIn("(1 of the 2 there)", self.firing("lost")[0]["text"])
        self.cluster.start_taskmanager()
        self.wait_story("lost", ("firing", "TaskManager on 127.0.0.1"), ("resolved", "TaskManager on 127.0.0.1"))

    def wait_counted(self):
        """Returns when the leader has counted the TaskManagers, and heard them since. Each alert proves one of its looks."""
        def heard():
            return [tm["timeSinceLastHeartbeat"] for tm in self.cluster.get("/taskmanagers")["taskmanagers"]]

        for name in ("one", "two"):
            before = max(heard())
            wait_for(lambda before=before: min(heard()) > before, "all TaskManagers are heard")
            self.submit_broken(name)
            wait_for(lambda name=name: any(alert["subject"] == name for alert in self.firing("failed")), "the leader has looked")

    @soak_only
    def test_a_new_leader_raises_nothing_twice_delivers_what_is_owed_and_misses_machines(self):
        self.start(["heartbeat.timeout=5 s"], jobmanagers=3, taskmanagers=2)
        self.wait_counted()
        self.wait_story("failed", ("firing", "one"), ("firing", "two"))
        self.receiver.status = 500
        self.submit_broken("owed")
        self.wait_error("500")
        ids = [alert["id"] for alert in self.firing("failed")]
        leader = self.cluster.kill_leader()
        self.cluster.taskmanagers[0].kill()
        self.receiver.status = 204
        gone = {f"JobManager {self.cluster.addresses[leader]}", "TaskManager on 127.0.0.1"}
        wait_for(lambda: {alert["subject"] for alert in self.firing("lost")} == gone, "the new leader misses both")
        self.assertEqual([alert["id"] for alert in self.firing("failed")], ids)
        self.cluster.start_jobmanager(number=leader)
        self.cluster.start_taskmanager()
        self.submit(datagen_job("one", rate=10))
        wait_for(lambda: not self.firing("lost"), "both are back")
        self.wait_story("failed", ("firing", "one"), ("firing", "two"), ("firing", "owed"), ("resolved", "one"))
        self.assertEqual(sorted(self.receiver.story("lost")), sorted((status, subject) for status in ("firing", "resolved") for subject in gone))

    @soak_only
    def test_certificates_that_end_soon(self):
        with tempfile.TemporaryDirectory() as folder:
            directory = pathlib.Path(folder) / "certs"
            certs("init", directory, "--nodes", "jobmanager:1,taskmanager:1", "--days", "3")
            with TlsCluster(directory, [SHORT_HEARTBEAT]) as self.cluster:
                wait_for(lambda: {alert["subject"] for alert in self.firing("certificate")} == {"The leading JobManager", "TaskManager on 127.0.0.1"},
                         "both certificates raise an alert", 60)
                text = self.cluster.http("GET", "/metrics?level=job")[1]
                for name in ("weir_jobmanager_certificateEndTime", "weir_taskmanager_certificateEndTime"):
                    self.assertAlmostEqual(int(re.search(rf"^{name}\S* (\d+)$", text, re.MULTILINE)[1]) / 1000, time.time() + 3 * 86400, delta=7200)
                certs("renew", directory, "--days", "90")
                wait_for(lambda: not self.firing("certificate"), "the alerts have ended", 60)

    @soak_only
    def test_a_state_that_fills_the_budget(self):
        self.start(["taskmanager.memory.size=256 mb", "alerts.memory.percent=5", "alerts.memory.for=200 ms"])
        post(self.cluster, "SET 'pipeline.name' = 'grows'; CREATE TABLE a (s STRING) WITH ('connector' = 'datagen', "
             "'rows-per-second' = '20000', 'fields.s.length' = '200'); CREATE TABLE b (s STRING, n BIGINT) WITH ('connector' = 'blackhole');"
             "INSERT INTO b SELECT s, COUNT(*) FROM a GROUP BY s")
        subject = f"TaskManager {self.cluster.get('/taskmanagers')['taskmanagers'][0]['id']}"
        self.wait_story("memory", ("firing", subject))
        self.cluster.weir("cancel", "grows")
        self.wait_story("memory", ("firing", subject), ("resolved", subject))

    @large
    def test_alerts_wait_for_the_end_of_an_upgrade(self):
        previous = release.build(release.THIRD)
        self.start(taskmanagers=0)
        self.cluster.jobmanager.stop()
        options, self.cluster.options = self.cluster.options, []
        shutil.rmtree(self.cluster.folder / "jobmanager.data")
        self.cluster.start_jobmanager(build=previous)
        old = self.cluster.start_taskmanager(build=previous)
        self.cluster.wait_registered(1)
        self.cluster.jobmanager.stop()
        self.cluster.options = options
        self.cluster.start_jobmanager()
        self.cluster.wait_state(self.submit_broken("early"), "FAILED")
        wait_for(lambda: self.cluster.get("/jobmanager/metrics?get=numFailedJobs") == [{"id": "numFailedJobs", "value": "1"}], "the leader has looked")
        self.assertEqual(self.firing("failed"), [])
        self.assertIn("weir cluster upgrade", self.cluster.weir("alerts").stderr)
        refused = self.cluster.weir("run", "-d", str(self.cluster.write("job.yaml", behind_job("own", "alerts.off: behind"))))
        self.assertIn("weir cluster upgrade", refused.stderr)
        old.stop()
        wait_for(lambda: self.cluster.weir("cluster", "upgrade", "--now").returncode == 0, "the level rises")
        self.wait_story("failed", ("firing", "early"))


if __name__ == "__main__":
    unittest.main()
