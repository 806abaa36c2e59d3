"""Releases: a job's text is replaced while its output stays exact, also when that fails halfway or the leader dies meanwhile."""

import http.server
import json
import re
import shutil
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

import test_savepoints as savepoints
from cluster import wait_for
from servers import quick, soak_only
from test_savepoints import FAILPOINTS, JOB_FILE, Killing, Numbers

CANARY = "zq7canary4fx"
BY_THREE = {"columns": "(k INT, seen BIGINT)", "query": "SELECT n % 3, COUNT(*) FROM numbers GROUP BY n % 3"}


class Hook(http.server.ThreadingHTTPServer):
    """Takes requests, and notes the values of their header X-Key, and their logins."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            self.rfile.read(int(self.headers["Content-Length"]))
            self.server.keys.add(self.headers["X-Key"])
            self.server.logins.add((self.headers["Authorization"], self.headers["X-Api-Key"]))
            self.send_response(204)
            self.end_headers()

        def log_message(self, *_):
            pass

    def __init__(self):
        super().__init__(("127.0.0.1", 0), self.Handler)
        self.keys = set()
        self.logins = set()
        self.url = f"http://127.0.0.1:{self.server_port}/"
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def close(self):
        self.shutdown()
        self.server_close()


class Releasing(Numbers):
    def post(self, job, **body):
        status, text = self.cluster.http("POST", f"/jobs/{job}/releases", json.dumps(body).encode(), "application/json")
        return status, json.loads(text)

    def line(self, job="numbers"):
        return self.cluster.get(f"/jobs/{job}/releases")

    def states(self, job="numbers"):
        return [(release["number"], release["state"]) for release in self.line(job)["releases"]]

    def await_checkpoint(self, job):
        wait_for(lambda: self.cluster.get(f"/jobs/{job}/checkpoints")["latest"]["completed"], "a checkpoint", 120)

    def broken_script(self):
        """It is planned well, but its tasks cannot write."""
        blocked = self.cluster.write("a file", "")
        return self.cluster.write("broken.sql", self.script().read_text().replace(f"{self.folder}/copies", f"{blocked}/copies"))


class Releases(Releasing, unittest.TestCase):
    @quick
    def test_output_is_exact_across_a_release_a_broken_one_and_the_way_back(self):
        self.start()
        first_text = self.script().read_text()
        first = self.run_job("-p", 2, self.script())
        self.assertRegex(self.line()["explain"], "OVER")
        second_text = self.script(**BY_THREE).read_text()

        status, plan = self.post(first, text=second_text, dryRun=True)
        self.assertEqual((status, plan["number"], plan["twice"], plan["refusal"]), (200, 2, None, None))
        self.assertEqual([state["step"][:9] for state in plan["state"] if state["fate"] != "kept"], ["GROUP_AGG"])
        self.assertEqual(self.states(), [(1, "running")])

        status, opened = self.post(first, text=second_text, requestId="a", parallelism=3)
        self.assertEqual((status, opened["number"]), (202, 2))
        self.assertEqual(self.post(first, text=first_text, requestId="b")[0], 409)
        wait_for(lambda: self.states() == [(2, "running"), (1, "replaced")], "release 2 runs", 120)
        self.assertEqual(self.post(first, text=second_text, requestId="a", parallelism=3), (202, opened))
        self.assertEqual(self.post("numbers", text=first_text, requestId="a")[0], 409)
        self.assertEqual([release["text"] for release in self.line(first)["releases"]], [second_text, first_text])
        self.assertEqual(self.cluster.get(f"/jobs/{opened['job']}")["vertices"][0]["parallelism"], 3)

        self.assertRegex(self.weir("release", "numbers", self.broken_script(), status=1), r"state of agg-\w+.*would be lost.*Nothing was stopped")
        self.assertRegex(self.weir("release", "numbers", "-n", self.broken_script(), status=1), r"table copies.*a file.*Nothing was stopped")
        self.assertRegex(self.weir("release", "numbers", "-n", "--skip-check", self.broken_script(), status=1), r"(?s)release 3 has replaced.*--back")
        job = self.weir("release", "numbers", "--back", 2)
        self.assertRegex(self.weir("releases", "numbers"), r"4 +running.*back to 2\n +3 +failed")
        self.assertEqual(self.weir("releases", "numbers", 4), second_text.strip())
        self.check_exact(job)
        before = sum(entry["value"]["$position"] for entry in self.entries(self.line()["releases"][2]["savepoint"], "SOURCE"))
        last = self.cluster.get(f"/jobs/{job}/checkpoints")["latest"]["savepoint"]["external_path"]
        self.assertEqual(sum(entry["value"]["seen"] for entry in self.entries(last, "GROUP_AGG")), len(self.copies()) - before)

    def test_a_job_that_cannot_open_its_table_fails_the_command_although_it_has_no_rows(self):
        self.start()
        text = """SET 'pipeline.name' = 'soon'; SET 'restart-strategy.type' = '{restarts}';
            CREATE TABLE ticks (n INT) WITH ('connector' = 'datagen', 'rows-per-second' = '100', 'fields.n.min' = '1');
            CREATE TABLE out_ (n INT) WITH ('connector' = 'filesystem', 'path' = '{path}/out', 'format' = 'json');
            INSERT INTO out_ SELECT n FROM ticks WHERE n < 0"""
        self.weir("run", "-d", self.cluster.write("soon.sql", text.format(restarts="none", path=self.folder)))
        for number, restarts in ((2, "none"), (3, "fixed-delay")):
            broken = self.cluster.write("soon.sql", text.format(restarts=restarts, path=self.cluster.write("a file", "")))
            self.assertRegex(self.weir("release", "soon", "--scratch", "--skip-check", broken, status=1),
                             rf"(?s)release {number} has replaced.*a file.*--back")
        job = self.weir("release", "soon", "--scratch", "--back", 1)
        self.assertEqual([vertex["status"] for vertex in self.cluster.get(f"/jobs/{job}")["vertices"]], ["RUNNING"])

    def test_what_cannot_be_released_stops_nothing(self):
        self.start()
        text = self.script().read_text()
        job = self.run_job(self.script())
        self.assertIn("release 1 is the job's only release", self.weir("release", job, "--back", 1, status=1))
        status, answer = self.post(job, text=text.replace("SELECT n FROM", "SELECT m FROM"))
        self.assertEqual((status, answer["problems"][0]["length"]), (400, 1))
        for expected, words, body in (
                (400, "this is a second", {"text": text + "INSERT INTO copies SELECT n FROM numbers;"}),
                (400, "leave this out", {"text": text + "SELECT 1;"}),
                (400, "starts no job", {"text": "SET 'pipeline.name' = 'a';"}),
                (400, "instead of a secret", {"text": text + "-- <hidden-secret>"}),
                (400, "either", {"text": text, "back": 1}),
                (400, "either", {}),
                (400, "scratch", {"text": text, "from": "nowhere"}),
                (400, "true or false", {"text": text, "dryRun": "yes"}),
                (409, "needs 4 slots", {"text": text, "parallelism": 4}),
                (409, "no release 7", {"back": 7})):
            status, answer = self.post(job, **body)
            self.assertEqual(status, expected, answer)
            self.assertIn(words, " ".join(answer["errors"]))

        blocked = self.cluster.write("checkpoints/savepoints", "no folder")
        self.assertRegex(self.weir("release", job, self.script(), status=1), r"release 2 has failed: the savepoint failed.*continues")
        self.assertEqual(self.states(), [(2, "failed"), (1, "running")])
        blocked.unlink()
        self.check_exact(self.weir("release", job, self.script()))

    def test_secrets_are_hidden_and_the_way_back_still_has_them(self):
        self.start()
        hook = Hook()
        self.addCleanup(hook.close)

        def sql(text, session=""):
            status, answer = self.cluster.http("POST", "/sql", json.dumps({"text": text, "session": session}).encode(), "application/json")
            self.assertEqual(status, 200, answer)
            return json.loads(answer)["session"]

        def await_key(key):
            hook.keys.clear()
            wait_for(lambda: key in hook.keys, f"a request with the key {key}", 120)
            self.assertNotIn(CANARY, json.dumps(self.line("hooked")))

        session = sql(f"""CREATE TABLE ticks (n INT) WITH ('connector' = 'datagen', 'rows-per-second' = '20');
            CREATE TABLE hook (n INT) WITH ('connector' = 'http-sink', 'format' = 'json', 'url' = '{hook.url}?token={CANARY}',
              'http.sink.header.X-Key' = 'sql-{CANARY}')""")
        sql("""SET 'pipeline.name' = 'hooked'; INSERT INTO hook SELECT n FROM ticks; SET 'pipeline.name' = 'other';
            CREATE TABLE hole (n INT) WITH ('connector' = 'blackhole'); INSERT INTO hole SELECT n FROM ticks""", session)
        await_key(f"sql-{CANARY}")
        shown = self.line("hooked")["releases"][0]["text"]
        self.assertEqual((shown.count("${secret:"), re.findall(r"INSERT INTO (\w+)", shown)), (2, ["hook"]))
        self.assertEqual(re.findall(r"INSERT INTO (\w+)", self.line("other")["releases"][0]["text"]), ["hole"])

        job_file = self.cluster.write("hooked.yaml", f"""
