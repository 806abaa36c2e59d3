"""Reads the lake of `make demo-shop` with DuckDB and PyIceberg, and stands between Weir and the lake's catalog."""

import datetime
import http.server
import pathlib
import threading
from typing import Any

import duckdb
import lake
from cluster import request
from pyiceberg.catalog.rest import RestCatalog
from pyiceberg.table import StaticTable

EQUALITY_DELETES = 2


class Front(http.server.ThreadingHTTPServer):
    """Passes requests on to the catalog. It can hold them all back, and lose the answer to a commit."""

    def __init__(self, catalog: str) -> None:
        super().__init__(("127.0.0.1", 0), Relay)
        self.catalog = catalog
        self.is_open, self.loses_answer = threading.Event(), threading.Event()
        self.is_open.set()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, *_: object) -> None:
        """A TaskManager has died in the middle of a request."""


class Relay(http.server.BaseHTTPRequestHandler):
    server: Front

    def relay(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if not self.server.is_open.is_set():
            self.send_response(503)
            self.end_headers()
            return
        status, answer = request(self.server.catalog, self.command, self.path, body or None, "application/json")[:2]
        if self.server.loses_answer.is_set() and self.path.endswith("/sales") and b"add-snapshot" in body and status == 200:
            self.server.loses_answer.clear()
            return
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(answer.encode())))
        self.end_headers()
        self.wfile.write(answer.encode())

    do_GET = do_POST = do_HEAD = do_DELETE = relay

    def log_message(self, *_: object) -> None:
        pass


class Oracle:
    def __init__(self, catalog: str) -> None:
        self.uri = f"http://{catalog}"
        self.duck = duckdb.connect(config={"autoinstall_known_extensions": False, "threads": 1})
        for name in ("avro", "iceberg"):
            self.duck.load_extension(str(next(pathlib.Path(duckdb.__file__).parent.parent.glob(f"duckdb_extension_{name}/**/*.duckdb_extension"))))
        self.checked: set[int] = set()  # whole snapshots of `sales`
        self.torn: list[str] = []
        self.ages_s: list[float] = []  # of the newest change in each of them
        self.newest: dict[int, int] = {}

    def ask(self, query: str) -> list[tuple[Any, ...]]:
        return list(self.duck.execute(query).fetchall())

    def scan(self, name: str, snapshot: int | None = None) -> str:
        chosen = "" if snapshot is None else f", snapshot_from_id = {snapshot}"
        return f"iceberg_scan('{lake.Table(self.uri, name).metadata_path()}'{chosen})"

    def metadata(self, name: str) -> Any:
        try:
            return lake.Table(self.uri, name).metadata()
        except FileNotFoundError:
            return {}

    def columns(self, name: str) -> list[str]:
        metadata = self.metadata(name)
        return [field["name"] for schema in metadata["schemas"] if schema["schema-id"] == metadata["current-schema-id"] for field in schema["fields"]]

    def greatest(self, name: str, column: str) -> int:
        """In the table's newest whole snapshot."""
        snapshot = self.metadata(name).get("refs", {}).get("whole", {}).get("snapshot-id")
        if snapshot is not None and snapshot not in self.newest:
            self.newest[snapshot] = self.ask(f"SELECT COALESCE(MAX({column}), 0) FROM {self.scan(name, snapshot)}")[0][0]
        return self.newest.get(snapshot, 0)

    def check_snapshots(self) -> None:
        for snapshot in self.metadata("marts.sales").get("snapshots", []):
            number = snapshot["snapshot-id"]
            if snapshot["summary"].get("weir.whole") != "true" or number in self.checked:
                continue
            self.checked.add(number)
            ((torn, example, newest_ms),) = self.ask(f"""
                SELECT COUNT(*) FILTER (is_torn), MIN(order_id) FILTER (is_torn), MAX(newest_ms) FROM (
                  SELECT order_id, MIN(total) <> SUM(amount) OR MAX(total) <> SUM(amount) AS is_torn, MAX(changed_ms) AS newest_ms
                  FROM {self.scan('marts.sales', number)} GROUP BY order_id)""")
            if torn:
                self.torn.append(f"snapshot {number}: {torn} orders, such as {example}")
            if newest_ms:
                self.ages_s.append((snapshot["timestamp-ms"] - newest_ms) / 1000)

    def rewrite_and_expire(self, name: str) -> int:
        """PyIceberg moves every row into new files, and expires all snapshots that no tag keeps. Returns the number of rows."""
        table = RestCatalog("lake", uri=self.uri).load_table(name)
        rows = table.scan().to_arrow()
        table.overwrite(rows)
        table.maintenance.expire_snapshots().older_than(datetime.datetime.now(datetime.UTC)).commit()
        return int(rows.num_rows)

    def take_rows(self, table: str, name: str, path: pathlib.Path) -> int:
        """Reads lines with tabs into a table that has the columns of the lake's. Returns their number."""
        self.ask(f"CREATE OR REPLACE TABLE {table} AS FROM {self.scan(name)} LIMIT 0")
        if path.stat().st_size > 0:
            self.ask(f"INSERT INTO {table} FROM read_csv('{path}', delim = '\t', header = false, all_varchar = true, quote = '')")
        return int(self.ask(f"SELECT COUNT(*) FROM {table}")[0][0])

    def differences(self, reader: str, rows: str) -> list[str]:
        """From the table `truth`."""
        return [f"{reader} {verb} {row}" for verb, left, right in (("lacks", "truth", rows), ("has", rows, "truth"))
                for row in self.ask(f"FROM {left} EXCEPT ALL FROM {right} LIMIT 100")]

    def differences_of_readers(self, name: str) -> list[str]:
        self.duck.register("by_pyiceberg", self.static(name).scan().to_arrow())
        return self.differences("DuckDB", self.scan(name)) + self.differences("PyIceberg", "by_pyiceberg")

    def static(self, name: str) -> Any:
        return StaticTable.from_metadata(lake.Table(self.uri, name).metadata_path())

    def files(self, name: str) -> list[int]:
        """The kind of content of each file in the table."""
        table = self.static(name)
        return [int(entry.data_file.content) for manifest in table.current_snapshot().manifests(table.io) for entry in manifest.fetch_manifest_entry(table.io)]
