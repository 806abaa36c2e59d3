"""The connector mysql-cdc against MariaDB and MySQL."""

import json
import shutil
import subprocess
import unittest
from collections.abc import Callable
from typing import Any

import kit
import mysql_values
from my_changes import BANK, Changes
from servers import Server, output_of, soak_only

PAIR = {"id": "INT", "v": "INT"}
WATCHFUL = {"scan.catalog.check-interval": "100 ms"}


class Story(Changes):
    def test_a_table_is_copied_through_a_kill_a_truncate_and_a_purged_log(self) -> None:
        self.open_bank()
        taskmanager = self.start(kit.ADAPTIVE, slots=2)
        self.copy({"scan.on-gap": "reload"}, {"parallelism.default": 3})
        self.work()
        self.await_checkpoint()
        self.work()
        taskmanager.kill()
        taskmanager = self.add_taskmanager(slots=3)
        self.work()
        self.await_equal()
        self.sql("TRUNCATE accounts")
        self.work()
        self.await_equal()
        self.await_committed()
        taskmanager.kill()
        self.work()
        self.purge()
        self.add_taskmanager(slots=2)
        self.work()
        self.await_equal()
        self.assertGreater(self.logged("event=log_gap"), 0)


class Values(Changes):
    def read_twice(self, columns: list[tuple[str, str]], rows: list[list[str]]) -> None:
        """Reads the same rows by chunk and by log, each value as its declared type and as text. The server then compares the texts."""
        names = [f"c{i}" for i in range(len(columns))]
        read = [name for name, (_, declared) in zip(names, columns, strict=True) if declared]
        table = f"values_{next(kit.SERIAL)}"
        self.sql(f"CREATE TABLE {table} (id INT PRIMARY KEY, {', '.join(f'{name} {own}' for name, (own, _) in zip(names, columns, strict=True))});"
                 f"CREATE TABLE {table}_copy (id INT, form VARCHAR(9), {', '.join(f'{name} LONGTEXT' for name in read)}, PRIMARY KEY (id, form));"
                 f"INSERT INTO {table} VALUES " + ", ".join(f"({i}, {', '.join(row)})" for i, row in enumerate(rows)))
        statements, loads = [], self.logged("event=table_loaded")
        for form in ("typed", "text"):
            kinds = {name: declared if form == "typed" or declared == "BYTES" else "STRING" for name, (_, declared) in zip(names, columns, strict=True)
                     if declared}
            texts = ", ".join(f"TO_BASE64({name})" if kind == "BYTES" else f"TO_BASE64(CAST({name} AS STRING))" for name, kind in kinds.items())
            statements += [kit.create_table(form, {"id": "INT", **kinds}, self.reading_options(table), "id"),
                           f"CREATE VIEW of_{form} AS SELECT id, '{form}' AS form, {texts} FROM {form};"]
        self.submit([*statements, self.sink(f"{table}_copy", {"id": "INT", "form": "STRING", **dict.fromkeys(read, "STRING")}, "id, form"),
                     f"BEGIN STATEMENT SET; INSERT INTO {table}_copy SELECT * FROM of_typed; INSERT INTO {table}_copy SELECT * FROM of_text; END;"],
                    {"record.bytes.max": "8 mb"})
        self.await_loads(loads + 2)
        self.await_that(lambda: self.value(f"SELECT COUNT(*) FROM {table}_copy") == str(2 * len(rows)))
        by_chunk = self.sql(f"SELECT * FROM {table}_copy ORDER BY id, form")
        self.sql(f"UPDATE {table} SET id = id + 1000000")
        self.await_that(lambda: self.sql(f"SELECT COUNT(*), MIN(id) FROM {table}_copy") == [[str(2 * len(rows)), "1000000"]])
        by_log = self.sql(f"SELECT * FROM {table}_copy ORDER BY id, form")
        own = [column for column in columns if column[1]]
        self.assertEqual([(column[0][:40], chunk[:2], a[:200], b[:200]) for chunk, log in zip(by_chunk, by_log, strict=True)
                          for column, a, b in zip(own, chunk[2:], log[2:], strict=True) if a != b][:8], [])
        self.assertEqual(self.logged("event=table_reload"), 0)
        self.cancel()

    def test_every_type_is_equal_by_chunk_and_by_log(self) -> None:
        self.start(slots=4)
        columns = mysql_values.columns_of(self.is_mariadb, seed=1, count=150)
        count = max(len(column.values) for column in columns) + 1
        for part in (columns[0::2], columns[1::2]):
            self.read_twice([(column.own, column.declared) for column in part],
                            [[column.values[i] if i < len(column.values) else "NULL" for column in part] for i in range(count)])

    def test_every_character_of_every_character_set_is_equal_by_chunk_and_by_log(self) -> None:
        self.start(slots=4)
        names = [name for name, in self.sql("SELECT character_set_name FROM information_schema.character_sets WHERE character_set_name <> 'binary'")]
        codes = [code for code in [*range(0x10000), 0x10000, 0x1f697, 0x20087, 0x10ffff] if not 0xd800 <= code < 0xe000]
        texts = [mysql_values.quoted("".join(map(chr, codes[at:at + 16000]))) for at in range(0, len(codes), 16000)]
        self.sql("CREATE TABLE alphabet (n INT, text MEDIUMTEXT); INSERT INTO alphabet VALUES " + ", ".join(f"({n}, {text})" for n, text in enumerate(texts)))
        self.read_twice([(f"MEDIUMTEXT CHARACTER SET {name}", "STRING") for name in names],
                        [[f"(SELECT CONVERT(text USING {name}) FROM alphabet WHERE n = {n})" for name in names] for n in range(len(texts))])

    def test_times_follow_the_zone_and_odd_dates_are_null_or_bad(self) -> None:
        self.sql("CREATE TABLE times (id INT PRIMARY KEY, s TIMESTAMP NULL, d DATE); CREATE TABLE copied (id INT PRIMARY KEY, s TEXT, d TEXT);"
                 "INSERT INTO times VALUES (1, '2026-07-01 00:00:00', '0000-00-00'), (2, NULL, '2020-00-15')")
        self.start()
        query = [self.sink(columns={"id": "INT", "s": "STRING", "d": "STRING"}), "INSERT INTO copied SELECT id, CAST(s AS STRING), CAST(d AS STRING) FROM times;"]
        columns = {"id": "INT", "s": "TIMESTAMP(0)", "d": "DATE"}
        self.fails([self.source("times", columns), *query], 'bad record: column "d" is DATE.*2020-00-15')
        self.submit([self.source("times", columns, more={"on-error": "skip"}), *query])
        self.await_that(lambda: 'is read in UTC, but the server\'s time zone is +09:00; set the option "server-time-zone"' in self.status("--details"))
        self.cancel()
        loads = self.logged("event=table_loaded")
        self.submit([self.source("times", columns, more={"on-error": "skip", "server-time-zone": "Europe/Berlin"}), *query])
        self.await_loads(loads + 1)
        self.sql("INSERT INTO times SELECT id + 2, s, d FROM times")
        self.await_equal("SELECT 1, '2026-07-01 02:00:00', NULL UNION SELECT 3, '2026-07-01 02:00:00', NULL")

    def test_keys_that_only_the_server_can_order(self) -> None:
        rows = ", ".join(f"({i % 2}, {mysql_values.quoted('aBéZ'[i % 4] + chr(39) + chr(92) + str(i))}, {i})" for i in range(300))
        self.sql("CREATE TABLE words (n BIGINT UNSIGNED NOT NULL, word VARCHAR(20) CHARACTER SET latin1 NOT NULL, v INT, UNIQUE (word, n));"
                 f"INSERT INTO words VALUES {rows}; UPDATE words SET n = n + 18446744073709551614;"
                 "CREATE TABLE copied (n DECIMAL(20), word VARBINARY(40), v INT, PRIMARY KEY (n, word))")
        columns = {"n": "DECIMAL(20, 0)", "word": "STRING", "v": "INT"}
        self.start()
        self.submit([self.source("words", columns, "n, word"), self.sink(columns=columns, key="n, word"), "INSERT INTO copied SELECT * FROM words;"],
                    {"parallelism.default": 2})
        self.await_equal("SELECT * FROM words")
        self.sql("UPDATE words SET word = CONCAT(UPPER(word), ' ')")
        self.await_equal("SELECT * FROM words")

    def test_an_enum_or_a_set_in_a_key_is_loaded_in_the_order_of_its_numbers(self) -> None:
        many = ", ".join(f"'m{number}'" for number in range(52, 0, -1))
        self.start()
        for number, (kind, values) in enumerate(((r"ENUM('z', '2', 'it''s', 'a\\b', 'é,\n', '1') CHARACTER SET latin1", range(7)),
                                                 ("ENUM('b', 'a', '東') CHARACTER SET utf16", range(1, 4)), ("SET('z', '1', 'a')", range(8)),
                                                 (f"SET({many})", (0, 1, 2, 2**51, 2**52 - 2, 2**52 - 1)))):
            for key in ("e, id", "id, e"):
                table, loads = f"members_{number}_{key[0]}", self.logged("event=table_loaded")
                self.sql(f"CREATE TABLE {table} (e {kind}, id INT, PRIMARY KEY ({key})); DROP TABLE IF EXISTS copied;"
                         "CREATE TABLE copied (e VARBINARY(900), id INT, PRIMARY KEY (e, id));"
                         f"INSERT INTO {table} VALUES " + ", ".join(f"({value}, {i})" for value in values for i in range(3)))
                columns, query = {"e": "STRING", "id": "INT"}, f"SELECT HEX(CONVERT(e USING utf8mb4)), id FROM {table}"
                self.submit([self.source(table, columns, key, {"scan.incremental.snapshot.chunk.size": 2}), self.sink(columns=columns, key=key),
                             f"INSERT INTO copied SELECT * FROM {table};"])
                self.await_loads(loads + 1)
                self.await_equal(query, "SELECT HEX(e), id FROM copied")
                self.sql(f"UPDATE {table} SET id = id + 3")
                self.await_equal(query, "SELECT HEX(e), id FROM copied")
                self.cancel()

    def test_generated_invisible_and_hidden_columns_and_triggers(self) -> None:
        hidden = "UNIQUE (t)" if self.is_mariadb else "INDEX ((id + 1)), INDEX ((CAST(j->'$[*]' AS UNSIGNED ARRAY)))"
        self.sql(f"""CREATE TABLE made (id INT PRIMARY KEY, v VARCHAR(30) AS (CONCAT('v', a)) VIRTUAL, a INT, b INT UNSIGNED INVISIBLE DEFAULT 4000000000,
                                        t TEXT, j JSON, s INT AS (a * 2) STORED, w INT AS (id + 1) VIRTUAL, c INT, {hidden});
                     CREATE TABLE copied (id INT PRIMARY KEY, v TEXT, b BIGINT, s INT, w INT, c INT); CREATE TABLE other (id INT);
                     CREATE TRIGGER fills BEFORE UPDATE ON made FOR EACH ROW SET NEW.c = OLD.a;
                     CREATE TRIGGER adds AFTER INSERT ON other FOR EACH ROW INSERT INTO made (id, a, j) VALUES (NEW.id, 7, '[1]');
                     INSERT INTO other VALUES (1), (2)""")
        columns = {"id": "INT", "v": "STRING", "b": "BIGINT", "s": "INT", "w": "INT", "c": "INT"}
        self.start()
        self.submit([self.source("made", columns), self.sink(columns=columns), "INSERT INTO copied SELECT * FROM made;"])
        self.await_loads()
        for change in ("INSERT INTO other VALUES (3), (4)", "UPDATE made SET t = id", "UPDATE made SET a = id WHERE id > 1", "UPDATE made SET id = id + 9",
                       "REPLACE INTO made (id, a) VALUES (10, 5)", "INSERT INTO made (id) VALUES (11) ON DUPLICATE KEY UPDATE b = 1",
                       "UPDATE made, other SET made.t = NULL, made.b = 2 WHERE made.id = other.id + 9", "DELETE FROM made WHERE id = 12"):
            self.sql(change)
            self.await_equal("SELECT id, v, b, s, w, c FROM made")
        self.assertEqual(self.logged("event=table_reload"), 0)
        self.assertNotIn("virtual column", self.status())


