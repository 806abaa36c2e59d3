"""How jobs share taskmanager.memory.size, that a TaskManager accounts for its memory, and that it gives memory back."""

import json
import unittest

import kafka
from cluster import SANITIZED, wait_for
from neighbour import (
    COPY,
    COUNT_OF_NUMBERS,
    GENERATED,
    MAX_OF_STRINGS,
    Beside,
    job_text,
    topic_table,
    windowed,
)
from servers import soak_only

NO_MEMORY = "no memory for more state.* raise taskmanager.memory.size"
HOGS = {
    "numbers": COUNT_OF_NUMBERS,
    "string-keys": ({"key_by": ["s"], "aggregate": {"v": "COUNT(*)"}}, {"s": "STRING", "v": "BIGINT"}),
    "long-strings": ({"key_by": ["k"], "aggregate": {"v": "MIN(REPEAT(s, 20))"}}, MAX_OF_STRINGS[1]),
    "window": windowed(MAX_OF_STRINGS, {"tumble": "100 d"}),
}

# It never ends, but its state stops growing at 10,000 rows of 10 KB. The last filter needs retractions, so whole rows are kept.
LARGE = """
SET 'pipeline.name' = 'large';
CREATE TABLE numbers (k BIGINT, s STRING, seen AS PROCTIME())
WITH ('connector' = 'datagen', 'rows-per-second' = '50000', 'fields.s.length' = '50',
    'fields.k.kind' = 'sequence', 'fields.k.start' = '0', 'fields.k.end' = '1000000000');
CREATE TABLE nothing (k BIGINT, v STRING) WITH ('connector' = 'blackhole');
CREATE VIEW wide AS SELECT k, REPEAT(s, 200) AS v, seen FROM numbers WHERE k < 10000;
INSERT INTO nothing
SELECT k, v FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY k ORDER BY seen DESC) AS place FROM wide) WHERE place = 1 AND v <> '';
"""


class Shares(Beside, unittest.TestCase):
    def test_each_kind_of_state_fails_its_own_job(self):
        self.start(memory_mb=64)
        with self.neighbour():
            for name, step in HOGS.items():
                with self.subTest(name):
                    self.fails(self.submit(job_text(name, step, parallelism=2)), NO_MEMORY)

    def test_jobs_start_beside_a_state_that_nearly_fills_the_memory(self):
        """The job that grows fails, not the largest."""
        self.start(memory_mb=64)
        source = GENERATED | {"fields.k.max": 10_000, "fields.s.length": 5200, "rows-per-second": 20_000}
        large = self.submit(job_text("large", MAX_OF_STRINGS, source, checkpoints="1 s"))
        wait_for(lambda: self.rows_read(large) > 40_000 and self.used_mb() >= 54, "nearly all keys are there")
        with self.neighbour():
            self.fails(self.submit(job_text("hog", MAX_OF_STRINGS)), NO_MEMORY)
        before = self.rows_read(large)
        wait_for(lambda: self.rows_read(large) > before, "the large job goes on")

    def test_rows_behind_a_silent_sink_hold_up_their_own_job_only(self):
        self.silence_a_sink(debloats=False)

    @soak_only
    def test_so_do_they_with_debloating(self):
        self.silence_a_sink(debloats=True)

    def silence_a_sink(self, debloats):
        """144 channels have credit for 144 MB. The source is not paced, so that its batches are large.

        Its 12 subtasks drift apart before alignment starts (ALIGN-6). The open windows can then exceed
        the memory, whatever the sink does, so they must be allowed to spill."""
        self.start(memory_mb=128, spills=True, options=[f"taskmanager.network.memory.buffer-debloat.enabled={str(debloats).lower()}"])
        with self.neighbour():
            sink = self.silent_sink()
            self.silent.unlink()
            step = windowed(MAX_OF_STRINGS, {"tumble": "100 ms"})
            job = self.submit(job_text("piled", step, GENERATED, sink, parallelism=12))
            wait_for(lambda: self.rows_read(job), "rows flow")
            if debloats:  # channels hold only what has recently passed (DEBLOAT-1), which is little at first
                wait_for(lambda: self.rows_read(job) > 100_000, "the job is at full speed", 120)
            self.silent.touch()
            wait_for(lambda: self.used_mb() > 32, "rows pile up")
            self.goes_on(2000)
            self.assertLess(self.used_mb(), 128)
            before = self.rows_read(job)
            self.silent.unlink()
            wait_for(lambda: self.rows_read(job) > before + 10_000, "the job goes on")
            self.weir("cancel", job)

    def test_results_larger_than_the_memory_pass(self):
        self.start(memory_mb=32)
        with self.neighbour():
            step = {"project": {"v": "REPEAT(s, 80000)"}}, {"v": "STRING"}
            self.cluster.wait_state(self.submit(job_text("huge", step, GENERATED | {"number-of-rows": 8})), "FINISHED")

    def test_buffers_that_do_not_fit_fail_their_job(self):
        """The sources' batches take 47 MB, too many whatever the neighbour holds."""
        self.start(memory_mb=32, slots=100)
        with self.neighbour():
            columns = ", ".join(f"c{i}: BIGINT" for i in range(30))
            job = self.submit(f"""job: buffers
settings: {{parallelism.default: 99}}
tables:
  in: {{columns: {{{columns}}}, with: {{connector: datagen, rows-per-second: 1000}}}}
  out: {{columns: {{{columns}}}, with: {{connector: blackhole}}}}
pipeline: [{{id: read, source: in}}, {{id: write, input: read, sink: out}}]
""")
            self.fails(job, "no memory for more state and buffers")


