"""The connectors opensearch and elasticsearch-7 against real servers. Each needs over 1 GB."""

import json
import re
import unittest

import kit
import kit_sink
import kit_values
from cluster import free_port_row, request, wait_for
from servers import Server, soak_only

ROWS_MAX = 1_000_000


@soak_only
class OpenSearch(kit.Described):
    server_name = connector = "opensearch"
    guarantee = "at-least-once"
    rate = 200  # rows pile up while the server starts, and each look reads them all

    @classmethod
    def make_server(cls):
        return Server(cls.server_name, ports=2)

    def ask(self, method, path, body=None):
        """Repeats the request while the index's shard is starting."""
        def answered():
            status, text, _ = request(self.server.address, method, path, body and json.dumps(body).encode(), "application/json", kit.PATIENCE_S)
            return status == 200 and kit_values.json_row(text)

        return wait_for(answered, f"{method} {path}", kit.PATIENCE_S)

    def options(self, target):
        return {"connector": self.connector, "hosts": f"http://{self.server.address}", "index": target.name,
                "sink.delivery-guarantee": self.guarantee}

    def create(self, target):
        self.ask("PUT", f"/{target.name}", {"settings": {"number_of_replicas": 0, "max_result_window": ROWS_MAX}, "mappings": {"dynamic": False}})

    def read(self, target):
        self.ask("POST", f"/{target.name}/_refresh")
        found = self.ask("GET", f"/{target.name}/_search?size={ROWS_MAX}&sort=_doc")  # filter_path would round numbers
        return [hit["_source"] for hit in found["hits"]["hits"]]

    def wrong_options(self, target):
        return [({"connection.path-prefix": "/a/b/c/"}, '"connection.path-prefix"'), ({"index": "{nothing}"}, 'no column "nothing"')]

    def secret_options(self, target):
        return {"username": "nobody", "password": kit.SECRET, "connection.path-prefix": "a/b/c"}


class IndexFaults:
    """No fault of a whole index makes bad rows, which `skip` would lose."""

    rows = tuple({"k": k, "v": k} for k in range(20))

    def skipping(self, target, more=None):
        return self.copy(target, self.rows, {"on-error": "skip", **(more or {})})

    def test_an_index_that_takes_nothing_is_waited_for(self):
        self.start()

        def setting(path, name, wrong, right):
            return [("PUT", path, {"persistent": {name: value}} if "_cluster" in path else {name: value}) for value in (wrong, right)]

        for pattern, (harm, cure) in (
                ("index_closed", [("POST", "/{}/_close", None), ("POST", "/{}/_open", None)]),
                ("index write", setting("/{}/_settings", "index.blocks.write", True, False)),
                ("flood-stage", setting("/{}/_settings", "index.blocks.read_only_allow_delete", True, False)),
                ("cluster read-only", setting("/_cluster/settings", "cluster.blocks.read_only", True, False)),
                ("Limit of total fields", setting("/{}/_settings", "index.mapping.total_fields.limit", 1, 1000))):
            with self.subTest(pattern):
                target = self.target(kit_sink.COLUMNS, self.key)
                self.ask("PUT", f"/{target.name}/_mapping", {"dynamic": True})
                self.ask(harm[0], harm[1].format(target.name), harm[2])
                try:
                    self.submit(self.skipping(target))
                    self.until(lambda: re.search("FINISHED|FAILED|outside.*waiting.*status", self.status()), "the server has refused")
                    self.assertRegex(self.status(), f"outside.*waiting.*{pattern}")
                finally:
                    self.ask(cure[0], cure[1].format(target.name), cure[2])
                self.cluster.wait_state(self.job, "FINISHED", deadline_s=kit.PATIENCE_S)
                self.expect(target, list(self.rows))

    def test_a_fault_of_one_document_is_still_a_bad_row(self):
        self.start()
        target = self.target({"k": "BIGINT", "s": "STRING", "m": "MAP<STRING, INT>", "part": "STRING"}, self.key)
        self.ask("PUT", f"/{target.name}/_mapping", {"dynamic": True, "properties": {"s": {"type": "keyword"}}})
        odd = [{"s": "x" * 40_000}, {"m": {"": 1}}, {"m": {"a": 1, "a.b": 2}}, {"m": {"c.d": 1, "c": 2}}, {"m": {"e..f": 1}}, {"part": "A *"}, {}]
        self.cluster.write("given/rows.json", "".join(json.dumps({"k": k, "part": "", **row}) + "\n" for k, row in enumerate(odd)))
        self.finish(self.copy(target, (), {"on-error": "skip", "index": target.name + "{part}"}))
        self.assertEqual([int(row["k"]) for row in self.read(target)], [len(odd) - 1])

    def test_an_unknown_fault_of_some_documents_is_found(self) -> None:
        self.start()
        target = self.target({"k": "BIGINT", "m": "MAP<STRING, INT>"}, self.key)
        self.ask("PUT", f"/{target.name}/_mapping", {"properties": {"k": {"type": "long"}, "m": {"type": "object", "dynamic": "strict"}}})
        self.cluster.write("given/rows.json", "".join(json.dumps({"k": k, "m": {"a": 1} if k in (0, 3) else {}}) + "\n" for k in range(6)))
        self.finish(self.copy(target, (), {"on-error": "skip"}))
        self.assertEqual(sorted(int(row["k"]) for row in self.read(target)), [1, 2, 4, 5])

    def test_an_index_that_is_set_up_wrongly_ends_the_job(self):
        self.start()
        for pattern, path, body in (("strict_dynamic_mapping", "_mapping", {"dynamic": "strict"}),
                                    ("pipeline with id", "_settings", {"index.default_pipeline": "none_such"})):
            with self.subTest(pattern):
                target = self.target(kit_sink.COLUMNS, self.key)
                self.ask("PUT", f"/{target.name}/{path}", body)
                self.fails(self.skipping(target), pattern)
        alias = f"{target.name}_both"
        for target in (self.target(kit_sink.COLUMNS, self.key) for _ in range(2)):
            self.ask("PUT", f"/{target.name}/_alias/{alias}")
        self.addCleanup(self.ask, "PUT", "/_cluster/settings", {"persistent": {"action.auto_create_index": None}})
        for index, pattern, creates in ((alias, "no write index", True), ("_wrong", "Invalid index name", True), ("absent", "no such index", False)):
            with self.subTest(pattern):
                self.ask("PUT", "/_cluster/settings", {"persistent": {"action.auto_create_index": creates}})
                self.fails(self.skipping(target, {"index": index}), f'{pattern}.*"index"')


