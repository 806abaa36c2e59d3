"""Real daemons for a test: ports from the kernel, one temporary folder, waits for conditions, ends by pid."""

import collections
import contextlib
import json
import os
import pathlib
import random
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import urllib.error
import urllib.request

import kept_folders
from deadlines import (
    CRASH_SIGNS,
    DEADLINE_S,
    MissedDeadline,
    is_missed_deadline,
    poll,
    stretched,
    wait_for,
)
from no_aws import leave_aws

leave_aws()
sys.path.append("/usr/lib/python3/dist-packages")  # deploy/deps.sh installs Debian's modules, and this may be another Python

ROOT = pathlib.Path(__file__).resolve().parents[3]
BUILD = pathlib.Path(os.environ.get("WEIR_BIN_DIR", ROOT / "build"))
SANITIZED = BUILD.name in ("build-asan", "build-tsan")
RELEASES = ROOT / "build-releases"
KAFKA_CLIENT = "WEIR_TEST_KAFKA_CLIENT"
KAFKA_CLIENTS = ("weir", "librdkafka")

# Every cluster has the packages' time-outs, so that a busy machine costs it no daemon.
PACKAGED_TIMEOUTS = ("heartbeat.timeout=30 s", "jobmanager.raft.election-timeout=2 s")
TIMEOUT_FLAGS = [word for option in PACKAGED_TIMEOUTS for word in ("-D", option)]
# An option for a test that has to sit out heartbeat.timeout. That long a frozen daemon counts as alive,
# and a new leader waits for missing tasks and delays its first alerts. A kill alone is noticed at once.
SHORT_HEARTBEAT = "heartbeat.timeout=2 s"
# An option for a test that goes through many elections, or measures them.
SHORT_ELECTION = "jobmanager.raft.election-timeout=400 ms"


def kafka_client_options(build):
    """Makes a daemon read Kafka as WEIR_TEST_KAFKA_CLIENT says. Older releases have no such setting."""
    client = os.environ.get(KAFKA_CLIENT)
    return ["-D", f"kafka.scan.client={client}"] if client and RELEASES not in build.parents else []


class Daemon:
    """One process; `ready` holds the fields of its ready line."""

    def __init__(self, name, binary, options, folder, build=BUILD, environment=None, wait=True, cwd=None):
        self.name = name
        self.build = build
        self.killed = False
        self.frozen = False
        self.out_path = folder / f"{name}.out"
        self.log_path = folder / f"{name}.log"
        environment = {"WEIR_HOME_DIR": str(folder), **(environment or {})}  # no default is to lie in the user's home
        with open(self.out_path, "wb") as out, open(self.log_path, "ab") as log:
            self.process = subprocess.Popen([build / binary, *options], env={**os.environ, **environment}, stdin=subprocess.DEVNULL,
                                            stdout=out, stderr=log, cwd=cwd)
        self.ready = None
        if wait:
            self.wait_ready()

    def wait_ready(self):
        self.ready = poll(self._read_ready, f"{self.name} is ready", DEADLINE_S, only_status=True)

    def _read_ready(self):
        for line in self.out_path.read_text(errors="replace").splitlines(keepends=True):
            words = line.split()
            if line.endswith("\n") and words[1:2] == ["ready"]:
                return {key: value.split("//")[-1] for key, value in (word.split("=", 1) for word in words[2:])}
        if self.process.poll() is not None:
            raise AssertionError(f"{self.name} ended with {self.process.returncode}:\n{self.log_tail()}")
        return None

    def log_tail(self, lines=40):
        text = self.log_path.read_text(errors="replace").splitlines()[-lines:]
        return "\n".join(f"  {self.name}| {line}" for line in text)

    def alive(self):
        return self.process.poll() is None

    def kill(self):
        self.killed = True
        self.process.send_signal(signal.SIGKILL)
        self.process.wait()

    def cpu_s(self):
        fields = pathlib.Path(f"/proc/{self.process.pid}/stat").read_text().rsplit(")", 1)[1].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def memory_mb(self, field="RssAnon"):
        """A figure of /proc/PID/status; by default the resident memory without the code of libraries."""
        text = pathlib.Path(f"/proc/{self.process.pid}/status").read_text()
        return int(text.split(f"{field}:")[1].split()[0]) >> 10

    def answers(self):
        return self.alive() and not self.frozen

    def freeze(self):
        self.frozen = True
        self.process.send_signal(signal.SIGSTOP)

    def thaw(self):
        self.frozen = False
        self.process.send_signal(signal.SIGCONT)

    def complaints(self):
        """What the daemon says of itself that no test may overlook: a bad exit, an assertion, a sanitizer's report."""
        code = self.process.returncode
        if code != 0 and not (self.killed and code == -signal.SIGKILL):
            yield f"{self.name} ended with {code}"
        text = self.log_path.read_text(errors="replace")
        for sign in CRASH_SIGNS:
            if sign in text:
                at = text.index(sign)
                yield f"{self.name}: {text[max(0, at - 200):at + 3000]}"

    def terminate(self, how=signal.SIGTERM):
        if self.alive():
            self.process.send_signal(how)
            self.thaw()

    def stop(self, deadline_s=DEADLINE_S, how=signal.SIGTERM):
        """Returns the exit code. With SIGINT, a TaskManager does not wait for its jobs to move."""
        if self.alive():
            self.terminate(how)
            try:
                self.process.wait(stretched(deadline_s))
            except subprocess.TimeoutExpired:
                self.kill()
                raise AssertionError(f"{self.name} did not leave within {deadline_s:g} s of {how.name}")
        return self.process.returncode


