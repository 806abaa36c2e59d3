"""Compares Weir with DuckDB on random lives of jobs. README.md says how."""
import argparse
import functools
import multiprocessing
import random
import re
import subprocess
import sys
import tempfile
from collections import Counter, defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from pathlib import Path

from judge import Judge, NoVerdict
from life import CHANGING, REWORDED, SAME, Life, random_life, smaller_lives
from life_query import Join
from run import symptom

LIVES_PER_PROCESS = 25
TIMES_DEFAULT = 5
SHRINKING_TIMES = 40  # a smaller life needs other troubles to fail
SHRINKING_TRIES_MAX = 400
EMPTY_RESULTS_KEPT = 0.2
CANARY_LIVES_MAX = 200
PHANTOM_RETRACTION = "a change does not fit the changes before it: -"
# A run of at least so many lives fails if it has less of something than this share of its lives.
SHARES_FROM_LIVES = 300
SHARES_MIN = {"compared": 0.5, f"{SAME} kept": 0.12, f"{REWORDED} kept": 0.06, "crashes-with-writes": 1.0,
              "crashes-in-recovery": 1.0, "crashes-in-checkpoint": 0.3, "crashes-in-file-call": 0.3, "aborts": 0.5,
              "rescalings": 0.5, "outages": 0.5, "checkpoints-with-input": 0.3, "retractions-checked": 1.0,
              "star-joins": 0.01, "range-joins": 0.02, "dynamic-filters": 0.005}


@dataclass
class Outcome:
    seed: int
    life: Life
    report: str  # empty if the life has passed
    tally: Counter[str] = field(default_factory=Counter)


@dataclass(frozen=True)
class Setup:
    runner: Path
    times: int  # each life is lived so often, with other troubles; that is cheaper than a new query
    canary: str | None = None


@functools.cache
def the_judge() -> Judge:
    return Judge()


def draw(setup: Setup, seed: int) -> tuple[Life, str]:
    """Returns the seed's life, on which the judge has a verdict, and its text."""
    rng = random.Random(f"life {seed}")
    while True:
        drawn = random_life(rng)
        if life := CANARIES[setup.canary](drawn) if setup.canary else drawn:
            try:
                text = life.text(the_judge(), setup.times)
            except NoVerdict:
                continue
            if "----\n\n" not in text or life.versions[0].root.is_volatile or rng.random() < EMPTY_RESULTS_KEPT:
                return life, text


def run_texts(runner: Path, texts: list[str]) -> list[tuple[str, str]]:
    """Runs lives in one process of the runner. Returns what is wrong with each, and its tally."""
    with tempfile.TemporaryDirectory() as folder:
        for place, text in enumerate(texts):
            Path(folder, f"{place}.slt").write_text(text, encoding="utf-8")
        done = subprocess.run([runner.resolve(), "--tally", *(f"{place}.slt" for place in range(len(texts)))], cwd=folder,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="utf-8", errors="replace", check=False)
    reports, tallies, place = [""] * len(texts), [""] * len(texts), 0
    stray = ""  # what a dying process has printed, ahead of the line that names its life
    for line in done.stdout.splitlines(keepends=True):
        if head := re.match(r"(TALLY|FAIL): (\d+)\.slt:\d+(.*)", line):
            place = int(head[2])
            tallies[place] += head[3]
            reports[place] += stray if head[1] == "FAIL" else ""
            stray = ""
        elif ": assertion failed: " in line:
            stray += line
        elif not re.match(r"\d+ passed, ", line):
            reports[place] += line
    return [(report or ("" if tally else f"{stray}the runner ended with status {done.returncode}\n"), tally)
            for report, tally in zip(reports, tallies, strict=True)]


def count(life: Life, tally: str) -> Counter[str]:
    counts: Counter[str] = Counter()
    releases = iter(life.versions[1:])
    follows_refusal = False  # such a version is more than one edit away from the one that runs
    for name, value in (word.split("=") for word in tally.split()):
        if name != "release":
            counts[name] += int(value)
            continue
        version = next(releases)
        if not follows_refusal:
            counts.update([f"{version.edit_kind} {value}", f"edit|{version.edit}|{value}"])
        follows_refusal = value == "refused"
    return counts


def run_seeds(setup: Setup, seeds: range) -> list[Outcome]:
    drawn = [draw(setup, seed) for seed in seeds]
    results = run_texts(setup.runner, [text for _, text in drawn])
    return [Outcome(seed, life, report, count(life, tally))
            for seed, (life, _), (report, tally) in zip(seeds, drawn, results, strict=True)]


def outcomes(setup: Setup, seeds: range, jobs: int) -> Iterator[Outcome]:
    groups = [seeds[first:first + LIVES_PER_PROCESS] for first in range(0, len(seeds), LIVES_PER_PROCESS)]
    run = functools.partial(run_seeds, setup)
    if jobs == 1:
        yield from (outcome for group in groups for outcome in run(group))
        return
    with multiprocessing.get_context("spawn").Pool(jobs) as pool:
        yield from (outcome for done in pool.imap(run, groups) for outcome in done)


def shrink(runner: Path, life: Life, report: str) -> Life:
    """Returns the smallest life found that fails in the same way, in the first of its times."""
    def failing(candidate: Life) -> Life | None:
        try:
            found = run_texts(runner, [candidate.text(the_judge(), SHRINKING_TIMES)])[0][0]
        except NoVerdict:
            return None
        seed = re.search(r"seed=(\d+)", found)
        return replace(candidate, seed=int(seed[1]) if seed else candidate.seed) if found and symptom(found) == symptom(report) else None

    place = unchanged = 0
    for _ in range(SHRINKING_TRIES_MAX):
        candidates = list(smaller_lives(life))
        if unchanged >= len(candidates):
            break
        place %= len(candidates)
        smaller = failing(candidates[place])
        life, place, unchanged = (smaller, place, 0) if smaller else (life, place + 1, unchanged + 1)
    return life


