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


def read_runs(path: pathlib.Path) -> dict[str, list[Outcome]]:
    """The outcomes of each run in the file, by the run's name."""
    runs = json.loads(path.read_text()) if path.exists() else {}
    return {name: [Outcome(*fields) for fields in outcomes] for name, outcomes in runs.items()}


def still_passed(earlier: list[Outcome], tests: Collection[str]) -> list[Outcome]:
    """The outcomes that a resumed run keeps. If a class's fixture did not pass, all its tests run again."""
    doubtful = {outcome.name for outcome in earlier if outcome.verdict != "passed"}
    return [outcome for outcome in earlier if outcome.name in tests and doubtful.isdisjoint((outcome.name, outcome.name.rpartition(".")[0]))]


class Journal:
    """The outcomes of one run. Runs with different names may use the same file, one after the other. Without a path nothing is saved."""

    def __init__(self, path: pathlib.Path | None, run: str, tests: Collection[str]) -> None:
        self.path = path
        self.runs = read_runs(path) if path else {}
        self.outcomes = self.runs[run] = still_passed(self.runs.get(run, []), tests)

    def record(self, outcome: Outcome) -> None:
        self.outcomes.append(outcome)
        self.save()

    def save(self) -> None:
        if self.path:
            fresh = self.path.with_suffix(".new")
            fresh.write_text(json.dumps({name: [dataclasses.astuple(outcome) for outcome in outcomes] for name, outcomes in self.runs.items()}))
            fresh.rename(self.path)
