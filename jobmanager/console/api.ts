// Requests to the public HTTP API. Paths have no leading slash, so that the console also works below
// a proxy's prefix.

import { store, stored } from "./settings";
import { API as T } from "./text/frame";
import type { Problem } from "./types";
import { redraw } from "./view";

const ANSWER_MS_MAX = 12_000; // a standby waits 10 s for the leader
const REPEAT_MS_MAX = 30_000;
const TAGS_KEPT = 32;
export const REDIRECTED = 307;

// The JobManager has answered with an error.
export class Refusal extends Error {
  constructor(message: string, readonly status: number, readonly problems: Problem[] = [], readonly retryMs = 0) {
    super(message);
  }
}

export class Silence extends Error {}

export const statusOf = (error: unknown) => error instanceof Refusal ? error.status : undefined;
export const sleep = (ms: number) => new Promise(resolve => setTimeout(resolve, ms));

export const access = {
  token: stored("token", "sessionStorage") ?? stored("token"),
  needsToken: false, // nothing is polled meanwhile
  wasRefused: false, // the last token was wrong
};

const tagged = new Map<string, { tag: string; body: unknown }>();

export function setToken(token: string | null, keep = false) {
  // A header can carry only printable ASCII, and no token has anything else.
  access.token = token && token.replace(/[^!-~]/g, "?");
  store("token", access.token, "sessionStorage");
  store("token", keep ? access.token : null);
  tagged.clear();
}

let skewMs = 0;

// The cluster's time. The browser's clock counts unless it is clearly wrong.
export const now = () => Date.now() + skewMs;

function noteClock(answer: Response, sentAt: number) {
  const theirs = Date.parse(answer.headers.get("Date") ?? "") + 500;
  if (Date.now() - sentAt < 1000 && Math.abs(theirs - now()) > 2500) skewMs = theirs - Date.now();
}

function refusal(answer: Response, body: unknown, token: string | null): Refusal {
  if (answer.type === "opaqueredirect") return new Refusal(T.redirected, REDIRECTED);
  if (answer.status === 401 && token === access.token && !access.needsToken) {
    Object.assign(access, { needsToken: true, wasRefused: token !== null });
    setToken(null);
    redraw();
  }
  const { errors, problems } = (body ?? {}) as { errors?: string[]; problems?: Problem[] };
  return new Refusal(errors?.join("\n") || T.status(answer.status), answer.status, problems,
    1000 * Number(answer.headers.get("Retry-After")) || 0);
}

// Sends one request at once. The answer is a document, or a string if it is not JSON.
export async function send<Answer>(method: string, path: string, document?: object, parse: (json: string) => any = JSON.parse,
  type = "application/json"): Promise<Answer> {
  const { token } = access, known = method === "GET" ? tagged.get(path) : undefined, sentAt = Date.now();
  const headers: Record<string, string> = { "Weir-Console": "1" };
  if (token) headers.Authorization = `Bearer ${token}`;
  if (known) headers["If-None-Match"] = known.tag;
  if (method !== "GET") headers["Content-Type"] = type;
  const deadline = new AbortController(), timer = setTimeout(() => deadline.abort(), ANSWER_MS_MAX);
  let answer, body;
  try {
    answer = await fetch(path, { method, headers, body: JSON.stringify(document), cache: "no-store", redirect: "manual", signal: deadline.signal });
    body = await answer.text();
    if (body && answer.headers.get("Content-Type")?.includes("json")) body = parse(body);
  } catch {
    throw new Silence(T.silence);
  } finally {
    clearTimeout(timer);
  }
  noteClock(answer, sentAt);
  if (known && answer.status === 304) return known.body as Answer;
  if (!answer.ok) throw refusal(answer, body, token);
  const tag = answer.headers.get("ETag");
  if (tag && method === "GET") {
    tagged.delete(path);
    tagged.set(path, { tag, body });
    if (tagged.size > TAGS_KEPT) tagged.delete(tagged.keys().next().value!);
  }
  return body;
}

let lastInLine: Promise<unknown> = Promise.resolve();

// Reads a document, after all reads that were asked for earlier.
export function get<Answer>(path: string): Promise<Answer> {
  const answer = lastInLine.then(() => send<Answer>("GET", path));
  lastInLine = answer.catch(() => {});
  return answer;
}

// Repeats a request through a change of leaders. A command must carry an id from `newId`, so that it
// is carried out once.
export async function insist<Answer>(request: () => Promise<Answer>): Promise<Answer> {
  for (const end = Date.now() + REPEAT_MS_MAX; ; await sleep(1000)) {
    try {
      return await request();
    } catch (error) {
      if (Date.now() > end || !(error instanceof Silence || statusOf(error) === 503)) throw error;
    }
  }
}

export const newId = () => [...crypto.getRandomValues(new Uint8Array(16))].map(byte => byte.toString(16).padStart(2, "0")).join("");

// A query string with its question mark, of the values that are there.
export function query(values: Record<string, string | number | null | undefined>): string {
  const pairs = Object.entries(values).filter(([, value]) => value != null && value !== "");
  return pairs.map(([name, value], i) => `${i ? "&" : "?"}${name}=${encodeURIComponent(value!).replaceAll("%2C", ",")}`).join("");
}
