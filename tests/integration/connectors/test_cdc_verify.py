"""`weir verify`, automatic verifications, and paused tables of a copy (docs/internals/verification.md)."""

import os
import random
import shutil
import subprocess
import unittest
import urllib.request

import duck
import iceberg_files
import kit
from copies import Json, PostgresCopy, Verifying
from databases import MariaDb
from pg_changes import FLAGS
from servers import Server, large, output_of, psql, soak_only

ORDERS = "CREATE TABLE orders (id int PRIMARY KEY, note text); INSERT INTO orders SELECT i, 'old' FROM generate_series(1, 100) AS i;"
ALL_TYPES = r"""
CREATE TABLE kinds (word text, day date, at timestamptz, amount numeric(20, 4), yes bool, small smallint, large bigint, narrow real, wide float8,
                    padded char(4), bytes bytea, clock time, local timestamp(3), doc jsonb, code uuid, numbers int[], words text[],
                    PRIMARY KEY (word, day, at, amount));
INSERT INTO kinds SELECT 'k''\' || i % 7, '2024-10-27'::date + i % 3, '2024-10-27 00:30:00.123456Z'::timestamptz + i * interval '1 min', i / 7.0 - 9,
                         i % 2 = 0, -i, i * 1e15::bigint, 1.0 / i, CASE i WHEN 1 THEN 'NaN' WHEN 2 THEN '-0' ELSE 1e300::float8 / i END, 'é', '\x00ff',
                         '23:59:59.999999', '1969-12-31 23:59:59.999', '{"a": [1.50]}', md5(i::text)::uuid, ARRAY[i, NULL], '{"a b", ""}'
                  FROM generate_series(1, 200) AS i;
INSERT INTO kinds (word, day, at, amount, numbers, words) VALUES ('', '1900-01-01', '1970-01-01Z', 0, '{}', '{}');
"""


