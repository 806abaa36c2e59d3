"""Iceberg's JDBC catalog in PostgreSQL and MariaDB, alone and beside Iceberg's Java library and PyIceberg."""

import concurrent.futures
import json
import pathlib
from typing import Any

import kit
import lake
from aws_stand_ins import Buckets, Issuer, Stored
from databases import MariaDb, MySql, Postgres
from iceberg_files import Version
from iceberg_scripts import Scripts
from iceberg_writing import COLUMNS
from servers import Server, needs, soak_only


class InDatabase(kit.Stand, Scripts):
    sql: Any
    url: Any
    login: Any

    def setUp(self) -> None:
        kit.Stand.setUp(self)
        Scripts.setUp(self)
        self.sql("DROP TABLE IF EXISTS iceberg_tables; DROP TABLE IF EXISTS iceberg_namespace_properties")
        self.start()
        self.more: dict[str, object] = {}

    def catalog(self) -> dict[str, object]:
        login = {"jdbc.user" if key == "username" else f"jdbc.{key}": value for key, value in self.login().items()}
        return {"catalog-impl": "org.apache.iceberg.jdbc.JdbcCatalog", "uri": self.url(), "warehouse": self.cluster.folder / "house", **login, **self.more}

    def declare(self, columns: dict[str, str], key: str | None = None, more: dict[str, Any] | None = None) -> str:
        return super().declare(columns, key, {"catalog-name": "lake", **(more or {})})

    def folder(self) -> pathlib.Path:
        return pathlib.Path(self.cluster.folder / "house" / "db" / self.name)

    def metadata_path(self) -> str:
        return str(self.sql(f"SELECT metadata_location FROM iceberg_tables WHERE table_name = '{self.name}'")[0][0].removeprefix("file://"))

    def version(self) -> Version:
        while True:
            try:
                return Version(json.loads(pathlib.Path(self.metadata_path()).read_text()))
            except FileNotFoundError:  # later commits have removed it
                continue
            except (AssertionError, IndexError):  # the catalog or the table is not there yet
                return Version({})


class Alone(InDatabase):
    def test_tables_are_made_listed_and_dropped(self) -> None:
        self.assertEqual(self.shown("SHOW DATABASES FROM lake"), [])
        odd = "lake.`db.deep`.`it's ö? \\`"
        self.assertEqual(self.selected(f"CREATE DATABASE lake.empty; CREATE TABLE {odd} AS SELECT 1 AS v; SELECT * FROM {odd};"), ["1"])
        self.assertEqual(self.shown("SHOW DATABASES FROM lake"), ["db", "db.deep", "empty"])
        self.assertEqual(self.shown("SHOW TABLES FROM lake.`db.deep`"), ["it's ö? \\"])
        self.assertEqual(self.sql("SELECT catalog_name, table_namespace, iceberg_type FROM iceberg_tables"), [["lake", "db.deep", "TABLE"]])
        self.sql("INSERT INTO iceberg_tables SELECT 'other', 'db', 'twin', metadata_location, NULL, NULL FROM iceberg_tables")
        self.do(f"DROP TABLE {odd};")
        self.more = {"catalog-name": "other"}
        self.assertEqual(self.selected("SELECT * FROM lake.db.twin; DROP TABLE lake.db.twin;"), ["1"])
        self.assertEqual([path for path in (self.cluster.folder / "house").rglob("*") if path.is_file()], [])
        self.more = {"jdbc.user": "nobody"}
        self.fails(self.script("SHOW DATABASES FROM lake;"), '"jdbc.user"')

    def test_two_jobs_commit_through_a_restart_of_the_database(self) -> None:
        # ICEJDBC-1
        self.add_taskmanager()
        self.follow({"write.metadata.previous-versions-max": 2}, {"pipeline.name": "upserts"})
        self.change()
        self.await_truth()
        upserts = self.job
        numbers = kit.NUMBERS.format(rate=100).replace("999999999999", "199")
        self.submit([numbers, self.declare(COLUMNS, "k"), "INSERT INTO outside SELECT -1 - n, 'other', n FROM numbers;"])
        self.truth.update({-1 - n: (-1 - n, "other", n) for n in range(200)})
        self.job = upserts
        self.change()
        self.server.stop()
        self.change()
        self.server.start()
        self.await_truth()
        self.assertEqual(self.restarts(), 0)
        self.assertLessEqual(len(self.version().metadata["metadata-log"]), 2)
        self.until(lambda: not list(self.folder().glob("metadata/00000-*")), "old versions are removed")

    def test_a_table_on_s3_is_written_and_dropped(self) -> None:
        buckets = self.enterContext(Buckets(self.enterContext(Issuer())))
        buckets.put({"public/house/db/t/data/other.parquet": Stored(b"")})
        self.more = {"warehouse": "s3://public/house", "s3.endpoint": buckets.url}
        self.assertEqual(self.selected("CREATE TABLE lake.db.t AS SELECT 1 AS v; SELECT * FROM lake.db.t; DROP TABLE lake.db.t;"), ["1"])
        self.assertEqual(list(buckets.objects), ["public/house/db/t/data/other.parquet"])

    def test_a_missing_metadata_file_is_not_a_missing_table(self) -> None:
        # ICEJDBC-3
        self.do(f"CREATE TABLE lake.db.{self.name} (v INT);")
        pathlib.Path(self.metadata_path()).unlink()
        self.fails([self.declare({"v": "INT"}), "INSERT INTO outside VALUES (1);"], "metadata file that is missing")


