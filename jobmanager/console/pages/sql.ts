// The page SQL: write a text, see its rows, release it. It is a bundle of its own, with the editor.
// #/sql edits a new script, and #/sql?job=ID the text of that job. Each has its own draft.

import mirrorLook from "codemirror/lib/codemirror.css";
import { whyNoCommands } from "../cluster";
import { SELDOM_MS, use } from "../feed";
import { button, panel, trouble } from "../parts/basic";
import { command } from "../parts/dialog";
import { go, href, jobHref, type Page, type Route } from "../route";
import { store, stored } from "../settings";
import { PAGE_NAMES } from "../text/frame";
import { SQL as T } from "../text/sql";
import type { Catalog, Jobs, Releases, SqlWords } from "../types";
import { type Child, h, redraw } from "../view";
import { CatalogTree } from "./sql/catalog";
import { Checker } from "./sql/check";
import { Editor } from "./sql/editor";
import { Preview } from "./sql/preview";
import { askToRelease, LIVE_JOBS } from "./sql/release";
import type { From } from "./sql/result";
import ownLook from "./sql/sql.css";
import { Words } from "./sql/words";

// The content security policy forbids <style> elements, but not sheets that a script makes.
const sheet = new CSSStyleSheet();
sheet.replaceSync(mirrorLook + ownLook);
document.adoptedStyleSheets = [...document.adoptedStyleSheets, sheet];

// What the editor shows. A job's draft is kept under the job's name, which outlives its id.
interface Script {
  key: string;
  released: string; // the text without the draft's changes
  base: number; // the release that the draft began with; 0 for a new script
}

// A password that is written out: in an option, in JAAS text or in a URL. Such a draft stays out of the browser's storage.
const PASSWORD = new RegExp(String.raw`(passw(or)?d|secret([-.]?key)?|token|api-?key|user[-.]info|authorization|(keystore|credentials)\.key)'\s*=\s*'(?!'[^']|(\w+ )?\$\{(env|file|secret):)`
  + String.raw`|(password|secret)(=["']*|\s*=\s*")(?!["']|\$\{(env|file|secret):)|://[^/\s:']*:(?!\$\{(env|file|secret):)[^/\s]*@`, "i");

const currentText = (line: Releases) => line.releases.find(one => one.number === line.current && one.language === "sql")?.text ?? null;
const select = (label: string, value: string, set: (value: string) => unknown, options: [value: string, text: string][]) =>
  h("select", { "aria-label": label, value, onchange: (event: Event) => set((event.target as HTMLSelectElement).value) },
    options.map(([value, text]) => h("option", { key: value, value }, text)));

class SqlPage implements Page {
  private readonly editor: Editor = new Editor(() => this.onChange());
  private readonly checker = new Checker(this.editor);
  private readonly catalog = new CatalogTree(this.editor);
  private job?: string | null;
  private script?: Script;
  private preview?: Preview;
  private from: From = stored("sql.from") === "last" ? "last" : "now";
  private isKept = true;
  private hasPassword = false;
  private isOpen = true;

  constructor() {
    addEventListener("keydown", this.onKey);
    addEventListener("pagehide", this.stopPreview);
  }

  leave() {
    this.isOpen = false;
    removeEventListener("keydown", this.onKey);
    removeEventListener("pagehide", this.stopPreview);
    this.editor.closeCompletions();
    this.checker.stop();
    this.stopPreview();
  }

  private readonly stopPreview = () => void this.preview?.stop();

  // The key does what the button does, which for a viewer is to say why not.
  private readonly onKey = (event: KeyboardEvent) => {
    if (event.key !== "Enter" || !(event.ctrlKey || event.metaKey) || document.querySelector("dialog")) return;
    event.preventDefault();
    this.editor.closeCompletions();
    if (!event.repeat) document.querySelector<HTMLElement>("#preview button")?.click();
  };

  private onChange() {
    const { script, editor: { text } } = this;
    if (script) {
      const draft = text === script.released ? null : text;
      this.hasPassword = PASSWORD.test(text);
      store(script.key, this.hasPassword ? null : draft);
      store(`base.${script.key}`, draft === null || this.hasPassword ? null : String(script.base));
      this.isKept = stored(script.key) === draft;
    }
    this.checker.checkSoon();
    redraw();
  }

