"""A database copy checks everything before it creates anything, and runs after one round of the statements that it prints."""

import re
import unittest

import kit
from copies import Json, PostgresCopy, Verifying
from databases import MariaDb
from servers import Server, soak_only


class Trying(Verifying):
    def attempt(self, source: Json, target: Json, copied: str, choice: str = "") -> tuple[bool, str]:
        """Returns whether the copy has started, and what the client has said. The script sets no checkpoint interval."""
        catalogs = [f"CREATE CATALOG {name} WITH ({', '.join(f'{key!r} = {str(value)!r}' for key, value in options.items())});"
                    for name, options in (("shop", source), ("there", target))]
        script = self.cluster.write("copy.sql", "\n".join([*catalogs, f"CREATE DATABASE there.{copied} INCLUDING ALL TABLES {choice};"]))
        result = self.cluster.weir("run", "-d", str(script), timeout_s=2 * kit.PATIENCE_S)
        self.job = f"there.{copied.split()[0]}"
        return result.returncode == 0, result.stderr


class FromPostgres(Trying, PostgresCopy, unittest.TestCase):
    def attempt_as(self, user: str, choice: str = "", schema: str = "public") -> tuple[bool, str]:
        source = {"type": "postgres-cdc", "hostname": "127.0.0.1", "port": self.server.port, "username": user, "database-name": self.database}
        return self.attempt(source, self.jdbc_catalog(), f"{self.mirror} AS DATABASE shop.{schema}", choice)

    def test_one_round_of_the_printed_statements_is_enough(self) -> None:
        user = f"{self.database}_reader"
        self.sql(f"""CREATE ROLE {user} LOGIN; CREATE TABLE own (id int PRIMARY KEY); ALTER TABLE own OWNER TO {user};
            CREATE TABLE coded (id int NOT NULL UNIQUE); CREATE TABLE made (id int NOT NULL UNIQUE, twice int GENERATED ALWAYS AS (2 * id) STORED);
            CREATE TABLE parted (id int NOT NULL UNIQUE) PARTITION BY RANGE (id);
            CREATE TABLE low PARTITION OF parted FOR VALUES FROM (0) TO (2); CREATE TABLE high PARTITION OF parted DEFAULT;
            CREATE TABLE guarded (id int PRIMARY KEY); ALTER TABLE guarded ENABLE ROW LEVEL SECURITY;
            CREATE TABLE parent (id int PRIMARY KEY); CREATE TABLE "keyless (heir)" () INHERITS (parent); INSERT INTO "keyless (heir)" VALUES (1), (7);
            CREATE TABLE "late (key)" (id int PRIMARY KEY DEFERRABLE)""")
        tables = ("own", "coded", "made", "parted", "guarded", "parent")
        self.sql("".join(f"INSERT INTO {table} VALUES (1), (2);" for table in tables))
        self.start()
        has_started, said = self.attempt_as(user)
        self.assertFalse(has_started)
        self.assertEqual(self.sql(f"SELECT 1 FROM pg_database WHERE datname = '{self.mirror}' UNION SELECT 2 FROM pg_publication"), [])
        self.sql("".join(re.findall(r"run:(.*;)", said)))
        exclusion = re.search(r"write (EXCLUDING TABLE '.*')", said)
        assert exclusion is not None, said
        has_started, said = self.attempt_as(user, exclusion[1])
        self.assertTrue(has_started, said)
        self.await_status("parent", state="streaming")
        self.sql("".join(f"UPDATE {'ONLY' if table == 'parent' else ''} {table} SET id = 3 WHERE id = 1;" for table in tables) + "UPDATE parent SET id = 8 WHERE id = 7")
        for table in tables:
            self.until(lambda table=table: self.in_target(f"SELECT id FROM {table} ORDER BY id") == [["2"], ["3"]], f"{table} is copied")
        self.until(lambda: self.in_target('SELECT id FROM "keyless (heir)" ORDER BY id') == [["1"], ["8"]], "the keyless table is copied")

    def test_the_slot_of_a_canceled_copy_is_found_before_anything_is_created(self) -> None:
        self.sql('CREATE TABLE orders (id int PRIMARY KEY, a numeric, b numeric); CREATE TABLE "c.d" (id int PRIMARY KEY)')
        self.start()
        said = self.attempt_as("postgres")[1]
        self.assertEqual(said.count("no DECIMAL holds all values of `a`, `b`, so each is a STRING in the target"), 1, said)
        self.assertIn("its name has a dot", said)
        self.await_copied("orders")
        self.assertEqual(self.cluster.weir("cancel", self.job).returncode, 0)
        self.until(lambda: self.sql("SELECT 1 FROM pg_replication_slots WHERE database = current_database() AND NOT active"), "the slot is idle")
        self.assertRegex(self.attempt_as("postgres")[1], "whose old rows would stay.*Also, the slot .* exists")
        self.sql(f"DROP DATABASE {self.mirror} WITH (FORCE)")
        has_started, said = self.attempt_as("postgres")
        self.assertFalse(has_started)
        self.assertEqual(self.sql(f"SELECT 1 FROM pg_database WHERE datname = '{self.mirror}'"), [])
        self.sql("".join(re.findall(r"run:(.*;)", said)))
        has_started, said = self.attempt_as("postgres")
        self.assertTrue(has_started, said)
        self.await_copied("orders")

    def test_one_job_copies_all_schemas(self) -> None:
        tables = ("orders", "sales.orders", '"Odd name"."a.b"', 'public."c.d"')
        self.sql('CREATE SCHEMA sales; CREATE SCHEMA "Odd name"; CREATE SCHEMA "x.y"; CREATE TABLE "x.y".t (id int PRIMARY KEY);' +
                 "".join(f"CREATE TABLE {table} (id int PRIMARY KEY); INSERT INTO {table} VALUES ({i});" for i, table in enumerate(tables)))
        self.start()
        has_started, said = self.attempt_as("postgres", schema="`*`")
        self.assertFalse(has_started)
        self.assertIn(r"its schema's name has a dot; copy that schema in a separate job. To copy the others, write EXCLUDING TABLE 'x\.y\.t'", said)
        has_started, said = self.attempt_as("postgres", r"EXCLUDING TABLE 'x\.y\..*'", "`*`")
        self.assertTrue(has_started, said)
        self.await_copied("sales.orders")
        self.sql("CREATE SCHEMA later; CREATE TABLE later.orders (id int PRIMARY KEY); ALTER TABLE sales.orders ADD more int DEFAULT 5;" +
                 "".join(f"INSERT INTO {table} VALUES (9);" for table in (*tables, "later.orders")))
        self.until(lambda: all(map(self.is_copied, (*tables, "later.orders"))), "each table is copied into its schema")
        self.in_target("DELETE FROM sales.orders WHERE id = 9")
        self.assertEqual(list(self.verify("orders", "--repair")), ["orders"])
        self.assertEqual(self.differences_found("sales.orders"), (1, 0, 0))

    @soak_only
    def test_problems_of_the_target_and_the_schema_are_found_first(self) -> None:
        user = f"{self.database}_reader"
        self.sql(f"""CREATE ROLE {user} LOGIN REPLICATION; CREATE SCHEMA closed; CREATE TABLE closed.t (id int PRIMARY KEY);
                     CREATE TABLE fine (id int PRIMARY KEY); CREATE TABLE odd (id int PRIMARY KEY, v date);
                     CREATE TABLE keyless (id int, twice int GENERATED ALWAYS AS (2 * id) STORED);
                     CREATE DATABASE {self.mirror}""")
        self.in_target("CREATE TABLE odd (id int PRIMARY KEY, v int)")
        self.start()
        self.assertIn(f"GRANT USAGE ON SCHEMA closed TO {user}; GRANT SELECT ON ALL TABLES", self.attempt_as(user, schema="closed")[1])
        self.assertRegex(self.attempt_as("postgres")[1], "(?s)`keyless`: .* has no primary key.*`odd`: in the target: .*cannot be widened.*'keyless.odd'")
        self.assertEqual(self.in_target("SELECT to_regclass('fine') IS NULL"), [["t"]])

    @soak_only
    def test_managed_services_get_advice_that_works_there(self) -> None:
        """The server is an ordinary one, which only has the roles by which Weir recognizes those services."""
        user = f"{self.database}_reader"
        self.sql(f"CREATE ROLE {user} LOGIN; CREATE TABLE t (id int PRIMARY KEY)")
        self.start()
        for role, advice in (("rds_superuser", f"As the master user, run: GRANT rds_replication TO {user};"),
                             ("cloudsqlsuperuser", f"As a member of cloudsqlsuperuser, run: ALTER ROLE {user} REPLICATION;")):
            self.sql(f"CREATE ROLE {role}")
            said = self.attempt_as(user)[1]
            self.sql(f"DROP ROLE {role}")
            self.assertIn(advice, said)


