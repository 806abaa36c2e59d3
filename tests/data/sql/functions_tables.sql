CREATE TABLE target (a INT) WITH ('connector' = 'python', 'function' = 'store');

INSERT INTO target SELECT 1;
--> 1 'target': table `target`: there is no Python source or sink `store`; define it with CREATE FUNCTION ... AS 'module.name' LANGUAGE PYTHON

CREATE FUNCTION store AS 'sink|ROW<a INT>|ROW<a INT>|64' LANGUAGE PYTHON USING FILE 'risk.py';
SET 'execution.checkpointing.interval' = '0 s';
INSERT INTO target SELECT 1;
--> notice 3 'INSERT': the job takes no checkpoints, so `target` commits only when the input ends; SET 'execution.checkpointing.interval' = '1 s'
--> job insert-into_default_catalog.default_database.target, parallelism 1
-->   reads VALUES
-->   writes target(a INT) function=store

SELECT store(1);
--> 1 'store': function `store`: the call of a user's function is a source or sink without a table
