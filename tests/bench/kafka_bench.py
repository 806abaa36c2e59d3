"""Kafka figures: cost and rate of Kafka -> window -> Kafka beside the raw cost of consuming, latency of Kafka -> filter -> Kafka beside a bare
relay, and the gap in the output when a TaskManager is killed. Several variants of Weir take turns in each of them."""

import argparse
import contextlib
import dataclasses
import itertools
import json
import pathlib
import random
import signal
import statistics
import subprocess
import sys
import time

import kafka
from cluster import BUILD, Cluster, wait_for

RATE = 5000
LATENCY_S = 20
WARM_UP_S = 20
START_MS = 1700000000000
TYPES = ["CAR", "TRUCK", "BUS", "MOTORCYCLE", "VAN"]
PARTITIONS = 4
READERS = ["weir", "librdkafka", "default"]

WINDOW_BETWEEN = """\
job: {job}
settings:
  execution.checkpointing.interval: 1 s
tables:
  vehicles:
    columns: {{vehicleId: STRING, vehicleType: STRING, speed: DOUBLE, ts: "TIMESTAMP_LTZ(3)", roadId: STRING, lane: INT}}
    watermark: {{column: ts, delay: 2 s}}
    with: %s
  statistics:
    columns: {{window_start: TIMESTAMP(3), window_end: TIMESTAMP(3), vehicleType: STRING, vehicles: BIGINT, avg_speed: DOUBLE}}
    with: %s
pipeline:
  - {{id: read, source: vehicles}}
  - {{id: valid, input: read, filter: "vehicleType IS NOT NULL AND speed >= 0"}}
  - {{id: count, input: valid, key_by: [vehicleType], window: {{tumble: 20 s}},
     aggregate: {{vehicles: "COUNT(*)", avg_speed: "AVG(speed)"}}}}
  - {{id: write, input: count, sink: statistics}}
"""
WINDOW = WINDOW_BETWEEN % (
    """{{connector: kafka, topic: {source}, properties.bootstrap.servers: "{servers}", scan.startup.mode: earliest-offset,
           scan.bounded.mode: latest-offset, format: json}}""",
    """{{connector: kafka, topic: {sink}, properties.bootstrap.servers: "{servers}", format: json,
           sink.delivery-guarantee: exactly-once, sink.transactional-id-prefix: {job}}}""")
WINDOW_OF_FILES = WINDOW_BETWEEN % (
    '{{connector: filesystem, path: "{source}", format: json}}',
    '{{connector: filesystem, path: "{sink}", format: json}}')

PASS = """\
job: {job}
settings:
  execution.checkpointing.interval: {interval}
  restart-strategy.type: fixed-delay
  restart-strategy.fixed-delay.attempts: 100
  restart-strategy.fixed-delay.delay: 10 ms
tables:
  stamps:
    columns: {{n: BIGINT, at: BIGINT}}
    with: {{connector: kafka, topic: {source}, properties.bootstrap.servers: "{servers}", scan.startup.mode: earliest-offset, format: json}}
  copies:
    columns: {{n: BIGINT, at: BIGINT}}
    with: {{connector: kafka, topic: {sink}, properties.bootstrap.servers: "{servers}", format: json,
           sink.delivery-guarantee: {guarantee}{prefix}}}
pipeline:
  - {{id: read, source: stamps}}
  - {{id: valid, input: read, filter: "n >= 0"}}
  - {{id: write, input: valid, sink: copies}}
"""


@dataclasses.dataclass(frozen=True)
class Variant:
    """A build of Weir and the value of `scan.client` that its jobs get, if any."""

    label: str = ""
    build: pathlib.Path = BUILD
    reader: str = ""

    def with_reader(self, job):
        return job.replace("scan.startup.mode:", f"scan.client: {self.reader}, scan.startup.mode:") if self.reader else job

    def figure(self, name):
        return f"{name}@{self.label}" if self.label else name


def reader_list(text):
    readers = list(dict.fromkeys(text.split(",")))
    if not set(readers) <= set(READERS):
        raise argparse.ArgumentTypeError(f"expected some of {','.join(READERS)}")
    return readers


def build_folder(text):
    folder = pathlib.Path(text).resolve()
    if not (folder / "weir-taskmanager").exists():
        raise argparse.ArgumentTypeError(f"{folder} has no weir-taskmanager")
    return folder


def add_variant_arguments(parser, readers):
    parser.add_argument("--readers", type=reader_list, default=readers, metavar="LIST",
                        help=f"values of scan.client, with commas between; `default` leaves the option out (default: {readers})")
    parser.add_argument("--before", type=build_folder, metavar="FOLDER", help="another build of Weir, which runs with its default reader")


def variants(arguments):
    chosen = [Variant() if reader == "default" else Variant(reader, BUILD, reader) for reader in arguments.readers]
    return chosen + ([Variant("before", arguments.before)] if arguments.before else [])


def in_turn(contenders, number):
    """The order of a round: each round begins with the next contender."""
    first = number % len(contenders)
    return contenders[first:] + contenders[:first]


