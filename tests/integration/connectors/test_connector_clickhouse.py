"""The connector clickhouse against the real engine."""

import json
import re
import shutil
import unittest
import urllib.error
import urllib.request
from typing import Any

import kit
import kit_sink
import kit_values
from servers import soak_only

TYPES = {"BOOLEAN": "Bool", "TINYINT": "Int8", "SMALLINT": "Int16", "INT": "Int32", "BIGINT": "Int64", "FLOAT": "Float32",
         "DOUBLE": "Float64", "DECIMAL(38, 10)": "Decimal(38, 10)", "STRING": "String", "BYTES": "String", "DATE": "Date32",
         "TIME": "Time", "TIMESTAMP(3)": "DateTime64(3, 'UTC')", "TIMESTAMP_LTZ(3)": "DateTime64(3, 'UTC')"}
KEYED = "_version UInt64, _deleted UInt8) ENGINE = ReplacingMergeTree(_version, _deleted)"
WINDOW = "SETTINGS non_replicated_deduplication_window = 10000"
Row = dict[str, Any]


@soak_only
class ClickHouse(kit.Described, kit.Stand):
    server_name = "clickhouse"
    guarantee = "exactly-once"
    rate = 730  # so that no request ends just where a key of the kit has its last value

    def sql(self, statement: str) -> str:
        request = urllib.request.Request(f"http://{self.server.address}/", statement.encode(), {"Authorization": "Basic d2Vpcjp3ZWly"})
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=kit.PATIENCE_S) as answer:
                return str(answer.read().decode())
        except urllib.error.HTTPError as error:
            raise AssertionError(error.read().decode()) from None

    def options(self, target: kit.Target) -> Row:
        return {"connector": "clickhouse", "url": f"http://{self.server.address}", "table-name": target.name, "username": "weir",
                "password": "weir", "sink.delivery-guarantee": self.guarantee, "sink.flush-interval": "0 s"}

    def create(self, target: kit.Target) -> None:
        columns = ", ".join(f"{name} {TYPES[kind] if name == 'k' else f'Nullable({TYPES[kind]})'}" for name, kind in target.columns.items())
        self.sql(f"CREATE TABLE {target.name} ({columns}" + (f", {KEYED} ORDER BY k" if target.key else f") ENGINE = MergeTree ORDER BY k {WINDOW}"))

    def read(self, target: kit.Target) -> list[Row]:
        values = ", ".join(f"base64Encode({name}) AS {name}" if kind == "BYTES" else name for name, kind in target.columns.items())
        lines = self.sql(f"SELECT {values} FROM {target.name} {'FINAL' if target.key else ''} FORMAT JSONEachRow")
        return [kit_values.json_row(line) for line in lines.split("\n") if line]

    def refuse(self, target: kit.Target, k: int) -> None:
        self.sql(f"ALTER TABLE {target.name} ADD CONSTRAINT c CHECK k != {k}")

    def wrong_options(self, _: kit.Target) -> list[tuple[Row, str]]:
        return [({"table-name": "nothing"}, '"table-name"'), ({"database-name": "nothing"}, '"database-name"'), ({"password": "x"}, '"password"')]

    def secret_options(self, _: kit.Target) -> Row:
        return {"password": kit.SECRET}


class ClickHouseByKey(ClickHouse, kit_sink.BadRows, kit_sink.Protected, kit_sink.ByKey, unittest.TestCase):
    protection = "clickhouse.no_version"
    held_request = 1

    def test_rows_of_a_lost_attempt_are_taken_back(self) -> None:
        """They were never written, since no checkpoint had them."""
        taskmanager = self.start()
        self.stream({"execution.checkpointing.interval": "1 h"})
        self.until(lambda: any(vertex["metrics"]["write-records"] for vertex in self.cluster.get(f"/jobs/{self.job}")["vertices"]), "rows flow")
        taskmanager.kill()
        self.assertEqual(self.in_server(self.streamed), [])


class ClickHouseByToken(ClickHouse, kit_sink.BadRows, kit_sink.ExactlyOnce, unittest.TestCase):
    protection = "sink.no_names"


