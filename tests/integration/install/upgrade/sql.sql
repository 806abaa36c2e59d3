SET 'pipeline.name' = 'sql';
INSERT INTO totals /*+ OPTIONS('path' = '${var:folder}/sql') */ SELECT SUM(n) OVER (PARTITION BY k ORDER BY arrived) FROM numbers;
