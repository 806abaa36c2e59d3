"""One life on a real cluster: a job or a materialized view that a user edits, scales and rolls back."""

import abc
import collections
import copy
import json
import pathlib
import random
import re
import threading
from collections.abc import Mapping, Sequence

import kafka
import views
from change_model import DEFINITIONS, Editor, Oracle, Query, Result, draw_batch
from cluster import Cluster, wait_for
from kafka_drivers import Driver

PARTITIONS = 2
COMMAND_S = 120
STEP_WEIGHTS = {"comment": 3, "rewrite": 4, "new column": 2, "new function": 1, "dropped column": 1, "redefine": 3, "scale": 4, "rollback": 2, "expire": 3}
SETTINGS = {"parallelism.default": 1, "execution.checkpointing.interval": "1 s", "restart-strategy.type": "fixed-delay",
            "restart-strategy.fixed-delay.attempts": 10, "restart-strategy.fixed-delay.delay": "100 ms"}
MINI_BATCH = {"table.exec.mini-batch.enabled": "true", "table.exec.mini-batch.allow-latency": "5 s", "table.exec.mini-batch.size": 1000}
SINK_BUFFER = "'sink.buffer-flush.interval' = '5 s', 'sink.buffer-flush.max-rows' = '3', "
AUTOSCALER = {"job.autoscaler.enabled": "true", "job.autoscaler.stabilization.interval": "3 s", "job.autoscaler.metrics.window": "2 s",
              "job.autoscaler.vertex.min-parallelism": 2, "job.autoscaler.vertex.max-parallelism": 2}
RESTARTS = re.compile(r"`(c\d+)` restarts")


class Topics:
    """The Kafka clients that the threads of all lives share. All jobs write one output topic."""

    def __init__(self, broker: kafka.Broker) -> None:
        self.servers = broker.servers
        self.output = broker.topic("results")
        self.reader = kafka.Reader(broker, self.output, broker.folder)
        self.results: dict[int, Result] = collections.defaultdict(dict)  # by seed
        self.disorder: dict[int, str] = {}  # each seed's first change that deletes a row or goes back to an older one
        self.rewound: dict[int, set[int]] = collections.defaultdict(set)  # by seed, the keys whose next change may go back
        self.driver = Driver("java", broker.servers)
        self.lock = threading.Lock()
        self.order("open", "lives")

    def close(self) -> None:
        self.driver.close()
        self.reader.close()

    def result(self, seed: int) -> Result:
        with self.lock:
            for *_, key, value in self.reader.records():
                fields = json.loads(key)
                rows, row = self.results[fields["seed"]], {"k": fields["k"], **json.loads(value or "{}")}
                before = rows.get(row["k"], {})
                if not value or (row["n"] < before.get("n", 0) and row["k"] not in self.rewound[fields["seed"]]):
                    self.disorder.setdefault(fields["seed"], f"{row} follows {before}")
                self.rewound[fields["seed"]].discard(row["k"])
                rows[row["k"]] = row
            self.reader.read.clear()
            assert seed not in self.disorder, f"changes are out of order: {self.disorder[seed]}"
            return dict(self.results[seed])

    def expect_older_rows(self, seed: int) -> None:
        with self.lock:
            self.rewound[seed] = set(self.results[seed])

    def order(self, *words: object, lines: Sequence[str] = ()) -> None:
        with self.lock:
            self.driver.order(*words, lines=lines)


