"""Nexmark's keyed queries on clusters of several shapes, with the input and checks of nexmark_peers_bench.py."""

import argparse
import contextlib
import functools
import pathlib
import tempfile

import sql_peers
import width_rig
from nexmark_bench import options_sql
from nexmark_dialects import Query
from nexmark_peers_bench import FLINK_SETTINGS, Events, describe
from servers import Server, output_of
from sql_peers import Engine, Run, Script
from width_rig import Report, Shape

QUERIES = ["q3", "q4", "q5", "q7", "q8", "q9", "q11", "q12", "q13", "q15", "q16", "q17", "q18", "q19", "q20"]

# The q12 and q13 of tests/nexmark avoid processing time. These are Nexmark's usual forms.
TIMED_BIDS = "WITH timed AS (SELECT *, PROCTIME() AS arrival FROM bid)"
Q12 = (f"{TIMED_BIDS} SELECT bidder, COUNT(*) AS bids, window_start, window_end "
       "FROM TABLE(TUMBLE(TABLE timed, DESCRIPTOR(arrival), INTERVAL '10' SECOND)) GROUP BY bidder, window_start, window_end")
Q13 = (f"{TIMED_BIDS} SELECT b.auction, b.bidder, b.price, b.`dateTime`, s.`value` "
       "FROM timed AS b JOIN side_lookup FOR SYSTEM_TIME AS OF b.arrival AS s ON s.`key` = MOD(b.auction, 10000)")


class Scripts:
    """Makes the scripts that are measured and those that verify results."""

    def __init__(self, stack: contextlib.ExitStack, arguments: argparse.Namespace) -> None:
        self.arguments = arguments
        folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="weir-width-")))
        self.events = self.first_events = Events(folder / "all", arguments.events, arguments)
        if arguments.flink_check_events < arguments.events and not (arguments.no_flink or arguments.no_check):
            self.first_events = Events(folder / "first", arguments.flink_check_events, arguments)
        self.lookup_options = self.serve_side_input(stack) if "q13" in arguments.queries else {}

    def serve_side_input(self, stack: contextlib.ExitStack) -> dict[str, dict[str, str]]:
        """Returns the options of q13's lookup table for each engine. Every subtask loads the table
        into memory once: Flink from the CSV file, and Weir, which has no lookups in files, from PostgreSQL."""
        flags = ["-c", f"max_connections={100 + 2 * max(self.arguments.parallelism)}"]
        server = stack.enter_context(contextlib.closing(Server("postgres", flags=flags)))
        output_of("psql", "-X", f"postgresql://postgres@{server.address}", "-c", "CREATE TABLE side (key bigint, value text); COPY side FROM STDIN CSV",
                  stdin=pathlib.Path(self.events.side_input).read_text())
        return {"flink": {"connector.type": "filesystem", "connector.path": self.events.side_input, "format.type": "csv"},
                "weir": {"connector": "jdbc", "url": f"jdbc:postgresql://{server.address}/postgres", "username": "postgres", "table-name": "side",
                         "lookup.cache": "FULL", "lookup.full-cache.periodic-reload.interval": "1 d"}}

    def text(self, events: Events, query: Query, source: str, is_check: bool, engine: Engine) -> str:
        head = ""
        if query.name == "q13":
            head = f"CREATE TEMPORARY TABLE side_lookup (`key` BIGINT, `value` STRING) WITH ({options_sql(self.lookup_options[engine.kind])});\n"
            query = query._replace(variant=Q13)
        elif query.name == "q12" and is_check:  # the windows depend on the clock, but each bidder's total does not
            query = query._replace(variant=f"SELECT bidder, SUM(bids) AS bids FROM ({Q12}) GROUP BY bidder")
        elif query.name == "q12":
            query = query._replace(variant=Q12, columns=query.columns | dict.fromkeys(["window_start", "window_end"], "TIMESTAMP(3)"))
        return head + events.script(query, source, is_check, engine)

    def measured(self, query: Query, source: str) -> Script:
        return Script(functools.partial(self.text, self.events, query, source, False), None)

    def checks(self, query: Query, source: str) -> dict[str, Script]:
        if self.arguments.no_check:
            return {}
        checks = {kind: Script(functools.partial(self.text, events, query, source, True), events.check(query, source).expected)
                  for kind, events in [("weir", self.events), ("flink", self.first_events)]}
        if query.name == "q12":  # Flink drops the last window when the input ends, so this run only warms it up
            checks["flink"] = checks["flink"]._replace(expected=None)
        return checks


class CountingTable(sql_peers.Table):
    """Also adds each measured run to the report, with its counters."""

    def __init__(self, report: Report, shape: Shape, source: str, engines: list[Engine]) -> None:
        super().__init__(f"{report.arguments.events:,} events from {source}, {shape}", engines, report.arguments)
        self.report, self.shape, self.source = report, shape, source

    def run_round(self, query: str, engine: Engine, script: Script) -> Run:
        job = f"{query}-{self.source}"
        with self.report.observed(engine, self.shape, job) as counts:
            run = sql_peers.run_script(engine, script)
        self.report.add(engine, self.shape, job, {"CPU-s": run.cpu_s, "seconds": run.seconds, **counts})
        return run


def selected(queries: list[Query], shape: Shape, source: str, arguments: argparse.Namespace) -> list[Query]:
    """Without --all, only the baseline has all queries. The other shapes and Kafka have q4, which shuffles three times."""
    differences = (shape != width_rig.BASELINE) + (source != "files")
    if arguments.all or differences == 0:
        return queries
    return [query for query in queries if query.name == "q4" and differences == 1]


def measure(report: Report, arguments: argparse.Namespace) -> None:
    queries = describe(arguments.queries)
    with contextlib.ExitStack() as inputs:
        scripts = Scripts(inputs, arguments)
        for shape in width_rig.shapes(arguments):
            with contextlib.ExitStack() as stack:
                engines = width_rig.start_engines(stack, arguments, shape, FLINK_SETTINGS)
                for source in arguments.source:
                    if not (chosen := selected(queries, shape, source, arguments)):
                        continue
                    table = CountingTable(report, shape, source, engines)
                    for query in chosen:
                        table.measure(query.name, scripts.measured(query, source), scripts.checks(query, source))
                    print(table, flush=True)
                    report.problems += [f"{table.title}: {problem}" for problem in table.problems]