class InPostgres(Postgres, Alone):
    pass


@soak_only
class InMariaDb(MariaDb, Alone):
    pass


@soak_only
class InMySql(MySql, Alone):
    pass


@soak_only
@needs("PyIceberg's SQL catalog")
class WithOthers(Postgres, InDatabase):
    def test_three_libraries_write_one_table_at_once(self) -> None:
        """The Java library creates the catalog with the layout V0, and the table. Its JdbcCatalog runs behind the REST server."""
        java = Server("iceberg-rest", flags=[f"uri={self.url()}", "jdbc.user=postgres", "jdbc.schema-version=V0"])
        self.addCleanup(java.close)
        table = lake.Table(f"http://{java.address}", f"db.{self.name}").create({"k": "long", "region": "string", "v": "long"}, "k",
                                                                               properties={"commit.retry.num-retries": 100})
        self.follow()
        self.change()
        self.await_truth()

        def by_java(k: int) -> None:
            table.change([{"k": k, "region": "theirs", "v": k}])

        def by_pyiceberg(k: int) -> None:
            lake.append_by_sql_catalog(f"postgresql+psycopg2://postgres@{self.server.address}/postgres", table.name, [{"k": k, "region": "theirs", "v": k}])

        with concurrent.futures.ThreadPoolExecutor(1) as one, concurrent.futures.ThreadPoolExecutor(1) as other:
            writes = [pool.submit(write, k) for pool, write, keys in ((one, by_java, range(-20, 0)), (other, by_pyiceberg, range(-40, -20))) for k in keys]
            for write in concurrent.futures.as_completed(writes):  # a job that commits without a pause would starve PyIceberg
                write.result()
                self.change(20)
        self.truth.update({k: (k, "theirs", k) for k in range(-40, 0)})
        self.await_truth()
        self.assertEqual(self.restarts(), 0)
        self.cancel()
        self.assertEqual(table.rows(), [dict(zip(COLUMNS, row, strict=True)) for row in sorted(self.truth.values())])

    def test_the_other_libraries_write_a_catalog_that_weir_has_created(self) -> None:
        self.more = {"warehouse": self.server.folder / "house"}  # under root, servers run as another user
        self.do(f"CREATE TABLE lake.db.{self.name} AS SELECT CAST(1 AS BIGINT) AS k;")
        pathlib.Path(self.metadata_path()).parent.chmod(0o777)
        lake.append_by_sql_catalog(f"postgresql+psycopg2://postgres@{self.server.address}/postgres", f"db.{self.name}", [{"k": 2}])
        java = Server("iceberg-rest", flags=[f"uri={self.url()}", "jdbc.user=postgres"])
        self.addCleanup(java.close)
        lake.Table(f"http://{java.address}", f"db.{self.name}").change([{"k": 3}])
        self.assertEqual(self.selected(f"SELECT * FROM lake.db.{self.name};"), ["1", "2", "3"])


del Alone
