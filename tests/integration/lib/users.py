"""Runs shell commands as ordinary users, on a machine that looks unused to them."""

import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from cluster import DEADLINE_S
from deadlines import stretched
from no_aws import NO_AWS

NOBODY, SOMEBODY = 65534, 65533
PROGRAMS = ("weir", "weir-jobmanager", "weir-taskmanager", "weir-local")


def copy_programs(build, folder):
    folder.mkdir(parents=True, exist_ok=True)
    for name in PROGRAMS:
        if (build / name).exists():  # releases up to 0.5.0 have no weir-local
            shutil.copy(build / name, folder)
    if (build / "sdk").exists():
        shutil.copytree(build / "sdk", folder / "sdk", dirs_exist_ok=True)


class Machine:
    """Namespaces with their own /tmp, /var/lib, loopback and processes, so that a test can use every
    default without meeting a real cluster. `tmp` is that /tmp from outside. All of it ends with the
    test. Without root there is one user only, who is root inside."""

    def __init__(self, test):
        folder = tempfile.TemporaryDirectory(prefix="weir-it-")
        test.addCleanup(folder.cleanup)
        test.addCleanup(os.umask, os.umask(0o022))
        self.tmp = pathlib.Path(folder.name)
        self.tmp.chmod(0o1777)
        self.has_users = os.geteuid() == 0
        script = ('mount --bind "$0" /tmp && mount -t tmpfs -o mode=755 none /var/lib && ip link set lo up && '
                  "echo ready && read -r")
        self.holder = subprocess.Popen(["unshare", *([] if self.has_users else ["--map-root-user"]), "--net", "--pid",
                                        "--mount-proc", "--kill-child", "bash", "-c", script, self.tmp],
                                       stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        test.addCleanup(self.holder.communicate, timeout=DEADLINE_S)
        said = self.holder.stdout.readline()
        if said != "ready\n":
            raise unittest.SkipTest(f"no namespaces here: {said}")

    def user(self, name, uid=NOBODY, has_home=True):
        if has_home:
            (self.tmp / name).mkdir()
            if self.has_users:
                os.chown(self.tmp / name, uid, uid)
        enter = ["nsenter", f"--target={self.holder.pid}", "--mount", "--net", f"--pid=/proc/{self.holder.pid}/ns/pid_for_children",
                 *([f"--setuid={uid}", f"--setgid={uid}"] if self.has_users else ["--user", "--preserve-credentials"])]
        return User(enter, {**NO_AWS, "PATH": "/usr/bin:/bin", "USER": name, "HOME": f"/tmp/{name}" if has_home else "/nonexistent"})


class User:
    def __init__(self, enter, environment):
        self.enter = enter
        self.environment = environment

    def use_compilers(self) -> None:
        """Gives the user the compilers of this build. Those in /usr/bin may be too old for Weir."""
        folders = dict.fromkeys(os.path.dirname(path) for name in ("cc", "c++", "javac") if (path := shutil.which(name)))
        self.environment["PATH"] = ":".join([*folders, self.environment["PATH"]])

    def run(self, script, succeeds=True, timeout_s=4 * DEADLINE_S):
        """Returns the script's output and errors together."""
        result = subprocess.run([*self.enter, "bash", "-eo", "pipefail", "-c", script], env=self.environment, text=True, check=False,
                                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=stretched(timeout_s))
        if (result.returncode == 0) != succeeds:
            raise AssertionError(f"{script}\nended with {result.returncode}:\n{result.stdout[-3000:]}")
        return result.stdout

    def fails(self, script):
        return self.run(script, succeeds=False)
