"""What cdc_bench.py and peers_lake_bench.py share: a table of orders, its changes, and Weir as the reader of its log."""

import contextlib
import pathlib
import random
import statistics
import subprocess
import sys
import time
from collections.abc import Callable
from typing import Any

sys.path[:0] = map(str, (pathlib.Path(__file__).resolve().parents[1] / "integration").glob("*/"))

import iceberg_files
import kit
from cluster import Cluster
from logging_databases import DATABASES, Database
from peers_bench import cpu_s, say
from servers import Server

COLUMNS = {"id": "BIGINT", "customer": "BIGINT", "status": "VARCHAR(10)", "total": "DECIMAL(12, 2)", "address": "VARCHAR(60)", "placed": "TIMESTAMP(6)"}
STATUSES = ("placed", "paid", "packed", "shipped", "returned")
UPDATES = 8
CHANGES = UPDATES + 2  # of a transaction
INTERVAL_S = 5  # between checkpoints, and between commits
DEADLINE_S = 1800


class Orders:
    """Each transaction updates orders all over the table, deletes the oldest one, and at its end inserts one with the next id."""

    def __init__(self, stack: contextlib.ExitStack, name: str, rows: int) -> None:
        say(f"filling {name} with {rows:,} orders")
        kind = DATABASES[name]
        self.database: Database = kind(stack.enter_context(contextlib.closing(Server(name, **kind.server_options))))
        self.rows = self.newest = rows
        self.random = random.Random(1)
        self.database.sql(f"""{self.database.unlogged}
            CREATE TABLE orders ({', '.join(f'{column} {kind} NOT NULL' for column, kind in COLUMNS.items())}, PRIMARY KEY (id));
            INSERT INTO orders {self.select(self.database.numbers(rows))}""".replace("TIMESTAMP(6)", self.database.timestamp))

    def select(self, numbers: str) -> str:
        return (f"SELECT n, n * 7919 % 100003, 'placed', n * 104729 % 99991 * 0.01, CONCAT(n * 31 % 997, ' Long Street, Town ', n * 613 % 9973), "
                f"{self.database.time_after('2026-01-01 00:00:00', 'n')} FROM {numbers}")

    def transaction(self) -> list[str]:
        self.newest += 1
        oldest = self.newest - self.rows
        ids = ", ".join(map(str, self.random.sample(range(oldest + 1, self.newest), UPDATES)))
        new = f"(SELECT CAST({self.newest} AS {self.database.bigint}) AS n) AS one"
        return ["BEGIN", f"UPDATE orders SET status = '{self.random.choice(STATUSES)}', total = total + 1.25 WHERE id IN ({ids})",
                f"DELETE FROM orders WHERE id = {oldest}", f"INSERT INTO orders {self.select(new)}", "COMMIT"]

    def change(self, count: int, rate: int | None = None) -> float:
        """So many rows, as fast as the server can or so many a second. Returns the rate that it has reached."""
        began, step = time.monotonic(), 10
        with subprocess.Popen(self.database.client(), stdin=subprocess.PIPE, bufsize=0) as client:
            assert client.stdin
            client.stdin.write(self.database.greeting.encode())
            for done in range(0, count, step * CHANGES):
                time.sleep(max(0, began + done / rate - time.monotonic()) if rate else 0)
                client.stdin.write(self.database.bundle(statement for _ in range(step) for statement in self.transaction()).encode())
        if client.returncode != 0:
            raise AssertionError("the database has refused a change")
        return count / (time.monotonic() - began)


def whole_hundreds(text: str) -> int:
    """Orders.change makes a hundred changes at a time."""
    return max(round(float(text) / 100), 1) * 100


def wait(condition: Callable[[], object], what: str, check: Callable[[], object]) -> None:
    """`check` raises if the wait is in vain. It costs the engine CPU, so it is called rarely."""
    began = checked = time.monotonic()
    while not condition():
        if time.monotonic() > began + DEADLINE_S:
            raise AssertionError(f"waited in vain until {what}")
        if time.monotonic() > checked + INTERVAL_S:
            checked = time.monotonic()
            check()
        time.sleep(0.25)


