"""Measures the Python library.

start      the time from `import weir` to the first row, in a new process
frames     a pandas DataFrame through a query and back, directly and through Parquet files
windows    sums of 100 keys in tumbling event-time windows, beside Bytewax and Quix Streams
stateful   a Python function that adds up each key's values, and emits and resets the total at 1,000

The jobs go from Kafka to Kafka in JSON, on one partition, at least once, with a local checkpoint every 5 s. Their CPU is
that of the program and all its children. A run with 5,000 records is subtracted as the cost of starting.
"""

import argparse
import collections
import contextlib
import json
import os
import pathlib
import random
import statistics
import subprocess
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "integration/lib"))

import kafka
import python_library
from cluster import ROOT

PEERS = ROOT / "build-python-peers"
PACKAGES = ["bytewax==0.21.1", "quixstreams==3.28.1", "orjson"]
PEER_JOBS = [PEERS / "bin/python", HERE / "python/peer_jobs.py"]
PARTS = ["start", "frames", "windows", "stateful"]
KEYS = [f"sensor-{number}" for number in range(100)]
SMALL_RECORDS = 5000
EPOCH_MS = 1_772_352_000_000
FIRST_ROW = "import time; began = time.perf_counter(); import weir; next(iter(weir.sql({}))); print(time.perf_counter() - began)"

Reading = tuple[str, int, int]


def run(*words: object, text: str = "") -> tuple[str, float]:
    """Returns the output and the CPU-seconds."""
    environment = {**os.environ, "PYTHONPATH": str(ROOT / "client/sdk/python"), "PYTHONDONTWRITEBYTECODE": "", "PYTHONWARNINGS": "ignore"}
    before = sum(os.times()[2:4])
    with tempfile.TemporaryDirectory(prefix="weir-bench-") as folder:
        done = subprocess.run(list(map(str, words)), input=text, stdout=subprocess.PIPE, text=True, cwd=folder, env=environment, timeout=1800, check=True)
    return done.stdout, sum(os.times()[2:4]) - before


def measure_start() -> None:
    for name, arguments in [("SELECT 1", "'SELECT 1'"), ("a list", "'SELECT * FROM t', t=[1]")]:
        seconds = [float(run(python_library.interpreter(), "-c", FIRST_ROW.format(arguments))[0]) for _ in range(7)]
        print(f"first row of {name}: {statistics.median(seconds):.3f} s (aim: 0.3)")


def measure_frames(rows: int) -> None:
    runs = collections.defaultdict(list)
    for way in ["arrow", "parquet"] * 3:
        runs[way].append(list(map(float, run(python_library.interpreter(), HERE / "python/round_trip.py", way, rows)[0].split())))
    for way, figures in runs.items():
        seconds, cpu = map(statistics.median, zip(*figures, strict=True))
        print(f"{rows:,} rows and back through {way}: {seconds:.2f} s, {cpu:.2f} CPU-s")


def make_readings(count: int) -> list[Reading]:
    """A last zero of each key closes its windows. Totals of zero are not compared."""
    chance = random.Random(1)
    return [(chance.choice(KEYS), chance.randint(1, 99), EPOCH_MS + ms) for ms in range(count)] + [(key, 0, EPOCH_MS + count + 60_000) for key in KEYS]


def expected_totals(kind: str, readings: list[Reading]) -> list[tuple[str, int]]:
    totals: collections.Counter[tuple[str, int]] = collections.Counter()
    emitted = []
    for key, value, ms in readings:
        group = key, ms // 10_000 if kind == "windows" else 0
        totals[group] += value
        if kind == "stateful" and totals[group] >= 1000:
            emitted.append((key, totals.pop(group)))
    return sorted(emitted if kind == "stateful" else ((key, total) for (key, _), total in totals.items() if total))


def run_job(broker: kafka.Broker, engine: str, kind: str, topic: str, expected: list[tuple[str, int]]) -> float:
    arguments = [kind, broker.servers, topic, broker.topic("totals"), len(expected)]
    program = [PEERS / "bin/python", HERE / "python/weir_jobs.py"] if engine == "weir" else [*PEER_JOBS, engine]
    cpu = run(*program, *arguments)[1]
    rows = map(json.loads, run(*PEER_JOBS, "read", *arguments)[0].splitlines())
    if sorted((row["k"], row["total"]) for row in rows if row["total"]) != expected:
        sys.exit(f"{engine} has a wrong result for {kind}")
    return cpu


def measure_jobs(kinds: list[str], records: int) -> None:
    if not (PEERS / "bin/pip").exists():
        run(python_library.SYSTEM_PYTHON, "-m", "venv", PEERS)
    run(PEERS / "bin/python", "-m", "pip", "install", "--quiet", "--only-binary=:all:", *PACKAGES)
    with contextlib.closing(kafka.Broker()) as broker:
        inputs = {broker.topic("readings"): make_readings(count) for count in (SMALL_RECORDS, SMALL_RECORDS + records)}
        for topic, readings in inputs.items():
            run(*PEER_JOBS, "feed", "", broker.servers, topic, "", 0, text="".join(f'{{"k":"{k}","v":{v},"ms":{ms}}}\n' for k, v, ms in readings))
        for kind in kinds:
            expected = {topic: expected_totals(kind, readings) for topic, readings in inputs.items()}
            print(f"{kind}, {records:,} records: CPU-s in all, to start, and per million records (aim: {'1/10' if kind == 'windows' else '1/2'} of a peer's)")
            for engine in ("weir", "bytewax", "quix"):
                rounds = range(3 if engine == "weir" else 1)  # its runs are too short to measure once
                small, large = (statistics.median(run_job(broker, engine, kind, topic, totals) for _ in rounds) for topic, totals in expected.items())
                print(f"  {engine:8} {large:7.2f} {small:7.2f} {(large - small) * 1e6 / records:7.2f}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", nargs="*", help="by default all")
    parser.add_argument("--rows", type=int, default=10_000_000, help="of the DataFrame")
    parser.add_argument("--records", type=int, default=500_000, help="of each job")
    options = parser.parse_args()
    parts = options.parts or PARTS
    if not set(parts) <= set(PARTS):
        parser.error(f"the parts are {', '.join(PARTS)}")
    if "start" in parts:
        measure_start()
    if "frames" in parts:
        measure_frames(options.rows)
    if kinds := [part for part in parts if part in PARTS[2:]]:
        measure_jobs(kinds, options.records)


if __name__ == "__main__":
    main()
