// What the console needs of a page.

import { get } from "./api";
import { type Child, html, update } from "./parts";

const POLL_MS = 2000;

export interface Page {
  readonly root: HTMLElement;
  // Fetches news and shows them. Returns after how many milliseconds to do so again.
  refresh(): Promise<number>;
  // The longest wait after errors.
  readonly retryMsMax: number;
}

// A page that is made anew by each refresh.
export function plainPage(make: () => Promise<Child[]>): Page {
  const root = html("div", { class: "stack" });
  return {
    root,
    retryMsMax: 15_000,
    async refresh() {
      update(root, ...await make());
      return POLL_MS;
    },
  };
}

export function headline(title: string, ...below: Child[]): HTMLElement {
  return html("div", {}, html("h1", {}, html("bdi", {}, title)), html("p", { class: "muted" }, ...below));
}

// What to show in place of a page that only the leader can fill; nothing on the leader.
export async function wayToLeader(): Promise<Child[] | undefined> {
  const leader = await get<{ leads: boolean; rest: string | null }>("/jobmanager/leader");
  if (leader.leads) return undefined;
  if (!leader.rest) return [headline("No JobManager leads", "A majority of them has to run. Running jobs go on.")];
  const link = html("a", { href: `http://${leader.rest}/${location.hash}` }, `Open its console at ${leader.rest}`);
  return [headline("Another JobManager leads", link)];
}
