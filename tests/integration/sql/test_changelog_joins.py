"""The rules star_join, join_keys and range_join over changelogs, against SQLite (join_model.py)."""

import json
import pathlib
import re
import unittest

import release
import views
from cluster import BUILD, Cluster, wait_for
from join_model import QUERIES, Tables
from servers import large, soak_only


def must(cluster: Cluster, *words: object) -> str:
    result = cluster.weir(*map(str, words), timeout_s=120, build=cluster.build)
    assert result.returncode == 0, result.stdout + result.stderr
    return str(result.stdout + result.stderr)


def create_views(tables: Tables, folder: pathlib.Path) -> str:
    return tables.definitions(folder) + "".join(
        f"CREATE OR REPLACE MATERIALIZED VIEW {name} AS {query};\n" for name, query in QUERIES.items())


def await_views(cluster: Cluster, tables: Tables) -> None:
    expected = {name: tables.answer(query) for name, query in QUERIES.items()}
    for name in QUERIES:
        views.await_served(cluster, name)
    wait_for(lambda: all(sorted(views.lookup(cluster, name), key=repr) == rows for name, rows in expected.items()), "the views are right", 60)


def print_job(name: str, query: str) -> str:
    return (f"SET 'pipeline.name' = '{name}'; SET 'execution.checkpointing.interval' = '500 ms';\n"
            f"CREATE TABLE {name} WITH ('connector' = 'print', 'print-identifier' = '{name}') AS {query};\n")


def printed(name: str, text: str) -> list[tuple[str, list[str]]]:
    return [(sign, row.split(", ")) for sign, row in re.findall(rf"(?m)^{name}(?::\d+)?> ([-+])[IUD]\[(.*)\]$", text)]


def as_printed(tables: Tables, query: str) -> dict[str, list[str]]:
    return {str(row[0]): ["null" if value is None else str(value) for value in row] for row in tables.answer(query)}


class ChangelogJoins(unittest.TestCase):
    def follow(self, cluster: Cluster, name: str) -> dict[str, list[str]]:
        """Fails unless each key's changes alternate between a row and its exact retraction (ASSEMBLE-1, ASSEMBLE-2)."""
        live: dict[str, list[str]] = {}
        for sign, row in printed(name, cluster.taskmanagers[0].out_path.read_text()):
            self.assertEqual(live.pop(row[0], None), row if sign == "-" else None)
            if name == "star":
                self.assertIn(row[3], (row[2], "null"))
            if sign == "+":
                live[row[0]] = row
        return live

    def await_printed(self, cluster: Cluster, tables: Tables, name: str, query: str = "") -> None:
        expected = as_printed(tables, query or QUERIES[name])
        wait_for(lambda: self.follow(cluster, name) == expected, f"{name} has printed its result", 120)

    def test_changing_foreign_keys_keep_each_rows_changes_in_order(self) -> None:
        tables = Tables(1, facts=500, keys=30)
        with Cluster(slots=8, checkpoints=True) as cluster:
            tables.append_to(cluster.folder)
            must(cluster, "run", "-d", "-p", 8, cluster.write("star.sql", tables.definitions(cluster.folder) + print_job("star", QUERIES["star"])))
            for _ in range(5):
                tables.append_to(cluster.folder)
                self.await_printed(cluster, tables, "star")

    def test_extremes_keep_their_shared_values_when_one_is_removed(self) -> None:
        tables = Tables(5, facts=60)
        with Cluster(slots=8, checkpoints=True) as cluster:
            for number, calls in enumerate(("MIN(v) AS lo, MAX(v) AS hi", "MAX(v) AS hi")):
                unused = " WHERE lo IS NULL OR lo < 99" if number == 0 else ""
                query = f"SELECT a, hi FROM (SELECT a, {calls} FROM f WHERE b > 0 AND a >= 0 GROUP BY a){unused}"
                tables.append_to(cluster.folder)
                script = cluster.write("job.sql", tables.definitions(cluster.folder) + print_job("most", query))
                must(cluster, *(("run", "-d") if number == 0 else ("release", "most")), script, "-p", 1 + number)
                tables.append_to(cluster.folder)
                self.await_printed(cluster, tables, "most", query)

    def test_a_removed_reader_of_a_filtered_table_can_come_back(self) -> None:
        tables, query = Tables(6, facts=60), "SELECT a, SUM(v) FROM f WHERE b > 0 GROUP BY a"
        head = "CREATE TABLE o (a BIGINT, v BIGINT) WITH ('connector' = 'blackhole'); SET 'pipeline.name' = 'readers';"
        head += "SET 'execution.checkpointing.interval' = '1 s';"
        with Cluster(slots=2, checkpoints=True) as cluster:
            tables.append_to(cluster.folder)
            for command, second in ((("run", "-d"), "INSERT INTO o SELECT a, v FROM f;"), (("release", "readers"), "")):
                script = f"{tables.definitions(cluster.folder)}{head} EXECUTE STATEMENT SET BEGIN INSERT INTO o {query}; {second} END;"
                must(cluster, *command, cluster.write("job.sql", script))
            self.assertNotRegex(cluster.get("/jobs/readers/releases")["explain"], "NORMALIZE .* where")
            must(cluster, "release", "readers", "--back", 1)

    @soak_only
    def test_views_survive_a_kill_and_rescaling(self) -> None:
        tables = Tables(2, facts=500, keys=10)
        with Cluster(slots=24, checkpoints=True) as cluster:
            tables.append_to(cluster.folder)
            views.run(cluster, create_views(tables, cluster.folder))
            for parallelism in (8, 3):
                await_views(cluster, tables)
                for name in QUERIES:
                    tables.append_to(cluster.folder)
                    must(cluster, "rescale", name, "-p", parallelism)
                tables.append_to(cluster.folder)
                cluster.taskmanagers[-1].kill()
                cluster.start_taskmanager()
            await_views(cluster, tables)

    @soak_only
    def test_state_on_disk(self) -> None:
        for name, uid in (("star", "assemble"), ("filtered", "join")):
            tables = Tables(3, facts=9000, text_bytes=2500)
            with self.subTest(name), Cluster(checkpoints=True, options=["taskmanager.memory.size=64mb", "taskmanager.state.spill=true"]) as cluster:
                self.run_on_disk(cluster, tables, name, uid)

    def run_on_disk(self, cluster: Cluster, tables: Tables, name: str, uid: str) -> None:
        query = QUERIES[name].replace("f.s,", "SUBSTR(f.s, 4990) AS s,").replace(" s FROM", " SUBSTR(s, 4990) AS s FROM")
        tables.append_to(cluster.folder)
        script = cluster.write("job.sql", tables.definitions(cluster.folder) + print_job(name, query))
        must(cluster, "run", "-d", script)
        wait_for(lambda: any(vertex["name"].startswith(uid) and vertex["metrics"]["state-disk-bytes"] > 0
                             for vertex in cluster.get(f"/jobs/{name}")["vertices"]), "the state is on disk", 120)
        must(cluster, "release", name, script, "-p", 2)
        tables.append_to(cluster.folder)
        expected = as_printed(tables, query)
        wait_for(lambda: self.follow(cluster, name) == expected, "the result is right", 120)