def lane():
    """(number, of how many): which of the processes that run tests beside each other this is (run.py)."""
    number, lanes = os.environ.get("WEIR_TEST_LANE", "0/1").split("/")
    return int(number), int(lanes)


# A daemon may be about to listen on a port that was given out, or be down for a moment. So each of
# the newest ones is claimed by an abstract socket, which other test runs on the machine see too.
CLAIMS = collections.deque()
CLAIMS_MAX = 256


def claim_port(port):
    """False if somebody listens on the port or has claimed it."""
    claim = socket.socket(socket.AF_UNIX)
    try:
        with socket.socket() as probe:
            probe.bind(("127.0.0.1", port))
        claim.bind(f"\0weir-test-port-{port}")
    except OSError:
        claim.close()
        return False
    CLAIMS.append(claim)
    if len(CLAIMS) > CLAIMS_MAX:
        CLAIMS.popleft().close()
    return True


def free_port_row(count):
    """The first of so many free ports in a row. They are neither another lane's nor among those that
    the kernel gives to connections, since a daemon that is killed comes back to the same port."""
    number, lanes = lane()
    width = (32000 - 15000) // lanes
    while True:
        first = 15000 + number * width + random.SystemRandom().randrange(width - count)
        if all(map(claim_port, range(first, first + count))):
            return first


def free_ports(count):
    return [free_port_row(1) for _ in range(count)]


class NoRedirect(urllib.request.HTTPRedirectHandler):
    def redirect_request(self, *_):
        return None


TOKENS = {}  # by the address of an HTTP API that asks for one
LEADER_ONLY = {"Weir-Leader-Only": "1"}  # a standby redirects a request with this header, and does not forward it


def request(address, method, path, body=None, content_type=None, timeout_s=DEADLINE_S, headers=None):
    """(status, text, where a redirect points to) of one request to one JobManager."""
    question = urllib.request.Request(f"http://{address}{path}", method=method, data=body, headers=headers or {})
    if content_type:
        question.add_header("Content-Type", content_type)
    if address in TOKENS:
        question.add_header("Authorization", f"Bearer {TOKENS[address]}")
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), NoRedirect())
    try:
        with opener.open(question, timeout=stretched(timeout_s)) as answer:
            return answer.status, answer.read().decode(), None
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode(), error.headers.get("Location")


