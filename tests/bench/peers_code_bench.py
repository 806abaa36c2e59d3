"""Jobs with users' code in Weir, beside Flink and PyFlink: the vehicle job of peers_bench.py from Kafka to Kafka.

The tables for docs/reference/benchmarks.md, which describes the method, go to standard output. The
figures of each run go to build/bench/peers-code.json.
"""

import argparse
import contextlib
import functools
import json
import os
import pathlib
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Callable
from typing import Any, NamedTuple

sys.path[:0] = map(str, (pathlib.Path(__file__).resolve().parents[1] / "integration").glob("*/"))

import kafka
import kafka_bench
import peers_bench
import peers_programs
from c_programs import compile_program
from cluster import BUILD, ROOT, Cluster
from code_cluster import CodeCluster
from java_jars import build_jar
from kafka_bench import Variant
from peers_bench import say
from peers_engines import (
    FLINK_CONSUMER,
    PEERS,
    Flink,
    Job,
    Weir,
    kafka_options,
    vehicle_sql,
)
from peers_programs import WORKLOADS, OnFlink
from process_families import adopt_orphans, children, family_cpu_s, list_processes

FLINK = "2.2.0"
CAPPED = "capped(vehicleType, speed)"
IN_JAVA = "CREATE TEMPORARY FUNCTION capped AS 'Capped';\n"
IN_PYTHON = "CREATE TEMPORARY FUNCTION capped AS 'speeds.capped' LANGUAGE PYTHON;\n"
LIMITS = {"TRUCK": 80.0, "BUS": 100.0}
CHECKPOINTS = "SET 'execution.checkpointing.interval' = '1 s';\n"
MESSAGES = 5000000
PROGRAM_MESSAGES = 2000000
FEW_MESSAGES = 1000
IDLE_AIM_MB = 25

Options = dict[str, object]


class Bench(peers_bench.Bench):
    def __init__(self, folder: pathlib.Path, count: int) -> None:
        folder.mkdir()
        super().__init__(folder, count, ["kafka"])
        self.truth: Any
        self.plain_truth = self.truth

    @functools.cached_property
    def capped_truth(self) -> Any:
        return peers_bench.compute_truth(self.file, lambda vehicle: min(vehicle["speed"], LIMITS.get(vehicle["vehicleType"], 130.0)))

    def start_meter(self, pids: list[int]) -> Callable[[], float]:
        strangers = children(list_processes(), os.getpid()) - set(pids)
        before = family_cpu_s(strangers)
        return lambda: family_cpu_s(strangers) - before

    def cpu_s(self, engine: Any) -> float:
        """Runs one job and checks its rows."""
        self.truth = self.capped_truth if engine.function else self.plain_truth
        seconds: float = self.run(engine, "kafka").cpu * self.count / 1e6
        return seconds


# --- the engines; `function` is the SQL that declares capped(), or empty ---


def with_code(**arguments: Any) -> CodeCluster:
    """Weir's hosts get the interpreter that PyFlink's environment is made from."""
    return CodeCluster([f"python.executable={os.path.realpath(sys.executable)}"], **arguments)


class WeirSql(Weir):
    def __init__(self, stack: contextlib.ExitStack, variant: Variant, make_cluster: Callable[..., Cluster], function: str = "") -> None:
        super().__init__(stack, variant, make_cluster)
        self.function = function

    def start(self, job: Job) -> None:
        script = CHECKPOINTS + self.function + vehicle_sql(*kafka_options(job), CAPPED if self.function else "speed")
        self.submit(self.cluster.write("job.sql", script))


class WeirProgram(Weir):
    """Runs the example vehicles.c as it is, with the benchmark's tables."""

    function = ""

    def __init__(self, stack: contextlib.ExitStack) -> None:
        super().__init__(stack, Variant(), with_code)
        self.program = compile_program(ROOT / "examples/code/vehicles.c", self.cluster.folder, "-O2")

    def start(self, job: Job) -> None:
        self.cluster.write("tables.sql", CHECKPOINTS + vehicle_sql(*kafka_options(job)).split("INSERT INTO")[0])
        self.submit(self.program)


class FlinkStream(Flink):
    client_class = "VehicleStream"
    function = ""

    def start(self, job: Job) -> None:
        self.job_id = self.ask(self.client, job.name, job.servers, job.source, job.sink, *(f"{key}={value}" for key, value in FLINK_CONSUMER.items()))


class FlinkSql(Flink):
    """`jar` lies on the cluster's class path, so that its classes stay compiled from job to job."""

    def __init__(self, stack: contextlib.ExitStack, folder: pathlib.Path, function: str, jar: pathlib.Path, settings: Options) -> None:
        super().__init__(stack, folder, FLINK, settings, [jar])
        self.function = function

    def sql(self, source: Options, sink: Options) -> str:
        return self.function + vehicle_sql(source, sink, CAPPED)


