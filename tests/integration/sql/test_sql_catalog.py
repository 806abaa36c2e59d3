"""The catalog `cluster`, which is kept in the replicated log."""

import json
import unittest
from concurrent.futures import ThreadPoolExecutor

from cluster import Cluster
from test_sql_http import numbers, post

USE = "USE CATALOG cluster;\n"


class Catalog(unittest.TestCase):
    def test_a_script_goes_on_under_the_next_leader(self):
        text = USE + numbers(3) + """
            CREATE DATABASE shop; CREATE VIEW shop.draft AS SELECT n * 2 AS twice FROM numbers;
            SHOW JOBS;
            ALTER VIEW shop.draft RENAME TO doubled; CREATE TABLE gone (a INT); DROP TABLE gone"""
        with Cluster(jobmanagers=3) as cluster:
            self.assertIn("requestId", post(cluster, text, 400)["errors"][0])
            self.assertIn("was skipped", post(cluster, text, 400, requestId="run", **{"from": 5})["errors"][0])
            first = post(cluster, text, requestId="run")
            cluster.kill_leader()
            for _ in range(2):
                self.assertEqual(post(cluster, text, requestId="run"), first)
                self.assertIsNone(post(cluster, text, requestId="run", **{"from": first["next"]})["next"])
            self.assertEqual(cluster.get("/catalog"), {
                "catalogs": [],
                "name": "cluster", "version": 6, "databases": ["default_database", "shop"], "objects": [
                    {"database": "default_database", "name": "numbers", "kind": "TABLE", "version": 1},
                    {"database": "shop", "name": "doubled", "kind": "VIEW", "version": 4}]})
            done = cluster.weir("sql", "-e", "SELECT * FROM cluster.shop.doubled; DROP TABLE cluster.default_database.numbers")
            self.assertEqual((done.returncode, done.stdout.split()[:3]), (0, ["+I[0]", "+I[2]", "+I[4]"]), done.stderr)
            self.assertIn("no table or view `numbers`", cluster.get("/catalog/shop.doubled")["problem"])
            self.assertEqual(cluster.http("GET", "/catalog/numbers")[0], 404)

    def test_one_of_several_clients_wins_and_its_table_outlasts_a_restart(self):
        with Cluster(taskmanagers=0) as cluster, ThreadPoolExecutor(4) as pool:
            def race(texts):
                bodies = [json.dumps({"text": USE + text}).encode() for text in texts]
                return list(pool.map(lambda body: cluster.http("POST", "/sql", body, "application/json"), bodies))

            answers = race(f"CREATE TABLE t (c{i} INT)" for i in range(4))
            (winner,) = (i for i, (status, _) in enumerate(answers) if status == 200)
            for _, answer in answers[:winner] + answers[winner + 1:]:
                self.assertRegex(json.loads(answer)["errors"][0], "exists already|another client has created")
            setup = "CREATE DATABASE IF NOT EXISTS d;" + "".join(f"CREATE TABLE IF NOT EXISTS d.t{i} (a INT);" for i in range(5))
            self.assertEqual([status for status, _ in race([setup] * 4)], [200] * 4)
            cluster.jobmanager.kill()
            cluster.start_jobmanager()
            self.assertEqual(cluster.get("/catalog/t")["columns"], [{"name": f"c{winner}", "type": "INT", "nullable": True}])

            post(cluster, USE + "DROP TABLE t", path="/sql/check")
            post(cluster, USE + "DROP TABLE t; wrong", 400)
            self.assertNotIn("swordfish", str(post(cluster, USE + "ALTER TABLE t SET ('password' = 'swordfish'); wrong", 400)))
            self.assertEqual(cluster.get("/catalog")["version"], 7)

            text = "USE cluster.d; CREATE TEMPORARY TABLE mine (a INT); DROP TABLE t0; SHOW JOBS; DROP TABLE t1"
            session = post(cluster, text[:text.index("DROP")])["session"]
            rest = {"from": post(cluster, text, requestId="slow")["next"]}
            post(cluster, "DROP DATABASE cluster.d CASCADE")
            self.assertIn("another client has dropped `d`", post(cluster, text, 409, requestId="slow", **rest)["errors"][0])
            post(cluster, "USE default_database; DESCRIBE t", session=session)
