"""Typed random expressions, aggregate calls and orders. None of them can fail or overflow."""
from aggregate_forms import (
    arg_extreme,
    collected_count,
    ordered_element,
    ordered_listagg,
    quartile,
)
from dialect import differs
from dice import part
from scope import Scope, Value
from tables import (
    BOOLEAN,
    DATE,
    DECIMAL,
    DOUBLE,
    INT,
    STRING,
    TIMESTAMP,
    TYPE_WEIGHTS,
    VALUES,
    literal_of,
)

SAME, ANY = "the result's type", "any one type"
COMPARISONS = ["=", "<>", "<", "<=", ">", ">="]


def strict(call):
    """Flink's function is NULL if an argument is, but the judge's leaves NULLs out."""
    return differs(call, f"(CASE WHEN {{0}} IS NOT NULL AND {{1}} IS NOT NULL THEN {call} END)")


# A form is a text and the types of its arguments.
FORMS_OF_ALL_TYPES = [
    ("COALESCE({0}, {1})", SAME, SAME),
    ("NULLIF({0}, {1})", SAME, SAME),
    ("(CASE WHEN {0} THEN {1} ELSE {2} END)", BOOLEAN, SAME, SAME),
    ("(CASE {0} WHEN {1} THEN {2} END)", ANY, ANY, SAME),
]
FORMS = {
    INT: [
        ("({0} + {1})", INT, INT), ("({0} - {1})", INT, INT), ("({0} * 2)", INT), ("MOD({0}, 2)", INT), ("ABS({0})", INT),
        # Flink cuts the fraction off, in a division of integers and in a cast.
        (f"({{0}} {differs('/', '//')} NULLIF({{1}}, 0))", INT, INT),
        (f"(CASE WHEN {{1}} <> 0 THEN {{0}} {differs('/', '//')} {{1}} END)", INT, INT),
        (f"CAST({differs('{0}', 'TRUNC({0})')} AS BIGINT)", DECIMAL),
        (strict("GREATEST({0}, {1})"), INT, INT), ("CHAR_LENGTH({0})", STRING), ("MONTH({0})", DATE),
        ("CAST(MOD({0}, 5) AS SMALLINT)", INT), ("(ARRAY[{0}, {1}])[2]", INT, INT),
    ],
    STRING: [
        ("({0} || {1})", STRING, STRING), ("UPPER({0})", STRING), ("SUBSTRING({0} FROM 1 FOR 1)", STRING),
        ("REPLACE({0}, 'a', 'b')", STRING), ("CAST({0} AS STRING)", INT), (strict("CONCAT({0}, {1})"), STRING, STRING),
    ],
    DECIMAL: [
        ("({0} + {1})", DECIMAL, DECIMAL), ("({0} - {1})", DECIMAL, INT), (f"CAST({{0}} AS {DECIMAL})", INT),
        (f"CAST({{0}} * 0.5 AS {DECIMAL})", DECIMAL), (strict("LEAST({0}, {1})"), DECIMAL, DECIMAL),
    ],
    DOUBLE: [("({0} + {1})", DOUBLE, DOUBLE), ("({0} - {1})", DOUBLE, INT), ("CAST({0} AS DOUBLE)", INT)],
    BOOLEAN: [
        *[(f"({{0}} {name} {{1}})", ANY, ANY) for name in [*COMPARISONS, "IS DISTINCT FROM", "IS NOT DISTINCT FROM"]],
        *[(f"({{0}} {name} {{1}})", BOOLEAN, BOOLEAN) for name in ("AND", "OR", "OR")],
        ("(NOT {0})", BOOLEAN), ("({0} IS NOT TRUE)", BOOLEAN), ("({0} IS NOT FALSE)", BOOLEAN),
        ("({0} IS NULL)", ANY), ("({0} IS NOT NULL)", ANY), ("({0} BETWEEN {1} AND {2})", ANY, ANY, ANY),
        ("({0} IN ({1}, {2}))", ANY, ANY, ANY), ("({0} NOT IN ({1}, {2}))", ANY, ANY, ANY),
        ("({0} LIKE '%a%')", STRING), ("({0} = {1})", INT, DECIMAL), ("({0} <= {1})", DOUBLE, INT),
    ],
    DATE: [("CAST({0} AS DATE)", TIMESTAMP)],
    TIMESTAMP: [("({0} + INTERVAL '1' SECOND)", TIMESTAMP), ("({0} - INTERVAL '2' SECOND)", TIMESTAMP)],
}

# {0} is the argument with its DISTINCT, and {1} is the FILTER or OVER behind the call. {2} is the
# argument without DISTINCT, and {3} is a key to order by, whose type follows the argument's.
AGGREGATES_OF_ALL_TYPES = [("MIN({0}){1}", SAME), ("MAX({0}){1}", SAME)]
ORDERED_AGGREGATES = [*[(arg_extreme(name, "{2}", "{3}", "{1}"), SAME, ANY) for name in ("ARG_MIN", "ARG_MAX", "MIN_BY", "MAX_BY")],
                      *[(ordered_element("{2}", "{3}", descends, "{1}"), SAME, INT) for descends in (False, True)]]
