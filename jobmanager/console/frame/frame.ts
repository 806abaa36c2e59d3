// What stands around every page: the menu, the tools and the banners.

import { access } from "../api";
import { useCluster, useUser } from "../cluster";
import { firstError, use } from "../feed";
import { MENU, PAGES } from "../pages";
import { icon, iconButton } from "../parts/basic";
import { dialogView } from "../parts/dialog";
import type { Route } from "../route";
import { changeSetting, settings } from "../settings";
import { FRAME as T } from "../text/frame";
import type { Alerts } from "../types";
import { type Child, h } from "../view";
import { banners } from "./banners";
import { openFinder } from "./finder";
import { showKeys } from "./keys";
import { showUser } from "./sign_in";

function rail(current: string, asks: boolean): Child {
  const firing = asks && use<Alerts>("alerts").data?.firing.length, cluster = asks && useCluster();
  return h("header.rail", null, h("a.brand", { href: "#/" }, icon("weir"), T.product),
    h("nav", { "aria-label": T.pages }, MENU.map(entry =>
      h("a", { href: `#/${entry.name}`, "aria-current": entry.name === current && "page" }, icon(entry.icon), entry.title,
        entry.name === "alerts" && !!firing && h("span.count", null, firing, h("span.vh", null, T.firing))))),
    h(".foot", null, cluster && !cluster.error && cluster.data?.leader && T.leads(cluster.data.leader.rest)));
}

// Choosing the system's own theme follows the system again.
function switchTheme() {
  const system = matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light";
  const wanted = (settings.theme ?? system) === "dark" ? "light" : "dark";
  changeSetting("theme", wanted === system ? null : wanted);
}

function tools(asks: boolean, isLive: boolean): Child {
  const user = asks && useUser().data;
  return h("section.top", { "aria-label": T.tools },
    !access.needsToken &&
      h("button.finder", { type: "button", onclick: openFinder }, icon("search"), h("span", null, T.find), h("kbd", { "aria-hidden": "true" }, "/")),
    h("span.push.live", { class: !isLive && "off" }, isLive ? T.live : T.notLive),
    h("button.btn.bare", { type: "button", title: T.utcHelp, "aria-pressed": String(settings.utc), onclick: () => changeSetting("utc", !settings.utc) }, T.utc),
    iconButton("theme", T.theme, switchTheme),
    h("button.btn.bare.hide-s", { type: "button", "aria-label": T.keys, title: T.keys, onclick: showKeys }, "?"),
    user && user.tokens && iconButton("user", T.signedIn(user.name ?? ""), () => showUser(user)));
}

function skipToPage(event: Event) {
  event.preventDefault();
  document.getElementById("main")!.focus();
}

export function frame(route: Route, content: () => Child): Child {
  const kind = PAGES.get(route.path[0]), asks = !kind?.standsAlone && !access.needsToken;
  if (asks) useUser(); // first, so that a wrong token is sent only once
  const page = content();
  const isLive = !access.needsToken && !(asks ? useCluster().error : firstError());
  return [h("a.skip", { href: "#main", onclick: skipToPage }, T.skip),
    h(".frame", null, rail(kind?.under ?? route.path[0], asks),
      h("div", null, h("div", { role: "status" }, asks && banners()), tools(asks, isLive), h("main", { id: "main", tabindex: -1 }, page))),
    dialogView()];
}
