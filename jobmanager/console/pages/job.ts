// The page of one job.

import { get, type Job } from "../api";
import { headline, type Page, plainPage, wayToLeader } from "../page";
import { html, section, state, table } from "../parts";
import { duration, integer, plural } from "../text";

function taskTable(job: Job, before: Job | undefined) {
  const headings = ["Task", "State", ...["Parallelism", "In", "In/s", "Out", "Out/s"].map(number => ({ number }))];
  return table(headings, job.vertices.map(vertex => {
    const countAndRate = (metric: string) => {
      const count = vertex.metrics[metric], earlier = before?.vertices.find(other => other.id === vertex.id)?.metrics[metric];
      const isKnown = before && earlier !== undefined && job.now > before.now && count >= earlier;
      return [integer(count), isKnown ? integer((count - earlier) * 1000 / (job.now - before.now)) : ""];
    };
    return [html("bdi", { class: "name" }, vertex.name), state(vertex.status), integer(vertex.parallelism),
      ...countAndRate("read-records"), ...countAndRate("write-records")];
  }));
}

export function jobPage(id: string): Page {
  let before: Job | undefined;
  return plainPage(async () => {
    const elsewhere = await wayToLeader();
    if (elsewhere) return elsewhere;
    const job = await get<Job>(`/jobs/${id}`);
    const failure = (await get<{ "root-exception"?: string }>(`/jobs/${id}/exceptions`))["root-exception"];
    const sum = (metric: string) => job.vertices.reduce((all, vertex) => all + (vertex.metrics[metric] ?? 0), 0);
    const late = sum("late-records-dropped"), skipped = sum("errors-skipped");
    const parts = [headline(job.name, state(job.state), ` for ${duration(job.now - job.timestamps[job.state])}`)];
    const note = (text: string, kind = "look") => parts.push(html("p", { class: `note ${kind}`, dir: "auto" }, text));
    if (job["waiting-for"]) note(`It waits: ${job["waiting-for"]}`);
    if (failure) note(failure, job.state === "FAILED" ? "act" : "look");
    if (late) note(`${plural(late, "late row")} dropped`);
    if (skipped) note(`${plural(skipped, "bad record")} skipped`);
    const pending = job.state === "RUNNING" ? sum("pending-records") : 0;
    if (pending) parts.push(html("p", { class: "muted" }, `${plural(pending, "record")} not yet read`));
    parts.push(section("Tasks", taskTable(job, before)), html("p", { class: "muted" }, `${id} · ${plural(job.restarts, "restart")}`));
    before = job;
    return parts;
  });
}
