"""Weir beside Flink and Hazelcast Jet: the same job on the same topic and the same file, in turns.

The tables go to standard output. The figures of each run go to build/bench/peers.json.
"""

import argparse
import collections
import contextlib
import dataclasses
import datetime
import json
import math
import os
import pathlib
import platform
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import time

sys.path[:0] = map(str, (pathlib.Path(__file__).resolve().parents[1] / "integration").glob("*/"))

import kafka
import kafka_bench
import peers_engines
from cluster import BUILD, ROOT, wait_for
from peers_engines import Flink, Jet, Job, Weir

ENGINES = ["weir", "before", "bare", "jet", *(f"flink-{version}" for version in peers_engines.FLINK_CONNECTORS)]
TITLES = {"kafka": "Kafka to Kafka", "files": "files to files"}
BARE = "bare librdkafka consumer"
WINDOW_MS = 20000
JOB_DEADLINE_S = 600


@dataclasses.dataclass
class Run:
    """CPU is in seconds a million messages, and the rate in messages a second."""

    cpu: float
    rate: float
    rss_mb: float | None
    broker_cpu: float | None


def say(text):
    print(f"  {text}", file=sys.stderr, flush=True)


# --- input and truth ---


def write_input(path, count):
    """The last message of each partition is a minute later than the others, and fails the filter.
    It closes the last window in Jet, whose Kafka source has no end."""
    closing = {"vehicleId": "END", "vehicleType": "CAR", "speed": -1.0, "ts": kafka_bench.START_MS + count + 60000, "roadId": "A0-N", "lane": 0}
    with open(path, "w") as file:
        file.writelines(kafka_bench.vehicle_lines(count - kafka_bench.PARTITIONS))
        file.writelines([json.dumps(closing) + "\n"] * kafka_bench.PARTITIONS)


def compute_truth(path, speed_of=lambda vehicle: vehicle["speed"]):
    """Maps a window's start, its end and a type to the count and the mean speed."""
    counts, sums = collections.Counter(), collections.Counter()
    with open(path) as file:
        for vehicle in map(json.loads, file):
            if vehicle["vehicleType"] is not None and vehicle["speed"] >= 0:
                start = vehicle["ts"] // WINDOW_MS * WINDOW_MS
                key = (start, start + WINDOW_MS, vehicle["vehicleType"])
                counts[key] += 1
                sums[key] += speed_of(vehicle)
    return {key: (count, sums[key] / count) for key, count in counts.items()}


def epoch_ms(text):
    return round(datetime.datetime.fromisoformat(text).replace(tzinfo=datetime.UTC).timestamp() * 1000)


def check_rows(who, lines, truth):
    """Engines add the speeds in different orders, so the last digits of a mean may differ."""
    missing = dict(truth)
    for line in lines:
        row = json.loads(line)
        key = (epoch_ms(row["window_start"]), epoch_ms(row["window_end"]), row["vehicleType"])
        if key not in missing:
            raise AssertionError(f"{who} wrote {line} {'twice' if key in truth else 'although the input has no such window'}")
        count, mean = missing.pop(key)
        if row["vehicles"] != count or not math.isclose(row["avg_speed"], mean, rel_tol=1e-11):
            raise AssertionError(f"{who} wrote {line}; expected {count} vehicles with a mean of {mean}")
    if missing:
        raise AssertionError(f"{who} left out {len(missing)} of {len(truth)} rows, first that of {min(missing)}")


class TopicOutput:
    """The committed rows of a new topic, each with the time of its arrival in epoch seconds."""

    def __init__(self, broker, folder):
        self.broker = broker
        self.name = broker.topic("statistics", 1)
        self.reader = kafka.Reader(broker, self.name, folder)

    def rows(self):
        return [(arrival_us / 1e6, value) for _, _, arrival_us, _, value in self.reader.records()]

    def final_rows(self):
        count = int(self.broker.tool("count", self.name)[0][0])
        self.reader.wait(lambda records: len(records) >= count, "the output is read to its end")
        return self.rows()

    def close(self):
        self.reader.close()


class FolderOutput:
    """The rows of the published files, each with the time at which its file got its final name."""

    def __init__(self, folder):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="statistics-", dir=folder))
        self.name = str(self.folder)

    def rows(self):
        published = [path for path in self.folder.iterdir() if not path.name.startswith((".", "_")) and path.suffix != ".tmp"]
        return [(path.stat().st_ctime, line) for path in published for line in path.read_text().splitlines()]

    def final_rows(self):
        return self.rows()

    def close(self):
        shutil.rmtree(self.folder)


