"""Stories (stored_stories.py) of mysql-cdc and of clickhouse, as they are from level 9 on."""

import json
import re
import struct
import urllib.request
from typing import Any

import kit
from servers import output_of
from stored_jobs import addresses_to_oneself
from stored_stories import (
    END,
    FIXED_PORT,
    KILLED,
    LAST,
    LOG,
    ROW,
    SAVED,
    FixedServer,
    Story,
    copies,
    pairs,
    row,
    script,
)

LOGIN = {"username": "weir", "password": "weir"}


class Binlog(Story):
    """A position in MariaDB's log, with a prepared transaction. Another server, which has the same GTIDs, takes over.

    That server also has a row that is not in its log, so the sum shows whether the table was loaded again."""

    name = "binlog"

    def sql(self, text: str) -> None:
        output_of("mariadb", "--no-defaults", "-h", "127.0.0.1", "-P", FIXED_PORT, "-uweir", "-pweir", "weir", stdin=f"SET server_id = 7; {text}")

    def serve(self, is_new: bool) -> dict[str, str]:
        self.enter_context(addresses_to_oneself())
        self.server_of(FixedServer("mariadb", environment={"BINARY_LOG": "1"}, flags=[f"--server-id={7 if is_new else 8}"]))
        self.sql("CREATE TABLE numbers (k BIGINT PRIMARY KEY, s TEXT); INSERT INTO numbers VALUES (-1, 'loaded')")
        if not is_new:
            self.feed(0, SAVED)
            self.feed(SAVED, KILLED)
            self.sql("SET sql_log_bin = 0; INSERT INTO numbers VALUES (1000000, 'not logged')")
        return {}

    def scripts(self) -> dict[str, str]:
        options = {"connector": "mysql-cdc", "hostname": "127.0.0.1", "port": FIXED_PORT, "database-name": "weir", "table-name": "numbers", **LOGIN}
        total = kit.create_table("total", {"total": "BIGINT"}, {"connector": "print", "print-identifier": "total"})
        return {self.name: script(self.name, [kit.create_table("numbers", ROW, options, "k"), total], {"total": "SELECT SUM(k) FROM numbers"})}

    def feed(self, first: int, end: int) -> None:
        if first == 0 and self.cluster is not None:  # a load would wait for the prepared transaction
            log = self.cluster.taskmanagers[0].log_path
            self.commit_until(lambda: "event=table_loaded" in log.read_text(), "the table is loaded")
        self.sql("".join(f"INSERT INTO numbers VALUES ({k}, '{row(k)['s']}');" for k in range(first, end)))
        if first == 0:
            self.sql("XA START 'a'; INSERT INTO numbers VALUES (-1000, 'prepared'); XA END 'a'; XA PREPARE 'a'")
        if end == END:
            self.sql("XA COMMIT 'a'; DELETE FROM numbers WHERE k = -1")

    def read(self, output: str) -> list[int]:
        return [int(total) for total in re.findall(rf"{output}.*\+[IU]\[(-?\d+)]", self.cluster.taskmanagers[0].out_path.read_text())[-1:]]

    def is_ready(self, end: int) -> bool:
        return self.read("total") == [sum(range(end)) - 1001]

    def is_stored(self) -> bool:
        return self.is_ready(KILLED)

    def expected(self) -> dict[str, list[int]]:
        return {"total": [sum(range(END)) - 1000]}


class Shards(Binlog):
    """The same table as the only shard of a pattern, without a declared key, and read as a history."""

    name = "shards"

    def scripts(self) -> dict[str, str]:
        options = {"connector": "mysql-cdc", "hostname": "127.0.0.1", "port": FIXED_PORT, "database-name": "weir", "table-name": "numbers[0-9]*",
                   "scan.read-changelog-as-append-only.enabled": "true", **LOGIN}
        tables = [kit.create_table("numbers", {**ROW, "row_kind": "STRING METADATA VIRTUAL"}, options),
                  kit.create_table("total", {"total": "BIGINT"}, {"connector": "print", "print-identifier": "total"})]
        return {self.name: script(self.name, tables, {"total": "SELECT SUM(IF(row_kind LIKE '+%', k, -k)) FROM numbers"})}


class ClickHouse(Story):
    """Inserts that the checkpoint does not know of. The table that takes over has their rows but not their tokens, so only the record tells of them."""

    name = "clickhouse"

    def sql(self, statement: str) -> str:
        request = urllib.request.Request(f"http://127.0.0.1:{FIXED_PORT}/", statement.encode(), {"Authorization": "Basic d2Vpcjp3ZWly"})
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=kit.PATIENCE_S) as answer:
            return str(answer.read().decode())

    def serve(self, is_new: bool) -> dict[str, str]:
        self.enter_context(addresses_to_oneself())
        self.server_of(FixedServer("clickhouse"))
        self.sql("CREATE TABLE sent (k Int64, s String) ENGINE = MergeTree ORDER BY k SETTINGS non_replicated_deduplication_window = 1000")
        self.sql("CREATE TABLE newest (k Int64, s String, v UInt64, d UInt8) ENGINE = ReplacingMergeTree(v, d) ORDER BY s")
        for table in () if is_new else ("sent", "newest"):
            self.sql(f"INSERT INTO {table} FORMAT JSONEachRow " + (self.folder / f"servers/{table}.json").read_text())
        return {}

    def save(self) -> None:
        for table in ("sent", "newest"):
            (self.folder / f"servers/{table}.json").write_text(self.sql(f"SELECT * FROM {table} FORMAT JSONEachRow"))

    def scripts(self) -> dict[str, str]:
        def table(name: str, key: str | None = None) -> str:
            options = {"connector": "clickhouse", "url": f"http://127.0.0.1:{FIXED_PORT}", "table-name": name, "sink.flush-interval": "0 s", **LOGIN}
            return str(kit.create_table(name, ROW, options, key))

        return {self.name: script(self.name, [LOG, LAST, table("sent"), table("newest", "s")],
                                  {"sent": "SELECT k, s FROM last_log", "newest": "SELECT MAX(k), s FROM log GROUP BY s"})}

    def read(self, output: str) -> Any:
        return pairs(map(json.loads, self.sql(f"SELECT k, s FROM {output} {'FINAL' if output == 'newest' else ''} FORMAT JSONEachRow").splitlines()))

    def is_ready(self, end: int) -> bool:
        return bool(self.read("newest") == copies(end)[-7:])

    def is_stored(self) -> bool:
        ends = [struct.unpack_from("<QQ", path.read_bytes(), 9) for path in self.folder.glob("checkpoints/*/sent/*[0-9]")]
        return bool(self.read("sent") == copies(SAVED)) and sum(done for done, _ in ends) == SAVED

    def expected(self) -> dict[str, Any]:
        return {"sent": copies(END), "newest": copies(END)[-7:]}


STORIES = (Binlog, Shards, ClickHouse)