class Traps(Changes):
    def follow(self, more: dict[str, Any] | None = None, switch: str | None = None) -> Any:
        self.open_bank()
        taskmanager = self.start(switch=switch)
        self.copy(more)
        self.await_loads()
        return taskmanager

    def test_what_changes_a_table_without_its_rows_starts_a_reload(self) -> None:
        self.follow()
        self.sql("CREATE TABLE plain (n INT) ENGINE = MyISAM")
        lasting = "INSERT INTO plain VALUES (1);" if self.is_mariadb or self.flags else ""  # MySQL forbids it with GTIDs
        for change in ("ALTER TABLE accounts DROP doc, ADD doc VARCHAR(999) DEFAULT 'new' FIRST",
                       "CREATE TABLE _new LIKE accounts; INSERT INTO _new SELECT * FROM accounts WHERE id % 3 > 0; RENAME TABLE accounts TO _old, _new TO accounts",
                       "ALTER TABLE accounts PARTITION BY HASH (id) PARTITIONS 2; ALTER TABLE accounts TRUNCATE PARTITION p0",
                       "SET binlog_row_image = MINIMAL; UPDATE accounts SET balance = 5 WHERE id < 99",
                       "SET binlog_format = STATEMENT; UPDATE accounts SET balance = id",
                       "/*!40000 ALTER TABLE accounts TRUNCATE PARTITION p1 */",
                       'ALTER TABLE accounts ADD INDEX (balance) COMMENT "\\"", DROP doc, ADD doc VARCHAR(999) DEFAULT 7',
                       "XA START 'a'; DELETE FROM accounts WHERE id < 200; XA END 'a'; XA PREPARE 'a'; XA ROLLBACK 'a'",
                       f"BEGIN; DELETE FROM accounts WHERE id < 9; SAVEPOINT s; DELETE FROM accounts; {lasting} ROLLBACK TO s; COMMIT",
                       "SET GLOBAL binlog_row_metadata = MINIMAL; UPDATE accounts SET balance = 6; SET GLOBAL binlog_row_metadata = FULL",
                       "DROP TABLE accounts; CREATE TABLE accounts (PRIMARY KEY (id)) AS SELECT * FROM _old"):
            with self.subTest(change=change):
                self.sql(f"{change}; INSERT INTO accounts (id, balance) SELECT MAX(id) + 1000, 0 FROM accounts")
                self.await_equal("SELECT id, balance, doc FROM accounts")
        self.assertIn("a session logs statements instead of rows", self.status())

    def test_without_the_reload_rows_are_wrong(self) -> None:
        self.follow(switch="binlog.no_reload")
        self.sql("TRUNCATE accounts; INSERT INTO accounts VALUES (1000, 1, '')")
        self.await_equal(copy="SELECT * FROM copied WHERE id = 1000")
        self.assertNotEqual(self.differences(), [])

    def test_other_forms_of_the_log_need_no_reload(self) -> None:
        taskmanager = self.follow(WATCHFUL)
        self.sql(f"CREATE TABLE IF NOT EXISTS accounts {BANK}; OPTIMIZE TABLE accounts")
        self.sql(f"CREATE TABLE other LIKE accounts; TRUNCATE other; ALTER TABLE accounts ADD INDEX (balance); CREATE DATABASE {self.database}_2;"
                 f"CREATE TABLE {self.database}_2.accounts AS SELECT * FROM accounts; DROP DATABASE {self.database}_2; FLUSH BINARY LOGS;"
                 "CREATE TABLE ACCOUNTS_2 (g GEOMETRY); INSERT INTO ACCOUNTS_2 VALUES (POINT(1, 2));"
                 "XA START 'a', 'b', 7; DELETE FROM accounts WHERE id < 9; XA END 'a', 'b', 7; XA COMMIT 'a', 'b', 7 ONE PHASE")
        self.change_setting("binlog_checksum", "NONE")
        self.work()
        if self.is_mariadb:
            self.change_setting("log_bin_compress", "1")
        for settings in ["SET gtid_domain_id = 7;"] if self.is_mariadb else ["SET binlog_transaction_compression = 1;"]:
            self.work(settings=settings)
        if not self.is_mariadb and not self.flags:
            self.work(settings="SET gtid_next = 'AUTOMATIC:a_1';")
        self.await_equal()
        self.await_committed()
        taskmanager.kill()
        self.work()
        self.add_taskmanager()
        self.await_equal()
        self.assertEqual((self.logged("event=table_reload"), self.logged("event=log_gap")), (0, 0))

    def test_a_prepared_transaction_is_remembered_across_a_restart(self) -> None:
        taskmanager = self.follow()
        self.sql("XA START 'a'; DELETE FROM accounts WHERE id < 99; XA END 'a'; XA PREPARE 'a'")
        self.await_equal("SELECT * FROM accounts WHERE id >= 99")
        self.await_committed()
        taskmanager.kill()
        self.add_taskmanager()
        self.sql("XA ROLLBACK 'a'")
        self.await_equal()

    def load_beside_a_prepared_transaction(self, switch: str | None = None) -> None:
        self.open_bank()
        self.sql("XA START 'a'; DELETE FROM accounts WHERE id < 99; XA END 'a'; XA PREPARE 'a'")
        self.start(switch=switch)
        self.copy()
        self.await_that(lambda: self.logged("event=table_loaded") or "once older transactions end" in self.status())
        self.sql("XA COMMIT 'a'; INSERT INTO accounts VALUES (1000, 1, '')")
        self.await_loads()
        self.await_equal("SELECT * FROM accounts WHERE id >= 99", "SELECT * FROM copied WHERE id >= 99")

    def test_a_load_waits_for_a_prepared_transaction(self) -> None:
        self.load_beside_a_prepared_transaction()
        self.assertEqual(self.differences(), [])

    def test_without_that_wait_rows_are_wrong(self) -> None:
        self.load_beside_a_prepared_transaction("cdc.no_wait")
        self.assertNotEqual(self.differences(), [])

    def load_beside_a_commit_that_is_not_visible(self, switch: str | None = None) -> None:
        """The commit waits for a replica that does not exist."""
        self.open_bank()
        prefix = "rpl_semi_sync_master" if self.is_mariadb else "rpl_semi_sync_source"
        if not self.is_mariadb:
            self.sql(f"INSTALL PLUGIN {prefix} SONAME 'semisync_source.so'")
            self.addCleanup(self.sql, f"UNINSTALL PLUGIN {prefix}")
        self.addCleanup(self.sql, f"SET GLOBAL {prefix}_enabled = 0")
        self.sql(f"SET GLOBAL {prefix}_wait_point = AFTER_SYNC, GLOBAL {prefix}_timeout = 3600000; SET GLOBAL {prefix}_enabled = 1")
        self.session("DELETE FROM accounts WHERE id < 99;")
        self.until(lambda: self.sql("SELECT 1 FROM information_schema.processlist WHERE state LIKE '%semi-sync ACK%'"), "the commit waits")
        self.start(switch=switch)
        self.copy()
        self.await_that(lambda: self.logged("event=table_loaded") or "once older transactions end" in self.status())
        self.sql(f"SET GLOBAL {prefix}_enabled = 0; INSERT INTO accounts VALUES (1000, 1, '')")
        self.await_loads()
        self.await_equal("SELECT * FROM accounts WHERE id >= 99", "SELECT * FROM copied WHERE id >= 99")

    def test_a_load_waits_for_a_commit_that_is_logged_but_not_visible(self) -> None:
        self.load_beside_a_commit_that_is_not_visible()
        self.assertEqual(self.differences(), [])

    def test_without_the_wait_that_commit_is_lost(self) -> None:
        self.copies = self.add_server("mariadb")  # the source's own commits wait
        output_of(*self.client_command(self.copies)[:-1], stdin=f"CREATE DATABASE {self.database} CHARACTER SET utf8mb4")
        self.load_beside_a_commit_that_is_not_visible("cdc.no_wait")
        self.assertNotEqual(self.differences(), [])

    def load_beside_an_open_transaction(self, switch: str | None = None) -> None:
        self.open_bank()
        self.sql("SET GLOBAL TRANSACTION ISOLATION LEVEL READ UNCOMMITTED")
        self.addCleanup(self.sql, "SET GLOBAL TRANSACTION ISOLATION LEVEL REPEATABLE READ")
        writer = self.session("BEGIN; INSERT INTO accounts VALUES (1000, 1, '');")
        self.until(lambda: self.sql("SELECT 1 FROM accounts WHERE id = 1000"), "the row is written")
        self.start(switch=switch)
        self.copy()
        self.await_loads()
        self.await_committed()
        self.end_session(writer)
        self.until(lambda: not self.sql("SELECT 1 FROM accounts WHERE id = 1000"), "the row is rolled back")

    def test_a_load_reads_only_what_is_committed(self) -> None:
        self.load_beside_an_open_transaction()
        self.await_equal()

    def test_without_its_own_isolation_it_does_not(self) -> None:
        self.load_beside_an_open_transaction("binlog.no_isolation")
        self.await_equal("SELECT 1000", "SELECT MAX(id) FROM copied")

    def test_a_large_transaction_is_read_once_through_a_kill(self) -> None:
        self.open_bank()
        self.sql("CREATE TABLE big (id INT PRIMARY KEY, v INT); CREATE TABLE sums (id INT PRIMARY KEY, v BIGINT)")
        taskmanager = self.start()
        self.submit([self.source("big", PAIR, more={"scan.transaction.max-wait": "0 s"}), self.sink("sums", {"id": "INT", "v": "BIGINT"}),
                     "INSERT INTO sums SELECT id % 10, SUM(CAST(v AS BIGINT)) FROM big GROUP BY id % 10;"], {"execution.checkpointing.interval": "20 ms"})
        self.await_loads()
        self.sql(("" if self.is_mariadb else "SET binlog_transaction_compression = 1;") +
                 "BEGIN; INSERT INTO big SELECT a.id * 400 + b.id, b.id FROM accounts a, accounts b; UPDATE big SET v = v + 1; COMMIT")
        self.await_that(lambda: self.sql("SELECT * FROM sums"))
        taskmanager.kill()
        self.add_taskmanager()
        self.await_equal("SELECT id % 10, SUM(v) FROM big GROUP BY id % 10", "SELECT * FROM sums")
        self.assertEqual(self.logged("event=table_reload"), 0)

    def test_a_load_is_exact_under_writers_and_kills(self) -> None:
        self.open_bank()
        taskmanager = self.start(slots=2)
        self.copy({"scan.incremental.snapshot.chunk.size": 1}, {"parallelism.default": 2})
        for _ in range(3):
            writer = self.session(self.transactions(150))
            self.await_checkpoint()
            taskmanager.kill()
            taskmanager = self.add_taskmanager(slots=2)
            writer.communicate()
            self.sql("ALTER TABLE accounts COMMENT 'load it again'")
        self.work()
        self.await_equal()

    def test_a_dropped_column_ends_the_job(self) -> None:
        self.follow()
        self.sql("ALTER TABLE accounts DROP doc; UPDATE accounts SET balance = 1")
        self.await_end('accounts has no column "doc"')
        self.assertEqual(self.sql("SELECT 1 FROM copied WHERE balance = 1"), [])

    def test_a_job_can_begin_at_other_places(self) -> None:
        self.open_bank()
        self.start()
        for mode, names in (("earliest-offset", ()), ("specific-offset", ("file", "pos")), ("latest-offset", ()),
                            *([] if self.flags else [("specific-offset", ("gtid-set",))])):
            with self.subTest(mode, names=names):
                self.sql("DELETE FROM copied; INSERT INTO copied SELECT * FROM accounts")
                self.purge()
                if names:  # the job would undo this change of the copy if it began too early
                    self.sql("INSERT INTO accounts VALUES (1000, 1, ''); SET sql_log_bin = 0; DELETE FROM accounts WHERE id = 1000")
                place = dict(zip(("file", "pos", "gtid-set"), (*self.end_of_log(), self.position()), strict=True))
                if mode != "latest-offset":
                    self.work()
                self.copy({"scan.startup.mode": mode, **{f"scan.startup.specific-offset.{name}": place[name] for name in names}})
                self.await_that(lambda: "s behind" in self.status())
                self.work()
                self.await_equal()
                self.cancel()
        self.assertEqual(self.logged("event=table_loaded"), 0)

    def test_a_wrong_offset_is_named(self) -> None:
        self.sql("FLUSH BINARY LOGS")
        self.open_bank()
        self.start()
        file, end = self.end_of_log()
        inside = next(int(event[1]) for event in self.sql(f"SHOW BINLOG EVENTS IN '{file}'") if event[2:3] == ["Table_map"])
        for offset, fault in ((inside, "inside a transaction"), (inside + 1, "not the beginning of an event"), (int(end) + 9999, "beyond the file's end")):
            with self.subTest(fault):
                more = {"scan.startup.mode": "specific-offset", "scan.startup.specific-offset.file": file, "scan.startup.specific-offset.pos": offset}
                self.fails([self.source(more=more), self.sink(), "INSERT INTO copied SELECT * FROM accounts;"], f'offset.pos": offset {offset} .*{fault}')

    def test_a_job_can_begin_at_a_time(self) -> None:
        """What is older is passed over, with its DDL. A later transaction counts even if it claims an earlier time."""
        self.open_bank()
        self.sql("ALTER TABLE accounts DROP doc; DELETE FROM accounts WHERE id > 200; ALTER TABLE accounts ADD doc VARCHAR(999);"
                 "XA START 'a'; DELETE FROM accounts WHERE id < 9; XA END 'a'; XA PREPARE 'a'; XA ROLLBACK 'a'")
        self.await_next_second()
        time_ms = int(self.value("SELECT UNIX_TIMESTAMP()")) * 1000
        self.sql("INSERT INTO accounts VALUES (1000, 1, '')")
        taskmanager = self.start()
        self.copy({"scan.startup.mode": "timestamp", "scan.startup.timestamp-millis": time_ms})
        self.await_equal("SELECT * FROM accounts WHERE id = 1000")
        self.await_committed()
        self.assertNotRegex(self.status(), "may have changed|begins later")
        taskmanager.kill()
        self.sql("SET timestamp = 1000; INSERT INTO accounts VALUES (1001, 1, '')")
        self.add_taskmanager()
        self.await_equal("SELECT * FROM accounts WHERE id >= 1000")
        self.cancel()
        self.copy({"scan.startup.mode": "timestamp", "scan.startup.timestamp-millis": 0, "table-name": "copied"})
        self.await_that(lambda: "the binary log begins later" in self.status())


