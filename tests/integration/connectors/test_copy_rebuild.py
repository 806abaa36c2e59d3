"""A database copy rebuilds a target table that it cannot alter (COPY-13). The JDBC targets are padded until they are too large for that."""

import json
import os
import subprocess
import unittest

import duck
import iceberg_files
import kit
from copies import Json, PostgresCopy
from databases import MariaDb
from migrations import ORDERS, OTHER, RETYPE, WIDEN_KEY, Migrating
from servers import Server, soak_only

ROWS = "SELECT id, price, at, code FROM {} ORDER BY id"


class IntoPostgres(Migrating, PostgresCopy, unittest.TestCase):
    def pad(self) -> None:
        """A dropped column keeps its space. One that stayed would be the user's data, which prevents a rebuild."""
        self.in_target("ALTER TABLE orders ADD pad text, ALTER pad SET STORAGE EXTERNAL; UPDATE orders SET pad = repeat('x', (260 << 20) / "
                       "(SELECT count(*)::int FROM orders)); ALTER TABLE orders DROP pad")

    def start_copy(self, condition: str = "", additions: str = "") -> None:
        self.sql(ORDERS + OTHER)
        self.taskmanager = self.start()
        self.copy_all(condition=condition)
        self.await_copied("orders")
        self.in_target("ALTER TABLE orders SET (autovacuum_enabled = false, toast.autovacuum_enabled = false)" + additions)
        self.pad()

    def when_shadow_is_created(self, statement: str) -> None:
        self.in_target(f"""CREATE FUNCTION react() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN {statement}; END $$;
                           CREATE EVENT TRIGGER react ON ddl_command_end WHEN TAG IN ('CREATE TABLE') EXECUTE FUNCTION react()""")

    def await_swapped(self, old: str = "_weir_old_orders") -> None:
        self.until(lambda: self.in_target(f"SELECT to_regclass('{old}')") != [["NULL"]], "the tables are swapped")
        self.assertEqual(self.in_target(ROWS.format("orders")), self.sql(ROWS.format("orders")))

    def test_a_swap_keeps_the_old_table_and_carries_over_grants_and_indexes(self) -> None:
        """(COPY-13) A new view delays the swap, so that a kill, more changes and a lost row fall into the rebuild."""
        self.start_copy(additions=", ADD twice numeric GENERATED ALWAYS AS (2) STORED, ADD CONSTRAINT sane CHECK (id > 0)")
        owner, reader = f"{self.database}_owner", f'"{self.database} Reader"'
        self.in_target(f"""CREATE ROLE {owner}; CREATE ROLE {reader}; GRANT CREATE ON SCHEMA public TO {owner}; ALTER TABLE orders OWNER TO {owner};
                           GRANT SELECT ON orders TO {reader} WITH GRANT OPTION; GRANT UPDATE (code) ON orders TO PUBLIC;
                           ALTER DEFAULT PRIVILEGES GRANT DELETE ON TABLES TO {reader};
                           CREATE INDEX "Theirs" ON orders (price DESC) WHERE price > 1; CREATE INDEX again ON orders (price DESC) WHERE price > 1;
                           ALTER TABLE orders REPLICA IDENTITY FULL, CLUSTER ON orders_pkey, ALTER code SET STATISTICS 500;
                           COMMENT ON TABLE orders IS 'it''s ours'""")
        definition = """SELECT relowner::regrole, reloptions, relreplident, obj_description(oid, 'pg_class') FROM pg_class WHERE oid = 'orders'::regclass;
                        SELECT unnest(relacl)::text FROM pg_class WHERE oid = 'orders'::regclass ORDER BY 1;
                        SELECT attname, attacl, attgenerated, attstattarget FROM pg_attribute
                            WHERE attrelid = 'orders'::regclass AND attnum > 0 AND NOT attisdropped ORDER BY attnum;
                        SELECT indexdef FROM pg_indexes WHERE tablename = 'orders' ORDER BY 1;
                        SELECT indexrelid::regclass FROM pg_index WHERE indrelid = 'orders'::regclass AND indisclustered;
                        SELECT conname FROM pg_constraint WHERE conrelid = 'orders'::regclass ORDER BY 1"""
        before, old_rows = self.in_target(definition), self.in_target(ROWS.format("orders"))
        self.when_shadow_is_created("CREATE VIEW theirs AS SELECT 1 FROM orders")
        self.sql(WIDEN_KEY)
        self.await_status("orders", state="rebuilding")
        self.taskmanager.kill()
        self.add_taskmanager()
        self.sql("INSERT INTO other VALUES (1); UPDATE orders SET code = 7 WHERE id = 1")
        self.await_copied("other")
        self.await_said("rebuilt version cannot replace it: .*view theirs depends on the table")
        self.until(lambda: self.in_target(ROWS.format("_weir_new_orders")) == self.sql(ROWS.format("orders")), "the shadow table gets the change")
        self.in_target("DELETE FROM _weir_new_orders WHERE id = 1; DROP VIEW theirs")
        self.await_swapped()
        self.assertEqual(self.in_target(definition), before)
        self.assertEqual(self.in_target(ROWS.format("_weir_old_orders")), old_rows)
        self.await_said('DROP TABLE "public"."_weir_old_orders"')
        self.sql("DELETE FROM orders WHERE id = 1")
        self.assertEqual([table["state"] for table in self.verify().values()], ["streaming"] * 2)
        self.assertEqual(self.in_target(ROWS.format("orders")), self.sql(ROWS.format("orders")))
        self.assertNotRegex(self.said(), "replaced|may not end up|not copied")

    @soak_only
    def test_a_rebuild_follows_further_migrations_and_waits_for_a_new_index(self) -> None:
        """A constraint on the new shadow table rejects the rows, so the rebuild lasts through two more migrations."""
        self.start_copy()
        self.when_shadow_is_created("ALTER TABLE _weir_new_orders ADD CONSTRAINT held CHECK (false)")
        self.sql(WIDEN_KEY)
        self.until(lambda: '"held"' in self.table_status("orders").get("trouble", ""), "the shadow table rejects a row")
        self.in_target("CREATE INDEX late ON orders (code)")
        self.sql("ALTER TABLE orders ADD more int DEFAULT 3; ALTER TABLE other ADD more int;" + RETYPE)
        self.until(lambda: self.in_target("SELECT 1 FROM pg_attribute WHERE attrelid = '_weir_new_orders'::regclass AND atttypid = 'timestamptz'::regtype"),
                   "the shadow table is altered")
        self.in_target("ALTER TABLE _weir_new_orders DROP CONSTRAINT held")
        self.await_said("it has an index that _weir_new_orders lacks")
        self.in_target("CREATE INDEX ON _weir_new_orders (code)")
        self.await_swapped()
        self.assertEqual(self.in_target("SELECT DISTINCT more FROM orders; SELECT 1 FROM pg_indexes WHERE (tablename, indexname) = ('orders', 'late')"),
                         [["3"], ["1"]])
        self.verify()

    def test_a_shadow_table_that_is_dropped_is_filled_again(self) -> None:
        """No row may reach the old table meanwhile, and the earlier verification must not allow the swap."""
        self.start_copy()
        old_rows = self.in_target(ROWS.format("orders"))
        self.when_shadow_is_created("CREATE OR REPLACE VIEW theirs AS SELECT 1 FROM orders")
        self.sql(WIDEN_KEY)
        self.await_said("rebuilt version cannot replace it: .*view theirs")
        self.in_target("DROP EVENT TRIGGER react; DROP TABLE _weir_new_orders; DROP VIEW theirs")
        self.await_said("its shadow table is gone")
        self.sql("UPDATE orders SET code = 7 WHERE id = 1")
        self.await_swapped()
        self.assertEqual(self.in_target(ROWS.format("_weir_old_orders")), old_rows)

    @soak_only
    def test_each_rebuild_keeps_its_old_table(self) -> None:
        self.start_copy()
        self.sql(RETYPE)
        self.await_swapped()
        self.pad()
        self.sql(WIDEN_KEY)
        self.await_swapped("_weir_old2_orders")
        self.await_said("DROP TABLE .*_weir_old2_orders")
        self.assertRegex(self.said(), "DROP TABLE .*_weir_old_orders")

    def test_a_table_with_the_shadows_name_is_left_alone(self) -> None:
        self.start_copy(additions="; CREATE TABLE _weir_new_orders (LIKE orders INCLUDING ALL); INSERT INTO _weir_new_orders (id) VALUES (77)")
        self.sql(WIDEN_KEY)
        self.await_said("`_weir_new_orders`, which already exists")
        self.assertEqual(self.in_target("SELECT id, pg_typeof(id) FROM _weir_new_orders"), [["77", "integer"]])
        self.in_target("ALTER TABLE _weir_new_orders RENAME TO mine")
        self.await_swapped()

    def test_a_long_transaction_delays_the_swap_but_no_other_table(self) -> None:
        """A view that is created after the last check follows the old table, which must not stay silent."""
        self.start_copy()
        with subprocess.Popen(self.client_command(), stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, text=True) as reader:
            assert reader.stdin
            print(f"\\connect {self.mirror}\nBEGIN; SELECT 1 FROM orders;", file=reader.stdin, flush=True)
            self.until(lambda: self.in_target("SELECT 1 FROM pg_locks WHERE relation = 'orders'::regclass"), "the reader has its lock")
            self.sql(WIDEN_KEY)
            self.await_said(r"a long transaction of process \d+ is using the table")
            self.sql("INSERT INTO other VALUES (1)")
            self.await_copied("other")
            self.in_target("""CREATE FUNCTION late() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN
                                  IF to_regclass('late') IS NULL THEN CREATE VIEW late AS SELECT 1 FROM orders; END IF; END $$;
                              CREATE EVENT TRIGGER late ON ddl_command_start WHEN TAG IN ('ALTER TABLE') EXECUTE FUNCTION late()""")
        self.await_swapped()
        self.await_said('the view late reads the old table "public"."_weir_old_orders"')

    @soak_only
    def test_a_death_inside_the_swap_changes_nothing(self) -> None:
        """An event trigger stalls the swap between its two renamings."""
        self.start_copy()
        old_rows = self.in_target(ROWS.format("orders"))
        self.in_target("""CREATE SEQUENCE once; CREATE FUNCTION stall() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN
                              IF to_regclass('orders') IS NULL AND nextval('once') = 1 THEN PERFORM pg_sleep(600); END IF; END $$;
                          CREATE EVENT TRIGGER stall ON ddl_command_end WHEN TAG IN ('ALTER TABLE') EXECUTE FUNCTION stall()""")
        self.sql(WIDEN_KEY)
        self.until(lambda: self.in_target("SELECT 1 FROM once WHERE is_called"), "the swap has begun")
        self.taskmanager.kill()
        self.in_target("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE wait_event = 'PgSleep'")
        self.assertEqual(self.in_target(ROWS.format("orders")), old_rows)
        self.add_taskmanager()
        self.await_swapped()
        self.assertEqual(self.in_target(ROWS.format("_weir_old_orders")), old_rows)

    def test_a_table_that_others_may_write_is_not_rebuilt(self) -> None:
        self.start_copy("IF NOT EXISTS")
        self.sql(WIDEN_KEY)
        self.await_said("rewriting it would hold up the other tables. It needs: ALTER TABLE")
        self.assertEqual(self.in_target("SELECT to_regclass('_weir_new_orders')"), [["NULL"]])


