// What a cluster without jobs shows: the way to a first one, and an example that runs at a click.

import { get, insist, newId, send } from "../../api";
import { refresh, useLoaded } from "../../feed";
import { integer } from "../../format";
import { button, empty, headline, linkButton, panel, state, terminal, trouble } from "../../parts/basic";
import { command } from "../../parts/dialog";
import { type Column, table } from "../../parts/table";
import { currentRoute, jobHref } from "../../route";
import { FIRST_RUN as T } from "../../text/pages";
import type { Cluster, SqlAnswer, SqlRows } from "../../types";
import { type Child, h } from "../../view";
import { slotsOf } from "./side";

// The statements of examples/live-counts.sql.
const EXAMPLE = `CREATE TEMPORARY TABLE vehicles (vehicleType STRING, speed INT) WITH (
  'connector' = 'datagen', 'rows-per-second' = '1000',
  'fields.vehicleType.values' = 'car, truck, bus, bicycle', 'fields.speed.min' = '0', 'fields.speed.max' = '130');
SELECT vehicleType, COUNT(*) AS vehicles, AVG(speed) AS avg_speed FROM vehicles GROUP BY vehicleType;`;

type Row = SqlRows["rows"][0];

let example: { job: string; result: string; next: number; rows: Map<unknown, Row> } | undefined;
let isStarting = false, problem: string | undefined;

async function start() {
  if (isStarting || example) return;
  [isStarting, problem] = [true, undefined];
  const request = { text: EXAMPLE, requestId: newId(), parallelism: 1 };
  try {
    const { jobId, resultId } = (await insist(() => send<SqlAnswer>("POST", "sql", request))).results.at(-1)!;
    example = { job: jobId!, result: `sql/results/${resultId}`, next: 0, rows: new Map() };
    refresh();
  } catch (error) {
    problem = (error as Error).message;
  }
  isStarting = false;
}

// If the request fails, the cluster ends the query by itself, since nobody asks for its rows.
function stop() {
  if (example) send("DELETE", example.result).then(refresh, () => {});
  example = undefined;
}

// The example runs while the overview or its own job's page is open.
addEventListener("hashchange", () => {
  const [page, id] = currentRoute().path;
  if (page !== "" && id !== example?.job) stop();
});

// The example's rows; nothing unless it runs, or if `job` is another job.
export function examplePanel(job?: string): Child {
  const shown = example;
  if (!shown || (job && job !== shown.job)) return null;
  const feed = useLoaded(shown.result, async () => {
    const answer = await get<SqlRows>(`${shown.result}?from=${shown.next}`);
    shown.next = answer.next;
    for (const row of answer.rows) if (String(row.op).startsWith("+")) shown.rows.set(row.vehicleType, row);
    return answer;
  }, () => shown.rows.size ? 1000 : 300);
  const number = (name: string): Column<Row> => [name, "num third", row => integer(Number(row[name]))];
  const hasEnded = ["FINISHED", "FAILED", "CANCELED"].includes(feed.data?.state ?? "");
  return h("div", { created: (made: Element) => job || made.scrollIntoView({ block: "center" }) },
    panel([T.rowsTitle, !job && linkButton(T.showJob, jobHref(shown.job)), button(hasEnded ? T.close : T.stop, stop)], trouble(feed),
      hasEnded && h("p.trouble", null, feed.data?.failure ?? T.hasEnded),
      shown.rows.size ? table(T.rowsTitle, [["vehicleType", "", row => String(row.vehicleType)], number("vehicles"), number("avg_speed")], [...shown.rows.values()])
        : !hasEnded && empty(feed.data?.waitingFor ?? T.starting)));
}

const startMachine = () => terminal(T.taskManagerCommand);

export const noMachine = () => h(".why.bad", null, h("h2", null, T.noMachine), h("p", null, T.startOne), startMachine());

export function firstRun(cluster: Cluster): Child {
  const machines = cluster.taskmanagers.length, [used, all] = slotsOf(cluster);
  const step = (mark: string, title: string, text: string, ...more: Child[]) =>
    h("section.panel", { class: mark === "✓" && "done" }, h("span.nth", null, mark), h("h2", null, title), h("p.muted", null, text), more);
  return [machines ? headline(T.ready, T.free(machines, all - used)) : headline(T.noMachine, T.jobManagerRuns),
    h(".steps", null,
      machines ? step("✓", T.cluster, T.clusterRuns) : step("1", T.startMachine, T.startOne, startMachine()),
      step("2", T.example, T.exampleDoes, machines > 0 && h("div", null, example ? state("", T.runs) : command(isStarting ? T.starting : T.run, start, "main")),
        problem && h("p.problem", { role: "alert" }, problem), h("p.small.muted", null, T.inTerminal), terminal("weir sql -f examples/live-counts.sql")),
      step("3", T.own, T.ownHow, h("div", null, linkButton(T.openEditor, "#/sql"))))];
}
