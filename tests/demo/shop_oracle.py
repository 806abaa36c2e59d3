"""Reads the lake of `make demo-shop` with DuckDB and PyIceberg, and stands between Weir and the lake's catalog."""

import collections
import contextlib
import dataclasses
import datetime
import http.server
import json
import os
import pathlib
import threading
from typing import Any

import lake
from cluster import request
from pyiceberg.catalog.rest import RestCatalog
from pyiceberg.exceptions import CommitFailedException

DAMAGE_TRIES = 5
EQUALITY_DELETES = 2
S3_LOGIN = {"s3.access-key-id": "weir", "s3.secret-access-key": "weirsecret", "s3.region": "us-east-1"}

# For each table, what a snapshot tells of the books (shop_load.py), and the same over the states of the database.
BOOKS = {"marts.sales": ("COUNT(*), SUM(lines), SUM(amount)", "orders, lines, amount"),
         "copy.orders": ("COUNT(*), SUM(total)", "orders, amount"),
         "copy.order_lines": ("COUNT(*), SUM(amount)", "lines, amount"),
         "copy.transactions": ("COUNT(*), MAX(id)", "transactions, id")}
SALES_BOOKS = """SELECT {books}, COUNT(*) FILTER (is_torn), MIN(order_id) FILTER (is_torn) FROM (
    SELECT order_id, COUNT(*) AS lines, SUM(amount) AS amount, MIN(total) <> SUM(amount) OR MAX(total) <> SUM(amount) AS is_torn
    FROM {rows} GROUP BY order_id)"""
STATES = """CREATE TABLE states AS
    SELECT id, at_ms, COUNT(*) OVER w AS transactions, SUM(more_orders) OVER w AS orders, SUM(more_lines) OVER w AS lines, SUM(more_amount) OVER w AS amount
    FROM read_csv('{path}', delim = '\t', header = false, columns = {{
        id: BIGINT, at_ms: BIGINT, more_orders: BIGINT, more_lines: BIGINT, more_amount: 'DECIMAL(18, 2)'}})
    WINDOW w AS (ORDER BY id)"""


class Front(http.server.ThreadingHTTPServer):
    """Passes requests on to the catalog. It can refuse those for `sales`, and lose the answer to a commit of its rows."""

    request_queue_size = 64

    def __init__(self, catalog: str) -> None:
        super().__init__(("127.0.0.1", 0), Relay)
        self.catalog = catalog
        self.refuses, self.has_refused, self.loses_answer = threading.Event(), threading.Event(), threading.Event()
        self.sales_lock = threading.Lock()  # once a request is refused, no earlier one is still under way
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, *_: object) -> None:
        """A TaskManager has died in the middle of a request."""


class Relay(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: Front

    def relay(self) -> None:
        front, is_sales = self.server, self.path.partition("?")[0].endswith("/sales")
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        with front.sales_lock if is_sales else contextlib.nullcontext():
            if is_sales and front.refuses.is_set():
                front.has_refused.set()
                status, answer = 503, ""
            else:
                status, answer = request(front.catalog, self.command, self.path, body or None, "application/json")[:2]
        if is_sales and front.loses_answer.is_set() and b'"weir.whole"' in body and status == 200:
            front.loses_answer.clear()
            self.close_connection = True
            return
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(answer.encode())))
        self.end_headers()
        self.wfile.write(answer.encode())

    do_GET = do_POST = do_HEAD = do_DELETE = relay

    def log_message(self, *_: object) -> None:
        pass


@dataclasses.dataclass
class Snapshot:
    """One that calls itself whole."""

    id: int
    at_ms: int
    checkpoint: tuple[str, str]  # the job, and the number
    books: tuple[Any, ...]
    states: list[int] = dataclasses.field(default_factory=list)  # the transactions behind which the database had these books


