"""Downloads the servers and client libraries that a tier's integration tests need, so that no test has to.

fetch.py [--soak]

Debian's packages come from deploy/deps.sh. The tests of `make test` need no download. A test class
names its server in `server_name`, and another version of it in `release`. Any other download that only
some turns need is listed in optional_downloads, and its tests name it with the mark `needs`.
"""

import argparse
import functools
import os
import pathlib
import subprocess
import sys
import time
from collections.abc import Callable

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = map(str, HERE.glob("*/"))

import containers
import flink_programs
import kafka
import lake
import python_library
import stream_programs
import test_jar_connectors
import test_kafka_4
import test_kubernetes
import test_python_package
import their_avro
from cluster import ROOT
from selection import discover, of_this_turn
from servers import output_of

ATTEMPTS = 3
Download = Callable[[], object]


def command(*words: object, **environment: str) -> Download:
    return functools.partial(output_of, *words, environment=environment)


def server(name: str, **environment: str) -> dict[str, Download]:
    return {" ".join([name, *environment.values()]): command(ROOT / f"tests/servers/{name}.sh", "fetch", **environment)}


def optional_downloads() -> dict[str, Download]:
    return server("schema-registry") | server("rabbitmq", RABBITMQ_VERSION="4.2") | {
        "PyFlink 1.20": functools.partial(flink_programs.install_pyflink, "1.20"),
        "PyIceberg's SQL catalog": lake.sql_catalog_packages,
        "Kafka 4": command(kafka.SCRIPT, "install", KAFKA_VERSION=test_kafka_4.VERSION),
        "Kubernetes' schemas": test_kubernetes.install_validator,
        "Compose, Helm and a control plane": containers.tools,
        "PyArrow and pandas": test_python_package.install_libraries,
        test_jar_connectors.DOWNLOAD: test_jar_connectors.install_connectors,
        test_jar_connectors.PAIMON_DOWNLOAD: functools.partial(test_jar_connectors.jars_of, test_jar_connectors.PAIMONS["0.8.2"], *test_jar_connectors.PAIMON),
    }


def downloads(soak: bool) -> dict[str, Download]:
    found: dict[str, Download] = {
        "Kafka": command(kafka.SCRIPT, "install"),
        "DuckDB": command(ROOT / "tests/sqlgen/run.sh", "--install"),
        "fastavro": their_avro.library,
        "Iceberg's Java library": lake.java_process,
        "the Python library's packages": python_library.interpreter,
        "PyIceberg": lake.python_process,
        "PyFlink 2.2": functools.partial(flink_programs.install_pyflink, "2.2"),
    }
    for runtime in stream_programs.KAFKA_CONNECTORS:
        found[f"Flink {runtime}'s Kafka connector"] = functools.partial(stream_programs.kafka_connector, runtime)
    optional = optional_downloads()
    for test in discover() if soak else of_this_turn(discover()):
        if name := getattr(test, "server_name", ""):
            release = getattr(test, "release", None)
            found |= server(name, **(release if isinstance(release, dict) else {}))
        for marked in (test, getattr(test, test._testMethodName)):
            if name := getattr(marked, "needed_download", ""):
                found[name] = optional[name]
    return found | optional if soak else found


def fetch(name: str, download: Download) -> bool:
    for _ in range(ATTEMPTS):
        print(f"fetching {name}", flush=True)
        began = time.monotonic()
        try:
            download()
        except (AssertionError, OSError, subprocess.SubprocessError) as error:
            print(error, flush=True)
        else:
            print(f"    {time.monotonic() - began:.0f} s", flush=True)
            return True
    print(f"FAIL: {name} could not be fetched", flush=True)
    return False


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--soak", action="store_true", help="for `make soak`, not only for this turn of `make test-full`")
    os.environ["CI"] = "true"  # the installers then fail instead of skipping
    fetched = [fetch(name, download) for name, download in downloads(parser.parse_args().soak).items()]
    return 0 if all(fetched) else 1


if __name__ == "__main__":
    sys.exit(main())
