"""Compares Weir with DuckDB on random queries. README.md says how."""
import argparse
import random
import re
import subprocess
import sys
from collections import Counter
from pathlib import Path

from changelog_queries import random_case
from dialect import for_judge, for_weir
from dice import Dice
from judge import Judge, NoVerdict
from shrink import shrink_statement, shrink_tables
from statements import statement
from tables import random_tables

QUERIES_PER_TABLES = 20
CHANGELOG_EVERY = 4  # one in so many queries is that of a life
DRAWS_MAX = 100
QUERY_CHARACTERS_MAX = 2500
EMPTY_RESULTS_KEPT = 0.2


def symptom(report):
    """What must stay the same while a case shrinks, so that it does not drift to another fault."""
    first = next((line for line in report.splitlines() if not line.startswith("FAIL")), "")
    return "rows" if first.startswith(("  expected", "  got")) else re.sub(r"`.*?`|\d+", "", first)[:40]


class Run:
    def __init__(self, options):
        self.options = options
        self.judge = Judge()
        self.redrawn = Counter()
        self.folder = options.runner.parent / "sqlgen"
        self.folder.mkdir(exist_ok=True)

    def draw(self, number, tables):
        """Returns the choices and the records of a query on which the judge has a verdict."""
        rng = random.Random(f"query {self.options.seed} {number}")
        for _ in range(DRAWS_MAX):
            dice = Dice(rng)
            made = statement(dice)
            if len(for_weir(made.sql)) > QUERY_CHARACTERS_MAX:
                continue
            try:
                records = self.judge.records(tables, made)
            except NoVerdict as reason:
                self.redrawn[str(reason)] += 1
                continue
            if not records.endswith("----\n\n") or rng.random() < EMPTY_RESULTS_KEPT:
                return dice.made, records
        sys.exit(f"the judge had no verdict on {DRAWS_MAX} queries in a row: {self.redrawn}")

    def report(self, path, tables, records):
        """Writes a case and runs it. Returns what is wrong, or an empty text."""
        path.write_text("".join(table.record() for table in tables) + records, encoding="utf-8")
        twins = ["--twins", self.options.twins] if self.options.twins else []
        done = subprocess.run([self.options.runner, *twins, path], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              encoding="utf-8", errors="replace", check=False)
        if done.returncode == 0:
            return ""
        return re.sub(r"\d+ passed, .*\n", "", done.stdout) or f"the runner ended with status {done.returncode}\n"

    def shrink(self, path, tables, choices, report):
        """Leaves a smaller case in `path`, and returns its records and its report."""
        def fails(rows, made):
            try:
                return symptom(self.report(path, rows, self.judge.records(rows, made))) == symptom(report)
            except NoVerdict:
                return False

        made = shrink_statement(choices, lambda candidate: fails(tables, candidate))
        fewer = shrink_tables([table for table in tables if table.name in made.sql], lambda rows: fails(rows, made))
        records = self.judge.records(fewer, made)
        comment = "# The judge ran: " + for_judge(made.sql).replace("\n", " ") + "\n"
        return self.report(path, fewer, comment + records) + records

    def passes(self, number):
        tables = random_tables(random.Random(f"tables {self.options.seed} {number // QUERIES_PER_TABLES}"))
        if self.options.changelogs or number % CHANGELOG_EVERY == CHANGELOG_EVERY - 1:
            tables, choices, records = [], None, random_case(random.Random(f"changelog {self.options.seed} {number}"), self.judge)
        else:
            choices, records = self.draw(number, tables)
        path = self.folder / f"{self.options.seed}-{number}.slt"
        report = self.report(path, tables, records)
        if report:
            print(report if self.options.no_shrink or choices is None else self.shrink(path, tables, choices, report), end="", flush=True)
        else:
            path.unlink()
        return not report


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("numbers", nargs="*", type=int, help="run only the queries with these numbers")
    parser.add_argument("--runner", type=Path, default=Path("build/weir-slt"))
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--queries", type=int, default=200)
    parser.add_argument("--failures", type=int, default=3, help="skip the rest after this many failures")
    parser.add_argument("--twins", choices=("sync", "async"), help="call users' functions in place of built-in ones; a query without any passes")
    parser.add_argument("--changelogs", action="store_true", help="run only the queries of lives, which read changelogs")
    parser.add_argument("--no-shrink", action="store_true")
    options = parser.parse_args()
    run = Run(options)
    numbers = options.numbers or range(options.queries)
    passed = failed = 0
    for number in numbers:
        if run.passes(number):
            passed += 1
        elif (failed := failed + 1) == options.failures:
            break
    for reason, count in run.redrawn.most_common():
        print(f"drawn again {count} times: {reason}")
    print(f"{passed} passed, {failed} failed, {len(numbers) - passed - failed} skipped")
    return failed > 0


if __name__ == "__main__":
    sys.exit(main())
