"""Random queries. Each is made for a list of types, and calls its columns c0, c1 and so on.

Where the order of rows decides a result, it names all columns, so that only equal rows tie.
"""
from dataclasses import replace

import streams
from dialect import IS_BATCH, clause, differs
from dice import part
from expressions import (
    COMPARISONS,
    aggregate,
    condition,
    expression,
    link,
    literal,
    order_by,
    some_of,
    some_types,
    type_in,
)
from scope import Value, numbered, numbered_columns
from tables import BOOLEAN, COLUMNS, INT, TABLE_WEIGHTS, TIMESTAMP

# --- FROM: each function returns a text and its columns, if it can with the wanted types ---


def table(dice, scope, _types):
    alias = scope.alias()
    return f"{dice.weighted(TABLE_WEIGHTS)} {alias}", [Value(f"{alias}.{name}", type_) for name, type_, _ in COLUMNS]


def derived(dice, scope, types):
    types = list(dict.fromkeys([INT, *types])) + some_types(dice, 0, 2)
    alias = scope.alias()
    return f"({query(dice, scope.below(), types)}) {alias}", numbered_columns(alias, types)


def named(dice, scope, types):
    if not any(known for _, _, known in scope.named):
        scope.name(query(dice, replace(scope.below(), outer=(), in_expression=False), [INT, *types]), [INT, *types])
    name, _, types = dice.pick([item for item in scope.named if item[2]])
    alias = scope.alias()
    return f"{name} {alias}", numbered_columns(alias, types)


def values(dice, scope, types):
    types, alias = [INT, *types], scope.alias()
    rows = dice.some(1, 4, lambda: f"({', '.join(literal(dice, type_) for type_ in types)})")
    names = ", ".join(f"c{place}" for place in range(len(types)))
    return f"(VALUES {', '.join(rows)}) {alias} ({names})", numbered_columns(alias, types)


def timed(dice, scope, _types):
    return streams.read(scope, streams.result(dice, scope.below().plain()))


def with_windows(dice, scope, _types):
    """Lets any query use the columns of windows, in ways that no special operator is made for."""
    sql, columns = streams.read(scope, streams.windowed(dice, scope.below().plain(), streams.window_shape(dice)))
    return sql, columns + [Value(f"{sql.split()[-1]}.{bound}", TIMESTAMP) for bound in streams.BOUNDS]


@part
def source(dice, scope, types):
    deeper = {derived: 18, named: 6, timed: 3, with_windows: 3} if scope.depth > 0 else {}
    return dice.weighted({table: 12, values: 1, **deeper})(dice, scope, types)


def join(dice, scope, types):
    kinds = dice.some(1, dice.weighted({1: 2, 2: 1}),
                      lambda: dice.weighted({"INNER": 4, "LEFT": 4, "RIGHT": 2, "FULL": 2, "CROSS": 1}))
    if "FULL" in kinds:  # docs/reference/sql/queries.md: it cannot read outer columns
        scope = scope.uncorrelated()
    sql, columns = source(dice, scope, types)
    for kind in kinds:
        right, added = source(dice, scope, types)
        sql += f" {kind} JOIN {right}" + ("" if kind == "CROSS" else join_condition(dice, scope, kind, columns, added))
        columns = columns + added
    return sql, columns


@part
def join_condition(dice, scope, kind, left, right):
    seen = scope.reading(dice.pick([left + right, left, right]))
    if kind != "INNER" and len(seen.own) == len(left + right):  # docs/reference/sql/queries.md: no subquery can read both sides
        seen = replace(seen, subquery=None)
    links = [link(dice, left, right), dice.maybe(0.15, lambda: link(dice, right, left))]
    return clause("ON", [*links, dice.maybe(0.3, lambda: condition(dice, seen))], dice.weighted({" AND ": 8, " OR ": 1}))


def comma_join(dice, scope, types):
    sources = dice.some(2, 3, lambda: source(dice, scope, types))
    sides = dice.shuffled([columns for _, columns in sources])
    hub = some_of(dice, sides[0], 1, 3)
    columns, alias = [column for side in sides for column in some_of(dice, side, 2, 3)], scope.alias()
    sql = (f"SELECT {numbered(texts(columns))} FROM {', '.join(sql for sql, _ in sources)}"
           + clause("WHERE", [link(dice, side, hub) for side in sides[1:]], " AND "))
    return f"({sql}) {alias}", numbered_columns(alias, [column.type for column in columns])


