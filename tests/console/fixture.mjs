// What the tests against the simulated API share: one browser, and a scene and a page for each test.

import { after, test } from "node:test";
import { launch, newPage } from "./browser.mjs";
import { simulate } from "./simulated_api.mjs";

let browser;
after(async () => (await browser)?.close());

export const sharedBrowser = () => browser ??= launch();

// `options` are those of newPage. The test gets the page and the simulation, and fails if the page
// was not clean.
export function sceneTest(name, scene, options, run) {
  test(name, async () => {
    const api = await simulate(scene), page = await newPage(await sharedBrowser(), api.url, options);
    try {
      await run(page, api);
      await page.assertClean();
    } finally {
      await page.context().close();
      api.close();
    }
  });
}

export async function until(what, holds) {
  for (const end = Date.now() + 60_000; !await holds(); await new Promise(resolve => setTimeout(resolve, 50))) {
    if (Date.now() > end) throw new Error(`waited in vain until ${what}`);
  }
}

export const button = (page, name) => page.getByRole("button", { name, exact: true });
export const heading = (page, name) => page.getByRole("heading", { name, exact: true }).waitFor();
