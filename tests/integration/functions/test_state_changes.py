"""The state of Python functions survives edits of their classes. A release that could not convert it stops nothing."""

import re
import tarfile
import unittest
from collections.abc import Iterable

import stored_process
from cluster import ROOT, read_rows, wait_for
from code_cluster import CodeCluster
from servers import large

PROGRAM = '''
import dataclasses, datetime, enum, typing, uuid
import weir

class Door(enum.Enum):
    SHUT = "shut"
    OPEN = "open"

@dataclasses.dataclass
class Sums:
    low: int = 0
    high: int = 0

@weir.process()
class Account:
    total: int = 0
    sums: Sums = Sums()
    door: Door = Door.SHUT
    note: typing.Optional[str] = "none"
    padding: str = ""
    seen: weir.Map[int, int]
    parts: weir.Map[int, Sums]
    log: weir.List[int]
    shared: weir.Broadcast[int, Sums]

    def on_broadcast(self, n: int):
        self.shared[n] = Sums(low=n, high=n)

    def on_row(self, action: str, n: int) -> typing.Optional[str]:
        if action == "add":
            self.total += n
            self.sums, self.door, self.padding = Sums(low=n, high=n + 1), Door.OPEN, PADDING
            self.parts[n] = Sums(low=n, high=2)
            self.log.append(n)
        elif action == "see":
            self.seen[n] = -n
        else:
            return repr(EVALUATE(action, {"self": self, "PADDING": PADDING}))

@weir.aggregate
class Summed:
    amount: int = 0
    history: list[Sums]

    def add(self, n: int):
        self.amount += n
        self.history.append(Sums(low=n))

    def result(self) -> str:
        return f"{self.amount} {self.history[0]}"

PADDING = ""
EVALUATE = eval
job = weir.Job("accounts")
job.sql("""
SET 'execution.checkpointing.interval' = '200 ms';
CREATE TABLE events (k BIGINT, action STRING, n BIGINT, ts AS TO_TIMESTAMP_LTZ(IF(action = '0', 5000, 0), 3), WATERMARK FOR ts AS ts)
  WITH ('connector' = 'filesystem', 'path' = 'FOLDER/in.csv', 'source.tail' = 'true', 'format' = 'csv');
CREATE TABLE answers (k BIGINT, v STRING) WITH ('connector' = 'filesystem', 'path' = 'FOLDER/out', 'format' = 'json');
CREATE TABLE windows WITH ('path' = 'FOLDER/windows') LIKE answers;""")
job.table("events").key_by("k").connect(job.table("events").filter("k = 1 AND action = 'add'")).process(Account).into("answers")
job.table("events").filter("k = 1").key_by("k").tumble("ts", 1).aggregate(Summed).select("k", "Summed").into("windows")
job.run()
'''
ORDINARY = (
    ("total: int", "total: float"), ("amount: int", "amount: float"),
    ("    low: int = 0\n    high: int = 0", "    high: float = 0\n    tag: typing.Optional[str] = 'new'\n    low: int = 0"),
    ('    SHUT = "shut"', '    AJAR = "ajar"\n    SHUT = "shut"'),
    ("weir.Map[int, int]", "dict[int, float]"), ("weir.List[int]", "list[int]"),
    ("process()", "process(ttl=datetime.timedelta(days=1))"),
)
MIGRATED = (("process(", "process(version=2, "), ("    note:", "    label: str = ''\n    #"), ("weir.Map[int, Sums]", "weir.Map[str, int]"),
            ("    def on_broadcast", """\
    def migrate(self, old, version):
        self.label = f"{old.note} {old.door} {version} {weir.key()}"
        self.total *= 100
        self.parts.update({str(n): sums.low for n, sums in old.parts.items()})

    def on_broadcast"""))


