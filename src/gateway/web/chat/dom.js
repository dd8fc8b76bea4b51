// Helpers to build elements. Texts become text nodes, never markup.

export const $ = (id) => document.getElementById(id);

// What the server has written into the page: {guests, proxy, authority}, each "yes" or "no".
export const facts = document.body.dataset;

// Whether a key belongs to an input method. Safari ends the composition before it reports the last key, which then has only this code.
export const isComposing = (event) => event.isComposing || event.keyCode === 229;

// An element `name` with properties, attributes of accessibility (in `aria`) and children.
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
