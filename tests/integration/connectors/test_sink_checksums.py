"""`weir verify` of upsert sinks that are no CDC targets (docs/internals/verification.md). The oracle is the query in the database."""

import unittest
import urllib.request
from uuid import UUID

import duck
import kit
from copies import Json, PostgresCopy
from databases import MariaDb
from servers import Server, soak_only

# The bank's work changes only the accounts from 0 on.
JOINED = """INSERT INTO accounts SELECT -i, 0, i FROM generate_series(1, 50) AS i;
            CREATE TABLE kinds (kind int PRIMARY KEY, name text); INSERT INTO kinds SELECT i, 'k' || i FROM generate_series(0, 9) AS i;
            CREATE TABLE joined (id int PRIMARY KEY, balance int, name text, tags int[], share float8)"""
COLUMNS = {"id": "INT", "balance": "INT", "name": "STRING", "tags": "ARRAY<INT>", "share": "DOUBLE"}
JOIN = "SELECT id, balance, name, ARRAY[id, kind], CAST(balance AS DOUBLE PRECISION) / 3 FROM accounts JOIN kinds ON MOD(seed, 10) = kind"
SUMS = {"seed": "INT", "total": "BIGINT"}
SUM = "SELECT MOD(seed, 100), SUM(CAST(balance AS BIGINT)) FROM accounts GROUP BY MOD(seed, 100)"
ON_DEMAND: Json = {"sink.verify.interval": "0 s"}


class Checksums(PostgresCopy):
    def join(self, more: Json | None = None, settings: Json | None = None, query: str = JOIN) -> None:
        self.submit([self.source(), self.source("kinds", {"kind": "INT", "name": "STRING"}, "kind"), self.sink("joined", COLUMNS, more=more),
                     f"INSERT INTO joined {query.replace(' PRECISION', '')};"], settings)

    def work_forever(self) -> None:
        self.session("CALL work(10000000, 0.9, 0.002);")

    def result(self, table: str, is_equal: bool = True) -> Json:
        return self.verify(table, is_equal=is_equal)[table]