def join_using(dice, scope, types):
    (left, left_columns), (right, right_columns) = [derived(dice, scope.uncorrelated(), types) for _ in range(2)]
    columns, alias = [Value("c0", INT), *left_columns[1:], *right_columns[1:]], scope.alias()
    sql = f"SELECT {numbered(texts(columns))} FROM {left} {dice.pick(streams.JOINS)} JOIN {right} USING (c0)"
    return f"({sql}) {alias}", numbered_columns(alias, [column.type for column in columns])


def lateral(dice, scope, types):
    left, columns = source(dice, scope, types)
    right, added = derived(dice, scope.reading(columns), types)
    return dice.pick(["{}, LATERAL {}", "{} LEFT JOIN LATERAL {} ON TRUE"]).format(left, right), columns + added


def unnest(dice, scope, types):
    if dice.chance(0.5):
        left, columns = source(dice, scope, types)
        array = f"ARRAY[{', '.join(dice.some(1, 3, lambda: expression(dice, scope.reading(columns).plain(), INT)))}]"
    else:
        left, columns = table(dice, scope, types)
        array = f"{left.split()[-1]}.list"
    alias = scope.alias()
    form = dice.pick(["{} CROSS JOIN UNNEST({}) AS {} (c0)", "{} LEFT JOIN UNNEST({}) AS {} (c0) ON TRUE"])
    return form.format(left, array, alias), numbered_columns(alias, [INT]) + columns


@part
def from_where(dice, scope, types):
    """Returns both clauses, and the scope of their rows."""
    deeper = {lateral: 2, join_using: 1, comma_join: 2} if scope.depth > 0 else {}
    make = dice.weighted({source: 24, join: 12 if deeper else 4, unnest: 1, **deeper})
    sql, columns = make(dice, scope if dice.chance(0.3) else scope.uncorrelated(), types)
    rows = scope.reading(columns)
    conditions = [dice.maybe(0.7, lambda: link(dice, columns, scope.outer) if scope.outer else ""),
                  dice.maybe(0.35, lambda: condition(dice, rows)),
                  dice.maybe(0.12, lambda: subquery(dice, rows, BOOLEAN) if deeper else "")]
    return f"FROM {sql}{clause('WHERE', conditions, ' AND ')}", rows


# --- queries ---


def texts(columns):
    return [column.sql for column in columns]


def select_list(dice, scope, types):
    return numbered(expression(dice, scope, type_) for type_ in types)


def select(dice, scope, types):
    rest, rows = from_where(dice, scope, types)
    return f"SELECT {dice.weighted({'': 5, 'DISTINCT ': 1})}{select_list(dice, rows, types)} {rest}"


def grouping_sets(dice, keys):
    sets = [keys, *dice.some(1, 2, lambda: some_of(dice, keys, 0, 2))]
    listed = ", ".join(f"({', '.join(members)})" for members in sets)
    return dice.pick([f"ROLLUP ({', '.join(keys)})", f"CUBE ({', '.join(keys)})", f"GROUPING SETS ({listed})"])


def grouped(dice, scope, types):
    rest, rows = from_where(dice, scope, types)
    computed = [Value(f"MOD({column.sql}, 3)", INT) for column in rows.own if column.type == INT]
    keys = some_of(dice, [*rows.own, *computed[:1]], 1, 2)
    if dice.chance(0.5):
        keys += [column for column in rows.own if "window_" in column.sql and column not in keys][:3]
    results = [aggregate(dice, rows, type_) for type_ in types] + keys
    sets = dice.maybe(0.2, lambda: grouping_sets(dice, texts(keys)))
    if sets:
        results.append(Value(f"GROUPING({', '.join(texts(keys))})", INT))
    groups = rows.reading(results)
    ranked = groups.reading(results + dice.maybe(0.08, lambda: [call_by_value(dice, groups.plain(), types[0])], []))
    having = dice.maybe(0.25, lambda: condition(dice, groups))
    # Only batch mode gives the set () a row for empty input, and all modes must agree.
    having = clause("HAVING", [having, sets and "COUNT(*) > 0"], " AND ")
    return f"SELECT {select_list(dice, ranked, types)} {rest} GROUP BY {sets or ', '.join(texts(keys))}{having}"


