"""The shop of `make demo-shop`: its database, and the transactions that keep each order's total equal to the sum of its lines."""

import contextlib
import pathlib
import random
import subprocess
import threading
import time
from collections.abc import Iterator

from servers import Server, output_of

COUNTRIES = ("DE", "FR", "JP", "BR", "KE")
TABLES = ("customers", "orders", "order_lines", "visits", "transactions")
SCHEMA = """
CREATE TABLE customers (id BIGINT PRIMARY KEY, name VARCHAR(40) NOT NULL, country VARCHAR(2) NOT NULL);
CREATE TABLE orders (id BIGINT PRIMARY KEY, customer BIGINT NOT NULL, status VARCHAR(10) NOT NULL, total DECIMAL(12, 2) NOT NULL,
                     changed_ms BIGINT NOT NULL);
CREATE TABLE order_lines (order_id BIGINT, line INT, amount DECIMAL(12, 2) NOT NULL, PRIMARY KEY (order_id, line));
CREATE TABLE visits (id BIGINT PRIMARY KEY, customer BIGINT NOT NULL);
CREATE TABLE transactions (id BIGINT PRIMARY KEY, changed_ms BIGINT NOT NULL);
"""


def now_ms() -> int:
    return time.time_ns() // 1_000_000


def money(cents: int) -> str:
    return f"{cents // 100}.{cents % 100:02}"


class Database:
    """A server, with its own client."""

    server_name = catalog_type = source = ""
    flags: tuple[str, ...] = ()

    def __init__(self, server: Server) -> None:
        self.server = server
        server.environment["BINARY_LOG"] = "1"
        server.restart_with(*self.flags)

    def client(self) -> list[str]:
        raise NotImplementedError

    def catalog_options(self, folder: pathlib.Path) -> str:
        raise NotImplementedError

    def lose_log(self) -> None:
        """While nobody can connect again, takes away changes that the readers of the log have not got."""
        raise NotImplementedError

    def held_bytes(self) -> int | None:
        """Of the log that the server keeps for the readers."""
        return None

    def sql(self, text: str) -> list[str]:
        return str(output_of(*self.client(), stdin=text)).splitlines()

    def dump(self, query: str, path: pathlib.Path) -> None:
        with path.open("wb") as out:
            subprocess.run(self.client(), input=query.encode(), stdout=out, check=True)


class Postgres(Database):
    server_name, catalog_type, source = "postgres", "postgres-cdc", "public"
    flags = ("-c", "wal_level=logical")

    def client(self) -> list[str]:
        return ["psql", "-XqAt", "-F", "\t", "-v", "ON_ERROR_STOP=1", "-h", "127.0.0.1", "-p", str(self.server.port), "-U", "postgres"]

    def catalog_options(self, folder: pathlib.Path) -> str:
        return "'database-name' = 'postgres', 'username' = 'postgres'"

    def lose_log(self) -> None:
        self.sql("SELECT pg_terminate_backend(active_pid, 60000) FROM pg_replication_slots WHERE active")
        self.sql("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots")

    def held_bytes(self) -> int | None:
        self.sql("CHECKPOINT")  # a slot's restart_lsn moves only to such places
        return int(self.sql("SELECT MAX(pg_current_wal_lsn() - restart_lsn) FROM pg_replication_slots")[0])


class MySql(Database):
    server_name, catalog_type, source = "mysql", "mysql-cdc", "weir"

    def client(self) -> list[str]:
        return ["mariadb", "--no-defaults", "-BN", "--quick", "-h", "127.0.0.1", "-P", str(self.server.port), "-uweir", "-pweir", "weir"]

    def catalog_options(self, folder: pathlib.Path) -> str:
        (folder / "password").write_text("weir")
        return f"'default-database' = 'weir', 'username' = 'weir', 'password' = '${{file:{folder}/password}}'"

    def lose_log(self) -> None:
        while readers := self.sql("SELECT id FROM information_schema.processlist WHERE command LIKE 'Binlog Dump%'"):
            with contextlib.suppress(AssertionError):  # one has ended meanwhile
                self.sql("".join(f"KILL {reader};" for reader in readers))
        self.sql(f"INSERT INTO visits VALUES ({-now_ms()}, 0); FLUSH BINARY LOGS")
        self.sql(f"PURGE BINARY LOGS TO '{self.sql('SHOW BINARY LOGS')[-1].split()[0]}'")


