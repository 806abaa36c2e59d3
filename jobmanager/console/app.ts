// The console. It shows the page that the address names, and polls the public API for it.

import { type Page, plainPage } from "./page";
import { DashboardPage } from "./pages/dashboard";
import { jobPage } from "./pages/job";
import { overview } from "./pages/overview";
import { hideTip, update } from "./parts";

const main = document.getElementById("main")!, live = document.getElementById("live")!;

// Names stay percent-encoded, as the API's paths need them.
function pageAt(hash: string): Page {
  const [, kind, name] = /^#\/?(dashboard|job)\/([^/?]+)/.exec(hash) ?? [];
  return kind === "dashboard" ? new DashboardPage(name) : kind === "job" ? jobPage(name) : plainPage(overview);
}

function showLive(problem?: string) {
  live.className = problem ? "look" : "";
  update(live, problem ? `No news: ${problem}` : "Live");
}

// Waits that long. A hidden tab waits until it is shown, and then goes on at once.
function pause(ms: number): Promise<void> {
  return new Promise(resolve => {
    const wake = () => {
      if (document.hidden) return;
      clearTimeout(timer);
      document.removeEventListener("visibilitychange", wake);
      resolve();
    };
    const timer = setTimeout(wake, ms);
    document.addEventListener("visibilitychange", wake);
  });
}

// Refreshes the page until another takes its place, with one request under way at a time.
async function open() {
  const page = pageAt(location.hash);
  document.title = "Weir";
  hideTip();
  main.replaceChildren(page.root);
  for (let failures = 0; page.root.isConnected;) {
    let waitMs, problem;
    try {
      waitMs = await page.refresh();
      failures = 0;
    } catch (error) {
      problem = (error as Error).message;
      waitMs = Math.min(page.retryMsMax, 1000 * 2 ** failures++) * (0.75 + Math.random() / 2);
    }
    if (page.root.isConnected) showLive(problem);
    await pause(waitMs);
  }
}

addEventListener("hashchange", open);
open();