class Life(abc.ABC):
    """A broken rule raises an AssertionError. Each step begins after all input has been checkpointed."""

    kind: str

    def __init__(self, seed: int, cluster: Cluster, topics: Topics) -> None:
        self.seed, self.cluster, self.topics = seed, cluster, topics
        self.name = f"life{seed}"
        self.dice = random.Random(seed)
        self.steps = random.Random(f"steps {seed}")  # a refusal does not change the later steps
        self.editor = Editor(self.dice)
        self.is_stored = self.dice.random() < 0.75  # its definition is in the cluster's catalog, not in its script
        self.is_updating = self.dice.random() < 0.15
        self.is_autoscaled = self.is_stored and seed % 5 == 0
        self.definition = DEFINITIONS[0]  # the current one, which the running query may not have
        self.oracle = Oracle(Query(dict(self.editor.new_column() for _ in range(self.dice.randint(1, 3))), self.definition))
        self.history = [self.oracle.query]
        self.left_states: dict[int, Oracle] = {}  # with which each release of a job has ended
        self.stale_keys: set[int] = set()  # that a rewind has left in the table, as its plan said
        self.expired = 0  # records of each partition
        self.log: list[str] = []
        self.tally: collections.Counter[str] = collections.Counter()

    @abc.abstractmethod
    def statement(self, query: Query, source: str) -> str: ...

    @abc.abstractmethod
    def job_id(self) -> str: ...

    @abc.abstractmethod
    def read(self) -> Result: ...

    @abc.abstractmethod
    def deploy(self, query: Query) -> bool:
        """Updates the oracle, or returns False if the old query keeps running."""

    @abc.abstractmethod
    def roll_back(self, query: Query) -> bool:
        """Like deploy, for a query in `history`."""

    @abc.abstractmethod
    def await_deployment(self) -> None: ...

    def cancel_rebuild(self) -> None:
        """Ends a view's rebuild that waits for a manual switch."""

    def weir(self, *words: object) -> tuple[bool, str]:
        done = self.cluster.weir(*map(str, words), timeout_s=COMMAND_S)
        output = (done.stdout + done.stderr).strip()
        self.log.append(f"$ weir {' '.join(map(str, words))}\n{output}".strip())
        assert done.returncode in (0, 1), f"weir exited with {done.returncode}"
        return done.returncode == 0, output

    def must(self, *words: object) -> None:
        assert self.weir(*words)[0], f"weir {words[0]} failed"

    def create_table(self) -> str:
        return (f"CREATE TABLE {self.name}_topic (id BIGINT, k INT, x BIGINT) WITH ('connector' = 'kafka', 'topic' = '{self.name}', "
                f"'properties.bootstrap.servers' = '{self.topics.servers}', 'scan.startup.mode' = 'earliest-offset', 'format' = 'json');")

    def create_view(self) -> str:
        return f"CREATE VIEW {self.name}_input AS {self.definition.sql(f'{self.name}_topic')};"

    def write_script(self, query: Query, settings: Mapping[str, object]) -> pathlib.Path:
        """Each version has another comment."""
        source = f"cluster.default_database.{self.name}_input" if self.is_stored else f"{self.name}_input"
        if self.is_updating:
            source = f"(SELECT id, k, MAX(x) AS x FROM {source} GROUP BY id, k)"
        lines = [] if self.is_stored else [self.create_table(), self.create_view()]
        lines.append(self.statement(query, source))
        self.log += [*lines[1:-1], lines[-1].splitlines()[-1]]
        if self.seed % 3 == 0:
            settings = {**settings, **MINI_BATCH}
        head = [f"SET '{key}' = '{value}';" for key, value in settings.items()]
        return self.cluster.write(f"{self.name}/job.sql", "\n".join([*head, f"-- revision {len(self.log)}", *lines]))

    def command(self, query: Query, *alternative: str) -> list[object]:
        """The words that deploy the query, with `weir apply` or with the alternative command."""
        path = self.write_script(query, SETTINGS)
        return ["apply", path.parent, "--project", self.name] if self.dice.random() < 0.5 else [*alternative, path]

    def start(self) -> None:
        self.topics.order("create", self.name, PARTITIONS, 1)
        self.feed(runs=8)
        if self.is_stored:
            self.must("sql", "-e", f"USE CATALOG cluster; {self.create_table()} {self.create_view()}")
        if self.is_autoscaled:
            self.start_autoscaled()
        else:
            self.must(*self.command(self.oracle.query, "run", "-d"))
        self.await_deployment()

    def start_autoscaled(self) -> None:
        """Changes the catalog while the autoscaler is still measuring."""
        self.must("run", "-d", self.write_script(self.oracle.query, SETTINGS | AUTOSCALER))
        self.redefine()
        if self.parallelism(self.name) == 1:
            self.count("autoscaled after a catalog change")
        wait_for(lambda: self.parallelism(self.name) == 2, "the autoscaler scales up")
        self.log.append("--- the autoscaler has scaled up")
        self.feed()

    def parallelism(self, job: str) -> int:
        return max(vertex["parallelism"] for vertex in self.cluster.get(f"/jobs/{job}")["vertices"])

    def feed(self, runs: int = 1) -> None:
        records = draw_batch(self.dice, len(self.oracle.produced), runs)
        for partition in range(PARTITIONS):
            lines = [f"1\t\\N\t{json.dumps(record._asdict())}" for record in records if record.k % PARTITIONS == partition]
            self.topics.order("send", "lives", self.name, partition, len(lines), lines=lines)
        self.oracle.feed(records)

    def compare(self) -> None:
        expected = self.oracle.result()
        progress = ("newest", "n") if self.is_updating else ("newest",)  # a second shuffle reorders a key's records
        found: Result = {}

        def has_caught_up() -> bool:
            nonlocal found
            found = {key: row for key, row in self.read().items() if key not in self.stale_keys}
            return all(found.get(key, {}).get(name) == row[name] for key, row in expected.items() for name in progress)

        try:
            wait_for(has_caught_up, "the result covers all input")
        finally:
            if found != expected:
                self.weir("status", self.job_id())
                self.log += [f"expected {row}\nfound    {found.get(key)}" for key, row in expected.items() if found.get(key) != row][:1]
        assert found == expected, "wrong result"

    def step(self) -> None:
        (kind,) = self.steps.choices(list(STEP_WEIGHTS), list(STEP_WEIGHTS.values()))
        self.log.append(f"--- {kind}")
        if kind == "redefine":
            self.redefine()
        elif kind == "expire":
            self.expire()
        elif kind == "scale" and not self.is_autoscaled:  # the autoscaler would undo it
            self.scale()
        else:
            self.change(kind)
        self.feed()

    def count(self, event: str) -> None:
        self.tally[f"{self.kind}: {event}"] += 1

    def redefine(self) -> None:
        self.definition = self.dice.choice([other for other in DEFINITIONS if other != self.definition])
        self.store_definition()

    def store_definition(self) -> None:
        if self.is_stored:
            self.must("sql", "-e", f"USE CATALOG cluster; DROP VIEW {self.name}_input; {self.create_view()}")

    def expire(self) -> None:
        end = len(self.oracle.produced) // PARTITIONS
        self.expired = self.dice.choice([self.expired + 1, (self.expired + end) // 2, end])
        self.log.append(f"each partition now begins at {self.expired} of {end}")
        for partition in range(PARTITIONS):
            self.topics.order("expire", self.name, partition, self.expired)

    def scale(self) -> None:
        before = self.parallelism(self.job_id())
        self.must("rescale", self.job_id(), "-p", self.dice.choice([other for other in (1, 2, 3) if other != before]))
        self.await_deployment()
        is_stale = self.is_stored and self.definition != self.oracle.query.definition
        self.count("scale from 1 after a catalog change" if before == 1 and is_stale else "scale")

    def change(self, kind: str) -> None:
        before = self.oracle.query
        if kind == "rollback" and len(self.history) > 1:
            is_accepted = self.roll_back(self.dice.choice(self.history[:-1]))
        else:
            query = Query(self.editor.edit(kind, before.columns), self.definition)
            kind = "comment" if query == before else "new definition" if query.columns == before.columns else kind
            is_accepted = self.deploy(query)
            assert is_accepted or query != before, "an unchanged query was refused"
        self.count(kind if is_accepted else f"{kind}, refused")
        if is_accepted:
            self.history.append(self.oracle.query)


class JobLife(Life):
    kind = "job"

    def __init__(self, seed: int, cluster: Cluster, topics: Topics) -> None:
        super().__init__(seed, cluster, topics)
        self.releases: dict[int, Query] = {}

    def statement(self, query: Query, source: str) -> str:
        columns = ", ".join(f"{name} BIGINT" for name in ("newest", "n", *query.columns))
        return (f"SET 'pipeline.name' = '{self.name}'; CREATE TABLE sink (seed BIGINT, k INT, {columns}, PRIMARY KEY (seed, k) NOT ENFORCED) WITH ("
                f"'connector' = 'upsert-kafka', 'topic' = '{self.topics.output}', 'properties.bootstrap.servers' = '{self.topics.servers}', "
                "'key.format' = 'json', 'value.format' = 'json', 'value.fields-include' = 'EXCEPT_KEY', "
                f"{SINK_BUFFER if self.seed % 4 == 1 else ''}'sink.delivery-guarantee' = 'exactly-once', 'sink.transactional-id-prefix' = '{self.name}');\n"
                f"INSERT INTO sink SELECT {self.seed}, * FROM ({query.sql(source)});")

    def job_id(self) -> str:
        return self.name

    def read(self) -> Result:
        return self.topics.result(self.seed)

    def await_deployment(self) -> None:
        self.releases[self.cluster.get(f"/jobs/{self.name}/releases")["current"]] = self.oracle.query

    def deploy(self, query: Query) -> bool:
        return self.release(query, self.command(query, "release", self.name))

    def roll_back(self, query: Query) -> bool:
        numbers = [number for number, released in self.releases.items() if released == query and number < max(self.releases)]
        return self.release(query, ["release", self.name, "--back", self.dice.choice(numbers)])

    def release(self, query: Query, words: list[object]) -> bool:
        """A column may restart only after a refusal has named it, and the user has passed -n."""
        is_accepted, output = self.weir(*words)
        loses_all = "GROUP_AGG by (k) starts empty" in output  # An upstream step may still name single columns.
        restarted = [] if is_accepted or loses_all else RESTARTS.findall(output)
        if restarted and self.dice.random() < 0.7:
            self.must(*words, "-n")
            self.count("named restart")
        elif not is_accepted:
            assert re.search(r"\s-n\b|--allow-non-restored-state", output), "the command failed, but not because of state"
            return False
        self.left_states[max(self.releases)] = copy.deepcopy(self.oracle)
        self.oracle.release(query, restarted)
        self.await_deployment()
        return True


class ViewLife(Life):
    kind = "view"

    def statement(self, query: Query, source: str) -> str:
        return f"CREATE OR REPLACE MATERIALIZED VIEW {self.name} AS {query.sql(source)};"

    def job_id(self) -> str:
        return str(views.status(self.cluster, self.name)["jobId"])

    def read(self) -> Result:
        status, text = self.cluster.http("GET", f"/views/{self.name}")
        return {row["k"]: row for row in json.loads(text)["rows"]} if status == 200 else {}

    def await_deployment(self) -> None:
        wait_for(lambda: views.status(self.cluster, self.name)["status"] == "RUNNING", "a running job serves the view")

    def cancel_rebuild(self) -> None:
        serving = self.job_id()
        for job in self.cluster.get("/jobs/overview")["jobs"]:
            if job["name"] == self.name and job["jid"] != serving and job["end-time"] < 0:
                self.must("cancel", job["jid"])

    def deploy(self, query: Query) -> bool:
        """A rebuild that asks for ALTER ... SWITCH counts as refused, and keeps running."""
        old = self.job_id()
        self.must(*self.command(query, "run", "-d"))

        def is_decided() -> bool:
            status = views.status(self.cluster, self.name)
            return bool(status["jobId"] != old or "SWITCH" in (status["next"] or ""))

        try:
            wait_for(is_decided, "the view switches, or says that it will not", 60)
        finally:
            self.log.append(str(views.status(self.cluster, self.name)))
        if self.expired:
            self.count("unchanged after expiry" if query == self.oracle.query else "edited after expiry")
        if self.job_id() == old:
            assert self.expired, "the view does not switch, although its topic is complete"
            return False
        self.oracle.rebuild(query)
        return True

    def roll_back(self, query: Query) -> bool:
        return self.deploy(Query(query.columns, self.definition))
