"""The connector geoip, on made-up database files."""

import ipaddress
import struct
import unittest

import kit


def encoded(value):
    """A short value in the MaxMind DB format. A pair is an unsigned number with its width in bytes."""
    if isinstance(value, dict):
        return bytes([0xe0 | len(value)]) + b"".join(encoded(name) + encoded(item) for name, item in value.items())
    if isinstance(value, list):
        return bytes([len(value), 4]) + b"".join(map(encoded, value))
    if isinstance(value, float):
        return b"\x68" + struct.pack(">d", value)
    if isinstance(value, tuple):
        return {2: b"\xa2", 4: b"\xc4", 8: b"\x08\x02"}[value[1]] + value[0].to_bytes(value[1], "big")
    text = value if isinstance(value, bytes) else value.encode()
    return bytes([0x40 | len(text)]) + text


def database(records):
    """The file that has these records by network. IPv4 networks lie at the start of the IPv6 tree."""
    paths, data = {}, b""
    for text, record in records.items():
        network = ipaddress.ip_network(text)
        paths[f"{int(network.network_address):0128b}"[:network.prefixlen + 128 - network.max_prefixlen]] = len(data)
        data += encoded(record)
    nodes = sorted({path[:length] for path in paths for length in range(len(path))})
    targets = {node: number for number, node in enumerate(nodes)} | {path: len(nodes) + 16 + at for path, at in paths.items()}
    tree = b"".join(targets.get(node + bit, len(nodes)).to_bytes(3, "big") for node in nodes for bit in "01")
    return tree + bytes(16) + data + b"\xab\xcd\xefMaxMind.com" + encoded({
        "node_count": (len(nodes), 4), "record_size": (24, 2), "ip_version": (6, 2), "database_type": "City", "languages": ["en"],
        "binary_format_major_version": (2, 2), "binary_format_minor_version": (0, 2), "build_epoch": (1, 8), "description": {"en": "made up"}})


def place(city):
    return {"city": {"names": {"en": city}}, "subdivisions": [{"names": {"en": "South"}}], "location": {"latitude": -23.5},
            "autonomous_system_number": (4200000000, 4)}


COLUMNS = {"ip": "STRING", "city": "STRING", "region": "STRING", "latitude": "DOUBLE", "asn": "BIGINT"}


class GeoIp(kit.Jobs, unittest.TestCase):
    def setUp(self):
        self.taskmanager = self.start()
        self.path = self.cluster.folder / "city.mmdb"
        self.tables = [kit.create_table("geo", COLUMNS, {"connector": "geoip", "path": self.path}), self.files("joined", COLUMNS)]

    def test_addresses_are_found_and_other_texts_are_not(self):
        found = ["192.0.2.1", "192.0.2.127", "::ffff:192.0.2.1"]
        others = ["2001:DB8::1", "192.0.2.128", "192.0.2.1\0", "192.0.2", "localhost", "", "1" * 99, None]
        script = [*self.tables, self.files("asked", {"ip": "STRING"}, [{"ip": ip} for ip in found + others]),
                  "INSERT INTO joined SELECT g.* FROM asked a JOIN geo FOR SYSTEM_TIME AS OF PROCTIME() g ON g.ip = a.ip;"]
        self.fails(script, "'path' must name a file on every TaskManager")
        self.path.write_text("no database")
        self.fails(script, "must name an unpacked .mmdb file")
        self.path.write_bytes(database({"192.0.2.0/25": place("São Paulo"),
                                        "2001:db8::/32": {"city": {"names": {"en": b"\xff"}}, "location": {"latitude": "north"}}}))
        self.finish(script)
        self.assertCountEqual([tuple(row.values()) for row in self.in_files("joined", COLUMNS)],
                              [*((ip, "São Paulo", "South", -23.5, 4200000000) for ip in found), ("2001:DB8::1", None, None, None, None)])

    def test_the_file_can_be_overwritten_under_a_running_job(self):
        def cities():
            return {row["city"] for row in self.in_files("joined", COLUMNS)}

        self.path.write_bytes(database({"192.0.2.0/24": place("Old")}))
        self.submit([*self.tables, kit.NUMBERS.format(rate=100),
                     "INSERT INTO joined SELECT g.* FROM numbers a LEFT JOIN geo FOR SYSTEM_TIME AS OF a.proc g ON g.ip = '192.0.2.7';"],
                    {"parallelism.default": 2})
        self.until(cities, "rows are joined")
        self.path.write_bytes(b"")
        self.until(lambda: "geoip_file_kept" in self.taskmanager.log_path.read_text(), "the empty file is noticed")
        self.path.write_bytes(database({"192.0.2.0/24": place("Newer")}))
        self.until(lambda: "Newer" in cities(), "the new file is read")
        self.assertEqual((cities(), self.restarts()), ({"Old", "Newer"}, 0))
