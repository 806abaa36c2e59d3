"""Keyed state, broadcast state and windows, over the numbers from 0 to 2999. The arguments are the output folder and the numbers per second."""

import sys
from collections.abc import Iterable, Iterator
from typing import Any

from pyflink.common import Encoder, Time, Types, WatermarkStrategy
from pyflink.common.watermark_strategy import TimestampAssigner
from pyflink.datastream import (
    AggregateFunction,
    KeyedBroadcastProcessFunction,
    KeyedProcessFunction,
    ProcessWindowFunction,
    SourceFunction,
    StreamExecutionEnvironment,
    state,
    window,
)
from pyflink.datastream.connectors.file_system import FileSink, RollingPolicy
from pyflink.java_gateway import get_gateway

END_MS = 10**9
SEEN = state.MapStateDescriptor("seen", Types.INT(), Types.INT())


class Seconds(TimestampAssigner):
    def extract_timestamp(self, number: int, previous: int) -> int:
        return number * 1000


class Sum(AggregateFunction):
    def create_accumulator(self) -> int:
        return 0

    def add(self, number: int, total: int) -> int:
        return total + number

    def get_result(self, total: int) -> int:
        return total

    merge = add


class States(KeyedProcessFunction):
    def open(self, context: Any) -> None:
        listed = state.ListStateDescriptor("listed", Types.INT())
        listed.enable_time_to_live(state.StateTtlConfig.new_builder(Time.days(1)).build())
        self.listed = context.get_list_state(listed)
        self.reduced = context.get_reducing_state(state.ReducingStateDescriptor("reduced", lambda a, b: a + b, Types.INT()))
        self.aggregated = context.get_aggregating_state(state.AggregatingStateDescriptor("aggregated", Sum(), Types.INT()))

    def process_element(self, number: int, context: Any) -> None:
        for each in (self.listed, self.reduced, self.aggregated):
            each.add(number)
        if number < 3:
            context.timer_service().register_event_time_timer(END_MS)

    def on_timer(self, time: int, context: Any) -> Iterator[int]:
        yield from (sum(self.listed.get()), self.reduced.get(), self.aggregated.get())


class RunningSum(ProcessWindowFunction):
    def process(self, key: str, context: Any, numbers: Iterable[int]) -> Iterator[int]:
        total = context.global_state().get_state(state.ValueStateDescriptor("total", Types.INT()))
        total.update((total.value() or 0) + sum(numbers))
        yield total.value()


class Broadcast(KeyedBroadcastProcessFunction):
    def process_broadcast_element(self, number: int, context: Any) -> None:
        context.get_broadcast_state(SEEN).put(number, number)

    def process_element(self, number: int, context: Any) -> None:
        context.timer_service().register_event_time_timer(END_MS)

    def on_timer(self, time: int, context: Any) -> Iterator[int]:
        yield sum(context.get_broadcast_state(SEEN).values())


env = StreamExecutionEnvironment.get_execution_environment()
env.enable_checkpointing(1000)
generator = get_gateway().jvm.org.apache.flink.streaming.api.functions.source.datagen
source = generator.DataGeneratorSource(generator.SequenceGenerator.intGenerator(0, 2999), int(sys.argv[2]), None)
numbers = env.add_source(SourceFunction(source), type_info=Types.INT()).set_parallelism(1)
numbers = numbers.assign_timestamps_and_watermarks(WatermarkStrategy.for_monotonous_timestamps().with_timestamp_assigner(Seconds()))
keyed = numbers.key_by(lambda number: f"key {number % 3}")
results = {
    "states": keyed.process(States()),
    "minimum": keyed.min(),
    "count-window": keyed.count_window(1000).aggregate(Sum()),
    "session": keyed.window(window.EventTimeSessionWindows.with_gap(Time.seconds(10))).aggregate(Sum()),
    "running": keyed.window(window.TumblingEventTimeWindows.of(Time.seconds(30))).process(RunningSum()),
    "broadcast": keyed.connect(numbers.broadcast(SEEN)).process(Broadcast()),
}
first, *others = (stream.map(lambda value, name=name: f"{name} {value}", Types.STRING()) for name, stream in results.items())
first.union(*others).sink_to(FileSink.for_row_format(sys.argv[1], Encoder.simple_string_encoder())
                             .with_rolling_policy(RollingPolicy.on_checkpoint_rolling_policy()).build())
env.execute("states")
