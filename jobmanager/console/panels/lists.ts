// Bars and tables, which show the rows one below the other.

import { alertMark, type Child, html, table } from "./parts";
import { integer, plural } from "../format";
import type { Data, Drawing } from "./data";
import { rangeOf } from "./scale";

const ROWS_SHOWN_MAX = 500;

function remainder(data: Data): Child {
  const hidden = data.rows.slice(ROWS_SHOWN_MAX), reds = hidden.filter(row => data.isRed(row)).length;
  const text = `${plural(hidden.length, "more row")}${reds ? `, ${integer(reds)} of them red` : ""}`;
  return hidden.length ? html("p", { class: "empty" }, text) : "";
}

export const bars: Drawing = data => {
  const length = data.measures[0] ?? data.lacks("a name first, and then a number");
  const [low, high] = rangeOf(length.numbers.concat(0));
  const share = (value: number) => `${100 * value / (high - low) || 0}%`;
  const items = data.rows.slice(0, ROWS_SHOWN_MAX).map(row => {
    const name = data.columns[0].label(row), isRed = data.isRed(row), bar = html("i", { class: isRed ? "red" : "series0" });
    bar.style.marginLeft = share(Math.min(0, length.number(row)) - low);
    bar.style.width = share(Math.abs(length.number(row)));
    return html("li", { class: isRed ? "act" : "" }, html("span", { title: name }, isRed ? alertMark() : "", name),
      html("div", {}, bar), html("span", { class: "number" }, length.text(row)));
  });
  return [html("ul", {}, ...items), remainder(data)];
};

export const rowTable: Drawing = data => {
  const rows = data.rows.slice(0, ROWS_SHOWN_MAX);
  const made = table(data.columns.map(({ name, kind }, i) => kind === "number" && i > 0 ? { number: name } : name),
    rows.map(row => data.columns.map((column, i) => i === 0 ? column.label(row) : column.text(row))));
  [...made.tBodies[0].rows].forEach((line, i) => {
    if (!data.isRed(rows[i])) return;
    line.className = "act";
    line.cells[0].prepend(alertMark());
  });
  return [made, remainder(data)];
};
