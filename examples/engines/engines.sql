-- A model scores each reading of `telemetry`, and the worst values of every 5 seconds go to
-- `engines` and `fleet`. Either live.sql or archive.sql runs first and defines these three.
CREATE MODEL IF NOT EXISTS engine_fault
  INPUT (speed DOUBLE, rpm DOUBLE, coolant DOUBLE, oil_pressure DOUBLE, vibration DOUBLE)
  OUTPUT (fault DOUBLE)
  WITH ('provider' = 'http', 'endpoint' = 'http://127.0.0.1:8000/score', 'format' = 'json');

CREATE TEMPORARY VIEW valid AS
  SELECT * FROM telemetry
  WHERE vehicle IS NOT NULL AND speed BETWEEN 0 AND 300 AND rpm BETWEEN 0 AND 12000 AND coolant BETWEEN -50 AND 200;

CREATE TEMPORARY VIEW scored AS
  SELECT * FROM ML_PREDICT(TABLE valid, MODEL engine_fault, DESCRIPTOR(speed, rpm, coolant, oil_pressure, vibration),
                           MAP['capacity', '1000', 'timeout', '2 s']);

-- None of these aggregates changes when MQTT delivers a message twice.
CREATE TEMPORARY VIEW worst AS
  SELECT window_start, window_end, vehicle, COUNT(DISTINCT ts) AS readings, MAX(fault) AS fault,
         MAX(coolant) AS coolant, MIN(oil_pressure) AS oil_pressure, MAX(vibration) AS vibration
  FROM TABLE(TUMBLE(TABLE scored, DESCRIPTOR(ts), INTERVAL '5' SECOND))
  GROUP BY window_start, window_end, vehicle;

EXECUTE STATEMENT SET BEGIN
  INSERT INTO engines SELECT vehicle, window_end, fault, coolant, oil_pressure, vibration FROM worst;

  INSERT INTO fleet
    SELECT window_end, COUNT(*), SUM(readings), COUNT(*) FILTER (WHERE fault > 0.5), AVG(fault)
    FROM worst GROUP BY window_start, window_end;
END;
