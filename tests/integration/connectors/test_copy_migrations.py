"""Migrations that a database copy follows without a person, and those that leave out one table until a statement is run."""

import json
import re
import unittest
import urllib.request

import duck
import iceberg_files
import kit
from copies import Json, PostgresCopy
from databases import MariaDb
from migrations import ORDERS, OTHER, RETYPE, WIDEN_KEY, Migrating
from pg_changes import FLAGS
from servers import Server, output_of, psql, soak_only

FORCE: Json = {"scan.verify.repair": "force"}


class IntoPostgres(Migrating, PostgresCopy, unittest.TestCase):
    def test_types_and_the_key_are_altered_in_place(self) -> None:
        """(COPY-12)"""
        self.sql(ORDERS)
        self.start()
        self.copy_all()
        self.await_copied("orders")
        self.in_target("CREATE INDEX theirs ON orders (code); ALTER TABLE orders ADD twice numeric GENERATED ALWAYS AS (2) STORED")
        self.sql(RETYPE)
        query = "SELECT id, price, at, code FROM orders ORDER BY id"
        self.until(lambda: self.in_target(query) == self.sql(query), "the other columns have their new types")
        self.sql(WIDEN_KEY)
        self.until(lambda: self.in_target(query) == self.sql(query), "the key has its new type")
        self.assertEqual(self.in_target("SELECT 'theirs'::regclass, sum(twice) FROM orders"), [["theirs", "6"]])
        self.assertNotRegex(self.said(), "may not end up|not copied")

    @soak_only
    def test_a_sweep_outlasts_kills_and_further_migrations(self) -> None:
        self.sql(ORDERS + OTHER)
        taskmanager = self.start()
        self.copy_all(more=FORCE)
        self.await_copied("orders")
        self.sql(WIDEN_KEY)
        self.await_releases(1)
        self.sql("ALTER TABLE other ADD more int")
        self.until(lambda: self.in_target("SELECT 1 FROM orders WHERE id = 5000000000"), "the snapshot has arrived")
        taskmanager.kill()
        self.add_taskmanager()
        self.until(lambda: self.is_copied("orders"), "the deleted rows are gone")

    @soak_only
    def test_a_view_leaves_the_table_out_until_the_printed_statement_is_run(self) -> None:
        self.sql(ORDERS + OTHER)
        self.start()
        self.copy_all(more=FORCE)
        self.await_copied("orders")
        self.in_target("CREATE VIEW theirs AS SELECT id FROM orders")
        self.sql(WIDEN_KEY + "; INSERT INTO other VALUES (1)")
        statement = self.await_said("view theirs depends on the column. It needs: (ALTER TABLE [^;]*;)")[1]
        self.await_releases(1)
        self.sql("INSERT INTO other VALUES (2)")
        self.until(lambda: self.is_copied("other"), "the other table continues")
        self.in_target(f"BEGIN; DROP VIEW theirs; {statement} CREATE VIEW theirs AS SELECT id FROM orders; COMMIT")
        self.until(lambda: self.is_copied("orders"), "the table continues")

    def test_by_default_a_sweep_only_reports_the_rows_that_may_be_foreign(self) -> None:
        self.sql(ORDERS)
        self.start()
        self.copy_all()
        self.await_copied("orders")
        self.in_target("INSERT INTO orders (id) VALUES (77), (78)")
        self.sql(WIDEN_KEY)
        self.await_status("orders", verdict="different", extra=2)
        self.await_releases(2)
        self.await_said("2 extra")
        self.assertEqual(self.in_target("SELECT string_agg(id::text, ' ' ORDER BY id) FROM orders"), [["1 2 5 77 78 5000000000"]])
        self.verify("--repair", "--force")
        self.assertTrue(self.is_copied("orders"))

    def test_a_forced_sweep_deletes_foreign_rows(self) -> None:
        """(COPY-10)"""
        self.sql(ORDERS)
        self.start()
        self.copy_all(more=FORCE)
        self.await_copied("orders")
        self.in_target("INSERT INTO orders (id) VALUES (77)")
        self.sql(WIDEN_KEY)
        self.until(lambda: self.is_copied("orders"), "only the source's rows are left")

    def test_rows_deleted_during_any_migration_of_a_key_are_removed(self) -> None:
        """(COPY-12) The keys of `wide` need several reads of the savepoint, and those of `keyless` all change."""
        types = {"wide": ("int", "bigint"), "worded": ("int", "text"), "scaled": ("numeric(8, 1)", "numeric(12, 3)"), "keyless": ("int", "text")}
        for table, (before, _) in types.items():
            key = "PRIMARY KEY (at, id)" if table != "keyless" else "CHECK (true)"
            self.sql(f"CREATE TABLE {table} (id {before}, at timestamp, {key}); ALTER TABLE {table} REPLICA IDENTITY FULL;"
                     f"INSERT INTO {table} SELECT i, '2024-01-01' FROM generate_series(-5, {30000 if table == 'wide' else 20}) AS i")
        taskmanager = self.start(slots=3)
        self.copy_all(parallelism=3)
        self.verify()
        self.sql("BEGIN; SET LOCAL TimeZone = 'UTC';" + "".join(f"DELETE FROM {table} WHERE id % 3 = 0; ALTER TABLE {table} ALTER id TYPE {after}, "
                                                                "ALTER at TYPE timestamptz;" for table, (_, after) in types.items()) + "COMMIT")
        self.until(lambda: self.in_target("SELECT 1 FROM pg_attribute WHERE attrelid = 'wide'::regclass AND atttypid = 'bigint'::regtype"), "the release runs")
        taskmanager.kill()
        self.add_taskmanager(slots=3)
        for table in types:
            query = f"SELECT id, at FROM {table} ORDER BY id"
            self.until(lambda query=query: self.in_target(query) == self.sql(query), f"the target has the rows of {table}")
        self.verify()

    def test_a_numeric_that_gets_a_precision_stays_text(self) -> None:
        """(COPY-8)"""
        self.sql("CREATE TABLE t (id numeric PRIMARY KEY, n numeric); INSERT INTO t VALUES (1, 1.5), (2, 2.00049)")
        self.start()
        self.copy_all()
        self.await_copied("t")
        self.sql("ALTER TABLE t ALTER id TYPE numeric(4, 1), ALTER n TYPE numeric(12, 3), ADD more int; INSERT INTO t VALUES (3, 3, 3)")
        self.await_copied("t")
        self.assertNotIn("not copied", self.said())

    def test_defaults_and_new_labels_cost_no_reload(self) -> None:
        """(CDC-14)"""
        self.sql("""CREATE TYPE mood AS ENUM ('glad'); CREATE TABLE t (id int PRIMARY KEY, a int DEFAULT 1, b int, m mood);
                    INSERT INTO t VALUES (1, 1, 2, 'glad')""")
        self.start()
        self.copy_all()
        self.await_copied("t")
        self.sql("ALTER TABLE t ALTER a SET DEFAULT 7, ALTER b SET DEFAULT 8;\nALTER TYPE mood ADD VALUE 'sad';\nINSERT INTO t (id, m) VALUES (2, 'sad')")
        self.await_copied("t")
        self.await_slot_at_end()
        self.assertEqual(self.logged("event=table_reload"), 0)
        swap = "ALTER TABLE t RENAME a TO x; ALTER TABLE t RENAME b TO a; ALTER TABLE t RENAME x TO b"
        self.sql(f"BEGIN; {swap}; UPDATE t SET a = 3 WHERE id = 1; {swap}; ALTER TABLE t ALTER a SET DEFAULT 0, ALTER b SET DEFAULT 0; COMMIT")
        self.await_loads(2)
        self.await_copied("t")
        # The transaction that uses the label also renames it, so only the log shows its first name.
        self.await_slot_at_end()
        self.cluster.taskmanagers[-1].freeze()
        self.sql("ALTER TYPE mood ADD VALUE 'calm';\nBEGIN; UPDATE t SET m = 'calm'; ALTER TYPE mood RENAME VALUE 'calm' TO 'quiet'; COMMIT")
        self.cluster.taskmanagers[-1].thaw()
        self.await_copied("t")

    def test_an_empty_column_costs_no_reload(self) -> None:
        """(CDC-17) MERGE keeps only the hashes of `small`, but the rows of `large`. Each of the other tables hides values from the old plan."""
        changes = {"small": "", "large": "", "written": "UPDATE written SET a = 5 WHERE id = 1",
                   "defaulted": "ALTER TABLE defaulted ADD b int DEFAULT 5; ALTER TABLE defaulted ALTER b DROP DEFAULT",
                   "numbered": "ALTER TABLE numbered ADD b serial", "unmasked": "ALTER TABLE unmasked ALTER twice DROP EXPRESSION"}
        more = {"large": ", doc text", "unmasked": ", twice int GENERATED ALWAYS AS (2 * id) STORED"}
        self.sql("".join(f"CREATE TABLE {table} (id int PRIMARY KEY{more.get(table, '')}); INSERT INTO {table} VALUES (1), (2);" for table in changes))
        self.start()
        self.copy_all()
        self.verify()
        self.sql("BEGIN;" + "".join(f"ALTER TABLE {table} ADD a int; INSERT INTO {table} VALUES (3); {change};" for table, change in changes.items()) + "COMMIT")
        self.await_slot_at_end()
        for table in changes:
            self.await_copied(table)
        self.sql("ALTER TABLE small ADD b int")
        self.await_copied("small")
        self.sql("UPDATE small SET b = 1 WHERE id = 1")
        self.verify()
        self.in_target("UPDATE small SET a = 1 WHERE id = 2")
        self.assertEqual(self.differences_found("small"), (0, 0, 1))
        log = self.cluster.taskmanagers[0].log_path.read_text()
        self.assertEqual([len(re.findall(f"event=table_loaded.* member={table}\\b", log)) for table in ("small", "large")], [1, 1])

    def test_a_large_target_is_widened_but_not_converted(self) -> None:
        self.sql(ORDERS + OTHER)
        self.start()
        self.copy_all()
        self.await_copied("orders")
        self.in_target("ALTER TABLE orders ADD pad text NOT NULL DEFAULT '', ALTER pad SET STORAGE EXTERNAL; UPDATE orders SET pad = repeat('x', 52 << 20)")
        self.sql("ALTER TABLE orders ALTER code TYPE bigint; UPDATE orders SET code = 5000000000 WHERE id = 1")
        self.until(lambda: self.in_target("SELECT 1 FROM orders WHERE code = 5000000000"), "the column is widened")
        self.sql("ALTER TABLE orders ALTER code TYPE text")
        self.await_said('rewriting it would hold up the other tables, and Weir cannot rebuild it, since the job does not write its column "pad"')

    @soak_only
    def test_a_row_of_20_mb_pauses_only_its_table(self) -> None:
        self.sql(OTHER + "CREATE TABLE docs (id int PRIMARY KEY, doc text)")
        self.start()
        self.copy_all()
        self.await_copied("docs")
        self.sql("INSERT INTO docs VALUES (1, repeat('x', 20 << 20)); INSERT INTO other VALUES (1)")
        self.assertIn("record.bytes.max", self.await_status("docs", state="paused")["trouble"])
        self.await_copied("other")
        self.assertEqual(self.restarts(), 0)


