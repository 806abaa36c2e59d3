"""The jobs of everyday_bench.py. Weir and Flink get the same text."""

import dataclasses
from collections.abc import Callable

import everyday_inputs as inputs

STEADY_S = 10


@dataclasses.dataclass(frozen=True)
class Job:
    """A job first reads `warm_up` records, and is then measured on `records` more."""

    name: str
    title: str
    stream: Callable[[int], inputs.Stream]
    warm_up: int
    records: int
    sources: dict[str, str]  # the columns of each topic
    query: str
    columns: str  # of the sink, in types that DuckDB knows too
    sink: str = "kafka"  # kafka, exactly-once, postgres or parquet; Kafka with a key is upsert-kafka
    key: str = ""
    format: str = "json"  # of the sources without a primary key; the others are debezium-json
    is_steady: bool = False  # at scale 1, the records arrive over STEADY_S seconds
    is_in_mean: bool = True
    has_lookup: bool = False
    has_oracle: bool = False  # Flink can leave stale rows, so DuckDB gives the expected ones. All sources are changelogs
    settings: dict[str, str] = dataclasses.field(default_factory=dict)


ID = "id BIGINT PRIMARY KEY NOT ENFORCED"
EVENT_TIME = "ms BIGINT, ts AS TO_TIMESTAMP_LTZ(ms, 3), WATERMARK FOR ts AS ts - INTERVAL '5' SECOND"
PAYMENTS = {"payments": f"id BIGINT, card BIGINT, cents BIGINT, status STRING, {EVENT_TIME}"}
SALES = {"sales": "shop INT, product INT, cents BIGINT"}
TTL = {"table.exec.state.ttl": "1 d"}
JSON_PATHS = {"kind": "kind", "ms": "ms", "person": "person.id", "email": "person.email", "phone": "person.phone", "country": "place.country",
              "os": "device.os", "agent": "device.agent", "url": "url", "sku": "items[0].sku", "quantity": "items[0].quantity", "trace": "trace"}

CLEAN = Job(
    "clean", "Cleaning nested JSON, to Kafka exactly once with zstd", inputs.app_events, 60_000, 80_000,
    {"events": """id BIGINT, kind STRING, ms BIGINT, person ROW<id BIGINT, email STRING, phone STRING>,
        place ROW<country STRING, lat DOUBLE, lon DOUBLE>, device ROW<os STRING, agent STRING>, url STRING,
        items ARRAY<ROW<sku STRING, quantity INT, price DOUBLE>>"""},
    """SELECT e.id, kind, DATE_FORMAT(TO_TIMESTAMP_LTZ(ms, 3), 'yyyy-MM-dd HH:mm:ss'), COALESCE(LOWER(TRIM(e.person.email)), 'unknown'),
        REGEXP_REPLACE(e.person.phone, '[^0-9]', ''), UPPER(e.place.country), e.place.lat, e.place.lon,
        CASE WHEN e.device.os IN ('ios', 'android') THEN 'mobile' ELSE 'desktop' END, SPLIT_INDEX(url, '?', 0),
        REGEXP_EXTRACT(url, 'utm_source=([a-z0-9]+)', 1), CARDINALITY(items), items[1].price * items[1].quantity
    FROM events e WHERE kind <> 'ping'""",
    "id BIGINT, kind STRING, seen STRING, email STRING, phone STRING, country STRING, lat DOUBLE, lon DOUBLE, platform STRING, page STRING, "
    "campaign STRING, items INT, first_total DOUBLE", sink="exactly-once")

