"""Tables, migrations and waits for the tests of a database copy's schema evolution."""

import re

from copies import Verifying

OTHER = "CREATE TABLE other (id int PRIMARY KEY);"
ORDERS = """CREATE TABLE orders (id int PRIMARY KEY, price numeric(10, 2), at timestamp, code int);
            INSERT INTO orders SELECT i, 1.25, '2024-01-01 10:00', i FROM generate_series(1, 5) AS i;"""
RETYPE = """BEGIN; SET LOCAL TimeZone = 'Asia/Tokyo';
            ALTER TABLE orders ALTER price TYPE numeric(14, 4), ALTER at TYPE timestamptz, ALTER code TYPE text;
            UPDATE orders SET price = 1.2345, code = 'x' WHERE id = 1; DELETE FROM orders WHERE id = 2; COMMIT"""
# No job reads these deletes from the log, since the table waits for its snapshot by then.
WIDEN_KEY = "BEGIN; ALTER TABLE orders ALTER id TYPE bigint; DELETE FROM orders WHERE id IN (3, 4); INSERT INTO orders (id) VALUES (5000000000); COMMIT"


class Migrating(Verifying):
    def said(self) -> str:
        return " ".join(self.status("--details").split())

    def await_said(self, pattern: str) -> re.Match[str]:
        found: re.Match[str] = self.until(lambda: re.search(pattern, self.said()), f"`weir status` says: {pattern}")
        return found

    def await_releases(self, count: int) -> None:
        def has_begun() -> bool:
            return bool(self.cluster.jobmanager.log_path.read_text().count("copy_follows") >= count)

        self.until(has_begun, f"the copy has begun {count} releases")