def vehicle_lines(count):
    """Lines of JSON, 1 ms of event time apart, and the same in every call."""
    rng = random.Random(1)
    line = '{"vehicleId":"VH-%07d","vehicleType":"%s","speed":%d.%02d,"ts":%d,"roadId":"A%d-N","lane":%d}\n'
    for i in range(count):
        r = rng.getrandbits(63)
        yield line % (r % 1000000, TYPES[(r >> 20) % 5], 20 + (r >> 30) % 120, (r >> 40) % 100, START_MS + i, (r >> 48) % 99, (r >> 60) % 4)


def write_lines(broker, topic, lines):
    """Deals the lines out to the partitions. They are sent in bursts, so that batches are large."""
    numbered = (f"{i % PARTITIONS}\t{line}" for i, line in enumerate(lines))
    with subprocess.Popen([kafka.TOOL, "produce", broker.servers, topic], stdin=subprocess.PIPE, text=True) as feed:
        while burst := "".join(itertools.islice(numbered, 100000)):
            feed.stdin.write(burst)
    if feed.returncode != 0:
        raise AssertionError("the vehicles could not be written")


def write_vehicles(broker, topic, count):
    write_lines(broker, topic, vehicle_lines(count))


def run_window(cluster, variant, source, count, parallelism):
    """The CPU-seconds a million and the messages a second of one job."""
    broker = kafka.broker()
    sink = broker.topic("statistics", 1)
    text = variant.with_reader(WINDOW.format(job=sink, source=source, sink=sink, servers=broker.servers))
    daemons = [cluster.jobmanager, *cluster.taskmanagers]
    before = sum(daemon.cpu_s() for daemon in daemons)
    submitted = cluster.weir("run", "-p", str(parallelism), str(cluster.write("job.yaml", text)), timeout_s=600, build=variant.build)
    spent = sum(daemon.cpu_s() for daemon in daemons) - before
    if submitted.returncode != 0:
        raise AssertionError(submitted.stderr)
    job = max(cluster.get("/jobs/overview")["jobs"], key=lambda job: job["start-time"])
    times = cluster.get(f"/jobs/{job['jid']}")["timestamps"]
    with contextlib.closing(kafka.Reader(broker, sink, cluster.folder)) as reader:
        reader.wait(lambda records: sum(json.loads(record[4])["vehicles"] for record in records) == count, "the windows count every message")
    return spent / count * 1e6, count / (times["FINISHED"] - times["RUNNING"]) * 1000


def measure_window(report, chosen, count, runs):
    parallelisms = [parallelism for parallelism in (1, 2) if report.wants(f"kafka-window-p{parallelism}")]
    if not parallelisms and not report.wants("kafka-raw-consume"):
        return
    broker = kafka.broker()
    source = broker.topic("vehicles", PARTITIONS)
    print(f"  writing {count:,} messages to Kafka", file=sys.stderr, flush=True)
    write_vehicles(broker, source, count)
    raw = []
    results = {(parallelism, variant): [] for parallelism in parallelisms for variant in chosen}
    with contextlib.ExitStack() as stack:
        clusters = {variant: stack.enter_context(Cluster(slots=2, checkpoints=True, build=variant.build)) for variant in chosen}
        for run in range(runs):
            records, cpu, _ = broker.tool("count", source)[0]
            assert int(records) == count
            raw.append(float(cpu) / count * 1e6)
            for parallelism, variant in itertools.product(parallelisms, in_turn(chosen, run)):
                results[parallelism, variant].append(run_window(clusters[variant], variant, source, count, parallelism))
    report.add("kafka-raw-consume.cpu", raw, "CPU-s/M messages")
    for (parallelism, variant), pairs in results.items():
        name = f"kafka-window-p{parallelism}"
        cpu, rate = zip(*pairs)
        report.add(variant.figure(f"{name}.rate"), rate, "messages/s")
        report.add(variant.figure(f"{name}.cpu"), cpu, "CPU-s/M messages")
        report.add(variant.figure(f"{name}.cpu-over-raw"), [value / statistics.median(raw) for value in cpu], "times raw")


def start_stamps(broker, topic, seconds):
    return subprocess.Popen([kafka.TOOL, "stamp", broker.servers, topic, str(RATE), str(int(RATE * seconds))])


def latencies_ms(records):
    """Of all but the first two seconds, sorted."""
    numbers = sorted((arrival - json.loads(value)["at"]) / 1000 for _, _, arrival, _, value in records if json.loads(value)["n"] > 2 * RATE)
    if not numbers:
        raise AssertionError("no record came out")
    return numbers