class IntoPostgres(PostgresCopy, unittest.TestCase):
    def test_damage_to_the_target_is_found_and_repaired(self) -> None:
        """(VERIFY-4)"""
        self.sql(ORDERS + ALL_TYPES)
        self.start()
        self.copy_all()
        self.await_copied("orders")
        self.assertEqual({name: (table["verdict"], table["rows"], table["comparedWith"]) for name, table in self.verify().items()},
                         {"kinds": ("equal", 201, "target"), "orders": ("equal", 100, "target")})
        self.in_target("DELETE FROM orders WHERE id IN (3, 4); UPDATE orders SET note = NULL WHERE id = 5; INSERT INTO orders VALUES (777, 'theirs')")
        report = self.cluster.weir("verify", self.job, "orders", timeout_s=kit.PATIENCE_S)
        self.assertEqual(report.returncode, 1)
        self.assertRegex(report.stdout, r"orders +different +target +100 +2 +1 +1 +0\n")
        self.assertRegex(report.stdout, r"(missing +id=[34]\s+){2}extra +id=777\s+different +id=5\n")
        self.assertIn("table orders: the target differs from the source: 2 missing, 1 extra and 1 different rows", self.status())
        metrics = self.cluster.http("GET", "/metrics")[1]
        self.assertRegex(metrics, r"numDifferingTables\{.*\} 1\n")
        self.assertRegex(metrics, r'lastVerifiedTime\{.*"orders".*\} \d')

        self.assertEqual(self.differences_found("orders", "--repair"), (0, 1, 0))
        self.assertEqual(self.in_target("SELECT note FROM orders WHERE id IN (3, 5, 777) ORDER BY id"), [["old"], ["old"], ["theirs"]])
        self.assertEqual(self.differences_found("orders", "--repair", "--force", is_equal=True), (0, 1, 0))
        self.assertTrue(self.is_copied("orders"))
        self.assertNotIn("warning", self.status())
        self.assertEqual(self.restarts(), 0)
        self.assertRegex(self.cluster.weir("verify", self.job, "order").stderr, "verifies no table order; expected a name")

    def test_constant_writes_raise_no_false_alarm(self) -> None:
        """(VERIFY-1, VERIFY-2, VERIFY-3) The exactly-once sink is always behind, and the kill leaves rows from a lost attempt."""
        self.open_bank(2000)
        self.sql("CREATE TABLE once (LIKE accounts INCLUDING ALL)")
        taskmanager = self.start(slots=3)
        slow = {"scan.verify.rows-per-second": 3000}
        self.submit([self.source(more=slow), self.source(more=slow).replace("TABLE accounts", "TABLE again"), self.sink(),
                     self.sink("once", more={"sink.delivery-guarantee": "exactly-once"}),
                     "EXECUTE STATEMENT SET BEGIN INSERT INTO copied SELECT * FROM accounts; INSERT INTO once SELECT * FROM again; END;"],
                    {"parallelism.default": 3})
        self.session("CALL work(10000000, 0.9, 0.002);")
        for kills in (False, True):
            if kills:
                taskmanager.kill()
                self.add_taskmanager(slots=3)
            tables = self.verify().values()
            self.assertEqual([(table["verdict"], table["comparedWith"], table["skipped"] > 0) for table in tables], [("equal", "target", True)] * 2)
        self.sql("SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_activity WHERE query LIKE 'CALL work%'")
        self.assertEqual(self.logged("event=table_reload"), 0)

    def test_a_job_without_such_a_target_is_compared_with_its_state(self) -> None:
        self.open_bank()
        self.start()
        self.submit([self.source(), self.sink(), "INSERT INTO copied SELECT * FROM accounts WHERE id > 10;"])
        self.await_equal("SELECT * FROM accounts WHERE id > 10")
        self.assertEqual([(table["rows"], table["comparedWith"]) for table in self.verify().values()], [(300, "state"), (292, "checksums")])

    def test_a_target_that_cannot_be_read_fails_only_the_verification(self) -> None:
        self.open_bank()
        self.start()
        self.copy()
        self.await_equal()
        self.sql("ALTER TABLE copied RENAME seed TO sown")
        self.assertRegex(self.verify(is_equal=False)["accounts"]["error"], "cannot read the target.*seed")
        self.assertIn("its last verification failed", self.status())
        self.sql("ALTER TABLE copied RENAME sown TO seed")
        self.verify()
        self.assertEqual(self.restarts(), 0)

    def test_an_unreadable_value_is_repaired_and_a_skipped_table_fails(self) -> None:
        self.sql("CREATE TABLE days (id int PRIMARY KEY, day date); INSERT INTO days VALUES (1, '2026-01-01')")
        self.start()
        self.copy_all()
        self.await_copied("days")
        self.in_target("UPDATE days SET day = 'infinity'")
        self.assertEqual(self.differences_found("days", "--repair", is_equal=True), (1, 0, 0))
        self.assertTrue(self.is_copied("days"))
        self.in_target("INSERT INTO days VALUES (2, 'infinity')")
        self.assertIn("extra rows with values that Weir cannot read", self.verify(is_equal=False)["days"]["error"])
        self.in_target("DELETE FROM days WHERE id = 2")
        self.sql("CREATE TABLE keyless (id int)")
        self.until(lambda: "keyless" in self.status(), "the copy warns of the table")
        self.assertEqual({name: table.get("error") for name, table in self.verify(is_equal=False).items()},
                         {"days": None, "keyless": "the table is not copied"})

    def test_a_schedule_repairs_only_the_tables_that_the_job_created(self) -> None:
        self.sql(ORDERS + f"CREATE TABLE theirs (LIKE orders INCLUDING ALL); INSERT INTO theirs TABLE orders; CREATE DATABASE {self.mirror}")
        self.in_target("CREATE TABLE theirs (id int PRIMARY KEY, note text)")
        self.start()
        self.copy_all(more={"scan.verify.interval": "1 s"}, condition="IF NOT EXISTS")
        self.sql("ALTER TABLE orders ADD more int")  # the release must remember who created the table
        self.until(lambda: self.is_copied("orders") and self.is_copied("theirs"), "both tables are copied")
        self.in_target("TRUNCATE orders, theirs")
        self.await_copied("orders")
        self.await_status("theirs", verdict="different", missing=100)
        self.assertEqual(self.in_target("TABLE theirs"), [])

    def test_a_replaced_target_is_filled_again_and_leaves_no_warning(self) -> None:
        self.sql(ORDERS)
        self.start()
        self.copy_all()
        self.await_copied("orders")
        savepoint = self.stop_job().splitlines()[0]
        self.in_target("DROP TABLE orders; CREATE TABLE orders (id int PRIMARY KEY, note text)")
        self.resume_job(savepoint, 2)
        self.await_status("orders", verdict="repaired", missing=100)
        self.assertNotIn("warning", self.status())

    def test_a_bad_row_pauses_only_its_table(self) -> None:
        """(CDC-13) The large table is read by several subtasks, and its last range has the bad row."""
        self.sql(ORDERS + "CREATE TABLE prices (id int, until date, PRIMARY KEY (id, until));"
                          "INSERT INTO prices SELECT i, '2024-01-01' FROM generate_series(1, 100) AS i")
        taskmanager = self.start()
        self.copy_all(more={"scan.incremental.snapshot.chunk.size": 2})
        self.await_copied("prices")
        self.sql("INSERT INTO prices VALUES (100, 'infinity'), (0, '2024-01-01')")
        self.assertIn('the row with id=100, until=infinity: column "until"', self.await_status("prices", state="paused")["trouble"])
        self.assertRegex(self.status(), "1 streaming, 1 paused(.|\n)*table prices: the copy of this table is paused")
        self.assertEqual(self.verify("prices", is_equal=False)["prices"]["error"], "the table is paused")
        taskmanager.kill()
        self.add_taskmanager()
        self.sql("DELETE FROM orders WHERE id = 1; DELETE FROM prices WHERE id = 7")
        self.await_copied("orders")
        self.await_slot_at_end()
        self.assertEqual(self.table_status("prices")["state"], "paused")
        self.sql("DELETE FROM prices WHERE until = 'infinity'")
        self.await_copied("prices")
        self.assertNotIn("paused: ", self.status())

    def test_many_rejected_rows_are_not_tried_one_by_one(self) -> None:
        """(BADROWS-1) The target counts the rows that it rejects."""
        self.sql("CREATE TABLE many (id int PRIMARY KEY, v int); INSERT INTO many SELECT i, 0 FROM generate_series(1, 20000) AS i")
        self.start()
        self.copy_all(more={"scan.verify.interval": "0 s"})
        self.await_copied("many")
        self.in_target("CREATE SEQUENCE tries; ALTER TABLE many ADD CONSTRAINT zero CHECK (CASE v WHEN 0 THEN true ELSE nextval('tries') < 0 END)")
        self.sql("UPDATE many SET v = 1; DELETE FROM many WHERE id % 2000 = 0")
        self.await_status("many", state="paused")
        self.assertLess(int(self.in_target("SELECT last_value FROM tries")[0][0]), 4000)
        self.in_target("ALTER TABLE many DROP CONSTRAINT zero")
        self.await_copied("many")

    def test_a_row_that_the_target_rejects_pauses_only_its_table(self) -> None:
        """(CDC-15) The source's row never changes, so only a snapshot that writes all rows again can deliver it."""
        self.sql(ORDERS + "CREATE TABLE other (id int PRIMARY KEY)")
        taskmanager = self.start(slots=3)
        self.copy_all(more={"scan.verify.interval": "0 s"})
        self.await_copied("orders")
        self.in_target("ALTER TABLE orders ADD CONSTRAINT brief CHECK (length(note) < 5)")
        self.sql("UPDATE orders SET note = 'lengthy' WHERE id % 10 = 7")
        self.assertRegex(self.await_status("orders", state="paused")["trouble"], r'target has rejected the change \+U id=\d*7: .*"brief"')
        self.sql("INSERT INTO other VALUES (1); DELETE FROM orders WHERE id = 1")
        self.await_copied("other")
        self.assertEqual(self.restarts(), 0)
        taskmanager.kill()
        self.add_taskmanager(slots=3)
        self.until(lambda: not self.in_target("SELECT 1 FROM orders WHERE id = 1"), "a snapshot has been tried")
        savepoint = self.stop_job().splitlines()[0]
        self.assertEqual(self.logged("event=table_paused"), 1)
        self.in_target("ALTER TABLE orders DROP CONSTRAINT brief")
        self.resume_job(savepoint, 3)
        self.await_copied("orders")

    def test_a_rejected_delete_is_reported_after_the_pause(self) -> None:
        self.sql(ORDERS)
        self.start()
        self.copy_all()
        self.await_copied("orders")
        self.in_target("CREATE TABLE theirs (id int REFERENCES orders); INSERT INTO theirs VALUES (1)")
        self.sql("DELETE FROM orders WHERE id = 1")
        self.await_status("orders", state="streaming", verdict="different", extra=1)
        self.assertEqual((self.logged("event=table_paused"), self.restarts()), (1, 0))


