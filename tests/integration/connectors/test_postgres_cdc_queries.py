"""Queries over several tables of one PostgreSQL database. The database computes what each must give."""

import unittest
from pathlib import Path

import kit
from pg_changes import ACCOUNTS, Changes
from servers import soak_only

PAIR = {"id": "INT", "v": "INT"}


@soak_only
class Queries(Changes, unittest.TestCase):
    def results(self, *names: str) -> list[str]:
        self.sql("".join(f"CREATE TABLE {name} (id int PRIMARY KEY, v int);" for name in names))
        return [self.sink(name, PAIR) for name in names]

    def test_rows_cross_a_filter_and_are_deleted(self) -> None:
        self.open_bank()
        self.start()
        query = "SELECT id, balance FROM accounts WHERE balance < 0"
        self.submit([self.source(), *self.results("owing"), f"INSERT INTO owing {query};"], {"parallelism.default": 2})
        self.work(1000)
        self.await_equal(query, "TABLE owing")
        self.assertTrue(self.sql(query))
        self.work(1000)
        self.await_equal(query, "TABLE owing")
        self.sql("TRUNCATE accounts")
        self.await_equal(query, "TABLE owing")

    def test_joins_and_several_sinks_share_one_slot_through_a_kill(self) -> None:
        self.open_bank()
        self.sql("CREATE TABLE rates (id int PRIMARY KEY, v int); INSERT INTO rates SELECT i, i FROM generate_series(0, 399, 2) AS i")
        queries = {"next": "SELECT a.id, b.balance FROM accounts a JOIN accounts b ON a.id + 1 = b.id",
                   "rated": "SELECT a.id, a.balance * r.v FROM accounts a LEFT JOIN rates r ON a.id = r.id",
                   "counted": "SELECT balance, CAST(COUNT(*) AS INT) FROM accounts GROUP BY balance"}
        names = [f"r_{name}" for name in queries]
        taskmanager = self.start()
        self.submit([self.source(), self.source("rates", PAIR), self.sink(), *self.results(*names), "EXECUTE STATEMENT SET BEGIN",
                     "INSERT INTO copied SELECT * FROM accounts;", *(f"INSERT INTO r_{name} {query};" for name, query in queries.items()), "END;"],
                    {"parallelism.default": 2})
        self.work()
        self.await_checkpoint()
        self.work()
        taskmanager.kill()
        self.sql("UPDATE rates SET v = v + 1 WHERE id % 3 = 0; DELETE FROM rates WHERE id % 5 = 0")
        self.add_taskmanager()
        self.work()
        self.await_equal()
        for name, query in queries.items():
            self.await_equal(query, f"TABLE r_{name}")
        self.assertEqual(self.value("SELECT count(*) FROM pg_replication_slots"), "1")

    def test_a_savepoint_takes_a_further_table_and_a_further_column(self) -> None:
        self.open_bank()
        self.sql("CREATE TABLE rates (id int PRIMARY KEY, v int); INSERT INTO rates SELECT i, i FROM generate_series(0, 99) AS i")
        fewer = {name: kind for name, kind in ACCOUNTS.items() if name != "seed"}
        self.start()
        self.submit([self.source(columns=fewer), self.sink(columns=fewer), "INSERT INTO copied SELECT * FROM accounts;"], {"pipeline.name": "bank"})
        self.await_equal("SELECT id, balance, NULL::int, doc FROM accounts")
        savepoint = self.stop_job()
        self.work()
        self.submit([self.source(), self.source("rates", PAIR), self.sink(), *self.results("copied_rates"), "EXECUTE STATEMENT SET BEGIN",
                     "INSERT INTO copied SELECT * FROM accounts;", "INSERT INTO copied_rates SELECT * FROM rates;", "END;"],
                    {"pipeline.name": "bank", "execution.state-recovery.path": savepoint})
        self.await_equal()
        self.await_equal("TABLE rates", "TABLE copied_rates")

    def test_a_large_transaction_is_not_held_in_memory(self) -> None:
        self.sql("CREATE TABLE wide (id int PRIMARY KEY, v text); INSERT INTO wide VALUES (1, '')")
        taskmanager = self.start()
        self.submit([self.source("wide", {"id": "INT", "v": "STRING"}), *self.results("lengths"),
                     "INSERT INTO lengths SELECT id, CHAR_LENGTH(v) FROM wide;"])
        self.await_loads()
        self.sql("BEGIN; INSERT INTO wide VALUES (2, '');"
                 "DO $$ BEGIN FOR i IN 1..600 LOOP UPDATE wide SET v = repeat('x', 1000000 + i) WHERE id = 2; END LOOP; END $$; COMMIT")
        self.sql("INSERT INTO wide SELECT 3, 'x'")
        self.await_equal("SELECT id, length(v) FROM wide", "TABLE lengths")
        status = Path(f"/proc/{taskmanager.process.pid}/status").read_text()
        peak_kb = int(status.split("VmHWM:")[1].split()[0])
        self.assertLess(peak_kb, 400 * 1000, "the transaction has 600 MB")

    def test_the_watermark_follows_the_changes(self) -> None:
        self.sql("CREATE TABLE events (id int PRIMARY KEY, ts timestamp(3))")
        options = ", ".join(f"'{name}' = '{value}'" for name, value in self.reading_options("events").items())
        self.start()
        self.submit([f"CREATE TABLE events (id INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts, PRIMARY KEY (id) NOT ENFORCED) WITH ({options});",
                     kit.create_table("nowhere", {"id": "INT", "ts": "TIMESTAMP(3)"}, {"connector": "blackhole"}),
                     "INSERT INTO nowhere SELECT * FROM events;"])
        self.await_loads()
        self.sql("INSERT INTO events VALUES (1, '2001-09-09 01:46:40')")
        vertex = self.cluster.get(f"/jobs/{self.job}")["vertices"][-1]["id"]
        self.until(lambda: "1000000000000" in str(self.cluster.get(f"/jobs/{self.job}/vertices/{vertex}/watermarks")), "the watermark has come")
