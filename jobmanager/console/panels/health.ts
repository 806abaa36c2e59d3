// The foot of a dashboard, which says how the jobs behind it are.

import type { JobHealth, Server } from "./types";
import { html, state } from "./parts";
import { duration, plural } from "../format";

const nameOf = (server: Server) => `${server.system} ${server.server}`;

// One sentence for each server that the job waits for, however many of its tables lie there.
function outages(servers: Server[]): string[] {
  const waiting = servers.filter(server => server.state === "waiting").sort((a, b) => b["waiting-ms"] - a["waiting-ms"]);
  return [...new Set(waiting.map(nameOf))].map(name => {
    const tables = waiting.filter(server => nameOf(server) === name);
    const held = tables.reduce((sum, table) => sum + table["rows-held"], 0);
    return `Has waited ${duration(tables[0]["waiting-ms"])} for ${name}${held ? ` with ${plural(held, "row")}` : ""}: ${tables[0].reason}`;
  });
}

export function healthLine(job: JobHealth, now: number): HTMLElement {
  if (job.jid === null) {
    return html("div", {}, html("b", {}, job.name), html("span", { class: "look" }, "No job has this name"));
  }
  const facts = [plural(job.restarts, "restart")];
  const ageMs = now - job["checkpoint-time"];
  if (job["checkpoint-time"] > 0) facts.push(`last checkpoint ${ageMs < 3000 ? "just now" : `${duration(ageMs)} ago`}`);
  const troubles = outages(job.servers);
  if (job["waiting-for"] && troubles.length === 0) troubles.push(job["waiting-for"]);
  if (job.failure && ["RESTARTING", "FAILING", "FAILED"].includes(job.state)) troubles.push(job.failure);
  return html("div", {}, html("a", { href: `#/job/${job.jid}`, dir: "auto" }, job.name), state(job.state),
    html("span", { class: "muted" }, facts.join(" · ")),
    ...troubles.map(text => html("span", { class: job.state === "FAILED" ? "act" : "look" }, text)));
}
