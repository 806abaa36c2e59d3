"""canal-json, maxwell-json and debezium-avro-confluent on a real broker. A dictionary stands for the database."""

import base64
import decimal
import http.server
import io
import json
import random
import threading
import unittest
from collections.abc import Iterator
from typing import Any

import kafka
import test_avro
import their_avro
from cluster import Cluster
from test_kafka_tables import BOUNDED, Scripts

Row = dict[str, Any]
Statement = list[tuple[Row | None, Row | None]]  # the old and the new row of each change
AVRO = "debezium-avro-confluent"
PLAIN = "id INT, name STRING, n INT"
KEYED = PLAIN + ", PRIMARY KEY (id) NOT ENFORCED"
PLACEHOLDER = "__debezium_unavailable_value"


def history(rows: dict[int, Row], sizes: list[int]) -> Iterator[Statement]:
    """Changes `rows` by statements that each insert, update or delete so many."""
    numbers, keys = random.Random(1), iter(range(1_000_000))

    def values() -> Row:
        return {"name": numbers.choice([None, "", "a", 'caf\xe9 "x"']), "n": numbers.choice([None, 0, 1, 7])}

    for number, size in enumerate(sizes):
        statement: Statement = []
        for key in numbers.sample(sorted(rows), min(size, len(rows))) if number % 4 else [None] * (2 * size):
            old = None if key is None else rows.pop(key)
            new = None if number % 4 == 3 else {"id": next(keys) if key is None or numbers.random() < 0.1 else key, **values()}
            rows.update({new["id"]: new} if new else {})
            statement.append((old, new))
        yield statement


def kind_of(old: Row | None, new: Row | None) -> str:
    return "update" if old and new else "insert" if new else "delete"


def changed(old: Row | None, new: Row | None) -> Row:
    return {name: value for name, value in old.items() if new[name] != value} if old and new else {}


def as_canal(statement: Statement) -> list[Row]:
    def texts(row: Row | None) -> Row:
        return {name: None if value is None else str(value) for name, value in (row or {}).items()}

    kind = kind_of(*statement[0])
    return [{"data": [texts(new or old) for old, new in statement], "database": "shop", "table": "items", "type": kind.upper(),
             "old": [texts(changed(*change)) for change in statement] if kind == "update" else None,
             "es": 1000, "ts": 2500, "pkNames": ["id"], "sqlType": {"id": 4}}]


def as_maxwell(statement: Statement) -> list[Row]:
    return [{"database": "shop", "table": "items", "type": kind_of(old, new), "ts": 3, "primary_key_columns": ["id"], "data": new or old,
             **({"old": changed(old, new)} if old and new else {})} for old, new in statement]


def nullable(**fields: Any) -> list[Row]:
    return [{"name": name, "type": ["null", kind], "default": None} for name, kind in fields.items()]


def envelope_of(**fields: Any) -> Row:
    row = {"type": "record", "name": "Value", "fields": [{"name": "id", "type": "int"}, *nullable(**fields)]}
    source = {"type": "record", "name": "Source", "fields": [{"name": "ts_ms", "type": "long"}, *nullable(db="string", table="string")]}
    return {"type": "record", "name": "Envelope", "namespace": "shop.items",
            "fields": [*nullable(before=row, after="Value"), {"name": "source", "type": source}, {"name": "op", "type": "string"},
                       *nullable(ts_ms="long")]}


