CREATE TABLE numbers (k BIGINT, n BIGINT, ts TIMESTAMP(3), arrived AS PROCTIME())
  WITH ('connector' = 'filesystem', 'path' = '${var:folder}/in', 'format' = 'csv', 'source.monitor-interval' = '100 ms');
CREATE TABLE totals (total BIGINT) WITH ('connector' = 'filesystem', 'path' = '${var:folder}/out', 'format' = 'json');