class IntoPostgres(Checksums, unittest.TestCase):
    def test_drift_in_the_target_of_a_join_is_found(self) -> None:
        self.open_bank()
        self.sql(JOINED)
        self.start()
        self.join()
        self.await_equal(JOIN, "TABLE joined")
        self.assertNotIn("joined", [table["name"] for table in self.cluster.get(f"/jobs/{self.job}").get("tables", [])])
        self.assertEqual({name: (table["comparedWith"], table["rows"]) for name, table in self.verify().items()},
                         {"accounts": ("state", 350), "kinds": ("state", 10), "joined": ("checksums", 350)})
        self.sql("DELETE FROM joined WHERE id BETWEEN -20 AND -1")
        self.assertEqual(self.differences_found("joined", "--repair"), (20, 0, 0))
        self.assertIn("differs from the job's result: at least 20 missing", " ".join(self.status().split()))
        self.sql("UPDATE accounts SET balance = 5 WHERE id < 0")
        self.await_equal(JOIN, "TABLE joined")
        self.result("joined")
        self.assertNotIn("warning", self.status())
        self.sql("UPDATE joined SET tags[2] = 77 WHERE id = -1")
        self.assertEqual(self.differences_found("joined"), (0, 0, 1))
        self.sql("UPDATE accounts SET balance = 6 WHERE id = -1; INSERT INTO joined (id) VALUES (7777)")
        self.until(lambda: self.value("SELECT balance FROM joined WHERE id = -1") == "6", "the row is written again")
        self.assertEqual(self.differences_found("joined"), (0, 1, 0))
        self.assertEqual(self.restarts(), 0)

    def test_constant_writes_hide_no_drift_and_raise_no_false_alarm(self) -> None:
        """(VERIFY-6, VERIFY-7) The sink is in another vertex than its checksums, which pass through a restart and two rescalings."""
        self.open_bank(3000)
        self.sql(JOINED)
        taskmanager = self.start(slots=3)
        self.join({"sink.verify.rows-per-second": 3000, "sink.parallelism": 1}, {"parallelism.default": 3})
        self.await_equal(JOIN, "TABLE joined")
        self.work_forever()
        self.assertGreater(self.result("joined")["skipped"], 0)
        taskmanager.kill()
        self.add_taskmanager(slots=3)
        self.result("joined")
        for parallelism in (2, 3):
            self.resume_job(self.stop_job().splitlines()[0], parallelism)
            self.result("joined")
        self.sql("DELETE FROM joined WHERE id = -1")
        self.assertEqual(self.differences_found("joined"), (1, 0, 0))

    def test_the_option_covers_exactly_once_and_volatile_values_on_a_schedule(self) -> None:
        self.open_bank()
        self.sql(f"CREATE TABLE sums (seed int PRIMARY KEY, total bigint, at float8); {JOINED}")
        self.start()
        options = {"sink.verify.interval": "500 ms", "sink.delivery-guarantee": "exactly-once"}
        self.work_forever()
        self.submit([self.source(), self.sink("sums", {**SUMS, "at": "DOUBLE"}, "seed", options), f"INSERT INTO sums SELECT *, RAND() FROM ({SUM});"],
                    {"parallelism.default": 2})
        for _ in range(2):
            self.result("sums")
        self.sql("INSERT INTO sums VALUES (-5, 1)")
        self.await_status("sums", verdict="different", extra=1, missing=0, different=0)
        self.assertRegex(self.cluster.http("GET", "/metrics")[1], r"numDifferingTables\{.*\} 1\n")

    def test_columns_that_the_server_converts_are_skipped_or_named(self) -> None:
        self.open_bank()
        self.sql("CREATE TABLE odd (seed int PRIMARY KEY, total bigint, j jsonb, c char(5), r numeric(10, 2), u uuid, plain json)")
        self.start()
        columns = {**SUMS, "j": "STRING", "c": "STRING", "r": "DOUBLE", "u": "STRING", "plain": "STRING"}
        document, uuid = "JSON_OBJECT('zz' VALUE n, 'a' VALUE 1)", f"CASE WHEN k = -1 THEN MD5('') ELSE '{UUID(int=1)}' END"
        self.submit([self.source(), self.sink("odd", columns, "seed"),
                     f"INSERT INTO odd SELECT k, n, {document}, 'ab', n / 3e0, {uuid}, {document} FROM ({SUM}) AS t (k, n);"])
        self.await_equal(SUM, "SELECT seed, total FROM odd")
        skipped = {"kind": "skipped", "key": "columns that the server converts: j, c, r"}
        self.assertEqual(self.result("odd")["examples"], [skipped])
        self.sql("UPDATE odd SET total = total + 1 WHERE seed = 1")
        self.assertEqual(self.differences_found("odd"), (0, 0, 1))
        self.sql("UPDATE odd SET total = total - 1 WHERE seed = 1; INSERT INTO accounts VALUES (-1, 1, -1)")
        self.await_equal(SUM, "SELECT seed, total FROM odd")
        self.assertEqual(self.result("odd", False)["examples"], [skipped, {"kind": "different", "key": "perhaps because the server converts u"}])

    def test_a_large_table_passes_through_files_that_are_removed(self) -> None:
        self.sql("CREATE TABLE large (n bigint PRIMARY KEY, c bigint)")
        self.start()
        numbers = kit.NUMBERS.format(rate=1000000).replace("999999999999", "299999")
        endless = kit.NUMBERS.format(rate=1).replace("numbers", "endless")
        self.submit([numbers, endless, self.sink("large", {"n": "BIGINT", "c": "BIGINT"}, "n", {"sink.verify.rows-per-second": 0}),
                     "INSERT INTO large SELECT n, COUNT(*) FROM (SELECT n FROM numbers UNION ALL SELECT n FROM endless) GROUP BY n;"], {"parallelism.default": 2})
        self.until(lambda: self.value("SELECT count(*) FROM large") == "300000", "all rows have arrived")
        self.sql("DELETE FROM large WHERE n IN (1000, 299999)")
        self.assertEqual(self.differences_found("large"), (2, 0, 0))
        folder, = self.cluster.folder.glob(f"**/{self.job}/verify")
        self.until(lambda: not list(folder.iterdir()), "the files are removed")

    def test_a_sink_without_valid_checksums_says_why(self) -> None:
        self.open_bank()
        self.sql(JOINED)
        self.start(slots=4)
        self.join()
        self.await_equal(JOIN, "TABLE joined")
        self.join(settings={"execution.state-recovery.path": self.stop_job().splitlines()[0], "execution.state-recovery.ignore-unclaimed-state": "true"},
                  query=JOIN.replace("/ 3", "/ 4"))
        self.assertIn("because the query has changed", self.result("joined", False)["error"])
        self.cancel()
        self.drop_slot()
        self.join({"sink.delivery-guarantee": "exactly-once"})
        self.assertIn("Set its option 'sink.verify.interval'", self.result("joined", False)["error"])
        self.cancel()
        self.drop_slot()
        self.join(settings={"table.exec.state.ttl": "1 d"})
        self.assertIn("state with a TTL", self.result("joined", False)["error"])
        asking = [self.sink("joined", COLUMNS, more=ON_DEMAND) if "TABLE joined" in text else text for text in self.submitted]
        self.assertRegex(self.weir_run(asking, {"table.exec.state.ttl": "1 d"}).stderr, r"`joined` cannot be verified, since the query\s+has\s+state")


