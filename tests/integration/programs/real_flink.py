"""Runs an unchanged program on real Flink, and has Flink take savepoints of its job."""

import functools
import os
import pathlib
import select
import subprocess
import tempfile
from collections.abc import Sequence
from typing import Self

from deadlines import stretched
from flink_programs import DEADLINE_S, HERE
from java_jars import build_jar, flink_jars
from stream_programs import flink_command, new_folder


@functools.cache
def takeover_jar(runtime: str) -> pathlib.Path:
    return build_jar(new_folder() / "takeover.jar", *(HERE / "takeover").glob("*.java"), libraries=flink_jars(runtime))


class FlinkJob:
    """The job has completed a checkpoint when the constructor returns. `program` is its main class and arguments."""

    def __init__(self, runtime: str, jar: pathlib.Path, program: Sequence[object], settings: Sequence[str] = ()) -> None:
        *java, class_path = flink_command(runtime, jar)
        self.scratch = tempfile.TemporaryDirectory(prefix="weir-flink-")
        self.log = pathlib.Path(self.scratch.name) / "log"
        command = [java[0], f"-Djava.io.tmpdir={self.scratch.name}", *java[1:], f"{class_path}:{takeover_jar(runtime)}", "OnFlink",
                   "parallelism.default=2", f"state.checkpoints.dir=file://{self.scratch.name}/checkpoints", *settings, *map(str, program)]
        with self.log.open("w") as log:
            self.process = subprocess.Popen(command, env={**os.environ, "TZ": "UTC"}, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True)
        try:
            self._read_line()
        except AssertionError:
            self.close()
            raise

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _read_line(self) -> str:
        assert self.process.stdout is not None
        is_ready = select.select([self.process.stdout], [], [], stretched(DEADLINE_S))[0]
        line = self.process.stdout.readline() if is_ready else ""
        assert line, f"Flink has failed: {self.log.read_text()[-4000:]}"
        return str(line).strip()

    def save(self, folder: pathlib.Path, *, stops: bool = True, is_native: bool = False) -> pathlib.Path:
        print("stop" if stops else "savepoint", "NATIVE" if is_native else "CANONICAL", folder, file=self.process.stdin, flush=True)
        return pathlib.Path(self._read_line().removeprefix("file:"))

    def close(self) -> None:
        self.process.kill()
        self.process.communicate()
        self.scratch.cleanup()
