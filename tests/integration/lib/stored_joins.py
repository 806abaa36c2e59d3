"""Stories (stored_stories.py) of the joins that came with levels 7 and 15."""

import re
import unittest
from pathlib import Path

import kit
from stored_stories import (
    END,
    LOG,
    LOOK_UP,
    ROW,
    SCANNED,
    Story,
    WithWeb,
    copies,
    files,
    row,
    script,
)

LABELS = [*({"k": key, "s": f"s{key}"} for key in range(7)), {"k": -1, "s": "lonely"}]


class Joins(WithWeb):
    """A streaming join of which one input has ended, and the plan of a batch join whose job waits for a lookup."""

    name = "joins"

    def prepare(self) -> None:
        super().prepare()
        self.append("labels/rows.json", LABELS)
        self.append("scanned/rows.json", map(row, range(SCANNED)))
        batch = self.cluster.write("batch.sql", script("batch", [
            "SET 'execution.runtime-mode' = 'batch'; RESET 'execution.checkpointing.interval';", self.names,
            *map(files, ("labels", "scanned", "hashed"))], {
            "hashed": f"SELECT COALESCE(p.k, labels.k), labels.s FROM ({LOOK_UP.format('scanned')}) AS p RIGHT JOIN labels ON labels.k = p.k % 7"}))
        self.weir("run", "-d", batch)

    def scripts(self) -> dict[str, str]:
        return {self.name: script(self.name, [LOG, *map(files, ("labels", "copied", "streamed"))], {
            "copied": "SELECT k, s FROM log", "streamed": "SELECT log.k, labels.s FROM log JOIN labels ON labels.k = log.k % 7"})}

    def is_ready(self, end: int) -> bool:
        return self.read("copied") == self.read("streamed") == copies(end)

    def read(self, output: str) -> list[tuple[int, str]]:
        found: list[tuple[int, str]] = Story.read(self, output)
        return found

    def expected(self) -> dict[str, list[tuple[int, str]]]:
        return {"copied": copies(END), "streamed": copies(END)}

    def check_cluster(self, test: unittest.TestCase) -> Path:
        """The batch job takes no checkpoints, so only the cluster's log has it."""
        test.assertEqual(self.cluster.wait_state("batch", "FINISHED", "FAILED", deadline_s=kit.PATIENCE_S), "FINISHED")
        test.assertEqual(self.read("hashed"), [(-1, "lonely"), *copies(SCANNED)])
        savepoint: Path = super().check_cluster(test)
        return savepoint


class Stars(Story):
    """The states of ASSEMBLE, ordered joins and packed MIN and MAX. The last rows of the input make them print all stored rows."""

    name = "stars"
    printed = ("assembled", "by_arrival", "by_row")

    def scripts(self) -> dict[str, str]:
        sinks = [kit.create_table(name, ROW, {"connector": "print", "print-identifier": name}) for name in self.printed]
        keyed = """CREATE VIEW facts AS SELECT k, MAX(s) AS s, MAX(k % 7) AS r FROM log GROUP BY k;
            CREATE VIEW by_text AS SELECT s, MAX(k) / 100 AS part FROM log GROUP BY s;
            CREATE VIEW by_rest AS SELECT r, MAX(s) AS s FROM facts GROUP BY r HAVING MIN(k) <= MAX(k);"""
        below = f"WHERE k < (SELECT (MAX(k) - {END - 2}) * {END} FROM log)"
        return {self.name: script(self.name, [LOG, files("copied"), *sinks, keyed], {
            "copied": "SELECT k, s FROM log", "by_arrival": f"SELECT k, s FROM log {below}", "by_row": f"SELECT k, s FROM facts {below}",
            "assembled": "SELECT k, IF(part = 2, b.s, '') FROM facts f LEFT JOIN by_text a ON f.s = a.s JOIN by_rest b ON f.r = b.r"})}

    def read(self, output: str) -> list[tuple[int, str]]:
        if output not in self.printed:
            return list(super().read(output))
        text = "".join(daemon.out_path.read_text() for daemon in self.cluster.taskmanagers)
        return sorted({(int(k), s) for k, s in re.findall(rf"{output}[:\d]*> \+.\[(\d+), (s\d)\]", text)})

    def expected(self) -> dict[str, list[tuple[int, str]]]:
        return {name: copies(END) for name in ("copied", *self.printed)}


STORIES = (Joins, Stars)
