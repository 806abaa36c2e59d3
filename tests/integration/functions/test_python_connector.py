"""Sources and sinks in Python, through the real daemons."""

import json
import pathlib
import shutil
import subprocess
import tarfile
import tempfile
import unittest

from cluster import ROOT, Cluster, read_rows, wait_for
from code_cluster import CodeCluster, hosts_of
from host_cases import final_rows, weir
from servers import large

RELAY = pathlib.Path(__file__).parent / "python/relay.py"
HEAD = """
import asyncio, dataclasses, datetime, enum, os, time, weir
from collections.abc import Iterator

class Side(enum.Enum):
    BUY = "buy"

@dataclasses.dataclass
class Trade:
    side: Side
    at: datetime.datetime
    n: int

def trade(n):
    return Trade(Side.BUY, datetime.datetime(2026, 1, 1) + datetime.timedelta(seconds=n), n)

def trades() -> Iterator[Trade]:
    yield from map(trade, range(20_000))

def show(rows):
    print(rows)
"""
CHECKPOINTS = 'job.set("execution.checkpointing.interval", "100 ms")\n'


class PythonConnector(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def program(self, code: str, steps: str) -> str:
        (self.folder / "job.py").write_text(f"{HEAD}\n{code}\njob = weir.Job('j')\n{steps}\njob.run()\n".replace("FOLDER", str(self.folder)))
        return str(self.folder / "job.py")

    def run_local(self, code: str, steps: str, fails: bool = False) -> subprocess.CompletedProcess[str]:
        done = weir("run", "--local", "-p", "2", self.program(code, steps), folder=self.folder)
        self.assertEqual(done.returncode != 0, fails, done.stderr)
        return done

    def start_cluster(self, slots: int) -> None:
        options = [f"functions.writable-paths={self.folder}", "heartbeat.timeout=30 s", "taskmanager.memory.size=2 gb"]  # for up to 96 hosts
        self.cluster = self.enterContext(CodeCluster(options=options, slots=slots))

    def must(self, *words: object) -> str:
        done = self.cluster.weir(*map(str, words), timeout_s=300)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return str(done.stdout.strip())

    def test_a_generator_with_event_time(self) -> None:
        done = self.run_local("", 'job.source(trades, time="at", delay=datetime.timedelta(seconds=5)).key_by("side").tumble("at", 3600)'
                                  '.aggregate(n="COUNT(*)").select("side", "n").print()')
        self.assertEqual(final_rows(done.stdout), ["buy, 2000"] + ["buy, 3600"] * 5)

    def test_asynchronous_code_dicts_and_updates(self) -> None:
        done = self.run_local("""
async def events():
    print("opened")
    for n in range(100):
        await asyncio.sleep(0)
        yield {"n": n, "extra": 1, **({"side": "buy"} if n == 7 else {})}

@dataclasses.dataclass
class Typed:
    n: float
    side: Side

def typed(rows: list[Typed]):
    print(rows)

class Total:
    total = 0
    async def write(self, rows: list[dict], kinds):
        self.total += sum(row["total"] * (1 if kind[0] == "+" else -1) for row, kind in zip(rows, kinds))
    def flush(self):
        print("total", self.total)
""", 'rows = job.source(events, columns="side STRING, n INT")\nrows.aggregate(total="SUM(n)").sink(Total)\nrows.filter("side IS NOT NULL").sink(typed)')
        self.assertIn("total 4950", done.stderr)
        self.assertIn("[Typed(n=7.0, side=<Side.BUY: 'buy'>)]", done.stderr)
        self.assertEqual(done.stderr.count("opened"), 1)

    def test_mistakes_are_named(self) -> None:
        for code, steps, message in [
            ("def f() -> Iterator[int]:\n    yield 1 // 0", "job.source(f).print()", r"job.py:\d+.*ZeroDivisionError"),
            ("def f() -> Iterator[int]:\n    yield 'x'", "job.source(f).print()", "the column 'f0': BIGINT needs an int"),
            ("def f(position):\n    yield 1", "job.source(f, columns='n INT').print()", "must yield pairs"),
            ("def f():\n    yield {}", "job.source(f, columns='n INT NOT NULL').print()", "`n` is NOT NULL"),
            ("", "job.source(trades).aggregate(n='COUNT(*)').sink(show)", "append-only.*no parameter `kinds`"),
            ("class S:\n    def write(self, rows): ...\n    def commit(self, t): ...", "job.source(trades).sink(S)", r"needs prepare\(\) too"),
        ]:
            self.assertRegex(self.run_local(code, steps, fails=True).stderr, message)

    def test_check_states_the_guarantee(self) -> None:
        self.assertIn("guarantee of `Files`: exactly-once", weir("check", RELAY, "--", self.folder, "1").stdout)
        for steps, guarantee, reason in [(CHECKPOINTS + "job.source(trades).sink(show)", "none", "`trades` has no position"),
                                         (CHECKPOINTS + "job.query('SELECT 1').sink(show)", "at-least-once", "no prepare()"),
                                         ("job.query('SELECT 1').sink(show)", "none", "no checkpoints")]:
            [found] = json.loads(weir("check", "--json", self.program("", steps)).stdout)["guarantees"]
            self.assertEqual(found["guarantee"], guarantee)
            self.assertIn(reason, found["reason"])

    def test_a_cluster_without_code_refuses_them(self) -> None:
        with Cluster() as cluster:
            self.assertIn("functions.code", cluster.weir("run", self.program("", "job.source(trades).sink(show)")).stderr)

    def test_a_blocked_source_delays_neither_checkpoints_nor_a_cancel(self) -> None:
        """One subtask has no partition, and ends at once. That must not close the windows when the other is idle."""
        self.start_cluster(2)
        job = self.must("run", "-d", "-p", 2, self.program("""
def slow() -> Iterator[Trade]:
    yield trade(0)
    while not os.path.exists("FOLDER/go"):
        time.sleep(0.02)
    yield from (trade(1), trade(100))
    time.sleep(3600)

def store(rows: list[int]):
    open("FOLDER/counts", "a").write(str(rows))
""", CHECKPOINTS + 'job.set("table.exec.source.idle-timeout", "50 ms")\n'
                   'job.source(slow, time="at").tumble("at", 60).aggregate(n="COUNT(*)").select("n").sink(store)'))
        counts = self.folder / "counts"
        wait_for(lambda: self.cluster.get(f"/jobs/{job}/checkpoints")["counts"]["completed"] >= 10, "checkpoints complete")
        (self.folder / "go").touch()
        wait_for(lambda: counts.exists() and counts.read_text(), "the window has fired")
        self.assertEqual(counts.read_text(), "[2]")
        self.must("cancel", job)
        wait_for(lambda: not hosts_of(self.cluster.taskmanagers, "weir._host"), "the hosts have ended")

    def extend(self) -> None:
        self.limit += 500
        (self.folder / "next").write_text(str(self.limit))
        (self.folder / "next").rename(self.folder / "limit")

    def await_rows(self, partitions: int) -> None:
        expected = [("short", 0), *((f"shard-{shard}", n) for shard in range(partitions) for n in range(self.limit))]
        wait_for(lambda: len(read_rows(self.folder / "out")) >= len(expected), "all rows are committed", deadline_s=180)
        self.assertTrue(sorted((row["shard"], row["n"]) for row in read_rows(self.folder / "out")) == sorted(expected))

    def start_relay(self, partitions: int, slots: int, program: pathlib.Path = RELAY) -> str:
        self.start_cluster(slots)
        for name in ("out", "prepared"):
            (self.folder / name).mkdir()
        (self.folder / "prepared/weir-of-another-job").touch()
        self.limit: int = 0
        self.extend()
        return self.must("run", "-d", "-p", 2, program, "--", self.folder, partitions)

    def end_relay(self, partitions: int) -> None:
        self.extend()
        (self.folder / "end").touch()
        self.await_rows(partitions)
        wait_for(lambda: all(job["status"] in ("FINISHED", "CANCELED", "FAILED") for job in self.cluster.get("/jobs")["jobs"]), "the job has ended")
        self.await_rows(partitions)
        self.assertEqual([path.name for path in (self.folder / "prepared").iterdir()], ["weir-of-another-job"])

    def kill_and_rescale(self, partitions: int, widths: list[int]) -> None:
        job = self.start_relay(partitions, max(widths))
        for point, width in zip(("write", "prepared", "commit", "committed"), widths):
            self.await_rows(partitions)
            (self.folder / f"pause-{point}").touch()
            self.extend()
            wait_for((self.folder / "paused").exists, f"a sink is at '{point}'", deadline_s=180)
            (self.folder / "paused").unlink()
            self.cluster.taskmanagers[-1].kill()
            self.cluster.start_taskmanager()
            self.extend()
            self.await_rows(partitions)
            self.extend()
            if width:
                self.must("rescale", job, "-p", width)
        self.must("release", "relay", RELAY, "--", self.folder, partitions + 1)
        self.end_relay(partitions + 1)

    def test_exactly_once_through_kills_and_rescaling(self) -> None:
        self.kill_and_rescale(2, [4, 0, 1, 3])

    @large
    def test_exactly_once_at_parallelism_32(self) -> None:
        self.kill_and_rescale(40, [32, 0, 5, 0])

    def fail_to_commit(self) -> str:
        broken = self.folder / "relay.py"
        broken.write_text(RELAY.read_text().replace('pause_at("commit")', "raise OSError").replace("1000)", "1)"))
        job = self.start_relay(3, 3, broken)
        self.cluster.wait_state(job, "FAILED")
        return job

    def save_failed_job(self) -> list[str]:
        """For tests/formats/write.py. Returns the names of what goes into the archive."""
        shutil.move(self.must("savepoint", "--from", self.fail_to_commit()), self.folder / "savepoint")
        return ["savepoint", "prepared", "out", "limit"]

    def test_stored_positions_and_transactions_of_0_14(self) -> None:
        with tarfile.open(ROOT / "tests/data/formats/0.14.0/python.tar.xz") as archive:
            archive.extractall(self.folder)
        self.start_cluster(1)
        self.limit = int((self.folder / "limit").read_text())
        self.must("run", "-d", "-p", 1, "-s", self.folder / "savepoint", RELAY, "--", self.folder, 3)
        self.end_relay(3)

    def test_a_release_corrects_a_failing_commit(self) -> None:
        self.fail_to_commit()
        self.must("release", "-p", 3, "relay", RELAY, "--", self.folder, 3)
        self.end_relay(3)