class IntoIceberg(Checksums, unittest.TestCase):
    def test_another_writers_row_is_found(self) -> None:
        duck.connection()
        self.open_bank()
        self.start(slots=4)
        place = {"connector": "iceberg", "catalog-type": "hadoop", "warehouse": self.cluster.folder / "lake", "catalog-database": "shop"}
        self.submit([self.source(), kit.create_table("sums", SUMS, {**place, **ON_DEMAND}, "seed"), f"INSERT INTO sums {SUM};"], {"parallelism.default": 2})
        self.work()
        self.result("sums")
        savepoint = self.stop_job().splitlines()[0]
        self.finish([kit.create_table("sums", SUMS, place, "seed"), "INSERT INTO sums VALUES (-5, 1);"])
        self.resume_job(savepoint, 1)
        self.assertEqual(self.differences_found("sums"), (0, 1, 0))


class IntoMariaDb(Checksums, unittest.TestCase):
    def test_drift_is_found_and_usual_types_raise_no_false_alarm(self) -> None:
        target = MariaDb()
        target.server = Server("mariadb")
        self.addCleanup(target.server.close)
        target.sql("CREATE TABLE sums (seed int PRIMARY KEY, total bigint, price decimal(20, 2), share double, name varchar(20), at datetime(3), flag boolean)")
        columns = {**SUMS, "price": "DECIMAL(20, 2)", "share": "DOUBLE", "name": "STRING", "at": "TIMESTAMP(3)", "flag": "BOOLEAN"}
        self.open_bank()
        self.start()
        self.submit([self.source(), kit.create_table("sums", columns, {"connector": "jdbc", "url": target.url(), "table-name": "sums", **target.login()}, "seed"),
                     ("INSERT INTO sums SELECT k, n, CAST(n * 0.25 AS DECIMAL(20, 2)), n / 3e0, 'n' || CAST(n AS STRING), "
                      f"TIMESTAMP '2026-01-02 03:04:05.678', n > 0 FROM ({SUM}) AS t (k, n);")])
        self.work()
        self.assertEqual(self.result("sums").get("examples", []), [])
        target.sql("UPDATE sums SET name = 'theirs' WHERE seed = 1")
        self.assertEqual(self.differences_found("sums"), (0, 0, 1))


@soak_only
class IntoClickHouse(Checksums, unittest.TestCase):
    def test_a_restart_of_the_server_starts_a_verification(self) -> None:
        """(VERIFY-5)"""
        clickhouse = Server("clickhouse")
        self.addCleanup(clickhouse.close)

        def there(statement: str) -> str:
            request = urllib.request.Request(f"http://{clickhouse.address}/", statement.encode(), {"Authorization": "Basic d2Vpcjp3ZWly"})
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=kit.PATIENCE_S) as answer:
                return str(answer.read().decode())

        self.open_bank()
        self.start()
        self.submit([self.source(),
                     f"CREATE CATALOG ch WITH ('type' = 'clickhouse', 'url' = 'http://{clickhouse.address}', 'username' = 'weir', 'password' = 'weir');",
                     ("CREATE TABLE ch.`default`.sums (PRIMARY KEY (seed) NOT ENFORCED) WITH ('sink.verify.interval' = '1 d') AS "
                      "SELECT COALESCE(MOD(seed, 100), 0) AS seed, SUM(balance) AS total FROM accounts GROUP BY COALESCE(MOD(seed, 100), 0);")])
        self.work()
        self.result("sums")
        there("ALTER TABLE sums DELETE WHERE seed = 1 SETTINGS mutations_sync = 2")
        self.until(lambda: int(there("SELECT uptime()")) > 3, "the next start time will differ by more than its inaccuracy")
        clickhouse.stop()
        clickhouse.start()
        self.session("""INSERT INTO accounts VALUES (-1, 9, 2);
                        DO $$ BEGIN LOOP UPDATE accounts SET balance = balance + 1 WHERE id = -1; COMMIT; PERFORM pg_sleep(0.2); END LOOP; END $$;""")
        self.await_status("sums", verdict="different", missing=1)
