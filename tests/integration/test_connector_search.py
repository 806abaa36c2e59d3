"""The connectors opensearch and elasticsearch-7 against real servers. Each needs over 1 GB, so only the soak runs them."""

import json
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


class OpenSearchByKey(OpenSearch, kit_sink.ByVersion, unittest.TestCase):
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


class ElasticsearchExactlyOnce(OpenSearch, kit_sink.ExactlyOnce, unittest.TestCase):
    server_name, connector = "elasticsearch", "elasticsearch-7"
    guarantee = "exactly-once"
    protection = "sink.no_names"
