CREATE TABLE orders (a INT) WITH ('connector' = 'datagen');
CREATE TABLE IF NOT EXISTS orders (ignored INT);
CREATE DATABASE shop COMMENT 'c' WITH ('owner' = 'me'); CREATE DATABASE IF NOT EXISTS shop;
CREATE VIEW shop.doubled (twice) COMMENT 'of the other database' AS SELECT a * 2 FROM orders;
USE CATALOG default_catalog; USE default_catalog.shop;
CREATE TABLE orders (b STRING); CREATE TEMPORARY TABLE orders (c DATE);
--> notice 3 ''owner'': the options of a database have no effect

-- A view keeps the database in which it was made, and a temporary table hides another.
DESC doubled; SHOW CREATE VIEW doubled; DESC orders; SHOW TABLES;
--> name | type | null | key | extras | watermark
--> twice | INT | TRUE | - | - | -
--> result
--> CREATE VIEW `default_catalog`.`shop`.`doubled`(`twice`) COMMENT 'of the other database' AS
--> SELECT a * 2 FROM orders
--> name | type | null | key | extras | watermark
--> c | DATE | TRUE | - | - | -
--> table name
--> doubled
--> orders

SHOW VIEWS; SHOW TABLES IN default_database; SHOW TABLES NOT ILIKE 'O%'; SHOW FUNCTIONS LIKE 'UPP%';
SHOW DATABASES; SHOW CURRENT DATABASE; SHOW CATALOGS; SHOW JOBS; STOP JOB 'abc';
--> view name
--> doubled
--> table name
--> orders
--> table name
--> doubled
--> function name
--> UPPER
--> database name
--> default_database
--> shop
--> current database name
--> shop
--> catalog name
--> cluster
--> default_catalog
--> request jobs
--> request abc

DESC ordres;
DESC default_database.doubled;
DESC shopp.orders;
USE CATALOG hive;
USE a.b.c;
CREATE TABLE orders (a INT);
CREATE DATABASE shop;
CREATE TABLE t LIKE doubled;
DROP VIEW orders;
DROP TABLE orders;
DROP TEMPORARY VIEW doubled;
DROP DATABASE shop;
SHOW TABLES LIKE 'a\';
USE default_database; DROP DATABASE shop;
--> 1 'ordres': there is no table or view `ordres`; did you mean `orders`?
--> 2 'default_database.doubled': there is no table or view `doubled`; did you mean `shop`.`doubled`?
--> 3 'shopp.orders': there is no database `shopp`; did you mean `shop`?
--> 4 'hive': there is no catalog `hive`; expected default_catalog, which lasts for one session, or cluster, which is stored
--> 5 'a.b.c': this name has 3 parts; expected at most catalog.database
--> 6 'orders': `orders` exists already; drop it first, or write IF NOT EXISTS
--> 7 'shop': the database `shop` exists already; write IF NOT EXISTS
--> 9 'orders': `orders` is a table, not a view
--> 10 'orders': `orders` is temporary; use DROP TEMPORARY TABLE
--> 11 'doubled': `doubled` is not temporary; use DROP VIEW
--> 12 'shop': neither the current nor the default database can be dropped
--> 13 'TABLES': expected a pattern of at most 255 bytes, with \ only before %, _ or \
--> 14 'shop': `shop` is not empty; add CASCADE to drop its tables and views

DROP TEMPORARY TABLE orders; DROP TEMPORARY TABLE IF EXISTS orders; DROP VIEW IF EXISTS nothing; DESC orders;
DROP TABLE default_database.orders;
--> name | type | null | key | extras | watermark
--> b | STRING | TRUE | - | - | -

-- The session stays usable although its view has lost its table.
SELECT * FROM doubled;
--> 2 'SELECT': there is no table or view `orders`; did you mean `shop`.`orders`?

ALTER VIEW doubled AS SELECT 1 AS one; ALTER VIEW doubled RENAME TO default_database.single;
USE default_database; DROP DATABASE shop CASCADE; DROP DATABASE IF EXISTS shop;

DESC single; CREATE OR REPLACE VIEW single AS SELECT 'a' AS letter; DESC single; SHOW DATABASES;
--> name | type | null | key | extras | watermark
--> one | INT | FALSE | - | - | -
--> name | type | null | key | extras | watermark
--> letter | STRING | FALSE | - | - | -
--> database name
--> default_database

-- The stars of a view are fixed, in this script and in later ones.
CREATE TABLE t (a INT, r ROW<x INT>) WITH ('connector' = 'datagen');
CREATE VIEW whole AS TABLE t;
CREATE VIEW mixed AS WITH w AS (SELECT 'é' e, t.* FROM t) SELECT*, p.r.* FROM w p JOIN w q USING (a) WHERE EXISTS (TABLE whole);
CREATE VIEW nameless AS SELECT * FROM (SELECT 1 AS a), t;
ALTER TABLE t ADD b INT FIRST; DESC whole;
--> notice 5 'nameless': the `*` of this view will follow later changes of its tables, since its columns cannot be written out; give each table and subquery an alias of its own
--> name | type | null | key | extras | watermark
--> a | INT | TRUE | - | - | -
--> r | ROW<`x` INT> | TRUE | - | - | -

SHOW CREATE VIEW mixed; DESC whole;
--> result
--> CREATE VIEW `default_catalog`.`default_database`.`mixed` AS
--> WITH w AS (SELECT 'é' e, t.`a`, t.`r` FROM t) SELECT`a`, `p`.`e`, `p`.`r`, `q`.`e` AS `e0`, `q`.`r` AS `r0`, p.r.`x` FROM w p JOIN w q USING (a) WHERE EXISTS (SELECT `whole`.`a`, `whole`.`r` FROM whole)
--> name | type | null | key | extras | watermark
--> a | INT | TRUE | - | - | -
--> r | ROW<`x` INT> | TRUE | - | - | -
