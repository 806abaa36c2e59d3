# The live page of engines.sql: weir dashboard dashboard.yaml
# The queries are MariaDB's.
dashboard: engines
title: Engines
description: A model scores every reading; these are each engine's worst values of the newest 5 seconds
job: [engines, engines-archive]
table: engines
refresh: 2 s
panels:
  - title: Abnormal engines
    draw: figure
    red: abnormal > 0
    sql: SELECT window_end, abnormal FROM fleet ORDER BY window_end DESC LIMIT 120

  - title: Engines that report
    draw: figure
    sql: SELECT window_end, engines FROM fleet ORDER BY window_end DESC LIMIT 120

  - title: Readings scored
    draw: figure
    unit: a second
    sql: SELECT window_end, ROUND(readings / 5) FROM fleet ORDER BY window_end DESC LIMIT 120

  - title: Delay of the results
    draw: figure
    unit: s
    sql: |
      SELECT window_end, ROUND(TIMESTAMPDIFF(MICROSECOND, window_end, written_at) / 1000000, 1)
      FROM fleet ORDER BY window_end DESC LIMIT 120

  - title: The fleet
    draw: grid
    unit: a cell for each engine
    width: 12
    red: fault > 0.5
    sql: SELECT vehicle, ROUND(coolant) AS coolant, fault FROM engines ORDER BY vehicle

  - title: Most likely to fail
    draw: table
    red: fault > 0.5
    sql: |
      SELECT vehicle AS Vehicle, fault AS Fault, ROUND(coolant, 1) AS Coolant, ROUND(oil_pressure, 1) AS Oil,
             ROUND(vibration, 1) AS Vibration
      FROM engines ORDER BY fault DESC, vehicle LIMIT 6

  - title: Abnormal engines over time
    draw: lines
    sql: SELECT window_end, abnormal FROM fleet ORDER BY window_end DESC LIMIT 120
