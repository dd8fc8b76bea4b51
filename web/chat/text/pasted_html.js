// What the elements of pasted HTML mean: their styles, the numbers of items, and the positions of cells.
// The HTML is read in a document that runs and loads nothing.

import { BOLD, CODE, ITALIC, STRUCK } from "./pieces.js";

// HTML that exceeds one of these limits is pasted as plain text.
const HTML_MAX = 2_000_000;
const TEXT_MAX = 50_000;
const ELEMENTS_MAX = 20_000;
const COLUMNS_MAX = 50;

const UNSEEN = "script, noframes, noscript, template, title, iframe, [hidden]";
const BLOCKS = /^(?:p|div|h[1-6r]|[uod]l|li|d[td]|blockquote|pre|table|t[rdh]|t(?:head|body|foot)|(?:fig)?caption|section|article|aside|main|nav|header|footer|figure|address|center|form)$/;
// A name with a dash or a colon is a program's own, and has no look.
const INLINE = /[-:]|^(?:[abiqsu]|span|font|strong|em|del|strike|ins|code|kbd|samp|tt|var|su[bp]|small|big|mark|abbr|cite|dfn|time|data|label|button|bdi|nobr)$/;
// Editors that keep the kind or the level of an item in their style sheet, and fields with a value.
const OPAQUE = "[class*=ql-indent], li[data-list], input[value]:not([type=checkbox], [type=hidden]), input[type=radio], progress, meter";
/** Each style with its elements, and the CSS that turns it on and off. @type {[number, RegExp, RegExp, RegExp?][]} */
const STYLES = [
  [BOLD, /^(?:b|strong|h\d)$/, /;font-weight:(bold|[6-9]\d\d)/, /;font-weight:(normal|[1-5]\d\d)/],
  [ITALIC, /^(?:i|em)$/, /;font-style:italic/, /;font-style:normal/],
  [STRUCK, /^(?:s|del|strike)$/, /line-through/],
  [CODE, /^(?:code|kbd|samp|tt|pre)$/, /;font-family:[^;]*(monospace|courier|consolas|menlo)/],
];
/** @type {Record<string, string>} */
const LIST_TYPES = { 1: "decimal", a: "lower-alpha", A: "upper-alpha", i: "lower-roman", I: "upper-roman" };

export class NotUnderstood extends Error {}

/** Gives up the conversion unless `condition` holds. @param {unknown} condition @returns {asserts condition} */
export function demand(condition) {
  if (!condition) throw new NotUnderstood();
}

/** The element's own CSS without spaces, and with a semicolon before each property. @param {Element} node */
export const cssOf = (node) => `;${node.getAttribute("data-css") ?? ""}`.replace(/\s+/g, "").toLowerCase();

/** The page's policy would report each style as a violation, even in this document. So styles get other names first. @param {string} html */
export function inert(html) {
  demand(html.length <= HTML_MAX);
  const rename = (/** @type {string} */ tag) => tag.replace(/^<(\/?)style\b/i, "<$1noframes").replace(/^<base\b/i, "<meta").replace(/\sstyle(?=\s*=)/gi, " data-css");
  const { body } = new DOMParser().parseFromString(html.replace(/<\/?[a-z][^<>]*>/gi, rename), "text/html");
  // Named fields hide the properties of their form.
  for (const field of body.querySelectorAll("[name], [id]")) for (const name of ["name", "id"]) Element.prototype.removeAttribute.call(field, name);
  for (const node of body.querySelectorAll(`${UNSEEN}, [data-css*="display:none"], [data-css*="display: none"]`)) node.remove();
  demand(String(body.textContent).length <= TEXT_MAX && body.querySelectorAll("*").length <= ELEMENTS_MAX && !body.querySelector(OPAQUE));
  return body;
}

