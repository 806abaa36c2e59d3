"""Reading or writing PostgreSQL never breaks its application, and changes no value silently."""

import re
import signal
import subprocess
import unittest
from typing import Any

import kit
from cluster import BUILD
from pg_changes import NEWEST, Changes

PAIR = {"id": "INT", "v": "INT"}
ONCE = {"scan.startup.mode": "snapshot"}
TABLES = "CREATE TABLE t (id int PRIMARY KEY, v int); CREATE TABLE copied (LIKE t INCLUDING ALL); INSERT INTO t VALUES (1, 1), (2, 2);"


class Safety(Changes):
    def copying(self, more: dict[str, Any] | None = None, where: str = "", columns: dict[str, str] = PAIR) -> list[str]:
        return [self.source("t", columns, more=more), self.sink("copied", columns), f"INSERT INTO copied SELECT * FROM t {where};"]

    def publications(self) -> list[str]:
        return [row[0] for row in self.sql("SELECT pubname FROM pg_publication ORDER BY 1")]

    def await_warning(self, words: str) -> None:
        self.until(lambda: words in " ".join(self.status("--details").split()), f"the job warns: {words}")


class Publications(Safety, unittest.TestCase):
    def test_a_temporary_slot_has_a_private_publication_that_outlives_nothing(self) -> None:
        self.sql(TABLES + "CREATE PUBLICATION weir; CREATE PUBLICATION weir_temporary_mine")
        others = self.publications()
        taskmanager = self.start()
        self.submit(self.copying(), {"execution.checkpointing.interval": "0 s"})
        self.await_equal("TABLE t")
        running = self.publications()
        [private] = set(running) - set(others)

        select = self.cluster.weir("sql", "--local", "-e", self.source("t", PAIR, more=ONCE) + "SELECT * FROM t;")
        self.assertEqual(select.returncode, 0, select.stderr)
        self.assertEqual(self.publications(), running, "a SELECT drops its own, and not that of a running job")

        taskmanager.kill()
        self.add_taskmanager()
        self.sql("UPDATE t SET v = 7")
        self.await_equal("TABLE t")
        self.assertNotIn(private, self.publications())
        self.cancel()
        self.until(lambda: self.publications() == others, "the private publication is dropped")
        self.sql("ALTER TABLE t DROP CONSTRAINT t_pkey; UPDATE t SET v = 8")

    def interrupt_local(self, command: str, statements: list[str], how: signal.Signals) -> str:
        script = self.cluster.write("local.sql", "\n".join(["SET 'execution.checkpointing.interval' = '1 s';", *statements]))
        words = [BUILD / "weir", *command.split(), script]
        with subprocess.Popen(words, env=self.cluster.client_environment(), stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as client:
            try:
                self.until(self.publications, "the table is published")
            finally:
                client.send_signal(how)
            return client.communicate(timeout=kit.PATIENCE_S)[1]

    def test_an_interrupted_local_command_cleans_up_or_says_what_stays(self) -> None:
        self.sql(TABLES)
        self.start()
        for how in (signal.SIGTERM, signal.SIGKILL):
            self.interrupt_local("sql --local -f", [self.source("t", PAIR), "SELECT * FROM t;"], how)
            self.until(lambda: not self.publications(), "the private publication is dropped")
        self.assertRegex(self.interrupt_local("run --local", self.copying(), signal.SIGTERM), "pg_drop_replication_slot.*DROP PUBLICATION")

    def test_a_user_who_cannot_create_one_is_told_what_stays(self) -> None:
        self.sql(TABLES + "CREATE USER app REPLICATION; ALTER TABLE t OWNER TO app; CREATE PUBLICATION weir; ALTER PUBLICATION weir OWNER TO app")
        self.start()
        self.submit(self.copying({**ONCE, "username": "app"}))
        self.await_equal("TABLE t")
        self.await_warning('ALTER PUBLICATION weir DROP TABLE "public"."t";')

    def test_the_advice_for_an_insert_only_publication_keeps_its_other_tables_writable(self) -> None:
        self.sql(TABLES + "CREATE TABLE keyless (v int); CREATE PUBLICATION weir FOR ALL TABLES WITH (publish = 'insert')")
        self.start()
        self.fails(self.copying(), 'leaves out changes(?!.*ALTER).*"debezium.publication.name" to a new name')
        self.submit(self.copying({"debezium.publication.name": "own"}))
        self.await_equal("TABLE t")
        self.sql("DELETE FROM keyless; DELETE FROM t WHERE id = 1")
        self.await_equal("TABLE t")

    def test_the_statements_that_cancel_prints_remove_everything(self) -> None:
        self.sql(TABLES)
        self.start()
        self.submit(self.copying())
        self.await_equal("TABLE t")
        statements = re.findall(r"(?:SELECT|ALTER|DROP) [^;]*;", self.cluster.weir("cancel", self.job, timeout_s=kit.PATIENCE_S).stderr)
        self.assertEqual([statement in self.status() for statement in statements], [True] * 3)
        self.until(lambda: not self.sql("SELECT 1 FROM pg_replication_slots WHERE active"), "the slot is free")
        self.sql("\n".join(statements))
        self.assertEqual(self.publications() + self.sql("SELECT 1 FROM pg_replication_slots"), [])


class GeneratedColumns(Safety, unittest.TestCase):
    release = NEWEST

    def test_the_application_can_update_whether_the_table_is_read_or_refused(self) -> None:
        virtual = "ALTER TABLE t ADD virtual int GENERATED ALWAYS AS (v + 1) VIRTUAL;"
        self.sql(TABLES + "ALTER TABLE t ADD twice int GENERATED ALWAYS AS (2 * v) STORED, REPLICA IDENTITY FULL; CREATE PUBLICATION old;" + virtual)
        self.start()
        self.fails(self.copying(), "would reject UPDATE.*ALTER TABLE t REPLICA IDENTITY DEFAULT")
        self.sql("UPDATE t SET v = 3; ALTER TABLE t DROP virtual")
        self.fails(self.copying({"debezium.publication.name": "old"}), "would reject UPDATE.*to a new name")
        self.submit(self.copying())
        self.await_equal("SELECT id, v FROM t")
        self.sql("UPDATE t SET v = 4; DELETE FROM t WHERE id = 1")
        self.await_equal("SELECT id, v FROM t")
        self.sql(virtual)
        self.await_warning("PostgreSQL rejects UPDATE and DELETE on t")


class Values(Safety, unittest.TestCase):
    def test_a_partition_without_its_parents_identity_gives_a_warning(self) -> None:
        self.sql("""CREATE TABLE t (id int PRIMARY KEY, v int) PARTITION BY LIST (id); CREATE TABLE copied (LIKE t INCLUDING ALL);
                    CREATE TABLE complete PARTITION OF t FOR VALUES IN (1); CREATE TABLE keyed PARTITION OF t DEFAULT;
                    ALTER TABLE t REPLICA IDENTITY FULL; ALTER TABLE complete REPLICA IDENTITY FULL;
                    INSERT INTO t VALUES (1, 1), (2, 2); INSERT INTO copied TABLE t""")
        self.start()
        self.submit(self.copying({"scan.startup.mode": "latest-offset"}, "WHERE v > 0"))
        self.await_slot_at_end()
        self.sql("DELETE FROM t WHERE id = 1")
        self.await_equal("TABLE t")
        self.assertNotIn("warning", self.status())
        self.sql("DELETE FROM t WHERE id = 2")
        self.await_warning("set it on each partition too")

    def test_arrays_keep_their_elements_and_lost_bounds_give_a_warning(self) -> None:
        self.sql("""CREATE TABLE t (id int PRIMARY KEY, boxes box[], shifted int[]); CREATE TABLE copied (LIKE t INCLUDING ALL);
                    INSERT INTO t VALUES (1, '{(3,4),(1,2);NULL;(7,8),(5,6)}', '{1}')""")
        columns = {"id": "INT", "boxes": "ARRAY<STRING>", "shifted": "ARRAY<INT>"}
        self.start()
        self.submit(self.copying(columns=columns))
        self.await_equal("SELECT t::text FROM t", "SELECT copied::text FROM copied")
        self.assertNotIn("warning", self.status())
        self.sql("UPDATE t SET shifted = '[0:1]={5,6}'")
        self.await_warning('column "shifted" of public.t has arrays whose first index is not 1')
        self.cancel()
        self.submit([self.sink("t", columns), *self.submitted[1:]])  # the same by a scan
        self.await_warning("first index is not 1")


class SynchronousReplication(Safety, unittest.TestCase):
    def test_a_wildcard_does_not_make_the_job_a_standby(self) -> None:
        # CDC-18
        self.sql(TABLES)
        self.hide_commits()
        self.sql("ALTER SYSTEM SET synchronous_standby_names = '*';\nSELECT pg_reload_conf()")
        self.start()
        self.submit(self.copying())
        self.await_equal("TABLE t")
        waiting = "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'SyncRep'"
        self.addCleanup(self.show_commits)
        self.session("SET synchronous_commit = on; UPDATE t SET v = 7;")
        self.until(lambda: self.sql(waiting), "the commit waits for a standby")
        end = self.value("SELECT pg_current_wal_lsn()")
        self.until(lambda: self.sql("SELECT 1 FROM copied WHERE v = 7"), "the job has read the commit")
        for _ in range(3):  # each check of the setting is a chance to confirm too much
            now = self.value("SELECT now()")
            checked = f"SELECT 1 FROM pg_stat_activity WHERE query LIKE 'SELECT (pg_current_wal_lsn() - restart_lsn)%' AND query_start > '{now}'"
            self.until(lambda checked=checked: self.sql(checked), "the job has reported its position again")
        self.assertTrue(self.sql(waiting), "the job has acknowledged the commit")
        self.show_commits()
        self.until(lambda: self.sql(f"SELECT 1 FROM pg_replication_slots WHERE confirmed_flush_lsn >= '{end}'"), "the slot advances")


class Maintenance(Safety, unittest.TestCase):
    def allow_connections(self, allows: bool) -> None:
        name: str = self.database
        self.database: str = "postgres"
        self.sql(f"ALTER DATABASE {name} ALLOW_CONNECTIONS {allows};\n"
                 f"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = '{name}' AND NOT {allows}")
        self.database = name

    def test_a_closed_database_is_an_outage(self) -> None:
        self.sql(TABLES)
        self.start()
        self.submit(self.copying())
        self.await_equal("TABLE t")
        self.allow_connections(False)
        self.until(lambda: "not currently accepting connections" in self.status(), "the job waits")
        self.allow_connections(True)
        self.sql("UPDATE t SET v = 3")
        self.await_equal("TABLE t")
        self.assertEqual(self.restarts(), 0)

    def test_a_savepoint_from_before_the_first_row_still_owns_the_slot(self) -> None:
        self.sql(TABLES + "CREATE USER guest SUPERUSER")
        taskmanager = self.start()
        self.submit(self.copying({"username": "guest"}), {"execution.checkpointing.interval": "1 h"})
        self.await_equal("TABLE t")
        taskmanager.kill()
        self.sql("ALTER USER guest NOLOGIN; DELETE FROM t WHERE id = 1")
        self.add_taskmanager()
        self.until(lambda: "not permitted to log in" in self.status(), "the source waits")
        savepoint = self.stop_job()
        self.sql("ALTER USER guest LOGIN; UPDATE t SET v = 3")
        self.resume_job(savepoint, 1)
        self.await_equal("TABLE t")

    def test_widening_a_target_does_not_hold_up_its_readers(self) -> None:
        self.sql(TABLES + "ALTER TABLE copied DROP v")
        report = self.session("BEGIN; TABLE copied;")
        self.until(lambda: self.sql("SELECT 1 FROM pg_locks WHERE relation = 'copied'::regclass"), "a long transaction reads the target")
        self.start()
        self.submit([self.source("t", PAIR), f"""CREATE CATALOG db WITH ('type' = 'jdbc', 'base-url' = 'jdbc:postgresql://{self.server.address}',
                     'default-database' = '{self.database}', 'username' = 'postgres');
                     CREATE TABLE IF NOT EXISTS db.{self.database}.copied (PRIMARY KEY (id) NOT ENFORCED) AS SELECT * FROM t;"""])
        self.until(lambda: "lock timeout" in self.status(), "the ALTER TABLE has given way")
        self.assertEqual(self.sql("TABLE copied"), [])
        report.kill()
        self.await_equal("SELECT t::text FROM t", "SELECT copied::text FROM copied")
