// The page Alerts: which alerts fire, the rules, and where alerts are sent.

import { use } from "../feed";
import { moment } from "../format";
import { at, feedStack, headline, name, nameLink, panel, state } from "../parts/basic";
import { type Column, Pager, table } from "../parts/table";
import { jobHref, type Page } from "../route";
import { PAGE_NAMES } from "../text/frame";
import { ALERTS as T } from "../text/pages";
import type { Alert, AlertRule, Alerts } from "../types";
import { type Child, h } from "../view";

const toneOf = (rule: Alert["rule"]) => rule === "failed" || rule === "restarts" ? "bad" : "warn";

function firingTable({ rules }: Alerts, alerts: Alert[]): Child {
  const columns: Column<Alert>[] = [
    [T.about, "fit", alert => alert.job ? nameLink(alert.subject, jobHref(alert.job)) : h("b.clip", { title: alert.subject }, name(alert.subject))],
    [T.rule, "nowrap", alert => state(toneOf(alert.rule), rules.find(rule => rule.rule === alert.rule)?.title ?? alert.rule)],
    [T.says, "long wide", alert => name(alert.text)], [T.since, "num", alert => at(alert.since)]];
  return table(T.firing, columns, alerts, { cards: true, key: alert => alert.id });
}

function ruleTable({ rules, firing }: Alerts): Child {
  const condition = (rule: AlertRule) => {
    const count = firing.filter(alert => alert.rule === rule.rule).length;
    return count ? state(toneOf(rule.rule), T.fires(count)) : rule.on ? state("", T.quiet) : state("off", T.off);
  };
  return table(T.rules, [[T.rule, "", rule => [h("b", null, rule.title), h(".small.muted", null, rule.text)]], [T.now, "nowrap", condition],
    [T.limit, "", rule => rule.limit], [T.setBy, "nowrap", rule => rule.settings.map(key => h("div", null, h("code.muted", null, key)))]], rules, { cards: true });
}

export function alertsPage(): Page {
  const pager = new Pager(50);
  return {
    view() {
      const feed = use<Alerts>("alerts", 4000);
      return [!feed.data && feed.error && headline(PAGE_NAMES.alerts), feedStack(feed, alerts => {
        const { firing, webhook } = alerts, [page, turn] = pager.cut([...firing].sort((a, b) => a.since - b.since));
        return [headline(firing.length ? T.some(firing.length, moment(Math.min(...firing.map(alert => alert.since)))) : T.none,
          webhook.configured ? T.sentTo(webhook.host) : [T.onlyLogged, h("code", null, "alerts.webhook.url"), "."]),
        webhook.lastError && h(".why", null, h("h2", null, T.webhookFails), h("p", null, name(webhook.lastError))),
        page.length > 0 && panel(T.firing, firingTable(alerts, page), turn), panel(T.rules, ruleTable(alerts))];
      })];
    },
  };
}
