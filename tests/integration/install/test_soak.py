"""tests/soak.py, on parts of its own: what it remembers, and what reaches a part's command."""

import contextlib
import io
import os
import pathlib
import runpy
import tempfile
import unittest
import unittest.mock

import journal
from cluster import ROOT

TESTS = '''
import os, pathlib, signal, threading, unittest

HERE = pathlib.Path(__file__).parent

def interrupt_if(name):
    if (HERE / name).exists():
        os.kill(os.getppid(), signal.SIGTERM)
        threading.Event().wait()

class Logged(unittest.TestCase):
    def setUp(self):
        with open(HERE / "log", "a") as log:
            print(self._testMethodName, file=log)

class Fixture(Logged):
    @classmethod
    def tearDownClass(cls):
        assert not (HERE / "broken").exists()
        if (HERE / "fixture-crashes").exists():
            os.kill(os.getpid(), signal.SIGKILL)
        interrupt_if("fixture-is-interrupted")

    def test_fixture(self):
        pass

class Single(Logged):
    def test_a_passes(self):
        self.assertNotIn("WEIR_TEST_JOURNAL", os.environ)

    def test_b_fails(self):
        self.assertFalse((HERE / "broken").exists())

    def test_c_interrupts(self):
        interrupt_if("interrupt")

    @unittest.skip("no server")
    def test_d_skipped(self):
        pass
'''


class Soak(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.soak = runpy.run_path(ROOT / "tests" / "soak.py")["play"].__globals__
        self.soak.update(NOTES=self.folder, tree_name=lambda: "first")
        self.log = self.folder / "log"
        self.enterContext(contextlib.redirect_stdout(io.StringIO()))

    def play(self, part, rounds, again=False, keep=False):
        """The result, and how many rounds have run so far."""
        return self.soak["play"](part, rounds, again, keep), len(self.log.read_text().splitlines())

    def test_only_the_rounds_that_have_not_passed_at_this_commit_run(self):
        part = self.soak["Part"]("some", f"echo >>{self.log}; ! [ -e {self.folder}/broken ]")
        self.assertEqual(self.play(part, 2), ("passed", 2))
        self.assertEqual(self.play(part, 2), ("skipped", 2))
        (self.folder / "broken").touch()
        self.assertEqual(self.play(part, 4), ("failed", 3))
        self.assertEqual(self.play(part, 1), ("failed", 4))
        self.assertIn("FAILED", self.soak["line_of"](part, 1))
        (self.folder / "broken").unlink()
        self.assertEqual(self.play(part, 4), ("passed", 6))
        self.assertEqual(self.play(part, 1, again=True), ("passed", 7))
        self.soak["tree_name"] = lambda: "second"
        self.assertIn("not run", self.soak["line_of"](part, 1))
        self.assertEqual(self.play(part, 1), ("passed", 8))

    def test_a_make_gets_the_reader_but_not_the_names_of_the_parts(self):
        (self.folder / "Makefile").write_text('all:\n\t@echo "[$(T)] $$WEIR_TEST_KAFKA_CLIENT $$MORE" >>log\n')
        part = self.soak["Part"]("some", f"make -C {self.folder} -s && MORE=1 make -C {self.folder} -s T='a b'", 1, "weir")
        with unittest.mock.patch.dict(os.environ, {"T": "some", "MAKEFLAGS": " -- T=some"}):
            self.assertEqual(self.play(part, 20), ("passed", 2))
        self.assertEqual(self.log.read_text(), "[] weir \n[a b] weir 1\n")

    def small_tests(self, clients="''"):
        (self.folder / "test_small.py").write_text(TESTS)
        command = f"{self.soak['RUN']} --lanes 1 --folder {self.folder} --results {self.folder}/results >>{self.folder}/output"
        return self.soak["Part"]("some", f"for client in {clients}; do WEIR_TEST_KAFKA_CLIENT=$client {command} || exit; done")

    def test_a_round_resumes_with_the_tests_that_have_not_passed(self):
        part = self.small_tests()
        for name in ("broken", "interrupt"):
            (self.folder / name).touch()
        self.assertEqual(self.play(part, 1), ("failed", 4))
        (self.folder / "interrupt").unlink()
        self.assertEqual(self.play(part, 1), ("failed", 7))
        self.assertEqual(self.log.read_text().split()[4:], ["test_fixture", "test_b_fails", "test_c_interrupts"])
        (self.folder / "broken").unlink()
        self.soak["tree_name"] = lambda: "second"
        self.assertEqual(self.play(part, 1, keep=True), ("passed", 9))
        self.assertEqual(self.log.read_text().split()[7:], ["test_fixture", "test_b_fails"])
        summary, *lines = self.soak["line_of"](part, 1).split("\n    ")
        self.assertRegex(summary, "passed .* begun at first; tests: 4 passed, 1 skipped$")
        self.assertEqual(lines, ["failed in an earlier attempt: test_small.Fixture", "failed in an earlier attempt: test_small.Single.test_b_fails",
                                 "skipped test_small.Single.test_d_skipped: no server"])

    def test_a_class_whose_fixture_has_not_ended_runs_again(self):
        part = self.small_tests()
        for fault in ("fixture-crashes", "fixture-is-interrupted"):
            with self.subTest(fault=fault):
                (self.folder / fault).touch()
                self.assertEqual(self.play(part, 1, again=True)[0], "failed")
                (self.folder / fault).unlink()
                self.log.unlink()
                self.assertEqual(self.play(part, 1)[0], "passed")
                self.assertIn("test_fixture", self.log.read_text())

    def test_a_failure_outside_all_tests_repeats_them_all(self):
        earlier = journal.Progress([journal.Outcome("module.Class.test", "passed"), journal.Outcome("no test", "failed")])
        self.assertEqual(journal.resumed(earlier, {"module.Class.test"}), journal.Progress([], ["no test"]))

    def test_a_failed_round_keeps_its_seed(self):
        part = self.soak["Part"]("some", f"echo $now >>{self.log}; ! [ -e {self.folder}/broken ]")
        (self.folder / "broken").touch()
        with unittest.mock.patch("time.time", return_value=100):
            self.play(part, 2)
        (self.folder / "broken").unlink()
        with unittest.mock.patch("time.time", return_value=200):
            self.play(part, 2)
        self.assertEqual(self.log.read_text().split(), ["100", "100", "200"])

    def test_another_reader_round_or_commit_runs_all_tests(self):
        part = self.small_tests("weir librdkafka")
        self.assertEqual(self.play(part, 2), ("passed", 16))
        self.soak["tree_name"] = lambda: "second"
        self.assertEqual(self.play(part, 1), ("passed", 24))
        self.assertIn("tests: 8 passed, 2 skipped", self.soak["line_of"](part, 1))
