"""The routes below /sql."""

import json
import unittest

import release
from cluster import BUILD, SHORT_HEARTBEAT, Cluster, wait_for
from servers import large

NOWHERE = "CREATE TABLE nowhere (n BIGINT) WITH ('connector' = 'blackhole');\n"
TICKS = "CREATE TABLE ticks (n BIGINT) WITH ('connector' = 'datagen', 'rows-per-second' = '100');\n"


def numbers(count):
    """A table with the numbers below count."""
    return ("CREATE TABLE numbers (n BIGINT) WITH ('connector' = 'datagen', 'rows-per-second' = '0', "
            f"'fields.n.kind' = 'sequence', 'fields.n.start' = '0', 'fields.n.end' = '{count - 1}');\n")


def post(cluster, text, status=200, path="/sql", **members):
    got, answer = cluster.http("POST", path, json.dumps({"text": text, **members}).encode(), "application/json")
    assert got == status, f"{got} {answer}"
    return json.loads(answer)


def job_ids(cluster):
    return {job["id"] for job in cluster.get("/jobs")["jobs"]}


class Routes(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(slots=4)
        cls.addClassCleanup(cls.cluster.close)

    def test_rows_can_be_fetched_again_until_they_are_confirmed(self):
        session = post(self.cluster, numbers(3))["session"]
        (result,) = post(self.cluster, "SELECT n AS op FROM numbers", session=session)["results"]
        self.assertEqual(result["columns"], [{"name": "op0", "type": "BIGINT", "originalName": "op"}])
        path = f"/sql/results/{result['resultId']}"
        wait_for(lambda: self.cluster.get(path)["next"] == 3, "all rows are ready")
        for _ in range(2):
            self.assertEqual(self.cluster.get(f"{path}?from=1&limit=1"), {
                "next": 2, "state": "RUNNING", "waitingFor": None, "failure": None, "rows": [{"op": "+I", "op0": 1}]})
        for query, status in (("from=0", 409), ("from=4", 409), ("from=-1", 400), ("limit=x", 400)):
            self.assertEqual(self.cluster.http("GET", f"{path}?{query}")[0], status, query)
        wait_for(lambda: self.cluster.get(f"{path}?from=3")["state"] == "FINISHED", "the query ends")
        self.assertEqual(self.cluster.http("DELETE", path)[0], 202)

    def test_a_repeated_request_starts_no_job_twice(self):
        before = job_ids(self.cluster)
        text = TICKS + NOWHERE + "SET 'pipeline.name' = 'twin';" + "INSERT INTO nowhere SELECT n FROM ticks;" * 2
        answer = post(self.cluster, text, requestId="once")
        self.assertEqual(post(self.cluster, text, requestId="once"), answer)
        jobs = {result["jobName"]: result["jobId"] for result in answer["results"][3:]}
        self.assertEqual(list(jobs), ["twin", "twin-2"])
        self.assertIn("another job was submitted", post(self.cluster, text + " ", 409, requestId="once")["errors"][0])
        self.assertIn("pipeline.name", post(self.cluster, text, 409)["problems"][0]["text"])
        self.assertEqual(job_ids(self.cluster) - before, set(jobs.values()))
        self.assertEqual(self.cluster.http("DELETE", f"/sql/results/{jobs['twin']}")[0], 404)

        text = f"STOP JOB '{jobs['twin']}'; STOP JOB 'twin-2'; SHOW JOBS"
        for first, following in ((0, 1), (0, 1), (1, 2)):
            answer = post(self.cluster, text, **{"from": first})
            self.assertEqual((answer["next"], answer["session"]), (following, None))
            self.cluster.wait_state(answer["results"][0]["jobId"], "CANCELED")
        rows = post(self.cluster, text, **{"from": 2})["results"][0]["rows"]
        self.assertIn((jobs["twin"], "twin", "CANCELED"), [(row["job id"], row["job name"], row["status"]) for row in rows])
        post(self.cluster, "STOP JOB 'unknown'", 404)

    def test_a_wrong_or_checked_script_starts_nothing(self):
        before = job_ids(self.cluster)
        text = TICKS + NOWHERE + "INSERT INTO nowhere SELECT n FROM ticks;\n"
        for path, status in (("/sql", 400), ("/sql/check", 200)):
            answer = post(self.cluster, text + "SELECT n FROM tiks", status, path, name="a.sql")
            (problem,) = answer["problems"]
            self.assertEqual([problem[key] for key in ("line", "column", "length", "fix")], [4, 15, 4, "`ticks`"], problem)
            self.assertEqual(answer["errors"][0], f"a.sql:4:15: {problem['text']}")
        results = post(self.cluster, text + "SELECT COUNT(*) FROM ticks GROUP BY n", path="/sql/check", parallelism=2)["results"]
        self.assertEqual([result["kind"] for result in results], ["DONE", "DONE", "JOB", "SELECT"])
        self.assertIn("shuffle by n", results[3]["summary"])
        self.assertEqual(job_ids(self.cluster), before)

    def test_a_password_that_is_written_out_gets_a_warning_and_is_not_shown(self):
        answer = post(self.cluster, "CREATE TABLE t (n INT) WITH ('connector' = 'kafka', 'topic' = 't', 'format' = 'json',"
                      "'properties.ssl.key.password' = 'hunter2', 'properties.bootstrap.servers' = '127.0.0.1:1');"
                      "SHOW CREATE TABLE t")
        self.assertIn("written out", answer["notices"][0]["text"])
        self.assertNotIn("hunter2", json.dumps(answer) + self.cluster.jobmanager.log_path.read_text())

    def test_wrong_requests(self):
        for body in (b"", b"SELECT 1", b"[]", b'{"text": 1}', b'{"text": "\xff"}'):
            self.assertEqual(self.cluster.http("POST", "/sql", body, "application/json")[0], 400, body)
        for members in ({"session": 1}, {"session": "no session"}, {"from": 2}, {"parallelism": -1}):
            post(self.cluster, "SHOW TABLES", 400, **members)
        for text in ("SELECT \0", "SELECT " + "(" * 100_000, "SET 'execution.state-recovery.path' = '/a'; SELECT 1",
                     "CREATE TABLE t (n INT) WITH ('connector' = 'collect'); INSERT INTO t VALUES (1)"):
            post(self.cluster, text, 400)
        post(self.cluster, "SHOW TABLES", 501, colour="red")
        post(self.cluster, " " * 65536, 413, "/sql/check")
        self.assertEqual(post(self.cluster, "")["results"], [])


class Restarts(unittest.TestCase):
    def test_a_select_without_a_reader_is_cancelled_also_by_the_next_leader(self):
        with Cluster(options=["client.heartbeat.timeout=1 s", SHORT_HEARTBEAT]) as cluster:
            jobs = [post(cluster, TICKS + "SELECT * FROM ticks")["results"][1]["jobId"]]
            cluster.wait_state(jobs[0], "RUNNING", "CANCELED")
            cluster.jobmanager.kill()
            cluster.start_jobmanager()
            cluster.wait_registered(1)
            jobs.append(post(cluster, "SELECT 1")["results"][0]["jobId"])
            for job in jobs:
                cluster.wait_state(job, "CANCELED")
                self.assertEqual(cluster.get(f"/sql/results/{job}")["state"], "CANCELED")

    @large
    def test_what_is_new_waits_for_the_end_of_an_upgrade(self):
        with Cluster(taskmanagers=0, build=release.build(release.FIRST)) as cluster:
            self.assertIn("older release", cluster.weir("sql", "-e", "SHOW TABLES").stderr)
            cluster.jobmanager.stop()
            cluster.start_jobmanager(build=BUILD)
            nested = cluster.write("nested.yaml", """
job: nested
tables:
  in: {columns: {n: INT}, with: {connector: datagen}}
  out: {columns: {a: ARRAY<INT>}, with: {connector: blackhole}}
pipeline:
  - {id: read, source: in}
  - {id: wrap, input: read, project: {a: "ARRAY[n]"}}
  - {id: write, input: wrap, sink: out}
""")
            commands = (("sql", "-e", "SHOW TABLES"), ("run", "-d", str(nested)))
            for words in commands:
                self.assertRegex(cluster.weir(*words).stderr, "needs Weir 0.2.0.*weir cluster upgrade")
            for words in (("cluster", "upgrade", "--now"), *commands):
                result = cluster.weir(*words)
                self.assertEqual(result.returncode, 0, result.stderr)
