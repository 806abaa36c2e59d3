"""Two users, two clusters and two checkouts on one machine, with every setting at its default."""

import json
import os
import re
import shutil
import subprocess
import unittest

import release
from cluster import BUILD, ROOT, wait_for
from servers import large
from users import NOBODY, SOMEBODY, Machine, copy_programs

START, STOP = "/tmp/one/deploy/local/start-cluster.sh", "/tmp/one/deploy/local/stop-cluster.sh"
WEIR = "/tmp/one/build/weir"
JOB_ID = re.compile("[0-9a-f]{32}")
JOB = """job: endless
settings: {execution.checkpointing.interval: 50 ms, restart-strategy.exponential-delay.initial-backoff: 50 ms}
tables:
  numbers: {columns: {n: BIGINT}, with: {connector: datagen, rows-per-second: 100}}
  nowhere: {columns: {n: BIGINT}, with: {connector: blackhole}}
pipeline:
  - {id: read, source: numbers}
  - {id: write, input: read, sink: nowhere}
"""


@unittest.skipUnless(os.geteuid() == 0, "only root can act as two users")
class Users(unittest.TestCase):
    def setUp(self):
        self.machine = Machine(self)
        self.tmp = self.machine.tmp
        self.ann = self.machine.user("ann")
        self.bob = self.machine.user("bob", SOMEBODY, has_home=False)
        self.check_out("one")
        (self.tmp / "job.yaml").write_text(JOB)

    def check_out(self, name, source=ROOT, build=BUILD):
        copy_programs(build, self.tmp / name / "build")
        shutil.copytree(source / "deploy", self.tmp / name / "deploy")
        shutil.copy(source / "Makefile", self.tmp / name)
        subprocess.run(["chmod", "-R", "a+rX", self.tmp / name], check=True)

    def submit(self, user):
        return JOB_ID.search(user.run(f"{WEIR} run -d /tmp/job.yaml"))[0]

    def wait_for_checkpoint(self, job, folder):
        """Waits until one more is complete in the folder, which is a pattern below /tmp."""
        def complete():
            return set(self.tmp.glob(f"{folder}/{job}/chk-*/_metadata"))

        before = complete()
        wait_for(lambda: complete() - before, f"a checkpoint in {folder}")

    def start_as_advised(self, user, script, more=""):
        """The first try finds the default ports taken. The second one does what the message says."""
        said = user.fails(script)
        user.environment["WEIR_OPTS"] = re.search(r'port is taken.* WEIR_OPTS="(.*)"', said)[1] + more
        user.environment["WEIR_JOBMANAGERS"] = re.search("WEIR_JOBMANAGERS=(.*)", user.run(script))[1]

    def test_two_users(self):
        self.ann.run(START)
        self.start_as_advised(self.bob, f"{START} -j 3")
        job = self.submit(self.ann)
        self.wait_for_checkpoint(self.submit(self.bob), f"weir-uid-{SOMEBODY}/cluster-one-*/checkpoints")
        self.bob.run(STOP)
        self.wait_for_checkpoint(job, "ann/.local/state/weir/cluster-one-*/checkpoints")

    def test_two_checkouts_and_a_path_with_a_space(self):
        self.check_out("two")
        self.ann.run(START)
        job = self.submit(self.ann)
        self.assertRegex(self.ann.fails(START), "runs already.*set WEIR_HOME_DIR")
        self.start_as_advised(self.ann, "/tmp/two/deploy/local/start-cluster.sh", " -D state.checkpoints.dir='/tmp/ann/my disk'")
        self.wait_for_checkpoint(self.submit(self.ann), "ann/my disk")
        self.ann.run("/tmp/two/deploy/local/stop-cluster.sh")
        self.wait_for_checkpoint(job, "ann/.local/state/weir/cluster-one-*/checkpoints")

    def test_what_is_taken_names_its_cure(self):
        self.ann.run(f"mkdir /tmp/weir-uid-{SOMEBODY}; {START}")
        self.assertIn("set XDG_STATE_HOME", self.bob.fails(START))
        self.assertIn("belongs to another user: set jobmanager.data.dir", self.bob.fails(f"{WEIR}-jobmanager"))
        for folder in ("/tmp/ann", "/tmp/ann/new"):
            self.assertIn("set WEIR_HOME_DIR", self.bob.fails(f"WEIR_HOME_DIR={folder} {START}"))
        for port in ("taskmanager.rpc.port", "taskmanager.data.port"):
            self.assertIn(f"{port} is in use (stop what uses it", self.bob.fails(f"{WEIR}-taskmanager -D {port}=8081"))
        self.assertIn('"disk" is no option; quote',
                      self.bob.fails(f"WEIR_HOME_DIR=/tmp/b WEIR_OPTS='-D state.checkpoints.dir=/tmp/my disk' {START}"))

    def test_daemons_without_scripts(self):
        self.bob.run("mkdir /tmp/weir-checkpoints /tmp/weir-local")
        self.ann.run(f"cd; {WEIR}-jobmanager >jm.out 2>&1 & HOME=/elsewhere {WEIR}-taskmanager >tm.out 2>&1 &")
        wait_for(lambda: " ready " in self.ann.run("cat ~/jm.out || true"), "the JobManager is ready")
        self.wait_for_checkpoint(self.submit(self.ann), "ann/.local/state/weir/checkpoints")

        # The choice stays, even when the shared folder has become this user's.
        os.chown(self.tmp / "weir-checkpoints", NOBODY, NOBODY)
        shown = self.ann.run(f"{WEIR} config show --json")
        for name in ("jobmanager", "checkpoints"):
            self.assertIn(json.dumps(f"/tmp/ann/.local/state/weir/{name}"), shown)
        (self.tmp / "ann/.local/state/weir/jobmanager/checkpoints-dir").write_text("/tmp/an")
        self.assertIn("checkpoints-dir: expected one line", self.ann.fails(f"{WEIR}-jobmanager"))

    @large
    def test_a_cluster_of_the_first_release_keeps_its_folders(self):
        build = release.build(release.FIRST)
        self.check_out("old", build.parent, build)
        self.ann.run("/tmp/old/deploy/local/start-cluster.sh -j 3")
        self.ann.environment["WEIR_JOBMANAGERS"] = "127.0.0.1:8081,127.0.0.1:8082,127.0.0.1:8083"
        job = self.submit(self.ann)
        self.wait_for_checkpoint(job, "weir-checkpoints")
        self.ann.run("cd /tmp/one/deploy/local; ./taskmanager.sh kill; ./taskmanager.sh start; ./jobmanager.sh start --join")
        self.wait_for_checkpoint(job, "weir-checkpoints")
        self.assertIn("logs in /tmp/weir-ann", self.ann.run(f"{STOP}; {START} -j 3"))
        self.wait_for_checkpoint(job, "weir-checkpoints")
        self.assertEqual([path.read_text() for path in self.tmp.glob("weir-ann/*.data/checkpoints-dir")], ["/tmp/weir-checkpoints\n"] * 4)
        self.assertEqual(list((self.tmp / "ann").iterdir()), [])


