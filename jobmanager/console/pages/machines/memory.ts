// A TaskManager's memory, by what it is for.

import { bar, legend } from "../../parts/basic";
import { MACHINES as T } from "../../text/pages";
import type { Memory, TaskManager } from "../../types";

export const USES: (keyof Memory)[] = ["state", "rows", "network", "connectors"];
export const FULL = 0.95;

export const fullness = ({ weir }: TaskManager) => weir.memoryUsed / weir.memoryBudget || 0;
export const memoryLegend = () => legend(USES.map((use, i) => [`m${i + 1}`, T.uses[use]]));

export function memoryBar(tm: TaskManager, look = "") {
  const { memory, memoryBudget } = tm.weir;
  return bar(memory ? USES.map((use, i) => [`m${i + 1}`, memory[use] / memoryBudget]) : [["busy", fullness(tm)]], look);
}
