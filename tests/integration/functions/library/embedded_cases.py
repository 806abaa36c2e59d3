"""The library on the embedded engine, as a user's pytest file. test_python_library.py runs it."""

from __future__ import annotations

import dataclasses
import functools
import importlib
import io
import itertools
import pathlib
import threading
from collections.abc import Iterator
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from typing import Any

import weir
from weir import _staging

pa, pd, pl, pytest = map(importlib.import_module, ["pyarrow", "pandas", "polars", "pytest"])

NOON = datetime.fromisoformat("2026-03-01 12:00:00")
ENDLESS = "CREATE TABLE ticks (n BIGINT) WITH ('connector' = 'datagen', 'rows-per-second' = '200');"
VALUES: list[tuple[Any, list[Any]]] = [
    (pa.bool_(), [True, False]), (pa.int8(), [-128, 127]), (pa.int16(), [-1, 2]), (pa.int32(), [-1, 2]), (pa.int64(), [2**63 - 1, -(2**63)]),
    (pa.uint8(), [255, 0]), (pa.uint32(), [2**32 - 1, 0]), (pa.uint64(), [2**64 - 1, 0]), (pa.float32(), [1.5, -2.0]), (pa.float64(), [0.1, float("inf")]),
    (pa.decimal128(38, 2), [Decimal("-" + "9" * 36 + ".99"), Decimal("0.10")]), (pa.string(), ["", "größer als zwölf Bytes"]),
    (pa.large_string(), ["a", "b" * 50]), (pa.string_view(), ["a", "b" * 50]), (pa.binary(), [b"\0\xff", b""]), (pa.binary(2), [b"ab", b"cd"]),
    (pa.dictionary(pa.int8(), pa.string()), ["x", "y"]), (pa.null(), [None, None]), (pa.date32(), [date.min, date.max]),
    (pa.date64(), [date(1969, 1, 1), date.max]), (pa.time32("s"), [time(1, 2, 3), time()]), (pa.time64("ns"), [time.max, time()]),
    (pa.timestamp("ns"), [NOON.replace(1960, microsecond=1), NOON]), (pa.timestamp("ms", "Asia/Tokyo"), [datetime.fromisoformat("2026-03-01 12:00+00:00")] * 2),
    (pa.duration("ms"), [timedelta(-3, 5, 7000), timedelta()]), (pa.list_(pa.int64()), [[2**62 + 1, None], []]), (pa.list_(pa.bool_(), 2), [[True, None]] * 2),
    (pa.large_list(pa.struct({"a": pa.string(), "b": pa.list_(pa.date32())})), [[{"a": "x", "b": [date.max]}, None], [{"a": None, "b": None}]]),
    (pa.map_(pa.string(), pa.float64()), [[("a", 1.0), ("b", None)], []]),
]


def all_types(repeats: int) -> Any:
    return pa.table({f"c{index}": pa.array([*values, None] * repeats, of) for index, (of, values) in enumerate(VALUES)})


def tuples(rows: Any) -> list[tuple[Any, ...]]:
    return sorted(map(tuple, rows))


def test_every_type_comes_back() -> None:
    table = all_types(1500).slice(1)
    for given in (table, table.slice(0, 0)):
        found = weir.sql("SELECT * FROM t", t=given).to_arrow()
        found.validate(full=True)
        assert found.to_pydict() == given.to_pydict()
    assert weir.sql("SELECT * FROM t WHERE c0", t=table).to_arrow().to_pylist() == [row for row in table.to_pylist() if row["c0"]]


def test_rows_are_the_same_without_nanoarrow(monkeypatch: Any) -> None:
    query = "SELECT *, 'ab' AS op, INTERVAL '-14' MONTH, MAP[1, 2], '' FROM t"
    arrow = weir.sql(query, t=all_types(1))
    monkeypatch.setattr("weir._connection._has_nanoarrow", lambda: False)
    json = weir.sql(query)
    with pytest.warns(match="durations are truncated"):
        assert json.to_list() == arrow.to_list()
        assert json.to_arrow() == arrow.to_arrow()
    with pytest.raises(weir.Error, match="key NULL"):
        weir.sql("SELECT MAP[CAST(NULL AS INT), 1]").to_arrow()


