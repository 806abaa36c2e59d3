"""A function's own metrics. As for Java functions, they go to the job's log when the function is closed."""

from __future__ import annotations

import sys
from typing import Any, Callable

METRICS_MAX = 100


class Counter:
    """It is also a meter, and a distribution that is reported by its number of values."""

    def __init__(self) -> None:
        self._count = 0

    def inc(self, n: int = 1) -> None:
        self._count += n

    def dec(self, n: int = 1) -> None:
        self._count -= n

    def mark_event(self, value: int = 1) -> None:
        self._count += value

    def update(self, value: int) -> None:
        self._count += 1

    def get_count(self) -> int:
        return self._count


class MetricGroup:
    def __init__(self, prefix: str = "", metrics: dict[str, Counter | Callable[[], Any]] | None = None) -> None:
        self._prefix = prefix
        self._metrics = {} if metrics is None else metrics  # shared by all groups of the function

    def add_group(self, name: str, extra: str | None = None) -> MetricGroup:
        return MetricGroup(f"{self._prefix}{name}." if extra is None else f"{self._prefix}{name}.{extra}.", self._metrics)

    def counter(self, name: str) -> Counter:
        known = self._metrics.get(self._prefix + name)
        if isinstance(known, Counter):
            return known
        counter = Counter()
        self._register(name, counter)
        return counter

    def meter(self, name: str, time_span_in_seconds: int = 60) -> Counter:
        return self.counter(name)

    distribution = counter

    def gauge(self, name: str, obj: Callable[[], Any]) -> None:
        self._register(name, obj)

    def _register(self, name: str, metric: Counter | Callable[[], Any]) -> None:
        if len(self._metrics) < METRICS_MAX:
            self._metrics.setdefault(self._prefix + name, metric)

    def log(self, function: str) -> None:
        for name, metric in sorted(self._metrics.items()):
            print(f"{function}: metric {name} = {metric.get_count() if isinstance(metric, Counter) else metric()}", file=sys.stderr)
