"""Calls of users' functions in each place of a query, and functions in the catalog and in releases."""

import json
import pathlib
import tempfile
import unittest

from cluster import wait_for
from code_cluster import CodeCluster
from host_cases import final_rows, weir

ROWS = 300
TWINS = """\
from typing import Iterator, NamedTuple

class Digit(NamedTuple):
    digit: int

def digits(n: int) -> Iterator[Digit]:
    for digit in str(n) if n % 5 else "":
        yield Digit(int(digit))
"""
IN_PYTHON = """
CREATE FUNCTION third(n BIGINT) RETURNS BIGINT LANGUAGE PYTHON AS $$ return None if n is None else n // 3 $$;
CREATE FUNCTION moment(n BIGINT) RETURNS TIMESTAMP(3) LANGUAGE PYTHON AS $$
    import datetime
    return datetime.datetime(2026, 1, 1) + datetime.timedelta(seconds=n)
$$;
CREATE FUNCTION digits AS 'twins.digits' LANGUAGE PYTHON USING FILE 'twins.py';
"""
IN_SQL = """
CREATE FUNCTION third(n BIGINT) RETURN n / 3;
CREATE FUNCTION moment(n BIGINT) RETURNS TIMESTAMP(3) RETURN TIMESTAMPADD(SECOND, CAST(n AS INT), TIMESTAMP '2026-01-01 00:00:00');
CREATE FUNCTION digit_array(n BIGINT) RETURN CAST(IF(n % 5 = 0, NULL, SPLIT(CAST(n AS STRING), '')) AS ARRAY<BIGINT>);
"""
TABLES = f"""
CREATE TABLE t (n BIGINT, ts AS moment(n), WATERMARK FOR ts AS ts - INTERVAL '1' HOUR) WITH ('connector' = 'datagen',
  'rows-per-second' = '0', 'fields.n.kind' = 'sequence', 'fields.n.start' = '0', 'fields.n.end' = '{ROWS - 1}');
CREATE VIEW sums AS SELECT n % 7 AS k, SUM(n) AS total FROM t GROUP BY n % 7;
CREATE TABLE parts (n BIGINT, p BIGINT) PARTITIONED BY (p) WITH ('connector' = 'filesystem', 'path' = 'parts', 'format' = 'csv');
"""
COUNTER = """\
import itertools
CALLS = itertools.count(1)

def direct(text: str) -> str:
    return f"{text} {next(CALLS)}"

async def awaited(text: str) -> str:
    return direct(text)
"""
NUMBERED = """
CREATE FUNCTION numbered AS 'counter.{}' LANGUAGE PYTHON NOT DETERMINISTIC USING FILE 'counter.py';
CREATE TABLE t (id INT PRIMARY KEY NOT ENFORCED, body STRING, {})
WITH ('connector' = 'filesystem', 'path' = 'log.json', 'format' = 'debezium-json');
"""
# Each gives two BIGINTs. DIGITS(x) stands for the table function, or for its twin made of UNNEST.
QUERIES = [
    "SELECT third(n), SUM(third(n * 2)) FROM t WHERE third(n) < 9 GROUP BY third(n) HAVING third(COUNT(*)) > 0",
    "SELECT a.n, b.n FROM t a LEFT JOIN t b ON third(a.n) = b.n AND third(a.n + b.n) % 2 = 0 WHERE a.n < 20",
    "SELECT n, CASE WHEN n % 2 = 0 THEN third(n) ELSE third(NULL) END FROM t WHERE n < 5",
    "SELECT third(9), x FROM (VALUES (third(30)), (1)) AS v(x)",
    "SELECT MIN(n), COUNT(*) FROM TABLE(TUMBLE(TABLE t, DESCRIPTOR(ts), INTERVAL '1' MINUTE)) GROUP BY window_start, window_end",
    "SELECT n, SUM(third(n)) OVER (PARTITION BY third(n) ORDER BY ts) FROM t WHERE n < 9",
    "SELECT n, (SELECT MAX(u.n) FROM t u WHERE third(u.n) = t.n) FROM t WHERE n < 4",
    ("SELECT * FROM t MATCH_RECOGNIZE (ORDER BY ts MEASURES third(A.n) AS x, SUM(third(B.n)) AS y AFTER MATCH SKIP PAST LAST ROW"
     " PATTERN (A B{2}) DEFINE A AS third(A.n) = 7, B AS third(B.n + A.n) > 0)"),
    "SELECT third(k), SUM(third(total)) FROM sums GROUP BY third(k)",
    "SELECT n, p FROM parts WHERE third(p) = 1",
    "SELECT d, COUNT(*) FROM t, DIGITS(n) AS x(d) WHERE d > 2 GROUP BY d",
    "SELECT d, COUNT(*) FROM sums LEFT JOIN DIGITS(total) AS x(d) ON TRUE GROUP BY d",
    "SELECT n, d FROM t LEFT JOIN DIGITS(n) AS x(d) ON d > 1 WHERE n BETWEEN 9 AND 13",
    "SELECT d, d FROM DIGITS(4711) AS x(d)",
    "SELECT n, n FROM t WHERE n < 30 AND EXISTS (SELECT 1 FROM DIGITS(n) AS x(d) WHERE d = 2)",
]


