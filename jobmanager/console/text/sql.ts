// The texts of the page SQL.

import { integer, plural } from "../format";

export const SQL = {
  script: "Script",
  newScript: "New script",
  kept: "Draft kept in this browser",
  notKept: "This browser does not keep the draft",
  asReleased: (number: number) => `Release ${number}, unchanged`,
  discard: "Discard the draft",
  outdated: (base: number, current: number) => `This draft began with release ${base}, but the job has release ${current} now.`,
  noText: "The cluster has no SQL text of this job. What you write here replaces what it runs.",
  from: "Where a preview begins",
  froms: { now: "From now on", last: "Last 1,000 records" },
  preview: "Preview",
  previewKey: "Ctrl+Enter",
  release: "Release…",
  editor: "SQL text",
  placeholder: "Write SQL here. Ctrl+Space completes a word.",
  completions: "Completions",
  licence: "The editor is CodeMirror",
  rowsHere: "Rows appear here",
  previewDoes: "Preview runs the text on live data and writes nothing: ",
  tryIt: "See rows of your own",
  exampleDoes: "The example counts made-up vehicles, and needs no other server. Change it as you like.",
  runExample: "Run the example",
  example: `-- Made-up vehicles, 200 a second. Change something and press Ctrl+Enter again.
CREATE TEMPORARY TABLE traffic (vehicleType STRING, speed INT) WITH (
  'connector' = 'datagen', 'rows-per-second' = '200',
  'fields.vehicleType.values' = 'car, truck, bus, bicycle',
  'fields.speed.min' = '0', 'fields.speed.max' = '130');

SELECT vehicleType, COUNT(*) AS vehicles, AVG(speed) AS avg_speed
FROM traffic
GROUP BY vehicleType;
`,
};

export const CHECK = {
  empty: "The text is checked while you type.",
  checking: "Checking…",
  notChecked: "Not checked",
  valid: "Valid",
  grows: "Valid, but its state grows",
  line: (line: number) => `Line ${line}`,
  write: (text: string) => `Write ${text}`,
  more: (count: number) => `and ${integer(count)} more`,
  oneJob: (summary: string) => `One job: ${summary}.`,
  oneQuery: (summary: string) => `One query: ${summary}.`,
  noJob: (count: number) => `${plural(count, "statement")}, no job.`,
};

export const CATALOG = {
  title: "Catalog",
  kinds: { TABLE: "Tables", VIEW: "Views", MODEL: "Models" },
  filter: "Find in the catalog",
  nothing: "Nothing has such a name.",
  empty: "No tables are stored yet. To store one for everybody, release a text such as this:",
  how: "USE CATALOG cluster;\nCREATE TABLE orders\n  (…) WITH (…);",
  insert: (name: string) => `Insert ${name}`,
  columnsOf: (name: string) => `Columns of ${name}`,
  more: (count: number) => `${integer(count)} more; type a name to find them.`,
};

export const PREVIEW = {
  title: "Preview",
  statements: "Statements",
  tab: (line: number, sink?: string | null) => `Line ${line}${sink ? `: ${sink}` : ""}`,
  nth: (label: string, nth: number) => nth > 1 ? `${label} (${nth})` : label,
  starting: "Starting",
  waiting: "Waits",
  reads: { now: "Reads streams from now on, writes nothing", last: "Reads streams from their last 1,000 records on, writes nothing" },
  paused: "Paused; the query goes on",
  noNews: "No news",
  finished: "Finished",
  failed: "Failed",
  stopped: "Stopped",
  canceled: "Ended by the cluster",
  canceledWhy: "Somebody stopped the query, a newer preview took its place, or this tab was hidden for 30 s. Preview starts it again.",
  notStarted: "Not started",
  changedSince: "The text has changed since.",
  pause: "Pause",
  stop: "Stop",
  close: "Close",
  nothing: "This text has no SELECT or INSERT, so there are no rows to show.",
  noRowsYet: "No rows yet",
  noRows: "No rows",
  quiet: { now: "Nothing holds the query back. No new record has led to a row so far; a window gives its rows when it ends. “Last 1,000 records” also reads older ones.",
           last: "Nothing holds the query back. No record has led to a row so far; a window gives its rows when it ends." },
  change: "Change",
  changes: { "+I": "+I new", "-U": "-U before", "+U": "+U after", "-D": "-D deleted" } as Record<string, string>,
  count: (count: number, word: "row" | "change", newestFirst: boolean) => `${plural(count, word)}${newestFirst && count > 1 ? ", newest first" : ""}. `,
  inPlace: "A row that changes is changed in place. ",
  dropped: "Older ones were dropped: at most 1,000 are kept. ",
  showChanges: "Show the changes instead",
  showRows: "Show the rows instead",
};

export const RELEASE = {
  cannot: "This text cannot be released",
  close: "Close",
  notNow: "Not now",
  empty: "The text has no statement.",
  hasSelect: (line: number) => `The SELECT in line ${line} has nowhere to write its rows. Put INSERT INTO and a table before it, or remove it.`,
  hasStop: (line: number) => `Line ${line} stops a job. Stop it on its own page, or run the script with weir sql.`,
  hasWait: (line: number) => `The script must wait for the job of line ${line} before it goes on. Run it with weir sql.`,
  newTitle: (count: number) => count === 1 ? "Start this as a new job?" : `Start this as ${count} new jobs?`,
  newYes: (count: number) => count === 1 ? "Start the job" : "Start the jobs",
  name: "Name of the job",
  newDoes: "A new job starts without state, and reads each table from where that table's options say. Unlike a preview, it writes its results, " +
    "and what the text defines in the catalog cluster is stored.",
  ends: { bounded: "It ends with its input.", endless: "It runs until it is stopped." },
  storeTitle: "Run these statements?",
  storeYes: "Run them",
  storeDoes: "The text starts no job. What it creates, changes or drops in the catalog cluster holds for everybody. All else is forgotten afterwards.",
  stored: "The statements have run.",
  starting: "Starting…",
  nextTitle: (name: string) => `Release this to ${name}?`,
  nextYes: (number: number) => `Make it release ${number}`,
  planning: "Comparing the text with the job…",
  replaces: (number: number) => `It replaces release ${number}. `,
  does: { savepoint: "The job stops with a savepoint and goes on with the new text.", scratch: "The job stops, and the new text starts without any state." },
  reads: (from: string) => `The new job reads ${from}.`,
  wouldLose: "State would be lost. Change the text, or go on without that state.",
  fates: { kept: "kept", converted: "converted", new: "new", lost: "lost" },
  allowLoss: "Go on without the state that is lost",
  scratch: "Start from scratch, without any state",
  wayBack: (number: number) => `Release ${number} stays in the job's history, so you can go back to it.`,
  releasing: "The old job stops, and the new one starts. The cluster finishes this also if you close the page.",
  notReleased: "The release has failed.",
};
