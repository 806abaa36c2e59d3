// The console's start. It shows the page that the address names inside the frame, and starts polling.

import { access, setToken } from "./api";
import { collectFeeds, forget, poll } from "./feed";
import { frame } from "./frame/frame";
import { listenToKeys } from "./frame/keys";
import { signInPage } from "./frame/sign_in";
import { PAGES } from "./pages";
import { button, headline } from "./parts/basic";
import { closeDialog } from "./parts/dialog";
import { currentRoute, type Page, type Route } from "./route";
import { settings } from "./settings";
import { FRAME as T } from "./text/frame";
import { type Child, drawWith, h, patch, redraw } from "./view";

let route: Route, page: Page | undefined, pageKey: string | undefined;

const failurePage = (title: string, error: unknown): Page => ({
  view: () => h(".stack", null, headline(title, String(error)), h("p", null, button(T.reloadPage, () => location.reload()))),
});

// `weir console` passes a token as #token=…. It must not stay in the address or the history.
function takeToken() {
  const token = new URLSearchParams(location.hash.slice(1)).get("token");
  if (!location.hash.startsWith("#token=") || !token) return;
  history.replaceState(null, "", "#/");
  setToken(token);
  access.needsToken = false;
  forget();
}

async function openPage() {
  takeToken();
  route = currentRoute();
  closeDialog();
  const key = `${route.path[0]}/${route.path[1] ?? ""}`;
  if (key === pageKey) return redraw();
  if (pageKey !== undefined) document.getElementById("main")?.focus({ preventScroll: true });
  page?.leave?.();
  [page, pageKey] = [undefined, key];
  scrollTo(0, 0);
  let opened: Page;
  try {
    opened = await PAGES.get(route.path[0])?.open(route) ?? { view: () => headline(T.noPage, h("a", { href: "#/" }, T.toOverview)) };
  } catch (error) {
    opened = failurePage(T.notLoaded, error);
  }
  if (key === pageKey) page = opened;
  redraw();
}

function content(): Child {
  if (access.needsToken) return signInPage();
  try {
    return h("div", { key: pageKey }, page?.view(route));
  } catch (error) {
    console.error(error);
    return failurePage(T.notShown, error).view(route);
  }
}

function draw() {
  const app = document.getElementById("app")!;
  if (settings.theme) document.documentElement.dataset.theme = settings.theme;
  else delete document.documentElement.dataset.theme;
  patch(app, collectFeeds(() => frame(route, content)));
  const title = [app.querySelector("h1")?.textContent, T.product].filter(Boolean).join(" · ");
  if (document.title !== title) document.title = title;
  // What scrolls must be reachable by keys.
  for (const box of app.querySelectorAll<HTMLElement>(".scroll, pre")) {
    if (box.scrollWidth > box.clientWidth || box.scrollHeight > box.clientHeight) box.tabIndex = 0;
  }
}

addEventListener("hashchange", openPage);
addEventListener("resize", redraw);
listenToKeys();
openPage();
drawWith(draw);
poll();

// The texts are English, but ?dir=rtl shows that the layout can be mirrored.
if (new URLSearchParams(location.search).get("dir") === "rtl") document.dir = "rtl";
