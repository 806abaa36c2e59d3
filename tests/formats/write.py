"""Writes tests/data/formats/NAME/: what Weir puts on disk and on the wire, for later releases to read.

    make all build/kafka-tool && python3 tests/formats/write.py NAME [FILE...]

NAME is the release that is being made. The programs in build/ run jobs and are killed in the middle. All files of the folder are written anew, or
only those that are named. The folder of a release that is out is never written again.

The machine should be quiet, since some jobs must be caught before their input ends.

To add a stored format:

1. Give it a version, and a row in tests/formats/versions.txt.
2. Add a Story to tests/integration/lib/stored_stories.py or stored_sources.py, whose jobs are killed while they hold the format. Until its
   release is out, a story may also be extended. test_formats.py takes up each story by itself.
3. Write versions.txt and the story's archive.
"""

import base64
import contextlib
import functools
import json
import lzma
import os
import pathlib
import re
import subprocess
import sys
import tarfile
import tempfile
import time
import unittest.mock

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path[:0] = map(str, (ROOT / "tests" / "integration").glob("*/"))

import format_versions
import kafka
import release
import sql_state_job
import stored_catalogs
import stored_changes
import stored_console
import stored_heirs
import stored_hosted
import stored_jobs as stored
import stored_joins
import stored_lake
import stored_local
import stored_mysql
import stored_owing
import stored_patterns
import stored_process
import stored_program
import stored_sources
import stored_stories
import warning_jobs
from c_programs import SOURCES, compile_program
from cluster import BUILD, Cluster, wait_for
from test_access import Guarded
from test_alerts import Receiver
from test_python_connector import PythonConnector

DATA = ROOT / "tests" / "data" / "formats"
RELEASED = ("0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0", "0.7.0", "0.8.0", "0.9.0", "0.10.0", "0.11.0", "0.12.0",
            "0.13.0", "0.14.0", "0.14.1", "0.14.2", "0.15.0", "0.16.0", "0.16.1")
STORIES = (stored_stories.STORIES + stored_sources.STORIES + stored_patterns.STORIES + stored_heirs.STORIES + stored_owing.STORIES
           + stored_joins.STORIES + stored_lake.STORIES + stored_changes.STORIES + stored_catalogs.STORIES + stored_mysql.STORIES)
TRIES = 10
TUMBLED_MAX = 54  # rows of the first nine of ten minutes

LIBRARIES = ["-lyaml", "-ljansson", "-lmicrohttpd", "-lcurl", "-lnng", "-lmbedtls", "-lmbedx509", "-lmbedcrypto",
             "-lprotobuf-c", "-lxxhash", "-lm", "-lrdkafka", "-lrocksdb", "-lraft", "-lz", "-lbz2", "-llzma", "-lzstd",
             "-lpcre2-8", "-lunistring", "-l:libstdc++.so.6", "-llz4", "-lsnappy", "-lhiredis", "-lmaxminddb", "-lpq", "-lmariadb"]
PLANS = ("vehicles", "group-aggregate", "hop", "on-error-table", "union", "upsert-kafka")

SHORT = """
job: {name}
tables:
  numbers: {{columns: {{n: BIGINT}}, with: {{connector: datagen, number-of-rows: {rows}, fields.n.kind: sequence, fields.n.start: 0, fields.n.end: {rows}}}}}
  nowhere: {{columns: {{n: BIGINT}}, with: {{connector: print, print-identifier: "{padding}"}}}}
pipeline:
  - {{id: read, source: numbers}}
  - {{id: divide, input: read, project: {{n: "{expression}"}}}}
  - {{id: write, input: divide, sink: nowhere}}
"""


class Missed(Exception):
    """The job was not killed at the moment that the fixture is to show."""


def pack(folder, parts, path):
    """The files below the folder, as small as they get and without the day and the user."""
    def plain(entry):
        entry.uid = entry.gid = entry.mtime = 0
        entry.uname = entry.gname = ""
        return entry

    with tarfile.open(path, "w:xz", preset=9) as archive:
        for part in parts:
            archive.add(folder / part, part, filter=plain)
    print(f"{path.relative_to(ROOT)}: {path.stat().st_size} bytes", flush=True)


def submit(cluster, name, text):
    result = cluster.weir("run", "-d", str(cluster.write(f"{name}.yaml", text)), build=cluster.build)
    if result.returncode != 0:
        raise AssertionError(f"{name}: {result.stdout}{result.stderr}")
    return next(job["jid"] for job in cluster.get("/jobs/overview")["jobs"] if job["name"] == name)


