"""Keyed state that is larger than a task's file should be: runs, their collection, restore, exactness under kill -9."""

import json
import os
import pathlib
import random
import signal
import subprocess
import unittest

from cluster import ROOT, SANITIZED, SHORT_HEARTBEAT, Cluster, wait_for
from key_counts import KeyCounts
from servers import soak_only


def flip(path):
    with path.open("r+b") as file:
        middle = path.stat().st_size // 2
        os.pwrite(file.fileno(), bytes([os.pread(file.fileno(), 1, middle)[0] ^ 1]), middle)


class LargeStateJob(KeyCounts):
    def completed(self, cluster, job):
        return cluster.get(f"/jobs/{job}/checkpoints")["latest"]["completed"]

    def check_exact(self):
        self.assertEqual(super().check_exact(), 1)

    def gc(self, cluster, job):
        """The report of `weir gc --verify`, and its problems as (kind, path)."""
        result = cluster.weir("gc", "--verify", "--json", job)
        report = json.loads(result.stdout)
        self.assertEqual(result.returncode, 1 if report["problems"] else 0, result.stderr)
        return report, [(problem["kind"], pathlib.Path(problem["path"])) for problem in report["problems"]]

    def folder_of(self, checkpoint):
        return pathlib.Path(checkpoint["external_path"].removeprefix("file:"))

    def databases(self, cluster):
        return [path for tm in cluster.taskmanagers for path in (cluster.folder / f"{tm.name}.tmp").glob("weir-state-*/*")]


class LargeState(LargeStateJob, unittest.TestCase):
    def test_taskmanagers_are_killed_over_a_large_state(self):
        rand = random.Random(11)
        with Cluster(taskmanagers=2, slots=2) as cluster:
            job = self.submit(cluster, rows=2_000_000, keys=1_000_000, rate=250_000)
            wait_for(lambda: (self.completed(cluster, job) or {"state_size": 0})["state_size"] > 1_000_000, "a checkpoint with a large state")
            for _ in range(3):
                before = self.completed(cluster, job)["id"]
                newer = wait_for(lambda: (lambda c: c if c and c["id"] >= before + 2 else None)(self.completed(cluster, job)), "a checkpoint")
                self.assertGreater(newer["state_size"], 1_000_000)
                living = [tm for tm in cluster.taskmanagers if not tm.killed]
                rand.choice(living).kill()
                cluster.start_taskmanager()
            cluster.wait_state(job, "FINISHED", deadline_s=240)
            self.check_exact()

    @unittest.skipIf(SANITIZED, "a sanitizer's runtime comes before everything that is preloaded")
    def test_no_folder_needs_hard_links(self):
        subprocess.run(["make", "-s", "build/no-links.so"], cwd=ROOT, check=True, stdout=subprocess.DEVNULL)
        no_links = {"LD_PRELOAD": str(ROOT / "build/no-links.so")}
        with Cluster(taskmanagers=0, slots=2) as cluster:
            first = cluster.start_taskmanager(no_links)
            job = self.submit(cluster, rows=600_000, keys=100_000, rate=100_000)
            wait_for(lambda: (self.completed(cluster, job) or {"state_size": 0})["state_size"] > 1_000_000, "a checkpoint with files")
            first.kill()
            cluster.start_taskmanager(no_links)
            cluster.wait_state(job, "FINISHED", deadline_s=60)
            self.check_exact()

    def test_small_state_opens_no_database(self):
        with Cluster(taskmanagers=1, slots=2) as cluster:
            job = self.submit(cluster, rows=200_000, keys=5, rate=1_000)
            wait_for(lambda: (self.completed(cluster, job) or {"id": 0})["id"] >= 3, "checkpoints")
            self.assertEqual(self.databases(cluster), [])
            self.hurry_to_the_end(cluster, job)
            self.check_exact()

    def test_a_damaged_file_is_named_by_gc_and_fails_the_job(self):
        with Cluster(taskmanagers=1, slots=2) as cluster:
            job = self.submit(cluster, rows=100_000_000, keys=50_000, rate=50_000)
            wait_for(lambda: (self.completed(cluster, job) or {"state_size": 0})["state_size"] > 1_500_000, "a checkpoint with runs")
            self.assertNotEqual(self.databases(cluster), [])
            self.assertEqual(self.gc(cluster, job)[1], [])
            cluster.taskmanagers[0].kill()
            wait_for(lambda: cluster.get("/overview")["taskmanagers"] == 0, "the TaskManager counts as lost")
            wait_for(lambda: cluster.get(f"/jobs/{job}/checkpoints")["counts"]["in_progress"] == 0, "no checkpoint is pending")
            folder = self.folder_of(self.completed(cluster, job))
            shared = folder.parent / "shared"
            (shared / "1-orphan.sst").write_text("left by a crash")
            report, problems = self.gc(cluster, job)
            self.assertEqual(problems, [])
            newest = self.completed(cluster, job)["id"]  # the files of a later one that the kill has aborted stay, too (SWEEP-3)
            runs = [path for path in shared.iterdir() if int(path.name.partition("-")[0]) <= newest]
            files = [*(path for path in folder.iterdir() if path.name != "_committed"), *runs]
            self.assertEqual(report["verified"], {"files": len(files), "bytes": sum(path.stat().st_size for path in files),
                                                  "replaced": 0, "unchecked": 0})
            run = min(runs)
            for victim in (run, min(folder.iterdir()), folder / "_metadata"):
                flip(victim)
                self.assertEqual(self.gc(cluster, job)[1][0], ("damaged", victim))
                flip(victim)
                away = victim.rename(cluster.folder / "away")
                self.assertIn(f"missing     {victim}\n", cluster.weir("gc", "--verify", "counts").stdout)
                away.rename(victim)
            self.assertEqual(self.gc(cluster, job)[0]["verified"], report["verified"])
            flip(run)
            cluster.start_taskmanager()
            cluster.wait_state(job, "FAILED")
            self.assertIn(str(run), cluster.get(f"/jobs/{job}/exceptions")["root-exception"])
            self.assertEqual(self.gc(cluster, job)[1], [("damaged", run)])


