"""A connector is one folder and one line: a copy of redis/ under another name plans and runs."""

import os
import pathlib
import re
import shutil
import tempfile
import unittest
from collections.abc import Callable

from cluster import ROOT, Cluster
from servers import Server, large, output_of

CONNECTORS = "taskmanager/connectors"

# What a copy must rename: its files, its own symbols, the id of its rows, and its name.
RENAMES: tuple[tuple[str, str | Callable[[re.Match[str]], str]], ...] = (
    (r"connectors/redis/(table/)?redis", r"connectors/twin/\1twin"),
    (r"\b(weir__?)redis", r"\1twin"),
    (r"\bWEIR_\w*REDIS\w*", lambda symbol: symbol[0].replace("REDIS", "TWIN")),
    (r'\(REDIS, "redis"', '(TWIN, "twin"'),
    (r"\(REDIS\b", "(TWIN"),
)

SCRIPT = """SET 'table.dml-sync' = 'true';
CREATE TABLE t (k BIGINT, v STRING, PRIMARY KEY (k) NOT ENFORCED)
WITH ('connector' = 'twin', 'url' = 'redis://{address}', 'key.prefix' = 't:');
INSERT INTO t VALUES (1, 'one'), (2, 'two');
SELECT t.v FROM (SELECT k, PROCTIME() AS proc FROM (VALUES (CAST(2 AS BIGINT))) AS v (k)) AS asked
JOIN t FOR SYSTEM_TIME AS OF asked.proc ON t.k = asked.k;
"""


def copy_sources(tree: pathlib.Path) -> None:
    """Copies what the programs are made of, with the objects, so that make compiles only what is new."""
    for name in ("client", "common", "deploy", "docs/internals/site", "jobmanager", "proto", "taskmanager", "tests", "build/gen", "build/obj"):
        shutil.copytree(ROOT / name, tree / name, symlinks=True, ignore=shutil.ignore_patterns("node_modules"))
    shutil.copy2(ROOT / "Makefile", tree)


def add_twin(connectors: pathlib.Path) -> None:
    for source in [path for path in (connectors / "redis").rglob("*") if path.is_file()]:
        text = source.read_text()
        for pattern, replacement in RENAMES:
            text = re.sub(pattern, replacement, text)
        copy = connectors / str(source.relative_to(connectors)).replace("redis", "twin")
        copy.parent.mkdir(parents=True, exist_ok=True)
        copy.write_text(text)
    listing = connectors / "connectors.def"
    line = f'#include "{CONNECTORS}/redis/table/redis.def"\n'
    listing.write_text(listing.read_text().replace(line, line + line.replace("redis", "twin")))


@large
class CopyOfRedis(unittest.TestCase):
    def test_it_writes_and_looks_up_with_one_added_line(self) -> None:
        tree = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        copy_sources(tree)
        add_twin(tree / CONNECTORS)
        output_of(os.environ.get("MAKE", "make"), "-C", tree, "all")
        server = Server("redis")
        self.addCleanup(server.close)
        with Cluster(build=tree / "build") as cluster:
            result = cluster.weir("sql", "-e", SCRIPT.format(address=server.address))
        self.assertEqual(result.returncode, 0, result.stderr)
        self.assertIn("+I[two]", result.stdout)
        self.assertEqual(output_of("redis-cli", "-p", server.port, "HGET", "t:1", "v").strip(), "one")
