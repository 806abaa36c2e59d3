"""Resolves a job's requirements to wheels, with pip and its configuration. _environment.py installs them."""

from __future__ import annotations

import importlib.util
import shlex
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path

from ._context import program_folder
from ._wire import Error

_DOWNLOAD_S = 3600
_OUTPUT_LINES_MAX = 12


def download(requirements: Sequence[str], folder: Path) -> list[str]:
    """Takes requirements and options of pip. Puts the wheels into `folder`, and returns their names."""
    if importlib.util.find_spec("pip") is None:
        raise Error(f"a job's requirements are resolved with pip; install it with: {sys.executable} -m ensurepip")
    with tempfile.TemporaryDirectory(dir=folder) as wheels:
        words = [word for line in requirements for word in (shlex.split(line) if line.startswith("-") else [line])]
        command = [sys.executable, "-m", "pip", "download", "--quiet", "--disable-pip-version-check", "--no-input", "--only-binary=:all:", "--dest", wheels]
        try:
            done = subprocess.run([*command, *words], cwd=program_folder(), capture_output=True, text=True, timeout=_DOWNLOAD_S, check=False)
        except subprocess.TimeoutExpired:
            raise Error(f"pip has not downloaded the job's requirements within {_DOWNLOAD_S} s") from None
        if done.returncode != 0:
            raise Error("\n".join(["pip cannot find wheels for the job's requirements:", *done.stderr.splitlines()[-_OUTPUT_LINES_MAX:]]))
        files = sorted(Path(wheels).iterdir())
        sources = [file.name for file in files if file.suffix != ".whl"] + [line for line in requirements if _is_project(line)]
        if sources:
            raise Error(f"the requirement {sources[0]} is not a wheel; build one with `pip wheel`, and name that")
        return [file.replace(folder / file.name).name for file in files]


def _is_project(line: str) -> bool:
    """pip accepts a project's folder, but saves nothing of it."""
    return line.startswith((".", "/")) and (program_folder() / line).is_dir()
