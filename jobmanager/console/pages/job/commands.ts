// The dialogs that change a job. A dialog keeps one id for its request, so the cluster carries the
// request out once, however often it is sent.

import { get, insist, newId, Refusal, send, sleep } from "../../api";
import { checkbox, input, name } from "../../parts/basic";
import { ask } from "../../parts/dialog";
import { currentRoute, go, jobHref } from "../../route";
import { COMMANDS as T } from "../../text/job";
import type { Job, Operation, Release, ReleaseBegun, Releases, Requirements, Trigger } from "../../types";
import { type Child, h } from "../../view";

const WAIT_MS_MAX = 30 * 60_000;

export async function waitFor<Answer>(path: string, isDone: (answer: Answer) => boolean): Promise<Answer> {
  for (const end = Date.now() + WAIT_MS_MAX; Date.now() < end; await sleep(500)) {
    const answer = await insist(() => get<Answer>(path));
    if (isDone(answer)) return answer;
  }
  throw new Error(T.takesLong);
}

// A failure that the cluster has reported is final for its id. The next try gets a new one.
export class Failed extends Error {}

export function withOneId<Result>(run: (id: string) => Promise<Result>): () => Promise<Result> {
  let id = newId();
  return () => run(id).catch(error => {
    if (error instanceof Failed || (error instanceof Refusal && error.status < 500)) id = newId();
    throw error;
  });
}

// Returns where the savepoint lies.
async function makeSavepoint(job: Job, verb: "savepoints" | "stop", request: object): Promise<string> {
  const trigger = await insist(() => send<Trigger>("POST", `jobs/${job.jid}/${verb}`, request));
  const { operation } = await waitFor<Operation>(`jobs/${job.jid}/savepoints/${trigger["request-id"]}`, answer => answer.status.id === "COMPLETED");
  if (!operation?.location) throw new Failed(operation?.["failure-cause"]?.["stack-trace"] ?? T.noSavepoint);
  return operation.location;
}

const folderField = (folder: string, set: (folder: string) => void) => h("label.field-row", null, T.folder, input(folder, set, { placeholder: T.usualFolder }));
const saved = (text: string, location: string): Child => [h("p", null, text), h("p.mono", { dir: "ltr" }, location)];

export function askForSavepoint(job: Job) {
  let folder = "";
  ask({
    title: T.savepointTitle, no: T.notNow, yes: T.makeIt, working: T.saving,
    body: () => [h("p", null, T.savepointDoes), folderField(folder, value => folder = value)],
    run: withOneId(async triggerId => saved(T.saved, await makeSavepoint(job, "savepoints", { triggerId, "target-directory": folder.trim() || undefined }))),
  });
}

export function askToStop(job: Job) {
  const canSave = !job.weir.preview;
  let saves = canSave && job.state === "RUNNING", folder = "";
  const choice = (label: string, value: boolean) => checkbox(label, saves === value, () => saves = value, { type: "radio", name: "how" });
  ask({
    title: T.stopTitle(job.name), no: T.letItRun, yes: T.stopIt, isDangerous: true, working: T.stopping,
    body: () => canSave ? [h(".stack.choices", null, choice(T.stopSaving, true), choice(T.cancel, false)),
      saves && folderField(folder, value => folder = value), h("p.small.muted", null, T.stopDoes)] : h("p", null, T.stopQuery),
    run: withOneId(async triggerId => {
      if (saves) return saved(T.stopped, await makeSavepoint(job, "stop", { triggerId, targetDirectory: folder.trim() || undefined }));
      await insist(() => send("PATCH", `jobs/${job.jid}?mode=cancel`));
    }),
  });
}

export function askToRescale(job: Job, vertex?: string | null) {
  let chosen = vertex ?? "";
  const steps = () => job.vertices.filter(step => !chosen || step.id === chosen);
  const most = (of: "parallelism" | "maxParallelism") => Math.max(1, ...steps().map(step => step[of]));
  let wanted = String(Math.min(most("maxParallelism"), most("parallelism") * (vertex ? 2 : 1)));
  ask({
    title: T.rescaleTitle, no: T.leaveIt, yes: T.rescaleIt, working: T.asking,
    body: () => [
      h("label.field-row", null, T.step, h("select", { value: chosen, onchange: (event: Event) => chosen = (event.target as HTMLSelectElement).value },
        h("option", { value: "" }, T.allSteps), job.vertices.map(step => h("option", { value: step.id }, step.weir.name)))),
      h("label.field-row", null, T.subtasks(most("parallelism")),
        input(wanted, value => wanted = value, { type: "number", min: 1, max: most("maxParallelism"), required: true })),
      h("p.small.muted", null, job.weir.checkpointInterval ? T.rescaleDoes : T.rescaleWithoutCheckpoints)],
    async run() {
      const path = `jobs/${job.jid}/resource-requirements`, all = { ...await insist(() => get<Requirements>(path)) };
      for (const step of steps()) {
        const upperBound = Math.min(Number(wanted), step.maxParallelism);
        all[step.id] = { parallelism: { lowerBound: Math.min(all[step.id].parallelism.lowerBound, upperBound), upperBound } };
      }
      await insist(() => send("PUT", path, all));
      return h("p", null, T.rescaled);
    },
  });
}

export const canGoBackTo = (line: Releases, release: Release) => release.number < line.current && release.state !== "failed";

export function askToGoBack(job: Job, line: Releases, release: Release) {
  const path = `jobs/${line.releases.find(one => one.number === line.current)?.job ?? job.jid}/releases`;
  ask({
    title: T.backTitle(release.number), no: T.stayWith(line.current), yes: T.backTo(release.number), working: T.releasing,
    body: () => h("p", null, name(job.name), T.backDoes(release.number)),
    run: withOneId(async requestId => {
      const begun = await insist(() => send<ReleaseBegun>("POST", path, { back: release.number, requestId }));
      const find = ({ releases }: Releases) => releases.find(one => one.number === begun.number);
      const made = find(await waitFor<Releases>(path, answer => !["stopping", "starting"].includes(find(answer)?.state ?? "")));
      if (made?.state === "failed") throw new Failed(made.failure ?? T.notReleased);
      if (currentRoute().path[1] === job.jid) go(jobHref(begun.job));
    }),
  });
}
