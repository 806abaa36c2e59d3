// A cell for each row. All cells of one shade are one path, so 10,000 of them need six elements.

import { html, onPointer, svg } from "./parts";
import { integer } from "../format";
import type { Drawing } from "./data";
import { rangeOf, scale } from "./scale";

const HEIGHT_WANTED = 400, PITCH_MIN = 4, PITCH_MAX = 32;
const OPACITIES = [0.2, 0.34, 0.5, 0.68, 0.9];

export const grid: Drawing = (data, width) => {
  const count = data.rows.length;
  const pitch = Math.max(PITCH_MIN, Math.min(PITCH_MAX, Math.floor(Math.sqrt(width * HEIGHT_WANTED / count))));
  const across = Math.max(1, Math.floor(width / pitch)), side = pitch - Math.ceil(pitch / 12);
  const square = (i: number, rim: number) => {
    const length = side + 2 * rim;
    return `M${i % across * pitch - rim} ${Math.floor(i / across) * pitch - rim}h${length}v${length}h-${length}z`;
  };

  const [shade] = data.measures, calm = data.rows.filter(row => !data.isRed(row));
  const range = rangeOf(shade ? calm.map(row => shade.number(row)).filter(Number.isFinite) : []);
  const toLevel = scale(range, [0, OPACITIES.length - 1]);
  const paths = OPACITIES.map(() => "");
  let reds = "";
  data.rows.forEach((row, i) => {
    if (data.isRed(row)) reds += square(i, 1); // larger, so that it shows without its colour
    else paths[shade ? Math.round(toLevel(shade.number(row))) || 0 : 1] += square(i, 0);
  });

  const rule = data.panel.red, redShare = `${integer(count - calm.length)} of ${integer(count)}`;
  const cursor = svg("path", { class: "cursor" });
  const cells = svg("svg", { width, height: Math.ceil(count / across) * pitch, role: "img", "aria-label": `${redShare} cells are red` },
    ...paths.map((d, level) => svg("path", { class: "cells series0", d, "fill-opacity": OPACITIES[level] })),
    svg("path", { class: "cells red", d: reds }), cursor);
  onPointer(cells, (x, y) => {
    const i = x >= 0 && x < across * pitch ? Math.floor(y / pitch) * across + Math.floor(x / pitch) : -1;
    cursor.setAttribute("d", data.rows[i] ? square(i, 1.5) : "");
    return data.rows[i] && data.tip(data.rows[i]);
  });

  const legend = html("ul", { class: "legend" });
  if (rule && rule.op !== "all") {
    legend.append(html("li", {}, html("span", { class: "key red" }, `${rule.column} ${rule.op} ${rule.value}: `), html("b", {}, redShare)));
  }
  if (range[0] < range[1]) {
    legend.append(html("li", {}, `${shade.name} ${shade.format(range[0])}`, html("i", { class: "ramp" }), shade.format(range[1])));
  }
  return [legend, cells];
};
