// The page SQL: checks, completion, previews and releases.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { button, heading, sceneTest, until } from "./fixture.mjs";
import { HOSTILE, idOf } from "./scenes.mjs";
import { editor, RIGHT, textOf, write } from "./sql_views.mjs";

const sent = (api, method, path) => api.requests.filter(request => request.method === method && request.path === path);
const rowsOf = page => page.locator(".result tbody tr").evaluateAll(rows => rows.map(row => [...row.cells].map(cell => cell.textContent)));
const showsRows = (page, expected) => until(`the rows are ${JSON.stringify(expected)}`, async () => JSON.stringify(await rowsOf(page)) === JSON.stringify(expected));
const change = (op, vehicleType, vehicles) => JSON.stringify({ op, vehicleType, vehicles, avg_speed: 1 });

async function open(page, api, text, route = "#/sql") {
  await page.goto(api.url + route);
  await button(page, "speed INT").waitFor();
  await until("the words are known", () => sent(api, "GET", "sql/words").length > 0);
  if (text) await write(page, text);
}

sceneTest("a typo behind non-ASCII text is marked, its fix is taken, and the draft is kept", "usual", {}, async (page, api) => {
  const text = "-- größer 🚗\nSELECT '🚗🚚 é', speeed FROM vehicles";
  await open(page, api, text);
  await button(page, "Write speed").waitFor();
  assert.deepEqual(await page.locator(".marked-bad").allTextContents(), ["speeed"]);
  await button(page, "Write speed").click();
  await page.getByText("One query: 3 steps, shuffle by vehicleType.").waitFor();
  assert.equal(await page.locator(".marked-bad").count(), 0);
  await page.reload();
  await page.getByText("Valid").waitFor();
  assert.equal(await textOf(page), text.replace("speeed", "speed"));
  const licence = await page.request.get(await page.getByRole("link", { name: "The editor is CodeMirror" }).evaluate(link => link.href));
  assert.match(await licence.text(), /Marijn Haverbeke/);
});

sceneTest("words are completed, the catalog inserts names, and Tab leaves the editor", "usual", { width: 390, dark: true }, async (page, api) => {
  await open(page, api);
  await editor(page).pressSequentially("SELECT * FROM spe");
  await page.getByRole("option", { name: "speeders" }).waitFor();
  await page.keyboard.press("Enter");
  await page.keyboard.type(" WHERE");
  await button(page, "Columns of roads").click();
  await button(page, "limit INT").click();
  assert.equal(await textOf(page), "SELECT * FROM cluster.default_database.speeders WHERE `limit`");
  for (const key of ["Tab", "Shift+Tab"]) {
    await editor(page).press(key);
    assert.ok(await page.evaluate(() => !document.activeElement.closest(".editor")), key);
  }
});

sceneTest("an outside catalog is asked branch by branch", "usual", {}, async (page, api) => {
  api.scene.sql = { catalogs: [{ name: "shop", text: "" }], shown: {
    "SHOW DATABASES FROM shop": [{ "database name": "away" }, { "database name": "public" }], "SHOW TABLES FROM shop.away": "no answer in time",
    "SHOW TABLES FROM shop.public": [{ "table name": "order lines" }], "DESCRIBE shop.public.`order lines`": [{ name: "price", type: "DOUBLE" }] } };
  await open(page, api, "TABLE ");
  assert.deepEqual(sent(api, "POST", "sql"), []);
  for (const path of ["shop", "shop.away", "shop.public", "shop.public.order lines"]) await button(page, `Content of ${path}`).click();
  await page.getByText("no answer in time").waitFor();
  await button(page, "price DOUBLE").waitFor();
  await button(page, "order lines").click();
  assert.equal(await textOf(page), "TABLE shop.public.`order lines`");
});