class Restores(PostgresCopy, unittest.TestCase):
    """The target has a server of its own, so that either side can go back to a copy of its disk."""

    def setUp(self) -> None:
        super().setUp()
        # Each backup copies the whole server, so the databases of earlier tests must go.
        self.sql("SELECT format('DROP DATABASE %I WITH (FORCE)', datname) FROM pg_database"
                 " WHERE datname LIKE 'bank%' AND datname <> current_database() \\gexec")
        self.other = Server("postgres", flags=("-c", "fsync=off", "-c", "synchronous_commit=off"))
        self.addCleanup(self.other.close)

    def in_target(self, text: str) -> list[list[str]]:
        rows = output_of(psql(), "-XqAt", "-F", "\t", "-P", "null=NULL", "-v", "ON_ERROR_STOP=1",
                         f"host=127.0.0.1 port={self.other.port} user=postgres dbname={self.mirror}", stdin=text)
        return [line.split("\t") for line in rows.splitlines()]

    def back_up(self, server: Server) -> None:
        server.stop()
        shutil.rmtree(server.folder / "backup", ignore_errors=True)
        subprocess.run(["cp", "-a", server.folder / "data", server.folder / "backup"], check=True)
        server.start()

    def restore(self, server: Server) -> None:
        server.stop()
        shutil.rmtree(server.folder / "data")
        subprocess.run(["cp", "-a", server.folder / "backup", server.folder / "data"], check=True)
        server.start()

    def test_a_new_column_and_table_survive_a_crash_of_the_target(self) -> None:
        """The table is empty, so no later write flushes the log."""
        self.sql("CREATE TABLE orders (id int PRIMARY KEY)")
        self.start()
        self.copy_all(self.jdbc_catalog(self.other.address))
        self.await_copied("orders")
        self.in_target("ALTER SYSTEM SET wal_writer_delay = '10s'; SELECT pg_reload_conf(); CHECKPOINT")
        self.sql("ALTER TABLE orders ADD more int")
        query = "SELECT 1 FROM pg_attribute WHERE attrelid = 'orders'::regclass AND attname = 'more'"
        self.until(lambda: self.in_target(query), "the column arrives")
        self.other.kill()
        self.other.start()
        self.assertEqual(self.in_target(query), [["1"]])
        self.sql("CREATE TABLE later (id int PRIMARY KEY)")
        query = "SELECT 1 FROM pg_class WHERE relname = 'later'"
        self.until(lambda: self.in_target(query), "the table arrives")
        self.other.kill()
        self.other.start()
        self.assertEqual(self.in_target(query), [["1"]])

    def test_a_restored_target_is_noticed_and_repaired(self) -> None:
        """(VERIFY-5)"""
        self.sql(ORDERS + "CREATE TABLE idle (LIKE orders INCLUDING ALL)")
        self.start()
        self.copy_all(self.jdbc_catalog(self.other.address))
        self.await_copied("orders")
        self.back_up(self.other)
        self.sql("UPDATE orders SET note = 'paid' WHERE id <= 30; INSERT INTO idle VALUES (1, 'lost')")
        self.await_copied("orders")
        self.await_copied("idle")
        self.verify()
        self.restore(self.other)
        self.sql("INSERT INTO orders VALUES (500, 'later')")
        self.await_copied("orders")
        self.await_copied("idle")

    def test_a_restored_source_is_a_gap_even_if_its_wal_has_grown(self) -> None:
        """(CDC-19) A crash is none, although the slot goes back too. The second restore loses no transaction that the job has read."""
        self.sql(ORDERS)
        self.start()
        self.copy_all(self.jdbc_catalog(self.other.address), {"scan.on-gap": "reload", "scan.verify.interval": "0 s"})
        self.await_copied("orders")
        self.sql("DELETE FROM orders WHERE id = 1")
        self.await_slot_at_end()
        self.server.kill()
        self.server.start()
        self.sql("DELETE FROM orders WHERE id = 2")
        self.await_copied("orders")
        filler = "SELECT pg_logical_emit_message(true, 'test', repeat('x', {}));"
        for gaps, (lost, later) in enumerate((("UPDATE orders SET note = 'lost';", ""), (filler.format(100000), "DELETE FROM orders WHERE id = 3;"))):
            self.await_slot_at_end()
            self.back_up(self.server)
            self.sql(lost)
            self.await_slot_at_end()
            savepoint = self.stop_job().splitlines()[0]
            self.assertEqual(self.logged("event=log_gap"), gaps)
            self.restore(self.server)
            self.sql(later + filler.format(3000000))
            self.resume_job(savepoint, 2)
            self.until(lambda gaps=gaps: self.logged("event=log_gap") > gaps and self.is_copied("orders"), "the table is reloaded")
        self.assertIn("as after a restore from a backup", self.cluster.taskmanagers[0].log_path.read_text())

    def test_after_a_gap_a_copy_repairs_what_is_safe_and_leaves_the_rest_untouched(self) -> None:
        """(CDC-20) The restored source reuses the keys of lost rows, which only the target still has."""
        self.sql(ORDERS + "CREATE TABLE few (LIKE orders INCLUDING ALL); INSERT INTO few TABLE orders; CREATE TABLE idle (id int PRIMARY KEY);"
                          "CREATE TABLE keyless (n int); ALTER TABLE keyless REPLICA IDENTITY FULL; INSERT INTO keyless VALUES (1), (1)")
        taskmanager = self.start()
        self.copy_all(self.jdbc_catalog(self.other.address))
        self.verify()
        self.await_slot_at_end()
        self.back_up(self.server)
        self.sql("INSERT INTO orders SELECT i, 'lost' FROM generate_series(101, 600) AS i; INSERT INTO few VALUES (101, 'lost');"
                 "UPDATE few SET note = 'lost'; INSERT INTO keyless VALUES (1)")
        self.until(lambda: len(self.in_target("TABLE keyless")) == 3, "the last row arrives")
        self.await_copied("few")
        self.await_copied("orders")
        before = self.in_target("TABLE orders ORDER BY id")
        self.restore(self.server)
        self.sql("INSERT INTO orders VALUES (101, 'new'); INSERT INTO idle VALUES (1)")
        self.assertRegex(self.await_status("orders", state="paused", verdict="different", stage="idle")["trouble"], "after a gap.* over 10%")
        for table in ("few", "idle"):
            self.await_copied(table)
        taskmanager.kill()
        self.add_taskmanager()
        self.sql("UPDATE orders SET note = 'newer' WHERE id = 1; INSERT INTO idle VALUES (2)")
        self.await_copied("idle")
        self.await_slot_at_end()
        self.assertEqual(self.differences_found("orders", "--repair"), (0, 499, 2))
        self.assertEqual(self.in_target("TABLE orders ORDER BY id"), before)
        self.differences_found("orders", "--repair", "--force", is_equal=True)
        self.assertTrue(self.is_copied("orders"))
        self.assertEqual(self.table_status("keyless")["state"], "paused")
        self.assertEqual(self.cluster.weir("reload", self.job, "keyless").returncode, 0)
        self.await_status("keyless", state="streaming")
        self.verify()
        self.assertEqual(self.in_target("SELECT n FROM keyless"), [["1"], ["1"]])

    def test_no_migration_around_a_restore_deletes_the_lost_rows(self) -> None:
        """(CDC-17, CDC-20) The restore undoes two migrations. A third follows it, and a fourth meets a table that is already paused."""
        tables = ("added", "dropped", "early", "late")
        self.sql("".join(f"CREATE TABLE {table} (id int PRIMARY KEY, n int); INSERT INTO {table} VALUES (1, 1);" for table in tables))
        self.start()
        self.copy_all(self.jdbc_catalog(self.other.address))
        self.verify()
        self.await_slot_at_end()
        self.back_up(self.server)
        self.sql("ALTER TABLE added ADD more int; ALTER TABLE dropped DROP n;" + "".join(f"INSERT INTO {table} VALUES (2), (3);" for table in tables))
        self.await_copied("added")
        counts = "".join(f"SELECT count(*) FROM {table};" for table in tables)
        self.until(lambda: self.in_target(counts + "SELECT count(n) FROM dropped") == [["3"]] * 4 + [["0"]], "the copy has followed")
        self.verify()
        savepoint = self.stop_job().splitlines()[0]
        self.restore(self.server)
        self.sql("ALTER TABLE early ALTER id TYPE bigint")
        self.resume_job(savepoint, 2)
        self.job = f"there.{self.mirror}"  # the id changes with each release
        for table in ("added", "dropped", "late"):
            self.await_status(table, state="paused", verdict="different", extra=2)
        self.sql("ALTER TABLE late ALTER id TYPE bigint")
        for table in ("early", "late"):
            self.assertIn(f"`weir reload {self.job} {table}` resumes it", self.await_status(table, state="paused", error="the job has no complete snapshot of it")["trouble"])
        self.await_slot_at_end()
        self.assertEqual(self.in_target(counts), [["3"]] * 4)
        self.verify("dropped", "--repair", "--force")
        for table in ("added", "early", "late"):
            self.assertEqual(self.cluster.weir("reload", self.job, table).returncode, 0)
        self.until(lambda: self.in_target("".join(f"SELECT id, n FROM {table};" for table in tables)) == [["1", "1"]] * 4, "all tables are reloaded")

    def test_a_restored_source_deletes_many_rows_only_by_force(self) -> None:
        """The restore goes unnoticed, as it does with a position from before 0.12.0."""
        self.sql(ORDERS)
        self.start(switch="cdc.no_landmark")
        self.copy_all(self.jdbc_catalog(self.other.address), {"scan.on-gap": "fail"})
        self.await_copied("orders")
        self.await_slot_at_end()
        self.back_up(self.server)
        self.sql("INSERT INTO orders SELECT i, 'lost' FROM generate_series(101, 600) AS i")
        self.await_copied("orders")
        savepoint = self.stop_job().splitlines()[0]
        self.restore(self.server)
        self.sql("SELECT pg_logical_emit_message(true, 'test', repeat('x', 3000000))")  # the job's position lies within the new history
        self.resume_job(savepoint, 2)
        self.assertIn("would delete over 10%", self.await_status("orders", verdict="different", extra=500, stage="idle")["trouble"])
        self.assertEqual(self.differences_found("orders", "--repair"), (0, 500, 0))
        self.assertEqual(self.differences_found("orders", "--repair", "--force", is_equal=True), (0, 500, 0))
        self.assertTrue(self.is_copied("orders"))


