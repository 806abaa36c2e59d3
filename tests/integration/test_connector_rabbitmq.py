"""The connector rabbitmq against RabbitMQ. Pika writes and reads the other side."""

import contextlib
import importlib
import sys
import unittest

import kit
import kit_sink
import kit_source
import kit_values
from servers import Server, soak_only


class RabbitMq(kit.Described):
    @classmethod
    def make_server(cls):
        sys.path.append("/usr/lib/python3/dist-packages")  # this Python may not be Debian's
        cls.pika = importlib.import_module("pika")
        cls.consumed = {}
        return Server("rabbitmq", ports=3)

    @contextlib.contextmanager
    def channel(self):
        parameters = self.pika.ConnectionParameters("127.0.0.1", self.server.port, stack_timeout=kit.PATIENCE_S)
        with self.pika.BlockingConnection(parameters) as connection:
            yield connection.channel()

    def options(self, target):
        return {"connector": "rabbitmq", "url": f"amqp://{self.server.address}/%2F", "queue": target.name, "format": "json"}

    def create(self, target):
        self.consumed[target.name] = []
        with self.channel() as channel:
            channel.queue_declare(target.name, durable=True)

    def write(self, target, rows):
        with self.channel() as channel:
            channel.tx_select()
            for row in rows:
                properties = self.pika.BasicProperties(content_type="application/json", headers={"a": [1]}, priority=1,
                                                       delivery_mode=2, message_id=row.get("id"))
                channel.basic_publish("", target.name, kit_values.json_line(row), properties)
            channel.tx_commit()

    def read(self, target):
        with self.channel() as channel:
            count = channel.queue_declare(target.name, passive=True).method.message_count
            for left, (delivery, properties, body) in zip(range(count, 0, -1), channel.consume(target.name), strict=False):
                self.consumed[target.name].append({**kit_values.json_row(body), "id": properties.message_id})
                if left == 1:
                    channel.basic_ack(delivery.delivery_tag, multiple=True)
        return self.consumed[target.name]

    def wrong_options(self, target):
        return [({"queue": "nothing"}, "no queue 'nothing'.*correct 'queue'"), ({"queue": None}, "`queue` is missing"),
                ({"url": f"amqp://{self.server.address}/nowhere"}, "virtual host in 'url'"),
                (self.secret_options(target), "check 'username', 'password'")]

    def secret_options(self, target):
        return {"username": "guest", "password": kit.SECRET}


@soak_only
class RabbitMqSource(RabbitMq, kit_source.Stream, unittest.TestCase):
    def test_metadata_and_long_messages(self):
        self.start()
        target = self.target({"s": "STRING", "id": "STRING METADATA FROM 'message-id'", "routing-key": "STRING METADATA",
                              "exchange": "STRING METADATA", "redelivered": "BOOLEAN METADATA"})
        columns = {"k": "INT", "id": "STRING", "route": "STRING", "again": "BOOLEAN"}
        self.write(target, [{"s": "x" * 2_000_000}, {"s": "x" * 500_000, "id": "long"}, {"s": "x"}])
        self.submit([self.outside(target, {"on-error": "skip", "scan.parallelism": 2}), self.files("taken", columns),
                     "INSERT INTO taken SELECT CHAR_LENGTH(s), id, `exchange` || `routing-key`, redelivered FROM outside;"],
                    {"record.bytes.max": "1 mb"})
        self.until(lambda: len(self.in_files("taken", columns)) >= 2, "the messages are read")
        self.assertEqual(sorted(tuple(row.values()) for row in self.in_files("taken", columns)),
                         [(1, None, target.name, False), (500_000, "long", target.name, False)])


@soak_only
class RabbitMqSink(RabbitMq, kit_sink.AtLeastOnce, unittest.TestCase):
    def stream(self, settings=None, rate=200):  # on a busy machine, the broker and Pika manage little more
        super().stream(settings, rate)

    def test_a_message_that_no_queue_takes_is_a_bad_row(self):
        self.start()
        target = self.target({"k": "BIGINT", "routing-key": "STRING METADATA", "message-id": "STRING METADATA"})
        with self.channel() as channel:
            channel.queue_bind(target.name, "amq.direct", "bound")
        given = self.files("given", {"k": "BIGINT"}, [{"k": k} for k in range(1000)])
        insert = "INSERT INTO outside SELECT k, IF(k = 617, 'loose', 'bound'), CAST(k AS STRING) FROM given;"
        self.finish([given, self.outside(target, {"exchange": "amq.direct", "on-error": "skip"}), insert])
        self.assertEqual(self.read(target), [{"k": k, "id": str(k)} for k in range(1000) if k != 617])
        self.fails([given, self.outside(target, {"exchange": "amq.direct"}), insert], "no queue takes")

    def test_a_full_queue_is_waited_for(self):
        self.start()
        with self.channel() as channel:
            channel.queue_delete(self.streamed.name)
            channel.queue_declare(self.streamed.name, arguments={"x-max-length": 60, "x-overflow": "reject-publish"})
        rows = [{"k": k, "v": k} for k in range(100)]
        self.submit(self.copy(self.streamed, rows))
        self.await_waiting()
        self.expect(self.streamed, rows)
