"""FROM_STREAM and TO_STREAM without a JVM: files of elements, against a model."""

import collections
import json
import pathlib
import random
import subprocess
import tempfile
import unittest
from collections.abc import Sequence

from cluster import BUILD
from deadlines import stretched
from servers import quick

INSERT, UPDATE_BEFORE, UPDATE_AFTER, DELETE, WATERMARK, IDLE, ACTIVE, ENDED = range(8)
Element = tuple[object, int, int]  # a key, a time in ms, and a kind

TABLES = """
CREATE TABLE input (k INT, ms BIGINT, kind TINYINT) WITH ('connector' = 'filesystem', 'path' = 'elements.csv', 'format' = 'csv');
CREATE VIEW elements AS SELECT k, ms, TO_TIMESTAMP_LTZ(ms, 3) AS ts, kind, TO_TIMESTAMP_LTZ(ms, 3) AS mark FROM input;
CREATE TABLE results (a BIGINT, b BIGINT, c BIGINT) WITH ('connector' = 'filesystem', 'path' = 'out', 'format' = 'json');
"""
WINDOWS = """
CREATE VIEW t AS SELECT * FROM FROM_STREAM(TABLE elements, event_time => DESCRIPTOR(ts), row_watermarks => {});
INSERT INTO results SELECT k, MIN(ms) / 1000, COUNT(*) FROM TUMBLE(TABLE t, DESCRIPTOR(ts), INTERVAL '1' SECOND) GROUP BY k, window_start, window_end;
"""


@quick
class StreamElements(unittest.TestCase):
    def execute(self, elements: Sequence[Element], script: str) -> tuple[list[tuple[int, ...]], str]:
        """Returns the rows in their order, and the messages of a failure."""
        with tempfile.TemporaryDirectory(prefix="weir-it-") as name:
            folder = pathlib.Path(name)
            (folder / "elements.csv").write_text("".join(f"{key},{time},{kind}\n" for key, time, kind in elements))
            (folder / "job.sql").write_text("SET 'execution.runtime-mode' = 'streaming';" + TABLES + script)
            done = subprocess.run([BUILD / "weir", "run", "--local", "-p", "1", "job.sql"], cwd=folder, capture_output=True, text=True,
                                  timeout=stretched(120), check=False)
            lines = [line for path in sorted(folder.glob("out/part-*")) for line in path.read_text().splitlines()]
        return [tuple(json.loads(line).values()) for line in lines], done.stdout + done.stderr if done.returncode != 0 else ""

    def assert_windows(self, elements: Sequence[Element], rows_have_marks: bool) -> None:
        counts: collections.Counter[tuple[object, int]] = collections.Counter()
        watermark = late = 0
        for key, time, kind in elements:
            if kind == INSERT and time // 1000 * 1000 + 999 > watermark:
                counts[key, time // 1000] += 1
            else:
                late += kind == INSERT
            if kind == WATERMARK or rows_have_marks:
                watermark = max(watermark, time)
        self.assertGreater(late, 100)
        rows, failure = self.execute(elements, "SET 'execution.checkpointing.interval' = '10 ms';" + WINDOWS.format(rows_have_marks))
        self.assertEqual(failure, "")
        self.assertEqual(sorted(rows), sorted((*window, count) for window, count in counts.items()))

    def test_exactly_the_rows_after_their_watermark_are_late(self) -> None:
        rng = random.Random(1)
        kinds = rng.choices([INSERT, WATERMARK, IDLE, ACTIVE], [50, 5, 1, 1], k=50_000)
        self.assert_windows([(rng.randrange(5), 5000 + 10 * i - rng.randrange(1500), kind) for i, kind in enumerate(kinds)], False)

    def test_a_computed_watermark_that_jumps_takes_effect_at_once(self) -> None:
        rng = random.Random(2)
        self.assert_windows([(rng.randrange(5), 250 * (20 + i // 20 - rng.randrange(5)), INSERT) for i in range(50_000)], True)

    def test_upserts_converge_although_a_filter_splits_updates(self) -> None:
        rng = random.Random(3)
        elements: list[Element] = [(rng.randrange(3000), rng.randrange(100), rng.choice([UPDATE_AFTER] * 5 + [DELETE])) for _ in range(30_000)]
        rows, failure = self.execute(elements, """
            CREATE VIEW t AS SELECT k, ms FROM FROM_STREAM(TABLE elements, changes => 'upserts', primary_key => DESCRIPTOR(k)) WHERE ms < 70;
            INSERT INTO results SELECT k, ms, element_kind FROM TO_STREAM(TABLE t, changes => 'upserts');""")
        self.assertEqual(failure, "")
        self.assertEqual({kind for _, _, kind in rows}, {INSERT, UPDATE_AFTER, DELETE})
        wanted = {key: value if kind != DELETE and value < 70 else None for key, value, kind in elements}
        found: dict[object, int | None] = {key: value if kind != DELETE else None for key, value, kind in rows}
        self.assertEqual(dict.fromkeys(wanted) | found, wanted)

    def test_watermarks_become_elements_again(self) -> None:
        rows, failure = self.execute([(1, 50, INSERT), (0, 40, WATERMARK), (2, 30, INSERT)], """
            CREATE VIEW t AS SELECT * FROM FROM_STREAM(TABLE elements, event_time => DESCRIPTOR(ts));
            INSERT INTO results SELECT k, element_watermark, element_kind FROM TO_STREAM(TABLE t);""")
        self.assertEqual((rows, failure), ([(1, 0, INSERT), (None, 40, WATERMARK), (2, 0, INSERT)], ""))

    def test_a_subtask_whose_input_has_ended_holds_back_no_watermark(self) -> None:
        rows, failure = self.execute([(1, 50, INSERT), (0, 0, ENDED)], """
            CREATE VIEW t AS SELECT * FROM FROM_STREAM(TABLE elements, event_time => DESCRIPTOR(ts));
            INSERT INTO results SELECT k, element_watermark, element_kind FROM TO_STREAM(TABLE t);""")
        self.assertEqual((rows, failure), ([(1, 0, INSERT), (None, 253_402_300_799_999, WATERMARK)], ""))

    def test_wrong_calls_and_rows_are_named(self) -> None:
        for call, problem in {
            "FROM_STREAM(1)": "must be a table",
            "FROM_STREAM(TABLE input)": "then a TINYINT kind",
            "FROM_STREAM(TABLE elements, event_time => DESCRIPTOR(mark))": "then a TINYINT kind",
            "FROM_STREAM(TABLE elements, event_time => DESCRIPTOR(k))": "must be one TIMESTAMP",
            "FROM_STREAM(TABLE elements, primary_key => DESCRIPTOR(x))": "`x` is not a column",
            "FROM_STREAM(TABLE elements, changes => 'upserts')": "needs a primary key",
            "FROM_STREAM(TABLE elements, not_null => DESCRIPTOR(k))": "has NULL in `k`",
            "TO_STREAM(TABLE input, uid => 'u')": "no such argument",
            "TO_STREAM((SELECT COUNT(*) FROM input))": "use toChangelogStream",
            "TO_STREAM((SELECT k, COUNT(*) AS n FROM input GROUP BY k), changes => 'all', primary_key => DESCRIPTOR(n))": "in any order",
        }.items():
            with self.subTest(call):
                self.assertIn(problem, self.execute([("", 1, INSERT)], f"INSERT INTO results SELECT 1, 2, 3 FROM {call};")[1])