class PassThrough:
    """A cluster of two TaskManagers with one slot each: one runs the job, the other one waits."""

    def __init__(self, broker, variant, guarantee, interval):
        self.broker = broker
        self.cluster = cluster = Cluster(taskmanagers=2, slots=1, checkpoints=True, build=variant.build)
        self.source, self.sink = broker.topic("stamps", 1), broker.topic("copies", 1)
        self.reader = kafka.Reader(broker, self.sink, cluster.folder)
        text = PASS.format(job="pass", interval=interval, source=self.source, sink=self.sink, servers=broker.servers, guarantee=guarantee,
                           prefix=", sink.transactional-id-prefix: bench" if guarantee == "exactly-once" else "")
        result = cluster.weir("run", "-d", "-p", "1", str(cluster.write("job.yaml", variant.with_reader(text))), build=variant.build)
        if result.returncode != 0:
            self.__exit__(AssertionError, None, None)
            raise AssertionError(result.stderr)
        self.job = cluster.get("/jobs/overview")["jobs"][0]["jid"]
        cluster.wait_state(self.job, "RUNNING")

    def __enter__(self):
        return self

    def __exit__(self, kind, value, trace):
        self.reader.close()
        self.cluster.close(failed=kind is not None)

    def busy_taskmanager(self):
        vertex = self.cluster.get(f"/jobs/{self.job}")["vertices"][0]
        task = self.cluster.get(f"/jobs/{self.job}/vertices/{vertex['id']}")["subtasks"][0]
        return next(tm for tm in self.cluster.taskmanagers if task["taskmanager-id"].startswith(tm.ready["rpc"] + "-"))


def wait_all(reader, count):
    reader.wait(lambda records: len({json.loads(record[4])["n"] for record in records}) >= count, "every record is there", 60)
    return reader.records()


def warm_up(broker):
    """A broker that has just been started compiles itself for half a minute, and stalls over it."""
    topic = broker.topic("warm", 1)
    start_stamps(broker, topic, WARM_UP_S).wait()


def relay_latencies_ms():
    broker = kafka.broker()
    source, sink = broker.topic("stamps", 1), broker.topic("copies", 1)
    with contextlib.closing(kafka.Reader(broker, sink, broker.folder)) as reader:
        relay = subprocess.Popen([kafka.TOOL, "relay", broker.servers, source, sink])
        try:
            start_stamps(broker, source, LATENCY_S).wait()
            return latencies_ms(wait_all(reader, RATE * LATENCY_S))
        finally:
            relay.send_signal(signal.SIGTERM)
            relay.wait()


def job_latencies_ms(variant, guarantee):
    with PassThrough(kafka.broker(), variant, guarantee, "1 s") as job:
        start_stamps(job.broker, job.source, LATENCY_S).wait()
        return latencies_ms(wait_all(job.reader, RATE * LATENCY_S))


def measure_latency(report, chosen, runs):
    contenders = [("relay", Variant()), *itertools.product(("at-least-once", "exactly-once"), chosen)]
    results = {(kind, variant): [] for kind, variant in contenders if report.wants(f"kafka-latency-{kind}")}
    if not results:
        return
    warm_up(kafka.broker())
    for run in range(runs):
        for kind, variant in in_turn(list(results), run):
            results[kind, variant].append(relay_latencies_ms() if kind == "relay" else job_latencies_ms(variant, kind))
    for (kind, variant), samples in results.items():
        for label, share in (("p50", 0.5), ("p99", 0.99)):
            report.add(variant.figure(f"kafka-latency-{kind}.{label}"), [numbers[int(len(numbers) * share)] for numbers in samples], "ms")


def gap_ms(records, killed_us):
    """The longest silence between two arrivals around the kill."""
    arrivals = sorted(record[2] for record in records)
    near = [at for at in arrivals if killed_us - 2_000_000 < at < killed_us + 20_000_000]
    return max(later - earlier for earlier, later in itertools.pairwise(near)) / 1000


def kill_gap_ms(variant, guarantee, interval):
    with PassThrough(kafka.broker(), variant, guarantee, interval) as job:
        stamps = start_stamps(job.broker, job.source, 12)
        wait_for(lambda: len(job.reader.records()) > 4 * RATE, "records come")
        victim = job.busy_taskmanager()
        killed_us = time.time_ns() // 1000
        victim.kill()
        stamps.wait()
        records = wait_all(job.reader, RATE * 12)
    numbers = [json.loads(record[4])["n"] for record in records]
    if guarantee == "exactly-once" and len(numbers) != len(set(numbers)):
        raise AssertionError("doubled records")
    return gap_ms(records, killed_us)


def measure_gap(report, chosen, runs):
    for guarantee, interval in (("at-least-once", "1 s"), ("exactly-once", "100 ms")):
        name = f"kafka-kill-gap-{guarantee}"
        if not report.wants(name):
            continue
        gaps = {variant: [] for variant in chosen}
        for run in range(runs):
            for variant in in_turn(chosen, run):
                gaps[variant].append(kill_gap_ms(variant, guarantee, interval))
        for variant, values in gaps.items():
            report.add(variant.figure(name), values, "ms")


def measure(report, chosen, count, runs):
    measure_window(report, chosen, count, runs)
    measure_latency(report, chosen, runs)
    measure_gap(report, chosen, runs)
