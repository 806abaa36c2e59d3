"""Random changelogs of a small star schema, and the results of queries over them from SQLite."""

import contextlib
import json
import pathlib
import random
import sqlite3
from typing import Any

Row = tuple[Any, ...]

COLUMNS = ("id", "a", "b", "v", "s")
DIMENSIONS = ("d0", "d1", "d2")
# One query for each of the rules star_join, join_keys and range_join. The first column is unique.
QUERIES = {
    "star": "SELECT f.id, f.s, f.a, d0.id AS found, d0.s AS s0, d1.s AS s1, d2.v FROM f LEFT JOIN d0 ON f.a = d0.id "
            "LEFT JOIN d1 ON f.b = d1.id LEFT JOIN d2 ON d1.a = d2.id",
    "reordered": "SELECT d0.a, COUNT(*) AS n FROM d0, d1, f WHERE f.a = d0.id AND f.b = d1.id AND d0.a = d1.a GROUP BY d0.a",
    "filtered": "SELECT id, s FROM f WHERE v > (SELECT MIN(v) + 3 FROM d0)",
}


def create_table(name: str, folder: object, options: str = "") -> str:
    return (f"CREATE TABLE {name} (id INT PRIMARY KEY NOT ENFORCED, a INT, b BIGINT, v INT, s STRING) WITH "
            f"('connector' = 'filesystem', 'path' = '{folder}/{name}.log', 'format' = 'debezium-json'{options});\n")


class Tables:
    """The fact table `f` and the dimensions. In each, `a` and `b` refer to a dimension's id."""

    def __init__(self, seed: int, facts: int, keys: int = 4, text_bytes: int = 2) -> None:
        self.random = random.Random(seed)
        self.sizes = {"f": facts, **dict.fromkeys(DIMENSIONS, keys)}
        self.rows: dict[str, dict[int, dict[str, Any]]] = {name: {} for name in self.sizes}
        self.text_bytes = text_bytes

    def change(self, table: str) -> str:
        key = self.random.randrange(self.sizes[table])
        before = self.rows[table].pop(key, None)
        values: dict[str, Any] = {"a": self.random.randrange(self.sizes["d0"]), "b": self.random.randrange(self.sizes["d0"]),
                                  "v": self.random.randrange(-9, 10), "s": self.random.randbytes(self.text_bytes if table == "f" else 2).hex()}
        if before is None or self.random.random() > 0.15:
            self.rows[table][key] = {"id": key, **(before or {})} | {
                name: value if self.random.random() > 0.08 else None for name, value in values.items() if before is None or self.random.random() < 0.5}
        after = self.rows[table].get(key)
        return json.dumps({"before": before, "after": after, "op": "u" if before and after else "c" if after else "d"}) + "\n"

    def changes(self, table: str) -> str:
        return "".join(self.change(table) for _ in range(3 * self.sizes[table]))

    def append_to(self, folder: pathlib.Path) -> None:
        for table in self.sizes:
            with (folder / f"{table}.log").open("a") as file:
                file.write(self.changes(table))

    def definitions(self, folder: pathlib.Path) -> str:
        return "".join(create_table(name, folder, ", 'source.tail' = 'true'") for name in self.sizes)

    def answer(self, query: str) -> list[Row]:
        with contextlib.closing(sqlite3.connect(":memory:")) as database:
            for name, rows in self.rows.items():
                database.execute(f"CREATE TABLE {name} ({', '.join(COLUMNS)})")
                database.executemany(f"INSERT INTO {name} VALUES (:{', :'.join(COLUMNS)})", rows.values())
            return sorted(database.execute(query), key=repr)
