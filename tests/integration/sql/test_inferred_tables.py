"""Tables whose columns come from their files: FROM 'orders.parquet', and CREATE TABLE without columns."""

import gzip
import json
import pathlib
import re
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from typing import Any, ClassVar

import duck
from cluster import ROOT, Cluster, read_rows, wait_for

HOURS = "SELECT window_start, COUNT(*) AS n FROM TABLE(TUMBLE(TABLE {}, DESCRIPTOR(ts), INTERVAL '1' HOUR)) GROUP BY window_start, window_end"


class Inferring(unittest.TestCase):
    cluster: ClassVar[Cluster]

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(slots=4, checkpoints=True))

    def setUp(self) -> None:
        self.folder = pathlib.Path(tempfile.mkdtemp(dir=self.cluster.folder))

    def weir(self, *words: str) -> str:
        result = self.cluster.weir(*words)
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
        return str(result.stdout)

    def rows(self, text: str) -> list[tuple[Any, ...]]:
        lines = map(json.loads, self.weir("sql", "--json", "-e", text).splitlines())
        return sorted((tuple(value for name, value in row.items() if name != "op") for row in lines if "op" in row and "job id" not in row), key=str)

    def error(self, text: str) -> str:
        result = self.cluster.weir("sql", "-e", text)
        self.assertEqual(result.returncode, 1, result.stdout + result.stderr)
        return str(result.stdout + result.stderr)

    def post(self, path: str, text: str) -> Any:
        return json.loads(self.cluster.http("POST", path, json.dumps({"text": text}).encode(), "application/json")[1])

    def columns(self, table: str) -> list[tuple[str, str]]:
        return [(row["name"], row["type"]) for row in self.post("/sql", f"DESCRIBE {table}")["results"][0]["rows"]]

    def files(self, name: str, more: str = "") -> str:
        return f"WITH ('connector' = 'filesystem', 'path' = '{self.folder}/{name}'{more})"


