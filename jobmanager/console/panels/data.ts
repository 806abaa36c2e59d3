// A panel's rows as the drawings use them. An error that is thrown here or in a drawing is shown in the panel.

import type { Kind, Panel, Row, Rows } from "./types";
import type { Child, Tip } from "./parts";
import { DAY_MS, numberFormat, time, utcDate } from "../format";

// Gets at least one row, and the width that it may fill.
export type Drawing = (data: Data, width: number) => Child[];

export class Column {
  readonly numbers: number[]; // of all rows that have one
  readonly hasDates: boolean; // its times are whole days, which no time zone may shift
  readonly format: (value: number) => string;

  constructor(readonly name: string, readonly kind: Kind, readonly index: number, rows: Row[]) {
    this.numbers = kind === "text" ? [] : rows.map(row => this.number(row)).filter(Number.isFinite);
    this.hasDates = kind === "time" && this.numbers.every(ms => ms % DAY_MS === 0);
    this.format = this.hasDates ? utcDate : kind === "time" ? time : numberFormat(this.numbers);
  }

  // NULL is NaN.
  number(row: Row): number {
    return Number(row[this.index] ?? NaN);
  }

  text(row: Row): string {
    const cell = row[this.index];
    return typeof cell === "number" ? this.format(cell) : String(cell ?? "–");
  }

  // The cell as a name: a year or an id gets no commas.
  label(row: Row): string {
    return this.kind === "number" ? String(row[this.index] ?? "–") : this.text(row);
  }
}

// For each operator, the signs of `cell - constant` that satisfy it.
const SIGNS = { "=": [0], "<>": [-1, 1], "<": [-1], "<=": [-1, 0], ">": [1], ">=": [0, 1] };

export class Data {
  readonly columns: Column[];
  readonly rows: Row[];
  readonly redColumn?: Column;

  constructor(readonly panel: Panel, answer: Rows) {
    this.rows = answer.rows;
    this.columns = answer.columns.map(({ name, kind }, index) => new Column(name, kind, index, answer.rows));
    if (panel.red && panel.red.op !== "all") {
      this.redColumn = this.named(panel.red.column) ?? this.lacks(`the column “${panel.red.column}” for red`);
      const needsText = typeof panel.red.value === "string";
      if (needsText !== (this.redColumn.kind === "text")) {
        this.lacks(`${needsText ? "texts" : "numbers"} in “${panel.red.column}” for red`);
      }
    }
  }

  named(name: string): Column | undefined {
    return this.columns.find(column => column.name.toLowerCase() === name.toLowerCase());
  }

  // The columns of numbers behind the first column.
  get measures(): Column[] {
    return this.columns.slice(1).filter(column => column.kind === "number");
  }

  lacks(what: string): never {
    const found = this.columns.map(column => `${column.name} (${column.kind})`).join(", ");
    throw new Error(`This panel needs ${what}. Its query gives ${found}.`);
  }

  isRed(row: Row): boolean {
    const red = this.panel.red;
    if (!red || red.op === "all") return red !== null;
    const cell = row[this.redColumn!.index];
    return cell !== null && SIGNS[red.op].includes(cell < red.value ? -1 : cell > red.value ? 1 : 0);
  }

  withUnit(text: string): string {
    return `${text} ${this.panel.unit}`.trim();
  }

  tip(row: Row, columns = this.columns): Tip {
    return { title: columns[0].label(row), facts: columns.slice(1).map(column => [column.name, column.text(row)]) };
  }
}
