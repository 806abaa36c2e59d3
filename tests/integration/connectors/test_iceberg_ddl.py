"""DROP TABLE, free table properties and metadata tables, with the catalog in a folder."""

import pathlib
import shutil
import subprocess

import kit
from cluster import BUILD
from iceberg_scripts import Scripts, define


class Statements(Scripts):
    def setUp(self) -> None:
        super().setUp()
        self.start()
        self.table = f"lake.db.{self.name}"

    def files_left(self) -> list[str]:
        return sorted(path.name for path in self.folder().rglob("*") if path.is_file())

    def test_a_script_drops_and_creates_its_table_each_time_it_is_run(self) -> None:
        for kind, value in (("INT", "1"), ("STRING", "'one'")):
            script = f"DROP TABLE IF EXISTS {self.table}; CREATE TABLE {self.table} (v {kind}); INSERT INTO {self.table} VALUES ({value});"
            self.assertEqual(self.selected(f"{script} SELECT * FROM {self.table};"), [value.strip("'")])
            self.assertEqual(self.version().strays(), ([], []))
        self.fails(self.script(f"DROP TABLE {self.table}; SELECT * FROM {self.table};"), "has no table")
        self.do(f"DROP TABLE {self.table}; CREATE TABLE {self.table} (v INT); DROP TABLE {self.table};")
        self.assertFalse(self.folder().exists())
        self.fails(self.script(f"DROP TABLE {self.table};"), "write DROP TABLE IF EXISTS")

    def test_a_table_is_not_dropped_under_a_job_of_the_script(self) -> None:
        # DROP-3
        self.do(f"CREATE TABLE {self.table} AS SELECT 1 AS v;")
        moving = f"CREATE TABLE lake.db.moved AS SELECT * FROM {self.table}; SELECT 0; DROP TABLE {self.table};"
        self.fails(self.script(f"SET 'table.dml-sync' = 'false'; {moving}"), "an earlier job of this script uses")
        self.assertEqual(self.selected(f"SET 'table.dml-sync' = 'true'; {moving} SELECT * FROM lake.db.moved;"), ["0", "1"])
        self.assertFalse(self.folder().exists())

    def test_a_drop_deletes_only_files_of_the_table(self) -> None:
        # PURGE-1, PURGE-2
        elsewhere = self.cluster.folder / "elsewhere"
        self.do(f"CREATE TABLE {self.table} AS SELECT 1 AS v; CREATE TABLE lake.db.shared WITH ('gc.enabled' = 'false') AS SELECT 2 AS v;"
                f"CREATE TABLE lake.db.outside WITH ('write.data.path' = '{elsewhere}') AS SELECT 3 AS v;")
        shutil.copytree(self.folder(), self.folder().with_name("twin"))
        self.do("DROP TABLE lake.db.twin; DROP TABLE lake.db.shared; DROP TABLE lake.db.outside;")
        self.assertEqual(self.rows("v"), [(1,)])
        self.assertEqual([len(list(folder.rglob("*.parquet"))) for folder in (self.folder().with_name("shared"), elsewhere)], [1, 1])
        for place in ("data", "metadata"):
            (self.folder() / place / f"notes-on-{place}").touch()
        self.do(f"DROP TABLE {self.table};")
        self.assertEqual(self.files_left(), ["notes-on-data", "notes-on-metadata"])
        self.assertEqual(self.shown("SHOW TABLES FROM lake.db"), [])

    def test_a_copied_directory_is_not_written_but_a_linked_one_is(self) -> None:
        self.do(f"CREATE TABLE {self.table} AS SELECT 1 AS v;")
        shutil.copytree(self.folder(), self.folder().with_name("copied"))
        self.folder().with_name("linked").symlink_to(self.folder())
        before = self.files_left()
        for write in ("INSERT INTO", "INSERT OVERWRITE"):
            self.fails(self.script(f"SET 'execution.runtime-mode' = 'batch'; {write} lake.db.copied VALUES (2);"), "was copied or moved from")
        self.assertEqual(self.files_left(), before)
        self.assertEqual(self.selected("SELECT * FROM lake.db.copied;"), ["1"])
        self.do("INSERT INTO lake.db.linked VALUES (3);")
        self.assertEqual(self.rows("v"), [(1,), (3,)])

    def test_a_drop_does_not_run_again_for_a_job_that_continues(self) -> None:
        # DROP-1, DROP-2
        text = (f"SET 'pipeline.name' = 'counter'; SET 'execution.checkpointing.interval' = '200 ms'; {kit.NUMBERS.format(rate=2000)}"
                f"DROP TABLE IF EXISTS {self.table}; CREATE TABLE {self.table} WITH ('sink.commit-interval' = '0 s') AS SELECT n AS k FROM numbers;")
        self.job = self.post(text, requestId="once")["results"][-1]["jobId"]
        self.advance()
        identity = self.version().metadata["table-uuid"]
        self.post(text, requestId="once")
        statements = [define(self.catalog()), text]
        self.fails(statements, "is running")
        script = self.cluster.write("counter.sql", "\n".join(statements))
        released = self.cluster.weir("release", "counter", str(script), timeout_s=kit.PATIENCE_S)
        self.assertEqual(released.returncode, 0, released.stdout + released.stderr)
        self.job = "counter"
        for by_flag in (True, False):
            savepoint = self.stop_job()
            result = (self.weir_run(statements, flags=["-d", "-s", savepoint]) if by_flag
                      else self.weir_run(statements, {"execution.state-recovery.path": savepoint}, ["-d"]))
            self.assertEqual(result.returncode, 0, result.stderr)
            self.assertIn("skips this DROP TABLE", result.stderr)
            self.advance()
        self.assert_no_repeats()
        self.assertEqual(self.version().metadata["table-uuid"], identity)

    def test_a_local_run_with_state_drops_only_the_first_time(self) -> None:
        # DROP-2. The first request cannot plan the job, which follows a query.
        self.do("CREATE TABLE lake.db.given AS SELECT 1 AS v;")
        script = self.cluster.write("local.sql", "\n".join(["SET 'execution.checkpointing.interval' = '200 ms';", *self.script(
            f"DROP TABLE IF EXISTS {self.table}; SELECT 0; CREATE TABLE {self.table} AS SELECT v FROM lake.db.given;")]))
        for _ in range(2):
            done = subprocess.run([pathlib.Path(BUILD, "weir"), "run", "--local", "--state", self.cluster.folder / "state", script],
                                  capture_output=True, text=True, timeout=kit.PATIENCE_S, check=False)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
            self.assertEqual(self.rows("v"), [(1,)])

    def test_free_properties_are_stored_and_misspelled_options_are_not(self) -> None:
        self.do(f"CREATE TABLE {self.table} (v INT) WITH ('owner' = 'ann', 'engine.hive.enabled' = 'true', 'read.split.target-size' = '9', "
                "'property.tags' = '');")
        wanted = {"owner": "ann", "engine.hive.enabled": "true", "read.split.target-size": "9", "tags": ""}
        self.assertEqual({key: self.version().metadata["properties"].get(key) for key in wanted}, wanted)
        self.fails(self.script("CREATE TABLE lake.db.t (v INT) WITH ('partitoning' = 'v');"), 'did you mean "partitioning"')

    def test_metadata_tables_show_snapshots_and_a_rollback(self) -> None:
        self.do(f"CREATE TABLE {self.table} AS SELECT 1 AS v; INSERT INTO {self.table} VALUES (2), (3); CREATE TABLE lake.db.`own$history` AS SELECT 7;")
        snapshots = self.version().snapshots
        self.edit_metadata(lambda version: version.move_main(version.snapshots[1]))
        name = f"lake.db.`{self.name}$snapshots`"
        self.assertEqual(self.selected(f"SELECT snapshot_id, operation, manifest_list, summary['total-records'], "
                                       f"committed_at < CURRENT_TIMESTAMP + INTERVAL '1' HOUR AND YEAR(committed_at) > 2000 FROM {name};"),
                         sorted(f"{found['snapshot-id']}, {found['summary']['operation']}, {found['manifest-list']}, "
                                f"{found['summary']['total-records']}, true" for found in snapshots))
        self.assertEqual(self.selected(f"SELECT snapshot_id, parent_id FROM lake.db.`{self.name}$history` WHERE NOT is_current_ancestor;"),
                         sorted(f"{found['snapshot-id']}, {found['parent-snapshot-id']}" for found in snapshots[2:]))
        self.assertEqual(self.selected("SELECT * FROM lake.db.`own$history`;"), ["7"])
        self.fails(self.script(f"DROP TABLE {name};"), "a metadata table cannot be dropped")
        self.fails(self.script(f"INSERT INTO {name} SELECT * FROM {name};"), "can only be read")
        self.fails(self.script("SELECT * FROM lake.db.`absent$snapshots`;"), "has no table")
