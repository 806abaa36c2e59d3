"""The query of a life, as a tree that can be edited and made smaller.

Every node gives the columns i, j, k, n and s, and (i, j) is a key of its rows. So any node can read
any other, and any query can be written into a table by key. A *stream* is an appended table with
filters; it also has the time ts. The first option of each field is the simplest.
"""
import itertools
import random
from collections.abc import Iterator
from dataclasses import dataclass, field, fields, replace
from typing import Any, ClassVar

from aggregate_forms import (
    arg_extreme,
    collected_count,
    ordered_element,
    ordered_listagg,
    quartile,
)
from dialect import clause, differs, interval
from life_inputs import APPENDED, CHANGED, KEYED
from streams import WINDOW_LENGTHS_MS, window_function

CONDITIONS = ["s = 'a'", "s = 'b'", "n > 1", "n > 0", "n <= 2", "k <> 1", "k IS NOT NULL", "s <> 'c'", "MOD(i, 2) = 0",
              "(n > 2 OR s = 'b')"]
NUMBERS = ["n", "k", "n + 1", "n + k", "n * 2", "COALESCE(n, 0)", "CASE WHEN s = 'a' THEN n ELSE k END"]
# In a call, {0} is the place for OVER. Plain calls are more frequent, since one of the others can prevent pre-aggregation.
PLAIN_CALLS = ["COUNT(*){0}", "SUM(n){0}", "MAX(n){0}", "MIN(n){0}", "SUM(k){0}", "COUNT(n){0}", "COUNT(DISTINCT n){0}",
               "COUNT(*) FILTER (WHERE s = 'a'){0}", "MAX(k){0}"]
CALLS = [*PLAIN_CALLS, *PLAIN_CALLS, arg_extreme("ARG_MIN", "n", "s", "{0}"), arg_extreme("ARG_MAX", "k", "n", "{0}"),
         "CAST(BOOL_AND(n > 0){0} AS BIGINT)", "CAST(BOOL_OR(s = 'a'){0} AS BIGINT)", ordered_element("n", "k", True, "{0}"),
         quartile("n", 0.5, "{0}"), quartile("n", 0.75, "{0}"), collected_count("s", "{0}"), "CHAR_LENGTH(LISTAGG(s, '--'){0})"]
TEXT_CALLS = [*["'a'", "MIN(s){0}", "MAX(s){0}"] * 2, arg_extreme("ARG_MAX", "s", "n", "{0}"), ordered_listagg("s", "n", False, "{0}")]
GROUPS = ["COALESCE(k, -9)", "COALESCE(n, -9)", "MOD(i, 3)"]
ORDERS = ["n DESC NULLS LAST", "n ASC NULLS FIRST", "s ASC NULLS FIRST, n DESC NULLS LAST"]
SINK_NAMES = ("sink", "other")
MIRRORED = {"LEFT": "RIGHT", "RIGHT": "LEFT"}


def one_of(*options: object) -> Any:
    return field(default=options[0], metadata={"options": options})


def wording(*options: object) -> Any:
    """A field that changes only how the query is written, and not its rows."""
    return field(default=options[0], metadata={"options": options, "is_wording": True})


class Writer:
    """Turns each node into an item of WITH. Equal nodes share one."""

    def __init__(self, prefix: str):
        self.prefix = prefix
        self.names: dict[Node, str] = {}
        self.items: list[str] = []

    def name(self, node: "Node") -> str:
        if isinstance(node, Scan):
            return node.table
        if node not in self.names:
            sql = node.sql(self, *map(self.name, node.inputs))
            self.names[node] = f"{self.prefix}{len(self.names)}"
            self.items.append(f"{self.names[node]} AS ({sql})")
        return self.names[node]