def short_job(cluster, name, state, expression="n", rows=10, padding="some"):
    job = submit(cluster, name, SHORT.format(name=name, expression=expression, rows=rows, padding=padding))
    if state == "CANCELED":
        cluster.wait_state(job, "RUNNING")
        assert cluster.weir("cancel", job, build=cluster.build).returncode == 0
    cluster.wait_state(job, state)


def fill_log(cluster):
    """Until every JobManager has made a snapshot of it."""
    def compacted():
        return all("event=raft_log_compacted" in daemon.log_path.read_text() for daemon in cluster.jobmanagers)

    for number in range(40):
        if compacted():
            return
        short_job(cluster, f"stored-padding-{number}", "FINISHED", padding="x" * 400_000)
    wait_for(compacted, "the log is compacted")


def replace_jobmanager(cluster, number):
    """Its directory is lost, an empty one takes its place under the same address."""
    cluster.jobmanagers[number].kill()
    cluster.start_jobmanager(number=number, join=True)
    address = cluster.addresses[number]
    result = cluster.weir("cluster", "replace-jobmanager", address, address, build=cluster.build)
    assert result.returncode == 0, result.stderr


def kill(cluster):
    """Everything at once, JobManagers first: what TaskManagers do after that is in no log."""
    for daemon in [*cluster.jobmanagers, *cluster.taskmanagers]:
        if daemon.alive():
            daemon.killed = True
            daemon.process.kill()
    for daemon in [*cluster.jobmanagers, *cluster.taskmanagers]:
        daemon.process.wait()


def hide_parts(folder):
    """Takes back the last step of the newest checkpoint's sinks, as if they had been killed before it: part files get their final names again."""
    hidden = 0
    for state in (folder / "checkpoints").glob("*/chk-*/*-*-*"):
        if (state.parent / "_metadata").exists():
            for name, attempt, rest in re.findall(rb"\.(part-[0-9a-f]{8,32}-[0-9a-f]{8})-(\d+)(-\d+-\d+)\.inprogress", state.read_bytes()):
                for part in folder.glob(f"*/{(name + rest).decode()}"):
                    part.rename(part.with_name(f".{name.decode()}-{attempt.decode()}{rest.decode()}.inprogress"))
                    hidden += 1
    if hidden == 0:
        raise Missed("no checkpoint owes a part file")


def lines_in(folder):
    """Also of the part files that are not published."""
    return sum(path.read_bytes().count(b"\n") for path in folder.glob("*part-*"))


def write_versions(build, data):
    (data / "versions.txt").write_text("".join(f"{name} {number}\n" for name, number in format_versions.read(build.parent)))


def slow_reads(folder):
    library = folder / "slow_reads.so"
    subprocess.run(["gcc", "-O1", "-shared", "-fPIC", "-D_GNU_SOURCE", "-o", library, ROOT / "tests" / "formats" / "slow_reads.c", "-ldl"], check=True)
    return {"LD_PRELOAD": str(library)}


def write_cluster(build, data):
    """Three JobManagers over several terms, one of them replaced; jobs that have ended, and two in the middle of their work."""
    folder = pathlib.Path(tempfile.mkdtemp(prefix="weir-formats-"))
    with stored.addresses_to_oneself(), Cluster(taskmanagers=0, slots=8, options=stored.OPTIONS, build=build, jobmanagers=3, folder=folder,
                                                addresses=stored.ADDRESSES) as cluster:
        stored.write_events(folder)
        for _ in range(2):
            cluster.start_taskmanager(slow_reads(folder))
        cluster.wait_registered(2)
        fill_log(cluster)
        cluster.start_jobmanager(number=cluster.kill_leader())
        short_job(cluster, "stored-finished", "FINISHED")
        short_job(cluster, "stored-failed", "FAILED", expression="1 / (n - n)")
        short_job(cluster, "stored-cancelled", "CANCELED", rows=10_000_000)
        replace_jobmanager(cluster, stored.JOINED)
        cluster.start_jobmanager(number=cluster.kill_leader())
        jobs = [submit(cluster, "stored-files", stored.files_job())]
        wait_for(lambda: stored.completed(cluster, jobs[0])[1] > 10_000, "a checkpoint with groups")
        jobs.append(submit(cluster, "stored-large", stored.large_job()))
        wait_for(lambda: all(stored.completed(cluster, job)[0] >= 3 for job in jobs), "checkpoints")
        print({job: stored.completed(cluster, job) for job in jobs}, flush=True)
        time.sleep(0.1)  # into the next checkpoint
        kill(cluster)
        if not all(list(folder.glob(f"checkpoints/{job}/chk-*/_metadata")) for job in jobs):
            raise Missed("a job has finished already")
        if lines_in(folder / "copied") > (stored.NUMBERS - 2 * stored.KEYS) // 50 or lines_in(folder / "tumbled") > TUMBLED_MAX:
            raise Missed("a job has too few rows left")
        hide_parts(folder)
        pack(folder, [*(f"{daemon.name}.data" for daemon in cluster.jobmanagers), "checkpoints", *(path.name for path in sorted(folder.glob("*ed")))],
             data / "cluster.tar.xz")


