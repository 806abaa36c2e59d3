"""The topics that the everyday jobs read, and the sinks that they write. DuckDB reads the sinks back."""

import collections
import contextlib
import functools
import itertools
import json
import pathlib
import struct
import subprocess
from collections.abc import Callable, Iterable, Mapping
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import duck
import kafka
import servers
from cluster import wait_for
from everyday_inputs import PRODUCTS
from everyday_jobs import STEADY_S, Job
from peers_engines import FLINK_CONSUMER

PARTS = WARM_UP, MEASURED, LAST = "warm-up", "measured", "last"
TRANSFER_DEADLINE_S = 600


def create_table(name: str, columns: str, options: Mapping[str, object]) -> str:
    listed = ", ".join(f"'{key}' = '{value}'" for key, value in options.items())
    return f"CREATE TABLE {name} ({columns})\n    WITH ({listed});\n"


def concurrently(call: Callable[[str], Any], tables: Iterable[str]) -> list[Any]:
    """kafka-tool mostly waits for the broker."""
    with ThreadPoolExecutor(8) as pool:
        return list(pool.map(call, tables))


def create_topic(stack: contextlib.ExitStack, name: str, partitions: int) -> None:
    kafka.broker().tool("create", name, partitions)
    stack.callback(kafka.broker().tool, "resize", name, 0)


class Postgres:
    """The server starts when a job first needs it."""

    def __init__(self, stack: contextlib.ExitStack) -> None:
        self.stack = stack

    @functools.cached_property
    def port(self) -> int:
        return int(self.stack.enter_context(contextlib.closing(servers.Server("postgres", flags=["-c", "max_connections=300"]))).port)

    def sql(self, text: str) -> str:
        return str(servers.output_of(servers.psql(), "-XqAt", "-v", "ON_ERROR_STOP=1", f"host=127.0.0.1 port={self.port} user=postgres", stdin=text))

    def options(self, table: str) -> dict[str, object]:
        """Flink wants a password with a user, although this server asks for none."""
        return {"connector": "jdbc", "url": f"jdbc:postgresql://127.0.0.1:{self.port}/postgres", "table-name": table,
                "username": "postgres", "password": "unused"}

    def lookup_table(self) -> str:
        self.sql(f"""CREATE TABLE IF NOT EXISTS products (id bigint PRIMARY KEY, name text);
            INSERT INTO products SELECT id, 'product ' || id FROM generate_series(0, {PRODUCTS - 50}) id ON CONFLICT DO NOTHING""")
        cache = {"lookup.cache": "PARTIAL", "lookup.partial-cache.max-rows": 2 * PRODUCTS, "lookup.partial-cache.expire-after-write": "1 h"}
        return create_table("products", "id BIGINT, name STRING", self.options("products") | cache)


class Input:
    """A job's records, in a file for each table and part. The part LAST has the last record of each
    partition. A job ends when it gets these, so until then it runs like one with endless input."""

    def __init__(self, job: Job, folder: pathlib.Path, scale: float, partitions: int) -> None:
        self.job, self.folder, self.partitions = job, folder, partitions
        self.counts: collections.Counter[tuple[str, str, int]] = collections.Counter()  # by table, part and partition
        warm_up = job.warm_up if job.is_steady else round(job.warm_up * scale)
        size = warm_up + round(job.records * scale)
        held: dict[tuple[str, int], tuple[str, str | bytes]] = {}
        with contextlib.ExitStack() as stack:
            files = {(table, part): stack.enter_context(self.path(table, part).open("wb")) for table in job.sources for part in PARTS}

            def write(table: str, partition: int, part: str, value: str | bytes) -> None:
                files[table, part].write(b"%d\t%s\n" % (partition, value.encode() if isinstance(value, str) else value))
                self.counts[table, part, partition] += 1

            for number, (table, key, value) in enumerate(itertools.islice(job.stream(size), size)):
                place = table, key % partitions
                if place in held:
                    write(*place, *held[place])
                held[place] = WARM_UP if number < warm_up else MEASURED, value
            for place, (_, value) in held.items():
                write(*place, LAST, value)
        self.records = sum(count for (_, part, _), count in self.counts.items() if part == MEASURED)

    def path(self, table: str, part: str) -> pathlib.Path:
        return self.folder / f"{table}.{part}"

    def offsets_after(self, table: str, part: str) -> list[int]:
        return [sum(self.counts[table, fed, partition] for fed in PARTS[:PARTS.index(part) + 1]) for partition in range(self.partitions)]


