// A dashboard. The page polls one small document, and fetches a panel's rows only when their version
// has changed. What it has drawn stays while a database or the leader is away.

import { get, Refusal, Silence } from "../api";
import { useLoaded } from "../feed";
import { duration } from "../format";
import { healthLine } from "../panels/health";
import { PanelView } from "../panels/panel";
import { type Child, hideTip, html, update } from "../panels/parts";
import type { Dashboard, Rows } from "../panels/types";
import type { Page } from "../route";
import { DASHBOARD as T } from "../text/frame";

const POLL_MS = 1000, POLL_WHILE_READING_MS = 300;
const RETRY_MS_MAX = 3000;
const SILENCES_BEFORE_MOVING = 3;

function headline(title: string, below: Child): HTMLElement {
  return html("div", { class: "stack s8" }, html("h1", {}, html("bdi", {}, title)), html("p", { class: "muted" }, below));
}

let pagesOpened = 0;

export class DashboardPage implements Page {
  readonly root = html("div", { class: "stack dashboard" });
  private readonly notices = html("div", { class: "notices", role: "status" });
  private readonly foot = html("footer", { class: "health" });
  private views: PanelView[] = [];
  private shown?: Dashboard;
  private silences = 0;
  private readonly number = pagesOpened++;

  constructor(private readonly name: string) {}

  view() {
    useLoaded(`dashboard ${this.number}`, () => this.refresh(), waitMs => waitMs, RETRY_MS_MAX);
    return this.root;
  }

  leave() {
    hideTip();
  }

  // Returns after how many milliseconds to ask again.
  private async refresh(): Promise<number> {
    try {
      const dashboard = await get<Dashboard>(`dashboards/${encodeURIComponent(this.name)}`);
      this.silences = 0;
      await this.show(dashboard);
      return dashboard.panels.some(panel => panel.reading && !panel.error) ? POLL_WHILE_READING_MS : POLL_MS;
    } catch (error) {
      if (error instanceof Refusal && error.status === 404) {
        this.shown = undefined;
        update(this.root, headline(T.missing(this.name), html("a", { href: "#/" }, T.others)));
        return RETRY_MS_MAX;
      }
      update(this.foot, html("div", { class: "look" }, T.noNews));
      this.silences = error instanceof Silence ? this.silences + 1 : 0;
      if (this.silences >= SILENCES_BEFORE_MOVING) this.moveToNextJobManager();
      throw error;
    }
  }

  private layOut(dashboard: Dashboard) {
    this.views = dashboard.panels.map(panel => new PanelView(panel));
    this.root.replaceChildren(headline(dashboard.title, dashboard.description || T.every(duration(dashboard["refresh-ms"]))),
      this.notices, html("div", { class: "panels" }, ...this.views.map(view => view.root)), this.foot);
  }

  private async show(dashboard: Dashboard) {
    if (dashboard.version !== this.shown?.version) this.layOut(dashboard);
    this.shown = dashboard;
    update(this.foot, ...dashboard.jobs.map(job => healthLine(job, dashboard.now)));
    // A database that is down gives many panels the same error, which is shown once.
    const errors = dashboard.panels.map(panel => panel.error);
    const common = new Set(errors.filter((error, i) => error && errors.indexOf(error) < i));
    update(this.notices, ...[...common].map(error => html("p", { class: "note look" }, error!)));
    for (const [i, panel] of dashboard.panels.entries()) {
      const view = this.views[i];
      if (panel.version && panel.version !== view.version) {
        view.setRows(await get<Rows>(`dashboards/${encodeURIComponent(this.name)}/panels/${i + 1}`), panel.version);
      }
      view.setState(panel, !common.has(panel.error));
    }
  }

  // A page may ask only the JobManager that served it, so it has to move when that one is gone. It
  // stays if it was opened by another address than the cluster knows, such as a proxy's.
  private moveToNextJobManager() {
    const all = this.shown?.jobmanagers ?? [];
    const plain = (address: string) => address.replace(/^localhost:/, "127.0.0.1:");
    const own = all.map(plain).indexOf(plain(location.host));
    const viewerIsCutOff = !navigator.onLine && !plain(location.host).startsWith("127.");
    if (own >= 0 && all.length > 1 && !viewerIsCutOff && this.root.isConnected) {
      location.assign(`${location.protocol}//${all[(own + 1) % all.length]}/${location.hash}`);
    }
  }
}
