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
const page = await newPage(browser, "http://127.0.0.1:");
for (const view of VIEWS) {
  const shots = [1440, 768, 390].flatMap(width => ["light", "dark"].map(theme => [`${view[0]}-${width}-${theme}.png`, width, theme]))
    .filter(([name]) => new RegExp(pattern).test(name));
  if (shots.length === 0) continue;
  const api = await simulate(view[1]);
  await show(page, api.url, view);
  index.push(`<h2>${view[0]}</h2>`);
  for (const [name, width, theme] of shots) {
    await page.mouse.move(0, 0);
    await page.emulateMedia({ colorScheme: theme });
    await page.setViewportSize({ width, height: 900 });
    // The window is made as high as the page, so that the bar of a phone lies at the picture's foot.
    const height = await page.evaluate(() => document.querySelector("dialog") ? innerHeight : Math.min(2400, document.documentElement.scrollHeight));
    await page.setViewportSize({ width, height });
    await page.screenshot({ path: join(folder, name) });
    await page.assertClean().catch(error => { console.error(name, error.message); process.exitCode = 1; });
    index.push(`<a href="${name}"><img src="${name}" alt="${name}" loading="lazy"></a>`);
  }
  api.close();
}
writeFileSync(join(folder, "index.html"), index.join("\n"));
await browser.close();
console.log(join(folder, "index.html"));
