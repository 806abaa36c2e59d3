"""Reads a project's settings from the places where Flink's image looks for them."""

import json
import os
import pathlib
import re
import subprocess

import yaml
from command_line import Refused, notice

# Flink's other names for settings of Weir's daemons.
RENAMED = {
    "execution.buffer-timeout": "execution.buffer-timeout.interval",
    "execution.checkpointing.alignment-timeout": "execution.checkpointing.aligned-checkpoint-timeout",
    "execution.checkpointing.dir": "state.checkpoints.dir",
    "execution.checkpointing.num-retained": "state.checkpoints.num-retained",
    "execution.checkpointing.savepoint-dir": "state.savepoints.dir",
    "execution.checkpointing.unaligned": "execution.checkpointing.unaligned.enabled",
    "restart-strategy": "restart-strategy.type",
    "s3.access.key": "s3.access-key",
    "s3.endpoint.region": "s3.region",
    "s3.path-style-access": "s3.path.style.access",
    "s3.secret.key": "s3.secret-key",
}

# The settings that belong to a job. The clients pass them on, and Weir judges each as it does after SET.
JOB_PREFIXES = ("execution.", "functions.java.flink", "functions.java.memory.size", "functions.memory.size", "functions.timeout",
                "job.autoscaler.", "parallelism.", "pipeline.", "python.files", "restart-strategy", "table.")
CLUSTER_EXCEPTIONS = ("execution.checkpointing.local-backup.", "execution.state-recovery.from-local", "execution.state-recovery.lazy")

VARIABLES = {"JOB_MANAGER_RPC_ADDRESS": "jobmanager.rpc.address", "TASK_MANAGER_NUMBER_OF_TASK_SLOTS": "taskmanager.numberOfTaskSlots"}
CONNECTOR_JAR = re.compile(r"flink-(sql-)?(connector-(kafka|elasticsearch|opensearch|kinesis|rabbitmq|cassandra|files|(mysql|postgres)-cdc)"
                           r"|avro|csv|json|parquet|protobuf|faker)")


def home() -> pathlib.Path:
    return pathlib.Path(os.environ.get("FLINK_HOME") or "/opt/flink")


def parse_lines(text: str, origin: str) -> dict[str, str]:
    """Reads lines of the form `key: value`. A message never repeats a line, which may hold a password."""
    settings = {}
    for number, line in enumerate(text.splitlines(), 1):
        content = re.sub(r"(^|\s)#.*", "", line).strip()
        if not content:
            continue
        match = re.fullmatch(r"([^\s:=]+)\s*:\s*(.*)", content)
        if match is None:
            raise Refused(f"{origin}, line {number}: expected `key: value`")
        key, value = match.groups()
        is_quoted = len(value) >= 2 and value[0] == value[-1] and value[0] in "'\""
        settings[key] = value[1:-1] if is_quoted else value
    return settings


def flatten(node: object, path: str) -> dict[str, str]:
    if isinstance(node, dict):
        return {key: value for name, child in node.items() for key, value in flatten(child, f"{path}.{name}" if path else name).items()}
    return {path: ";".join(map(str, node)) if isinstance(node, list) else str(node)}


def read_file() -> dict[str, str]:
    folder = pathlib.Path(os.environ.get("FLINK_CONF_DIR") or home() / "conf")
    flat, nested = folder / "flink-conf.yaml", folder / "config.yaml"
    try:
        if flat.exists():
            return parse_lines(flat.read_text(), str(flat))
        return flatten(yaml.load(nested.read_text(), yaml.BaseLoader) or {}, "") if nested.exists() else {}
    except (OSError, UnicodeDecodeError, yaml.YAMLError) as error:
        raise Refused(f"cannot read the settings in {folder}: {error}") from error


def read() -> dict[str, str]:
    """The variables override the file, and FLINK_PROPERTIES overrides both."""
    variables = {key: os.environ[name] for name, key in VARIABLES.items() if os.environ.get(name)}
    sources = [read_file(), variables, parse_lines(os.environ.get("FLINK_PROPERTIES", ""), "FLINK_PROPERTIES")]
    return {key: value for source in sources for key, value in renamed(source).items()}


def renamed(settings: dict[str, str]) -> dict[str, str]:
    return {RENAMED.get(key, key): value for key, value in settings.items() if value}


def is_of_job(key: str) -> bool:
    return key.startswith(JOB_PREFIXES) and not key.startswith(CLUSTER_EXCEPTIONS)


def of_job(settings: dict[str, str]) -> dict[str, str]:
    return {key: value for key, value in settings.items() if is_of_job(key)}


def backend() -> dict[str, str]:
    """A DataStream program behaves differently on RocksDB, so it must know the project's choice."""
    return {key: value for key, value in read().items() if key in ("state.backend", "state.backend.type")}


def daemon_keys() -> set[str]:
    shown = subprocess.run(["weir", "config", "show", "--json", "--config", os.devnull], stdout=subprocess.PIPE, text=True, check=False)
    if shown.returncode != 0:
        raise Refused(f"`weir config show` has failed: {shown.stdout.strip()}")
    return {setting["key"] for setting in json.loads(shown.stdout)}


def with_port(host: str, port: str) -> str:
    return f"[{host}]:{port}" if ":" in host and not host.startswith("[") else f"{host}:{port}"


def rest_address(settings: dict[str, str]) -> str:
    """Where a client finds the JobManager."""
    host = settings.get("rest.address") or settings.get("jobmanager.rpc.address")
    if host is None and os.environ.get("WEIR_JOBMANAGERS"):
        return os.environ["WEIR_JOBMANAGERS"]
    return with_port("127.0.0.1" if host in (None, "0.0.0.0") else str(host), settings.get("rest.port", "8081"))


def for_client(defined: dict[str, str], address: str | None) -> tuple[str, dict[str, str]]:
    """Returns the JobManager's address and the job's settings. `defined` has those of -D, which all count."""
    defined = renamed(defined)
    settings = read() | defined
    addressing = ("rest.address", "rest.port", "jobmanager.rpc.address")
    return address or rest_address(settings), of_job(settings) | {key: value for key, value in defined.items() if key not in addressing}


def add_files(settings: dict[str, str], key: str, paths: list[str], separator: str) -> None:
    if paths:
        settings[key] = separator.join(filter(None, [settings.get(key), *paths]))


def without_connectors(jars: list[str]) -> list[str]:
    """The jars of built-in connectors and formats are not uploaded."""
    left_out = [jar for jar in jars if CONNECTOR_JAR.match(os.path.basename(jar))]
    if left_out:
        notice(f"their connectors and formats are built in, so these jars are not used: {', '.join(left_out)}")
    return [jar for jar in jars if jar not in left_out]