@dataclass(frozen=True)
class Node:
    inputs: tuple["Node", ...] = ()
    ninputs: ClassVar[int] = 1
    is_root_only: ClassVar[bool] = False
    is_volatile: ClassVar[bool] = False  # its rows depend on the clock, on chance or on the order of arrival
    reads_streams: ClassVar[bool] = False  # it needs event time, so its last rows come at the end of the input

    def sql(self, writer: Writer, *inputs: str) -> str:
        raise NotImplementedError

    def is_narrow(self) -> bool:
        """True if i alone is a key."""
        return self.inputs[0].is_narrow()

    def is_stream(self) -> bool:
        return False

    def may_race(self) -> bool:
        """True if rows with one key may reach the sink from several subtasks, in no order."""
        return False

    def row_id(self, alias: str) -> str:
        return f"{alias}.i" if self.is_narrow() else f"{alias}.i * 1000 + {alias}.j"

    def walk(self, path: tuple[int, ...] = ()) -> Iterator[tuple[tuple[int, ...], "Node"]]:
        yield path, self
        for place, child in enumerate(self.inputs):
            yield from child.walk((*path, place))

    def replaced(self, path: tuple[int, ...], other: "Node") -> "Node":
        if not path:
            return other
        inputs = list(self.inputs)
        inputs[path[0]] = inputs[path[0]].replaced(path[1:], other)
        return replace(self, inputs=tuple(inputs))

    def is_valid(self) -> bool:
        return all(child.is_valid() and (child.is_stream() or not self.reads_streams) and not child.is_root_only
                   for child in self.inputs)

    def inserts(self) -> dict[str, "Node"]:
        """If this is the root: the query of each table that is written, in the script's order."""
        return {SINK_NAMES[0]: self}


@dataclass(frozen=True)
class Scan(Node):
    table: str = one_of(*APPENDED, *CHANGED)
    ninputs = 0

    def is_narrow(self) -> bool:
        return True

    def is_stream(self) -> bool:
        return self.table in APPENDED


@dataclass(frozen=True)
class Filter(Node):
    condition: str = one_of(*CONDITIONS)
    further: str = one_of("", "", "", *CONDITIONS[2:5])
    reversed: bool = wording(False, True)

    def sql(self, writer: Writer, *inputs: str) -> str:
        conditions = [self.condition, self.further][::-1 if self.reversed else 1]
        return f"SELECT * FROM {inputs[0]} WHERE {' AND '.join(filter(None, conditions))}"

    def is_stream(self) -> bool:
        return self.inputs[0].is_stream()


@dataclass(frozen=True)
class Project(Node):
    k: str = one_of("k", "k", "n", "MOD(k, 2)")
    n: str = one_of(*NUMBERS)
    s: str = one_of("s", "s", "UPPER(s)", "COALESCE(s, 'a')")

    def sql(self, writer: Writer, *inputs: str) -> str:
        return f"SELECT i, j, {self.k} AS k, {self.n} AS n, {self.s} AS s FROM {inputs[0]}"


@dataclass(frozen=True)
class Aggregate(Node):
    group: str = one_of(*GROUPS)
    subgroup: str = one_of("", "", "CASE WHEN s = 'a' THEN 1 ELSE 0 END")
    k: str = one_of(*CALLS)
    n: str = one_of(*CALLS)
    s: str = one_of(*TEXT_CALLS)
    reversed: bool = wording(False, True)

    def calls(self, over: str = "") -> str:
        return ", ".join([f"{self.k} AS k", f"{self.n} AS n", f"{self.s} AS s"][::-1 if self.reversed else 1]).format(over)

    def sql(self, writer: Writer, *inputs: str) -> str:
        rows = f"SELECT {self.group} AS g, {self.subgroup or 0} AS h, i, k, n, s FROM {inputs[0]}"
        if self.subgroup:
            return f"SELECT g AS i, h AS j, {self.calls()} FROM ({rows}) GROUP BY g, h"
        return f"SELECT g AS i, 0 AS j, {self.calls()} FROM ({rows}) GROUP BY g"

    def is_narrow(self) -> bool:
        return not self.subgroup


@dataclass(frozen=True)
class Total(Aggregate):
    """An aggregate without groups. The key of its one row is an aggregate, too."""
    group: str = one_of("COUNT(*)", "COALESCE(MAX(k), -9)")
    subgroup: str = ""

    def sql(self, writer: Writer, *inputs: str) -> str:
        return f"SELECT g AS i, 0 AS j, k, n, s FROM (SELECT {self.group} AS g, {self.calls()} FROM {inputs[0]} HAVING COUNT(*) > 0)"


@dataclass(frozen=True)
class Window(Aggregate):
    shape: tuple[str, tuple[int, ...]] = one_of(*((kind, lengths) for kind, all_lengths in WINDOW_LENGTHS_MS.items()
                                                  for lengths in all_lengths[:2]))
    group: str = one_of("k", "n")
    subgroup: str = ""
    reads_streams = True

    def sql(self, writer: Writer, *inputs: str) -> str:
        rows = window_function(differs(inputs[0], f"(SELECT k, n, s, ts FROM {inputs[0]})"), self.shape, [self.group])
        grouped = f"SELECT window_end, {self.group} AS g, {self.calls()} FROM {rows} GROUP BY window_start, window_end, {self.group}"
        return f"SELECT EXTRACT(SECOND FROM window_end) AS i, COALESCE(g, -9) AS j, k, n, s FROM ({grouped})"

    def is_narrow(self) -> bool:
        return False


