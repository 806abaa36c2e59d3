"""PyIceberg and DuckDB for lake.py, in a Python of their own. Each request is the pickled name of a function here, and its arguments."""

import datetime
import functools
import pathlib
import pickle
import sys
import traceback
from typing import Any

import duckdb
import pyarrow
from pyiceberg.catalog.rest import RestCatalog
from pyiceberg.schema import Schema
from pyiceberg.table import StaticTable


@functools.cache
def duck() -> Any:
    connection = duckdb.connect(config={"autoinstall_known_extensions": False, "threads": 1})
    for name in ("avro", "iceberg"):
        connection.load_extension(str(next(pathlib.Path(duckdb.__file__).parent.parent.glob(f"duckdb_extension_{name}/**/*.duckdb_extension"))))
    connection.execute("SET TimeZone = 'UTC'")
    return connection


def duckdb_rows(metadata: str, snapshot: int | None, condition: str) -> Any:
    chosen = "" if snapshot is None else f", snapshot_from_id = {snapshot}"
    found = duck().execute(f"SELECT * FROM iceberg_scan(?{chosen}) WHERE {condition}", [metadata])
    return [dict(zip([column[0] for column in found.description], row, strict=True)) for row in found.fetchall()]


def pyiceberg_rows(metadata: str, snapshot: int | None, condition: str) -> Any:
    return StaticTable.from_metadata(metadata).scan(row_filter=condition, snapshot_id=snapshot).to_arrow().to_pylist()


def pyiceberg_write(uri: str, name: str, schema: str, rows: list[dict[str, Any]], deleted: str | None) -> None:
    catalog = RestCatalog("lake", uri=uri)
    catalog.create_namespace_if_not_exists(name.rpartition(".")[0])
    table = catalog.create_table_if_not_exists(name, Schema.model_validate_json(schema))
    if deleted:
        table.delete(deleted)
    if rows:
        table.append(pyarrow.Table.from_pylist(rows, table.schema().as_arrow()))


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
