"""Rows go through kinesis and pubsub and back in each format, also those that have no bytes there."""

import base64
import subprocess
import unittest

import kit
import test_connector_kinesis as kinesis
import test_connector_pubsub as pubsub
from servers import large, soak_only

PROTO = 'syntax = "proto3"; message Reading { int64 k = 1; string s = 2; optional double size = 3; }'
READINGS = {"k": "BIGINT", "s": "STRING", "size": "DOUBLE"}
# In protobuf the first row has no bytes at all.
ROWS = [{"k": 0, "s": "", "size": None}, {"k": -1, "s": "grün\n\0", "size": 1.5}, {"k": 2, "s": "x" * 70_000, "size": 0.0}]


class Formats:
    start_position = None

    def there_and_back(self, columns, rows, options):
        target = self.target(columns)
        self.finish([self.files("given", columns, rows), self.outside(target, options), "INSERT INTO outside SELECT * FROM given;"])
        self.submit([self.outside(target, {**options, "source.init.position": self.start_position}), self.files("taken", columns),
                     "INSERT INTO taken SELECT * FROM outside;"], kit.NO_RESTART)
        self.until(lambda: len(self.in_files("taken", columns)) >= len(rows), "the rows are read")
        self.assertCountEqual(self.in_files("taken", columns), rows)

    def test_avro(self):
        self.start()
        self.there_and_back(READINGS, ROWS, {"format": "avro"})

    def test_protobuf_with_a_message_of_no_bytes(self):
        self.start()
        self.cluster.write("reading.proto", PROTO)
        subprocess.run(["protoc", "reading.proto", "--descriptor_set_out=reading.desc"], cwd=self.cluster.folder, check=True)
        descriptors = base64.encodebytes((self.cluster.folder / "reading.desc").read_bytes()).decode()
        self.there_and_back(READINGS, ROWS, {"format": "protobuf", "protobuf.message-class-name": "Reading",
                                             "protobuf.descriptor-set": descriptors})

    def test_csv_of_one_column(self):
        self.start()
        self.there_and_back({"s": "STRING"}, [{"s": "a"}, {"s": ""}, {"s": "b,\n"}], {"format": "csv"})

    def test_csv_of_one_number(self):
        self.start()
        self.there_and_back({"k": "INT"}, [{"k": 1}, {"k": None}, {"k": 2}], {"format": "csv"})

    def test_raw(self):
        self.start()
        self.there_and_back({"s": "STRING"}, [{"s": "a"}, {"s": ""}, {"s": "b,\n"}], {"format": "raw"})


@soak_only
class KinesisFormats(kinesis.Kinesis, Formats, kit.Stand, unittest.TestCase):
    start_position = "TRIM_HORIZON"


@large
class PubSubFormats(pubsub.PubSub, Formats, kit.Stand, unittest.TestCase):
    pass
