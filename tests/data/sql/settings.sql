SET 'parallelism.default' = '2000'; SET 'pipeline.max-parallelism' = '2560';
SET pipeline.name = my job; SET 'restart-strategy' = 'off';
SET 'execution.checkpointing.interval' = '5000';
SET 'table.exec.mini-batch.size' = 'many';
SET 'state.backend.type' = 'rocksdb';
SET 'pipeline.object-reuse' = 'true';
ADD JAR '/opt/kafka.jar';
--> notice 3 ''5000'': execution.checkpointing.interval: 5000 has no unit and means 5000 milliseconds; write "5000 ms", or "5000 s" for seconds
--> notice 4 ''many'': this value has no effect: table.exec.mini-batch.size: "many" is not a whole number
--> notice 5 ''state.backend.type'': state.backend.type has no effect: Weir has one state backend, which keeps state in memory and can spill it to disk
--> notice 6 ''pipeline.object-reuse'': pipeline.object-reuse has no effect: Weir does not have this Flink tuning option
--> notice 7 'ADD': ADD JAR has no effect, so only built-in connectors are available: functions.code is off

RESET 'restart-strategy'; RESET execution.checkpointing.interval; SET;
--> key | value
--> parallelism.default | 2000
--> pipeline.max-parallelism | 2560
--> pipeline.name | my job

RESET 'pipeline.max-parallelism';
--> 1 ''pipeline.max-parallelism'': the parallelism is 2000, more than pipeline.max-parallelism, 1024

RESET; SET;
--> key | value

SET 'execution.checkpointing.intervall' = '1 s';
RESET 'colour';
--> notice 1 ''execution.checkpointing.intervall'': `execution.checkpointing.intervall` has no effect, since a script has no such setting; did you mean `execution.checkpointing.interval`?
--> notice 2 ''colour'': `colour` has no effect, since a script has no such setting

SET 'parallelism.default' = 'many';
SET 'table.sql-dialect' = 'hive';
SET 'table.dml-sync' = 'yes';
SET 'pipeline.name' = '';
SET 'restart-strategy.type' = 'often';
SET 'parallelism.default' = '2';
--> 1 ''many'': parallelism.default: "many" is not a whole number
--> 2 ''hive'': table.sql-dialect: 'hive' is not supported; expected default
--> 3 ''yes'': table.dml-sync: 'yes' is not valid; expected one of true, false
--> 4 '''': pipeline.name: expected 1 to 255 bytes on one line
--> 5 ''often'': restart-strategy.type is "often"; expected none, fixed-delay, failure-rate or exponential-delay

SET 's3.entropy.key' = 'true'; SET execution.result-mode = tableau;
--> notice 1 ''s3.entropy.key'': s3.entropy.key has no effect: Weir's S3 client does not have this setting
--> notice 1 'execution.result-mode': execution.result-mode has no effect: it configures Flink's SQL client

SET 'state.checkpoints.dir' = '/c'; SET 's3.timeout' = '1 s'; RESET 'log.level';
SET 'execution.checkpointing.dir' = '/c'; SET 'metrics.reporters' = 'jmx';
--> notice 1 ''state.checkpoints.dir'': state.checkpoints.dir has no effect: it applies to the whole cluster; set it in weir.yaml
--> notice 1 ''s3.timeout'': s3.timeout has no effect: it applies to the whole cluster; set it in weir.yaml
--> notice 2 ''execution.checkpointing.dir'': execution.checkpointing.dir has no effect: set state.checkpoints.dir in the cluster's weir.yaml instead
--> notice 2 ''metrics.reporters'': metrics.reporters has no effect: Weir does not have this Flink cluster setting
