"""A life: tables, a query that is written into a table by key, and the edits that are released."""
import os
import random
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from typing import Any

from dialect import for_judge, for_weir
from judge import Judge, NoVerdict, is_strict
from life_inputs import APPENDED, CHANGED, COLUMNS, Input, random_input
from life_query import (
    Aggregate,
    Both,
    Exists,
    Filter,
    Join,
    Node,
    Project,
    Scan,
    Union,
    options_of,
    query_text,
    random_fields,
    random_root,
    random_second_query,
)
from statements import MINI_BATCH
from tables import text_of

ROWS_MAX = 2000
# The harness puts its model in the connector's place, so nothing connects to these.
SINKS = {
    "jdbc": "'connector' = 'jdbc', 'url' = 'jdbc:postgresql://localhost/unused', 'table-name' = '{}'",
    "jdbc in two subtasks": "'connector' = 'jdbc', 'url' = 'jdbc:postgresql://localhost/unused', 'table-name' = '{}', "
                            "'sink.parallelism' = '2'",
    "upsert-kafka": "'connector' = 'upsert-kafka', 'topic' = '{0}', 'properties.bootstrap.servers' = 'localhost:9092', "
                    "'key.format' = 'json', 'value.format' = 'json'",
}
SINKS["buffered upsert-kafka"] = SINKS["upsert-kafka"] + ", 'sink.buffer-flush.interval' = '20 ms', 'sink.buffer-flush.max-rows' = '6'"
# These get no REPAIR, and the model discards what no checkpoint covers. Only `print` gets the old row of an update.
EXACT_SINKS = {
    "print": "'connector' = 'print'",
    "transactional": SINKS["upsert-kafka"] + ", 'sink.delivery-guarantee' = 'exactly-once', 'sink.transactional-id-prefix' = '{0}'",
    "iceberg": "'connector' = 'iceberg', 'catalog-type' = 'hadoop', 'warehouse' = '/unused'",
}
SETTINGS = [other + mini_batch for mini_batch in ("", "", "", MINI_BATCH("10 s", 1000), MINI_BATCH("8 ms", 4))
            for other in ("", "", "", "SET 'table.exec.state.ttl' = '100 d';\n", "SET 'table.exec.sink.upsert-materialize' = 'FORCE';\n")]
# Edits by what a release may say to them. Those of the first kind must be kept, and those of the
# second may be, since they change no row.
SAME, REWORDED, CHANGING = "same", "reworded", "changing"


def deletes_only_live_keys(options: str, query: Node) -> bool:
    """A buffered copy also deletes a key whose insert it left out, since the table may have it from an earlier run (COMBINEPLAN-7)."""
    is_upsert = "'connector'" in options and "'print'" not in options
    is_buffered = is_upsert and ("'iceberg'" in options or "mini-batch" in options)
    is_copy = all(isinstance(node, Scan | Filter | Project | Union) for _, node in query.walk())
    return is_strict(options) and not (is_buffered and is_copy)


@dataclass(frozen=True)
class Version:
    root: Node
    parallelism: int
    prefix: str = "v"  # of its aliases
    edit: str = ""  # what has made it of the version before
    edit_kind: str = ""
    allows_loss: bool = False  # it is released even if state is lost
    follows_failure: bool = False  # it starts from the last checkpoint of a job that has failed for good

    def script(self) -> str:
        inserts = [f"INSERT INTO {name}\n{for_weir(query_text(query, self.prefix))}" for name, query in self.root.inserts().items()]
        return inserts[0] if len(inserts) == 1 else "EXECUTE STATEMENT SET BEGIN\n" + ";\n".join([*inserts, "END"])


