-- Slips in queries. Each statement is reported, whatever came before it.
SELCT 1;
SELECT a FORM t;
SELECT a, FROM t;
SELECT a FROM;
SELECT a FROM t WHRE a > 1;
SELECT a FROM t GROUP a;
SELECT a FROM t JOIN u;
SELECT order FROM t;
SELECT (a FROM t;
SELECT a FROM t WHERE a == 1;
SELECT a FROM t WHERE s = "x";
SELECT a FROM t WHERE s = ‘x’;
SELECT a FROM t LIMIT 1.5;
SELECT a FROM w.x.y.z;
SELECT SUM(a) OVER (ORDER BY t ROWS 1) FROM t;
SELECT a FROM t INSERT INTO u SELECT 1;
SELECT a FROM t AS u /*+ OPTIONS('a' = 'b') */;
SELECT a FROM t WHERE /*+ STATE_TTL('t' = '1d') */ TRUE;
INSERT t SELECT 1;
INSERT INTO t;
EXECUTE STATEMENT SET BEGIN SELECT 1; END;
EXECUTE STATEMENT SET BEGIN INSERT INTO t SELECT 1 END;
BEGIN STATEMENT SET; INSERT INTO t SELECT 1;
--> 2 'SELCT': expected a statement such as SELECT, INSERT, CREATE, SET or SHOW, found 'SELCT'; did you mean SELECT?
--> 3 't': expected FROM, WHERE, ',' or ';', found 't'; did you mean FROM instead of 'FORM'?
--> 4 'FROM': expected an expression, found 'FROM'; remove the comma before it
--> 5 ';': expected a table, found ';'
--> 6 'a': expected WHERE, JOIN, ',' or ';', found 'a'; did you mean WHERE instead of 'WHRE'?
--> 7 'a': expected BY, found 'a'
--> 8 ';': expected ON or USING, found ';'
--> 9 'order': expected an expression, found 'order'; if this reserved word is a name, write `order`
--> 10 'FROM': expected an operator, ')' or ',', found 'FROM'
--> 11 '=': expected an expression, found '='; compare with a single =
--> 12 '"': '"' is not valid here; use single quotes for strings and backticks for identifiers
--> 13 '‘': this is a typographic quote, U+2018; only " and ' are quotes
--> 14 '1.5': expected a whole number of rows below 2^62, found 1.5
--> 15 'w.x.y.z': this name has 4 parts; expected at most catalog.database.table
--> 16 ')': expected an operator, FOLLOWING or PRECEDING, found ')'
--> 17 'INTO': expected WHERE, JOIN, ',' or ';', found 'INTO'; is a semicolon missing between two statements?
--> 18 'OPTIONS': the hint OPTIONS belongs directly after a table's name
--> 19 'STATE_TTL': the hint STATE_TTL belongs directly after SELECT
--> 20 't': expected INTO or OVERWRITE, found 't'
--> 21 ';': expected a query, found ';'
--> 22 'SELECT': expected INSERT, found 'SELECT'
--> 23 'END': expected an operator, AS, FROM, WHERE, ',' or ';', found 'END'
--> 24 '': expected END or INSERT, found the end of the text

-- Slips in definitions
CREATE TABEL t (a INT);
CREATE TABLE t (a INT,);
CREATE TABLE t (a);
CREATE TABLE t (from INT);
CREATE TABLE t (a INT PRIMARY KEY);
CREATE TABLE t (a INT PRIMARY KEY NOT ENFORCED, b INT PRIMARY KEY NOT ENFORCED);
CREATE TABLE t (WATERMARK FOR a AS a, WATERMARK FOR b AS b);
CREATE TABLE t (a INT) WITH (connector = 'print');
CREATE TABLE t (a INT) WITH ('a' = 1);
CREATE TABLE t (a INT) WITH ('a' = 'b' 'c' = 'd');
CREATE TABLE t (a INT) CREATE TABLE u (a INT);
ALTER TABLE t CHANGE a;
SELECT * FROM t; -- not reported again
--> 2 'TABEL': expected OR, TABLE, CATALOG, DATABASE, TEMPORARY, VIEW, MODEL, FUNCTION, SYSTEM or MATERIALIZED, found 'TABEL'; did you mean TABLE?
--> 3 ')': expected a column, WATERMARK or PRIMARY KEY, found ')'; remove the comma before it
--> 4 ')': expected the column's type, or AS and an expression, found ')'
--> 5 'from': expected a column, WATERMARK or PRIMARY KEY, found 'from'; if this reserved word is a name, write `from`
--> 6 ')': expected NOT, found ')'; a primary key ends with NOT ENFORCED
--> 7 'b': a table can have only one PRIMARY KEY; for several columns write PRIMARY KEY (a, b) NOT ENFORCED
--> 8 'b': a table can have only one WATERMARK
--> 9 'connector': expected string or ')', found 'connector'; put it in single quotes
--> 10 '1': expected string, found '1'; put it in single quotes
--> 11 ''c'': expected ')' or ',', found a string
--> 12 'CREATE': expected LIKE, AS, WITH, COMMENT, PARTITIONED or ';', found 'CREATE'; is a semicolon missing between two statements?
--> 13 'CHANGE': expected ADD, DROP, MODIFY, RENAME, RESET or SET, found 'CHANGE'