class Sources:
    """The topics of one run. `name` is their prefix and their consumer group."""

    def __init__(self, stack: contextlib.ExitStack, name: str, data: Input) -> None:
        self.name, self.data, self.broker = name, data, kafka.broker()
        self.topics = {table: f"{name}-{table}" for table in data.job.sources}
        concurrently(lambda topic: create_topic(stack, topic, data.partitions), self.topics.values())

    def definition(self, table: str) -> str:
        columns = self.data.job.sources[table]
        ends = ";".join(f"partition:{partition},offset:{end}" for partition, end in enumerate(self.data.offsets_after(table, LAST)))
        properties = {"bootstrap.servers": self.broker.servers, "group.id": self.name, **FLINK_CONSUMER}
        return create_table(table, columns, {
            "connector": "kafka", "topic": self.topics[table], "format": "debezium-json" if "PRIMARY KEY" in columns else self.data.job.format,
            "scan.startup.mode": "earliest-offset", "scan.bounded.mode": "specific-offsets", "scan.bounded.specific-offsets": ends,
            **{f"properties.{key}": value for key, value in properties.items()}})

    def feed(self, part: str, is_paced: bool = False) -> None:
        rate = self.data.job.records / STEADY_S if is_paced else 0

        def produce(table: str) -> None:
            with self.data.path(table, part).open("rb") as lines:
                subprocess.run([kafka.TOOL, "produce", self.broker.servers, self.topics[table], str(rate)], stdin=lines, check=True,
                               timeout=TRANSFER_DEADLINE_S + (self.data.records / rate if rate else 0))

        concurrently(produce, self.topics)

    def is_committed(self, part: str) -> bool:
        """Whether the consumer group is at the end of the part. Weir commits right after each checkpoint."""
        def has_reached(table: str) -> bool:
            committed = {int(partition): max(int(offset), 0) for partition, offset, _ in self.broker.tool("committed", self.topics[table], self.name)}
            return committed == dict(enumerate(self.data.offsets_after(table, part)))

        return all(concurrently(has_reached, self.topics))

    def is_in_flink_checkpoint(self, part: str, folder: pathlib.Path) -> bool:
        """An idle Flink commits its offsets up to 10 s late, so this looks in the checkpoint itself.
        Its metadata has each split as a topic, a partition and the next offset."""
        try:
            metadata = (folder / "_metadata").read_bytes()
        except FileNotFoundError:  # a newer checkpoint has replaced it
            return False
        return all(topic.encode() + struct.pack(">iq", partition, offset) in metadata
                   for table, topic in self.topics.items() for partition, offset in enumerate(self.data.offsets_after(table, part)) if offset)


class Sink:
    """`name` is that of the topic, table or folder, and of the DuckDB table that gets the final rows."""

    options: dict[str, object]

    def __init__(self, name: str, data: Input) -> None:
        self.name, self.job, self.path = name, data.job, data.folder / name
        self.columns = self.job.columns + (f", PRIMARY KEY ({self.job.key}) NOT ENFORCED" if self.job.key else "")

    def position(self) -> int:
        """A number that is cheap to get, and rises while the job writes."""
        raise NotImplementedError

    def written(self) -> int:
        return self.position()

    def export(self) -> str:
        """Returns DuckDB's query for the final rows."""
        raise NotImplementedError

    def read_back(self) -> int:
        duck.ask(f"CREATE TABLE {self.name} ({self.job.columns})")
        return int(duck.ask(f"INSERT INTO {self.name} {self.export()}")[0][0])


class TopicSink(Sink):
    def __init__(self, stack: contextlib.ExitStack, name: str, data: Input) -> None:
        super().__init__(name, data)
        self.broker = kafka.broker()
        create_topic(stack, name, min(data.partitions, 4))
        # The engines' producers have different defaults.
        self.options = {"topic": name, "properties.bootstrap.servers": self.broker.servers, "sink.delivery-guarantee": "at-least-once",
                        "properties.compression.type": "lz4", "properties.linger.ms": 20, "properties.batch.size": 262144}
        if self.job.key:
            self.options |= {"connector": "upsert-kafka", "key.format": "json", "value.format": "json",
                             "sink.buffer-flush.max-rows": 10_000, "sink.buffer-flush.interval": "1 s"}
        else:
            self.options |= {"connector": "kafka", "format": "json"}
        if self.job.sink == "exactly-once":
            self.options |= {"sink.delivery-guarantee": "exactly-once", "sink.transactional-id-prefix": name,
                             "properties.transaction.timeout.ms": 600_000, "properties.compression.type": "zstd"}

    def position(self) -> int:
        return sum(int(high) for *_, high in self.broker.tool("offsets", self.name))

    def written(self) -> int:
        """The markers of transactions have offsets too, so there the records are counted."""
        if self.job.sink != "exactly-once":
            return self.position()
        wait_for(lambda: all(stable == high for *_, stable, high in self.broker.tool("offsets", self.name)), "the sink's transactions end")
        return int(self.broker.tool("count", self.name)[0][0])

    def export(self) -> str:
        missing = self.written()
        with contextlib.closing(kafka.Reader(self.broker, self.name, self.path.parent)) as reader, reader.path.open("rb") as lines:
            def is_read() -> bool:
                nonlocal missing
                missing -= lines.read().count(b"\n")
                return missing <= 0

            wait_for(is_read, "the sink's topic is read to its end", 30 + missing / 20_000)
        records = f"""read_csv('{reader.path}', delim = '\t', quote = '', escape = '', nullstr = '\\N', header = false, auto_detect = false,
            columns = {{part: 'INT', position: 'BIGINT', arrival: 'BIGINT', key: 'TEXT', value: 'TEXT'}})"""
        if self.job.key:
            records = f"(FROM (FROM {records} QUALIFY position = max(position) OVER (PARTITION BY part, key)) WHERE value IS NOT NULL)"
        return f"SELECT unnest(value::JSON::STRUCT({self.job.columns})) FROM {records}"


