"""`make test-changed`: runs the new and changed integration tests ten times, beside busy loops.

It compares with the merge base of BASE, and includes uncommitted edits. It also runs the tests
whose fixtures or helpers have changed (runner/edited_tests.py), but of those the `soak_only` and
`large` ones only with WEIR_SOAK=1.
"""

import argparse
import contextlib
import os
import pathlib
import signal
import subprocess
import sys
import unittest

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = map(str, HERE.glob("*/"))

import edited_tests
from selection import discover, is_import_failure, tier_of
from servers import SOAK

BUSY_LOOP = "import os, sys\nwhile os.getppid() == int(sys.argv[1]): pass"  # ends with its parent


def is_selected(test: unittest.TestCase, edits: edited_tests.Edits) -> bool:
    return bool(is_import_failure(test) or edits.changes(test) or (edits.affects(test) and (SOAK or tier_of(test) not in ("seldom", "large"))))


def run_rounds(names: list[str], arguments: argparse.Namespace, for_runner: list[str]) -> int:
    with contextlib.ExitStack() as stack:
        def start(*words: object) -> subprocess.Popen[bytes]:
            process = stack.enter_context(subprocess.Popen([sys.executable, *map(str, words)]))
            stack.callback(process.terminate)
            return process

        for _ in range(arguments.busy):
            start("-c", BUSY_LOOP, os.getpid())
        for number in range(1, arguments.rounds + 1):
            print(f"=== round {number} of {arguments.rounds}", flush=True)
            if start(HERE / "run.py", "--folder", arguments.folder, "--no-rerun", *for_runner, "--exact", *names).wait() != 0:
                return 1
    return 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, epilog="Other options go to run.py.", formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--base", default="main", help="the branch or commit to compare with (default: main)")
    parser.add_argument("--rounds", type=int, default=10, choices=range(1, 1001), metavar="N")
    parser.add_argument("--busy", type=int, default=len(os.sched_getaffinity(0)), metavar="N", help="busy loops (default: one for each core)")
    parser.add_argument("--list", action="store_true", help="only name the tests")
    parser.add_argument("--folder", type=pathlib.Path, default=HERE, help="where the test_*.py are")
    arguments, for_runner = parser.parse_known_args()
    try:
        edits = edited_tests.since(arguments.folder, arguments.base)
    except subprocess.CalledProcessError as error:
        parser.error(f"cannot compare with {arguments.base}; name another branch or commit with --base. {error.stderr}")
    names = [test.id() for test in discover(arguments.folder) if is_selected(test, edits)]
    print("\n".join(names) or f"no integration test differs from {arguments.base}", flush=True)
    return run_rounds(names, arguments, for_runner) if names and not arguments.list else 0


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
