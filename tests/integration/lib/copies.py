"""A copy of a whole PostgreSQL database, and `weir verify`. The oracle is a comparison of both sides' rows by other clients."""

import json
from typing import Any

import kit
from pg_changes import Changes

Json = dict[str, Any]


class Verifying(kit.Jobs):
    def verify(self, *words: str, is_equal: bool = True) -> dict[str, Json]:
        """Returns each table's result by its name."""
        result = self.cluster.weir("verify", self.job, *words, "--json", timeout_s=2 * kit.PATIENCE_S)
        assert result.returncode == (0 if is_equal else 1) and result.stdout, f"{result.returncode}: {result.stdout}{result.stderr}"
        return {table["name"]: table for table in json.loads(result.stdout)["tables"]}

    def differences_found(self, table: str, *flags: str, is_equal: bool = False) -> tuple[int, int, int]:
        """The missing, extra and different rows."""
        found = self.verify(table, *flags, is_equal=is_equal)[table]
        assert "error" not in found, found
        return found["missing"], found["extra"], found["different"]

    def table_status(self, name: str) -> Json:
        job = self.cluster.get(f"/jobs/{self.job}")
        assert job["state"] != "FAILED", self.status()
        return next((table for table in job.get("tables", []) if table["name"] == name), {})

    def await_status(self, name: str, **expected: object) -> Json:
        self.until(lambda: expected.items() <= self.table_status(name).items(), f"the table {name} has {expected}")
        return self.table_status(name)

    def submit_copy(self, source: Json, target: Json, schema: str, name: str, parallelism: int = 2, condition: str = "") -> None:
        def catalog(catalog_name: str, options: Json) -> str:
            return f"CREATE CATALOG {catalog_name} WITH ({', '.join(f'{key!r} = {str(value)!r}' for key, value in options.items())});"

        self.submit([catalog("shop", source), catalog("there", target),
                     f"CREATE DATABASE {condition} there.{name} AS DATABASE shop.{schema} INCLUDING ALL TABLES;"],
                    {"parallelism.default": parallelism, "execution.checkpointing.interval": "100 ms"})
        self.job = f"there.{name}"


class PostgresCopy(Verifying, Changes):
    """By default the target is another database of the same server."""

    @property
    def mirror(self) -> str:
        return f"{self.database}_copy"

    def jdbc_catalog(self, address: str | None = None) -> Json:
        return {"type": "jdbc", "base-url": f"jdbc:postgresql://{address or self.server.address}", "default-database": "postgres", "username": "postgres"}

    def copy_all(self, target: Json | None = None, more: Json | None = None, parallelism: int = 2, condition: str = "") -> None:
        source = {"type": "postgres-cdc", "hostname": "127.0.0.1", "port": self.server.port, "username": "postgres", "database-name": self.database}
        self.submit_copy({**source, **(more or {})}, target or self.jdbc_catalog(), "public", self.mirror, parallelism, condition)

    def in_target(self, text: str) -> list[list[str]]:
        rows: list[list[str]] = self.sql(f"\\connect {self.mirror}\n{text}")
        return rows

    def is_copied(self, table: str) -> bool:
        query = f"SELECT * FROM {table} ORDER BY 1"
        try:
            return bool(self.in_target(query) == self.sql(query))
        except AssertionError:  # the table has yet to be created
            return False

    def await_copied(self, table: str) -> None:
        self.until(lambda: self.table_status(table).get("state") == "streaming" and self.is_copied(table), f"the target has the rows of {table}")