class PostgresSink(Sink):
    """A trigger counts the written rows, because the server's own statistics lag by seconds."""

    def __init__(self, postgres: Postgres, name: str, data: Input) -> None:
        super().__init__(name, data)
        self.postgres = postgres
        self.options = postgres.options(name) | {"sink.buffer-flush.max-rows": 1000, "sink.buffer-flush.interval": "1 s"}
        postgres.sql(f"""CREATE TABLE {name} ({self.job.columns.replace('STRING', 'text')}, PRIMARY KEY ({self.job.key}));
            CREATE SEQUENCE {name}_writes;
            CREATE FUNCTION {name}_count() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM nextval('{name}_writes'); RETURN NULL; END $$;
            CREATE TRIGGER counted AFTER INSERT OR UPDATE OR DELETE ON {name} FOR EACH ROW EXECUTE FUNCTION {name}_count()""")

    def position(self) -> int:
        return int(self.postgres.sql(f"SELECT last_value * is_called::int FROM {self.name}_writes"))

    def export(self) -> str:
        self.path.write_text(self.postgres.sql(f"COPY {self.name} TO STDOUT (FORMAT csv, HEADER)"))
        return f"FROM read_csv('{self.path}', header = true, delim = ',', all_varchar = true)"


class ParquetSink(Sink):
    """Flink closes its Parquet files at each checkpoint. The rollover interval makes Weir do the same."""

    def __init__(self, name: str, data: Input) -> None:
        super().__init__(name, data)
        self.options = {"connector": "filesystem", "path": f"file://{self.path}", "format": "parquet", "parquet.compression": "SNAPPY",
                        "sink.rolling-policy.rollover-interval": "1 ms"}

    def position(self) -> int:
        return int(duck.ask(f"SELECT count(*) {self.export()}")[0][0]) if any(self.path.glob("part-*")) else 0

    def export(self) -> str:
        return f"FROM read_parquet('{self.path}/part-*')"


def create_sink(stack: contextlib.ExitStack, postgres: Postgres, name: str, data: Input) -> Sink:
    if data.job.sink == "postgres":
        return PostgresSink(postgres, name, data)
    return ParquetSink(name, data) if data.job.sink == "parquet" else TopicSink(stack, name, data)


def compute_expected(data: Input) -> str:
    """Runs the job's query in DuckDB over the final rows of its changelogs, and returns the name of the result."""
    for table, columns in data.job.sources.items():
        changes = (json.loads(line.split(b"\t")[1]) for part in PARTS for line in data.path(table, part).read_bytes().splitlines())
        rows = {(change["after"] or change["before"])["id"]: change["after"] for change in changes}
        path = data.folder / f"{table}.json"
        path.write_text(json.dumps(list(filter(None, rows.values()))))
        duck.ask(f"CREATE TABLE {table} ({columns.replace(' NOT ENFORCED', '')}); INSERT INTO {table} BY NAME FROM '{path}'")
    duck.ask(f"CREATE TABLE expected AS {data.job.query}")
    return "expected"


def difference(ours: str, theirs: str) -> str:
    """Describes how the rows of two sinks that were read back differ. Empty if they are equal."""
    found = []
    for word, left, right in (("extra", ours, theirs), ("missing", theirs, ours)):
        if rows := duck.ask(f"SELECT count(*) OVER (), r::TEXT FROM (FROM {left} EXCEPT ALL FROM {right}) r ORDER BY r LIMIT 2"):
            found.append(f"{rows[0][0]:,} {word} rows, such as {' and '.join(text for _, text in rows)}")
    return "; ".join(found)
