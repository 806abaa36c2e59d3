"""Stages each incident of docs/how-to/incidents.md, and handles it with the page's commands.

To add an incident, add a row to the page's table, and a test that is named after the row's link: "A bad
record" has `test_a_bad_record`. The test stages the incident, calls `follow_page`, and checks the result.
"""

import json
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

import kafka
from cluster import BUILD, ROOT, SHORT_HEARTBEAT, Cluster, read_rows, wait_for
from copies import PostgresCopy
from deadlines import stretched
from test_tutorial import STEP, looks_like

PAGE = (ROOT / "docs/how-to/incidents.md").read_text(encoding="utf-8")
ROWS = [line.split(" | ") for line in PAGE.partition("|---|\n")[2].splitlines() if line.startswith("|")]
# The code spans of each row's remedy, by the name of the row's test.
REMEDIES = {"test_" + "_".join(re.findall(r"\w+", row[0].partition("]")[0].lower())): re.findall(r"`(.+?)`", row[2]) for row in ROWS}
SCRIPT = """SET 'pipeline.name' = 'totals';
SET 'execution.checkpointing.interval' = '200 ms';
SET 'restart-strategy.type' = 'fixed-delay';
SET 'restart-strategy.fixed-delay.attempts' = '{attempts}';
SET 'restart-strategy.fixed-delay.delay' = '200 ms';
{head}
CREATE TABLE orders (item STRING, price BIGINT, pieces BIGINT) WITH (
  'connector' = 'kafka', 'topic' = '{topic}', 'properties.bootstrap.servers' = '{servers}',
  'scan.startup.mode' = 'earliest-offset', 'format' = 'json'{options});
CREATE TABLE totals (item STRING, total BIGINT, PRIMARY KEY (item) NOT ENFORCED) WITH (
  'connector' = 'upsert-kafka', 'topic' = '{sink}', 'properties.bootstrap.servers' = '{servers}', 'key.format' = 'json', 'value.format' = 'json');
INSERT INTO totals SELECT item, SUM(amount) FROM (SELECT item, {amount} AS amount FROM orders) GROUP BY item;
"""


class Operator(unittest.TestCase):
    cluster: Cluster

    def shell(self, command: str) -> subprocess.CompletedProcess[str]:
        environment = self.cluster.client_environment()
        environment["PATH"] = f"{BUILD}:{environment['PATH']}"
        return subprocess.run(["bash", "-ec", command], cwd=self.cluster.folder, env=environment, stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=stretched(120), check=False)

    def type(self, command: str) -> str:
        done = self.shell(command)
        self.assertEqual(done.returncode, 0, f"{command}\n{done.stdout}")
        return done.stdout

    def edit_of_page(self) -> str:
        """The text that this test's row adds to the script."""
        (edit,) = (span for span in REMEDIES[self._testMethodName] if not span.startswith("weir "))
        return str(edit)

    def commands_of_page(self, replaced: dict[str, str] | None = None) -> list[str]:
        commands = [span for span in REMEDIES[self._testMethodName] if span.startswith("weir ")]
        self.assertTrue(commands, "the row has no command")
        for old, new in (replaced or {}).items():
            commands = [command.replace(old, new) for command in commands]
        return commands

    def follow_page(self, replaced: dict[str, str] | None = None) -> str:
        """Runs the commands of this test's row, and returns their output."""
        return "".join(map(self.type, self.commands_of_page(replaced)))


