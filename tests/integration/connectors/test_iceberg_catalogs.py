"""Iceberg's catalogs: the tables that Weir makes in them, and the logins of a REST server.

The server is the Iceberg project's own, which has no logins. A front of ours checks them, and hands out those for S3."""

import json
import pathlib
import time
import unittest
import urllib.parse
from collections.abc import Mapping
from typing import Any

import kit
import kit_values
import lake
from aws_stand_ins import REGION, SECRET_WORD, Answer, Buckets, Issuer, Request, Service
from cluster import request as forward
from servers import Server, soak_only
from test_iceberg_source import FOLLOW, KEYED, Following, pairs


class Front(Service):
    """`login` is "token", "oauth" or "sigv4". With `buckets`, the tables seem to lie there."""

    def __init__(self, behind: str, login: str, issuer: Issuer, buckets: Buckets | None = None) -> None:
        super().__init__()
        self.behind, self.login, self.issuer, self.buckets = behind, login, issuer, buckets
        self.tokens = {kit.PASSWORD} if login == "token" else set()
        self.issued = 0
        self.life_ms = 3600000  # of a login for S3

    def issue_token(self, request: Request) -> Answer:
        wanted = {"grant_type": "client_credentials", "client_id": "we ir", "client_secret": kit.PASSWORD, "scope": "PRINCIPAL_ROLE:ALL"}
        if dict(urllib.parse.parse_qsl(request.body.decode())) != wanted or "authorization" in request.headers:
            return 400, request.body
        self.issued += 1
        self.tokens.add(token := f"{SECRET_WORD}-{self.issued}")
        return 200, json.dumps({"access_token": token, "token_type": "bearer", "expires_in": 3600})

    def move_to_s3(self, loaded: dict[str, Any], request: Request) -> None:
        assert self.buckets
        location = loaded["metadata"]["location"] = f"s3://lake/{loaded['metadata']['table-uuid']}"
        loaded["config"] = {"s3.endpoint": self.buckets.url, "client.region": REGION, "s3.path-style-access": "true"}
        if request.headers.get("x-iceberg-access-delegation") == "vended-credentials":
            keys = self.issuer.issue("vended", is_temporary=True)
            login = {"s3.access-key-id": keys.id, "s3.secret-access-key": keys.secret, "s3.session-token": keys.token,
                     "s3.session-token-expires-at-ms": str(int(time.time() * 1000) + self.life_ms)}
            loaded["storage-credentials"] = [{"prefix": f"{location}/", "config": login}, {"prefix": "s3", "config": {"s3.access-key-id": "other"}}]

    def answer(self, request: Request) -> Answer:
        path = request.url.path
        if path == "/v1/oauth/tokens":
            return self.issue_token(request)
        if self.login == "sigv4":
            self.users.append(self.issuer.check(request, "glue"))
        elif request.headers.get("authorization", "").removeprefix("Bearer ") not in self.tokens:
            return 401, json.dumps({"error": {"message": str(request.headers)}})
        if path == "/v1/config":
            return 200, json.dumps({"defaults": {}, "overrides": {"prefix": f"catalogs/{urllib.parse.quote(request.query['warehouse'], safe='')}"}})
        if not path.startswith(prefix := "/v1/catalogs/1%3Alake/") or request.headers.get("realm") != "test":
            return 400, ""
        status, text = forward(self.behind, request.method, f"/v1/{path.removeprefix(prefix)}", request.body or None, "application/json")[:2]
        if self.buckets and status == 200 and "metadata" in (loaded := json.loads(text)):
            self.move_to_s3(loaded, request)
            text = json.dumps(loaded)
        return status, text


