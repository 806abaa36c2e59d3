// How pages reach the screen. A page describes what it shows with `h`, as often as anything changes.
// `patch` then changes only what differs, so the focus, a selection and the scroll position stay.
// Text always becomes a text node, never markup.

// Attributes, and these:
//   key        tells the items of a list apart; without it, an item is known by its position
//   onclick…   a handler; the page is drawn anew after it
//   style      an object of CSS properties
//   created    is called once the element is in the document
//   drawn      is called after each drawing
export type Props = Record<string, unknown>;

export interface Tag {
  tag: string;
  props: Props;
  children: Child[];
}

// A real node, such as an editor, is put in its place and otherwise left alone.
export type Child = Tag | Node | string | number | false | null | undefined | Child[];

// The first argument is a tag's name with its classes, such as "p.small.muted".
export function h(name: string, props?: Props | null, ...children: Child[]): Tag {
  const [tag, ...classes] = name.split(".");
  if (props?.class) classes.push(props.class as string);
  return { tag: tag || "div", props: classes.length ? { ...props, class: classes.join(" ") } : props ?? {}, children };
}

const SVG_TAGS = new Set(["svg", "path", "line", "text", "g"]);
const propsOf = new WeakMap<Element, Props>();
const childrenOf = new WeakMap<Element, Map<string, Node>>();
let hooks: (() => void)[] = [];

function flatten(children: Child[], path: string, into: Map<string, Tag | Node | string>) {
  children.forEach((child, i) => {
    if (Array.isArray(child)) flatten(child, `${path}${i}.`, into);
    else if (child === false || child == null || child === "") return;
    else if (typeof child !== "object") into.set(`${path}${i}`, String(child));
    else if (child instanceof Node) into.set(`${path}${i} node`, child);
    else {
      const key = `${path}${child.props.key ?? i} ${child.tag}`;
      into.set(into.has(key) ? `${key} ${i}` : key, child);
    }
  });
  return into;
}

function handle(this: Element, event: Event) {
  const result = (propsOf.get(this)![`on${event.type}`] as ((event: Event) => unknown) | undefined)?.(event);
  if (result instanceof Promise) result.finally(redraw);
  redraw();
}

function setProps(element: HTMLElement, props: Props) {
  const old = propsOf.get(element);
  propsOf.set(element, props);
  for (const name of Object.keys({ ...old, ...props })) {
    const value = props[name];
    if (name === "created" || name === "drawn") {
      if (value && (name === "drawn" || !old)) hooks.push(() => (value as (element: Element) => void)(element));
    } else if (name === "value" || name === "checked") {
      if (Reflect.get(element, name) !== value) Reflect.set(element, name, value ?? "");
    } else if (name === "style") {
      const style = (value ?? {}) as Record<string, string>;
      for (const property in { ...old?.style as object, ...style }) element.style.setProperty(property, style[property] ?? "");
    } else if (name === "key" || value === old?.[name]) continue;
    else if (name.startsWith("on")) element.addEventListener(name.slice(2), handle);
    else if (value == null || value === false) element.removeAttribute(name);
    else element.setAttribute(name, value === true ? "" : String(value));
  }
}

function nodeFor(child: Tag | Node | string, old?: Node): Node {
  if (child instanceof Node) return child;
  if (typeof child === "string") {
    if (old && old.nodeValue !== child) old.nodeValue = child;
    return old ?? document.createTextNode(child);
  }
  const element = (old ?? (SVG_TAGS.has(child.tag) ? document.createElementNS("http://www.w3.org/2000/svg", child.tag)
    : document.createElement(child.tag))) as HTMLElement;
  // An element that never had children here may be filled by its `drawn`.
  if (child.children.length || propsOf.get(element)?.drawn === undefined) patchChildren(element, child.children);
  setProps(element, child.props);
  return element;
}

function patchChildren(parent: Element, children: Child[]) {
  const old = childrenOf.get(parent), nodes = new Map<string, Node>();
  for (const [key, child] of flatten(children, "", new Map())) nodes.set(key, nodeFor(child, old?.get(key)));
  childrenOf.set(parent, nodes);
  for (const [key, node] of old ?? []) {
    if (nodes.get(key) === node || node.parentNode !== parent) continue;
    if (node instanceof HTMLDialogElement) node.close(); // gives the focus back
    parent.removeChild(node);
  }
  let next = parent.firstChild;
  for (const node of nodes.values()) {
    if (node === next) next = next.nextSibling;
    else parent.insertBefore(node, next);
  }
}

export function patch(parent: Element, ...children: Child[]) {
  patchChildren(parent, children);
  const due = hooks;
  hooks = [];
  for (const hook of due) hook();
}

let draw = () => {}, isDue = false;

export function drawWith(drawAll: () => void) {
  draw = drawAll;
  redraw();
}

// Draws the console anew, once the running code has ended.
export function redraw() {
  if (isDue) return;
  isDue = true;
  queueMicrotask(() => {
    isDue = false;
    draw();
  });
}
