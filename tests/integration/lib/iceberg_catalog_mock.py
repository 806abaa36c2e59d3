"""An Iceberg REST catalog in memory, with the habits of servers that no package has.

Nessie's and Polaris's follow their source code. Glue's and S3 Tables' follow their manuals and the responses that users report."""

import copy
import json
import threading
import time
import urllib.parse
import uuid
from typing import Any

from aws_stand_ins import Answer, Issuer, Request, Service
from iceberg_files import Json, Version


def refusal(status: int, message: str) -> Answer:
    return status, json.dumps({"error": {"code": status, "type": "Refusal", "message": message}})


class Catalog(Service):
    """`vendor` is glue, polaris, nessie, s3tables, or plain. It has one namespace, `db`."""

    def __init__(self, vendor: str, warehouse: str, issuer: Issuer | None = None) -> None:
        super().__init__()
        self.vendor, self.warehouse, self.issuer = vendor, warehouse, issuer
        self.root = {"glue": "/iceberg", "nessie": "/iceberg/dev"}.get(vendor, "") + "/v1/"
        self.lock = threading.Lock()
        self.tables: dict[str, Json] = {}
        self.namespace: dict[str, str] = {}  # its properties
        self.config: dict[str, str] = {}  # of each table
        self.refuses_commits: Answer | None = None

    def version(self, name: str) -> Version:
        with self.lock:
            return Version(copy.deepcopy(self.tables.get(name, {})))

    def loaded(self, name: str) -> Answer:
        table = copy.deepcopy(self.tables[name])
        if self.vendor == "nessie":
            table["properties"]["gc.enabled"] = "false"
            table["snapshots"] = [{key: value for key, value in last.items() if key != "parent-snapshot-id"} for last in table["snapshots"][-1:]]
            table["snapshot-log"] = table["snapshot-log"][-1:]
        return 200, json.dumps({"metadata-location": f"{table['location']}/metadata/current.json", "metadata": table, "config": self.config})

    def create(self, body: Json) -> Answer:
        name = body["name"]
        if self.vendor == "glue" and "location" not in body:
            return refusal(400, "Location information cannot be null while creating an iceberg table")
        if name in self.tables:
            return refusal(409, "the table exists")
        self.tables[name] = {
            "format-version": 2, "table-uuid": str(uuid.uuid4()), "location": body.get("location", f"{self.warehouse}/{name}"),
            "last-sequence-number": 0, "last-updated-ms": int(time.time() * 1000), "last-column-id": len(body["schema"]["fields"]),
            "current-schema-id": 0, "schemas": [{**body["schema"], "schema-id": 0}], "default-spec-id": 0, "partition-specs": [body["partition-spec"]],
            "properties": body["properties"], "refs": {}, "snapshots": [], "snapshot-log": []}
        return self.loaded(name)

    def commit(self, name: str, body: Json) -> Answer:
        table = self.tables[name]
        for need in (need for need in body["requirements"] if "ref" in need):
            if self.vendor == "nessie" and need["ref"] != "main":
                return refusal(409, f"the ref {need['ref']} is not main")
            if table["refs"].get(need["ref"], {}).get("snapshot-id") != need["snapshot-id"]:
                return refusal(409, "the ref has moved")
        for update in body["updates"]:
            if update["action"] == "add-snapshot":
                table["snapshots"].append(update["snapshot"])
                table["last-sequence-number"] = update["snapshot"]["sequence-number"]
            elif update["action"] == "set-snapshot-ref":
                table["refs"][update["ref-name"]] = {"type": update["type"], "snapshot-id": update["snapshot-id"]}
                table["current-snapshot-id"] = table["refs"]["main"]["snapshot-id"]
            elif update["action"] == "set-properties":
                table["properties"].update(update["updates"])
        return self.loaded(name)

    def drop(self, name: str, purges: bool) -> Answer:
        if purges != (self.vendor == "s3tables"):
            return refusal(400, f"purgeRequested cannot be {purges}")
        del self.tables[name]
        return 204, ""

    def answer_table(self, name: str, request: Request, body: Any) -> Answer:
        if name not in self.tables:
            return refusal(400 if self.vendor == "glue" and "$" in name else 404, "there is no such table")
        if self.vendor == "polaris" and "vended-credentials" in request.headers.get("x-iceberg-access-delegation", ""):
            return refusal(400, "credentials were asked for, and the catalog has none")
        if request.method == "DELETE":
            return self.drop(name, request.query["purgeRequested"] == "true")
        return (self.refuses_commits or self.commit(name, body)) if body else self.loaded(name)

    def answer(self, request: Request) -> Answer:
        if self.issuer:
            self.users.append(self.issuer.check(request, self.vendor))
        if not request.url.path.startswith(self.root):
            return 404, "no such endpoint"
        path = [urllib.parse.unquote(part) for part in request.url.path.removeprefix(self.root).split("/")]
        body = json.loads(request.body or "null")
        with self.lock:
            if path == ["config"]:
                return 200, json.dumps({"defaults": {}, "overrides": {"nessie.is-nessie-catalog": "true"} if self.vendor == "nessie" else {}})
            if len(path) < 3:
                return 200, json.dumps({"namespaces": [["db"]]} if len(path) == 1 else {"namespace": ["db"], "properties": self.namespace})
            if len(path) == 3:
                return self.create(body) if body else (200, json.dumps({"identifiers": [{"namespace": ["db"], "name": name} for name in self.tables]}))
            return self.answer_table(path[3], request, body)
