"""PyIceberg and DuckDB for lake.py, in a Python of their own. Each request is the pickled name of a function here, and its arguments."""

import contextlib
import datetime
import functools
import importlib
import logging
import pathlib
import pickle
import sys
import traceback
from typing import Any

import duckdb
import pyarrow
import pyarrow.compute
from fsspec.implementations.local import LocalFileSystem
from pyiceberg.catalog.rest import RestCatalog
from pyiceberg.exceptions import CommitFailedException
from pyiceberg.io.pyarrow import PyArrowFileIO
from pyiceberg.schema import Schema
from pyiceberg.table import StaticTable


class Buckets(LocalFileSystem):
    """The objects of S3, as files in a folder."""

    protocol = "s3"
    folder = ""

    @classmethod
    def _strip_protocol(cls, path: str) -> str:
        return path.replace("s3://", f"{cls.folder}/", 1)


class BucketsIO(PyArrowFileIO):
    def new_input(self, location: str) -> Any:
        return super().new_input(location.replace("s3://", f"{Buckets.folder}/", 1))


def find_buckets_in(folder: str) -> None:
    Buckets.folder = folder


@functools.cache
def duck() -> Any:
    connection = duckdb.connect(config={"autoinstall_known_extensions": False, "threads": 1})
    for name in ("avro", "iceberg"):
        connection.load_extension(str(next(pathlib.Path(duckdb.__file__).parent.parent.glob(f"duckdb_extension_{name}/**/*.duckdb_extension"))))
    connection.register_filesystem(Buckets())
    connection.execute("SET TimeZone = 'UTC'")
    return connection


def duckdb_scan(metadata: str, snapshot: int | None, columns: str, condition: str) -> Any:
    chosen = "" if snapshot is None else f", snapshot_from_id = {snapshot}"
    return duck().execute(f"SELECT {columns} FROM iceberg_scan(?{chosen}) WHERE {condition}", [metadata])


def duckdb_rows(metadata: str, snapshot: int | None, condition: str) -> Any:
    found = duckdb_scan(metadata, snapshot, "*", condition)
    return [dict(zip([column[0] for column in found.description], row, strict=True)) for row in found.fetchall()]


def duckdb_sums(metadata: str, snapshot: int | None) -> Any:
    columns = duckdb_scan(metadata, snapshot, "*", "false").description
    sums = [f'sum(length("{name}"))' if str(kind) == "VARCHAR" else f'sum("{name}")' for name, kind, *_ in columns]
    return duckdb_scan(metadata, snapshot, ", ".join(["count(*)", *sums]), "true").fetchone()


def pyiceberg_scan(metadata: str, snapshot: int | None, condition: str) -> Any:
    table = StaticTable.from_metadata(metadata)
    table.io = BucketsIO()
    return table.scan(row_filter=condition, snapshot_id=snapshot).to_arrow()


def pyiceberg_rows(metadata: str, snapshot: int | None, condition: str) -> Any:
    return pyiceberg_scan(metadata, snapshot, condition).to_pylist()


def pyiceberg_sums(metadata: str, snapshot: int | None) -> Any:
    rows = pyiceberg_scan(metadata, snapshot, "true")
    numbers = [column if pyarrow.types.is_integer(column.type) else pyarrow.compute.utf8_length(column) for column in rows.columns]
    return [rows.num_rows, *(pyarrow.compute.sum(column).as_py() for column in numbers)]


def pyiceberg_write(uri: str, name: str, schema: str, rows: list[dict[str, Any]], deleted: str | None) -> None:
    catalog = RestCatalog("lake", uri=uri)
    catalog.create_namespace_if_not_exists(name.rpartition(".")[0])
    table = catalog.create_table_if_not_exists(name, Schema.model_validate_json(schema))
    if deleted:
        table.delete(deleted)
    if rows:
        table.append(pyarrow.Table.from_pylist(rows, table.schema().as_arrow()))


def pyiceberg_append_by_sql(packages: str, uri: str, name: str, rows: list[dict[str, Any]]) -> None:
    if packages not in sys.path:
        sys.path.append(packages)
    logging.getLogger("pyiceberg").setLevel(logging.ERROR)  # it logs each conflict
    with importlib.import_module("pyiceberg.catalog.sql").SqlCatalog("lake", uri=uri) as catalog:
        for _ in range(100):
            table = catalog.load_table(name)
            with contextlib.suppress(CommitFailedException):
                table.append(pyarrow.Table.from_pylist(rows, table.schema().as_arrow()))
                return
    raise TimeoutError("other writers keep changing the table")


class Pickler(pickle.Pickler):
    """The other side lacks the package of the readers' time zone, which is always UTC."""

    def reducer_override(self, value: object) -> Any:
        return (datetime.timezone, (datetime.timedelta(0),)) if isinstance(value, datetime.tzinfo) else NotImplemented


def main() -> None:
    output, sys.stdout = sys.stdout.buffer, sys.stderr
    while True:
        try:
            name, arguments = pickle.load(sys.stdin.buffer)
        except EOFError:
            return
        try:
            answer = {"result": globals()[name](*arguments)}
        except Exception:  # noqa: BLE001
            answer = {"error": traceback.format_exc()}
        Pickler(output).dump(answer)
        output.flush()


if __name__ == "__main__":
    main()
