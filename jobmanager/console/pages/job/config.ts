// The tab Configuration: each setting and where its value came from, with the changed ones first.

import { SELDOM_MS, use } from "../../feed";
import { empty, feedPanel, name, search, tag } from "../../parts/basic";
import { type Column, table } from "../../parts/table";
import { CONFIG as T } from "../../text/job";
import type { JobConfig, Setting } from "../../types";
import { h } from "../../view";
import type { Tab } from "./job";

const differs = (setting: Setting) => setting.value !== setting.default;
const value = (text: string) => text ? h("code", null, name(text)) : h("span.muted", null, T.notSet);

const COLUMNS: Column<Setting>[] = [
  [T.setting, "long", setting => h("code", null, differs(setting) ? h("b", null, setting.key) : setting.key)],
  [T.value, "long", setting => value(setting.value)],
  [T.from, "nowrap", ({ origin }) => origin === "default" ? h("span.muted", null, T.origins[origin]) : tag(T.origins[origin], origin === "job" ? "hot" : "")],
  [T.usual, "long", setting => differs(setting) ? value(setting.default) : h("span.nil")],
];

export const configTab: Tab = () => {
  let filter = "";
  return ({ path }) => {
    const feed = use<JobConfig>(`${path}/config`, SELDOM_MS), all = feed.data?.weir.settings ?? [];
    const fitting = all.filter(setting => setting.key.includes(filter.trim().toLowerCase())).sort((a, b) => Number(differs(b)) - Number(differs(a)));
    return feedPanel([feed.data ? T.differ(all.filter(differs).length) : T.title, search(T.filter, filter, text => filter = text)], feed,
      () => fitting.length ? table(T.title, COLUMNS, fitting, { cards: true }) : empty(T.noneFits));
  };
};
