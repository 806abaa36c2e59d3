// The page Changes: what people and failures did, newest first. With ?at=, it shows what was around
// that moment.

import { now, query } from "../api";
import { use } from "../feed";
import { clock, date, day, moment } from "../format";
import { empty, feedPanel, headline, linkButton, tabs } from "../parts/basic";
import { changeList } from "../parts/changes";
import { HOUR_MS } from "../parts/chart";
import { SteadyList } from "../parts/table";
import { href, type Page } from "../route";
import { PAGE_NAMES } from "../text/frame";
import { CHANGES as T } from "../text/pages";
import type { Change, Changes } from "../types";
import { type Child, h } from "../view";

const SHOWN_MAX = 200;
const AROUND_MS = 5 * 60_000;
const TIME_MAX = 8e15; // what a Date can hold

const KINDS: Record<keyof typeof T.kinds, string> =
  { all: "", releases: "release,job", failures: "restart,checkpoint", machines: "machine,leader", settings: "setting", alerts: "alert" };

function byDay(changes: Change[], marked?: Change): Child {
  const days = [...new Set(changes.map(change => date(change.at)))];
  return days.map(one => {
    const ofDay = changes.filter(change => date(change.at) === one);
    return [h("h3.day", null, one === date(now()) ? T.today : day(ofDay[0].at)), changeList(ofDay, clock, marked)];
  });
}

export function changesPage(): Page {
  const steady = new SteadyList<Change>(change => `${change.at} ${change.subject} ${change.text}`);
  return {
    view(route) {
      const time = (name: string) => Math.min(TIME_MAX, Math.max(0, Math.round(Number(route.query.get(name))))) || undefined;
      const at = time("at"), until = time("until"), kind = Object.keys(KINDS).find(key => key === route.query.get("kind")) as keyof typeof KINDS ?? "all";
      const path = `events${query({ kind: KINDS[kind], since: at && Math.max(0, at - AROUND_MS), until: at ? at + AROUND_MS : until, limit: SHOWN_MAX })}`;
      const feed = use<Changes>(path, 4000), all = feed.data?.events, [changes, showNew] = steady.hold(all ?? [], path);
      const nearest = at ? [...changes].sort((a, b) => Math.abs(a.at - at) - Math.abs(b.at - at))[0] : undefined;
      const lately = all?.filter(change => change.at > now() - HOUR_MS).length ?? 0;
      const title = !all ? PAGE_NAMES.changes : at ? T.around(all.length, moment(at)) : until ? T.before(moment(until)) : T.lately(lately, lately === SHOWN_MAX);
      return h(".stack", null, headline(title, at || until ? [at && T.window, h("a", { href: href(["changes"], { kind }) }, T.toNewest)] : T.explains),
        tabs(T.kindsLabel, Object.entries(T.kinds).map(([key, text]) => [text, href(["changes"], { kind: key, at, until }), key === kind])),
        feedPanel([T.kinds[kind], showNew], feed, () => changes.length === 0 ? empty(T.none) : [steady.around(h(".with-seconds", null, byDay(changes, nearest))),
          changes.length === SHOWN_MAX && h(".pager", null, linkButton(T.older, href(["changes"], { kind, until: changes.at(-1)!.at })))]));
    },
  };
}