class Parquet(Inferring):
    def test_each_type_comes_from_the_file_and_the_printed_table_reads_the_same(self) -> None:
        values = {"true": "BOOLEAN", "7::INT": "INT", "7::BIGINT": "BIGINT", "18446744073709551615::UBIGINT": "DECIMAL(20, 0)", "1.5::FLOAT": "FLOAT",
                  "12.34::DECIMAL(6, 2)": "DECIMAL(6, 2)", "'é'": "STRING", "'x'::BLOB": "BYTES", "DATE '2026-03-04'": "DATE",
                  "TIME '01:02:03.000004'": "TIME(6)", "'2026-03-04 01:02:03.456'::TIMESTAMP_MS": "TIMESTAMP(3)",
                  "TIMESTAMPTZ '2026-03-04 01:02:03Z'": "TIMESTAMP_LTZ(6)", "[[1], [2, NULL]]": "ARRAY<ARRAY<INT>>",
                  "MAP {'k': {'a b': 1}}": "MAP<STRING, ROW<`a b` INT>>"}
        path = self.folder / "it's all.parquet"
        duck.write(self.folder / "all", "SELECT " + ", ".join(f'{value} AS "c `{i}"' for i, value in enumerate(values)))
        (self.folder / "all").rename(path)
        quoted = "'" + str(path).replace("'", "''") + "'"
        self.assertEqual(self.columns(quoted), [(f"c `{i}", kind) for i, kind in enumerate(values.values())])
        row, = self.rows(f"SELECT * FROM {quoted}")
        self.assertEqual((row[3], row[6], row[9], row[12:]), (2**64 - 1, "é", "01:02:03.000004", ([[1], [2, None]], {"k": {"a b": 1}})))
        self.assertEqual(self.rows(self.weir("sql", "-e", f"SHOW CREATE TABLE {quoted}") + "; SELECT * FROM `it's all`"), [row])

    def test_files_of_all_writers_have_the_rows_that_duckdb_finds(self) -> None:
        for path in sorted((ROOT / "tests/data/parquet").glob("*.parquet")):
            names = [row[0] for row in duck.ask(f"DESCRIBE FROM '{path}'")]
            self.assertEqual([name for name, _ in self.columns(f"'{path}'")], names, path)
            counts = ", ".join(f'COUNT("{name}") AS c{i}' for i, name in enumerate(names))
            query = f"SELECT {counts} FROM '{path}'"
            self.assertEqual(self.rows(query.replace('"', "`")), duck.ask(query), path)

    def test_folders_stars_and_partitions(self) -> None:
        for name, n in {"day=2026-03-01/shop=7/a": 1, "day=2026-03-01/shop=__HIVE_DEFAULT_PARTITION__/a": 2, "day=2026-03-02/shop=7/b": 4}.items():
            duck.write(self.folder / f"sales/{name}.parquet", f"SELECT {n} AS n")
        (self.folder / "sales/_SUCCESS").touch()
        self.assertEqual(self.columns(f"'{self.folder}/sales'"), [("n", "INT"), ("day", "DATE"), ("shop", "BIGINT")])
        self.assertEqual(self.rows(f"SELECT sales.shop, SUM(n) AS n FROM '{self.folder}/sales/' GROUP BY shop"), [(7, 5), (None, 2)])
        (self.folder / "sales/notes.txt").write_text("notes")
        (self.folder / "sales/loop").symlink_to(".")  # a pattern that cannot match in it keeps the walk out
        self.assertEqual(self.rows(f"SELECT SUM(n) FROM '{self.folder}/sales/day=*/**/a.parquet'"), [(3,)])
        (self.folder / "sales/loop").unlink()
        self.assertIn("notes.txt are files of different kinds", self.error(f"SELECT * FROM '{self.folder}/sales'"))
        self.assertIn("sales/*.csv has no data", self.error(f"SELECT * FROM '{self.folder}/sales/*.csv'"))
        self.assertRegex(self.error(f"SELECT *\nFROM '{self.folder}/none.parquet'"), r":2:6: the columns of `none` were not found: .*No such file")

    def test_partition_values_are_numbers_or_a_notice_says_so(self) -> None:
        for name in ("n=-5/m=01/x=9.5", "n=10/m=12/x=10", "n=9/m=02/x=10", "n=NULL/m=02/x=10"):
            duck.write(self.folder / f"t/{name}/a.parquet", "SELECT 1 AS v")
        self.assertEqual(self.rows(f"SELECT MIN(n), MAX(n), COUNT(n), MIN(m) FROM '{self.folder}/t'"), [(-5, 10, 3, "01")])
        said = self.cluster.weir("sql", "-e", f"SELECT MAX(x) FROM '{self.folder}/t'")
        self.assertEqual(re.findall(r'partition column "(.)" is a STRING', said.stderr), ["x"])

    def test_a_later_file_that_does_not_fit_is_named(self) -> None:
        duck.write(self.folder / "a.parquet", "SELECT 1 AS n, {'x': 1} AS r")
        for query, problem in {"2 AS n, {'x': 1} AS r, 3 AS m": "the table lacks the file's \"m\"", "{'x': 1} AS r": 'the file lacks "n"',
                               "2 AS n, {'x': 1, 'y': 2} AS r": "lacks the file's \"y\"", "'2' AS n, {'x': 1} AS r": "cannot be read as INT"}.items():
            duck.write(self.folder / "b.parquet", f"SELECT {query}")
            self.assertRegex(self.error(f"SELECT * FROM '{self.folder}/*.parquet'"), f"b.parquet: .*{problem}")

    def test_no_row_is_lost_or_changed_without_a_word(self) -> None:
        def said(text: str) -> str:
            return str(self.cluster.weir("sql", "-e", text).stderr)

        duck.write(self.folder / "zones/a.parquet", "SELECT [TIMESTAMP '2026-03-01'] AS ts")
        duck.write(self.folder / "zones/b.parquet", "SELECT [TIMESTAMPTZ '2026-03-01 00:00:00Z'] AS ts")
        self.assertIn('"ts" has a time zone in only one', self.error(f"SELECT * FROM '{self.folder}/zones'"))
        duck.write(self.folder / "parts/k=1/a.parquet", "SELECT 2 AS k")
        self.assertIn("not those in the names of their folders", said(f"SELECT * FROM '{self.folder}/parts'"))
        duck.write(self.folder / "gaps.parquet", "SELECT UNNEST([TIMESTAMP '2026-03-01', NULL]) AS ts")
        gaps = f"'{self.folder}/gaps.parquet'"
        self.assertIn("should not be null", self.error(HOURS.format(gaps)))
        self.assertEqual(len(self.rows(f"CREATE TEMPORARY VIEW v AS SELECT * FROM {gaps} WHERE ts IS NOT NULL;" + HOURS.format("v"))), 1)
        declared = "SET 'execution.runtime-mode' = 'batch'; CREATE TABLE t (ts TIMESTAMP(6))" + self.files("gaps.parquet", ", 'format' = 'parquet'")
        self.assertIn("whose `ts` is NULL belongs to no window", said(f"{declared}; {HOURS.format('t')}"))
        (self.folder / "a.csv").write_text("s;x\na;1,5\n")
        (self.folder / "b.csv").write_text("s;x\nb;1.500\n")
        self.assertIn("as other files suggest", said(f"SELECT * FROM '{self.folder}/*.csv'"))

    def test_unsorted_files_lose_no_row_and_a_stream_names_the_cure(self) -> None:
        duck.write(self.folder / "t.parquet", "SELECT TIMESTAMP '2026-03-01' + INTERVAL (2 - i // 10000) HOUR AS ts FROM range(30000) AS t (i)")
        self.assertEqual([row[1] for row in self.rows(HOURS.format(f"'{self.folder}/t.parquet'"))], [10000] * 3)
        table = f"CREATE TABLE t (WATERMARK FOR ts AS ts) {self.files('t.parquet')};"
        self.assertEqual([row[1] for row in self.rows(table + HOURS.format("t"))], [10000] * 3)
        table += "SET 'execution.runtime-mode' = 'streaming';"
        cure = r"late rows (were )?dropped; .*SET 'execution.runtime-mode' = 'batch'"
        self.assertRegex(self.cluster.weir("sql", "-e", table + HOURS.format("t")).stderr, cure)
        script = self.cluster.write("late.sql", f"{table} CREATE TABLE o WITH ('connector' = 'blackhole') AS {HOURS.format('t')}")
        self.assertRegex(self.cluster.weir("run", str(script)).stderr, cure)

    def test_a_script_reads_the_files_that_it_has_written(self) -> None:
        duck.connection()
        output = self.files("out", ", 'format' = 'parquet'")
        self.assertEqual(self.rows(f"SET 'table.dml-sync' = 'true'; CREATE TABLE o {output} AS SELECT 5 AS n;"
                                   f"CREATE TABLE again {self.files('out')}; SELECT * FROM again, '{self.folder}/out' AS b (m)"), [(5, 5)])

    def test_a_check_asks_nobody_and_the_catalog_keeps_the_columns(self) -> None:
        duck.write(self.folder / "c.parquet", "SELECT 1 AS n")
        wrong = f"SELECT m FROM '{self.folder}/c.parquet'"
        checked = self.post("/sql/check", wrong)
        self.assertEqual(checked["problems"], [])
        self.assertIn("was not checked", checked["notices"][0]["text"])
        self.assertIn("`m`", self.error(wrong))
        self.assertIn("`m`", self.post("/sql/check", wrong)["problems"][0]["text"])
        self.weir("sql", "-e", f"CREATE TABLE cluster.default_database.kept {self.files('c.parquet')}")
        duck.write(self.folder / "c.parquet", "SELECT 2 AS m")
        self.assertEqual(self.rows(wrong), [(2,)])
        self.assertEqual(self.columns("cluster.default_database.kept"), [("n", "INT")])

    def test_a_question_waits_for_a_taskmanager(self) -> None:
        duck.write(self.folder / "w.parquet", "SELECT 1 AS n")
        with Cluster(taskmanagers=0) as cluster, ThreadPoolExecutor() as pool:
            asked = pool.submit(cluster.weir, "sql", "-e", f"DESCRIBE '{self.folder}/w.parquet'")
            cluster.start_taskmanager()
            self.assertRegex(asked.result().stdout, r"n +INT")


