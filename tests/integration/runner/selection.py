"""Finds the integration tests, and decides which tier runs each and what it needs."""

import collections
import fnmatch
import functools
import os
import pathlib
import re
import types
import unittest
import zlib
from collections.abc import Iterable, Iterator

import edited_tests
import kafka
import turns
from cluster import KAFKA_CLIENT, KAFKA_CLIENTS
from journal import class_of

TOP = pathlib.Path(__file__).resolve().parents[1]
CHOSEN_CLIENT = os.environ.get(KAFKA_CLIENT)
GUARANTEE = re.compile(r"^\| (\S+) \|.*\| `(\S+)` \|$", re.MULTILINE)
Test = unittest.TestCase


def flatten(suite: unittest.TestSuite) -> Iterator[Test]:
    for test in suite:
        if isinstance(test, unittest.TestSuite):
            yield from flatten(test)
        else:
            yield test


def discover(top: pathlib.Path = TOP) -> list[Test]:
    """The tests in that folder and its subfolders, ordered by module name."""
    paths = sorted([*top.glob("test_*.py"), *top.glob("*/test_*.py")], key=lambda path: path.name)
    return [test for path in paths for test in flatten(unittest.TestLoader().discover(str(path.parent), pattern=path.name))]


def has_mark(test: Test, mark: str) -> bool:
    return any(getattr(marked, mark, False) for marked in (test, getattr(test, test._testMethodName, None)))


@functools.cache
def guarantees() -> list[tuple[str, str]]:
    """The rows of tests/guarantees.md: a subject, and the full name of its test or a pattern of names."""
    return GUARANTEE.findall((TOP.parent / "guarantees.md").read_text())


@functools.cache
def guaranteeing_names() -> re.Pattern[str]:
    return re.compile("|".join(fnmatch.translate(name) for _, name in guarantees()))


def tier_of(test: Test) -> str:
    """When CI runs the test: "quick" in `make test`, "large" never, or else a key of turns.PERIODS."""
    if has_mark(test, "is_large"):
        return "large"
    if has_mark(test, "quick"):
        return "quick"
    if guaranteeing_names().match(test.id()) or is_import_failure(test):
        return "always"
    return "seldom" if has_mark(test, "is_seldom") else "usual"


def is_import_failure(test: Test) -> bool:
    """unittest replaces a file that it cannot import with a failing test."""
    return test.id().startswith("unittest.")


def shares_fixture(kind: type) -> bool:
    return next(base for base in kind.__mro__ if "setUpClass" in vars(base)) is not unittest.TestCase


def of_this_turn(tests: list[Test], folder: pathlib.Path = TOP) -> list[Test]:
    """The tests that `make test-full` runs at this commit. Prints how they were chosen."""
    turn = turns.current(folder)
    edits = edited_tests.since(folder, turn.base) if turn.base else edited_tests.Edits()
    candidates = [turns.Candidate(test.id(), tier_of(test), shares_fixture(type(test)), edits.changes(test), edits.affects(test)) for test in tests]
    reasons = turns.choose(candidates, turn.number)
    counts = ", ".join(f"{count} {reason}" for reason, count in sorted(collections.Counter(reasons.values()).items()))
    print(f"{turn} selects {len(reasons)} of {len(tests)} integration tests: {counts}", flush=True)
    return [test for test in tests if test.id() in reasons]


def shard_of(test: Test, shards: int) -> int:
    """From 1. A class stays together, and added tests move no other."""
    return turns.stable_hash(f"shard {class_of(test.id())}") % shards + 1


def uses_broker(kind: type) -> bool:
    """Whether a method of the class or its bases refers to the module kafka. kafka.broker() refuses a user that this misses."""
    def names(code: types.CodeType) -> Iterator[str]:
        yield from code.co_names
        for constant in code.co_consts:
            if isinstance(constant, types.CodeType):
                yield from names(constant)

    methods = [getattr(value, "__func__", value) for base in kind.__mro__ for value in vars(base).values()]
    return any(method.__globals__.get(name) is kafka for method in methods if isinstance(method, types.FunctionType) for name in names(method.__code__))


def reads_kafka(test: Test) -> bool:
    return uses_broker(type(test)) or test.id().startswith("test_kafka") or has_mark(test, "reads_kafka")


def kafka_client_of(test: Test) -> str:
    """The Kafka reader that the test's daemons use; empty for their default."""
    if CHOSEN_CLIENT is not None:
        return CHOSEN_CLIENT
    kind = type(test)
    by_name = KAFKA_CLIENTS[zlib.crc32(f"{kind.__module__}.{kind.__name__}".encode()) % 2]
    return getattr(kind, "kafka_client", by_name) if reads_kafka(test) else ""


def split(tests: Iterable[Test]) -> list[list[Test]]:
    """Groups tests into the units that a lane takes: one test, or all tests of a class that has a setUpClass."""
    units = []
    classes: dict[type, list[Test]] = {}
    for test in tests:
        kind = type(test)
        if not shares_fixture(kind):
            units.append([test])
        elif kind in classes:
            classes[kind].append(test)
        else:
            units.append(classes.setdefault(kind, [test]))
    return units
