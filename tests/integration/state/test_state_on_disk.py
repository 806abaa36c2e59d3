"""Keyed state that outgrows taskmanager.memory.size: the same results, also after kill -9, within the budget, and no harm to others."""

import contextlib
import os
import re
import shutil
import subprocess
import unittest

from cluster import ROOT, SANITIZED, SHORT_HEARTBEAT, Cluster, wait_for
from key_counts import DISTINCT_JOB
from neighbour import Beside, job_text
from servers import quick, soak_only
from sql_state_job import StateJob
from test_memory import HOGS
from test_sql_state import ENDLESS_JOIN
from test_state import LargeStateJob, flip

SPILL = "taskmanager.state.spill=true"  # also where the temporary folder is in memory
SMALL = ["taskmanager.memory.size=32 mb", SPILL]
ROWS, KEYS = 1_500_000, 500_009  # about 60 MB in a table

WIDE_ROWS = """
SET 'execution.runtime-mode' = 'batch';
SET 'table.optimizer.rules-off' = 'hash_join';  -- it would keep only the small input
CREATE TABLE numbers (n BIGINT) WITH ('connector' = 'datagen', 'rows-per-second' = '0',
  'fields.n.kind' = 'sequence', 'fields.n.start' = '0', 'fields.n.end' = '{last}');
CREATE VIEW t AS SELECT n, CAST(n * 7919 % {rows} AS BIGINT) AS v, REPEAT(MD5(CAST(n AS STRING)), 16) AS s FROM numbers;
SELECT {query};
"""

EXPIRING = """
SET 'execution.checkpointing.interval' = '500 ms';
SET 'table.exec.state.ttl' = '{ttl_s} s';
CREATE TABLE numbers (n BIGINT, s STRING) WITH ('connector' = 'datagen', 'rows-per-second' = '{rate}', 'fields.s.length' = '200',
  'fields.n.kind' = 'sequence', 'fields.n.start' = '0', 'fields.n.end' = '1000000000');
CREATE TABLE nothing (n BIGINT, s STRING) WITH ('connector' = 'blackhole');
INSERT INTO nothing {query};
"""


def figure(cluster, job, name):
    return sum(vertex["metrics"].get(name, 0) for vertex in cluster.get(f"/jobs/{job}")["vertices"])


def await_disk(cluster, job, megabytes):
    wait_for(lambda: figure(cluster, job, "state-disk-bytes") > megabytes << 20, f"{megabytes} MB of the state lie on disk", 120)


class Job(LargeStateJob):
    def start(self, **arguments):
        cluster = Cluster(**{"slots": 2, "checkpoints": True, "options": SMALL, **arguments})
        self.addCleanup(cluster.close)
        return cluster

    def await_checkpoint(self, cluster, job):
        before = (self.completed(cluster, job) or {"id": 0})["id"]
        return wait_for(lambda: (newer := self.completed(cluster, job)) and newer["id"] > before + 1 and newer, "a newer checkpoint", 120)

    def finishes(self, cluster, job):
        self.assertEqual(cluster.wait_state(job, "FINISHED", "FAILED", deadline_s=240), "FINISHED", cluster.weir("status", job).stdout)
        self.check_exact()
        wait_for(lambda: not (cluster.folder / "checkpoints" / job).exists(), "no file of a checkpoint is left")