class PyFlink(FlinkSql):
    """`mode` is `process` for a worker process, or `thread` for an interpreter inside the JVM."""

    def __init__(self, stack: contextlib.ExitStack, folder: pathlib.Path, mode: str) -> None:
        installed = subprocess.run([PEERS / "install.sh", "pyflink", FLINK], stdout=subprocess.PIPE, text=True, check=True)
        home = pathlib.Path(installed.stdout.splitlines()[-1])
        packages = next(home.glob("lib/*/site-packages"))
        # The interpreter inside the JVM does not find the environment's packages by itself.
        self.environment = {**os.environ, "PYTHONPATH": str(packages)}
        super().__init__(stack, folder, IN_PYTHON, packages / f"pyflink/opt/flink-python-{FLINK}.jar", {
            "python.files": PEERS / "speeds.py", "python.executable": home / "bin/python", "python.client.executable": home / "bin/python",
            "python.execution-mode": mode, "python.fn-execution.bundle.size": 100000, "python.metric.enabled": "false"})
        self.name = f"PyFlink {FLINK}, {mode} mode"


def start_c(stack: contextlib.ExitStack, folder: pathlib.Path, _: argparse.Namespace) -> list[Any]:
    return [WeirProgram(stack), FlinkStream(stack, folder / "flink", FLINK, {"pipeline.generic-types": "false"})]


def start_java(stack: contextlib.ExitStack, folder: pathlib.Path, _: argparse.Namespace) -> list[Any]:
    jar = build_jar(folder / "capped.jar", PEERS / "Capped.java")
    return [WeirSql(stack, Variant(), with_code, f"ADD JAR '{jar}';\n{IN_JAVA}"), FlinkSql(stack, folder / "flink", IN_JAVA, jar, {})]


def start_python(stack: contextlib.ExitStack, folder: pathlib.Path, _: argparse.Namespace) -> list[Any]:
    weir = WeirSql(stack, Variant(), with_code, f"SET 'python.files' = '{PEERS}/speeds.py';\n{IN_PYTHON}")
    return [weir, *(PyFlink(stack, folder / mode, mode) for mode in ("process", "thread"))]


def start_none(stack: contextlib.ExitStack, _: pathlib.Path, arguments: argparse.Namespace) -> list[Any]:
    engines = [WeirSql(stack, Variant(), Cluster), WeirSql(stack, Variant("functions.code on"), with_code)]
    return engines + ([WeirSql(stack, Variant("before", arguments.before), Cluster)] if arguments.before else [])


class Comparison(NamedTuple):
    """`start` returns the engines, Weir first. The aim is how many times Weir's CPU the best of the others takes."""

    title: str
    start: Callable[[contextlib.ExitStack, pathlib.Path, argparse.Namespace], list[Any]]
    aim: int | None = None
    divisor: int = 1  # of the number of messages, for a slow peer
    rounds: int = 3
    warm_ups: int = 3


COMPARISONS = {
    "c": Comparison("aggregate in C, or DataStream", start_c, aim=8),
    "java": Comparison("Java function", start_java, aim=3),
    "python": Comparison("Python function", start_python, aim=10, divisor=2),
    "none": Comparison("no code", start_none),
}


# --- rounds and the report ---


class Figures(NamedTuple):
    """One engine's. The lists have an item for each round."""

    per_million_s: list[float]
    small_job_s: list[float]
    idle_mb: int | None


def run_rounds(engines: list[Any], large: Bench, small: Bench, comparison: Comparison, loads: list[float]) -> dict[str, Figures]:
    figures = {engine.name: Figures([], [], engine.cluster.taskmanagers[0].memory_mb("VmRSS") if isinstance(engine, Weir) else None)
               for engine in engines}
    for number in range(1 - comparison.warm_ups, comparison.rounds + 1):
        for engine in kafka_bench.in_turn(engines, number):
            per_million_s = large.per_million(large.cpu_s(engine))
            say(f"{f'round {number}' if number > 0 else 'warm-up'}, {engine.name}: {per_million_s:.3f} CPU-s a million")
            if number > 0:
                figures[engine.name].per_million_s.append(per_million_s)
                loads.append(os.getloadavg()[0])
    for engine in engines:
        figures[engine.name].small_job_s.extend(small.cpu_s(engine) for _ in range(min(comparison.rounds, 3)))
    return figures


