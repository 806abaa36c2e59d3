"""Every form of a literal secret is refused, or stays out of checkpoints, backups, logs and responses."""

import http.server
import threading
import unittest
from typing import Any

from cluster import Cluster, wait_for

CANARY = "zq7planted"
# Each form is a part of the script below. The server must get those that are sent.
CERTAIN = [{"login": "me:{}@"}, {"query": "?password={}"}, {"header": "Authorization"}, {"header": "Cookie"}, {"header": "Private-Token"},
           {"setting": "'pipeline.global-job-parameters.db.password' = '{}'"},
           {"setting": "'pipeline.global-job-parameters.db' = 'postgres://me:a#{}@db/shop'"}]
SUSPECTED = [{"login": "{}@"}, *({"query": f"?a=1&{name}={{}}"} for name in ("access_key", "api_key", "token", "sig", "X-Amz-Signature")),
             {"header": "X-Shop-Key"}, {"setting": "'pipeline.global-job-parameters.aws_secret_access_key' = '{}'"}]
ANY_HEADER = {"header": "X-Tenant"}
IN_LIST = {"setting": "'pipeline.global-job-parameters' = 'limit:5,db.password:{}'"}
SCRIPT = """-- was: https://host/?access_key={secret}
    SET 'pipeline.name' = '{name}'; SET 'execution.checkpointing.interval' = '200 ms'; {setting}
    CREATE TABLE ticks (n INT) WITH ('connector' = 'datagen', 'rows-per-second' = '5');
    CREATE TABLE cluster.default_database.{name} (n INT) WITH (
      'connector' = 'http-sink', 'format' = 'json', 'url' = 'http://{login}127.0.0.1:{port}/{name}{query}'{header});
    INSERT INTO cluster.default_database.{name} SELECT n FROM ticks"""


class SecretForms(unittest.TestCase):
    def setUp(self) -> None:
        requests: dict[str, str] = {}
        self.requests = requests
        self.shown: list[str] = []

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                self.rfile.read(int(self.headers["Content-Length"]))
                requests[self.path[1:].partition("?")[0]] = f"{self.path} {self.headers}"
                self.send_response(200)
                self.end_headers()

            def log_message(self, *_: Any) -> None:
                """Requests are not logged."""

        self.web = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler))
        threading.Thread(target=self.web.serve_forever, args=(0.05,), daemon=True).start()
        self.addCleanup(self.web.shutdown)

    def submit(self, cluster: Cluster, name: str, form: dict[str, str]) -> bool:
        secret = f"{CANARY}{name}"
        text = SCRIPT.format(name=name, secret=secret, port=self.web.server_address[1], login=form.get("login", "").format(secret),
                             query=form.get("query", "").format(secret),
                             header=f", 'http.sink.header.{form['header']}' = '{secret}'" if "header" in form else "",
                             setting=f"SET {form['setting'].format(secret)};" if "setting" in form else "")
        result = cluster.weir("run", "-d", cluster.write("planted.sql", text))
        self.shown.append(result.stdout + result.stderr)
        return bool(result.returncode == 0)

    def check(self, options: list[str], accepted: list[dict[str, str]], refused: list[dict[str, str]]) -> None:
        cluster = self.enterContext(Cluster(slots=len(accepted), checkpoints=True, options=options))
        for form in refused:
            self.assertFalse(self.submit(cluster, "refused", form), form)
            self.assertIn("${env:NAME}", self.shown[-1])
        jobs = {f"job{number}": form for number, form in enumerate(accepted)}
        for name, form in jobs.items():
            self.assertTrue(self.submit(cluster, name, form), self.shown[-1])
        wait_for(lambda: self.requests.keys() == jobs.keys(), "every job has sent a request")
        for name, form in jobs.items():
            if "setting" not in form:
                self.assertIn("Authorization: Basic" if "login" in form else CANARY + name, self.requests[name])
            self.assertEqual(cluster.weir("savepoint", name, cluster.folder / "checkpoints" / "saved").returncode, 0)
            paths = [f"/catalog/{name}", *(f"/jobs/{name}{part}" for part in ("", "/plan", "/config", "/releases", "/exceptions", "/why"))]
            self.shown += [str(cluster.get(path)) for path in paths]
        self.shown.append(str(cluster.get("/events")))
        self.assertEqual([text for text in self.shown if CANARY in text], [])
        daemons = [cluster.jobmanager, *cluster.taskmanagers]
        for daemon in daemons:
            daemon.kill()
        files = [path for path in (cluster.folder / "checkpoints").rglob("*") if path.is_file()] + [daemon.log_path for daemon in daemons]
        self.assertTrue([path for path in files if b"X-Shop-Key" in path.read_bytes()], "the search can see the options")
        self.assertEqual([path for path in files if CANARY.encode() in path.read_bytes()], [])

    def test_by_default(self) -> None:
        self.check([], CERTAIN + SUSPECTED, [])

    def test_with_a_backup(self) -> None:
        self.check(["cluster.backup.enabled=true"], [*CERTAIN, *SUSPECTED, ANY_HEADER], [])

    def test_when_literals_are_refused(self) -> None:
        self.check(["cluster.backup.enabled=true", "security.passwords.refuse-literal=true"], [*SUSPECTED, ANY_HEADER], [*CERTAIN, IN_LIST])
