"""Saves a run's outcomes as they arrive, so that a failed or interrupted run can be resumed."""

import dataclasses
import json
import pathlib
from collections.abc import Collection

JOURNAL = "WEIR_TEST_JOURNAL"


@dataclasses.dataclass
class Outcome:
    name: str  # of a test, or of a class whose fixture failed or was skipped
    verdict: str  # passed, skipped, failed, late (it only missed a deadline), or flaky (late, and its rerun passed)
    seconds: float = 0
    reason: str = ""  # why it was skipped


@dataclasses.dataclass
class Progress:
    outcomes: list[Outcome] = dataclasses.field(default_factory=list)
    failed_before: list[str] = dataclasses.field(default_factory=list)  # names, from earlier attempts


def class_of(name: str) -> str:
    return name.rpartition(".")[0]


def read_runs(path: pathlib.Path) -> dict[str, Progress]:
    """The progress of each run in the file, by the run's name."""
    runs = json.loads(path.read_text()) if path.exists() else {}
    return {name: Progress([Outcome(**fields) for fields in run["outcomes"]], run["failed_before"]) for name, run in runs.items()}


def resumed(earlier: Progress, tests: Collection[str]) -> Progress:
    """Keeps the outcomes of the tests that need not run again.

    A fixture's failure repeats its whole class. A failure that belongs to no test or class repeats everything."""
    known = {*tests, *map(class_of, tests)}
    failed = {outcome.name for outcome in earlier.outcomes if outcome.verdict in ("failed", "late")}
    kept = [outcome for outcome in earlier.outcomes
            if outcome.name in known and outcome.verdict != "skipped" and failed.isdisjoint((outcome.name, class_of(outcome.name)))]
    return Progress(kept if failed <= known else [], sorted({*earlier.failed_before, *failed}))


class Journal:
    """The outcomes of one run. Runs with different names may use the same file, one after the other. Without a path nothing is saved."""

    def __init__(self, path: pathlib.Path | None, run: str, tests: Collection[str]) -> None:
        self.path = path
        self.runs = read_runs(path) if path else {}
        self.runs[run] = resumed(self.runs.get(run, Progress()), tests)
        self.outcomes = self.runs[run].outcomes

    def record(self, outcomes: list[Outcome]) -> None:
        """Takes all outcomes of a unit at once: a class's tests have only passed once its fixture has ended without a failure."""
        self.outcomes += outcomes
        if self.path:
            fresh = self.path.with_suffix(".new")
            fresh.write_text(json.dumps({name: dataclasses.asdict(progress) for name, progress in self.runs.items()}))
            fresh.rename(self.path)
