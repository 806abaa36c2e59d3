"""peer_jobs.py bytewax|quix|feed|read windows|stateful BROKER INPUT OUTPUT ROWS, as python_bench.py describes them."""

import operator
import pathlib
import sys
from datetime import UTC, datetime, timedelta
from importlib import import_module
from typing import Any

engine, kind, broker, source, sink, rows = sys.argv[1:]
orjson = import_module("orjson")
WINDOW = timedelta(seconds=10)
CONSUMER = {"fetch.queue.backoff.ms": "10"}


def run_bytewax() -> None:
    op, windowing, kafka, recovery = (import_module(f"bytewax.{name}") for name in ("operators", "operators.windowing", "connectors.kafka", "recovery"))
    epoch = datetime.fromtimestamp(0, UTC)

    class Meter(op.StatefulBatchLogic):  # type: ignore[name-defined]
        def __init__(self, total: int | None) -> None:
            self.total = total or 0

        def on_batch(self, readings: list[Any]) -> tuple[list[int], bool]:
            totals = []
            for reading in readings:
                self.total += reading["v"]
                if self.total >= 1000:
                    totals.append(self.total)
                    self.total = 0
            return totals, False

        def snapshot(self) -> int:
            return self.total

    flow = import_module("bytewax.dataflow").Dataflow("bench")
    messages = op.input("in", flow, kafka.KafkaSource([broker], [source], tail=False, batch_size=10_000, add_config=CONSUMER))
    keyed = op.flat_map_batch("parse", messages, lambda batch: [(one["k"], one) for one in [orjson.loads(message.value) for message in batch]])
    if kind == "windows":
        # With a constant system time, only records advance the watermark, as in the other engines.
        clock = windowing.EventClock(lambda one: datetime.fromtimestamp(one["ms"] / 1000, UTC), timedelta(0), lambda: epoch, lambda _: None)
        windows = windowing.fold_window("sum", keyed, clock, windowing.TumblingWindower(WINDOW, epoch), int, lambda total, one: total + one["v"],
                                        operator.add, ordered=False)
        totals = op.map_value("total", windows.down, operator.itemgetter(1))
    else:
        totals = op.stateful_batch("meter", keyed, Meter)
    encoded = op.flat_map_batch("encode", totals, lambda batch: [kafka.KafkaSinkMessage(None, orjson.dumps({"k": k, "total": n})) for k, n in batch])
    op.output("out", encoded, kafka.KafkaSink([broker], sink))
    recovery.init_db_dir(pathlib.Path.cwd(), 1)
    import_module("bytewax.testing").run_main(flow, epoch_interval=timedelta(seconds=5), recovery_config=recovery.RecoveryConfig(pathlib.Path.cwd()))


def run_quix() -> None:
    def meter(reading: Any, state: Any) -> Any:
        total = state.get("total", 0) + reading["v"]
        state.set("total", total if total < 1000 else 0)
        return () if total < 1000 else [{"k": reading["k"], "total": total}]

    app = import_module("quixstreams").Application(broker, consumer_group=sink, auto_offset_reset="earliest", commit_interval=5, loglevel="WARNING",
                                                   use_changelog_topics=False, consumer_extra_config=CONSUMER)
    readings = app.dataframe(app.topic(source, timestamp_extractor=(lambda value, *_: value["ms"]) if kind == "windows" else None))
    if kind == "windows":
        windows = readings.tumbling_window(WINDOW).agg(total=import_module("quixstreams.dataframe.windows").Sum("v")).final()
        totals = windows.apply(lambda window, key, *_: {"k": key.decode(), "total": window["total"]}, metadata=True)
    else:
        totals = readings.apply(meter, stateful=True, expand=True)
    totals.to_topic(app.topic(sink))
    app.run(count=int(rows), timeout=30, collect=False)


def feed() -> None:
    producer = import_module("confluent_kafka").Producer({"bootstrap.servers": broker, "queue.buffering.max.messages": 0, "enable.idempotence": True})
    for line in sys.stdin.buffer:
        producer.produce(source, line.rstrip(), orjson.loads(line)["k"])
    sys.exit(producer.flush(120) > 0)


def read() -> None:
    kafka = import_module("confluent_kafka")
    consumer = kafka.Consumer({"bootstrap.servers": broker, "group.id": "read", "enable.partition.eof": True, "enable.auto.commit": False})
    consumer.assign([kafka.TopicPartition(sink, 0, 0)])
    while not (message := consumer.poll(30)).error():
        print(message.value().decode())


{"bytewax": run_bytewax, "quix": run_quix, "feed": feed, "read": read}[engine]()
