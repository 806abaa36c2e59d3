"""Columns of all types of MySQL and MariaDB, each with hard and random values as SQL expressions."""

import json
import random
import struct
from typing import Any, NamedTuple


class Column(NamedTuple):
    own: str  # the server's type
    declared: str  # the type that suits it best in Weir; empty if it cannot be read
    values: list[str]


def quoted(text: str) -> str:
    return f"_utf8mb4 X'{text.encode().hex()}'"


def some_double(dice: random.Random) -> float:
    if dice.random() < 0.5:
        return round(dice.uniform(-1, 1), dice.randint(1, 17)) * 10.0 ** dice.randint(-18, 18)
    return float(struct.unpack("d", struct.pack("Q", dice.getrandbits(64) & ~(1 << 52)))[0])


def some_json(dice: random.Random, depth: int = 0) -> Any:
    kind = dice.randint(0 if depth < 3 else 2, 6)
    if kind == 0:
        return {dice.choice(["", "a", "b", "a b", 'q"\\', "é", "\x01", "long key"]): some_json(dice, depth + 1) for _ in range(dice.randint(0, 5))}
    if kind == 1:
        return [some_json(dice, depth + 1) for _ in range(dice.randint(0, 5))]
    return [dice.choice([None, True, False, 1.0, -0.0]), dice.choice([-1, 1]) * dice.getrandbits(dice.randint(1, 63)), some_double(dice),
            "".join(dice.choices("a\"\\/\b\f\n\r\t\x00\x1f\x7fé東🚗", k=dice.choice([0, 3, 200]))), 2**64 - 1][kind - 2]


def numbers(dice: random.Random, count: int) -> list[Column]:
    columns = [Column("YEAR", "INT", ["0", "1901", "2155"]), Column("BOOLEAN", "BOOLEAN", ["0", "1", "5"])]
    for name, bits in (("TINYINT", 8), ("SMALLINT", 16), ("MEDIUMINT", 24), ("INT", 32), ("BIGINT", 64)):
        columns += [Column(name, "BIGINT", [str(-2**(bits - 1)), str(2**(bits - 1) - 1), "-1"]),
                    Column(f"{name} UNSIGNED", "DECIMAL(20, 0)", [str(2**bits - 1), str(2**(bits - 1)), "0"])]
    columns += [Column(f"BIT({bits})", "BOOLEAN" if bits == 1 else "DECIMAL(20, 0)", ["0", "1", str(2**bits - 1)]) for bits in (1, 8, 9, 64)]
    for precision, scale in ((1, 0), (1, 1), (9, 0), (10, 9), (18, 9), (27, 13), (38, 30), (65, 30), (65, 0)):
        digits = ["9" * precision, "0" * precision, *(f"{dice.randrange(10**dice.randint(1, precision)):0{precision}}" for _ in range(count))]
        values = [f"{dice.choice('+-')}0{text[:precision - scale]}.{text[precision - scale:]}" for text in digits]
        columns.append(Column(f"DECIMAL({precision}, {scale})", f"DECIMAL({precision}, {scale})" if precision <= 38 else "STRING", values))
    doubles = ["-0e0", "4.9e-324", "1.7976931348623157e308", "1e15", "1e22", "1e23", *(f"{some_double(dice):.17e}" for _ in range(count))]
    return [*columns, Column("DOUBLE", "DOUBLE", doubles),
            Column("FLOAT", "FLOAT", ["0.1", "3.4e38", "1e-45", *(f"{dice.uniform(-9, 9)}e{dice.randint(-30, 30)}" for _ in range(count))]),
            Column("FLOAT(7, 3)", "DOUBLE", ["1234.567", "0.1"]), Column("DOUBLE(10, 2) UNSIGNED", "DOUBLE", ["5", "0.1"]),
            Column("INT(8) ZEROFILL", "BIGINT", ["0", "42"]), Column("DECIMAL(8, 2) ZEROFILL", "DECIMAL(8, 2)", ["0", "4.2"])]


def times(dice: random.Random, count: int) -> list[Column]:
    def clock(hours: int) -> str:
        return f"{dice.randrange(hours)}:{dice.randrange(60)}:{dice.randrange(60)}.{dice.randrange(10**6):06}"

    def moments(first: int, last: int) -> list[str]:
        return [f"'{dice.randint(first, last)}-{dice.randint(1, 12)}-{dice.randint(1, 28)} {clock(24)}'" for _ in range(count)]

    columns = [Column("DATE", "DATE", ["'0000-00-00'", "'0001-01-01'", "'9999-12-31'", "'1582-10-10'"]),
               Column("DATE", "STRING", ["'2020-00-15'", "'2020-02-00'"])]
    for digits in range(7):
        spans = ["'-838:59:59'", "'838:59:59'", "'-0:0:0.5'", "'-0:0:0.000001'", *(f"'{dice.choice(['', '-'])}{clock(800)}'" for _ in range(count))]
        columns += [Column(f"TIME({digits})", "STRING", spans),
                    Column(f"TIME({digits})", f"TIME({digits})", ["'0:0:0'", *(f"'{clock(23)}'" for _ in range(count))]),
                    Column(f"DATETIME({digits})", f"TIMESTAMP({digits})", ["'0000-00-00'", "'9999-12-31 23:59:59'", *moments(1000, 9999)]),
                    Column(f"TIMESTAMP({digits}) NULL", f"TIMESTAMP_LTZ({digits})", ["'0000-00-00'", "'1970-01-01 00:00:01'", *moments(1971, 2037)])]
    return columns


