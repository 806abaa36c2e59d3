"""deploy/flink_jars.sh, with a stand-in for Maven."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

from cluster import ROOT, stretched

MAVEN = r"""#!/bin/bash
set -eu
echo call >>"$CALLS"
version=$(sed -n 's|.*flink-streaming-java</artifactId><version>\([^<]*\).*|\1|p' "$3")
folder=${*: -1}
mkdir "${folder#*=}"
[ -z "${BROKEN:-}" ] || { echo "[ERROR] the repository does not answer" && exit 1; }
echo "[INFO] Downloaded from central: https://repository.invalid/flink-streaming-java-$version.jar (2 MB at 1 MB/s)"
touch "${folder#*=}/flink-streaming-java-$version.jar" "${folder#*=}/frocksdbjni-1.jar"
"""


class FlinkJars(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="weir-test-")))
        (self.folder / "mvn").write_text(MAVEN)
        (self.folder / "mvn").chmod(0o755)

    def start(self, **variables: str) -> subprocess.Popen[str]:
        environment = {"PATH": f"{self.folder}:{os.environ['PATH']}", "CALLS": str(self.folder / "calls"), **variables}
        return self.enterContext(subprocess.Popen([ROOT / "deploy/flink_jars.sh", "--into", self.folder / "lib"], env=environment,
                                                  stderr=subprocess.PIPE, text=True))

    def test_concurrent_calls_fetch_each_runtime_once(self) -> None:
        calls = [self.start() for _ in range(3)]
        said = "".join(call.communicate(timeout=stretched(60))[1] for call in calls)
        self.assertEqual([call.returncode for call in calls], [0, 0, 0], said)
        self.assertEqual(said.count("  flink-streaming-java-1.20.3.jar (2 MB"), 1)
        self.assertEqual((self.folder / "calls").read_text(), "call\ncall\n")
        self.assertEqual(sorted(os.listdir(self.folder / "lib")), ["flink-1.20", "flink-2.2"])

    def test_a_failed_download_leaves_nothing(self) -> None:
        call = self.start(BROKEN="1")
        self.assertIn("the repository does not answer", call.communicate(timeout=stretched(60))[1])
        self.assertNotEqual(call.returncode, 0)
        self.assertEqual(os.listdir(self.folder / "lib"), [])
