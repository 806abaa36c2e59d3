// Lines over a time or a number.

import type { Row } from "./types";
import { html, onPointer, svg } from "./parts";
import type { Column, Data, Drawing } from "./data";
import { areaOf, nearest, numberTicks, pathOf, type Point, rangeOf, scale, timeTicks, valueTicks } from "./scale";

const HEIGHT = 200, BOTTOM = HEIGHT - 24, TOP = 8, TICK_WIDTH = 84, LETTER_WIDTH = 7;
const SERIES_MAX = 12, COLOURS = 6;

interface Series {
  name: string;
  column: Column;
  rows: Row[]; // from left to right
}

// A text in the second column names each row's line. Without one, each column of numbers is a line.
function seriesOf(data: Data): Series[] {
  const [x, key] = data.columns;
  if (x.numbers.length === 0 || data.measures.length === 0) data.lacks("a time or a number first, and then a number");
  const rows = data.rows.filter(row => row[0] !== null).sort((a, b) => x.number(a) - x.number(b));
  const names = key.kind === "text" ? [...new Set(rows.map(row => key.text(row)))].sort() : data.measures.map(column => column.name);
  if (names.length > SERIES_MAX) throw new Error(`A panel has at most ${SERIES_MAX} lines. Its query gives ${names.length}.`);
  return names.map((name, i) => key.kind === "text"
    ? { name, column: data.measures[0], rows: rows.filter(row => key.text(row) === name) }
    : { name, column: data.measures[i], rows });
}

const lookOf = (i: number) => `series${i % COLOURS}${i < COLOURS ? "" : " dashed"}`;
const keyOf = (series: Series, i: number) => html("span", { class: `key ${lookOf(i)}` }, series.name);
const newestOf = (series: Series) => series.column.text(series.rows[series.rows.length - 1]);

export const lines: Drawing = (data, width) => {
  const x = data.columns[0], all = seriesOf(data);
  const yTicks = valueTicks(all.flatMap(series => series.column.numbers));
  const left = 10 + LETTER_WIDTH * Math.max(...yTicks.map(tick => tick.label.length));
  const xRange = rangeOf(x.numbers), ticksMax = Math.max(2, (width - left) / TICK_WIDTH);
  const xTicks = x.kind === "time" ? timeTicks(xRange, ticksMax, x.hasDates) : numberTicks(xRange, ticksMax);
  const toX = scale(xRange, [left, width - 4]), toY = scale(rangeOf(yTicks.map(tick => tick.at)), [BOTTOM, TOP]);
  const summary = all.map(series => `${series.name} ends at ${data.withUnit(newestOf(series))}`).join(", ");
  const chart = svg("svg", { width, height: HEIGHT, role: "img", "aria-label": summary });
  for (const { at, label } of yTicks) {
    chart.append(svg("path", { class: "rule", d: `M${left} ${toY(at)}H${width}` }),
      svg("text", { x: left - 8, y: toY(at) + 4, "text-anchor": "end" }, label));
  }
  for (const { at, label } of xTicks) {
    const middle = Math.min(toX(at), width + 8 - label.length * LETTER_WIDTH / 2);
    chart.append(svg("text", { x: middle, y: HEIGHT - 4, "text-anchor": "middle" }, label));
  }

  // A rule about one line's column marks only that line.
  const ruleNamesALine = all.some(series => series.column === data.redColumn);
  all.forEach(({ column, rows }, i) => {
    const points = rows.map((row): Point => [toX(x.number(row)), toY(column.number(row))]);
    const reds = points.filter((_, at) => data.isRed(rows[at]) && (!ruleNamesALine || column === data.redColumn));
    chart.append(svg("g", { class: lookOf(i) },
      svg("path", { class: "area", d: all.length === 1 ? areaOf(points, toY(0)) : "" }),
      svg("path", { class: "line", d: pathOf(points) }),
      svg("path", { class: "dots", d: pathOf(points.slice(-1)) }),
      svg("path", { class: "dots red", d: reds.map(point => pathOf([point])).join("") })));
  });

  const cursor = chart.appendChild(svg("path", { class: "cursor" }));
  onPointer(chart, pointerX => {
    const at = nearest(x.numbers, value => Math.abs(toX(value) - pointerX));
    cursor.setAttribute("d", `M${toX(at)} ${TOP}V${BOTTOM}`);
    return { title: x.format(at), facts: all.map((series, i) => {
      const row = series.rows.find(candidate => x.number(candidate) === at);
      return [keyOf(series, i), row ? data.withUnit(series.column.text(row)) : "–"];
    }) };
  });
  const legend = all.map((series, i) => html("li", {}, keyOf(series, i), " ", html("b", {}, newestOf(series))));
  return [html("ul", { class: "legend" }, ...legend), chart];
};