class Outages(Changes):
    server: Server

    def test_a_crash_of_the_server_costs_no_restart_and_no_load(self) -> None:
        self.open_bank()
        self.start()
        self.copy()
        self.await_loads()
        writer = self.session(self.transactions(200))
        self.await_checkpoint()
        self.server.kill()
        self.end_session(writer)
        self.until(lambda: "waiting" in self.status(), "`weir status` names the server")
        self.server.start()
        self.work()
        self.await_equal()
        self.assertEqual((self.restarts(), self.logged("event=table_loaded")), (0, 1))

    def test_a_purged_log_ends_the_job_and_an_older_savepoint_goes_on_until_then(self) -> None:
        self.open_bank()
        self.start(slots=3)
        self.copy()
        self.await_loads()
        old = self.stop_job()
        self.work()
        self.resume_job(old, 3)
        self.await_equal()
        self.cancel()
        self.purge()
        self.fails([f"SET 'execution.state-recovery.path' = '{old}';", *self.submitted], "purged.*'scan.on-gap' = 'reload'")

    def test_two_jobs_do_not_disturb_each_other(self) -> None:
        self.open_bank()
        self.sql(f"CREATE TABLE second {BANK}")
        self.start()
        same = {} if self.is_mariadb else {"server-id": "5400-5404"}
        self.copy(same)
        self.submit([self.source(more=same), self.sink("second"), "INSERT INTO second SELECT * FROM accounts;"])
        self.await_loads(2)
        readers = "SELECT id FROM information_schema.processlist WHERE command LIKE 'Binlog Dump%' ORDER BY id DESC LIMIT 2"
        before = self.sql(readers)
        self.work()
        self.await_equal()
        self.await_equal(copy="SELECT * FROM second")
        self.assertEqual((len(before), self.sql(readers)), (2, before))

    def test_cancelling_beside_a_frozen_server_leaves_nothing_behind(self) -> None:
        self.open_bank()
        self.start()
        footprints = []
        for loads in (1, 2, 3):
            self.copy()
            self.await_loads(loads)
            self.server.freeze()
            self.cancel("--now")
            self.server.thaw()
            footprints.append(self.footprint())
        self.until(lambda: self.footprint() <= footprints[0], f"threads and descriptors are as few as at first: {footprints}")

    def reset_while_away(self, files: int, switch: str | None = None, after_reset: Callable[[], object] = list) -> None:
        """The new log has more transactions and bytes than the job has read of the old one, which had so many files."""
        reset = "RESET MASTER" if self.is_mariadb else "RESET BINARY LOGS AND GTIDS"
        self.open_bank()
        self.sql("UPDATE accounts SET balance = 1")
        self.reset_log(reset)
        self.sql("FLUSH BINARY LOGS;" * (files - 1))
        taskmanager = self.start(switch=switch)
        self.copy({"scan.on-gap": "reload"})
        self.await_loads()
        self.await_equal()
        self.await_committed()
        taskmanager.kill()
        self.sql("DELETE FROM accounts WHERE id < 99")
        self.await_next_second()
        self.reset_log(reset)
        after_reset()
        self.sql("CREATE TABLE filler (n INT);" + "INSERT INTO filler SELECT id FROM accounts;" * 300 + "INSERT INTO accounts VALUES (1000, 1, '')")
        self.add_taskmanager(switch=switch)

    def reset_log(self, statement: str) -> None:
        self.until(lambda: not self.sql("SELECT 1 FROM information_schema.processlist WHERE command LIKE 'Binlog Dump%'"), "no reader is left")
        self.sql(statement)

    def test_a_reset_log_is_a_gap_even_if_it_has_grown_past_the_position(self) -> None:
        self.reset_while_away(files=1)
        self.await_equal()
        self.assertGreater(self.logged("the binary log was reset"), 0)

    def test_so_it_is_if_the_job_was_in_a_later_file(self) -> None:
        self.reset_while_away(files=3)
        self.await_equal()
        self.assertGreater(self.logged("event=log_gap"), 0)

    def replace_server(self, successor: Server) -> None:
        self.server.kill()
        successor.stop()
        successor.port, successor.address = self.server.port, self.server.address
        successor.start()
        self.server = successor


