// Helpers to build elements. Texts become text nodes, never markup.

/** @type {(id: string) => HTMLElement} */
export const $ = (id) => document.getElementById(id);

// As in the style sheets: a thread, a list or the search has no room beside the messages.
export const NARROW = matchMedia("(max-width: 62rem)");

// Whether a key belongs to an input method. Safari ends the composition before it reports the last key, which then has only this code.
export const isComposing = (event) => event.isComposing || event.keyCode === 229;

/** The letter of a shortcut. In a script such as Cyrillic, the place of the key stands for its Latin letter. @param {KeyboardEvent} event */
export function letterOf({ key, code, altKey, shiftKey }) {
  // Windows reports AltGr, which types letters such as ł, as Ctrl+Alt.
  const letter = /^Key[A-Z]$/.test(code) && /\P{ASCII}/u.test(key) && !altKey ? code[3] : key;
  return shiftKey ? letter.toUpperCase() : letter.toLowerCase();
}

// An element `name` with properties, attributes of accessibility (in `aria`) and children.
/** @type {<Name extends keyof HTMLElementTagNameMap>(name: Name, properties?: object, ...children: (Node | string)[]) => HTMLElementTagNameMap[Name]} */
export function element(name, { aria = {}, ...properties } = {}, ...children) {
  const made = Object.assign(document.createElement(name), properties);
  for (const [key, value] of Object.entries(aria)) made.setAttribute(`aria-${key}`, value);
  made.append(...children);
  return made;
}

// Makes `nodes` the children of `parent`. Nodes that stay are not moved, so focus and selection survive.
export function place(parent, nodes) {
  const wanted = new Set(nodes);
  for (const child of [...parent.childNodes]) if (!wanted.has(child)) child.remove();
  let next = parent.firstChild;
  for (const node of nodes) {
    if (node === next) next = next.nextSibling;
    else parent.insertBefore(node, next);
  }
}

// Whether the user is at this page.
export const hasAttention = () => document.hasFocus() && !document.hidden;

// Sets the text of the element `id`. An equal one stays, with its selection.
export function write(id, text) {
  if ($(id).textContent !== text) $(id).textContent = text;
}

// The symbol `name` of index.html.
export function icon(name) {
  const [svg, use] = ["svg", "use"].map((tag) => document.createElementNS("http://www.w3.org/2000/svg", tag));
  use.setAttribute("href", `#${name}`);
  svg.setAttribute("aria-hidden", "true");
  svg.append(use);
  return svg;
}

// Lets the arrow keys of `event` move the focus along the elements `stops`, in a circle.
export function walk(event, stops) {
  const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
  if (!step || isComposing(event)) return;
  event.preventDefault();
  stops.at((stops.indexOf(document.activeElement) + step) % stops.length)?.focus();
}
