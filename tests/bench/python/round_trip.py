"""round_trip.py arrow|parquet ROWS: prints the seconds and CPU-seconds that a DataFrame takes through a query and back."""

import os
import sys
import time
from importlib import import_module

import weir

np, pd, _ = map(import_module, ["numpy", "pandas", "pyarrow.parquet"])
way, rows = sys.argv[1], int(sys.argv[2])
random = np.random.default_rng(1)
frame = pd.DataFrame({"id": np.arange(rows), "v": random.random(rows), "ts": np.arange(rows).astype("datetime64[ms]").astype("datetime64[us]"),
                      "k": pd.Series([f"sensor-{number}" for number in range(1000)]).array.take(random.integers(0, 1000, rows))})
QUERY = "SELECT id, v * 2 AS v, ts, k FROM"

began, cpu = time.perf_counter(), sum(os.times()[:4])
with weir.connect() as connection:
    if way == "arrow":
        found = connection.sql(f"{QUERY} frame", frame=frame).to_pandas()
    else:
        frame.to_parquet("in.parquet")
        connection.sql(f"""CREATE TABLE saved (id BIGINT, v DOUBLE, ts TIMESTAMP(6), k STRING) WITH (
                             'connector' = 'filesystem', 'format' = 'parquet', 'path' = 'saved');
                           INSERT INTO saved {QUERY} 'in.parquet'""")
        found = pd.read_parquet("saved")
print(time.perf_counter() - began, sum(os.times()[:4]) - cpu)
assert found.sort_values("id", ignore_index=True).equals(frame.assign(v=frame.v * 2))
