"""deploy/deps.sh: it installs what is missing or says why it cannot, and changes nothing else."""

import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from cluster import ROOT
from servers import large
from test_package import bootstrap, run_in

DEPS = ROOT / "deploy/deps.sh"
# Empty folders cover the machine's own, for this process and its children.
ALONE = """for folder in /etc/apt/preferences.d /etc/apt/sources.list.d /usr/local/lib/weir; do
    [ ! -d $folder ] || mount -t tmpfs none $folder || exit
done
"""
LIST_APT_FILES = "find /etc/apt/preferences.d /etc/apt/sources.list.d -type f"
DEBIAN_12 = "ID=debian\nVERSION_CODENAME=bookworm\n"
UBUNTU = "ID=ubuntu\nID_LIKE=debian\nVERSION_CODENAME=noble\n"


@unittest.skipUnless(os.geteuid() == 0, "packages are installed by root")
class Deps(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="weir-it-")
        self.addCleanup(folder.cleanup)
        self.programs = pathlib.Path(folder.name)

    def fake(self, name, script):
        (self.programs / name).write_text(f"#!/bin/sh\n{script}\n")
        (self.programs / name).chmod(0o755)

    def alone(self, script):
        environment = {**os.environ, "LC_ALL": "C", "WEIR_WITHOUT_PARQUET": "1", "WEIR_WITHOUT_JAVA": "1",
                       "HOME": str(self.programs), "PATH": f"{self.programs}:{os.environ['PATH']}"}
        result = subprocess.run(["unshare", "-m", "bash", "-c", ALONE + script], env=environment, capture_output=True, text=True, timeout=60)
        if "unshare failed" in result.stderr or "mount: " in result.stderr:
            self.skipTest("no mounts here: " + result.stderr)
        return result

    def fake_bare_machine(self, raft: str = "0.22.1") -> None:
        """libraft is in the backports only. apt's answers are longer than a pipe holds, so it dies if
        their reader leaves early."""
        package = self.programs / "package"
        for name in ("DEBIAN/control", "usr/include/raft.h", "usr/lib/any/libraft.a", "usr/share/doc/libraft-dev/copyright"):
            (package / name).parent.mkdir(0o755, parents=True)
            (package / name).write_text("Package: libraft-dev\nVersion: 1\nArchitecture: all\n")
        self.fake("dpkg-query", "exit 1")
        self.fake("pkg-config", "exit 1")
        self.fake("apt-get", f"""case "$*" in
            indextargets*Packages*) seq -f 'http://mirror%g.example/debian bookworm' 20000 ;;
            install*) echo "$@" >"$0.install" ;;
            *SourceList*update) cp sources.list "$0.sources" ;;
            *download*) dpkg-deb --build {package} libraft-dev_1_all.deb ;;
            esac""")
        self.fake("apt-cache", f"""grep -qs backports sources.list || exit 0
            seq -f 'libraft-dev | {raft}-%g | http://mirror1.example/debian' 20000 -1 1""")

    def on_system(self, release: str, script: str = str(DEPS)) -> subprocess.CompletedProcess[str]:
        (self.programs / "os-release").write_text(release)
        result = self.alone(f"mount --bind {self.programs}/os-release /etc/os-release; {script}; status=$?; {LIST_APT_FILES}; exit $status")
        self.assertNotIn("/etc/apt/", result.stdout, "apt's configuration was changed")
        return result

    def test_libraft_is_kept_privately_and_fetched_once(self) -> None:
        self.fake_bare_machine()
        result = self.on_system(DEBIAN_12, f"{DEPS} && {DEPS} --tests && cd $({ROOT}/deploy/raft.sh --where) && pwd && cat VERSION && ls")
        self.assertEqual((result.returncode, result.stderr), (0, ""))
        self.assertEqual(result.stdout.count("installing: libraft 0.22.1\n"), 1)
        self.assertIn("/usr/local/lib/weir/raft-0.22.1\n0.22.1-20000\nLICENSE\nVERSION\ninclude\nlibraft.a\n", result.stdout)
        self.assertIn("http://mirror1.example/debian bookworm-backports main", (self.programs / "apt-get.sources").read_text())
        self.assertRegex((self.programs / "apt-get.install").read_text(), "^(?!.*libraft).* --no-remove .*/no-services:.* gcc .* pgbouncer ")

    def test_without_root_libraft_goes_into_the_home_folder(self) -> None:
        self.fake_bare_machine()
        self.fake("id", "echo 1000")
        self.assertEqual(self.on_system(DEBIAN_12).returncode, 3)
        self.fake("dpkg-query", "printf '<%s installed>' \"$@\"")
        result = self.on_system(DEBIAN_12)
        self.assertEqual((result.returncode, result.stderr), (0, ""))
        self.assertTrue((self.programs / ".local/lib/weir/raft-0.22.1/libraft.a").exists())
        self.assertFalse((self.programs / "apt-get.install").exists())

    def test_another_version_of_libraft_is_refused(self) -> None:
        self.fake_bare_machine(raft="0.15.0")
        result = self.on_system(DEBIAN_12)
        self.assertEqual(result.returncode, 1)
        self.assertIn("no libraft-dev 0.22.1 in the machine's package sources or their backports", result.stderr)

    def test_ubuntu_gets_no_backports_of_debian(self) -> None:
        self.fake_bare_machine()
        result = self.on_system(UBUNTU)
        self.assertEqual(result.returncode, 1)
        self.assertIn("build cowsql's raft 0.22.1", result.stderr)
        self.assertFalse((self.programs / "apt-get.sources").exists())

        self.fake("pkg-config", 'case $1 in --modversion) echo 0.22.1 ;; *) echo /usr/local ;; esac')
        self.assertEqual(self.on_system(UBUNTU).returncode, 0)
        self.assertRegex((self.programs / "apt-get.install").read_text(), "^(?!.*libraft).* libnng-dev ")

    def links_after_registering(self, package: str) -> list[str]:
        """Registers a service as that package's installation would, and then as an upgrade without deps.sh would."""
        root = self.programs / package
        for folder in ("etc/init.d", "etc/rc2.d", "etc/systemd/system", "lib/systemd/system"):
            (root / folder).mkdir(parents=True)
        (root / "lib/systemd/system/db.service").write_text("[Install]\nWantedBy=multi-user.target\n")
        (root / "etc/init.d/db").write_text("### BEGIN INIT INFO\n# Default-Start: 2\n# Default-Stop:\n### END INIT INFO\n")
        script = "update-rc.d db defaults; ! deb-systemd-helper --quiet was-enabled db.service || deb-systemd-helper enable db.service"
        for path in (f"{ROOT}/deploy/no-services:/usr/sbin:/usr/bin", "/usr/sbin:/usr/bin"):
            subprocess.run(["sh", "-ec", script], env={"PATH": path, "DPKG_ROOT": str(root), "DPKG_MAINTSCRIPT_PACKAGE": package}, check=True)
        return sorted(link.name for link in root.glob("etc/**/*") if link.is_symlink())

    def test_the_service_of_a_database_is_not_enabled(self) -> None:
        self.assertEqual(self.links_after_registering("mariadb-server"), ["K01db"])
        self.assertEqual(self.links_after_registering("dbus"), ["S01db", "db.service"])

    def test_other_systems_get_a_list(self) -> None:
        self.fake("apt-get", "echo apt-get is called >&2; exit 1")
        self.fake("cc", '! grep -q nng.h')
        result = self.on_system("ID=fedora\n")
        self.assertEqual((result.returncode, result.stderr), (3, ""))
        self.assertRegex(result.stdout, r"\n  MISSING  nng .*\n  found    mbed TLS")

    def test_a_command_that_fails_in_silence_is_named(self) -> None:
        self.fake_bare_machine()
        self.fake("mktemp", "exit 7")
        result = self.alone(str(DEPS))
        self.assertEqual(result.returncode, 7)
        self.assertRegex(result.stderr, r"^deps.sh: line \d+: log=\$\(mktemp\) ended with status 7\n$")

    @large
    @unittest.skipUnless(shutil.which("mmdebstrap"), "it takes mmdebstrap; run deploy/deps.sh --soak")
    def test_in_a_bare_debian_tree(self) -> None:
        tree = self.programs / "debian"
        self.addCleanup(subprocess.run, ["rm", "-rf", "--one-file-system", tree], check=True)
        bootstrap(tree, ["ca-certificates"])
        shutil.copytree(DEPS.parent, tree / "root/deploy", symlinks=True)
        self.assertIn("installing: gcc make ", run_in(tree, "/root/deploy/deps.sh --lint && /root/deploy/raft.sh", network=True))
        self.assertEqual(run_in(tree, "/root/deploy/deps.sh --lint"), "")
        self.assertIn("raft-0.22.1", run_in(tree, "gcc --version; shellcheck --version; tsc --version; /root/deploy/raft.sh --where"))


class Linters(unittest.TestCase):
    def test_one_that_cannot_be_installed_fails_in_ci(self) -> None:
        """lint/run.sh in a tree of its own, where nothing can be installed and no tool works."""
        with tempfile.TemporaryDirectory(prefix="weir-it-") as folder:
            tree = pathlib.Path(folder)
            tools = ("ruff", "shellcheck", "tsc", "python3", "java", "clang-format", "clang-tidy", "mypy")
            for name in ("deploy/deps.sh", *(f"build-lint/bin/{tool}" for tool in tools)):
                (tree / name).parent.mkdir(parents=True, exist_ok=True)
                (tree / name).symlink_to(shutil.which("false"))
            (tree / "tests/lint").mkdir(parents=True)
            script = shutil.copy(ROOT / "tests/lint/run.sh", tree / "tests/lint")
            for ci, status, last_line in (("", 0, r"0 failed, [1-9] skipped\n$"), ("true", 1, r"[1-9] failed, 0 skipped\n$")):
                result = subprocess.run([script], env={**os.environ, "CI": ci}, capture_output=True, text=True, check=False)
                self.assertEqual(result.returncode, status)
                self.assertRegex(result.stdout, last_line)


if __name__ == "__main__":
    unittest.main()
