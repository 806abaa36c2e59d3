"""The connector pipeline: two jobs, each of which is killed, rescaled and replaced without the other."""

import collections
import re
import shutil
import unittest
from concurrent.futures import ThreadPoolExecutor

import kit
import kit_values
from cluster import SANITIZED, Cluster, bytes_in
from servers import soak_only
from test_slow_files import silent_while

NUMBERS = """CREATE TABLE numbers (n BIGINT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts) WITH (
  'connector' = 'datagen', 'rows-per-second' = '200', 'start-time' = '2026-01-01 00:00:00',
  'fields.n.kind' = 'sequence', 'fields.n.start' = '0', 'fields.n.end' = '1000000000', 'fields.ts.kind' = 'time', 'fields.ts.step' = '1 ms');"""
STREAM = {"k": "BIGINT", "n": "BIGINT", "turn": "BIGINT", "ts": "TIMESTAMP(3), proc AS PROCTIME(), WATERMARK FOR ts AS ts"}
COPIES = {"n": "BIGINT", "sent": "BIGINT", "received": "BIGINT"}
WINDOWS = {"lowest": "BIGINT", "seen": "BIGINT"}
KEY = {"k": "BIGINT"}
JOB_FILE = """
job: from-a-file
settings: {execution.checkpointing.interval: 200 ms}
tables:
  numbers: {columns: {k: BIGINT}, with: {connector: datagen, fields.k.kind: sequence, fields.k.start: 0, fields.k.end: 29999}}
  piped: {columns: {k: BIGINT}, primary_key: [k], with: {connector: pipeline, name: p}}
pipeline:
  - {id: read, source: numbers}
  - {id: write, input: read, sink: piped}
"""


def piped(columns, more=None, key=None):
    return kit.create_table("piped", columns, {"connector": "pipeline", "name": "p", **(more or {})}, key)


STREAMED = piped(STREAM, {"retention": "0 s", "reader.id": "counting"}, "k")


class TwoJobs(kit.Jobs):
    def launch(self, name, statements, parallelism=1, savepoint=None):
        result = self.weir_run(statements, {"pipeline.name": name, "parallelism.default": parallelism},
                               ["-d", *(["-s", savepoint] if savepoint else [])])
        self.assertEqual(result.returncode, 0, result.stderr)
        self.job = result.stdout.strip()
        return self.job

    def weir(self, *words):
        result = self.cluster.weir(*words, timeout_s=kit.PATIENCE_S)
        self.assertEqual(result.returncode, 0, result.stderr)
        return result.stdout.strip()

    def folder(self):
        return self.cluster.folder / "checkpoints" / "pipeline" / "p"