job: any
tables:
  ticks: {{columns: {{n: INT}}, with: {{connector: datagen, rows-per-second: 20}}}}
  hook: {{columns: {{n: INT}}, with: {{connector: http-sink, format: json, url: "{hook.url}", http.sink.header.X-Key: yaml-{CANARY}}}}}
pipeline: [{{id: read, source: ticks}}, {{id: write, input: read, sink: hook}}]""")
        self.assertIn("takes no checkpoints", self.weir("release", "hooked", job_file, status=1))
        self.weir("release", "hooked", "--scratch", job_file)
        await_key(f"yaml-{CANARY}")
        self.weir("release", "hooked", "--scratch", "--back", 1)
        await_key(f"sql-{CANARY}")
        self.assertEqual([release["language"] for release in self.line("hooked")["releases"]], ["sql", "yaml", "sql"])

    @soak_only
    def test_a_release_that_cannot_checkpoint_is_rewound(self):
        cluster = self.start()
        self.run_job("-p", 2, self.script())
        job = self.weir("release", "numbers", self.script(interval="1 h"))
        wait_for(lambda: cluster.get(f"/jobs/{job}")["vertices"][0]["metrics"]["read-records"] > 50, "the job reads rows", 120)
        cluster.taskmanagers[0].kill()
        cluster.wait_state(job, "RESTARTING", deadline_s=120)
        self.assertIn("table `printed` is not written exactly once", self.post(job, back=1, dryRun=True)[1]["twice"])
        status, opened = self.post(job, back=1)
        self.assertEqual(status, 202)
        wait_for(lambda: self.states()[0] == (3, "starting") and self.line()["current"] == 3, "release 3 waits for slots", 120)
        self.assertEqual(len({release["savepoint"] for release in self.line()["releases"][:2]}), 1)
        cluster.start_taskmanager()
        self.check_exact(opened["job"])

    @soak_only
    def test_an_older_state_is_taken_only_with_consent(self):
        self.start()
        job = self.run_job(self.cluster.write("a.yaml", JOB_FILE.format(step="count")))
        renamed = self.cluster.write("b.yaml", JOB_FILE.format(step="tally").replace("1 h", "100 ms"))
        self.assertRegex(self.weir("release", job, renamed, "--dry-run", status=1), r"(?s)new +tally.*lost +count.*would be refused")
        self.await_checkpoint(self.weir("release", job, renamed, "-n"))
        savepoint = self.line("counts")["releases"][0]["savepoint"]
        self.assertRegex(self.weir("release", "counts", "--back", 1, status=1), "written a second time.*--allow-duplicates.*-n")
        self.weir("release", "counts", "--back", 1, "--allow-duplicates")
        self.assertEqual(self.line("counts")["releases"][0]["savepoint"], savepoint)
        last = self.weir("stop", "counts")
        [group] = self.entries(last, "GROUP_AGG")
        self.assertEqual(group["value"]["seen"], group["value"]["highest"] + 1)

    def test_a_job_that_has_ended_goes_on_from_its_savepoint_or_its_kept_checkpoint(self):
        cluster = self.start()
        text = self.script().read_text()
        once = self.cluster.write("once.sql", "SET 'restart-strategy.type' = 'none';" + re.sub(r"SET 'restart-strategy.*\n", "", text))
        savepoint = self.weir("stop", self.run_job(once))
        job = self.weir("release", "numbers", once)
        self.assertEqual(self.line()["releases"][0]["savepoint"], savepoint)
        self.await_checkpoint(job)
        cluster.taskmanagers[0].kill()
        cluster.start_taskmanager()
        cluster.wait_state(job, "FAILED", deadline_s=120)
        self.assertIn("the last one of job", self.weir("release", "numbers", self.script(), "--dry-run"))
        self.check_exact(self.weir("release", "numbers", self.script()))

    @soak_only
    def test_ten_releases_are_kept_and_outlast_their_jobs_and_the_jobmanager(self):
        cluster = self.start(options=["jobstore.expiration-time=5 s"])
        first = self.run_job(self.script())
        for turn in range(11):
            self.weir("release", "numbers", "-p", 1 + turn % 3, self.script())
        wait_for(lambda: len(cluster.get("/jobs")["jobs"]) == 1, "the replaced jobs are forgotten", 120)
        self.assertEqual(cluster.http("GET", f"/jobs/{first}/releases")[0], 404)
        cluster.jobmanager.stop()
        cluster.start_jobmanager()
        job = self.weir("release", "numbers", "--back", 4)
        self.assertEqual([number for number, _ in self.states()], list(range(13, 3, -1)))
        self.check_exact(job)


class Interrupting(Releasing, Killing):
    def leader_dies(self, point):
        """The savepoint's checkpoint is the job's first, so the failpoint is met in the release."""
        cluster = self.start(taskmanagers=0, build=FAILPOINTS)
        cluster.jobmanager.stop()
        cluster.start_jobmanager({"WEIR_FAILPOINT": point})
        cluster.start_taskmanager()
        self.run_job("-p", 2, self.script(interval="1 h"))
        with ThreadPoolExecutor() as pool:
            asked = pool.submit(self.weir, "release", "numbers", "-p", 3, self.script(**BY_THREE))
            self.await_death(cluster.jobmanager)
            cluster.start_jobmanager()
            job = asked.result()
        self.assertEqual(self.states(), [(2, "running"), (1, "replaced")])
        self.assertEqual(len(cluster.get("/jobs")["jobs"]), 2)
        self.check_exact(job)

    def hold_release(self):
        """Opens a release, whose old job has stopped and waits for its savepoint's folder until the returned file exists."""
        cluster = self.start(taskmanagers=0, build=FAILPOINTS)
        gate = self.folder / "go"
        cluster.jobmanager.stop()
        cluster.start_jobmanager({"WEIR_FAILPOINT": f"savepoint.before_rename:1:until:{gate}"})
        cluster.start_taskmanager()
        job = self.run_job(self.script())
        self.weir("release", "-d", job, self.script())
        cluster.wait_state(job, "CANCELLING", deadline_s=120)
        return job, gate


