"""A folder that does not answer holds up the jobs that use it, and nothing else."""

import pathlib
import subprocess
import tempfile
import unittest

from cluster import ROOT, SANITIZED, Cluster, read_rows, wait_for

STUCK_JOBS = 6  # more than a TaskManager has threads for one job
CHECKPOINTED_JOBS = 70  # more than a JobManager has threads for files

COPY = """\
job: {name}
settings: {{execution.checkpointing.interval: 50 ms, restart-strategy.type: none}}
tables:
  in: {{columns: {{n: BIGINT}}, with: {{connector: filesystem, path: {folder}/in, format: json}}}}
  out: {{columns: {{n: BIGINT}}, with: {{connector: filesystem, path: {folder}/out, format: json}}}}
pipeline:
  - {{id: read, source: in}}
  - {{id: write, input: read, sink: out}}
"""


def silent_while(sign):
    """The environment of a daemon for which folders called slow-* do not answer as long as the file `sign` exists."""
    subprocess.run(["make", "-s", "build/slow-files.so"], cwd=ROOT, check=True, stdout=subprocess.DEVNULL)
    return {"LD_PRELOAD": str(ROOT / "build/slow-files.so"), "SLOW_FILES_WHILE": str(sign)}


@unittest.skipIf(SANITIZED, "a sanitizer's runtime comes before everything that is preloaded")
class SlowFiles(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="weir-it-")
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)
        self.silent = self.folder / "silent"

    def start(self, *options):
        environment = silent_while(self.silent)
        self.cluster = Cluster(taskmanagers=0, slots=CHECKPOINTED_JOBS + 2, options=options, environment=environment)
        self.addCleanup(self.end)
        self.cluster.start_taskmanager(environment)
        self.cluster.wait_registered(1)

    def end(self):
        self.silent.unlink(missing_ok=True)
        self.cluster.close(failed=any(error for _, error in getattr(self._outcome, "errors", [])))

    def job(self, name):
        """Copies 1,000 rows in a folder of its own."""
        folder = self.cluster.folder / name
        self.cluster.write(f"{name}/in/rows.json", "".join(f'{{"n":{n}}}\n' for n in range(1000)))
        return str(self.cluster.write(f"{name}.yaml", COPY.format(name=name, folder=folder)))

    def test_jobs_on_a_silent_folder_harm_no_neighbour(self):
        self.start()
        self.silent.touch()
        stuck = [self.cluster.weir("run", "-d", self.job(f"slow-{i}")).stdout.strip() for i in range(STUCK_JOBS)]
        for name in ("well-1", "well-2"):
            result = self.cluster.weir("run", self.job(name))
            self.assertEqual(result.returncode, 0, result.stderr)
            self.assertEqual(sorted(row["n"] for row in read_rows(self.cluster.folder / name / "out")), list(range(1000)))
        for job in stuck:
            self.assertNotIn(self.cluster.get(f"/jobs/{job}/status")["status"], ("FINISHED", "FAILED"))
        self.silent.unlink()
        for job in stuck:
            self.cluster.wait_state(job, "FINISHED")

    def test_silent_checkpoints_hold_up_neither_submissions_nor_the_end(self):
        self.start(f"state.checkpoints.dir={self.folder}/slow-checkpoints", "shutdown.timeout=1 s")
        self.silent.touch()
        jobs = [self.cluster.weir("run", "-d", self.job(f"kept-{i}")).stdout.strip() for i in range(CHECKPOINTED_JOBS)]
        for job in jobs:  # the folder of its first checkpoint is being made
            wait_for(lambda job=job: self.cluster.get(f"/jobs/{job}/checkpoints")["counts"]["in_progress"] == 1, "a checkpoint has begun")
        quick = pathlib.Path(self.job("quick"))
        quick.write_text(quick.read_text().replace("execution.checkpointing.interval: 50 ms, ", ""))
        result = self.cluster.weir("run", str(quick))
        self.assertEqual(result.returncode, 0, result.stderr)
        self.assertEqual(self.cluster.jobmanager.stop(), 0)


if __name__ == "__main__":
    unittest.main()
