SET 'pipeline.name' = 'copy';
CREATE CATALOG shop WITH ('type' = 'postgres-cdc', 'hostname' = '127.0.0.1', 'port' = '${var:port}', 'username' = 'postgres',
  'database-name' = 'postgres', 'slot.name' = '${var:place}');
CREATE CATALOG there WITH ('type' = 'jdbc', 'base-url' = 'jdbc:postgresql://127.0.0.1:${var:port}', 'default-database' = 'postgres',
  'username' = 'postgres');
CREATE DATABASE there.`${var:place}` AS DATABASE shop.`${var:place}` INCLUDING ALL TABLES;
