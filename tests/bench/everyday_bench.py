"""Everyday jobs in Weir and Flink, with real Kafka and PostgreSQL.

The tables for docs/reference/benchmarks.md, which describes the method, go to standard output. After
each job, they are also saved in build/bench/everyday/, with all figures and the job's script.
"""

import argparse
import contextlib
import dataclasses
import json
import os
import pathlib
import shutil
import signal
import statistics
import sys
import tempfile
import time
from collections.abc import Callable, Iterator

sys.path += map(str, (pathlib.Path(__file__).resolve().parents[1] / "integration").glob("*/"))

import duck
import everyday_runs as runs
import everyday_tables as tables
import kafka
import kafka_bench
from cluster import BUILD
from everyday_jobs import JOBS, Job
from peers_bench import markdown, say, shown

WEIR, BEFORE, FLINK = "Weir", "Weir before", "Flink"


@dataclasses.dataclass
class Outcome:
    job: Job
    figures: dict[str, runs.Figures] = dataclasses.field(default_factory=dict)  # by engine; one that failed is missing
    equal: list[tuple[str, str]] = dataclasses.field(default_factory=list)  # the pairs of engines with the same final rows
    problems: list[str] = dataclasses.field(default_factory=list)
    remarks: list[str] = dataclasses.field(default_factory=list)

    @contextlib.contextmanager
    def attempt(self, what: str) -> Iterator[None]:
        """Records any failure, so that the other runs still take place."""
        try:
            yield
        except Exception as problem:  # noqa: BLE001
            self.problems.append(f"{self.job.name}, {what}: {problem if isinstance(problem, AssertionError) else repr(problem)}")
            say(self.problems[-1])

    def ratio(self, ours: str, theirs: str) -> float | None:
        return self.figures[theirs].cpu_s / self.figures[ours].cpu_s if {ours, theirs} <= self.figures.keys() else None

    def cells(self, engines: list[str], text: Callable[[runs.Figures], str]) -> list[str]:
        return [text(self.figures[engine]) if engine in self.figures else "failed" for engine in engines]


def pairs(engines: list[str]) -> list[tuple[str, str]]:
    return [pair for pair in ((WEIR, FLINK), (BEFORE, FLINK), (WEIR, BEFORE)) if set(pair) <= set(engines)]


def cost(figures: runs.Figures) -> str:
    return f"{figures.cpu_s / figures.records * 1e6:,.1f}"


def run_job(job: Job, contenders: list[runs.Contender], postgres: tables.Postgres, arguments: argparse.Namespace) -> Outcome:
    outcome = Outcome(job)
    with outcome.attempt("input"), tempfile.TemporaryDirectory(prefix="weir-everyday-") as folder:
        data = tables.Input(job, pathlib.Path(folder), arguments.scale, arguments.parallelism)
        if not data.records:
            raise AssertionError("no records are left to measure; raise --scale")
        for contender in contenders:
            with outcome.attempt(contender.name):
                began = time.monotonic()
                figures = outcome.figures[contender.name] = runs.measure(contender, postgres, data)
                say(f"{job.name}, {contender.name}: {cost(figures)} CPU-µs a record, {figures.written:,} written, {figures.rows:,} final rows; "
                    f"took {time.monotonic() - began:.0f} s")
        sinks = {engine: figures.sink for engine, figures in outcome.figures.items()}
        if job.has_oracle and FLINK in sinks:
            sinks[FLINK] = tables.compute_expected(data)
            if difference := tables.difference(outcome.figures[FLINK].sink, sinks[FLINK]):
                outcome.remarks.append(f"{job.name}: Weir was compared with DuckDB, against which Flink has {difference}")
        for ours, theirs in pairs(list(sinks)):
            with outcome.attempt(f"{ours} against {theirs}"):
                if difference := tables.difference(sinks[ours], sinks[theirs]):
                    raise AssertionError(difference)
                outcome.equal.append((ours, theirs))
        for (table,) in duck.ask("SHOW TABLES"):
            duck.ask(f"DROP TABLE {table}")
    return outcome


def cpu_table(outcomes: list[Outcome], engines: list[str]) -> str:
    """A ratio counts toward the mean only if both engines gave the same rows."""
    def ratio(outcome: Outcome, pair: tuple[str, str]) -> str:
        text = str(shown(outcome.ratio(*pair), ".2f"))
        return f"{text} (rows differ)" if text and pair not in outcome.equal else text

    def mean(pair: tuple[str, str]) -> str:
        ratios = [value for outcome in outcomes if outcome.job.is_in_mean and pair in outcome.equal and (value := outcome.ratio(*pair))]
        partial = "" if len(ratios) == sum(job.is_in_mean for job in JOBS) else f" (only {len(ratios)} of them)"
        return f"**{statistics.geometric_mean(ratios):.2f}**{partial}" if ratios else ""

    def rows(is_in_mean: bool) -> list[list[str]]:
        return [[outcome.job.title, *outcome.cells(engines, cost), *(ratio(outcome, pair) for pair in pairs(engines))]
                for outcome in outcomes if outcome.job.is_in_mean == is_in_mean]

    heading = ["Job", *(f"{engine}, CPU-µs a record" for engine in engines), *(f"{theirs} / {ours}" for ours, theirs in pairs(engines))]
    means = list(map(mean, pairs(engines)))
    summary = [["**Geometric mean of the first twelve**", *[""] * len(engines), *means]] if any(means) else []
    return str(markdown([heading, *rows(True), *summary, *rows(False)]))


