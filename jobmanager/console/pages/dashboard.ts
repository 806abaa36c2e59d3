// A dashboard. The page polls one small document, and fetches a panel's rows only when their version
// has changed. What it has drawn stays while a database or the leader is away.

import { type Dashboard, get, Refusal, type Rows, Silence } from "../api";
import { headline, type Page } from "../page";
import { PanelView } from "../panels/panel";
import { html, update } from "../parts";
import { duration } from "../text";
import { healthLine } from "./health";

const POLL_MS = 1000, POLL_WHILE_READING_MS = 300;
const SILENCES_BEFORE_MOVING = 3;

export class DashboardPage implements Page {
  readonly root = html("div", { class: "stack dashboard" });
  readonly retryMsMax = 3000;
  private readonly notices = html("div", { class: "notices", role: "status" });
  private readonly foot = html("footer", { class: "health" });
  private views: PanelView[] = [];
  private shown?: Dashboard;
  private silences = 0;

  constructor(private readonly name: string) {}

  async refresh(): Promise<number> {
    try {
      const dashboard = await get<Dashboard>(`/dashboards/${this.name}`);
      this.silences = 0;
      await this.show(dashboard);
      return dashboard.panels.some(panel => panel.reading && !panel.error) ? POLL_WHILE_READING_MS : POLL_MS;
    } catch (error) {
      if (error instanceof Refusal && error.status === 404) {
        this.shown = undefined;
        update(this.root, headline(`There is no dashboard ${this.name}`, html("a", { href: "#/" }, "See those that exist")));
        return this.retryMsMax;
      }
      update(this.foot, html("div", { class: "look" }, "The cluster gives no news, so this page may be out of date."));
      this.silences = error instanceof Silence ? this.silences + 1 : 0;
      if (this.silences >= SILENCES_BEFORE_MOVING) this.moveToNextJobManager();
      throw error;
    }
  }

  private layOut(dashboard: Dashboard) {
    if (this.root.isConnected) document.title = `${dashboard.title} · Weir`;
    this.views = dashboard.panels.map(panel => new PanelView(panel));
    this.root.replaceChildren(headline(dashboard.title, dashboard.description || `Read every ${duration(dashboard["refresh-ms"])}`),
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
        view.setRows(await get<Rows>(`/dashboards/${this.name}/panels/${i + 1}`), panel.version);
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
      location.assign(`http://${all[(own + 1) % all.length]}/${location.hash}`);
    }
  }
}
