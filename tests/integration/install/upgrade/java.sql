SET 'pipeline.name' = 'java';
CREATE TEMPORARY FUNCTION summed AS 'Totals$Summed' USING JAR 'functions.jar';
INSERT INTO totals /*+ OPTIONS('path' = '${var:folder}/java') */ SELECT summed(n) OVER (PARTITION BY k ORDER BY arrived) FROM numbers;
