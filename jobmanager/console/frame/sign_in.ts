// Signing in with a token, and out again.

import { access, send, setToken, statusOf } from "../api";
import { forget } from "../feed";
import { checkbox } from "../parts/basic";
import { ask } from "../parts/dialog";
import { SIGN_IN as T } from "../text/frame";
import type { WhoAmI } from "../types";
import { type Child, h } from "../view";

let keeps = false, problem: string | undefined;

async function signIn(event: Event) {
  event.preventDefault();
  setToken((event.target as HTMLFormElement).querySelector("input")!.value.trim(), keeps);
  access.wasRefused = false;
  problem = undefined;
  try {
    await send("GET", "whoami");
    access.needsToken = false;
    forget();
  } catch (error) {
    setToken(null);
    problem = statusOf(error) === 401 ? T.wrong : (error as Error).message;
  }
}

export function signInPage(): Child {
  return h("form.panel.pad.stack.s16.sign-in", { onsubmit: signIn }, h("h1", null, T.title),
    h("p.muted", null, T.how, h("code", null, "weir token add anna --role operator")),
    h("label.field-row", null, T.token, h("input", { type: "password", autocomplete: "off", required: true, created: (field: HTMLElement) => field.focus() })),
    h("p.problem", { role: "alert" }, problem ?? (access.wasRefused && T.wrong)),
    h(".row.wrap", null, checkbox(T.keep, keeps, on => keeps = on), h("button.btn.main.push", null, T.signIn)));
}

export function showUser(user: WhoAmI) {
  ask({
    title: T.signedIn(user.name ?? ""), body: () => h("p", null, T.roles[user.role]), no: T.stay, yes: access.token ? T.signOut : undefined,
    run() {
      setToken(null);
      Object.assign(access, { needsToken: true, wasRefused: false });
      forget();
    },
  });
}