class StateChanges(unittest.TestCase):
    def start(self, *edits: tuple[str, str], options: Iterable[str] = (), slots: int = 3) -> None:
        self.cluster = self.enterContext(CodeCluster(options=["heartbeat.timeout=30 s", *options], slots=slots))
        self.cluster.write("in.csv", "")
        for name in ("out", "windows"):
            (self.cluster.folder / name).mkdir()
        self.program, self.questions = PROGRAM, 0
        self.submit(edits, "run", "-d", "-p", "2")

    def submit(self, edits: Iterable[tuple[str, str]], *words: str, fails: bool = False) -> str:
        program = self.program
        for old, new in edits:
            self.assertIn(old, program)
            program = program.replace(old, new, 1)
        path = self.cluster.write("accounts.py", program.replace("FOLDER", str(self.cluster.folder)))
        result = self.cluster.weir(*words, str(path), timeout_s=300)
        said = re.sub(r"\s+", " ", result.stdout + result.stderr)
        self.assertEqual(result.returncode != 0, fails, said)
        self.program = self.program if fails else program
        return said

    def release(self, *edits: tuple[str, str], parallelism: int = 2, fails: bool = False) -> str:
        return self.submit(edits, "release", "-p", str(parallelism), "accounts", fails=fails)

    def send(self, events: Iterable[tuple[int, str, int]]) -> None:
        with (self.cluster.folder / "in.csv").open("a") as file:
            file.write("".join(f'{key},"{action}",{n}\n' for key, action, n in events))

    def ask(self, expression: str, *keys: int) -> list[str]:
        """Evaluates the expression in the function, for each of these ascending keys."""
        self.questions += 1
        prefix = f"[{self.questions}, "
        self.send((key, f"{prefix}{expression}]", 0) for key in keys)

        def answers() -> list[tuple[int, str]]:
            return sorted((row["k"], row["v"][len(prefix) : -1]) for row in read_rows(self.cluster.folder / "out") if row["v"].startswith(prefix))

        wait_for(lambda: len(answers()) == len(keys), "the answers are published", deadline_s=300)
        return [answer for _, answer in answers()]

    def edit_and_migrate(self, count: int, parallelism: int, is_on_disk: bool = False) -> None:
        """Key 0 has only a map, and key -1 has maps of several pages."""
        keys = range(1, count)
        self.send([(0, "see", 7), *((key, action, key) for key in keys for action in ("add", "see")), *((-1, "add", n) for n in range(10_000))])
        self.ask("1", -1)
        if is_on_disk:
            wait_for(lambda: re.search(r"stateDiskBytes\{.*\} [1-9]", self.cluster.http("GET", "/metrics")[1]), "the state is on disk")
        self.release(*ORDINARY, parallelism=parallelism)
        self.assertEqual(self.ask("self.total, self.sums, self.door.name, self.seen, dict(self.parts), self.log", *keys), [
            f"{k}.0, Sums(high={k + 1}.0, tag='new', low={k}), 'OPEN', {{{k}: -{k}.0}}, {{{k}: Sums(high=2.0, tag='new', low={k})}}, [{k}]" for k in keys])
        self.assertEqual(self.ask("self.note, self.seen, self.shared[1]", 0), ["'none', {7: -7.0}, Sums(high=1.0, tag='new', low=1)"])
        self.assertEqual(self.ask("self.log == list(range(10_000)), sum(one.high for one in self.parts.values())", -1), ["True, 20000.0"])
        self.assertIn("from version 1 to 2", self.release(*MIGRATED, parallelism=1))
        if not is_on_disk:
            self.release(("self.total *= 100", "raise ValueError"))  # the version stays, so migrate() is not called
        self.assertEqual(self.ask("self.total, self.label, dict(self.parts), self.padding == PADDING", *keys),
                         [f"{k}00.0, 'none open 1 {k}', {{'{k}': {k}}}, True" for k in keys])
        self.send([(1, "0", 0)])
        wait_for(lambda: read_rows(self.cluster.folder / "windows"), "the window has fired")
        self.assertEqual(read_rows(self.cluster.folder / "windows"), [{"k": 1, "v": "2.0 Sums(high=0.0, tag='new', low=1)"}])

    def test_edits_and_a_migration_in_memory(self) -> None:
        self.start()
        self.edit_and_migrate(50, 3)

    def test_edits_and_a_migration_on_disk(self) -> None:
        self.start(('PADDING = ""', 'PADDING = "x" * 40_000'), options=["taskmanager.memory.size=120 mb", "taskmanager.state.spill=true"])
        self.edit_and_migrate(2000, 1, is_on_disk=True)

    @large
    def test_many_keys_at_parallelism_32(self) -> None:
        self.start(slots=32)
        self.edit_and_migrate(100_000, 32)

    def test_a_migration_that_was_not_tried_raises_a_warning(self) -> None:
        self.start(("'200 ms'", "'1 h'"), options=["functions.load-timeout=12 s"])
        self.cluster.wait_state("accounts", "RUNNING")
        said = self.release(("'1 h'", "'200 ms'"), *ORDINARY[:2])
        self.assertRegex(said, r"migration of (account, summed|summed, account) was not checked.* had no checkpoint.*migration-untried")
        self.assertIn("migration-untried", [warning["code"] for warning in self.cluster.get("/jobs/accounts")["warning-records"]])
        self.send([(1, "add", 1)])
        self.ask("1", 1)
        # The planner's hosts load at once. In the trial, the first function's host uses up a third of the timeout.
        slow = ("EVALUATE = eval", "EVALUATE = eval\nimport time, traceback\ntime.sleep(4 * any(one.name == '_open' for one in traceback.extract_stack()))")
        said = self.submit([slow, ORDINARY[2], *MIGRATED], "release", "--dry-run", "accounts")
        self.assertRegex(said, r"migration of summed was not checked.*functions.load-timeout.*migration-untried")

    def test_a_release_that_cannot_convert_stops_nothing(self) -> None:
        self.start()
        self.send([(1, "see", 2**53 + 1), (2, "add", 2**53 + 1)])
        self.ask("1", 2)
        broken = (*MIGRATED, ("self.total *= 100", "self.total //= 0"))
        for edits, message in [
            (ORDINARY[1:2], "`amount` holds an integer that a DOUBLE would round.*Nothing was stopped"),
            (ORDINARY[:1], "`total` holds an integer that a DOUBLE would round.*Nothing was stopped"),
            (broken, r"accounts.py:\d+.*ZeroDivisionError.*the key of the row is \([12]\).*Nothing was stopped"),
            ([('"open"', '"wide"')], r"`door`.*its new class does not allow.*version=2.*migrate\(\)"),
            ([("high: int = 0", "high: int = 0\n    id: uuid.UUID = dataclasses.field(default_factory=uuid.uuid4)"),
              ("Sums()", "Sums(id=uuid.UUID(int=0))")], "no constant default"),
            ([("high: int", "top: int")], "`top`.*in place of `high`"),
            (MIGRATED[:1], r"no method migrate\(\)"),
        ]:
            self.assertRegex(self.release(*edits, fails=True), message)
        self.assertEqual(len(self.cluster.get("/jobs")["jobs"]), 1)
        self.assertIn("ZeroDivisionError", self.submit(broken, "release", "--skip-check", "accounts", fails=True))
        self.assertEqual(self.ask("self.total, self.note", 2), [f"{2**53 + 1}, 'none'"], "the release was rolled back")

    def test_a_slow_load_does_not_shorten_the_trial(self) -> None:
        """The load outlasts both the trial's own time and the deadline for checking tables."""
        self.start()
        self.send([(2, "add", 5)])
        self.ask("1", 2)
        slow = ("EVALUATE = eval", "EVALUATE = eval\nimport os, time\ntime.sleep(0 if 'WEIR_SCRIPT' in os.environ else 9.5)")
        self.assertRegex(self.release(*MIGRATED, ("self.total *= 100", "self.total //= 0"), slow, fails=True), "ZeroDivisionError.*Nothing was stopped")

    def test_state_from_before_0_10_is_converted(self) -> None:
        """The savepoint also has timers, and rows that wait for ORDER BY."""
        with stored_process.Watching() as cluster, tarfile.open(ROOT / "tests/data/formats/0.6.0/process.tar.xz") as archive:
            archive.extractall(cluster.folder)
            script = cluster.script(
                ("@weir.process\nclass Watch", "@weir.process(version=2)\nclass Watch"),
                ('seen: Annotated[int, "INT"] = 0', "count: int = 0\n    def migrate(self, old): self.count = old.seen"),
                ("self.seen += 1", "self.count += 1"), ("1000 * self.seen", "1000 * self.count"), ("visits: weir.Map", "visits: dict"),
                ("recent: weir.List[int]", "recent: weir.List[float]"), ("shop: str, amount: int", "shop: str, amount: float"),
                ("sum(self.recent)", "int(sum(self.recent))"))
            cluster.job = cluster.must("run", "-d", "-p", 3, "-s", cluster.folder / "savepoint", script)
            self.assertEqual(cluster.finish(stored_process.SAVED), stored_process.expected())

    def test_a_rename_and_a_new_ttl(self) -> None:
        self.start()
        self.send([(2, "add", 5), (3, "see", 5)])
        self.ask("1", 3)
        renamed = [("class Account", "class Ledger"), ("(Account)", "(Ledger)")]
        uid = re.findall(r"has the uid '([\w-]+)'", self.release(*renamed, fails=True))[0]
        self.release(*renamed, ("(Ledger)", f"(Ledger, uid='{uid}')"))
        self.assertEqual(self.ask("self.total, len(self.seen)", 2, 3), ["5, 0", "0, 1"])
        self.release(("process()", "process(ttl=datetime.timedelta(milliseconds=1))"))
        self.ask("1", 4)
        self.assertEqual(self.ask("self.total, len(self.seen)", 2, 3), ["0, 0", "0, 0"], "keys expire without being called again")