@unittest.skipUnless((ROOT / "build-fp" / "weir-taskmanager").exists(), "no daemons with failpoints: run `make failpoints`")
@unittest.skipIf("WEIR_BIN_DIR" in os.environ, "the failpoints are in a build of their own")
class LargeStateFailpoints(LargeStateJob, unittest.TestCase):
    def taskmanager_dies(self, point, replacement=None):
        cluster = Cluster(taskmanagers=1, slots=1, build=ROOT / "build-fp", checkpoints=True)
        self.addCleanup(cluster.close)
        cluster.start_taskmanager({"WEIR_FAILPOINT": point})
        cluster.wait_registered(2)
        job = self.submit(cluster, rows=600_000, keys=100_000, rate=100_000)
        self.dies(cluster.taskmanagers[1], point)
        cluster.start_taskmanager({"WEIR_FAILPOINT": replacement} if replacement else None)
        if replacement:
            self.dies(cluster.taskmanagers[2], replacement)
            cluster.start_taskmanager()
        self.finishes(cluster, job)

    def jobmanager_dies(self, point):
        cluster = Cluster(taskmanagers=0, slots=2, build=ROOT / "build-fp", checkpoints=True, options=[SHORT_HEARTBEAT])
        self.addCleanup(cluster.close)
        cluster.jobmanager.stop()
        cluster.start_jobmanager({"WEIR_FAILPOINT": point})
        first = cluster.start_taskmanager()
        self.settings = {**self.settings, "window": "100 s"}  # the runs of each window become garbage
        job = self.submit(cluster, rows=400_000, keys=50_000, rate=100_000)
        self.dies(cluster.jobmanager, point)
        first.kill()
        cluster.start_jobmanager()
        self.assertEqual(self.gc(cluster, job)[1], [])
        cluster.start_taskmanager()
        self.finishes(cluster, job)

    def finishes(self, cluster, job):
        cluster.wait_state(job, "FINISHED", deadline_s=60)
        KeyCounts.check_exact(self)
        job_folder = cluster.folder / "checkpoints" / job
        self.assertTrue(job_folder.parent.exists())
        wait_for(lambda: not job_folder.exists(), "no file of a checkpoint is left")

    def dies(self, daemon, point):
        wait_for(lambda: daemon.process.poll() is not None, f"{daemon.name} reaches {point}")
        self.assertEqual(daemon.process.returncode, -signal.SIGKILL)
        daemon.killed = True

    @soak_only
    def test_while_a_run_is_written(self):
        self.taskmanager_dies("ckpt.in_run:2")

    def test_when_a_run_is_uploaded_and_not_yet_listed(self):
        self.taskmanager_dies("ckpt.after_upload:2")

    def test_jobmanager_between_the_files_that_it_collects(self):
        self.jobmanager_dies("jm.collect_file:2")

    @soak_only
    def test_jobmanager_at_each_step_of_a_commit(self):
        for point in ("jm.all_acks:3", "jm.metadata:3", "jm.after_commit:3", "jm.collect_folder:2"):
            with self.subTest(point):
                self.jobmanager_dies(point)

    def test_between_the_files_of_an_upload(self):
        self.taskmanager_dies("ckpt.upload:12")

    def test_again_while_files_are_fetched(self):
        self.taskmanager_dies("ckpt.upload:15", "restore.mid_download:3")


if __name__ == "__main__":
    unittest.main()
