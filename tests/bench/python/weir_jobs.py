"""weir_jobs.py windows|stateful BROKER INPUT OUTPUT ROWS, as python_bench.py describes them."""

import sys
from datetime import timedelta
from typing import Optional

import weir


@weir.process
class Meter:
    total: int = 0

    def on_row(self, v: int) -> Optional[int]:  # noqa: UP045
        self.total += v
        if self.total < 1000:
            return None
        total, self.total = self.total, 0
        return total


job = weir.Job("bench")
kind, broker, source, sink, _ = sys.argv[1:]
kafka = f"'connector' = 'kafka', 'properties.bootstrap.servers' = '{broker}', 'format' = 'json'"
job.set("execution.checkpointing.interval", "5 s")
job.sql(f"""
    CREATE TABLE readings (k STRING, v BIGINT, ms BIGINT, ts AS TO_TIMESTAMP_LTZ(ms, 3), WATERMARK FOR ts AS ts) WITH (
      {kafka}, 'topic' = '{source}', 'scan.startup.mode' = 'earliest-offset', 'scan.bounded.mode' = 'latest-offset');
    CREATE TABLE totals (k STRING, total BIGINT) WITH ({kafka}, 'topic' = '{sink}', 'sink.delivery-guarantee' = 'at-least-once')""")
keyed = job.table("readings").key_by("k")
if kind == "windows":
    keyed.tumble("ts", timedelta(seconds=10)).aggregate(total="SUM(v)").select("k", "total").into("totals")
else:
    keyed.process(Meter).into("totals")
job.run()
