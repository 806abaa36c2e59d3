CREATE TABLE t (n INT) WITH ('connector' = 'kafka', 'topic' = 't', 'properties.bootstrap.servers' = 'b:1', 'format' = 'json',
  'sink.transactional-id-prefix' = 'p', 'properties.sasl.mechanism' = 'PLAIN', 'properties.lingr.ms' = '5');
INSERT INTO t VALUES (1);
--> notice 2 ''sink.transactional-id-prefix'': option "sink.transactional-id-prefix" has no effect; it is used only if "sink.delivery-guarantee" is exactly-once
--> notice 2 ''properties.sasl.mechanism'': option "properties.sasl.mechanism" has no effect; it is used only if "properties.security.protocol" is SASL_SSL or SASL_PLAINTEXT
--> notice 2 ''properties.lingr.ms'': option "properties.lingr.ms" has no effect; there is no Kafka client property "lingr.ms"; did you mean "linger.ms"?
--> job insert-into_default_catalog.default_database.t, parallelism 1
-->   reads VALUES
-->   writes t(n INT) topic=t properties.bootstrap.servers=b:1

SET 'execution.checkpointing.interval' = '1 s';
CREATE TABLE once (n INT) WITH ('connector' = 'kafka', 'topic' = 't', 'properties.bootstrap.servers' = 'b:1', 'format' = 'json',
  'sink.semantic' = 'exactly-once');
INSERT INTO once VALUES (1);
--> job insert-into_default_catalog.default_database.once, parallelism 1
-->   reads VALUES
-->   writes once(n INT) topic=t properties.bootstrap.servers=b:1 sink.delivery-guarantee=exactly-once

CREATE TABLE twice (n INT) WITH ('connector' = 'kafka', 'sink.semantic' = 'none', 'format' = 'json',
  'sink.delivery-guarantee' = 'at-least-once');
--> notice 2 ''sink.delivery-guarantee'': option "sink.delivery-guarantee" is also given by its older name; the later one counts

CREATE TABLE registered (k INT, n INT, PRIMARY KEY (k) NOT ENFORCED) WITH ('connector' = 'upsert-kafka', 'topic' = 't',
  'properties.bootstrap.servers' = 'b:1', 'key.format' = 'avro-confluent', 'value.format' = 'avro-confluent',
  'key.avro-confluent.schema-registry.url' = 'http://r:1', 'value.avro-confluent.schema-registry.url' = 'http://r:1');
INSERT INTO registered VALUES (1, 2);
--> job insert-into_default_catalog.default_database.registered, parallelism 1
-->   reads VALUES
-->   writes registered(k INT NOT NULL, n INT) key=k topic=t properties.bootstrap.servers=b:1 key.format=avro-confluent key.avro-confluent.url=http://r:1 avro-confluent.url=http://r:1

CREATE TABLE documents (n INT) WITH ('connector' = 'opensearch-2', 'hosts' = 'http://h:1', 'index' = 'i');
CREATE TABLE untyped (n INT) WITH ('connector' = 'elasticsearch-6', 'hosts' = 'http://h:1', 'index' = 'i');
INSERT INTO documents VALUES (1);
INSERT INTO untyped VALUES (1);
--> 4 'untyped': table `untyped`: connector "elasticsearch-6" needs the option "document-type" (the mapping type of the documents, such as _doc)

CREATE TABLE bucket (n INT) WITH ('connector' = 'filesystem', 'path' = 's3a://made-up/t', 'format' = 'json');
INSERT INTO bucket VALUES (1);
--> job insert-into_default_catalog.default_database.bucket, parallelism 1
-->   reads VALUES
-->   writes bucket(n INT) path=s3a://made-up/t

SET 'fs.s3a.endpoint' = 'no server';
INSERT INTO bucket /*+ OPTIONS('s3.region' = 'eu-west-1') */ VALUES (1);
INSERT INTO bucket VALUES (1);
--> 3 'bucket': table `bucket`: option "s3.endpoint": expected http://HOST:PORT or https://HOST, without credentials or a bucket