def write_kafka(build, data):
    """A job between Kafka topics, with rows in its checkpoints that no broker has got yet. Weir's own reader reads,
    since only its positions have leader epoch and topic id."""
    folder = pathlib.Path(tempfile.mkdtemp(prefix="weir-formats-"))
    with contextlib.closing(kafka.Broker()) as broker:
        owe_kafka_rows(build, data, folder, broker)


def topic_id(broker, topic):
    text = (broker.folder / "log" / f"{topic}-0" / "partition.metadata").read_text()
    return base64.urlsafe_b64decode(text.split("topic_id:")[1].strip() + "==")


def owe_kafka_rows(build, data, folder, broker):
    stored.make_topics(broker)
    for topic in (stored.RESULTS, stored.NEWEST):  # every record is too old when it arrives; cursors can be written
        broker.tool("configure", topic, "message.timestamp.before.max.ms", 0)
    stored.produce(broker, stored.SOURCE, stored.kafka_lines(0, stored.EARLY))
    with Cluster(taskmanagers=0, slots=2, options=[*stored.OPTIONS, "kafka.scan.client=weir"], build=build, folder=folder) as cluster:
        cluster.start_taskmanager({"STORED_SOURCE": broker.servers, "STORED_SINKS": broker.servers})
        cluster.wait_registered(1)
        job = submit(cluster, "stored-kafka", stored.kafka_job())
        wait_for(lambda: cluster.get(f"/jobs/{job}")["vertices"][0]["metrics"]["write-records"] >= stored.EARLY, "all records are read")
        done, _ = stored.completed(cluster, job)
        wait_for(lambda: stored.completed(cluster, job)[0] >= done + 2, "checkpoints after that")
        kill(cluster)
        if any(int(broker.tool("committed", topic, group)[0][1]) > 0 for topic, group in stored.cursors(job)):
            raise Missed("records have reached the broker within their millisecond")
        origin = bytes(4) + topic_id(broker, stored.SOURCE)  # the first leader's epoch is 0
        assert any(origin in path.read_bytes() for path in folder.glob("checkpoints/*/chk-*/*")), "no position has epoch and topic id"
        pack(folder, [f"{cluster.jobmanager.name}.data", "checkpoints"], data / "kafka.tar.xz")


def write_sql(build, data):
    """A view in the catalog, and a SQL job in the middle of its rows."""
    folder = pathlib.Path(tempfile.mkdtemp(prefix="weir-formats-"))
    with Cluster(taskmanagers=1, slots=2, options=stored.OPTIONS, build=build, folder=folder) as cluster:
        cluster.weir("sql", "-e", sql_state_job.STORED_VIEW, build=build).check_returncode()
        script = cluster.write("job.sql", sql_state_job.STORED.script(stored.HERE))
        job = cluster.weir("run", "-d", str(script), build=build).stdout.strip()
        wait_for(lambda: stored.completed(cluster, job)[0] > 0 and list(folder.glob("distinct_rows/part-*")), "a checkpoint with rows")
        kill(cluster)
        states = [path.read_bytes() for done in folder.glob("checkpoints/*/chk-*/_metadata") for path in done.parent.glob("*-*-*")]
        for part in folder.glob("window_ranks/*part-*"):  # its window closes with the last row
            if not part.name.startswith(".") or any(part.name.encode() in state for state in states):
                raise Missed("the checkpoint has all rows already")
        outputs = [name for name in [*sql_state_job.STORED.inserting(), "partitioned"] if (folder / name).exists()]
        pack(folder, [f"{cluster.jobmanager.name}.data", "checkpoints", *outputs], data / "sql.tar.xz")


