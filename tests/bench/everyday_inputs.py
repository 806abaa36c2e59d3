"""The input of the everyday jobs.

Each generator yields an endless, repeatable stream. `size` is the number of records that will be
taken from it, from which it derives the number of keys. Event times rise strictly and a key stays in
one partition, so a job's final result does not depend on the order in which partitions are read.
"""

import itertools
import json
import random
from collections.abc import Callable, Iterator

Record = tuple[str, int, str | bytes]  # the table, the key that chooses the partition, and the value
Stream = Iterator[Record]
Pick = Callable[[int], int]

START_MS = 1_767_225_600_000
COUNTRIES = ["de", "fr", "us", "br", "in", "jp", "ng", "au"]
SEGMENTS = ["BUILDING", "AUTOMOBILE", "MACHINERY", "HOUSEHOLD", "FURNITURE"]
STATUSES = ["placed", "paid", "packed", "shipped", "delivered"]
DIMENSIONS = ["customer", "product", "store", "carrier", "campaign", "seller"]
PRODUCTS = 2000
ACCOUNTS = 10_000


def picker() -> Pick:
    """Returns a seeded equivalent of randrange, at a third of its cost."""
    fraction = random.Random(1).random
    return lambda limit: int(fraction() * limit)


def skewed(pick: Pick, limit: int) -> int:
    """Small values are the most frequent."""
    return pick(pick(limit) + 1)


def money(pick: Pick, limit: int) -> str:
    return f"{pick(limit)}.{pick(100):02}"


def note(pick: Pick, words: int) -> str:
    return " ".join([f"{pick(1 << 48):012x}" for _ in range(words)])


class Changelog:
    """A database table whose changes come in Debezium's envelope. Its primary key is `id`."""

    def __init__(self, table: str) -> None:
        self.table = table
        self.rows: dict[int, str] = {}

    def put(self, key: int, members: str) -> Record:
        before = self.rows.get(key)
        after = self.rows[key] = f'{{"id":{key},{members}}}'
        return self.change(key, before or "null", after, "u" if before else "c")

    def delete(self, key: int) -> Stream:
        if key in self.rows:
            yield self.change(key, self.rows.pop(key), "null", "d")

    def change(self, key: int, before: str, after: str, op: str) -> Record:
        source = f'{{"connector":"postgresql","db":"shop","schema":"public","table":"{self.table}","ts_ms":{START_MS}}}'
        return self.table, key, f'{{"before":{before},"after":{after},"source":{source},"op":"{op}","ts_ms":{START_MS}}}'


def tpch(size: int) -> Stream:
    """An order has four items. Earlier items, orders and customers change meanwhile."""
    pick, buyers = picker(), size // 60 + 10
    customers, orders, items = map(Changelog, ("customer", "orders", "lineitem"))

    def day() -> str:
        return f"1995-{1 + pick(5):02}-{1 + pick(28):02}"

    def customer(key: int) -> Record:
        return customers.put(key, f'"name":"Customer {key}","segment":"{SEGMENTS[pick(5)]}"')

    def order(key: int) -> Record:
        return orders.put(key, f'"customer_id":{pick(buyers)},"order_date":"{day()}","priority":{pick(3)},"note":"{note(pick, 2)}"')

    def item(key: int) -> Record:
        return items.put(key, f'"order_id":{key // 4},"price":{money(pick, 9000)},"discount":0.0{pick(10)},"ship_date":"{day()}"')

    yield from map(customer, range(buyers))
    for key in itertools.count():
        yield order(key)
        yield from map(item, [*range(4 * key, 4 * key + 4), pick(4 * key)])
        if key % 4 == 0:
            yield order(pick(key))
            yield from items.delete(pick(4 * key))
        if key % 50 == 0:
            yield customer(pick(buyers))


def star(size: int) -> Stream:
    """Orders refer to six tables, and a few references have no match. An update changes an order's status and carrier."""
    pick, names = picker(), size // 100 + 20
    orders, dimensions = Changelog("orders"), list(map(Changelog, DIMENSIONS))
    fixed: list[str] = []

    def order(key: int) -> Record:
        return orders.put(key, f'{fixed[key]},"carrier_id":{pick(names)},"status":"{STATUSES[pick(5)]}"')

    for table in dimensions:
        yield from (table.put(key, f'"name":"{table.table} {key}"') for key in range(names))
    for key in itertools.count():
        references = ",".join(f'"{name}_id":{pick(names + names // 20)}' for name in DIMENSIONS if name != "carrier")
        fixed.append(f'{references},"amount":{money(pick, 500)},"note":"{note(pick, 8)}"')
        yield order(key)
        if key % 2 == 0:
            yield order(pick(key))
        if key % 20 == 0:
            yield from orders.delete(pick(key))
        if key % 200 == 0:
            yield dimensions[pick(6)].put(pick(names), f'"name":"renamed {key}"')


def purchases(size: int) -> Stream:
    pick, buyers = picker(), size // 30 + 10
    customers, orders = Changelog("customer"), Changelog("orders")

    def customer(key: int) -> Record:
        return customers.put(key, f'"city":"city {pick(buyers // 10)}"')

    def order(key: int) -> Record:
        return orders.put(key, f'"customer_id":{key * 7919 % buyers},"product_id":{skewed(pick, PRODUCTS)},"amount":{money(pick, 500)}')

    yield from map(customer, range(buyers))
    for key in itertools.count():
        yield order(key)
        if key % 3 == 0:
            yield order(pick(key))
        if key % 20 == 0:
            yield from orders.delete(pick(key))
        if key % 200 == 0:
            yield customer(pick(buyers))


