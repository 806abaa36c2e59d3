"""A story (stored_stories.py) of an outside catalog that the cluster stores, and of a table that a job has made in it."""

import pathlib
import unittest

from stored_jobs import HERE
from stored_lake import Unpacked
from stored_stories import END, LOG, SETTINGS, Story, copies

CATALOG = f"""USE CATALOG cluster;
    CREATE CATALOG IF NOT EXISTS lake COMMENT 'as it was' WITH ('type' = 'iceberg', 'catalog-type' = 'hadoop', 'warehouse' = '{HERE}/lake');"""


class Catalogs(Story):
    name = "catalogs"

    def scripts(self) -> dict[str, str]:
        settings = [f"SET '{key}' = '{value}';" for key, value in {**SETTINGS, "pipeline.name": "making"}.items()]
        return {"making": "\n".join([*settings, CATALOG, "USE CATALOG default_catalog;", LOG,
                                     "CREATE TABLE lake.db.copied (PRIMARY KEY (k) NOT ENFORCED) AS SELECT k, s FROM log;"])}

    def read(self, output: str) -> list[tuple[int, str]]:
        version = Unpacked(self.folder, output)
        return sorted((k, s) for k, s in version.select("k, s", version.at()))

    def expected(self) -> dict[str, list[tuple[int, str]]]:
        return {"copied": copies(END)}

    def check_cluster(self, test: unittest.TestCase) -> pathlib.Path:
        test.assertIn("as it was", self.weir("sql", "-e", "SHOW CREATE CATALOG lake"))
        test.assertIn("copied", self.weir("sql", "-e", "SHOW TABLES FROM lake.db"))
        return pathlib.Path(super().check_cluster(test))


STORIES = (Catalogs,)