class ResetUnderReader(Outages):
    """(MYPLACE-3) MariaDB refuses to reset its log while it has a reader."""

    def reset_in_first_file(self, check_interval: str) -> None:
        """The old file is longer than the new one gets."""
        self.open_bank()
        self.reset_log("RESET BINARY LOGS AND GTIDS")
        self.sql("CREATE TABLE filler (n INT);" + "INSERT INTO filler SELECT id FROM accounts;" * 30)
        self.start()
        self.copy({"scan.on-gap": "reload", "scan.catalog.check-interval": check_interval})
        self.await_loads()
        self.sql("UPDATE accounts SET balance = 1")
        self.await_equal()
        self.await_next_second()
        self.sql("RESET BINARY LOGS AND GTIDS; DELETE FROM accounts WHERE id = 2")

    def test_a_reset_under_the_reader_is_found_by_the_end_of_the_log(self) -> None:
        self.reset_in_first_file("1 s")
        self.await_equal()

    def test_a_reset_under_the_reader_is_found_in_the_next_file(self) -> None:
        self.reset_in_first_file("1 h")
        self.sql("FLUSH BINARY LOGS;" + "UPDATE accounts SET balance = balance + 1 WHERE id = 3;" * 50)
        self.await_equal()


class WithGtids(Traps, Outages):
    """What needs GTIDs, and the controls whose outcome is only certain with them."""

    def test_a_reset_log_is_a_gap_if_it_has_the_position_in_a_later_file(self) -> None:
        self.reset_while_away(files=1, after_reset=lambda: self.sql("FLUSH BINARY LOGS"))
        self.await_equal()
        self.assertGreater(self.logged("the binary log was reset"), 0)

    def test_a_reset_log_is_a_gap_if_it_has_also_purged_the_file_of_the_job(self) -> None:
        self.reset_while_away(files=1, after_reset=self.purge)
        self.await_equal()
        self.assertGreater(self.logged("the binary log was reset"), 0)

    def test_an_idle_job_goes_on_in_a_later_file_and_warns_if_its_own_is_purged(self) -> None:
        self.follow()
        for is_purged in (False, True):
            self.await_equal()
            self.await_committed()
            self.await_committed()  # the copy's own transactions are in the log too
            savepoint = self.stop_job()
            self.sql("FLUSH BINARY LOGS")
            if is_purged:
                self.purge()
            self.work()
            self.resume_job(savepoint, 1)
            self.await_equal()
            self.assertEqual(self.logged("If the file was only purged") > 0, is_purged)
        self.await_that(lambda: "if the binlog was reset meanwhile" in self.status("--details"))
        self.assertEqual(self.logged("event=table_loaded"), 1)

    def test_without_the_check_a_reset_log_gives_wrong_rows(self) -> None:
        self.reset_while_away(files=1, switch="binlog.no_reset_check")
        self.await_equal("SELECT 1000", "SELECT MAX(id) FROM copied")
        self.assertNotEqual(self.differences(), [])

    def test_a_replica_takes_over(self) -> None:
        """Each server in turn takes the port of the one before. The last has not got the newest transactions."""
        self.database = "weir"
        self.server, whole, behind = (self.add_server(self.server_name) for _ in range(3))
        self.copies = self.add_server("mariadb")
        port = self.server.port
        for number, replica in enumerate((whole, behind), 1):
            replica.restart_with(f"--server-id={number}", "--log-slave-updates")
            self.sql(f"CHANGE MASTER TO MASTER_HOST = '127.0.0.1', MASTER_PORT = {port}, MASTER_USER = 'weir', MASTER_PASSWORD = 'weir', "
                     "MASTER_USE_GTID = slave_pos; START SLAVE" if self.is_mariadb else
                     f"CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = {port}, SOURCE_USER = 'weir', SOURCE_PASSWORD = 'weir', "
                     "SOURCE_AUTO_POSITION = 1, SOURCE_SSL = 1; START REPLICA", replica)
        self.open_bank()
        self.start()
        self.copy({"scan.on-gap": "reload"})
        self.await_loads()
        self.work()
        self.until(lambda: self.position(whole) == self.position(behind) == self.position(), "the replicas have caught up")
        for replica, gaps in ((whole, 0), (behind, 1)):
            self.sql("STOP REPLICA; RESET REPLICA ALL", behind)
            self.sql("STOP REPLICA; RESET REPLICA ALL", replica)
            self.await_equal()
            self.replace_server(replica)
            self.work(100)
            self.await_equal()
            self.assertEqual((self.logged("event=log_gap"), self.restarts()), (gaps, 0))

    def restore_a_dump(self, switch: str | None = None) -> None:
        self.follow(WATCHFUL, switch)
        self.await_rounds()
        self.sql("SET sql_log_bin = 0; CREATE TABLE dump LIKE accounts; INSERT INTO dump SELECT * FROM accounts WHERE id > 99;"
                 "RENAME TABLE accounts TO former, dump TO accounts")

    def await_rounds(self) -> None:
        """The job samples the catalog about once a second. Nothing shows that, so it gets time in which it has read the log."""
        for _ in range(3):
            self.await_next_second()
            self.await_committed()

    def test_a_table_that_is_made_anew_without_the_log_is_loaded_again(self) -> None:
        self.restore_a_dump()
        self.work()
        self.await_equal()
        self.await_that(lambda: "accounts was recreated without the binary log" in self.status())

    def test_without_the_watch_it_is_not(self) -> None:
        self.restore_a_dump("binlog.no_watch")
        self.await_rounds()
        self.assertNotEqual(self.differences(), [])

    def test_what_changes_no_row_raises_no_alarm(self) -> None:
        self.open_bank()
        self.sql("ALTER TABLE accounts ADD UNIQUE (doc(9))")
        self.start()
        self.copy(WATCHFUL)
        self.await_loads()
        self.await_rounds()
        self.sql("INSERT IGNORE INTO accounts VALUES (1000, 0, '1'); INSERT INTO accounts VALUES (1000, 0, '1') ON DUPLICATE KEY UPDATE balance = 0;"
                 "BEGIN; DELETE FROM accounts; ROLLBACK; BEGIN; SAVEPOINT s; DELETE FROM accounts; ROLLBACK TO s; COMMIT;"
                 "SET sql_log_bin = 0; ANALYZE TABLE accounts; FLUSH TABLES")
        self.await_rounds()
        self.assertEqual(self.logged("event=table_reload"), 0)