@dataclass(frozen=True)
class DistinctHop(Window):
    """The planner slices such a window, instead of copying each row into all of its windows."""
    shape: tuple[str, tuple[int, ...]] = one_of(*(("HOP", lengths) for lengths in ((1000, 2000), (2000, 6000), (2000, 3000), (1000, 8000))))
    k: str = one_of("COUNT(DISTINCT n)", "COUNT(DISTINCT s)", "COUNT(DISTINCT s) FILTER (WHERE n > 0)")
    n: str = one_of(*PLAIN_CALLS)
    s: str = one_of(*TEXT_CALLS[:3])


@dataclass(frozen=True)
class Over(Aggregate):
    frame: str = one_of(*(f"RANGE BETWEEN {reach}" for reach in (interval(3000), interval(8000), "UNBOUNDED")),
                        "ROWS BETWEEN 1", "ROWS BETWEEN 4")
    group: str = one_of("", "k", "s")
    subgroup: str = ""
    reads_streams = True

    def sql(self, writer: Writer, *inputs: str) -> str:
        over = f" OVER ({clause('PARTITION BY', [self.group])} ORDER BY ts {self.frame} PRECEDING AND CURRENT ROW)"
        return f"SELECT i, j, {self.calls(over)} FROM {inputs[0]}"


@dataclass(frozen=True)
class TopN(Node):
    group: str = one_of(*GROUPS, "")  # without one, a single subtask ranks all rows
    order: str = one_of(*ORDERS)
    limit: int = one_of(1, 2, 3)
    by_place: bool = one_of(False, True)  # the key is the group and the place, and not that of the input

    def sql(self, writer: Writer, *inputs: str) -> str:
        rows = f"SELECT {self.group or 0} AS g, i, j, k, n, s FROM {inputs[0]}"
        ranked = f"SELECT *, ROW_NUMBER() OVER ({'PARTITION BY g ' * bool(self.group)}ORDER BY {self.order}, i, j) AS place FROM ({rows})"
        return f"SELECT {'g AS i, place AS j' if self.by_place else 'i, j'}, k, n, s FROM ({ranked}) WHERE place <= {self.limit}"

    def is_narrow(self) -> bool:
        return self.limit == 1 if self.by_place else self.inputs[0].is_narrow()


@dataclass(frozen=True)
class Deduplicate(Node):
    group: str = one_of(*GROUPS)
    order: str = one_of("DESC", "ASC")
    by_group: bool = one_of(True, False)
    reads_streams = True

    def sql(self, writer: Writer, *inputs: str) -> str:
        rows = f"SELECT {self.group} AS g, * FROM {inputs[0]}"
        ranked = f"SELECT *, ROW_NUMBER() OVER (PARTITION BY g ORDER BY ts {self.order}) AS place FROM ({rows})"
        return f"SELECT {'g AS i' if self.by_group else 'i'}, j, k, n, s FROM ({ranked}) WHERE place = 1"


@dataclass(frozen=True)
class Join(Node):
    kind: str = one_of("INNER", "INNER", "INNER", "LEFT", "RIGHT", "FULL")
    on: str = one_of("{a}.k = {b}.k", "{a}.k = {b}.k", "{a}.k = {b}.i", "{a}.s = {b}.s", "{a}.k = {b}.k AND {a}.n < {b}.n")
    k: str = one_of("{a}.k", "{b}.k", "{a}.n")
    n: str = one_of("0", "{a}.n - {b}.n", "{a}.n - {b}.n", "{b}.n")
    s: str = one_of("'a'", "'a'", "{a}.s || {b}.s", "{a}.s")
    swapped: bool = wording(False, True)
    ninputs = 2

    def condition(self) -> str:
        return self.on

    def sql(self, writer: Writer, *inputs: str) -> str:
        a, b = f"{writer.prefix}a", f"{writer.prefix}b"
        i, j = self.inputs[0].row_id(a), self.inputs[1].row_id(b)
        i = f"COALESCE({i}, -99)" if self.kind in ("RIGHT", "FULL") else i
        j = f"COALESCE({j}, -99)" if self.kind in ("LEFT", "FULL") else j
        sides = [f"{inputs[0]} {a}", f"{inputs[1]} {b}"][::-1 if self.swapped else 1]
        kind = MIRRORED.get(self.kind, self.kind) if self.swapped else self.kind
        hint = f"/*+ BROADCAST({b}) */ " * (self.n == "{b}.n")  # so some edits add or remove it
        return (f"SELECT {hint}{i} AS i, {j} AS j, {self.k} AS k, {self.n} AS n, {self.s} AS s "
                f"FROM {sides[0]} {kind} JOIN {sides[1]} ON {self.condition()}").format(a=a, b=b)

    def is_narrow(self) -> bool:
        return False


