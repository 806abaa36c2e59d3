"""Any JobManager serves any request, so clients need no way to the leader's own address (FORWARD-1 to FORWARD-3)."""

import json
import re
import unittest
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import release
from cluster import BUILD, LEADER_ONLY, Cluster, request, wait_for
from servers import large
from test_access import YAML, Answer, Guarded, weir
from test_first_jobs import datagen_job

JSON = {"Content-Type": "application/json"}
CLIENT = {"Weir-Release": "0.14.2"}
JOB = "a" * 32


class Forwarding(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = cluster = self.enterContext(Guarded(slots=2, checkpoints=True, jobmanagers=3))
        self.leader = cluster.wait_leader()
        self.standby = cluster.rest_addresses[(self.leader + 1) % 3]
        wait_for(lambda: self.ask("GET /overview").status == 200, "the standby knows the leader and the level")

    def ask(self, request: str, body: str | None = None, headers: dict[str, str] | None = None, token: str | None = None) -> Answer:
        method, path = request.split()
        return self.cluster.ask(path, self.cluster.operator if token is None else token, method, body, headers or {}, address=self.standby)

    def test_the_leader_serves_no_user_whom_only_the_standby_knows(self) -> None:
        cluster, number = self.cluster, (self.leader + 1) % 3
        stale = cluster.write("stale-tokens", cluster.tokens.read_text())
        carl = weir("token", "add", "carl", "--role", "operator", "-D", f"rest.tokens.file={stale}").stdout.strip()
        cluster.jobmanagers[number].kill()
        cluster.options += ["-D", f"rest.tokens.file={stale}"]
        cluster.start_jobmanager(number=number)
        wait_for(lambda: cluster.jobmanagers[number].answers() and self.ask("GET /overview").status == 200, "the standby is back")
        self.assertEqual(self.ask("GET /overview", token=carl).status, 307)
        self.assertEqual(self.ask("GET /overview", headers={"Weir-Console": "1"}, token=carl).status, 403)

    def test_a_standby_can_be_set_to_redirect(self) -> None:
        cluster, number, console = self.cluster, (self.leader + 1) % 3, {"Weir-Console": "1"}
        cluster.jobmanagers[number].kill()
        cluster.options += ["-D", "rest.standby.redirect=true"]
        cluster.start_jobmanager(number=number)
        wait_for(lambda: cluster.jobmanagers[number].answers() and self.ask("GET /overview", headers=console).status == 200, "the standby is back")
        self.assertEqual(self.ask("GET /overview").status, 307)
        self.assertIn("42", cluster.client("anna", "sql", "-e", "SELECT 6 * 7", address=self.standby).stdout)

    def test_roles_guards_and_large_bodies(self) -> None:
        cluster = self.cluster
        reader = cluster.token_command("add", "rita", "--role", "reader").stdout.strip()
        wait_for(lambda: all(re.search(r"tokens_read.*names=3\b", daemon.log_path.read_text()) for daemon in cluster.jobmanagers), "all know the reader")
        self.assertEqual(self.ask("GET /views", token=reader).status, 200)
        script = json.dumps({"text": "CREATE VIEW cluster.default_database.one AS SELECT 1 AS n"})
        self.assertIn(self.ask("POST /sql", script, JSON, reader).status, (400, 403), "the leader knows the role too")
        self.assertEqual(self.ask("POST /sql", script, JSON, cluster.viewer).status, 403)
        self.assertEqual(self.ask("POST /sql", script, {**JSON, "Origin": "http://elsewhere.example"}).status, 403)
        self.assertEqual(self.ask("GET /jobs", token="wrong").status, 401)
        self.assertEqual(self.ask("POST /sql", script, JSON).status, 200)
        self.assertIn("no running job reads", self.ask("POST /ingest/none", "{}", JSON, token="").error)
        largest = self.ask("POST /sql", json.dumps({"text": "SHOW CATALOGS"}).rjust(4 << 20), JSON)
        self.assertEqual(largest.status, 200, largest.body)
        self.assertEqual(self.ask("GET /metrics").status, 307)
        self.assertEqual(self.ask("GET /overview", headers=LEADER_ONLY).status, 307)

        self.assertEqual(self.ask(f"POST /jobs?jobid={JOB}", datagen_job("far", rate=1), YAML).status, 202)
        cluster.wait_state(JOB, "RUNNING")
        self.assertIn(JOB, self.ask(f"GET /jobmanager/log?contains={JOB}", headers=CLIENT).body.decode(), "`weir logs` reads the leader's")
        self.assertNotIn(JOB, self.ask(f"GET /jobmanager/log?contains={JOB}").body.decode())
        self.assertIn("42", cluster.client("anna", "sql", "-e", "SELECT 6 * 7", address=self.standby).stdout)

    def test_requests_do_not_wait_for_a_replaced_leader(self) -> None:
        leader = self.cluster.jobmanagers[self.leader]
        leader.freeze()
        self.addCleanup(leader.thaw)
        with ThreadPoolExecutor(2) as pool:
            other, own = pool.map(lambda headers: self.ask("PUT /log-level?level=info", headers=headers), ({}, CLIENT))
        self.assertIn(other.status, (200, 504) if b"nothing was" not in other.body and b"no leader" not in other.body else (503,))
        self.assertIn(own.status, (200, 503), "Weir's clients repeat a request after 503")
        wait_for(lambda: self.ask("GET /overview").status == 200, "the new leader answers")


class DuringAnUpgrade(unittest.TestCase):
    @large
    def test_standbys_redirect_until_the_level_rises(self) -> None:
        def change(number: int, build: object) -> None:
            self.assertEqual(cluster.jobmanagers[number].stop(), 0)
            cluster.start_jobmanager(number=number, build=build)
            wait_for(lambda: sorted(one["role"] for one in cluster.get("/cluster")["jobmanagers"]) == ["leader", "standby", "standby"], "all are back")

        def check(statuses: list[int]) -> None:
            wait_for(lambda: sorted(request(address, "GET", "/jobs")[0] for address in cluster.rest_addresses) == statuses, f"they answer {statuses}")
            for address in cluster.rest_addresses:
                for build in (old, BUILD):
                    self.assertIn("42", cluster.weir("sql", "-m", address, "-e", "SELECT 6 * 7", build=build).stdout)
                console = urllib.request.Request(f"http://{address}/jobs", headers={"Weir-Console": "1"})
                with urllib.request.urlopen(console, timeout=30) as answer:
                    self.assertEqual(answer.url, console.full_url)

        old = release.build(release.FOURTEENTH)
        cluster = self.enterContext(Cluster(jobmanagers=3, build=old))
        first = cluster.wait_leader()
        change((first + 1) % 3, BUILD)
        check([200, 307, 307])
        change((first + 2) % 3, BUILD)
        while cluster.jobmanager.build == old:
            change(first, old)
        check([200, 307, 307])
        change(first, BUILD)
        self.assertEqual(cluster.taskmanagers[0].stop(), 0)
        cluster.start_taskmanager(build=BUILD)
        wait_for(lambda: cluster.weir("cluster", "upgrade", "--now", build=BUILD).returncode == 0, "the level rises")
        check([200, 200, 200])