/** Whether `node` has lines of its own. Gives up at text whose layout is unknown, such as a formula. @param {Element} node @param {string} css */
export function isBlock(node, css) {
  const name = node.localName;
  const isKnown = (BLOCKS.test(name) || INLINE.test(name)) && !/;visibility:(hidden|collapse)/.test(css);
  const isGrid = name !== "tr" && node.childElementCount > 1 && (/;display:(grid|table-row)/.test(css) || node.getAttribute("role") === "row");
  demand((isKnown && !isGrid) || !node.textContent?.trim());
  return /;display:(block|flex|list-item)/.test(css) || (BLOCKS.test(name) && !(name === "div" && css.includes(";display:inline")));
}

/** @param {Element} node @param {string} css @param {number} outer The styles around `node`. */
export function stylesOf(node, css, outer) {
  let styles = outer;
  for (const [style, names, on, off] of STYLES) {
    if (off?.test(css)) styles &= ~style;
    else if (names.test(node.localName) || on.test(css)) styles |= style;
  }
  return styles;
}

/** Raised or lowered text. Without a sign, 10³ would become 103. @param {string} text @param {string} shift "super" or "sub" */
export function shifted(text, shift) {
  const [digits, sign] = shift === "sub" ? ["₀₁₂₃₄₅₆₇₈₉₊₋₋", "_"] : ["⁰¹²³⁴⁵⁶⁷⁸⁹⁺⁻⁻", "^"];
  if (/^[\d\s,+−-]*$/.test(text)) return text.replace(/[^\s,]/g, (digit) => digits["0123456789+−-".indexOf(digit)]);
  // The ending of an ordinal, a footnote in brackets, or a sign such as ®.
  if (shift !== "sub" && /^(?:st|nd|rd|th|er|re|ème|\[.*\]|[^\p{L}\p{N}]+)$/u.test(text.trim())) return text;
  return text.replace(/\S(?:.*\S)?/s, (words) => (words.length > 1 ? `${sign}(${words})` : sign + words));
}

/** What stands before an item, such as "3." or "c.". A bullet is "". @param {Element} item @param {Element} list @param {number} number */
export function markerOf(item, list, number) {
  const typeOf = (/** @type {Element} */ node) => /;list-style(?:-type)?:(?:outside|inside)?([^;]+)/.exec(cssOf(node))?.[1] ?? LIST_TYPES[node.getAttribute("type") ?? ""];
  const type = [typeOf(item), typeOf(list)].find((name) => name && !/inherit|initial|revert|unset|side$/.test(name)) ?? (list.localName === "ol" ? "decimal" : "disc");
  if (type.includes("decimal")) return `${number}.`;
  if (/disc|circle|square|none/.test(type)) return "";
  demand(/alpha|latin|roman/.test(type) && number >= 1 && number <= 26);
  const letters = type.includes("roman") ? "x".repeat(number / 10) + ",i,ii,iii,iv,v,vi,vii,viii,ix".split(",")[number % 10] : (number + 9).toString(36);
  return `${type.includes("upper") ? letters.toUpperCase() : letters}.`;
}

/** The cells of each row by their column. A merged cell has its first position, and leaves the others empty. @param {HTMLTableElement} table */
export function gridOf(table) {
  /** For each column, the first row that no cell above covers. @type {number[]} */
  let freeFrom = [];
  return [...table.rows].map((row, at, rows) => {
    if (row.parentNode !== rows[at - 1]?.parentNode) freeFrom = [];
    /** @type {(Element | undefined)[]} */
    const cells = [];
    for (const cell of row.cells) {
      while (freeFrom[cells.length] > at) cells.push(undefined);
      demand(cells.length + cell.colSpan <= COLUMNS_MAX);
      for (let part = 0; part < cell.colSpan; part += 1) {
        demand((freeFrom[cells.length] ?? 0) <= at);
        freeFrom[cells.length] = at + (cell.rowSpan || Infinity);
        cells.push(part === 0 ? cell : undefined);
      }
    }
    return cells;
  });
}
