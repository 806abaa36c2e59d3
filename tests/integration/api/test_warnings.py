"""A job's warnings are records, which last as long as the rows that they are about. Failures have codes too."""

import unittest

import release
from cluster import BUILD, Cluster, wait_for
from servers import SOAK, large
from warning_jobs import (
    await_published,
    codes,
    fail_on_record,
    feed,
    must,
    records,
    script,
)

EVENTS_OF_JOB_MAX = 200


def restart(cluster: Cluster) -> None:
    """Kills all daemons, so that only stored warnings remain."""
    for daemon in (cluster.jobmanager, *cluster.taskmanagers):
        if daemon.alive():
            daemon.kill()
    cluster.start_jobmanager(build=BUILD)
    cluster.start_taskmanager(build=BUILD)
    cluster.wait_registered(1)


class Warnings(unittest.TestCase):
    def push_events_out(self, cluster: Cluster) -> None:
        def has_event() -> bool:
            return any(event["text"].startswith("warns: ") for event in cluster.get("/events?limit=1000")["events"])

        wait_for(has_event, "the warning is an event")
        for _ in range(EVENTS_OF_JOB_MAX):
            must(cluster, "savepoint", "prices")
        self.assertFalse(has_event())

    def test_a_warning_outlasts_its_event_and_all_daemons(self) -> None:
        with Cluster(checkpoints=True) as cluster:
            must(cluster, "run", "-d", script(cluster))
            feed(cluster)
            await_published(cluster)
            self.push_events_out(cluster)
            restart(cluster)
            (text,) = cluster.get("/jobs/prices")["warnings"]
            self.assertEqual(records(cluster), [{"code": "values-rounded", "severity": "rows", "lifetime": "target", "table": "t0",
                                                 "column": "price", "inherited": False, "text": text, "summary": text.split("; ")[0]}])
            self.assertNotIn(text, cluster.weir("status", "prices").stdout)
            self.assertIn(text, cluster.weir("status", "prices", "--details").stdout)
            self.assertIn("The job has 1 warning,", " ".join(must(cluster, "why", "prices").split()))

    def test_a_warning_is_committed_with_its_checkpoint_without_any_heartbeat(self) -> None:
        """(WARN-4)"""
        with Cluster(checkpoints=True, options=["heartbeat.interval=1 min", "heartbeat.timeout=5 min", "cluster.fencing.timeout=0"]) as cluster:
            must(cluster, "run", "-d", script(cluster))
            wait_for(lambda: cluster.get("/jobs/prices/checkpoints")["counts"]["completed"], "all tasks have reported that they run")
            feed(cluster)
            await_published(cluster)
            restart(cluster)
            self.assertEqual(codes(cluster), ["values-rounded"])

    def test_a_full_list_is_stored_and_counts_the_rest(self) -> None:
        with Cluster(checkpoints=True) as cluster:
            must(cluster, "run", "-d", script(cluster, tables=35))
            feed(cluster)
            wait_for(lambda: cluster.get("/jobs/prices").get("warnings-omitted") == 3, "every table has warned")
            must(cluster, "stop", "prices")
            restart(cluster)
            self.assertEqual(codes(cluster), ["values-rounded"] * 32)
            self.assertIn("further warnings that are not shown: 3", must(cluster, "status", "prices"))

    def test_successors_inherit_by_lifetime_and_table(self) -> None:
        """(WARN-5, WARN-6)"""
        with Cluster(checkpoints=True) as cluster:
            must(cluster, "run", "-d", script(cluster))
            feed(cluster, "item,price\ntea,1.256\n")
            await_published(cluster)
            must(cluster, "release", "-p", 2, "prices", script(cluster))
            self.assertEqual(codes(cluster), ["csv-layout", "values-rounded"])
            must(cluster, "release", "prices", script(cluster))
            self.assertEqual([(record["code"], record["inherited"]) for record in records(cluster)], [("values-rounded", True)])
            must(cluster, "release", "prices", script(cluster, target="other"))
            self.assertEqual(codes(cluster), [])

    def test_a_savepoint_carries_the_warnings_and_a_start_from_scratch_ends_them(self) -> None:
        with Cluster(checkpoints=True) as cluster:
            must(cluster, "run", "-d", script(cluster))
            feed(cluster, "item,price\ntea,1.256\n")
            await_published(cluster)
            must(cluster, "run", "-d", "-s", must(cluster, "stop", "prices").splitlines()[0], script(cluster))
            self.assertEqual(codes(cluster), ["values-rounded"])
            cluster.wait_state("prices", "RUNNING")
            (cluster.folder / "in" / "a.csv").unlink()
            must(cluster, "release", "--scratch", "prices", script(cluster))
            self.assertEqual(codes(cluster), [])

    def test_a_rolling_upgrade_keeps_the_warnings(self) -> None:
        self.upgrade_from(release.PREVIOUS, "values-rounded")

    @large
    def test_an_upgraded_job_says_that_it_rounds_json_until_it_starts_from_scratch(self) -> None:
        earlier = release.build(release.FOURTEENTH)
        with Cluster(build=earlier, checkpoints=True) as cluster:
            path = cluster.write("prices.sql", """SET 'pipeline.name' = 'prices'; SET 'execution.checkpointing.interval' = '200 ms';
                CREATE TABLE t (body STRING) WITH ('connector' = 'datagen', 'rows-per-second' = '5');
                CREATE TABLE nowhere (body STRING) WITH ('connector' = 'blackhole');
                INSERT INTO nowhere SELECT body FROM t WHERE JSON_EXISTS(body, '$[?(@ > 0.1)]');""")
            self.assertEqual(cluster.weir("run", "-d", str(path), build=earlier).returncode, 0)
            cluster.wait_state("prices", "RUNNING")
            self.assertEqual(cluster.taskmanagers[0].stop(), 0)
            cluster.start_taskmanager(build=BUILD)
            wait_for(lambda: codes(cluster) == ["json-rounded"], "the old JobManager shows the warning")
            self.assertEqual(cluster.jobmanager.stop(), 0)
            cluster.start_jobmanager(build=BUILD)
            wait_for(lambda: cluster.weir("cluster", "upgrade", "--now").returncode == 0 and cluster.get("/cluster")["level"] >= 15, "the level rises")
            wait_for(lambda: codes(cluster) == ["json-rounded"], "the new one shows it too")
            must(cluster, "release", "--scratch", "prices", path)
            wait_for(lambda: cluster.get("/jobs/prices/checkpoints")["counts"]["completed"] >= 2, "the new job runs")
            self.assertEqual(codes(cluster), [])

    @large
    def test_a_rolling_upgrade_keeps_warnings_that_had_no_code(self) -> None:
        self.upgrade_from(release.NINTH, "unclassified")

    def upgrade_from(self, commit: str, code: str) -> None:
        with Cluster(jobmanagers=3, build=release.build(commit), checkpoints=True) as cluster:
            must(cluster, "run", "-d", script(cluster))
            feed(cluster)
            await_published(cluster)
            texts = wait_for(lambda: cluster.get("/jobs/prices").get("warnings"), "the old release warns")
            self.assertEqual(cluster.taskmanagers[0].stop(), 0)
            cluster.start_taskmanager(build=BUILD)
            for number in range(3):
                self.assertEqual(cluster.jobmanagers[number].stop(), 0)
                cluster.start_jobmanager(number=number, build=BUILD)
                cluster.wait_state("prices", "RUNNING")
                self.assertEqual(cluster.get("/jobs/prices")["warnings"], texts)
            wait_for(lambda: cluster.weir("cluster", "upgrade", "--now").returncode == 0 and cluster.get("/cluster")["level"] >= 15, "the level rises")
            if SOAK:
                self.push_events_out(cluster)
            cluster.kill_leader()
            self.assertEqual([(record["code"], record["table"], record["text"]) for record in records(cluster)], [(code, "t0", *texts)])


