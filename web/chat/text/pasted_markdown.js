// Writes Markdown for pasted lines, and checks that the parser reads the same lines from it.

import { linkOf } from "./editing.js";
import { fenced } from "./fences.js";
import { DEPTH_MAX, MARKS_MAX, isPasted, parse } from "./markdown.js";
import { SEPARATOR } from "./marks.js";
import { demand } from "./pasted_html.js";
import { isBlank, isCode, textOf } from "./pasted_lines.js";
import { CODE, STRUCK, isSpace, markdownOf, piecesOf } from "./pieces.js";

/** @typedef {import("./pasted_lines.js").Line} Line @typedef {import("./pasted_lines.js").Run} Run @typedef {import("./pieces.js").Piece} Piece */

// markdownOf parses its result many times. A line is cut after this many marks or characters, so that the time is linear.
const CHUNK_MARKS = 12;
const CHUNK_LENGTH = 1000;
// A word with more marks is pasted as plain text.
const WORD_MARKS_MAX = 100;

/** The groups of neighbours that belong together. @template T @param {T[]} all @param {(first: T, next: T) => unknown} belongs */
function grouped(all, belongs) {
  /** @type {T[][]} */
  const groups = [];
  for (const next of all) {
    const group = groups.at(-1);
    if (group && belongs(group[0], next)) group.push(next);
    else groups.push([next]);
  }
  return groups;
}

/** A link is one piece, with the styles that all of its words have. @param {Run[]} runs @returns {Piece[]} */
function piecesOfRuns(runs) {
  return grouped(runs, (first, next) => (first.url || next.url ? first.url === next.url : first.styles & CODE && !((first.styles ^ next.styles) & (CODE | STRUCK)))).flatMap((group, at, groups) => {
    const [text, { url }] = [textOf(group), group[0]];
    const [label, styles] = [text.trim(), group.reduce((common, run) => common & run.styles, group[0].styles)];
    if (!url || !label) return piecesOf(text, label ? styles : styles & ~CODE);
    demand(label.length <= CHUNK_LENGTH);
    const [before, after] = text.split(label);
    // Of the styles of single words, only striking out changes what a label says.
    const struck = group.flatMap((run) => piecesOf(run.text, run.styles & ~styles & STRUCK));
    const link = struck.some((piece) => piece.styles) ? `[${inlineOf(struck).trim()}](${linkOf("", url)})` : linkOf(label, url);
    // The text after a bare address must not become a part of it.
    const end = /^[.,;:!?)]*(\s|$)/.test(after + (groups[at + 1]?.[0].text ?? "")) ? "" : SEPARATOR;
    return [...piecesOf(before), { text: link[0] === "[" ? link : label + end, styles: styles & ~CODE, kind: "a" }, ...piecesOf(after)];
  });
}

