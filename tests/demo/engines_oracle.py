"""What examples/engines must give: the model runs directly on the generator's records, and DuckDB
computes the windows and reads the archive."""

import duckdb
import numpy as np
import onnxruntime

SENSORS = ("speed", "rpm", "coolant", "oil_pressure", "vibration")
RECORD = f"vehicle, time_ms, {', '.join(SENSORS)}"
TOLERANCE = 1e-6  # the service rounds its answers to six digits


def differences(found, expected, key_columns):
    """The rows that are missing, surplus or wrong. Those from the database have texts for numbers."""
    wanted = {tuple(map(str, row[:key_columns])): row[key_columns:] for row in expected}
    wrong = []
    for row in found:
        values = wanted.pop(tuple(row[:key_columns]), None)
        if values is None:
            wrong.append(f"surplus: {row}")
        elif "NULL" in row or any(abs(float(text) - value) > TOLERANCE for text, value in zip(row[key_columns:], values, strict=True)):
            wrong.append(f"{row} instead of {values}")
    return wrong + [f"missing: {key}" for key in wanted]


class Oracle:
    """Knows every record of `truth`, and judges the time before end_s."""

    def __init__(self, truth, model, end_s):
        self.end_s = end_s
        self.db = duckdb.connect(config={"autoinstall_known_extensions": False})
        self.db.sql(f"""SET enable_progress_bar = false;
            CREATE TABLE truth (way TEXT, vehicle TEXT, time_ms BIGINT, {", ".join(f"{name} DOUBLE" for name in SENSORS)});
            COPY truth FROM '{truth}' (HEADER false);
            CREATE TABLE valid AS FROM truth WHERE coolant != 999""")
        readings = np.column_stack(list(self.db.sql(f"SELECT {', '.join(SENSORS)} FROM valid").fetchnumpy().values()))
        session = onnxruntime.InferenceSession(str(model))
        probabilities = session.run(None, {session.get_inputs()[0].name: readings.astype(np.float32)})[1]
        self.db.register("scores", {"fault": probabilities[:, 1].astype(np.float64)})
        self.db.sql("""CREATE TABLE worst AS
            SELECT time_ms // 5000 * 5 + 5 AS end_s, vehicle, max(fault) AS fault, max(coolant), min(oil_pressure), max(vibration),
                   count(*) AS readings
            FROM valid POSITIONAL JOIN scores GROUP BY ALL""")

    def rows(self, query):
        return self.db.sql(query).fetchall()

    def engines(self):
        return self.rows("SELECT * EXCLUDE readings FROM worst")

    def fleet(self):
        return self.rows(f"""SELECT end_s, count(*), sum(readings), count_if(round(fault, 6) > 0.5), avg(fault)
                             FROM worst WHERE end_s <= {self.end_s} GROUP BY end_s""")

    def read_archive(self, paths):
        """The table copies says how often the Parquet files have each record."""
        self.db.sql(f"""
            CREATE OR REPLACE TABLE archive AS
              SELECT *, epoch_ms(ts) AS time_ms FROM read_parquet({list(map(str, paths))}, hive_partitioning = true, hive_types_autocast = false);
            CREATE OR REPLACE TABLE copies AS
              SELECT way, {RECORD}, count(dt) AS copies FROM truth FULL JOIN archive USING ({RECORD})
              WHERE time_ms < {self.end_s * 1000} OR time_ms IS NULL GROUP BY ALL""")