class IntoIceberg(Migrating, PostgresCopy, unittest.TestCase):
    def version(self) -> iceberg_files.Version:
        return iceberg_files.Version(iceberg_files.newest_in(self.cluster.folder / "lake" / self.mirror / "orders") or {})

    def whole_rows(self) -> list[list[str]]:
        version = self.version()
        rows = version.select("id, price::text, epoch(\"at\")::bigint, code", version.at("whole")) if version.at("whole") else []
        return [list(map(str, row)) for row in sorted(rows)]

    def start_copy(self, more: Json | None = None) -> None:
        duck.connection()
        self.sql(ORDERS + OTHER)
        self.start()
        self.copy_all({"type": "iceberg", "catalog-type": "hadoop", "warehouse": self.cluster.folder / "lake", "sink.commit-interval": "0 s"}, more)
        self.await_status("orders", state="streaming")
        self.until(self.whole_rows, "the snapshot is tagged")

    def test_columns_are_replaced_and_the_tag_shows_either_version(self) -> None:
        self.start_copy()
        query = "SELECT id, price, extract(epoch FROM at)::bigint, code FROM orders ORDER BY id"
        before, old = self.sql(query), self.version().at("whole")
        self.sql(RETYPE)
        after = self.sql(query)

        def has_moved() -> bool:
            rows = self.whole_rows()
            self.assertIn(rows, (before, after))
            return rows == after

        self.until(has_moved, "the tag has moved on")
        metadata = self.version().metadata
        fields = next(schema["fields"] for schema in metadata["schemas"] if schema["schema-id"] == metadata["current-schema-id"])
        self.assertEqual([(field["id"], field["name"], field["type"]) for field in fields],
                         [(1, "id", "int"), (5, "price", "decimal(14, 4)"), (6, "at", "timestamptz"), (7, "code", "string")])
        self.verify()
        self.assertNotRegex(self.said(), "warning")
        assert old
        place = {"connector": "iceberg", "catalog-type": "hadoop", "warehouse": self.cluster.folder / "lake", "catalog-database": self.mirror,
                 "snapshot-id": old["snapshot-id"]}
        for declared, expected in (("INT", r"\b5\b"), ("STRING", "is int in that snapshot, and was replaced later")):
            result = self.cluster.weir("sql", "--local", "-e", kit.create_table("orders", {"code": declared}, place) + "SELECT code FROM orders")
            self.assertRegex(" ".join((result.stdout + result.stderr).split()), expected)

    def replace_code(self) -> None:
        """As another engine would, in a new version of the table's metadata."""
        folder = self.cluster.folder / "lake" / self.mirror / "orders" / "metadata"

        def has_committed() -> bool:
            number = max(int(path.name[1:].split(".")[0]) for path in folder.glob("v*.metadata.json"))
            metadata = json.loads((folder / f"v{number}.metadata.json").read_text())
            schema = {**metadata["schemas"][-1], "schema-id": 9}
            schema["fields"] = [{**field, "id": 9} if field["name"] == "code" else field for field in schema["fields"]]
            (folder / "next").write_text(json.dumps({**metadata, "schemas": [*metadata["schemas"], schema], "current-schema-id": 9, "last-column-id": 9}))
            try:
                os.link(folder / "next", folder / f"v{number + 1}.metadata.json")
            except FileExistsError:
                return False
            return True

        self.until(has_committed, "the column is replaced")
        self.sql("UPDATE orders SET code = 7 WHERE id = 1")

    def test_a_column_that_another_engine_replaces_is_filled_again(self) -> None:
        """(VERIFY-5)"""
        self.start_copy()
        self.replace_code()
        self.await_status("orders", verdict="repaired")
        rows = self.sql("SELECT id, price, extract(epoch FROM at)::bigint, code FROM orders ORDER BY id")
        self.until(lambda: self.whole_rows() == rows, "all rows have their values")

    @soak_only
    def test_without_verifications_a_replaced_column_is_warned_of(self) -> None:
        self.start_copy({"scan.verify.interval": "0 s"})
        self.replace_code()
        self.await_said('column "code" was replaced by another of that name')

    @soak_only
    def test_a_column_of_a_sort_order_is_not_replaced(self) -> None:
        self.start_copy()
        savepoint = self.stop_job().splitlines()[0]
        newest = max((self.cluster.folder / "lake" / self.mirror / "orders" / "metadata").glob("v*.metadata.json"), key=lambda path: int(path.name[1:].split(".")[0]))
        order = {"order-id": 1, "fields": [{"source-id": 2, "transform": "identity", "direction": "asc", "null-order": "nulls-first"}]}
        newest.write_text(json.dumps({**self.version().metadata, "sort-orders": [order], "default-sort-order-id": 1}))
        self.resume_job(savepoint, 2)
        self.job = f"there.{self.mirror}"  # the id changes with each release
        self.sql(RETYPE)
        self.await_said('is not copied until .*column "price": Iceberg cannot widen.*sort order uses the column')
        self.assertEqual(len(self.version().metadata["schemas"]), 1)


