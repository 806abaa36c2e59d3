"""The REST catalogs of Glue, Polaris, Nessie and S3 Tables, as mocks of their habits."""

import json
from typing import Any

from aws_stand_ins import REGION, Buckets, Issuer
from iceberg_catalog_mock import Catalog, refusal
from iceberg_files import Version
from iceberg_scripts import Scripts


class Vendors(Scripts):
    is_harmed = True  # the other readers need metadata files, which the mock lacks

    def serve(self, vendor: str, issuer: Issuer | None = None, warehouse: str | None = None, **options: object) -> None:
        self.mock: Catalog = self.enterContext(Catalog(vendor, warehouse or f"file://{self.cluster.folder}/files", issuer))
        self.options: dict[str, Any] = {"catalog-type": "rest", "uri": self.mock.url, **options}

    def catalog(self) -> dict[str, object]:
        return self.options

    def version(self) -> Version:
        return self.mock.version(self.name)

    def login(self, issuer: Issuer) -> dict[str, object]:
        keys = issuer.issue("own")
        return {"s3.access-key-id": keys.id, "s3.secret-access-key": f"${{file:{self.cluster.write('secret', keys.secret)}}}"}

    def test_glue_is_reached_by_its_class_and_gets_a_location(self) -> None:
        self.start()
        issuer, folder = self.enterContext(Issuer()), self.cluster.folder
        self.serve("glue", issuer)
        self.options = {"catalog-impl": "org.apache.iceberg.aws.glue.GlueCatalog", "glue.endpoint": self.mock.url, "client.region": REGION,
                        "io-impl": "org.apache.iceberg.aws.s3.S3FileIO", **self.login(issuer)}
        self.fails(self.script("CREATE TABLE lake.db.a (v INT);"), 'Location information cannot be null.*give the table the option "location"')
        self.options["warehouse"] = f"{folder}/house/"
        self.do(f"CREATE TABLE lake.db.a (v INT); CREATE TABLE lake.db.b (v INT) WITH ('location' = '{folder}/own');")
        self.mock.namespace["location"] = f"file://{folder}/space"
        self.assertEqual(self.selected("CREATE TABLE lake.db.c AS SELECT 1 AS v; SELECT summary['total-records'] FROM lake.db.`c$snapshots`;"), ["0", "1"])
        self.assertEqual([table["location"] for table in self.mock.tables.values()], [f"{folder}/house/db.db/a", f"{folder}/own", f"file://{folder}/space/c"])
        self.do("DROP TABLE lake.db.c;")
        self.assertEqual((list(self.mock.tables), self.mock.whos()), (["a", "b"], {"own"}))

    def test_polaris_without_sts_and_a_region_leave_the_files_to_the_cluster(self) -> None:
        buckets = self.enterContext(Buckets(self.enterContext(Issuer())))
        self.start([f"s3.endpoint={buckets.url}"])
        self.serve("polaris", warehouse="s3://public/lake")
        self.assertEqual(self.selected("CREATE TABLE lake.db.a AS SELECT 1 AS v; SELECT * FROM lake.db.a;"), ["1"])
        self.assertTrue(buckets.objects)
        self.mock.config = {"client.region": REGION}
        self.assertEqual(self.selected("SELECT * FROM lake.db.a; SELECT * FROM lake.db.a /*+ OPTIONS('s3.region' = 'eu-west-1') */;"), ["1", "1"])

    def test_nessie_takes_upserts_without_tags_or_parents(self) -> None:
        self.start(slots=4)
        self.serve("nessie")
        self.options = {"catalog-impl": "org.apache.iceberg.nessie.NessieCatalog", "uri": f"{self.mock.url}/api/v1", "ref": "dev",
                        "authentication.type": "none"}
        self.follow()
        self.change()
        self.await_truth()
        self.until(lambda: "cannot have tags" in self.warnings(), "the job says that there is no tag")
        savepoint = self.stop_job()
        self.options = {"catalog-type": "rest", "uri": f"{self.mock.url}/iceberg/dev"}
        self.do(f"INSERT INTO lake.db.{self.name} VALUES (-1, 'other', 1);")
        self.truth[-1] = (-1, "other", 1)
        self.resume_job(savepoint, 2)
        self.change()
        self.await_truth()
        self.do(f"INSERT INTO lake.db.{self.name} VALUES (-2, 'other', 2);")
        self.truth[-2] = (-2, "other", 2)
        self.change()
        self.await_truth()
        self.assertNotRegex(self.warnings(), "rollback|lack")
        self.assertEqual((list(self.version().metadata["refs"]), self.restarts()), (["main"], 0))
        self.cancel()
        self.fails(self.script(f"SELECT * FROM lake.db.{self.name} /*+ OPTIONS('streaming' = 'true') */;"), "Nessie shows only")
        self.fails(self.script(f"INSERT INTO lake.db.{self.name} /*+ OPTIONS('branch' = 'b') */ VALUES (1, 'a', 1);"), "only the branch main")

    def test_s3_tables_gets_no_tag_and_maintains_its_tables(self) -> None:
        self.start()
        issuer = self.enterContext(Issuer())
        signing = {"rest.auth.type": "sigv4", "rest.signing-name": "s3tables", "rest.signing-region": REGION, **self.login(issuer)}
        self.serve("s3tables", issuer)
        self.options.update(signing)
        self.count_up({"history.expire.min-snapshots-to-keep": 3})
        self.await_commits(2)
        self.until(lambda: "creates no tag" in self.warnings() and "min-snapshots-to-keep" in self.warnings(), "the job warns of both")
        metadata = self.version().metadata
        self.assertEqual((list(metadata["refs"]), metadata["properties"]["weir.maintenance"]), (["main"], "off"))
        with self.mock.lock:  # as an earlier release has left it
            self.mock.tables[self.name]["refs"]["whole"] = {"type": "tag", "snapshot-id": metadata["current-snapshot-id"]}
        self.until(lambda: self.version().metadata["refs"]["whole"]["snapshot-id"] != metadata["current-snapshot-id"], "the tag moves")
        self.until(lambda: "drop the tag whole" in self.warnings(), "the job warns of the tag")
        self.cancel()
        self.do(f"DROP TABLE lake.db.{self.name};")
        self.assertEqual(self.mock.tables, {})

    def test_the_words_of_the_server_are_shown(self) -> None:
        self.start()
        self.serve("plain")
        self.count_up({"sink.create-tag": "false"})
        self.await_commits(1)
        self.mock.refuses_commits = refusal(403, "ann may not update")
        self.until(lambda: "ann may not update" in " ".join(self.status().split()), "the status has the text of the refusal")
        self.mock.refuses_commits = refusal(409, "no such ref")
        self.until(lambda: "409: no such ref" in " ".join(self.status().split()), "the status has the text of the conflict")
        self.mock.refuses_commits = None
        self.await_commits(1)
        self.assertEqual(list(self.version().metadata["refs"]), ["main"])
        self.mock.refuses_commits = 400, json.dumps({"message": "as AWS says it"})
        self.await_failure("HTTP status 400: as AWS says it")
