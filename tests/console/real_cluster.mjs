// Starts real daemons from build/: three JobManagers and two TaskManagers.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";

// `words` are the arguments of real_cluster.py. `call` runs a method of its Director; calls must not overlap.
// `standby` is the address of a console whose JobManager did not lead at the start.
export async function startCluster(...words) {
  const child = spawn("python3", [fileURLToPath(new URL("real_cluster.py", import.meta.url)), ...words], { stdio: ["pipe", "pipe", "inherit"] });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator](), ended = once(child, "exit");
  async function call(...request) {
    child.stdin.write(`${JSON.stringify(request)}\n`);
    const { result, error } = JSON.parse((await lines.next()).value ?? '{"error": "real_cluster.py has ended"}');
    if (error) throw new Error(error);
    return result;
  }
  async function close() {
    child.stdin.end();
    if ((await ended)[0] !== 0) throw new Error("the cluster did not end in order");
  }
  const about = await call("about");
  return { ...about, standby: about.urls[(about.leader + 1) % 3], call, close };
}