# --- measuring ---


def cpu_s(*pids):
    """User and system time of all threads, ended ones too. The clock is the one that
    clock_getcpuclockid(3) returns, which is finer than the ticks of /proc."""
    return sum(time.clock_gettime((~pid << 3) | 2) for pid in pids)


def reset_peak_rss(pids):
    for pid in pids:
        pathlib.Path(f"/proc/{pid}/clear_refs").write_text("5")


def peak_rss_mb(pids):
    return sum(int(pathlib.Path(f"/proc/{pid}/status").read_text().split("VmHWM:")[1].split()[0]) for pid in pids) / 1024


def wait_until_idle(pids):
    """A thawed JVM first catches up on its timers and compilations, which belong to no job."""
    for _ in range(50):
        before = cpu_s(*pids)
        time.sleep(0.1)
        if cpu_s(*pids) - before < 0.005:
            return


class Bench:
    """The input, its truth and the broker, which all engines share."""

    def __init__(self, folder, count, kinds):
        self.folder = folder
        self.count = count
        self.jobs = 0
        self.file = folder / "vehicles.jsonl"
        say(f"writing {count:,} messages and computing their windows")
        write_input(self.file, count)
        self.truth = compute_truth(self.file)
        if "kafka" in kinds:
            self.broker = kafka.broker()
            self.broker_pid = int((self.broker.folder / "broker.pid").read_text())
            self.topic = self.broker.topic("vehicles", kafka_bench.PARTITIONS)
            with open(self.file) as lines:
                kafka_bench.write_lines(self.broker, self.topic, lines)

    def per_million(self, seconds):
        return seconds / self.count * 1e6

    def run(self, engine, kind):
        if engine is BARE:
            return self.consume()
        self.jobs += 1
        name = f"peers-{self.count}-{self.jobs}"
        with contextlib.closing(TopicOutput(self.broker, self.folder) if kind == "kafka" else FolderOutput(self.folder)) as output:
            job = Job(name, self.topic, output.name, self.broker.servers) if kind == "kafka" else Job(name, str(self.file), output.name)
            return self.measure(engine, job, output)

    def start_meter(self, pids):
        """Returns a function that tells the CPU-seconds since this call."""
        before = cpu_s(*pids)
        return lambda: cpu_s(*pids) - before

    def measure(self, engine, job, output):
        pids = [process.pid for process in engine.processes]
        brokers = [self.broker_pid] if job.servers else []
        engine.thaw()
        wait_until_idle(pids)
        reset_peak_rss(pids)
        spent, broker_before = self.start_meter(pids), cpu_s(*brokers)
        engine.start(job)
        self.wait_for_output(engine, output)
        started_s = engine.finish()
        cpu, broker_cpu = spent(), cpu_s(*brokers) - broker_before
        engine.freeze()
        rows = output.final_rows()
        check_rows(engine.name, [line for _, line in rows], self.truth)
        seconds = max(at for at, _ in rows) - started_s
        return Run(self.per_million(cpu), self.count / seconds, peak_rss_mb(pids), self.per_million(broker_cpu) if brokers else None)

    def wait_for_output(self, engine, output):
        """An answer costs the engine CPU, so it is asked about its job only every two seconds."""
        asked = time.monotonic()

        def is_over():
            nonlocal asked
            if len(output.rows()) >= len(self.truth):
                return True
            if time.monotonic() - asked < 2:
                return False
            asked = time.monotonic()
            return engine.has_ended()

        wait_for(is_over, f"{engine.name} has written {len(self.truth)} rows", JOB_DEADLINE_S)

    def consume(self):
        before = cpu_s(self.broker_pid)
        records, cpu, seconds = self.broker.tool("count", self.topic)[0]
        if int(records) != self.count:
            raise AssertionError(f"the {BARE} read {records} of {self.count} messages")
        return Run(self.per_million(float(cpu)), self.count / float(seconds), None, self.per_million(cpu_s(self.broker_pid) - before))


def name_of(engine, kind):
    if engine is BARE:
        return BARE
    return engine.release if kind == "files" and isinstance(engine, Weir) and engine.variant.reader else engine.name