@dataclass(frozen=True)
class Life:
    inputs: tuple[Input, ...]
    versions: tuple[Version, ...]
    key: str  # the sink's
    sink: str
    setting: str
    seed: int  # of its troubles
    may_be_endless: bool  # the input has no end, unless the query needs one
    calm: bool = False  # it has releases, but no troubles
    mislabelled: bool = False  # as in tests/harness/slt_life.c
    shows_replays: bool = False  # even one of EXACT_SINKS keeps the changes of lost attempts

    def sink_options(self) -> str:
        return (SINKS | EXACT_SINKS)[self.sink]

    def checks_order(self) -> bool:
        queries = (query for version in self.versions for query in version.root.inserts().values())
        return self.sink in EXACT_SINKS and all(deletes_only_live_keys(self.setting + self.sink_options(), query) for query in queries)

    def nodes(self) -> Iterator[Node]:
        return (node for version in self.versions for _, node in version.root.walk())

    def inputs_read(self) -> list[Input]:
        names = {node.table for node in self.nodes() if isinstance(node, Scan)}
        return [table for table in self.inputs if table.name in names]

    def expected(self, judge: Judge, query: Node) -> list[str]:
        if query.is_volatile:
            return []
        tables = {table.name: table.final_rows() for table in self.inputs_read()}
        rows = judge.database.execute(for_judge(query_text(query, "v", tables))).fetchmany(ROWS_MAX + 1)
        if len(rows) > ROWS_MAX:
            raise NoVerdict("too many rows")
        if len({row[:len(self.key.split(","))] for row in rows}) < len(rows):
            raise NoVerdict("a primary key has two rows")
        return sorted(" | ".join(map(text_of, row)) for row in rows)

    def text(self, judge: Judge, times: int) -> str:
        """The life as an .slt file, in which it is lived `times` times, with other troubles each time."""
        if not all(version.root.is_valid() for version in self.versions):
            raise NoVerdict("a step cannot read its input")
        if any(version.root.may_race() and version.parallelism > 1 for version in self.versions):
            raise NoVerdict("two subtasks may write one key, and either may be the last")
        inserts = [pair for version in self.versions for pair in version.root.inserts().items()]
        expected = {query: self.expected(judge, query) for query in {query for _, query in inserts}}
        text = "".join(table.records() for table in self.inputs_read()) + f"statement\n{self.setting}"
        for name in dict(inserts):
            text += f"CREATE TABLE {name} ({COLUMNS}, PRIMARY KEY ({self.key}) NOT ENFORCED)\nWITH ({self.sink_options().format(name)});\n"
        # Releases multiply the key groups, except after a failure: an undo log is valid only for its own groups.
        regroups = not self.mislabelled and not any(version.follows_failure for version in self.versions[1:])
        key_groups = int(os.environ.get("WEIR_SLT_WIDE") or 1)
        for before, version in zip((None, *self.versions), self.versions, strict=False):
            key_groups *= 3
            setting = f"SET 'pipeline.max-parallelism' = '{key_groups}';\n" * regroups
            flags = " kept" * bool(before and before.root == version.root) + " allow-loss" * version.allows_loss
            flags += " after-failure" * (version.follows_failure and bool(before)) + " any-rows" * version.root.is_volatile
            rows = "".join(f"{name}: {row}\n" for name, query in version.root.inserts().items() for row in expected[query])
            text += f"\n# edit: {version.edit}" if before else ""
            text += f"\nversion parallelism={version.parallelism}{flags}\n{setting}{version.script()}\n----\n{rows}"
        is_endless = self.may_be_endless and not any(node.reads_streams for node in self.nodes())
        steps = sum(len(table.steps) for table in self.inputs_read())
        flags = " endless" * is_endless + " calm" * self.calm + " mislabelled" * self.mislabelled
        flags += " exactly-once" * (self.sink in EXACT_SINKS and not self.shows_replays) + " strict" * self.checks_order()
        return f"{text}\nlife seed={self.seed} times={times} rows={steps}{flags}\n"


# --- edits: each gives the new query and the edit's name, or None if it does not apply ---

Edit = tuple[Node, str] | None


def change_field(rng: random.Random, root: Node, is_wording: bool = False) -> Edit:
    choices = [(path, node, name, options) for path, node in root.walk() for name, options in options_of(node, is_wording).items()]
    if not choices or (isinstance(root, Scan) and rng.random() < 0.8):
        return None
    # Another table is nearly always refused, which tests little.
    path, node, name, options = rng.choices(choices, [0.15 if name == "table" else 1 for _, _, name, _ in choices])[0]
    value = rng.choice([option for option in options if option != getattr(node, name)])
    return root.replaced(path, replace(node, **{name: value})), f"{type(node).__name__}.{name}"


def reword(rng: random.Random, root: Node) -> Edit:
    return change_field(rng, root, is_wording=True)


def change_node(rng: random.Random, root: Node, kind: type[Node], name: str, change: Callable[[Any], Node]) -> Edit:
    """Replaces a random node of that kind by change(node)."""
    found = [(path, node) for path, node in root.walk() if isinstance(node, kind)]
    if not found:
        return None
    path, node = rng.choice(found)
    return root.replaced(path, change(node)), name


def swap_sides(rng: random.Random, root: Node) -> Edit:
    kind = rng.choice([Join, Join, Union, Both])
    return change_node(rng, root, kind, f"{kind.__name__}.swapped", lambda node: replace(node, swapped=not node.swapped))


def exchange_inputs(rng: random.Random, root: Node) -> Edit:
    kind = rng.choice([Join, Join, Union, Exists, Both])
    return change_node(rng, root, kind, f"{kind.__name__}'s inputs are exchanged", lambda node: replace(node, inputs=node.inputs[::-1]))


def exchange_calls(rng: random.Random, root: Node) -> Edit:
    return change_node(rng, root, Aggregate, "two aggregates change their columns", lambda node: replace(node, k=node.n, n=node.k))