class Restored(Changes):
    def test_a_server_restored_from_a_disk_snapshot_is_a_gap(self) -> None:
        """(CDC-19) The snapshot has the beginning of the job's file. The target is on that disk too, so only the job's log shows the gap."""
        data, snapshot = self.server.folder / "data", self.server.folder / "snapshot"
        self.open_bank()
        taskmanager = self.start()
        self.copy({"scan.on-gap": "reload"})
        self.await_equal()
        self.await_committed()
        self.server.freeze()
        subprocess.run(["cp", "-a", data, snapshot], check=True)
        self.server.thaw()
        self.sql("UPDATE accounts SET balance = 1")
        self.await_equal()
        self.await_committed()
        taskmanager.kill()
        self.server.kill()
        shutil.rmtree(data)
        snapshot.rename(data)
        self.server.start()
        self.sql("CREATE TABLE filler (n INT);" + "INSERT INTO filler VALUES (1);" * 300)
        self.add_taskmanager()
        self.until(lambda: self.logged("is shorter than the job has read"), "the job has a gap")
        self.await_equal()


class Checks(Changes):
    def reading(self, table: str, more: dict[str, Any] | None = None, columns: dict[str, str] | None = None) -> list[str]:
        return [self.source(table, columns or PAIR, more=more), kit.create_table("nowhere", columns or PAIR, {"connector": "blackhole"}),
                f"INSERT INTO nowhere SELECT * FROM {table};"]

    def test_the_printed_statements_mend_the_server(self) -> None:
        self.open_bank()
        user = f"'{self.database}'@'127.0.0.1'"
        self.sql(f"CREATE USER {user} IDENTIFIED BY 'weir'; GRANT SELECT ON accounts TO {user};"
                 "SET GLOBAL binlog_format = MIXED, GLOBAL binlog_row_image = MINIMAL, GLOBAL binlog_row_metadata = MINIMAL")
        self.start()
        said = self.weir_run([self.source(more={"username": self.database}), self.sink(), "INSERT INTO copied SELECT * FROM accounts;"],
                             {**kit.NO_RESTART, "table.dml-sync": "true"})
        statements = (said.stdout + said.stderr).split("have an administrator run:")[1].split("\n")[0]
        self.sql(statements[:statements.rindex(";")])
        self.copy({"username": self.database})
        self.await_loads()
        self.work()
        self.sql("XA START 'a'; DELETE FROM accounts WHERE id < 99; XA END 'a'; XA PREPARE 'a'; XA COMMIT 'a'")
        self.await_equal()
        self.await_that(lambda: self.is_mariadb or "XA_RECOVER_ADMIN" in self.status("--details"))

    def test_what_cannot_be_read_exactly_is_refused_with_its_remedy(self) -> None:
        self.sql("CREATE TABLE good (id INT PRIMARY KEY, v INT); CREATE VIEW shown AS SELECT * FROM good; CREATE TABLE keyless (id INT UNIQUE, v INT);"
                 "CREATE TABLE child (id INT PRIMARY KEY, v INT, FOREIGN KEY (v) REFERENCES good (id) ON DELETE CASCADE);"
                 "CREATE TABLE merged (id INT PRIMARY KEY, v INT) ENGINE = MERGE; CREATE TABLE places (id INT PRIMARY KEY, v POINT)")
        cases: list[tuple[str, dict[str, Any], str]] = [
            ("good", {"password": "wrong"}, '"username" and "password"'),
            ("good", {"server-id": "9-5"}, "5400-5404"),
            ("good", {"server-time-zone": "Mars"}, '"server-time-zone"'),
            ("good", {"jdbc.properties.useSLL": "false"}, 'did you mean "useSSL"'),
            ("good", {"scan.startup.mode": "specific-offset"}, "need each other"),
            ("good", {"scan.startup.mode": "specific-offset", "scan.startup.specific-offset.gtid-set": "x"}, "expected GTIDs"),
            ("good", {"scan.startup.specific-offset.pos": 4}, "need each other"),
            ("good", {"scan.startup.mode": "specific-offset", "scan.startup.specific-offset.file": "none.000001"}, "no event at offset 4|purged"),
            ("good", {"table-name": "goo."}, "or a pattern such as"),
            ("shown", {}, "is a view"),
            ("keyless", {}, "has no primary key"),
            ("child", {}, "ON DELETE CASCADE.*'scan.on-cascade' = 'ignore'"),
            ("merged", {}, "engine MRG_MyISAM"),
        ]
        if self.is_mariadb:
            self.sql("CREATE TABLE history (id INT PRIMARY KEY, v INT) WITH SYSTEM VERSIONING")
            cases += [("history", {}, "system versioning|has no primary key"), ("good", {"jdbc.properties.sslMode": "REQUIRED"}, "does not support")]
        self.start()
        for table, more, pattern in cases:
            with self.subTest(table=table, more=more):
                self.fails(self.reading(table, more), pattern)
        self.fails(self.reading("places", columns={"id": "INT", "v": "STRING"}), "is point, which has no text; declare it as BYTES")
        self.sql("CREATE TABLE kanji (id VARCHAR(9) CHARACTER SET cp932 PRIMARY KEY)")
        self.fails(self.reading("kanji", columns={"id": "STRING"}), "two keys can be the same text")
        for number, (members, pattern) in enumerate((("'a', ''", "two keys can be the same text"), ("'a', '🚗'", "question mark"))):
            self.sql(f"CREATE TABLE members_{number} (id ENUM({members}) PRIMARY KEY)")
            self.fails(self.reading(f"members_{number}", columns={"id": "STRING"}), pattern)
        if self.is_mariadb:
            self.sql("CREATE TABLE years (id INT PRIMARY KEY, v YEAR(2))")
            self.fails(self.reading("years"), "make it a YEAR")
        self.submit(self.reading("child", {"scan.on-cascade": "ignore", "jdbc.properties.useSSL": "false"}))
        self.await_loads()

    def test_what_the_log_may_lack_is_warned_of(self) -> None:
        self.addCleanup(self.server.restart_with, *self.flags)
        self.server.restart_with(*self.flags, "--binlog-ignore-db=weir")
        self.sql("CREATE TABLE loose (id INT PRIMARY KEY, t TIMESTAMP NULL, v INT AS (HOUR(t)) VIRTUAL) ENGINE = MyISAM")
        self.start()
        self.submit(self.reading("loose"))
        for words in ("has binlog-do-db or binlog-ignore-db", "has no transactions", 'virtual column "v"'):
            self.await_that(lambda words=words: words in self.status("--details"))
        self.cancel()
        self.sql("CREATE TABLE weir.unlogged (id INT PRIMARY KEY, v INT)")
        self.fails(self.reading("unlogged", {"database-name": "weir"}), "does not log the database")

    def test_a_library_that_works_otherwise_is_named(self) -> None:
        self.sql("CREATE TABLE good (id INT PRIMARY KEY, v INT)")
        self.start(switch="mysql.other_library")
        self.fails(self.reading("good"), "libmariadb .* does not let Weir read the binary log")

    def test_the_password_is_shown_nowhere(self) -> None:
        self.start()
        options = {**self.reading_options("accounts"), "username": kit.SECRET, "password": kit.SECRET}
        self.assert_password_hidden([kit.create_table("outside", PAIR, options, "id"), kit.create_table("nowhere", PAIR, {"connector": "blackhole"}),
                                     "INSERT INTO nowhere SELECT * FROM outside;"])