class IncidentsOfJobs(Operator):
    """Each price is another power of two, so the total shows which records were read, and how often."""

    def setUp(self) -> None:
        self.broker = kafka.broker()
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="weir-it-")))  # outlives a lost cluster
        self.topic, self.sink = self.broker.topic("orders"), self.broker.topic("totals")
        self.reader = kafka.Reader(self.broker, self.sink, self.folder)
        self.addCleanup(self.reader.close)
        self.start_cluster()

    def start_cluster(self, *options: str) -> None:
        self.cluster = self.enterContext(Cluster(options=["cluster.backup.enabled=true", f"state.checkpoints.dir={self.folder}/checkpoints", *options]))

    def write_script(self, amount: str = "price / pieces", head: str = "", options: str = "", attempts: int = 100000) -> None:
        places = {"topic": self.topic, "sink": self.sink, "servers": self.broker.servers}
        self.cluster.write("totals.sql", SCRIPT.format(amount=amount, head=head, options=options, attempts=attempts, **places))

    def order(self, *prices: object, pieces: int = 1) -> None:
        self.broker.produce(self.topic, [(0, json.dumps({"item": "tea", "price": price, "pieces": pieces})) for price in prices])

    def await_total(self, total: int) -> None:
        self.reader.wait(lambda records: records and json.loads(records[-1][4] or "{}").get("total") == total, f"the total {total}")

    def start_job(self, attempts: int = 100000) -> None:
        """Returns when a checkpoint has the total 3. Its records then expire, so that no remedy can recompute the state."""
        self.write_script(attempts=attempts)
        self.order(1, 2)
        self.type("weir run -d totals.sql")
        self.await_total(3)
        before = self.cluster.get("/jobs/totals/checkpoints")["counts"]["completed"]
        wait_for(lambda: self.cluster.get("/jobs/totals/checkpoints")["counts"]["completed"] >= before + 2, "a checkpoint has the total")
        self.broker.expire(self.topic, 0, 2)

    def await_crash_loop(self) -> None:
        wait_for(lambda: len(self.cluster.get("/jobs/totals/exceptions")["exceptionHistory"]["entries"]) >= 4, "the job fails repeatedly")

    def why(self) -> str:
        return self.shell("weir why totals").stdout

    def await_advice(self, advice: str) -> None:
        """Between two failures the job counts as starting or running, until three samples have shown the crash loop."""
        wait_for(lambda: advice in self.why(), f"`weir why` advises {advice}")

    def test_a_crash_loop(self) -> None:
        self.start_job()
        self.order(4, pieces=0)
        self.await_crash_loop()
        ((_, command, shown),) = STEP.findall(PAGE)
        wait_for(lambda: looks_like(shown, self.shell(command).stdout), "`weir why` prints what the page shows")
        self.write_script("price / GREATEST(pieces, 1)")
        self.follow_page()
        self.await_total(7)

    def test_a_bad_record(self) -> None:
        self.start_job()
        self.order("four", 8)
        self.await_crash_loop()
        self.await_advice("on-error")
        letters = self.folder / "bad"
        table = f"CREATE TABLE bad (record STRING, reason STRING) WITH ('connector' = 'filesystem', 'path' = '{letters}', 'format' = 'json');"
        self.write_script(head=table, options=f", {self.edit_of_page()}")
        self.follow_page()
        self.await_total(11)
        rows = wait_for(lambda: letters.exists() and read_rows(letters), "the dead letter")
        self.assertEqual([json.loads(row["record"])["price"] for row in rows], ["four"])

    def test_a_failed_row(self) -> None:
        self.start_job()
        self.order(4, pieces=0)
        self.order(8)
        self.await_crash_loop()
        self.await_advice("table.exec.on-error")
        self.write_script(head=self.edit_of_page())
        self.follow_page()
        self.await_total(11)

    def test_expired_input(self) -> None:
        self.start_job()
        self.cluster.taskmanagers[0].kill()
        self.order(4, 8)
        self.broker.expire(self.topic, 0, 3)
        self.cluster.start_taskmanager()
        self.cluster.wait_state("totals", "FAILED")
        self.assertIn("--move-source orders=earliest", self.why())
        self.assertRegex(self.follow_page(), r"orders +\S+/0 +2 +3 +1 +0")
        self.await_total(11)

    def test_a_bad_release(self) -> None:
        self.start_job()
        self.write_script("price * 100")
        self.type("weir release totals totals.sql")
        self.order(4)
        self.await_total(403)
        self.assertIn("table totals", self.follow_page())
        self.await_total(7)

    def test_a_failed_job(self) -> None:
        self.start_job(attempts=1)
        self.order(4, pieces=0)
        self.cluster.wait_state("totals", "FAILED")
        self.assertRegex(self.why(), r"weir release \w+ FILE")
        self.write_script("price / GREATEST(pieces, 1)")
        self.follow_page()
        self.await_total(7)

    def test_a_mistaken_cancel(self) -> None:
        self.start_job()
        self.type("weir cancel totals")
        self.order(4)
        self.follow_page()
        self.await_total(7)

    def test_a_lost_cluster(self) -> None:
        self.start_job()
        for daemon in [*self.cluster.jobmanagers, *self.cluster.taskmanagers]:
            daemon.kill()
        shutil.rmtree(self.cluster.folder / "jobmanager.data")
        self.order(4)
        self.start_cluster(SHORT_HEARTBEAT)
        self.follow_page({"s3://lake": str(self.folder)})
        self.await_total(7)


class IncidentsOfCopies(PostgresCopy, Operator):
    def test_a_rejected_row_in_a_copy(self) -> None:
        self.sql("CREATE TABLE orders (id int PRIMARY KEY, note text); INSERT INTO orders VALUES (1, 'old')")
        self.start()
        self.copy_all()
        self.await_copied("orders")
        self.in_target("ALTER TABLE orders ADD CONSTRAINT short CHECK (length(note) < 5)")
        self.sql("INSERT INTO orders VALUES (2, 'lengthy')")
        self.await_status("orders", state="paused")
        status, reload = self.commands_of_page({"lake.copy": self.job})
        self.assertIn("id=2", self.type(status))
        self.in_target("ALTER TABLE orders DROP CONSTRAINT short")
        self.type(reload)
        self.await_copied("orders")


class IncidentsPage(unittest.TestCase):
    def test_each_row_has_a_test(self) -> None:
        tests = [name for kind in Operator.__subclasses__() for name in unittest.defaultTestLoader.getTestCaseNames(kind)]
        self.assertCountEqual(tests, REMEDIES)
