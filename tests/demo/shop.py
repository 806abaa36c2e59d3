"""Copies a shop's database into Iceberg, joins it into Iceberg and ClickHouse, causes eight faults, and compares all with the database.

A busy machine changes only the figures. A fault lasts until both jobs have published a whole snapshot with a later transaction."""

import argparse
import contextlib
import math
import re
import shutil
import signal
import statistics
import sys
import threading
import time
import urllib.request
from collections.abc import Callable, Iterator
from typing import Any

from scenario import PATIENCE_S, Scenario, interrupt_once, say
from shop_load import TABLES, MySql, Postgres, Shop, now_ms
from shop_oracle import EQUALITY_DELETES, Front, Oracle

FULL_LENGTH_S = 90
HELD_BYTES_MAX = 64 << 20
JOBS = ("lake.copy", "sales")

CATALOGS = """USE CATALOG cluster;
CREATE CATALOG shop WITH ('type' = '{type}', 'hostname' = '127.0.0.1', 'port' = '{port}', {options}, 'scan.on-gap' = 'reload');
CREATE CATALOG lake WITH ('type' = 'iceberg', 'catalog-type' = 'rest', 'uri' = 'http://127.0.0.1:{lake}', 'sink.commit-interval' = '5 s');
CREATE CATALOG olap WITH ('type' = 'clickhouse', 'url' = 'http://{olap}', 'username' = 'weir', 'password' = '${{file:{password}}}');
"""
COPY = "CREATE DATABASE lake.copy AS DATABASE shop.{source} INCLUDING ALL TABLES;\n"
JOIN = """SELECT l.order_id, l.line, l.amount, o.total, o.status, o.changed_ms, c.country
  FROM order_lines AS l JOIN orders AS o ON o.id = l.order_id JOIN customers AS c ON c.id = o.customer"""
SALES = f"""SET 'pipeline.name' = 'sales';
USE shop.{{source}};
CREATE TEMPORARY VIEW joined AS {JOIN};
CREATE TABLE lake.marts.sales (order_id BIGINT, line INT, amount DECIMAL(12, 2), total DECIMAL(12, 2), status STRING, changed_ms BIGINT,
  country STRING, PRIMARY KEY (order_id, line) NOT ENFORCED);
CREATE TABLE olap.marts.sales LIKE lake.marts.sales;
EXECUTE STATEMENT SET BEGIN
  INSERT INTO lake.marts.sales SELECT * FROM joined;
  INSERT INTO olap.marts.sales SELECT * FROM joined;
END;
"""


