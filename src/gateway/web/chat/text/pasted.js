// Turns pasted HTML into Markdown. The HTML is read in a document that runs and loads nothing, and only a text leaves this module.

import { linkOf } from "./editing.js";
import { urlOf } from "./links.js";
import { atomsOf } from "./markdown.js";
import { SEPARATOR } from "./marks.js";
import { BOLD, CODE, ITALIC, STRUCK, isSpace, markdownOf, piecesOf } from "./pieces.js";

/**
 * @typedef {import("./pieces.js").Piece} Piece
 * @typedef {{styles: number, quotes: string, depth: number, list?: {next: number}, keepsLines?: boolean, isOneLine?: boolean}} Context `depth` counts the lists around a node, and `list` numbers the items of the nearest.
 */

// HTML that exceeds one of these limits is pasted as plain text.
const HTML_MAX = 2_000_000;
const TEXT_MAX = 50_000;
const ELEMENTS_MAX = 20_000;
// A wider table becomes lines.
const COLUMNS_MAX = 50;
const UNSEEN = "script, noframes, noscript, template, title, iframe, object, svg, select, textarea, button, [hidden]";
const BLOCKS = "p, div, h1, h2, h3, h4, h5, h6, ul, ol, li, blockquote, table, tr, td, th, caption, dt, dd, section, article, header, footer, figure, hr, pre";
/** Each style with its elements, and the CSS that turns it on and off. @type {[number, string, RegExp, RegExp?][]} */
const STYLES = [
  [BOLD, "b, strong, h1, h2, h3, h4, h5, h6", /font-weight: *(bold|[6-9]\d\d)/, /font-weight: *(normal|[1-5]\d\d)/],
  [ITALIC, "i, em", /font-style: *italic/, /font-style: *normal/],
  [STRUCK, "s, del, strike", /line-through/],
  [CODE, "code, kbd, samp, tt, pre", /font-family:[^;]*monospace/],
];

/** The page's policy would report each style as a violation, even in this document. So styles get other names first. @param {string} html */
function inert(html) {
  const rename = (/** @type {string} */ tag) => tag.replace(/^<(\/?)style\b/i, "<$1noframes").replace(/^<base\b/i, "<meta").replace(/\sstyle(?=\s*=)/gi, " data-css");
  const { body } = new DOMParser().parseFromString(html.replace(/<\/?[a-z][^<>]*>/gi, rename), "text/html");
  for (const node of body.querySelectorAll(`${UNSEEN}, [data-css*="display:none"], [data-css*="display: none"]`)) node.remove();
  // Named fields hide the properties of their form.
  for (const field of body.querySelectorAll("form [name], form [id]")) for (const name of ["name", "id"]) field.removeAttribute(name);
  return body;
}

/** The text of a block of code, whose lines may be elements. @param {Node} node @returns {string} */
function codeIn(node) {
  if (!(node instanceof Element)) return node instanceof Text ? node.data : "";
  const text = node.matches("br") ? "\n" : [...node.childNodes].map(codeIn).join("");
  return node.matches("div, p, tr") && !text.endsWith("\n") ? `${text}\n` : text;
}

class Writer {
  /** @type {string[]} */
  lines = [];
  /** Whether the Markdown says more than the plain text would. */
  hasMarkup = false;
  /** @type {Piece[]} */
  #pieces = [];
  // The marker of the item whose first line is being written.
  #marker = "";

  /** @param {Node} parent @param {Context} context */
  children(parent, context) {
    for (const node of parent.childNodes) {
      if (node instanceof Element) this.#element(node, context);
      else if (node instanceof Text) this.#text(node.data, context);
    }
  }

  /** @param {Context} context @param {boolean} [isForced] whether an empty line counts */
  endLine(context, isForced) {
    if (context.isOneLine) return this.#text(" ", context);
    const pieces = this.#pieces.splice(0);
    pieces.length = pieces.findLastIndex((piece) => !isSpace(piece)) + 1;
    if (pieces.length === 0 && !isForced) return undefined;
    // Mails and office programs write the markers of their lists as text.
    const [typed = ""] = /^(?:[-*•·>]|\d{1,3}[.)]) +/.exec(pieces.slice(0, 20).map(({ text, styles }) => (styles & CODE ? "`" : text[0])).join("")) ?? [];
    this.lines.push(context.quotes + this.#marker + typed.replace("·", "-") + markdownOf(pieces.slice(typed.length)));
    this.#marker = "";
    return undefined;
  }

  /** @param {string} text @param {Context} context */
  #text(text, context) {
    for (const [at, line] of (context.keepsLines && !context.isOneLine ? text.split("\n") : [text]).entries()) {
      if (at > 0) this.endLine(context, true);
      const words = line.replace(/\s+/g, " ");
      const isAfterSpace = (this.#pieces.at(-1)?.text ?? " ") === " ";
      for (const piece of piecesOf(isAfterSpace ? words.trimStart() : words, words === " " ? context.styles & ~CODE : context.styles)) this.#pieces.push(piece);
      this.hasMarkup ||= context.styles !== 0 && words.trim() !== "";
    }
  }

