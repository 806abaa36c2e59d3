"""The connector pubsub against the stand-in of tests/servers/pubsub, whose JSON port is the other client."""

import base64
import collections
import datetime
import http.client
import json
import re
import struct
import unittest

import kit
import kit_sink
import kit_source
import kit_values
from cluster import ROOT
from servers import Server, large, output_of

INVALID_ARGUMENT, PERMISSION_DENIED, UNAVAILABLE = 3, 7, 14
OUTAGES = (1, 2, 4, 8, 10, 13, 14, 15)  # the statuses of gRPC after which a call can still succeed
TOPICS, SUBSCRIPTIONS = "projects/test/topics/", "projects/test/subscriptions/"


def message(row, **more):
    return {"data": base64.b64encode(kit_values.json_line(row).encode()).decode(), **more}


class PubSub(kit.Described):
    server_name = "pubsub"

    @classmethod
    def make_server(cls):
        cls.consumed = {}
        return Server("pubsub", ports=3)

    def setUp(self):
        super().setUp()
        self.control()

    def call(self, method, **request):
        connection = http.client.HTTPConnection("127.0.0.1", self.server.port + 2, timeout=kit.PATIENCE_S)
        try:
            connection.request("POST", f"/{method}", json.dumps(request).encode())
            answer = connection.getresponse()
            body = answer.read()
        finally:
            connection.close()
        self.assertEqual(answer.status, 200, body)
        return json.loads(body)

    def control(self, **wishes):
        self.call("Control", **wishes)

    def calls(self, method):
        """How often Weir has called it."""
        return self.call("Calls").get(method, 0)

    def await_calls(self, method, count):
        goal = self.calls(method) + count
        self.until(lambda: self.calls(method) >= goal, f"{count} further calls of {method}")

    def options(self, target):
        return {"connector": "pubsub", "endpoint": f"http://{self.server.address}", "project": "test", "topic": target.name,
                "subscription": target.name, "format": "json"}

    def tls(self, **login):
        return {"endpoint": f"https://127.0.0.1:{self.server.port + 1}", "http.security.cert.server": self.server.folder / "cert.pem",
                **{f"credentials.{name}": f"${{file:{path}}}" for name, path in login.items()}}

    def key_file(self, name="key"):
        """Makes a service account. Returns its key file and its public key."""
        private = output_of("openssl", "genpkey", "-algorithm", "RSA", "-pkeyopt", "rsa_keygen_bits:2048")
        account = {"type": "service_account", "client_email": "weir@example.test", "private_key_id": "key-1", "private_key": private}
        return self.cluster.write(f"{name}.json", json.dumps(account, indent=2)), output_of("openssl", "pkey", "-pubout", stdin=private)

    def create(self, target):
        self.consumed[target.name] = []
        self.call("CreateTopic", name=TOPICS + target.name)
        self.call("CreateSubscription", name=SUBSCRIPTIONS + target.name, topic=TOPICS + target.name, ackDeadlineSeconds=10)

    def publish(self, target, messages):
        return self.call("Publish", topic=TOPICS + target.name, messages=messages)["messageIds"]

    def write(self, target, rows):
        self.publish(target, [message(row) for row in rows])

    def messages(self, target):
        """All that were ever published, in their order, which pstest's ids tell."""
        name = SUBSCRIPTIONS + target.name
        pulled = self.call("Pull", subscription=name, maxMessages=1_000_000, returnImmediately=True).get("receivedMessages", [])
        if pulled:
            self.call("Acknowledge", subscription=name, ackIds=[one["ackId"] for one in pulled])
        for found in sorted((one["message"] for one in pulled), key=lambda found: int(found["messageId"][1:])):
            self.consumed[target.name].append({**found, "row": kit_values.json_row(base64.b64decode(found["data"]))})
        return self.consumed[target.name]

    def read(self, target):
        return [found["row"] for found in self.messages(target)]

    def wrong_options(self, target):
        kind = self.reads_or_writes
        other_key, _ = self.key_file()
        cut_key = self.cluster.write("cut.json", re.sub(r"KEY-----\\n.{40}", r"KEY-----\\n", other_key.read_text(), count=1))
        text = self.cluster.write("text", "two\nlines")
        return [({kind: "nothing"}, f"the {kind} projects/test/{kind}s/nothing does not exist.*correct 'project' or '{kind}'"),
                ({kind: None}, f"`{kind}` is missing"), ({kind: TOPICS + "x"}, "expected its id alone"),
                ({"endpoint": self.server.address}, "endpoint: expected https://HOST"),
                ({"endpoint": f"http://{self.server.address}/v1"}, "endpoint: expected https://HOST"),
                (self.secret_options(target), "the credentials are refused; check 'credentials.key'"),
                (self.tls(), "the credentials are missing"), (self.tls(key=other_key), "the credentials are refused"),
                (self.tls(key=cut_key), "no RSA key"), (self.tls(key=text), "expected the JSON key file"),
                (self.tls(token=text), "expected an access token alone"), (self.tls(key=text, token=text), "not both"),
                ({**self.tls(), "http.security.cert.server": None}, "certificate.*http.security.cert.server")]

    def secret_options(self, target):
        return {"credentials.token": kit.SECRET}

    def await_state(self, pattern):
        self.until(lambda: re.search(pattern, self.status()), f"`weir status` says {pattern}")


