-- Flink's job in peers_bench.py, which fills in the connectors' options. The source declares only
-- the fields that the query needs, so that the parser skips the others.
CREATE TABLE vehicles (
    vehicleType STRING,
    speed DOUBLE,
    ts BIGINT,
    seen AS TO_TIMESTAMP_LTZ(ts, 3),
    WATERMARK FOR seen AS seen - INTERVAL '2' SECOND
) WITH ('format' = 'json', {source});

CREATE TABLE results (
    window_start TIMESTAMP(3),
    window_end TIMESTAMP(3),
    vehicleType STRING,
    vehicles BIGINT,
    avg_speed DOUBLE
) WITH ('format' = 'json', {sink});

CREATE VIEW valid AS SELECT * FROM vehicles WHERE vehicleType IS NOT NULL AND speed >= 0;

INSERT INTO results
SELECT window_start, window_end, vehicleType, COUNT(*), AVG(speed)
FROM TABLE(TUMBLE(TABLE valid, DESCRIPTOR(seen), INTERVAL '20' SECOND))
GROUP BY window_start, window_end, vehicleType;
