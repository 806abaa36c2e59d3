"""CREATE DATABASE AS DATABASE from a database's changes: the job follows new tables and columns.

The target is another database of the same server, so one client reads both."""

import unittest
from typing import Any

import kit
from databases import MariaDb, Postgres
from servers import soak_only


class Copying(kit.Stand):
    flags: tuple[str, ...]
    retype: str  # the statement that gives the column {0} of `items` the type {1}

    def source_catalog(self) -> str:
        raise NotImplementedError

    def in_target(self, text: str) -> Any:
        raise NotImplementedError

    def setUp(self) -> None:
        super().setUp()
        if not (self.server.folder / "flags").exists():
            self.server.environment["BINARY_LOG"] = "1"
            self.server.restart_with(*self.flags)
        self.target_name = f"mirror{next(kit.SERIAL)}"
        self.sql("DROP TABLE IF EXISTS items, notes, keyless; CREATE TABLE items (id int PRIMARY KEY, n int NOT NULL, word varchar(3));"
                 "INSERT INTO items VALUES (1, 10, 'a'), (2, 20, 'b'), (3, 30, NULL)")

    def copy(self, condition: str = "", more: str = "") -> None:
        login = ", ".join(f"'{key}' = '{value}'" for key, value in {**self.login(), "password": self.password}.items())
        self.submit(["USE CATALOG cluster;", f"CREATE CATALOG shop WITH ({self.source_catalog()}, 'hostname' = '127.0.0.1', 'port' = '{self.server.port}', {login}{more});",
                     f"CREATE CATALOG db WITH ('type' = 'jdbc', 'base-url' = '{self.url()}', 'default-database' = '{self.database}', {login});",
                     f"CREATE DATABASE {condition} db.{self.target_name} AS DATABASE shop.{self.source} INCLUDING ALL TABLES;"],
                    {"execution.checkpointing.interval": "100 ms"})
        self.job = f"db.{self.target_name}"

    def await_copy(self, table: str, columns: str = "*") -> None:
        def is_equal() -> bool:
            self.assertNotIn("FAILED", [job["state"] for job in self.cluster.get("/jobs/overview")["jobs"]], self.status())
            try:
                return bool(self.in_target(f"SELECT * FROM {table} ORDER BY 1") == self.sql(f"SELECT {columns} FROM {table} ORDER BY 1"))
            except AssertionError:  # the table has yet to be made
                return False

        self.until(is_equal, f"the target has the rows of {table}")

    def resume(self, savepoint: str, *flags: str, is_refused: bool = False) -> str:
        """Returns what the command says."""
        script = self.cluster.write("again.sql", f"""USE CATALOG cluster; SET 'execution.checkpointing.interval' = '100 ms';
            CREATE DATABASE db.{self.target_name} AS DATABASE shop.{self.source} INCLUDING ALL TABLES;""")
        result = self.cluster.weir("run", "-d", *flags, "-s", savepoint, script)
        self.assertEqual(result.returncode != 0, is_refused, result.stderr)
        return " ".join(result.stderr.split())

    def count_releases(self) -> int:
        """Those that the copy has begun by itself."""
        return int(self.cluster.jobmanager.log_path.read_text().count("copy_follows"))

    def await_warning(self, text: str) -> None:
        self.until(lambda: text in " ".join(self.status("--details").split()), f"`weir status` says: {text}")

    def test_new_tables_and_columns_are_followed_through_a_kill(self) -> None:
        taskmanager = self.start()
        self.copy()
        self.await_copy("items")
        self.sql("ALTER TABLE items ADD COLUMN price decimal(5, 2) DEFAULT 1.5; DELETE FROM items WHERE id = 2; INSERT INTO items VALUES (4, 40, 'd', 2);"
                 "CREATE TABLE notes (id varchar(5) PRIMARY KEY, note text); INSERT INTO notes VALUES ('x', 'first')")
        self.await_copy("notes")
        taskmanager.kill()
        self.sql("UPDATE notes SET id = 'y'; DELETE FROM items WHERE id = 1")
        self.add_taskmanager()
        self.await_copy("items")
        self.await_copy("notes")
        releases = self.cluster.http("GET", f"/jobs/{self.job}/releases")[1]
        self.assertIn("CREATE TEMPORARY CATALOG `shop`", releases)
        self.assertNotIn(f"'password' = '{self.password}'", releases)

    @soak_only
    def test_a_dropped_column_becomes_null_and_a_type_is_widened(self) -> None:
        self.start()
        self.sql("CREATE TABLE notes (id int PRIMARY KEY); INSERT INTO notes VALUES (1)")
        self.copy()
        self.await_copy("items")
        self.await_copy("notes")
        self.sql("ALTER TABLE items DROP COLUMN word; INSERT INTO items VALUES (4, 40); DROP TABLE notes")
        self.await_copy("items", "id, n, NULL")
        self.sql(f"{self.retype.format('n', 'bigint')}; INSERT INTO items VALUES (5, 5000000000)")
        self.await_copy("items", "id, n, NULL")
        self.sql("ALTER TABLE items ADD COLUMN word text; UPDATE items SET word = 'again' WHERE id = 1")
        self.await_copy("items")
        self.assertEqual(self.in_target("SELECT * FROM notes"), [["1"]])

    def test_a_column_that_only_the_target_has_keeps_its_values(self) -> None:
        self.start()
        self.copy()
        self.await_copy("items")
        self.in_target("ALTER TABLE items ADD COLUMN remark text; UPDATE items SET remark = 'ours'")
        self.sql("ALTER TABLE items DROP COLUMN word; UPDATE items SET n = n + 1")
        self.await_copy("items", "id, n, NULL, 'ours'")

    @soak_only
    def test_if_not_exists_keeps_no_old_rows_in_silence(self) -> None:
        self.start()
        self.copy("IF NOT EXISTS")
        self.await_copy("items")
        self.sql("CREATE TABLE notes (id int PRIMARY KEY); INSERT INTO notes VALUES (1)")
        self.await_copy("notes")
        self.sql("DROP TABLE notes")
        self.until(lambda: self.count_releases() == 2 and "notes" not in self.status(), "the copy forgets the table")
        self.sql("CREATE TABLE notes (id int PRIMARY KEY); INSERT INTO notes VALUES (2)")  # (COPY-5)
        self.await_warning("the table `notes` is not copied until you drop or rename it in the target")
        again = self.cluster.weir("run", "-d", self.cluster.write("again.sql", f"""USE CATALOG cluster; SET 'pipeline.name' = 'again';
            SET 'execution.checkpointing.interval' = '1 s';
            CREATE DATABASE IF NOT EXISTS db.{self.target_name} AS DATABASE shop.{self.source} INCLUDING TABLE 'notes';"""))
        self.assertEqual(again.returncode, 0, again.stderr)
        self.assertIn("keeps the rows that the source lacks", " ".join(again.stderr.split()))

    @soak_only
    def test_what_cannot_be_followed_is_said_aloud(self) -> None:
        self.start()
        self.copy()
        self.await_copy("items")
        self.sql("CREATE TABLE keyless (id int NOT NULL); INSERT INTO keyless VALUES (1); INSERT INTO items VALUES (4, 40, 'd')")
        self.await_warning("the table `keyless` is not copied: it has no primary key")
        self.sql("ALTER TABLE items ADD COLUMN more int DEFAULT 7")
        self.await_copy("items")
        self.sql("ALTER TABLE keyless ADD PRIMARY KEY (id)")
        self.await_copy("keyless")
        for number, change in enumerate(("ALTER TABLE items DROP COLUMN n, ADD COLUMN n date", self.retype.format("id", "varchar(5)"))):  # (COPY-6)
            self.sql(f"{change}; DELETE FROM items WHERE id = '{number + 1}'; INSERT INTO keyless VALUES ({number + 2})")
            self.await_warning("the table `items` is not copied until you alter, drop or rename it in the target")
            self.await_copy("keyless")
            self.in_target("DROP TABLE items")
            self.await_copy("items")

    @soak_only
    def test_a_narrower_type_and_a_restored_dump_need_nobody(self) -> None:
        self.start()
        self.copy()
        self.await_copy("items")
        self.sql(f"{self.retype.format('n', 'smallint')}; ALTER TABLE items ADD COLUMN more int DEFAULT 7")  # (COPY-8)
        self.await_copy("items")
        self.sql("DROP TABLE items; CREATE TABLE notes (id int PRIMARY KEY); INSERT INTO notes VALUES (1)")  # (COPY-7)
        self.await_copy("notes")
        self.sql("CREATE TABLE items (id int PRIMARY KEY, n int, word text, more int); INSERT INTO items VALUES (2, 21, 'b', 7), (5, 50, 'e', 7)")
        self.await_copy("items")

    @soak_only
    def test_migrations_in_a_row_overtake_the_releases(self) -> None:
        self.start()
        self.sql("ALTER TABLE items ADD COLUMN c0 int DEFAULT 0")
        self.copy()
        self.await_copy("items")
        for number in range(1, 5):
            self.sql(f"ALTER TABLE items ADD COLUMN c{number} int DEFAULT {number}, DROP COLUMN c{number - 1}")
            self.until(lambda number=number: self.count_releases() >= number, "a release begins")
        self.sql("ALTER TABLE items DROP COLUMN c4; DELETE FROM items WHERE id = 2")
        self.await_copy("items", "id, n, word, NULL, NULL, NULL, NULL, NULL")

    @soak_only
    def test_a_start_from_a_savepoint_loads_new_columns_and_refills_a_lost_table(self) -> None:
        self.start()
        self.sql("CREATE TABLE notes (id int PRIMARY KEY); INSERT INTO notes VALUES (1)")
        self.copy()
        self.await_copy("items")
        self.await_copy("notes")
        savepoint = self.cluster.weir("stop", self.job).stdout.strip().splitlines()[0]
        self.sql("ALTER TABLE items ADD COLUMN more int DEFAULT 7")
        self.in_target("DROP TABLE notes")
        self.assertRegex(self.resume(savepoint, is_refused=True), "the table `notes` no longer exists.*--allow-non-restored-state")
        self.assertNotIn("may not end up", self.resume(savepoint, "-n"))
        self.await_copy("items")
        self.await_copy("notes")
        self.cluster.weir("cancel", self.job)
        for flags in ([], ["-n"]):
            self.assertIn("an earlier start from this savepoint has created the table `notes`", self.resume(savepoint, *flags, is_refused=True))

    @soak_only
    def test_a_refilled_table_gets_none_of_the_rows_that_the_saved_job_owed_it(self) -> None:
        self.start()
        self.copy()
        self.await_copy("items")
        self.await_checkpoint()
        self.in_target("DROP TABLE items")
        self.sql("UPDATE items SET n = n + 1; INSERT INTO items VALUES (4, 40, 'd')")
        self.until(lambda: "exist" in self.status() or "has no table" in self.status(), "the sink misses its table")
        savepoint = self.cluster.weir("savepoint", "--from", self.job).stdout.strip()
        self.cluster.weir("cancel", "--now", self.job)
        self.sql("DELETE FROM items WHERE id IN (1, 4)")
        self.assertNotIn("may not end up", self.resume(savepoint, "-n"))
        self.await_copy("items")
        self.assertEqual(self.cluster.weir("stop", self.job).returncode, 0)  # REPAIR-4
        self.await_copy("items")

    @soak_only
    def test_a_target_that_is_made_anew_by_hand_is_warned_of_until_it_is_copied_anew(self) -> None:
        self.start()
        self.copy(more=", 'scan.verify.interval' = '0 s'")  # a repair would write to the table while it is dropped
        self.await_copy("items")
        for _ in range(2):  # MySQL knows a table by the second of its creation, and a file's time may lag behind the clock
            second = self.sql("SELECT CURRENT_TIMESTAMP(0)")
            self.until(lambda second=second: self.sql("SELECT CURRENT_TIMESTAMP(0)") != second, "the server's clock has moved")
        self.in_target("DROP TABLE items")
        self.sql("UPDATE items SET n = 11 WHERE id = 1")
        self.await_warning("has no table items")
        self.in_target("CREATE TABLE items (id int PRIMARY KEY, n int, word text)")
        self.await_warning("seems to have been replaced")
        self.sql("CREATE TABLE notes (id int PRIMARY KEY); INSERT INTO notes VALUES (1)")
        self.await_copy("notes")
        self.await_warning("seems to have been replaced")
        self.in_target("DROP TABLE items")
        self.sql("ALTER TABLE notes ADD COLUMN more int")
        self.await_copy("items")
        self.assertNotIn("seems to have been replaced", " ".join(self.status().split()))

    @soak_only
    def test_a_column_that_the_target_has_lost_is_not_added_again_in_silence(self) -> None:
        self.start()
        self.copy(more=", 'scan.verify.interval' = '0 s'")  # a repair would write to the table while it lacks a column
        self.await_copy("items")
        savepoint = self.cluster.weir("stop", self.job).stdout.strip().splitlines()[0]
        self.in_target("ALTER TABLE items DROP COLUMN word")
        self.assertIn("it has lost the column `word`", self.resume(savepoint))
        self.await_warning("it has lost the column `word`")
        self.in_target("ALTER TABLE items DROP COLUMN n")
        self.sql("CREATE TABLE notes (id int PRIMARY KEY); INSERT INTO notes VALUES (1)")
        self.await_copy("notes")
        self.await_warning("the table `items` is not copied until you drop")
        self.in_target("DROP TABLE items")
        self.await_copy("items")

    @soak_only
    def test_a_rollback_of_a_copy_looks_for_lost_columns_and_tables(self) -> None:
        self.start()
        self.copy()
        self.await_copy("items")
        self.assertEqual(self.cluster.weir("rescale", self.job, "-p", "2", timeout_s=kit.PATIENCE_S).returncode, 0)
        self.cluster.weir("stop", self.job)
        back = ("release", self.job, "--back", "1")
        intact = self.cluster.weir(*back, "--dry-run")
        self.assertEqual(intact.returncode, 0, intact.stderr)
        self.assertNotRegex(intact.stdout + intact.stderr, "has lost|not checked")
        self.in_target("ALTER TABLE items DROP COLUMN word")
        narrowed = self.cluster.weir(*back, "--dry-run")
        self.assertIn("it has lost the column `word`", narrowed.stdout + narrowed.stderr)
        self.in_target("DROP TABLE items")
        self.assertNotEqual(self.cluster.weir(*back).returncode, 0)
        refilled = self.cluster.weir(*back, "-n", timeout_s=kit.PATIENCE_S)
        self.assertEqual(refilled.returncode, 0, refilled.stderr)
        self.await_copy("items")

    @soak_only
    def test_a_rescaling_keeps_wider_types_and_takes_up_no_table_that_was_left_out(self) -> None:
        self.start()
        self.copy()
        self.await_copy("items")
        self.in_target("CREATE TABLE notes (id int PRIMARY KEY); INSERT INTO notes VALUES (9)")
        self.sql(f"{self.retype.format('n', 'smallint')}; CREATE TABLE notes (id int PRIMARY KEY); INSERT INTO notes VALUES (1)")
        self.await_warning("the table `notes` is not copied")
        result = self.cluster.weir("rescale", self.job, "-p", "2", timeout_s=kit.PATIENCE_S)
        self.assertEqual(result.returncode, 0, result.stderr)
        self.sql("UPDATE items SET n = n + 1")
        self.await_copy("items")
        self.await_warning("the table `notes` is not copied")
        self.assertEqual(self.in_target("SELECT * FROM notes"), [["9"]])

    @soak_only
    def test_each_table_that_is_left_out_is_named(self) -> None:
        self.start()
        self.copy()
        self.await_copy("items")
        self.addCleanup(self.sql, "".join(f"DROP TABLE keyless{number};" for number in range(10)))
        self.sql("".join(f"CREATE TABLE keyless{number} (id int);" for number in range(10)))
        for number in range(10):
            self.await_warning(f"`keyless{number}`")


