"""Decides which tests CI runs at a commit. Most tests take turns; tests/README.md has the rules.

    turns.py           prints the variables that repeat this turn
    turns.py PERIOD    copies those paths from its input that have changed, or whose turn it is

WEIR_TURN overrides the turn with a number or `all`. WEIR_BASE overrides the commit after which a
test counts as changed.
"""

import dataclasses
import hashlib
import os
import pathlib
import subprocess
import sys
from collections.abc import Sequence

# A test of each tier runs once in so many turns. Each period divides the next, so that a class's
# `seldom` tests share a turn, and thus a fixture, with its `usual` ones.
PERIODS = {"always": 1, "usual": 6, "seldom": 18}
AFFECTED_MAX = 24
RECENT_COMMITS = 20
RECENT_S = 12 * 3600
DAY_S = 24 * 3600


@dataclasses.dataclass(frozen=True)
class Candidate:
    name: str  # module.Class.method
    tier: str
    shares_fixture: bool = False  # with the other tests of its class
    is_changed: bool = False
    is_affected: bool = False  # by a changed fixture or helper


@dataclasses.dataclass(frozen=True)
class Turn:
    number: int | None  # None stands for all turns
    base: str  # empty outside a git repository

    def __str__(self) -> str:
        return f"WEIR_TURN={'all' if self.number is None else self.number} WEIR_BASE={self.base}"


def stable_hash(name: str) -> int:
    return int.from_bytes(hashlib.sha256(name.encode()).digest()[:8])


def is_due(name: str, period: int, turn: int | None) -> bool:
    return turn is None or stable_hash(name) % period == turn % period


def choose(candidates: Sequence[Candidate], turn: int | None) -> dict[str, str]:
    """Returns the names of the tests to run, each with the reason."""
    reasons, affected = {}, []
    for test in candidates:
        if test.tier not in PERIODS:
            continue
        group = test.name.rpartition(".")[0] if test.shares_fixture else test.name
        if is_due(group, PERIODS[test.tier], turn):
            reasons[test.name] = test.tier
        elif test.is_changed:
            reasons[test.name] = "changed"
        elif test.is_affected:
            affected.append((PERIODS[test.tier], stable_hash(f"{turn} {test.name}"), test.name))
    return reasons | {name: "affected" for *_, name in sorted(affected)[:AFFECTED_MAX]}


def turn_of(history: Sequence[tuple[str, int]], versions: int) -> Turn:
    """`history` has each commit with its time in seconds, newest first.

    The turn advances with each version, and with each day that has a commit. A fresh clone cannot
    tell which commits CI has seen, so the base precedes all the recent ones."""
    days = {time_s // DAY_S for _, time_s in history}
    older = (commit for commit, time_s in history[RECENT_COMMITS:] if time_s < history[0][1] - RECENT_S)
    return Turn((len(days) + versions) % max(PERIODS.values()), next(older, history[-1][0]))


def git(folder: pathlib.Path, *words: str) -> str:
    return subprocess.run(["git", "-C", folder, *words], capture_output=True, text=True, check=True, timeout=300).stdout


def changed_files(folder: pathlib.Path, base: str) -> list[str]:
    """Paths relative to the folder, including uncommitted and untracked files."""
    tracked = git(folder, "diff", "--name-only", "--relative", "--diff-filter=d", "--merge-base", base)
    return (tracked + git(folder, "ls-files", "--others", "--exclude-standard")).splitlines()


def current(folder: pathlib.Path) -> Turn:
    try:
        log = git(folder, "log", "--first-parent", "--format=%h %ct").splitlines()
        versions = git(folder, "log", "--format=%h", "-G", "define WEIR_VERSION ", "--", ":/common/base/version.h").split()
        turn = turn_of([(commit, int(time_s)) for commit, time_s in map(str.split, log)], len(versions))
    except (FileNotFoundError, subprocess.CalledProcessError):
        print(f"{folder} has no git history, so the default turn is 0 and no test counts as changed", file=sys.stderr)
        turn = Turn(0, "")
    number = os.environ.get("WEIR_TURN") or str(turn.number)
    if number != "all" and not number.isdecimal():
        sys.exit(f"WEIR_TURN is {number}; expected a number or `all`")
    return Turn(None if number == "all" else int(number), os.environ.get("WEIR_BASE") or turn.base)


def main() -> None:
    folder = pathlib.Path.cwd()
    turn = current(folder)
    if len(sys.argv) == 1:
        print(turn)
        return
    changed = set(changed_files(folder, turn.base) if turn.base else ())
    for path in sys.stdin.read().split():
        if path in changed or is_due(path, int(sys.argv[1]), turn.number):
            print(path)


if __name__ == "__main__":
    main()
