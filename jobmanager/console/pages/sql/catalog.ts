// The stored tables, views and models with their columns, and the outside catalogs. A click inserts a name into the editor.

import type { Feed } from "../../feed";
import { feedPanel, search, terminal } from "../../parts/basic";
import { CATALOG as T } from "../../text/sql";
import type { Catalog } from "../../types";
import { type Child, h } from "../../view";
import type { Editor } from "./editor";
import { OutsideTree } from "./outside";
import type { Stored } from "./words";

const FILTER_FROM = 12, SHOWN_MAX = 200;

export class CatalogTree {
  private readonly toggled = new Map<string, boolean>();
  private filter = "";
  private sought: string | null = null;
  private readonly outside: OutsideTree;

  constructor(private readonly editor: Editor) {
    this.outside = new OutsideTree(editor);
  }

  private entry(object: Stored, label: string, isOpenAtFirst: boolean): Child {
    const { editor } = this, key = `${object.kind} ${label}`, isOpen = this.toggled.get(key) ?? isOpenAtFirst;
    const insert = (shown: string, text: () => string, note?: string) =>
      h("button.plain.entry", { type: "button", title: T.insert(note ? `${shown} (${note})` : shown), onclick: () => editor.insert(text()) },
        h("span.clip", { dir: "auto" }, shown), note && h("small.clip", null, note));
    return h("li", { key },
      h(".object", null, h("button.plain.fold", { type: "button", "aria-label": T.columnsOf(label), "aria-expanded": String(isOpen), onclick: () => this.toggled.set(key, !isOpen) }),
        insert(label, () => editor.words.path(object))),
      isOpen && h("ul", null, object.problem && h("li.problem.tiny", null, object.problem),
        object.columns?.map(({ name, type }) => h("li", null, insert(name, () => editor.words.quote(name), type)))));
  }

  private tree({ objects, catalogs = [] }: Catalog): Child {
    if (objects.length + catalogs.length === 0) return h(".pad.stack.s8.small", null, h("h2", null, T.title), h("p.muted", null, T.empty), terminal(T.how));
    const hasDatabases = objects.some(object => object.database !== objects[0].database);
    const labelOf = (object: Stored) => hasDatabases ? `${object.database}.${object.name}` : object.name;
    const fitting = objects.filter(object => labelOf(object).toLowerCase().includes(this.filter.toLowerCase())), shown = fitting.slice(0, SHOWN_MAX);
    return h("nav.tree", { "aria-label": T.title },
      (objects.length > FILTER_FROM || this.filter) && search(T.filter, this.filter, value => this.filter = value),
      Object.entries(T.kinds).map(([kind, title]) => {
        const some = shown.filter(object => object.kind === kind);
        return some.length > 0 && [h("h2", null, title),
          h("ul", null, some.map(object => this.entry(object, labelOf(object), this.sought ? object.name === this.sought : object === shown[0])))];
      }),
      objects.length > 0 && shown.length === 0 && h("p.small.muted", null, T.nothing),
      fitting.length > shown.length && h("p.small.muted", null, T.more(fitting.length - shown.length)),
      this.outside.view(catalogs.map(({ name }) => name)));
  }

  // `sought` is the name that the finder has led to.
  view(feed: Feed<Catalog>, sought: string | null): Child {
    if (sought !== this.sought) {
      [this.sought, this.filter] = [sought, sought ?? ""];
      this.toggled.clear();
    }
    return feedPanel(null, feed, catalog => this.tree(catalog));
  }
}