@soak_only
class FromMariaDb(Trying, MariaDb, kit.Stand, unittest.TestCase):
    @classmethod
    def make_server(cls) -> Server:
        return Server("mariadb", environment={"BINARY_LOG": "1"})

    def test_tables_that_the_user_may_not_read_and_a_short_retention_are_named(self) -> None:
        user = "narrow@'127.0.0.1'"
        self.sql("".join(f"CREATE TABLE {table} (id int PRIMARY KEY);" for table in ("orders", "written", "refunds", "secrets")) +
                 f"CREATE USER {user} IDENTIFIED BY 'weir'; GRANT SELECT ON orders TO {user}; GRANT INSERT ON written TO {user};"
                 "SET GLOBAL binlog_expire_logs_seconds = 3600")
        source = {"type": "mysql-cdc", "hostname": "127.0.0.1", "port": self.server.port, "default-database": "weir", "username": "narrow", "password": "weir"}
        target = {"type": "jdbc", "base-url": self.url(), "default-database": "weir", "username": "weir", "password": "weir"}
        copy = (source, target, "mirror AS DATABASE shop.weir", "EXCLUDING TABLE 'sec.*'")
        self.start()
        self.sql("".join(re.findall(r"run:(.*;)", self.attempt(*copy)[1])))
        has_started, said = self.attempt(*copy)
        self.assertTrue(has_started, said)
        self.await_status("written", state="streaming")
        self.sql("INSERT INTO secrets VALUES (1); INSERT INTO refunds VALUES (1)")
        self.until(lambda: "the table `refunds` is not copied" in " ".join(self.status("--details").split()), "the copy names the table")
        said = " ".join(self.status("--details").split())
        self.assertNotIn("secrets", said)
        self.assertIn("keeps its binlog for less than a day", said)
        self.sql(f"GRANT SELECT ON refunds TO {user}")
        self.await_status("refunds", state="streaming")
        self.assertEqual(self.verify("refunds")["refunds"]["rows"], 1)

    def test_tables_with_cascades_are_named_together(self) -> None:
        self.sql("CREATE DATABASE linked; USE linked; CREATE TABLE parent (id int PRIMARY KEY);" +
                 "".join(f"CREATE TABLE {table} (id int PRIMARY KEY, FOREIGN KEY (id) REFERENCES parent (id) ON DELETE CASCADE);" for table in "ab"))
        login = {"default-database": "weir", "username": "weir", "password": "weir"}
        source = {"type": "mysql-cdc", "hostname": "127.0.0.1", "port": self.server.port, **login}
        rest = ({"type": "jdbc", "base-url": self.url(), **login}, "linked_copy AS DATABASE shop.linked")
        self.start()
        said = " ".join(self.attempt(source, *rest)[1].split())
        self.assertEqual(re.findall(r"(tables? [^:]*): the binlog lacks.*? Add '(.*?)' = '(.*?)' to the source catalog", said),
                         [("tables `a`, `b`", "scan.on-cascade", "ignore")])
        has_started, said = self.attempt({**source, "scan.on-cascade": "ignore"}, *rest)
        self.assertTrue(has_started, said)
        self.assertEqual(sorted(self.verify()), ["a", "b", "parent"])