class Exact(Job, unittest.TestCase):
    def test_a_window_goes_on_after_a_kill_and_uploads_only_what_changes(self):
        cluster = self.start()
        job = self.submit(cluster, rows=ROWS, keys=KEYS, rate=200_000)
        await_disk(cluster, job, 1)
        wait_for(lambda: figure(cluster, job, "state-keys-asked") > KEYS, "keys come again", 120)
        self.assertRegex(cluster.weir("status", job).stdout, r"disk +[\d.]+ MB of state.* no lookup went to the disk")
        self.await_checkpoint(cluster, job)
        cluster.taskmanagers[0].kill()
        successor = cluster.start_taskmanager()
        wait_for(lambda: "state_files_restored" in successor.log_path.read_text(), "the files are restored")
        self.await_checkpoint(cluster, job)
        self.assertEqual(self.gc(cluster, job)[1], [])
        self.finishes(cluster, job)
        wait_for(lambda: not list((cluster.folder / f"{successor.name}.tmp").glob("weir-state-*/*")), "no working file is left")

    def test_a_window_with_distinct_values_fetches_its_keys(self):
        self.file_name, self.template = "counts.sql", DISTINCT_JOB
        cluster = self.start()
        job = self.submit(cluster, rows=900_000, keys=200_003, rate=150_000)
        wait_for(lambda: figure(cluster, job, "state-keys-fetched") > 0, "keys are fetched", 120)
        self.assertRegex(cluster.weir("status", job).stdout, r"disk +[\d.]+ .B of state.* \d+ of \d+ lookups .* went to the disk")
        cluster.taskmanagers[0].kill()
        cluster.start_taskmanager()
        self.finishes(cluster, job)

    @soak_only
    def test_a_savepoint_starts_jobs_with_less_memory_and_with_more(self):
        cluster = self.start()
        job = self.submit(cluster, rows=ROWS, keys=KEYS, rate=100_000)
        await_disk(cluster, job, 10)
        for parallelism, memory_mb in ((3, 512), (1, 32)):
            savepoint = cluster.weir("stop", job).stdout.strip()
            cluster.taskmanagers[-1].stop()
            cluster.options += ["-D", f"taskmanager.memory.size={memory_mb} mb"]
            cluster.slots = 3
            cluster.start_taskmanager()
            cluster.wait_registered(1)
            self.assertRegex(cluster.weir("state", "ls", savepoint).stdout, r"count .*\d{3},?\d{3}")
            for key in (0, 77, 4321):  # each lies in one of many slices
                self.assertRegex(cluster.weir("state", "show", savepoint, "count", str(key)).stdout, rf"\Aaccumulators: k={key} [^\n]*\n\Z")
            started = cluster.weir("run", "-d", "-p", str(parallelism), "-s", savepoint, str(cluster.folder / "counts.yaml"))
            self.assertEqual(started.returncode, 0, started.stderr)
            job = started.stdout.strip()
            self.await_checkpoint(cluster, job)
        self.finishes(cluster, job)

    @soak_only
    def test_every_kind_of_state_after_a_kill(self):
        large = StateJob(rows=120_000, keys=30_011)
        cluster = self.start(options=["taskmanager.memory.size=96 mb", SPILL])
        job = cluster.weir("run", "-d", str(cluster.write("job.sql", large.script(cluster.folder)))).stdout.strip()
        await_disk(cluster, job, 20)
        self.await_checkpoint(cluster, job)
        cluster.taskmanagers[0].kill()
        cluster.start_taskmanager()
        large.check(self, cluster, job)

    @quick
    def test_one_key_or_partition_may_be_larger_than_the_memory(self):
        rows = 100_003
        cluster = self.start()
        queries = {
            "COUNT(*), SUM(a.v) FROM t a JOIN (SELECT * FROM t WHERE n = 7) b ON a.n * 0 = b.n * 0 AND a.s <> b.s":
                (rows - 1, rows * (rows - 1) // 2 - 7 * 7919 % rows),
            "COUNT(s), SUM(ABS(place - 1 - v)) FROM (SELECT v, s, ROW_NUMBER() OVER (ORDER BY v) AS place FROM t)": (rows, 0),
            "COUNT(DISTINCT s), 0 FROM t": (rows, 0),
        }
        for query, expected in queries.items():
            with self.subTest(query):
                result = cluster.weir("sql", "-e", WIDE_ROWS.format(rows=rows, last=rows - 1, query=query), timeout_s=240)
                self.assertEqual(result.stdout.strip(), "+I[{}, {}]".format(*expected), result.stderr)
        self.assertGreaterEqual(cluster.taskmanagers[0].log_path.read_text().count("state_goes_to_disk"), len(queries))

    @soak_only
    def test_a_damaged_working_file_is_named_and_the_job_restarts(self):
        cluster = self.start()
        job = self.submit(cluster, rows=ROWS, keys=KEYS, rate=100_000)
        await_disk(cluster, job, 10)
        self.await_checkpoint(cluster, job)
        for path in (cluster.folder / "checkpoints" / job / "shared").iterdir():  # as if they were on another disk
            with contextlib.suppress(FileNotFoundError):
                shutil.copy(path, cluster.folder / "copy")
                (cluster.folder / "copy").rename(path)
        folder = cluster.folder / f"{cluster.taskmanagers[0].name}.tmp"
        for path in folder.glob("weir-state-*/*/run-*"):
            with contextlib.suppress(FileNotFoundError):
                if path.stat().st_nlink == 1 and path.stat().st_size > 1 << 20:
                    flip(path)
        wait_for(lambda: re.search(r"state on disk: the (working )?file \S+ is damaged", str(cluster.get(f"/jobs/{job}/exceptions"))), "it is named")
        self.finishes(cluster, job)


@unittest.skipUnless((ROOT / "build-fp" / "weir-taskmanager").exists(), "no daemons with failpoints: run `make failpoints`")
@unittest.skipIf("WEIR_BIN_DIR" in os.environ, "the failpoints are in a build of their own")
class Failpoints(Job, unittest.TestCase):
    def dies_at(self, *points, rows=ROWS):
        cluster = self.start(taskmanagers=0, build=ROOT / "build-fp")
        job = None
        for point in points:
            taskmanager = cluster.start_taskmanager({"WEIR_FAILPOINT": point})
            job = job or self.submit(cluster, rows=rows, keys=KEYS, rate=200_000)
            self.dies(taskmanager, point)
        cluster.start_taskmanager()
        self.recovers(cluster, job)

    def dies(self, daemon, point):
        wait_for(lambda: daemon.process.poll() is not None, f"{daemon.name} reaches {point}", 120)
        daemon.killed = True

    def recovers(self, cluster, job):
        """A sweep finds no file missing and leaves none over, and the result is exact."""
        self.assertEqual(self.gc(cluster, job)[1], [])
        self.finishes(cluster, job)

    @soak_only
    def test_in_a_spill_and_behind_it(self):
        self.dies_at("state.in_run:3", "state.after_freeze:5")

    @soak_only
    def test_in_a_merge_an_upload_and_a_restore(self):
        # The merge may begin only near row ROWS, and the upload needs input after it.
        self.dies_at("state.in_merge:2", "ckpt.after_upload:2", "restore.mid_download:2", rows=2 * ROWS)

    @soak_only
    def test_before_an_upload_and_behind_an_acknowledgement(self):
        cluster = self.start(taskmanagers=0, build=ROOT / "build-fp")
        job = self.leave_state_on_disk(cluster)
        for point in ("ckpt.after_snapshot:3", "ckpt.upload:5", "ckpt.after_ack:3"):
            self.dies(cluster.start_taskmanager({"WEIR_FAILPOINT": point}), point)
        cluster.start_taskmanager()
        self.recovers(cluster, job)

    def leave_state_on_disk(self, cluster):
        """Returns a job that waits for a TaskManager, and whose checkpoint has layers."""
        taskmanager = cluster.start_taskmanager()
        job = self.submit(cluster, rows=ROWS, keys=KEYS, rate=100_000)
        await_disk(cluster, job, 10)
        self.await_checkpoint(cluster, job)
        taskmanager.kill()
        return job

    @soak_only
    def test_the_jobmanager_in_a_commit_and_a_collection(self):
        cluster = self.start(taskmanagers=0, build=ROOT / "build-fp", options=[*SMALL, SHORT_HEARTBEAT])
        job = self.leave_state_on_disk(cluster)
        cluster.jobmanager.kill()
        for point in ("jm.all_acks", "jm.metadata", "jm.after_commit", "jm.collect_folder", "jm.collect_file"):
            jobmanager = cluster.start_jobmanager({"WEIR_FAILPOINT": point})
            if cluster.taskmanagers[-1].killed:
                cluster.start_taskmanager()
            self.dies(jobmanager, point)
        cluster.start_jobmanager()
        self.recovers(cluster, job)

    @soak_only
    def test_while_a_rescaling_trims_runs(self):
        cluster = self.start(taskmanagers=0, slots=3, build=ROOT / "build-fp")
        first = cluster.start_taskmanager({"WEIR_FAILPOINT": "restore.after_trim:2"})
        job = self.submit(cluster, rows=ROWS, keys=KEYS, rate=200_000)
        await_disk(cluster, job, 5)
        self.assertEqual(cluster.weir("rescale", job, "-p", "3", "-d").returncode, 0)
        self.dies(first, "restore.after_trim")
        cluster.start_taskmanager()
        wait_for(lambda: cluster.get(f"/jobs/{job}/rescale")["step"] == "done", "it runs with parallelism 3", 120)
        self.recovers(cluster, job)


class FailpointsOfAStateThatIsRead(Failpoints):
    file_name, template = "counts.sql", DISTINCT_JOB


class Neighbours(Beside, unittest.TestCase):
    def test_jobs_that_only_grow_stay_within_the_budget(self):
        self.start(memory_mb=128, spills=True)
        with self.neighbour():
            jobs = [self.submit(job_text(name, HOGS[name], parallelism=2)) for name in ("numbers", "long-strings")]
            jobs.append(self.weir("run", "-d", str(self.cluster.write("job.sql", ENDLESS_JOIN.format(keys=1_000_000_000)))))
            for job in jobs:
                await_disk(self.cluster, job, 30)
            self.assertLess(self.used_mb(), 128 + 16)
            if not SANITIZED:
                self.assertLess(self.taskmanager.memory_mb("VmHWM"), 2 * 128 + 256)  # what docs/how-to/memory.md promises
            for job in jobs:
                self.weir("cancel", job)
        wait_for(lambda: self.used_mb() < 8, "the memory is free again")

    def test_a_full_disk_fails_the_job_that_fills_it_and_a_tmpfs_is_not_used_unasked(self):
        cluster = self.cluster = Cluster(taskmanagers=0, checkpoints=True, options=SMALL)
        self.addCleanup(cluster.close)
        disk = cluster.folder / "disk"
        disk.mkdir()
        if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=48m", "weir-test", disk], capture_output=True, check=False).returncode != 0:
            self.skipTest("no right to mount a small file system")
        self.addCleanup(subprocess.run, ["umount", "--lazy", disk], check=True)
        cluster.options += ["-D", f"taskmanager.tmp.dir={disk}"]
        cluster.start_taskmanager()
        self.fails(self.submit(job_text("hog", HOGS["string-keys"])), "no room for more state.*taskmanager.tmp.dir")
        wait_for(lambda: shutil.disk_usage(disk).used < 1 << 20, "its files are gone")

        cluster.taskmanagers[0].stop()
        cluster.options[cluster.options.index(SPILL)] = "log.level=info"
        cluster.start_taskmanager()
        self.fails(self.submit(job_text("unasked", HOGS["string-keys"])), "no memory for more state.*taskmanager.tmp.dir on a disk")


class Expiry(Job, unittest.TestCase):
    @soak_only
    def test_a_state_that_lives_by_its_ttl_keeps_its_size(self):
        ttl_s, rate = 8, 25_000
        live_bytes = ttl_s * rate * 300
        for query in ("SELECT n, MAX(s) FROM numbers GROUP BY n", "SELECT a.n, a.s FROM numbers a JOIN (SELECT n FROM numbers WHERE n % 999 = 1) b ON a.n = -b.n"):
            with self.subTest(query):
                cluster = self.start()
                job = cluster.weir("run", "-d", str(cluster.write("job.sql", EXPIRING.format(ttl_s=ttl_s, rate=rate, query=query)))).stdout.strip()
                sizes = []

                def has_run_long(cluster=cluster, job=job, sizes=sizes):
                    sizes.append(figure(cluster, job, "state-disk-bytes"))
                    return cluster.get(f"/jobs/{job}")["vertices"][0]["metrics"]["read-records"] > 10 * ttl_s * rate

                wait_for(has_run_long, "ten times the TTL has passed", 300)
                self.assertTrue(live_bytes / 2 < max(sizes) < 4 * live_bytes, max(sizes))
                cluster.weir("cancel", job)
