"""Runs examples/engines under load and faults, replays its archive, and compares both with the model itself."""

import sys
import time

import gateway
from engines_oracle import Oracle, differences
from scenario import Scenario, say
from servers import output_of

END_S = "FLOOR(UNIX_TIMESTAMP(window_end))"


class Engines(Scenario):
    example, load, rate, window_s = "engines", "engines", 10000, 5

    def sql(self, text, database="fleet"):
        return [line.split("\t") for line in output_of(
            "mariadb", "--no-defaults", "-BN", "-h", "127.0.0.1", "-P", self.mariadb.port, "-uweir", "-pweir", database,
            stdin=f"SET time_zone = '+00:00';\n{text}").splitlines()]

    def set_up(self):
        self.start_kafka("telemetry")
        self.mosquitto = self.start_server("mosquitto", 1883)
        self.model = self.start_server("model", 8000)
        self.mariadb = self.start_server("mariadb", 3306)
        self.sql(f"""CREATE DATABASE fleet CHARACTER SET utf8mb4;
                     GRANT ALL ON fleet.* TO scorer@'127.0.0.1' IDENTIFIED BY '{self.password}'""", "weir")
        self.sql(self.text_of("schema.sql"))
        self.s3 = self.start_server("s3proxy", 9000)
        self.bucket = self.s3.folder / "data" / "fleet"  # the server keeps each object as a file
        self.bucket.mkdir()
        self.bucket.chmod(0o777)
        self.start_cluster()
        self.places |= {"/run/secrets/fleet": self.cluster.write("password", self.password),
                        "/run/secrets/s3": self.cluster.write("s3-secret", "weirsecret")}
        self.submit("run", "live.sql", "engines.sql")
        # The broker keeps messages only for those who have subscribed.
        self.wait(lambda: sum(daemon.log_path.read_text().count("mqtt_subscribed") for daemon in self.cluster.taskmanagers) >= 2,
                  "both jobs have subscribed")

    def send(self, lines):
        gateway.publish(lines, self.mosquitto.port, goes_on=lambda: self.feeders)

    def checkpoint_counts(self):
        counts = self.cluster.get(f"/jobs/{self.jobs['engines']}/checkpoints")["counts"]
        return counts["completed"], counts["failed"], time.time()

    def kill_model(self):
        self.model.kill()
        self.at_death = self.checkpoint_counts()

    def count_checkpoints_without_model(self):
        self.wait(lambda: self.checkpoint_counts()[0] >= self.at_death[0] + 3, "checkpoints complete without the model")
        self.without_model = [now - then for now, then in zip(self.checkpoint_counts(), self.at_death, strict=True)]

    def disturb(self):
        self.kill_taskmanager(15)
        self.outage(25, "the model's service is killed", self.model, self.kill_model, self.count_checkpoints_without_model)
        self.outage(35, "MariaDB is killed", self.mariadb, self.mariadb.kill)
        # If it were killed, Mosquitto would lose messages that it has acknowledged to the vehicles.
        self.outage(42, "Mosquitto is stopped", self.mosquitto, self.mosquitto.stop)
        self.outage(48, "the S3 server is killed", self.s3, self.s3.kill)

    def newest_window_s(self):
        """The newest that both tables have, for every vehicle."""
        return int(self.sql(f"""SELECT COALESCE(LEAST((SELECT MAX({END_S}) FROM fleet), MIN({END_S})), 0) FROM engines
                                HAVING COUNT(*) >= {self.arguments.rate} UNION ALL SELECT 0""")[0][0])

    def engines_in(self, table):
        return self.sql(f"SELECT {END_S}, vehicle, fault, coolant, oil_pressure, vibration FROM {table}")

    def check_fleet(self, oracle, table):
        found = self.sql(f"SELECT {END_S}, engines, readings, abnormal, mean_fault FROM {table} WHERE {END_S} <= {self.end_s}")
        self.check(f"{table}: the oracle's {len(oracle.fleet())} rows, each once", differences(found, oracle.fleet(), 1))

    def judge_archive(self, oracle):
        def is_complete():
            paths = list(self.bucket.rglob("part-*.parquet"))
            if paths:
                oracle.read_archive(paths)
            return paths and not oracle.rows("FROM copies WHERE copies = 0 LIMIT 1")

        self.wait(is_complete, "the archive has every record", every_s=4)
        self.check("archive: each record from Kafka once, each from MQTT at least once, and no other",
                   oracle.rows("FROM copies WHERE way IS NULL OR (way = 'kafka' AND copies > 1) ORDER BY time_ms"))
        self.check("archive: each record lies in the folder of its hour",
                   oracle.rows("SELECT dt, hour, time_ms FROM archive WHERE dt || hour != strftime(epoch_ms(time_ms), '%Y-%m-%d%H')"))

    def judge_replay(self, oracle):
        self.submit("run", "archive.sql", "engines.sql")
        expected = [row for row in oracle.engines() if row[0] <= self.end_s]
        self.check(f"replayed_engines: the oracle's {len(expected):,} rows, each once",
                   differences(self.engines_in(f"replayed_engines WHERE {END_S} <= {self.end_s}"), expected, 2))
        self.check_fleet(oracle, "replayed_fleet")

    def judge(self):
        newest = self.engines_in("engines")  # these may be later than end_s, since the load went on
        windows = {vehicle: int(end_s) for end_s, vehicle, *_ in newest}
        oracle = Oracle(self.write_truth(max(windows.values())), self.model.folder / "engine.onnx", self.end_s)
        scored = sum(row[2] for row in oracle.fleet())
        say("oracle", f"the model has scored {scored:,} valid records itself")
        self.check(f"engines: the newest window of {len(newest):,} vehicles, within 1e-6",
                   differences(newest, [row for row in oracle.engines() if row[0] == windows[row[1]]], 2))
        self.check_fleet(oracle, "fleet")
        self.judge_archive(oracle)
        self.judge_replay(oracle)
        completed, failed, dead_s = self.without_model
        say("figure", f"checkpoints in {dead_s:.1f} s without the model: {completed} completed, {failed} failed")
        say("figure", f"scored: {scored / self.elapsed_s:,.0f} records a second, faults included")
        say("figure", f"messages that MQTT repeated: {oracle.rows('SELECT sum(greatest(copies - 1, 0)) FROM copies')[0][0]}")
        self.report_delays(self.sql(f"SELECT {END_S}, UNIX_TIMESTAMP(written_at) FROM fleet WHERE {END_S} <= {self.end_s}"),
                           "the watermark's 1 s and the wait for a checkpoint")


if __name__ == "__main__":
    sys.exit(Engines.main())