class MariaDbCdc(Story, Restored, unittest.TestCase):
    pass


@soak_only
class MariaDbTroubles(Values, WithGtids, Checks, unittest.TestCase):
    def test_a_write_without_the_log_to_a_quiet_table_is_loaded(self) -> None:
        self.follow(WATCHFUL)
        self.await_rounds()
        self.sql("SET sql_log_bin = 0; DELETE FROM accounts WHERE id < 99")
        self.await_equal()
        self.await_that(lambda: "accounts was written without the binary log" in self.status())

    def replicate_while_away(self, switch: str | None = None) -> None:
        """The statements leave what the thread of a replica without log_slave_updates would."""
        taskmanager = self.follow(switch=switch)
        self.await_equal()
        self.await_committed()
        taskmanager.kill()
        self.addCleanup(self.sql, "SET GLOBAL gtid_slave_pos = ''")
        self.sql("SET sql_log_bin = 0; DELETE FROM accounts WHERE id < 99; SET GLOBAL gtid_slave_pos = '9-9-9'")
        self.sql("INSERT INTO accounts VALUES (1000, 1, '')")
        self.add_taskmanager(switch=switch)
        self.await_equal("SELECT 1000", "SELECT MAX(id) FROM copied")

    def test_without_the_watch_what_a_replica_has_applied_is_missing(self) -> None:
        self.replicate_while_away("binlog.no_watch")
        self.assertNotEqual(self.differences(), [])

    def test_a_server_that_has_been_a_replica_without_logging_is_loaded_again(self) -> None:
        self.replicate_while_away()
        self.await_equal()
        self.sql("SET GLOBAL read_only = 1; SET GLOBAL gtid_slave_pos = '9-9-10'")
        self.addCleanup(self.sql, "SET GLOBAL read_only = 0")
        self.await_end("restart it with --log-slave-updates")

    def test_a_clash_of_server_ids_is_named(self) -> None:
        self.open_bank()
        self.start()
        for name in ("first", "second"):
            self.copy({"server-id": 5400}, {"pipeline.name": name})
        self.until(lambda: self.logged("another reader has taken the server id 5400"), "the clash is logged")


