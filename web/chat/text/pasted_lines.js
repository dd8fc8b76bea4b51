// Reads pasted elements as lines of styled text, each with its place in quotes and lists.

import { urlOf } from "./links.js";
import { CELLS_MAX } from "./markdown.js";
import { cssOf, demand, gridOf, isBlock, markerOf, shifted, stylesOf } from "./pasted_html.js";
import { CODE } from "./pieces.js";

/**
 * @typedef {{text: string, styles: number, url?: URL}} Run Text with one look.
 * @typedef {{depth: number, marker: string}} Item
 * @typedef {{runs: Run[], quotes: number, item?: Item, rows?: Run[][][], language?: string, gap?: "paragraph" | "block"}} Line
 * With `rows`, it is a table. A `gap` is the margin above a paragraph, or around a block of code.
 * @typedef {{styles: number, quotes: number, depth: number, spaces?: string, shift?: string, url?: URL, language?: string, list?: {node: Element, next: number, step: number}}} Context
 * `depth` counts the lists around a node, and `spaces` is its white-space of CSS.
 */

/** @param {{text: string}[]} runs */
export const textOf = (runs) => runs.map(({ text }) => text).join("");

/** @param {Line} line */
export const isBlank = ({ runs, rows }) => !rows && textOf(runs).trim() === "";

/** @param {Line} line */
export const isCode = (line) => !line.item && !line.rows && !isBlank(line) && line.runs.every(({ text, styles, url }) => (styles & CODE && !url) || !text.trim());