@large
class PubSubSource(PubSub, kit_source.Stream, unittest.TestCase):
    reads_or_writes = "subscription"

    def read_with(self, more, settings=None):
        self.streamed = self.target(kit_source.COLUMNS)
        self.submit(self.reading(self.streamed, more), settings)

    def await_rows(self):
        self.until(lambda: len(self.in_files("taken", kit_source.COLUMNS)) >= self.written, "the rows are read")

    def test_metadata(self):
        self.start()
        target = self.target({"k": "BIGINT", "message-id": "STRING METADATA", "ordering-key": "STRING METADATA",
                              "attributes": "MAP<STRING, STRING> METADATA", "publish-time": "TIMESTAMP_LTZ(3) METADATA"})
        columns = {"k": "BIGINT", "id": "STRING", "key": "STRING", "n": "INT", "a": "STRING", "at": "TIMESTAMP_LTZ(3)"}
        before = datetime.datetime.now(datetime.UTC) - datetime.timedelta(milliseconds=1)
        attributes = {"z": "x" * 200, "a": "grün", "empty": "", **{f"n{n}": "v" for n in range(97)}}
        ids = self.publish(target, [message({"k": 0}), message({"k": 1}, attributes=attributes, orderingKey="car 7")])
        after = datetime.datetime.now(datetime.UTC)
        fields = "k, `message-id`, `ordering-key`, CARDINALITY(attributes), attributes['a'], `publish-time`"
        self.submit([self.outside(target), self.files("taken", columns), f"INSERT INTO taken SELECT {fields} FROM outside;"])
        self.until(lambda: len(self.in_files("taken", columns)) >= 2, "the messages are read")
        rows = sorted(tuple(row.values()) for row in self.in_files("taken", columns))
        self.assertEqual([row[:-1] for row in rows], [(0, ids[0], None, 0, None), (1, ids[1], "car 7", 100, "grün")])
        self.assertTrue(all(before <= row[-1] <= after for row in rows), rows)

    def test_long_messages_by_tls_with_a_key(self):
        """Together they are more than an answer may have, and one is more than a record may have."""
        self.start()
        key, public = self.key_file()
        self.control(PublicKey=public)
        target, columns = self.target({"s": "STRING"}), {"k": "INT"}
        self.write(target, [{"s": "x" * 3_000_000}, *({"s": "x" * (900_000 + k)} for k in range(20))])
        self.submit([self.outside(target, {**self.tls(key=key), "on-error": "skip"}), self.files("taken", columns),
                     "INSERT INTO taken SELECT CHAR_LENGTH(s) FROM outside;"], {"record.bytes.max": "1 mb"})
        expected = {900_000 + k for k in range(20)}
        self.until(lambda: {row["k"] for row in self.in_files("taken", columns)} == expected, "the messages are read")

    def test_a_message_is_acknowledged_only_when_the_inbox_has_it(self):
        """The disk stands still for longer than the subscription's deadline, and then the TaskManager dies."""
        before = self.calls("Acknowledge")
        doomed = self.start(failpoint="inbox.before_write:1:stall:600000")
        self.read_with({})
        self.feed(100)
        self.await_calls("ModifyAckDeadline", 4)
        self.assertEqual(self.messages(self.streamed), [], "the deadlines have passed")
        self.assertEqual(self.calls("Acknowledge"), before)
        doomed.kill()
        self.add_taskmanager()
        self.repeats = False
        self.judge()

    def test_back_pressure_leaves_messages_with_the_server_and_repeats_none(self):
        self.start()
        target = self.target(kit_sink.TEXTS)
        self.write(target, [{"k": k, "s": "x" * 500} for k in range(20_000)])
        sink = self.target(kit_sink.TEXTS)
        self.control(Fail={"Publish": UNAVAILABLE})
        self.submit([self.outside(target, {"inbox.bytes.max": "1 mb"}), kit.create_table("copy", sink.columns, self.options(sink)),
                     "INSERT INTO `copy` SELECT * FROM outside;"])
        self.await_calls("ModifyAckDeadline", 2)
        pulls = self.calls("Pull")
        self.await_calls("ModifyAckDeadline", 12)
        self.assertEqual(self.calls("Pull"), pulls)
        self.control()
        self.until(lambda: len({row["k"] for row in self.read(sink)}) == 20_000, "every row is copied")
        self.assertEqual(len(self.read(sink)), 20_000)

    def test_an_idle_subscription_is_no_outage(self):
        taskmanager = self.start()
        self.control(LongPulls=True, Token="t0ken")
        self.read_with({**self.tls(token=self.cluster.write("token", "t0ken\n")), "scan.parallelism": 2})
        self.await_calls("Pull", 6)
        self.control(Resets=True, Token="t0ken")
        self.await_calls("Reset", 2)
        self.control(Token="t0ken")
        self.repeats = False
        self.judge()
        self.assertNotIn("server_failing", taskmanager.log_path.read_text())

    def test_acknowledgements_outlast_an_outage_and_their_own_refusal(self):
        taskmanager = self.start()
        self.control(Fail={"Acknowledge": UNAVAILABLE})
        self.read_with({})
        self.feed(100)
        self.await_waiting()
        self.control(Fail={"Acknowledge": INVALID_ARGUMENT})
        self.until(lambda: "pubsub_ids_refused" in taskmanager.log_path.read_text(), "the refusal is logged")
        self.control()
        self.judge()
        self.assertEqual(self.restarts(), 0)

    def test_a_deleted_topic_or_subscription_is_named(self):
        taskmanager = self.start()
        self.streamed = self.target(kit_source.COLUMNS)
        self.feed(10)
        self.call("DeleteTopic", topic=TOPICS + self.streamed.name)
        self.submit(self.reading(self.streamed))
        self.await_rows()
        self.assertRegex(taskmanager.log_path.read_text(), f"pubsub_topic_deleted.*{SUBSCRIPTIONS}{self.streamed.name}")
        self.call("DeleteSubscription", subscription=SUBSCRIPTIONS + self.streamed.name)
        self.await_state(f"(?s)FAILED.*{SUBSCRIPTIONS}{self.streamed.name} does not exist or was deleted")

    def test_missing_rights_are_named(self):
        self.start()
        self.control(Fail={"GetSubscription": PERMISSION_DENIED})
        self.read_with({})
        self.feed(10)
        self.await_rows()
        self.control(Fail={"GetSubscription": PERMISSION_DENIED, "Pull": PERMISSION_DENIED})
        self.await_state("waiting.*roles/pubsub.subscriber: 100% as the test wishes")
        self.control()
        self.judge()


