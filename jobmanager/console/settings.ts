// What the browser keeps for the user. A browser may refuse to store anything; the console then
// forgets it with the page.

type Store = "localStorage" | "sessionStorage";

export function stored(name: string, store: Store = "localStorage"): string | null {
  try {
    return window[store].getItem(`weir.${name}`);
  } catch {
    return null;
  }
}

export function store(name: string, value: string | null, store: Store = "localStorage") {
  try {
    if (value === null) window[store].removeItem(`weir.${name}`);
    else window[store].setItem(`weir.${name}`, value);
  } catch {
    // See above.
  }
}

export const settings = {
  theme: stored("theme"), // "light", "dark", or null for the system's
  utc: stored("utc") === "true",
  letterKeys: stored("letterKeys") !== "false",
};

export function changeSetting<Name extends keyof typeof settings>(name: Name, value: typeof settings[Name]) {
  settings[name] = value;
  store(name, value === null ? null : String(value));
}