@soak_only
class IntoMariaDb(Migrating, MariaDb, kit.Stand, unittest.TestCase):
    @classmethod
    def make_server(cls) -> Server:
        return Server("mariadb", environment={"BINARY_LOG": "1"})

    def test_a_table_is_rebuilt_once_nothing_would_stay_with_the_old_one(self) -> None:
        name, mirror = "orders_with_a_name_that_leaves_no_room_for_a_prefix_at_all_", f"mirror{next(kit.SERIAL)}"
        self.sql(f"CREATE TABLE {name} (id int PRIMARY KEY, price decimal(10, 2), at datetime, code int); CREATE TABLE other (id int PRIMARY KEY);"
                 f"INSERT INTO {name} SELECT seq, 1.25, '2024-01-01', seq FROM seq_1_to_300")
        self.start()
        self.sql(f"CREATE USER builder IDENTIFIED BY 'builder'; GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, ALTER, INDEX, TRIGGER ON {mirror}.* TO builder;"
                 "GRANT SELECT ON weir.* TO builder")
        login = {"username": "weir", "password": "weir"}
        self.submit_copy({"type": "mysql-cdc", "hostname": "127.0.0.1", "port": self.server.port, "default-database": "weir", **login},
                         {"type": "jdbc", "base-url": self.url(), "default-database": "weir", "username": "builder", "password": "builder"}, "weir", mirror)
        self.verify()
        self.sql(f"SET sql_log_bin = 0; USE {mirror}; ALTER TABLE {name} ADD pad longblob, ADD INDEX theirs (code); UPDATE {name} SET pad = repeat('x', 1 << 20);"
                 f"ANALYZE TABLE {name}; CREATE VIEW seen AS SELECT id FROM {name}; CREATE TRIGGER own BEFORE INSERT ON {name} FOR EACH ROW SET @n = 1")
        self.sql(f"ALTER TABLE {name} MODIFY id bigint; DELETE FROM {name} WHERE id = 2; INSERT INTO {name} VALUES (5000000000, 1, NULL, 1)")
        self.await_said("Weir cannot rebuild it, since it has a trigger. It needs: ALTER TABLE")
        self.sql(f"DROP TRIGGER {mirror}.own")
        self.await_said("since this user lacks the ALTER, CREATE, DROP or INSERT privilege")
        self.sql(f"GRANT DROP ON {mirror}.* TO builder")
        self.await_said("the job does not write its column .pad")
        self.sql(f"SET sql_log_bin = 0; ALTER TABLE {mirror}.{name} DROP pad, ALGORITHM = INSTANT")
        self.until(lambda: self.sql(f"SHOW TABLES FROM {mirror} LIKE '_weir_old_orders_with%'"), "the tables are swapped")
        self.sql(f"DELETE FROM {name} WHERE id = 3")
        self.await_said("DROP TABLE .*_old_orders_with")
        self.verify()
        self.assertEqual(self.sql(ROWS.format(f"{mirror}.{name}")), self.sql(ROWS.format(name)))
        self.assertEqual(self.sql(f"SELECT max(id) FROM {mirror}.seen"), self.sql(f"SELECT max(id) FROM {name}"))
        self.assertTrue(self.sql(f"SHOW INDEX FROM {mirror}.{name} WHERE key_name = 'theirs'"))
        self.assertNotRegex(self.said(), "replaced|not copied")
