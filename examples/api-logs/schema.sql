-- The tables in PostgreSQL: psql -f schema.sql
CREATE TABLE users (login text PRIMARY KEY, plan text NOT NULL);

-- The job does not know written_at, which shows how long a window took to arrive.
CREATE TABLE traffic (
  window_end timestamptz, plan text, country text,
  requests bigint, errors bigint, p50 float8, p95 float8, p99 float8,
  written_at timestamptz DEFAULT clock_timestamp(),
  PRIMARY KEY (window_end, plan, country));

CREATE TABLE top_clients (
  window_end timestamptz, place bigint, ip text, requests bigint, refused bigint,
  PRIMARY KEY (window_end, place));

CREATE TABLE suspects (
  window_end timestamptz, ip text, requests bigint, refused bigint,
  PRIMARY KEY (window_end, ip));

-- Where the page's map draws a country.
CREATE TABLE countries (country text PRIMARY KEY, name text, latitude float8, longitude float8);
INSERT INTO countries VALUES
  ('US', 'United States', 39, -98), ('DE', 'Germany', 51, 10), ('IN', 'India', 22, 79), ('BR', 'Brazil', -11, -52),
  ('JP', 'Japan', 36, 138), ('ES', 'Spain', 40, -4), ('CA', 'Canada', 57, -106), ('AU', 'Australia', -25, 134),
  ('MX', 'Mexico', 23, -102), ('ID', 'Indonesia', -2, 114), ('KE', 'Kenya', 0, 38), ('ZA', 'South Africa', -29, 25);