sceneTest("one key runs the example, and leaving ends it", "usual", {}, async (page, api) => {
  await open(page, api);
  await page.keyboard.press("Control+Enter");
  await page.getByRole("cell", { name: "bicycle" }).waitFor();
  assert.match(await textOf(page), /'datagen'/);
  assert.deepEqual(sent(api, "POST", "sql").map(({ body }) => body.preview), [{ from: "now" }]);
  await page.getByLabel("Where a preview begins").selectOption("last");
  await editor(page).press("Control+Enter");
  await until("the second preview has begun", () => sent(api, "POST", "sql").length === 2);
  assert.equal(sent(api, "DELETE", "sql/results/1").length, 1);
  assert.deepEqual(sent(api, "POST", "sql")[1].body, { ...sent(api, "POST", "sql")[0].body, preview: { from: "last" }, requestId: sent(api, "POST", "sql")[1].body.requestId });
  await page.getByRole("cell", { name: "bicycle" }).waitFor();
  await page.getByRole("link", { name: "Alerts" }).click();
  await until("it has ended", () => sent(api, "DELETE", "sql/results/1").length === 2);
});

sceneTest("rows change in place, hold still in a pause, and at most 1,000 are kept", "usual", { dark: true }, async (page, api) => {
  const batches = [[change("+I", "a", 1), change("+I", "b", 1), change("+I", "c", 1), change("+I", "c", 1), change("-U", "a", 1)],
    [change("-U", "b", 1), change("+U", "b", 2), change("+U", "a", 2), change("-D", "c", 1)]];
  api.scene.sql = { batches };
  await open(page, api, "SELECT 1");
  await button(page, "Preview").click();
  const three = [["a", "2", "1"], ["b", "2", "1"], ["c", "1", "1"]];
  await showsRows(page, three);
  await button(page, "Pause").click();
  batches.push([change("-U", "a", 2)]);
  await until("the query has gone on", () => sent(api, "GET", "sql/results/1").some(({ query }) => query.get("from") === "10"));
  assert.deepEqual(await rowsOf(page), three);
  await button(page, "Pause").click();
  await showsRows(page, three.slice(1));
  await button(page, "Show the changes instead").click();
  assert.deepEqual((await rowsOf(page)).slice(0, 2), [["-U before", "a", "2", "1"], ["-D deleted", "c", "1", "1"]]);
  await button(page, "Show the rows instead").click();
  batches.push(Array.from({ length: 1200 }, (_, i) => change("+I", "many", i)));
  await page.getByText(/^1,000 rows\..*Older ones were dropped/).waitFor();
  assert.deepEqual((await rowsOf(page))[0], ["many", "200", "1"]);
});

sceneTest("values are shown with all their digits", "usual", { width: 390 }, async (page, api) => {
  const text = `${HOSTILE.join(" ")} ":,}]`, names = ["id", "2", "__proto__", "nested", text];
  api.scene.sql = { columns: names.map((name, i) => ({ name, type: i < 2 ? "DECIMAL(38, 2)" : "STRING" })), state: { state: "FINISHED" },
    batches: [[`{"op":"+I","id":9007199254740993,"2":1.234567890123456789011E+20,"__proto__":null,"nested":{"id":[9223372036854775807,1.0E-7]},${JSON.stringify(text)}:${JSON.stringify(text)}}`]] };
  await open(page, api, "SELECT 1");
  await button(page, "Preview").click();
  await showsRows(page, [["9007199254740993.00", "123456789012345678901.10", "NULL", '{"id":[9223372036854775807,1.0E-7]}', text]]);
  await page.getByText("Finished").waitFor();
  assert.equal(await page.locator("#app :is(img, script)").count(), 0);
});

sceneTest("each statement has a tab, which says why it has no rows and how it ended", "usual", {}, async (page, api) => {
  api.scene.sql = { batches: [] };
  await open(page, api, "SELECT 1;\nINSERT INTO statistics SELECT 2;");
  await button(page, "Preview").click();
  await button(page, "Line 2").click();
  await page.locator(".no-rows").getByText(api.scene.jobs[1].causes[0].headline).waitFor();
  api.scene.sql.state = { state: "FAILED", failure: "division by zero" };
  await page.getByText("division by zero").waitFor();
  await button(page, "Close").waitFor(); // so the hidden tab was read too
  await write(page, "SELECT speeed");
  await button(page, "Preview").click();
  await page.getByRole("alert").getByText("unknown column").waitFor();
});

