"""Real JobManagers with simulated TaskManagers (tests/bench/scale), and the events in the life of one wide job."""

import collections
import contextlib
import json
import pathlib
import subprocess
import time
from collections.abc import Sequence
from typing import Any, NamedTuple

from cluster import BUILD, Cluster, wait_for

SIMULATOR = BUILD / "sim-taskmanagers"
TASKMANAGERS_PER_PROCESS = 125  # each takes five file descriptors, and 1,024 is a common limit
JOB = "wide"

SCRIPT = """\
SET 'pipeline.name' = '{name}';
SET 'parallelism.default' = '{parallelism}';
SET 'pipeline.max-parallelism' = '32768';
SET 'execution.checkpointing.interval' = '1 h';
SET 'restart-strategy.type' = 'fixed-delay';
SET 'restart-strategy.fixed-delay.delay' = '10 ms';
CREATE TABLE events (k BIGINT) WITH ('connector' = 'datagen');
CREATE TABLE results (k BIGINT, n BIGINT) WITH ('connector' = 'blackhole');
INSERT INTO results {query};
"""
SHUFFLE = "SELECT k, COUNT(*) FROM events GROUP BY k"
FORWARD = "SELECT k, k FROM events"


class Traffic(NamedTuple):
    """Requests between JobManagers and TaskManagers, in both directions, by method."""

    requests: collections.Counter[str]
    size: collections.Counter[str]

    def since(self, earlier: "Traffic") -> "Traffic":
        return Traffic(self.requests - earlier.requests, self.size - earlier.size)


class SimulatedCluster:
    """Each event returns when the cluster has dealt with it. The stack ends all processes."""

    def __init__(self, stack: contextlib.ExitStack, taskmanagers: int, slots: int, query: str = SHUFFLE, build: pathlib.Path = BUILD,
                 options: Sequence[str] = ()) -> None:
        self.stack, self.taskmanagers, self.slots, self.query = stack, taskmanagers, slots, query
        self.cluster = stack.enter_context(Cluster(taskmanagers=0, jobmanagers=3, checkpoints=True, build=build, options=list(options)))
        self.victim = self.start_simulator(1)  # its traffic is not counted
        self.simulators: list[subprocess.Popen[str]] = []

    def start_simulator(self, count: int) -> subprocess.Popen[str]:
        command = [str(SIMULATOR), str(count), str(self.slots), ",".join(self.cluster.addresses)]
        with open(self.cluster.folder / "simulators.log", "a") as log:
            process = self.stack.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True))
        self.stack.callback(process.kill)
        return process

    def traffic(self) -> Traffic:
        total = Traffic(collections.Counter(), collections.Counter())
        for process in self.simulators:
            print(file=process.stdin, flush=True)
        for process in self.simulators:
            assert process.stdout is not None
            for method, (count, size) in json.loads(process.stdout.readline()).items():
                total.requests[method] += count
                total.size[method] += size
        return total

    def weir(self, *arguments: str) -> str:
        result = self.cluster.weir(*arguments)
        if result.returncode != 0:
            raise AssertionError(f"weir {' '.join(arguments)}: {result.stderr}")
        return result.stdout

    def poll(self, path: str) -> Any:
        """Pauses first, so that waiting adds little to the leader's CPU time."""
        time.sleep(self.taskmanagers * self.slots / 20_000)
        return self.cluster.get(path)

    def checkpoints(self) -> dict[str, int]:
        return self.poll(f"/jobs/{JOB}/checkpoints")["counts"]

    def wait_running(self) -> None:
        def runs() -> bool:
            (job,) = self.poll("/jobs/overview")["jobs"]
            return job["state"] == "RUNNING" and job["tasks"]["running"] == job["tasks"]["total"]

        wait_for(runs, "all tasks run")

    def register(self) -> None:
        for started in range(1, self.taskmanagers, TASKMANAGERS_PER_PROCESS):
            count = min(TASKMANAGERS_PER_PROCESS, self.taskmanagers - started)
            self.simulators.append(self.start_simulator(count))
            self.cluster.wait_registered(started + count)

    def deploy(self) -> None:
        script = SCRIPT.format(name=JOB, parallelism=self.taskmanagers * self.slots, query=self.query)
        self.weir("run", "-d", str(self.cluster.write("job.sql", script)))
        self.wait_running()

    def checkpoint(self) -> None:
        completed = self.checkpoints()["completed"]
        status, text = self.cluster.http("POST", f"/jobs/{JOB}/checkpoints", b"{}", "application/json")
        assert status == 202, text
        wait_for(lambda: self.checkpoints()["completed"] > completed, "a checkpoint completes")

    def lose_taskmanager(self) -> None:
        restored = self.checkpoints()["restored"]
        self.victim.kill()
        self.victim = self.start_simulator(1)
        wait_for(lambda: self.checkpoints()["restored"] > restored, "the job restarts from its checkpoint")
        self.wait_running()

    def lose_leader(self) -> None:
        restored = self.checkpoints()["restored"]
        self.cluster.start_jobmanager(number=self.cluster.kill_leader())
        self.wait_running()
        assert self.checkpoints()["restored"] == restored, "the new leader has restarted the job"

    def rescale(self) -> None:
        self.weir("rescale", JOB, "-p", str(self.taskmanagers * self.slots - 1))
        self.wait_running()