-- Literals and special syntax
SELECT X'abc';
SELECT U&'\d83d';
SELECT INTERVAL '1 24' DAY TO HOUR;
SELECT INTERVAL '1-2' MONTH TO DAY;
SELECT INTERVAL 'one' DAY;
SELECT EXTRACT(AGE FROM t);
SELECT ROUND(t TO DAY);
SELECT a OVERLAPS (b, c);
SELECT CASE WHEN a, b THEN 1 END;
SELECT JSON_VALUE(s, '$' TRUE ON EMPTY);
SELECT JSON_VALUE(s, '$' NULL ON ERROR ERROR ON ERROR);
SELECT UPPER(s ABSENT ON NULL);
SELECT `+`();
SELECT 1 /*+ -- */
--> 2 'X'abc'': expected pairs of hexadecimal digits as in X'7f00'
--> 3 'U&'\d83d'': expected a character other than NUL as in U&'\00e9'
--> 4 'INTERVAL '1 24' DAY TO HOUR': '1 24' is no interval of DAY TO HOUR; expected '1-11' YEAR TO MONTH, '1 23:59:59.9' DAY TO SECOND or a part of it
--> 5 'INTERVAL '1-2' MONTH TO DAY': '1-2' is no interval of MONTH TO DAY; expected '1-11' YEAR TO MONTH, '1 23:59:59.9' DAY TO SECOND or a part of it
--> 6 'INTERVAL 'one' DAY': expected a number as in INTERVAL '10' SECOND, found 'one'
--> 7 'AGE': expected a time unit (YEAR, MONTH, DAY, HOUR, MINUTE, SECOND ...), found 'AGE'
--> 8 'ROUND': ROUND takes no TO; only FLOOR and CEIL do
--> 9 'OVERLAPS': OVERLAPS compares two periods: (start, end) OVERLAPS (start, end)
--> 10 'b': WHEN takes one condition; join several with OR
--> 11 'TRUE ON EMPTY': JSON_VALUE has no TRUE ON EMPTY; expected one of NULL, ERROR, DEFAULT
--> 12 'ERROR ON ERROR': JSON_VALUE cannot take this ON ERROR clause
--> 13 'ABSENT ON NULL': UPPER cannot take this ON NULL clause
--> 14 '`+`': `+` is not the name of a function
--> 15 '': a hint has no end

