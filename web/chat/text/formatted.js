// Turns the texts of users into elements. They become text nodes, and are never parsed as markup.

import { element } from "../widgets/dom.js";
import { styleRuns, withoutStyles } from "./irc_styles.js";
import { parse } from "./markdown.js";
import { SEPARATOR } from "./marks.js";
import { means } from "./text.js";

/** @typedef {Node | string} Child @typedef {{from: number, to: number}} Span */

/**
 * The text of a message, with its Markdown, links, names and the styles of IRC.
 * @param {string} styled
 * @param {string} me The user's own name.
 * @param {number} length It ends after about this many characters: a link stays whole, and a block of code that is cut stays a block.
 * @param {(name: string) => boolean} isKnown Whether "@name" is a mention.
 * @param {(name: string) => string | undefined} roomOf The id of the room that "#name" means.
 * @param {import("./markdown.js").ShownAt} [shownAt]
 * @returns {(Node | string)[]}
 */
export function formatted(styled, me, length = Infinity, isKnown = () => false, roomOf = () => undefined, shownAt = undefined) {
  const text = withoutStyles(styled);
  const end = cut(text, length).length;
  const inStyles = styler(text, styleRuns(styled));
  /** @type {(nodes: object[]) => Child[]} */
  const made = (nodes) => nodes.flatMap(madeOf);
  /** @type {(node: any) => Child | Child[]} The fields of a node of markdown.js depend on its tag. */
  const madeOf = (node) => {
    const { tag, inner, children, number, className, label, name } = node;
    if (!tag) return inStyles(withoutSeparators(text, node));
    // The headings of messages are no part of the page's outline.
    if (tag === "heading") return holding("p", { className: `heading ${className}` }, made(children));
    if (tag === "table") return element("div", { className: "table", tabIndex: 0 }, holding(tag, {}, made(children)));
    if (children) return holding(tag, { ...(number && { value: number }), ...(className && { className }) }, made(children));
    const typed = text.slice(inner.from, inner.to);
    if (tag === "a") return label ? labelledLink(node.url, made(label)) : link(node.url, { dir: "ltr" }, shortened(typed));
    if (tag === "name" && !name) return typed;
    if (tag === "name") return withData(element("span", { className: means(name, me) ? "at me" : "at", dir: "auto" }, typed), "name", name);
    if (tag === "room") return element("a", { className: "room-link", href: `#${roomOf(typed.toLowerCase())}` }, `#${typed}`);
    const code = cut(typed, Math.max(0, end - node.from));
    if (tag === "escaped") return code.replace(/\\([`\]])/g, "$1");
    if (tag === "code") return element("code", { dir: "ltr" }, code);
    const lines = node.parts.flatMap((/** @type {Span} */ { from, to }) => inStyles({ from, to: Math.min(to, inner.from + code.length) }));
    return withData(element("pre", { tabIndex: 0, dir: "ltr" }, holding("code", {}, lines)), "language", name);
  };
  return joined(made(parse(text, end, (name) => (name[0] === "#" ? Boolean(roomOf(name.slice(1))) : means(name, me) || isKnown(name)), shownAt)));
}

/** A range of plain text without the separators at its ends, where marks stand. @param {string} text @param {{from: number, to: number}} range */
function withoutSeparators(text, { from, to }) {
  const range = { from, to };
  while (range.from < to && text[range.from] === SEPARATOR) range.from += 1;
  while (range.to > range.from && text[range.to - 1] === SEPARATOR) range.to -= 1;
  return range;
}

/** @param {HTMLElement} node @param {string} key @param {string} [value] */
function withData(node, key, value) {
  if (value) node.dataset[key] = value;
  return node;
}

/** The first `length` units of `text`, without half a character at the end. @param {string} text @param {number} length */
const cut = (text, length) => (text.length > length ? text.slice(0, length).replace(/[\ud800-\udbff]$/, "") : text);

/**
 * A function that gives a range of `text` the styles of its `runs`. It must get the ranges in order.
 * @param {string} text @param {{from: number, className: string}[]} runs @returns {(range: Span) => Child[]}
 */
function styler(text, runs) {
  let at = 0;
  return ({ from, to }) => {
    const nodes = [];
    for (let start = from; start < to; ) {
      while (runs[at + 1]?.from <= start) at += 1;
      const { className } = runs[at];
      const piece = text.slice(start, Math.min(runs[at + 1]?.from ?? to, to));
      nodes.push(className ? element("span", { className }, piece) : piece);
      start += piece.length;
    }
    return nodes;
  };
}

/** `nodes` with neighbouring texts as one. @param {Child[]} nodes */
function joined(nodes) {
  /** @type {Child[]} */
  const all = [];
  for (const node of nodes) {
    if (typeof node === "string" && typeof all.at(-1) === "string") all[all.length - 1] += node;
    else all.push(node);
  }
  return all;
}

/** @param {keyof HTMLElementTagNameMap} tag @param {object} properties @param {Child[]} nodes */
const holding = (tag, properties, nodes) => element(tag, properties, ...joined(nodes));
/** @param {URL} url @param {object} properties @param {Child[]} nodes */
const link = (url, properties, nodes) => holding("a", { href: url.href, target: "_blank", rel: "noopener noreferrer", ...properties }, nodes);

// An address is shortened if it has more characters than this after its host.
const PATH_MAX = 32;

/** The style sheet cuts off a long path. The host stays whole, and a copy of the text has the whole address. @param {string} address @returns {Child[]} */
function shortened(address) {
  const [, start, path = ""] = /^((?:https?:[/\\]*|(?=www\.))[^/\\?#]+)(.*)/i.exec(address) ?? [];
  return path.length > PATH_MAX ? [start, element("span", { className: "path", title: address }, path)] : [address];
}

/** A label that looks like another address gets the real host beside it, because few people read a title. @param {URL} url @param {Child[]} label */
export function labelledLink(url, label) {
  const made = link(url, { title: url.href, dir: "auto" }, label);
  const host = url.host || url.pathname;
  const shown = made.textContent.normalize("NFKC");
  const isTrue = [host, url.href, url.href.replace(/\/$/, "")].includes(shown);
  if (!isTrue && /\S[.。@]\S|\/\//.test(shown)) made.dataset.host = host;
  return made;
}
