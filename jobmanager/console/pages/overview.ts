// The page at /: dashboards, jobs and TaskManagers.

import { get, type JobLine, type Overview, type TaskManager } from "../api";
import { headline, wayToLeader } from "../page";
import { type Child, html, section, state, table } from "../parts";
import { bytes, duration, integer, plural, time } from "../text";

const ENDED_SHOWN = 50, ENDED_READ_MAX = 1000;

const hasEnded = (job: JobLine) => ["FINISHED", "CANCELED", "FAILED"].includes(job.state);

function jobTable(jobs: JobLine[]) {
  return table(["Job", "State", "Started", { number: "Duration" }, { number: "Tasks" }], jobs.map(job => [
    html("a", { href: `#/job/${job.jid}`, dir: "auto", class: "name" }, job.name), state(job.state), time(job["start-time"]),
    duration(job.duration), integer(job.tasks.total)]));
}

function machineTable(machines: TaskManager[]) {
  return table(["TaskManager", ...["Slots", "Free", "Memory", "Cores"].map(number => ({ number }))], machines.map(tm => [
    tm.id, integer(tm.slotsNumber), integer(tm.freeSlots), bytes(tm.hardware.managedMemory), integer(tm.hardware.cpuCores)]));
}

function verdict(jobs: JobLine[], cluster: Overview): string {
  const troubled = jobs.filter(job => ["FAILING", "RESTARTING", "CREATED"].includes(job.state)).length;
  if (cluster.taskmanagers === 0) return "No TaskManager is here: no job can run";
  if (jobs.length === 0) return "No job is running";
  return troubled ? `${integer(troubled)} of ${plural(jobs.length, "job")} cannot run now` : `${plural(jobs.length, "job")} running`;
}

async function dashboardLinks(): Promise<Child[]> {
  const { dashboards } = await get<{ dashboards: { name: string; title: string }[] }>("/dashboards");
  const links = dashboards.map(({ name, title }) => html("a", { href: `#/dashboard/${name}`, dir: "auto" }, title));
  return links.length ? [section("Dashboards", html("nav", { class: "links" }, ...links))] : [];
}

export async function overview(): Promise<Child[]> {
  const elsewhere = await wayToLeader();
  if (elsewhere) return [...elsewhere, ...await dashboardLinks().catch(() => [])];
  const cluster = await get<Overview>("/overview");
  const { taskmanagers } = await get<{ taskmanagers: TaskManager[] }>("/taskmanagers");
  const nended = cluster["jobs-finished"] + cluster["jobs-cancelled"] + cluster["jobs-failed"];
  const { jobs } = await get<{ jobs: JobLine[] }>(nended > ENDED_READ_MAX ? "/jobs/overview?ended=false" : "/jobs/overview");
  const going = jobs.filter(job => !hasEnded(job));
  const ended = jobs.filter(hasEnded).sort((a, b) => b["end-time"] - a["end-time"]);
  const slots = `${plural(cluster["slots-available"], "slot")} of ${integer(cluster["slots-total"])} free`;
  const parts = [headline(verdict(going, cluster), `${slots} on ${plural(taskmanagers.length, "TaskManager")}`),
    ...await dashboardLinks()];
  if (jobs.length + nended === 0) {
    parts.push(section("The first job", html("pre", {}, "weir run examples/vehicles-local.yaml\nweir list\nweir status JOB")));
  }
  if (going.length) parts.push(section("Jobs", jobTable(going)));
  if (ended.length) {
    const title = ended.length > ENDED_SHOWN ? `Ended: the newest ${ENDED_SHOWN} of ${integer(ended.length)}` : "Ended";
    parts.push(section(title, jobTable(ended.slice(0, ENDED_SHOWN))));
  }
  if (nended > ENDED_READ_MAX) parts.push(html("p", { class: "muted" }, `${plural(nended, "job")} ended; weir list shows them`));
  if (taskmanagers.length) parts.push(section("TaskManagers", machineTable(taskmanagers)));
  return parts;
}
