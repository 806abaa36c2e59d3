// Dialogs and drawers. Both are modal <dialog> elements, so the browser keeps the focus inside them
// and gives it back when they close.

import { whyNoCommands } from "../cluster";
import { refresh } from "../feed";
import { PARTS as T } from "../text/frame";
import { type Child, h, redraw } from "../view";
import { button, iconButton, name } from "./basic";

function modal(label: string, look: string, key: string | number, close: () => void, ...content: Child[]): Child {
  const onpointerdown = (event: PointerEvent) => {
    const box = (event.currentTarget as Element).getBoundingClientRect();
    const isOutside = event.clientX < box.left || event.clientX > box.right || event.clientY < box.top || event.clientY > box.bottom;
    if (event.target !== event.currentTarget || !isOutside) return;
    event.preventDefault(); // which would take the focus away again
    close();
  };
  // A dialog that the page has taken away is closed too, but is no longer in the document then.
  const onclose = (event: Event) => (event.target as Element).isConnected && close();
  const created = (made: HTMLDialogElement) => made.showModal();
  return h("dialog", { key, class: look, "aria-label": label, onclose, onpointerdown, created }, content);
}

let open: { label: string; look: string; number: number; view: () => Child } | undefined, opened = 0;

// Shows a dialog in place of the one that is open. Its view is drawn anew like a page's.
export function openDialog(label: string, look: string, view: () => Child) {
  open = { label, look, view, number: opened++ };
  redraw();
}

export function closeDialog() {
  open = undefined;
  redraw();
}

export const dialogView = () => open && modal(open.label, open.look, `dialog ${open.number}`, closeDialog, open.view());

export interface Question {
  title: string;
  body: () => Child;
  no: string; // the button that closes the dialog
  yes?: string; // the button that calls `run`
  isDangerous?: boolean;
  working?: string; // shown while `run` runs
  // What it throws is shown in the dialog. What it returns is shown in place of the question;
  // without that, the dialog closes.
  run?: () => Child | void | Promise<Child | void>;
}

// When the button that had the focus is gone, this one takes it.
const keepFocus = (button: HTMLElement) => document.activeElement === document.body && button.focus();

export function ask(question: Question) {
  let isWorking = false, problem: string | undefined, outcome: Child | void;
  const onsubmit = async (event: Event) => {
    event.preventDefault();
    if (isWorking) return;
    [isWorking, problem] = [true, undefined];
    try {
      outcome = await question.run?.();
      if (!outcome && open?.view === view) closeDialog();
    } catch (error) {
      problem = (error as Error).message;
    }
    isWorking = false;
    refresh();
    // The user may have closed the dialog meanwhile, and must still learn how it ended.
    if ((problem || outcome) && !open) openDialog(question.title, "", view);
  };
  const view = (): Child => h("form", { onsubmit },
    h(".inside", null, h("h2", null, question.title), !outcome && question.body(),
      h(".stack.s8.outcome", { role: "status" }, outcome || (isWorking && h("p.muted", null, question.working)), problem && h("p.problem", null, problem))),
    h(".foot", null, button(outcome || isWorking ? T.close : question.no, closeDialog, "", { drawn: keepFocus }),
      !outcome && question.yes && h("button.btn.main", { class: question.isDangerous && "danger", "aria-disabled": isWorking && "true" }, question.yes)));
  openDialog(question.title, "", view);
}

// A drawer belongs to a route: the page draws it while the route names it, and `close` leaves that route.
export function drawer(title: string, subtitle: Child, close: () => void, ...body: Child[]): Child {
  return modal(title, "drawer", "drawer", close,
    h("header", null, h(".grow", null, h("h2", null, name(title)), h("p.small.muted", null, subtitle)), iconButton("close", T.close, close)), body);
}

// A button that changes the cluster. For a viewer and without a leader it is disabled, and tells why.
export function command(text: string, run: () => unknown, look = ""): Child {
  const reason = whyNoCommands();
  if (!reason) return button(text, run, look);
  return button(text, () => ask({ title: T.cannot, body: () => h("p", null, reason), no: T.close }), look, { "aria-disabled": "true", title: reason });
}