def test_a_view_keeps_names_and_values() -> None:
    row = {"op": "read", "op0": 1, "took": timedelta(microseconds=250), "price": Decimal("100.00")}
    with weir.connect() as engine:
        engine.sql("CREATE MATERIALIZED VIEW kept AS SELECT * FROM calls", calls=[row])
        assert [found.as_dict() for found in engine.sql("SELECT * FROM kept")] == [row]
        for columns in ("op, op0, price, CAST(0.1 AS FLOAT)", "ARRAY[took]", "MAP[ARRAY[ARRAY[op0]], op]"):
            direct, of_view = (engine.sql(f"SELECT {columns} FROM {table}").to_list() for table in ("calls", "kept"))
            assert repr(of_view) == repr(direct)


def test_pandas_and_polars() -> None:
    count = 150_000
    frame = pd.DataFrame({"n": range(count), "big": pd.array([2**62 + 1, None] * (count // 2)), "s": pd.Categorical(["a", "b" * 20] * (count // 2))})
    assert weir.sql("SELECT * FROM t", t=frame).to_pandas().equals(frame.astype({"s": str}))
    assert weir.sql("SELECT * FROM t LIMIT 1", t=frame.set_index("n")).columns == ["big", "s", "n"]
    polars = pl.from_pandas(frame).with_columns(both=pl.struct("n", "big"), many=pl.concat_list("n", "big"))
    assert weir.sql("SELECT * FROM t", t=polars).to_polars().equals(polars.cast({"s": pl.String}))
    assert weir.sql("SELECT n FROM t", t=polars.head(0)).to_polars().shape == (0, 1)
    assert tuples(weir.sql("SELECT COUNT(*) FROM u", u=weir.sql("SELECT 1 AS n"))) == [(1,)]


@dataclasses.dataclass
class Reading:
    k: str
    v: float


def test_lists() -> None:
    rows = [{"a": 1, "b": [{"c": Decimal("1.25")}, None], "d": NOON}, {"a": 2.5, "it's": "x"}]
    assert weir.sql("SELECT * FROM t", t=rows).to_arrow().to_pylist() == [{**rows[0], "it's": None}, {**rows[1], "b": None, "d": None}]
    assert tuples(weir.sql("SELECT k, SUM(v * f0) FROM t, u GROUP BY k", t=[Reading("a", 2.0)], u=range(10_000))) == [("a", 99_990_000)]
    for data, message in [([1, "x"], "int and str"), ([], "empty list"), ([2**70], "out of the range"), ("text", "cannot be a table"),
                          ([pd.Timedelta(1)], "nanoseconds"), ([{1: "a", "1": "b"}], "same text")]:
        with pytest.raises(weir.Error, match=message):
            weir.sql("SELECT * FROM t", t=data)


def test_wide_rows_are_split_over_pages() -> None:
    assert [len(row[0]) for row in weir.sql("SELECT REPEAT('x', 3000000 + CAST(f0 AS INT)) FROM t", t=range(7))] == list(range(3_000_000, 3_000_007))


def test_arrow_files(tmp_path: pathlib.Path, monkeypatch: Any) -> None:
    monkeypatch.chdir(tmp_path)
    table = pa.table({"n": pa.array(range(400_000)), "ts": pa.array(range(400_000), pa.timestamp("ns"))})
    for name, compression in [("plain", None), ("packed", "zstd")]:
        with pa.ipc.new_file(f"{name}.arrow", table.schema, options=pa.ipc.IpcWriteOptions(compression=compression)) as writer:
            writer.write_table(table, 10_000)
    (tmp_path / "cut.arrow").write_bytes((tmp_path / "plain.arrow").read_bytes()[:100_000])
    (tmp_path / "damaged.arrow").write_bytes((tmp_path / "packed.arrow").read_bytes().replace(b"\x28\xb5\x2f\xfd", b"junk"))
    weir.sql("SET 'parallelism.default' = '3'; CREATE TABLE small (n SMALLINT) WITH ('connector' = 'filesystem', 'format' = 'arrow', 'path' = 'plain.arrow')")
    for name in ("plain", "packed"):
        assert tuples(weir.sql(f"SELECT COUNT(*), SUM(n) FROM '{name}.arrow'")) == [(400_000, sum(range(400_000)))]
    assert tuples(weir.sql("SELECT COUNT(*), SUM(n) FROM t", t=pa.concat_tables([table] * 22))) == [(8_800_000, 22 * sum(range(400_000)))]  # several splits
    with pytest.warns(UserWarning, match="digits"):
        weir.sql("SELECT MAX(ts) FROM 'plain.arrow'").wait()
    for statement, message in [("SELECT * FROM 'damaged.arrow'", "compressed buffer.*damaged"), ("SELECT * FROM 'cut.arrow'", "truncated"),
                               ("SELECT * FROM small", "row 32769.*out of the range"), ("INSERT INTO small SELECT * FROM small", "only be read")]:
        with pytest.raises(weir.Error, match=message):
            weir.sql(statement).wait()


def test_arrow_files_of_dataframes(tmp_path: pathlib.Path) -> None:
    columns: dict[str, list[Any]] = {"n": list(range(5000)), "s": [f"the item with the number {n}" if n % 7 else None for n in range(5000)]}
    pd.DataFrame(columns).to_feather(tmp_path / "pandas.feather")
    pl.DataFrame(columns).write_ipc_stream(tmp_path / "stream.arrow", compression="lz4")
    for compression in ("uncompressed", "lz4", "zstd"):
        pl.DataFrame(columns).write_ipc(tmp_path / f"{compression}.arrow", compression=compression)
    for path in tmp_path.iterdir():
        assert tuples(weir.sql(f"SELECT * FROM '{path}' ORDER BY n")) == list(zip(*columns.values())), path
    pl.DataFrame(columns).clear().write_ipc(tmp_path / "empty.arrow")
    assert tuples(weir.sql(f"SELECT n FROM '{tmp_path}/empty.arrow'")) == []


def test_string_views_are_staged_once() -> None:
    views = pa.array([f"{n:0100}" for n in range(70_000)], pa.string_view())
    offsets = pa.array(range(len(views) + 1), pa.int32())
    for column in (views, pa.ListArray.from_arrays(offsets, views), pa.StructArray.from_arrays([views], ["s"]),
                   pa.FixedSizeListArray.from_arrays(views, 1), pa.MapArray.from_arrays(offsets, offsets[1:], views)):
        file = io.BytesIO()
        _staging._write(pa.table({"c": column}), file)
        assert file.tell() < 130 * len(views), column.type
        assert pa.ipc.open_stream(file.getvalue()).read_all()["c"][-1].as_py() == column[-1].as_py()


def test_an_endless_result_streams_until_the_loop_is_left() -> None:
    with weir.connect() as connection:
        result = connection.sql(ENDLESS + "SELECT n FROM ticks")
        assert len(list(itertools.islice(result, 5))) == 5
        assert "RUNNING" not in [row.status for row in connection.sql("SHOW JOBS")]
        with pytest.raises(weir.Error, match="consumed"):
            result.to_list()
        assert len(connection.sql("SELECT n FROM ticks LIMIT 3").to_arrow()) == 3
        counts = connection.sql("SELECT COUNT(*) FROM ticks")
        with pytest.raises(weir.Error, match="changes"):
            iter(counts)
        assert [kind for kind, _ in itertools.islice(counts.changes(), 3)] == ["+I", "-U", "+U"]


def test_updates_add_up_to_the_final_rows() -> None:
    with weir.connect() as connection:
        result = connection.sql("SET 'execution.runtime-mode' = 'streaming'; SELECT f0 % 2 AS k, COUNT(*) AS n FROM t GROUP BY f0 % 2", t=range(50_001))
        assert tuples(result) == sorted(result.to_polars().rows()) == [(0, 25_001), (1, 25_000)]


def test_scripts(tmp_path: pathlib.Path, monkeypatch: Any) -> None:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "own.py").write_text("def twice(n: int) -> int: return 2 * n")
    weir.sql("""CREATE FUNCTION twice AS 'own.twice' LANGUAGE PYTHON USING FILE 'own.py';
                CREATE VIEW doubled AS SELECT twice(f0) FROM t;
                CREATE TABLE saved (n BIGINT) WITH ('connector' = 'filesystem', 'format' = 'json', 'path' = 'saved');
                INSERT INTO saved SELECT * FROM doubled""", t=[1, 2])
    assert tuples(weir.sql("SELECT * FROM saved UNION ALL SELECT * FROM doubled", t=[5])) == [(2,), (4,), (10,)]
    with pytest.raises(weir.Error, match="sql:2:.*nothing"):
        weir.sql("SELECT\nnothing FROM saved")
    with pytest.raises(weir.Error, match="did not start.*no.such"):
        weir.connect(settings={"no.such": 1}).sql("SELECT 1")


@functools.cache
def lock() -> Any:
    return threading.Lock()


def test_local_functions_rows_and_partials(capsys: Any) -> None:
    def scaled(row: Reading, factor: int) -> Reading:
        with lock():
            return Reading(row.k, row.v * factor)

    limit, job = 4, weir.Job("rows")
    job.sql("CREATE TABLE shown (k STRING, v DOUBLE) WITH ('connector' = 'print')")
    rows = job.from_data([{"k": k, "v": v} for k in "ab" for v in (4, 5)])
    rows = rows.filter(lambda row: row.v > limit and any(row["k"].startswith(one) for one in "ax"))
    rows.filter(lambda row: len(row.as_dict()) == 2, "k", "v").map(functools.partial(scaled, factor=2)).into("shown")
    job.run()
    assert capsys.readouterr().out == "+I[a, 10.0]\n"


def test_a_column_called_row_has_priority(tmp_path: pathlib.Path) -> None:
    (tmp_path / "in.json").write_text('{"v": 1, "row": {"v": 3}}')
    job = weir.Job("rows")
    for columns, expected in [("*", 3), ("v", 1)]:
        rows = job.query(f"SELECT {columns} FROM '{tmp_path}/in.json'")
        assert tuples(rows.map(lambda row: row.v, returns=int).collect()) == [(expected,)]
        assert tuples(rows.flat_map(lambda row: [row.v], returns=int).collect()) == [(expected,)]


def test_windows_and_timers() -> None:
    @weir.process
    class Burst:
        count: int = 0
        quiet: weir.Timer = None

        def on_row(self) -> None:
            self.count += 1
            self.quiet = weir.time() + 30_000

        def on_timer(self) -> Iterator[int]:
            yield self.count
            weir.clear()

    seconds = [70, *[0] * 5000, 10]
    keyed = weir.Job("times").from_data([{"k": 1, "ts": NOON + timedelta(seconds=one)} for one in seconds], time="ts").key_by("k")
    assert sorted(row.n for row in keyed.tumble("ts", timedelta(minutes=1)).aggregate(n="COUNT(*)").collect()) == [1, 5001]
    assert [row.f0 for row in keyed.order_by("ts").process(Burst).collect()] == [5001, 1]


def test_failures_have_the_traceback() -> None:
    def inner(n: int) -> int:
        return {1: 1}[n] + len("größer\n")

    with pytest.raises(weir.JobError, match=r'(?s)the row is \(2\).*in <lambda>.*in inner\n +return \{1: 1\}\[n\] \+ len\("größer\\n"\).*KeyError: 2$'):
        weir.Job("fails").from_data([1, 2]).map(lambda f0: inner(f0), returns=int).collect().wait()
    held = lock()
    with pytest.raises(weir.Error, match="cannot be sent to a host.*functools.cache"):
        weir.Job("fails").from_data([1]).filter(lambda f0: held.locked()).collect()


def test_columns_without_a_sql_type_are_refused() -> None:
    for frame in (pd.DataFrame({"c": pd.period_range("2024-01", periods=2, freq="M")}), pd.DataFrame({"c": pd.cut([1], [0, 2])}), pl.DataFrame({"c": [object()]})):
        with pytest.raises(weir.Error, match="the column 'c' has the type"):
            weir.sql("SELECT * FROM t", t=frame)
    assert [row.f0 for row in weir.sql("SELECT * FROM t", t=[pd.Timestamp(NOON), pd.NaT])] == [NOON, None]


def test_a_sink_that_cannot_close_fails_its_job() -> None:
    class Full:
        def write(self, rows: list[int]) -> None:
            self.rows = rows

        def close(self) -> None:
            raise OSError("disk full")

    job = weir.Job("full")
    job.from_data([1]).sink(Full)
    with pytest.raises(weir.JobError, match="disk full"):
        job.run()


def test_another_python_is_refused(monkeypatch: Any) -> None:
    stream = weir.Job("old").from_data([1]).filter(lambda f0: True)
    monkeypatch.setattr("weir._notebook.PYTHON_VERSION", "3.1")
    with pytest.raises(weir.Error, match=r"pickled by Python 3\.1, but the TaskManager runs Python 3\.\d+; use the same"):
        stream.collect()
