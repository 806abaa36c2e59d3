"""The connector redis against a real server, with redis-cli as the other client."""

import itertools
import json
import re
import socket
import unittest

import kit
import kit_lookup
import kit_sink
import kit_values
from servers import Server, output_of, soak_only

# redis-cli prints bytes in ways that cannot be read back, so the server turns them into hex.
READ = """local rows = {}
for i, key in ipairs(redis.call('KEYS', ARGV[1])) do
  rows[i] = redis.call('HGETALL', key)
  for at = 2, #rows[i], 2 do rows[i][at] = rows[i][at]:gsub('[^0-9]', function(c) return ('=%02x'):format(c:byte()) end) end
end
return cjson.encode(rows)"""


def from_hex(text):
    first, *rest = text.split("=")
    return first.encode() + b"".join(bytes.fromhex(part[:2]) + part[2:].encode() for part in rest)


def quoted(value):
    data = value if isinstance(value, bytes) else kit_values.text_of(value).encode()
    return '"' + "".join(f"\\x{byte:02x}" for byte in data) + '"'


class Redis(kit.Described):
    server_name = "redis"
    survives_kill = False

    def cli(self, *words, stdin=""):
        return output_of("redis-cli", "-p", self.server.port, "-n", 2, *words, stdin=stdin)

    def options(self, target):
        return {"connector": "redis", "url": f"redis://{self.server.address}/2", "key.prefix": f"{target.name}:"}

    def read(self, target):
        return [{name: from_hex(text) if target.columns[name] == "BYTES" else from_hex(text).decode() for name, text in zip(words[::2], words[1::2])}
                for words in json.loads(self.cli("EVAL", READ, 0, f"{target.name}:*"))]

    def write(self, target, rows):
        fields = [" ".join(f"{name} {quoted(value)}" for name, value in row.items() if value is not None) for row in rows]
        self.cli(stdin="".join(f"HSET {target.name}:{row['k']} {words}\n" for row, words in zip(rows, fields)))

    def wrong_options(self, target):
        return [({"url": f"redis://{self.server.address}/99"}, 'DB index.*"url"'), (self.secret_options(target), '"password"')]

    def secret_options(self, target):
        return {"username": "nobody", "password": kit.SECRET}