class PipelineUnderFaults(TwoJobs, unittest.TestCase):
    """Both sides number the rows of each key, and the reader counts windows of 4 rows."""

    turn = "COUNT(*) OVER (PARTITION BY n % 7 ORDER BY ts)"

    def publisher(self, *start):
        return self.launch("publisher", [NUMBERS, STREAMED, f"INSERT INTO piped SELECT n % 7, n, {self.turn}, ts FROM numbers;"], *start)

    def reader(self, *start):
        return self.launch("reader", [STREAMED, self.files("copies", COPIES), self.files("windows", WINDOWS), """
            EXECUTE STATEMENT SET BEGIN
              INSERT INTO copies SELECT n, turn, COUNT(*) OVER (PARTITION BY k ORDER BY proc) FROM piped;
              INSERT INTO windows SELECT MIN(n), COUNT(*) FROM TABLE(TUMBLE(TABLE piped, DESCRIPTOR(ts), INTERVAL '0.004' SECOND))
                GROUP BY window_start, window_end;
            END;"""], *start)

    def advance(self):
        """Waits for a window and for copies beyond all rows that have arrived."""
        self.goal = max((row["n"] for row in self.in_files("copies", COPIES)), default=0) + 100
        self.until(lambda: {row["lowest"] // 4 for row in self.in_files("windows", WINDOWS)} >= set(range(self.goal // 4)), "windows")
        self.until(lambda: {row["n"] for row in self.in_files("copies", COPIES)} >= set(range(self.goal)), "copies without a gap")

    def violations(self):
        copies = self.in_files("copies", COPIES)
        return [*(row for row in copies if not row["sent"] == row["received"] == row["n"] // 7 + 1),
                *(n for n, count in collections.Counter(row["n"] for row in copies).items() if count > 1),
                *(row for row in self.in_files("windows", WINDOWS) if row["seen"] != 4)][:10]

    def judge(self):
        self.advance()
        self.assertEqual(self.violations(), [])

    def test_each_side_is_killed_and_rescaled_alone(self):
        taskmanagers = {"reader": self.start(kit.ADAPTIVE, slots=3)}
        jobs = {"reader": self.reader(3)}
        self.await_checkpoint()
        taskmanagers["publisher"] = self.add_taskmanager(slots=3)
        jobs["publisher"] = self.publisher(3)
        for side, other, sizes in (("publisher", "reader", (1, 3)), ("reader", "publisher", (2, 1))):
            self.job = jobs[other]
            self.advance()
            self.await_checkpoint()
            restarts = self.restarts()
            for slots in sizes:
                taskmanagers[side].kill()
                taskmanagers[side] = self.add_taskmanager(slots=slots)
                self.judge()
            self.assertEqual(self.restarts(), restarts)

    def test_each_side_is_replaced_alone(self):
        self.start(slots=6)
        self.publisher(2)
        self.reader(3)
        self.advance()
        self.publisher(3, self.weir("stop", "publisher"))
        self.advance()
        savepoint = self.weir("stop", "reader")
        self.weir("cancel", "--now", "publisher")
        self.publisher(1, self.weir("savepoint", "--from", "publisher"))
        self.await_checkpoint()
        self.reader(2, savepoint)
        self.advance()
        self.judge()
        self.weir("stop", "publisher")
        self.until(lambda: len(list(self.folder().glob("cuts/*"))) == 1, "all cuts but the newest are deleted")
        self.weir("stop", "reader")
        self.assertEqual(self.violations(), [])
        notes = set(self.folder().glob("readers/*/*"))
        self.reader(2, savepoint)
        self.until(lambda: "has not read were deleted" in self.status(), "an old savepoint is refused")
        self.assertEqual(set(self.folder().glob("readers/*/*")), notes)

    def test_a_publisher_with_idle_subtasks_holds_no_time_back(self):
        self.turn = "n / 7 + 1"
        self.start(slots=5)
        self.reader(2)
        self.publisher(1)
        self.await_checkpoint()
        self.publisher(3, self.weir("stop", "publisher"))  # its source has one split
        self.advance()
        self.judge()

    def die_after_a_cut(self, switch=None):
        doomed = self.start(failpoint="sink.after_cut:4", slots=1)
        doomed.killed = True
        self.publisher()
        self.until(lambda: not doomed.alive(), "the publisher dies")
        self.add_taskmanager(switch=switch)
        self.reader()

    @soak_only
    def test_a_cut_that_is_written_again_is_read_once(self):
        self.die_after_a_cut()
        self.advance()
        self.judge()

    @soak_only
    def test_without_the_ledger_it_is_read_twice(self):
        self.die_after_a_cut("sink.no_names")
        self.until(self.violations, "rows are repeated")


class Pipeline(TwoJobs, unittest.TestCase):
    def publish(self, columns, rows):
        self.finish([self.files("given", columns, rows), piped(columns), "INSERT INTO piped SELECT * FROM given;"])

    def reading(self, columns, out="copies", more=None):
        return [piped(columns, more), self.files(out, columns), f"INSERT INTO {out} SELECT * FROM piped;"]

    def expect(self, columns, rows, out="copies"):
        self.until(lambda: len(self.in_files(out, columns)) >= len(rows), "the reader has the rows")
        self.assert_same_rows(self.in_files(out, columns), rows)

    def test_every_type_passes_and_columns_may_be_added(self):
        self.start()
        columns, rows = kit_values.hard_table(kit_values.VALUES)
        nested = {"nested": "ROW<`a b` ARRAY<INT>, m MAP<STRING, CHAR(2)>>"}
        self.publish(KEY, [{"k": -1}])
        self.publish({**nested, **dict(reversed(columns.items()))}, rows)
        self.launch("reader", self.reading({**columns, **nested}))
        self.expect(columns, [{**dict.fromkeys(columns), "k": -1}, *rows])

    def test_a_job_that_is_submitted_anew_goes_on_at_its_position(self):
        self.start()
        for k in (1, 2):
            self.publish(KEY, [{"k": k}])
            self.launch("reader", self.reading(KEY, f"copies{k}"))
            self.expect(KEY, [{"k": k}], f"copies{k}")
            self.cancel()
        self.launch("reader", self.reading(KEY, more={"scan.startup.mode": "earliest-offset"}))
        self.expect(KEY, [{"k": 1}, {"k": 2}])
        self.assertRegex(self.weir_run([piped(KEY), "SELECT 'found' FROM piped LIMIT 2;"]).stdout, "(?s)found.*found")
        self.assertEqual([path.name for path in self.folder().glob("readers/*")], ["reader.piped"])
        self.folder().rename(self.folder().with_name("gone"))
        self.until(lambda: re.search("was deleted or replaced|is missing", self.status()), "the reader notices")

    @unittest.skipIf(SANITIZED, "a sanitizer's runtime comes before everything that is preloaded")
    def test_a_savepoint_from_before_the_first_row_skips_none(self):
        def reader(out, *start):
            self.launch("reader", self.reading(KEY, out, {"reader.id": "slow-reader"}), *start)

        self.cluster = Cluster(taskmanagers=0, checkpoints=True)
        self.addCleanup(self.cluster.close)
        silent = self.cluster.folder / "silent"
        self.addCleanup(silent.unlink, missing_ok=True)
        self.cluster.start_taskmanager(silent_while(silent))
        self.publish(KEY, [{"k": 1}])
        reader("copies")
        self.expect(KEY, [{"k": 1}])
        self.cancel()
        silent.touch()
        reader("copies")
        with ThreadPoolExecutor() as pool:
            early = pool.submit(self.weir, "savepoint", self.job)
            self.until(lambda: re.search("piped.*waiting", self.status()), "the reader waits for its notes")
            silent.unlink()
            savepoints = {"unsubscribed": early.result(), "subscribed": self.weir("savepoint", self.job)}
        self.publish(KEY, [{"k": 2}])
        self.expect(KEY, [{"k": 1}, {"k": 2}])
        self.weir("stop", "reader")
        self.publish(KEY, [{"k": 3}])
        for out, savepoint in savepoints.items():
            with self.subTest(out):
                reader(out, 2, savepoint)
                self.until(lambda out=out: {"k": 3} in self.in_files(out, KEY), "the last row is read")
                self.cancel()
                self.assert_same_rows(self.in_files(out, KEY), [{"k": 2}, {"k": 3}])

    def test_a_column_behind_the_publishers_time_makes_no_row_late(self):
        def table(watermark=None):
            return piped({**dict.fromkeys(("began", "moved", "latest"), "TIMESTAMP(3)"), "n": ", ".join(["BIGINT", *filter(None, [watermark])])})

        def counting(column, watermark):
            return [table(watermark), self.files(f"by_{column}", WINDOWS), f"""INSERT INTO by_{column} SELECT MIN(n), COUNT(*)
                    FROM TABLE(TUMBLE(TABLE piped, DESCRIPTOR({column}), INTERVAL '0.01' SECOND)) GROUP BY window_start, window_end;"""]

        self.start(slots=4)
        self.launch("publisher", [NUMBERS, table(), """
            INSERT INTO piped SELECT window_start, window_end - INTERVAL '1' HOUR, MAX(ts), MIN(n) / 100
            FROM TABLE(TUMBLE(TABLE numbers, DESCRIPTOR(ts), INTERVAL '0.1' SECOND)) GROUP BY window_start, window_end;"""])
        for column in ("began", "moved"):
            self.launch(column, counting(column, f"WATERMARK FOR {column} AS {column}"))
        for column in ("began", "moved"):
            self.until(lambda column=column: len(self.in_files(f"by_{column}", WINDOWS)) >= 4, "windows")
            found = sorted(row["lowest"] for row in self.in_files(f"by_{column}", WINDOWS))
            self.assertEqual(found, list(range(len(found))))
        self.until(lambda: "moved needs a delay of 3600 s" in self.status(), "status explains the delay")
        self.fails(counting("latest", "WATERMARK FOR latest AS latest"), '"latest", which does not follow the publisher')
        self.fails(counting("made", "made AS began - INTERVAL '1' DAY, WATERMARK FOR made AS made"), "must be a published column")

    def test_what_does_not_fit_is_named(self):
        self.start(slots=3)
        writing = [kit.NUMBERS.format(rate=10), piped({**KEY, "ts": "TIMESTAMP(3)"}), "INSERT INTO piped (k) SELECT n FROM numbers;"]
        self.launch("publisher", writing)
        self.launch("reader", self.reading(KEY))
        self.until(lambda: self.in_files("copies", KEY), "rows are published")
        self.fails(writing, 'one publisher, and the job "publisher"')
        self.fails(self.reading(KEY, "other", {"reader.id": "reader.piped"}), "its own 'reader.id'")
        self.fails(self.reading({"k": "INT"}, "other"), '"k" is declared as INT, but published as BIGINT')
        self.fails(self.reading({"kk": "INT"}, "other"), r'"kk" is not published; the pipeline has \(k BIGINT')
        self.fails(self.reading({"ts": "TIMESTAMP(3), WATERMARK FOR ts AS ts"}, "other"), "WATERMARK on the publisher's source")
        self.fails(self.reading(KEY, more={"scan.isolation": "uncommitted"}), "scan.isolation")
        self.fails(self.reading(KEY, more={"name": "../p"}), '"name": expected up to')
        self.fails([*writing[:2], "INSERT INTO piped (k) SELECT COUNT(*) FROM numbers;"], "is append-only")
        self.fails(["RESET 'execution.checkpointing.interval';", *writing], "needs checkpoints")
        self.assertEqual([path.name for path in self.folder().glob("readers/*")], ["reader.piped"])

    def test_a_reader_that_is_away_holds_the_publisher_up(self):
        self.start(slots=3)
        for name in ("away", "gone"):
            self.launch(name, self.reading(KEY, name))
            self.until(lambda name=name: list(self.folder().glob(f"readers/{name}.piped/*")), "the reader is known")
            self.cancel()
        publisher = self.launch("publisher", [kit.NUMBERS.format(rate=500), piped({**KEY, "s": "STRING"}, {"sink.log.bytes.max": "1 mb"}),
                                              "INSERT INTO piped SELECT n, REPEAT('x', 10000) FROM numbers;"])
        self.until(lambda: re.search("piped.*waiting.*reader away.piped is 1 MiB behind", self.status()), "status names the reader")
        self.until(lambda: self.cluster.get(f"/jobs/{publisher}/checkpoints")["counts"]["failed"] > 0, "the publisher's input stops")
        self.assertLess(bytes_in(self.folder()), 2 << 20)
        shutil.rmtree(self.folder() / "readers" / "gone.piped")
        self.launch("away", self.reading(KEY, "away"))
        self.until(lambda: len(self.in_files("away", KEY)) > 200, "rows flow again")
        self.cancel()
        keys = sorted(row["k"] for row in self.in_files("away", KEY))
        self.assertEqual(keys, list(range(len(keys))))
        self.job = publisher
        self.assertEqual(self.restarts(), 0)
        self.cancel()

    @soak_only
    def test_a_job_file_publishes_cuts_of_many_frames(self):
        self.start(slots=3)
        self.weir("run", "-p", "3", str(self.cluster.write("job.yaml", JOB_FILE)))
        self.launch("reader", self.reading(KEY), 2)
        self.expect(KEY, [{"k": k} for k in range(30000)])
