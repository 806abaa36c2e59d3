"""`weir verify` at parallelism 32 under faults, with many tables, and with more keys than fit into memory."""

import concurrent.futures
import unittest
from collections.abc import Callable

from cluster import Cluster
from copies import PostgresCopy
from servers import large

ROWS = 200_000
WRITER = """DO $$ BEGIN LOOP
    UPDATE orders SET note = md5(random()::text) WHERE id = (SELECT 100 + (random() * 1000)::int); COMMIT; PERFORM pg_sleep(0.005);
END LOOP; END $$;"""


@large
class Large(PostgresCopy, unittest.TestCase):
    def fill(self, rows: int) -> None:
        self.sql(f"CREATE TABLE orders (id int PRIMARY KEY, note text); INSERT INTO orders SELECT i, md5(i::text) FROM generate_series(1, {rows}) AS i")

    def repair_during(self, stage: str, fault: Callable[[], object]) -> None:
        """The writer leaves the damaged keys alone."""
        self.in_target("DELETE FROM orders WHERE id IN (1, 2); UPDATE orders SET note = 'x' WHERE id = 3; INSERT INTO orders VALUES (-1)")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            repair = pool.submit(self.verify, "--repair", "--force")
            self.await_status("orders", stage=stage)
            fault()
            repair.result()
        query = "SELECT id, note FROM orders WHERE id < 100 ORDER BY id"
        self.assertEqual(self.in_target(query), self.sql(query))

    def test_a_wide_job_repairs_through_faults(self) -> None:
        self.fill(ROWS)
        self.cluster = Cluster(taskmanagers=3, slots=16, jobmanagers=3, checkpoints=True)
        self.addCleanup(self.cluster.close)
        self.copy_all(more={"scan.verify.rows-per-second": ROWS // 2}, parallelism=32)
        self.await_copied("orders")
        self.session(WRITER)

        def replace_taskmanagers() -> None:
            for daemon in [daemon for daemon in self.cluster.taskmanagers if daemon.alive()][:2]:
                daemon.kill()
                self.cluster.start_taskmanager()

        faults: list[tuple[str, Callable[[], object]]] = [
            ("reading-target", replace_taskmanagers),
            ("repairing", replace_taskmanagers),
            ("reading-source", lambda: self.cluster.start_jobmanager(number=self.cluster.kill_leader())),
            ("reading-source", lambda: self.assertEqual(self.cluster.weir("rescale", self.job, "-p", "20", timeout_s=120).returncode, 0)),
            ("reading-target", lambda: self.sql("ALTER TABLE orders ADD more int")),
        ]
        for stage, fault in faults:
            self.repair_during(stage, fault)
        self.sql("SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_activity WHERE query LIKE 'DO $$ BEGIN LOOP%'")
        self.await_copied("orders")

    def test_many_tables(self) -> None:
        names = [f"table_{number:03}" for number in range(60)]
        self.sql("".join(f"CREATE TABLE {name} (id text PRIMARY KEY); INSERT INTO {name} SELECT repeat(i::text, 99) FROM generate_series(1, 9) AS i;"
                         for name in names))
        self.start(slots=1)
        self.copy_all(parallelism=1)
        self.verify()
        self.in_target("".join(f"UPDATE {name} SET id = 'x' || id;" for name in names))
        found = self.verify(is_equal=False)
        self.assertEqual({name: (table["missing"], table["extra"]) for name, table in found.items()}, dict.fromkeys(names, (9, 9)))
        self.verify("--repair", "--force")

    def test_the_marks_spill(self) -> None:
        self.fill(7 * ROWS)
        taskmanager = self.start(options=["taskmanager.memory.size=128 mb"], slots=1)
        self.copy_all(more={"scan.verify.rows-per-second": 0}, parallelism=1)
        self.verify()
        self.in_target("DELETE FROM orders WHERE id % 1000 = 0")
        self.assertEqual(self.differences_found("orders"), (7 * ROWS // 1000, 0, 0))
        self.assertEqual(self.restarts(), 0)
        self.assertLess(taskmanager.memory_mb("VmHWM"), 256)
