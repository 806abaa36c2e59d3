"""The kit's behaviours of sources."""

import kit_values
from kit import ADAPTIVE, Stand
from servers import soak_only

COLUMNS = {"k": "BIGINT", "v": "BIGINT"}


class Scan(Stand):
    """A source that reads what is there, and ends."""

    key = "k"

    def reading(self, target, more=None):
        return [self.outside(target, more), self.files("taken", target.columns), "INSERT INTO taken SELECT * FROM outside;"]

    def take(self, target, rows):
        self.write(target, rows)
        self.finish(self.reading(target))

    def test_every_type_is_read_unchanged(self):
        self.start()
        columns, rows = kit_values.hard_table(self.types)
        self.take(self.target(columns, self.key), rows)
        self.assert_same_rows(self.in_files("taken", columns), rows)

    @soak_only
    def test_a_wrong_option_is_named(self):
        self.start()
        target = self.target(COLUMNS, self.key)
        for options, pattern in self.wrong_options(target):
            with self.subTest(options=options):
                self.fails(self.reading(target, options), pattern)

    def test_the_password_is_shown_nowhere(self):
        self.start()
        target = self.target(COLUMNS, self.key)
        self.assert_password_hidden(self.reading(target, self.secret_options(target)))


class Stream(Scan):
    """A source without end, which loses nothing that the description's `write` has stored."""

    key = None
    repeats = True  # the sender may deliver a message again
    keeps_messages = True  # while no job runs
    written = 0

    def await_listening(self):
        """Returns once the server keeps messages for the job."""
        self.await_checkpoint()

    def take(self, target, rows):
        self.submit(self.reading(target))
        self.await_listening()
        self.write(target, rows)
        self.until(lambda: len(self.in_files("taken", target.columns)) >= len(rows), "the rows are read")

    def stream(self, settings=None):
        self.streamed = self.target(COLUMNS, self.key)
        self.submit(self.reading(self.streamed), settings)
        self.await_listening()

    def feed(self, count=2000):
        self.write(self.streamed, [{"k": k, "v": 3 * k} for k in range(self.written, self.written + count)])
        self.written += count

    def judge(self):
        self.feed()
        expected = {(k, 3 * k) for k in range(self.written)}
        self.until(lambda: {(row["k"], row["v"]) for row in self.in_files("taken", COLUMNS)} == expected, "every row is read")
        self.cancel()
        if not self.repeats:
            self.assertEqual(len(self.in_files("taken", COLUMNS)), self.written)

    def test_kills_with_changing_parallelism(self):
        taskmanager = self.start(ADAPTIVE, slots=1)
        self.stream({"parallelism.default": 3})
        for slots in (3, 2, 2):
            self.feed()
            self.await_checkpoint()
            self.feed()
            taskmanager.kill()
            taskmanager = self.add_taskmanager(slots=slots)
        self.judge()

    @soak_only
    def test_a_savepoint_loses_nothing(self):
        self.start(slots=3)
        self.stream({"parallelism.default": 2})
        for parallelism in (3, 1):
            self.feed()
            savepoint = self.stop_job()
            if self.keeps_messages:
                self.feed()
            self.resume_job(savepoint, parallelism)
            self.await_checkpoint()
        self.judge()

    def test_an_outage_costs_no_restart(self):
        self.start()
        self.stream()
        self.feed()
        self.take_server_down()
        self.await_waiting()
        self.await_checkpoint()
        self.server.start()
        self.judge()
        self.assertEqual(self.restarts(), 0)

    @soak_only
    def test_cancelling_beside_a_frozen_server_leaves_nothing_behind(self):
        self.start()
        footprints = []
        for _ in range(10):
            self.stream()
            self.server.freeze()
            self.cancel("--now")
            self.server.thaw()
            footprints.append(self.footprint())
        self.until(lambda: self.footprint() <= footprints[0], f"threads and descriptors are as few as at first: {footprints}")
