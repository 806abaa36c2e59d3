// The log of a daemon. The daemon filters it, and sends its newest lines.

import { query } from "../api";
import { useUser } from "../cluster";
import { type Feed, use } from "../feed";
import { clock, exact } from "../format";
import { LOG as T } from "../text/pages";
import { type Child, h } from "../view";
import { checkbox, empty, feedPanel, panel, search } from "./basic";
import { SteadyList } from "./table";

const LINES_SHOWN = 200, LINES_OF_DAEMON = 2000;

const levelOf = (line: string) => / level=(w|e)/.exec(line)?.[1];

export function logLines(lines: string[]): Child {
  return h(".log", { dir: "ltr", tabindex: 0, role: "group", "aria-label": T.lines }, lines.map(line => {
    const [, stamp, rest] = /^ts=(\S+) (?:level=info )?(.*)/.exec(line) ?? [], ms = Date.parse(stamp);
    return h("div", { class: levelOf(line) }, ms ? [h("time.muted", { title: exact(ms) }, clock(ms)), "  ", rest] : line);
  }));
}

export class LogPanel {
  private contains = "";
  private onlyWarnings = false;
  private last?: string; // stays in sight while the answer to a new filter is on its way
  private readonly list = new SteadyList<string>(line => line);

  constructor(private readonly path: string, private readonly title: string) {}

  view(): Child {
    const user = useUser();
    if (user.data?.role === "viewer") return panel(this.title, empty(T.notForViewers));
    if (!user.data && !user.error) return;
    const asked = use<string>(this.path + query({ contains: this.contains, lines: this.onlyWarnings ? LINES_OF_DAEMON : LINES_SHOWN }), 4000);
    const feed: Feed<string> = { ...asked, data: this.last = asked.data ?? this.last };
    const all = (feed.data ?? "").split("\n").filter(line => line && (!this.onlyWarnings || levelOf(line)));
    const [lines, showNew] = this.list.hold(all.reverse().slice(0, LINES_SHOWN), this.contains, this.onlyWarnings, asked.data === undefined);
    return feedPanel([this.title, showNew, search(T.contains, this.contains, text => this.contains = text),
      checkbox(T.onlyWarnings, this.onlyWarnings, on => this.onlyWarnings = on)],
    feed, () => lines.length ? this.list.around(logLines(lines)) : empty(T.none));
  }
}