class Text(Inferring):
    def test_the_ending_or_the_content_tells_the_format(self) -> None:
        lines = b'{"n": 1, "s": "a"}\n{"n": 2, "s": "b"}\n'
        for name, content in {"t.csv": b"n,s\n1,a\n2,b\n", "t.TSV": b"n\ts\n1\ta\n2\tb\n", "t.csv.gz": gzip.compress(b"n;s\r\n1;a\r\n2;b\r\n"),
                              "t.jsonl": lines, "t.json": b'[\n {"n": 1, "s": "a"},\n {"n": 2,\n "s": "b"}\n]', "part-0": lines,
                              "t.txt": b"n|s\n1|a\n2|b\n"}.items():
            (self.folder / name).write_bytes(content)
            self.assertEqual(self.rows(f"SELECT n + 1 AS m, s FROM '{self.folder}/{name}'"), [(2, "a"), (3, "b")], name)

    def test_avro_files_tell_their_columns_too(self) -> None:
        output = self.files("out", ", 'format' = 'avro'")
        self.weir("sql", "-e", f"SET 'table.dml-sync' = 'true'; CREATE TABLE o {output} AS SELECT 5 AS n, ARRAY['a'] AS a")
        self.assertEqual(self.rows(f"SELECT * FROM '{self.folder}/out'"), [(5, ["a"])])
        self.weir("sql", "-e", f"SET 'table.dml-sync' = 'true'; CREATE TABLE o {output} AS SELECT 5 AS n")
        self.assertIn("taken from another file", self.error(f"SELECT * FROM '{self.folder}/out'"))

    def test_a_warning_of_the_sample_reaches_the_user(self) -> None:
        (self.folder / "t.csv").write_text("Sales in March\n\nshop,n\na,1\nb,2\nc,3\n")
        self.assertRegex(self.cluster.weir("sql", "-e", f"DESCRIBE '{self.folder}/t.csv'").stderr, r"warning: .*:1:10: table `t`: .*Sales in March")

    def test_only_a_sample_is_read_and_a_later_value_that_does_not_fit_is_named(self) -> None:
        path = self.folder / "big.csv"
        path.write_text("n,s\n" + "1234567,abcdefghijklmnopqrstuvwxyz\n" * 140000 + "1.5,late\n")
        self.assertRegex(self.error(f"SELECT SUM(n) FROM '{path}'"), r"big.csv.*140002.*SHOW CREATE TABLE")
        with path.open("r+b") as file:
            file.truncate(1 << 40)  # it takes no room, and reading it would take hours
        self.assertEqual(self.columns(f"'{path}'"), [("n", "BIGINT"), ("s", "STRING")])

    def test_a_hint_decides_what_is_ambiguous(self) -> None:
        (self.folder / "d.csv").write_text("day,n\n03/04/2026,1\n")
        self.assertIn("csv.date-order", self.error(f"SELECT * FROM '{self.folder}/d.csv'"))
        self.assertEqual(self.rows(f"SELECT * FROM '{self.folder}/d.csv' /*+ OPTIONS('csv.date-order' = 'DMY') */"), [("2026-04-03", 1)])

    def test_a_release_asks_anew_and_the_way_back_asks_nothing(self) -> None:
        log = self.cluster.write(f"{self.folder}/in.jsonl", '{"n": 1}\n')
        source, sink = self.files("in.jsonl", ", 'source.tail' = 'true'"), self.files("out", ", 'format' = 'json'")
        text = (f"SET 'pipeline.name' = 'copy'; SET 'execution.checkpointing.interval' = '100 ms'; CREATE TABLE i {source};"
                f"CREATE TABLE o (n BIGINT) {sink}; INSERT INTO o SELECT n * {{}} FROM i")

        def feed(number: int, expected: list[int]) -> None:
            with log.open("a") as file:
                file.write(json.dumps({"n": number}) + "\n")
            wait_for(lambda: sorted(row["n"] for row in read_rows(self.folder / "out")) == expected, f"{expected} are written")

        self.weir("run", "-d", str(self.cluster.write("copy.sql", text.format(1))))
        feed(2, [1, 2])
        script = str(self.cluster.write("copy.sql", text.format(10)))
        self.assertIn("kept", self.weir("plan", script, "--against", "copy"))
        self.weir("release", "copy", script)
        feed(3, [1, 2, 30])
        self.weir("release", "copy", "--back", "1")
        feed(4, [1, 2, 4, 30])
        self.weir("cancel", "copy")
