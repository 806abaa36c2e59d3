"""An ordinary user builds and runs programs in C and Python with nothing but an installation, a distribution or the Debian package."""

import os
import re
import shutil
import subprocess
import unittest

from cluster import BUILD, ROOT, read_rows
from code_cluster import CodeCluster
from servers import large, output_of, soak_only
from test_units import calls_in, count_vehicles, make_folder, unit_words
from users import Machine, copy_programs

TABLES = """\
CREATE TABLE vehicles (vehicleType STRING, speed DOUBLE, ts BIGINT, seen AS TO_TIMESTAMP_LTZ(ts, 3),
                       WATERMARK FOR seen AS seen - INTERVAL '2' SECOND)
  WITH ('connector' = 'filesystem', 'path' = '/tmp/ann/vehicles', 'format' = 'json');
CREATE TABLE vehicle_statistics (window_start TIMESTAMP(3), window_end TIMESTAMP(3), vehicleType STRING, vehicles BIGINT, avg_speed DOUBLE)
  WITH ('connector' = 'filesystem', 'path' = '/tmp/ann/${var:out}', 'format' = 'json');
"""


@unittest.skipUnless(shutil.which("pkg-config"), "pkg-config is missing; run deploy/deps.sh")
class InstalledCode(unittest.TestCase):
    def setUp(self) -> None:
        self.machine = Machine(self)
        self.tmp = self.machine.tmp
        self.user = self.machine.user("ann")
        copy_programs(BUILD, self.tmp / "build")

    def make(self, *words: str) -> None:
        environment = {name: value for name, value in os.environ.items() if not name.startswith(("MAKE", "MFLAGS"))}
        subprocess.run(["make", "-s", "-C", ROOT, "-o", "all", *words], env=environment, umask=0o077, stdout=subprocess.DEVNULL, check=True)

    def run_both(self, prefix: str, shipped: str) -> None:
        """One program runs on a cluster, and the other without one."""
        (self.tmp / "tables.sql").write_text(TABLES)
        self.user.environment.update(PATH=f"{prefix}/bin:/usr/bin:/bin", PKG_CONFIG_PATH=f"{prefix}/lib/pkgconfig")
        self.user.run(f"""cd; mkdir job; cd job
            cp {shipped}/examples/code/vehicles.{{c,py}} /tmp/tables.sql .
            {shipped}/examples/make-vehicles.sh ~/vehicles 2000
            cc vehicles.c $(pkg-config --cflags --libs weir) -o vehicles
            weir run --local --var out=from-c ./vehicles
            {shipped}/deploy/local/start-cluster.sh --code
            weir run --var out=from-python vehicles.py""")
        home = self.tmp / "ann"
        for out in ("from-c", "from-python"):
            self.assertGreaterEqual(sum(row["vehicles"] for row in read_rows(home / out)), count_vehicles(home / "vehicles"))
        if self.machine.has_users:
            self.assertIn("asks for a token", self.machine.user("bob", uid=65533).fails(f"{prefix}/bin/weir list"))

    def test_installation(self) -> None:
        self.make(f"BUILD={self.tmp}/build", "install", f"PREFIX={self.tmp}/opt")
        self.run_both("/tmp/opt", "/tmp/opt/share/weir")

    @large
    def test_distribution(self) -> None:
        self.make(f"BUILD={self.tmp}/build", "dist")
        (archive,) = (self.tmp / "build").glob("*.tar.gz")
        archive.chmod(0o644)
        self.user.run(f"cd; mkdir weir; tar -xf /tmp/build/{archive.name} -C weir --strip-components=1")
        self.run_both("/tmp/ann/weir", "/tmp/ann/weir")

    @large
    @unittest.skipUnless(shutil.which("dpkg-shlibdeps"), "dpkg-dev is missing; run deploy/deps.sh")
    def test_debian_package(self) -> None:
        self.make("deb", f"DEB_DIR={self.tmp}/deb", "DEB_COMPRESSION=none")
        output_of("dpkg-deb", "--extract", *(self.tmp / "deb").glob("*.deb"), self.tmp / "root")
        self.run_both("/tmp/root/usr", "/tmp/root/usr/share/weir")


@unittest.skipUnless(shutil.which("systemd-analyze") and shutil.which("strace"), "systemd-analyze or strace is missing; run deploy/deps.sh --soak")
class Sandbox(unittest.TestCase):
    @soak_only
    def test_the_unit_allows_what_confining_and_running_a_host_uses(self) -> None:
        folder = make_folder(self)
        wrapper = folder / "weir-taskmanager"
        wrapper.write_text(f'#!/bin/sh\nexec strace -D -f -qq -s 0 -o {folder}/trace {BUILD}/weir-taskmanager "$@"\n')
        wrapper.chmod(0o755)
        with CodeCluster(taskmanagers=0, options=["heartbeat.timeout=30 s"]) as cluster:
            cluster.start_taskmanager(build=folder)
            cluster.wait_registered(1)
            cluster.write("twice.py", "def twice(n: int) -> int:\n    return 2 * n\n")
            script = "CREATE FUNCTION twice AS 'twice.twice' LANGUAGE PYTHON USING FILE 'twice.py'; SELECT twice(21);"
            done = cluster.weir("sql", "-f", str(cluster.write("job.sql", script)), timeout_s=120)
            self.assertIn("42", done.stdout, done.stderr)
        used = set(re.findall(r"^\d+ +(\w+)\(", (folder / "trace").read_text(), re.MULTILINE))
        self.assertIn("landlock_restrict_self", used)
        self.assertEqual(used - calls_in(unit_words("taskmanager")["SystemCallFilter"]), set())
