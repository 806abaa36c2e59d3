// What concerns every page: the cluster cannot be asked, or it is newer than this page.

import { REDIRECTED, Silence, statusOf } from "../api";
import { useCluster } from "../cluster";
import { SELDOM_MS, use } from "../feed";
import { clock } from "../format";
import { button } from "../parts/basic";
import { FRAME as T } from "../text/frame";
import type { Features, Leader } from "../types";
import { type Child, h } from "../view";

declare const RELEASE: string; // set by bundle.sh

const banner = (title: string, ...rest: Child[]) => h(".banner", null, h("b", null, title), rest);
const consoleAt = (address: string) => h("a", { href: `${location.protocol}//${address}/${location.hash}` }, T.consoleAt(address));

function clusterBanner(): Child {
  const { error, data, readAt } = useCluster();
  if (!error) return null;
  const known = readAt && h("span", null, T.knownAt(clock(readAt)));
  if (error instanceof Silence) {
    return banner(T.silent, known, data?.jobmanagers.filter(other => other.rest !== location.host).map(other => consoleAt(other.rest)));
  }
  // A standby passes no requests on during an upgrade from a release that could not.
  if (statusOf(error) === REDIRECTED) {
    const leader = use<Leader>("jobmanager/leader").data?.rest;
    return banner(T.otherLeads, leader && consoleAt(leader));
  }
  return statusOf(error) === 503 ? banner(T.noLeader, h("span", null, T.jobsGoOn), known) : banner(error.message, known);
}

function releaseBanner(): Child {
  const theirs = use<Features>("config", SELDOM_MS).data?.["flink-revision"];
  if (!theirs || theirs.localeCompare(RELEASE, "en", { numeric: true }) <= 0) return null;
  return banner(T.newer, button(T.reloadFor(theirs), () => location.reload()));
}

export const banners = (): Child => [clusterBanner(), releaseBanner()];
