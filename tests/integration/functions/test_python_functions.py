"""Python's functions in SQL, through the real daemons."""

import pathlib
import unittest

from host_cases import ROWS, HostCases, final_rows
from servers import soak_only

FOLDER = pathlib.Path(__file__).parent / "python"


class PythonCases(HostCases, unittest.TestCase):
    source = "cases.py"

    def declare(self, name: str) -> str:
        module = "flink_style" if name in ("weighted_sum", "viewed", "crowded") else "flink_job" if name in ("counted", "refused") else "cases"
        return f"AS '{module}.{name}' LANGUAGE PYTHON USING FILE '{FOLDER}/{module}.py'"

    def aggregate_with_views(self, rows_per_entry: int) -> None:
        query = f"SELECT MOD(n, 2), weighted_sum(n, 3), viewed(n / {rows_per_entry}) FROM numbers GROUP BY MOD(n, 2)"
        self.assertEqual(self.rows(["weighted_sum", "viewed"], query),
                         [f"{odd}, {3 * sum(range(odd, ROWS, 2))}, {sum(range(ROWS // rows_per_entry))}/{ROWS // 2}" for odd in (0, 1)])

    def test_aggregates_of_pyflink(self) -> None:
        self.aggregate_with_views(1000)

    def test_a_file_of_pyflink_may_import_what_weir_lacks_and_have_metrics(self) -> None:
        result = self.run_script(["counted"], "SELECT SUM(counted(n)) FROM (VALUES (1), (2), (3)) AS t (n)")
        self.assertEqual(final_rows(result.stdout), ["6"], result.stderr)
        self.assertRegex(result.stderr, "(?s)Counted: metric rows.answer = 42.*Counted: metric rows.odd = 2")
        self.assertIn("has no col; write the job in SQL", " ".join(self.run_script(["refused"], "SELECT refused(1)").stderr.split()))

    @soak_only
    def test_large_accumulators_of_pyflink(self) -> None:
        self.aggregate_with_views(10)

    @soak_only
    def test_batches_grow_although_the_accumulator_is_large(self) -> None:
        """Each batch gives one update. The first has 16 rows (CALLPACE-4)."""
        result = self.run_script(["crowded"], "SELECT crowded(n / 4000) FROM numbers WHERE n < 4000")
        self.assertEqual(final_rows(result.stdout), ["0/4000"], result.stderr)
        self.assertLess(result.stdout.count("+U["), 4000 // 16 // 2)
