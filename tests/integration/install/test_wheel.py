"""The Python packages as pip installs them: by an ordinary user, in a new virtual environment outside the checkout."""

import os
import pathlib
import re
import shutil
import subprocess
import unittest

import python_library
from cluster import BUILD, ROOT, SANITIZED
from servers import large, output_of
from symbol_versions import BUILDS_FOR_2_34, check_glibc_2_34
from users import Machine

INSTALL = f"pip install {' '.join(python_library.OFFLINE)} /tmp/wheels"
URL = "git+file:///tmp/anna/repository"
THROUGH_SQLALCHEMY = "import sqlalchemy as sa; print(sa.create_engine('weir://').connect().scalar(sa.select(sa.literal(42))))"
NOTEBOOK = """\
import nbclient, nbformat
notebook = nbformat.read("tour.ipynb", 4)
endless = "CREATE TABLE t (n INT) WITH ('connector' = 'datagen', 'rows-per-second' = '9'); SELECT '<b>' AS tag FROM t"
notebook.cells += [nbformat.v4.new_code_cell(f"weir.sql({endless!r})"), nbformat.v4.new_code_cell("weir.sql('SHOW JOBS')")]

class Client(nbclient.NotebookClient):
    has_interrupted = False

    def process_message(self, message, cell, index):
        if message["msg_type"] == "update_display_data" and "&lt;b&gt;" in str(message["content"]) and not self.has_interrupted:
            self.has_interrupted = True
            self.km.provisioner.process.send_signal(2)
        return super().process_message(message, cell, index)

print([cell.get("outputs") for cell in Client(notebook).execute().cells])
"""


class Wheel(unittest.TestCase):
    def setUp(self) -> None:
        python_library.interpreter()
        machine = Machine(self)
        self.tmp, self.user = machine.tmp, machine.user("anna")
        shutil.copytree(python_library.WHEELS, self.tmp / "wheels")
        shutil.copytree(ROOT / "examples/python", self.tmp / "examples")
        (self.tmp / "examples/readme.py").write_text(re.findall(r"```python\n(.*?)```", (ROOT / "README.md").read_text(), re.DOTALL)[0])
        (self.tmp / "examples/run_notebook.py").write_text(NOTEBOOK)
        # The machine hides /var/lib, where dpkg has its records.
        (self.tmp / "dpkg").mkdir()
        shutil.copy("/var/lib/dpkg/status", self.tmp / "dpkg")
        self.user.environment["DPKG_ADMINDIR"] = "/tmp/dpkg"
        self.user.run("cd; python3 -m venv env; cp -R /tmp/examples work")

    def shell(self, script: str, succeeds: bool = True, timeout_s: int = 180) -> str:
        return str(self.user.run(f"cd ~/work; . ~/env/bin/activate; {script}", succeeds, timeout_s))

    def make_repository(self, *paths: str) -> None:
        for name in output_of("git", "-C", ROOT, "ls-files", "-z", "--cached", "--others", "--exclude-standard", *paths).split("\0")[:-1]:
            (self.tmp / "sources" / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / name, self.tmp / "sources" / name, follow_symlinks=False)
        self.shell("cp -R /tmp/sources ~/repository; cd ~/repository; git init -q; git add -f .; git -c user.name=a -c user.email=a@b commit -qm all")

    def stand_in(self, name: str, script: str) -> pathlib.Path:
        path: pathlib.Path = self.tmp / "anna/env/bin" / name
        path.write_text(f"#!/bin/sh\n{script}\n")
        path.chmod(0o755)
        return path

    def check_examples(self) -> None:
        self.shell(f"{INSTALL} {' '.join(python_library.NOTEBOOK_PACKAGES)}")
        self.assertEqual(self.shell("python readme.py"), "+I[ada, 60]\n+I[ada, 110]\n60\n")
        self.assertIn("+I[ada, 110]", self.user.run("cd ~/work; ~/env/bin/weir run --local readme.py"))
        self.assertIn("2 passed", self.shell("pytest -q"))
        self.assertEqual(self.shell(f"{INSTALL} sqlalchemy && python -c \"{THROUGH_SQLALCHEMY}\""), "42\n")
        outputs = self.shell("python run_notebook.py")
        for expected in ["<td>bob &amp; co</td>", "Row(customer='ada', total=110)", "<td>bus</td>", "+I[ada, 110]", ", cancelled</small>", "<td>CANCEL"]:
            self.assertIn(expected, outputs)
        outside = re.findall(r"(\S+) => (?!/tmp/anna/)", self.shell("ldd ~/env/lib/*/site-packages/weir_engine/bin/*"))
        self.assertLessEqual({name.partition(".")[0] for name in outside}, {"libc", "libgcc_s", "libm", "libmvec", "libresolv", "libdl", "libpthread", "librt"})

    @unittest.skipIf(SANITIZED, "a sanitizer's runtime cannot be bundled")
    def test_the_packages_install_from_a_git_url_and_run(self) -> None:
        """The wheel is packed from this build, and a stand-in for make passes it to pip."""
        self.make_repository("deploy", "client/sdk/python", "common/base/version.h")
        self.shell(f"{INSTALL} '{URL}#subdirectory=client/sdk/python'")
        self.assertIn("has no engine; install the wheel", self.shell("python readme.py", succeeds=False))
        self.shell("pip uninstall -qy weir")

        dpkg = self.stand_in("dpkg-query", "/usr/bin/dpkg-query \"$@\" | sed 's/<bison installed>//; s/<patchelf installed>//'")
        self.assertIn("apt-get install -y bison\n", self.shell(f"{INSTALL} '{URL}#subdirectory=deploy/wheel'", succeeds=False))
        said = subprocess.run(["make", "-j2", "wheel", f"BUILD={self.tmp}/unbuilt"], cwd=ROOT, capture_output=True, text=True, timeout=60, check=False,
                              env={"PATH": f"{dpkg.parent}:{os.environ['PATH']}"})
        self.assertRegex(said.stdout + said.stderr, r"\A.*these packages are not installed: bison patchelf\. Run `deploy/deps.sh --dist`.*\n\Z")
        dpkg.unlink()

        output_of("make", "-s", "-C", ROOT, "-o", "all", "wheel", f"BUILD={os.path.relpath(BUILD, ROOT)}", f"DIST_DIR={self.tmp}/dist", "DIST_GZIP=-0",
                  "SHIPPED_RDKAFKA=", environment={"MAKEFLAGS": "", "MFLAGS": ""})
        check_glibc_2_34(self, self.tmp / "dist/wheel-tree")
        if BUILDS_FOR_2_34:
            self.assertIn("-manylinux_2_34_", next((self.tmp / "dist").glob("*.whl")).name)
        self.stand_in("make", '[ "$1" = wheel ] && command -v patchelf | grep -q /pip-build-env- && cp /tmp/dist/*.whl "${3#DIST_DIR=}"')
        self.shell(f"{INSTALL} '{URL}#subdirectory=deploy/wheel'")
        self.check_examples()

    @large
    def test_pip_builds_the_engine_from_scratch(self) -> None:
        shutil.copytree("/var/lib/dpkg/info", self.tmp / "dpkg/info")
        self.make_repository()
        self.user.use_compilers()
        self.shell(f"{INSTALL} '{URL}#subdirectory=deploy/wheel'", timeout_s=3600)
        self.check_examples()