def payments(size: int) -> Stream:
    """Six hours, in each of which a card makes about 20 payments."""
    pick, cards, step_ms = picker(), size // 120 + 1, 6 * 3_600_000 // size + 1
    for key in itertools.count():
        card, status = pick(cards), "declined" if pick(4) == 0 else "approved"
        yield "payments", key, f'{{"id":{key},"card":{card},"cents":{pick(50_000)},"status":"{status}","ms":{START_MS + key * step_ms}}}'


def page_views(size: int) -> Stream:
    """Three hours of views of 100 pages."""
    pick, visitors, step_ms = picker(), size // 20 + 1, 3 * 3_600_000 // size + 1
    for key in itertools.count():
        yield "page_views", key, f'{{"page":"/page/{skewed(pick, 100)}","visitor":{skewed(pick, visitors)},"ms":{START_MS + key * step_ms}}}'


def ads(_size: int) -> Stream:
    """There is a click for every fourth impression. A sixth of the clicks come more than five minutes after theirs."""
    pick = picker()
    for key in itertools.count():
        yield "impressions", key, f'{{"id":{key},"campaign":"campaign {pick(500)}","ms":{START_MS + key * 20}}}'
        if key % 4 == 0:
            yield "clicks", key // 4, f'{{"impression":{key - pick(min(key, 18_000))},"cents":{pick(300)},"ms":{START_MS + key * 20 + 1}}}'


def app_events(_size: int) -> Stream:
    pick = picker()
    for key in itertools.count():
        person = pick(100_000)
        email = "null" if pick(20) == 0 else f'" Person.{person}@Example.COM "'
        items = ",".join(f'{{"sku":"sku-{pick(PRODUCTS)}","quantity":{1 + pick(4)},"price":{money(pick, 200)}}}' for _ in range(1 + pick(3)))
        yield "events", key, (
            f'{{"id":{key},"kind":"{"ping" if pick(10) == 0 else STATUSES[pick(5)]}","ms":{START_MS + key * 7},'
            f'"person":{{"id":{person},"email":{email},"phone":"+1 (555) {pick(1000):03}-{pick(10_000):04}"}},'
            f'"place":{{"country":"{COUNTRIES[pick(8)]}","lat":{pick(90)}.{pick(10**5):05},"lon":{pick(180)}.{pick(10**5):05}}},'
            f'"device":{{"os":"{("ios", "android", "linux")[pick(3)]}","agent":"Mozilla/5.0 (Mobile) Shop/{pick(9)}.{pick(30)}"}},'
            f'"url":"https://shop.example/c/{pick(50)}/p/{pick(PRODUCTS)}?utm_source=mail{pick(20)}&page={pick(9)}",'
            f'"items":[{items}],"trace":"{note(pick, 3)}"}}')


def documents(size: int) -> Stream:
    """The events of app_events, each as a string inside an envelope."""
    for _, key, text in app_events(size):
        yield "documents", key, f'{{"id":{key},"body":{json.dumps(text)}}}'


def avro_long(value: int) -> bytes:
    """Encodes a value that is not negative."""
    encoded, value = bytearray(), value << 1
    while value > 127:
        encoded.append(value & 127 | 128)
        value >>= 7
    encoded.append(value)
    return bytes(encoded)


def avro_sales(_size: int) -> Stream:
    """Every fifth sale is followed by a copy of a recent one. kafka-tool reads lines, so a sale whose
    encoding contains a newline is left out."""
    pick, small = picker(), list(map(avro_long, range(50_000)))
    recent: dict[int, Record] = {}
    for key in itertools.count():
        value = small[20] + b"%08x%012x" % (key, pick(1 << 48)) + small[skewed(pick, PRODUCTS)] + small[pick(50_000)] + avro_long(START_MS + key)
        if b"\n" not in value:
            recent[key % 1000] = ("sales", key, value)
            yield recent[key % 1000]
        if key % 5 == 0 and (copy := recent.get(pick(1000))):
            yield copy


def sales(_size: int) -> Stream:
    pick = picker()
    for key in itertools.count():
        yield "sales", key, f'{{"shop":{pick(150)},"product":{skewed(pick, 5000)},"cents":{pick(50_000)}}}'


def balances(_size: int) -> Stream:
    """One account in 200 has a balance near or above ten times the average."""
    pick, accounts = picker(), Changelog("accounts")
    for number in itertools.count():
        key = number if number < ACCOUNTS else pick(ACCOUNTS)
        yield accounts.put(key, f'"balance":{money(pick, 100_000 if key % 200 == 0 else 2000)}')


def prices(_size: int) -> Stream:
    """1,000 accounts hold five of 200 funds each, so a price revalues about 25 holdings."""
    pick, holdings = picker(), Changelog("holdings")
    yield from (holdings.put(key, f'"account":{key // 5},"fund":{pick(200)},"units":{1 + pick(900)}') for key in range(5000))
    while True:
        fund = pick(200)
        yield "prices", fund, f'{{"fund":{fund},"cents":{10_000 + pick(2000)}}}'
