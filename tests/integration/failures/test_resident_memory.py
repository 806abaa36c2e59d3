"""Hundreds of jobs of every kind come and go, and the daemons keep nothing of them but the list of ended jobs."""

import concurrent.futures
import pathlib
import unittest
import uuid

import kafka
from cluster import SANITIZED, Cluster, wait_for
from neighbour import (
    COPY,
    GENERATED,
    MAX_OF_STRINGS,
    job_text,
    topic_table,
    windowed,
)
from servers import large

ROWS = GENERATED | {"number-of-rows": 2000, "fields.s.length": 100}
ENDLESS = GENERATED | {"rows-per-second": 5000}
# How much the TaskManager may grow up to so many jobs, since the step before. Its libraries start, its
# log's recent lines fill up, and small blocks come to hold more pages of the allocator's arenas.
GROWTH_KB = {10: 4096, 200: 6144, 600: 2560}
# The figure of docs/how-to/memory.md.
LISTED_JOB_KB = 30  # an ended job that the JobManager still lists, with its records in the cluster log
WARM_UP_KB = 2560  # the JobManager's recent log lines and its threads' arenas, once
LOG_CYCLE_KB = 2560  # between the first two compactions of the cluster log, which are about 800 jobs apart


def status(daemon, field):
    text = pathlib.Path(f"/proc/{daemon.process.pid}/status").read_text()
    return int(text.split(f"{field}:")[1].split()[0])


class Mix:
    """A cluster, and ten kinds of jobs for it."""

    def __init__(self, cluster, broker):
        self.cluster = cluster
        self.broker = broker
        self.topic_in = topic_table(self.broker, self.broker.topic("resident-in", partitions=2))
        self.topic_out = topic_table(self.broker, self.broker.topic("resident-out", partitions=2))
        self.files_in = {"connector": "filesystem", "path": str(cluster.folder / "in"), "format": "json"}
        self.run("FINISHED", COPY, ROWS, self.topic_in)
        self.run("FINISHED", COPY, ROWS, self.files_in)
        self.jobs = 0

    def run(self, end, step, source, sink=None):
        job = uuid.uuid4().hex
        text = job_text(f"job-{job}", step, source, sink, parallelism=2, checkpoints="50 ms")
        code, answer = self.cluster.http("POST", f"/jobs?jobid={job}&name=job.yaml", text.encode(), "application/yaml")[:2]
        assert code == 202, answer
        if end == "CANCELED":
            self.cluster.wait_state(job, "RUNNING")
            wait_for(lambda: self.cluster.get(f"/jobs/{job}/checkpoints")["counts"]["completed"] >= 2, "two checkpoints")
            self.cluster.http("PATCH", f"/jobs/{job}?mode=cancel")
        self.cluster.wait_state(job, end)

    def ten(self):
        """The arguments of `run` for ten jobs."""
        folder = self.cluster.folder / f"out-{self.jobs}"
        endless_topic = self.topic_in | {"scan.startup.mode": "earliest-offset"}
        whole_topic = endless_topic | {"scan.bounded.mode": "latest-offset"}
        window = windowed(MAX_OF_STRINGS, {"tumble": "100 ms"})
        failing = {"key_by": ["k"], "aggregate": {"v": "MAX(CAST(s || 'x' AS INT))"}}, {"k": "INT", "v": "INT"}

        def files(name):
            return {"connector": "filesystem", "path": str(folder / name), "format": "json"}

        def topic(name):
            return self.topic_out | {"sink.delivery-guarantee": "exactly-once", "sink.transactional-id-prefix": f"{name}-{self.jobs}"}

        return [("FINISHED", COPY, self.files_in, files("copy")), ("FINISHED", window, self.files_in, files("window")),
                ("FINISHED", MAX_OF_STRINGS, ROWS), ("FINISHED", window, whole_topic, topic("window")),
                ("FINISHED", MAX_OF_STRINGS, whole_topic), ("CANCELED", MAX_OF_STRINGS, ENDLESS),
                ("CANCELED", window, ENDLESS, files("endless")), ("CANCELED", COPY, endless_topic, topic("copy")),
                ("FAILED", failing, self.files_in), ("FAILED", failing, endless_topic)]

    def run_until(self, jobs):
        with concurrent.futures.ThreadPoolExecutor(5) as clients:
            while self.jobs < jobs:
                list(clients.map(lambda kind: self.run(*kind), self.ten()))
                self.jobs += 10

    def run_until_compactions(self, count: int) -> None:
        """Waits after every 100 jobs until they have expired, so that the machine's speed does not decide how many are listed."""
        while self.cluster.jobmanager.log_path.read_text().count("event=raft_log_compacted") < count:
            assert self.jobs < 2000 * count, f"the cluster log was compacted fewer than {count} times in {self.jobs} jobs"
            self.run_until(self.jobs + 100)
            # A failed job stays listed if it completed a checkpoint before its first row.
            wait_for(lambda: all(job["status"] == "FAILED" for job in self.cluster.get("/jobs")["jobs"]), "the jobs have expired")


@large
@unittest.skipIf(SANITIZED, "a sanitizer has its own allocator")
class ResidentMemory(unittest.TestCase):
    def settles(self, daemon, limit_kb, when):
        """Waits until the daemon's resident memory is within the limit, and returns it."""
        try:
            wait_for(lambda: status(daemon, "RssAnon") <= limit_kb, f"{when} has at most {limit_kb} kB", deadline_s=90)
        finally:
            print(f"{when}: {status(daemon, 'RssAnon')} kB", flush=True)
        return status(daemon, "RssAnon")

    def test_memory_levels_off(self):
        with Cluster(slots=10, checkpoints=True) as cluster:
            jobmanager, taskmanager = cluster.jobmanager, cluster.taskmanagers[0]
            fresh_kb = status(taskmanager, "RssAnon")
            mix = Mix(cluster, kafka.broker())
            mix.run_until(10)
            taskmanager_kb = self.settles(taskmanager, fresh_kb + GROWTH_KB[10], "the TaskManager after 10 jobs")
            jobmanager_kb = status(jobmanager, "RssAnon")
            for jobs in (200, 600):
                mix.run_until(jobs)
                taskmanager_kb = self.settles(taskmanager, taskmanager_kb + GROWTH_KB[jobs], f"the TaskManager after {jobs} jobs")
                self.settles(jobmanager, jobmanager_kb + WARM_UP_KB + jobs * LISTED_JOB_KB, f"the JobManager after {jobs} jobs")

    def test_expired_jobs_are_freed(self):
        """The cluster log grows with every job until it is compacted, so the memory is compared after two compactions."""
        with Cluster(slots=10, checkpoints=True, options=["jobstore.expiration-time=5 s"]) as cluster:
            mix = Mix(cluster, kafka.broker())
            mix.run_until_compactions(1)
            warm_kb = status(cluster.jobmanager, "RssAnon")
            mix.run_until_compactions(2)
            self.settles(cluster.jobmanager, warm_kb + LOG_CYCLE_KB, f"the JobManager after {mix.jobs} expired jobs")


if __name__ == "__main__":
    unittest.main()