class Shop:
    """Any transaction may be lost in a crash, so none depends on an earlier one."""

    def __init__(self, database: Database, seed: int, orders: int) -> None:
        self.database, self.random = database, random.Random(seed)
        self.orders, self.customers = orders, max(orders // 10, 1)
        self.transactions = self.changes = 0
        self.is_down = threading.Event()  # the database may be away
        self.is_over = threading.Event()
        self.failure: str | None = None

    def place(self, count: int, at_ms: int) -> str:
        orders, lines = [], []
        for number in range(self.orders + 1, self.orders + count + 1):
            amounts = [self.random.randrange(100, 20000) for _ in range(self.random.randint(1, 3))]
            orders.append(f"({number}, {self.random.randint(1, self.customers)}, 'placed', {money(sum(amounts))}, {at_ms})")
            lines += [f"({number}, {line}, {money(amount)})" for line, amount in enumerate(amounts, 1)]
        self.orders += count
        self.changes += count + len(lines)
        return f"INSERT INTO orders (id, customer, status, total, changed_ms) VALUES {','.join(orders)}; INSERT INTO order_lines VALUES {','.join(lines)};"

    def fill(self) -> None:
        wanted, self.orders = self.orders, 0
        self.database.sql(SCHEMA)
        for first in range(1, self.customers + 1, 10000):
            numbers = range(first, min(first + 10000, self.customers + 1))
            self.database.sql("INSERT INTO customers VALUES " + ",".join(f"({n}, 'Käufer {n}', '{self.random.choice(COUNTRIES)}')" for n in numbers))
        self.changes += self.customers
        while self.orders < wanted:
            self.database.sql(self.place(min(10000, wanted - self.orders), 0))

    def deeds(self, at_ms: int) -> Iterator[str]:
        order, customer, dice = self.random.randint(1, self.orders), self.random.randint(1, self.customers), self.random.random()
        if dice < 0.4:
            yield self.place(1, at_ms)
        elif dice < 0.6:
            yield f"UPDATE orders SET status = 'paid', changed_ms = {at_ms} WHERE id = {order};"
        elif dice < 0.75:
            more = money(self.random.randrange(1, 500))
            yield f"UPDATE order_lines SET amount = amount + {more} WHERE order_id = {order} AND line = 1;"
            yield f"UPDATE orders SET total = total + {more}, changed_ms = {at_ms} WHERE id = {order};"
        elif dice < 0.85:
            yield f"DELETE FROM order_lines WHERE order_id = {order};"
            yield f"DELETE FROM orders WHERE id = {order};"
        elif dice < 0.9:
            yield f"UPDATE customers SET country = '{self.random.choice(COUNTRIES)}' WHERE id = {customer};"
        else:
            yield f"INSERT INTO visits VALUES ({self.transactions}, {customer});"
        yield f"INSERT INTO transactions VALUES ({self.transactions}, {at_ms});"

    def transaction(self) -> str:
        self.transactions += 1
        deeds = list(self.deeds(now_ms()))
        self.changes += len(deeds)
        return f"BEGIN; {' '.join(deeds)} COMMIT;\n"

    def last_transaction(self) -> int:
        """It leaves its time in each table, as an id or as changed_ms, and returns that."""
        at_ms = now_ms()
        self.database.sql(f"""BEGIN; {self.place(1, at_ms)} INSERT INTO customers VALUES ({at_ms}, 'last', 'DE'); INSERT INTO visits VALUES ({at_ms}, 1);
                              INSERT INTO order_lines VALUES ({at_ms}, 1, 0); INSERT INTO transactions VALUES ({at_ms}, {at_ms}); COMMIT;""")
        return at_ms

    def feed_one_client(self, rate: int) -> None:
        with subprocess.Popen(self.database.client(), stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, bufsize=0) as client:
            assert client.stdin and client.stderr
            began, sent = time.monotonic(), 0
            with contextlib.suppress(BrokenPipeError):
                while not self.is_over.wait(0.02):
                    due = min(int((time.monotonic() - began) * rate) - sent, rate)
                    client.stdin.write("".join(self.transaction() for _ in range(due)).encode())
                    sent += due
            client.stdin.close()
            said = client.stderr.read().decode(errors="replace")
        if client.returncode != 0 and not self.is_down.is_set():
            self.failure = f"the load has failed: {said[-500:]}"

    def feed(self, rate: int) -> None:
        while not self.is_over.wait(0.2) and self.failure is None:
            self.feed_one_client(rate)
