"""The S3 requests of checkpoints and restores grow with the state, not with the number of tasks."""

import re
import unittest

import kit
import release
from cluster import BUILD
from servers import Server, large, output_of, psql
from test_checkpoints_s3 import OnS3

KEYS = 1280
TASK_FILE = r"/\d+-\d+-\d+$"
KEYED_TASK_FILE = r"/1-\d+-\d+$"
TOO_WIDE_TO_INLINE = 1100  # eight subtasks then have about 180 KB each

# The keys repeat forever, so a subtask that loses state emits a key again.
FIRST_OF_EACH = """INSERT INTO taken SELECT k FROM (
    SELECT k, ROW_NUMBER() OVER (PARTITION BY wide ORDER BY proc) AS place FROM (
        SELECT n % {keys} AS k, proc, LPAD(CAST(n % {keys} AS STRING), {width}, 'x') AS wide FROM numbers))
    WHERE place = 1;"""


class Requests(OnS3, unittest.TestCase):
    def run_job(self, key_width: int) -> None:
        self.start(["heartbeat.timeout=30 s", "s3.timeout=10 min"])
        for _ in range(2):
            self.add_taskmanager(slots=5)
        (self.cluster.folder / "taken").mkdir(exist_ok=True)  # it may be read before the sink has created it
        self.submit([kit.NUMBERS.format(rate=4000), self.files("taken", {"k": "BIGINT"}), FIRST_OF_EACH.format(keys=KEYS, width=key_width)],
                    {"parallelism.default": 8, "execution.checkpointing.interval": "1 h"})
        self.until(lambda: len(self.keys()) == KEYS or self.take_checkpoint(), "all keys are published")
        self.replace_checkpoint()
        self.front.requests.clear()

    def replace_checkpoint(self) -> None:
        self.take_checkpoint()
        folder = f"{self.root}/{self.job}"
        self.until(lambda: len({path.parent for path in self.objects(folder) if path.parent.name.startswith("chk-")}) == 1, "the sweep")

    def count(self, method: str, pattern: str) -> int:
        return sum(asked == method and re.search(pattern, path) is not None for asked, path, _ in self.front.requests)

    def check_state(self) -> None:
        def rows_read() -> int:
            rows: int = self.cluster.get(f"/jobs/{self.job}")["vertices"][-1]["metrics"]["read-records"]
            return rows

        self.take_checkpoint()
        before = rows_read()
        self.until(lambda: rows_read() > before + 2 * KEYS, "the keys have arrived again")
        self.stop_job()
        self.assertEqual(sorted(self.keys()), list(range(KEYS)))

    def test_small_state_needs_no_object_per_task(self) -> None:
        self.run_job(key_width=5)
        self.replace_checkpoint()
        self.assertLessEqual(len(self.front.requests), 10, self.front.requests)
        self.weir("rescale", self.job, "-p", "10")
        self.take_checkpoint()
        [dedup] = self.cluster.get(f"/jobs/{self.job}/state")["operators"]
        self.assertEqual(len(self.cluster.get(f"/jobs/{self.job}/state/{dedup['operator']}?key=xxxx7")["rows"]), 1)
        self.assertEqual(self.verify(), [])
        self.assertEqual(self.count("GET", TASK_FILE) + self.count("PUT", TASK_FILE), 0)
        self.resume_job(self.stop_job(), 3)
        self.check_state()

    def test_a_start_from_a_savepoint_reads_no_part_twice(self) -> None:
        """The sources' parts are inlined. Those of the other vertex are too large, and its operator and its sink each read their own."""
        self.run_job(TOO_WIDE_TO_INLINE)
        savepoint = self.stop_job()
        self.front.requests.clear()
        self.resume_job(savepoint, 8)
        self.take_checkpoint()
        self.assertEqual(self.count("GET", TASK_FILE), self.count("GET", KEYED_TASK_FILE))
        self.assertLessEqual(self.count("GET", KEYED_TASK_FILE), 2 * 8)
        self.check_state()

    @large
    def test_a_savepoint_below_the_level_has_no_inlined_parts(self) -> None:
        """A TaskManager of 0.14.2 keeps the level down. That release's own savepoint opens too."""
        old = release.build(release.FOURTEENTH)
        self.start(["heartbeat.timeout=30 s"], build=old)
        self.cluster.slots = 4
        self.cluster.start_taskmanager(build=old)
        self.submit([kit.NUMBERS.format(rate=4000), self.files("taken", {"k": "BIGINT"}), FIRST_OF_EACH.format(keys=KEYS, width=5)],
                    {"parallelism.default": 4, "execution.checkpointing.interval": "1 h"})
        self.take_checkpoint()
        of_old_release = self.stop_job()
        self.cluster.jobmanager.stop()
        self.cluster.start_jobmanager(build=BUILD)
        self.cluster.wait_registered(1)
        self.resume_job(of_old_release, 4)
        self.take_checkpoint()
        below_level = self.stop_job()
        self.assertEqual(self.cluster.get("/cluster")["level"], 14)
        self.cluster.taskmanagers[0].stop()
        self.cluster.start_taskmanager(build=BUILD)
        self.until(lambda: self.cluster.weir("cluster", "upgrade", "--now").returncode == 0, "the level rises")
        self.front.requests.clear()
        self.resume_job(below_level, 4)
        self.check_state()
        self.assertGreater(self.count("GET", TASK_FILE), self.count("GET", KEYED_TASK_FILE), "the sources' parts are read from their files")

    def test_a_release_of_an_upsert_job_reads_only_its_own_parts(self) -> None:
        """The aggregate, REPAIR, the checksums and the sink share one large part."""
        postgres = Server("postgres")
        self.addCleanup(postgres.close)
        postgres.start()

        def sql(text: str) -> str:
            return str(output_of(psql(), "-XAtq", f"postgresql://postgres@{postgres.address}/postgres", stdin=text)).strip()

        sql("CREATE TABLE counts (wide text PRIMARY KEY, c bigint)")
        options = {"connector": "jdbc", "url": f"jdbc:postgresql://{postgres.address}/postgres", "table-name": "counts", "username": "postgres"}
        wide = f"LPAD(CAST(n % {KEYS} AS STRING), {TOO_WIDE_TO_INLINE}, 'x')"
        self.start(["heartbeat.timeout=30 s", "s3.timeout=10 min"])
        self.add_taskmanager(slots=8)
        self.submit([kit.NUMBERS.format(rate=4000), kit.create_table("counts", {"wide": "STRING", "c": "BIGINT"}, options, "wide"),
                     f"INSERT INTO counts SELECT {wide}, COUNT(*) FROM numbers GROUP BY {wide};"],
                    {"parallelism.default": 8, "execution.checkpointing.interval": "1 h"})
        self.until(lambda: sql("SELECT count(*) FROM counts") == str(KEYS), "all keys are written")
        savepoint = self.stop_job()
        self.front.requests.clear()
        self.resume_job(savepoint, 8)
        self.take_checkpoint()
        self.assertIn(self.count("GET", KEYED_TASK_FILE), range(8, 4 * 8 + 1))

    def test_larger_state_is_deleted_in_bulk_and_read_only_where_it_overlaps(self) -> None:
        self.run_job(TOO_WIDE_TO_INLINE)
        self.replace_checkpoint()
        self.assertEqual((self.count("PUT", TASK_FILE), self.count("DELETE", TASK_FILE), self.count("POST", "delete")), (8, 0, 1))

        self.front.fault = lambda method, _: "501" if method == "POST" else None
        self.replace_checkpoint()
        self.assertEqual(self.count("DELETE", TASK_FILE), 8)

        self.front.fault = lambda method, _: "held" if method == "DELETE" else None
        for _ in range(10):  # more than a lane has threads
            self.take_checkpoint()
        self.front.released.set()
        self.replace_checkpoint()

        self.weir("rescale", self.job, "-p", "10")
        self.take_checkpoint()
        self.assertIn(self.count("GET", KEYED_TASK_FILE), range(10, 31))
        self.check_state()
