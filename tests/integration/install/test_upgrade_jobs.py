"""Jobs that an earlier release has started continue with their state, and count as unchanged. upgraded_jobs.py has the jobs."""

import json
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest
from collections.abc import Callable

import release
import upgraded_jobs
from cluster import BUILD, ROOT, wait_for
from deadlines import DEADLINE_S, stretched
from pg_changes import FLAGS
from servers import Server, output_of, soak_only
from upgraded_jobs import ARCHIVES, SOURCES, WAYS, OnCluster, WithState


class Continuing(unittest.TestCase):
    def continue_jobs(self, archive: pathlib.Path, database: Server | None = None) -> None:
        with upgraded_jobs.unpacked(archive), (remote := OnCluster(BUILD, database)).cluster:
            # Meanwhile the new leader waits heartbeat.timeout for the old tasks.
            local = WithState(BUILD, database)
            local.feed(2)
            for way in local.ways:
                with self.subTest(way):
                    local.run(way, 2)
            remote.feed(2)
            remote.await_all(2)
            self.release_unchanged(remote)

    def release_unchanged(self, remote: OnCluster) -> None:
        wait_for(lambda: remote.cluster.weir("cluster", "upgrade", "--now").returncode == 0, "the level has risen")
        steps = map(json.loads, remote.weir("apply", "--json", ".").stdout.splitlines())
        self.assertEqual({step["name"]: step["status"] for step in steps}, {way: "unchanged" for way in remote.ways if way != "c"})
        for way in remote.ways:
            # 0.14.0 renamed the functions that read a column `row`, so releasing an older job reports those as changed.
            has_renames = way == "python" and "datastream" not in remote.ways
            wrong = "lost|code of [^:]*total" if has_renames else "lost|converted|changed"
            self.assertNotRegex(remote.weir("release", way, *WAYS[way].files()).stderr, wrong, way)
        remote.feed(3)
        remote.await_all(3)
        result = remote.cluster.weir("release", "python", "--back", "1")
        self.assertEqual(result.returncode, 0, result.stderr)
        remote.feed(4)
        remote.await_totals("python", 4)


class PreviousJobs(Continuing):
    server_name = "postgres"

    def test_every_way_to_write_a_job(self) -> None:
        build = release.build(release.PREVIOUS)
        self.assertTrue((ARCHIVES / f"{upgraded_jobs.version_of(build)}.tar.xz").exists(), "record that release as upgraded_jobs.py says")
        database = Server("postgres", flags=FLAGS)
        self.addCleanup(database.close)
        archive = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "previous.tar"
        upgraded_jobs.record(build, archive, database)
        self.continue_jobs(archive, database)


class RecordedJobs(Continuing):
    """Has a test for each archive. Those up to 0.15.0 were recorded with Python 3.11, so they also test an upgrade of Python."""


def make_test(archive: pathlib.Path) -> Callable[[Continuing], None]:
    def test(self: Continuing) -> None:
        self.continue_jobs(archive)

    return test if archive.name.startswith("0.9.0") else soak_only(test)


for path in ARCHIVES.glob("*.tar.xz"):
    setattr(RecordedJobs, "test_" + path.name.removesuffix(".tar.xz").replace(".", "_"), make_test(path))


class PythonScripts(unittest.TestCase):
    def scripts_of(self, tree: pathlib.Path, program: pathlib.Path) -> list[str]:
        """The script that the tree's library writes, and those of earlier releases."""
        with tempfile.TemporaryDirectory() as folder:
            environment = {**os.environ, "PYTHONPATH": f"{tree}/client/sdk/python", "WEIR_SCRIPT": f"{folder}/{program.name}", "WEIR_FILES": folder}
            subprocess.run([sys.executable, "-B", program, "--verbose"], env=environment, timeout=stretched(DEADLINE_S), check=True)
            return [path.read_text() for path in pathlib.Path(folder).glob(f"{program.name}*")]

    def test_the_library_still_writes_the_scripts_of_every_release(self) -> None:
        """If this fails, undo the change, or add an Edition to the library (weir/_variables.py)."""
        release.source(release.PREVIOUS)  # skips the test without the history
        # The other releases have the builder of one of these.
        for commit in (release.SIXTH, release.THIRTEENTH, release.FOURTEENTH, release.PREVIOUS, release.SIXTEENTH_PATCH):
            tree = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
            output_of("git", "-C", ROOT, "archive", "-o", tree / "files.tar", commit, "client/sdk/python", "examples/code", "tests/integration/functions/python")
            output_of("tar", "-xf", tree / "files.tar", "-C", tree)
            for program in (SOURCES / WAYS["python"].file, tree / "examples/code/fraud.py", tree / "tests/integration/functions/python/steps.py"):
                with self.subTest(commit=commit, program=program.name):
                    earlier = self.scripts_of(tree, program)
                    self.assertTrue(earlier)
                    self.assertLessEqual(set(earlier), set(self.scripts_of(ROOT, program)))
