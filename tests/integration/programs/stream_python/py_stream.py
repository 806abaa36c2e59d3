"""Stateless and keyed steps, a side output and a window. With a folder as its argument, the job is slow and writes there."""

import sys
from collections.abc import Iterator
from typing import Any

from pyflink.common import Encoder, Time, Types, WatermarkStrategy
from pyflink.common.watermark_strategy import TimestampAssigner
from pyflink.datastream import (
    OutputTag,
    ProcessFunction,
    SourceFunction,
    StreamExecutionEnvironment,
)
from pyflink.datastream.connectors.file_system import FileSink, RollingPolicy
from pyflink.datastream.window import TumblingEventTimeWindows
from pyflink.java_gateway import get_gateway
from totals import Totals

ROUND = OutputTag("round", Types.STRING())


class Rounds(ProcessFunction):
    def process_element(self, number: int, context: Any) -> Iterator[Any]:
        yield (ROUND, f"round {number}") if number % 100 == 0 else number


class Seconds(TimestampAssigner):
    def extract_timestamp(self, number: int, previous: int) -> int:
        return number * 1000


env = StreamExecutionEnvironment.get_execution_environment()
numbers = env.from_collection(list(range(1000)), Types.INT())
if sys.argv[1:]:
    # The collection's source is done at once, and the first barrier would come after all its records.
    jvm = get_gateway().jvm
    generator = jvm.org.apache.flink.streaming.api.functions.source.datagen
    source = generator.DataGeneratorSource(generator.SequenceGenerator.intGenerator(0, 999), 50, None)
    numbers = env.add_source(SourceFunction(source), type_info=Types.INT()).set_parallelism(1)
numbers = numbers.process(Rounds(), Types.INT()).set_parallelism(1)
totals = numbers.key_by(lambda number: number % 3).process(Totals(), Types.STRING())
windows = (numbers.assign_timestamps_and_watermarks(WatermarkStrategy.for_monotonous_timestamps().with_timestamp_assigner(Seconds()))
           .key_by(lambda number: "all").window(TumblingEventTimeWindows.of(Time.seconds(250))).reduce(lambda a, b: a + b)
           .map(lambda total: f"window {total}", Types.STRING()))
counts = (numbers.map(lambda number: (number % 3, 1), Types.TUPLE([Types.INT(), Types.INT()])).key_by(lambda pair: pair[0]).sum(1)
          .map(lambda pair: f"count of {pair[0]}: {pair[1]}", Types.STRING()))
lines = totals.union(counts, windows, numbers.get_side_output(ROUND))
if sys.argv[1:]:
    env.enable_checkpointing(500)
    lines.sink_to(FileSink.for_row_format(sys.argv[1], Encoder.simple_string_encoder())
                  .with_rolling_policy(RollingPolicy.on_checkpoint_rolling_policy()).build())
else:
    lines.print().set_parallelism(1)
env.execute("numbers")