/** @param {Piece[]} pieces */
function chunkOf(pieces) {
  const text = textOf(pieces);
  return pieces.some(({ styles }) => styles) || /[*_~\\]|^ *(?:[-•>#]|\d+[.)] )/.test(text) ? markdownOf(pieces) : text;
}

/** @param {Piece[]} pieces */
function inlineOf(pieces) {
  let [text, start, marks] = ["", 0, 0];
  for (const [at, piece] of pieces.entries()) {
    const changes = at > start && piece.styles !== pieces[at - 1].styles;
    if ((marks >= CHUNK_MARKS || at - start >= CHUNK_LENGTH) && (changes || isSpace(piece))) {
      text += chunkOf(pieces.slice(start, at)) + (isSpace(piece) || isSpace(pieces[at - 1]) ? "" : SEPARATOR);
      [start, marks] = [at, 0];
    }
    if (changes || ("*_~".includes(piece.text) && !(piece.styles & CODE))) marks += 1;
    demand(marks <= WORD_MARKS_MAX);
  }
  return (text + chunkOf(pieces.slice(start))).trimEnd();
}

/** Mails and office programs write the markers of their lists and quotes as text. @param {Line} line @returns {Line} */
function withTypedMarker(line) {
  const [first, ...rest] = line.runs;
  const found = first && !line.item && !(first.styles & CODE) && /^(\s*)(?:[-*•·]|(>)|([1-9]\d{0,2}[.)]))\s+/.exec(first.text);
  if (!found) return line;
  const [{ length }, indent, quote, marker = ""] = found;
  demand(!indent);
  const runs = [{ ...first, text: first.text.slice(length) }, ...rest];
  return quote ? { ...line, runs, quotes: line.quotes + 1 } : { ...line, runs, item: { depth: 1, marker } };
}

/** A line, a cell or a block of code as readers see it. @param {number} quotes @param {string} place @param {string} text */
function lookOf(quotes, place, text) {
  const words = place === "pre" ? text : text.replaceAll(SEPARATOR, "").replace(/\s+/g, " ").trim();
  return words ? `${quotes} ${place} ${words}\n` : "";
}

/** @param {string} text @param {any[]} nodes of markdown.js @returns {string} */
const shownOf = (text, nodes) => nodes.map((node) => {
  const inner = node.children ?? node.label ?? node.parts ?? (node.inner && [{ from: node.inner.from, to: node.inner.to }]);
  return inner ? shownOf(text, inner) : text.slice(node.from, node.to);
}).join("");

/** The look of parsed Markdown. @param {string} text @param {any[]} nodes of markdown.js @returns {string} */
function parsedLook(text, nodes, quotes = 0, depth = 0, place = "") {
  const isInline = (/** @type {{tag?: string}} */ { tag = "" }) => !/^(?:blockquote|[uo]l|li|pre|table|t[rhd])$/.test(tag);
  return grouped(nodes, (first, next) => isInline(first) && isInline(next)).map((group, at) => {
    const [{ tag, children, number }] = group;
    if (isInline(group[0])) return shownOf(text, group).split("\n").map((line) => lookOf(quotes, place, line)).join("");
    if (tag === "pre") return lookOf(quotes, tag, shownOf(text, group));
    if (tag === "li") return parsedLook(text, children, quotes, depth + 1, `${depth}:${number ?? ""}`);
    return parsedLook(text, children, quotes + Number(tag === "blockquote"), depth, /^t[rhd]$/.test(tag) ? `${place}/${at}` : "");
  }).join("");
}

class Writer {
  /** @type {string[]} */
  lines = [];
  /** Each stretch of code. @type {string[]} */
  code = [];
  /** What readers must see. */
  look = "";
  /** The last line that was written. @type {Line | undefined} */
  #above;

  /** @param {number} topDepth The depth of the outermost item, or Infinity without items. */
  constructor(topDepth) {
    this.topDepth = topDepth;
  }

  /** @param {Line[]} group One line, or a line of code with the code and the empty lines below. */
  write(group) {
    const end = group.findLastIndex(isCode) + 1;
    const code = group.slice(0, end).filter(({ gap }) => !gap).map(({ runs }) => textOf(runs)).join("\n");
    const isFenced = /^\s|[\n`]/.test(code);
    if (isFenced) this.#block(code, group[0]);
    for (const line of group.slice(isFenced ? end : 0)) {
      if (line.rows) this.#table(line.rows, line);
      else if (!isBlank(line)) this.#line(line);
      else if (this.#above && (!line.gap || (line.gap === "paragraph" && !isBlank(this.#above)))) this.#push("", line);
    }
  }

  /** @param {string} markdown @param {Line} line */
  #push(markdown, line) {
    const marks = "> ".repeat(line.quotes);
    // A table would take a line with a bar as its next row.
    if (this.#above?.rows && markdown.includes("|")) this.lines.push(marks);
    this.lines.push(marks + markdown.replaceAll("\n", `\n${marks}`));
    this.#above = line;
  }

  /** @param {string} code @param {Line} line */
  #block(code, line) {
    this.code.push(code);
    this.look += lookOf(line.quotes, "pre", code);
    this.#push(fenced(code, line.language), line);
  }

  /** @param {Run[]} runs @param {number} quotes @param {string} place */
  #pieces(runs, quotes, place) {
    for (const { text, styles } of runs) if (styles & CODE) this.code.push(text);
    this.look += lookOf(quotes, place, textOf(runs));
    return piecesOfRuns(runs);
  }

  /** @param {Line} line */
  #line(line) {
    const { runs, quotes, item } = line;
    if (item) {
      // A marker that Markdown lacks, such as "b.", follows a bullet.
      const [, sign = "-", number = "", label] = /^(?:(([1-9]\d{0,2})[.)])(?!\S))? *(.*)/s.exec(item.marker) ?? [];
      const depth = item.depth - this.topDepth;
      demand(depth < DEPTH_MAX);
      const pieces = this.#pieces(label ? [{ text: `${label} `, styles: 0 }, ...runs] : runs, quotes, `${depth}:${number}`);
      this.#push(`${"  ".repeat(depth)}${sign} ${inlineOf(pieces).trimStart()}`, line);
    } else {
      const text = inlineOf(this.#pieces(runs, quotes, ""));
      const endsLists = this.topDepth < Infinity && (isPasted(text) || text.startsWith("+ "));
      this.#push(endsLists ? SEPARATOR + text : text, line);
    }
  }

  /** The first row becomes the head. @param {Run[][][]} rows @param {Line} line */
  #table(rows, line) {
    const escaped = (/** @type {Piece} */ piece) => (piece.text === "|" && !(piece.styles & CODE) ? { ...piece, text: "\\|" } : piece);
    const [head, ...body] = rows.map((cells, row) => cells.map((runs, column) => inlineOf(this.#pieces(runs, line.quotes, `/${row}/${column}`).map(escaped))));
    this.#push([head, head.map(() => "---"), ...body].map((cells) => `| ${cells.join(" | ")} |`).join("\n"), line);
  }
}

/** About how many marks the Markdown of `line` has, with the literal ones. @param {Line} line */
function marksIn(line) {
  const runs = isCode(line) ? [] : (line.rows?.flat(2) ?? line.runs);
  return runs.reduce((sum, { text, styles }) => sum + (styles ? 2 : 0) + (text.match(/[*_~]+/g)?.length ?? 0), 0);
}

/** The Markdown of `read`, and each stretch of code in it. @param {Line[]} read */
export function markdownOfLines(read) {
  const isDiff = isPasted(read.filter((line) => !isCode(line)).map(({ runs }) => textOf(runs)).join("\n"));
  const lines = read.slice(0, read.findLastIndex((line) => !isBlank(line)) + 1).map((line) => (isDiff ? line : withTypedMarker(line)));
  demand(lines.every(({ quotes }) => quotes <= DEPTH_MAX) && lines.reduce((sum, line) => sum + marksIn(line), 0) <= MARKS_MAX);
  const writer = new Writer(lines.reduce((least, { item }) => Math.min(least, item?.depth ?? least), Infinity));
  const code = new Set(lines.filter(isCode));
  const continues = (/** @type {Line} */ first, /** @type {Line} */ next) => code.has(first) && first.quotes === next.quotes && next.gap !== "block" && (code.has(next) || isBlank(next));
  for (const group of grouped(lines, continues)) writer.write(group);
  const markdown = writer.lines.join("\n");
  demand(parsedLook(markdown, parse(markdown, Infinity, () => false)) === writer.look);
  return { markdown, code: writer.code };
}