SET
pipeline.name = ferry-count;
RESET
sql-client.verbose;
CREATE TABLE crew (who STRING, seen AS PROCTIME()) WITH ('connector' = 'faker', 'source.parallelism' = '2',
  'fields.who.expression' = '#{FunnyName.name}', 'fields.seen.expression' = 'never');
CREATE TABLE nowhere (who STRING) WITH ('connector' = 'blackhole');
INSERT INTO nowhere SELECT who FROM crew;
--> notice 5 ''source.parallelism'': option "source.parallelism" has no effect; set parallelism.default for the whole job
--> notice 6 ''fields.seen.expression'': option "fields.seen.expression" has no effect; the column is computed
--> job ferry-count, parallelism 1
-->   reads crew fields.who.expression=#{FunnyName.name}
-->   writes nowhere(who STRING)

RESET
SHOW TABLES;
SET
SELECT -a = 1;
SET pipeline.name = ferries
SHOW TABLES;
--> 2 'SHOW': expected string or ';', found 'SHOW'; put it in single quotes
--> 4 'SELECT': expected string or ';', found 'SELECT'; is a semicolon missing between two statements?
--> 5 'pipeline': expected string or ';', found 'pipeline'; is a semicolon missing between two statements?

CREATE TABLE old (n INT) WITH ('connector.type' = 'kafka', 'format.type' = 'json');
SELECT n FROM old;
--> 2 'old': table `old`: "connector.type" is an option of Flink 1.10; write 'connector' and 'format', and the other options as docs/reference/connectors.md names them
--> notice 1 ''connector.type'': table `old` cannot be used: "connector.type" is an option of Flink 1.10; write 'connector' and 'format', and the other options as docs/reference/connectors.md names them

CREATE TABLE templated (n INT) WITH ('connector' = 'kafka', 'topic' = 't', 'format' = 'json',
  'properties.bootstrap.servers' = '${BROKERS}');
--> 2 ''properties.bootstrap.servers'': property "bootstrap.servers": "${" begins no reference; expected ${file:/absolute/path} or ${env:NAME}, or ${var:NAME} with --var NAME=VALUE

SET 'parallelism.default' = '2';
CREATE TABLE hinted (k INT) WITH ('connector' = 'datagen');
SELECT /*+ BROADCAST(hinted, a) */ b.k FROM hinted a LEFT JOIN hinted b ON a.k = b.k;
--> notice 3 'hinted': the BROADCAST hint is not applied, since FROM has no table `hinted`; a table with an alias goes by its alias
--> notice 3 'JOIN': the BROADCAST hint is not applied, since each subtask would emit its own copy of the table's rows; an outer join can broadcast only its nullable side
--> job ferry-count, parallelism 2, updating
-->   reads hinted clock=wall seed=1339073171
-->   writes collect(k INT)

SELECT /*+ OPTIONS('pipeline.name' = 'other') */ k FROM hinted;
--> notice 1 'OPTIONS': the OPTIONS hint has no effect after SELECT; write it after a table's name, or use SET for the job's settings
--> job ferry-count, parallelism 2
-->   reads hinted clock=wall seed=1339073171
-->   writes collect(k INT)

CREATE TABLE parted (n INT, m INT) PARTITIONED BY (m) WITH ('connector' = 'kafka', 'topic' = 't', 'properties.bootstrap.servers' = 'b:1', 'format' = 'json');
INSERT INTO parted VALUES (1, 2);
--> notice 2 'parted': table `parted`: PARTITIONED BY has no effect with the connector "kafka"
--> job ferry-count, parallelism 2
-->   reads VALUES
-->   writes parted(n INT, m INT) topic=t properties.bootstrap.servers=b:1

