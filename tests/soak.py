"""`make soak`: the long forms of all tests, in parts that can be run and resumed singly.

soak.py [--rounds N] [--list] [--again | --keep] [PART ...]

A PART is a name, a pattern such as `chaos-*`, or one of the groups `with-kafka` and `without-kafka`; without any, all parts run. Each round that
passes is noted in build/soak/, and is not run again until the commit or the uncommitted changes are others, or --again is given. A part ends at
its first round that fails, and the next part goes on. The last line is `N passed, N failed, N skipped`, and counts parts.

A round that has failed or was interrupted is repeated with the same seed, and without the integration tests that have passed. After a fix, --keep
retains the rounds and tests that have passed at earlier commits. Use --again for the parts that the fix touches or adds tests to.
"""

import argparse
import collections
import dataclasses
import fnmatch
import hashlib
import json
import os
import pathlib
import shutil
import subprocess
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parents[1]
sys.path.insert(0, str(ROOT / "tests" / "integration" / "runner"))

from journal import JOURNAL, read_runs

NOTES = ROOT / "build" / "soak"
RUN = "python3 tests/integration/run.py"
PROGRAMS = "make failpoints released build/kafka-tool build/store-tool build/sim-taskmanagers"  # what the integration tests need besides `all`

KAFKA_4 = "KAFKA_VERSION=4.4.0 LD_LIBRARY_PATH=$PWD/build-rdkafka/prefix/lib"  # with the librdkafka that is shipped


@dataclasses.dataclass
class Part:
    name: str
    command: str  # one round, for the shell; $now is a seed that is new in each round
    rounds_max: int | None = None  # None: as many as are asked for
    client: str = ""  # who reads Kafka; empty where nobody does


def parts_with_kafka(client):
    parts = [
        Part("kafka", "WEIR_SOAK=1 WEIR_KAFKA_RECORDS=200000 make integration T='--patience 1800 --kafka only'"),
        Part("kafka-asan", f"{PROGRAMS} && make integration-asan T='--kafka only'"),
        Part("kafka-tsan", f"{PROGRAMS} && make integration-tsan T='--kafka only'"),
        Part("demo-logs", "make demo-logs SEED=$now", 3),
        Part("demo-engines", "make demo-engines SEED=$now", 3),
        Part("demo-code", "make demo-code SEED=$now", 3),
        Part("demo-ops", "make demo-ops SEED=$now", 3),
        Part("chaos-rows", "CHAOS_STORM_S=600 make chaos ROWS=all", 1),
        Part("chaos-wide", "make chaos MINUTES=5 WIDE=32", 1),
        Part("chaos-random", "make chaos MINUTES=20", 1),
    ]
    return [dataclasses.replace(part, name=f"{part.name}-{client}", client=client) for part in parts]


def shards_of(name: str, shards: int, command: str) -> list[Part]:
    """The integration tests without Kafka take hours, so they are divided."""
    return [Part(f"{name}-{number}", f"{command} T='--kafka without --shard {number} {shards}'") for number in range(1, shards + 1)]


LARGE_STATE = "keys -n 1e8 -m 1e8 --memory 1024 --cgroup 1331 --ample 0"