def table(comparison: Comparison, figures: dict[str, Figures], messages: int) -> str:
    """A ratio is that of the medians, and its range is that of single rounds. The small job tells what a job's start costs."""
    def without_start(own: Figures) -> float:
        return statistics.median(own.per_million_s) - statistics.median(own.small_job_s) / messages * 1e6

    weir = next(iter(figures.values()))
    rows = [[comparison.title, "CPU-s a million", "times Weir's", f"CPU-s of a job of {FEW_MESSAGES:,}", "times Weir's without that",
             "idle TaskManager, MB"]]
    ratios = []
    for name, own in figures.items():
        median = statistics.median(own.per_million_s)
        ratio = ""
        if own is not weir:
            ratios.append(median / statistics.median(weir.per_million_s))
            singles = [theirs / ours for theirs, ours in zip(own.per_million_s, weir.per_million_s, strict=True)]
            ratio = f"{ratios[-1]:.2f} ({min(singles):.2f} to {max(singles):.2f})"
        rows.append([name, f"{median:.3f} ({min(own.per_million_s):.3f} to {max(own.per_million_s):.3f})", ratio,
                     f"{statistics.median(own.small_job_s):.2f}", ratio and f"{without_start(own) / without_start(weir):.2f}",
                     "" if comparison.aim else str(own.idle_mb)])
    if comparison.aim:
        aim, is_met = f"The aim of {comparison.aim} times less CPU than the best peer", min(ratios) >= comparison.aim
    else:
        aim, is_met = f"The aim of an idle TaskManager under {IDLE_AIM_MB} MB", (weir.idle_mb or 0) < IDLE_AIM_MB
    return f"{peers_bench.markdown(rows)}\n\n{aim} is {'met' if is_met else 'missed'}."


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    known = [*COMPARISONS, *WORKLOADS]
    choices = f"some of {', '.join(known)}, or programs for the last {len(WORKLOADS)}"
    parser.add_argument("names", nargs="*", metavar="COMPARISON", help=f"{choices}; default: all")
    parser.add_argument("-n", "--messages", type=int, help=f"the Python function gets half of them (default: {MESSAGES}; {PROGRAM_MESSAGES} for programs)")
    parser.add_argument("-r", "--rounds", type=int, help="rounds that count (default: 3; 1 for large-state)")
    parser.add_argument("-w", "--warm-ups", type=int, help="rounds before them that do not count (default: 3; fewer for programs)")
    parser.add_argument("--before", type=kafka_bench.build_folder, metavar="FOLDER", help="another build of Weir, for the job without code")
    arguments = parser.parse_args()
    arguments.names = list(dict.fromkeys(name for given in arguments.names or known for name in (WORKLOADS if given == "programs" else [given])))
    arguments.counts = {name: getattr(arguments, name) for name in ("rounds", "warm_ups") if getattr(arguments, name) is not None}
    if not set(arguments.names) <= set(known):
        parser.error(f"expected {choices}")
    has_too_few = arguments.messages is not None and arguments.messages < FEW_MESSAGES
    if has_too_few or arguments.counts.get("rounds", 1) < 1 or arguments.counts.get("warm_ups", 0) < 0:
        parser.error(f"expected at least {FEW_MESSAGES} messages, at least one round, and zero or more warm-ups")
    if arguments.names != ["none"] and not shutil.which("javac"):
        parser.error("the peers need javac; run deploy/deps.sh --peers")
    return arguments


def compare_functions(name: str, folder: pathlib.Path, bench_of: Callable[[int], Bench], arguments: argparse.Namespace) -> object:
    """Prints the report, and returns the figures for the JSON file."""
    comparison = COMPARISONS[name]._replace(**arguments.counts)
    large = bench_of((arguments.messages or MESSAGES) // comparison.divisor)
    loads: list[float] = []
    say(f"starting the engines for: {comparison.title}")
    with contextlib.ExitStack() as stack:
        figures = run_rounds(comparison.start(stack, folder, arguments), large, bench_of(FEW_MESSAGES), comparison, loads)
    print(peers_bench.conditions(large, comparison.rounds, loads, ["kafka"]), table(comparison, figures, large.count),
          sep="\n\n", end="\n\n", flush=True)
    return {engine: own._asdict() for engine, own in figures.items()}


def compare_programs(name: str, folder: pathlib.Path, bench: Bench, get_flink: Callable[[], OnFlink], arguments: argparse.Namespace) -> object:
    """Prints the report, and returns the figures for the JSON file."""
    workload = WORKLOADS[name]._replace(**arguments.counts)
    loads: list[float] = []
    say(f"starting the engines for: {workload.title}")
    runs = peers_programs.compare(bench, folder, workload, get_flink, loads)
    print(peers_bench.conditions(bench, workload.rounds, loads, ["kafka"]), peers_programs.report(workload, runs),
          sep="\n\n", end="\n\n", flush=True)
    return {engine: [run._asdict() for run in own] for engine, own in runs.items()}


def main() -> None:
    arguments = parse_arguments()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    kafka.broker()  # first, since the script that ends it waits until it is reaped
    adopt_orphans()
    (BUILD / "bench").mkdir(exist_ok=True)
    saved = {}
    with tempfile.TemporaryDirectory(prefix="weir-peers-") as scratch, contextlib.ExitStack() as stack:
        get_flink = functools.cache(lambda: OnFlink(stack, pathlib.Path(scratch)))
        bench_of = functools.cache(lambda count: Bench(pathlib.Path(scratch, str(count)), count))
        for name in arguments.names:
            folder = pathlib.Path(scratch, name)
            folder.mkdir()
            if name in WORKLOADS:
                saved[name] = compare_programs(name, folder, bench_of(arguments.messages or PROGRAM_MESSAGES), get_flink, arguments)
            else:
                saved[name] = compare_functions(name, folder, bench_of, arguments)
            (BUILD / "bench" / "peers-code.json").write_text(json.dumps(saved, indent=1) + "\n")


if __name__ == "__main__":
    main()
