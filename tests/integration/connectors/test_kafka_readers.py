"""Weir's own Kafka reader and librdkafka give the same rows, which are those that the producers wrote.

WEIR_KAFKA_RECORDS and WEIR_KAFKA_SEED set the size and the seed of the long test. On a busy machine ten million records need run.py's --patience."""

import itertools
import os
import random
import sys
import unittest

import kafka
from kafka_drivers import CODECS, Brokers, batches_of
from kafka_ledger import BOUNDED, READERS, SEGMENT_MS, Jobs, Writer, compact
from servers import large

RECORDS = int(os.environ.get("WEIR_KAFKA_RECORDS", "10000000"))
SEED = int(os.environ.get("WEIR_KAFKA_SEED", "1"))
DISCOVERY = {"scan.topic-partition-discovery.interval": "200 ms"}


class Traffic:
    """Writers take turns at random, so that their transactions interleave with each other and with plain batches."""

    def __init__(self, writers, records, batch_max):
        self.writers, self.records, self.batch_max = writers, records, batch_max
        self.random = records.random
        self.turns = []
        self.aborted = 0

    def write(self, count, partitions, keyed=False):
        """`partitions` has the number of partitions of each topic. Transactions may stay open."""
        places = [(topic, partition) for topic, number in partitions.items() for partition in range(number)]
        while count > 0:
            self.turns = self.turns or self.random.sample(self.writers, len(self.writers))
            writer = self.turns.pop()
            for _ in range(self.random.randint(1, 3)):
                size = int(self.batch_max ** self.random.random())
                writer.send(*self.random.choice(places), self.records.take(size, keyed))
                count -= size
            if self.random.random() < 0.6:
                self.end(writer)

    def end(self, writer):
        commit = self.random.random() < 0.6
        self.aborted += 0 if commit else len(writer.pending)
        writer.end(commit)

    def end_all(self):
        for writer in self.writers:
            self.end(writer)


class Mixed(Jobs):
    def check_input(self, broker, partitions, traffic):
        batches = [batch for topic, count in partitions.items() for partition in range(count) for batch in batches_of(broker, topic, partition)]
        self.assertEqual({batch.codec for batch in batches}, set(CODECS))
        self.assertGreater(traffic.aborted, 0)
        self.assertTrue(any(batch.is_control for batch in batches))
        return batches


class Quick(Mixed):
    def test_both_readers_give_the_rows_of_the_ledger(self):
        broker = kafka.broker()
        self.begin(broker.servers, slots=8)
        drivers = [self.driver("java"), self.driver("librdkafka")]
        topic = broker.topic("mixed", 2)
        running = [self.submit(reader, topic, DISCOVERY, parallelism=2, restarts=10) for reader in READERS]
        writers = [Writer(driver, self.ledger, codec, transactional=driver.client == "java" and codec in ("none", "lz4", "zstd"))
                   for driver in drivers for codec in CODECS]
        traffic = Traffic(writers, self.records, batch_max=300)
        traffic.write(2000, {topic: 2})
        broker.tool("resize", topic, 3)
        self.cluster.taskmanagers[0].kill()
        self.cluster.start_taskmanager()
        traffic.write(2000, {topic: 3})
        traffic.end_all()
        self.check_input(broker, {topic: 3}, traffic)
        for job in running:
            self.check_stopped(job)
        for job in [self.submit(reader, topic, {**BOUNDED, "value.format": "json"}) for reader in READERS]:
            self.check_finished(job, lambda line: b'"v":null' not in line)  # in JSON a record without value is no row


@large
class Long(Mixed):
    ROUNDS = 20

    def test_both_readers_give_the_rows_of_the_ledger_while_the_brokers_change(self):
        print(f"WEIR_KAFKA_RECORDS={RECORDS} WEIR_KAFKA_SEED={SEED}", file=sys.stderr)
        self.brokers = brokers = Brokers()
        self.addCleanup(brokers.close)
        self.begin(brokers.servers, taskmanagers=2, slots=3, seed=SEED)
        self.random = random.Random(SEED)
        writers = [Writer(driver, self.ledger, codec, transactional) for driver, codec, transactional in
                   itertools.product([brokers.java, self.driver("librdkafka")], CODECS, [False, True])]
        traffic = Traffic(writers, self.records, batch_max=min(max(RECORDS // 200, 100), 20_000))
        compacted = brokers.topic("compacted", 3, min_insync_replicas=2, segment_ms=SEGMENT_MS)
        self.partitions = {compacted: 3, brokers.topic("plain", 2, min_insync_replicas=2, segment_bytes=16 << 20): 2}

        traffic.write(RECORDS // 10, {compacted: 3}, keyed=True)
        traffic.end_all()
        before = self.ledger.count
        compact(brokers, writers[0], compacted, 3)
        self.assertLess(self.ledger.count, before)

        jobs = [self.submit(reader, ";".join(self.partitions), DISCOVERY, parallelism=3, restarts=10, interval="500 ms") for reader in READERS]
        for number in range(self.ROUNDS):
            self.disturb(number, jobs)
            traffic.write(RECORDS * 9 // 10 // self.ROUNDS, self.partitions)
        traffic.end_all()

        for job in jobs:
            self.check_stopped(job, deadline_s=300)
            # Only the killed TaskManagers may have restarted the job, once for each of its subtasks at most.
            self.assertIn(self.cluster.get(f"/jobs/{job.id}")["restarts"], range(1, 7), self.exception(job))
        batches = self.check_input(brokers.nodes[1], self.partitions, traffic)
        print(f"{self.ledger.count} rows, {traffic.aborted} aborted records, {len(batches)} batches", file=sys.stderr)

    def disturb(self, number, jobs):
        """Moves two leaders in each round. Some rounds bring more."""
        brokers = self.brokers
        places = [(topic, partition) for topic, count in self.partitions.items() for partition in range(count)]
        down = {3} if 9 < number <= 12 else set()
        for topic, partition in self.random.sample(places, 2):
            brokers.lead(topic, partition, self.random.choice(sorted(set(brokers.nodes) - down - {brokers.state(topic, partition)[0]})))
        if number in (3, 7, 16):
            topic = self.random.choice(list(self.partitions))
            self.partitions[topic] += self.random.randint(1, 2)
            brokers.grow(topic, self.partitions[topic])
        if number in (5, 15):
            for job in jobs:
                self.wait_rows(job, 1)
            self.cluster.start_taskmanager()
            next(tm for tm in self.cluster.taskmanagers if tm.alive()).kill()
        if number == 9:
            brokers.lead(*places[0], 3)
            brokers.kill(3)
        if number == 12:
            brokers.start(3)


if __name__ == "__main__":
    unittest.main()
