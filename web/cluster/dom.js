// Makes elements. Strings become text, never markup.

export const by = (id) => document.getElementById(id);

export function html(tag, className, ...children) {
  const element = document.createElement(tag);
  if (className) element.className = className;
  element.append(...children);
  return element;
}

export function svg(tag, attributes, ...children) {
  const element = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  element.append(...children);
  return element;
}

// Gives `parent` these children, unless it has equal ones.
export function fill(parent, children) {
  const old = parent.childNodes;
  if (old.length !== children.length || children.some((child, at) => !child.isEqualNode(old[at]))) parent.replaceChildren(...children);
}

// An element whose text becomes smaller if it is too long for its box. Counts grow for as long as a cluster runs.
export function fitted(tag, text) {
  const element = html(tag, "", text);
  element.style.setProperty("--length", String(text).length);
  return html("div", "fitted", element);
}

// A row of a table about `server`. It is pale if the page has only the server's last state.
export const rowOf = ({ id, status }, ...cells) => html("tr", status === "up" ? "" : `stale ${status}`, html("th", "", fitted("span", id)), ...cells);

export const TONES = 5;
// The class with the colour for the number `count`: that of a term, or the index of a server.
export const tone = (count) => `tone${count % TONES}`;