@soak_only
class IntoOthers(Migrating, PostgresCopy, unittest.TestCase):
    def test_iceberg_promotes_the_key_and_tags_no_outdated_row(self) -> None:
        duck.connection()
        self.sql(ORDERS)
        self.start()
        self.copy_all({"type": "iceberg", "catalog-type": "hadoop", "warehouse": self.cluster.folder / "lake", "sink.commit-interval": "0 s"})

        def whole() -> list[int]:
            version = iceberg_files.Version(iceberg_files.newest_in(self.cluster.folder / "lake" / self.mirror / "orders") or {})
            ids = sorted(row[0] for row in version.select("id", version.at("whole"))) if version.at("whole") else []
            self.assertIn(ids, ([], [1, 2, 3, 4, 5], [1, 2, 5, 5000000000]))
            return ids

        self.await_status("orders", state="streaming")
        self.until(whole, "the snapshot is tagged")
        self.sql(WIDEN_KEY)
        self.until(lambda: whole() == [1, 2, 5, 5000000000], "the tag has moved on")

    def test_clickhouse_converts_columns_and_prints_the_statement_for_a_key(self) -> None:
        clickhouse = Server("clickhouse")
        self.addCleanup(clickhouse.close)

        def there(statement: str) -> str:
            request = urllib.request.Request(f"http://{clickhouse.address}/", statement.encode(), {"Authorization": "Basic d2Vpcjp3ZWly"})
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=kit.PATIENCE_S) as answer:
                return str(answer.read().decode())

        def await_rows(columns: str, expected: list[list[str]]) -> None:
            def has_them() -> bool:
                if there(f"EXISTS {self.mirror}.orders").strip() != "1":
                    return False
                rows = there(f"SELECT {columns} FROM {self.mirror}.orders FINAL ORDER BY id FORMAT JSONCompactStringsEachRow")
                return [json.loads(row) for row in rows.splitlines()] == expected

            self.until(has_them, f"the target has {expected}")

        self.sql(ORDERS + OTHER + "DELETE FROM orders WHERE id > 3")
        self.start()
        self.copy_all({"type": "clickhouse", "url": f"http://{clickhouse.address}", "username": "weir", "password": "weir"}, condition="IF NOT EXISTS")
        self.verify()
        self.sql(RETYPE)
        await_rows("price, toHour(at, 'UTC'), code", [["1.2345", "1", "x"], ["1.25", "1", "3"]])
        self.sql(WIDEN_KEY)
        statement = self.await_said("within a key; drop the table, or run: (RENAME TABLE [^;]*);")[1]
        there(statement)
        await_rows("id", [["1"], ["5000000000"]])