class OpenSearchByKey(OpenSearch, IndexFaults, kit_sink.ByVersion, unittest.TestCase):
    protection = "search.no_version"

    def test_bad_items_and_bad_ids_are_skipped_alone_and_a_dead_host_is_passed_over(self):
        self.start()
        target = self.target({"k": "BIGINT", "id": "STRING"}, "id")
        self.ask("PUT", f"/{target.name}/_mapping", {"properties": {"k": {"type": "short"}}})
        good = [{"k": k, "id": str(k)} for k in range(1000)]
        self.fails(self.copy(target, [{"k": 70_000, "id": "large"}]), "mapper_parsing_exception")
        more = {"on-error": "skip", "hosts": f"http://127.0.0.1:{free_port_row(1)};http://{self.server.address}/"}
        self.finish(self.copy(target, [{"k": 70_000, "id": "large"}, {"k": 1, "id": "5" * 600}, {"k": 2, "id": ""}, *good], more))
        self.expect(target, good)


class ElasticsearchExactlyOnce(OpenSearch, IndexFaults, kit_sink.ExactlyOnce, unittest.TestCase):
    server_name, connector = "elasticsearch", "elasticsearch-7"
    guarantee = "exactly-once"
    protection = "sink.no_names"

    def test_documents_with_a_type(self) -> None:
        """Elasticsearch 7 still takes the requests of version 6."""
        self.start()
        target, rows = self.target({"k": "BIGINT"}), [{"k": 1}, {"k": 2}]
        self.finish(self.copy(target, rows, {"connector": "elasticsearch-6", "document-type": "boat", "index": f"{target.name}-6"}))
        self.ask("POST", f"/{target.name}-6/_refresh")
        hits = self.ask("GET", f"/{target.name}-6/_search?sort=k")["hits"]["hits"]
        self.assertEqual([(hit["_type"], int(hit["_source"]["k"])) for hit in hits], [("boat", 1), ("boat", 2)])

    def test_owed_rows_follow_corrected_hosts(self):
        self.start()
        target = self.target({"k": "BIGINT"})
        log = self.cluster.write("logs/a.log", "".join(f'{{"k": {k}}}\n' for k in range(100)))
        source = kit.create_table("log", target.columns, {"connector": "filesystem", "path": log, "source.tail": "true", "format": "json"})
        copy = "INSERT INTO outside SELECT k FROM log;"
        self.submit([source, self.outside(target, {"hosts": f"http://127.0.0.1:{free_port_row(1)}"}), copy])
        self.until(lambda: "100 rows held" in self.status(), "the sink has the rows")
        self.await_checkpoint()
        self.await_checkpoint()
        self.cancel("--now")
        savepoint = self.cluster.weir("savepoint", "--from", self.job, timeout_s=kit.PATIENCE_S).stdout.strip()
        self.submit([source, self.outside(target), copy], {"execution.state-recovery.path": savepoint})
        self.until(lambda: len(self.read(target)) >= 100, "the owed rows are written")
        self.stop_job()
        self.assertEqual(sorted(row["k"] for row in self.read(target)), list(range(100)))