@large
class Seeded(Restores):
    """Random histories. WEIR_VERIFY_SEEDS=1..200 chooses them; even seeds neither tamper nor restore, and must find no difference."""

    test_a_restored_target_is_noticed_and_repaired = test_a_restored_source_deletes_many_rows_only_by_force = None  # type: ignore[assignment]
    test_a_new_column_and_table_survive_a_crash_of_the_target = test_a_restored_source_is_a_gap_even_if_its_wal_has_grown = None  # type: ignore[assignment]
    test_after_a_gap_a_copy_repairs_what_is_safe_and_leaves_the_rest_untouched = None  # type: ignore[assignment]
    test_no_migration_around_a_restore_deletes_the_lost_rows = None  # type: ignore[assignment]

    def write(self, dice: random.Random) -> None:
        keys = [dice.randrange(300) for _ in range(3)]
        self.sql(f"DELETE FROM orders WHERE id % 37 = {keys[0] % 37}; UPDATE orders SET note = 'n{dice.random()}' WHERE id % 11 = {keys[1] % 11};"
                 f"INSERT INTO orders (id, note) SELECT i, 'new' FROM generate_series({keys[2]}, {keys[2] + 20}) AS i ON CONFLICT DO NOTHING")

    def repair_by_force(self) -> None:
        """(CDC-20) If the job notices a restore only after the request, that withdraws --force, and the command must be repeated."""
        result = self.cluster.weir("verify", self.job, "--repair", "--force", "--json", timeout_s=2 * kit.PATIENCE_S)
        if result.returncode != 0:
            self.assertRegex(result.stdout, "paused after a gap.*--repair --force", result.stderr)
            self.verify("--repair", "--force")

    def play(self, seed: int) -> None:
        dice, is_harmful = random.Random(seed), seed % 2 == 1
        self.sql(ORDERS)
        taskmanager = self.start(slots=4)
        on_gap = {"scan.on-gap": "reload"} if seed % 4 == 1 else {}
        self.copy_all(self.jdbc_catalog(self.other.address), {**on_gap, "scan.verify.interval": "500 ms", "scan.verify.repair": "off"},
                      dice.randint(1, 4))
        self.await_copied("orders")
        for server in (self.server, self.other) if is_harmful else ():
            self.back_up(server)
        harms = ["DELETE FROM orders WHERE id % 9 = 0", "UPDATE orders SET note = 'x' WHERE id % 8 = 0", "TRUNCATE orders",
                 "INSERT INTO orders (id) SELECT generate_series(290, 350) ON CONFLICT DO NOTHING", self.server, self.other]
        has_migrated = False
        for step in range(12):
            self.write(dice)
            event = dice.choice(["none", "checkpoint", "kill", "crash", "migrate", *["harm"] * 2 * is_harmful])
            if event == "checkpoint":
                self.verify() if not is_harmful else self.until(lambda: self.table_status("orders").get("state") in ("streaming", "paused"), "it is loaded")
            elif event == "kill":
                taskmanager.kill()
                taskmanager = self.add_taskmanager(slots=4)
            elif event == "crash":
                self.other.kill()
                self.other.start()
            elif event == "migrate":
                self.sql(f"ALTER TABLE orders ADD c{step} int DEFAULT {step}")
                self.until(lambda step=step: self.in_target(f"SELECT 1 FROM pg_attribute WHERE attname = 'c{step}'"), "the column arrives")
                has_migrated = True
            elif event == "harm" and isinstance(harm := dice.choice(harms), str):
                self.in_target(harm)
            elif event == "harm" and not has_migrated:  # a restore that also loses columns needs a person
                self.restore(harm)
        if is_harmful:
            self.repair_by_force()
        else:
            self.verify()
        self.await_copied("orders")
        if not is_harmful:
            self.assertNotRegex("".join(daemon.log_path.read_text() for daemon in self.cluster.taskmanagers), "(missing|extra|different)=[1-9]")


