"""What the tests of the sink "iceberg" share: a job that follows a log of changes, and a look at its table."""

import functools
import pathlib
import random
import unittest
from collections.abc import Callable
from typing import Any

import duck
import iceberg_files
import kit
from change_log import ChangeLog
from cluster import Cluster, Daemon
from iceberg_files import Version
from lake_audit import Audited

COLUMNS = {"k": "BIGINT", "region": "STRING", "v": "BIGINT"}
PAIRS = {"k": "BIGINT", "v": "BIGINT"}
REGIONS = ("north", "south", "a/b=c", None)
SHORT_HISTORY = {"history.expire.max-snapshot-age-ms": 1, "history.expire.min-snapshots-to-keep": 3}
Row = tuple[Any, ...]


class Writing(Audited, unittest.TestCase):
    """A job copies a log of changes, which the test makes, into the table `outside`."""

    cluster: Cluster
    job: str

    def setUp(self) -> None:
        duck.connection()
        self.random = random.Random(7)
        self.truth: dict[int, Row] = {}
        self.name = f"t{next(kit.SERIAL)}"

    def catalog(self) -> dict[str, object]:
        return {"catalog-type": "hadoop", "warehouse": self.cluster.folder / "lake"}

    def folder(self) -> pathlib.Path:
        return pathlib.Path(self.cluster.folder / "lake" / "db" / self.name)

    def version(self) -> Version:
        return Version(iceberg_files.newest_in(self.folder()) or {})

    def edit_metadata(self, *edits: Callable[[Version], None]) -> None:
        """Commits each edit as another engine would, and repeats it if the sink has committed first."""
        def commit(edit: Callable[[Version], None]) -> bool:
            try:
                iceberg_files.commit_in(self.folder(), edit)
            except FileExistsError:
                return False
            return True

        for edit in edits:
            self.until(functools.partial(commit, edit), "the edit is committed")

    def declare(self, columns: dict[str, str], key: str | None = None, more: dict[str, Any] | None = None) -> str:
        options = {"connector": "iceberg", "catalog-database": "db", "catalog-table": self.name, "sink.commit-interval": "0 s"}
        return str(kit.create_table("outside", columns, {**options, **self.catalog(), **(more or {})}, key))

    def look(self, read: Callable[[Version], Any]) -> Any:
        """Reads again if the sink has expired the snapshot meanwhile."""
        while True:
            version = self.version()
            try:
                return read(version)
            except Exception:
                if self.version().metadata == version.metadata:
                    raise

    def rows(self, columns: str = "k, region, v", ref: str = "main") -> list[Row]:
        return sorted(self.look(lambda version: version.select(columns, version.at(ref))), key=lambda row: row[0])

    def follow(self, more: dict[str, Any] | None = None, settings: dict[str, Any] | None = None) -> None:
        self.log = ChangeLog(self.cluster.folder / "changes.log", COLUMNS, "k")
        self.submit([self.log.table("changes"), self.declare(COLUMNS, "k", more), "INSERT INTO outside SELECT * FROM changes;"], settings)

    def change(self, count: int = 300, keys: int = 500) -> None:
        """Inserts, updates and deletes; an update mostly moves its row to another partition."""
        changes = []
        for _ in range(count):
            k = self.random.randrange(keys)
            before = self.truth.pop(k, None)
            if before is None or self.random.random() < 0.8:
                self.truth[k] = (k, self.random.choice(REGIONS), self.random.randrange(10**9))
            old, new = (dict(zip(COLUMNS, row, strict=True)) if row else None for row in (before, self.truth.get(k)))
            changes.append((old, new))
        self.log.append(changes)

    def await_truth(self) -> None:
        def is_true() -> bool:
            if self.cluster.get(f"/jobs/{self.job}/status")["status"] == "FAILED":
                self.fail(self.status())
            return self.rows() == sorted(self.truth.values())

        self.until(is_true, "the table has the rows of the log")

    def await_death(self, taskmanager: Daemon) -> None:
        taskmanager.killed = True
        self.until(lambda: not taskmanager.alive(), "the TaskManager dies at its failpoint")

    def await_failure(self, pattern: str) -> None:
        self.assertEqual(self.cluster.wait_state(self.job, "FAILED", deadline_s=kit.PATIENCE_S), "FAILED")
        self.assertRegex(" ".join(self.status().split()), pattern)

    def warnings(self) -> str:
        return " ".join(self.cluster.get(f"/jobs/{self.job}").get("warnings", []))

    def await_tidy(self) -> None:
        self.until(lambda: self.look(Version.strays) == ([], []), "the folder has exactly the files that the snapshots need")

    def count_up(self, more: dict[str, Any] | None = None, settings: dict[str, Any] | None = None, rate: int = 2000) -> None:
        """Appends the rows (n, 3n) for ever."""
        self.submit([kit.NUMBERS.format(rate=rate), self.declare(PAIRS, None, more), "INSERT INTO outside SELECT n, 3 * n FROM numbers;"], settings)

    def await_commits(self, count: int) -> None:
        goal = len(self.version().of_action("rows")) + count
        self.until(lambda: len(self.version().of_action("rows")) >= goal, f"{count} more commits")

    def await_line(self, daemon: Daemon, text: str) -> None:
        self.until(lambda: text in daemon.log_path.read_text(), f"{daemon.name} logs {text}")

    def counts(self) -> tuple[int, int, int]:
        """Rows, different keys, and the first key that is missing."""
        keys = [row[0] for row in self.rows("k")]
        return len(keys), len(set(keys)), min(set(range(len(keys) + 1)) - set(keys))

    def advance(self) -> None:
        goal = max((row[0] for row in self.rows("k")), default=0) + 100
        self.until(lambda: self.counts()[2] > goal, f"all rows up to {goal} are published")

    def assert_no_repeats(self) -> None:
        rows, keys, _ = self.counts()
        self.assertEqual(rows, keys)

    def batch(self, *statements: str) -> Any:
        script = self.cluster.write(f"batch-{next(kit.SERIAL)}.sql", "\n".join(["SET 'execution.runtime-mode' = 'batch';", *statements]))
        return self.cluster.weir("run", str(script), timeout_s=kit.PATIENCE_S)

    def run_batch(self, *statements: str) -> None:
        result = self.batch(*statements)
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
