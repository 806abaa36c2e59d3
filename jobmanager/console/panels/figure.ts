// One large value, and a small line of its history.

import { alertMark, html, svg } from "./parts";
import type { Drawing } from "./data";
import { areaOf, pathOf, type Point, rangeOf, scale } from "./scale";

const HEIGHT = 32;

export const figure: Drawing = (data, width) => {
  const [first, second] = data.columns;
  const hasHistory = first.kind === "time" && second !== undefined;
  if (!hasHistory && data.rows.length > 1) data.lacks("one row, or a time before the value");
  const column = hasHistory ? second : first;
  const rows = hasHistory ? data.rows.filter(row => row[0] !== null).sort((a, b) => first.number(a) - first.number(b)) : data.rows;
  const newest = rows[rows.length - 1] ?? data.rows[0], isRed = data.isRed(newest);
  const value = html("p", { class: isRed ? "value act" : "value" }, isRed ? alertMark() : "", column.text(newest),
    html("small", {}, data.panel.unit));
  value.style.setProperty("--fitting", `${1.5 * width / column.text(newest).length}px`);
  if (rows.length < 2 || column.kind !== "number") return [value];
  const [low, high] = rangeOf(column.numbers.concat(0));
  const toX = scale(rangeOf(first.numbers), [0, width]), toY = scale([low, high > low ? high : 1], [HEIGHT - 1, 2]);
  const points = rows.map((row): Point => [toX(first.number(row)), toY(column.number(row))]);
  return [value, svg("svg", { width, height: HEIGHT, class: isRed ? "red" : "series0", "aria-hidden": "true" },
    svg("path", { class: "area", d: areaOf(points, toY(0)) }), svg("path", { class: "line", d: pathOf(points) }))];
};