def write_savepoint(build, data):
    """The same job, stopped."""
    folder = pathlib.Path(tempfile.mkdtemp(prefix="weir-formats-"))
    with Cluster(taskmanagers=1, slots=2, options=stored.OPTIONS, build=build, folder=folder) as cluster:
        text = cluster.write("job.sql", sql_state_job.STORED.script(stored.HERE)).read_text()
        slower = cluster.write("slower.sql", re.sub(r"(?<='rows-per-second' = ')\d+", "100", text))
        job = cluster.weir("run", "-d", str(slower), build=build).stdout.strip()
        wait_for(lambda: cluster.get(f"/jobs/{job}")["vertices"][0]["metrics"]["read-records"] >= sql_state_job.STORED.rows // 2, "half the rows")
        cluster.weir("stop", job, build=build).check_returncode()
        if list(folder.glob("window_ranks/*part-*")):
            raise Missed("the job has read all its rows already")
        (savepoint,) = folder.glob("checkpoints/savepoints/*")
        savepoint.rename(folder / "savepoint")
        outputs = [name for name in [*sql_state_job.STORED.inserting(), "partitioned"] if (folder / name).exists()]
        pack(folder, ["savepoint", "job.sql", *outputs], data / "savepoint.tar.xz")


def write_process(_build, data):
    """The savepoint of a job with process functions, which has their code."""
    with stored_process.Watching() as cluster:
        cluster.begin()
        pack(cluster.folder, cluster.save(), data / "process.tar.xz")


def write_program(_build: pathlib.Path, data: pathlib.Path) -> None:
    """Savepoints of a Flink DataStream program, one for each runtime."""
    with stored_program.Totalling() as cluster:
        pack(cluster.folder, [cluster.save(runtime) for runtime in ("1.20", "2.2")], data / "program.tar.xz")


def write_hoard(runtime: str, _build: pathlib.Path, data: pathlib.Path) -> None:
    """The savepoint of a program with large maps and lists, and with a source's coordinator."""
    with stored_hosted.Hoarding() as cluster:
        pack(cluster.folder, [cluster.save(runtime)], data / f"hoard-{runtime}.tar.xz")


def write_hosted_tables(_build: pathlib.Path, data: pathlib.Path) -> None:
    """The savepoint of a SQL job whose source and sink come from a JAR."""
    with stored_hosted.Copying() as cluster:
        pack(cluster.folder, cluster.stop_and_keep(), data / "hosted-tables.tar.xz")


def write_python(_build: pathlib.Path, data: pathlib.Path) -> None:
    """The savepoint of a job with a Python source and sink, which has failed before its first commit."""
    story = PythonConnector()
    story.setUp()
    try:
        pack(story.folder, story.save_failed_job(), data / "python.tar.xz")
    finally:
        story.doCleanups()


def write_console(build, data):
    """What the console shows, once in a snapshot and once in the log behind it. The JobManager is stopped in order, so that it leaves its history."""
    with contextlib.closing(Receiver()) as webhook:
        webhook.status = 500  # so the log has messages that are owed
        webhook.start()
        options = [*stored.OPTIONS, *stored_console.OPTIONS, f"alerts.webhook.url=http://127.0.0.1:{webhook.port}/"]
        with (Guarded(slots=5, options=options, build=build) as cluster,
              unittest.mock.patch.dict(os.environ, WEIR_TOKEN_FILE=str(cluster.folder / "anna.token"))):
            stored_console.live(cluster, stored_console.IN_SNAPSHOT)
            fill_log(cluster)
            stored_console.live(cluster, stored_console.IN_LOG)
            cluster.write("answers.json", json.dumps({path: cluster.get(path) for path in stored_console.lasting_paths(cluster)}))
            assert cluster.jobmanager.stop() == 0
            kill(cluster)
            assert cluster.jobmanager.log_path.read_text().count("event=raft_log_compacted") == 1, "the second jobs are in a snapshot too"
            log = b"".join(path.read_bytes() for path in cluster.folder.glob("jobmanager.data/log-*"))
            assert b"\xd0\x05\x01" in log, "no record has JobState.unless_checkpointed"
            pack(cluster.folder, ["jobmanager.data", "checkpoints", "answers.json", *stored_console.NAMES], data / "console.tar.xz")


def write_local(_build: pathlib.Path, data: pathlib.Path) -> None:
    with stored_local.own_folder():
        pack(stored_local.FOLDER, stored_local.begin(), data / "local.tar.xz")


def write_warnings(build: pathlib.Path, data: pathlib.Path) -> None:
    """Warnings and the causes of failures, in the cluster log and in a savepoint."""
    folder = pathlib.Path(tempfile.mkdtemp(prefix="weir-formats-"))
    with Cluster(options=stored.OPTIONS, build=build, folder=folder) as cluster:
        parts = warning_jobs.begin_stored(cluster)
        kill(cluster)
        pack(folder, parts, data / "warnings.tar.xz")


def write_backup(build: pathlib.Path, data: pathlib.Path) -> None:
    """A cluster backup with a snapshot and segments, and no JobManager directory."""
    folder = pathlib.Path(tempfile.mkdtemp(prefix="weir-formats-"))
    with Cluster(options=[*stored.OPTIONS, "cluster.backup.enabled=true"], build=build, folder=folder) as cluster:
        warning_jobs.must(cluster, "run", "-d", warning_jobs.script(cluster))
        warning_jobs.feed(cluster)
        warning_jobs.await_published(cluster)
        kill(cluster)
        pack(folder, ["checkpoints", "in", "out"], data / "backup.tar.xz")


def write_c_program(_build: pathlib.Path, data: pathlib.Path) -> None:
    """A program that is linked with this release's libweir.a. test_c_jobs.py runs it."""
    with tempfile.TemporaryDirectory() as folder:
        program = compile_program(SOURCES / "steps.c", pathlib.Path(folder), "-Os", "-s")
        (data / "c-program.xz").write_bytes(lzma.compress(program.read_bytes()))


def write_story(story_class, _build, data):
    with story_class(pathlib.Path(tempfile.mkdtemp(prefix="weir-formats-"))) as story:
        story.begin()
        if story.compacts_log:
            fill_log(story.cluster)
        kill(story.cluster)
        pack(story.folder, story.keep(), data / f"{story.name}.tar.xz")


def write_wire(build, data):
    """One of each message and frame, as the archives of the release write it."""
    tree = build.parent
    raft = subprocess.run([ROOT / "deploy" / "raft.sh", "--where"], stdout=subprocess.PIPE, text=True, check=True).stdout.strip()
    with tempfile.TemporaryDirectory() as folder:
        program = pathlib.Path(folder) / "write_wire"
        subprocess.run(["gcc", "-std=gnu23", release.ZEROED_UNIONS, "-O1", "-pthread", "-D_GNU_SOURCE", f"-I{tree}", "-isystem", build / "gen",
                        f"-I{ROOT}", "-o", program,
                        *([f"-I{raft}/include", f"-L{raft}"] if raft else []),
                        *(ROOT / "tests" / "formats" / name for name in ("write_wire.c", "wire.c")),
                        *(build / f"lib{name}.a" for name in ("jm", "tm", "proto", "common")), *LIBRARIES], check=True)
        text = subprocess.run([program, *(tree / "examples" / f"{name}.yaml" for name in PLANS)], stdout=subprocess.PIPE, check=True).stdout
    (data / "wire.txt").write_bytes(text)


def main():
    parts = {"versions.txt": write_versions, "wire.txt": write_wire, "cluster.tar.xz": write_cluster, "kafka.tar.xz": write_kafka,
             "sql.tar.xz": write_sql, "savepoint.tar.xz": write_savepoint, "console.tar.xz": write_console, "local.tar.xz": write_local,
             "process.tar.xz": write_process, "warnings.tar.xz": write_warnings, "backup.tar.xz": write_backup,
             "c-program.xz": write_c_program, "program.tar.xz": write_program, "python.tar.xz": write_python,
             "hosted-tables.tar.xz": write_hosted_tables,
             **{f"hoard-{runtime}.tar.xz": functools.partial(write_hoard, runtime) for runtime in stored_hosted.BACKENDS},
             **{f"{story.name}.tar.xz": functools.partial(write_story, story) for story in STORIES}}
    if len(sys.argv) < 2 or not re.fullmatch(r"\d+\.\d+\.\d+", sys.argv[1]) or not set(sys.argv[2:]) <= set(parts):
        sys.exit(f"{__doc__}\nThe files are {', '.join(parts)}.")
    if sys.argv[1] in RELEASED:
        sys.exit(f"{sys.argv[1]} is out, so its fixtures stay as they are; name the next release")
    data = DATA / sys.argv[1]
    data.mkdir(exist_ok=True)
    for name in sys.argv[2:] or parts:
        for _ in range(TRIES):
            try:
                parts[name](BUILD, data)
                break
            except Missed as why:
                print(f"{name}: {why}", flush=True)
        else:
            sys.exit(f"{name} is not written; try again when the machine is less busy")


if __name__ == "__main__":
    main()
