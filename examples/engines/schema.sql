-- The tables in MariaDB: mariadb fleet <schema.sql

-- Each engine's newest window. `fault` is the model's probability that something is wrong.
CREATE TABLE engines (
  vehicle VARCHAR(16) COLLATE utf8mb4_bin PRIMARY KEY, window_end DATETIME(3),
  fault DOUBLE, coolant DOUBLE, oil_pressure DOUBLE, vibration DOUBLE);

-- A row for each window. It has no unique key, so a row that was written twice would show.
-- The job does not know written_at, which shows how long a window took to arrive.
CREATE TABLE fleet (
  window_end DATETIME(3), engines BIGINT, readings BIGINT, abnormal BIGINT, mean_fault DOUBLE,
  written_at DATETIME(3) DEFAULT UTC_TIMESTAMP(3), INDEX (window_end));

-- The replay keeps every window of every engine. It writes by key, so it can be repeated.
CREATE TABLE replayed_engines LIKE engines;
ALTER TABLE replayed_engines DROP PRIMARY KEY, ADD PRIMARY KEY (window_end, vehicle);
CREATE TABLE replayed_fleet LIKE fleet;
ALTER TABLE replayed_fleet ADD PRIMARY KEY (window_end);
