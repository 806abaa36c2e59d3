"""The tables of the Python programs, and a function in a module of its own."""

import pathlib
from typing import Any

from pyflink.table import EnvironmentSettings, TableEnvironment

SUFFIX = "!"


def shout(text: str) -> str:
    return text.upper() + SUFFIX


def environment(is_batch: bool = False) -> Any:
    tables = TableEnvironment.create(EnvironmentSettings.in_batch_mode() if is_batch else EnvironmentSettings.in_streaming_mode())
    tables.get_config().set("parallelism.default", "1")
    tables.execute_sql(f"""
        CREATE TABLE orders (id INT, shop STRING, amount DECIMAL(10, 2), quantity BIGINT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts)
        WITH ('connector' = 'filesystem', 'path' = '{pathlib.Path("orders.csv").resolve()}', 'format' = 'csv',
          'csv.ignore-parse-errors' = 'true')""")
    return tables


def show(table: Any) -> None:
    """Prints the sorted rows that remain after all changes."""
    rows: list[str] = []
    with table.execute().collect() as changes:
        for row in changes:
            (rows.append if row.get_row_kind().name in ("INSERT", "UPDATE_AFTER") else rows.remove)(repr(list(row)))
    print(*sorted(rows), sep="\n")