class Calls(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="weir-it-")))

    def rows(self, script: str) -> list[str]:
        (self.folder / "job.sql").write_text(f"SET 'restart-strategy.type' = 'none';\n{script}")
        result = weir("run", "--local", "job.sql", folder=self.folder)
        self.assertEqual(result.returncode, 0, result.stderr)
        return final_rows(result.stdout)

    def test_python_gives_the_rows_of_its_twin_in_sql(self) -> None:
        (self.folder / "twins.py").write_text(TWINS)
        for part in range(6):
            (self.folder / f"parts/p={part}").mkdir(parents=True)
            (self.folder / f"parts/p={part}/rows.csv").write_text(f"{part * 10}\n")
        query = " UNION ALL ".join(f"SELECT {i}, * FROM ({query})" for i, query in enumerate(QUERIES))
        in_python, in_sql = query, query
        for argument in ("n", "total", "4711"):
            in_python = in_python.replace(f"DIGITS({argument})", f"LATERAL TABLE(digits({argument}))")
            in_sql = in_sql.replace(f"DIGITS({argument})", f"UNNEST(digit_array({argument}))")
        expected = self.rows(IN_SQL + TABLES + in_sql)
        self.assertEqual({int(row.split(",")[0]) for row in expected}, set(range(len(QUERIES))))
        self.assertEqual(self.rows(IN_PYTHON + TABLES + in_python), expected)

    def test_a_function_that_is_not_deterministic_takes_back_what_it_gave(self) -> None:
        rows = self.rows("""
            CREATE FUNCTION dice(n BIGINT) RETURNS ROW<a BIGINT, b BIGINT> LANGUAGE PYTHON NOT DETERMINISTIC AS $$
                import random
                return (random.getrandbits(60),) * 2
            $$;
            CREATE TABLE t (n BIGINT) WITH ('connector' = 'datagen', 'rows-per-second' = '0', 'number-of-rows' = '30000');
            SELECT r.* FROM (SELECT dice(c) AS r FROM (SELECT COUNT(*) AS c FROM t GROUP BY MOD(ABS(n / 2), 3)))""")
        self.assertEqual([len(set(row.split(", "))) for row in rows], [1, 1, 1])

    def test_an_update_calls_such_a_function_only_if_its_arguments_change(self) -> None:
        """Each call returns its number. All rows have the same text, which changes once, and the updates fill several batches."""
        (self.folder / "counter.py").write_text(COUNTER)
        rows = [{"id": n % 3, "body": "the first text" if n < 3000 else "the second text", "seen": n // 3} for n in range(9000)]
        (self.folder / "log.json").write_text("".join(json.dumps({"op": "c", "after": row}) + "\n" for row in rows))
        for function in ("direct", "awaited"):
            found = self.rows(NUMBERED.format(function, "seen INT") + "SELECT id, seen, numbered(body) FROM t")
            self.assertEqual(sorted(found), [f"{key}, 2999, the second text {4 + key}" for key in range(3)], function)

    def test_a_row_never_gets_the_result_of_the_row_that_it_replaces(self) -> None:
        """Row 1 leaves the filter and row 2 enters it, so their -U and +U are adjacent and have the same argument."""
        (self.folder / "counter.py").write_text("import itertools\nCALLS = itertools.count(1)\n"
                                                "def direct(a: int) -> int:\n    return next(CALLS)\n"
                                                "async def awaited(a: int) -> int:\n    return direct(a)\n")
        changes = [(1, None, 1), (2, None, 0), (1, 1, 0), (2, 0, 1)]
        (self.folder / "log.json").write_text("".join(
            json.dumps({"op": "c" if old is None else "u", "before": None if old is None else {"id": key, "a": 7, "x": old},
                        "after": {"id": key, "a": 7, "x": new}}) + "\n" for key, old, new in changes))
        passing = "SELECT id, a FROM t WHERE x = 1"
        for key, rows in (("", passing), ("PRIMARY KEY NOT ENFORCED", f"{passing} UNION ALL SELECT id, a FROM t WHERE x = 9")):
            for function in ("direct", "awaited"):
                found = self.rows(f"""
                    CREATE FUNCTION numbered AS 'counter.{function}' LANGUAGE PYTHON NOT DETERMINISTIC USING FILE 'counter.py';
                    CREATE TABLE t (id INT {key}, a INT, x INT)
                    WITH ('connector' = 'filesystem', 'path' = 'log.json', 'format' = 'debezium-json');
                    SELECT id, numbered(a) FROM ({rows})""")
                self.assertEqual(list(found), ["2, 2"], (key, function))

    def test_a_row_does_not_take_the_result_of_another_one(self) -> None:
        """The filter leaves the -U of the first row directly before the +U of the second."""
        (self.folder / "counter.py").write_text(COUNTER)
        rows = [{"id": key, "body": "text", "state": state} for key, state in [(1, "open"), (2, "new"), (1, "done"), (2, "open")]]
        (self.folder / "log.json").write_text("".join(json.dumps({"op": "c", "after": row}) + "\n" for row in rows))
        for function in ("direct", "awaited"):
            found = self.rows(NUMBERED.format(function, "state STRING") + "SELECT id, numbered(body) FROM t WHERE state = 'open'")
            self.assertEqual(found, ["2, text 2"], function)


class OnACluster(unittest.TestCase):
    def test_a_stored_function_serves_other_clients_and_new_code_keeps_the_state(self) -> None:
        with CodeCluster() as cluster:

            def run(*words: str | pathlib.Path) -> str:
                result = cluster.weir(*words)
                self.assertEqual(result.returncode, 0, result.stderr)
                return str(result.stdout)

            def store(factor: int) -> None:
                code = cluster.write("rates.py", f"def scale(n: int) -> int:\n    return n * {factor}\n")
                run("run", cluster.write("store.sql", "CREATE OR REPLACE FUNCTION cluster.default_database.scale "
                                                      f"AS 'rates.scale' LANGUAGE PYTHON USING FILE '{code}'"))
                code.unlink()

            store(2)
            self.assertIn("+I[42]", run("run", cluster.write("ask.sql", "USE CATALOG cluster; SELECT scale(21)")))
            job = cluster.write("job.sql", """
                SET 'pipeline.name' = 'scaled'; SET 'execution.checkpointing.interval' = '200 ms';
                CREATE TABLE t (n INT) WITH ('connector' = 'datagen', 'rows-per-second' = '50');
                CREATE TABLE o (k INT, n BIGINT) WITH ('connector' = 'blackhole');
                INSERT INTO o SELECT k, cluster.default_database.scale(c) FROM (SELECT n % 2 AS k, COUNT(*) AS c FROM t GROUP BY n % 2)""")
            first = run("run", "-d", job).strip()
            wait_for(lambda: cluster.get(f"/jobs/{first}/checkpoints")["counts"]["completed"] > 0, "a checkpoint")
            store(3)
            released = cluster.weir("release", "scaled", job)
            self.assertIn("its updated rows pass the function scale, whose code has changed", " ".join(released.stderr.split()))
            second = released.stdout.strip()
            wait_for(lambda: cluster.get(f"/jobs/{second}/checkpoints")["counts"]["completed"] > 0, "a checkpoint of the new code")
            run("cancel", second)
