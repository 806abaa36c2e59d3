"""What thousands of ended jobs cost the leader: nothing in /metrics, and of its main thread a few milliseconds a request."""

import concurrent.futures
import pathlib
import unittest
import uuid

from cluster import SANITIZED, Cluster, wait_for

JOBS = 1100  # more than are looked at in one piece
THREAD_MS_MAX = 10  # of the JobManager's thread, for one request

SMALL = """\
job: small-{0}
tables:
  in: {{columns: {{n: BIGINT}}, with: {{connector: datagen, number-of-rows: 10}}}}
  out: {{columns: {{n: BIGINT}}, with: {{connector: blackhole}}}}
pipeline:
  - {{id: read, source: in}}
  - {{id: write, input: read, sink: out}}
"""


@unittest.skipIf(SANITIZED, "it is about time")
class ManyJobs(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(taskmanagers=1, slots=32)
        with concurrent.futures.ThreadPoolExecutor(8) as clients:
            cls.jobs = list(clients.map(cls.submit, range(JOBS)))
        wait_for(lambda: cls.cluster.get("/overview")["jobs-finished"] == JOBS, "all jobs have finished", deadline_s=120)

    @classmethod
    def tearDownClass(cls):
        cls.cluster.close()

    @classmethod
    def submit(cls, number):
        job = uuid.uuid4().hex
        path = f"/jobs?jobid={job}&name=x.yaml"
        wait_for(lambda: cls.cluster.http("POST", path, SMALL.format(number).encode(), "application/yaml")[0] == 202, "the job is taken")
        return job

    def thread_ms(self):
        """How long the JobManager's thread has worked."""
        pid = self.cluster.jobmanager.process.pid
        return int(pathlib.Path(f"/proc/{pid}/task/{pid}/schedstat").read_text().split()[0]) / 1e6

    def test_lists_have_every_job_once(self):
        for _ in range(3):  # the first looks at each, the others take what is final from the one before
            overview = self.cluster.get("/jobs/overview")["jobs"]
            self.assertEqual(sorted(job["jid"] for job in overview), sorted(self.jobs))
            self.assertEqual({(job["state"], job["tasks"]["finished"], job["tasks"]["total"]) for job in overview}, {("FINISHED", 1, 1)})
        listed = self.cluster.get("/jobs")["jobs"]
        self.assertEqual(sorted(job["id"] for job in listed), sorted(self.jobs))
        new = self.submit(JOBS)
        self.jobs.append(new)
        self.assertIn(new, [job["jid"] for job in self.cluster.get("/jobs/overview")["jobs"]])
        self.cluster.wait_state(new, "FINISHED")
        self.assertEqual([job["state"] for job in self.cluster.get("/jobs/overview")["jobs"] if job["jid"] == new], ["FINISHED"])

    def test_a_request_takes_little_of_the_leaders_thread(self):
        for path in ("/metrics", "/jobs/overview", "/jobs", "/overview", "/taskmanagers"):
            costs = []
            for _ in range(5):
                before = self.thread_ms()
                self.cluster.http("GET", path)
                costs.append(self.thread_ms() - before)
            with self.subTest(path=path):
                self.assertLess(min(costs), THREAD_MS_MAX)

    def test_metrics_are_of_live_jobs(self):
        text = self.cluster.http("GET", "/metrics")[1]
        self.assertIn("flink_jobmanager_numRunningJobs 0\n", text)
        self.assertEqual(self.cluster.get("/jobs/overview?ended=false"), {"jobs": []})
        self.assertFalse([job for job in self.jobs if job in text])


if __name__ == "__main__":
    unittest.main()