/** @param {Element} node @param {string} css @param {Context} outer @returns {Context} */
function contextOf(node, css, outer) {
  const name = node.localName;
  const context = { ...outer, styles: stylesOf(node, css, outer.styles) };
  context.spaces = /;white-space(?:-collapse)?:(pre[\w-]*|break|normal|nowrap|collapse)/.exec(css)?.[1] ?? (name === "pre" ? "pre" : outer.spaces);
  context.shift = /;vertical-align:(super|sub)/.exec(css)?.[1] ?? { sup: "super", sub: "sub" }[name];
  demand(!outer.shift || !node.matches("sup, sub"));
  context.shift ??= outer.shift;
  context.language = /\blang(?:uage)?-([\w+#]+)/.exec(node.getAttribute("class") ?? "")?.[1] ?? outer.language;
  // A block of code cannot have links.
  if (name === "a" && !(outer.styles & CODE && outer.spaces?.startsWith("pre"))) context.url = urlOf(node.getAttribute("href") ?? "");
  if (name === "blockquote") context.quotes += 1;
  if (name === "ul" || name === "ol") {
    const step = node.hasAttribute("reversed") ? -1 : 1;
    context.depth += 1;
    context.list = { node, step, next: Number(node.getAttribute("start") || (step > 0 ? 1 : node.childElementCount)) };
  }
  return context;
}

export class Reader {
  /** Whether Markdown would say more than the plain text. */
  hasMarkup = false;
  /** The text as it was copied, without the markers of items. */
  source = "";
  /** The number of those markers. */
  markers = 0;
  /** @type {Line[]} */
  #lines = [];
  /** @type {Run[]} */
  #runs = [];
  /** A collapsed space, which counts if text follows in its line. @type {Run | undefined} */
  #space;
  /** The item whose first line is being read. @type {Item | undefined} */
  #item;
  /** @type {string | undefined} */
  #language;
  #cellsLeft = CELLS_MAX;

  /** @param {boolean} hasDescriptions Whether the description of a picture is text. */
  constructor(hasDescriptions) {
    this.hasDescriptions = hasDescriptions;
  }

  /** The lines of the body, or of a cell. @param {Element} parent @param {Context} context */
  read(parent, context = { styles: 0, quotes: 0, depth: 0 }) {
    const first = this.#lines.length;
    this.#children(parent, contextOf(parent, cssOf(parent), context));
    this.#endLine(context);
    return this.#lines.splice(first);
  }

  /** @param {Element} parent @param {Context} context */
  #children(parent, context) {
    for (const node of parent.childNodes) {
      if (node instanceof Element) this.#element(node, context);
      else if (node instanceof Text) this.#text(node.data, context);
    }
  }

  /** @param {Context} context @param {boolean} [isForced] whether an empty line counts */
  #endLine({ quotes }, isForced) {
    const line = { runs: this.#runs.splice(0), quotes, item: this.#item, language: this.#language };
    this.source += "\n";
    this.#space = undefined;
    if (line.item ? isBlank(line) : line.runs.length === 0 && !isForced) return;
    this.#lines.push(line);
    this.#item = undefined;
  }

  /** @param {string} text @param {Context} context */
  #text(text, context) {
    const { spaces = "", shift, styles, url } = context;
    const keepsLines = /^(pre|break)/.test(spaces);
    const keepsSpaces = keepsLines && !/-line|-breaks/.test(spaces);
    for (const [at, line] of (keepsLines ? text.split("\n") : [text]).entries()) {
      if (at > 0) this.#endLine(context, true);
      this.source += line;
      const shown = shift ? shifted(line, shift) : line;
      this.hasMarkup ||= shown !== line;
      for (const [index, word] of (keepsSpaces ? [shown] : shown.split(/[ \t\r\n]+/)).entries()) {
        if (index > 0 && this.#runs.length > 0) this.#space ??= { text: " ", styles, url };
        if (word) this.#add(word.replaceAll("\u00a0", " "), context);
      }
    }
  }

  /** @param {string} text @param {Context} context */
  #add(text, { styles, url, language }) {
    for (const run of [this.#space ?? [], { text, styles, url }].flat()) {
      const last = this.#runs.at(-1);
      if (last?.styles === run.styles && last.url === run.url) last.text += run.text;
      else this.#runs.push(run);
    }
    this.#space = undefined;
    this.#language = language;
    this.hasMarkup ||= Boolean((styles || url) && text.trim());
  }

  /** @param {Element} node @param {Context} outer */
  #element(node, outer) {
    const [name, css] = [node.localName, cssOf(node)];
    const context = contextOf(node, css, outer);
    if (css.includes(";mso-list:ignore")) this.#wordMarker(String(node.textContent).trim(), outer);
    else if (name === "br") this.#endLine(context, true);
    else if (name === "img") this.#picture(node.getAttribute("alt") ?? "", context);
    else if (node instanceof HTMLInputElement && node.type === "checkbox") this.#checkbox(node.checked, context);
    else if (isBlock(node, css)) this.#block(node, css, outer, context);
    else {
      if (name === "q") this.#text("“", context);
      this.#children(node, context);
      if (name === "q") this.#text("”", context);
    }
  }

  /** @param {string} description @param {Context} context */
  #picture(description, context) {
    if (this.hasDescriptions) this.#text(description, context);
    else if (/^(:[\w+\-]+:|\p{RGI_Emoji})$/v.test(description)) this.#add(description, context);
  }

  /** @param {boolean} isChecked @param {Context} context */
  #checkbox(isChecked, context) {
    // The box belongs to the marker, because the item's text may be a paragraph of its own.
    if (this.#item && this.#runs.length === 0) this.#item.marker += isChecked ? " ☑" : " ☐";
    else this.#add(isChecked ? "☑" : "☐", context);
  }

  /** Word writes an item as a paragraph that begins with its marker. A bullet is one letter of a symbol font. @param {string} marker @param {Context} context */
  #wordMarker(marker, context) {
    this.markers += 1;
    if (this.#item) this.#item.marker = /^[^\dA-Za-np-z]?$/.test(marker) ? "" : marker;
    else this.#add(`${marker} `, context);
  }

  /** @param {Element} node @param {string} css @param {Context} outer @param {Context} context */
  #block(node, css, outer, context) {
    const { quotes } = outer;
    const name = node.localName;
    const wordLevel = name === "p" && !this.#item && /;mso-list:l\d+level(\d)/.exec(css)?.[1];
    this.#endLine(outer);
    if (name === "li") this.#beginItem(node, context);
    else if (wordLevel) {
      demand(node.querySelector("[data-css*=ignore i]"));
      this.#item = { depth: Number(wordLevel), marker: "" };
    } else if (name === "pre") this.#lines.push({ runs: [], quotes, gap: "block" });
    else if (name === "hr" || (context.depth === 0 && node.matches("p + p, blockquote + blockquote"))) this.#lines.push({ runs: [], quotes, gap: "paragraph" });
    // A block of code or a table cannot be the first line of an item.
    demand(!this.#item || (name !== "pre" && name !== "table"));
    this.hasMarkup ||= Boolean(this.#item) || name === "blockquote";
    if (node instanceof HTMLTableElement) this.#table(node, context);
    else this.#children(node, context);
    this.#endLine(context);
    if (name === "pre") this.#lines.push({ runs: [], quotes, gap: "block" });
    if (name === "li" || wordLevel) this.#item = undefined;
  }

  /** @param {Element} node @param {Context} context */
  #beginItem(node, context) {
    const { list = { node, next: 1, step: 1 }, depth } = context;
    const number = Number(node.getAttribute("value") || list.next);
    const level = Number(node.getAttribute("aria-level") ?? node.getAttribute("data-aria-level"));
    // An outer item without words would lose its number. Some viewers number their lines of code with a list.
    demand(!this.#item?.marker && Number.isInteger(number) && !node.closest("pre"));
    list.next = number + list.step;
    this.markers += 1;
    this.#item = { depth: level || depth || 1, marker: markerOf(node, list.node, number) };
    if (node.hasAttribute("aria-checked")) this.#checkbox(node.getAttribute("aria-checked") === "true", context);
  }

  /** Mails and viewers of code use tables for their layout. Such a table becomes lines. @param {HTMLTableElement} table @param {Context} context */
  #table(table, context) {
    if (table.caption) this.#element(table.caption, context);
    const inRow = (/** @type {Element} */ row) => contextOf(row, cssOf(row), context);
    const grid = gridOf(table).map((cells, at) => cells.map((cell) => (cell ? this.read(cell, inRow(table.rows[at])) : [])));
    const filled = grid.map((cells) => cells.map((lines) => lines.filter((line) => !isBlank(line))));
    const columns = new Set(filled.flatMap((cells) => cells.flatMap((lines, at) => (lines.length > 0 ? at : []))));
    if (columns.size < 2 || table.getAttribute("role") === "presentation") {
      for (const cells of grid) {
        const lines = cells.filter((cell) => !cell.every(isBlank)).flat();
        for (const line of lines) this.#lines.push(line);
        if (lines.length === 0) this.#endLine(context, true);
      }
      return;
    }
    const width = Math.max(...grid.map(({ length }) => length));
    this.#cellsLeft -= width * grid.length;
    demand(this.#cellsLeft >= 0);
    const rows = filled.map((cells) => Array.from({ length: width }, (_, at) => cellOf(cells[at] ?? [], context)));
    this.#lines.push({ runs: [], quotes: context.quotes, rows });
    this.hasMarkup = true;
  }
}

/** A cell of Markdown has one line. Two numbers must not look like one in it. @param {Line[]} lines @param {Context} context @returns {Run[]} */
function cellOf(lines, { quotes }) {
  return lines.flatMap((line, at) => {
    const text = textOf(line.runs);
    demand(!line.item && !line.rows && line.quotes === quotes && !(isCode(line) && (lines.length > 1 || /^\s/.test(text))));
    if (at === 0) return line.runs;
    return [{ text: /^\d/.test(text) && /\d$/.test(textOf(lines[at - 1].runs)) ? "; " : " ", styles: 0 }, ...line.runs];
  });
}
