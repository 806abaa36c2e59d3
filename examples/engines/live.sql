-- The tables for scoring telemetry as it arrives, and a job that archives it:
--
--   weir run live.sql engines.sql
SET 'execution.checkpointing.interval' = '1 s';

-- What is not TEMPORARY stays in the cluster, where the dashboard finds it.
USE CATALOG cluster;

CREATE TEMPORARY TABLE by_mqtt (
  vehicle STRING, ts TIMESTAMP_LTZ(3), speed DOUBLE, rpm DOUBLE, coolant DOUBLE, oil_pressure DOUBLE, vibration DOUBLE,
  WATERMARK FOR ts AS ts - INTERVAL '1' SECOND
) WITH (
  'connector' = 'mqtt', 'url' = 'mqtt://127.0.0.1:1883', 'topic' = 'engines/+/telemetry', 'qos' = '1',
  'format' = 'json', 'on-error' = 'skip');

CREATE TEMPORARY TABLE by_kafka WITH (
  'connector' = 'kafka', 'topic' = 'telemetry', 'properties.bootstrap.servers' = '127.0.0.1:9092',
  'scan.startup.mode' = 'earliest-offset', 'format' = 'json', 'on-error' = 'skip'
) LIKE by_mqtt (EXCLUDING OPTIONS);

CREATE TEMPORARY VIEW telemetry AS SELECT * FROM by_mqtt UNION ALL SELECT * FROM by_kafka;

CREATE TABLE IF NOT EXISTS engines (
  vehicle STRING, window_end TIMESTAMP_LTZ(3), fault DOUBLE, coolant DOUBLE, oil_pressure DOUBLE, vibration DOUBLE,
  PRIMARY KEY (vehicle) NOT ENFORCED
) WITH (
  'connector' = 'jdbc', 'url' = 'jdbc:mariadb://127.0.0.1:3306/fleet', 'table-name' = 'engines',
  'username' = 'scorer', 'password' = '${file:/run/secrets/fleet}', 'sink.delivery-guarantee' = 'exactly-once');

CREATE TABLE IF NOT EXISTS fleet (
  window_end TIMESTAMP_LTZ(3), engines BIGINT, readings BIGINT, abnormal BIGINT, mean_fault DOUBLE
) WITH (
  'connector' = 'jdbc', 'url' = 'jdbc:mariadb://127.0.0.1:3306/fleet', 'table-name' = 'fleet',
  'username' = 'scorer', 'password' = '${file:/run/secrets/fleet}', 'sink.delivery-guarantee' = 'exactly-once');

CREATE TEMPORARY TABLE raw_archive (
  vehicle STRING, ts TIMESTAMP_LTZ(3), speed DOUBLE, rpm DOUBLE, coolant DOUBLE, oil_pressure DOUBLE, vibration DOUBLE,
  dt STRING, `hour` STRING
) PARTITIONED BY (dt, `hour`) WITH (
  'connector' = 'filesystem', 'path' = 's3://fleet/raw', 'format' = 'parquet',
  's3.endpoint' = 'http://127.0.0.1:9000', 's3.access-key' = 'weir', 's3.secret-key' = '${file:/run/secrets/s3}',
  'sink.rolling-policy.rollover-interval' = '20 s');

-- The archive is a job of its own, so it goes on while the model's service is down.
SET 'pipeline.name' = 'engines-archive';
INSERT INTO raw_archive SELECT *, DATE_FORMAT(ts, 'yyyy-MM-dd'), DATE_FORMAT(ts, 'HH') FROM telemetry;

SET 'pipeline.name' = 'engines';