sceneTest("a new job gets its name, and starts once although the leader changes", "usual", { width: 390 }, async (page, api) => {
  await open(page, api, "SELECT 1;\nSELECT 2");
  await button(page, "Release…").click();
  await page.getByText("needs a place for its rows").waitFor();
  await button(page, "Close").click();
  await write(page, RIGHT);
  await button(page, "Release…").click();
  await page.getByLabel("Name of the job").fill("anna's");
  Object.assign(api.scene, { broken: /^POST sql$/, brokenStatus: 503 });
  await button(page, "Start the job").click();
  await until("the first try has failed", () => sent(api, "POST", "sql").length > 0);
  api.scene.broken = undefined;
  await page.waitForURL(`**/#/job/${idOf(5)}`);
  const bodies = sent(api, "POST", "sql").map(({ body }) => body), named = `SET 'pipeline.name' = 'anna''s';\n${RIGHT}`;
  assert.deepEqual(bodies.at(-1), { text: named, requestId: bodies[0].requestId, from: 0 });
  await open(page, api);
  assert.equal(await textOf(page), named);
});

sceneTest("a job's text is released with its state, and its draft is dropped then", "usual", {}, async (page, api) => {
  const path = `jobs/${idOf(1)}/releases`;
  await open(page, api, null, `#/sql?job=${idOf(1)}`);
  await page.getByText("Release 7, unchanged").waitFor();
  const text = (await textOf(page)).replace(">= 0", "> 5");
  await write(page, text);
  await button(page, "Release…").click();
  await button(page, "Make it release 8").waitFor();
  assert.deepEqual(await page.locator("dialog :is(del, ins)").allTextContents(), ["- WHERE speed >= 0\n", "+ WHERE speed > 5\n"]);
  assert.deepEqual(await page.locator(".fates .tag").allTextContents(), ["kept", "converted", "new"]);
  assert.match(await page.locator("dialog").textContent(), /per type and road, 1\.1 GB.*where the old job stops/);
  assert.match(await page.locator("dialog .change").textContent(), /statistics may not end up.*speed > 5.*stays as it is/);
  assert.deepEqual(await page.locator("dialog .notice").allTextContents(), ["Line 3: <b> is rounded"]);
  assert.ok(sent(api, "POST", path).every(({ body }) => body.dryRun));
  await button(page, "Make it release 8").click();
  await page.waitForURL(`**/#/job/${idOf(3)}`);
  const { requestId, ...asked } = sent(api, "POST", path).at(-1).body;
  assert.ok(requestId);
  assert.deepEqual(asked, { text, language: "sql", from: "savepoint", allowLoss: false });
  assert.deepEqual(await page.evaluate(() => Object.keys(localStorage).filter(key => key.includes("sql.job"))), []);
});

sceneTest("the release dialog compares the draft with the release that runs now", "usual", { width: 390 }, async (page, api) => {
  const { releases } = api.scene.jobs[0], text = releases[0][3], comment = `-- <b>${"W".repeat(200)}</b>`;
  await open(page, api, null, `#/sql?job=${idOf(1)}`);
  await page.getByText("Valid").waitFor();
  for (const [number, released, says, lines] of [
    [8, text.replaceAll("\n", "\r\n"), "The script is the same as in release 8.", []],
    [9, null, "The script of release 9 was not kept", []],
    [10, text + comment, "Changes from release 10", [`- ${comment}\n`]],
  ]) {
    releases.unshift([number, 0, "ines", released]);
    await button(page, "Release…").click();
    await page.getByText(says).waitFor();
    assert.deepEqual(await page.locator("dialog :is(del, ins)").allTextContents(), lines);
    assert.ok(await page.locator("dialog").evaluate(dialog => dialog.scrollWidth <= dialog.clientWidth));
    await button(page, "Not now").click();
  }
});