FIRST_SEED, LAST_SEED = map(int, os.environ.get("WEIR_VERIFY_SEEDS", "1..200").split(".."))
for number in range(FIRST_SEED, LAST_SEED + 1):
    setattr(Seeded, f"test_seed_{number:03}", lambda self, seed=number: self.play(seed))


class IntoIceberg(PostgresCopy, unittest.TestCase):
    def lake(self) -> Json:
        return {"type": "iceberg", "catalog-type": "hadoop", "warehouse": self.cluster.folder / "lake"}

    def version(self, table: str) -> iceberg_files.Version:
        return iceberg_files.Version(iceberg_files.newest_in(self.cluster.folder / "lake" / self.mirror / table) or {})

    def test_another_writers_rows_are_found_and_the_tag_stays_whole(self) -> None:
        """The commit interval is a minute, so only the verification makes the sink publish."""
        duck.connection()
        self.sql(ORDERS + ALL_TYPES)
        self.start(slots=3)
        self.copy_all(self.lake())
        self.await_status("orders", state="streaming")
        self.sql("UPDATE orders SET note = 'new' WHERE id = 1")
        self.assertEqual([(table["rows"] + table["skipped"], table["comparedWith"]) for table in self.verify().values()], [(201, "target"), (100, "target")])
        self.assertEqual(self.logged("event=table_reload"), 0)
        savepoint = self.stop_job().splitlines()[0]
        place = {"connector": "iceberg", "catalog-type": "hadoop", "warehouse": self.cluster.folder / "lake", "catalog-database": self.mirror}
        self.finish([kit.create_table("orders", {"id": "INT", "note": "STRING"}, place, "id"), "INSERT INTO orders VALUES (2, 'theirs'), (777, 'theirs');"])
        self.resume_job(savepoint, 2)
        self.assertEqual(self.differences_found("orders"), (0, 1, 1))
        self.differences_found("orders", "--repair", "--force", is_equal=True)
        self.assertEqual(sorted(self.version("orders").select("id, note", self.version("orders").at())), [(1, "new"), *((i, "old") for i in range(2, 101))])

    def test_a_paused_table_holds_back_only_its_own_tag(self) -> None:
        def whole(table: str) -> list[tuple[str]]:
            version = self.version(table)
            return sorted(version.select("DISTINCT note", version.at("whole"))) if version.at("whole") else []

        duck.connection()
        self.sql(ORDERS + "CREATE TABLE days (day date PRIMARY KEY, note text); INSERT INTO days VALUES ('2026-01-01', 'old')")
        self.start()
        self.copy_all({**self.lake(), "sink.commit-interval": "0 s"})
        self.until(lambda: whole("days") == whole("orders") == [("old",)], "both tables are whole")
        self.sql("BEGIN; UPDATE days SET note = 'new'; INSERT INTO days VALUES ('infinity', 'new'); COMMIT")
        self.await_status("days", state="paused")
        for note in ("new", "newer"):
            self.sql(f"UPDATE orders SET note = '{note}'")
            self.until(lambda note=note: whole("orders") == [(note,)], "the other table's tag advances")
        self.assertEqual(whole("days"), [("old",)])
        self.sql("DELETE FROM days WHERE day = 'infinity'")
        self.assertEqual(self.cluster.weir("reload", self.job, "days").returncode, 0)
        self.until(lambda: whole("days") == [("new",)], "the table is whole again")

    def test_no_snapshot_has_a_rounded_value(self) -> None:
        duck.connection()
        self.sql(ORDERS + "CREATE TABLE prices (id int PRIMARY KEY, price numeric(10, 2)); INSERT INTO prices VALUES (1, 1.25)")
        self.start()
        self.copy_all({**self.lake(), "sink.commit-interval": "0 s"}, condition="IF NOT EXISTS")  # so that the column is not replaced
        self.verify()
        self.sql("ALTER TABLE prices ALTER price TYPE numeric(14, 4); UPDATE prices SET price = 1.2345")
        self.until(lambda: "is not copied until" in " ".join(self.status("--details").split()), "the copy leaves the table out")
        version = self.version("prices")
        self.assertEqual({str(price) for snapshot in version.of_action("rows") for price, in version.select("price", snapshot)}, {"1.25"})


