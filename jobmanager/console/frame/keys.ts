// Keys of one letter, and their list.

import { access } from "../api";
import { MENU } from "../pages";
import { checkbox } from "../parts/basic";
import { ask } from "../parts/dialog";
import { go } from "../route";
import { changeSetting, settings } from "../settings";
import { KEYS as T } from "../text/frame";
import { h } from "../view";
import { openFinder } from "./finder";

export function showKeys() {
  const keys = [...T.list, ...MENU.map(entry => [`g ${entry.key}`, T.goTo(entry.title)])];
  ask({
    title: T.title, no: T.close,
    body: () => [h("dl.keys", null, keys.map(([key, effect]) => [h("dt", null, h("kbd", null, key)), h("dd", null, effect)])),
      checkbox(T.on, settings.letterKeys, on => changeSetting("letterKeys", on))],
  });
}

export function listenToKeys() {
  let afterG = false;
  addEventListener("keydown", event => {
    // The path's first element also finds an editor inside a shadow root.
    const isTyping = (event.composedPath()[0] as Element).closest?.("input, textarea, select, dialog, [contenteditable]");
    if (isTyping || !settings.letterKeys || access.needsToken || event.ctrlKey || event.metaKey || event.altKey) return;
    const entry = afterG && MENU.find(entry => entry.key === event.key);
    afterG = event.key === "g";
    if (entry) go(`#/${entry.name}`);
    else if (event.key === "/") openFinder();
    else if (event.key === "?") showKeys();
    else return;
    event.preventDefault();
  });
}
