"""postgres-cdc and mysql-cdc in the kit. The kit's sink only appends, so it reads each table as a history."""

import unittest
from typing import Any

import kit
import kit_source
import pg_changes
from databases import MariaDb, Postgres
from servers import Server, soak_only

HISTORY = "scan.read-changelog-as-append-only.enabled"
Options = dict[str, Any]


class Log(kit_source.Stream):
    connector: str
    key = "k"
    repeats = False

    def setUp(self) -> None:
        super().setUp()
        self.sql(self.odd_defaults)

    def options(self, target: kit.Target) -> Options:
        return {"connector": self.connector, "hostname": "127.0.0.1", "port": self.server.port, **self.login(), "database-name": self.database,
                "table-name": target.name, HISTORY: "true"}

    def wrong_options(self, _: kit.Target) -> list[tuple[Options, str]]:
        return [({"username": "nobody"}, '"username" and "password"'),
                ({"database-name": "nothing"}, 'nothing.*"database-name"'),
                ({"table-name": "missing"}, 'missing.*"table-name"'),
                ({"table-name": self.target({"k": "BIGINT", "vv": "BIGINT"}, "k").name}, 'no column "v"; did you mean "vv"'),
                ({"table-name": self.target({"k": "BIGINT", "v": "DATE"}, "k").name}, '"v" is declared as BIGINT.*declare it as DATE')]

    def take(self, target: kit.Target, rows: list[Options]) -> None:
        """Each row comes by the load, and then into a second table by the log."""
        loaded = self.target(target.columns, self.key)
        self.write(loaded, rows)
        once = {"scan.startup.mode": "snapshot", "slot.name": None, HISTORY: None}
        self.finish(["SET 'execution.runtime-mode' = 'batch';", self.outside(loaded, once), self.files("loaded", target.columns),
                     "INSERT INTO loaded SELECT * FROM outside;"])
        self.assert_same_rows(self.in_files("loaded", target.columns), rows)
        super().take(target, rows)

    def await_listening(self) -> None:
        log = self.cluster.taskmanagers[-1].log_path
        self.until(lambda: any(self.job in line and "event=table_loaded" in line for line in log.read_text().splitlines()), "the load is over")


@soak_only
class PostgresCdc(Log, Postgres, unittest.TestCase):
    connector = "postgres-cdc"

    @classmethod
    def make_server(cls) -> Server:
        return Server("postgres", flags=(*pg_changes.FLAGS, "-c", "max_replication_slots=40"))

    def options(self, target: kit.Target) -> Options:
        """A slot outlives its job."""
        return {**super().options(target), "slot.name": target.name}


@soak_only
class MariaDbCdc(Log, MariaDb, unittest.TestCase):
    connector = "mysql-cdc"

    @classmethod
    def make_server(cls) -> Server:
        return Server(cls.server_name, environment={"BINARY_LOG": "1"})


@soak_only
class MySqlCdc(MariaDbCdc):
    server_name = "mysql"
