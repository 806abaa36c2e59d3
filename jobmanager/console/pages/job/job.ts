// The page of one job: why it is as it is, and below that its tabs.

import { now, statusOf } from "../../api";
import { FAST_MS, type Feed, SLOW_MS, use } from "../../feed";
import { age } from "../../format";
import { feedStack, headline, linkButton, name, tabs, trouble } from "../../parts/basic";
import { command } from "../../parts/dialog";
import { details, helpLink } from "../../parts/explained";
import { hasEnded, jobState } from "../../parts/jobs";
import { Pager } from "../../parts/table";
import { href, jobHref, type Page, type Route } from "../../route";
import { JOB as T } from "../../text/job";
import type { Job, Why } from "../../types";
import { type Child, h } from "../../view";
import { examplePanel } from "../overview/first_run";
import { checkpointsTab } from "./checkpoints";
import { askToRescale, askToStop } from "./commands";
import { configTab } from "./config";
import { failuresTab } from "./failures";
import { graphTab } from "./graph_tab";
import { newestTab } from "./newest";
import { rejectedTab } from "./rejected";
import { releasesTab } from "./releases";
import { tablesPanel } from "./tables";
import { whyLine, whyPanels } from "./why";

export interface Shown {
  job: Job;
  path: string; // of the job in the API
  route: Route;
  why: Feed<Why>;
}

// A tab is made when the page opens, and keeps what the user has set in it.
export type Tab = () => (shown: Shown) => Child;

const TABS: Record<keyof typeof T.tabs, Tab> =
  { graph: graphTab, rows: newestTab, checkpoints: checkpointsTab, failures: failuresTab, rejected: rejectedTab, config: configTab, plan: releasesTab };

function head(job: Job): Child {
  const isLive = !hasEnded(job);
  return h(".row.gap.wrap", null,
    h(".grow.title", null, h("p.small", null, h("a", { href: "#/" }, T.jobs)), h("h1", null, name(job.name))),
    h(".row.gap", null, jobState(job), h("span.muted.nowrap", null, isLive ? T.since(age(now() - (job.weir.runningSince ?? job["start-time"]))) : T.ran(age(job.duration)))),
    isLive && h(".row.wrap", null, !job.weir.preview && [linkButton(T.edit, href(["sql"], { job: job.jid })), command(T.rescale, () => askToRescale(job))],
      command(T.stop, () => askToStop(job))));
}

function warning(job: Job, text: string): Child {
  const record = job["warning-records"]?.find(one => one.text === text), summary = record?.summary ?? text;
  return h(".trouble", { key: text }, h("p", null, T.warning, name(summary), helpLink(record?.code)), details(text.slice(summary.length + ". ".length)));
}

export function jobPage(opened: Route): Page {
  const id = opened.path[1] ?? "", path = `jobs/${encodeURIComponent(id)}`;
  const views = new Map(Object.entries(TABS).map(([key, make]) => [key, make()]));
  const tablePager = new Pager();
  return {
    view(route) {
      const tab = views.has(route.path[2]) ? route.path[2] : "graph";
      const feed = use<Job>(path, tab === "graph" ? FAST_MS : SLOW_MS), job = feed.data;
      if (statusOf(feed.error) === 404 || (feed.data && !job?.vertices)) return headline(T.missing, T.missingWhy, h("a", { href: "#/" }, T.allJobs));
      const why = use<Why>(`${path}/why`);
      if (!job) return feed.error && h(".stack", null, headline(T.job), feedStack(feed, () => null));
      // The job is asked for more often than its causes, which must not lag behind its verdict.
      const shown = { job, path, route, why: why.data && why.data.verdict !== job.weir.verdict ? use<Why>(`${path}/why`, FAST_MS) : why };
      return h(".stack", { class: feed.error && "stale" }, trouble(feed), head(job), tab === "graph" ? whyPanels(shown) : whyLine(job, tab === "failures"),
        [...new Set(job.warnings)].map(text => warning(job, text)), examplePanel(id),
        tabs(T.job, Object.entries(T.tabs).map(([key, title]) => [title, jobHref(id, key), key === tab])),
        h(".stack", { key: tab }, views.get(tab)!(shown), tab === "graph" && tablesPanel(job, tablePager)));
    },
  };
}