def texts() -> list[Column]:
    words = [quoted(text) for text in ("", " a ", "Grüße 東京 🚗", "a\x00", "x" * 60)]
    blobs = ["X''", "X'00'", "X'ff2000'", "X'0020'"]
    members = ", ".join(f"'m{number}'" for number in range(300))
    return [*(Column(f"{kind} CHARACTER SET utf8mb4", "STRING", words) for kind in ("CHAR(60)", "CHAR(255)", "VARCHAR(60)", "VARCHAR(999)", "TINYTEXT",
                                                                                    "TEXT", "MEDIUMTEXT")),
            Column("LONGTEXT CHARACTER SET utf8mb4", "STRING", ["REPEAT('é', 70000)"]),
            *(Column(f"CHAR(70) CHARACTER SET {name}", "STRING", words) for name in ("latin1", "ucs2", "utf16", "utf16le", "utf32", "gbk")),
            *(Column(kind, "BYTES", blobs) for kind in ("BINARY(3)", "BINARY(16)", "VARBINARY(300)", "TINYBLOB", "LONGBLOB")),
            Column("ENUM('a', 'é''s', '') CHARACTER SET latin1", "STRING", ["'a'", "2", "3", "'none'"]),
            Column(f"ENUM({members})", "STRING", ["'m0'", "'m299'"]),
            Column("SET('a', '東', 'c') CHARACTER SET utf8mb4", "STRING", ["0", "2", "7"]),
            Column("SET('', 'a')", "STRING", ["1", "2", "3"]),
            Column(f"SET({', '.join(members.split(', ')[:64])})", "STRING", [str(2**64 - 1), "'m63'"]),
            Column("GEOMETRY", "BYTES", ["POINT(1, 2)", "ST_GeomFromText('LINESTRING(0 0, 1 1)')"])]


def of_mysql(dice: random.Random, count: int) -> list[Column]:
    opaque = ["JSON_ARRAY(-1.50, DATE '2020-01-02', TIME '-100:02:03.4', TIMESTAMP '2020-01-02 03:04:05.678', X'00ff', b'101', UNHEX(REPEAT('ab', 120)))",
              "JSON_OBJECT('a', REPEAT('x', 70000), 'b', JSON_ARRAY(70000, -70000, 1, NULL))", "'null'", "CAST(CAST(7 AS UNSIGNED) AS JSON)"]
    return [Column("JSON", "STRING", [*opaque, *(quoted(json.dumps(some_json(dice))) for _ in range(count))])]


def of_mariadb(dice: random.Random, count: int) -> list[Column]:
    addresses = [":".join(dice.choice(["0", "0", "1", "ffff", "a0"]) for _ in range(8)) for _ in range(count)]
    uuids = ["123e4567-e89b-12d3-a456-426655440000", "00000000-0000-0000-0000-000000000000", "0190f5a2-7c3b-7def-8123-456789abcd00"]
    return [Column("JSON", "STRING", ["'{\"a\":  1}'"]), Column("UUID", "STRING", [f"'{text}'" for text in uuids]),
            Column("INET6", "STRING", [f"'{text}'" for text in ("::", "::1", "::1.2.3.4", "::ffff:1.2.3.4", "1::", "::1:0", "::ffff:0:0", *addresses)]),
            Column("INET4", "STRING", ["'0.0.0.0'", "'10.1.2.0'"]),
            Column("VARCHAR(255) COMPRESSED CHARACTER SET latin1", "STRING", ["''", "'é'", "REPEAT('é', 255)"]),
            Column("BLOB COMPRESSED", "BYTES", ["''", "X'00'", "REPEAT('ab', 3000)"]),
            Column("VARCHAR(9) CHARACTER SET utf8mb4 COLLATE utf8mb4_uca1400_ai_ci", "STRING", ["'é'"])]


def columns_of(is_mariadb: bool, seed: int, count: int) -> list[Column]:
    """A column with random values has about `count` of them."""
    dice = random.Random(seed)
    return [*numbers(dice, count), *times(dice, count), *texts(), *(of_mariadb if is_mariadb else of_mysql)(dice, count)]
