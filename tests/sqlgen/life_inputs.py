"""The tables that a life reads: two to which rows are only added, and three changelogs.

All have the columns i, j, k, n and s. The column i tells the rows of a table apart, and j is 0.
The other values are few, so that joins match, groups fill, and changes often cancel each other out.
"""
import json
import random
from dataclasses import dataclass

from tables import literal_of

Row = dict[str, int | str | None]

APPENDED = ("events", "clicks")
KEYED = ("keyed", "upserts")  # these declare their PRIMARY KEY
CHANGED = (*KEYED, "keyless")
COLUMNS = "i BIGINT NOT NULL, j BIGINT NOT NULL, k BIGINT, n BIGINT, s STRING"
VALUES: dict[str, list[int | str | None]] = {
    "k": [0, 1, 1, 2, 2, 3, None], "n": [0, 1, 1, 2, 3, 5, -1, None], "s": ["a", "a", "b", "b", "c", None]}
DELAY_MS = 2000  # of the watermark; no row is late


@dataclass(frozen=True)
class Input:
    name: str
    # Of an appended table, its rows with their `file`. Of a changelog, the rows that replace the row
    # with their i; one that has nothing but i deletes it.
    steps: tuple[Row, ...]

    def changes(self) -> list[tuple[Row | None, Row | None]]:
        """The old and the new row of each step of a changelog. Any choice of steps gives a valid one."""
        rows: dict[object, Row | None] = {}
        changes = []
        for step in self.steps:
            changes.append((rows.get(step["i"]), step if len(step) > 1 else None))
            rows[step["i"]] = changes[-1][1]
        return [change for change in changes if change != (None, None)]

    def files(self) -> dict[str, list[object]]:
        if self.name == "upserts":  # it has no old rows, and also deletes keys that do not exist
            return {"log": [{"after": step, "op": "u"} if len(step) > 1 else {"before": {**step, "j": 0}, "op": "d"} for step in self.steps]}
        if self.name in CHANGED:
            return {"log": [{"before": old, "after": new, "op": "u" if old and new else "c" if new else "d"}
                            for old, new in self.changes()]}
        files: dict[str, list[object]] = {"0": []}
        for step in self.steps:
            files.setdefault(str(step["file"]), []).append({name: value for name, value in step.items() if name != "file"})
        return files

    def records(self) -> str:
        """The records of an .slt file that make the table."""
        files = "".join(f"file /{self.name}/{name}\n" + "".join(json.dumps(line) + "\n" for line in lines) + "\n"
                        for name, lines in self.files().items())
        more = {**dict.fromkeys(KEYED, ", PRIMARY KEY (i) NOT ENFORCED"), "keyless": ""}.get(
            self.name, f", ts TIMESTAMP(3), WATERMARK FOR ts AS ts - INTERVAL '{DELAY_MS // 1000}' SECOND")
        format_ = "debezium-json" if self.name in CHANGED else "json"
        return (f"{files}statement\nCREATE TABLE {self.name} ({COLUMNS}{more})\n"
                f"WITH ('connector' = 'filesystem', 'path' = '/{self.name}', 'format' = '{format_}')\n\n")

    def final_rows(self) -> str:
        """A query in the judge's dialect that gives the rows which the table has in the end."""
        rows = [row for row in {step["i"]: step for step in self.steps}.values() if len(row) > 1]
        values = ["(NULL::BIGINT, 0::BIGINT, 0::BIGINT, 0::BIGINT, '', NULL)"]
        values += ["(" + ", ".join(literal_of(row.get(name)) for name in ("i", "j", *VALUES, "ts")) + ")" for row in rows]
        return (f"SELECT i, j, k, n, s, ts::TIMESTAMP AS ts FROM (VALUES {', '.join(values)}) listed (i, j, k, n, s, ts) "
                "WHERE i IS NOT NULL")


def random_row(rng: random.Random, i: int | str | None) -> Row:
    return {"i": i, "j": 0, **{name: rng.choice(values) for name, values in VALUES.items()}}


def random_appended(rng: random.Random, count: int) -> list[Row]:
    """The times differ from each other, and lie within one minute."""
    files, ms, rows = rng.randint(1, 3), 10000, []
    for i in range(min(count, 30)):
        ms += rng.choice([100, 500, 500, 1000, 1300])
        row = {**random_row(rng, i), "ts": f"2024-01-01 00:00:{ms / 1000:06.3f}", "file": rng.randrange(files)}
        rows.append((ms + rng.randrange(DELAY_MS), row))
    return [row for _, row in sorted(rows, key=lambda pair: pair[0])]


def random_changelog(rng: random.Random, count: int) -> list[Row]:
    """Many steps undo a recent one, so that a replay in larger batches has nothing to write for them."""
    keys = rng.choice([3, 6, 12])
    steps: list[Row] = []
    while len(steps) < count:
        step = rng.choice(steps[-3:]) if steps and rng.random() < 0.5 else {"i": rng.randrange(keys)}
        earlier = [{"i": step["i"]}, *(other for other in steps if other["i"] == step["i"])]
        now, fresh = earlier[-1], random_row(rng, step["i"])
        column = rng.choice(list(VALUES))
        options = [fresh, fresh, fresh, now] if len(now) == 1 else [fresh, {**now, column: fresh[column]}, earlier[0], earlier[-2]]
        steps.append(rng.choice(options))
    return steps


def random_input(rng: random.Random, name: str) -> Input:
    count = rng.choice([4, 8, 12, 20, 40])
    return Input(name, tuple((random_changelog if name in CHANGED else random_appended)(rng, count)))