@unittest.skipIf(SANITIZED, "a sanitizer has its own allocator")
class Account(Beside, unittest.TestCase):
    def test_state_is_its_jobs_and_the_lines_add_up(self):
        self.start(memory_mb=512)
        large = self.weir("run", "--detached", str(self.cluster.write("large.sql", LARGE)))
        self.submit(job_text("small", COPY, GENERATED | {"rows-per-second": 10}))
        wait_for(lambda: self.cluster.get(f"/jobs/{large}")["vertices"][-1]["metrics"]["write-records"] == 10_000, "all keys are there")

        def settled():
            """The heap may be trimmed meanwhile, so the kernel's figure counts if it is the same before and after."""
            resident_mb = self.taskmanager.memory_mb("VmRSS")
            account, = json.loads(self.weir("memory", "--json"))["taskmanagers"]
            return (account, resident_mb) if len(account["budget"]["jobs"]) == 2 and resident_mb == self.taskmanager.memory_mb("VmRSS") else None

        account, resident_mb = wait_for(settled, "both jobs run, and the resident size stands still")
        budget, process = account["budget"], account["process"]
        jobs = {job["name"]: job for job in budget["jobs"]}
        self.assertEqual((jobs["large"]["id"], jobs["small"]["state"], budget["limit"]), (large, 0, 512 << 20))
        self.assertTrue(100e6 <= jobs["large"]["state"] < 150e6, account)
        lines = [job[use] for job in jobs.values() for use in ("state", "buffers", "in-transit")]
        lines += [budget["shared"], account["previews"]["used"], *(-size if use == "not-resident" else size for use, size in process.items())]
        self.assertEqual(sum(lines), account["resident"])
        self.assertAlmostEqual(account["resident"] >> 20, resident_mb, delta=resident_mb / 20)
        if not SANITIZED:  # a sanitizer has an allocator of its own
            self.assertLess(max(process["libraries"], process["not-resident"]), jobs["large"]["state"] / 4, account)
            self.assertTrue(0 < process["stacks"] < process["mapped"], account)

        self.assertRegex(self.weir("memory", account["id"]), r"budget .* used of 512.0 MB\n(.*\n)+job large +keyed state +\d+.\d MB\n")
        self.assertIn("no TaskManager is called `other`", self.cluster.weir("memory", "other").stderr)
        self.assertEqual(self.cluster.http("GET", "/taskmanagers/other/memory")[0], 404)


@unittest.skipIf(SANITIZED, "a sanitizer has its own allocator")
class Idle(Beside, unittest.TestCase):
    def test_memory_goes_back_when_jobs_have_ended(self):
        """Thirteen jobs with Kafka's clients, strings in state, and RocksDB for their checkpoints."""
        broker = kafka.broker()
        topic = topic_table(broker, broker.topic("idle", partitions=2))
        whole_topic = topic | {"scan.startup.mode": "earliest-offset", "scan.bounded.mode": "latest-offset"}
        rows = GENERATED | {"number-of-rows": 50_000}
        self.start(memory_mb=1024)
        sizes_mb = [self.taskmanager.memory_mb()]
        kinds = [(MAX_OF_STRINGS, whole_topic), (HOGS["string-keys"], rows), (HOGS["window"], rows)]
        for number, kind in enumerate([(COPY, rows, topic), *kinds * 4]):
            self.cluster.wait_state(self.submit(job_text(f"job-{number}", *kind, parallelism=2)), "FINISHED")
            sizes_mb.append(self.taskmanager.memory_mb())
        try:
            wait_for(lambda: self.taskmanager.memory_mb() < sizes_mb[0] + 64, "the memory is given back")
        finally:
            print(f"MB at first and at the end of each job: {sizes_mb}, idle: {self.taskmanager.memory_mb()}")


if __name__ == "__main__":
    unittest.main()
