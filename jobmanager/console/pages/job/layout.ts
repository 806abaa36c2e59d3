// Where the steps of a job stand in its graph. Pure.

import type { JobVertex } from "../../types";

const PATH_MAX = 6; // steps on each side of the one in focus
const NEIGHBOURS_MAX = 2; // of each step of the path

// A place in a layer holds a step, or lets a line pass between the steps.
export interface Place {
  id: string;
  step?: JobVertex;
  before: string[]; // the places whose lines arrive here
}

export interface Line {
  from: JobVertex;
  to: JobVertex;
  way: string;
  places: string[];
}

function consumersOf(steps: JobVertex[]): Map<string, JobVertex[]> {
  const consumers = new Map(steps.map(step => [step.id, [] as JobVertex[]]));
  for (const step of steps) for (const input of step.weir.inputs) consumers.get(input.vertex)?.push(step);
  return consumers;
}

// A step stands behind all of its inputs, and one without inputs just before its first consumer.
function depthsOf(steps: JobVertex[], byId: Map<string, JobVertex>): Map<string, number> {
  const depths = new Map<string, number>();
  const depthOf = (step: JobVertex): number => {
    if (!depths.has(step.id)) depths.set(step.id, Math.max(-1, ...step.weir.inputs.map(({ vertex }) => byId.has(vertex) ? depthOf(byId.get(vertex)!) : -1)) + 1);
    return depths.get(step.id)!;
  };
  steps.forEach(depthOf);
  for (const [id, consumers] of consumersOf(steps)) {
    if (depths.get(id) === 0 && consumers.length) depths.set(id, Math.min(...consumers.map(depthOf)) - 1);
  }
  return depths;
}

export function layOut(steps: JobVertex[]): { layers: Place[][]; lines: Line[] } {
  const byId = new Map(steps.map(step => [step.id, step])), depths = depthsOf(steps, byId);
  const layers: Place[][] = [], lines: Line[] = [];
  for (const to of steps) {
    const place: Place = { id: to.id, step: to, before: [] };
    for (const { vertex, way } of to.weir.inputs.filter(input => byId.has(input.vertex))) {
      const places = [vertex];
      for (let depth = depths.get(vertex)! + 1; depth < depths.get(to.id)!; depth++) {
        (layers[depth] ??= []).push({ id: `${lines.length}-${depth}`, before: places.slice(-1) });
        places.push(`${lines.length}-${depth}`);
      }
      place.before.push(places.at(-1)!);
      lines.push({ from: byId.get(vertex)!, to, way, places: [...places, to.id] });
    }
    (layers[depths.get(to.id)!] ??= []).push(place);
  }
  // Few lines cross if each place stands at the mean height of those before it.
  const heights = new Map<string, number>();
  layers.forEach(layer => {
    const mean = ({ before }: Place) => before.length ? before.reduce((sum, id) => sum + heights.get(id)!, 0) / before.length : 1;
    layer.sort((a, b) => mean(a) - mean(b)).forEach((place, i) => heights.set(place.id, (i + 0.5) / layer.length));
  });
  return { layers, lines };
}

// In fifths, so that the choice among steps seldom changes.
export const loadOf = ({ weir: { figures } }: JobVertex) => Math.round(5 * ((figures.busy ?? 0) + (figures.waiting ?? 0)));

// The most loaded path through one step, and the steps next to that path.
export function pathThrough(steps: JobVertex[], focus: JobVertex): JobVertex[] {
  const byId = new Map(steps.map(step => [step.id, step])), consumers = consumersOf(steps), path = new Set([focus]);
  const before = (step: JobVertex) => step.weir.inputs.flatMap(input => byId.get(input.vertex) ?? []), behind = (step: JobVertex) => consumers.get(step.id)!;
  const byLoad = (some: JobVertex[]) => [...some].sort((a, b) => loadOf(b) - loadOf(a));
  for (const next of [before, behind]) {
    for (let step = byLoad(next(focus))[0], n = 0; step && n < PATH_MAX; step = byLoad(next(step))[0], n++) path.add(step);
  }
  const shown = new Set([...path].flatMap(step => [step, ...byLoad([...before(step), ...behind(step)].filter(one => !path.has(one))).slice(0, NEIGHBOURS_MAX)]));
  return steps.filter(step => shown.has(step));
}
