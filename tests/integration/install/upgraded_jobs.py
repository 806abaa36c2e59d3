"""One job for each way to write one. A release starts them on a cluster and with --state, and this build continues them.

    python3 tests/integration/install/upgraded_jobs.py COMMIT    records that release in tests/data/upgrades

Each job writes the running total of its input. The release reads the first number and is killed. Its archive has the
programs, the cluster's folder and the --state folders, so the sources in upgrade/ can change later. A database copy
needs its server's log, and is therefore in no recorded archive. A release before 0.14.0 is built with Java only
after its own deploy/flink_jars.sh has run.
"""

import contextlib
import fcntl
import glob
import os
import pathlib
import platform
import re
import shutil
import signal
import subprocess
import sys
import tarfile
import zipfile
from collections.abc import Iterator
from typing import NamedTuple

if __name__ == "__main__":
    sys.path[:0] = map(str, pathlib.Path(__file__).resolve().parents[1].glob("*/"))

import release
import views
from c_programs import compile_program
from cluster import ROOT, read_rows, wait_for
from code_cluster import CodeCluster
from deadlines import stretched
from java_jars import SHORT_LIVED_HOSTS, build_jar, flink_jars
from servers import Server, descendants, has_ended, output_of, psql

SOURCES = pathlib.Path(__file__).resolve().parent / "upgrade"
ARCHIVES = ROOT / "tests/data/upgrades"
FOLDER = pathlib.Path("/tmp/weir-upgraded-jobs")  # plans and --state folders have absolute paths
JOBS = FOLDER / "jobs"
MANIFESTS = "checkpoints/*/chk-*/_metadata"
PATIENCE_S = 60


class Way(NamedTuple):
    since: int  # the first minor version that has it
    file: str

    def files(self) -> list[str]:
        return ["_tables.sql", self.file] if self.file.endswith(".sql") else [self.file]


# By the names of their jobs.
WAYS = {"sql": Way(6, "sql.sql"), "yaml": Way(6, "yaml.yaml"), "python": Way(6, "python_job.py"), "c": Way(6, "./c_job"), "java": Way(6, "java.sql"),
        "copy": Way(9, "copy.sql"), "datastream": Way(14, "datastream_job.jar"), "view": Way(14, "view.sql")}
APPLY_SINCE = 11


def version_of(build: pathlib.Path) -> str:
    return str(re.findall(r"\d+\.\d+\.\d+", output_of(build / "weir", "--version"))[0])


def minor_of(build: pathlib.Path) -> int:
    return int(version_of(build).split(".")[1])


@contextlib.contextmanager
def own_folder() -> Iterator[None]:
    """FOLDER is empty, and nobody else uses it."""
    with FOLDER.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        shutil.rmtree(FOLDER, ignore_errors=True)
        FOLDER.mkdir()
        try:
            yield
        finally:
            shutil.rmtree(FOLDER)


class Place:
    """Where the jobs run, with its own input and output."""

    name: str

    def __init__(self, build: pathlib.Path, database: Server | None) -> None:
        self.build = build
        self.database = database
        self.folder = FOLDER / self.name
        self.ways = [name for name, way in WAYS.items() if (JOBS / way.file).exists()]
        self.variables = ["--var", f"folder={self.folder}", "--var", f"place={self.name}", "--var", f"port={database.port if database else 0}"]
        self.environment = {**os.environ, "TOTALS_FOLDER": str(self.folder)}
        java = SHORT_LIVED_HOSTS if minor_of(build) >= WAYS["datastream"].since else f"functions.java.classpath={flink_jars()}"
        self.options = ["execution.checkpointing.interval=300 ms", java]
        for name in ("in", *self.ways):
            (self.folder / name).mkdir(parents=True, exist_ok=True)

    def sql(self, database: str, text: str) -> str:
        assert self.database is not None
        return str(output_of(psql(), "-XAtq", "-h", "127.0.0.1", "-p", self.database.port, "-U", "postgres", "-d", database, "-c", text))

    def feed(self, count: int) -> None:
        """Replaces the input by its next number, so a job that has lost its state cannot compute the total again."""
        for path in (self.folder / "in").iterdir():
            path.unlink()
        (self.folder / "next").write_text(f"1,{2 ** (count - 1)},2026-01-01 00:00:0{count}\n2,0,2026-01-01 00:00:0{count + 1}\n")  # key 2 ends the window
        (self.folder / "next").rename(self.folder / f"in/{count}.csv")
        if self.database is not None:
            self.sql("postgres", f"CREATE SCHEMA IF NOT EXISTS {self.name}; CREATE TABLE IF NOT EXISTS {self.name}.totals (total int PRIMARY KEY);"
                                 f"INSERT INTO {self.name}.totals VALUES ({2 ** count - 1})")

    def totals(self, way: str) -> list[int]:
        if way == "copy":
            with contextlib.suppress(AssertionError):  # the target has yet to be created
                return list(map(int, self.sql(self.name, "SELECT total FROM totals ORDER BY 1").split()))
            return []
        return sorted(row["total"] for row in read_rows(self.folder / way) if row["total"] != 0)

    def await_totals(self, way: str, count: int) -> None:
        expected = [2 ** (n + 1) - 1 for n in range(count)]
        if way == "view":
            wait_for(lambda: self.totals(way) == expected[-1:], f"{self.name}: the view has {expected[-1]}", PATIENCE_S)
            return
        wait_for(lambda: len(self.totals(way)) >= count, f"{self.name}: job {way} has written {count} totals", PATIENCE_S)
        assert self.totals(way) == expected, f"{self.name}: job {way} has written {self.totals(way)}"