class LakeTable:
    """The Iceberg table db.orders in a folder. Its manifests tell how far it is, so a look reads no row."""

    def __init__(self, warehouse: pathlib.Path) -> None:
        self.warehouse, self.folder = warehouse, warehouse / "db" / "orders"
        self.seen: tuple[object, list[dict[str, Any]]] = (None, [])

    def options(self) -> dict[str, object]:
        return {"connector": "iceberg", "catalog-type": "hadoop", "warehouse": self.warehouse, "catalog-database": "db", "catalog-table": "orders"}

    def version(self) -> Any:
        return iceberg_files.Version(iceberg_files.newest_in(self.folder) or {})

    def files(self) -> list[dict[str, Any]]:
        version = self.version()
        if version.at() != self.seen[0]:
            self.seen = version.at(), version.files(version.at())
        return self.seen[1]

    def has(self, orders: Orders) -> bool:
        data = [file for file in self.files() if file["content"] == 0]
        ids = [int.from_bytes(bound["value"], "little") for file in data for bound in file["upper_bounds"] if bound["key"] == 1]
        return orders.newest in ids and sum(file["record_count"] for file in data) >= orders.rows


class Weir:
    """A JobManager and a TaskManager, with a job that copies the orders at parallelism 1."""

    def __init__(self, stack: contextlib.ExitStack, maintains: bool = True) -> None:
        self.cluster = stack.enter_context(Cluster(slots=1, checkpoints=True, options=["heartbeat.timeout=1 h", "cluster.fencing.timeout=0"]))
        self.name = "Weir " + self.cluster.weir("--version").stdout.split()[1] + ("" if maintains else " without maintenance")
        self.sink = {"sink.commit-interval": "0 s", "sink.maintenance": "on" if maintains else "off"}
        self.pids = [daemon.process.pid for daemon in (self.cluster.jobmanager, *self.cluster.taskmanagers)]
        self.table = LakeTable(self.cluster.folder / "lake")
        self.job = ""

    def start(self, orders: Orders, sink: dict[str, object] | None = None) -> None:
        """Without a `sink` it writes `table`, and commits at each checkpoint."""
        script = [f"SET 'pipeline.name' = 'orders-{next(kit.SERIAL)}';",  # the name of its slot is made of this one
                  f"SET 'execution.checkpointing.interval' = '{INTERVAL_S} s';",
                  kit.create_table("orders", COLUMNS, {**orders.database.table_options("orders"), "scan.verify.rows-per-second": 0}, "id"),
                  kit.create_table("copied", COLUMNS, sink or {**self.table.options(), **self.sink}, "id"),
                  "INSERT INTO copied SELECT * FROM orders;"]
        result = self.cluster.weir("run", "-d", "-p", "1", str(self.cluster.write("job.sql", "\n".join(script))))
        if result.returncode != 0:
            raise AssertionError(result.stderr)
        self.job = result.stdout.strip()

    def check(self) -> Any:
        """Returns the job's details."""
        job = self.cluster.get(f"/jobs/{self.job}")
        if job["end-time"] >= 0 or job["restarts"]:
            raise AssertionError(self.cluster.weir("status", self.job).stdout)
        return job

    def cpu_s(self) -> float:
        return float(cpu_s(*self.pids))

    def freeze(self) -> None:
        self.cluster.taskmanagers[0].freeze()

    def thaw(self) -> None:
        self.cluster.taskmanagers[0].thaw()

    def commit_delay_s(self, since_s: float) -> float:
        """The median time from the end of a checkpoint to the snapshot with its rows."""
        ended_ms = {each["id"]: each["latest_ack_timestamp"] for each in self.cluster.get(f"/jobs/{self.job}/checkpoints")["history"]}
        commits = [(ended_ms.get(int(each["summary"]["weir.checkpoint"]), 0), each["timestamp-ms"]) for each in self.table.version().of_action("rows")]
        return float(statistics.median((at_ms - end_ms) / 1000 for end_ms, at_ms in commits if end_ms > since_s * 1000))
