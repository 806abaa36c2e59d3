// The finder, which leads to a job, machine, table, dashboard or page by a part of its name.

import { useCluster } from "../cluster";
import { use } from "../feed";
import { MENU } from "../pages";
import { name } from "../parts/basic";
import { closeDialog, openDialog } from "../parts/dialog";
import { hasEnded } from "../parts/jobs";
import { go, href, jobHref, machineHref } from "../route";
import { FINDER as T } from "../text/frame";
import type { Catalog, Dashboards, Jobs } from "../types";
import { h } from "../view";

const SHOWN_MAX = 9;

type Place = [kind: string, title: string, to: string, id?: string];

function places(): Place[] {
  const all = use<Jobs>("jobs/overview?limit=200").data?.jobs;
  const jobs = (ended: boolean) => all?.filter(job => hasEnded(job) === ended)
    .map((job): Place => [ended ? T.ended : T.job, job.name, jobHref(job.jid), job.jid]);
  return [
    jobs(false),
    useCluster().data?.taskmanagers.map((tm): Place => [T.machine, tm.id, machineHref(tm.id)]),
    use<Catalog>("catalog").data?.objects.map((table): Place => [T.table, table.name, href(["sql"], { table: table.name })]),
    use<Dashboards>("dashboards").data?.dashboards.map((board): Place => [T.dashboard, board.title, href(["dashboard", board.name])]),
    MENU.map((entry): Place => [T.page, entry.title, `#/${entry.name}`]),
    jobs(true),
  ].flatMap(list => list ?? []);
}

// Those whose name is the text come first, then those that begin with it.
function matches(text: string): Place[] {
  const rank = ([, title, , id]: Place) => {
    const lower = title.toLowerCase();
    return lower === text ? 3 : lower.startsWith(text) ? 2 : Number(lower.includes(text) || (text.length > 3 && !!id?.startsWith(text)));
  };
  return places().filter(rank).sort((a, b) => rank(b) - rank(a)).slice(0, SHOWN_MAX);
}

export function openFinder() {
  let text = "", at = 0;
  openDialog(T.title, "find", () => {
    const found = matches(text.trim().toLowerCase());
    const pick = (place: Place) => {
      closeDialog();
      go(place[2]);
    };
    const onkeydown = (event: KeyboardEvent) => {
      if (event.key === "ArrowDown") at = Math.min(found.length - 1, at + 1);
      else if (event.key === "ArrowUp") at = Math.max(0, at - 1);
      else if (event.key === "Enter" && found[at]) pick(found[at]);
      else return;
      event.preventDefault();
    };
    return [
      h("input", {
        role: "combobox", "aria-label": T.title, "aria-controls": "found", "aria-expanded": String(found.length > 0), placeholder: T.hint,
        "aria-activedescendant": found[at] && `found-${at}`, autocomplete: "off", onkeydown,
        oninput: (event: Event) => [text, at] = [(event.target as HTMLInputElement).value, 0],
      }),
      h("ul", { id: "found", role: "listbox", "aria-label": T.title, hidden: !found.length }, found.map((place, i) =>
        h("li", { id: `found-${i}`, role: "option", "aria-selected": String(i === at), onclick: () => pick(place) },
          h("span.muted", null, place[0]), h("span.clip", null, name(place[1]))))),
      !found.length && h("p.pad.muted", { role: "status" }, T.nothing)];
  });
}
