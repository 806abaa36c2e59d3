"""postgres-cdc with more data than memory, and with many tables. Each test prints its figures."""

import re
import unittest

import kit
from cluster import Daemon, wait_for
from pg_changes import Changes
from servers import large

BUDGET_MB = 128
BEYOND_MB = 64  # what a TaskManager needs beside its budget: code, stacks, the allocator's reserve
TRANSACTION_ROWS = 10_000_000
TABLE_ROWS = 10 * BUDGET_MB * 1024  # of 1 kB
TABLES = 300
PATIENCE_S = 1800
TOTALS = {"id": "INT", "n": "BIGINT", "v": "BIGINT"}


@large
class Large(Changes, unittest.TestCase):
    def sum_up(self, kind: str, value: str) -> Daemon:
        """The query needs old rows, so MERGE keeps them all."""
        self.sql("CREATE TABLE totals (id int PRIMARY KEY, n bigint, v bigint)")
        self.addCleanup(self.sql, "DROP TABLE big")
        taskmanager: Daemon = self.start([f"taskmanager.memory.size={BUDGET_MB} mb", "taskmanager.state.spill=true"])
        self.submit([self.source("big", {"id": "INT", "v": kind}, more={"scan.incremental.snapshot.chunk.size": None, "scan.catalog.check-interval": None}),
                     self.sink("totals", TOTALS), f"INSERT INTO totals SELECT id % 10, COUNT(*), SUM(CAST({value} AS BIGINT)) FROM big GROUP BY id % 10;"],
                    {"execution.checkpointing.interval": "10 s"})
        return taskmanager

    def judge(self, taskmanager: Daemon, value: str, what: str) -> None:
        expected = self.sql(f"SELECT id % 10, count(*), sum({value}) FROM big GROUP BY 1 ORDER BY 1")
        self.await_totals(expected)
        self.await_checkpoint()
        peak_mb = taskmanager.memory_mb("VmHWM")
        print(f"{what}: {peak_mb} MB resident at the peak, with a budget of {BUDGET_MB} MB; {taskmanager.cpu_s():.0f} CPU seconds")
        self.assertEqual(self.restarts(), 0)
        self.assertLessEqual(peak_mb, BUDGET_MB + BEYOND_MB)
        self.cancel("--now")

    def await_totals(self, expected: list[list[str]]) -> None:
        def has_all() -> bool:
            self.assertEqual(self.cluster.get(f"/jobs/{self.job}")["state"], "RUNNING", self.status())
            self.await_checkpoint()
            return bool(self.sql("TABLE totals ORDER BY 1") == expected)

        wait_for(has_all, "the totals are right", PATIENCE_S)

    def test_one_transaction_of_ten_million_rows(self) -> None:
        self.sql("CREATE TABLE big (id int PRIMARY KEY, v int)")
        taskmanager = self.sum_up("INT", "v")
        self.await_loads()
        self.sql(f"INSERT INTO big SELECT i, i % 1000 FROM generate_series(1, {TRANSACTION_ROWS}) AS i")
        self.until(lambda: re.search(r"log [1-9]\d*\.\d s behind", self.status()), "the job says how old the transaction is")
        self.judge(taskmanager, "v", f"one transaction of {TRANSACTION_ROWS:,} rows")

    def test_a_table_of_ten_times_the_budget(self) -> None:
        self.sql(f"CREATE TABLE big (id int PRIMARY KEY, v text); INSERT INTO big SELECT i, repeat(md5(i::text), 32) FROM generate_series(1, {TABLE_ROWS}) AS i")
        taskmanager = self.sum_up("STRING", "ASCII(v) + CHAR_LENGTH(v)")
        self.until(lambda: self.cluster.get(f"/jobs/{self.job}")["state"] == "RUNNING", "the job runs")
        self.judge(taskmanager, "ascii(v) + length(v)", f"a table of {TABLE_ROWS:,} rows of 1 kB")


@large
class Many(Changes, unittest.TestCase):
    def test_a_look_at_all_tables_is_one_statement(self) -> None:
        names = [f"t{i}" for i in range(TABLES)]
        columns = {"id": "INT", **{f"c{i}": "INT" for i in range(9)}}
        self.sql("".join(f"CREATE TABLE {name} (id int PRIMARY KEY, {', '.join(f'c{i} int' for i in range(9))});" for name in names) +
                 f"CREATE PUBLICATION weir FOR TABLE {', '.join(names)}; ALTER DATABASE {self.database} SET log_statement_stats = on")
        self.start()
        self.submit([*(self.source(name, columns, more={"scan.catalog.check-interval": "1 h"}) for name in names),
                     kit.create_table("nowhere", columns, {"connector": "blackhole"}), "EXECUTE STATEMENT SET BEGIN",
                     *(f"INSERT INTO nowhere SELECT * FROM {name};" for name in names), "END;"], {"execution.checkpointing.interval": "1 s"})
        wait_for(lambda: re.search(r"(ok|ms); log [\d.]+ s behind", self.status()), "all tables are loaded", PATIENCE_S)
        self.session("DO $$ BEGIN LOOP INSERT INTO t0 (id) VALUES (1); DELETE FROM t0; COMMIT; PERFORM pg_sleep(0.002); END LOOP; END $$;")
        self.addCleanup(self.sql, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE query LIKE 'DO %'")
        log = self.server.folder / "log"
        start, first = log.stat().st_size, self.cluster.get(f"/jobs/{self.job}/checkpoints")["counts"]["total"]
        for _ in range(10):
            self.await_checkpoint()
        text = log.read_text()[start:]
        checkpoints = self.cluster.get(f"/jobs/{self.job}/checkpoints")["counts"]["total"] - first
        steps = re.findall(r"(PARSE|BIND|EXECUTE) MESSAGE STATISTICS\n.*\n.*?([\d.]+) s user, ([\d.]+) s system.*\n(?:\t!.*\n)*"
                           rf".*STATEMENT:  WITH RECURSIVE m .*\({TABLES - 1}, ", text)
        looks = sum(step == "EXECUTE" for step, _, _ in steps)
        self.assertTrue(0 < looks <= checkpoints + 2, (looks, checkpoints))
        cpu_ms = 1000 * sum(float(user) + float(system) for _, user, system in steps) / looks
        print(f"{looks} looks at {TABLES} tables in {checkpoints} checkpoints; one costs the server {cpu_ms:.0f} ms of CPU")