sceneTest("a running job's name leads to its release, lost state needs consent, and a failure is told", "usual", {}, async (page, api) => {
  api.scene.sql = { loses: true, fails: "the savepoint took too long" };
  await open(page, api, `SET 'pipeline.name' = 'vehicle-statistics';\n${RIGHT}`);
  await button(page, "Release…").click();
  await heading(page, "Release this to vehicle-statistics?");
  await page.getByText("State would be lost.").waitFor();
  assert.equal(await button(page, "Make it release 8").count(), 0);
  await page.getByLabel("Continue without the state that is lost").check();
  await button(page, "Make it release 8").click();
  await page.getByText("the savepoint took too long").waitFor();
  assert.equal(sent(api, "POST", `jobs/${idOf(1)}/releases`).at(-1).body.allowLoss, true);
  assert.deepEqual(sent(api, "POST", "sql"), []);
});

sceneTest("a draft with a password stays out of the browser's storage", "usual", {}, async (page, api) => {
  await open(page, api, null);
  for (const option of ["'password' = '@@'", "'url' = 'http://me:@@@host'", `'properties.sasl.jaas.config' = 'Login required password="@@";'`]) {
    await write(page, `CREATE TABLE t (n INT) WITH (${option.replace("@@", () => "${env:P}")})`);
    await page.getByText("Draft kept in this browser").waitFor();
    await write(page, `CREATE TABLE t (n INT) WITH (${option.replace("@@", "hunter2")})`);
    await page.getByText("The draft has a password, so it is not kept").waitFor();
    assert.doesNotMatch(await page.evaluate(() => JSON.stringify([localStorage, sessionStorage])), /hunter2/);
  }
});

sceneTest("a draft that is older than the job's release says so", "usual", {}, async (page, api) => {
  await open(page, api, null, `#/sql?job=${idOf(1)}`);
  await page.getByText("Release 7, unchanged").waitFor();
  await write(page, "-- mine");
  api.scene.jobs[0].releases.unshift([8, 0, "ben", "-- ben's"]);
  await page.reload();
  await page.getByText("This draft began with release 7, but the job has release 8 now.").waitFor();
  assert.equal(await textOf(page), "-- mine");
  await button(page, "Discard the draft").click();
  await page.getByText("Release 8, unchanged").waitFor();
  assert.equal(await textOf(page), "-- ben's");
});

sceneTest("a viewer's buttons are disabled, and tell why", "token", {}, async (page, api) => {
  await page.goto(`${api.url}#token=viewer-token`);
  await heading(page, "2 of 7 jobs need attention");
  await open(page, api, RIGHT);
  for (const name of ["Preview", "Release…"]) await page.locator('[aria-disabled=true][title*="role viewer"]', { hasText: name }).waitFor();
  await page.keyboard.press("Control+Enter");
  await page.getByRole("dialog").getByText("This needs the role operator.").waitFor();
  assert.deepEqual(sent(api, "POST", "sql"), []);
});

// Dictation and the keyboards of phones put text in without keys.
sceneTest("text that is inserted at once stays in the editor", "usual", { width: 390 }, async (page, api) => {
  await open(page, api);
  for (const text of ["SELECT speed\nFROM vehicles", "SELECT 1\n\nFROM vehicles;\n", "SELECT 2;\n".repeat(60), "SELECT 3"]) {
    await editor(page).press("ControlOrMeta+a");
    await page.keyboard.insertText(text);
    await until(`the editor has ${JSON.stringify(text)}`, async () => await textOf(page) === text);
    await page.locator(".CodeMirror-line", { hasText: text.split("\n")[0] }).first().waitFor();
  }
});

sceneTest("a result is downloaded as CSV that has no formula", "usual", {}, async (page, api) => {
  api.scene.sql = { batches: [[change("+I", '=HYPERLINK("x")', -1), change("+I", "größer, a;@b", null), change("+I", " -2+3", 7)]] };
  await open(page, api, "SELECT 1");
  await page.keyboard.press("Control+Enter");
  const [download] = await Promise.all([page.waitForEvent("download"), button(page, "Download these rows as CSV").click()]);
  assert.deepEqual((await readFile(await download.path(), "utf8")).split("\r\n"),
    ['\uFEFF"vehicleType","vehicles","avg_speed"', `"'=HYPERLINK(""x"")",-1,1`, `"größer, a;'@b",,1`, `"' -2+3",7,1`, ""]);
});