def add_step(rng: random.Random, root: Node) -> Edit:
    kind = rng.choice([Filter, Filter, Project, Aggregate])
    return change_node(rng, root, Node, f"{kind.__name__} is added", lambda node: random_fields(rng, kind, node))


def remove_filter(rng: random.Random, root: Node) -> Edit:
    return change_node(rng, root, Filter, "Filter is removed", lambda node: node.inputs[0])


def add_copy(rng: random.Random, root: Node) -> Edit:
    return change_node(rng, root, Node, "a step that copies is added", lambda node: Project((node,)))


def add_or_remove_insert(rng: random.Random, root: Node) -> Edit:
    if isinstance(root, Both):
        return root.inputs[0], "an INSERT is removed"
    return Both((root, random_second_query(rng, root)), swapped=rng.random() < 0.5), "an INSERT is added"


def keep_query(_rng: random.Random, root: Node) -> Edit:
    return root, "aliases and parallelism"


EDITS = {keep_query: (SAME, 3), swap_sides: (REWORDED, 8), reword: (REWORDED, 2), add_copy: (REWORDED, 1),
         change_field: (CHANGING, 5), exchange_inputs: (CHANGING, 4), exchange_calls: (CHANGING, 1), add_step: (CHANGING, 1),
         remove_filter: (CHANGING, 1), add_or_remove_insert: (CHANGING, 1)}


def random_release(rng: random.Random, before: Version) -> Version:
    while True:
        make = rng.choices(list(EDITS), [weight for _, weight in EDITS.values()])[0]
        if (edit := make(rng, before.root)) and edit[0].is_valid():
            parallelism = rng.choice([before.parallelism, rng.randint(1, 3)])
            return Version(edit[0], parallelism, rng.choice("vw"), edit[1], EDITS[make][0], allows_loss=rng.random() < 0.25,
                           follows_failure=rng.random() < 0.25)


def random_sink(rng: random.Random, versions: list[Version]) -> str:
    root = versions[0].root
    reads_changes = any(isinstance(node, Scan) and node.table in CHANGED for _, node in root.walk())
    if root.is_volatile or rng.random() >= (0.5 if reads_changes else 0.2):
        return rng.choice(list(SINKS))
    if any(version.follows_failure for version in versions):  # the model has no sink log for the next job to publish
        return "print"
    return rng.choice(["print", *EXACT_SINKS])


def random_life(rng: random.Random) -> Life:
    root = random_root(rng)
    while not root.is_valid():
        root = random_root(rng)
    versions = [Version(root, rng.choice([1, 2, 2, 3]))]
    for _ in range(rng.choice([0, 1, 1, 1, 2])):
        versions.append(random_release(rng, versions[-1]))
    is_narrow = all(version.root.is_narrow() for version in versions)
    return Life(inputs=tuple(random_input(rng, name) for name in (*APPENDED, *CHANGED)), versions=tuple(versions),
                key="i" if is_narrow and rng.random() < 0.8 else "i, j", sink=random_sink(rng, versions),
                setting=rng.choice(SETTINGS), seed=rng.randrange(10**9), may_be_endless=rng.random() < 0.5)


# --- smaller lives ---


def simpler_queries(life: Life) -> Iterator[Life]:
    """Each step is taken in all versions that have such a node at that place, so that edits survive."""
    places = {(path, node): None for version in life.versions for path, node in version.root.walk()}
    for path, model in places:
        steps = [lambda node, place=place: node.inputs[place] for place in range(len(model.inputs))]
        steps += [lambda node, name=name, first=options[0]: replace(node, **{name: first})
                  for name, options in options_of(model).items() if getattr(model, name) != options[0]]
        for step in steps:
            roots = [version.root.replaced(path, step(node)) if type(node := dict(version.root.walk()).get(path)) is type(model)
                     else version.root for version in life.versions]
            yield replace(life, versions=tuple(replace(version, root=root) for version, root in zip(life.versions, roots, strict=True)))


def smaller_lives(life: Life) -> Iterator[Life]:
    """Yields lives that are one step smaller, the boldest first."""
    versions = life.versions
    if not life.calm:
        yield replace(life, calm=True)
    for place in range(len(versions) if len(versions) > 1 else 0):
        yield replace(life, versions=versions[:place] + versions[place + 1:])
    yield from simpler_queries(life)
    if life.setting:
        yield replace(life, setting="")
    if any(version.parallelism > 1 for version in versions):
        yield replace(life, versions=tuple(replace(version, parallelism=1) for version in versions))
    for count in (16, 4, 1):
        for table in life.inputs_read():
            for first in range(0, len(table.steps), count):
                fewer = replace(table, steps=table.steps[:first] + table.steps[first + count:])
                yield replace(life, inputs=tuple(fewer if other is table else other for other in life.inputs))
