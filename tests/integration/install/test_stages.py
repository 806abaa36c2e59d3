"""tests/stages.sh, which sums up `make test`: no failure is lost, in the background either."""

import re
import subprocess
import unittest
from pathlib import Path

from cluster import ROOT, wait_for


class Stages(unittest.TestCase):
    def play(self, background):
        script = f"""set -uo pipefail; . tests/stages.sh; begin_stages
                     behind() {{ {background}; }}
                     begin_beside behind; stage front echo '3 passed, 0 failed, 1 skipped'; end_beside; end_stages"""
        result = subprocess.run(["bash", "-c", script], cwd=ROOT, capture_output=True, text=True, check=False)
        self.assertRegex(result.stdout, r"(?s)=== times.*\d s  front")
        return result.returncode, result.stdout.splitlines()[-1]

    def output_of(self, stages: str) -> subprocess.CompletedProcess[str]:
        script = f"set -uo pipefail; . tests/stages.sh; begin_stages; {stages}; end_stages"
        return subprocess.run(["bash", "-c", script], cwd=ROOT, capture_output=True, text=True, check=False)

    def test_a_required_stage_that_fails_ends_the_run(self) -> None:
        result = self.output_of("required_stage tidy true; required_stage lint false; stage later true")
        self.assertEqual((result.returncode, result.stdout.splitlines()[-1]), (1, "1 passed, 1 failed, 0 skipped"))
        self.assertNotIn("later", result.stdout)

    def test_a_silent_stage_is_reported(self) -> None:
        script = "PROGRESS_S=0.05; . tests/stages.sh; begin_stages; stage silent timeout 120 cat; end_stages"
        with subprocess.Popen(["bash", "-c", script], cwd=ROOT, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as run:
            self.assertTrue(any(line.endswith("running: silent\n") for line in run.stdout))
            run.communicate()

    def test_a_blocked_background_stage_is_named_and_killed(self) -> None:
        result = self.output_of("""stuck() { stage stuck timeout 600 sleep 599; }; begin_beside stuck
                                   until pgrep --session $beside_pid -x sleep || [ $SECONDS -gt 300 ]; do sleep 0.1; done
                                   BLOCKED_S=2 end_beside""")
        self.assertEqual((result.returncode, result.stdout.splitlines()[-1]), (1, "0 passed, 1 failed, 0 skipped"))
        [pid] = re.findall(r"(?m)^blocked in the background: (\d+) +\d+ sleep 599$", result.stdout)
        wait_for(lambda: not Path(f"/proc/{pid}/exe").exists(), "the blocked process to exit")

    def test_sums(self):
        self.assertEqual(self.play("stage a true; stage b echo '2 passed, 0 failed'"), (0, "6 passed, 0 failed, 1 skipped"))

    def test_a_stage_that_fails_in_the_background(self):
        self.assertEqual(self.play("stage a false; stage b true"), (1, "4 passed, 1 failed, 1 skipped"))

    def test_a_background_that_is_killed(self):
        self.assertEqual(self.play("kill -KILL $$"), (1, "3 passed, 1 failed, 1 skipped"))
