"""Whole random statements: a query, an INSERT into a table with a primary key, or a statement set."""
from dataclasses import dataclass, replace

import clusters
import queries
import streams
from dialect import differs
from expressions import aggregate, order_by, some_types
from scope import Scope, numbered
from tables import INT, WITH_UNIQUE_TIMES

MINI_BATCH = ("SET 'table.exec.mini-batch.enabled' = 'true';\nSET 'table.exec.mini-batch.allow-latency' = '{}';\n"
              "SET 'table.exec.mini-batch.size' = '{}';\n").format
# None of these may change a result, since no row is late.
SETTINGS = {
    "": 12,
    "SET 'table.exec.expire-by-watermark' = 'all';\n": 4,
    "SET 'table.exec.state.ttl' = '100 d';\n": 2,
    MINI_BATCH("1 h", 1000): 2,
    MINI_BATCH("5 ms", 3): 2,
}


@dataclass
class Statement:
    sql: str  # in both dialects
    before: str = ""  # what Weir gets in front of the query
    ordered: bool = False
    key_width: int = 0  # the first columns are a primary key; the result is defined only if they are unique


def plain_query(dice, scope):
    return Statement(queries.query(dice, scope, some_types(dice, 1, 5)))


def ordered_query(dice, scope):
    return Statement(queries.ordered(dice, scope, some_types(dice, 1, 4)) + dice.pick(["", " LIMIT 4"]), ordered=True)


def timed_query(dice, scope):
    return Statement(f"SELECT * FROM {streams.result(dice, scope.plain())}")


def windows_of_changes(dice, scope):
    """A long delay of the watermark, or a long lateness, keeps every change in time."""
    table = dice.pick(WITH_UNIQUE_TIMES)
    emit = "SET 'table.exec.emit.{}' = '{}';\n".format
    delay = dice.pick(["0 ms", "2 ms", "1 h"])
    early = dice.maybe(0.4, lambda: emit("early-fire.enabled", "true") + emit("early-fire.delay", delay))
    patience = dice.pick([f"ALTER TABLE {table} MODIFY WATERMARK FOR ts AS ts - INTERVAL '1' HOUR;\n",
                          emit("late-fire.enabled", "true") + emit("late-fire.delay", dice.pick(["0 ms", "2 ms"])) + emit("allow-lateness", "1 h")])
    return Statement(streams.windows_of_top_n(dice, scope.plain(), table), early + patience)


def create_table(name, types, connector, constraint=""):
    columns = ", ".join(f"c{place} {type_}" for place, type_ in enumerate(types))
    return f"CREATE TABLE {name} ({columns}{constraint}) WITH ('connector' = '{connector}');\n"


def insert(dice, sql, types, key_width, settings=""):
    key = ", ".join(f"c{place}" for place in range(key_width))
    table = create_table("sink", types, dice.pick(["blackhole", "print"]), f", PRIMARY KEY ({key}) NOT ENFORCED")
    return Statement(sql, f"{settings}{table}INSERT INTO sink\n", key_width=key_width)


def insert_any(dice, scope):
    """The key is unique only by luck, and only in the end."""
    types = some_types(dice, 2, 3)
    sql = queries.query(dice, scope, types)
    return insert(dice, differs(sql, f"SELECT * FROM ({sql}) WHERE c0 IS NOT NULL"), types, 1,
                  "SET 'table.exec.sink.not-null-enforcer' = 'DROP';\n")


def insert_keyed(dice, scope):
    """The query has a key of its own, which the planner can compare with the table's."""
    sql, columns = queries.derived(dice, scope, [])
    key, value = f"COALESCE({columns[0].sql}, 0)", dice.pick(columns)
    if dice.chance(0.5):
        number = f"ROW_NUMBER() OVER (PARTITION BY c0{order_by(dice, ['c1'])})"
        ranked = f"SELECT c0, {number} AS c1, c1 AS c2 FROM (SELECT {numbered([key, value.sql])} FROM {sql}) keyed"
        sql = f"SELECT * FROM ({ranked}) WHERE {dice.pick(streams.RANK_LIMITS).format('c1')}"
    else:
        call = aggregate(dice, scope.reading(columns), value.type)
        sql = f"SELECT {numbered([key, 'COUNT(*)', call.sql])} FROM {sql} GROUP BY {key}"
    sql = dice.pick(["{}", "SELECT * FROM ({}) WHERE c1 <> 2 AND c2 IS NOT NULL", "SELECT c1, c0, c2 FROM ({})"]).format(sql)
    return insert(dice, sql, [INT, INT, value.type], dice.pick([1, 2]))


def statement_set(dice, scope):
    """Two INSERTs of one job, which may share parts. The harness collects the rows of both tables."""
    types = some_types(dice, 1, 3)
    scope.name(queries.query(dice, scope.below(), [INT, *types]), [INT, *types])
    first, second = (queries.query(dice, scope, types) for _ in range(2))
    views = "".join(f"CREATE VIEW {name} AS {sql};\n" for name, sql, _ in scope.named)
    inserts = f"EXECUTE STATEMENT SET BEGIN\nINSERT INTO sink1 {first};\nINSERT INTO sink2 {second};\nEND"
    sql = differs(views + inserts, f"{with_clause(scope)}({first}) UNION ALL ({second})")
    scope.named.clear()
    return Statement(sql, create_table("sink1", types, "print") + create_table("sink2", types, "print"))


def with_clause(scope):
    return "WITH " + ",\n".join(f"{name} AS ({sql})" for name, sql, _ in scope.named) + "\n" if scope.named else ""


def many_joins(dice, scope):
    return Statement(clusters.query(dice, replace(scope, depth=1)))


def statement(dice):
    scope = Scope(depth=dice.weighted({1: 4, 2: 5, 3: 1}), subquery=queries.subquery)
    kinds = {plain_query: 12, ordered_query: 1, timed_query: 4, windows_of_changes: 1, insert_any: 2, insert_keyed: 1, statement_set: 1,
             many_joins: 3}
    made = dice.weighted(kinds)(dice, scope)
    made.before = dice.weighted(SETTINGS) + made.before
    made.sql = with_clause(scope) + made.sql
    return made
