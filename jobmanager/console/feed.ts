// Polling. While a page is drawn, it names the documents that it shows with `use`. Those are then
// fetched again and again, one at a time, until a drawing no longer names them. A hidden tab
// fetches nothing.

import { access, get, now, Refusal, statusOf } from "./api";
import { redraw } from "./view";

export const FAST_MS = 2000, SLOW_MS = 10_000, SELDOM_MS = 60_000;
const RETRY_MS_MAX = 15_000;
const KEPT_MS = 60_000; // how long a document that no page shows is kept, for the way back
const GATHER_MS = 250; // how long a new page waits for more of its documents before it shows some

export interface Feed<Data> {
  data?: Data; // the newest answer, also after an error
  error?: Error; // of the newest request
  readAt?: number;
  failsSince?: number;
}

interface Entry extends Feed<unknown> {
  load: () => Promise<unknown>;
  everyMs: number | ((data: never) => number);
  retryMsMax: number;
  dueAt: number;
  usedAt: number;
  failures: number;
}

const entries = new Map<string, Entry>();
let used = new Set<Entry>(), wake = () => {};

// Like `use`, for a document whose path changes with time, or that takes several requests.
export function useLoaded<Data>(key: string, load: () => Promise<Data>, everyMs: number | ((data: Data) => number),
                                retryMsMax = RETRY_MS_MAX): Feed<Data> {
  const entry = entries.get(key) ?? { load, everyMs, retryMsMax, dueAt: 0, usedAt: 0, failures: 0 };
  // Of two parts that show one document, the more eager one sets the pace.
  if (!used.has(entry) || everyMs < entry.everyMs) entry.everyMs = everyMs;
  if (typeof everyMs === "number" && !entry.error && entry.dueAt < Infinity) entry.dueAt = Math.min(entry.dueAt, Date.now() + everyMs);
  Object.assign(entry, { load, usedAt: Date.now() });
  entries.set(key, entry);
  used.add(entry);
  return entry as Feed<Data>;
}

export const use = <Data>(path: string, everyMs = SLOW_MS) => useLoaded(path, () => get<Data>(path), everyMs);

// Runs a drawing, and polls what it uses from now on.
export function collectFeeds<Result>(draw: () => Result): Result {
  used = new Set();
  const result = draw();
  // While the cluster cannot be asked, what was known is all that the pages have.
  for (const [key, entry] of entries.get(CLUSTER)?.error ? [] : entries) {
    if (Date.now() - entry.usedAt > KEPT_MS) entries.delete(key);
  }
  wake();
  return result;
}

export const firstError = () => [...used].find(entry => entry.error)?.error;

// Fetches everything anew at once, as after a command.
export function refresh() {
  for (const entry of entries.values()) entry.dueAt = 0;
  wake();
}

// Fetches one document next.
export function hurry(feed: Feed<unknown>) {
  (feed as Entry).dueAt = 0;
}

// Drops all documents, as when another user signs in.
export function forget() {
  entries.clear();
  redraw();
}

// The document that tells whether the cluster can be reached and has a leader.
export const CLUSTER = "cluster";

async function fetchInto(entry: Entry) {
  const cluster = entries.get(CLUSTER);
  entry.dueAt = Infinity;
  let waitMs;
  try {
    entry.data = await entry.load();
    if (entry === cluster && entry.error) refresh();
    Object.assign(entry, { error: undefined, failsSince: undefined, failures: 0, readAt: now() });
    waitMs = typeof entry.everyMs === "number" ? entry.everyMs : entry.everyMs(entry.data as never);
  } catch (error) {
    const mayBeAll = (statusOf(error) ?? 503) === 503;
    if (mayBeAll && !entry.error && cluster && cluster !== entry && !cluster.error) cluster.dueAt = 0;
    entry.error = error as Error;
    entry.failsSince ??= now();
    waitMs = Math.min(entry.retryMsMax, 1000 * 2 ** entry.failures++) * (0.75 + Math.random() / 4);
    if (error instanceof Refusal) waitMs = Math.max(waitMs, error.retryMs);
  }
  if (entry.dueAt !== 0 || entry === cluster) entry.dueAt = Date.now() + waitMs;
}

function nextDue(): Entry | undefined {
  if (document.hidden || access.needsToken) return undefined;
  return [...used].reduce<Entry | undefined>((first, entry) => first && first.dueAt <= entry.dueAt ? first : entry, undefined);
}

export async function poll() {
  document.addEventListener("visibilitychange", () => document.hidden || refresh());
  for (let drawing; ;) {
    const entry = nextDue();
    if (entry && entry.dueAt <= Date.now()) {
      await fetchInto(entry);
      if (nextDue()?.dueAt === 0) {
        drawing ??= setTimeout(redraw, GATHER_MS);
        continue;
      }
      clearTimeout(drawing);
      drawing = undefined;
      redraw();
    }
    let timer;
    await new Promise<void>(resolve => {
      wake = resolve;
      timer = setTimeout(resolve, Math.min(SELDOM_MS, (nextDue()?.dueAt ?? Infinity) - Date.now()));
    });
    clearTimeout(timer);
  }
}
