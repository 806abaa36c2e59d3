"""No connector sends a byte to a server whose certificate has the wrong authority or the wrong host name.

The server is a mock that only completes the TLS handshake, so the tests need no database or broker."""

import os
import pathlib
import socket
import ssl
import struct
import subprocess
import tempfile
import unittest
from collections.abc import Callable, Mapping

import kit
from cluster import BUILD
from servers import large, output_of

Preamble = Callable[[socket.socket], None]
COLUMNS = {"k": "BIGINT", "v": "BIGINT"}
HTTPS = {"http.security.cert.server": "@CA@"}
TRUSTSTORE = {"ssl.truststore.location": "@CA@"}
JSON = {"format": "json"}
S3 = {"s3.endpoint": "https://@ADDRESS@", "s3.access-key": "a", "s3.secret-key": "b", "s3.path.style.access": "true", **HTTPS}
CDC = {"hostname": "127.0.0.1", "port": "@PORT@", "username": "u", "database-name": "d", "table-name": "t"}


def sink(connector: str, options: Mapping[str, str], key: str | None = None) -> str:
    return f"{kit.create_table('t', COLUMNS, {'connector': connector, **options}, key)} INSERT INTO t VALUES (1, 2);"


def source(connector: str, options: Mapping[str, str], key: str | None = None) -> str:
    return f"{kit.create_table('t', COLUMNS, {'connector': connector, **options}, key)} SELECT * FROM t;"


def accept_postgres_tls(connection: socket.socket) -> None:
    connection.recv(8, socket.MSG_WAITALL)
    connection.sendall(b"S")


def offer_mysql_tls(connection: socket.socket) -> None:
    greeting = (b"\x0a8.4.0\0" + struct.pack("<I8sxHBHHB10x", 1, b"s" * 8, 0xFFDF, 45, 2, 0x000F, 21)
                + b"s" * 12 + b"\0mysql_native_password\0")
    connection.sendall(struct.pack("<I", len(greeting)) + greeting)
    connection.recv(36, socket.MSG_WAITALL)