@soak_only
class IntoClickHouse(PostgresCopy, unittest.TestCase):
    def test_all_types_are_read_back_page_by_page_and_repaired(self) -> None:
        clickhouse = Server("clickhouse")
        self.addCleanup(clickhouse.close)

        def there(statement: str) -> str:
            request = urllib.request.Request(f"http://{clickhouse.address}/", statement.encode(), {"Authorization": "Basic d2Vpcjp3ZWly"})
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=kit.PATIENCE_S) as answer:
                return str(answer.read().decode())

        self.sql(ALL_TYPES + "CREATE TABLE pages AS SELECT word, day, at, amount + i AS amount, 0 AS n FROM kinds, generate_series(1, 700) AS i;"
                             "ALTER TABLE pages ALTER amount TYPE numeric(20, 4), ADD PRIMARY KEY (word, day, at, amount)")
        self.start()
        self.copy_all({"type": "clickhouse", "url": f"http://{clickhouse.address}", "username": "weir", "password": "weir"})
        self.assertEqual([(table["rows"], table["comparedWith"]) for table in self.verify().values()], [(201, "target"), (201 * 700, "target")])
        there(f"ALTER TABLE {self.mirror}.kinds DELETE WHERE small = -1 SETTINGS mutations_sync = 2")
        there(f"ALTER TABLE {self.mirror}.kinds UPDATE large = 0 WHERE small = -2 SETTINGS mutations_sync = 2")
        self.assertEqual(self.differences_found("kinds", "--repair", is_equal=True), (1, 0, 1))
        self.assertEqual(there(f"SELECT large FROM {self.mirror}.kinds FINAL WHERE small >= -2 ORDER BY large").split(), [str(10**15), str(2 * 10**15)])


