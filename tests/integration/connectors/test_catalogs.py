"""Catalogs of the type jdbc, against PostgreSQL, MariaDB and MySQL."""

import json
import unittest
from typing import Any

import kit
from databases import MariaDb, MySql, Postgres
from servers import soak_only

# Each type, and a value at the edge of its range.
EDGES = {
    "BOOLEAN": "TRUE", "TINYINT": "CAST(-128 AS TINYINT)", "SMALLINT": "CAST(32767 AS SMALLINT)", "INT": "2147483647",
    "BIGINT": "9223372036854775807", "FLOAT": "CAST(0.1 AS FLOAT)", "DOUBLE": "1.7976931348623157E308",
    "DECIMAL(38, 10)": "1234567890123456789012345678.0123456789", "VARCHAR(3)": "'é🚗 '", "STRING": "'it''s \\ \"x\"'",
    "BYTES": "X'00ff'", "DATE": "DATE '9999-12-31'", "TIME(3)": "TIME '23:59:59.999'",
    "TIMESTAMP(6)": "TIMESTAMP '1969-12-31 23:59:59.999999'", "TIMESTAMP_LTZ(3)": "TO_TIMESTAMP_LTZ(1700000000123, 3)",
}


class Catalogs(kit.Stand):
    scheme: str
    database: str
    quote: str
    own_columns: dict[str, tuple[str, str, object]]  # the database's type: a literal, Weir's type, and the value as JSON

    def catalog(self, **more: str) -> str:
        options = {"type": "jdbc", "base-url": f"jdbc:{self.scheme}://{self.server.address}", "default-database": self.database,
                   **self.login(), **more}
        return "CREATE CATALOG db WITH (" + ", ".join(f"'{key}' = '{value}'" for key, value in options.items()) + ");"

    def post(self, text: str, status: int = 200, path: str = "/sql", **members: object) -> Any:
        got, answer = self.cluster.http("POST", path, json.dumps({"text": text, **members}).encode(), "application/json")
        self.assertEqual(got, status, answer)
        return json.loads(answer)

    def rows(self, text: str) -> list[list[object]]:
        """The rows of the script's last statement, which may be a SELECT."""
        result = self.post(f"SET 'table.local-time-zone' = 'UTC'; {self.catalog()} USE CATALOG db; {text}")["results"][-1]
        rows = result.get("rows", [])

        def has_ended() -> bool:
            page = self.cluster.get(f"/sql/results/{result['resultId']}?from={len(rows)}")
            rows.extend(page["rows"])
            self.assertEqual(page["failure"], None)
            return bool(page["state"] == "FINISHED")

        if result["kind"] == "SELECT":
            self.until(has_ended, "the query ends")
        return [[value for name, value in row.items() if name != "op"] for row in rows]

    def run_script(self, *statements: str) -> None:
        self.finish([self.catalog(), "USE CATALOG db; SET 'table.dml-sync' = 'true';", *statements])

    def test_nobody_types_a_column(self) -> None:
        self.start()
        names = [f"c{number}" for number in range(len(self.own_columns))]
        odd = self.quote + "Odd' \\ ;--".replace(self.quote, 2 * self.quote) + self.quote
        self.sql(f"""CREATE TABLE {odd} (id int PRIMARY KEY, {', '.join(map(' '.join, zip(names, self.own_columns, strict=True)))});
                     INSERT INTO {odd} VALUES (1, {', '.join(literal for literal, _, _ in self.own_columns.values())})""")
        name = "`Odd' \\ ;--`"
        self.assertIn([self.database], self.rows("SHOW DATABASES"))
        self.assertIn([name.strip("`")], self.rows("SHOW TABLES"))
        described = self.rows(f"DESCRIBE {name}")
        self.assertEqual(described[0][:4], ["id", "INT", "FALSE", "PRI(id)"])
        self.assertEqual([row[1] for row in described[1:]], [kind for _, kind, _ in self.own_columns.values()])
        expected = [[1, *(value for _, _, value in self.own_columns.values())]]
        self.assertEqual(self.rows(f"SELECT * FROM {name}"), expected)

        edges = ", ".join(f"CAST({value} AS {kind}) AS `{kind}`" for kind, value in EDGES.items())
        keys = "(VALUES ('a'), ('A'), ('a ')) AS spellings (k)"  # a usual collation of MySQL would merge them
        self.run_script(f"CREATE TABLE made.`edge's` (PRIMARY KEY (k) NOT ENFORCED) AS SELECT CAST(k AS STRING) AS k, {edges} FROM {keys};",
                        f"CREATE DATABASE twin AS DATABASE {self.database} INCLUDING TABLE 'Odd.*';")
        differences = " OR ".join(f"CAST(`{kind}` AS {kind}) IS DISTINCT FROM CAST({value} AS {kind})" for kind, value in EDGES.items())
        self.assertEqual(sorted(self.rows(f"SELECT k, {differences} FROM made.`edge's`")), [["A", False], ["a", False], ["a ", False]])
        self.assertEqual(self.rows(f"SELECT * FROM twin.{name}"), expected)

    @soak_only
    def test_a_table_that_exists_is_widened_and_never_replaced(self) -> None:
        self.start()
        self.post(f"{self.catalog()} USE CATALOG db; CREATE TABLE grows (k INT, d DECIMAL(4, 1), old INT, PRIMARY KEY (k) NOT ENFORCED)")
        self.sql("INSERT INTO grows VALUES (1, 111.5, 7)")
        query = "grows (PRIMARY KEY (k) NOT ENFORCED) AS SELECT 5000000000 AS k, 6.789 AS d, 'x' AS more"
        self.fails([self.catalog(), f"USE CATALOG db; CREATE TABLE {query}"], "`grows` exists already")
        self.run_script(f"CREATE TABLE IF NOT EXISTS {query};", f"CREATE TABLE IF NOT EXISTS {query};")
        self.assertEqual(self.sql("SELECT * FROM grows ORDER BY k"), [["1", "111.500", "7", "NULL"], ["5000000000", "6.789", "NULL", "x"]])
        for key, columns, why in (("k", "1 AS k, 'x' AS d", '"d" of .*grows is .* cannot be widened'), ("d", "1.5 AS d", "another primary key")):
            self.fails([self.catalog(), f"USE CATALOG db; CREATE TABLE IF NOT EXISTS grows (PRIMARY KEY ({key}) NOT ENFORCED) AS SELECT {columns}"], why)

    @soak_only
    def test_a_repeated_request_and_a_release_find_their_own_table(self) -> None:
        self.start()
        text = (f"SET 'execution.checkpointing.interval' = '200 ms'; {self.catalog()} {kit.NUMBERS.format(rate=100)}"
                f"CREATE TABLE db.{self.database}.beside (n INT);"
                f"CREATE TABLE db.{self.database}.counted (PRIMARY KEY (n) NOT ENFORCED) AS SELECT n FROM numbers;")
        self.job = self.post(text, requestId="once")["results"][-1]["jobId"]
        self.await_checkpoint()
        self.assertEqual(self.post(text, requestId="once")["results"][-1]["jobId"], self.job)
        changed = self.cluster.write("changed.sql", text.replace("SELECT n FROM", "SELECT n, 2 * n AS twice FROM"))
        result = self.cluster.weir("release", self.job, str(changed), timeout_s=kit.PATIENCE_S)
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
        self.until(lambda: self.sql("SELECT COUNT(twice) FROM counted") != [["0"]], "the new column is written")

    @soak_only
    def test_the_way_back_to_the_release_that_made_a_table_keeps_the_state(self) -> None:
        self.start()
        text = (f"SET 'execution.checkpointing.interval' = '200 ms'; SET 'pipeline.name' = 'back'; {self.catalog()} {kit.NUMBERS.format(rate=100)}"
                f"CREATE TABLE db.{self.database}.sums (PRIMARY KEY (k) NOT ENFORCED) AS SELECT n % 3 AS k, COUNT(*) AS c FROM numbers GROUP BY n % 3;")
        self.job = self.post(text)["results"][-1]["jobId"]
        self.await_checkpoint()
        as_insert = text.replace("CREATE TABLE db.", "INSERT INTO db.").replace("(PRIMARY KEY (k) NOT ENFORCED) AS", "")
        for words in ([self.cluster.write("same.sql", text + " -- again")], [self.cluster.write("insert.sql", as_insert)], ["--back", "1"]):
            result = self.cluster.weir("release", "back", *map(str, words), timeout_s=kit.PATIENCE_S)
            self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
            self.assertNotRegex(result.stdout + result.stderr, "no longer exists|may not end up")

    @soak_only
    def test_a_user_without_the_right_is_told(self) -> None:
        self.start()
        self.sql(self.add_reader)
        text = f"{self.catalog(username='reader', password=kit.PASSWORD)} USE CATALOG db; CREATE TABLE forbidden (a INT)"
        self.assertIn("denied", self.post(text, 400)["errors"][0])