def start_engines(stack, folder, arguments):
    """Returns the engines of each kind of job. Weir's readers make no difference for files."""
    variants = kafka_bench.variants(arguments)
    own = [Weir(stack, variant) for variant in variants if variant.label != "before" and "weir" in arguments.engines]
    others = [Weir(stack, variant) for variant in variants if variant.label == "before" and "before" in arguments.engines]
    for name in arguments.engines:
        if name.startswith(("jet", "flink")):
            say(f"starting {name}")
            others.append(Jet(stack, folder / name) if name == "jet" else Flink(stack, folder / name, name.removeprefix("flink-")))
            others[-1].freeze()
    of_kind = {"kafka": own + others + ([BARE] if "bare" in arguments.engines else []), "files": own[:1] + others}
    return {kind: of_kind[kind] for kind in arguments.jobs if of_kind[kind]}


def run_rounds(bench, engines, warm_ups, rounds):
    """Returns the counted runs by kind of job and engine, and the load after each of them."""
    runs = {kind: {engine: [] for engine in of_kind} for kind, of_kind in engines.items()}
    loads = []
    for number in range(1 - warm_ups, rounds + 1):
        for kind, of_kind in engines.items():
            for engine in kafka_bench.in_turn(of_kind, number):
                run = bench.run(engine, kind)
                say(f"{f'round {number}' if number > 0 else 'warm-up'}, {kind}, {name_of(engine, kind)}: "
                    f"{run.cpu:.3f} CPU-s a million, {run.rate:,.0f} messages a second")
                if number > 0:
                    runs[kind][engine].append(run)
                    loads.append(os.getloadavg()[0])
    return runs, loads