def total(dice, scope, types):
    rest, rows = from_where(dice, scope, types)
    return f"SELECT {numbered(aggregate(dice, rows, type_).sql for type_ in types)} {rest}"


def total_as_table(dice, scope, types):
    """Over no rows, it has a row only in batch mode, in an expression, or if it reads outer columns."""
    sql = total(dice, scope, types)
    correlated = any(column.sql in sql for column in scope.outer)
    return sql if correlated or scope.in_expression else sql + differs("", f" HAVING {IS_BATCH} OR COUNT(*) > 0")


def set_operation(dice, scope, types):
    operation = dice.pick(["UNION ALL", "UNION ALL", "UNION", "INTERSECT", "INTERSECT ALL", "EXCEPT", "EXCEPT ALL"])
    return f"({query(dice, scope.below(), types)}) {operation} ({query(dice, scope.below(), types)})"


def with_calls(dice, scope, types, sql, columns, where=""):
    """Selects from `columns`, which may be calls of OVER. In `where`, {0} is the first of them."""
    alias = scope.alias()
    rows = scope.reading(numbered_columns(alias, [column.type for column in columns]))
    conditions = [where.format(f"{alias}.c0"), dice.maybe(0.2, lambda: condition(dice, rows))]
    return (f"SELECT {select_list(dice, rows, types)} FROM (SELECT {numbered(texts(columns))} FROM {sql}) {alias}"
            + clause("WHERE", conditions, " AND "))


def window(dice, columns, ties):
    names = texts(columns)
    return clause("PARTITION BY", some_of(dice, names, 0, 2)) + order_by(dice, some_of(dice, names, 1, 2) if ties else names)


def top_n(dice, scope, types):
    sql, columns = derived(dice, scope, types)
    function = dice.weighted({"ROW_NUMBER": 4, "RANK": 1, "DENSE_RANK": 1})
    number = Value(f"{function}() OVER ({window(dice, columns, ties=function != 'ROW_NUMBER')})", INT)
    return with_calls(dice, scope, types, sql, [number, *columns], dice.pick(streams.RANK_LIMITS))


@part
def call_by_place(dice, rows, type_, spec):
    lower, upper = dice.pick([("UNBOUNDED PRECEDING", "CURRENT ROW"), ("2 PRECEDING", "CURRENT ROW"),
                              ("1 PRECEDING", "1 FOLLOWING"), ("3 PRECEDING", "1 PRECEDING"),
                              ("1 FOLLOWING", "UNBOUNDED FOLLOWING")])
    if dice.chance(0.5):
        return aggregate(dice, rows, type_, f" OVER ({spec} ROWS BETWEEN {lower} AND {upper})")
    form = dice.pick(["LAG({0})", "LEAD({0})", "LAG({0}, 2, {1})"] + (["ROW_NUMBER()", "NTILE(3)"] if type_ == INT else []))
    return Value(f"{form.format(expression(dice, rows, type_), literal(dice, type_))} OVER ({spec})", type_)


@part
def call_by_value(dice, rows, type_):
    spec = window(dice, rows.own, ties=True)
    if dice.chance(0.3):
        return Value(f"{dice.pick(['RANK', 'DENSE_RANK'])}() OVER ({spec})", INT)
    whole = clause("PARTITION BY", some_of(dice, texts(rows.own), 0, 2))
    near = f"{whole}{order_by(dice, [rows.own[0].sql])} RANGE BETWEEN 1 PRECEDING AND 2 FOLLOWING"
    return aggregate(dice, rows, type_, f" OVER ({dice.pick([whole, spec] + [near] * (rows.own[0].type == INT))})")


def over(dice, scope, types):
    """Only one call counts places, since two could take equal rows in different orders."""
    sql, columns = derived(dice, scope, types)
    rows = scope.reading(columns).plain()
    calls = [call_by_value(dice, rows, type_) for type_ in types[:2]]
    if dice.chance(0.6):
        calls[0] = call_by_place(dice, rows, types[0], window(dice, columns, ties=False))
    return with_calls(dice, scope, types, sql, calls + some_of(dice, columns, 0, 3))


def ordered(dice, scope, types):
    sql = dice.pick([select, grouped] + ([set_operation] if scope.depth > 0 else []))(dice, scope, types)
    return sql + order_by(dice, [dice.pick([f"c{place}", str(place + 1)]) for place in range(len(types))])


