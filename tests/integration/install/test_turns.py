"""Which tests CI runs at a commit (runner/turns.py and runner/edited_tests.py)."""

import collections
import os
import pathlib
import sys
import tempfile
import unittest
from unittest import mock

import turns
from cluster import ROOT
from servers import output_of
from turns import Candidate, choose

CYCLE = range(max(turns.PERIODS.values()))
MODULE = '''
import unittest
from servers import large, soak_only

class A(unittest.TestCase):
    def test_marked(self):
        pass

    @soak_only
    def test_edited(self):
        return "old"

    @large
    def test_large(self):
        return "old"
'''


def candidates(tier: str, count: int = 100, **facts: bool) -> list[Candidate]:
    return [Candidate(f"module.Class.test_{tier}_{number}", tier, **facts) for number in range(count)]


class Choice(unittest.TestCase):
    def test_each_tier_runs_at_its_rate(self) -> None:
        for tier, runs in {"always": 18, "usual": 3, "seldom": 1, "large": 0, "quick": 0}.items():
            tests = candidates(tier)
            counts = collections.Counter(name for turn in CYCLE for name in choose(tests, turn))
            self.assertEqual({counts[test.name] for test in tests}, {runs}, tier)
            self.assertEqual(choose(tests, None).keys(), counts.keys())

    def test_added_tests_shift_no_other(self) -> None:
        few, many = candidates("usual", 100), candidates("usual", 200)[::-1]
        for turn in CYCLE:
            self.assertEqual(set(choose(few, turn)), set(choose(many, turn)) & {test.name for test in few})

    def test_tests_with_one_fixture_run_together(self) -> None:
        tests = candidates("usual", 10, shares_fixture=True) + candidates("seldom", 5, shares_fixture=True)
        self.assertEqual({len(choose(tests, turn)) for turn in CYCLE}, {0, 10, 15})

    def test_all_changed_tests_run_but_only_some_affected_ones(self) -> None:
        self.assertEqual(len(choose(candidates("seldom", is_changed=True), 0)), 100)
        self.assertEqual(list(choose(candidates("usual", is_affected=True), 0).values()).count("affected"), turns.AFFECTED_MAX)


class History(unittest.TestCase):
    def test_only_a_new_day_or_version_advances_the_turn(self) -> None:
        history = [("first", 0)]
        self.assertEqual(turns.turn_of(history, 1).number, 2)
        self.assertEqual(turns.turn_of([("fix", 3600), *history], 1).number, 2)
        self.assertEqual(turns.turn_of([("later", 6 * turns.DAY_S), *history], 1).number, 3)
        self.assertEqual(turns.turn_of(history, 2).number, 3)

    def test_the_base_precedes_the_last_commits_and_hours(self) -> None:
        for step_s, base in ((turns.DAY_S, "20"), (600, "73"), (1, "99")):
            self.assertEqual(turns.turn_of([(str(age), -age * step_s) for age in range(100)], 1).base, base)

    def test_committed_changes_are_found_without_another_branch(self) -> None:
        self.enterContext(mock.patch.dict(os.environ, WEIR_TURN="0", WEIR_BASE=""))
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="weir-it-")))
        turns.git(folder, "init")
        edited = MODULE.replace('"old"', '"new"').replace("    def test_marked", "    @soak_only\n    def test_marked") + "class B(A): pass\n"
        for text in (MODULE, edited):
            (folder / "test_x.py").write_text(text)
            for words in ("add .", "-c user.name=test -c user.email=test@localhost -c commit.gpgsign=false commit -m next"):
                turns.git(folder, *words.split())
        summary, *lines = output_of(sys.executable, ROOT / "tests/integration/run.py", "--folder", folder, "--turn", "--list").splitlines()
        self.assertRegex(summary, r"^WEIR_TURN=0 WEIR_BASE=\w+ .*: 3 changed$")
        self.assertEqual([line.split()[1] for line in lines], ["test_x.A.test_edited", "test_x.B.test_edited", "test_x.B.test_marked"])
