"""What it costs to read a database's table and its log, how soon a checkpoint's rows are in Iceberg, and what it costs to verify them.

The table for docs/reference/benchmarks.md, which describes the method, goes to standard output, and the figures to build/bench/cdc.json."""

import argparse
import contextlib
import json
import os
import signal
import statistics
import sys
import time

from cdc_orders import DEADLINE_S, INTERVAL_S, Orders, Weir, say, wait, whole_hundreds

# isort: split
from cluster import BUILD
from logging_databases import DATABASES

TITLES = {"load": "load, rows a CPU-second", "backlog": "backlog, µs a change", "live": "live, µs a change", "rate": "live, changes a second",
          "delay": "checkpoint to snapshot, s", "verify": "verification, rows a CPU-second", "machine": "machine's load"}


def cpu_until(weir: Weir, before_s: float, rows: int) -> float:
    """Waits until MERGE has passed so many rows on, and a checkpoint has them. Returns the CPU-seconds since `before_s`."""
    def newest_checkpoint() -> int:
        return int((weir.cluster.get(f"/jobs/{weir.job}/checkpoints")["latest"]["completed"] or {"id": 0})["id"])

    def passed() -> int:
        return sum(vertex["metrics"]["write-records"] for vertex in weir.check()["vertices"] if "Sink" in vertex["name"])

    wait(lambda: passed() >= rows, f"{rows:,} rows have reached the sink", weir.check)
    checkpoint = newest_checkpoint()
    wait(lambda: newest_checkpoint() > checkpoint, "a checkpoint is complete", weir.check)
    if passed() != rows:
        raise AssertionError(f"{passed():,} rows have reached the sink; expected {rows:,}")
    return float(weir.cpu_s() - before_s)


def measure_source(orders: Orders, given: argparse.Namespace) -> dict[str, float]:
    with contextlib.ExitStack() as stack:
        weir = Weir(stack)
        before_s, rows = weir.cpu_s(), orders.rows
        weir.start(orders, {"connector": "blackhole"})
        wait(lambda: "event=table_loaded" in weir.cluster.taskmanagers[0].log_path.read_text(), "the table is loaded", weir.check)
        load_s, backlogs_s = cpu_until(weir, before_s, rows), []
        for _ in range(given.rounds):
            weir.freeze()
            orders.change(given.changes)
            before_s, rows = weir.cpu_s(), rows + given.changes
            weir.thaw()
            backlogs_s.append(cpu_until(weir, before_s, rows))
        before_s, live = weir.cpu_s(), given.rate * 2 * INTERVAL_S
        rate = orders.change(live, given.rate)
        return {"load": orders.rows / load_s, "backlog": statistics.mean(backlogs_s) / given.changes * 1e6,
                "live": cpu_until(weir, before_s, rows + live) / live * 1e6, "rate": rate}


def measure_verification(weir: Weir, rows: int) -> float:
    """Rows of the table for each CPU-second. Each row is read from both the source and the target."""
    before_s = weir.cpu_s()
    result = weir.cluster.weir("verify", weir.job, "--json", timeout_s=DEADLINE_S)
    if result.returncode != 0 or json.loads(result.stdout)["tables"][0]["rows"] != rows:
        raise AssertionError(f"expected {rows:,} equal rows: {result.stdout}{result.stderr}")
    return rows / (weir.cpu_s() - before_s)


def measure_lake(orders: Orders, rate: int) -> dict[str, float]:
    with contextlib.ExitStack() as stack:
        weir = Weir(stack)
        weir.start(orders)
        wait(lambda: weir.table.version().at("whole"), "the table is loaded", weir.check)
        began_s = time.time()
        orders.change(rate * 3 * INTERVAL_S, rate)
        wait(lambda: weir.table.has(orders), "the table has the last change", weir.check)
        return {"delay": weir.commit_delay_s(began_s), "verify": measure_verification(weir, orders.rows)}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("databases", nargs="*", metavar="DATABASE", help=f"of {', '.join(DATABASES)}; without any, all")
    parser.add_argument("-n", "--rows", type=whole_hundreds, default=1_000_000, help="of the table")
    parser.add_argument("-c", "--changes", type=whole_hundreds, default=500_000, help="of a backlog")
    parser.add_argument("-r", "--rounds", type=int, default=3, help="backlogs")
    parser.add_argument("--rate", type=whole_hundreds, default=10_000, help="live changes a second")
    given = parser.parse_args()
    if not set(given.databases) <= set(DATABASES) or given.rounds < 1:
        parser.error(f"the databases are {', '.join(DATABASES)}, and there is at least one round")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # which ends the servers too
    figures = {}
    for name in given.databases or DATABASES:
        with contextlib.ExitStack() as stack:
            orders = Orders(stack, name, given.rows)
            figures[name] = {**measure_source(orders, given), **measure_lake(orders, given.rate), "machine": os.getloadavg()[0]}
            say(f"{name}: {figures[name]}")
    (BUILD / "bench").mkdir(exist_ok=True)
    (BUILD / "bench" / "cdc.json").write_text(json.dumps(figures) + "\n")
    print(f"| | {' | '.join(figures)} |\n|{'---|' * (len(figures) + 1)}")
    for key, title in TITLES.items():
        print(f"| {title} | {' | '.join(f'{each[key]:,.0f}' if each[key] >= 100 else f'{each[key]:.1f}' for each in figures.values())} |")


if __name__ == "__main__":
    main()
