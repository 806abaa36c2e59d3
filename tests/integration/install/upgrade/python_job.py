"""Uses everything for which releases have written different scripts. It must run on 0.6.0."""

import datetime
import pathlib
import sys
from typing import Any

import weir

IS_VERBOSE = "--verbose" in sys.argv


@weir.function(deterministic=False)
def unpacked(row: Any) -> int:
    return int(row.n)


@weir.aggregate
class Count:
    rows: int = 0

    def add(self, n: int) -> None:
        self.rows += 1

    def result(self) -> int:
        return self.rows


@weir.process(ttl=datetime.timedelta(days=36500))
class Total:
    total: int = 0
    seen: weir.Map[int, int]
    classes: str = ""
    FOLDER = pathlib.Path(__file__).parent

    def on_row(self, units: int, note: dict, row: dict) -> int:
        """The result is negative if the meaning of `dict` has changed."""
        classes = f"{type(note).__name__} {type(row).__name__}"
        self.classes = self.classes or classes
        self.total += units
        self.seen[units] = 1
        return self.total if self.classes == classes and self.total == sum(self.seen) else -1


job = weir.Job("python")
job.sql_file("_tables.sql")
job.sql("CREATE TABLE result_rows WITH ('path' = '${var:folder}/python') LIKE totals;")
job.function(Count, "count_rows")
rows = job.query("SELECT k, CAST(ROW(k, n) AS ROW<k BIGINT, n BIGINT>) AS `row`, CAST('{}' AS VARCHAR(9)) AS note FROM numbers")
rows = rows.filter(lambda row: row.n > 0)
rows = rows.filter(lambda row: row.k > 0)
rows.add_column("units", unpacked).key_by("k").process(Total).select("f0").into("result_rows")
job.run()
