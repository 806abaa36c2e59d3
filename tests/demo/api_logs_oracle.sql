-- What examples/api-logs/job.sql must give, computed by PostgreSQL from the table truth.
CREATE UNLOGGED TABLE expected_traffic AS
  SELECT to_timestamp(time_ms / 10000 * 10 + 10) AS window_end, coalesce(plan, 'guest') AS plan, coalesce(country, '??') AS country,
         count(*) AS requests, count(*) FILTER (WHERE status >= 500) AS errors,
         percentile_cont(ARRAY[0.5, 0.95, 0.99]) WITHIN GROUP (ORDER BY seconds) AS p
  FROM truth LEFT JOIN users USING (login) LEFT JOIN networks ON network = network(set_masklen(ip, 16))
  GROUP BY 1, 2, 3;

CREATE UNLOGGED TABLE clients AS
  SELECT to_timestamp(time_ms / 10000 * 10 + 10) AS window_end, host(ip) AS ip,
         count(*) AS requests, count(*) FILTER (WHERE status = 401) AS refused
  FROM truth GROUP BY 1, truth.ip;

CREATE VIEW expected_top_clients AS
  SELECT * FROM (SELECT *, rank() OVER (PARTITION BY window_end ORDER BY requests DESC, ip COLLATE "C") AS place FROM clients) AS ranked
  WHERE place <= 10;

CREATE VIEW expected_suspects AS SELECT * FROM clients WHERE refused > 50 OR requests > 2000;

CREATE VIEW expected_alerts AS SELECT * FROM expected_suspects;

CREATE VIEW wrong_percentiles AS
  SELECT window_end, plan, country, p50, p95, p99, p FROM traffic JOIN expected_traffic USING (window_end, plan, country)
  WHERE (abs(p50 / p[1] - 1) <= 0.01 AND abs(p95 / p[2] - 1) <= 0.01 AND abs(p99 / p[3] - 1) <= 0.01) IS NOT TRUE;