class OnCluster(Place):
    name = "on_cluster"

    def __init__(self, build: pathlib.Path, database: Server | None) -> None:
        super().__init__(build, database)
        paths = [f"functions.writable-paths={self.folder}/in,{self.folder}/datastream"] if "datastream" in self.ways else []
        self.cluster = CodeCluster([*self.options, *paths, "cluster.upgrade.hold=0 s"], build=build, slots=len(WAYS) + 2, folder=self.folder)
        self.environment |= self.cluster.client_environment()

    def weir(self, *words: str) -> subprocess.CompletedProcess[str]:
        done = subprocess.run([self.build / "weir", *words, *self.variables], cwd=JOBS, env=self.environment, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=stretched(3 * PATIENCE_S), check=False)
        assert done.returncode == 0, f"weir {' '.join(words)}: {done.stdout}{done.stderr}"
        return done

    def totals(self, way: str) -> list[int]:
        if way == "view":
            with contextlib.suppress(views.Refused):  # it has no checkpoint yet
                return [total for _, total in views.lookup(self.cluster, "view")]
            return []
        return super().totals(way)

    def await_all(self, count: int) -> None:
        for way in self.ways:
            self.await_totals(way, count)


class WithState(Place):
    name = "with_state"

    def run(self, way: str, count: int) -> None:
        """Kills the command once its job has written so many totals."""
        with contextlib.nullcontext() if way == "view" else self.running(way):
            self.await_totals(way, count)

    @contextlib.contextmanager
    def running(self, way: str) -> Iterator[pathlib.Path]:
        """Gives the command's output once its job has committed a new checkpoint."""
        options = [word for option in self.options for word in ("-D", option)]
        last = {"python": ["--", "--verbose"], "view": ["read/view.sql", "--json"]}.get(way, [])
        state, log = self.folder / f"{way}.state", self.folder / f"{way}.log"
        command = [f"{self.build}/weir", "run", "--state", str(state), *options, *self.variables, *WAYS[way].files(), *last]
        # The DataStream program gets another script in each release, as if its translation had changed.
        environment = {**self.environment, "TOTALS_CHECKPOINT_MS": str(300 + minor_of(self.build))}
        seen = set(state.glob(MANIFESTS))
        wanted = len(seen) + 2  # a checkpoint is committed before the next one begins

        def has_checkpoint() -> bool:
            assert process.poll() is None, f"job {way} has ended with --state"
            seen.update(map(pathlib.Path, glob.glob(f"{state}/{MANIFESTS}")))  # Path.glob fails if a folder is removed meanwhile
            return len(seen) >= wanted

        with log.open("w") as out, subprocess.Popen(command, cwd=JOBS, env=environment, stdout=out, stderr=out) as process:
            try:
                wait_for(has_checkpoint, f"job {way} has a new checkpoint with --state", PATIENCE_S)
                yield log
            except AssertionError as error:
                error.add_note(log.read_text())
                raise
            finally:
                kill_all(process)

    def totals(self, way: str) -> list[int]:
        if way != "view":
            return super().totals(way)
        with self.running(way) as log:  # only the command itself can read the view, when it starts
            return list(map(int, re.findall(r'"total":(\d+)', log.read_text())))


def kill_all(process: subprocess.Popen[bytes]) -> None:
    pids = list(descendants(process.pid)) if process.poll() is None else []
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)
    wait_for(lambda: all(map(has_ended, pids)), "the command's processes have ended")


def write_programs(build: pathlib.Path, minor: int, has_database: bool) -> None:
    shutil.copytree(SOURCES, JOBS)
    compile_program(JOBS / "c_job.c", JOBS, "-s", build=build)
    (JOBS / "machine").write_text(platform.machine())
    shutil.copy(build_jar(JOBS / "functions.jar", JOBS / "Totals.java"), JOBS / "datastream_job.jar")
    with zipfile.ZipFile(JOBS / "datastream_job.jar", "a") as jar:
        jar.writestr("META-INF/MANIFEST.MF", "Manifest-Version: 1.0\nMain-Class: Totals\n")
    for name, way in WAYS.items():
        if minor < way.since or (name == "copy" and not has_database):
            (JOBS / way.file).unlink()


def without_logs(entry: tarfile.TarInfo) -> tarfile.TarInfo | None:
    return None if re.search(r"^\./\w+/[^/]+\.(log|out|tmp)$", entry.name) else entry


def record(build: pathlib.Path, archive: pathlib.Path, database: Server | None = None) -> None:
    """Runs the first half with a release's client and daemons."""
    minor = minor_of(build)
    with own_folder():
        write_programs(build, minor, database is not None)
        local = WithState(build, database)
        local.feed(1)
        for way in local.ways:
            local.run(way, 1)
        remote = OnCluster(build, database)
        with remote.cluster as cluster:
            remote.feed(1)
            if minor >= APPLY_SINCE:
                remote.weir("apply", ".")
            for way in ["c"] if minor >= APPLY_SINCE else remote.ways:  # `weir apply` takes no executables
                remote.weir("run", "-d", *WAYS[way].files())
            remote.await_all(1)
            for daemon in (*cluster.jobmanagers, *cluster.taskmanagers):
                daemon.kill()
            with tarfile.open(archive, "w:xz" if archive.suffix == ".xz" else "w") as files:
                files.add(FOLDER, ".", filter=without_logs)


@contextlib.contextmanager
def unpacked(archive: pathlib.Path) -> Iterator[None]:
    with own_folder():
        output_of("tar", "-xf", archive, "--no-same-owner", "-C", FOLDER)
        if (JOBS / "machine").read_text() != platform.machine():
            (JOBS / WAYS["c"].file).unlink()
        yield


if __name__ == "__main__":
    released = release.build(sys.argv[1])
    record(released, ARCHIVES / f"{version_of(released)}.tar.xz")
