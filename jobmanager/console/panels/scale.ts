// Axes and paths.

import { clock, compact, DAY_MS, utcDate, zoneOffsetMs } from "../format";

export type Range = [low: number, high: number];
export type Point = [x: number, y: number];
export type Tick = { at: number; label: string };

export function rangeOf(values: number[]): Range {
  return values.reduce<Range>(([low, high], value) => [Math.min(low, value), Math.max(high, value)], [Infinity, -Infinity]);
}

// Maps one range onto another. A range of a single value goes to the middle.
export function scale([low, high]: Range, [from, to]: Range): (value: number) => number {
  return value => from + (to - from) * (high === low && value === low ? 0.5 : (value - low) / (high - low));
}

// 1, 2 or 5 times a power of ten.
export function roundStep(atLeast: number): number {
  const power = 10 ** Math.floor(Math.log10(atLeast || 1));
  return power * ([1, 2, 5].find(factor => factor * power >= atLeast) ?? 10);
}

export function multiples([low, high]: Range, step: number): number[] {
  const first = Math.ceil(low / step - 1e-9), last = Math.floor(high / step + 1e-9);
  return Array.from({ length: last - first + 1 }, (_, i) => Number(((first + i) * step).toPrecision(15)));
}

// Ticks that enclose 0 and all values.
export function valueTicks(values: number[]): Tick[] {
  const [low, high] = rangeOf(values.concat(0));
  const step = Math.max(roundStep((high - low) / 5), values.every(Number.isInteger) ? 1 : 0);
  const top = high > low ? Math.ceil(high / step) * step : 1;
  return multiples([Math.floor(low / step) * step, top], step).map(at => ({ at, label: compact(at) }));
}

export function numberTicks(range: Range, countMax: number): Tick[] {
  return multiples(range, roundStep((range[1] - range[0]) / countMax)).map(at => ({ at, label: String(at) }));
}

const CLOCK_STEPS_MS = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 10_800, 21_600, 43_200].map(s => s * 1000);

export function timeTicks([low, high]: Range, countMax: number, areDates: boolean): Tick[] {
  const atLeast = Math.max((high - low) / countMax, areDates ? DAY_MS : 0);
  const step = CLOCK_STEPS_MS.find(ms => ms >= atLeast) ?? roundStep(atLeast / DAY_MS) * DAY_MS;
  const offset = areDates ? 0 : zoneOffsetMs(high);
  return multiples([low + offset, high + offset], step).map(local => ({
    at: local - offset,
    label: local % DAY_MS === 0 ? utcDate(local) : clock(local - offset).slice(0, step < 60_000 ? 8 : 5),
  }));
}

// A line through the points, with a gap where y is NaN. A point that stands alone shows as a dot.
export function pathOf(points: Point[]): string {
  return points.map(([x, y], i) => {
    const place = `${x.toFixed(1)} ${y.toFixed(1)}`;
    return isNaN(y) ? "" : i > 0 && !isNaN(points[i - 1][1]) ? `L${place}` : `M${place}h0`;
  }).join("");
}

// The area between a line and the height `base`; nothing if the line has gaps.
export function areaOf(points: Point[], base: number): string {
  return points.some(([, y]) => isNaN(y)) ? "" : `${pathOf(points)}V${base}H${points[0][0]}z`;
}

export function nearest<Item>(items: Item[], distance: (item: Item) => number): Item {
  return items.reduce((best, item) => distance(item) < distance(best) ? item : best);
}
