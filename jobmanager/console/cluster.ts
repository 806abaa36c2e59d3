// What every page may ask about the cluster and the user.

import { get, Refusal } from "./api";
import { CLUSTER, SELDOM_MS, SLOW_MS, use, useLoaded } from "./feed";
import { FRAME as T } from "./text/frame";
import type { Cluster, WhoAmI } from "./types";

// A JobManager answers this path also without a leader, but then knows no machines.
async function loadCluster(): Promise<Cluster> {
  const cluster = await get<Cluster>(CLUSTER);
  if (!cluster.leader) throw new Refusal(T.noLeader, 503);
  return cluster;
}

export const useCluster = (everyMs = SLOW_MS) => useLoaded(CLUSTER, loadCluster, everyMs, 4000);
export const useUser = () => use<WhoAmI>("whoami", SELDOM_MS);

// Why the user cannot give commands now, if that is so.
export function whyNoCommands(): string | undefined {
  if (useUser().data?.role === "viewer") return T.viewerCannot;
  return useCluster().error && T.noCommands;
}
