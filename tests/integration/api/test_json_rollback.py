"""State with the rounded JSON numbers of Weir 0.14 is never mixed with exact ones (MATCH-11)."""

import unittest

import release
from cluster import BUILD, Cluster, wait_for
from servers import large
from warning_jobs import codes, must

SCRIPT = """SET 'pipeline.name' = 'script'; SET 'execution.checkpointing.interval' = '200 ms';
    CREATE TABLE t (body STRING) WITH ('connector' = 'datagen', 'rows-per-second' = '5');
    CREATE TABLE nowhere (k STRING, n BIGINT) WITH ('connector' = 'blackhole');
    INSERT INTO nowhere SELECT JSON_VALUE(body, '$.v'), COUNT(*) FROM t GROUP BY JSON_VALUE(body, '$.v');"""
JOB_FILE = """job: file
settings: {execution.checkpointing.interval: 200 ms}
tables:
  t: {columns: {body: STRING}, with: {connector: datagen, rows-per-second: 5}}
  nowhere: {columns: {k: STRING, n: BIGINT}, with: {connector: blackhole}}
pipeline:
  - {id: read, source: t}
  - {id: pick, input: read, project: {k: "JSON_VALUE(body, '$.v')"}}
  - {id: count, input: pick, key_by: [k], aggregate: {n: "COUNT(*)"}}
  - {id: write, input: count, sink: nowhere}
"""


def await_rounding(cluster: Cluster, job: str, rounds: bool) -> None:
    wait_for(lambda: cluster.get(f"/jobs/{job}/checkpoints")["counts"]["completed"] >= 2, "the job runs")
    wait_for(lambda: ("json-rounded" in codes(cluster, job)) == rounds, f"{job} rounds: {rounds}")


class JsonRollback(unittest.TestCase):
    @large
    def test_only_a_rollback_across_a_start_from_scratch_loses_state(self) -> None:
        earlier = release.build(release.FOURTEENTH)
        cluster = self.enterContext(Cluster(build=earlier, checkpoints=True))
        files = {"script": cluster.write("job.sql", SCRIPT), "file": cluster.write("job.yaml", JOB_FILE)}
        for job, path in files.items():
            self.assertEqual(cluster.weir("run", "-d", str(path), build=earlier).returncode, 0)
            cluster.wait_state(job, "RUNNING")
        self.assertEqual(cluster.taskmanagers[0].stop(), 0)
        cluster.start_taskmanager(build=BUILD)
        self.assertEqual(cluster.jobmanager.stop(), 0)
        cluster.start_jobmanager(build=BUILD)
        wait_for(lambda: cluster.weir("cluster", "upgrade", "--now").returncode == 0 and cluster.get("/cluster")["level"] >= 15, "the level rises")
        for job, path in files.items():
            await_rounding(cluster, job, True)
            self.assertRegex(cluster.weir("release", job, str(path)).stderr, r"kept .*GROUP_AGG")
            await_rounding(cluster, job, True)
            saved = must(cluster, "savepoint", job, cluster.folder / "saved")
            self.assertRegex(must(cluster, "plan", "--against", saved, path), r"kept .*GROUP_AGG")
            must(cluster, "release", "--scratch", job, path)
            await_rounding(cluster, job, False)
            for number, rounds in (("2", True), ("3", False)):
                self.assertEqual(cluster.weir("release", job, "--back", number).returncode, 1)
                back = cluster.weir("release", job, "--back", number, "-n")
                self.assertEqual(back.returncode, 0, back.stderr)
                self.assertRegex(back.stderr, r"(?s)kept .*SOURCE t\nlost .*GROUP_AGG.*JSON functions")
                await_rounding(cluster, job, rounds)
            must(cluster, "cancel", job)
            await_rounding(cluster, must(cluster, "run", "-d", "-s", saved, path), True)