class PostgresCatalogs(Postgres, Catalogs, unittest.TestCase):
    add_reader = "CREATE USER reader; REVOKE CREATE ON SCHEMA public FROM PUBLIC"
    own_columns = {  # noqa: RUF012
        "numeric": ("1e-40", "STRING", "0." + 39 * "0" + "1"), "numeric(5,2)": ("123.45", "DECIMAL(5, 2)", 123.45),
        "char(3)": ("'a'", "VARCHAR(3)", "a"), "jsonb": ("'[1]'", "STRING", "[1]"), "oid": ("4294967295", "BIGINT", 4294967295),
        "int2[]": ("'{1,NULL}'", "ARRAY<SMALLINT>", [1, None]), "text[]": ("'{\"a,b\"}'", "ARRAY<STRING>", ["a,b"]),
        "interval": ("'1 day'", "STRING", "1 day"), "boolean": ("NULL", "BOOLEAN", None),
    }

    @soak_only
    def test_the_sql_gateway_keeps_a_catalog_in_its_session(self) -> None:
        def ask(path: str, body: object) -> Any:
            return json.loads(self.cluster.http("POST", path, json.dumps(body).encode(), "application/json")[1])

        self.start()
        session = f"/v2/sessions/{ask('/v2/sessions', {})['sessionHandle']}"
        for statement in (self.catalog(), "USE CATALOG db", "CREATE TABLE by_gateway (a INT)", "SHOW TABLES LIKE 'by%'"):
            operation = f"{session}/operations/{ask(f'{session}/statements', {'statement': statement})['operationHandle']}"
            self.until(lambda path=operation: self.cluster.get(f"{path}/status")["status"] == "FINISHED", statement)
        self.assertEqual([row["fields"] for row in self.cluster.get(f"{operation}/result/0")["results"]["data"]], [["by_gateway"]])

    def test_a_stored_catalog_shows_no_password(self) -> None:
        self.start()
        self.sql("CREATE SCHEMA sales; CREATE TABLE sales.days (day date NOT NULL UNIQUE)")
        self.post(f"USE CATALOG cluster; {self.catalog(password=kit.PASSWORD)}")
        shown = self.post("DESCRIBE db.postgres.`sales.days`; SHOW CREATE TABLE db.postgres.`sales.days`; SHOW CREATE CATALOG db; DESCRIBE CATALOG db")
        self.assertEqual(shown["results"][0]["rows"][0]["key"], "PRI(day)")
        self.assertIn("did you mean `day`", self.post("SELECT dya FROM db.postgres.`sales.days`", path="/sql/check")["problems"][0]["text"])
        listed = self.cluster.get("/catalog")
        self.assertEqual(([catalog["name"] for catalog in listed["catalogs"]], listed["objects"]), (["db"], []))
        self.server.kill()
        refusal = self.post("SHOW TABLES FROM db.postgres", 400)
        self.assertIn(f"{self.server.address}/postgres", refusal["errors"][0])
        logs = [path.read_text() for path in self.cluster.folder.glob("*.log")]
        self.assertEqual([text for text in [json.dumps([shown, listed, refusal]), *logs] if kit.PASSWORD in text], [])