class Oracle:
    def __init__(self, catalog: str, s3: str) -> None:
        for name in ("AWS_REQUEST_CHECKSUM_CALCULATION", "AWS_RESPONSE_CHECKSUM_VALIDATION"):
            os.environ[name] = "when_required"  # S3Proxy refuses the headers about checksums that Arrow would send
        self.address = catalog
        self.catalog = RestCatalog("lake", uri=f"http://{catalog}", **S3_LOGIN, **{"s3.endpoint": f"http://{s3}"})
        self.duck = lake.own_duckdb("avro", "iceberg", "httpfs")
        self.ask(f"CREATE SECRET (TYPE s3, KEY_ID 'weir', SECRET 'weirsecret', REGION 'us-east-1', ENDPOINT '{s3}', URL_STYLE 'path', USE_SSL false)")
        self.ask("SET validate_external_file_cache = 'NO_VALIDATION'")  # no file of a table ever changes
        self.whole: dict[str, dict[int, Snapshot]] = {name: {} for name in BOOKS}
        self.torn: list[str] = []
        self.answers: dict[tuple[int, str], int] = {}

    def ask(self, query: str) -> list[tuple[Any, ...]]:
        return list(self.duck.execute(query).fetchall())

    def load(self, name: str) -> Any:
        namespace, table = name.split(".")
        status, body = request(self.address, "GET", f"/v1/namespaces/{namespace}/tables/{table}")[:2]
        if status not in (200, 404):
            raise AssertionError(f"the catalog answers {status} for {name}: {body[:500]}")
        return json.loads(body) if status == 200 else {"metadata": {}}

    def scan(self, loaded: Any, snapshot: int | None = None) -> str:
        chosen = "" if snapshot is None else f", snapshot_from_id = {snapshot}"
        return f"iceberg_scan('{loaded['metadata-location']}'{chosen})"

    def columns(self, name: str) -> list[str]:
        metadata = self.load(name)["metadata"]
        return [field["name"] for schema in metadata["schemas"] if schema["schema-id"] == metadata["current-schema-id"] for field in schema["fields"]]

    def in_whole(self, name: str, aggregate: str) -> int:
        """Its value in the snapshot that has the tag `whole`, or 0."""
        loaded = self.load(name)
        snapshot = loaded["metadata"].get("refs", {}).get("whole", {}).get("snapshot-id")
        if snapshot is not None and (snapshot, aggregate) not in self.answers:
            self.answers[snapshot, aggregate] = self.ask(f"SELECT COALESCE({aggregate}, 0) FROM {self.scan(loaded, snapshot)}")[0][0]
        return self.answers.get((snapshot, aggregate), 0)

    # --- whole snapshots ---

    def read_snapshots(self, name: str) -> None:
        """Notes the books of each new whole snapshot."""
        loaded = self.load(name)
        for snapshot in sorted(loaded["metadata"]["snapshots"], key=lambda each: each["sequence-number"]):
            number, summary = snapshot["snapshot-id"], snapshot["summary"]
            if summary.get("weir.whole") != "true" or number in self.whole[name]:
                continue
            if name == "marts.sales":
                *books, torn, example = self.ask(SALES_BOOKS.format(books=BOOKS[name][0], rows=self.scan(loaded, number)))[0]
                self.torn += [f"snapshot {number}: {torn} orders, such as {example}"] if torn else []
            else:
                books = list(self.ask(f"SELECT {BOOKS[name][0]} FROM {self.scan(loaded, number)}")[0])
            checkpoint = summary["weir.sink"].partition(".")[0], summary["weir.checkpoint"]
            self.whole[name][number] = Snapshot(number, snapshot["timestamp-ms"], checkpoint, tuple(books))

    def take_states(self, transactions: pathlib.Path) -> None:
        self.ask(STATES.format(path=transactions))

    def find_states(self, name: str) -> list[str]:
        """Returns the whole snapshots whose books the database never had, or had only before those of the snapshot before."""
        self.read_snapshots(name)
        wrong, reached = [] if self.whole[name] else [f"{name} has no whole snapshot"], 0
        for snapshot in self.whole[name].values():
            books = ", ".join("NULL" if value is None else str(value) for value in snapshot.books)
            snapshot.states = [state for (state,) in self.ask(f"SELECT id FROM states WHERE ({BOOKS[name][1]}) = ({books}) AND id >= {reached} ORDER BY id")]
            if snapshot.states:
                reached = snapshot.states[0]
            else:
                wrong.append(f"{name}: snapshot {snapshot.id} of checkpoint {snapshot.checkpoint[1]} has {BOOKS[name][1]} = {books}")
        return wrong

    def disagreements(self) -> list[str]:
        """The checkpoints whose whole snapshots, in different tables, have no state in common."""
        states = collections.defaultdict(list)
        for snapshots in self.whole.values():
            for snapshot in snapshots.values():
                states[snapshot.checkpoint].append(set(snapshot.states))
        return [f"checkpoint {number} of job {job}" for (job, number), sets in states.items() if all(sets) and not set.intersection(*sets)]

    def delays_s(self) -> tuple[float, float, float]:
        """From a commit to the first whole snapshot of `sales` that has it: the least, the median and the greatest.

        Books can recur, so a snapshot counts as the earliest state that has its books."""
        shown = ", ".join(f"({snapshot.states[0]}, {snapshot.at_ms})" for snapshot in self.whole["marts.sales"].values() if snapshot.states)
        ((least, median, greatest),) = self.ask(f"""SELECT MIN(ms), MEDIAN(ms), MAX(ms) FROM (
            SELECT MIN(shown_ms) - at_ms AS ms FROM states JOIN (VALUES {shown}) AS shown (newest, shown_ms) ON id BETWEEN 1 AND newest GROUP BY id, at_ms)""")
        return least / 1000, median / 1000, greatest / 1000

    # --- another engine ---

    def rewrite_and_expire(self, name: str) -> tuple[int, int]:
        """PyIceberg moves every row into new files, and expires all snapshots that no tag keeps. Returns the numbers of both.

        Nobody else may commit meanwhile."""
        self.read_snapshots(name)
        table = self.catalog.load_table(name)
        rows = table.scan().to_arrow()
        table.overwrite(rows)
        before = len(table.snapshots())
        table.maintenance.expire_snapshots().older_than(datetime.datetime.now(datetime.UTC)).commit()
        return int(rows.num_rows), before - len(table.refresh().snapshots())

    def damage(self, name: str, lost: int, changed: int, foreign: int) -> None:
        """PyIceberg deletes, renames and inserts the rows with these ids. It tries again if the job's maintenance commits first."""
        for tries_left in reversed(range(DAMAGE_TRIES)):
            table = self.catalog.load_table(name)
            rows = table.scan().to_arrow()
            damaged = [{**row, "name": "nobody"} if row["id"] == changed else row for row in rows.to_pylist() if row["id"] != lost]
            try:
                table.overwrite(rows.from_pylist([*damaged, {**damaged[0], "id": foreign}], schema=rows.schema))
                return
            except CommitFailedException:
                if not tries_left:
                    raise

    # --- the last rows ---

    def lines_of(self, path: pathlib.Path) -> str:
        return f"read_csv('{path}', delim = '\\0', header = false, quote = '', escape = '', auto_detect = false, columns = {{line: VARCHAR}})"

    def as_lines(self, rows: str) -> str:
        """Rows are compared as text, so a type in the lake that loses digits shows."""
        return f"(SELECT concat_ws('\t', *COLUMNS(*)) AS line FROM {rows})"

    def take_truth(self, path: pathlib.Path) -> int:
        """Reads the database's rows, as lines with tabs. Returns their number."""
        self.ask(f"CREATE OR REPLACE TABLE truth AS FROM {self.lines_of(path)}")
        return int(self.ask("SELECT COUNT(*) FROM truth")[0][0])

    def differences(self, reader: str, lines: str) -> list[str]:
        """From the truth. The rows are compared one by one only if their numbers or the sums of their hashes differ."""
        if self.ask(f"SELECT COUNT(*), SUM(hash(line)) FROM {lines}") == self.ask("SELECT COUNT(*), SUM(hash(line)) FROM truth"):
            return []
        return [f"{reader} {verb} {line!r}" for verb, left, right in (("lacks", "truth", lines), ("has", lines, "truth"))
                for (line,) in self.ask(f"FROM {left} EXCEPT ALL FROM {right} LIMIT 100")] or [f"{reader} gives other rows each time"]

    def differences_of_readers(self, name: str) -> list[str]:
        self.duck.register("by_pyiceberg", self.catalog.load_table(name).scan().to_arrow())
        return self.differences("DuckDB", self.as_lines(self.scan(self.load(name)))) + self.differences("PyIceberg", self.as_lines("by_pyiceberg"))

    def files(self, name: str) -> list[int]:
        """The kind of content of each file in the table."""
        table = self.catalog.load_table(name)
        return [int(entry.data_file.content) for manifest in table.current_snapshot().manifests(table.io) for entry in manifest.fetch_manifest_entry(table.io)]
