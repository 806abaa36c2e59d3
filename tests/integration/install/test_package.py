"""`make deb`: what the package holds, and its life in a clean Debian tree. It is never installed on this machine."""

import gzip
import hashlib
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

from cluster import ROOT, read_rows
from servers import SOAK, large, output_of
from test_units import count_vehicles

# Only the soak takes the minute to build the librdkafka of a release.
SHIPPED_RDKAFKA = [] if SOAK else ["SHIPPED_RDKAFKA="]

# What dpkg and useradd keep of their own past.
RECORDS = re.compile(r"var/log/|var/lib/dpkg/(status-old|lock|triggers/Lock)|etc/(passwd|group|shadow|gshadow|subuid|subgid)-$")

# Runs in the tree. The daemons get the units' user, environment and command.
RUN_THE_JOB = r"""
as_weir() { setpriv --reuid weir --regid weir --init-groups "$@"; }
for role in jobmanager taskmanager; do
    unit=/lib/systemd/system/weir-$role.service
    setpriv --reuid weir --regid weir --init-groups env $(sed -n 's/^\(Environment\|ExecStart\)=//p' $unit | sort -r) >&2 &
    daemons="$! ${daemons:-}"
done
as_weir /usr/share/weir/examples/copy-to.sh /var/lib/weir/job
as_weir /usr/share/weir/examples/make-vehicles.sh /var/lib/weir/job/vehicles 100000
timeout 120 sh -c 'until weir cluster >/dev/null 2>&1; do sleep 0.1; done'
weir run /var/lib/weir/job/vehicles-local.sql
test -d /var/lib/weir/checkpoints
for pid in $daemons; do kill $pid; wait $pid; done
"""


def snapshot(tree):
    found = {}
    for path in tree.rglob("*"):
        name, stat = str(path.relative_to(tree)), path.lstat()
        if not RECORDS.match(name):
            content = os.readlink(path) if path.is_symlink() else hashlib.sha256(path.read_bytes()).hexdigest() if path.is_file() else None
            found[name] = (stat.st_mode, stat.st_uid, stat.st_gid, content)
    return found


def run_in(tree, script, network=False):
    """Mounts, processes and what is in /run end with the script. Without `network` it has a loopback of its own."""
    enter = '[ -n "$2" ] || ip link set lo up; mount -nt proc proc "$0/proc"; mount -nt tmpfs run "$0/run"; exec chroot "$0" bash -euc "$1"'
    return output_of("unshare", "--mount", "--pid", "--kill-child", *([] if network else ["--net"]), "sh", "-ec", enter, tree,
                     f"export PATH=/usr/sbin:/usr/bin LC_ALL=C TMPDIR=/tmp DEBIAN_FRONTEND=noninteractive\n{script}", "yes" if network else "")


def bootstrap(tree, packages, suite="bookworm"):
    sources = output_of("apt-get", "indextargets", "--format", "$(CODENAME) $(REPO_URI)", "Created-By: Packages", "Component: main")
    mirror = re.search(r"^(?:bookworm|trixie) (\S+)", sources, re.MULTILINE)[1]
    output_of("unshare", "--mount", "mmdebstrap", "--mode=root", "--variant=apt", *(f"--include={name}" for name in packages), suite, tree, mirror,
              environment={"TMPDIR": "/tmp"})


