"""Today's JobManager with a TaskManager of 0.5.0, which holds the cluster at level 5. A script either runs there, or is told to finish the upgrade."""

import unittest
from typing import ClassVar

import release
from cluster import BUILD, Cluster
from servers import large

TABLES = """
    CREATE TABLE hits (k INT, s INT, ts AS TO_TIMESTAMP_LTZ(s, 0), p AS PROCTIME(), WATERMARK FOR ts AS ts - INTERVAL '1' MINUTE)
      WITH ('connector' = 'filesystem', 'path' = '{folder}/hits.csv', 'format' = 'csv');
    CREATE VIEW newest AS SELECT * FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY k ORDER BY s DESC) AS n FROM hits) WHERE n = 1;
    CREATE TABLE nowhere (k STRING) WITH ('connector' = 'blackhole');
"""
ZONE = "DATE_FORMAT({}, 'HH z')"
KAFKA = "'connector' = 'kafka', 'topic' = 't', 'properties.bootstrap.servers' = '${env:UNSET}', 'scan.startup.mode' = 'earliest-offset'"
FILES = "'connector' = 'filesystem', 'path' = '{folder}/hits.csv'"
FAKER = "'connector' = 'faker', 'fields.k.expression' = '#{name.first_name}'"
SUMS = "SELECT SUM(s) FROM {} GROUP BY TUMBLE({}, INTERVAL '10' SECOND)"
EARLY = "SET 'table.exec.emit.early-fire.enabled' = 'true'; SET 'table.exec.emit.early-fire.delay' = '{}';"


def reading(options: str) -> str:
    return f"CREATE TABLE t (k STRING) WITH ({options}); INSERT INTO nowhere SELECT k FROM t"


def writing(options: str, how: str = "INTO") -> str:
    return f"CREATE TABLE t (k STRING) WITH ({options}); INSERT {how} t VALUES ('a')"


REFUSED = (
    "SELECT * FROM hits MATCH_RECOGNIZE (ORDER BY ts MEASURES A.k AS k PATTERN (A) DEFINE A AS A.k > 0)",
    EARLY.format("1 s") + SUMS.format("hits", "ts"),
    EARLY.format("0 s") + SUMS.format("newest", "ts"),
    f"SELECT {ZONE.format('ts')} FROM hits",
    f"SELECT a.k FROM hits a LEFT JOIN hits b ON a.k = b.k AND {ZONE.format('GREATEST(a.ts, b.ts)')} = '00 UTC'",
    f"""SELECT * FROM (VALUES ({ZONE.format("TO_TIMESTAMP_LTZ(RAND_INTEGER(9), 0)")}), ('a'))""",
    reading(FAKER),
    f"CREATE TABLE t (k STRING) WITH ({FAKER}); SELECT t.k FROM hits JOIN t FOR SYSTEM_TIME AS OF p ON t.k = CAST(s AS STRING)",
    reading(f"{FILES}, 'format' = 'avro'"),
    reading(f"{FILES}, 'format' = 'canal-json'"),
    reading(f"{FILES}, 'format' = 'maxwell-json'"),
    reading(f"{FILES}, 'format' = 'csv', 'csv.skip-lines' = '1'"),
    reading(f"{FILES}, 'format' = 'json', 'json.multi-line' = 'true'"),
    reading(f"{FILES}, 'format' = 'csv', 'source.path.glob-pattern' = '*'"),
    reading(f"{KAFKA}, 'value.format' = 'csv', 'value.csv.trim-spaces' = 'true'"),
    reading(f"{KAFKA}, 'format' = 'json', 'key.fields' = 'k', 'key.format' = 'csv', 'key.csv.trim-spaces' = 'true'"),
    reading(f"{KAFKA}, 'format' = 'json', 'properties.security.protocol' = 'SSL', 'properties.ssl.truststore.location' = '/absent.jks'"),
    reading(f"{KAFKA}, 'format' = 'debezium-avro-confluent', 'debezium-avro-confluent.url' = 'http://${{env:UNSET}}'"),
    writing("'connector' = 'elasticsearch-6', 'hosts' = 'http://${env:UNSET}', 'index' = 'i', 'document-type' = '_doc'"),
    writing("'connector' = 'jdbc', 'url' = 'jdbc:postgresql://${env:UNSET}/d', 'table-name' = 't', 'username' = 'u', 'password' = 'written-out'"),
    "SET 'execution.runtime-mode' = 'batch';" + writing("'connector' = 'filesystem', 'path' = '{folder}/out', 'format' = 'csv'", "OVERWRITE"),
    "SELECT * FROM '{folder}/hits.csv'",
)

# These need only operators that 0.5.0 has. Each has its final rows.
RUNNING = {
    SUMS.format("newest", "ts"): ["3", "12"],
    f"SELECT SUM(total) FROM ({SUMS.format('newest', 'p').replace('SUM(s)', 'SUM(s) AS total')})": ["15"],
    EARLY.format("0 s") + SUMS.format("hits", "ts"): ["6", "12"],
    "SELECT s FROM hits QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY s DESC) = 1": ["3", "12"],
    SUMS.format("hits /*+ OPTIONS('scan.watermark.emit.strategy' = 'on-event') */", "ts"): ["6", "12"],
}


def final_rows(printed: str) -> list[str]:
    rows: list[str] = []
    for line in printed.splitlines():
        (rows.append if line[0] == "+" else rows.remove)(line[3:-1])
    return sorted(rows)


@large
class HeldLevel(unittest.TestCase):
    cluster: ClassVar[Cluster]

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cluster = cls.enterClassContext(Cluster(slots=4, build=release.build(release.FIFTH)))
        cluster.write("hits.csv", "1,1\n2,2\n1,3\n2,12\n")
        cluster.jobmanager.stop()
        cluster.start_jobmanager(build=BUILD)
        cluster.wait_registered(1)
        assert cluster.get("/cluster")["level"] == 5

    def run_script(self, text: str) -> tuple[int, str, str]:
        result = self.cluster.weir("sql", "-e", (TABLES + text).replace("{folder}", str(self.cluster.folder)))
        return result.returncode, result.stdout, result.stderr

    def test_what_came_with_level_6_is_refused_before_a_job_starts(self) -> None:
        for text in REFUSED:
            with self.subTest(text):
                jobs = len(self.cluster.get("/jobs")["jobs"])
                code, _, said = self.run_script(text)
                self.assertNotEqual(code, 0)
                self.assertRegex(said, r"0\.6\.0")
                self.assertEqual(len(self.cluster.get("/jobs")["jobs"]), jobs)

    def test_new_sql_that_needs_no_new_operator_runs_on_the_older_taskmanager(self) -> None:
        for text, rows in RUNNING.items():
            with self.subTest(text):
                code, printed, said = self.run_script(text)
                self.assertEqual((code, final_rows(printed)), (0, sorted(rows)), said)


if __name__ == "__main__":
    unittest.main()
