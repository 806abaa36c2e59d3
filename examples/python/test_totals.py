"""Tests of jobs on the embedded engine. Run them with `pytest`."""

from collections.abc import Iterator

import pytest
import weir

ORDERS = [{"customer": "ada", "amount": 60}, {"customer": "bob", "amount": 0}, {"customer": "ada", "amount": 50}]


def test_a_customer_is_reported_above_the_limit() -> None:
    limit = 100

    @weir.process
    class Spending:
        total: int = 0

        def on_row(self, amount: int) -> Iterator[int]:
            self.total += amount
            if self.total > limit:
                yield self.total

    alerts = weir.Job("alerts").from_data(ORDERS).key_by("customer").process(Spending)
    assert [tuple(row) for row in alerts.collect()] == [("ada", 110)]


def test_a_failure_is_an_exception() -> None:
    job = weir.Job("shares")
    job.from_data(ORDERS).map(lambda row: 1 / row.amount, returns=float).print()
    with pytest.raises(weir.JobError, match="ZeroDivisionError"):
        job.run()
