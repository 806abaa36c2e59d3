// Sends a script to POST /sql.

import { insist, send } from "../../api";
import { name } from "../../parts/basic";
import { RELEASE } from "../../text/sql";
import type { Problem, SqlAnswer } from "../../types";
import { type Child, h } from "../../view";

export type Result = SqlAnswer["results"][0];

// Is called with the text as it was released, the job that runs it, and the dashboard that was created for it.
export type Done = (text: string, job: string, dashboard?: string) => void;

// Yields the answer to each request that the script takes. It waits for no job in between.
export async function* runScript(request: { text: string; requestId: string; preview?: object }): AsyncGenerator<SqlAnswer> {
  for (let from: SqlAnswer["next"] = 0; from != null;) {
    const answer: SqlAnswer = await insist(() => send<SqlAnswer>("POST", "sql", { ...request, from }));
    yield answer;
    from = answer.next;
  }
}

export async function startJobs(text: string, requestId: string): Promise<string[]> {
  const ids = [];
  for await (const { results } of runScript({ text, requestId })) ids.push(...results.filter(({ kind }) => kind === "JOB").map(({ jobId }) => jobId!));
  return ids;
}

export const noticesView = (notices: Problem[] = []): Child => notices.map(({ line, text }) => h("p.small.notice", null, h("b", null, RELEASE.notice(line)), name(text)));