class OfMySql(Catalogs):
    add_reader = f"CREATE USER reader@'127.0.0.1' IDENTIFIED BY '{kit.PASSWORD}'; GRANT SELECT ON weir.* TO reader@'127.0.0.1'"
    own_columns = {  # noqa: RUF012
        "tinyint(1)": ("2", "TINYINT", 2), "int unsigned": ("4294967295", "BIGINT", 4294967295), "year": ("2155", "INT", 2155),
        "bigint unsigned": ("18446744073709551615", "DECIMAL(20, 0)", 18446744073709551615), "bit(1)": ("1", "BOOLEAN", True),
        "bit(9)": ("511", "BIGINT", 511), "decimal(65,0)": ("1" * 65, "STRING", "1" * 65), "enum('a','b')": ("'b'", "STRING", "b"),
        "text": ("'x'", "STRING", "x"), "varchar(300)": ("'y'", "VARCHAR(300)", "y"), "json": ("'[1]'", "STRING", "[1]"),
    }

    def test_a_widened_column_keeps_all_but_its_type(self) -> None:
        self.start()
        self.sql(r"""CREATE TABLE kept (k smallint unsigned AUTO_INCREMENT PRIMARY KEY COMMENT 'it''s,\n  `n` int \\', n smallint NOT NULL DEFAULT -7,
                     s varchar(9) CHARACTER SET latin1 DEFAULT 'a'', b' COMMENT ' DEFAULT 0', b varbinary(3) DEFAULT X'410027',
                     t datetime DEFAULT CURRENT_TIMESTAMP ON UPDATE CURRENT_TIMESTAMP, d decimal(3, 1) DEFAULT (1 + 2))""")
        attributes = ("SELECT HEX(column_comment), is_nullable, collation_name, extra LIKE '%auto_increment%', extra LIKE '%on update%' "
                      "FROM information_schema.columns WHERE table_name = 'kept' ORDER BY ordinal_position")
        before = self.sql(attributes)
        self.run_script("CREATE TABLE IF NOT EXISTS kept (PRIMARY KEY (k) NOT ENFORCED) AS SELECT CAST(5000000000 AS BIGINT) AS k, 70000 AS n, "
                        "CAST('x' AS STRING) AS s, CAST(X'00' AS BYTES) AS b, TIMESTAMP '2020-01-02 03:04:05.678' AS t, 123.45 AS d;")
        self.assertEqual(self.sql(attributes), before)
        self.sql("INSERT INTO kept () VALUES ()")
        self.assertEqual(self.sql("SELECT k, n, s, HEX(b), YEAR(t) > 2020, d FROM kept ORDER BY k"),
                         [["5000000000", "70000", "x", "00", "0", "123.45"], ["5000000001", "-7", "a', b", "410027", "1", "3.00"]])
        no_counter = "USE CATALOG db; CREATE TABLE IF NOT EXISTS kept (PRIMARY KEY (k) NOT ENFORCED) AS SELECT CAST(1 AS DECIMAL(30, 0)) AS k;"
        self.fails([self.catalog(), no_counter], "has failed")

    def test_a_geometry_is_bytes(self) -> None:
        self.start()
        self.sql("CREATE TABLE places (id int PRIMARY KEY, spot point)")
        self.assertRegex(str(self.post(f"{self.catalog()} DESCRIBE db.weir.places", 200)), "spot.{1,20}BYTES")


@soak_only
class MariaDbCatalogs(MariaDb, OfMySql, unittest.TestCase):
    pass


@soak_only
class MySqlCatalogs(MySql, OfMySql, unittest.TestCase):
    pass