def limited(dice, scope, types):
    return ordered(dice, scope, types) + dice.pick([" LIMIT 1", " LIMIT 5", " LIMIT 3 OFFSET 1", " OFFSET 2 ROWS"])


def limited_by_other(dice, scope, types):
    """Orders first by a column that it need not select."""
    rest, rows = from_where(dice, scope, types)
    places = "".join(f", {place + 1} NULLS LAST" for place in range(len(types)))
    return f"SELECT {select_list(dice, rows, types)} {rest}{order_by(dice, some_of(dice, texts(rows.own), 1, 2))}{places} LIMIT 4"


def any_rows(dice, scope, types):
    """Without an order, only the number of rows is defined."""
    rows = f"SELECT * FROM {derived(dice, scope, [])[0]} {dice.pick(['LIMIT 2', 'LIMIT 6 OFFSET 1', 'LIMIT 0'])}"
    return f"SELECT {numbered(literal(dice, type_) for type_ in types)} FROM ({rows}) {scope.alias()}"


def nested_keys(dice, scope, types):
    """DISTINCT of values that are packed into arrays on the way."""
    inner, outer = scope.alias(), scope.alias()
    packed = numbered(f"ARRAY[{column.sql}]" for column in numbered_columns(inner, types))
    unpacked = numbered(f"{column.sql}[1]" for column in numbered_columns(outer, types))
    return f"SELECT {unpacked} FROM (SELECT DISTINCT {packed} FROM ({query(dice, scope.below(), types)}) {inner}) {outer}"


@part
def query(dice, scope, types):
    deeper = {set_operation: 5, top_n: 4, over: 2, any_rows: 0.5, nested_keys: 0.5} if scope.depth > 0 else {}
    return dice.weighted({select: 10, grouped: 8, total_as_table: 1, limited: 1, limited_by_other: 1, **deeper})(dice, scope, types)


# --- subqueries in expressions ---


def first_row(dice, scope, types):
    return ordered(dice, scope, types) + " LIMIT 1"


def one_group(dice, scope, types):
    """Has at most one row, which the planner cannot tell from its form."""
    sql, columns = source(dice, scope.uncorrelated(), types)
    key = dice.pick(columns)
    wanted = expression(dice, scope.reading(scope.outer).plain(), key.type)
    return f"SELECT {aggregate(dice, scope.reading(columns), types[0]).sql} FROM {sql} WHERE {key.sql} = {wanted} GROUP BY {key.sql}"


def greatest(dice, scope, types):
    """Has one row in the end, but may have two while the maximum changes."""
    name = scope.name(query(dice, replace(scope, outer=(), in_expression=False), types))
    return f"SELECT DISTINCT c0 FROM {name} WHERE c0 = (SELECT MAX(c0) FROM {name})"


def pair_in(dice, scope, inner):
    """The judge gets the standard's definition, in which pairs are compared part by part."""
    types = [type_in(dice, scope) for _ in range(2)]
    a, b = (expression(dice, scope.plain(), type_) for type_ in types)
    sql, alias = query(dice, inner, types), scope.alias()
    exists = f"EXISTS (SELECT 1 FROM ({sql}) {alias} WHERE ({alias}.c0 = {a} AND {alias}.c1 = {b})"
    return differs(f"(({a}, {b}) IN ({sql}))", f"({exists}) OR {exists} IS NULL) AND NULL)")


@part
def subquery(dice, scope, type_):
    inner = replace(scope.below() if dice.chance(0.7) else scope.below().uncorrelated(), in_expression=True)
    if type_ != BOOLEAN:
        return f"({dice.weighted({total: 4, first_row: 1, one_group: 1, greatest: 1})(dice, inner, [type_])})"
    if dice.chance(0.1) and all("(" not in value.sql for value in scope.own):
        return dice.pick(["{}", "(NOT {})"]).format(pair_in(dice, scope, inner))
    compared = type_in(dice, scope)
    form = dice.pick(["EXISTS", "NOT EXISTS", "{0} IN", "{0} NOT IN", "{0} {1} SOME", "{0} {1} ALL"])
    test = form.format(expression(dice, scope.plain(), compared), dice.pick(COMPARISONS))
    return f"({test} ({query(dice, inner, [compared])}))"
