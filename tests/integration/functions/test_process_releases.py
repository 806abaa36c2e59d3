"""An accepted release of a process function runs, and changes no stored value."""

import re
import unittest

from cluster import read_rows, wait_for
from code_cluster import CodeCluster

PROGRAM = '''
import weir

@weir.process
class Account:
    credits: int = 3

    def on_row(self, amount: int) -> int:
        if amount == 99:
            weir.clear()
        elif amount != 0:
            self.credits += amount
        return self.credits

job = weir.Job("accounts")
job.sql("""
SET 'execution.checkpointing.interval' = '200 ms';
CREATE TABLE payments (k STRING, amount BIGINT, fee BIGINT, ts TIMESTAMP(0), WATERMARK FOR ts AS ts)
  WITH ('connector' = 'filesystem', 'path' = 'FOLDER/in.csv', 'source.tail' = 'true', 'format' = 'csv');
CREATE TABLE balances (k STRING, v BIGINT) WITH ('connector' = 'filesystem', 'path' = 'FOLDER/out', 'format' = 'json');""")
job.table("payments").key_by("k").order_by("ts").process(Account).select("k", "f0").into("balances")
job.run()
'''


class ProcessReleases(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(CodeCluster())
        self.seconds = 0
        self.cluster.write("in.csv", "")
        (self.cluster.folder / "out").mkdir()
        self.weir(0, PROGRAM, "run", "-d")

    def weir(self, code: int, program: str, *words: str) -> str:
        result = self.cluster.weir(*words, str(self.cluster.write("accounts.py", program.replace("FOLDER", str(self.cluster.folder)))))
        said = re.sub(r"\s+", " ", result.stdout + result.stderr)
        self.assertEqual(min(result.returncode, 1), code, said)
        return said

    def pay(self, *payments: tuple[str, int]) -> set[tuple[str, int]]:
        """Returns all balances so far. A further row advances the watermark, and keeps waiting for ORDER BY."""
        with (self.cluster.folder / "in.csv").open("a") as file:
            for key, amount in (*payments, ("clock", 0)):
                self.seconds += 1
                file.write(f"{key},{amount},0,2026-03-02 09:00:{self.seconds:02}\n")
        wait_for(lambda: len(read_rows(self.cluster.folder / "out")) == self.seconds - 1, "the balances are published")
        return {(row["k"], row["v"]) for row in read_rows(self.cluster.folder / "out")}

    def test_only_keys_without_state_take_a_new_default(self) -> None:
        self.pay(("one batch", 1), ("one batch", -1), ("two batches", 1), ("cleared", 1), ("only read", 0))
        before = self.pay(("two batches", -1), ("cleared", 99))
        said = self.weir(0, PROGRAM.replace("int = 3", "int = 100"), "release", "accounts")
        self.assertRegex(said, r"default of `credits` in the function \w+ has changed")
        after = self.pay(("one batch", 10), ("two batches", 10), ("cleared", 10), ("only read", 10))
        self.assertEqual(dict(after - before), {"one batch": 13, "two batches": 13, "cleared": 110, "only read": 110, "clock": 100})

    def test_a_job_keeps_dropping_keys_that_have_their_defaults(self) -> None:
        """As in 0.9.0. The second release inherits the parameter, and the third shows that the key was not stored."""
        self.weir(0, PROGRAM.replace("job.run()", "job.set_parameter('weir.python.default-state', 'drop'); job.run()"), "release", "accounts")
        self.weir(0, PROGRAM, "release", "accounts")
        self.pay(("reset", 1), ("reset", -1))
        self.weir(0, PROGRAM.replace("int = 3", "int = 100"), "release", "accounts")
        self.assertIn(("reset", 110), self.pay(("reset", 10)))

    def test_a_new_column_under_order_by_must_be_optional(self) -> None:
        self.pay(("x", 1))
        said = self.weir(1, PROGRAM.replace("amount: int", "amount: int, fee: int"), "release", "accounts")
        self.assertRegex(said, "`fee` was not stored.*declare it as Optional")
        self.assertIn(("x", 5), self.pay(("x", 1)))
        said = self.weir(0, PROGRAM.replace("amount: int", "amount: int, fee: int | None"), "release", "accounts")
        self.assertNotIn("default of", said)
        self.assertIn(("x", 6), self.pay(("x", 1)))

    def test_a_release_says_that_it_drops_timers(self) -> None:
        with_timers = PROGRAM.replace("        return self.credits\n", """\
        weir.set_timer(weir.time() + 1500)
        return self.credits

    def on_timer(self) -> None:
        pass
""")
        self.assertNotIn("on_timer", self.weir(0, with_timers, "release", "accounts"))
        self.pay(("x", 1))
        self.assertRegex(self.weir(0, PROGRAM, "release", "accounts"), "has no on_timer, so any timers .* are dropped")
        self.assertIn(("x", 5), self.pay(("x", 1)))