-- Refused by name
CREATE TEMPORARY FUNCTION f AS 'org.example.F';
ALTER CATALOG hive SET ('a' = 'b');
DELETE FROM t;
MERGE INTO t;
STOP JOB 'abc' WITH SAVEPOINT WITH DRAIN;
WITH RECURSIVE r AS (SELECT 1) SELECT * FROM r;
SELECT * FROM t MATCH_RECOGNIZE (PARTITION BY a ALL ROWS PER MATCH PATTERN (A B? C{2}) DEFINE A AS TRUE);
SELECT * FROM t MATCH_RECOGNIZE (ORDER BY ts PATTERN (PERMUTE(A, B)) DEFINE A AS TRUE);
SELECT * FROM t EMIT CHANGES;
SELECT LAST_VALUE(a) IGNORE NULLS OVER (ORDER BY ts) FROM t;
SELECT LAG(a IGNORE NULLS) OVER (ORDER BY ts) FROM t;
CREATE TABLE t (a INT, UNIQUE (a));
CREATE TABLE t (a INT) DISTRIBUTED INTO 4 BUCKETS;
SHOW GRANTS;
--> 2 'CREATE': function `f`: user code is disabled on this cluster, since functions.code is off; use --local, start a cluster with `start-cluster.sh --code`, or set functions.code to on for all daemons, with TLS and tokens
--> 3 'ALTER CATALOG': ALTER CATALOG is not supported; use DROP CATALOG and CREATE CATALOG
--> 4 'DELETE': DELETE is not supported; rows are written by INSERT INTO
--> 5 'MERGE': MERGE is not supported; rows are written by INSERT INTO
--> 6 'WITH DRAIN': WITH DRAIN is not supported; without it, open windows stay in the savepoint
--> 7 'WITH RECURSIVE': WITH RECURSIVE is not supported
--> 8 'ALL ROWS PER MATCH': ALL ROWS PER MATCH is not supported; a match gives one row, into which ARRAY_AGG can gather its values
--> 9 'PERMUTE': PERMUTE is not supported; unite a query for each order with UNION ALL
--> 10 'EMIT CHANGES': EMIT CHANGES is not supported; remove it, since every query emits its changes
--> 11 'IGNORE NULLS': IGNORE NULLS is not supported after a call; it belongs inside the parentheses
--> 12 'IGNORE NULLS': IGNORE NULLS is not supported for LAG
--> 13 'UNIQUE': UNIQUE is not supported; use PRIMARY KEY (...) NOT ENFORCED
--> 14 'DISTRIBUTED': DISTRIBUTED is not supported; no connector has buckets
--> 15 'GRANTS': SHOW GRANTS is not supported; SHOW takes TABLES, VIEWS, COLUMNS FROM name, CREATE TABLE name, DATABASES, CATALOGS, MODELS, FUNCTIONS or JOBS

-- Each INSERT of a statement set gets its own message.
EXECUTE STATEMENT SET BEGIN INSERT INTO a SELECT FROM b;
INSERT INTO a SELECT 1; INSERT a SELECT 2;
INSERT INTO a SELECT (3;
END;
--> 2 'FROM': expected an expression, found 'FROM'; if this reserved word is a name, write `FROM`
--> 3 'a': expected INTO or OVERWRITE, found 'a'
--> 4 ';': expected an operator, ')' or ',', found ';'

-- Habits from other dialects get advice.
SELECT a FROM t EMIT CHANGES;
SELECT a FROM t WHERE a == 1;
SELECT a::STRING FROM t;
SELECT a + INTERVAL '1 day' FROM t;
--> 2 'EMIT CHANGES': EMIT CHANGES is not supported; remove it, since every query emits its changes
--> 3 '=': expected an expression, found '='; compare with a single =
--> 4 ':': expected an operator, AS, FROM, WHERE, ',' or ';', found ':'; write CAST(value AS type)
--> 5 'FROM': expected name, found 'FROM'; the unit goes after the quotes, as in INTERVAL '1' DAY

SHOW MODULES; SHOW JARS;
CREATE VIEW quit AS SELECT 1 AS extended; DESC EXTENDED quit;
quit; nothing behind it is read
--> module name
--> core
--> jars
--> name | type | null | key | extras | watermark
--> extended | INT | FALSE | - | - | -

EXIT now; DESCRIBE JOB 'abc';
--> 1 'EXIT': expected a statement such as SELECT, INSERT, CREATE, SET or SHOW, found 'EXIT'
--> 1 'DESCRIBE JOB': DESCRIBE JOB is not supported; use SHOW JOBS
