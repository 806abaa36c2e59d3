// usage: shots.mjs [FOLDER [PATTERN]]
//
// Writes a picture of every view at three widths, light and dark, and index.html, which shows them
// all. PATTERN chooses among their names, such as job-390-dark.

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { launch, newPage } from "./browser.mjs";
import { ROOT, simulate } from "./simulated_api.mjs";
import { show, VIEWS } from "./views.mjs";

const [folder = join(ROOT, "build/shots"), pattern = ""] = process.argv.slice(2);
const browser = await launch(), index = ["<!doctype html><title>The console</title><style>img { height: 420px; margin: 4px; border: 1px solid #888 }</style>"];
mkdirSync(folder, { recursive: true });
for (const view of VIEWS) {
  const api = await simulate(view[1]);
  index.push(`<h2>${view[0]}</h2>`);
  for (const [width, theme] of [1440, 768, 390].flatMap(width => [[width, "light"], [width, "dark"]])) {
    const name = `${view[0]}-${width}-${theme}.png`;
    if (!new RegExp(pattern).test(name)) continue;
    const page = await newPage(browser, api.url, { width, dark: theme === "dark" });
    await show(page, api.url, view);
    // The window is made as high as the page, so that the bar of a phone lies at the picture's foot.
    const height = await page.evaluate(() => document.querySelector("dialog") ? innerHeight : Math.min(2400, document.documentElement.scrollHeight));
    await page.setViewportSize({ width, height });
    await page.screenshot({ path: join(folder, name) });
    await page.assertClean().catch(error => { console.error(name, error.message); process.exitCode = 1; });
    await page.context().close();
    index.push(`<a href="${name}"><img src="${name}" alt="${name}" loading="lazy"></a>`);
  }
  api.close();
}
writeFileSync(join(folder, "index.html"), index.join("\n"));
await browser.close();
console.log(join(folder, "index.html"));