CREATE TABLE hook (n INT) WITH ('connector' = 'http-sink', 'url' = 'http://a/', 'format' = 'json',
  'gid.connector.http.sink.header.Accept' = 'text/plain', 'gid.connector.http.sink.writer.thread-pool.size' = '4');
INSERT INTO hook VALUES (1);
--> notice 2 ''gid.connector.http.sink.writer.thread-pool.size'': option "http.sink.writer.thread-pool.size" has no effect; one thread makes all requests of a subtask
--> job ferry-count, parallelism 2
-->   reads VALUES
-->   writes hook(n INT) url=http://a/ http.sink.header.Accept=text/plain

CREATE TABLE timed (n INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts) WITH ('connector' = 'datagen');
CREATE VIEW passed AS SELECT ts + INTERVAL '1' SECOND AS later, ts AS own FROM timed;
DESCRIBE passed;
--> name | type | null | key | extras | watermark
--> later | TIMESTAMP(3) | TRUE | - | - | -
--> own | TIMESTAMP(3) *ROWTIME* | TRUE | - | - | -

CREATE TABLE cache (k STRING, v INT) WITH ('connector' = 'redis', 'host' = '::1', 'port' = '9', 'database' = '3', 'redis-mode' = 'single',
  'command' = 'SET', 'ttl' = '60');
INSERT INTO cache VALUES ('a', 1);
--> notice 1 ''redis-mode'': option "redis-mode" has no effect; Weir connects to one server; Redis Cluster and Sentinel are not supported
--> job ferry-count, parallelism 2
-->   reads VALUES
-->   writes cache(k STRING NOT NULL, v INT) key=k url=redis://[::1]:9/3 value.type=string ttl=60 s

INSERT INTO cache /*+ OPTIONS('command' = 'LPUSH') */ VALUES ('a', 1);
--> 1 'cache': table `cache`: option "command": 'LPUSH' is not supported, only SET and GET; without this option, a table with a PRIMARY KEY stores each row as a hash

INSERT INTO cache /*+ OPTIONS('redis-mode' = 'cluster') */ VALUES ('a', 1);
--> 1 ''redis-mode'': option "redis-mode" is not supported; Weir connects to one server; Redis Cluster and Sentinel are not supported

INSERT INTO cache /*+ OPTIONS('host' = 'mine/4') */ VALUES ('a', 1);
--> 1 'cache': table `cache`: option "host": expected only a host's name or address

CREATE TABLE dated (k STRING, v DATE) WITH ('connector' = 'redis', 'host' = 'h', 'command' = 'set');
--> notice 1 ''command'': table `dated` cannot be used: option "command": column `v` is DATE, which Weir would write in another form than Flink's connector; declare it as STRING or BIGINT, and convert it in the query

CREATE TABLE keyed (k STRING, v INT PRIMARY KEY NOT ENFORCED) WITH ('connector' = 'redis', 'host' = 'h', 'command' = 'set');
INSERT INTO keyed VALUES ('a', 1);
--> 2 'keyed': table `keyed`: with these options its key is the first column, `k`; remove its PRIMARY KEY

CREATE TABLE spare (k STRING, e ROW<>, l ARRAY<ROW< >>) WITH ('connector' = 'filesystem', 'path' = '/spare', 'format' = 'json');
DESCRIBE spare;
--> name | type | null | key | extras | watermark
--> k | STRING | TRUE | - | - | -
--> e | ROW<> | TRUE | - | - | -
--> l | ARRAY<ROW<>> | TRUE | - | - | -

SELECT k FROM spare /*+ OPTIONS('format' = 'avro') */;
--> 1 'spare': table `spare`: column "e" has a ROW without fields, which only JSON formats support; remove it

SELECT k FROM spare, UNNEST(l);
--> 1 'l': UNNEST of ARRAY<ROW<>> has no columns; use CARDINALITY to count its elements

SELECT e.* FROM spare;
--> 1 'e': `.*` of ROW<> has no columns; leave it out