class FromPostgres(Postgres, Copying, unittest.TestCase):
    flags, source, password = ("-c", "wal_level=logical", "-c", "max_replication_slots=30"), "public", kit.PASSWORD
    retype = "ALTER TABLE items ALTER COLUMN {0} TYPE {1}"

    def source_catalog(self) -> str:
        return "'type' = 'postgres-cdc', 'database-name' = 'postgres'"

    def in_target(self, text: str) -> Any:
        return self.sql(f"\\connect {self.target_name}\n{text}")

    def test_a_retyped_table_is_left_out_alike_by_a_round_a_release_and_a_start(self) -> None:
        """(COPY-4, COPY-6, COPY-8)"""
        def left_out(table: str) -> str:
            return f"the table `{table}` is not copied until you alter, drop or rename it in the target"

        ways = ("by_round", "by_release", "by_start")
        self.addCleanup(self.sql, f"DROP TABLE {', '.join(ways)}")
        self.sql("".join(f"CREATE TABLE {table} (id int PRIMARY KEY); INSERT INTO {table} VALUES (1);" for table in ways))
        self.start()
        self.copy()
        for table in ways:
            self.await_copy(table)
        text = f"""USE CATALOG cluster; SET 'execution.checkpointing.interval' = '100 ms';
            CREATE DATABASE db.{self.target_name} AS DATABASE shop.public INCLUDING ALL TABLES"""
        script = self.cluster.write("copy.sql", text)
        for table in ways:
            savepoint = "" if table == "by_round" else self.cluster.weir("stop", self.job).stdout.splitlines()[0]
            self.sql(f"ALTER TABLE {table} ALTER id TYPE varchar(5); {self.retype.format('n', 'smallint')}")
            if table == "by_round":
                self.until(self.count_releases, "the copy follows")
            else:
                start = ["release", self.job] if table == "by_release" else ["run", "-d", "-s", savepoint]
                excluding = self.cluster.write("less.sql", f"{text} EXCLUDING TABLE '{table}'")
                self.assertNotEqual(self.cluster.weir(*start, excluding).returncode, 0, "no rule leaves the table out, so its loss needs -n")
                for words in (["plan", "--against", savepoint], start):
                    result = self.cluster.weir(*words, script, timeout_s=kit.PATIENCE_S)
                    self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
                    self.assertIn(left_out(table), " ".join((result.stdout + result.stderr).split()))
            self.await_warning(left_out(table))
            self.sql(f"UPDATE items SET n = n + 1; INSERT INTO {table} VALUES ('x')")
            self.await_copy("items")
            self.assertEqual(self.in_target(f"SELECT * FROM {table}"), [["1"]])

    def test_a_start_that_would_leave_out_every_table_is_compared_like_any_job(self) -> None:
        """(COPY-9)"""
        self.start()
        self.copy()
        self.await_copy("items")
        savepoint = self.cluster.weir("stop", self.job).stdout.splitlines()[0]
        self.sql("ALTER TABLE items ALTER id TYPE varchar(5)")
        self.assertIn("is integer, which cannot be widened", self.resume(savepoint, is_refused=True))
        self.in_target("DROP TABLE items")
        self.resume(savepoint, "-n")
        self.await_copy("items")

    @soak_only
    def test_a_target_that_was_replaced_is_warned_of_though_it_is_widened(self) -> None:
        self.start()
        self.copy(more=", 'scan.verify.interval' = '0 s'")
        self.await_copy("items")
        savepoint = self.cluster.weir("stop", self.job).stdout.strip().splitlines()[0]
        self.sql("ALTER TABLE items ADD COLUMN more int")
        self.in_target("DROP TABLE items; CREATE TABLE items (id int PRIMARY KEY, n int, word text); INSERT INTO items VALUES (77)")
        self.resume(savepoint)
        self.await_warning("seems to have been replaced")

    @soak_only
    def test_a_release_keeps_only_the_warnings_that_still_hold(self) -> None:
        self.start()
        self.sql("ALTER TABLE items ADD COLUMN x real; CREATE TABLE notes (id int PRIMARY KEY, day date); INSERT INTO notes VALUES (1, 'infinity')")
        self.copy()
        self.await_copy("notes", "id, NULL")
        self.sql("ALTER TABLE items ALTER x TYPE float8; UPDATE items SET x = 1.123456789012")
        self.await_copy("items")
        self.await_warning('table notes: column "day"')
        self.assertNotIn("rounds", self.status())

    @soak_only
    def test_what_the_log_lacks_is_left_out(self) -> None:
        self.start()
        self.sql("ALTER TABLE items ADD COLUMN twice int GENERATED ALWAYS AS (n * 2) STORED")
        self.copy()
        self.sql("UPDATE items SET n = n + 1; CREATE UNLOGGED TABLE notes (id int PRIMARY KEY)")
        self.await_copy("items", "id, n, word")
        self.await_warning("the table `notes` is not copied: it is UNLOGGED")
        self.await_warning("the copy leaves out generated columns")