def record_profile(bench, engine, kind, rounds, folder):
    """Runs further jobs under perf, so that profiling does not change the figures."""
    folder.mkdir(parents=True, exist_ok=True)
    data = folder / f"{kind}-{engine.variant.label or 'default'}.data"
    # perf starts the shell when it is attached, and records until the shell's input is closed.
    command = ["perf", "record", "--quiet", "-e", "cpu-clock", "-F", "4999", "-o", data, "-p", str(engine.taskmanager.pid),
               "--", "sh", "-c", "echo; cat"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as perf:
        if not perf.stdout.readline():
            raise AssertionError("perf could not attach to the TaskManager")
        for _ in range(rounds):
            bench.run(engine, kind)
    with open(data.with_suffix(".txt"), "w") as report:
        for keys in ("comm", "dso", "dso,symbol"):
            subprocess.run(["perf", "report", "--quiet", "--stdio", "-i", data, "--sort", keys, "--percent-limit", "0.5"], stdout=report, check=True)
    say(f"the profile is {data}; {report.name} has its shares by thread, library and function")


# --- the report ---


def median_of(runs, field):
    values = [getattr(run, field) for run in runs]
    return None if None in values else statistics.median(values)


def shown(value, form):
    return "" if value is None else format(value, form)


def table(kind, runs):
    """The best peer is the one with the lowest median of CPU. A ratio's range is that of the rounds."""
    peers = [engine for engine in runs if isinstance(engine, peers_engines.JavaEngine)]
    best = min(peers, key=lambda engine: median_of(runs[engine], "cpu"), default=None)
    rows = [[TITLES[kind], "CPU-s a million", "range", "times less than the best peer", "million a second", "memory, MB", "broker's CPU-s a million"]]
    for engine, own in sorted(runs.items(), key=lambda item: median_of(item[1], "cpu")):
        cpu = [run.cpu for run in own]
        ratio = "the best peer" if engine is best else ""
        if best not in (None, engine):
            ratios = [theirs.cpu / ours.cpu for theirs, ours in zip(runs[best], own)]
            ratio = f"{median_of(runs[best], 'cpu') / statistics.median(cpu):.1f} ({min(ratios):.1f} to {max(ratios):.1f})"
        rows.append([name_of(engine, kind), f"{statistics.median(cpu):.3f}", f"{min(cpu):.3f} to {max(cpu):.3f}", ratio,
                     f"{median_of(own, 'rate') / 1e6:.2f}", shown(median_of(own, "rss_mb"), ",.0f"), shown(median_of(own, "broker_cpu"), ".3f")])
    return markdown(rows)


def markdown(rows):
    """The first row is the heading. Empty columns are left out."""
    columns = [column for column in zip(*rows) if any(column[1:])]
    lines = [f"| {' | '.join(row)} |" for row in zip(*columns)]
    return "\n".join([lines[0], "|---" * len(columns) + "|", *lines[1:]])


def conditions(bench, rounds, loads, kinds):
    models = [line.split(":")[1].strip() for line in pathlib.Path("/proc/cpuinfo").read_text().splitlines() if line.startswith("model name")]
    memory_gb = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30
    software = [platform.freedesktop_os_release()["PRETTY_NAME"]]
    if shutil.which("java"):
        software.append(subprocess.run(["java", "--version"], capture_output=True, text=True, check=True).stdout.splitlines()[0])
    if "kafka" in kinds:
        software += [f"Kafka {jar.stem.split('-')[1]}" for jar in (ROOT / "build-kafka" / "libs").glob("kafka_2.13-*.jar")]
        software.append("librdkafka " + subprocess.run(["pkg-config", "--modversion", "rdkafka"], capture_output=True, text=True, check=True).stdout.strip())
    return (f"{bench.count:,} messages of {bench.file.stat().st_size / bench.count:.0f} bytes; medians of {rounds} rounds; "
            f"every run wrote the right {len(bench.truth):,} rows.\n"
            f"{len(os.sched_getaffinity(0))} cores ({models[0] if models else platform.machine()}), {memory_gb:.0f} GB, {', '.join(software)}. "
            f"The load, the benchmark included, was {min(loads):.1f} to {max(loads):.1f}.")


def save(runs):
    (BUILD / "bench").mkdir(exist_ok=True)
    figures = {kind: {name_of(engine, kind): list(map(dataclasses.asdict, own)) for engine, own in of_kind.items()} for kind, of_kind in runs.items()}
    (BUILD / "bench" / "peers.json").write_text(json.dumps(figures, indent=1) + "\n")


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    parser.add_argument("engines", nargs="*", metavar="ENGINE", help=f"the first letters of {', '.join(ENGINES)}; default: all")
    parser.add_argument("-n", "--messages", type=int, default=5000000)
    parser.add_argument("-r", "--rounds", type=int, default=5, help="rounds that count (default: 5)")
    parser.add_argument("-w", "--warm-ups", type=int, default=2, help="rounds before them that do not count (default: 2)")
    parser.add_argument("--only", choices=list(TITLES), help="run only this job")
    parser.add_argument("--profile", type=pathlib.Path, metavar="FOLDER", help="afterwards, record Weir's TaskManagers with perf")
    kafka_bench.add_variant_arguments(parser, readers="weir,librdkafka")
    arguments = parser.parse_args()
    for prefix in arguments.engines:
        if not any(name.startswith(prefix) for name in ENGINES):
            parser.error(f"no engine begins with {prefix}; there are {', '.join(ENGINES)}")
    if "before" in arguments.engines and not arguments.before:
        parser.error("the engine before needs --before FOLDER")
    if arguments.messages <= kafka_bench.PARTITIONS or arguments.rounds < 1 or arguments.warm_ups < 0:
        parser.error(f"expected more than {kafka_bench.PARTITIONS} messages, at least one round, and zero or more warm-ups")
    arguments.engines = [name for name in ENGINES if name.startswith(tuple(arguments.engines or [""]))]
    arguments.jobs = [arguments.only] if arguments.only else list(TITLES)
    if any(name.startswith(("jet", "flink")) for name in arguments.engines) and not shutil.which("javac"):
        parser.error("the peers need javac; run deploy/deps.sh --peers")
    if arguments.profile and not shutil.which("perf"):
        parser.error("--profile needs perf; install the package linux-perf")
    return arguments


def main():
    arguments = parse_arguments()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with contextlib.ExitStack() as stack:
        folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="weir-peers-")))
        engines = start_engines(stack, folder, arguments)
        if not engines:
            sys.exit("none of the chosen engines runs the chosen job")
        bench = Bench(folder, arguments.messages, engines)
        runs, loads = run_rounds(bench, engines, arguments.warm_ups, arguments.rounds)
        save(runs)
        print(conditions(bench, arguments.rounds, loads, engines), *(table(kind, runs[kind]) for kind in runs), sep="\n\n", flush=True)
        for kind, of_kind in engines.items():
            for engine in of_kind:
                if arguments.profile and isinstance(engine, Weir):
                    record_profile(bench, engine, kind, arguments.rounds, arguments.profile)


if __name__ == "__main__":
    main()
