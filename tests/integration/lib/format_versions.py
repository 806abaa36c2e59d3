"""The version numbers of all stored formats, read from a tree's sources by the table tests/formats/versions.txt."""

import re

from cluster import ROOT

TABLE = ROOT / "tests" / "formats" / "versions.txt"
FOLDERS = ("client", "common", "proto", "jobmanager", "taskmanager")
# Files whose constant is no version of ours.
FOREIGN = ("mqtt_frames.c", "key_store.c", "fetch_batches.c", "fetch_plan.c", "local_contract.h")


def rows():
    """(name, file, pattern) of each."""
    return [line.split(maxsplit=2) for line in TABLE.read_text(encoding="utf-8").splitlines() if not line.startswith("#")]


def unlisted():
    """Today's files that define a constant *_VERSION, but have no row. WEIR_TRAIT_VERSION is a tag, not a version."""
    known = {file for _, file, _ in rows()} | set(FOREIGN)
    return sorted(str(path.relative_to(ROOT)) for folder in FOLDERS for path in (ROOT / folder).rglob("*.[ch]")
                  if path.name not in known and not path.name.endswith("_test.c")
                  and re.search(r"(?<!WEIR_TRAIT_)VERSION = \d", path.read_text(encoding="utf-8")))


def read(tree):
    """(name, number) of each version in the tree; an AssertionError names a row that finds none."""
    found = []
    for name, file, pattern in rows():
        numbers = [match for folder in FOLDERS for path in (tree / folder).rglob(file) for match in re.findall(pattern, path.read_text(encoding="utf-8"))]
        if not numbers:
            raise AssertionError(f"{TABLE.relative_to(ROOT)}: nothing in {file} is like {pattern}: the row no longer says where {name} has its version")
        found += [(name, int(number)) for number in sorted(set(numbers))]
    return found
