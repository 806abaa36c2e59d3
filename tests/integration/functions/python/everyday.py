"""The functions of test_python_types.py."""

import datetime
import enum
import random
import uuid
from collections.abc import Iterator
from typing import Any, Literal

import weir

FAR_MS = 4 * 10**12  # a processing time that only the end of input reaches


class Door(enum.Enum):
    SHUT = "shut"
    OPEN = "open"


class Level(enum.Enum):
    LOW = 1
    HIGH = 2


class Sketch:
    def __init__(self) -> None:
        self.seen: set[int] = set()


def toggle(door: Door, level: Level, mode: Literal["on", "off"]) -> Door:
    return Door.SHUT if (door, level, mode) == (Door.OPEN, Level.HIGH, "on") else Door.OPEN


def successor(value: uuid.UUID) -> uuid.UUID:
    return uuid.UUID(int=value.int + 1)


def as_in_earlier_releases(value: dict, entries: dict) -> int:
    row: Any = value
    return int(row.a.b + row[0][0] + row.as_dict()["a"]["b"] + sum(value["a"]) + sum(entries["k"]))


def tagged(value: dict[str, Any]) -> dict[str, Any]:
    return {**value, "n": len(value)}


@weir.process
class Everything:
    door: Door = Door.SHUT
    last: uuid.UUID = uuid.UUID(int=0)
    notes: dict[str, Any]
    sketch: weir.Pickled[Sketch]
    sketches: weir.Map[Door, weir.Pickled[Sketch]]
    doors: list[Door]

    def on_row(self, n: int) -> str:
        self.door, self.last = toggle(self.door, Level.HIGH, "on"), successor(self.last)
        self.notes.setdefault("all", []).append(n)
        self.sketch.seen.add(n % 7)
        self.sketches.setdefault(self.door, Sketch()).seen.add(n)
        self.doors.append(self.door)
        counts = len(self.sketch.seen), len(self.sketches[self.door].seen), self.doors.count(Door.OPEN)
        return " ".join(map(str, (self.door, self.last.int, sum(self.notes["all"]), *counts)))


@weir.process
class Erratic:
    """Each output depends on the order of all earlier calls for its key."""

    digest: int = 0
    first: weir.Timer = None
    second: weir.Timer = None
    by_clock: weir.ProcessingTimer = None
    counts: weir.Map[int, int]
    log: weir.List[int]

    def on_row(self, ts: datetime.datetime, seed: int) -> Iterator[str]:
        if seed % 5 == 0:
            self.first = ts + datetime.timedelta(milliseconds=50)
            weir.set_timer(ts + datetime.timedelta(milliseconds=50))
            assert self.first == weir.time() + 50
        self.by_clock = FAR_MS + seed
        yield self.act(str(seed))

    def on_timer(self, name: str) -> Iterator[str]:
        yield self.act(name)

    def act(self, cause: str) -> str:
        dice = random.Random(f"{self.digest} {cause} {weir.time()} {weir.key()}")
        self.digest, action, at = dice.randrange(10**9), dice.randrange(12), weir.time() + 10 * dice.randrange(-3, 20)
        if action < 3:
            setattr(self, dice.choice(["first", "second"]), at if action else None)
        elif action < 6:
            weir.set_timer(at, dice.choice(["", "a", "b"]))
        elif action == 6:
            weir.cancel_timer("a" if at % 20 else at)
        elif action < 11:
            self.counts[action] = self.counts.get(action, 0) + 1
            self.log.append(action)
        else:
            weir.clear()
        return f"{cause}@{weir.time()} {self.digest} {self.first} {sum(self.counts.values())} {sum(self.log)}"


@weir.process(ttl=datetime.timedelta(minutes=1))
class Reminder:
    after_ms: weir.Constant[int]
    rows: int = 0
    due: weir.ProcessingTimer = None
    texts: weir.Broadcast[int, str]

    def on_broadcast(self, text: str) -> None:
        self.texts[0] = text

    def on_row(self) -> None:
        self.rows += 1
        self.due = weir.processing_time() + self.after_ms

    def on_timer(self) -> str:
        return f"{self.texts[0]} at {weir.processing_time()}"
