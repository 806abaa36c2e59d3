"""The command sql-client.sh, carried out by `weir sql`."""

import os
import pathlib
import tempfile

import flink_settings
from command_line import Flag, Line, Refused, parse, replace_process, run_main

FLAGS = [
    Flag("-f --file"), Flag("-i --init"), Flag("-D"), Flag("-j --jar"), Flag("-l --library"), Flag("-pyfs --pyFiles"), Flag("-hist --history"),
    Flag("-e --endpoint", refusal="set rest.address and rest.port"),
    Flag("-u --update", refusal="put the statement into a file, and name that with -f"),
]


def jars_of(line: Line) -> list[str]:
    jars = list(line.values.get("-j", []))
    for library in line.values.get("-l", []):
        folder = pathlib.Path(library.removeprefix("file://"))
        if not folder.is_dir():
            raise Refused(f"-l {library}: there is no such folder")
        jars += map(str, sorted(folder.glob("*.jar")))
    return [absolute(jar) for jar in flink_settings.without_connectors(jars)]


def absolute(path: str) -> str:
    return os.path.abspath(path.removeprefix("file://"))


def quoted(text: str) -> str:
    return "'" + text.replace("'", "''") + "'"


def init_with(settings: dict[str, str], init: str | None) -> str:
    """`weir sql` takes one initial file. This one has the settings in front of the first line of the
    user's, so that line numbers stay right. It has no name, and lasts as long as the process."""
    statements = "".join(f"SET {quoted(key)} = {quoted(value)}; " for key, value in settings.items())
    try:
        own = pathlib.Path(init).read_bytes() if init is not None else b""
        with tempfile.TemporaryFile() as file:
            file.write(statements.encode() + own)
            file.seek(0)
            descriptor = os.dup(file.fileno())
    except OSError as error:
        raise Refused(f"cannot prepare the initial statements: {error}") from error
    os.set_inheritable(descriptor, True)
    return f"/proc/self/fd/{descriptor}"


def main(words: list[str]) -> None:
    line = parse(words, FLAGS)
    if line.operands not in ([], ["embedded"]):
        raise Refused(f"{' '.join(line.operands)} is not supported; the only mode is embedded, which uses the JobManager at rest.address")
    address, settings = flink_settings.for_client(line.defined(), None)
    flink_settings.add_files(settings, "pipeline.jars", jars_of(line), ";")
    flink_settings.add_files(settings, "python.files", [absolute(path) for paths in line.values.get("-pyfs", []) for path in paths.split(",")], ",")
    init, script = (path and path.removeprefix("file://") for path in (line.last("-i"), line.last("-f")))
    if settings:
        init = init_with(settings, init)
    history = line.last("-hist")
    replace_process(["weir", "sql", "-m", address, *(["-i", init] if init else []), *(["-f", script] if script else [])],
                    {"WEIR_SQL_HISTORY": history} if history else {})


if __name__ == "__main__":
    run_main("sql-client.sh", main)
