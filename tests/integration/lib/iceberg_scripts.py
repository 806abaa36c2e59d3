"""Runs scripts that use an Iceberg catalog named `lake`."""

import json
import re
from collections.abc import Mapping
from typing import Any

import kit
from iceberg_writing import Writing


def define(options: Mapping[str, object]) -> str:
    return "CREATE CATALOG lake WITH ('type' = 'iceberg', " + ", ".join(f"'{key}' = '{value}'" for key, value in options.items()) + ");"


class Scripts(Writing):
    def script(self, text: str) -> list[str]:
        return [define(self.catalog()), "SET 'table.dml-sync' = 'true';", text]

    def do(self, text: str) -> None:
        self.finish(self.script(text))

    def post(self, text: str, **members: object) -> Any:
        status, answer = self.cluster.http("POST", "/sql", json.dumps({"text": define(self.catalog()) + text, **members}).encode(), "application/json")
        self.assertEqual(status, 200, answer)
        return json.loads(answer)

    def shown(self, text: str) -> list[str]:
        """The names that a SHOW lists."""
        return [value for row in self.post(text)["results"][-1]["rows"] for name, value in row.items() if name != "op"]

    def selected(self, text: str) -> list[str]:
        """The sorted rows of the script's queries, which must only insert."""
        result = self.weir_run(self.script(text), kit.NO_RESTART)
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
        return sorted(re.findall(r"^\+I\[(.*)\]$", result.stdout, re.MULTILINE))