@unittest.skipUnless(shutil.which("dpkg-shlibdeps"), "dpkg-dev is missing; run deploy/deps.sh")
class Package(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(tempfile.mkdtemp(prefix="weir-it-"))
        cls.addClassCleanup(subprocess.run, ["rm", "-rf", "--one-file-system", cls.folder], check=True)
        environment = {name: value for name, value in os.environ.items() if not name.startswith(("MAKE", "MFLAGS"))}
        subprocess.run(["make", "-s", "-C", ROOT, "-o", "all", "deb", f"DEB_DIR={cls.folder}/made here", "DEB_COMPRESSION=none", *SHIPPED_RDKAFKA],
                       env=environment, umask=0o077, stdout=subprocess.DEVNULL, check=True)
        [cls.package] = (cls.folder / "made here").iterdir()
        cls.files = cls.folder / "files"
        output_of("dpkg-deb", "--raw-extract", cls.package, cls.files)
        cls.depends = re.findall(r"(?:^|, )([^ ,\n]+)", output_of("dpkg-deb", "--field", cls.package, "Depends"))

    def test_contents(self):
        for name in ("usr/bin/weir", "usr/bin/weir-taskmanager", "usr/bin/weir-local",
                     "usr/include/weir.h", "usr/lib/libweir.a", "usr/lib/pkgconfig/weir.pc", "usr/share/weir/python/weir/__init__.py",
                     "usr/share/weir/bin/weir-jobmanager", "lib/systemd/system/weir-jobmanager.service",
                     "lib/systemd/system/weir-taskmanager.service", "usr/share/bash-completion/completions/weir", "usr/share/zsh/vendor-completions/_weir",
                     "usr/share/doc/weir/docs/how-to/install.md", "usr/share/doc/weir/examples/vehicles-local.sql", "usr/share/weir/deploy/local/lib.sh"):
            self.assertGreater((self.files / name).stat().st_size, 0, name)
        output_of("python3", ROOT / "tests/tidy/links.py", self.files / "usr/share/weir")
        self.assertEqual((self.files / "DEBIAN/conffiles").read_text(), "/etc/weir/weir.yaml\n")
        self.assertIn("linking exception", (self.files / "usr/share/doc/weir/copyright").read_text())
        for line in output_of("dpkg-deb", "--contents", self.package).splitlines():
            self.assertRegex(line, r"^(-rw-r--r--|[-d]rwxr-xr-x|lrwxrwxrwx) root/root ")
        self.assertLessEqual({"libc6", "libnng1", "libsasl2-2", "tzdata"}, set(self.depends))
        self.assertNotIn("librdkafka1", self.depends)
        self.assertIn("/files/usr/bin/../lib/weir/librdkafka.so.1", output_of("ldd", self.files / "usr/bin/weir-taskmanager"))
        self.assertIn("Edenhill", (self.files / "usr/share/doc/weir/copyright").read_text())
        self.assertNotIn("libraft", str(self.depends) + output_of("readelf", "-d", self.files / "usr/bin/weir-jobmanager",
                                                                self.files / "usr/bin/weir-local"))

    def test_the_settings_are_valid_with_and_without_their_examples(self):
        text = (self.files / "etc/weir/weir.yaml").read_text()
        for settings in (text, re.sub(r"^#(?=\w)", "", text, flags=re.MULTILINE)):
            (self.folder / "weir.yaml").write_text(settings)
            output_of(self.files / "usr/bin/weir", "config", "check", "--config", self.folder / "weir.yaml")

    @unittest.skipUnless(shutil.which("groff"), "groff is missing; run deploy/deps.sh --tests")
    def test_the_manual_has_every_command_and_setting(self):
        def page(name):
            roff = gzip.decompress((self.files / f"usr/share/man/man{name[-1]}/{name}.gz").read_bytes()).decode()
            text = output_of("sh", "-c", "groff -k -man -ww -Tascii -P-cbou 2>&1", stdin=roff)
            self.assertNotIn("troff:", text)
            return " ".join(text.split())

        def words(*command):
            return set(output_of(self.files / "usr/bin" / command[0], *command[1:], "--help").split()) - {"usage:", "Commands:", "Options:", "Examples:"}

        for name, command in (("weir.1", ["weir"]), ("weir-run.1", ["weir", "run"]), ("weir-taskmanager.8", ["weir-taskmanager"])):
            self.assertEqual(words(*command) - set(page(name).split()), set())
        for command in re.findall(r"weir-\w+(?=\(1\))", page("weir.1")):
            self.assertTrue((self.files / f"usr/share/man/man1/{command}.1.gz").exists(), command)
        settings = page("weir.yaml.5")
        for row in (ROOT / "common/base/config.def").read_text().splitlines():
            if row.startswith("X(") and "WEIR_SCOPE_JOB" not in row:
                self.assertIn(row.split('"')[1] + " (", settings)

    @large
    @unittest.skipUnless(os.geteuid() == 0 and shutil.which("mmdebstrap"), "it takes root and mmdebstrap; run deploy/deps.sh --soak")
    def test_it_installs_runs_the_main_job_and_is_purged_without_a_trace(self):
        tree = self.folder / "debian"
        bootstrap(tree, [*self.depends, "systemd"])
        shutil.copy(self.package, tree / "tmp")
        before = snapshot(tree)

        run_in(tree, """dpkg -i /tmp/weir_*.deb; systemctl enable weir-jobmanager weir-taskmanager
                        systemd-analyze verify --man=no weir-jobmanager.service weir-taskmanager.service""")
        self.assertIn("FINISHED", run_in(tree, RUN_THE_JOB))
        job = tree / "var/lib/weir/job"
        self.assertEqual(sum(row["vehicles"] for row in read_rows(job / "statistics")), count_vehicles(job / "vehicles"))

        run_in(tree, """echo 'log.level: warn' >>/etc/weir/weir.yaml
                        dpkg -i /tmp/weir_*.deb; systemctl is-enabled weir-jobmanager; grep -q warn /etc/weir/weir.yaml
                        dpkg --remove weir; test -s /var/lib/weir/jobmanager/identity
                        dpkg --purge weir""")
        after = snapshot(tree)
        self.assertEqual(sorted(name for name in {*before, *after} if before.get(name) != after.get(name)), [])

        # A purge must leave a user that the package has not made, and a mounted folder.
        run_in(tree, "useradd --user-group --home-dir /var/lib/weir weir; dpkg -i /tmp/weir_*.deb")
        run_in(tree, """mount -t tmpfs shared /var/lib/weir; touch /var/lib/weir/theirs
                        dpkg --purge weir; test -e /var/lib/weir/theirs; umount /var/lib/weir
                        dpkg -i /tmp/weir_*.deb; dpkg --purge weir; test ! -e /var/lib/weir; id weir""")
