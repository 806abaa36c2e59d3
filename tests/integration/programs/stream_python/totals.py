"""A module beside the program, whose functions the job must take along."""

from collections.abc import Iterator
from typing import Any

from pyflink.common import Types
from pyflink.datastream import KeyedProcessFunction
from pyflink.datastream.state import MapStateDescriptor, ValueStateDescriptor


class Totals(KeyedProcessFunction):
    """Sums each key's numbers, and emits the sums when the input has ended."""

    def open(self, context: Any) -> None:
        self.total = context.get_state(ValueStateDescriptor("total", Types.LONG()))
        self.counts = context.get_map_state(MapStateDescriptor("counts", Types.INT(), Types.INT()))

    def process_element(self, number: int, context: Any) -> None:
        self.total.update((self.total.value() or 0) + number)
        self.counts.put(number % 2, (self.counts.get(number % 2) or 0) + 1)
        context.timer_service().register_event_time_timer(1)

    def on_timer(self, time: int, context: Any) -> Iterator[str]:
        yield f"total of {context.get_current_key()}: {self.total.value()} {sorted(self.counts.items())}"
