// The public HTTP API, as far as the console reads it.

const ANSWER_MS_MAX = 10_000;

// The JobManager has answered with an error.
export class Refusal extends Error {
  constructor(message: string, readonly status: number) {
    super(message);
  }
}

export class Silence extends Error {}

export async function get<Document>(path: string): Promise<Document> {
  const deadline = new AbortController();
  const timer = setTimeout(() => deadline.abort(), ANSWER_MS_MAX);
  let answer, body;
  try {
    answer = await fetch(path, { cache: "no-store", redirect: "error", signal: deadline.signal });
    body = await answer.json();
  } catch {
    throw new Silence("this JobManager does not answer");
  } finally {
    clearTimeout(timer);
  }
  if (!answer.ok) throw new Refusal(body.errors?.[0] ?? `${path}: ${answer.status}`, answer.status);
  return body;
}

export type Overview = Record<
  "taskmanagers" | "slots-available" | "slots-total" | "jobs-finished" | "jobs-cancelled" | "jobs-failed", number>;

export interface TaskManager {
  id: string;
  slotsNumber: number;
  freeSlots: number;
  hardware: { managedMemory: number; cpuCores: number };
}

export interface JobLine {
  jid: string;
  name: string;
  state: string;
  "start-time": number;
  "end-time": number;
  duration: number;
  tasks: { total: number };
}

export interface Job {
  name: string;
  state: string;
  now: number;
  restarts: number;
  timestamps: Record<string, number>;
  "waiting-for"?: string;
  vertices: { id: string; name: string; status: string; parallelism: number; metrics: Record<string, number> }[];
}

export interface Server {
  table: string;
  system: string;
  server: string;
  state: "ok" | "idle" | "waiting" | "unwatched";
  reason: string;
  "waiting-ms": number;
  "rows-held": number;
}

export type JobHealth = { name: string; jid: null } | {
  name: string;
  jid: string;
  state: string;
  restarts: number;
  "checkpoint-time": number;
  "waiting-for": string | null;
  failure: string | null;
  servers: Server[];
};

export interface Panel {
  title: string;
  draw: "figure" | "lines" | "bars" | "table" | "grid" | "map";
  unit: string;
  width: number;
  red: null | { op: "all" } | { op: "=" | "<>" | "<" | "<=" | ">" | ">="; column: string; value: number | string };
  reading: boolean;
  version: string | null; // changes when the rows do
  "age-ms": number;
  error: string | null;
}

export interface Dashboard {
  title: string;
  description: string;
  version: string; // changes when the definition does
  "refresh-ms": number;
  now: number;
  panels: Panel[];
  jobs: JobHealth[];
  jobmanagers: string[];
}

export type Kind = "text" | "number" | "boolean" | "time";
export type Cell = string | number | boolean | null; // a number of many digits comes as a string
export type Row = Cell[];

export interface Rows {
  columns: { name: string; kind: Kind }[];
  rows: Row[];
  cut: boolean;
}