AGGREGATES = {
    # Flink's average of integers is an integer.
    INT: [("COUNT(*){1}", INT), ("COUNT({0}){1}", ANY), ("SUM({0}){1}", INT),
          (differs("AVG({0}){1}", "(SUM({0}){1} // NULLIF(COUNT({0}){1}, 0))"), INT),
          # Of lists, only what does not depend on the order of arrival.
          ("CHAR_LENGTH(LISTAGG({0}, '--'){1})", STRING),
          (differs("ARRAY_MAX(ARRAY_AGG({0}){1})", "MAX({0}){1}"), INT),
          (differs("COALESCE(CARDINALITY(COLLECT({0}){1}), 0)", "COALESCE(list_unique(list({0}){1}), 0)"), ANY),
          (collected_count("{2}", "{1}"), STRING), (quartile("{0}", 0.25, "{1}"), INT)],
    STRING: [(ordered_listagg("{2}", "{3}", descends, "{1}"), STRING, INT) for descends in (False, True)],
    BOOLEAN: [("BOOL_AND({0}){1}", BOOLEAN), ("BOOL_OR({0}){1}", BOOLEAN)],
    DECIMAL: [("SUM({0}){1}", DECIMAL)],
    DOUBLE: [("SUM({0}){1}", DOUBLE), ("FLOOR(AVG({0}){1} * 8)", DOUBLE)],
}


def some_types(dice, least, most):
    return dice.some(least, most, lambda: dice.weighted(TYPE_WEIGHTS))


def type_in(dice, scope):
    return dice.pick([value.type for value in scope.own] or [INT])


def literal(dice, type_):
    return dice.pick([*map(literal_of, VALUES[type_] * 2), f"CAST(NULL AS {type_})"])


@part
def leaf(dice, scope, type_):
    values = dice.pick([scope.own, scope.outer or scope.own, ()], [8, 1, 1])
    fitting = [value.sql for value in values if value.type == type_]
    return dice.pick(fitting) if fitting else literal(dice, type_)


@part
def expression(dice, scope, type_, levels=2, busy=0.3):
    """`busy` is the probability of anything but a column or a literal."""
    if levels == 0 or not dice.chance(busy):
        return leaf(dice, scope, type_)
    if dice.chance(0.25 if type_ == BOOLEAN else 0.12) and scope.subquery and scope.depth > 0:
        return scope.subquery(dice, scope, type_)
    text, *arguments = dice.pick(FORMS.get(type_, []) + FORMS_OF_ALL_TYPES)
    chosen = {SAME: type_, ANY: type_in(dice, scope)}
    return text.format(*(expression(dice, scope, chosen.get(wanted, wanted), levels - 1, 0.8 if wanted == BOOLEAN else 0.2)
                         for wanted in arguments))


def condition(dice, scope):
    return expression(dice, scope, BOOLEAN, busy=0.95)


@part
def link(dice, left, right):
    """Compares a value of one list with a value of the other."""
    pairs = [(a, b) for a in left for b in right if a.type == b.type or {a.type, b.type} == {INT, DECIMAL}]
    if not pairs:
        return "TRUE"
    a, b = dice.pick(pairs, [3 if a.type == b.type else 1 for a, b in pairs])
    comparison = dice.weighted({"=": 12, "IS NOT DISTINCT FROM": 2, "<": 1, ">=": 1, "<>": 1})
    other = dice.maybe(0.2, lambda: expression(dice, Scope(0, (b,)), b.type, levels=1, busy=1), b.sql)
    return f"({a.sql} {comparison} {other})"


@part
def aggregate(dice, scope, type_, over=""):
    scope = scope.uncorrelated()
    text, *types = dice.pick(ORDERED_AGGREGATES if dice.chance(0.15) else AGGREGATES.get(type_, []) + AGGREGATES_OF_ALL_TYPES)
    arguments = [expression(dice, scope, {SAME: type_, ANY: type_in(dice, scope)}.get(wanted, wanted)) for wanted in types]
    behind = over or dice.maybe(0.15, lambda: f" FILTER (WHERE {condition(dice, scope)})")
    return Value(text.format(dice.weighted({"": 5, "DISTINCT ": 1}) + arguments[0], behind, *arguments), type_)


@part
def some_of(dice, values, least, most):
    return list(dict.fromkeys(dice.some(least, most, lambda: dice.pick(values))))


@part
def order_by(dice, names):
    # Unless the query says otherwise, NULL is the least value in Flink.
    directions = [differs("", " NULLS FIRST"), differs(" DESC", " DESC NULLS LAST"), " NULLS LAST", " DESC NULLS FIRST"]
    return " ORDER BY " + ", ".join(name + dice.pick(directions) for name in dice.shuffled(names))