class ClickHouseWindow(ClickHouse, unittest.TestCase):
    """The table of these tests remembers 1,000 inserts, and another writer makes more while the job is away."""

    engine = "MergeTree ORDER BY k SETTINGS non_replicated_deduplication_window = 1000"
    rows = tuple({"k": k, "v": k} for k in range(10))

    def die_at(self, failpoint: str, settings: Row | None = None, switch: str | None = None, refused: int | None = None,
               views: tuple[str, ...] = ()) -> None:
        self.table = kit.Target(f"own_{next(kit.SERIAL)}", kit_sink.COLUMNS, None)
        self.sql(f"CREATE TABLE {self.table.name} (k Int64, v Int64) ENGINE = {self.engine.format(name=self.table.name)}")
        for statement in views:
            self.sql(statement.format(self.table.name))
        if refused is not None:
            self.refuse(self.table, refused)
        doomed = self.start(failpoint=failpoint, switch=switch)
        doomed.killed = True
        self.submit(self.script({"on-error": "skip"}), settings)
        self.until(lambda: not doomed.alive(), f"the TaskManager dies at {failpoint}")

    def script(self, more: Row) -> list[str]:
        return [self.files("given", kit_sink.COLUMNS, self.rows), self.outside(self.table, more), "INSERT INTO outside SELECT * FROM given;"]

    def crowd_out(self, suffix: str = "") -> None:
        self.sql(f"INSERT INTO {self.table.name}{suffix} SELECT -1 - number, 0 FROM numbers(1010) "
                 "SETTINGS max_block_size = 1, min_insert_block_size_rows = 1, deduplicate_insert_select = 'enable_even_for_bad_queries'")

    def copies(self, suffix: str = "") -> list[int]:
        return [int(k) for k in self.sql(f"SELECT k FROM {self.table.name}{suffix} WHERE k >= 0 ORDER BY k").split()]

    def await_finished(self, switch: str | None = None) -> None:
        self.add_taskmanager(switch=switch)
        self.assertEqual(self.cluster.wait_state(self.job, "FINISHED", "FAILED", deadline_s=kit.PATIENCE_S), "FINISHED", self.status())

    def await_doubt(self) -> str:
        """Returns a savepoint of the failed job."""
        self.add_taskmanager()
        self.assertEqual(self.cluster.wait_state(self.job, "FINISHED", "FAILED", deadline_s=kit.PATIENCE_S), "FAILED")
        self.assertRegex(self.status(), "may have forgotten the insert .*-0-.*'skip' if it has those rows, else 'repeat'")
        result = self.cluster.weir("savepoint", "--from", self.job, str(self.cluster.folder / "saved"), timeout_s=kit.PATIENCE_S)
        self.assertEqual(result.returncode, 0, result.stderr)
        return str(result.stdout.strip())

    def go_on(self, savepoint: str, more: Row) -> None:
        self.submit(self.script(more), {"execution.state-recovery.path": savepoint})
        self.assertEqual(self.cluster.wait_state(self.job, "FINISHED", "FAILED", deadline_s=kit.PATIENCE_S), "FINISHED", self.status())

    def test_an_answered_insert_is_not_repeated(self) -> None:
        self.die_at("writer.after_answer:1")
        self.crowd_out()
        self.await_finished()
        self.assertEqual(self.copies(), list(range(10)))
        self.until(lambda: not list(self.cluster.folder.glob(f"**/{self.job}/sent")), "the record goes with the job")

    def test_without_the_record_it_is_doubled(self) -> None:
        self.die_at("writer.after_answer:1", switch="clickhouse.no_record")
        self.crowd_out()
        self.await_finished("clickhouse.no_record")
        self.assertEqual(self.copies(), sorted(2 * list(range(10))))

    def test_an_insert_without_an_answer_is_repeated_within_the_window(self) -> None:
        for failpoint in ("clickhouse.before_insert:1", "clickhouse.after_insert:1"):
            self.die_at(failpoint)
            self.await_finished()
            self.assertEqual(self.copies(), list(range(10)))
            self.assertNotIn("twice", self.status())

    def test_a_part_of_a_divided_request_is_repeated_as_it_was(self) -> None:
        """The whole is refused, its first half is stored, and then the reason for the refusal is dropped."""
        self.die_at("clickhouse.after_insert:2", refused=8)
        self.assertEqual(self.copies(), list(range(5)))
        self.sql(f"ALTER TABLE {self.table.name} DROP CONSTRAINT c")
        self.await_finished()
        self.assertEqual(self.copies(), list(range(10)))

    def test_beyond_the_window_the_job_ends_and_the_user_decides(self) -> None:
        for failpoint, remedy in (("clickhouse.before_insert:1", "repeat"), ("clickhouse.after_insert:1", "skip")):
            self.die_at(failpoint)
            self.crowd_out()
            savepoint = self.await_doubt()
            self.fails([f"SET 'execution.state-recovery.path' = '{savepoint}';", *self.script({})], "may have forgotten.*else 'repeat'")
            self.go_on(savepoint, {"sink.on-doubt": remedy})
            self.assertEqual(self.copies(), list(range(10)))
            self.assertIn('as "sink.on-doubt" says', self.status())

    def die_with_views(self, engine: str) -> None:
        """The rows pass a view with a named target that keeps nothing, and end in one with a table of its own."""
        self.die_at("clickhouse.after_insert:1", views=("CREATE TABLE `{0} between` AS {0} ENGINE = Null",
                                                        "CREATE VIEW {0}_plain AS SELECT * FROM {0}",
                                                        "CREATE MATERIALIZED VIEW {0}_first TO `{0} between` AS SELECT * FROM {0}",
                                                        "CREATE MATERIALIZED VIEW {0}_last ENGINE = " + engine + " AS SELECT * FROM `{0} between`"))

    def test_a_view_that_remembers_drops_the_repeat(self) -> None:
        self.die_with_views(self.engine)
        self.await_finished()
        self.assertEqual(self.copies("_last"), list(range(10)))
        self.assertNotIn("twice", self.status())

    def test_a_view_without_a_window_gets_no_repeat(self) -> None:
        self.die_with_views("MergeTree ORDER BY k")
        savepoint = self.await_doubt()
        self.assertIn("which would store a retried insert twice", self.status())
        self.go_on(savepoint, {"sink.on-doubt": "skip"})
        self.assertEqual(self.copies("_last"), list(range(10)))

    def test_a_view_that_has_forgotten_gets_no_repeat(self) -> None:
        self.die_with_views(self.engine)
        self.crowd_out("_last")
        self.await_doubt()
        self.assertIn("a view's target may have forgotten", self.status())
        self.assertEqual(self.copies("_last"), list(range(10)))

    def test_many_asynchronous_inserts_in_one_part_leave_a_repeat_without_proof(self) -> None:
        """This engine has none, so the switch counts each row as one."""
        self.die_at("clickhouse.after_insert:1", switch="clickhouse.rows_are_async")
        self.sql(f"INSERT INTO {self.table.name} SELECT -1 - number, 0 FROM numbers(1010)")
        self.await_finished("clickhouse.rows_are_async")
        self.assertRegex(self.status("--details"), "may have rows twice.*async_insert = 0")

    def wake_late(self, failpoint: str) -> Any:
        """A TaskManager is frozen at the failpoint until another has finished the job, and the table has forgotten the insert."""
        self.table = kit.Target(f"own_{next(kit.SERIAL)}", kit_sink.COLUMNS, None)
        self.sql(f"CREATE TABLE {self.table.name} (k Int64, v Int64) ENGINE = {self.engine}")
        go = self.server.folder / self.table.name
        late = self.start(("heartbeat.timeout=3 s",), failpoint=f"{failpoint}:1:until:{go}")
        self.submit(self.script({}))
        self.until(lambda: f"name={failpoint}" in late.log_path.read_text(), "the insert is held")
        late.freeze()
        self.await_finished()
        self.crowd_out()
        go.touch()
        return late

    def test_a_taskmanager_that_wakes_late_sends_nothing(self) -> None:
        late = self.wake_late("clickhouse.before_insert")
        self.cluster.jobmanager.freeze()  # so that no cancellation is faster than the insert
        late.thaw()
        self.until(lambda: "name=writer.after_answer" in late.log_path.read_text(), "the request has ended")
        self.cluster.jobmanager.thaw()
        self.assertEqual(self.copies(), list(range(10)))

    def test_a_taskmanager_that_froze_inside_an_insert_says_so(self) -> None:
        late = self.wake_late("clickhouse.after_insert")
        late.thaw()
        self.until(lambda: "during a slow insert" in late.log_path.read_text(), "the warning")

    def test_a_savepoint_whose_record_is_gone_warns(self) -> None:
        self.die_at("clickhouse.before_insert:1")
        self.crowd_out()
        savepoint = self.await_doubt()
        (folder,) = self.cluster.folder.glob(f"**/{self.job}/sent")
        shutil.rmtree(folder)
        self.go_on(savepoint, {})
        self.assertIn("record of sent inserts is gone", self.status())


