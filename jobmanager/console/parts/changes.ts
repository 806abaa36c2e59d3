// Lists of what has changed in the cluster.

import { get, now, query } from "../api";
import { type Feed, SLOW_MS, useLoaded } from "../feed";
import { minute } from "../format";
import { jobHref } from "../route";
import { CHANGES as T } from "../text/pages";
import type { Change, Changes } from "../types";
import { type Child, h } from "../view";
import { at, name } from "./basic";
import { HOUR_MS } from "./chart";

export function useChangesOfHour(filter: { job?: string; kind?: string; limit: number }): Feed<Changes> {
  const path = `events${query(filter)}`;
  return useLoaded(`${path} of the hour`, () => get<Changes>(`${path}&since=${Math.round(now() - HOUR_MS)}`), SLOW_MS);
}

export const changeText = (change: Change): Child => [
  change.job ? h("a", { href: jobHref(change.job) }, name(change.subject)) : h("b", null, name(change.subject)), " ", name(change.text),
  change.user && [" ", h("span.muted.by", null, T.by, name(change.user))]];

export const changeList = (changes: Change[], format = minute, marked?: Change) => h("ul.events", null, changes.map(change =>
  h("li", { class: change === marked && "marked" }, at(change.at, format), h("span", null, changeText(change)))));