@dataclass(frozen=True)
class IntervalJoin(Join):
    before_ms: int = one_of(0, 1000, 3000)
    after_ms: int = one_of(2000, 4000)
    reads_streams = True

    def condition(self) -> str:
        return f"{self.on} AND {{b}}.ts BETWEEN {{a}}.ts - {interval(self.before_ms)} AND {{a}}.ts + {interval(self.after_ms)}"


@dataclass(frozen=True)
class RangeJoin(Join):
    on: str = one_of("{a}.n < {b}.n", "{a}.n >= {b}.k + 1", "{a}.n BETWEEN {b}.k AND {b}.n",
                     "{a}.s = {b}.s AND {b}.n > {a}.n - 2 AND {b}.n <= {a}.n")


@dataclass(frozen=True)
class Threshold(Node):
    """A comparison with a scalar subquery, which becomes a dynamic filter."""
    comparison: str = one_of(">", ">=", "<", "<=")
    limit: str = one_of("MAX(k)", "MIN(n) + 1", "MOD(SUM(n), 4)", "MOD(COUNT(*), 6) * 0.5")
    is_correlated: bool = one_of(False, False, True)
    ninputs = 2

    def sql(self, writer: Writer, *inputs: str) -> str:
        a, b = f"{writer.prefix}a", f"{writer.prefix}b"
        limit = f"SELECT {self.limit} FROM {inputs[1]} {b}" + f" WHERE {b}.s = {a}.s" * self.is_correlated
        return f"SELECT i, j, k, n, s FROM {inputs[0]} {a} WHERE n {self.comparison} ({limit})"


@dataclass(frozen=True)
class Enrichment(Node):
    """Joins a table {a} with two others, {b} and {c}, by their keys."""
    foreign_key: str = one_of("{a}.n", "{b}.k", "{a}.k")
    n: str = one_of("{b}.n", "{a}.n + {c}.n")
    s: str = one_of("{c}.s", "{a}.s", "{a}.s || {b}.s")
    ninputs = 3

    def joins(self) -> str:
        raise NotImplementedError

    def sql(self, writer: Writer, *inputs: str) -> str:
        text = f"SELECT {{a}}.i, {{a}}.j, {{c}}.k, {self.n} AS n, {self.s} AS s FROM {self.joins()}"
        return text.format(*inputs, **{name: writer.prefix + name for name in "abc"})

    def is_valid(self) -> bool:
        return super().is_valid() and all(child.is_narrow() for child in self.inputs[1:])


@dataclass(frozen=True)
class Star(Enrichment):
    first: str = one_of("LEFT", "LEFT", "INNER")
    second: str = one_of("LEFT", "LEFT", "INNER")
    further: str = one_of("", "", " AND {c}.n <= {a}.n")

    def joins(self) -> str:
        return (f"{{0}} {{a}} {self.first} JOIN {{1}} {{b}} ON {{a}}.k = {{b}}.i "
                f"{self.second} JOIN {{2}} {{c}} ON {self.foreign_key} = {{c}}.i{self.further}")


@dataclass(frozen=True)
class UnluckyOrder(Enrichment):
    """Most of its orders begin with a many-to-many join, which the rule join_keys avoids."""
    foreign_key: str = one_of("{a}.n", "{a}.i")
    tables: str = wording("{1} {b}, {2} {c}, {0} {a}", "{2} {c}, {1} {b}, {0} {a}", "{0} {a}, {1} {b}, {2} {c}")

    def joins(self) -> str:
        return f"{self.tables} WHERE {{b}}.j = {{c}}.j AND {{a}}.k = {{b}}.i AND {self.foreign_key} = {{c}}.i"