PARTS = [
    Part("units-asan", "make test-asan", 1),
    Part("units-tsan", "make test-tsan", 1),
    Part("install", f"WEIR_TEST_BUILDS_CLONE=1 {RUN} --patience 3600 test_install", 1),
    Part("archive", f"make librdkafka && WEIR_SOAK=1 {RUN} --patience 3600 test_archive", 1),
    *(Part(f"system-{name}", f"tests/systems/run.sh {name}", 1) for name in ("debian13", "clang", "clang13", "aarch64", "moves")),
    *(Part(f"demo-shop-{db}", f"make demo-shop DB={db} SEED=$now", 3) for db in ("postgres", "mysql")),
    *parts_with_kafka("weir"),
    *parts_with_kafka("librdkafka"),
    Part("kafka-ledger", f"{PROGRAMS} && WEIR_SOAK=1 WEIR_KAFKA_SEED=$now {RUN} --lanes 1 --patience 3600 test_kafka_readers.Long", 3, "weir"),
    Part("kafka-newest", "make test-kafka-newest T=test_kafka", 1, "weir librdkafka"),
    Part("kafka-4", f"make librdkafka && {KAFKA_4} make test-kafka T='--patience 1800'", 1, "weir librdkafka"),
    Part("lint-peers", "tests/lint/java.sh --peers", 1),
    Part("fuzz", "make fuzz WHOLE=1 SECONDS=60 SEED=$now"),
    Part("sql", "make conformance nexmark sqlgen QUERIES=2000 SEED=$now"),
    Part("twins", "make twins SEED=$now && python3 tests/nexmark/in_harness.py --twins sync --seed $now"),
    Part("wide", "make conformance nexmark harness-lives WIDE=32 SEED=$now", 1),
    Part("lives", "make harness-lives LIVES=$now..$((now + 4999))"),
    Part("cluster-lives", "make cluster-lives LIVES=$now..$((now + 499))", 3, "weir"),
    *(Part(f"sim-{name}", f"make sim SIM_FLAGS=--ledger SEEDS=$now..$((now + 9999)) T={name}") for name in ("cluster", "raft", "engine")),
    Part("sim-procedures", "make sim SIM_FLAGS=--ledger SEEDS=$now..$((now + 999)) T='restore autoscale'"),
    *shards_of("integration", 8, "WEIR_SOAK=1 WEIR_ISOLATION_JOBS=10000 make integration"),
    *shards_of("integration-asan", 4, f"{PROGRAMS} && make integration-asan"),
    *shards_of("integration-tsan", 4, f"{PROGRAMS} && make integration-tsan"),
    Part("console", "tests/console/run.sh", 3),
    Part("upgrade", f"{PROGRAMS} && WEIR_UPGRADE_FAULTS=$now {RUN} --kafka without test_upgrade"),
    Part("state-group", f"make bench-state T='{LARGE_STATE} --jobs group'", 1),
    Part("state-window", f"make bench-state T='{LARGE_STATE} --jobs window'", 1),
    Part("state-rescale", "make bench-state T='rescale --size 4770 --memory 512'", 1),
    Part("mutants", 'make mutants T="--seeds $now..$((now + 59))"', 1),
]


def tree_name():
    """The commit, and behind it a hash of the uncommitted changes if there are any."""
    def git(*words):
        return subprocess.run(["git", "-C", ROOT, *words], capture_output=True, check=False).stdout

    commit = git("rev-parse", "--short", "HEAD").decode().strip() or "no commit"
    new = [ROOT / os.fsdecode(name) for name in git("ls-files", "-z", "--others", "--exclude-standard").split(b"\0") if name]
    changes = git("diff", "HEAD") + b"".join(path.read_bytes() for path in new if path.is_file())
    return f"{commit}+{hashlib.sha256(changes).hexdigest()[:6]}" if changes else commit


@dataclasses.dataclass
class Note:
    """What is known of a part."""

    tree: str
    rounds: int = 0  # that have passed
    seconds: float = 0  # of all attempts that have ended
    has_failed: bool = False  # the round behind them
    seed: int = 0  # of that round, once it has begun
    first_tree: str = ""  # where it began, if its progress was kept across commits

    @staticmethod
    def read(part):
        path = NOTES / f"{part.name}.json"
        return Note(**json.loads(path.read_text())) if path.exists() else None

    def write(self, part):
        NOTES.mkdir(parents=True, exist_ok=True)
        fresh = NOTES / f"{part.name}.new"
        fresh.write_text(json.dumps(dataclasses.asdict(self)) + "\n")
        fresh.rename(fresh.with_suffix(".json"))


def rounds_of(part, asked):
    return min(asked, part.rounds_max or asked)


def journal_of(part: Part, round_number: int) -> pathlib.Path:
    return NOTES / part.name / f"round-{round_number}.json"


def tests_of(part: Part) -> str:
    """The counts of the part's integration tests over all its rounds, and a line for each that was skipped or repeated. Empty if it has none."""
    runs = [run for path in (NOTES / part.name).glob("*.json") for run in read_runs(path).values()]
    outcomes = [outcome for run in runs for outcome in run.outcomes]
    counts = collections.Counter(outcome.verdict for outcome in outcomes)
    lines = {f"\n    skipped {outcome.name}: {outcome.reason}" for outcome in outcomes if outcome.verdict == "skipped"}
    lines |= {f"\n    failed in an earlier attempt: {name}" for run in runs for name in run.failed_before}
    return "; tests: " + ", ".join(f"{count} {verdict}" for verdict, count in sorted(counts.items())) + "".join(sorted(lines)) if outcomes else ""