class Cluster:
    """JobManagers and TaskManagers; use as a context manager, or start() and close().

    One JobManager is `jobmanager`. Several are `jobmanagers`: a list of daemons whose numbers stay, of which one leads.

    folder: the daemons' working directory, where another cluster may have lived before: this one goes on with its JobManagers' directories. addresses:
    the RPC of several JobManagers, where it is not left to chance; joined: the numbers of those that were not among the founders."""

    def __init__(self, taskmanagers=1, slots=2, options=(), build=BUILD, jobmanagers=1, checkpoints=False, environment=None, folder=None, addresses=(),
                 joined=()):
        self.slots = slots
        self.build = build
        self.options = [word for option in options for word in ("-D", option)]
        self.taskmanagers = []
        self.jobmanagers = []
        self.ports = free_ports(2)  # of the only one: RPC and HTTP API
        self.addresses = []  # of the RPC of each, and below of the HTTP API: only where there are several
        self.founders = jobmanagers
        self.joined = set(joined)  # numbers
        self.rest_addresses = []
        self.cwd = folder
        self.folder = folder or pathlib.Path(tempfile.mkdtemp(prefix="weir-it-"))
        if checkpoints:
            self.options += ["-D", f"state.checkpoints.dir={self.folder}/checkpoints"]
        try:
            if jobmanagers > 1:
                self.add_addresses(jobmanagers, addresses)
            for _ in range(jobmanagers):  # at once: those of a new cluster ask each other whether it is one
                self.start_jobmanager(environment, wait=False)
            for daemon in self.jobmanagers:
                daemon.wait_ready()
            for _ in range(taskmanagers):
                self.start_taskmanager()
            self.wait_registered(taskmanagers)
        except BaseException:
            self.close(failed=True)
            raise

    def __enter__(self):
        return self

    def __exit__(self, kind, value, trace):
        self.close(failed=kind is not None)

    # --- JobManagers ---

    @property
    def several(self):
        return bool(self.addresses)

    def add_addresses(self, count, addresses=()):
        ports = free_ports(2 * count)
        self.addresses += addresses or [f"127.0.0.1:{port}" for port in ports[:count]]
        self.rest_addresses += [f"127.0.0.1:{port}" for port in ports[count:]]

    def listed(self):
        return f"cluster.jobmanagers={','.join(self.addresses[:self.founders])}"

    @property
    def jobmanager(self):
        """The only one, or the one that leads."""
        if not self.several:
            return self.jobmanagers[0] if self.jobmanagers else None
        return self.jobmanagers[self.wait_leader()]

    def start_jobmanager(self, environment=None, number=0, join=False, wait=True, build=None):
        """The only one, again; of several the next, or that number again, an empty one if it is to join. build: of another release than the cluster's."""
        if not self.several:
            rpc, rest = self.ports
            options = ["-D", f"jobmanager.rpc.port={rpc}", "-D", f"rest.port={rest}"]
            name = "jobmanager"
        else:
            new = len(self.jobmanagers) < len(self.addresses)
            number = len(self.jobmanagers) if new else number
            self.joined |= {number} if join else set()
            name = f"jobmanager-{number}"
            host, port = self.addresses[number].split(":")
            options = ["-D", self.listed(), "-D", f"jobmanager.rpc.address={host}", "-D", f"jobmanager.rpc.port={port}",
                       "-D", f"rest.port={self.rest_addresses[number].split(':')[1]}", *(["-D", "jobmanager.join=true"] if number in self.joined else [])]
        data = self.folder / f"{name}.data"
        if join:
            shutil.rmtree(data, ignore_errors=True)
        data.mkdir(exist_ok=True)
        if number < len(self.jobmanagers):
            self.forget(self.jobmanagers[number])
        options += ["-D", f"jobmanager.data.dir={data}", *kafka_client_options(build or self.build), *TIMEOUT_FLAGS, *self.options]
        daemon = Daemon(name, "weir-jobmanager", options, self.folder, build or self.build, environment, wait, self.cwd)
        self.jobmanagers[number:number + 1] = [daemon]
        return daemon

    def join_jobmanager(self):
        """A further one, under an address of its own, that is in no cluster yet; its number."""
        self.add_addresses(1)
        self.start_jobmanager(join=True)
        return len(self.jobmanagers) - 1

    def forget(self, daemon):
        """Its place is taken by another process of the same name: what it had to say is said now."""
        problems = list(daemon.complaints()) if not daemon.alive() else []
        if problems:
            raise AssertionError("; ".join(problems))

    def leads(self, number, timeout_s=1):
        try:
            address = self.rest_addresses[number]
            return self.jobmanagers[number].answers() and request(address, "GET", "/overview", timeout_s=timeout_s, headers=LEADER_ONLY)[0] == 200
        except OSError:
            return False

    def leader(self):
        """The number of the one that leads, None: nobody does."""
        return next((number for number in range(len(self.jobmanagers)) if self.leads(number)), None)

    def wait_leader(self):
        found = []
        wait_for(lambda: [found.append(number) for number in [self.leader()] if number is not None], "a JobManager leads")
        return found[-1]

    def kill_leader(self):
        """SIGKILL; its number."""
        number = self.wait_leader()
        self.jobmanagers[number].kill()
        return number

    # --- TaskManagers ---

    def start_taskmanager(self, environment=None, tmp=None, build=None):
        """The next one. tmp: the working directory of one that was killed. build: as of a JobManager."""
        name = f"taskmanager-{len(self.taskmanagers) + 1}"
        tmp = tmp or self.folder / f"{name}.tmp"
        tmp.mkdir(exist_ok=True)
        jobmanagers = self.listed() if self.several else f"jobmanager.rpc.port={self.jobmanager.ready['rpc'].rsplit(':', 1)[1]}"
        tm = Daemon(name, "weir-taskmanager", [
            "-D", jobmanagers, "-D", f"taskmanager.numberOfTaskSlots={self.slots}",
            "-D", f"taskmanager.tmp.dir={tmp}", *kafka_client_options(build or self.build), *TIMEOUT_FLAGS, *self.options],
                    self.folder, build or self.build, environment, cwd=self.cwd)
        self.taskmanagers.append(tm)
        return tm

    def wait_registered(self, count):
        wait_for(lambda: self.get("/overview")["taskmanagers"] == count, f"{count} TaskManagers are registered")

    # --- questions ---

    @property
    def address(self):
        return self.jobmanager.ready["rest"]

    def before_asking(self):
        """Runs before each try of http() where there are several JobManagers. A test may replace it."""

    def http(self, method, path, body=None, content_type=None):
        """(status, text) of a request, to the leader where there are several: asked again until one has answered."""
        if not self.several:
            return request(self.address, method, path, body, content_type)[:2]
        answers = []

        def ask():
            self.before_asking()
            for number, address in enumerate(self.rest_addresses[:len(self.jobmanagers)]):
                try:
                    if self.jobmanagers[number].answers():
                        answer = request(address, method, path, body, content_type, timeout_s=2, headers=LEADER_ONLY)
                        if answer[0] not in (307, 503):
                            answers.append(answer[:2])
                            return True
                except OSError:
                    pass
            return False

        wait_for(ask, f"a JobManager answers {method} {path}")
        return answers[0]

    def get(self, path):
        status, text = self.http("GET", path)
        if status != 200:
            raise AssertionError(f"GET {path}: {status} {text}")
        return json.loads(text)

    def client_environment(self):
        return {**os.environ, "WEIR_JOBMANAGERS": ",".join(self.rest_addresses) if self.several else self.address}

    def weir(self, *arguments, timeout_s=DEADLINE_S, build=BUILD):
        """Runs the client; never raises for its exit code. One that hangs fails the test and tells what the cluster was at."""
        environment = self.client_environment()
        command = [build / "weir", *arguments]
        try:
            return subprocess.run(command, env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=stretched(timeout_s))
        except subprocess.TimeoutExpired:
            raise MissedDeadline(f"`weir {' '.join(map(str, arguments))}` still runs after {timeout_s:g} s\n{self.unfinished()}") from None

    def unfinished(self):
        """The jobs that have not ended: their tasks, and the newest log lines of all daemons."""
        lines = []
        for job in self.get("/jobs")["jobs"]:
            detail = self.get(f"/jobs/{job['id']}")
            if detail["end-time"] < 0:
                lines.append(f"job {detail['name']}: {detail['state']} {detail['waiting-for'] or ''}")
                for vertex in detail["vertices"]:
                    for task in self.get(f"/jobs/{job['id']}/vertices/{vertex['id']}")["subtasks"]:
                        lines.append(f"  {vertex['name']} {task['subtask']} {task['status']} on {task['taskmanager-id']} {task['metrics']}")
        return "\n".join([*lines, *(daemon.log_tail() for daemon in [*self.jobmanagers, *self.taskmanagers])])

    def write(self, name, text):
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def wait_state(self, job, *states, deadline_s=DEADLINE_S):
        state = None

        def has_reached() -> bool:
            nonlocal state
            state = self.get(f"/jobs/{job}/status")["status"]
            return state in states

        try:
            wait_for(has_reached, f"job {job} is {' or '.join(states)}", deadline_s)
        except MissedDeadline as error:
            if state in ("FINISHED", "FAILED", "CANCELED"):  # more time would not have helped
                raise AssertionError(f"{error}; it is {state}") from None
            raise
        return state

    def close(self, failed=False):
        daemons = [*self.taskmanagers, *self.jobmanagers]
        problems = []
        for daemon in daemons:
            if daemon is self.jobmanagers[0]:  # together: the last ones could hand over to nobody
                for jobmanager in self.jobmanagers:
                    jobmanager.terminate()
            try:
                daemon.stop(how=signal.SIGINT)
            except AssertionError as error:
                problems.append(str(error))
            problems += daemon.complaints()
        if failed or problems:
            for daemon in daemons:
                print(daemon.log_tail(), file=sys.stderr)
            kept_folders.keep(self.folder)
        shutil.rmtree(self.folder, ignore_errors=True)
        if problems and (not failed or is_missed_deadline(sys.exception())):  # a crash must not pass for a missed deadline
            raise AssertionError("; ".join(problems))


def bytes_in(folder):
    """Of all files there. A sink may publish one, which changes its name, at any moment."""
    total = 0
    for path in pathlib.Path(folder).iterdir() if pathlib.Path(folder).exists() else ():
        try:
            total += path.stat().st_size
        except FileNotFoundError:
            pass
    return total


def parse_json_lines(lines: list[str]) -> list:
    """Parses all lines in one call, which takes a third of the CPU. If that does not give one value
    for each line, they are parsed one by one, so that the error is that of the bad line."""
    with contextlib.suppress(ValueError):
        values = json.loads("[" + ",\n".join(lines) + "]")
        if len(values) == len(lines):
            return values
    return [json.loads(line) for line in lines]


def read_rows(folder):
    """The rows of all published part files of a filesystem sink."""
    rows = []
    for path in sorted(pathlib.Path(folder).iterdir()):
        if not path.name.startswith((".", "_")):
            rows += parse_json_lines(path.read_text().splitlines())
    return rows