@large
class PubSubSink(PubSub, kit_sink.AtLeastOnce, kit_sink.BadRows, unittest.TestCase):
    reads_or_writes = "topic"

    def refuse(self, target, k):
        self.control(Refuse=f'"k":{k},')

    def stream_with(self, more):
        self.submit([kit.NUMBERS.format(rate=self.rate), self.outside(self.streamed, more), f"INSERT INTO outside {self.query};"])

    def test_no_outage_makes_a_row_bad(self):
        self.start()
        self.stream_with({"on-error": "skip"})
        for status in (*OUTAGES, PERMISSION_DENIED):
            self.control(Fail={"Publish": status})
            self.await_calls("Publish", 2)
            self.control()
            self.advance()
        self.repeats = False
        self.judge()
        self.assertEqual(self.restarts(), 0)

    def test_an_id_names_one_row_whatever_dies(self):
        self.die_at("writer.after_answer")
        self.await_checkpoint()
        self.judge()
        rows = collections.defaultdict(set)
        for found in self.messages(self.streamed):
            rows[found["attributes"]["weir-id"]].add(found["row"]["k"])
        self.assertEqual({len(keys) for keys in rows.values()}, {1})
        self.assertEqual(len({name.rsplit("-", 1)[0] for name in rows}), 2, "each attempt has ids of its own")

    def test_ordering_keys_and_attributes_by_tls_with_a_key(self):
        self.start()
        key, public = self.key_file()
        self.control(PublicKey=public, Refuse='"k":1617}', Fail={"GetTopic": PERMISSION_DENIED})
        target = self.target({"k": "BIGINT", "ordering-key": "STRING METADATA", "attributes": "MAP<STRING, STRING> METADATA"})
        insert = """INSERT INTO outside SELECT k,
            CASE WHEN k = 5 THEN REPEAT('x', 1025) WHEN MOD(k, 40) > 0 THEN CAST(MOD(k, 40) AS STRING) END,
            CASE k WHEN 6 THEN MAP['Google', 'x'] WHEN 7 THEN MAP['a', REPEAT('x', 1025)] WHEN 8 THEN MAP['a', CAST(NULL AS STRING)]
                   WHEN 9 THEN MAP['id', 'own'] ELSE MAP['a', CAST(k AS STRING)] END FROM given;"""
        connections = self.calls("Connect")
        self.finish([self.files("given", {"k": "BIGINT"}, [{"k": k} for k in range(3000)]),
                     self.outside(target, {**self.tls(key=key), "on-error": "skip", "sink.id-attribute": "id"}), insert])
        found, expected = collections.defaultdict(list), collections.defaultdict(list)
        for one in self.messages(target):
            k = one["row"]["k"]
            found[one.get("orderingKey", "0")].append((k, one["attributes"].get("a"), one["attributes"]["id"].rsplit("-", 1)[-1]))
        for k in sorted(set(range(3000)) - {5, 6, 7, 8, 1617}):
            expected[str(k % 40)].append((k, None, "own") if k == 9 else (k, str(k), str(k)))
        self.assertEqual(found, expected)
        self.assertLessEqual(self.calls("Connect") - connections, 17, "one for each lane, and one at submission")

    def test_requests_stay_within_ten_megabytes(self):
        """The attributes of 1,000 rows are more than that, and so is one row."""
        self.start()
        target = self.target({"k": "BIGINT", "s": "STRING", "attributes": "MAP<STRING, STRING> METADATA"})
        attributes = ", ".join(f"'a{n}', REPEAT('x', 1024)" for n in range(20))
        statements = [self.files("given", {"k": "BIGINT"}, [{"k": k} for k in range(1000)]), "SET 'record.bytes.max' = '16 mb';",
                      self.outside(target, {**self.tls(token=self.cluster.write("token", "t0ken")), "on-error": "skip"}),
                      f"""INSERT INTO outside SELECT k, REPEAT('x', CASE k WHEN 1 THEN 9900000 WHEN 2 THEN 9990000 ELSE 1 END),
                          MAP[{attributes}] FROM given;"""]
        self.control(Token="t0ken")
        self.finish(statements)
        self.assertEqual([(row["k"], len(row["s"])) for row in self.read(target)],
                         [(k, 9_900_000 if k == 1 else 1) for k in range(1000) if k != 2])
        self.fails([statement.replace("'skip'", "'fail'") for statement in statements], "bytes are too many.*10000000 bytes")

    def test_a_changed_token_is_found(self):
        self.start()
        self.control(Token="first-t0ken")
        self.stream_with(self.tls(token=self.cluster.write("token", "first-t0ken\n")))
        self.advance()
        self.control(Token="second-t0ken")
        self.await_state("waiting.*the credentials are refused")
        self.cluster.write("token", "second-t0ken\n")
        self.judge()
        self.assertEqual(self.restarts(), 0)

    def test_a_signed_token_is_renewed_before_it_expires(self):
        self.start().stop()
        key, public = self.key_file()
        offset, library = self.cluster.folder / "offset", self.cluster.folder / "clock.so"
        offset.write_bytes(struct.pack("q", 0))
        output_of("gcc", "-shared", "-fPIC", "-D_GNU_SOURCE", "-o", library, ROOT / "tests" / "chaos" / "chaos_clock.c")
        # This build has no sanitizer, which would refuse the library.
        taskmanager = self.cluster.start_taskmanager({"LD_PRELOAD": str(library), "CHAOS_CLOCK": str(offset)}, build=kit.FAILPOINTS)
        self.control(PublicKey=public)
        self.stream_with(self.tls(key=key))
        for ahead_s in (1900, 3800):  # the first token is refused after 3,540 s
            self.advance()
            self.control(PublicKey=public, AheadS=ahead_s)
            with offset.open("r+b") as file:
                file.write(struct.pack("q", ahead_s))
            self.await_calls("Publish", 2)
        self.judge()
        self.assertNotIn("server_failing", taskmanager.log_path.read_text())

    def test_a_deleted_topic_is_named(self):
        self.start()
        self.stream_with({"on-error": "skip"})
        self.advance()
        self.call("DeleteTopic", topic=TOPICS + self.streamed.name)
        self.await_state(f"(?s)RUNNING.*waiting.*{TOPICS}{self.streamed.name} does not exist or was deleted")
