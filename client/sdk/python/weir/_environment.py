"""Installs a function's wheels for a host. The TaskManager runs this file before it starts the host:

    _environment.py CACHE BUDGET_BYTES TARGET SHA256=WHEEL...

Each wheel is unpacked once, into CACHE/SHA256-BYTES/files, and TARGET gets hard links to its files. So an entry can be
evicted while a host uses it, and hosts need no access to the cache. No code of a wheel runs here.
The answer on descriptor 3 is "ok", or the error.
"""

from __future__ import annotations

import contextlib
import fcntl
import os
import re
import shutil
import sys
import zipfile
from collections.abc import Iterator
from pathlib import Path

_ANSWER_FD = 3
_BLOCK_BYTES = 4096


def _disk_bytes(wheel: str) -> int:
    with zipfile.ZipFile(wheel) as archive:
        return sum((member.file_size // _BLOCK_BYTES + 1) * _BLOCK_BYTES for member in archive.infolist())


def _size_of(entry: Path) -> int:
    return int(entry.name.partition("-")[2])


def _unpack(wheel: str, folder: Path) -> None:
    folder.mkdir()
    with zipfile.ZipFile(wheel) as archive:
        for member in archive.infolist():
            if not member.is_dir():
                member.filename = re.sub(r"^[^/]+\.data/(purelib|platlib)/", "", member.filename)
                os.chmod(archive.extract(member, folder), 0o500 if member.external_attr >> 16 & 0o100 else 0o400)


def _link(source: str, target: str) -> None:
    if not os.path.lexists(target):  # the first wheel with a file wins
        try:
            os.link(source, target)
        except OSError:
            shutil.copy(source, target)


@contextlib.contextmanager
def _locked(folder: Path, mode: int) -> Iterator[None]:
    descriptor = os.open(folder, os.O_RDONLY)
    try:
        fcntl.flock(descriptor, mode)
        yield
    finally:
        os.close(descriptor)


def _evict(cache: Path, needed: set[Path], room_bytes: int) -> None:
    """Removes the least recently used entries, except those that another installation is reading."""
    trash = cache / "trash"  # an entry is renamed first, so none is ever half removed
    shutil.rmtree(trash, ignore_errors=True)
    for entry in sorted(set(cache.glob("*-*")) - needed, key=os.path.getmtime, reverse=True):
        room_bytes -= _size_of(entry)
        if room_bytes < 0:
            with contextlib.suppress(BlockingIOError), _locked(entry, fcntl.LOCK_EX | fcntl.LOCK_NB):
                shutil.rmtree(entry.rename(trash))


def install(cache: Path, budget_bytes: int, target: Path, wheels: dict[str, str]) -> None:
    needed = {cache / f"{digest}-{_disk_bytes(wheel)}": wheel for digest, wheel in wheels.items()}
    used = sum(map(_size_of, needed))
    if used > budget_bytes:
        raise ValueError(f"they need {(used >> 20) + 1} MiB when unpacked; raise python.environment-cache.size")
    with contextlib.ExitStack() as held:
        with _locked(cache, fcntl.LOCK_EX):
            _evict(cache, set(needed), budget_bytes - used)
            for entry in needed:
                (entry / "lock").mkdir(parents=True, exist_ok=True)
                os.utime(entry)
                held.enter_context(_locked(entry, fcntl.LOCK_SH))
        for entry, wheel in needed.items():
            with _locked(entry / "lock", fcntl.LOCK_EX):  # only hosts that need this wheel wait for it
                if not (entry / "files").exists():
                    shutil.rmtree(entry / "draft", ignore_errors=True)
                    _unpack(wheel, entry / "draft")
                    (entry / "draft").rename(entry / "files")
            shutil.copytree(entry / "files", target, copy_function=_link, dirs_exist_ok=True)


def main() -> None:
    cache, budget, target, *wheels = sys.argv[1:]
    answer = "ok"
    try:
        install(Path(cache), int(budget), Path(target), dict(wheel.split("=", 1) for wheel in wheels))
    except Exception as error:  # noqa: BLE001
        answer = str(error)
    os.write(_ANSWER_FD, answer.encode(errors="replace"))


if __name__ == "__main__":
    main()
