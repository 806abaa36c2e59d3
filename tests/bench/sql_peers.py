"""Weir, Flink and DuckDB take turns on SQL queries: what the Nexmark, TPC-H and width benchmarks share.

An engine runs a script to its end, and returns the final rows of the script's last statement. Those
must equal DuckDB's. A query that fails or differs is reported, and the other queries still run.
"""

import argparse
import contextlib
import decimal
import json
import math
import os
import pathlib
import shutil
import statistics
import sys
import time
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

sys.path += map(str, (pathlib.Path(__file__).resolve().parents[1] / "integration").glob("*/"))

import kafka_bench
import peers_bench
import peers_engines
from cluster import BUILD, Cluster
from peers_bench import say

FLINK_VERSION = "2.2.0"
JOB_DEADLINE_S = 3600

Rows = list[Sequence[Any]]


# --- the engines ---


class Engine:
    """`kind` is weir, flink or duckdb. By default, each subtask has its own TaskManager."""

    kind: str
    name: str
    parallelism: int
    cluster: Any  # Weir and Flink only
    pids: list[int]  # the JobManager, followed by the TaskManagers

    def execute(self, script: str) -> Rows:
        raise NotImplementedError

    def cpu_s(self) -> float:
        raise NotImplementedError

    def wake(self) -> None:
        pass

    def rest(self) -> None:
        pass


class Weir(Engine):
    kind = "weir"

    def __init__(self, stack: contextlib.ExitStack, name: str, parallelism: int, memory_mb: int, build: pathlib.Path = BUILD,
                 taskmanagers: int | None = None, options: Sequence[str] = ()) -> None:
        self.name, self.parallelism, self.build = name, parallelism, build
        taskmanagers = taskmanagers or parallelism
        self.cluster = stack.enter_context(Cluster(taskmanagers=taskmanagers, slots=math.ceil(parallelism / taskmanagers), checkpoints=True,
                                                   build=build, options=[f"taskmanager.memory.size={memory_mb // taskmanagers} mb", *options]))
        self.pids = [daemon.process.pid for daemon in [self.cluster.jobmanager, *self.cluster.taskmanagers]]

    def execute(self, script: str) -> Rows:
        path = self.cluster.write("job.sql", f"SET 'table.dml-sync' = 'true';\nSET 'restart-strategy.type' = 'none';\n{script}")
        done = self.cluster.weir("sql", "--json", "-p", str(self.parallelism), "-f", str(path), timeout_s=JOB_DEADLINE_S, build=self.build)
        if done.returncode != 0:
            raise AssertionError(done.stderr or done.stdout[-2000:])
        rows: Rows = []
        for line in done.stdout.splitlines():
            (first, change), *fields = json.loads(line, object_pairs_hook=list, parse_float=str)
            if first == "op":
                (rows.append if change.startswith("+") else rows.remove)([value for _, value in fields])
        return rows

    def cpu_s(self) -> float:
        return float(peers_bench.cpu_s(*self.pids))


class FlinkCluster(peers_engines.Flink):
    client_class = "FlinkQueries"


def compilers_cpu_s(pid: int) -> float:
    """The CPU of the threads of a JVM's just-in-time compilers."""
    seconds = 0.0
    for thread in pathlib.Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(OSError):
            if (thread / "comm").read_text().startswith(("C1 Compiler", "C2 Compiler")):
                seconds += int((thread / "schedstat").read_text().split()[0]) / 1e9
    return seconds