JOBS = [
    Job("q3", "TPC-H Q3 over changelogs, to upsert-kafka", inputs.tpch, 150_000, 200_000,
        {"customer": f"{ID}, name STRING, segment STRING", "orders": f"{ID}, customer_id BIGINT, order_date DATE, priority INT, note STRING",
         "lineitem": f"{ID}, order_id BIGINT, price DECIMAL(12, 2), discount DECIMAL(4, 2), ship_date DATE"},
        """SELECT l.order_id, o.order_date, o.priority, CAST(SUM(l.price * (1 - l.discount)) AS DECIMAL(18, 4))
        FROM customer c JOIN orders o ON c.id = o.customer_id JOIN lineitem l ON l.order_id = o.id
        WHERE c.segment = 'BUILDING' AND o.order_date < DATE '1995-03-15' AND l.ship_date > DATE '1995-03-15'
        GROUP BY l.order_id, o.order_date, o.priority""",
        "order_id BIGINT, order_date DATE, priority INT, revenue DECIMAL(18, 4)", key="order_id, order_date, priority"),
    Job("left-joins", "Seven-way LEFT JOIN over changelogs, to upsert-kafka", inputs.star, 35_000, 45_000,
        {"orders": f"{ID}, status STRING, amount DECIMAL(12, 2), note STRING" + "".join(f", {name}_id BIGINT" for name in inputs.DIMENSIONS),
         **dict.fromkeys(inputs.DIMENSIONS, f"{ID}, name STRING")},
        f"SELECT o.id, status, amount, note, {', '.join(f'{name}.name' for name in inputs.DIMENSIONS)} FROM orders o"
        + "".join(f"\n        LEFT JOIN {name} ON o.{name}_id = {name}.id" for name in inputs.DIMENSIONS),
        "id BIGINT, status STRING, amount DECIMAL(12, 2), note STRING" + "".join(f", {name} STRING" for name in inputs.DIMENSIONS), key="id"),
    Job("join-aggregate", "Join with MIN, MAX and COUNT DISTINCT over changelogs, to PostgreSQL", inputs.purchases, 100_000, 140_000,
        {"customer": f"{ID}, city STRING", "orders": f"{ID}, customer_id BIGINT, product_id BIGINT, amount DECIMAL(12, 2)"},
        """SELECT city, MIN(amount), MAX(amount), COUNT(DISTINCT product_id), COUNT(*)
        FROM orders o JOIN customer c ON o.customer_id = c.id GROUP BY city""",
        "city STRING, smallest DECIMAL(12, 2), largest DECIMAL(12, 2), products BIGINT, orders BIGINT", sink="postgres", key="city"),
    Job("over", "Four aggregates OVER the last hour", inputs.payments, 100_000, 140_000, PAYMENTS,
        """SELECT id, card, COUNT(*) OVER w, SUM(cents) OVER w, AVG(cents) OVER w, MAX(cents) OVER w FROM payments
        WINDOW w AS (PARTITION BY card ORDER BY ts RANGE BETWEEN INTERVAL '1' HOUR PRECEDING AND CURRENT ROW)""",
        "id BIGINT, card BIGINT, payments BIGINT, total BIGINT, mean BIGINT, largest BIGINT"),
    Job("hop", "HOP of 30 minutes with COUNT DISTINCT", inputs.page_views, 150_000, 250_000,
        {"page_views": f"page STRING, visitor BIGINT, {EVENT_TIME}"},
        """SELECT window_end, page, COUNT(*), COUNT(DISTINCT visitor)
        FROM TABLE(HOP(TABLE page_views, DESCRIPTOR(ts), INTERVAL '1' MINUTE, INTERVAL '30' MINUTE)) GROUP BY window_start, window_end, page""",
        "window_end TIMESTAMP(3), page STRING, hits BIGINT, visitors BIGINT"),
    Job("interval-join", "Interval join", inputs.ads, 200_000, 350_000,
        {"impressions": f"id BIGINT, campaign STRING, {EVENT_TIME}", "clicks": f"impression BIGINT, cents BIGINT, {EVENT_TIME}"},
        """SELECT i.id, campaign, cents, c.ms - i.ms
        FROM impressions i JOIN clicks c ON c.impression = i.id AND c.ts BETWEEN i.ts AND i.ts + INTERVAL '5' MINUTE""",
        "id BIGINT, campaign STRING, cents BIGINT, delay_ms BIGINT"),
    Job("match", "MATCH_RECOGNIZE", inputs.payments, 130_000, 200_000, PAYMENTS,
        """SELECT card, first_id, declines, cents FROM payments MATCH_RECOGNIZE (
            PARTITION BY card ORDER BY ts MEASURES FIRST(D.id) AS first_id, COUNT(D.id) AS declines, P.cents AS cents
            ONE ROW PER MATCH AFTER MATCH SKIP PAST LAST ROW PATTERN (D{2,} P) WITHIN INTERVAL '30' MINUTE
            DEFINE D AS D.status = 'declined', P AS P.status = 'approved')""",
        "card BIGINT, first_id BIGINT, declines BIGINT, cents BIGINT"),
    CLEAN,
    Job("json-value", "Twelve JSON_VALUE calls, to Parquet", inputs.documents, 25_000, 30_000, {"documents": "id BIGINT, body STRING"},
        "SELECT id" + "".join(f", JSON_VALUE(body, '$.{path}')" for path in JSON_PATHS.values()) + " FROM documents",
        "id BIGINT" + "".join(f", {name} STRING" for name in JSON_PATHS), sink="parquet"),
    Job("avro", "Avro, deduplication with a TTL, a cached lookup, to Kafka", inputs.avro_sales, 130_000, 200_000,
        {"sales": "id STRING NOT NULL, product BIGINT NOT NULL, cents BIGINT NOT NULL, ms BIGINT NOT NULL, arrived AS PROCTIME()"},
        """SELECT s.id, p.name, cents, ms
        FROM (SELECT * FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY id ORDER BY arrived) AS n FROM sales) WHERE n = 1) s
        LEFT JOIN products FOR SYSTEM_TIME AS OF s.arrived AS p ON s.product = p.id""",
        "id STRING, name STRING, cents BIGINT, ms BIGINT", format="avro", has_lookup=True,
        # With mini-batch, Flink plans this deduplication as updating, which the kafka sink refuses.
        settings={**TTL, "table.exec.mini-batch.enabled": "false"}),
    dataclasses.replace(CLEAN, name="clean-steady", title="Cleaning JSON at a steady rate", warm_up=30_000, records=20_000, is_steady=True),
    Job("group-steady", "GROUP BY at a steady rate, to upsert-kafka", inputs.sales, 100_000, 50_000, SALES,
        "SELECT shop, COUNT(*), SUM(cents), MAX(cents) FROM sales GROUP BY shop",
        "shop INT, sales BIGINT, total BIGINT, largest BIGINT", key="shop", is_steady=True),
    Job("above-average", "Accounts far above the average, at a steady rate", inputs.balances, 2 * inputs.ACCOUNTS, 5000,
        {"accounts": f"{ID}, balance DECIMAL(12, 2)"},
        "SELECT id, balance FROM accounts WHERE balance > (SELECT 10 * AVG(balance) FROM accounts)",
        "id BIGINT, balance DECIMAL(12, 2)", key="id", is_steady=True, is_in_mean=False, has_oracle=True),
    Job("top", "Top 100 of counts with a TTL, at a steady rate", inputs.sales, 40_000, 10_000, SALES,
        """SELECT product, sales FROM (SELECT *, ROW_NUMBER() OVER (ORDER BY sales DESC, product) AS place
        FROM (SELECT product, COUNT(*) AS sales FROM sales GROUP BY product)) WHERE place <= 100""",
        "product INT, sales BIGINT", key="product", is_steady=True, is_in_mean=False, settings=TTL),
    Job("revalue", "Prices that revalue holdings, at a steady rate", inputs.prices, 25_000, 10_000,
        {"holdings": f"{ID}, account INT, fund INT, units BIGINT", "prices": "fund INT, cents BIGINT"},
        """SELECT account, SUM(units * cents)
        FROM holdings h JOIN (SELECT fund, LAST_VALUE(cents) AS cents FROM prices GROUP BY fund) p ON h.fund = p.fund GROUP BY account""",
        "account INT, worth BIGINT", key="account", is_steady=True, is_in_mean=False),
]
