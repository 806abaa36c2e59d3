// The parts that dashboards are drawn with. A drawing is made once for each answer, as real
// elements. Text always becomes a text node, never markup.

export type Child = Node | string;
type Attributes = Record<string, string | number>;

function fill<Made extends Element>(made: Made, attributes: Attributes, children: Child[]): Made {
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, String(value));
  made.append(...children);
  return made;
}

export function html<Tag extends keyof HTMLElementTagNameMap>(tag: Tag, attributes: Attributes = {}, ...children: Child[]) {
  return fill(document.createElement(tag), attributes, children);
}

export function svg(tag: string, attributes: Attributes = {}, ...children: Child[]): SVGElement {
  return fill(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);
}

// Leaves an element alone if nothing differs, so that a selection or the focus in it stays.
export function update(parent: Element, ...children: Child[]) {
  const wanted = parent.cloneNode() as Element;
  wanted.append(...children);
  if (!wanted.isEqualNode(parent)) parent.replaceChildren(...children);
}

export type Heading = string | { number: string };

export function table(headings: Heading[], rows: Child[][]): HTMLTableElement {
  const kinds = headings.map(heading => ({ class: typeof heading === "string" ? "" : "number" }));
  const head = headings.map((heading, i) => html("th", kinds[i], typeof heading === "string" ? heading : heading.number));
  const body = rows.map(cells => html("tr", {}, ...cells.map((cell, i) => html("td", kinds[i], cell))));
  return html("table", {}, html("thead", {}, html("tr", {}, ...head)), html("tbody", {}, ...body));
}

export function state(name: string): HTMLElement {
  const kind = ["FAILED", "FAILING"].includes(name) ? "act" : ["RESTARTING", "CREATED", "CANCELLING"].includes(name) ? "look" : "";
  return html("span", { class: `tag ${kind}` }, name);
}

// Stands beside what is red, for those who cannot see the colour.
export const alertMark = () => html("span", { class: "mark", role: "img", "aria-label": "alert" });

export interface Tip {
  title: string;
  facts: [name: Child, value: string][];
}

const tipBox = document.getElementById("tip")!;

export function hideTip() {
  tipBox.hidden = true;
}

// Shows what `find` says of the place under the mouse or finger, in pixels from the target's corner.
export function onPointer(target: HTMLElement | SVGElement, find: (x: number, y: number) => Tip | undefined) {
  target.onpointermove = target.onpointerdown = event => {
    const box = target.getBoundingClientRect();
    const tip = find(event.clientX - box.left, event.clientY - box.top);
    tipBox.hidden = !tip;
    if (!tip) return;
    tipBox.replaceChildren(html("b", {}, tip.title),
      html("dl", {}, ...tip.facts.flatMap(([name, value]) => [html("dt", {}, name), html("dd", {}, value)])));
    const above = event.clientY - tipBox.offsetHeight - 16;
    tipBox.style.left = `${Math.min(event.clientX + 12, document.documentElement.clientWidth - tipBox.offsetWidth - 8)}px`;
    tipBox.style.top = `${above > 0 ? above : event.clientY + 20}px`;
  };
}

// These run before a target's own handler, which may show the tip again.
for (const event of ["pointermove", "pointerdown", "scroll"]) addEventListener(event, hideTip, { capture: true });