  // The editor takes no input until the job's text has arrived.
  private open(job: string | null, line?: Releases) {
    if (job !== this.job) {
      this.stopPreview();
      [this.job, this.script, this.preview] = [job, undefined, undefined];
      this.editor.open("", true);
    }
    if (this.script || (job && !line)) return;
    const key = line ? `sql.job.${line.name}` : "sql.new", released = (line && currentText(line)) ?? "";
    const base = Number(stored(`base.${key}`) ?? line?.current ?? 0);
    this.editor.open(stored(key) ?? released);
    this.script = { key, released: released && stored(key) === null ? this.editor.text : released, base };
  }

  private startPreview() {
    if (!this.script) return;
    if (!this.editor.text.trim()) this.editor.text = T.example;
    this.preview = new Preview(this.editor.text, this.from, this.preview);
  }

  // A job's draft has served once it is released. A new script stays, with the name that it was given.
  private release() {
    const { script, job, editor } = this, { text } = editor, isWanted = () => this.isOpen && script === this.script;
    return script && askToRelease(text, job ?? null, isWanted, (released, newJob, dashboard) => {
      if (isWanted() && editor.text === text && released !== text) editor.text = released;
      if (stored(script.key) === text) store(script.key, job ? null : released);
      if (stored(script.key) === null) store(`base.${script.key}`, null);
      if (isWanted()) go(dashboard ? href(["dashboard", dashboard]) : jobHref(newJob));
    });
  }

  private discard(line: Releases) {
    Object.assign(this.script!, { released: currentText(line) ?? "", base: line.current });
    this.editor.text = this.script!.released;
  }

  private head(line?: Releases): Child {
    const { job, script } = this, isDraft = script && this.editor.text !== script.released;
    const others = use<Jobs>(LIVE_JOBS, SELDOM_MS).data?.jobs.filter(one => !one.weir.preview && one.jid !== job && one.name !== line?.name) ?? [];
    const scripts = [["", T.newScript], ...job ? [[job, line?.name ?? job]] : [], ...others.map(one => [one.jid, one.name])] as [string, string][];
    return h(".row.wrap.sql-head", null, h("h1", null, PAGE_NAMES.sql), select(T.script, job ?? "", job => go(href(["sql"], { job })), scripts),
      h("span.muted.small", { class: this.isKept && "hide-m" }, isDraft ? this.isKept ? T.kept : this.hasPassword ? T.hasPassword : T.notKept : line && script && T.asReleased(script.base)),
      line && script && (isDraft || script.base !== line.current) && button(T.discard, () => this.discard(line), "bare"),
      h(".push.row.wrap.sql-acts", null,
        select(T.from, this.from, from => store("sql.from", this.from = from as From), Object.entries(T.froms)),
        h("span", { id: "preview", title: T.previewKey }, command(T.preview, () => this.startPreview())),
        command(T.release, () => this.release(), "main")));
  }

  private hint(): Child {
    const key = h("kbd.nowrap", null, T.previewKey);
    if (!this.script || this.editor.text.trim()) return h(".hint", null, h("b", null, T.rowsHere), h("p", null, T.previewDoes, key));
    return h(".hint", null, h("b", null, T.tryIt), h("p", null, T.exampleDoes),
      h("p.row.offer", null, command(T.runExample, () => this.startPreview()), !whyNoCommands() && h("span.hide-s", null, key)));
  }

  view({ query }: Route): Child {
    const { editor } = this, job = query.get("job") || null, releases = job ? use<Releases>(`jobs/${encodeURIComponent(job)}/releases`) : {}, line = releases.data;
    const catalog = use<Catalog>("catalog?columns=true"), words = use<SqlWords>("sql/words", 10 * SELDOM_MS).data;
    if (words !== editor.words.words || catalog.data !== editor.words.catalog) editor.learn(new Words(words, catalog.data));
    this.open(job, line);
    const warning = line && (this.script!.base !== line.current ? T.outdated(this.script!.base, line.current) : currentText(line) === null && T.noText);
    return h(".stack", null, this.head(line),
      h(".sql", null,
        h(".stack.s16", null, panel(null, trouble(releases), warning && h("p.trouble", null, warning), editor.view(), this.checker.view()),
          this.preview?.view(editor.text, () => this.preview = undefined) ?? this.hint()),
        h(".stack.s8.sql-side", null, this.catalog.view(catalog, query.get("table")),
          h("a.tiny.muted.licence", { href: EDITOR_LICENCE }, T.licence))));
  }
}

export const sqlPage = (): Page => new SqlPage();