class RedisSink(Redis, kit_sink.ByVersion, unittest.TestCase):
    protection = "redis.no_fence"

    def test_strings_with_keys_of_two_columns_are_written_and_found(self):
        self.start()
        columns = {"k": "BIGINT", "b": "STRING", "a": "STRING"}
        rows = [{"k": 1, "a": "x:y", "b": "z"}, {"k": 2, "a": "x", "b": "y:z"}]
        for more, first in (({"value.type": "string"}, "1"), ({"format": "json"}, '{"k":1,"b":"z","a":"x:y"}')):
            target = self.target(columns, "a, b")
            self.finish(self.copy(target, rows, {**more, "ttl": "1 d"}))
            self.assertEqual(self.cli("GET", f"{target.name}:x\\:y:z").strip(), first)
            self.assertGreater(int(self.cli("TTL", f"{target.name}:x:y:z")), 80_000)
            join = (f"INSERT INTO {target.name} SELECT o.* FROM (SELECT *, PROCTIME() AS proc FROM given) AS g "
                    "JOIN outside FOR SYSTEM_TIME AS OF g.proc AS o ON o.a = g.a AND o.b = g.b;")
            tables = [self.files("given", columns), self.files(target.name, columns)]
            self.finish([*tables, self.outside(target, more), join])
            self.assert_same_rows(self.in_files(target.name, columns), rows)
            self.fails([*tables, self.outside(target), join], 'WRONGTYPE.*"value.type"')

    def test_a_table_that_was_written_for_flink_sets_and_gets_its_first_column(self) -> None:
        self.start()
        columns = {"k": "STRING", "v": "BIGINT"}
        target = self.target(columns)
        rows = [{"k": f"{target.name}:a", "v": 1}, {"k": f"{target.name}:b", "v": 2}]
        options = {"connector": "redis", "host": "127.0.0.1", "port": self.server.port, "database": 2, "redis-mode": "single"}
        self.finish([self.files("given", columns, rows), kit.create_table("outside", columns, {**options, "command": "SET", "ttl": 90000}),
                     "INSERT INTO outside SELECT * FROM given;"])
        self.assertEqual(self.cli("GET", f"{target.name}:b").strip(), "2")
        self.assertGreater(int(self.cli("TTL", f"{target.name}:a")), 80_000)
        join = (f"INSERT INTO {target.name} SELECT o.* FROM (SELECT *, PROCTIME() AS proc FROM given) AS g "
                "JOIN outside FOR SYSTEM_TIME AS OF g.proc AS o ON o.k = g.k;")
        self.finish([self.files("given", columns), self.files(target.name, columns), kit.create_table("outside", columns, {**options, "command": "get"}), join])
        self.assert_same_rows(self.in_files(target.name, columns), rows)

    def test_a_lookup_warns_of_what_it_rounds(self) -> None:
        self.start()
        for more in ({}, {"format": "json"}):
            target = self.target({"k": "BIGINT", "d": "DECIMAL(5, 1)"}, "k")
            self.cli(*(("SET", f"{target.name}:1", '{"d":1.55}') if more else ("HSET", f"{target.name}:1", "d", "1.55")))
            join = (f"INSERT INTO {target.name} SELECT o.* FROM (SELECT *, PROCTIME() AS proc FROM given) AS g "
                    "JOIN outside FOR SYSTEM_TIME AS OF g.proc AS o ON o.k = g.k;")
            tables = [self.files("given", {"k": "BIGINT"}, [{"k": 1}]), self.files(target.name, target.columns), self.outside(target, more)]
            self.assertIn('table outside: some values of "d" are rounded', self.weir_run([*tables, join]).stderr)

    def test_the_script_is_sent_only_when_the_server_lacks_it(self):
        def calls(command):
            found = re.search(rf"cmdstat_{command}:calls=(\d+)", self.cli("INFO", "commandstats"))
            return int(found[1]) if found else 0

        self.start()
        self.cli("CONFIG", "RESETSTAT")
        self.stream()
        for goal in (5, 10):
            self.until(lambda goal=goal: calls("evalsha") >= goal, "the script is called by its digest")
            self.cli("SCRIPT", "FLUSH")
        self.assertLessEqual(calls("eval"), 4)
        self.addCleanup(self.cli, "ACL", "SETUSER", "default", "+evalsha")
        self.cli("ACL", "SETUSER", "default", "-evalsha")
        self.judge()
        self.assertNotIn("server_failing", self.cluster.taskmanagers[-1].log_path.read_text())

    def test_the_script_declares_each_key_that_it_touches(self) -> None:
        """Redis does not insist on that, but Dragonfly and proxies that route by key do."""
        self.start()
        target = self.target({"k": "BIGINT", "v": "BIGINT"}, "k")
        with socket.create_connection(("127.0.0.1", self.server.port), kit.PATIENCE_S) as monitor, monitor.makefile() as lines:
            monitor.sendall(b"MONITOR\r\n")
            self.assertEqual(lines.readline(), "+OK\n")
            self.finish(self.copy(target, [{"k": k, "v": k} for k in range(5)]))
            self.cli("ECHO", "the end")
            declared, touched = [], set()
            for line in itertools.takewhile(lambda line: "the end" not in line, lines):
                command, *words = re.findall(r'"((?:[^"\\]|\\.)*)"', line)
                if " lua] " in line:
                    self.assertIn(words[0], declared)
                    touched.add(words[0])
                elif command.startswith("EVAL"):
                    declared = words[2:2 + int(words[1])]
        self.assertLessEqual({f"{target.name}:{k}" for k in range(5)}, touched)

    @soak_only
    def test_a_cluster_of_one_shard_is_written(self) -> None:
        self.start()
        shard = Server("redis", ports=2)
        self.addCleanup(shard.close)
        shard.restart_with("--cluster-enabled", "yes", "--cluster-port", shard.port + 1)
        cli = ("redis-cli", "-p", shard.port)
        output_of(*cli, "CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        self.until(lambda: "cluster_state:ok" in output_of(*cli, "CLUSTER", "INFO"), "the cluster is up")
        target = self.target({"k": "BIGINT", "v": "BIGINT"}, "k")
        self.finish(self.copy(target, [{"k": k, "v": 3 * k} for k in range(5)], {"url": f"redis://{shard.address}"}))
        self.assertEqual([output_of(*cli, "HGET", f"{target.name}:{k}", "v") for k in range(5)], [f"{3 * k}\n" for k in range(5)])

    @soak_only
    def test_a_full_server_is_waited_for(self):
        self.start()
        self.addCleanup(self.cli, "CONFIG", "SET", "maxmemory", 0)
        self.cli("CONFIG", "SET", "maxmemory", 1)
        self.stream()
        self.await_waiting()
        self.cli("CONFIG", "SET", "maxmemory", 0)
        self.judge()
        self.assertEqual(self.restarts(), 0)


class RedisLookup(Redis, kit_lookup.Lookup, unittest.TestCase):
    def test_a_reply_counts_as_the_jobs_memory(self):
        self.start(["taskmanager.memory.size=64 mb"])
        target = self.target(kit_lookup.COLUMNS, "k")
        self.write(target, [{"k": 1, "v": 3}])
        self.addCleanup(self.cli, "DEL", f"{target.name}:1")
        pad = "redis.call('HSET', KEYS[1], 'undeclared', string.rep('x', ARGV[1]))"
        self.cli("EVAL", pad, 1, f"{target.name}:1", 10 << 20)
        self.finish(self.asking(target))
        self.assertEqual(self.in_files("joined", target.columns), [{"k": 1, "v": 3}])
        self.cli("EVAL", pad, 1, f"{target.name}:1", 60 << 20)
        self.fails(self.asking(target), "does not fit the job's memory.*taskmanager.memory.size")