class ChangeFormats(Scripts, unittest.TestCase):
    def setUp(self) -> None:
        self.broker = kafka.broker()
        self.cluster = self.enterContext(Cluster(checkpoints=True))

    def assert_table(self, columns: str, topic: str, options: Row, rows: dict[int, Row]) -> None:
        found = self.select(self.table("t", columns, topic, BOUNDED | options), "SELECT id, name, n FROM t")
        self.assertEqual(found, [tuple(row.values()) for _, row in sorted(rows.items())])

    def copy(self, topic: str, options: Row) -> str:
        """Reads the changes, and writes them to a new topic."""
        out = self.broker.topic("copied")
        self.run_script(self.table("t", PLAIN, topic, BOUNDED | options) + self.table("o", PLAIN, out, options) + "INSERT INTO o SELECT * FROM t",
                        "-p", "1")
        return str(out)

    def records_of(self, topic: str) -> list[bytes]:
        table = self.table("t", "`offset` BIGINT METADATA, b BYTES", topic, BOUNDED | {"value.format": "raw"})
        return [base64.b64decode(text) for _, text in self.select(table, "SELECT * FROM t")]

    def test_the_binlog_formats_follow_a_database(self) -> None:
        cases = [("canal-json", as_canal, [900, 1500, 1200, 700, 3, 1, 2, 1], ["pk-names", "event-timestamp", "sql-type"],
                  ("1970-01-01 00:00:02.5Z", ["id"], "1970-01-01 00:00:01Z", {"id": 4})),
                 ("maxwell-json", as_maxwell, [30, 50, 40, 20], ["primary-key-columns"], ("1970-01-01 00:00:03Z", ["id"]))]
        for name, encode, sizes, keys, metadata in cases:
            with self.subTest(name):
                rows: dict[int, Row] = {}
                topic, options = self.broker.topic("binlog"), {"value.format": name}
                self.broker.produce(topic, [(0, json.dumps(record)) for statement in history(rows, sizes) for record in encode(statement)])
                self.assert_table(KEYED, topic, options, rows)
                out = self.copy(topic, options)
                self.assert_table(PLAIN, out, options, rows)
                first = json.loads(self.records_of(out)[0])
                self.assertEqual((list(first), first["type"], type(first["data"])),
                                 (["data", "type"], *(("INSERT", list) if encode is as_canal else ("insert", dict))))
                types = ["STRING", "STRING", "TIMESTAMP_LTZ(3)", "ARRAY<STRING>", "TIMESTAMP_LTZ(3)", "MAP<STRING, INT>"]
                keys = ["database", "table", "ingestion-timestamp", *keys]
                columns = "".join(f"`{key}` {kind} METADATA FROM 'value.{key}', " for key, kind in zip(keys, types, strict=False))
                found = self.select(self.table("t", columns + KEYED, topic, BOUNDED | options), f"SELECT * FROM t WHERE id = {min(rows)}")
                self.assertEqual(found[0][:len(keys)], ("shop", "items", *metadata))

    def test_what_may_make_a_result_wrong_is_told(self) -> None:
        topic, row = self.broker.topic("doubts"), {"id": 1, "name": "a", "n": 1}
        records = [*as_maxwell([(None, row)]), {"type": "insert", "table": "users", "data": row | {"id": 2}}]
        self.broker.produce(topic, [(0, json.dumps(record)) for record in records])

        def told(options: Row) -> str:
            tables = self.table("t", KEYED, topic, BOUNDED | {"value.format": "maxwell-json"} | options)
            return str(self.try_script(tables + "CREATE TABLE o WITH ('connector' = 'blackhole') AS SELECT * FROM t").stderr)

        self.assertIn('it mixes the rows of the tables "items" and "users"', told({}))
        self.assertNotIn("mixes", told({"maxwell-json.table.include": "items"}))
        self.broker.produce(topic, [(0, json.dumps({"type": "update", "table": "items", "data": {"id": 1, "n": 2}, "old": {"n": 1}}))])
        self.assertIn('lacks "name", which earlier rows had', told({"maxwell-json.table.include": "items"}))
        for first, is_told in [({"id": 1, "n": 1}, True), (row, False)]:  # the update has the shape of the first row
            topic, second = self.broker.topic("shapes"), row if is_told else {"id": 2, "n": 1}
            records = [{"type": kind, "data": data, "old": {}} for kind, data in [("insert", first), ("insert", second), ("update", first)]]
            self.broker.produce(topic, [(0, json.dumps(record | {"table": "items"})) for record in records])
            self.assertEqual('lacks "name"' in told({}), is_told)
        self.broker.produce(topic, [(0, json.dumps({"type": "table-drop", "table": "gone"}))])
        self.assertIn("its rows stay in the result", told({"maxwell-json.table.include": "gone"}))
        topic = self.broker.topic("large")
        self.broker.produce(topic, [(0, json.dumps({"type": "INSERT", "data": [{"id": "1"}] * 4097}))])
        self.assertIn("more than 4096 old and new rows", told({"value.format": "canal-json"}))

    def start_registry(self, *schemas: Row) -> Row:
        """Returns the options of a table."""
        self.registry: Any = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), test_avro.Answers))
        vars(self.registry).update(schemas=list(map(json.dumps, schemas)), subjects={}, failing=(), versions={}, references={})
        threading.Thread(target=self.registry.serve_forever, args=(0.02,), daemon=True).start()
        self.addCleanup(self.registry.shutdown)
        return {"value.format": AVRO, f"{AVRO}.url": f"http://127.0.0.1:{self.registry.server_port}",
                f"value.{AVRO}.basic-auth.user-info": f"${{file:{self.cluster.write('login', 'ann:se:cret')}}}"}

    def produce_avro(self, changes: list[tuple[int, str, Row | None, Row | None]]) -> str:
        """Each change has its schema's id. A tombstone follows each delete."""
        topic, lines = self.broker.topic("avro"), []
        for schema, op, old, new in changes:
            record = io.BytesIO()
            their_avro.library().schemaless_writer(record, json.loads(self.registry.schemas[schema]),
                                                   {"before": old, "after": new, "op": op, "source": {"ts_ms": 1500, "table": "items"}})
            lines += [{"b": base64.b64encode(schema.to_bytes(5) + record.getvalue()).decode()}, *([{}] if op == "d" else [])]
        path = self.cluster.write("records.json", "".join(json.dumps(line) + "\n" for line in lines))
        self.run_script(f"CREATE TABLE f (b BYTES) WITH ('connector' = 'filesystem', 'path' = '{path}', 'format' = 'json');" +
                        self.table("t", "b BYTES", topic, {"value.format": "raw"}) + "INSERT INTO t SELECT * FROM f", "-p", "1")
        return str(topic)

    def test_debezium_avro_follows_a_database_whose_schema_changes(self) -> None:
        options = self.start_registry(envelope_of(name="string", n="int"), envelope_of(added="double", n="long", name="string"))
        rows: dict[int, Row] = {}
        changes = [change for statement in history(rows, [30, 50, 40, 20]) for change in statement]
        topic = self.produce_avro([(i // 25 % 2, "u" if old and new else "c" if new else "d", old, new) for i, (old, new) in enumerate(changes)])
        self.assert_table(KEYED, topic, options, rows)
        self.registry.versions[f"/subjects/{topic}-value/versions/latest"] = {"schema": self.registry.schemas[1]}
        without_columns = self.table("t", "", topic, BOUNDED | options).replace("()", "", 1)
        self.assertEqual(self.select(without_columns, "SELECT id, name, n FROM t"), [tuple(row.values()) for _, row in sorted(rows.items())])
        out = self.copy(topic, options)
        self.assert_table(PLAIN, out, options, rows)
        schema = json.loads(self.registry.subjects[f"{out}-value"])
        live: list[Row] = []
        for record in self.records_of(out):
            change = their_avro.library().schemaless_reader(io.BytesIO(record[5:]), schema)
            (live.append if change["op"] == "c" else live.remove)(change["after" if change["op"] == "c" else "before"])
        self.assertCountEqual(live, rows.values())

    def test_debezium_avro_has_metadata_and_the_guards_of_json(self) -> None:
        price = {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}
        seen = {"type": "long", "connect.name": "io.debezium.time.MicroTimestamp"}
        options = BOUNDED | self.start_registry(envelope_of(name="string", ns={"type": "array", "items": "int"}, price=price, seen=seen))
        row = {"id": 1, "name": "a", "price": decimal.Decimal("-1.25"), "seen": 1_000_001}
        topic = self.produce_avro([(0, "r", None, row), (0, "u", None, row | {"name": PLACEHOLDER}),
                                   (0, "u", None, row | {"ns": list(PLACEHOLDER.encode())}), (0, "m", None, None)])
        columns = """id INT PRIMARY KEY NOT ENFORCED, name STRING, ns ARRAY<INT>, price DECIMAL(9, 2), seen TIMESTAMP(6),
            t STRING METADATA FROM 'value.source.table', ts TIMESTAMP_LTZ(3) METADATA FROM 'value.source.timestamp',
            p MAP<STRING, STRING> METADATA FROM 'value.source.properties'"""

        def told(columns: str, query: str) -> str:
            script = self.table("t", columns, topic, options) + f"CREATE TABLE o WITH ('connector' = 'blackhole') AS {query}"
            return str(self.try_script(test_avro.NO_RESTARTS + script).stderr)

        self.assertEqual(self.select(self.table("t", columns, topic, options), "SELECT price, seen, t, ts, p FROM t"),
                         [(-1.25, "1970-01-01 00:00:01.000001", "items", "1970-01-01 00:00:01.5Z", {"db": None, "table": "items", "ts_ms": "1500"})])
        self.assertIn('"name" has Debezium\'s placeholder', told(columns, "SELECT name FROM t"))
        self.assertIn('"ns" has Debezium\'s placeholder', told(columns, "SELECT ns FROM t"))
        self.assertIn('an update lacks "before"', told("id INT", "SELECT id FROM t"))
        topic = self.produce_avro([(0, "c", None, row), (0, "d", {"id": 1}, None)])
        self.assertIn("cannot be subtracted", told("id INT, name STRING", "SELECT * FROM t"))
        topic = self.produce_avro([(0, "t", None, None)])
        self.assertIn("TRUNCATE is not supported", told(columns, "SELECT id FROM t"))