class FromMariaDb(MariaDb, Verifying, kit.Stand, unittest.TestCase):
    @classmethod
    def make_server(cls) -> Server:
        return Server("mariadb", environment={"BINARY_LOG": "1"})

    def copy_all(self, target: Json | None = None) -> None:
        self.mirror = f"mirror{next(kit.SERIAL)}"
        login = {"username": "weir", "password": "weir"}
        source = {"type": "mysql-cdc", "hostname": "127.0.0.1", "port": self.server.port, "default-database": "weir", "scan.on-cascade": "ignore", **login}
        self.submit_copy(source, target or {"type": "jdbc", "base-url": self.url(), "default-database": "weir", **login}, "weir", self.mirror)

    def test_changes_that_the_binlog_lacks_are_found_and_repaired(self) -> None:
        self.sql("DROP TABLE IF EXISTS items, orders; CREATE TABLE orders (id int PRIMARY KEY, note varchar(9), f float, d double, at timestamp(3) NULL, j json);"
                 "CREATE TABLE items (id int PRIMARY KEY, parent int, FOREIGN KEY (parent) REFERENCES orders (id) ON DELETE CASCADE);"
                 "INSERT INTO orders SELECT seq, 'é ', 1 / seq, 1e0 / seq, NOW(3), '[1]' FROM seq_1_to_50; INSERT INTO items SELECT id, id FROM orders")
        self.start()
        self.copy_all()
        self.verify()
        self.sql("UPDATE orders SET f = f / 3, d = d / 7; DELETE FROM orders WHERE id = 1; SET sql_log_bin = 0;"
                 "UPDATE orders SET note = 'hidden' WHERE id = 2; INSERT INTO orders (id) VALUES (51)")
        self.until(lambda: not self.sql(f"SELECT 1 FROM {self.mirror}.orders WHERE id = 1"), "the logged changes arrive")
        self.assertEqual([(table["missing"], table["extra"], table["different"], table["stale"]) for table in self.verify(is_equal=False).values()],
                         [(0, 1, 0, 1), (1, 0, 1, 2)])
        self.verify("--repair")
        for table in ("items", "orders"):
            self.assertEqual(self.sql(f"SELECT * FROM {self.mirror}.{table} ORDER BY id"), self.sql(f"SELECT * FROM {table} ORDER BY id"))

    def test_geometries_arrive_as_bytes_and_zero_dates_with_a_warning(self) -> None:
        self.sql("DROP TABLE IF EXISTS items, orders; CREATE TABLE orders (id int PRIMARY KEY, spot geometry NOT NULL, at datetime NOT NULL);"
                 "SET sql_mode = ''; INSERT INTO orders VALUES (1, ST_GeomFromText('POINT(1 2)', 4326), '0000-00-00')")
        self.start()
        self.copy_all()
        self.await_status("orders", state="streaming")
        self.sql("INSERT INTO orders VALUES (2, ST_GeomFromText('LINESTRING(0 0, 1 1)'), '2020-01-01')")
        expected = self.sql("SELECT hex(spot), id = 1 FROM orders ORDER BY id")
        self.until(lambda: self.sql(f"SELECT hex(spot), at IS NULL FROM {self.mirror}.orders ORDER BY id") == expected, "the rows arrive")
        self.verify()
        self.assertRegex(" ".join(self.status("--details").split()), 'column "at" .* a zero date')

    def test_a_reset_binlog_needs_no_person(self) -> None:
        """(CDC-20)"""
        self.sql("DROP TABLE IF EXISTS items, orders; CREATE TABLE orders (id int PRIMARY KEY); INSERT INTO orders SELECT seq FROM seq_1_to_50")
        self.start()
        self.copy_all()
        self.verify()
        savepoint = self.stop_job().splitlines()[0]
        self.sql("DELETE FROM orders WHERE id = 1; INSERT INTO orders VALUES (51); RESET MASTER")
        self.resume_job(savepoint, 2)
        self.await_status("orders", state="streaming", verdict="repaired", missing=1, extra=1)
        self.assertEqual(self.sql(f"SELECT * FROM {self.mirror}.orders ORDER BY id"), self.sql("SELECT * FROM orders ORDER BY id"))

    def test_a_nul_that_postgresql_refuses_pauses_its_table(self) -> None:
        postgres = Server("postgres", flags=FLAGS)
        self.addCleanup(postgres.close)
        self.sql("DROP TABLE IF EXISTS items, orders; CREATE TABLE orders (id int PRIMARY KEY, note text); CREATE TABLE items (id int PRIMARY KEY)")
        self.start()
        self.copy_all({"type": "jdbc", "base-url": f"jdbc:postgresql://{postgres.address}", "default-database": "postgres", "username": "postgres"})
        self.await_status("orders", state="streaming")
        self.sql("INSERT INTO orders VALUES (1, CONCAT('a', CHAR(0))); INSERT INTO items VALUES (1)")
        self.assertIn('id=1: column "note": a value has a NUL', self.await_status("orders", state="paused")["trouble"])
        self.assertEqual(self.verify("items")["items"]["rows"], 1)
        self.sql("UPDATE orders SET note = 'a'")
        self.await_status("orders", state="streaming")
        self.assertEqual((self.verify("orders")["orders"]["rows"], self.restarts()), (1, 0))