  /** @param {Element} node @param {Context} outer */
  #element(node, outer) {
    const css = node.getAttribute("data-css") ?? "";
    const context = { ...outer, keepsLines: outer.keepsLines || /white-space[\w-]*: *(pre|break)/.test(css) };
    for (const [style, tags, on, off] of STYLES) {
      if (off?.test(css)) context.styles &= ~style;
      else if (node.matches(tags) || on.test(css)) context.styles |= style;
    }
    const url = node.matches("a") && urlOf(node.getAttribute("href") ?? "");
    const code = node.matches("pre, div, code") && context.styles & CODE && (context.keepsLines || node.matches("pre")) ? codeIn(node).trimEnd() : "";
    if (code.includes("\n") && !context.isOneLine) this.#block(this.#fenced(code, node), outer);
    else if (url && node.textContent?.trim()) this.#link(node.textContent, url, context);
    else if (node.matches("br")) this.endLine(context, true);
    // Without a sign, 10³ would become 103.
    else if (node.matches("sup") && !node.querySelector("a")) this.#text(`^${node.textContent}`, context);
    else if (node.matches("img")) this.#text(/^(:[\w+\-]+:|\p{RGI_Emoji})$/v.exec(node.getAttribute("alt") ?? "")?.[0] ?? "", context);
    else if (node instanceof HTMLTableElement && this.#isGrid(node) && !context.isOneLine) this.#block(this.#table(node), outer);
    else if (node.matches(BLOCKS)) this.#paragraph(node, outer, context);
    else this.children(node, context);
  }

  /** @param {Element} node @param {Context} outer @param {Context} context */
  #paragraph(node, outer, context) {
    this.endLine(outer);
    if (node.matches("p + p") && context.depth === 0 && !context.isOneLine && this.lines.at(-1)) this.lines.push(context.quotes);
    if (node.matches("ul, ol")) Object.assign(context, { depth: outer.depth + 1, list: node instanceof HTMLOListElement ? { next: node.start } : undefined });
    if (node.matches("blockquote")) context.quotes += "> ";
    if (node.matches("li") && !context.isOneLine) {
      const number = context.list && context.list.next++;
      this.#marker = "  ".repeat(Math.max(0, context.depth - 1)) + (number && number > 0 && number < 1000 ? `${number}. ` : "- ");
    }
    this.hasMarkup ||= node.matches("li, blockquote");
    this.children(node, context);
    this.endLine(context);
    if (node.matches("li")) this.#marker = "";
  }

  /** @param {string[]} lines @param {Context} context */
  #block(lines, context) {
    this.endLine(context);
    this.lines.push(lines.join("\n"));
    this.hasMarkup = true;
  }

  /** @param {string} label @param {URL} url @param {Context} context */
  #link(label, url, context) {
    if (/^\s/.test(label)) this.#text(" ", context);
    this.#pieces.push({ text: linkOf(label, url), styles: context.styles & ~CODE, kind: "a" });
    if (/\s$/.test(label)) this.#text(" ", context);
    this.hasMarkup = true;
  }

  /** @param {string} code @param {Element} node */
  #fenced(code, node) {
    const [, language = ""] = /\blang(?:uage)?-([\w+#]+)/.exec(`${node.className} ${node.firstElementChild?.className}`) ?? [];
    const known = atomsOf(`\`\`\`${language}\ncode\`\`\``)[0].name ?? "";
    return [`\`\`\`${known}`, code.replaceAll("\u00a0", " ").replace(/``(?=`)/g, `\`\`${SEPARATOR}`), "```"];
  }

  /** Mails and old pages also use tables for their layout. @param {HTMLTableElement} table */
  #isGrid(table) {
    const width = [...table.rows].reduce((most, row) => Math.max(most, row.cells.length), 0);
    return width > 1 && width <= COLUMNS_MAX && !table.querySelector("table, pre");
  }

  /** The first row becomes the head. @param {HTMLTableElement} table */
  #table(table) {
    const rows = [...table.rows].map((row) => [...row.cells].flatMap((cell) => {
      const writer = new Writer();
      const context = { styles: 0, quotes: "", depth: 0 };
      writer.children(cell, { ...context, isOneLine: true });
      for (const piece of writer.#pieces) if (piece.text === "|" && !(piece.styles & CODE)) piece.text = "\\|";
      writer.endLine(context, true);
      return [writer.lines[0], ...Array(Math.min(cell.colSpan, COLUMNS_MAX) - 1).fill("")];
    }));
    const width = Math.min(COLUMNS_MAX, rows.reduce((most, row) => Math.max(most, row.length), 0));
    const line = (/** @type {string[]} */ cells) => `| ${[...cells, ...Array(Math.max(0, width - cells.length)).fill("")].join(" | ")} |`;
    return [line(rows[0]), line(Array(Math.max(width, rows[0].length)).fill("---")), ...rows.slice(1).map(line)];
  }
}

/** @param {string} html @returns {string | undefined} undefined if the plain text is as good */
export function markdownOfHtml(html) {
  const body = html.length <= HTML_MAX ? inert(html) : undefined;
  if (!body || String(body.textContent).length > TEXT_MAX || body.querySelectorAll("*").length > ELEMENTS_MAX) return undefined;
  const [writer, context] = [new Writer(), { styles: 0, quotes: "", depth: 0 }];
  writer.children(body, context);
  writer.endLine(context);
  return (writer.hasMarkup && writer.lines.join("\n").trim()) || undefined;
}