@soak_only
class MySqlByFile(Story, Traps, ResetUnderReader, unittest.TestCase):
    """MySQL as it comes, without GTIDs."""

    server_name = "mysql"
    flags = ("--gtid-mode=OFF", "--enforce-gtid-consistency=OFF")

    def test_a_load_begins_although_some_commit_is_always_under_way(self) -> None:
        """Each session owns an anonymous transaction, as the server counts them, for as long as it lasts."""
        self.open_bank()
        for _ in range(3):
            self.session("SET gtid_next = ANONYMOUS;")
        self.until(lambda: self.sql("SHOW GLOBAL STATUS LIKE 'Ongoing_anonymous_transaction_count'")[0][1] == "3", "they are counted")
        self.start()
        self.copy()
        self.await_that(lambda: "once older transactions end" in self.status())

        def is_loaded() -> bool:
            self.work(5)
            return self.logged("event=table_loaded") > 0

        self.await_that(is_loaded)
        self.await_equal()

    def test_another_server_is_a_gap_even_if_it_has_the_same_files(self) -> None:
        self.database = "weir"
        self.server, other = (self.add_server("mysql", *self.flags) for _ in range(2))
        self.copies = self.add_server("mariadb")
        self.sql(f"CREATE TABLE accounts {BANK}; INSERT INTO accounts VALUES (1, 1, '');" + self.transactions(300), other)
        self.follow()
        self.replace_server(other)
        self.await_end("another server has taken over.*'scan.on-gap' = 'reload'")

    def test_a_job_goes_on_when_gtids_are_turned_on_and_one_by_gtids_has_a_gap_without_them(self) -> None:
        self.addCleanup(self.server.restart_with, *self.flags)
        self.follow({"scan.on-gap": "reload"})
        self.sql("SET GLOBAL enforce_gtid_consistency = ON")
        for mode in ("OFF_PERMISSIVE", "ON_PERMISSIVE", "ON"):
            self.sql(f"SET GLOBAL gtid_mode = {mode}")
            self.work()
            self.await_equal()
            self.await_committed()
        self.assertEqual(self.logged("event=log_gap"), 0)
        self.cancel()
        self.copy({"scan.on-gap": "reload"})
        self.await_loads(2)
        self.sql("SET GLOBAL gtid_mode = ON_PERMISSIVE; SET GLOBAL gtid_mode = OFF_PERMISSIVE")
        self.work()
        self.await_loads(3)
        self.await_equal()