class Options(unittest.TestCase):
    def split(self, text):
        script = 'set -eu; . "$0"; split_options "$1"; for word in "${opts[@]}"; do echo "$word"; done'
        return subprocess.check_output(["bash", "-c", script, ROOT / "deploy/local/options.sh", text], text=True).splitlines()

    def test_a_path_with_spaces(self):
        for form in ("'k=/a b  - c'", '"k=/a b  - c"', "k='/a b  - c'", 'k="/a b  - c"', r"k=/a\ b\ \ -\ c"):
            self.assertEqual(self.split(f"-D {form} -D x=1"), ["-D", "k=/a b  - c", "-D", "x=1"], form)
            self.assertEqual(self.split(f"-D{form}"), ["-Dk=/a b  - c"], form)
        self.assertEqual(self.split("""--config "/o'b c" -D k='/plain'"""), ["--config", "/o'b c", "-D", "k=/plain"])

    def test_old_values_keep_their_meaning(self):
        for text in ("", " ", " -D a=1\n\t-Db=2 --insecure ", "-D a=/o'brien -D b=/o'brien", r"-D a=/x\y -D b=x\ -D c=1",
                     '-D cluster.id="a"', "-D a=$HOME -D b=$(false);`false`&~", "-D a="):
            self.assertEqual(self.split(text), text.split(), text)
