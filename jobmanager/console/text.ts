// Numbers and times as people read them. Times are in the browser's zone.

export const DAY_MS = 86_400_000;

export const integer = new Intl.NumberFormat("en", { maximumFractionDigits: 0 }).format;
export const compact = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 4 }).format;
export const plural = (count: number, word: string) => `${integer(count)} ${word}${count === 1 ? "" : "s"}`;

// Writes the numbers of one column with the same decimals. A query that has rounded them to a few
// decimals gets those; otherwise there are two, or enough for three digits of the largest number.
export function numberFormat(values: number[]): (value: number) => string {
  const largest = Math.max(0, ...values.map(Math.abs));
  const decimals = [0, 1, 2, 3, 4].find(count => values.every(value => Number(value.toFixed(count)) === value)) ??
    Math.min(20, Math.max(2, 2 - Math.floor(Math.log10(largest))));
  return new Intl.NumberFormat("en", { minimumFractionDigits: decimals, maximumFractionDigits: decimals }).format;
}

export function duration(ms: number): string {
  const seconds = Math.floor(ms / 1000), minutes = Math.floor(seconds / 60);
  if (ms < 0) return "-";
  if (seconds < 60) return `${seconds} s`;
  return minutes < 60 ? `${minutes} min ${seconds % 60} s` : `${Math.floor(minutes / 60)} h ${minutes % 60} min`;
}

export function bytes(value: number): string {
  const units = ["B", "KB", "MB", "GB", "TB"];
  let unit = 0;
  for (; value >= 1024 && unit < units.length - 1; unit++) value /= 1024;
  return `${unit === 0 ? value : value.toFixed(1)} ${units[unit]}`;
}

export const zoneOffsetMs = (ms: number) => -new Date(ms).getTimezoneOffset() * 60_000;
export const utcDate = (ms: number) => new Date(ms).toISOString().slice(0, 10);
export const date = (ms: number) => utcDate(ms + zoneOffsetMs(ms));
export const clock = (ms: number) => new Date(ms).toTimeString().slice(0, 8);
export const time = (ms: number) => date(ms) === date(Date.now()) ? clock(ms) : `${date(ms)} ${clock(ms)}`;
