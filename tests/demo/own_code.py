"""Runs the vehicle programs in C and Python from Kafka, under faults and a rescaling, and compares both with an oracle."""

import argparse
import collections
import contextlib
import datetime
import json
import os
import pathlib
import random
import shutil
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from typing import IO, Any

import kafka
from c_programs import compile_program
from cluster import ROOT, SHORT_ELECTION
from code_cluster import CodeCluster, hosts_of
from scenario import Scenario, say

EXAMPLES = ROOT / "examples" / "code"
LANGUAGES = ("c", "python")
KINDS = [None, *(f"kind-{number}" for number in range(200))]
FIRST_MS = 1795238400000
EVENT_S_A_SECOND = 4  # event time runs so much faster than the clock, so that many windows meet a fault
WINDOW_MS = 20000
Window = tuple[int, str]  # its start in milliseconds, and the kind of vehicle


def vehicles(seed: int, rate: int, second: int) -> Iterator[dict[str, Any]]:
    """The records of one second of the load. They are out of order by less than the watermark's
    delay, and speeds are multiples of 1/8, so that sums are exact in any order."""
    rng = random.Random(f"{seed}/{second}")
    span_ms = 1000 * EVENT_S_A_SECOND
    for i in range(rate):
        yield {"vehicleId": f"v{rng.randrange(100000)}", "vehicleType": rng.choice(KINDS), "speed": rng.randrange(-8, 1200) / 8,
               "ts": FIRST_MS + second * span_ms + i * span_ms // rate - rng.randrange(1500)}


def oracle(seed: int, rate: int, seconds: int) -> dict[Window, tuple[int, float]]:
    speeds: dict[Window, list[float]] = collections.defaultdict(list)
    for second in range(seconds):
        for vehicle in vehicles(seed, rate, second):
            if vehicle["vehicleType"] is not None and vehicle["speed"] >= 0:
                speeds[vehicle["ts"] - vehicle["ts"] % WINDOW_MS, vehicle["vehicleType"]].append(vehicle["speed"])
    return {window: (len(values), sum(values) / len(values)) for window, values in speeds.items()}


def results_of(reader: kafka.Reader) -> list[tuple[Window, tuple[int, float]]]:
    def start_ms(row: dict[str, Any]) -> int:
        return int(datetime.datetime.fromisoformat(row["window_start"]).replace(tzinfo=datetime.UTC).timestamp() * 1000)

    return [((start_ms(row), row["vehicleType"]), (row["vehicles"], row["avg_speed"]))
            for row in (json.loads(record[4]) for record in reader.records())]


class OwnCode(Scenario):
    example, rate = "code", 10000

    def __init__(self, arguments: argparse.Namespace) -> None:
        super().__init__(arguments)
        self.seconds_sent = 0
        self.stops = threading.Event()
        self.readers: dict[str, kafka.Reader] = {}

    def start_job(self, language: str) -> None:
        """Each job has a folder with its own tables.sql, which names its own topic of results."""
        name = f"vehicles-{language}"
        self.broker.tool("create", f"{name}-topic", 1)
        settings = f"SET 'pipeline.name' = '{name}';\nSET 'table.local-time-zone' = 'UTC';\n"
        tables = self.cluster.write(f"{language}/tables.sql", settings + self.text_of("tables.sql").replace("vehicle-statistics", name))
        if language == "c":
            say("$", "cc -O2 examples/code/vehicles.c $(pkg-config --cflags --libs weir) -o vehicles")
            program = compile_program(EXAMPLES / "vehicles.c", tables.parent, "-O2")
        else:
            program = pathlib.Path(shutil.copy(EXAMPLES / "vehicles.py", tables.parent))
        say("$", f"weir run -d {program.name}")
        self.jobs[name] = self.weir("run", "-d", program).split()[-1]
        self.readers[name] = self.enter_context(contextlib.closing(kafka.Reader(self.broker, f"{name}-topic", self.cluster.folder)))

    def set_up(self) -> None:
        self.start_kafka("vehicle-topic")
        # A daemon that waits for the processor must not count as dead.
        self.cluster = self.enter_context(CodeCluster(jobmanagers=3, taskmanagers=2, slots=4, options=["heartbeat.timeout=20 s", SHORT_ELECTION]))
        self.callback(self.save_logs)
        say("started", f"3 JobManagers and 2 TaskManagers that run code: {','.join(self.cluster.rest_addresses)}")
        for language in LANGUAGES:
            self.start_job(language)

    def send(self, to: IO[bytes]) -> None:
        with contextlib.suppress(BrokenPipeError), to:
            while not self.stops.wait(max(0, self.start_s + self.seconds_sent - time.time())):
                records = vehicles(self.arguments.seed, self.arguments.rate, self.seconds_sent)
                to.write("".join(f"{i % 2}\t{json.dumps(record)}\n" for i, record in enumerate(records)).encode())
                to.flush()
                self.seconds_sent += 1

    def start_load(self) -> None:
        producer = self.feed([kafka.TOOL, "produce", self.broker.servers, self.topic], stdin=subprocess.PIPE)
        sender = threading.Thread(target=self.send, args=(producer.stdin,))
        sender.start()
        self.callback(sender.join)
        self.callback(self.stop_load)
        self.callback(self.stops.set)

    def kill_host(self, second: int, language: str) -> None:
        job = self.jobs[f"vehicles-{language}"]
        with self.fault(second, f"a host of the job in {language.capitalize()} is killed"):
            word = "weir._host" if language == "python" else "vehicles"
            victim = self.wait(lambda: hosts_of(self.cluster.taskmanagers, word), "the job has a host")[0]
            before = {one["jid"]: one["restarts"] for one in self.details()}
            os.kill(victim, signal.SIGKILL)
            self.wait(lambda: self.cluster.get(f"/jobs/{job}")["restarts"] > before[job], "the job restarts")
            self.tell(f"  {self.cluster.get(f'/jobs/{job}/exceptions')['root-exception'].splitlines()[0]}")
        self.check("the other job went on", [one["name"] for one in self.details() if one["jid"] != job and one["restarts"] > before[one["jid"]]])

    def rescale(self, second: int, parallelism: int) -> None:
        with self.fault(second, f"each job is rescaled to a parallelism of {parallelism}"):
            for job in self.jobs.values():
                self.weir("rescale", job, "-p", parallelism)

    def disturb(self) -> None:
        self.kill_taskmanager(6)
        self.kill_host(16, "c")
        self.kill_host(22, "python")
        self.rescale(30, 3)
        self.kill_leader(40)
        self.kill_host(48, "c")
        self.kill_host(54, "python")

    def judge(self) -> None:
        """The load goes on, since only later records close a window."""
        time.sleep(max(0, self.start_s + self.arguments.length - time.time()))
        end_ms = FIRST_MS + -(-self.seconds_sent * EVENT_S_A_SECOND * 1000 // WINDOW_MS) * WINDOW_MS
        self.wait(lambda: all(any(start >= end_ms for (start, _), _ in results_of(reader)) for reader in self.readers.values()),
                  "each job has written the last window", every_s=1)
        for _ in range(2):  # the second one began behind that window in every task
            self.wait_for_checkpoints()
        seconds = (end_ms - FIRST_MS) // 1000 // EVENT_S_A_SECOND + 1
        expected = {window: result for window, result in oracle(self.arguments.seed, self.arguments.rate, seconds).items() if window[0] < end_ms}
        say("oracle", f"{sum(count for count, _ in expected.values()):,} records give {len(expected):,} rows")
        for name, reader in self.readers.items():
            found = collections.Counter(row for row in results_of(reader) if row[0][0] < end_ms)
            wanted = collections.Counter(expected.items())
            self.check(f"{name}: the oracle's rows, each once", [*(f"wrong {row}" for row in found - wanted), *(f"no {row}" for row in wanted - found)])

    def run(self) -> None:
        self.set_up()
        self.wait_for_checkpoints()
        self.start_s = time.time()
        self.start_load()
        say("load", f"{self.arguments.rate:,} records a second for {self.arguments.length} s, with SEED={self.arguments.seed}")
        self.disturb()
        self.judge()
        say("figure", f"the machine's load: {os.getloadavg()[0]:.1f} on {os.cpu_count()} cores")
        say("verdict", f"{'EXACT' if self.is_exact else 'WRONG'} after {len(self.faults)} faults, with SEED={self.arguments.seed}")
        if self.arguments.keep:
            say("keep", f"everything runs until Ctrl-C; the operator's token is in {self.cluster.secrets / 'operator'}")
            with contextlib.suppress(KeyboardInterrupt):
                signal.pause()


if __name__ == "__main__":
    sys.exit(OwnCode.main())