class ClickHouseAtLeastOnce(ClickHouse, kit_sink.ByVersion, unittest.TestCase):
    guarantee = "at-least-once"
    protection = "clickhouse.no_version"


class ClickHouseTables(ClickHouse, unittest.TestCase):
    def setUp(self) -> None:
        super().setUp()
        self.start()

    def table(self, columns: dict[str, str], definition: str, key: str | None = None) -> kit.Target:
        target = kit.Target(f"own_{next(kit.SERIAL)}", columns, key)
        self.sql(f"CREATE TABLE {target.name} ({definition}")
        return target

    def copy(self, target: kit.Target, rows: list[Row], more: Row | None = None) -> list[str]:
        self.cluster.write(f"{target.name}/rows.json", "".join(json.dumps(row) + "\n" for row in rows))
        return [self.files(target.name, target.columns), self.outside(target, more), f"INSERT INTO outside SELECT * FROM {target.name};"]

    def test_the_privileges_of_the_manual_are_enough(self) -> None:
        for key, definition in (("k", f"k Int32, {KEYED} ORDER BY k"), (None, f"k Int32) ENGINE = MergeTree ORDER BY k {WINDOW}")):
            target = self.table({"k": "INT"}, definition, key)
            self.finish(self.copy(target, [{"k": 1}], {"username": "narrow"}))
            self.assertEqual(self.read(target), [{"k": 1}])
        self.fails(self.copy(self.table({"k": "INT"}, "k Int32) ENGINE = MergeTree ORDER BY k"), [{"k": 1}], {"username": "narrow"}), "MODIFY SETTING")

    def test_nested_and_special_types_arrive(self) -> None:
        cases: list[tuple[str, str, Any, str]] = [
            ("ARRAY<INT>", "Array(Nullable(Int16))", [1, None], "[1,NULL]"),
            ("MAP<STRING, ARRAY<DOUBLE>>", "Map(LowCardinality(String), Array(Float64))", {"a": [0.5], "b": []}, "{'a':[0.5],'b':[]}"),
            ("MULTISET<STRING>", "Map(String, UInt32)", {"a": 2}, "{'a':2}"),
            ("ROW<`a b` INT, c ROW<d DATE>>", "Tuple(`a b` Nullable(Int8), c Tuple(Date))", {"c": {"d": "2149-06-06"}}, "(NULL,('2149-06-06'))"),
            ("STRING", "UUID", "61f0c404-5cb3-11e7-907b-a6006ad3dba0", "61f0c404-5cb3-11e7-907b-a6006ad3dba0"),
            ("STRING", "IPv4", "10.1.2.3", "10.1.2.3"),
            ("STRING", "IPv6", "2001:db8::1", "2001:db8::1"),
            ("STRING", "Enum16('it''s' = -300, 'b' = 1)", "it's", "it's"),
            ("STRING", "FixedString(2)", "de", "de"),
            ("STRING", "JSON", '{"a": "b"}', '{"a":"b"}'),
            ("DECIMAL(20, 0)", "UInt64", 2**64 - 1, str(2**64 - 1)),
            ("DECIMAL(5, 2)", "Decimal(76, 50)", -1.25, "-1.25"),
            ("BIGINT", "Int256", -5, "-5"),
            ("TIME(0)", "Time64(9)", "23:59:59", "23:59:59.000000000"),
            ("TIMESTAMP(0)", "DateTime('Asia/Tokyo')", "2026-01-02 03:04:05", "2026-01-02 03:04:05"),
            ("TIMESTAMP_LTZ(6)", "DateTime64(9, 'Asia/Tokyo')", "2026-01-02 03:04:05.123456Z", "2026-01-02 12:04:05.123456000"),
        ]
        definition = ", ".join(f"c{i} {case[1]}" for i, case in enumerate(cases))
        target = self.table({f"c{i}": case[0] for i, case in enumerate(cases)}, f"{definition}) ENGINE = MergeTree ORDER BY tuple() {WINDOW}")
        self.finish(self.copy(target, [{f"c{i}": case[2] for i, case in enumerate(cases)}]))
        self.assertEqual(self.sql(f"SELECT * FROM {target.name} FORMAT TSVRaw").rstrip("\n").split("\t"), [case[3] for case in cases])

    def test_a_table_that_would_get_wrong_rows_is_refused(self) -> None:
        for key, definition, pattern in (
                ("k", "k Int64, v Int64) ENGINE = ReplacingMergeTree ORDER BY k", r"ReplacingMergeTree\(_version, _deleted\)"),
                ("k", f"k Int64, v Int64, {KEYED} ORDER BY (k, v)", "sorting key"),
                ("k", f"k Int64, v Int64, {KEYED} ORDER BY intDiv(k, 2)", "sorting key"),
                ("k", f"k Int64, v Int64, {KEYED} ORDER BY k PARTITION BY v % 3", "another partition"),
                (None, "k Int64, v Int64) ENGINE = MergeTree ORDER BY k", "MODIFY SETTING non_replicated_deduplication_window"),
                (None, f"k Int64, v Int64) ENGINE = SummingMergeTree ORDER BY k {WINDOW}", "engine SummingMergeTree"),
                (None, f"k Int64, v Int64 MATERIALIZED k) ENGINE = MergeTree ORDER BY k {WINDOW}", "do not declare it"),
                (None, f"k Int64, v Date) ENGINE = MergeTree ORDER BY k {WINDOW}", "declared as BIGINT, but is Date")):
            with self.subTest(definition):
                self.fails(self.copy(self.table(kit_sink.COLUMNS, definition, key), [{"k": 1, "v": 1}]), pattern)

    def test_a_value_that_does_not_fit_is_a_bad_row(self) -> None:
        target = self.table({"k": "BIGINT", "v": "BIGINT", "j": "STRING"},
                            f"k Int64, v UInt8, j JSON) ENGINE = MergeTree ORDER BY k PARTITION BY k {WINDOW}")
        rows: list[Row] = [{"k": k, "v": {3: 256, 5: None}.get(k, 1), "j": "{" if k == 7 else "{}"} for k in range(250)]
        self.fails(self.copy(target, rows), "UInt8: the value is out of its range")
        self.sql(f"TRUNCATE TABLE {target.name}")
        self.finish(self.copy(target, rows, {"on-error": "skip"}))
        self.assertEqual(self.sql(f"SELECT k FROM {target.name} ORDER BY k").split(), [str(k) for k in range(250) if k not in (3, 5, 7)])

    def test_a_column_that_cuts_values_warns_and_in_a_key_refuses(self) -> None:
        columns, rows = {"t": "TIMESTAMP(3)"}, [{"t": "2026-01-02 03:04:05.678"}]
        self.submit(self.copy(self.table(columns, f"t DateTime) ENGINE = MergeTree ORDER BY t {WINDOW}"), rows))
        self.until(lambda: "cuts the fractions" in self.status(), "the warning")
        self.fails(self.copy(self.table(columns, f"t DateTime, {KEYED} ORDER BY t", "t"), rows), "two keys could become one")

    def test_a_failing_view_does_not_double_rows(self) -> None:
        target = self.target(kit_sink.COLUMNS)
        copied = self.target(kit_sink.COLUMNS)
        self.refuse(copied, 3)
        self.sql(f"CREATE MATERIALIZED VIEW {target.name}_view TO {copied.name} AS SELECT * FROM {target.name}")
        rows = [{"k": k, "v": k} for k in range(8)]
        self.submit(self.copy(target, rows, {"on-error": "skip"}))
        self.until(lambda: re.search("FINISHED|waiting.*materialized view", self.status()), "the server has refused")
        self.sql(f"ALTER TABLE {copied.name} DROP CONSTRAINT c")
        self.cluster.wait_state(self.job, "FINISHED", deadline_s=kit.PATIENCE_S)
        self.assert_same_rows(self.in_server(target), rows)
        self.assert_same_rows(self.in_server(copied), rows)

    def test_an_altered_type_is_followed_and_fast_checkpoints_make_few_inserts(self) -> None:
        target = self.table(kit_sink.COLUMNS, f"k Int64, v Int32) ENGINE = MergeTree ORDER BY k {WINDOW}")
        self.submit([kit.NUMBERS.format(rate=200), self.outside(target, {"sink.flush-interval": "2 s"}),
                     "INSERT INTO outside SELECT n, -n FROM numbers;"], {"execution.checkpointing.interval": "100 ms"})
        self.until(lambda: self.read(target), "the first rows")
        self.sql(f"ALTER TABLE {target.name} MODIFY COLUMN v Nullable(Int64)")
        goal = len(self.read(target)) + 600
        self.until(lambda: len(self.read(target)) > goal, "rows of the new type")
        self.cancel()
        rows = self.in_server(target)
        self.assert_same_rows(rows, [{"k": k, "v": -k} for k in range(len(rows))])
        inserts = int(self.sql(f"SELECT max(max_block_number) FROM system.parts WHERE table = '{target.name}'"))
        self.assertLess(inserts, 4 + self.cluster.get(f"/jobs/{self.job}")["duration"] / 1500)

    def test_a_catalog_makes_describes_and_widens_tables(self) -> None:
        catalog = (f"CREATE CATALOG olap WITH ('type' = 'clickhouse', 'url' = 'clickhouse://{self.server.address}', 'username' = 'weir', "
                   "'password' = 'weir'); SET 'table.dml-sync' = 'true';")
        name = "`new'db`.`a?#\\`"
        making = f"CREATE TABLE IF NOT EXISTS olap.{name} (PRIMARY KEY (k) NOT ENFORCED) AS"
        self.finish([catalog, f"{making} SELECT 1 AS k, 1.5 AS d, ARRAY[1] AS _version, TIME '01:02:03' AS t;"])
        self.finish([catalog, f"{making} SELECT 2 AS k, 123456.789 AS d, 'x' AS more;"])
        self.finish([catalog, f"INSERT INTO olap.{name} (k, more) VALUES (3, 'y'), (3, 'z');"])
        self.assertEqual(self.sql("SELECT k, d, _version, t, more FROM `new'db`.`a?#\\\\` FINAL ORDER BY k FORMAT CSV").split(),
                         ['1,1.5,"[1]","01:02:03",\\N', '2,123456.789,"[]",\\N,"x"', '3,\\N,"[]",\\N,"z"'])
        self.fails([catalog, f"{making} SELECT 5000000000 AS k;"], "cannot be widened to BIGINT.* within a key")
        self.fails([catalog, f"{making} SELECT 1 AS k, TRUE AS _deleted;"], '"_deleted" for a column of its own')
        self.finish([catalog, f"{making} SELECT 1 AS k, 12345678.5 AS d;"])
        self.assertEqual(self.sql("SELECT d FROM `new'db`.`a?#\\\\` FINAL WHERE k < 3 ORDER BY k").split(), ["12345678.5", "123456.789"])
        self.fails([catalog, f"{making} SELECT 1 AS k, 'x' AS d;"], '"d" of .* cannot be widened')
        self.finish([catalog, "CREATE TABLE olap.`default`.appended AS SELECT * FROM (VALUES (7), (7)) AS t (n);"])
        self.assertEqual(self.sql("SELECT * FROM appended").split(), ["7", "7"])
        listed = self.weir_run([catalog, "SHOW DATABASES FROM olap; SHOW TABLES FROM olap.`default`; DESCRIBE olap.`default`.appended;"])
        self.assertRegex(listed.stdout, "(?s)new'db.*appended.*n .*INT")
