"""Copies a shop's database into Iceberg, joins it into Iceberg and ClickHouse, causes nine faults, and compares all with the database.

A busy machine changes only the figures. A fault lasts until both jobs have published a whole snapshot with a later transaction."""

import argparse
import concurrent.futures
import contextlib
import itertools
import json
import math
import os
import re
import shutil
import signal
import sys
import threading
import time
import urllib.request
from collections.abc import Callable, Iterator
from typing import Any

from logging_databases import DATABASES
from scenario import PATIENCE_S, Scenario, interrupt_once, say
from shop_load import LAST, TABLES, Shop
from shop_oracle import BOOKS, EQUALITY_DELETES, S3_LOGIN, Front, Oracle

FULL_LENGTH_S = 90
HELD_BYTES_MAX = 64 << 20
JOBS = ("lake.copy", "sales")
LOADS = len(TABLES) + 3

CATALOGS = """USE CATALOG cluster;
CREATE CATALOG shop WITH ({shop}, 'scan.on-gap' = 'reload');
CREATE CATALOG lake WITH ('type' = 'iceberg', 'catalog-type' = 'rest', 'uri' = 'http://127.0.0.1:{lake}', 'sink.commit-interval' = '5 s',
  's3.endpoint' = 'http://{s3}', 's3.region' = 'us-east-1', 's3.access-key' = 'weir', 's3.secret-key' = '${{file:{secret}}}');
CREATE CATALOG olap WITH ('type' = 'clickhouse', 'url' = 'http://{olap}', 'username' = 'weir', 'password' = '${{file:{password}}}');
"""
COPY = "CREATE DATABASE lake.copy AS DATABASE shop.{source} INCLUDING ALL TABLES;\n"
JOIN = """SELECT l.order_id, l.line, l.amount, o.total, o.status, o.changed_by, c.country
  FROM order_lines AS l JOIN orders AS o ON o.id = l.order_id JOIN customers AS c ON c.id = o.customer"""
SALES = f"""SET 'pipeline.name' = 'sales';
USE shop.{{source}};
CREATE TEMPORARY VIEW joined AS {JOIN};
CREATE TABLE IF NOT EXISTS lake.marts.sales (order_id BIGINT, line INT, amount DECIMAL(12, 2), total DECIMAL(12, 2), status STRING,
  changed_by BIGINT, country STRING, PRIMARY KEY (order_id, line) NOT ENFORCED);
CREATE TABLE IF NOT EXISTS olap.marts.sales LIKE lake.marts.sales;
EXECUTE STATEMENT SET BEGIN
  INSERT INTO lake.marts.sales SELECT * FROM joined;
  INSERT INTO olap.marts.sales SELECT * FROM joined;
END;
"""