@dataclass(frozen=True)
class Exists(Node):
    kind: str = one_of("EXISTS", "NOT EXISTS")
    on: str = one_of("{a}.k = {b}.k", "{a}.n = {b}.i", "{a}.k = {b}.k AND {a}.n < {b}.n")
    ninputs = 2

    def sql(self, writer: Writer, *inputs: str) -> str:
        a, b = f"{writer.prefix}a", f"{writer.prefix}b"
        return (f"SELECT i, j, k, n, s FROM {inputs[0]} {a} "
                f"WHERE {self.kind} (SELECT * FROM {inputs[1]} {b} WHERE {self.on.format(a=a, b=b)})")


@dataclass(frozen=True)
class Union(Node):
    swapped: bool = wording(False, True)
    ninputs = 2

    def sql(self, writer: Writer, *inputs: str) -> str:
        parts = [f"SELECT i, j * 2 + {place} AS j, k, n, s FROM {name}" for place, name in enumerate(inputs)]
        return " UNION ALL ".join(parts[::-1 if self.swapped else 1])

    def is_narrow(self) -> bool:
        return False


@dataclass(frozen=True)
class Both(Node):
    """A statement set, which writes each input into a table of its own."""
    swapped: bool = wording(False, True)
    ninputs = 2
    is_root_only = True

    def inserts(self) -> dict[str, Node]:
        return dict(list(zip(SINK_NAMES, self.inputs, strict=True))[::-1 if self.swapped else 1])

    def is_narrow(self) -> bool:
        return all(child.is_narrow() for child in self.inputs)


@dataclass(frozen=True)
class Volatile(Node):
    """A query whose replay may give other keys. The judge cannot know its rows."""
    query: str = one_of(
        "SELECT MOD(i, 3) AS i, 0 AS j, k, n, s FROM {0}",
        "SELECT RAND_INTEGER(1000000) AS i, j, k, n, s FROM {0}",
        "SELECT RAND_INTEGER(4) AS i, 0 AS j, k, n, s FROM {0}",
        "SELECT i, j, k, RAND_INTEGER(100) AS n, s FROM {0}",
        "SELECT i, j, k, n, s FROM {0} LIMIT 3",
        "SELECT g AS i, 0 AS j, COUNT(*) AS k, SUM(n) AS n, 'a' AS s FROM (SELECT RAND_INTEGER(5) AS g, n FROM {0}) GROUP BY g")
    is_root_only = is_volatile = True

    def sql(self, writer: Writer, *inputs: str) -> str:
        return self.query.format(inputs[0])

    def may_race(self) -> bool:
        scans = (node for _, node in self.walk() if isinstance(node, Scan))
        return self.query.startswith("SELECT MOD(i, 3)") and all(scan.is_stream() for scan in scans)

    def is_narrow(self) -> bool:
        return False


@dataclass(frozen=True)
class Clocked(Volatile):
    """The same over the processing time pt of a stream."""
    query: str = one_of(
        *(f"SELECT {key}, k, n, s FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY k ORDER BY pt {order}) AS place FROM {{0}}) WHERE place = 1"
          for key in ("i, j", "COALESCE(k, -9) AS i, j", "COALESCE(n, -9) AS i, j") for order in ("ASC", "DESC")),
        "SELECT COALESCE(k, -9) AS i, EXTRACT(SECOND FROM window_end) AS j, COUNT(*) AS k, SUM(n) AS n, 'a' AS s "
        "FROM TABLE(TUMBLE(TABLE {0}, DESCRIPTOR(pt), INTERVAL '2' SECOND)) GROUP BY window_start, window_end, k",
        "SELECT COUNT(*) OVER (ORDER BY pt) AS i, COALESCE(k, -9) AS j, k, n, s FROM {0}")
    reads_streams = True

    def sql(self, writer: Writer, *inputs: str) -> str:
        writer.items.append(f"{writer.prefix}_clocked AS (SELECT i, j, k, n, s, PROCTIME() AS pt FROM {inputs[0]})")
        return self.query.format(f"{writer.prefix}_clocked")


WEIGHTS: dict[type[Node], int] = {Filter: 4, Project: 2, Aggregate: 6, Window: 2, TopN: 3, Deduplicate: 2, Join: 5,
                                  Total: 1, IntervalJoin: 1, Exists: 1, Union: 1, DistinctHop: 1, Over: 2, RangeJoin: 1, Threshold: 1}


