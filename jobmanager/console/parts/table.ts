// Tables, their pages, and lists that hold still under the pointer.

import { go } from "../route";
import { PARTS as T } from "../text/frame";
import { type Child, h } from "../view";
import { button } from "./basic";

// Classes: "num" for numbers, "fixed" for live values, "fit" for a name that is cut, "long" for text
// that may break anywhere, "hide-m" and "hide-s" for what tablets and phones leave out.
export type Column<Row> = [title: string, look: string, cell: (row: Row) => Child];

interface Options<Row> {
  cards?: boolean; // on phones, each row is a card
  href?: (row: Row) => string; // where a click on the row leads; one cell must have the same link
  key?: (row: Row) => string | number;
}

// The roles are explicit, because the browser drops them when CSS shows rows as cards.
export function table<Row>(caption: string, columns: Column<Row>[], rows: Row[], { cards, href, key }: Options<Row> = {}): Child {
  const open = (row: Row) => (event: Event) => {
    if (!(event.target as Element).closest("a, button") && getSelection()!.isCollapsed) go(href!(row));
  };
  return h(".scroll", null, h("table", { role: "table", class: cards && "cards" }, h("caption.vh", null, caption),
    h("thead", { role: "rowgroup" }, h("tr", { role: "row" },
      columns.map(([title, look]) => h("th", { role: "columnheader", scope: "col", class: look }, title)))),
    h("tbody", { role: "rowgroup" }, rows.map(row => h("tr", { role: "row", key: key?.(row), class: href && "go", onclick: href && open(row) },
      columns.map(([title, look, cell], i) => h("td", { role: "cell", class: look, "data-label": i > 0 && title }, cell(row))))))));
}

export class Pager {
  page = 0;

  constructor(private readonly size = 100) {}

  // Returns the rows of the current page, and the buttons that lead to the others.
  cut<Row>(rows: Row[]): [Row[], Child] {
    const last = Math.max(0, Math.ceil(rows.length / this.size) - 1), page = this.page = Math.min(this.page, last);
    const shown = rows.slice(page * this.size, (page + 1) * this.size);
    const turn = (text: string, to: number) =>
      button(text, () => this.page = Math.max(0, to), "", { "aria-disabled": (to < 0 || to > last) && "true" });
    return [shown, last > 0 && h(".row.wrap.pager", null,
      h("span.muted.small", null, T.rows(page * this.size + 1, page * this.size + shown.length, rows.length)),
      h("span.push.row", null, turn(T.previous, page - 1), turn(T.next, page + 1)))];
  }
}

let listsMade = 0;

// Keeps a list's rows in their places while the pointer or the focus is in it. Their values still change.
export class SteadyList<Row> {
  private readonly id = `list-${listsMade++}`;
  private shown: Row[] = [];
  private choice = "";

  constructor(private readonly keyOf: (row: Row) => string | number) {}

  // Returns the rows to show, and a button for those that are held back. `choice` is what the user
  // has asked for, such as a filter; when it changes, the new rows are shown at once.
  hold(rows: Row[], ...choice: unknown[]): [Row[], Child] {
    if (choice.join("\n") !== this.choice) [this.choice, this.shown] = [choice.join("\n"), []];
    const isInUse = this.shown.length > 0 && document.querySelector(`#${this.id}:is(:hover, :focus-within)`);
    if (!isInUse) return [this.shown = rows, null];
    const fresh = new Map(rows.map(row => [this.keyOf(row), row]));
    this.shown = this.shown.map(row => fresh.get(this.keyOf(row)) ?? row);
    for (const row of this.shown) fresh.delete(this.keyOf(row));
    return [this.shown, fresh.size > 0 && button(T.showNew(fresh.size), () => this.shown = [], "bare")];
  }

  around(list: Child): Child {
    return h("div", { id: this.id }, list);
  }
}