def line_of(part, asked):
    note, rounds = Note.read(part), rounds_of(part, asked)
    if note is None:
        return f"{part.name:24} not run"
    state = "FAILED" if note.has_failed else "passed" if note.rounds >= rounds else "begun"
    figures = f"{note.rounds} of {rounds} rounds in {note.seconds:.0f} s" + (f", begun at {note.first_tree}" if note.first_tree else "")
    if note.tree != tree_name():
        return f"{part.name:24} not run  (at {note.tree}: {state}, {figures})"
    return f"{part.name:24} {state:8} {figures}{tests_of(part)}"


def shell(command, client="", seed=0, journal=""):
    """True if the command succeeds. The T of `make soak` must not reach the makes below it, whose job server's descriptors must."""
    environment = {name: value for name, value in os.environ.items() if name not in ("T", "SEED")}
    environment.update(now=str(seed), WEIR_TEST_KAFKA_CLIENT=client, **{JOURNAL: str(journal)})
    script = f'make() {{ command "${{MAKE:-make}}" T= "$@"; }}; {command}'
    return subprocess.run(["bash", "-c", script], cwd=ROOT, env=environment, close_fds=False, check=False).returncode == 0


def play(part, asked, again, keep=False):
    """Runs the rounds that the part lacks. Returns "passed", "failed", or "skipped" if it lacked none."""
    note, tree, rounds = Note.read(part), tree_name(), rounds_of(part, asked)
    if again or note is None or (note.tree != tree and not keep):
        shutil.rmtree(NOTES / part.name, ignore_errors=True)
        note = Note(tree)
    elif note.tree != tree:
        note = dataclasses.replace(note, tree=tree, first_tree=note.first_tree or note.tree)
    (NOTES / part.name).mkdir(parents=True, exist_ok=True)
    note.write(part)
    if note.has_failed:
        rounds = max(rounds, note.rounds + 1)  # asking for fewer rounds does not undo a failure
    if note.rounds >= rounds:
        return "skipped"
    while note.rounds < rounds:
        print(f"=== {part.name}, round {note.rounds + 1} of {rounds}: {part.command}", flush=True)
        note.seed = note.seed or int(time.time())
        note.write(part)
        began = time.monotonic()
        note.has_failed = not shell(part.command, part.client, note.seed, journal_of(part, note.rounds + 1))
        note.seconds += time.monotonic() - began
        if not note.has_failed:
            note.rounds, note.seed = note.rounds + 1, 0
        note.write(part)
        if note.has_failed:
            return "failed"
    return "passed"


def parts_named(word):
    return [part for part in PARTS if fnmatch.fnmatch(part.name, word) or word == ("with-kafka" if part.client else "without-kafka")]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=20, metavar="N")
    parser.add_argument("--list", action="store_true", help="only show the parts, and how far each has come")
    earlier = parser.add_mutually_exclusive_group()
    earlier.add_argument("--again", action="store_true", help="also run the rounds that have passed")
    earlier.add_argument("--keep", action="store_true", help="do not repeat what has passed at another commit")
    parser.add_argument("parts", nargs="*", metavar="PART")
    arguments = parser.parse_args()
    if arguments.rounds < 1:
        parser.error(f"ROUNDS is {arguments.rounds}; expected at least 1")
    for word in arguments.parts:
        if not parts_named(word):
            parser.error(f"no part is named {word}; `make soak T=--list` shows them")
    chosen = {part.name: part for word in arguments.parts or ["*"] for part in parts_named(word)}.values()
    results = []
    if not arguments.list:
        if not shell("deploy/deps.sh --soak && python3 tests/integration/fetch.py --soak && make all"):
            return 1
        results = [play(part, arguments.rounds, arguments.again, arguments.keep) for part in chosen]
    print(f"=== the soak at {tree_name()}")
    print("\n".join(line_of(part, arguments.rounds) for part in chosen))
    if not arguments.list:
        print(", ".join(f"{results.count(word)} {word}" for word in ("passed", "failed", "skipped")))
    return 1 if "failed" in results else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