class PlanVersions(unittest.TestCase):
    """PLANVERSION-2, with jobs of release 0.14.2."""

    @large
    def test_jobs_views_and_savepoints_keep_their_plans(self) -> None:
        tables = Tables(4, facts=30)
        with Cluster(slots=16, checkpoints=True, build=release.build(release.FOURTEENTH), options=["heartbeat.timeout=5s"]) as cluster:
            tables.append_to(cluster.folder)
            head = tables.definitions(cluster.folder)
            jobs = {f"{name}_job": print_job(f"{name}_job", query) for name, query in QUERIES.items()}
            scripts = {name: cluster.write(f"jobs/{name}.sql", head + text) for name, text in jobs.items()}
            definitions = cluster.write("views.sql", create_views(tables, cluster.folder))
            must(cluster, "apply", cluster.folder / "jobs")
            must(cluster, "run", "-d", definitions)
            await_views(cluster, tables)
            savepoints = {name: must(cluster, "savepoint", name, cluster.folder / "saved").split()[0] for name in jobs}
            self.upgrade(cluster)

            steps = cluster.weir("apply", "--json", cluster.folder / "jobs").stdout.splitlines()
            self.assertEqual([json.loads(step)["status"] for step in steps], ["unchanged"] * len(jobs))
            for _ in range(2):
                tables.append_to(cluster.folder)
                await_views(cluster, tables)
                self.assertNotIn("caught up", must(cluster, "run", "-d", definitions))
            for script in scripts.values():
                script.write_text("SET 'execution.checkpointing.timeout' = '9 min';" + script.read_text())
            self.assertEqual(must(cluster, "apply", "--dry-run", cluster.folder / "jobs").count("has a cheaper plan"), len(jobs))
            for name, script in scripts.items():
                must(cluster, "rescale", name, "-p", 2)
                self.assertIn("has a cheaper plan", must(cluster, "release", name, script))
                self.assertNotIn("has a cheaper plan", must(cluster, "release", name, script, "--scratch"))
                must(cluster, "cancel", "--now", name)
            resumed = "".join(f"SET 'execution.state-recovery.path' = '{savepoints[name]}'; {text}" for name, text in jobs.items())
            self.assertEqual(must(cluster, "run", "-d", cluster.write("resumed.sql", head + resumed)).count("has a cheaper plan"), len(jobs))
            await_views(cluster, tables)
            must(cluster, "rescale", "star", "-p", 2)
            tables.append_to(cluster.folder)
            await_views(cluster, tables)

    def upgrade(self, cluster: Cluster) -> None:
        cluster.taskmanagers[0].kill()
        cluster.jobmanager.kill()
        cluster.build = BUILD
        cluster.start_jobmanager()
        cluster.start_taskmanager()
        wait_for(lambda: cluster.weir("cluster", "upgrade", "--now").returncode == 0, "the level has risen")