@soak_only
class FromMariaDb(MariaDb, Copying, unittest.TestCase):
    flags, source, password = (), "weir", "weir"
    retype = "ALTER TABLE items MODIFY {0} {1}"

    def source_catalog(self) -> str:
        return "'type' = 'mysql-cdc', 'default-database' = 'weir'"

    def in_target(self, text: str) -> Any:
        return self.sql(f"USE {self.target_name}; {text}")

    def test_a_key_that_is_too_long_for_the_target_stops_no_other_table(self) -> None:
        self.start()
        self.copy()
        self.await_copy("items")
        self.sql("CREATE TABLE notes (a char(200), b char(200), c char(200), d char(200), PRIMARY KEY (a, b, c, d)) CHARACTER SET latin1;"
                 "ALTER TABLE items ADD COLUMN more int DEFAULT 7")
        self.await_copy("items")
        self.await_warning("bytes that InnoDB allows")

    def test_a_table_that_gets_a_cascade_stands_still_aloud(self) -> None:
        self.sql("CREATE TABLE notes (id int PRIMARY KEY, item int); INSERT INTO notes VALUES (1, 1)")
        self.addCleanup(self.sql, "DROP TABLE notes")
        self.start()
        self.copy()
        self.await_copy("notes")
        self.sql("ALTER TABLE notes ADD FOREIGN KEY (item) REFERENCES items (id) ON DELETE CASCADE; INSERT INTO items VALUES (4, 40, 'd')")
        self.await_warning("1 table is paused")
        self.await_copy("items")
        self.await_warning("'scan.on-cascade' = 'ignore'")
