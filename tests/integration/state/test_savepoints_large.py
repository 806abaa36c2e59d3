"""What has gone wrong for people with Flink's savepoints, tried with a million keys beside a job that must not notice."""

import pathlib
import re
import shutil
import tempfile
import unittest

import kit
from cluster import Cluster, wait_for
from neighbour import Beside
from servers import large, output_of
from test_full_disk import SmallDisk

KEYS, ROWS = 1_200_000, 2_400_000
SEEN = "COUNT(*) AS seen, SUM(n) AS total"
GENERATED = {"connector": "datagen", "fields.n.kind": "sequence", "fields.n.start": 0, "fields.n.end": 10**12}


@large
class LargeSavepoints(Beside, unittest.TestCase):
    def script(self, rate=100_000, columns=None, calls=SEEN, copy=None, settings=None):
        """Each key gets two rows, and a checksum of all keys is printed. `copy` has the options of a table that gets the rows."""
        settings = {"pipeline.name": "large", "execution.checkpointing.interval": "2 s", "parallelism.default": 2,
                    "restart-strategy.type": "none", **(settings or {})}
        return str(self.cluster.write("large.sql", "\n".join([
            *(f"SET '{name}' = '{value}';" for name, value in settings.items()),
            kit.create_table("numbers", columns or {"n": "BIGINT", "old": "INT"}, {**GENERATED, "rows-per-second": rate}),
            kit.create_table("checksum", {"a": "BIGINT", "b": "BIGINT"}, {"connector": "print"}),
            kit.create_table("copies", {"n": "BIGINT"}, copy or {"connector": "blackhole"}), f"""
            EXECUTE STATEMENT SET BEGIN
              INSERT INTO copies SELECT n FROM numbers;
              INSERT INTO checksum SELECT COUNT(*), SUM(total * (k % 1000)) FROM (
                SELECT n % {KEYS} AS k, {calls} FROM numbers WHERE n < {ROWS} GROUP BY n % {KEYS}) WHERE seen = 2;
            END;"""])))

    def run_until(self, rows, *words):
        job = self.weir("run", "-d", *map(str, words))

        def has_read():
            document = self.cluster.get(f"/jobs/{job}")
            self.assertNotEqual(document["state"], "FAILED", self.cluster.get(f"/jobs/{job}/exceptions"))
            return document["vertices"][0]["metrics"]["read-records"] >= rows

        wait_for(has_read, f"{rows} rows are read", 240)
        return job

    def refused(self, pattern, *words):
        result = self.cluster.weir(*map(str, words), timeout_s=180)
        self.assertEqual(result.returncode, 1, result.stdout + result.stderr)
        self.assertRegex(result.stdout + result.stderr, pattern)

    def check_exact(self, job):
        expected = f"[{KEYS}, {sum((2 * k + KEYS) * (k % 1000) for k in range(KEYS))}]"
        wait_for(lambda: expected in self.taskmanager.out_path.read_text(), "the checksum of all keys", 240)
        self.assertEqual(self.cluster.get(f"/jobs/{job}")["restarts"], 0)
        self.weir("cancel", "--now", job)

    def test_a_folder_is_moved_and_the_query_and_parallelism_change(self):
        self.start(2048)
        with self.neighbour(), tempfile.TemporaryDirectory(prefix="weir-it-") as elsewhere:
            job = self.run_until(KEYS, self.script())
            savepoint = pathlib.Path(self.weir("stop", job))
            moved = pathlib.Path(elsewhere) / "moved with spaces"
            output_of("cp", "-r", savepoint, moved)
            shutil.rmtree(savepoint)
            shutil.rmtree(self.cluster.folder / "checkpoints" / job, ignore_errors=True)
            largest = max(moved.iterdir(), key=lambda path: path.stat().st_size)
            whole = largest.read_bytes()
            largest.write_bytes(whole[:len(whole) // 2])
            self.refused(f"incomplete.*{largest.name}", "run", "-d", "-s", moved, self.script())
            largest.write_bytes(whole)
            self.refused("max-parallelism", "run", "-d", "-s", moved, self.script(settings={"pipeline.max-parallelism": 500}))

            added = self.script(columns={"fresh": "STRING", "n": "BIGINT"}, calls=f"MAX(n) AS highest, {SEEN}")
            job = self.run_until(200_000, "-s", moved, "-p", 7, added)
            savepoint = self.weir("stop", job)
            shutil.rmtree(moved)
            self.assertIn(str(KEYS), self.weir("state", "ls", "--json", savepoint))
            self.check_exact(self.run_until(1, "-s", savepoint, "-p", 1, self.script()))

    def test_a_stop_under_back_pressure(self):
        self.start(2048)
        with self.neighbour():
            copy = self.silent_sink()
            self.silent.unlink()
            script = self.script(rate=0, copy=copy, settings={"execution.checkpointing.timeout": "20 s",
                                                              "execution.checkpointing.tolerable-failed-checkpoints": 100})
            job = self.run_until(KEYS // 2, script)
            self.silent.touch()
            self.refused("(?s)RUNNING.*execution.checkpointing.timeout", "stop", job)
            self.silent.unlink()
            savepoint = self.weir("stop", job)
            self.assertEqual(self.cluster.get(f"/jobs/{job}")["restarts"], 0)
            self.assertEqual([path.name for path in pathlib.Path(savepoint).parent.iterdir()], [pathlib.Path(savepoint).name])
            self.check_exact(self.run_until(1, "-s", savepoint, self.script()))

    def test_a_target_without_room(self):
        disk = SmallDisk("4m")
        self.addCleanup(disk.close)
        self.cluster = Cluster(taskmanagers=1, slots=16, checkpoints=True, build=disk.programs)
        self.addCleanup(self.cluster.close)
        (self.taskmanager,) = self.cluster.taskmanagers
        with self.neighbour():
            job = self.run_until(KEYS, self.script())
            for command in ("savepoint", "stop"):
                self.refused(f"(?s){re.escape(str(disk.mount))}.*No space", command, job, disk.mount)
                wait_for(lambda: not list(disk.inside.iterdir()), "the draft is removed")
            self.refused("Not a directory|is not a folder", "stop", job, self.cluster.folder / "large.sql" / "below")
            self.check_exact(job)