class Kills(Interrupting, unittest.TestCase):
    def test_a_cancel_in_between_starts_nothing_and_loses_nothing(self):
        job, gate = self.hold_release()
        self.assertEqual(self.states(), [(2, "stopping"), (1, "running")])
        self.assertIn("release 2 is in progress", self.weir("release", job, self.script(), status=1))
        self.assertEqual(self.cluster.http("PATCH", f"/jobs/{job}")[0], 202)
        gate.touch()
        self.cluster.wait_state(job, "FINISHED", deadline_s=120)
        self.assertEqual(self.states(), [(2, "failed"), (1, "ended")])
        self.check_exact(self.weir("release", job, self.script()))

    def lose_savepoint(self):
        """Moves the savepoint aside between the two jobs of a release, and returns its folder."""
        cluster = self.start(taskmanagers=0, build=FAILPOINTS)
        cluster.jobmanager.stop()
        cluster.start_jobmanager({"WEIR_FAILPOINT": "release.before_start:1"})
        cluster.start_taskmanager()
        self.weir("release", "-d", self.run_job(self.script()), self.script())
        self.await_death(cluster.jobmanager)
        folder = self.folder / "checkpoints" / "savepoints"
        shutil.move(folder, self.folder / "aside")
        cluster.start_jobmanager()
        cluster.wait_registered(1)
        return folder

    @soak_only
    def test_a_savepoint_that_is_away_for_a_moment_does_not_fail_the_release(self):
        folder = self.lose_savepoint()
        wait_for(lambda: self.cluster.jobmanager.log_tail(200).count("event=release_starting") >= 3, "the start is tried again")
        shutil.move(self.folder / "aside", folder)
        wait_for(lambda: self.states() == [(2, "running"), (1, "replaced")], "the release runs")
        self.check_exact(self.line()["releases"][0]["job"])

    @soak_only
    def test_a_savepoint_that_is_gone_fails_the_release(self):
        folder = self.lose_savepoint()
        wait_for(lambda: self.states() == [(2, "failed"), (1, "ended")], "the release fails", 120)
        self.assertIn("the new one was refused", self.line()["releases"][0]["failure"])
        self.assertIn("cannot be taken over", self.weir("release", "numbers", self.script(), status=1))
        shutil.move(self.folder / "aside", folder)
        self.check_exact(self.weir("release", "numbers", self.script()))

    @soak_only
    def test_another_jobmanager_finishes_the_release(self):
        cluster = self.start(jobmanagers=3, build=FAILPOINTS, environment={"WEIR_FAILPOINT": "release.opened:1"})
        self.run_job("-p", 2, self.script())
        leader = cluster.jobmanager
        job = self.weir("release", "numbers", self.script(**BY_THREE))
        self.await_death(leader)
        self.assertEqual(self.states(), [(2, "running"), (1, "replaced")])
        self.check_exact(job)


def add_kills():
    always = {"release.opened:1"}
    for point in ("release.before_open:1", "release.opened:1", "jm.all_acks:1", "savepoint.after_copy:1", "jm.after_commit:1",
                  "savepoint.before_seal:1", "savepoint.after_rename:1", "release.before_start:1", "release.started:1"):
        def test(self, point=point):
            self.leader_dies(point)

        setattr(Kills, f"test_the_leader_dies_at_{point[:-2].replace('.', '_')}", test if point in always else soak_only(test))


add_kills()


class IntoKafka(Interrupting, unittest.TestCase):
    setUp = savepoints.IntoKafka.setUp
    sums = savepoints.IntoKafka.sums

    @soak_only
    def test_the_leader_dies_between_the_two_jobs(self):
        self.leader_dies("release.before_start:1")

    @soak_only
    def test_a_broken_release_and_the_way_back(self):
        self.start()
        self.run_job("-p", 2, self.script())
        self.assertIn("has replaced", self.weir("release", "numbers", "--skip-check", self.broken_script(), status=1))
        self.check_exact(self.weir("release", "numbers", "--back", 1))


if __name__ == "__main__":
    unittest.main()
