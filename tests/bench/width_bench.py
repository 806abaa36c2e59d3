"""How the cost of the same work grows with the parallelism and the number of TaskManagers.

Parts:
  nexmark   the CPU of Nexmark's keyed queries, in Weir and Flink
  shuffle   the CPU of a row that crosses two shuffles, in Weir
  trickle   the CPU of 20 rows a second through two event-time windows, in Weir
  latency   p50 and p99 from Kafka through two shuffles to Kafka at a fixed rate, in Weir and Flink
  skew      the busiest subtask's share of the rows, with unique keys and with a hot key, in Weir

By default, one dimension varies at a time. All queries run at parallelism 32 on one TaskManager,
from files, and q4 also runs at the other parallelisms, on more TaskManagers, and from Kafka. With
--all, or with any query, -p, -t or --source, all combinations run.

CPU is that of all daemons. Context switches are those of the TaskManagers, and need permission for
perf events. Bytes and TCP segments are those between TaskManagers. Tables go to standard output,
and each round's figures to width-PART.json.
"""

import argparse
import pathlib
import resource
import shutil
import signal
import sys

HERE = pathlib.Path(__file__).resolve().parent
sys.path += map(str, [*(HERE.parent / "integration").glob("*/"), HERE.parent / "nexmark"])

import kafka_bench
import sql_peers
import width_jobs
import width_nexmark
import width_rig
from cluster import BUILD
from nexmark_peers_bench import FLINK_CHECK_EVENTS, SOURCES

PARALLELISMS = [2, 8, 32, 128]
PARTS = {"nexmark": width_nexmark.measure, **dict.fromkeys(width_jobs.JOBS, width_jobs.measure)}


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--part", choices=PARTS, action="append", help="default: all, or nexmark if queries are named")
    parser.add_argument("--all", action="store_true", help="run all combinations, which takes about six hours on two cores")
    parser.add_argument("-t", "--taskmanagers", type=int, action="append", help="may be repeated; default: 1, 4, 16")
    parser.add_argument("--source", choices=SOURCES, action="append", help="for nexmark; default: both")
    parser.add_argument("-n", "--events", type=int, default=1_000_000, help="for nexmark, shuffle and skew (default: %(default)s)")
    parser.add_argument("-s", "--seconds", type=int, default=10, help="measured time of trickle and latency (default: %(default)s)")
    parser.add_argument("--rate", type=int, default=1000, help="rows a second for latency (default: %(default)s)")
    parser.add_argument("--weir", type=kafka_bench.build_folder, default=BUILD, metavar="FOLDER", help="the build to measure (default: %(default)s)")
    parser.add_argument("-D", "--define", action="append", default=[], metavar="KEY=VALUE", help="a setting for Weir's daemons")
    parser.add_argument("--no-check", action="store_true", help="skip the runs that verify results and warm the engines up")
    parser.add_argument("--flink-check-events", type=int, default=FLINK_CHECK_EVENTS, metavar="N",
                        help="the most events in Flink's verification run (default: %(default)s)")
    parser.add_argument("--profile", action="store_true", help="record Weir's first TaskManager with perf")
    parser.add_argument("-o", "--output", type=pathlib.Path, default=BUILD / "bench", metavar="FOLDER", help="default: %(default)s")
    arguments = sql_peers.parse_arguments(parser, width_nexmark.QUERIES, rounds=1, warm_ups=0, parallelisms=PARALLELISMS)
    is_narrowed = arguments.queries is not width_nexmark.QUERIES or arguments.parallelism != PARALLELISMS
    arguments.all = arguments.all or is_narrowed or bool(arguments.taskmanagers or arguments.source)
    arguments.part = arguments.part or (list(PARTS) if arguments.queries is width_nexmark.QUERIES else ["nexmark"])
    arguments.taskmanagers = arguments.taskmanagers or [1, 4, 16]
    arguments.source = arguments.source or SOURCES
    if min(arguments.taskmanagers) < 1 or not width_rig.shapes(arguments):
        parser.error("expected a number of TaskManagers between 1 and the parallelism")
    if min(arguments.events, arguments.flink_check_events) < 10_000:
        parser.error("expected at least 10000 events, so that each subtask has some")
    if arguments.seconds < 1 or arguments.rate * arguments.seconds < 100:
        parser.error("expected at least one second, and a rate that gives at least 100 rows in that time")
    if not shutil.which("ss"):
        parser.error("counting the traffic needs ss; install the package iproute2")
    if arguments.profile and not shutil.which("perf"):
        parser.error("--profile needs perf; install the package linux-perf")
    return arguments


def main() -> None:
    arguments = parse_arguments()
    arguments.output.mkdir(parents=True, exist_ok=True)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))  # each thread's counter takes a descriptor
    problems = 0
    for part in arguments.part:
        report = width_rig.Report(part, arguments)
        PARTS[part](report, arguments)
        report.save()
        print(report, flush=True)
        problems += len(report.problems)
    sys.exit(1 if problems else 0)


if __name__ == "__main__":
    main()