def show_failure(options: argparse.Namespace, outcome: Outcome) -> None:
    canary = f" --canary {options.canary}" if options.canary else ""
    print(f"FAIL: tests/sqlgen/run.sh --lives --runner {options.runner} --seeds {outcome.seed} --times {options.times}{canary}")
    print(outcome.report, end="", flush=True)
    if options.no_shrink:
        return
    text = shrink(options.runner, outcome.life, outcome.report).text(the_judge(), SHRINKING_TIMES)
    path = options.runner.parent / "sqlgen" / f"life-{outcome.seed}.slt"
    path.parent.mkdir(exist_ok=True)
    path.write_text(text, encoding="utf-8")
    print(f"--- a smaller case: {options.runner} {path}\n{text}\n{run_texts(options.runner, [text])[0][0]}", flush=True)


# --- canaries: lives with a known fault, which the test must find ---


def without_repair(life: Life) -> Life:
    """Nothing takes back what a lost attempt has written."""
    return replace(life, setting="SET 'table.exec.sink.repair' = 'false';\n", versions=life.versions[:1])


def with_wrong_state(life: Life) -> Life | None:
    """The sides of a join are swapped, and the savepoint says that it is of the new version already."""
    first = life.versions[0]
    if not isinstance(first.root, Join):
        return None
    swapped = replace(first, root=replace(first.root, swapped=not first.root.swapped), edit="Join.swapped", edit_kind=REWORDED)
    return replace(life, versions=(first, swapped), mislabelled=True, calm=True)


def with_replays(life: Life) -> Life | None:
    """The table keeps the changes of lost attempts, so a replay retracts rows a second time."""
    return replace(life, shows_replays=True, versions=life.versions[:1]) if life.checks_order() else None


CANARIES = {"without-repair": without_repair, "wrong-state": with_wrong_state, "replayed-changes": with_replays}


def canary_is_found(runner: Path, name: str) -> bool:
    for seed in range(1, CANARY_LIVES_MAX + 1):
        (outcome,) = run_seeds(Setup(runner, TIMES_DEFAULT, name), range(seed, seed + 1))
        if outcome.report.startswith(PHANTOM_RETRACTION) if name == "replayed-changes" else symptom(outcome.report) == "rows":
            print(f"canary {name}: found with seed {outcome.seed}")
            return True
    print(f"FAIL: canary {name}: none of {CANARY_LIVES_MAX} lives shows the fault, so the test has gone blind")
    return False


# --- the run ---


def print_tally(tally: Counter[str], by_edit: bool) -> None:
    verdicts = ("kept", "from-now-on", "with-loss", "refused")
    rows: dict[str, list[int]] = defaultdict(list)
    edits = sorted({name.split("|")[1] for name in tally if "|" in name}) if by_edit else []
    for verdict in verdicts:
        for kind in (SAME, REWORDED, CHANGING):
            rows[f"{kind} query"].append(tally[f"{kind} {verdict}"])
        for edit in edits:
            rows[f"  {edit}"].append(tally[f"edit|{edit}|{verdict}"])
    print(", ".join(f"{name} {number}" for name, number in tally.items() if " " not in name and "|" not in name))
    for name, numbers in {"releases": verdicts, **rows}.items():
        print(f"{name:40}" + "".join(f"{number:>13}" for number in numbers))


def has_enough(tally: Counter[str], lives: int) -> bool:
    scarce = [name for name, share in SHARES_MIN.items() if tally[name] < share * lives]
    for name in scarce:
        print(f"FAIL: {lives} lives have {tally[name]} of \"{name}\"; at least {SHARES_MIN[name] * lives:.0f} are expected")
    return not scarce


def parse_seeds(text: str) -> range:
    first, _, last = text.partition("..")
    return range(int(first), int(last or first) + 1)


def main() -> bool:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--runner", type=Path, default=Path("build/weir-slt"))
    parser.add_argument("--seeds", type=parse_seeds, default=range(1, 301), help="N, or FIRST..LAST")
    parser.add_argument("--times", type=int, default=TIMES_DEFAULT, help="how often each seed is lived, with other troubles")
    parser.add_argument("--jobs", type=int, default=1, help="how many processes run lives at once")
    parser.add_argument("--failures", type=int, default=3, help="skip the rest after this many failures")
    parser.add_argument("--no-shrink", action="store_true")
    parser.add_argument("--by-edit", action="store_true", help="count the verdicts of each kind of edit")
    parser.add_argument("--canary", choices=CANARIES, help="give every life this fault")
    options = parser.parse_args()
    tally: Counter[str] = Counter()
    results = []
    for outcome in outcomes(Setup(options.runner, options.times, options.canary), options.seeds, options.jobs):
        tally.update(outcome.tally)
        results.append(not outcome.report)
        if outcome.report:
            show_failure(options, outcome)
            if results.count(False) == options.failures:
                break
    skipped = len(options.seeds) - len(results)
    print_tally(tally, options.by_edit)
    if len(results) >= SHARES_FROM_LIVES and not options.canary:
        results += [has_enough(tally, len(results)), *(canary_is_found(options.runner, name) for name in CANARIES)]
    print(f"{results.count(True)} passed, {results.count(False)} failed, {skipped} skipped")
    return not all(results)


if __name__ == "__main__":
    sys.exit(main())
