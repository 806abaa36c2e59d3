// Sends a script to POST /sql.

import { insist, send } from "../../api";
import type { SqlAnswer } from "../../types";

export type Result = SqlAnswer["results"][0];

// Yields the answer to each request that the script takes. It waits for no job in between.
export async function* runScript(request: { text: string; requestId: string; preview?: object }): AsyncGenerator<SqlAnswer> {
  for (let from: SqlAnswer["next"] = 0; from != null;) {
    const answer: SqlAnswer = await insist(() => send<SqlAnswer>("POST", "sql", { ...request, from }));
    yield answer;
    from = answer.next;
  }
}
