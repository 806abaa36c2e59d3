# The live page of job.sql: weir dashboard dashboard.yaml
# The queries are PostgreSQL's. They count back from the newest window, so the page stays when the log ends.
dashboard: api-logs
title: API traffic
description: From the access log, in windows of 10 seconds
job: api-logs
table: traffic
refresh: 2 s
panels:
  - title: Requests
    draw: figure
    unit: a second
    sql: SELECT window_end, round(sum(requests) / 10) FROM traffic GROUP BY 1 ORDER BY 1 DESC LIMIT 18

  - title: Server errors
    draw: figure
    unit: "%"
    red: rate > 2
    sql: |
      SELECT window_end, round(100 * sum(errors) / sum(requests), 2) AS rate
      FROM traffic GROUP BY 1 ORDER BY 1 DESC LIMIT 18

  - title: Suspect clients
    draw: figure
    red: clients > 0
    sql: |
      SELECT window_end, count(s.ip) AS clients FROM top_clients AS t LEFT JOIN suspects AS s USING (window_end)
      WHERE t.place = 1 GROUP BY 1 ORDER BY 1 DESC LIMIT 18

  - title: Delay of the results
    draw: figure
    unit: s
    sql: |
      SELECT window_end, round(extract(epoch FROM max(written_at) - window_end), 2)
      FROM traffic GROUP BY 1 ORDER BY 1 DESC LIMIT 18

  - title: Requests by plan
    draw: lines
    unit: a second
    width: 4
    sql: |
      SELECT window_end, plan, round(sum(requests) / 10) FROM traffic
      WHERE window_end > (SELECT max(window_end) FROM traffic) - interval '3 min' GROUP BY 1, 2

  # Percentiles of groups cannot be added up, so this shows the group with the most requests.
  - title: Latency
    draw: lines
    unit: ms, busiest plan and country
    width: 4
    sql: |
      SELECT DISTINCT ON (window_end) window_end, round(1000 * p50) AS p50, round(1000 * p95) AS p95, round(1000 * p99) AS p99
      FROM traffic ORDER BY window_end DESC, requests DESC LIMIT 18

  - title: Alerts
    draw: table
    width: 4
    red: true
    sql: |
      SELECT ip AS "Client", window_end AS "Time", requests AS "Requests", refused AS "401s"
      FROM suspects ORDER BY window_end DESC, requests DESC LIMIT 6

  - title: Countries
    draw: map
    unit: requests in the newest window
    sql: |
      SELECT name, latitude, longitude, sum(requests) AS requests, sum(errors) AS errors
      FROM traffic JOIN countries USING (country)
      WHERE window_end = (SELECT max(window_end) FROM traffic) GROUP BY 1, 2, 3

  - title: Top clients
    draw: bars
    unit: requests in the newest window
    red: suspect = true
    sql: |
      SELECT ip, t.requests, s.ip IS NOT NULL AS suspect FROM top_clients AS t LEFT JOIN suspects AS s USING (window_end, ip)
      WHERE window_end = (SELECT max(window_end) FROM top_clients) ORDER BY place
