"""A job of 1,000 rows a second that must not notice what other jobs on its TaskManager do, and those other jobs."""

import contextlib
import datetime
import itertools
import json
import re

from cluster import SANITIZED, Cluster, read_rows, wait_for
from test_slow_files import silent_while

# Each row is a new key, so its state is small and grows all the time.
NEIGHBOUR = """\
job: neighbour
settings: {{execution.checkpointing.interval: 100 ms}}
tables:
  in:
    columns: {{n: BIGINT}}
    with: {{connector: datagen, rows-per-second: 1000, fields.n.kind: sequence, fields.n.start: 0, fields.n.end: 1000000000}}
  out: {{columns: {{n: BIGINT, seen: TIMESTAMP_LTZ(3)}}, with: {{connector: filesystem, path: {out}, format: json}}}}
  counts: {{columns: {{n: BIGINT, rows: BIGINT}}, with: {{connector: blackhole}}}}
pipeline:
  - {{id: read, source: in}}
  - {{id: look, input: read, project: {{n: n, seen: CURRENT_ROW_TIMESTAMP()}}}}
  - {{id: write, input: look, sink: out}}
  - {{id: count, input: read, key_by: [n], aggregate: {{rows: "COUNT(*)"}}}}
  - {{id: drop, input: count, sink: counts}}
"""

GENERATED = {"connector": "datagen", "rows-per-second": 0, "fields.k.min": 1, "fields.k.max": 100_000_000,
             "fields.s.length": 500, "fields.ts.kind": "time", "fields.ts.step": "1 ms"}
WINDOW = {"window_start": "TIMESTAMP(3)", "window_end": "TIMESTAMP(3)"}

# Steps over the columns k, s and ts, each with the columns of its result.
COPY = {"project": {"k": "k", "s": "s", "ts": "ts"}}, {"k": "INT", "s": "STRING", "ts": "TIMESTAMP(3)"}
MAX_OF_STRINGS = {"key_by": ["k"], "aggregate": {"v": "MAX(s)"}}, {"k": "INT", "v": "STRING"}
COUNT_OF_NUMBERS = {"key_by": ["k"], "aggregate": {"v": "COUNT(*)"}}, {"k": "INT", "v": "BIGINT"}


def windowed(step, window):
    return step[0] | {"window": window}, WINDOW | step[1]


def topic_table(broker, topic):
    return {"connector": "kafka", "topic": topic, "properties.bootstrap.servers": broker.servers, "format": "json"}


def job_text(name, step, source=GENERATED, sink=None, parallelism=1, checkpoints="200 ms"):
    """A job of one step that is never restarted. source and sink are the options of its tables."""
    return json.dumps({
        "job": name,
        "settings": {"restart-strategy.type": "none", "parallelism.default": parallelism,
                     "execution.checkpointing.interval": checkpoints},
        "tables": {"in": {"columns": COPY[1], "watermark": {"column": "ts", "delay": "0 s"}, "with": source},
                   "out": {"columns": step[1], "with": sink or {"connector": "blackhole"}}},
        "pipeline": [{"id": "read", "source": "in"}, {"id": "step", "input": "read", **step[0]},
                     {"id": "write", "input": "step", "sink": "out"}]})


class Beside:
    """For a TestCase: a cluster of one TaskManager, and the neighbour on it."""

    def start(self, memory_mb, slots=16, spills=False, options=()):
        self.cluster = Cluster(taskmanagers=0, slots=slots, checkpoints=True,
                               options=[f"taskmanager.memory.size={memory_mb} mb", f"taskmanager.state.spill={str(spills).lower()}", *options])
        self.addCleanup(self.cluster.close)
        self.silent = self.cluster.folder / "silent"
        self.addCleanup(self.silent.unlink, missing_ok=True)
        self.taskmanager = self.cluster.start_taskmanager(None if SANITIZED else silent_while(self.silent))
        self.cluster.wait_registered(1)

    def silent_sink(self):
        """The options of a table whose folder does not answer until self.silent is removed."""
        if SANITIZED:
            self.skipTest("a sanitizer's runtime comes before everything that is preloaded")
        self.silent.touch()
        return {"connector": "filesystem", "path": str(self.cluster.folder / "slow-out"), "format": "json"}

    def weir(self, *words):
        result = self.cluster.weir(*words, timeout_s=180)
        self.assertEqual(result.returncode, 0, result.stderr)
        return result.stdout.strip()

    def submit(self, text):
        return self.weir("run", "--detached", str(self.cluster.write("job.yaml", text)))

    def fails(self, job, pattern):
        self.cluster.wait_state(job, "FAILED", deadline_s=120)
        self.assertRegex(self.cluster.get(f"/jobs/{job}/exceptions")["root-exception"], pattern)

    def rows_read(self, job):
        """By the job's last vertex."""
        return self.cluster.get(f"/jobs/{job}")["vertices"][-1]["metrics"]["read-records"]

    def used_mb(self):
        return int(re.search(r"Managed_Used{.*} (\d+)", self.cluster.http("GET", "/metrics")[1])[1]) >> 20

    def neighbour_rows(self):
        out = self.cluster.folder / "neighbour"
        return read_rows(out) if out.exists() else []

    def goes_on(self, rows=300):
        before = len(self.neighbour_rows())
        wait_for(lambda: len(self.neighbour_rows()) >= before + rows, "the neighbour goes on")

    @contextlib.contextmanager
    def neighbour(self):
        """Runs the neighbour around the block, asserts that it was not harmed, and prints its longest pause."""
        job = self.submit(NEIGHBOUR.format(out=self.cluster.folder / "neighbour"))
        self.goes_on(1)
        yield
        self.goes_on()
        self.assertEqual(self.cluster.get(f"/jobs/{job}")["restarts"], 0)
        self.assertEqual(self.cluster.get("/overview")["taskmanagers"], 1)
        self.assertNotIn("tm_lost", self.cluster.jobmanager.log_path.read_text())
        self.assertNotIn("jobmanager_lost", self.taskmanager.log_path.read_text())
        self.weir("cancel", job)
        rows = self.neighbour_rows()
        self.assertEqual(sorted(row["n"] for row in rows), list(range(len(rows))))
        times = sorted(datetime.datetime.fromisoformat(row["seen"].replace("Z", "")) for row in rows)
        pause_s = max(later - earlier for earlier, later in itertools.pairwise(times)).total_seconds()
        print(f"longest pause of the neighbour {pause_s:.3f} s, TaskManager's peak {self.taskmanager.memory_mb('VmHWM')} MB")
