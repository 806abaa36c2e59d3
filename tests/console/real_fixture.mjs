// What the tests against real daemons share.

import { after, test } from "node:test";
import { newPage } from "./browser.mjs";
import { sharedBrowser } from "./fixture.mjs";
import { startCluster } from "./real_cluster.mjs";

export const generated = (rate, name = "numbers") =>
  `CREATE TABLE ${name} (n BIGINT) WITH ('connector' = 'datagen', 'rows-per-second' = '${rate}', 'fields.n.min' = '0', 'fields.n.max' = '999');`;
export const counting = rate => `${generated(rate)} INSERT INTO nowhere SELECT COUNT(*) FROM numbers GROUP BY n;`;

// Returns a function like `test`, whose tests follow each other on one cluster. `words` are those of
// startCluster. Each test gets a page, which must stay clean, and leaves no job running. Pages are
// wide and narrow, light and dark by turns.
export function testsOnCluster(...words) {
  let started, turn = 0;
  after(async () => (await started)?.close());
  return (name, run) => {
    const look = { width: turn % 2 ? 390 : 1440, dark: turn++ % 4 > 1 };
    test(name, async t => {
      const cluster = await (started ??= startCluster(...words)), page = await newPage(await sharedBrowser(), cluster.standby, look);
      try {
        await run(page, cluster, t);
        await page.assertClean();
      } catch (error) {
        t.diagnostic(`${page.url()} shows: ${(await page.locator("body").innerText()).replace(/\s+/g, " ").slice(0, 2000)}`);
        throw error;
      } finally {
        await page.context().close();
        await cluster.call("cancel_all");
      }
    });
  };
}
