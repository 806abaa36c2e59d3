// Users' functions in the console, against real daemons that run code.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { fileURLToPath } from "node:url";
import { button } from "./fixture.mjs";
import { generated, testsOnCluster } from "./real_fixture.mjs";
import { write } from "./sql_views.mjs";

const realTest = testsOnCluster("--code");

const shout = end => `CREATE FUNCTION shout(n BIGINT) RETURNS STRING LANGUAGE PYTHON AS $$
    # it's no SQL; -- nor is this
    return f"{n > -1};${end}"
$$;
${generated(100)}`;

realTest("code: a function in the editor is previewed and released, and its step shows its time", async (page, cluster) => {
  await page.goto(`${cluster.standby}#token=${cluster.operator}`);
  await page.goto(`${cluster.standby}#/sql`);
  await write(page, `${shout("!")} SELECT DISTINCT shout(n) AS said FROM numbers`);
  await page.locator(".cm-keyword", { hasText: "DISTINCT" }).waitFor();
  await page.locator(".cm-string", { hasText: "nor is this" }).waitFor();
  await button(page, "Preview").click();
  await page.getByRole("cell", { name: "True;!" }).waitFor();
  await button(page, "Stop").click();

  await write(page, `${shout("?")} CREATE TABLE said (s STRING) WITH ('connector' = 'blackhole'); INSERT INTO said SELECT shout(n) FROM numbers;`);
  await button(page, "Release…").click();
  await button(page, "Start the job").click();
  await page.waitForURL("**/#/job/*");
  assert.equal((await cluster.call("get", `/jobs/${page.url().split("/").at(-1)}/checkpoints/config`)).interval, 10_000);
  await page.locator(".node").first().press("Enter");
  await page.getByRole("table", { name: "Functions" }).getByRole("row", { name: /shout.*\d\s*[µm]?s/ }).waitFor();
});

realTest("code: a Python job shows its source, and its SQL on request", async (page, cluster) => {
  const folder = mkdtempSync(`${tmpdir()}/weir-it-`);
  writeFileSync(`${folder}/job.py`, `import sys, weir
job = weir.Job("program")  # <b>as text</b>
job.sql("""${generated(100)} CREATE TABLE kept (n BIGINT) WITH ('connector' = 'blackhole')""")
job.table("numbers").select("n").filter(lambda row: row.n > 4).into("kept")
print(weir.connect(sys.argv[1], token=input()).run(job, wait=False).job_id)`);
  const env = { ...process.env, PYTHONPATH: fileURLToPath(new URL("../../client/sdk/python", import.meta.url)) };
  const job = execFileSync("python3", [`${folder}/job.py`, new URL(cluster.standby).origin], { env, input: cluster.operator, encoding: "utf8" }).trim();
  rmSync(folder, { recursive: true });
  await page.goto(`${cluster.standby}#token=${cluster.operator}`);
  await page.goto(`${cluster.standby}#/job/${job}/plan`);
  await page.getByText("<b>as text</b>").waitFor();
  const sql = page.locator("pre", { hasText: "LANGUAGE PYTHON" });
  assert.equal(await sql.isVisible(), false);
  await page.getByText("Generated SQL").click();
  await sql.waitFor();
});
