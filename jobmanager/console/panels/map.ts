// Circles at their latitude and longitude: on the world, or on a grid of degrees if they lie close together.

import { onPointer, svg } from "./parts";
import { plural } from "../format";
import type { Drawing } from "./data";
import { isLand } from "./land";
import { multiples, nearest, type Range, rangeOf, roundStep, scale } from "./scale";

const WORLD_FROM_DEGREES = 30, DOT_DEGREES = 3, LABELS_MAX = 16, RADIUS_MIN = 2.5, REACH = 16;

type Circle = { cx: number; cy: number; r: number };

interface View {
  toX: (longitude: number) => number;
  toY: (latitude: number) => number;
  ground: SVGElement[];
}

const spanOf = ([low, high]: Range) => high - low;
const middleOf = ([low, high]: Range) => (low + high) / 2;

let landDots: number[][] | undefined;

function worldView([west]: Range, [south, north]: Range, width: number, height: number): View {
  const toX = scale([Math.min(-168, west), 180], [0, width]), toY = scale([Math.min(-58, south), Math.max(78, north)], [height, 0]);
  landDots ??= multiples([-57, 75], DOT_DEGREES).flatMap(latitude =>
    multiples([-168, 180], DOT_DEGREES).filter(longitude => isLand(longitude, latitude)).map(longitude => [longitude, latitude]));
  const d = landDots.map(([longitude, latitude]) => `M${toX(longitude).toFixed(1)} ${toY(latitude).toFixed(1)}h0`).join("");
  return { toX, toY, ground: [svg("path", { class: "land", d, "stroke-width": width / 175 })] };
}

// A kilometre has the same length in both directions.
function closeView(longitudes: Range, latitudes: Range, width: number, height: number): View {
  const narrowing = Math.max(0.1, Math.cos(middleOf(latitudes) * Math.PI / 180));
  const degreesAPixel = 1.5 * Math.max(spanOf(longitudes) * narrowing / width, spanOf(latitudes) / height, 1e-5);
  const around = (range: Range, span: number): Range => [middleOf(range) - span / 2, middleOf(range) + span / 2];
  const xRange = around(longitudes, degreesAPixel * width / narrowing), yRange = around(latitudes, degreesAPixel * height);
  const toX = scale(xRange, [0, width]), toY = scale(yRange, [height, 0]), step = roundStep(64 * degreesAPixel / narrowing);
  const meridians = multiples(xRange, step).flatMap(at => [
    svg("path", { class: "rule", d: `M${toX(at)} 0V${height}` }),
    svg("text", { x: toX(at), y: height + 10, "text-anchor": "middle" }, `${Math.abs(at)}°${at < 0 ? "W" : "E"}`)]);
  const parallels = multiples(yRange, roundStep(40 * degreesAPixel)).flatMap(at => [
    svg("path", { class: "rule", d: `M0 ${toY(at)}H${width}` }),
    svg("text", { x: 0, y: toY(at) - 4 }, `${Math.abs(at)}°${at < 0 ? "S" : "N"}`)]);
  return { toX, toY, ground: [...meridians, ...parallels] };
}

// Puts each name on the first side of its circle where it covers nothing, or leaves it out.
function labels(circles: Circle[], names: string[], width: number): SVGElement[] {
  const taken = circles.map(({ cx, cy, r }) => ({ x: cx, y: cy, halfWidth: r, halfHeight: r }));
  return circles.flatMap(({ cx, cy, r }, i) => {
    const halfWidth = 3.2 * names[i].length, halfHeight = 7, dx = r + halfWidth + 3, dy = r + halfHeight + 2;
    const isFree = ([x, y]: number[]) => x > halfWidth && x < width - halfWidth && taken.every(other =>
      Math.abs(other.x - x) >= other.halfWidth + halfWidth || Math.abs(other.y - y) >= other.halfHeight + halfHeight);
    const [x, y] = [[cx, cy + dy], [cx + dx, cy], [cx, cy - dy], [cx - dx, cy]].find(isFree) ?? [];
    if (x === undefined) return [];
    taken.push({ x, y, halfWidth, halfHeight });
    return [svg("text", { x, y: y + 4, class: "place", "text-anchor": "middle" }, names[i])];
  });
}

export const map: Drawing = (data, width) => {
  const latitude = data.named("latitude") ?? data.lacks("a column “latitude”");
  const longitude = data.named("longitude") ?? data.lacks("a column “longitude”");
  const others = data.columns.filter(column => column !== latitude && column !== longitude);
  const size = others.find(column => column.kind === "number"), name = others.find(column => column.kind === "text");
  const rows = data.rows.filter(row => Math.abs(latitude.number(row)) <= 90 && Math.abs(longitude.number(row)) <= 180);
  if (rows.length === 0) data.lacks("latitudes from -90 to 90 and longitudes from -180 to 180");

  const height = Math.round(width * 0.48);
  const longitudes = rangeOf(rows.map(row => longitude.number(row))), latitudes = rangeOf(rows.map(row => latitude.number(row)));
  const span = Math.max(spanOf(longitudes), spanOf(latitudes));
  const { toX, toY, ground } = (span > 0 && span < WORLD_FROM_DEGREES ? closeView : worldView)(longitudes, latitudes, width, height);
  const largest = rangeOf(size?.numbers ?? [])[1], radiusMax = width / Math.max(24, 4 * Math.sqrt(rows.length));
  const circles = rows.map(row => ({
    row,
    cx: toX(longitude.number(row)),
    cy: toY(latitude.number(row)),
    r: Math.max(RADIUS_MIN, size && largest > 0 ? radiusMax * Math.sqrt(size.number(row) / largest) || 0 : 0),
  })).sort((a, b) => b.r - a.r);

  const chart = svg("svg", { width, height, role: "img", "aria-label": `A map with ${plural(rows.length, "place")}` }, ...ground);
  for (const { row, ...place } of circles) chart.append(svg("circle", { ...place, class: data.isRed(row) ? "red" : "series0" }));
  if (name && circles.length <= LABELS_MAX) chart.append(...labels(circles, circles.map(({ row }) => name.text(row)), width));
  onPointer(chart, (x, y) => {
    const distance = ({ cx, cy }: Circle) => Math.hypot(cx - x, cy - y);
    const circle = nearest(circles, distance);
    return distance(circle) < circle.r + REACH ? data.tip(circle.row, [...others, latitude, longitude]) : undefined;
  });
  return [chart];
};
