// The stored outside catalogs as a tree of databases, tables and columns. Their servers are asked only when a branch is opened.

import { send } from "../../api";
import { CATALOG as T } from "../../text/sql";
import type { SqlAnswer } from "../../types";
import { type Child, h, redraw } from "../../view";
import type { Editor } from "./editor";

const SHOWN_MAX = 500;

// What lists the children of a catalog, of a database and of a table, and the column of the answer that has their names.
const LEVELS = [["SHOW DATABASES FROM", "database name"], ["SHOW TABLES FROM", "table name"], ["DESCRIBE", "name"]];

interface Branch {
  children?: { name: string; type?: string }[];
  problem?: string;
}

export class OutsideTree {
  private readonly open = new Map<string, Branch>();

  constructor(private readonly editor: Editor) {}

  private textOf(path: string[]): string {
    return path.map(part => this.editor.words.quote(part)).join(".");
  }

  private async toggle(path: string[]) {
    const key = JSON.stringify(path), [statement, column] = LEVELS[path.length - 1], branch: Branch = {};
    if (this.open.delete(key)) return;
    this.open.set(key, branch);
    redraw();
    try {
      const { results } = await send<SqlAnswer>("POST", "sql", { text: `${statement} ${this.textOf(path)}` });
      branch.children = results[0].rows!.map(row => ({ name: String(row[column]), type: row.type as string | undefined }));
    } catch (error) {
      branch.problem = (error as Error).message;
    }
    redraw();
  }

  private insert(name: string, text: () => string, type?: string): Child {
    return h("button.plain.entry", { type: "button", title: T.insert(type ? `${name} (${type})` : name), onclick: () => this.editor.insert(text()) },
      h("span.clip", { dir: "auto" }, name), type && h("small.clip", null, type));
  }

  private children(path: string[], { children, problem }: Branch): Child {
    if (!children?.length) return h("li.tiny", { class: problem ? "problem" : "muted" }, problem ?? (children ? T.isEmpty : T.asking));
    return [children.slice(0, SHOWN_MAX).map(({ name, type }) => path.length < LEVELS.length
      ? this.branch([...path, name])
      : h("li", null, this.insert(name, () => this.textOf([name]), type))),
    children.length > SHOWN_MAX && h("li.tiny.muted", null, T.unlisted(children.length - SHOWN_MAX))];
  }

  private branch(path: string[]): Child {
    const key = JSON.stringify(path), branch = this.open.get(key), label = path.join(".");
    return h("li", { key },
      h(".object", null,
        h("button.plain.fold", { type: "button", "aria-label": T.contentOf(label), "aria-expanded": String(!!branch), onclick: () => void this.toggle(path) }),
        this.insert(path.at(-1)!, () => this.textOf(path))),
      branch && h("ul", null, this.children(path, branch)));
  }

  view(names: string[]): Child {
    return names.length > 0 && [h("h2", null, T.outside), h("ul", null, names.map(name => this.branch([name])))];
  }
}
