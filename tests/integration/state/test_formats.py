"""What older releases have stored (tests/data/formats), taken up by today's daemons: a cluster goes on, and its jobs end with exact results."""

import collections
import functools
import json
import pathlib
import re
import shutil
import struct
import tarfile
import tempfile
import unittest

import format_versions
import kafka
import sql_state_job
import stored_catalogs
import stored_changes
import stored_console
import stored_heirs
import stored_jobs as stored
import stored_joins
import stored_lake
import stored_local
import stored_mysql
import stored_owing
import stored_patterns
import stored_process
import stored_sources
import stored_stories
import warning_jobs
from cluster import ROOT, Cluster, Daemon, read_rows, wait_for
from servers import SOAK, large

DATA = ROOT / "tests" / "data" / "formats"
OPTIONS = (*stored.OPTIONS, "jobstore.expiration-time=36500 d")  # jobs that ended in the year of the fixture are listed


def archives_of(name):
    """Of each release that has written one, the oldest first."""
    archives = sorted(DATA.glob(f"*/{name}.tar.xz"))
    assert archives, f"no release has written {name}.tar.xz"
    return archives


def unpack(archive):
    """A new folder with the archive's files; it goes with the cluster that is started there."""
    folder = pathlib.Path(tempfile.mkdtemp(prefix="weir-it-"))
    with tarfile.open(archive) as files:
        files.extractall(folder)
    return folder


def metric(cluster, name, job):
    """Its sum over the job's vertices."""
    return sum(vertex["metrics"][name] for vertex in cluster.get(f"/jobs/{job}")["vertices"])


def crc32c(data, crc=0):
    crc ^= 0xffffffff
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82f63b78 if crc & 1 else 0)
    return crc ^ 0xffffffff


class Versions(unittest.TestCase):
    def test_every_version_of_a_format_has_a_fixture(self):
        stored_versions = [line.split() for data in DATA.iterdir() for line in (data / "versions.txt").read_text().splitlines()]
        for name, number in format_versions.read(ROOT):
            self.assertIn([name, str(number)], stored_versions, f"{name} has a new version, {number}, and nothing in tests/data/formats was written with it: "
                          "tests/formats/write.py says what to do")

    def test_every_version_in_the_sources_is_listed(self):
        self.assertEqual(format_versions.unlisted(), [], "tests/formats/write.py says how a format is added")

    def test_every_message_of_a_method_has_a_fixture(self):
        written = {name for path in DATA.glob("*/wire.txt") for name in re.findall(r"^weir\.\w+\.(\w+)", path.read_text(), re.MULTILINE)}
        methods = re.findall(r"^X\(.*, (\w+), (\w+)\)", (ROOT / "proto/methods.def").read_text(), re.MULTILINE)
        self.assertGreater(len(methods), 20)
        self.assertEqual({name for pair in methods for name in pair} - written, set(), "list them in tests/formats/wire.c, and write wire.txt")