class ShopScenario(Scenario):
    def __init__(self, arguments: argparse.Namespace) -> None:
        self.example = f"shop-{arguments.db}-{arguments.seed}"  # the folder of its logs
        super().__init__(arguments)

    # --- setting up ---

    def start_lake(self) -> None:
        self.s3 = self.start_server("s3proxy", 0, environment={"JAVA_TOOL_OPTIONS": "-XX:TieredStopAtLevel=1"})  # compiling would cost most
        (self.s3.folder / "data" / "lake").mkdir()  # the server keeps each bucket as a folder
        (self.s3.folder / "data" / "lake").chmod(0o777)
        options = {"warehouse": "s3://lake", "io-impl": "org.apache.iceberg.aws.s3.S3FileIO", "s3.endpoint": f"http://{self.s3.address}",
                   "s3.path-style-access": "true", "client.region": S3_LOGIN["s3.region"], **S3_LOGIN}
        catalog = self.start_server("iceberg-rest", 0, flags=[f"{name}={value}" for name, value in options.items()])
        self.oracle, self.front = Oracle(catalog.address, self.s3.address), Front(catalog.address)

    def set_up(self) -> None:
        given, kind = self.arguments, DATABASES[self.arguments.db]
        self.database = kind(self.start_server(kind.server_name, 0, **kind.server_options))
        self.shop = Shop(self.database, given.seed, given.orders)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            filling = pool.submit(self.shop.fill)
            self.start_lake()
            self.clickhouse = self.start_server("clickhouse", 0)
            self.first_rows = filling.result()
        say("filled", f"{given.orders:,} orders; all tables have {self.first_rows:,} rows")
        self.start_cluster("execution.checkpointing.interval=1 s", "taskmanager.memory.size=3 gb")
        self.feeder = threading.Thread(target=self.shop.feed, args=(given.rate,))
        self.feeder.start()
        self.callback(self.stop_feeder)
        say("load", f"{given.rate:,} transactions a second, with SEED={given.seed}")
        shop = ", ".join(f"'{name}' = '{value}'" for name, value in self.database.catalog_options().items())
        self.run_script(CATALOGS.format(shop=shop, lake=self.front.server_port, s3=self.s3.address, secret=self.cluster.write("s3-secret", "weirsecret"),
                                        olap=self.clickhouse.address, password=self.cluster.write("olap-password", "weir")))
        self.run_script(COPY.format(source=kind.schema))
        self.run_script(SALES.format(source=kind.schema))
        self.jobs = {job: job for job in JOBS}  # a name stands for the job's newest release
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
        """Repeats what `weir status` says that is not the usual: each warning once, and other news once for each job during a fault."""
        for job in JOBS:
            for line in self.cluster.weir("status", job, timeout_s=PATIENCE_S).stdout.splitlines():
                if news := re.match(r"(?=table).*?\b(waiting|loading)\b|(warning|waiting|why(?=.*after a failure))", line):
                    kind, text = f"{job} {line.split()[0]} {news[1] or ''}", " ".join(line.split()[1:])[:240]
                    said, key = (self.warnings, re.sub(r"\d+", "", text)) if news[2] == "warning" else (self.said, kind)
                    if key not in said:
                        said.add(key)
                        self.tell(f"  {job}: {text}")

    def logged(self, event: str) -> int:
        return sum(daemon.log_path.read_text(errors="replace").count(f"event={event} ") for daemon in self.cluster.taskmanagers)

    def watch(self, condition: Callable[[], object], what: str) -> None:
        deadline = time.monotonic() + PATIENCE_S
        for turn in itertools.count():
            if turn % 3 == 1:  # the client costs more than all else here
                self.explain()
            if condition():
                return
            has_failed = any(job["state"] == "FAILED" for job in self.cluster.get("/jobs/overview")["jobs"])
            if has_failed or self.shop.failure or time.monotonic() > deadline:
                raise AssertionError("\n".join([self.shop.failure or f"waited in vain until {what}", *(self.weir("status", job) for job in JOBS)]))
            time.sleep(1)

    def await_whole_snapshots(self) -> None:
        sent = self.shop.number
        self.watch(lambda: self.oracle.in_whole("copy.transactions", "MAX(id)") > sent and self.oracle.in_whole("marts.sales", "MAX(changed_by)") > sent,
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
        self.watch(lambda: self.metric("read-records") > self.first_rows / 10, "the load is under way")
        with self.mishap(5, "the busier TaskManager is killed, and another one starts"):
            victim = max(self.cluster.taskmanagers, key=lambda daemon: daemon.cpu_s())
            self.cpu_of_killed_s += victim.cpu_s()
            victim.kill()
            self.tell(f"  {self.logged('table_loaded')} of the jobs' {LOADS} tables were loaded")
            self.cluster.start_taskmanager()
            self.watch(self.restarts, "a job restarts")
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
        self.front.refuses.set()
        self.watch(self.front.has_refused.is_set, "the job waits for the catalog")
        rows, snapshots = self.oracle.rewrite_and_expire("marts.sales")
        self.explain()
        self.tell(f"  PyIceberg has moved {rows:,} rows, and expired {snapshots} snapshots")
        self.front.refuses.clear()

    def disturb_data(self) -> None:
        with self.mishap(50, "another engine rewrites `sales`, and expires its snapshots"):
            self.rewrite_sales()
        with self.mishap(60, "`visits` is truncated"):
            self.database.sql("TRUNCATE TABLE visits")  # its first rows have negative ids; the reload of the last fault would remove them too
            self.watch(lambda: self.oracle.in_whole("copy.visits", "MIN(id)") > 0, "the copy has lost the old visits")
        with self.mishap(70, "the leading JobManager is killed, and starts again"):
            number = self.cluster.kill_leader()
            self.tell(f"  {self.cluster.address} leads now")
            self.cluster.start_jobmanager(number=number)
        with self.mishap(80, "the database loses the log that the jobs read"):
            living = [daemon for daemon in self.cluster.taskmanagers if daemon.alive()]
            gaps = self.logged("log_gap")
            for daemon in living:
                daemon.freeze()
            try:
                self.database.lose_log()
            finally:
                for daemon in living:
                    daemon.thaw()
            self.watch(lambda: self.logged("log_gap") >= gaps + len(JOBS), "both jobs notice the gap")

    # --- the verdict ---

    def await_end(self) -> None:
        self.watch(lambda: time.time() >= self.start_s + self.arguments.length, "the time is over")
        self.stop_feeder()
        self.shop.run_last_transaction()
        columns = {"marts.sales": "order_id", **{f"copy.{table}": "order_id" if table == "order_lines" else "id" for table in TABLES}}
        self.watch(lambda: all(self.oracle.in_whole(name, f"MAX({column})") == LAST for name, column in columns.items()), "each table has the last transaction")
        self.tell("each table has the last transaction")

    def verify_customers(self, *flags: str) -> dict[str, Any]:
        say("$", " ".join(["weir verify lake.copy customers", *flags]))
        done = self.cluster.weir("verify", "lake.copy", "customers", *flags, "--json", timeout_s=PATIENCE_S)
        if not done.stdout:
            raise AssertionError(done.stderr)
        found: dict[str, Any] = json.loads(done.stdout)["tables"][0]
        self.tell(f"  {found.get('error') or '{verdict}: {missing} missing, {extra} extra and {different} different rows'.format(**found)}")
        return found

    def damage_and_repair(self) -> None:
        began = time.time()
        self.tell("FAULT: another engine deletes a row of `customers`, changes one, and inserts one")
        self.oracle.damage("copy.customers", lost=1, changed=LAST, foreign=-1)
        found = self.verify_customers()
        self.check("the verification finds the damage", [] if [found.get(kind) for kind in ("missing", "extra", "different")] == [1, 1, 1] else [found])
        found = self.verify_customers("--repair", "--force")
        self.check("the repair removes it", [] if found["verdict"] == "repaired" else [found])
        self.faults.append((began, time.time()))

    def judge_snapshots(self) -> None:
        path = self.cluster.folder / "transactions.tsv"
        self.database.dump("SELECT * FROM transactions", path)
        self.oracle.take_states(path)
        wrong = [snapshot for name in BOOKS for snapshot in self.oracle.find_states(name)]
        sales = self.oracle.whole["marts.sales"]
        self.check(f"in each of {len(sales)} whole snapshots of `sales`, each order's total is the sum of its lines", self.oracle.torn)
        self.check(f"each of {sum(map(len, self.oracle.whole.values()))} whole snapshots of {len(BOOKS)} tables has the counts and sums of a state "
                   "of the database, and none goes back", wrong)
        self.check("the whole snapshots of one checkpoint show the same state", self.oracle.disagreements())

    def judge_table(self, name: str, query: str) -> None:
        path = self.cluster.folder / "rows.tsv"
        self.database.dump(query, path)
        count = self.oracle.take_truth(path)
        self.check(f"{name}: DuckDB and PyIceberg read the database's {count:,} rows", self.oracle.differences_of_readers(name))

    def clickhouse_differences(self) -> list[str]:
        path = self.cluster.folder / "rows.tsv"
        query = f"SELECT {', '.join(self.oracle.columns('marts.sales'))} FROM marts.sales FINAL SETTINGS output_format_decimal_trailing_zeros = 1"
        with self.ask_clickhouse(query) as answer, path.open("wb") as out:
            shutil.copyfileobj(answer, out)
        return self.oracle.differences("ClickHouse", self.oracle.lines_of(path))

    def judge_clickhouse(self) -> None:
        """It shows no whole transactions, so nothing there says that it has all rows. The job's word for that can be a moment old."""
        self.watch(lambda: not any(server.get("rows-held") for server in self.cluster.get("/jobs/sales")["servers"]), "the sinks hold no rows")
        deadline = time.monotonic() + 30
        while (differences := self.clickhouse_differences()) and time.monotonic() < deadline:
            time.sleep(2)
        self.check("marts.sales: ClickHouse with FINAL has the same rows", differences)

    def judge_slots(self) -> None:
        deadline = time.monotonic() + 120
        while (held := self.database.held_bytes()) is not None and held >= HELD_BYTES_MAX and time.monotonic() < deadline:
            time.sleep(2)
        if held is not None:
            self.check(f"the slots hold less than {HELD_BYTES_MAX >> 20} MB: {math.ceil(held / 2**20)} MB", [held] if held >= HELD_BYTES_MAX else [])

    def judge(self) -> None:
        self.judge_snapshots()
        for table in TABLES:
            self.judge_table(f"copy.{table}", f"SELECT * FROM {table}")
        self.judge_table("marts.sales", JOIN)
        self.judge_clickhouse()
        self.judge_slots()
        files = {name: self.oracle.files(name) for name in ("marts.sales", *(f"copy.{table}" for table in TABLES))}
        self.check("no table has an equality delete", [name for name, kinds in files.items() if EQUALITY_DELETES in kinds])
        say("figure", "files: " + ", ".join(f"{name} {len(kinds)}" for name, kinds in files.items()))

    def report(self, cpu_s: float) -> None:
        ((transactions, seconds),) = self.oracle.ask("SELECT COUNT(*), (MAX(at_ms) - MIN(at_ms)) / 1000 FROM states WHERE id > 0")
        say("figure", f"the database committed {transactions:,} transactions, {transactions / seconds:.0f} a second with its crash")
        say("figure", f"CPU of the TaskManagers: {cpu_s:.1f} s, or {cpu_s / (self.first_rows + self.shop.changes) * 1e6:.1f} µs for each of "
                      f"{self.first_rows:,} first rows and about {self.shop.changes:,} changes, with both jobs and all reloads")
        if self.is_exact:
            say("figure", "from a commit to the first whole snapshot of `sales` that has it, with loads and faults: "
                          "least {:.1f} s, median {:.1f} s, greatest {:.1f} s".format(*self.oracle.delays_s()))
        say("figure", f"the run took {time.time() - self.began_s:.0f} s; the machine's load is {os.getloadavg()[1]:.1f} on {os.cpu_count()} cores")

    def run(self) -> None:
        self.began_s = time.time()
        self.said: set[str] = set()
        self.warnings: set[str] = set()
        self.set_up()
        self.disturb_servers()
        self.disturb_data()
        self.await_end()
        cpu_s = self.cpu_s()
        self.damage_and_repair()
        self.judge()
        self.report(cpu_s)
        say("verdict", f"{'EXACT' if self.is_exact else 'WRONG'} after {len(self.faults)} faults, with SEED={self.arguments.seed} DB={self.arguments.db}")
        if self.arguments.keep:
            say("kept", "everything runs until Ctrl-C")
            with contextlib.suppress(KeyboardInterrupt):
                signal.pause()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--db", choices=DATABASES, default="postgres")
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