class TlsVerification(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="weir-tls-")))
        self.environment = {**os.environ, "WEIR_HOME_DIR": str(self.folder), "TMPDIR": str(self.folder)}
        self.issue("trusted")
        self.issue("untrusted")
        for name, authority, host in (("right", "trusted", "IP:127.0.0.1"), ("wrong-authority", "untrusted", "IP:127.0.0.1"),
                                      ("wrong-host", "trusted", "DNS:other.invalid")):
            self.issue(name, "-CA", f"{authority}.crt", "-CAkey", f"{authority}.key", "-addext", "basicConstraints=CA:FALSE",
                       "-addext", f"subjectAltName={host}")

    def issue(self, name: str, *more: str) -> None:
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc", "-days", "2",
                        "-subj", f"/CN={name}", "-keyout", f"{name}.key", "-out", f"{name}.crt", *more],
                       cwd=self.folder, check=True, capture_output=True)

    def accepts(self, script: str, certificate: str, preamble: Preamble | None) -> bool:
        """Whether the job's first connection sends anything after the handshake."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.folder / f"{certificate}.crt", self.folder / f"{certificate}.key")
        with socket.create_server(("127.0.0.1", 0)) as listener:
            script = script.replace("@ADDRESS@", "127.0.0.1:@PORT@").replace("@PORT@", str(listener.getsockname()[1]))
            script = "SET 'execution.checkpointing.interval' = '1 s';" + script.replace("@CA@", str(self.folder / "trusted.crt"))
            with subprocess.Popen([BUILD / "weir", "sql", "--local", "-e", script], env=self.environment, cwd=self.folder, text=True,
                                  stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as job:
                try:
                    with self.await_connection(listener, job) as connection:
                        connection.settimeout(kit.PATIENCE_S)
                        if preamble:
                            preamble(connection)
                        with context.wrap_socket(connection, server_side=True) as secured:
                            return bool(secured.recv(1))
                except (ssl.SSLError, ConnectionError):
                    return False
                finally:
                    job.kill()

    def await_connection(self, listener: socket.socket, job: "subprocess.Popen[str]") -> socket.socket:
        listener.settimeout(1)
        for _ in range(kit.PATIENCE_S):
            try:
                return listener.accept()[0]
            except TimeoutError:
                if job.poll() is not None:
                    self.fail(f"the job has ended without connecting: {job.communicate()[0]}")
        self.fail("the job has not connected")

    def check(self, script: str, preamble: Preamble | None = None, checks_host: bool = True) -> None:
        with self.subTest(script):
            expected = {"right": True, "wrong-authority": False, "wrong-host": not checks_host}
            self.assertEqual({name: self.accepts(script, name, preamble) for name in expected}, expected)

    def test_postgresql(self) -> None:
        for mode in ("verify-ca", "verify-full"):
            url = f"jdbc:postgresql://@ADDRESS@/d?sslmode={mode}&sslrootcert=@CA@"
            options = {**CDC, "debezium.database.sslmode": mode, "debezium.database.sslrootcert": "@CA@"}
            for script in (sink("jdbc", {"url": url, "table-name": "t"}), source("postgres-cdc", options, "k")):
                self.check(script, accept_postgres_tls, checks_host=mode == "verify-full")

    def test_mysql(self) -> None:
        for mode in ("VERIFY_CA", "VERIFY_IDENTITY"):
            url = f"jdbc:mysql://@ADDRESS@/d?sslMode={mode}&sslrootcert=@CA@"
            options = {**CDC, "jdbc.properties.sslMode": mode, "jdbc.properties.sslrootcert": "@CA@"}
            for script in (sink("jdbc", {"url": url, "table-name": "t"}), source("mysql-cdc", options, "k")):
                self.check(script, offer_mysql_tls, checks_host=mode == "VERIFY_IDENTITY")
        system_store = sink("jdbc", {"url": "jdbc:mysql://@ADDRESS@/d?sslMode=VERIFY_IDENTITY", "table-name": "t"})
        self.assertFalse(self.accepts(system_store, "untrusted", offer_mysql_tls))

    @large
    def test_mysql_with_libmariadb_3_4(self) -> None:
        """Debian 12 has 3.3, whose options mean something else."""
        home = pathlib.Path(os.environ.get("RECIPES_CACHE", "/var/tmp/weir-recipes")) / "mariadb-connector-c-3.4.8"
        if not (home / "complete").exists():
            output_of("micromamba", "create", "-q", "-y", "-p", home, "-c", "conda-forge", "mariadb-connector-c=3.4.8")
            (home / "complete").touch()
        for name in ("libmariadb.so.3", "libssl.so.3", "libcrypto.so.3"):
            (self.folder / name).symlink_to(next(home.rglob(name)))
        self.environment["LD_LIBRARY_PATH"] = str(self.folder)
        self.test_mysql()

    def test_brokers_and_key_value_stores(self) -> None:
        self.check(sink("redis", {"url": "rediss://@ADDRESS@", **TRUSTSTORE}, "k"))
        self.check(sink("cassandra", {"hosts": "@ADDRESS@", "keyspace": "d", "table-name": "t", "ssl": "true", **TRUSTSTORE}, "k"))
        self.check(sink("mqtt", {"url": "mqtts://@ADDRESS@", "topic": "t", **JSON, **TRUSTSTORE}))
        self.check(sink("rabbitmq", {"url": "amqps://@ADDRESS@", "exchange": "t", **JSON, **TRUSTSTORE}))

    def test_kafka(self) -> None:
        options = {"topic": "t", "properties.bootstrap.servers": "@ADDRESS@", "properties.security.protocol": "SSL",
                   "properties.ssl.truststore.type": "PEM", "properties.ssl.truststore.location": "@CA@", **JSON}
        self.check(sink("kafka", options))
        self.check(source("kafka", {**options, "scan.startup.mode": "earliest-offset"}))

    def test_services_over_https(self) -> None:
        url = "https://@ADDRESS@"
        self.check(sink("http-sink", {"url": url, **JSON, **HTTPS}))
        self.check(source("http", {"url": url, "scan.mode": "poll", **JSON, **HTTPS}))
        self.check(sink("clickhouse", {"url": url, "database-name": "d", "table-name": "t", **HTTPS}))
        self.check(sink("elasticsearch-7", {"hosts": url, "index": "t", **HTTPS}))
        self.check(sink("opensearch", {"hosts": url, "index": "t", **HTTPS}))
        self.check(f"""CREATE MODEL m INPUT (k INT) OUTPUT (v INT) WITH ('provider' = 'http', 'endpoint' = '{url}', 'http.security.cert.server' = '@CA@');
                       CREATE VIEW t (k) AS VALUES (1); SELECT * FROM ML_PREDICT(TABLE t, MODEL m, DESCRIPTOR(k));""")

    def test_schema_registry(self) -> None:
        silent_broker = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        options = {"connector": "kafka", "topic": "t", "properties.bootstrap.servers": f"127.0.0.1:{silent_broker.getsockname()[1]}",
                   "format": "avro-confluent", "avro-confluent.url": "https://@ADDRESS@", "avro-confluent.ssl.truststore.location": "@CA@"}
        self.check(kit.create_table("t", {}, options).replace("()", "") + "DESCRIBE t;")

    def test_cloud_services_and_lakes(self) -> None:
        url = "https://@ADDRESS@"
        keys = {"aws.credentials.basic.accesskeyid": "a", "aws.credentials.basic.secretkey": "b"}
        self.check(sink("kinesis", {"stream": "t", "aws.region": "eu-west-1", "aws.endpoint": url, **keys, **JSON, **HTTPS}))
        self.check(sink("pubsub", {"endpoint": url, "project": "shop", "topic": "orders", "credentials.token": "a", **JSON, **HTTPS}))
        self.check(source("filesystem", {"path": "s3://bucket/t", **JSON, **S3}))
        self.check(source("iceberg", {"catalog-type": "rest", "uri": url, "catalog-database": "d", **HTTPS}))
