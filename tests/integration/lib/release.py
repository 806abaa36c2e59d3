"""Programs of another release, built from its commit in this repository's history and kept in build-releases/.

    python3 tests/integration/lib/release.py [COMMIT]     builds them and prints the folder
"""

import fcntl
import os
import shutil
import subprocess
import sys
import unittest

from cluster import RELEASES, ROOT

FIRST = "2aa1b1b"  # 0.1.0; only the soak builds it
SECOND = "6d1069f"  # 0.2.0; only the soak builds it
THIRD = "5a5e59a"  # 0.3.0; only the soak builds it
FOURTH = "8cb7806"  # 0.4.0; only the soak builds it
FIFTH = "117ea6a6"  # 0.5.0; only the soak builds it
SIXTH = "4881f552"  # 0.6.0; only the soak builds it
SEVENTH = "9e95dfa0"  # 0.7.0; only the soak builds it
EIGHTH = "d3997a15"  # 0.8.0; only the soak builds it
NINTH = "5fb4bf0d"  # 0.9.0; only the soak builds it
TENTH = "d9aec08f"  # 0.10.0; only the soak builds it
ELEVENTH = "95241533"  # 0.11.0; only the soak builds it
TWELFTH = "bd1507d6"  # 0.12.0; only the soak builds it
THIRTEENTH = "b8bd629b"  # 0.13.0; only the soak builds it
FOURTEENTH = "6148eeea"  # 0.14.2; only the soak builds it
SIXTEENTH = "2a279d76"  # 0.16.0; only the soak builds it
SIXTEENTH_PATCH = "70645d27"  # 0.16.1; only the soak builds it
PREVIOUS = "2c0679aa"  # 0.15.0, the last release of the previous level
# Releases up to 0.16.0 lack this option, and crash without it if GCC 15 or later builds them.
ZEROED_UNIONS = "-fzero-init-padding-bits=unions"


def git(*words):
    return subprocess.run(["git", "-C", ROOT, *words], capture_output=True, text=True, check=False)


def source(commit):
    """The folder with the commit's files, made when it is not there; skips the test where the history is missing."""
    known = git("rev-parse", "--verify", "--quiet", f"{commit}^{{commit}}") if shutil.which("git") else None
    if known is None or known.returncode != 0:
        raise unittest.SkipTest(f"commit {commit} is not in this folder's history: use a clone that is not shallow (git fetch --unshallow)")
    folder = RELEASES / known.stdout.strip()[:12]
    if not (folder / "Makefile").exists():
        fresh = RELEASES / f"{folder.name}.new"
        shutil.rmtree(fresh, ignore_errors=True)
        fresh.mkdir(parents=True)
        archive = subprocess.Popen(["git", "-C", ROOT, "archive", commit], stdout=subprocess.PIPE)
        subprocess.run(["tar", "-x", "-C", fresh], stdin=archive.stdout, check=True)
        if archive.wait() != 0:
            raise AssertionError(f"git archive {commit} has failed")
        fresh.rename(folder)
    return folder


def build(commit):
    """The folder with the release's programs, unoptimised to save time. Whoever comes while they are being built waits."""
    RELEASES.mkdir(exist_ok=True)
    with open(RELEASES / "lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        folder = source(commit)
        if not (folder / "build" / "built").exists():
            environment = {name: value for name, value in os.environ.items() if not name.startswith(("MAKE", "MFLAGS", "RDKAFKA"))}
            if raft := subprocess.check_output([ROOT / "deploy/raft.sh", "--where"], text=True).strip():  # older releases expect the system's libraft
                environment |= {"C_INCLUDE_PATH": f"{raft}/include", "LIBRARY_PATH": raft}
            done = subprocess.run(["make", "-C", folder, f"-j{os.cpu_count()}", f"OPT=-O0 -g1 {ZEROED_UNIONS}", "all"], env=environment,
                                  stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
            if done.returncode != 0:
                raise AssertionError(f"release {commit} cannot be built in {folder}:\n{done.stdout[-3000:]}")
            (folder / "build" / "built").touch()
    return folder / "build"


if __name__ == "__main__":
    try:
        for wanted in sys.argv[1:] or (PREVIOUS,):
            print(build(wanted))
    except unittest.SkipTest as why:
        print(why)