def options_of(node: Node | type[Node], is_wording: bool | None = None) -> dict[str, tuple]:
    """The options of each field: of all fields, or of those that are or are not only wording."""
    return {one.name: one.metadata["options"] for one in fields(node)
            if "options" in one.metadata and is_wording in (None, one.metadata.get("is_wording", False))}


def random_fields(rng: random.Random, kind: type[Node], *inputs: Node) -> Node:
    return kind(inputs, **{name: rng.choice(options) for name, options in options_of(kind).items()})


def random_stream(rng: random.Random) -> Node:
    scan = Scan(table=rng.choice(APPENDED))
    return random_fields(rng, Filter, scan) if rng.random() < 0.3 else scan


def random_keyed(rng: random.Random) -> Node:
    """Updating rows whose key the planner knows."""
    node: Node = Scan(table=rng.choice(KEYED))
    steps: list[list[type[Node]]] = [[], [], [Filter], [Project], [Filter, Project], [Project, Filter], [Aggregate]]
    for kind in rng.choice(steps):
        node = random_fields(rng, kind, node)
    return node


def random_twins(rng: random.Random, depth: int) -> Node:
    """Two branches that differ only in a filter. Their states look alike, so a release can mix them up."""
    kind = rng.choice([None, None, Aggregate, TopN, Deduplicate, Window])
    shared = random_stream(rng) if (kind and kind.reads_streams) or rng.random() < 0.6 else random_node(rng, depth - 1)
    sides: list[Node] = [Filter((shared,), condition) for condition in rng.sample(CONDITIONS, 2)]
    if kind:
        model = random_fields(rng, kind)
        sides = [replace(model, inputs=(side,)) for side in sides]
    if kind and rng.random() < 0.5:
        return random_fields(rng, Union, *sides)
    return Join(tuple(sides), kind=rng.choice(["INNER", "INNER", "FULL"]), n=rng.choice(["0", "{a}.n - {b}.n"]))


def random_node(rng: random.Random, depth: int) -> Node:
    if depth == 0 or rng.random() < 0.08:
        return Scan(table=rng.choice([*APPENDED, *CHANGED, "keyless"]))
    if rng.random() < 0.06:
        return random_keyed(rng)
    if rng.random() < 0.15:
        return random_twins(rng, depth)
    kind = rng.choices(list(WEIGHTS), list(WEIGHTS.values()))[0]
    inputs = [random_stream(rng) if kind.reads_streams else random_node(rng, depth - 1) for _ in range(kind.ninputs)]
    if kind.ninputs == 2 and rng.random() < 0.5:  # both sides read the same rows, mostly through different filters
        inputs = [random_fields(rng, Filter, inputs[0]) if rng.random() < 0.8 else inputs[0] for _ in range(2)]
    return random_fields(rng, kind, *inputs)


def random_root(rng: random.Random) -> Node:
    if rng.random() < 0.15:
        return rng.choice([random_fields(rng, Volatile, random_node(rng, rng.randint(0, 2))), random_fields(rng, Clocked, random_stream(rng))])
    if rng.random() < 0.18:  # a star join is planned only right before the sink
        root = random_fields(rng, rng.choice([Star, Star, UnluckyOrder]), *(random_keyed(rng) for _ in range(3)))
    elif rng.random() < 0.07:
        root = random_fields(rng, Threshold, random_keyed(rng), random_node(rng, 0))
    else:
        root = random_node(rng, rng.choice([1, 1, 2, 2, 2, 3]))
    if isinstance(root, Union) and rng.random() < 0.6:
        return Both(root.inputs)
    return Both((root, random_second_query(rng, root))) if rng.random() < 0.1 else root


def random_second_query(rng: random.Random, first: Node) -> Node:
    """It mostly reads a part of the first, which the planner then shares."""
    part = rng.choice([node for _, node in first.walk()])
    return rng.choice([part, random_fields(rng, rng.choice([Filter, Aggregate, TopN]), part), random_node(rng, 1)])


def query_text(root: Node, prefix: str, tables: dict[str, str] | None = None) -> str:
    """The query in both dialects, with a line for each node. `tables` are further items of WITH."""
    writer = Writer(prefix)
    name = writer.name(root)
    items = list(itertools.chain((f"{table} AS ({sql})" for table, sql in (tables or {}).items()), writer.items))
    return ("WITH " + ",\n".join(items) + "\n" if items else "") + f"SELECT i, j, k, n, s FROM {name}"