class StoredDirectory(unittest.TestCase):
    """A JobManager whose directory it cannot read ends at once, and says whether that is damage or a newer release's."""

    def refused(self, name, change):
        folder = unpack(DATA / "0.1.0" / "kafka.tar.xz")
        self.addCleanup(shutil.rmtree, folder)
        path = folder / "jobmanager.data" / name
        data = bytearray(path.read_bytes())
        change(data)
        path.write_bytes(data)
        with self.assertRaises(AssertionError) as caught:
            Daemon("jobmanager", "weir-jobmanager", ["-D", f"jobmanager.data.dir={path.parent}", "-D", "jobmanager.rpc.port=0", "-D", "rest.port=0"], folder)
        self.assertIn(str(path), str(caught.exception))
        return str(caught.exception)

    def test_one_flipped_byte_is_damage(self):
        for name in ("identity", "vote", "log-1", "member", "jobmanagers"):
            with self.subTest(file=name):
                def flip(data):
                    data[len(data) // 3] ^= 1

                self.assertIn("damaged", self.refused(name, flip))

    def test_a_newer_version_is_told_as_such(self):
        def raise_version(data):
            struct.pack_into("<I", data, 8, 99)
            struct.pack_into("<I", data, 24, crc32c(data[28:], crc32c(data[:24])))

        for name in ("identity", "vote"):
            with self.subTest(file=name):
                self.assertIn("has version 99; this JobManager reads version 1", self.refused(name, raise_version))


@functools.cache
def expected_of_files():
    """What the job stored-files must have put out: windows that tumble, windows that hop, the newest row of each member."""
    rows = stored.good_events()
    groups = collections.defaultdict(list)
    for row in rows:
        groups[row["member"]].append(row)
    return (stored.windows(rows, 60_000, 60_000), stored.windows(rows, 90_000, 30_000),
            {member: stored.texts(stored.aggregate(group)) for member, group in groups.items()})


class StoredCluster(unittest.TestCase):
    def test_a_cluster_goes_on_where_an_older_release_left_it(self):
        for archive in archives_of("cluster"):
            with self.subTest(release=archive.parent.name):
                self.go_on(unpack(archive), OPTIONS, taskmanagers=2)

    def test_with_too_few_slots_jobs_go_on_at_another_parallelism(self):
        options = (*OPTIONS, "jobmanager.scheduler=adaptive", "jobmanager.adaptive-scheduler.resource-stabilization-timeout=0 s")
        for archive in archives_of("cluster"):
            with self.subTest(release=archive.parent.name):
                self.go_on(unpack(archive), options, taskmanagers=1)

    def go_on(self, folder, options, taskmanagers):
        stored.write_events(folder)
        with stored.addresses_to_oneself(), Cluster(taskmanagers=taskmanagers, slots=1, options=options, jobmanagers=3, folder=folder,
                                                    addresses=stored.ADDRESSES, joined=[stored.JOINED]) as cluster:
            jobs = {job["name"]: job for job in cluster.get("/jobs/overview")["jobs"]}
            self.assertEqual({name: jobs[f"stored-{name}"]["state"] for name in ("finished", "failed", "cancelled", "padding-0")},
                             {"finished": "FINISHED", "failed": "FAILED", "cancelled": "CANCELED", "padding-0": "FINISHED"})
            self.assertIn("divided by zero", cluster.get(f"/jobs/{jobs['stored-failed']['jid']}/exceptions")["root-exception"])
            for name in ("stored-files", "stored-large"):
                job = jobs[name]["jid"]
                try:
                    self.assertEqual(cluster.wait_state(job, "FINISHED", "FAILED", deadline_s=60), "FINISHED")
                except AssertionError as error:
                    raise AssertionError(f"{error}\n{cluster.get(f'/jobs/{job}/exceptions')['root-exception']}") from None
                self.assertIsNotNone(cluster.get(f"/jobs/{job}/checkpoints")["latest"]["restored"], "it began anew")
            parallelism = {vertex["parallelism"] for vertex in cluster.get(f"/jobs/{jobs['stored-files']['jid']}")["vertices"]}
            self.assertEqual(parallelism, {taskmanagers})
            self.check_files(cluster)
            self.check_large(cluster)
            self.check_counters(cluster, jobs["stored-files"]["jid"], jobs["stored-large"]["jid"])

    def check_counters(self, cluster, files, large):
        """Bad records and late rows of the time before are counted on: every row is in a window or late."""
        self.assertEqual(metric(cluster, "errors-skipped", files), stored.ROWS // stored.BAD_EVERY)
        late = metric(cluster, "late-records-dropped", large)
        self.assertGreater(late, 0)
        self.assertEqual(late + sum(row["how_many"] for row in read_rows(cluster.folder / "shortened")), stored.NUMBERS)

    def check_files(self, cluster):
        tumbled, hopped, members = expected_of_files()
        self.assertEqual(stored.read_windows(cluster.folder / "tumbled"), tumbled)
        self.assertEqual(stored.read_windows(cluster.folder / "hopped"), hopped)
        self.assertEqual(stored.printed(cluster.taskmanagers, "members"), members)

    def check_large(self, cluster):
        folder = cluster.folder
        self.assertEqual(sorted(row["n"] for row in read_rows(folder / "copied")), list(range(0, stored.NUMBERS, 50)))
        counts, totals = collections.Counter(), collections.Counter()
        for row in read_rows(folder / "counted"):
            counts[row["k"]] += row["how_many"]
            totals[row["k"]] += row["total"]
        expected = {k: range(k, stored.NUMBERS, stored.KEYS) for k in range(stored.KEYS)}
        self.assertEqual(counts, {k: len(numbers) for k, numbers in expected.items()})
        self.assertEqual(totals, {k: sum(numbers) for k, numbers in expected.items()})
        self.assertEqual(stored.printed(cluster.taskmanagers, "some"), {k: [str(counts[k]), str(totals[k])] for k in range(0, stored.KEYS, 100)})
        for path in folder.glob("*/.part-*"):
            self.fail(f"{path.name} was never published")


class StoredSql(unittest.TestCase):
    def test_a_job_and_the_catalog_go_on(self):
        for archive in archives_of("sql"):
            with self.subTest(release=archive.parent.name), Cluster(taskmanagers=1, slots=2, options=OPTIONS, folder=unpack(archive)) as cluster:
                (job,) = cluster.get("/jobs/overview")["jobs"]
                sql_state_job.STORED.check(self, cluster, job["jid"])
                self.assertIsNotNone(cluster.get(f"/jobs/{job['jid']}/checkpoints")["latest"]["restored"], "it began anew")
                self.assertEqual(cluster.weir("sql", "-e", "USE CATALOG cluster; SELECT * FROM answer").stdout, "+I[42]\n")


class StoredSavepoint(unittest.TestCase):
    def test_a_job_starts_from_it_at_another_parallelism(self):
        for archive in archives_of("savepoint"):
            with self.subTest(release=archive.parent.name), Cluster(taskmanagers=1, slots=3, options=OPTIONS, folder=unpack(archive)) as cluster:
                result = cluster.weir("run", "-d", "-p", "3", "-s", str(cluster.folder / "savepoint"), str(cluster.folder / "job.sql"))
                self.assertEqual(result.returncode, 0, result.stderr)
                self.assertNotRegex(result.stderr, "from now on|may not end up", "the script is unchanged")
                sql_state_job.STORED.check(self, cluster, result.stdout.strip())


class StoredConsole(unittest.TestCase):
    maxDiff = None

    def test_releases_events_alerts_bounds_and_history_are_as_they_were(self):
        for archive in archives_of("console"):
            with (self.subTest(release=archive.parent.name),
                  Cluster(taskmanagers=0, slots=4, options=(*OPTIONS, *stored_console.OPTIONS), folder=unpack(archive)) as cluster):
                for path, answer in json.loads(stored_console.reworded((cluster.folder / "answers.json").read_text())).items():
                    self.assertEqual(stored_console.as_far_as(cluster.get(path), answer), answer, path)
                self.assertNotIn("history_not_read", cluster.jobmanager.log_path.read_text())
                cluster.start_taskmanager()
                for name in stored_console.NAMES:
                    stored_console.check_past(self, cluster, name)
                    stored_console.go_on(self, cluster, name)


class StoredLocal(unittest.TestCase):
    def test_the_same_command_carries_out_the_swap_and_runs_the_rest(self) -> None:
        for archive in archives_of("local"):
            with self.subTest(release=archive.parent.name), stored_local.own_folder():
                with tarfile.open(archive) as files:
                    files.extractall(stored_local.FOLDER)
                stored_local.go_on(self)


class StoredStories(unittest.TestCase):
    """The tests are added below: two for each story."""

    @classmethod
    def setUpClass(cls):
        """Keeps the stories in one lane. Many use the same fixed port, so other lanes would only wait for it."""

    def go_on(self, story_class, has_log):
        for archive in archives_of(story_class.name):
            folder = unpack(archive)
            if not has_log:
                shutil.rmtree(folder / "jobmanager.data")
            with self.subTest(release=archive.parent.name), story_class(folder, OPTIONS) as story:
                story.go_on(self, has_log)


def add_story(story):
    for where, has_log in (("in_its_cluster", True), ("from_its_checkpoints_in_another", False)):
        def test(self, has_log=has_log):
            self.go_on(story, has_log)

        test.reads_kafka = story.reads_kafka
        setattr(StoredStories, f"test_{story.name}_{where}", large(test) if story.is_large else test)


for each in (stored_stories.STORIES + stored_sources.STORIES + stored_patterns.STORIES + stored_heirs.STORIES + stored_owing.STORIES
             + stored_joins.STORIES + stored_lake.STORIES + stored_changes.STORIES + stored_catalogs.STORIES + stored_mysql.STORIES):
    add_story(each)


class StoredProcess(unittest.TestCase):
    def test_fields_maps_timers_and_waiting_rows_go_on_at_another_parallelism(self):
        for archive in archives_of("process"):
            with self.subTest(release=archive.parent.name), stored_process.Watching(unpack(archive)) as cluster:
                shown = cluster.must("state", "show", cluster.folder / "savepoint", "cards")
                for words in ("seen", "$map", "$list", "$event_time_ms", "$due_ms"):
                    self.assertIn(words, shown)
                cluster.job = cluster.must("run", "-d", "-p", 3, "-s", cluster.folder / "savepoint", cluster.script())
                self.assertEqual(cluster.finish(stored_process.SAVED), stored_process.expected())


class StoredWarnings(unittest.TestCase):
    def test_the_cluster_log_and_a_savepoint_keep_warnings_and_causes(self) -> None:
        for archive in archives_of("warnings"):
            with self.subTest(release=archive.parent.name), Cluster(options=OPTIONS, folder=unpack(archive)) as cluster:
                self.assertEqual(warning_jobs.codes(cluster), ["values-rounded"])
                (failure,) = cluster.get("/jobs/logs/exceptions")["exceptionHistory"]["entries"]
                self.assertEqual(failure["failureLabels"], {"code": "bad-data"})
                job = warning_jobs.must(cluster, "run", "-d", "-s", cluster.folder / "savepoint", warning_jobs.script(cluster))
                self.assertEqual([(each["column"], each["inherited"]) for each in warning_jobs.records(cluster, job)], [("price", True)])


class StoredBackup(unittest.TestCase):
    def test_an_empty_cluster_resumes_its_job(self) -> None:
        for archive in archives_of("backup"):
            with self.subTest(release=archive.parent.name), Cluster(options=[*OPTIONS, "cluster.backup.enabled=true"], folder=unpack(archive)) as cluster:
                self.assertRegex(warning_jobs.must(cluster, "cluster", "restore", f"{stored.HERE}/checkpoints"), "prices .* resumes")
                cluster.write("next.csv", "milk,2\n").rename(cluster.folder / "in" / "b.csv")
                wait_for(lambda: len(read_rows(cluster.folder / "out")) > 1, "the new row is published")
                self.assertEqual(sorted(row["item"] for row in read_rows(cluster.folder / "out")), ["milk", "tea"])


class StoredKafkaJob(unittest.TestCase):
    def test_a_job_between_topics_goes_on_and_delivers_what_it_owes(self):
        # Each archive needs a broker of its own, so `make test-full` takes only the oldest and the last two.
        archives = archives_of("kafka")
        for archive in archives if SOAK else [archives[0], *archives[-2:]]:
            with self.subTest(release=archive.parent.name):
                self.go_on(unpack(archive), has_cursors=archive.parent.name != "0.1.0")

    def test_its_positions_tell_other_records_at_the_same_offsets(self):
        for archive in archives_of("kafka")[2:]:  # positions know their records from 0.3.0 on
            with self.subTest(release=archive.parent.name):
                self.refuse_other_records(unpack(archive))

    def refuse_other_records(self, folder):
        broker = kafka.Broker()
        self.addCleanup(broker.close)
        stored.make_topics(broker)
        stored.produce(broker, stored.SOURCE, stored.kafka_lines(0, stored.EARLY), stored.START_MS + 1)
        with Cluster(taskmanagers=0, slots=2, options=OPTIONS, folder=folder) as cluster:
            cluster.wait_registered(0)
            (job,) = cluster.get("/jobs/overview")["jobs"]
            for topic, group in stored.cursors(job["jid"]):
                broker.tool("commit", topic, group, "run=0 checkpoint=0")
            cluster.start_taskmanager({"STORED_SOURCE": broker.servers, "STORED_SINKS": broker.servers})
            wait_for(lambda: "are not those that were read" in str(cluster.get(f"/jobs/{job['jid']}/exceptions")), "the job refuses the topic", 60)

    def go_on(self, folder, has_cursors):
        """The brokers are others than the release had, with the same records in the source's topic."""
        broker = kafka.Broker()  # each release's job has the same topics
        self.addCleanup(broker.close)
        stored.make_topics(broker)
        end = stored.EARLY + stored.LATE
        stored.produce(broker, stored.SOURCE, stored.kafka_lines(0, end))
        with Cluster(taskmanagers=0, slots=2, options=OPTIONS, folder=folder) as cluster:
            readers = [kafka.Reader(broker, topic, folder) for topic in (stored.RESULTS, stored.NEWEST)]
            for reader in readers:
                self.addCleanup(reader.close)
            cluster.wait_registered(0)
            (job,) = cluster.get("/jobs/overview")["jobs"]
            for topic, group in stored.cursors(job["jid"]) if has_cursors else ():
                broker.tool("commit", topic, group, "run=0 checkpoint=0")
            cluster.start_taskmanager({"STORED_SOURCE": broker.servers, "STORED_SINKS": broker.servers})
            delivered = stored.KafkaResults(readers)
            delivered.wait(stored.kafka_rows(0, end))
            self.assertEqual(cluster.weir("cancel", job["jid"]).returncode, 0)
            cluster.wait_state(job["jid"], "CANCELED")
            delivered.wait(stored.kafka_rows(0, end))


if __name__ == "__main__":
    unittest.main()