@soak_only
class FromMariaDb(Migrating, MariaDb, kit.Stand, unittest.TestCase):
    @classmethod
    def make_server(cls) -> Server:
        return Server("mariadb", environment={"BINARY_LOG": "1"})

    def copy_all(self, target: Json | None = None) -> None:
        self.mirror = f"mirror{next(kit.SERIAL)}"
        login = {"username": "weir", "password": "weir"}
        source = {"type": "mysql-cdc", "hostname": "127.0.0.1", "port": self.server.port, "default-database": "weir", **login}
        self.submit_copy(source, target or {"type": "jdbc", "base-url": self.url(), "default-database": "weir", **login}, "weir", self.mirror)

    def test_types_and_the_key_are_altered_in_place(self) -> None:
        self.sql("DROP TABLE IF EXISTS orders; CREATE TABLE orders (id int PRIMARY KEY, price decimal(10, 2), at datetime, code int, huge decimal(50, 1));"
                 "INSERT INTO orders SELECT seq, 1.25, '2024-01-01', seq, seq FROM seq_1_to_5")
        self.start()
        self.copy_all()
        self.verify()
        self.sql(f"ALTER TABLE {self.mirror}.orders ADD two int AS (2) VIRTUAL;"
                 "ALTER TABLE orders MODIFY id bigint, MODIFY price decimal(14, 4), MODIFY at timestamp NULL, MODIFY code text, MODIFY huge decimal(9, 2);"
                 "DELETE FROM orders WHERE id = 2; INSERT INTO orders VALUES (5000000000, 1.2345, NULL, 'x', 0.5)")
        query = "SELECT id, price, at, code, huge FROM {}.orders ORDER BY id"
        self.until(lambda: self.sql(query.format(self.mirror)) == self.sql(query.format("weir")), "the target equals the source")
        self.await_status("orders", state="streaming")
        self.sql("UPDATE orders SET huge = -huge / 4")
        self.until(lambda: self.sql(query.format(self.mirror)) == self.sql(query.format("weir")), "the binlog gives the same text")

    def test_postgresql_gets_the_names_of_its_system_columns_in_upper_case(self) -> None:
        postgres = Server("postgres", flags=FLAGS)
        self.addCleanup(postgres.close)
        self.sql("DROP TABLE IF EXISTS orders; CREATE TABLE orders (xmin int PRIMARY KEY, xmax int); INSERT INTO orders VALUES (1, 2)")
        self.start()
        self.copy_all({"type": "jdbc", "base-url": f"jdbc:postgresql://{postgres.address}", "default-database": "postgres", "username": "postgres"})
        self.verify()
        self.sql("ALTER TABLE orders ADD cmin int DEFAULT 3")
        client = (psql(), "-XAt", f"postgresql://postgres@{postgres.address}/{self.mirror}")
        self.until(lambda: "1|2|3" in output_of(*client, stdin="TABLE orders"), "the new column arrives")
        self.assertIn("1|2|3", output_of(*client, stdin='SELECT "XMIN", "XMAX", "CMIN" FROM orders'))
        self.assertNotIn("warning", self.status())