@soak_only
class Catalogs(Following, unittest.TestCase):
    server: Any
    objects: Mapping[str, Any] = {}

    @classmethod
    def setUpClass(cls) -> None:
        cls.server = Server("iceberg-rest")
        cls.addClassCleanup(cls.server.close)

    def buckets(self) -> pathlib.Path:
        for name, stored in self.objects.items():
            path = self.cluster.folder / "buckets" / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(stored.data)
        return pathlib.Path(self.cluster.folder / "buckets")

    def places(self) -> list[Any]:
        return [self.cluster.folder / "lake", f"http://{self.server.address}"]

    def catalog(self, place: Any) -> str:
        options = {key: value for key, value in lake.Table(place, "a.b").options().items() if key in ("catalog-type", "uri", "warehouse")}
        return "CREATE CATALOG lake WITH ('type' = 'iceberg', " + ", ".join(f"'{key}' = '{value}'" for key, value in options.items()) + ");"

    def ask(self, place: Any, query: str) -> list[list[object]]:
        return [[value for name, value in row.items() if name != "op"] for row in self.select(f"{self.catalog(place)} {query}", columns="unused INT")]

    def test_tables_are_made_listed_and_widened(self) -> None:
        for place in self.places():
            table = lake.Table(place, "made.deep.it's ö")
            name = "lake.`made.deep`.`it's ö`"
            self.finish([self.catalog(place), f"CREATE TABLE {name} (PRIMARY KEY (k) NOT ENFORCED) PARTITIONED BY (k) AS SELECT 1 AS k, 1.5 AS d, 'x' AS old;"])
            wider = "SELECT 5000000000 AS k, 123456.7 AS d, ARRAY[1] AS more"
            self.finish([self.catalog(place), f"CREATE TABLE IF NOT EXISTS {name} (PRIMARY KEY (k) NOT ENFORCED) AS {wider};"])
            self.assertEqual([[str(value) for value in row.values()] for row in table.rows(readers=("java",))],
                             [["1", "1.5", "x", "None"], ["5000000000", "123456.7", "None", "[1]"]])
            self.assertEqual(self.ask(place, f"SELECT k, `old` FROM {name} WHERE k = 1"), [[1, "x"]])
            self.assertIn(["made"], self.ask(place, "SHOW DATABASES FROM lake"))
            self.assertEqual(self.ask(place, "SHOW TABLES FROM lake.`made.deep`"), [["it's ö"]])
            self.assertEqual(self.ask(place, "CREATE DATABASE lake.fresh; SHOW TABLES FROM lake.fresh"), [])
            for key, columns, why in (("k", "1 AS k, 'x' AS d", "cannot widen its type decimal"), ("d", "1.5 AS d", "another primary key")):
                self.fails([self.catalog(place), f"CREATE TABLE IF NOT EXISTS {name} (PRIMARY KEY ({key}) NOT ENFORCED) AS SELECT {columns};"], why)
            self.fails([self.catalog(place), "SELECT * FROM lake.made.absent;"], "absent")
            self.finish([self.catalog(place), f"DROP TABLE {name}; CREATE TABLE {name} AS SELECT 'new' AS k;"])
            self.assertEqual(table.rows(readers=("java",)), [{"k": "new"}])
            self.fails([self.catalog(place), "CREATE TABLE lake.`..`.t (a INT);"], "cannot name a namespace")

    def test_three_readers_agree_on_every_type_in_every_kind_of_partition(self) -> None:
        columns, rows = kit_values.hard_table(kit_values.VALUES)
        given = self.files("given", columns, rows)
        kinds = ["bigint", "int", "decimal", "string", "bytes", "date", "time", "timestamp", "timestamp_ltz"]
        ways = [None, ", ".join(f"bucket(7, c_{kind})" for kind in kinds), ", ".join(f"c_{kind}" for kind in [*kinds, "boolean", "double"]),
                "truncate(3, c_string), truncate(3, c_bytes), truncate(50, c_decimal), truncate(10, c_smallint)",
                "year(c_date), month(c_timestamp), day(c_timestamp_ltz)", "month(c_date), hour(c_timestamp), year(c_timestamp_ltz)"]
        for number, partitioning in enumerate(ways):
            with self.subTest(partitioning=partitioning):
                table = lake.Table(self.places()[number % 2], f"kinds.t{number}")
                self.finish([given, kit.create_table("t", columns, {**table.options(), "partitioning": partitioning}), "INSERT INTO t SELECT * FROM given;"])
                self.assertEqual(table.rows(), rows)
                for reader in ("pyiceberg", "duckdb"):  # they skip by partitions and bounds
                    for condition, k in (("c_string = 'Grüße 東京 🚗'", 2), ("c_int = 2147483647", 1), ("c_date < '1950-01-01'", 2), ("c_boolean = true", 0)):
                        self.assertEqual([row["k"] for row in table.read(reader, condition=condition)], [k], (reader, condition))

    def test_weir_writes_the_types_and_required_fields_of_a_foreign_table(self) -> None:
        columns = {"k": "long", "id": "uuid", "code": "fixed[2]", "price": "decimal(20, 2)", "wide": "double", "tags": ("string", ["int"]),
                   "r": {"a": "string", "b": "long"}, "left": "string"}
        self.table.create(columns, "k", ["bucket[3] id", "identity id", "bucket[2] code"])
        declared = self.declared(None, "r ROW<b INT>, tags MAP<STRING, ARRAY<INT>>, wide FLOAT, price DECIMAL(5, 2), code BYTES, id STRING, k INT")
        values = "ROW(7), MAP['a', ARRAY[1, CAST(NULL AS INT)]], CAST(0.5 AS FLOAT), -1.25, X'00ff', '{}', {}"
        uuid = "f79c3e09-677c-4bbd-a479-3f349cb785e7"
        self.finish([declared, f"INSERT INTO t SELECT {values.format(uuid, 1)};"])
        self.assertEqual(self.table.rows(), [{"k": 1, "id": uuid, "code": b"\0\xff", "price": -1.25, "wide": 0.5, "tags": {"a": [1, None]},
                                              "r": {"a": None, "b": 7}, "left": None}])
        self.fails([declared, f"INSERT INTO t SELECT {values.format(uuid.upper(), 2)};"], "not a lowercase UUID")
        self.fails([declared, f"INSERT INTO t SELECT {values.format(uuid, 'CAST(NULL AS INT)')};"], "NULL where the Iceberg table requires")
        self.fails([self.declared(None, "id STRING"), "INSERT INTO t VALUES ('x');"], 'needs a value for its column "k"')
        self.table = lake.Table(self.table.catalog, "shop.fixed").create({"k": "fixed[1]"}, None, ["identity k"])
        self.table.change([{"k": b"a"}])
        self.fails([self.declared(), "INSERT INTO t VALUES (X'00');"], 'partitioned by "k" .identity., which Weir cannot write')
        self.fails([self.declared(), "SELECT * FROM t;"], 'partitioned by "k", a fixed.1., which is not supported')
        for version in (1, 3):
            self.table = lake.Table(self.table.catalog, f"shop.v{version}").create({"k": "int"}, properties={"format-version": version})
            self.fails([self.declared(None, "k INT"), "INSERT INTO t VALUES (1);"], f"has format {version}, and Weir writes only format 2")

    def test_a_frozen_writer_does_not_set_a_folder_back(self) -> None:
        # ICEFOLDER-3. The writer wakes when the name that it wanted has been used and removed.
        self.table.create({"k": "long", "v": "long"}, None, (), {"write.metadata.previous-versions-max": 1, "write.metadata.delete-after-commit.enabled": "true"})
        go = self.cluster.folder / "go"
        self.taskmanager.kill()
        self.add_taskmanager(f"iceberg.folder_before_link:1:until:{go}")
        self.submit([self.declared(None, "k BIGINT, v BIGINT"), "INSERT INTO t VALUES (0, 0);"])
        self.until(lambda: list(self.table.folder.glob("metadata/.weir-*")), "the commit is about to be made")
        for k in range(1, 5):
            self.table.change(pairs([k]))
        self.assertFalse((self.table.folder / "metadata/v2.metadata.json").exists())
        go.touch()
        self.assertEqual(self.cluster.wait_state(self.job, "FINISHED", "FAILED", deadline_s=kit.PATIENCE_S), "FINISHED")
        self.assertEqual(self.table.rows(), pairs(range(5)))
        self.assertIn("other commits have overtaken this one", self.cluster.taskmanagers[-1].log_tail(1000))

    # --- logins ---

    def behind(self, login: str, options: Mapping[str, object], issuer: Issuer | None = None, buckets: Buckets | None = None) -> tuple[Front, dict[str, object]]:
        front = self.enterContext(Front(self.server.address, login, issuer or self.enterContext(Issuer()), buckets))
        self.objects = buckets.objects if buckets else {}
        self.table = lake.Table(front.url, f"logins.t{next(kit.SERIAL)}")
        return front, {"warehouse": "1:lake", "header.Realm": "test", **options}

    def write_and_read(self, options: Mapping[str, object]) -> None:
        self.finish([self.declared(options, KEYED), "INSERT INTO t VALUES (1, 0), (2, 2);"])
        self.finish([self.declared(options, KEYED), "INSERT INTO t VALUES (1, 1);"])
        self.assertEqual(self.everything(options), pairs([1, 2]))

    def assert_nothing_leaks(self) -> None:
        logs = "".join(path.read_text() for path in self.cluster.folder.glob("*.log"))
        self.assertNotRegex(logs, f"{SECRET_WORD}|{kit.PASSWORD}")

    def test_a_token(self) -> None:
        front, options = self.behind("token", {"token": kit.SECRET})
        self.write_and_read(options)
        front.tokens.clear()
        self.refused("HTTP status 401; check the credentials", options)
        self.assert_nothing_leaks()

    def test_oauth_renews_a_token_that_the_server_has_dropped(self) -> None:
        credential = self.cluster.write("credential", f"we ir:{kit.PASSWORD}")
        front, options = self.behind("oauth", {"credential": f"${{file:{credential}}}", "scope": "PRINCIPAL_ROLE:ALL"})
        self.write_and_read(options)
        self.refused("asking for a token: HTTP status 400; check the options credential", {**options, "scope": "other"})
        self.submit([self.declared({**options, **FOLLOW}), "CREATE TABLE nowhere WITH ('connector' = 'blackhole') AS SELECT * FROM t;"])
        self.await_checkpoint()
        issued = front.issued
        front.tokens.clear()
        self.until(lambda: front.issued > issued, "a new token is fetched")
        self.await_checkpoint()
        self.assertEqual((front.issued, self.restarts()), (issued + 1, 0))
        self.assert_nothing_leaks()

    def test_signatures_and_a_login_of_its_own_for_s3(self) -> None:
        issuer = self.enterContext(Issuer())
        buckets, keys = self.enterContext(Buckets(issuer)), issuer.issue("own")
        secret = self.cluster.write("secret", keys.secret)
        front, options = self.behind("sigv4", {"rest.sigv4-enabled": "true", "rest.signing-name": "glue", "rest.signing-region": REGION,
                                               "s3.access-key-id": keys.id, "s3.secret-access-key": f"${{file:{secret}}}"}, issuer, buckets)
        self.write_and_read(options)
        self.assertEqual((front.whos(), buckets.whos()), ({"own"}, {"own"}))
        self.assert_nothing_leaks()

    def test_the_catalog_hands_out_logins_for_s3_and_renews_them(self) -> None:
        issuer = self.enterContext(Issuer())
        buckets = self.enterContext(Buckets(issuer))
        front, options = self.behind("token", {"token": kit.SECRET}, issuer, buckets)
        self.write_and_read(options)
        self.assertEqual({name.rpartition(".")[2] for name in buckets.objects}, {"avro", "parquet"})
        self.assertEqual(buckets.whos(), {"vended"})

        def read_slowly(name: str, request: Request) -> Answer:
            """The first object comes only when all logins so far have expired."""
            del buckets.read
            expiry = time.time() + front.life_ms / 1000
            self.until(lambda: time.time() > expiry, "the login has expired")
            issuer.valid.clear()
            return buckets.read(name, request)

        front.life_ms, buckets.read = 2000, read_slowly
        self.assertEqual(self.select("SET 'parallelism.default' = '1'; SELECT * FROM t", options), pairs([1, 2]))
        self.assertNotIn("server_failing", self.taskmanager.log_tail(10000))
        self.assert_nothing_leaks()

    def test_options_that_do_not_fit_together_are_refused(self) -> None:
        rest = {"catalog-type": "rest", "warehouse": None, "uri": f"http://{self.server.address}"}
        wrong: list[tuple[dict[str, Any], str]] = [
            ({"warehouse": "s3://lake/x"}, "hadoop is not safe on S3"), ({"warehouse": "lake"}, "absolute path"), ({"catalog-type": "hive"}, "rest"),
            ({"token": kit.SECRET}, "needs the catalog-type rest"), ({**rest, "uri": None}, 'needs the option "uri"'),
            ({**rest, "token": kit.SECRET, "credential": kit.SECRET}, "several authentication methods"), ({**rest, "scope": "x"}, 'needs the option "credential"'),
            ({**rest, "rest.auth.type": "sigv4"}, "rest.signing-region"), ({"tag": "a", "branch": "b"}, "only one of"),
            ({"streaming": "true", "snapshot-id": 1}, '"streaming" to be false'), ({"start-snapshot-id": 1}, '"streaming" to be true'),
            ({"streaming": "true", "scan.changes": "true", "start-snapshot-id": 1}, "begins in the middle"), ({}, "there is no such table")]
        for options, pattern in wrong:
            with self.subTest(options=options):
                self.refused(pattern, options)