def volume_table(outcomes: list[Outcome], engines: list[str]) -> str:
    def state(figures: runs.Figures) -> str:
        return f"{figures.state_bytes / 2**20:,.1f}" + (f" ({figures.spilled_bytes / 2**20:,.1f} spilled)" if figures.spilled_bytes else "")

    heading = ["Job", "Records read", *(f"{engine}, {what}" for what in ("records written", "state in MB") for engine in engines)]
    return str(markdown([heading, *([f"`{outcome.job.name}`", next((f"{figures.records:,}" for figures in outcome.figures.values()), ""),
                                     *outcome.cells(engines, lambda figures: f"{figures.written:,}"), *outcome.cells(engines, state)]
                                    for outcome in outcomes)]))


def report(outcomes: list[Outcome], engines: list[str], arguments: argparse.Namespace, seconds: float) -> str:
    loads = [figures.load for outcome in outcomes for figures in outcome.figures.values()] or [os.getloadavg()[0]]
    state = f", {arguments.state_memory} MB of memory for state" if arguments.state_memory else ""
    conditions = (f"One run of {seconds / 60:.1f} minutes at parallelism {arguments.parallelism} and scale {arguments.scale:g}{state}, "
                  f"on {len(os.sched_getaffinity(0))} cores at a load of {min(loads):.1f} to {max(loads):.1f}.")
    verdict = "\n".join(f"- {problem}" for outcome in outcomes for problem in outcome.problems + outcome.remarks)
    verdict = verdict or ("All results were equal." if len(engines) > 1 else "With one engine, no results were compared.")
    return f"{cpu_table(outcomes, engines)}\n\n{volume_table(outcomes, engines)}\n\n{conditions}\n{verdict}\n"


def parse_arguments() -> argparse.Namespace:
    names = [job.name for job in JOBS]
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    parser.add_argument("jobs", nargs="*", default=names, metavar="JOB", help=f"{', '.join(names)}; default: all")
    parser.add_argument("-s", "--scale", type=float, default=1, help="multiplies the backlogs, and the duration of the steady rates (default: 1)")
    parser.add_argument("-p", "--parallelism", type=int, default=1, help="also the partitions of each source (default: 1)")
    parser.add_argument("--memory", type=int, default=4096, metavar="MB", help="Weir's memory budget and Flink's heap (default: %(default)s)")
    parser.add_argument("--state-memory", type=int, metavar="MB", help="for state beyond memory: Weir's budget, and the memory of Flink's RocksDB")
    parser.add_argument("--no-flink", action="store_true", help="leave Flink out")
    parser.add_argument("--before", type=kafka_bench.build_folder, metavar="FOLDER", help="another build of Weir takes turns too")
    parser.add_argument("--timeout", type=float, metavar="SECONDS",
                        help="for one job in one engine (default: 90, times a scale above 1, and five times that with -p or --state-memory)")
    arguments = parser.parse_args()
    if unknown := set(arguments.jobs) - set(names):
        parser.error(f"there is no job {min(unknown)}; there are {', '.join(names)}")
    numbers = (arguments.parallelism, arguments.memory, arguments.state_memory, arguments.timeout)
    if arguments.scale < 0.01 or any(number is not None and number <= 0 for number in numbers):
        parser.error("expected a scale of at least 0.01, and a parallelism, memory and timeout above 0")
    if not arguments.no_flink and not shutil.which("javac"):
        parser.error("Flink's client needs javac; run deploy/deps.sh --peers, or give --no-flink")
    arguments.timeout = arguments.timeout or 90 * max(arguments.scale, 1) * (5 if arguments.parallelism > 1 or arguments.state_memory else 1)
    return arguments


def run_jobs(contenders: list[runs.Contender], postgres: tables.Postgres, arguments: argparse.Namespace, began: float) -> bool:
    """Prints the tables, also after an interrupt. Returns whether there was no problem."""
    outcomes: list[Outcome] = []
    text, stem = "", runs.RESULTS / time.strftime("%Y%m%d-%H%M%S")
    runs.RESULTS.mkdir(parents=True, exist_ok=True)
    try:
        for job in (job for job in JOBS if job.name in arguments.jobs):
            outcomes.append(run_job(job, contenders, postgres, arguments))
            saved = {outcome.job.name: {"runs": {engine: figures._asdict() for engine, figures in outcome.figures.items()},
                                        "problems": outcome.problems} for outcome in outcomes}
            stem.with_suffix(".json").write_text(json.dumps(saved, indent=1) + "\n")
            text = report(outcomes, [contender.name for contender in contenders], arguments, time.monotonic() - began)
            stem.with_suffix(".md").write_text(text)
    finally:
        print(text, flush=True)
    say(f"saved as {stem}.md and .json")
    return not any(outcome.problems for outcome in outcomes)


def main() -> None:
    arguments, began = parse_arguments(), time.monotonic()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    builds = {WEIR: BUILD, **({BEFORE: arguments.before} if arguments.before else {}), **({} if arguments.no_flink else {FLINK: None})}
    duck.connection()
    kafka.broker()
    with contextlib.ExitStack() as stack:
        postgres = tables.Postgres(stack)
        contenders = [stack.enter_context(contextlib.closing(runs.Contender(name, build, arguments))) for name, build in builds.items()]
        for contender in contenders:
            contender.start()
        is_clean = run_jobs(contenders, postgres, arguments, began)
    sys.exit(0 if is_clean else 1)


if __name__ == "__main__":
    main()