class Flink(Engine):
    """Each job brings new generated classes, so the compilers never come to rest. Their CPU does not count."""

    kind = "flink"
    name = f"Flink {FLINK_VERSION}"

    def __init__(self, stack: contextlib.ExitStack, folder: pathlib.Path, parallelism: int, heap_mb: int, settings: dict[str, object],
                 more_jars: Sequence[pathlib.Path] = (), taskmanagers: int | None = None) -> None:
        say(f"starting {self.name}")
        self.parallelism = parallelism
        taskmanagers = taskmanagers or parallelism
        settings = {"parallelism.default": parallelism, "taskmanager.numberOfTaskSlots": math.ceil(parallelism / taskmanagers), **settings}
        self.cluster = FlinkCluster(stack, folder, FLINK_VERSION, settings, more_jars, taskmanagers=taskmanagers, heap_mb=heap_mb // taskmanagers)
        self.pids = [process.pid for process in self.cluster.processes]
        self.rest()

    def execute(self, script: str, is_detached: bool = False) -> Rows:
        """A detached job keeps running, and the only row holds its id."""
        path = self.cluster.folder / "job.sql"
        path.write_text(script)
        words, deadline_s = ([path, "detached"], peers_engines.ANSWER_DEADLINE_S) if is_detached else ([path], JOB_DEADLINE_S)
        answer: Rows | str = json.loads(self.cluster.ask(self.cluster.client, *words, deadline_s=deadline_s))
        if isinstance(answer, str):
            raise AssertionError("\n".join(line for line in answer.splitlines() if not line.startswith("\t"))[-2000:])  # noqa: TRY004
        return answer

    def cpu_s(self) -> float:
        return float(peers_bench.cpu_s(*self.pids)) - sum(map(compilers_cpu_s, self.pids))

    def wake(self) -> None:
        self.cluster.thaw()
        peers_bench.wait_until_idle(self.pids)

    def rest(self) -> None:
        self.cluster.freeze()


class DuckDB(Engine):
    """Runs inside this process, which does nothing else meanwhile."""

    kind = "duckdb"

    def __init__(self, connection: Any, parallelism: int) -> None:
        self.connection, self.parallelism = connection, parallelism
        self.name = "DuckDB " + connection.execute("SELECT version()").fetchone()[0].removeprefix("v")

    def execute(self, script: str) -> Rows:
        return list(self.connection.execute(f"SET threads = {self.parallelism}; SET preserve_insertion_order = false; {script}").fetchall())

    def cpu_s(self) -> float:
        return time.process_time()


def start_weirs(stack: contextlib.ExitStack, arguments: argparse.Namespace, parallelism: int) -> list[Engine]:
    builds = {"Weir": BUILD, "Weir before": arguments.before}
    return [Weir(stack, name, parallelism, arguments.memory, build) for name, build in builds.items() if build]


# --- results ---


def check_rows(rows: Rows, expected: Rows) -> None:
    """`expected` has DuckDB's values. Engines round quotients differently, so a fraction may differ
    in its sixth decimal or its tenth digit. Rows that tie may come in any order."""
    if len(rows) != len(expected):
        raise AssertionError(f"it gave {len(rows)} rows; expected {len(expected)}")
    fractions = {i for row in expected for i, value in enumerate(row) if isinstance(value, float | decimal.Decimal)}

    def split(row: Sequence[Any]) -> tuple[list[str], list[float]]:
        return ([str(value) for i, value in enumerate(row) if i not in fractions or value is None],
                [float(value) for i, value in enumerate(row) if i in fractions and value is not None])

    for row, truth in zip(sorted(rows, key=split), sorted(expected, key=split), strict=True):
        (texts, numbers), (true_texts, true_numbers) = split(row), split(truth)
        if texts != true_texts or not all(math.isclose(a, b, rel_tol=1e-10, abs_tol=1e-6) for a, b in zip(numbers, true_numbers, strict=True)):
            raise AssertionError(f"it gave the row {list(row)}; expected {list(truth)}")


class Script(NamedTuple):
    """`text` returns the script in an engine's dialect, and `expected` holds its final rows."""

    text: Callable[[Engine], str]
    expected: Rows | None


class Run(NamedTuple):
    cpu_s: float
    seconds: float  # with the client, and so with Flink's planning


def run_script(engine: Engine, script: Script) -> Run:
    text = script.text(engine)
    engine.wake()
    try:
        cpu_s, began = engine.cpu_s(), time.monotonic()
        rows = engine.execute(text)
        run = Run(engine.cpu_s() - cpu_s, time.monotonic() - began)
    finally:
        engine.rest()
    if script.expected is not None:
        check_rows(rows, script.expected)
    return run


# --- rounds and the report ---


class Table:
    """The figures of some engines, of which the first is Weir, on one input."""

    def __init__(self, title: str, engines: list[Engine], arguments: argparse.Namespace) -> None:
        self.title, self.engines, self.arguments = title, engines, arguments
        self.runs: dict[str, dict[str, list[Run]]] = {}  # by query and engine; an engine that failed is missing
        self.problems: list[str] = []
        self.unchecked: list[str] = []
        self.loads: list[float] = []

    def measure(self, query: str, script: Script, checks: dict[str, Script] | None = None) -> None:
        """For a script whose own rows cannot be compared, `checks` has one for each kind of engine, which runs before the rounds."""
        runs = self.runs[query] = {engine.name: [] for engine in self.engines}
        if script.expected is None:
            checked = {"duckdb", *(kind for kind, check in (checks or {}).items() if check.expected is not None)}
            self.unchecked += [f"{query} in {engine.name}" for engine in self.engines if engine.kind not in checked]
        for number, purpose in enumerate(["check"] + ["warm-up"] * self.arguments.warm_ups + ["round"] * self.arguments.rounds):
            for engine in kafka_bench.in_turn(self.engines, len(self.runs) + number):
                turn = (checks or {}).get(engine.kind) if purpose == "check" else script
                if turn is None or engine.name not in runs:
                    continue
                try:
                    run = self.run_round(query, engine, turn) if purpose == "round" else run_script(engine, turn)
                except AssertionError as problem:
                    del runs[engine.name]
                    self.problems.append(f"{query} in {engine.name}: {problem}")
                    say(self.problems[-1])
                    continue
                say(f"{query}, {purpose}, {engine.name}: {run.cpu_s:.3f} CPU-s, {run.seconds:.1f} s")
                if purpose == "round":
                    runs[engine.name].append(run)
                    self.loads.append(os.getloadavg()[0])

    def run_round(self, query: str, engine: Engine, script: Script) -> Run:
        """A subclass overrides this to record more about the runs that count."""
        return run_script(engine, script)

    def median_s(self, query: str, engine: Engine) -> float | None:
        runs = self.runs[query].get(engine.name)
        return statistics.median(run.cpu_s for run in runs) if runs else None

    def ratio(self, query: str, other: Engine) -> float | None:
        ours, theirs = self.median_s(query, self.engines[0]), self.median_s(query, other)
        return theirs / ours if ours and theirs else None

    def __str__(self) -> str:
        others = self.engines[1:]
        rows = [[self.title, *(f"{engine.name}, CPU-s" for engine in self.engines), *(f"{engine.name} over Weir" for engine in others)]]
        for query in self.runs:
            rows.append([query, *(peers_bench.shown(self.median_s(query, engine), ".3f") or "failed" for engine in self.engines),
                         *(peers_bench.shown(self.ratio(query, engine), ".2f") for engine in others)])
        ratios = [[ratio for query in self.runs if (ratio := self.ratio(query, engine))] for engine in others]
        rows.append(["geometric mean", *[""] * len(self.engines), *(f"{statistics.geometric_mean(own):.2f}" if own else "" for own in ratios)])
        load = f", at a load of {min(self.loads):.1f} to {max(self.loads):.1f}" if self.loads else ""
        unchecked = [f"Not compared: {', '.join(self.unchecked)}."] if self.unchecked else []
        verdict = "\n".join(self.problems + unchecked) or "All results were equal."
        return f"{peers_bench.markdown(rows)}\n\nMedians of {self.arguments.rounds} rounds on {len(os.sched_getaffinity(0))} cores{load}. {verdict}\n"

    def save(self, name: str) -> None:
        figures = {query: {engine: [run._asdict() for run in runs] for engine, runs in own.items()} for query, own in self.runs.items()}
        (BUILD / "bench").mkdir(exist_ok=True)
        (BUILD / "bench" / f"{name}.json").write_text(json.dumps({"title": self.title, "runs": figures, "problems": self.problems}, indent=1) + "\n")


def parse_arguments(parser: argparse.ArgumentParser, queries: list[str], rounds: int = 3, warm_ups: int = 1,
                    parallelisms: Sequence[int] = (1, 2)) -> argparse.Namespace:
    """Adds the options that the benchmarks have in common."""
    parser.add_argument("queries", nargs="*", default=queries, metavar="QUERY", help=f"{queries[0]} to {queries[-1]}; default: all")
    parser.add_argument("-p", "--parallelism", type=int, action="append", help=f"may be repeated; default: {', '.join(map(str, parallelisms))}")
    parser.add_argument("-r", "--rounds", type=int, default=rounds, help="rounds that count (default: %(default)s)")
    parser.add_argument("-w", "--warm-ups", type=int, default=warm_ups, help="rounds of each query that do not count (default: %(default)s)")
    parser.add_argument("--memory", type=int, default=8192, metavar="MB", help="of each engine's TaskManagers together (default: 8192)")
    parser.add_argument("--no-flink", action="store_true", help="leave Flink out, which takes most of the time")
    parser.add_argument("--before", type=kafka_bench.build_folder, metavar="FOLDER", help="another build of Weir takes turns too")
    arguments = parser.parse_args()
    arguments.parallelism = arguments.parallelism or list(parallelisms)
    if unknown := set(arguments.queries) - set(queries):
        parser.error(f"there is no query {min(unknown)}; there are {', '.join(queries)}")
    if arguments.rounds < 1 or arguments.warm_ups < 0 or min(arguments.parallelism) < 1:
        parser.error("expected at least one round and one TaskManager, and zero or more warm-ups")
    if not arguments.no_flink and not shutil.which("javac"):
        parser.error("Flink's client needs javac; run deploy/deps.sh --peers, or give --no-flink")
    return arguments
