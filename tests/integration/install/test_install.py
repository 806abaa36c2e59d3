"""An ordinary user follows the README of an installation, of a distribution and of a clone."""

import json
import os
import re
import subprocess
import unittest

from cluster import BUILD, ROOT, SANITIZED, read_rows
from servers import output_of
from symbol_versions import check_glibc_2_34
from users import Machine, copy_programs


class Install(unittest.TestCase):
    def setUp(self):
        self.machine = Machine(self)
        self.tmp = self.machine.tmp
        self.user = self.machine.user("ann lee")
        copy_programs(BUILD, self.tmp / "build")

    def make(self, *words):
        """Takes the programs as they are, under the umask of a careful administrator."""
        environment = {name: value for name, value in os.environ.items() if not name.startswith(("MAKE", "MFLAGS"))}
        subprocess.run(["make", "-s", "-C", ROOT, "-o", "all", f"BUILD={self.tmp}/build", *words], env=environment, umask=0o077,
                       stdout=subprocess.DEVNULL, check=True)

    def follow_readme(self, folder):
        top = self.tmp / folder
        readme = (top / "README.md").read_text()
        if not (top / "Makefile").exists():
            output_of("python3", ROOT / "tests/tidy/links.py", top)
        commands = re.search(r"^## Use.*?\n((?:    [^\n]*\n)+)", readme, re.MULTILINE | re.DOTALL)[1]
        self.assertIn("FINISHED", self.user.run(f"cd '/tmp/{folder}'\n{commands}"))
        demo = self.tmp / "ann lee/weir-demo"
        vehicles = [json.loads(line) for path in (demo / "vehicles").iterdir() for line in path.read_text().splitlines()]
        valid = sum(row["vehicleType"] is not None and row["speed"] >= 0 for row in vehicles)
        self.assertGreater(valid, 0)
        self.assertEqual(sum(row["vehicles"] for row in read_rows(demo / "statistics")), valid)
        self.assertEqual(list(self.tmp.glob("weir*")), [], "nothing lies where another user would meet it")
        return readme

    def test_installation(self):
        where = f"DESTDIR={self.tmp}/the stage", "PREFIX=/opt/my weir"
        prefix = "the stage/opt/my weir"
        self.make("install", *where)
        self.make("install", *where)
        self.user.environment["PATH"] += f":/tmp/{prefix}/bin"
        self.assertNotRegex(self.follow_readme(f"{prefix}/share/weir"), "build/|    make")
        self.user.run(f"""cd '/tmp/{prefix}/share'
                          . bash-completion/completions/weir; complete -p weir
                          grep -q '^#compdef weir' zsh/site-functions/_weir
                          test -r doc/weir/reference/limits.md""")
        self.assertIn("not installed in /tmp/ann lee/.local/state/weir/kafka;",
                      self.user.fails(f"'/tmp/{prefix}/share/weir/deploy/kafka/kafka.sh' start"))
        self.make("uninstall", *where)
        self.assertEqual([path for path in (self.tmp / prefix).rglob("*") if path.is_symlink() or path.is_file()], [])

    def test_scripts_run_through_links_and_with_cdpath(self):
        self.make("install", f"PREFIX={self.tmp}/opt")
        self.user.environment["CDPATH"] = ".:/tmp"
        self.user.run("cd; mkdir bin; ln -s /tmp/opt/share/weir/{deploy/*,examples}/*.sh bin; rm bin/lib.sh")
        self.assertIn("FINISHED", self.user.run("""cd
            bin/start-cluster.sh; bin/taskmanager.sh start
            bin/copy-to.sh demo; bin/make-vehicles.sh demo/vehicles 100
            /tmp/opt/bin/weir run demo/vehicles-local.yaml"""))
        self.assertIn("not running", self.user.fails("~/bin/kafka.sh status"))
        self.assertIn("usage:", self.user.fails("~/bin/jobmanager.sh"))
        self.assertIn("taskmanager-2 stopped", self.user.run("cd /tmp/opt/share/weir; deploy/local/taskmanager.sh stop"))
        self.assertIn("jobmanager stopped", self.user.run("~/bin/stop-cluster.sh"))

    def test_an_old_pid_file_does_not_stop_another_cluster(self):
        """Pid files outlive a reboot, after which another cluster's daemon may have the pid."""
        self.make("install", f"PREFIX={self.tmp}/opt")
        self.assertIn("runs already", self.user.fails("""cd /tmp/opt/share/weir/deploy/local
            WEIR_HOME_DIR=~/new ./start-cluster.sh
            mkdir ~/old; cp ~/new/*.{pid,out} ~/old
            WEIR_HOME_DIR=~/old ./stop-cluster.sh
            WEIR_HOME_DIR=~/new ./start-cluster.sh"""))

    @unittest.skipIf(SANITIZED, "a sanitizer's runtime cannot be bundled")
    def test_distribution(self):
        self.make("dist", "SHIPPED_RDKAFKA=", "DIST_GZIP=-1")
        (archive,) = (self.tmp / "build").glob("*.tar.gz")
        archive.chmod(0o644)
        self.user.run(f"cd; tar -xf /tmp/build/{archive.name}")
        folder = f"ann lee/{archive.name.removesuffix('.tar.gz')}"
        self.assertNotRegex(self.follow_readme(folder), "build/|    make")
        top = self.tmp / folder
        loaded = re.findall(r"(\S+) => (.*) \(", output_of("ldd", *(top / "bin").iterdir()))
        self.assertLessEqual({name.split(".")[0] for name, path in loaded if not path.startswith(str(top))},
                             {"libc", "libgcc_s", "libm", "libresolv", "libpthread", "libdl", "librt"})
        check_glibc_2_34(self, top)
        licences = dict(re.findall(r"^(lib\S+) .* (\S+\.txt)$", (top / "licences/LIST").read_text(), re.MULTILINE))
        for library in (top / "lib/weir").glob("lib*"):
            self.assertGreater((top / "licences" / licences[library.name]).stat().st_size, 0)

    @unittest.skipUnless((ROOT / ".git").exists(), "this is no clone")
    def test_clone(self):
        """Of the newest commit. The user compiles it only in `make soak`, since that takes a minute."""
        subprocess.run(["git", "clone", "-q", "--bare", "--depth=1", ROOT.as_uri(), self.tmp / "origin"], check=True)
        self.user.run("cd; cp -r /tmp/origin origin; git clone -q \"file://$HOME/origin\" weir")
        builds = "WEIR_TEST_BUILDS_CLONE" in os.environ
        if builds:
            self.user.use_compilers()
        self.user.run("cd ~/weir; " + ("make -j2" if builds else "cp -r /tmp/build build"), timeout_s=3000)
        self.follow_readme("ann lee/weir")
        self.assertEqual(self.user.run("cd ~/weir; git status --porcelain"), "")