class ShopScenario(Scenario):
    example = "shop"

    # --- setting up ---

    def set_up(self) -> None:
        given = self.arguments
        kind = MySql if given.db == "mysql" else Postgres
        self.database = kind(self.start_server(kind.server_name, 0))
        catalog = self.start_server("iceberg-rest", 0)
        self.clickhouse = self.start_server("clickhouse", 0)
        self.oracle, self.front = Oracle(catalog.address), Front(catalog.address)
        self.shop = Shop(self.database, given.seed, given.orders)
        self.shop.fill()
        say("filled", f"{given.orders:,} orders, with their lines and customers {self.shop.changes:,} rows")
        self.start_cluster("execution.checkpointing.interval=1 s")
        self.feeder = threading.Thread(target=self.shop.feed, args=(given.rate,))
        self.feeder.start()
        self.callback(self.stop_feeder)
        say("load", f"{given.rate:,} transactions a second, with SEED={given.seed}")
        self.run_script(CATALOGS.format(type=kind.catalog_type, port=self.database.server.port, options=self.database.catalog_options(self.cluster.folder),
                                        lake=self.front.server_port, 
                                        olap=self.clickhouse.address, password=self.cluster.write("olap-password", "weir")))
        self.run_script(COPY.format(source=kind.source))
        self.run_script(SALES.format(source=kind.source))
        self.start_s = time.time()

    def stop_feeder(self) -> None:
        self.shop.is_over.set()
        self.feeder.join()

    def run_script(self, text: str) -> None:
        for number, line in enumerate(text.splitlines()):
            say("" if number else "sql", line)
        self.weir("run", "-d", self.cluster.write("script.sql", text))

    def ask_clickhouse(self, query: str) -> Any:
        request = urllib.request.Request(f"http://{self.clickhouse.address}/", query.encode(), {"Authorization": "Basic d2Vpcjp3ZWly"})
        return urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=PATIENCE_S)

    # --- watching ---

    def explain(self) -> None:
        """Repeats what `weir status` says that is not the usual, once for each job and kind of news during a fault."""
        for job in JOBS:
            for line in self.cluster.weir("status", job, timeout_s=PATIENCE_S).stdout.splitlines():
                news = re.match(r"(?=table).*?\b(waiting|loading)\b|(warning|waiting|why(?=.*after a failure))", line)
                if news and (kind := f"{job} {line.split()[0]} {news[1] or ''}") not in self.said:
                    self.said.add(kind)
                    self.tell(f"  {job}: {' '.join(line.split()[1:])[:200]}")

    def watch(self, condition: Callable[[], object], what: str) -> None:
        deadline = time.monotonic() + PATIENCE_S
        while True:
            self.explain()
            if condition():
                return
            has_failed = any(job["state"] == "FAILED" for job in self.cluster.get("/jobs/overview")["jobs"])
            if has_failed or self.shop.failure or time.monotonic() > deadline:
                raise AssertionError("\n".join([self.shop.failure or f"waited in vain until {what}", *(self.weir("status", job) for job in JOBS)]))
            time.sleep(1)

    def await_whole_snapshots(self) -> None:
        since_ms = now_ms()
        self.watch(lambda: min(self.oracle.greatest("marts.sales", "changed_ms"), self.oracle.greatest("copy.transactions", "changed_ms")) > since_ms,
                   "both jobs publish a whole snapshot")

    # --- faults ---

    @contextlib.contextmanager
    def mishap(self, second: int, text: str) -> Iterator[None]:
        due_s = self.start_s + second * self.arguments.length / FULL_LENGTH_S
        self.watch(lambda: time.time() >= due_s, "the next fault is due")
        self.said.clear()
        began = time.time()
        self.tell(f"FAULT: {text}")
        yield
        self.await_whole_snapshots()
        self.faults.append((began, time.time()))
        self.tell("recovered")

    def disturb_servers(self) -> None:
        with self.mishap(5, "the busier TaskManager is killed, and another one starts"):
            victim = max(self.cluster.taskmanagers, key=lambda daemon: daemon.cpu_s())
            self.cpu_of_killed_s += victim.cpu_s()
            victim.kill()
            self.cluster.start_taskmanager()
        with self.mishap(20, "`orders` gets a column with a default"):
            self.database.sql("ALTER TABLE orders ADD COLUMN channel VARCHAR(10) DEFAULT 'web'")
            self.watch(lambda: "channel" in self.oracle.columns("copy.orders"), "the copy has the column")
            self.tell(f"  lake.copy: release {self.cluster.get('/jobs/lake.copy/releases')['current']} has the column")
        with self.mishap(30, "the database crashes"):
            self.shop.is_down.set()
            self.database.server.kill()
            self.watch(lambda: "sales table waiting" in self.said, "a job waits for the database")
            self.database.server.start()
        self.shop.is_down.clear()
        with self.mishap(40, "the catalog's answer to a commit of `sales` is lost"):
            self.front.loses_answer.set()
            self.watch(lambda: not self.front.loses_answer.is_set(), "`sales` is committed")

    def rewrite_sales(self) -> None:
        """The job's commits are held back meanwhile, or they would win against every attempt."""
        self.oracle.check_snapshots()
        self.front.is_open.clear()
        self.watch(lambda: "sales table waiting" in self.said, "the job waits for the catalog")
        self.oracle.check_snapshots()
        self.tell(f"  PyIceberg has moved {self.oracle.rewrite_and_expire('marts.sales'):,} rows")
        self.front.is_open.set()

    def disturb_data(self) -> None:
        with self.mishap(50, "another engine rewrites `sales`, and expires its snapshots"):
            self.rewrite_sales()
        with self.mishap(60, "`visits` is truncated"):
            self.database.sql("TRUNCATE TABLE visits")
        with self.mishap(70, "the leading JobManager is killed, and starts again"):
            number = self.cluster.kill_leader()
            self.tell(f"  {self.cluster.address} leads now")
            self.cluster.start_jobmanager(number=number)
        with self.mishap(80, "the database loses the log that the jobs read"):
            living = [daemon for daemon in self.cluster.taskmanagers if daemon.alive()]
            for daemon in living:
                daemon.freeze()
            try:
                self.database.lose_log()
            finally:
                for daemon in living:
                    daemon.thaw()

    # --- the verdict ---

    def await_end(self) -> None:
        self.watch(lambda: time.time() >= self.start_s + self.arguments.length, "the time is over")
        self.stop_feeder()
        last = self.shop.last_transaction()
        columns = {"marts.sales": "changed_ms", "copy.orders": "changed_ms", "copy.order_lines": "order_id", "copy.transactions": "changed_ms",
                   "copy.customers": "id", "copy.visits": "id"}
        self.watch(lambda: all(self.oracle.greatest(name, column) == last for name, column in columns.items()), "each table has the last transaction")
        self.tell("each table has the last transaction")

    def clickhouse_differences(self) -> list[str]:
        path = self.cluster.folder / "rows.tsv"
        with self.ask_clickhouse(f"SELECT {', '.join(self.oracle.columns('marts.sales'))} FROM marts.sales FINAL") as answer, path.open("wb") as out:
            shutil.copyfileobj(answer, out)
        self.oracle.take_rows("by_clickhouse", "marts.sales", path)
        return self.oracle.differences("ClickHouse", "by_clickhouse")

    def judge_table(self, name: str, query: str) -> None:
        path = self.cluster.folder / "rows.tsv"
        self.database.dump(query, path)
        count = self.oracle.take_rows("truth", name, path)
        self.check(f"{name}: DuckDB and PyIceberg read the database's {count:,} rows", self.oracle.differences_of_readers(name))

    def judge(self) -> None:
        self.oracle.check_snapshots()
        self.check(f"in each of {len(self.oracle.checked)} whole snapshots of `sales`, each order's total is the sum of its lines", self.oracle.torn)
        for table in TABLES:
            self.judge_table(f"copy.{table}", f"SELECT * FROM {table}")
        self.judge_table("marts.sales", JOIN)
        deadline = time.monotonic() + 60  # ClickHouse shows no whole transactions, so nothing there says that it has all rows
        while (differences := self.clickhouse_differences()) and time.monotonic() < deadline:
            time.sleep(2)
        self.check("marts.sales: ClickHouse with FINAL has the same rows", differences)
        files = {name: self.oracle.files(name) for name in ("marts.sales", *(f"copy.{table}" for table in TABLES))}
        self.check("no table has an equality delete", [name for name, kinds in files.items() if EQUALITY_DELETES in kinds])
        deadline = time.monotonic() + 60
        while (held := self.database.held_bytes()) is not None and held >= HELD_BYTES_MAX and time.monotonic() < deadline:
            time.sleep(2)
        if held is not None:
            self.check(f"the slots hold less than {HELD_BYTES_MAX >> 20} MB: {math.ceil(held / 2**20)} MB", [held] if held >= HELD_BYTES_MAX else [])
        say("figure", "files: " + ", ".join(f"{name} {len(kinds)}" for name, kinds in files.items()))

    def run(self) -> None:
        self.said: set[str] = set()
        self.set_up()
        self.disturb_servers()
        self.disturb_data()
        self.await_end()
        cpu_s, ages_s = self.cpu_s(), self.oracle.ages_s
        self.judge()
        say("figure", f"CPU of the TaskManagers: {cpu_s:.1f} s, or {cpu_s / self.shop.changes * 1e6:.1f} µs for each of about {self.shop.changes:,} "
                      "rows that the database got or changed, with both jobs and all reloads")
        say("figure", f"from sending the newest transaction in a snapshot of `sales` to that snapshot: "
                      f"median {statistics.median(ages_s):.1f} s, at most {max(ages_s):.1f} s")
        say("verdict", f"{'EXACT' if self.is_exact else 'WRONG'} after {len(self.faults)} faults, with SEED={self.arguments.seed} DB={self.arguments.db}")
        if self.arguments.keep:
            say("kept", "everything runs until Ctrl-C")
            with contextlib.suppress(KeyboardInterrupt):
                signal.pause()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--db", choices=("postgres", "mysql"), default="postgres")
    parser.add_argument("--orders", type=int, default=1_000_000, help="that the shop has at the start")
    parser.add_argument("--rate", type=int, default=500, help="transactions a second")
    parser.add_argument("--length", type=int, default=FULL_LENGTH_S, help="seconds of load, unless the faults take longer")
    parser.add_argument("--keep", type=int, choices=(0, 1), default=0, help="1 leaves everything running until Ctrl-C")
    arguments = parser.parse_args()
    if arguments.orders < 1 or arguments.rate < 10 or arguments.length < 10:
        parser.error("there is at least one order, and the rate and the length are at least 10")
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, interrupt_once)
    with ShopScenario(arguments) as scenario:
        try:
            scenario.run()
        except KeyboardInterrupt:
            return 130
        except AssertionError as error:
            say("FAILED", error)
            return 1
    return 0 if scenario.is_exact else 1


if __name__ == "__main__":
    sys.exit(main())
