"""Runs examples/api-logs under load and faults, and has PostgreSQL compute the same results."""

import http.server
import itertools
import json
import pathlib
import shutil
import subprocess
import sys
import threading
import time

import mmdb
from scenario import Scenario, say
from servers import output_of

ROTATION_S = 7
ROTATIONS_KEPT = 90


class Webhook(http.server.ThreadingHTTPServer):
    """Takes each Idempotency-Key once, as the receiver of an exactly-once sink must."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            length = int(self.headers["Content-Length"])
            body, status = self.rfile.read(length), self.server.status
            if status == 204 and len(body) == length:
                self.server.bodies.setdefault(self.headers["Idempotency-Key"], body)
            self.send_response(status)
            self.end_headers()

        def log_message(self, *_):
            pass

    def __init__(self):
        super().__init__(("127.0.0.1", 0), self.Handler)
        self.address = f"127.0.0.1:{self.server_port}"
        self.bodies = {}
        self.start()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def start(self):
        self.status = 204

    def refuse(self):
        self.status = 503

    def alerts(self):
        return [alert for body in list(self.bodies.values()) for alert in json.loads(body)]


def shift_rotations(path):
    for number, ending in itertools.product(range(ROTATIONS_KEPT, 0, -1), ("", ".gz")):
        old = pathlib.Path(f"{path}.{number}{ending}")
        if number == ROTATIONS_KEPT:
            old.unlink(missing_ok=True)
        elif old.exists():
            old.rename(f"{path}.{number + 1}{ending}")


def write_log(lines, path):
    """Copies a pipe to a log until it ends, and rotates the log in each of logrotate's ways in turn."""
    gzip = None
    for way in itertools.cycle(("rename", "compress", "copytruncate")):
        with open(path, "ab", buffering=0) as log:
            due = time.monotonic() + ROTATION_S
            while (chunk := lines.read1()) and time.monotonic() < due:
                log.write(chunk)
            log.write(chunk + lines.readline())
        if gzip:
            gzip.wait()
        if not chunk:
            return
        shift_rotations(path)
        if way == "copytruncate":
            shutil.copy(path, f"{path}.1")
            path.write_bytes(b"")
        else:
            path.rename(f"{path}.1")
        if way == "compress":
            gzip = subprocess.Popen(["gzip", "-1", f"{path}.1"])


class ApiLogs(Scenario):
    example, load, rate, window_s = "api-logs", "logs", 20000, 10

    def sql(self, text, login="user=weir dbname=shop"):
        return [line.split("|") for line in output_of(
            "psql", "-XqAt", "-v", "ON_ERROR_STOP=1", f"host=127.0.0.1 port={self.postgres.port} {login}", stdin=text).splitlines()]

    def set_up(self):
        self.start_kafka("access-log")
        self.postgres = self.start_server("postgres", 5432)
        self.sql(f"CREATE USER weir PASSWORD '{self.password}'; CREATE DATABASE shop OWNER weir", "user=postgres")
        self.sql(self.text_of("schema.sql"))
        # Some logins and networks of the load stay unknown.
        self.sql("""
            INSERT INTO users SELECT 'user' || n, CASE WHEN n % 7 = 0 THEN 'enterprise' WHEN n % 3 = 0 THEN 'pro' ELSE 'free' END
              FROM generate_series(0, 4900) AS n;
            CREATE TABLE networks AS SELECT ('10.' || n || '.0.0/16')::cidr AS network,
              (ARRAY(SELECT country FROM countries))[1 + floor(12 * (n / 252.0) ^ 2)] AS country FROM generate_series(0, 251) AS n""")
        self.webhook = Webhook()
        self.start_cluster()
        self.log = self.cluster.write("shop/access.log", "")
        geo = self.cluster.folder / "city.mmdb"
        geo.write_bytes(mmdb.database({network: {"country": {"iso_code": code}} for network, code in self.sql("TABLE networks")}))
        self.places |= {"127.0.0.1:8090": self.webhook.address, "/var/log/shop/access.log": self.log, "/var/lib/GeoIP/city.mmdb": geo,
                        "/run/secrets/shop": self.cluster.write("password", self.password)}
        self.submit("run", "job.sql")

    def send(self, lines):
        write_log(lines, self.log)

    def disturb(self):
        self.kill_taskmanager(15)
        self.outage(25, "PostgreSQL is killed", self.postgres, self.postgres.kill)
        self.outage(35, "the webhook answers 503", self.webhook, self.webhook.refuse)
        self.kill_leader(45)

    def newest_window_s(self):
        return float(self.sql("SELECT extract(epoch FROM coalesce(max(window_end), 'epoch')) FROM traffic")[0][0])

    def differences(self, table, columns):
        found, expected = (f"SELECT window_end, {columns} FROM {name} WHERE window_end <= to_timestamp({self.end_s})"
                           for name in (table, f"expected_{table}"))
        return self.sql(f"""SELECT 'surplus', * FROM ({found} EXCEPT ALL {expected}) AS rows;
                            SELECT 'missing', * FROM ({expected} EXCEPT ALL {found}) AS rows""")

    def count(self, table):
        return int(self.sql(f"SELECT count(*) FROM {table}")[0][0])

    def judge(self):
        self.sql(f"""CREATE UNLOGGED TABLE truth (time_ms bigint, ip inet, login text, status int, seconds float8);
                     \\copy truth FROM '{self.write_truth(self.end_s)}' CSV
                     ANALYZE; SET work_mem = '128 MB'; SET jit = off;
                     {pathlib.Path(__file__).with_name("api_logs_oracle.sql").read_text()}""")
        say("oracle", f"PostgreSQL has computed the windows of {self.count('truth'):,} requests itself")
        self.wait(lambda: len(self.webhook.alerts()) >= self.count(f"suspects WHERE window_end <= to_timestamp({self.end_s})"),
                  "the webhook has all alerts")
        self.sql(f"CREATE TABLE alerts AS SELECT * FROM json_populate_recordset(NULL::suspects, '{json.dumps(self.webhook.alerts())}')")
        for table, columns in (("traffic", "plan, country, requests, errors"), ("top_clients", "place, ip, requests, refused"),
                               ("suspects", "ip, requests, refused"), ("alerts", "ip, requests, refused")):
            self.check(f"{table}: the oracle's {self.count(f'expected_{table}')} rows, each once", self.differences(table, columns))
        self.check("percentiles are within 1%", self.sql("TABLE wrong_percentiles"))
        losses = [f"{name}: {count}" for name in ("late-records-dropped", "files-lost") if (count := self.metric(name))]
        self.check("no row was late, and no rotated file lost", losses)
        self.report_delays(self.sql(f"""SELECT extract(epoch FROM window_end), extract(epoch FROM written_at) FROM traffic
                                        WHERE window_end <= to_timestamp({self.end_s})"""), "the watermark's 0.2 s")


if __name__ == "__main__":
    sys.exit(ApiLogs.main())
