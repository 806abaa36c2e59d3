// Addresses. A route is the URL's fragment, such as #/job/ID/graph?step=V.

import { query } from "./api";
import type { Child } from "./view";

export interface Route {
  path: string[]; // decoded; the first part names the page
  query: URLSearchParams;
}

// A page object lives while the first two parts of the path stay the same.
export interface Page {
  // Describes the page as it is now. It is called after each answer and each event.
  view(route: Route): Child;
  leave?(): void;
}

function decode(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}

export function currentRoute(): Route {
  const [, path, search] = /^#?\/?([^?]*)\??(.*)/.exec(location.hash)!;
  return { path: path.split("/").map(decode), query: new URLSearchParams(search) };
}

export const href = (path: string[], values: Parameters<typeof query>[0] = {}) => `#/${path.map(encodeURIComponent).join("/")}${query(values)}`;
export const jobHref = (id: string, ...tab: string[]) => href(["job", id, ...tab]);
export const machineHref = (id: string) => href(["machines", id]);

export function go(to: string) {
  location.hash = to;
}