class Failures(unittest.TestCase):
    def check_code(self, cluster: Cluster, job: str, code: str) -> None:
        entries = cluster.get(f"/jobs/{job}/exceptions")["exceptionHistory"]["entries"]
        self.assertEqual({entry["failureLabels"]["code"] for entry in entries}, {code})
        said = cluster.weir("why", job).stdout
        self.assertIn("weir logs", said)
        self.assertNotIn("ulimit", said)

    def test_advice_follows_the_cause_and_not_the_words_of_a_record(self) -> None:
        with Cluster(checkpoints=True) as cluster:
            fail_on_record(cluster, "accept: Too many open files")
            self.check_code(cluster, "logs", "bad-data")
            path = cluster.write("words.csv", "Too many open files\n")
            cluster.weir("run", "-d", str(cluster.write("cast.sql", f"""SET 'pipeline.name' = 'cast';
                CREATE TABLE a (word STRING) WITH ('connector' = 'filesystem', 'path' = '{path}', 'format' = 'csv');
                CREATE TABLE b (n INT) WITH ('connector' = 'blackhole');
                INSERT INTO b SELECT CAST(word AS INT) FROM a;""")))
            cluster.wait_state("cast", "FAILED")
            self.check_code(cluster, "cast", "bad-data")
            restart(cluster)
            self.check_code(cluster, "cast", "bad-data")

    def test_a_failed_checkpoint_keeps_its_code(self) -> None:
        with Cluster(checkpoints=True) as cluster:
            cluster.write("checkpoints", "a file in the place of the folder")
            cluster.weir("run", "-d", str(script(cluster)))
            wait_for(lambda: cluster.get("/jobs/prices/checkpoints")["counts"]["failed"], "a checkpoint fails")
            restart(cluster)
            self.assertIn("checkpoint-store", [each.get("failure_code") for each in cluster.get("/jobs/prices/checkpoints")["history"]])
