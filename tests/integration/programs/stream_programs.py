"""Builds the DataStream programs of the folders stream and stream_kafka, and has what real Flink prints for them."""

import atexit
import functools
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import zipfile
from collections.abc import Iterable

from cluster import ROOT
from deadlines import stretched
from flink_programs import DEADLINE_S, HERE, OPENS, install_pyflink
from java_jars import JAVA, build_jar, class_path, flink_jars
from servers import output_of

KAFKA_CONNECTORS = {"1.20": "3.3.0-1.20", "2.2": "4.0.1-2.0"}
RECORD = HERE / "stream/flink.txt"
EVENTS = 400  # Events.COUNT
GRAPHS = 500
MIXED_CASES = r"mixed\..*"
ON_ROCKSDB = ["backend=rocksdb", "cases=shared-objects|restartable.(changed-in-place|all-states|state-with-ttl|sliding|pattern)"]


def kafka_connector(runtime: str) -> pathlib.Path:
    return pathlib.Path(output_of(ROOT / "tests/bench/peers/install.sh", "flink-kafka", KAFKA_CONNECTORS[runtime]).strip())


def sources_of(folder: str, runtime: str) -> list[pathlib.Path]:
    return [*(HERE / folder).glob("*.java"), *(HERE / folder / f"v{runtime.replace('.', '_')}").glob("*.java")]


def new_folder() -> pathlib.Path:
    folder = pathlib.Path(tempfile.mkdtemp(prefix="weir-jars-"))
    atexit.register(shutil.rmtree, folder, ignore_errors=True)
    return folder


@functools.cache
def cases_jar(runtime: str) -> pathlib.Path:
    return build_jar(new_folder() / "cases.jar", *sources_of("stream", runtime), libraries=flink_jars(runtime))


def build_fat_jar(jar: pathlib.Path, sources: Iterable[pathlib.Path], libraries: Iterable[pathlib.Path]) -> pathlib.Path:
    """The jar also has those libraries that Flink does not provide, as if Maven's shade plugin had built it."""
    folder = new_folder()
    for library in libraries:
        if not (folder / library.name).exists():
            (folder / library.name).symlink_to(library)
    build_jar(jar, *sources, libraries=folder)
    with zipfile.ZipFile(jar, "a") as fat:
        for library in sorted(path for path in folder.iterdir() if re.match("flink-connector-kafka|kafka-clients|jackson", path.name)):
            with zipfile.ZipFile(library) as part:
                for name in part.namelist():
                    if name.endswith(".class") and not name.startswith("META-INF") and name != "module-info.class":
                        fat.writestr(name, part.read(name))
    return jar


@functools.cache
def topics_jar(runtime: str) -> pathlib.Path:
    libraries = [*flink_jars(runtime).glob("*.jar"), *kafka_connector(runtime).glob("*.jar")]
    return build_fat_jar(new_folder() / "topics.jar", sources_of("stream_kafka", runtime), libraries)


def flink_command(runtime: str, jar: pathlib.Path) -> list[str]:
    """Runs the main class that follows it on a MiniCluster."""
    flink = next(install_pyflink(runtime).parents[1].glob("lib/python*/site-packages/pyflink/lib"))
    return [*JAVA, *OPENS, "-Dfile.encoding=UTF-8", "-cp", f"{class_path(flink)}:{jar}"]


def run_on_flink(runtime: str, *arguments: str, main: str = "Cases") -> list[str]:
    """The sorted lines of a program of the folder stream on a MiniCluster."""
    command = [*flink_command(runtime, cases_jar(runtime)), f"stream.{main}", *arguments]
    done = subprocess.run(command, env={**os.environ, "TZ": "UTC"}, stdout=subprocess.PIPE, text=True, timeout=stretched(DEADLINE_S), check=True)
    return sorted(done.stdout.splitlines())


def graph_arguments(first: int, last: int) -> list[str]:
    return ["cases=graph.*", f"graphs={first}-{last}"]


def all_on_flink(runtime: str) -> list[str]:
    ranges = [graph_arguments(first, first + 24) for first in range(1, GRAPHS, 25)]
    lines = [line for arguments in [[], [f"cases={MIXED_CASES}"], *ranges] for line in run_on_flink(runtime, *arguments)]
    lines += [line for count in ("2000", "2000000") for line in run_on_flink(runtime, count, main="Batches")]
    return sorted(lines + [f"rocksdb.{line}" for line in run_on_flink(runtime, *ON_ROCKSDB)])


def recorded(pattern: str) -> list[str]:
    """Flink's sorted lines for the cases whose names match. They are the same on both runtimes."""
    return [line for line in RECORD.read_text().splitlines() if re.fullmatch(pattern, line.partition(": ")[0])]


def recorded_graphs(numbers: Iterable[int]) -> list[str]:
    return recorded("|".join(f"graph.{number:03}" for number in numbers))


def committed_lines(folder: pathlib.Path) -> list[str]:
    """What a FileSink has published."""
    return sorted(line for path in folder.glob("*/part-*") for line in path.read_text().splitlines())