@soak_only
class MySqlTroubles(Story, Restored, Values, WithGtids, ResetUnderReader, Checks, unittest.TestCase):
    server_name = "mysql"

    def test_without_the_check_of_its_history_a_server_that_lacks_transactions_gives_wrong_rows(self) -> None:
        self.database = "weir"
        self.server, other = (self.add_server("mysql") for _ in range(2))
        self.copies = self.add_server("mariadb")
        self.sql(f"SET sql_log_bin = 0; CREATE TABLE accounts {BANK}; SET sql_log_bin = 1; INSERT INTO accounts VALUES (1000, 1, '')", other)
        self.follow(switch="binlog.no_history_check")
        self.await_equal()
        self.replace_server(other)
        self.await_equal("SELECT 1000", "SELECT MAX(id) FROM copied")
        self.assertNotEqual(self.differences(), [])

    def test_gtids_that_were_never_logged_are_a_gap(self) -> None:
        self.follow({**WATCHFUL, "scan.on-gap": "reload"})
        self.sql("SET sql_log_bin = 0; DELETE FROM accounts WHERE id < 99; SET GLOBAL gtid_purged = '+0a000000-0000-0000-0000-000000000001:1-5'")
        self.await_equal()
        self.assertEqual(self.logged("event=log_gap"), 1)

    def test_partial_updates_of_json_are_applied(self) -> None:
        paths = ["$.a", "$.b", '$."a b"', '$."é"', '$."q\\"\\\\"', "$.a.a", "$.a[0]", "$.a[last]", "$.b[1]", "$.b[last-1]", "$.b[9]", "$.b[0].a", "$.b[0][0]"]
        pad = json.dumps({"a": {"a": "x" * 99}, "b": [{"a": 1}, "y" * 99, [2], 3.5], "a b": "z" * 99, "é": 1, 'q"\\': "w" * 99, "pad": "p" * 999})
        self.sql("CREATE TABLE docs (id INT PRIMARY KEY, unread JSON, j JSON); CREATE TABLE copied (id INT PRIMARY KEY, j TEXT);"
                 "INSERT INTO docs VALUES " + ", ".join(f"({i}, '[1, 2]', {mysql_values.quoted(pad)})" for i in range(100)))
        columns = {"id": "INT", "j": "STRING"}
        self.start()
        self.submit([self.source("docs", columns), self.sink(columns=columns), "INSERT INTO copied SELECT * FROM docs;"])
        self.await_loads()

        def changed(document: str) -> str:
            path, value = mysql_values.quoted(self.dice.choice(paths)), mysql_values.quoted(json.dumps(mysql_values.some_json(self.dice, 2)))
            return self.dice.choice([f"JSON_REMOVE({document}, {path})", *(f"{name}({document}, {path}, CAST({value} AS JSON))" for name in ("JSON_SET", "JSON_REPLACE"))])

        for _ in range(4):
            self.sql("SET binlog_row_value_options = PARTIAL_JSON; BEGIN;" +
                     "".join(f"UPDATE docs SET j = {changed(changed('j'))}, unread = JSON_SET(unread, '$[0]', {i % 3}) WHERE id = {i};" for i in range(100)) + "COMMIT")
            self.await_equal("SELECT id, j FROM docs")
        file = self.end_of_log()[0]
        self.assertIn("Update_rows_partial", {row[2] for row in self.sql(f"SHOW BINLOG EVENTS IN '{file}'") if len(row) > 2})
        self.assertEqual(self.logged("event=table_reload"), 0)
