// Parses Markdown as chats use it. The result is a tree of positions in the text; text.js makes elements of it.
//
//   text ──▶ atoms: code, links, names ──▶ the text with its atoms masked ──▶ lines: quotes, lists, tables ──▶ in each line: pairs of marks
//
// Each step reads the text once, and what it does not understand stays as typed. src/domain/markup.rs has the same rules, and
// tests/markup.json holds both to the same cases.

import { FENCE_MAX, blockAt, codeOf } from "./fences.js";
import { addressIn, balanced, urlOf } from "./links.js";
import { marksOf } from "./marks.js";

/**
 * @typedef {{from: number, to: number}} Range A part of the text. As a node, it is shown as typed.
 * @typedef {Range & {tag: "pre" | "code" | "a" | "name" | "room" | "escaped", inner: Range, name?: string, url?: URL, label?: Node[], parts?: Range[]}} Atom No mark counts inside it.
 * @typedef {{tag: "strong" | "em" | "s" | "blockquote" | "ul" | "ol" | "li" | "heading" | "table" | "tr" | "th" | "td", children: Node[], number?: number, className?: string}} Parent
 * @typedef {Range | Atom | Parent} Node
 * @typedef {(rest: string) => {ids: string[], chars?: number} | undefined} ShownAt The users whose display name the text after an "@" begins with.
 */

// The characters of names, also as East Asian keyboards type them, and those of Latin words.
const NAME = "[\\w０-９ａ-ｚ＿－-]";
const LATIN = "[a-z0-9０-９ａ-ｚ\\u00c0-\\u024f\\u0300-\\u0344\\u0346-\\u036f]";
// What a display name in a mention can begin with, and enough of a line to hold one.
const INITIAL = "[a-z\\u00c0-\\u1fff\\u3040-\\ud7ffａ-ｚ]";
const SHOWN = /^.{1,66}/u;
const ATOMS = new RegExp(
  [
    `(?<block>\`{3,${FENCE_MAX}})(?!\`)`,
    /(?<ticks>``?)(?<code>[^`\n](?:[^`\n]|`(?!`))*?)\k<ticks>/.source,
    // A label with brackets has no "@", because that would still mention somebody.
    /\[(?<label>[^[\]\n]+|(?:[^[\]\n@＠]*\[[^[\]\n@＠]*\](?!\())+[^[\]\n@＠]*)\]\((?=https?:\/\/|mailto:)/.source,
    /(?<address>https?:\/\/|\bmailto:|(?<![a-z0-9./@-])www\.(?=[^\s./]{1,63}\.\S))/.source,
    `[@＠][\\u200e\\u200f]*(?=(?<initial>${INITIAL}))(?:(?<name>[a-zａ-ｚ]${NAME}{0,40})(?!${NAME}|${LATIN}))?`,
    /#(?<![a-z0-9&/#\\]#)(?<room>[\p{L}\p{N}](?:[\p{L}\p{M}\p{N}_-]{0,80}[\p{L}\p{M}\p{N}])?)/u.source,
  ].join("|"),
  "dgiu",
);
// What makes a name a part of a word, an address or a path.
const AFTER_WORD = new RegExp(`${LATIN}_*$(?<![@＠]${NAME}*)|[./~]${NAME}*/$`, "iu");
const UNSPACED_LETTER = /[\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}\p{sc=Hangul}\p{sc=Thai}]/gu;
// Each possible end of such a title costs a question to the servers. A longer title needs a space or a sign after it.
const UNSPACED_TITLE_MAX = 12;
const BEFORE_HOST = /^(?:@[\w-]*)?\.[a-z0-9]/;
const TAGS = { "*": "em", _: "em", "**": "strong", "~~": "s" };
const QUOTE = /^ {0,3}>(?: |$|(?=[\p{L}\ufffc]|> ))/u;
// "* * * * *" is a line of cron.
const ITEM = /^( *)(?:[-*•]|([1-9]\d{0,2})[.)]) +(?![-*] |\*\/)(?=\S)/;
// "# small letters" is rather a comment, or a command of root.
const HEADING = /^(?!# [a-z])(#{1,6}) (?=\S)/;
const BLOCKS = ["blockquote", "ul", "ol", "pre", "heading", "table"];

// A longer address is no link.
const ADDRESS_MAX = 8192;
// Later addresses of a message stay text: each costs a look at up to ADDRESS_MAX characters.
const ADDRESSES_MAX = 200;
// How deep quotes are nested, and lists.
export const DEPTH_MAX = 4;
// Later lines, marks and atoms of a message stay as typed, so that it cannot make a huge number of elements.
const LINES_MAX = 2000;
export const MARKS_MAX = 4000;
const ATOMS_MAX = 10_000;
export const CELLS_MAX = 4000;

/**
 * A diff, a script or source code has no lists and no headings. "$ 5" is a price. "+ 49" is a phone number, unless a diff has removed another number.
 * @param {string} text
 */
export const isPasted = (text) => /^(?:[+$] (?!\d)|\+\+\+|@@ |\/\*|#!)/m.test(text) || (/^\+ /m.test(text) && /^- \d/m.test(text));

/**
 * The code, links and names that begin before `length`, in order.
 * @param {string} text
 * @param {number} length
 * @param {(name: string) => boolean} isKnown Whether "@name" is a mention. It is asked for a room with "#name".
 * @param {ShownAt} [shownAt]
 * @param {boolean} [isForMentions] Whether to read blocks of code as the servers do when they notify.
 * @returns {Atom[]}
 */
export function atomsOf(text, length = Infinity, isKnown = () => false, shownAt = undefined, isForMentions = false) {
  const pattern = new RegExp(ATOMS);
  const atoms = [];
  let addresses = 0;
  for (let found = pattern.exec(text); found?.index < length && atoms.length < ATOMS_MAX; found = pattern.exec(text)) {
    const { block, code, label, initial, room, address } = found.indices.groups;
    const [from, to] = code ?? label ?? room ?? [];
    const whole = { from: found.index, to: pattern.lastIndex, inner: { from, to } };
    const isEscaped = !address && text[found.index - 1] === "\\" && atoms.at(-1)?.to !== found.index;
    let atom;
    if (block) atom = blockAt(text, found.index, found[0], isForMentions);
    else if (code) atom = { ...whole, tag: "code" };
    else if (initial) atom = mention(found, isEscaped, isKnown, shownAt);
    else if (room) atom = roomLink(found, isKnown);
    else if (addresses < ADDRESSES_MAX) {
      addresses += 1;
      atom = label ? labelledLink(text, whole) : bareLink(text, found.index);
    }
    if (atom) atoms.push(isEscaped ? { from: atom.from - 1, to: atom.to, tag: "escaped", inner: atom } : atom);
    // The label of what is no link may have atoms.
    pattern.lastIndex = atom?.to ?? found.index + 1;
  }
  return atoms;
}

/** @returns {Atom | undefined} In a script without spaces, the sentence goes on directly after a title, as in #営業部で. The longest title wins. */
function roomLink({ 0: word, index: from }, isKnown) {
  const ends = [...word.slice(0, UNSPACED_TITLE_MAX + 2).matchAll(UNSPACED_LETTER)].map(({ index }) => index).filter((end) => end > 1);
  const length = [word.length, ...ends.reverse()].find((end) => isKnown(word.slice(0, end).toLowerCase()));
  return length ? { from, to: from + length, tag: "room", inner: { from: from + 1, to: from + length } } : undefined;
}

/** @returns {Atom | undefined} A display name that several people have is an atom without a name. */
function mention(found, isEscaped, isKnown, shownAt) {
  const { index: from, input, groups, indices } = found;
  const before = input.slice(Math.max(0, from - 64), from - Number(isEscaped));
  if (AFTER_WORD.test(before)) return undefined;
  const [start] = indices.groups.initial;
  const [rest] = SHOWN.exec(input.slice(start, start + 132)) ?? [""];
  const { ids = [], chars = 0 } = (!isEscaped && !before.endsWith("/") && shownAt?.(rest)) || {};
  const range = { from, to: chars > 0 ? start + [...rest].slice(0, chars).join("").length : from + 1 };
  const shown = { ...range, tag: "name", name: ids.length === 1 ? ids[0] : undefined, inner: range };
  if (chars > 0) return shown;
  return (groups.name && userName(found, before, isEscaped, isKnown)) || (isEscaped && !before.endsWith("/") ? shown : undefined);
}

/** @returns {Atom | undefined} The end of what was found may be a mark, as in _@bob_, or a dash. */
function userName({ index: from, input, groups, indices }, before, isEscaped, isKnown) {
  const [start, end] = indices.groups.name;
  const after = input.slice(end, end + 66);
  if (BEFORE_HOST.test(after) || (before.endsWith("/") && /^\/[a-z0-9]/.test(after))) return undefined;
  const typed = groups.name.normalize("NFKC").toLowerCase();
  const name = [typed, typed.split("--")[0].replace(/[_-]+$/, "")].find((one) => isEscaped || isKnown(one));
  if (!name) return undefined;
  const range = { from, to: start + name.length };
  return { ...range, tag: "name", name, inner: range };
}

/** @returns {Atom | undefined} */
function bareLink(text, from) {
  const before = text.slice(Math.max(0, from - 2), from);
  const scheme = /w/i.test(text[from]) ? "https://" : "";
  const found = addressIn(scheme + text.slice(from, from + ADDRESS_MAX), before);
  // An address may end with "_", unless that closes the mark in front of it.
  const address = found.replace(before.endsWith("_") ? /_$/ : /~~$/, "");
  const url = found.length < ADDRESS_MAX && urlOf(address);
  const range = { from, to: from + address.length - scheme.length };
  return url ? { ...range, tag: "a", inner: range, url } : undefined;
}

/** @returns {Atom | undefined} The link whose "[label](" is at `from` to `to`. */
function labelledLink(text, { from, to, inner }) {
  const address = balanced(text.slice(to, to + ADDRESS_MAX).split(/\s/, 1)[0]);
  const shown = text.slice(inner.from, inner.to);
  const url = text[to + address.length] === ")" && /[\p{L}\p{N}\p{P}\p{S}]/u.test(shown) && urlOf(address);
  if (!url) return undefined;
  const code = { ...inner, tag: "code", inner: { from: inner.from + 1, to: inner.to - 1 } };
  const label = /^`[^`]+`$/.test(shown) ? [code] : new Parser(text, []).inline(inner);
  return { from, to: to + address.length + 1, tag: "a", inner, url, label };
}

/**
 * The tree of the first `length` units of `text`. An atom that begins among them is whole.
 * @param {string} text
 * @param {number} length
 * @param {(name: string) => boolean} isKnown
 * @param {ShownAt} [shownAt]
 * @param {(range: Range, nodes: Node[]) => void} [onLine] Gets the words of each line, item and cell, in order.
 * @returns {Node[]}
 */
export function parse(text, length, isKnown, shownAt, onLine) {
  const atoms = atomsOf(text, length, isKnown, shownAt);
  let masked = "";
  for (const { from, to } of atoms) masked += text.slice(masked.length, from) + "\ufffc".repeat(to - from);
  masked += text.slice(masked.length, length);
  const lines = [];
  for (const line of masked.split("\n", LINES_MAX)) {
    const from = (lines.at(-1)?.to ?? -1) + 1;
    lines.push({ from, to: from + line.length });
  }
  lines.at(-1).to = masked.length;
  const nodes = new Parser(masked, atoms, !isPasted(masked), onLine).blocks(lines, 0);
  for (const atom of atoms) if (atom.tag === "pre") atom.parts = codeOf(text, atom, atom.quotes);
  return nodes;
}

// Reads a masked text from its start to its end.
class Parser {
  #nextAtom = 0;
  // The number of quotes around the current line.
  #quotes = 0;
  #left = { marks: MARKS_MAX, cells: CELLS_MAX };

  /**
   * @param {string} text
   * @param {Atom[]} atoms
   * @param {boolean} [isProse] Whether it may have lists and headings.
   * @param {(range: Range, nodes: Node[]) => void} [onLine]
   */
  constructor(text, atoms, isProse, onLine) {
    this.onLine = onLine;
    this.isProse = isProse;
    this.text = text;
    this.atoms = atoms;
    this.codeStarts = new Set(atoms.filter(({ tag }) => tag === "pre").map(({ from }) => from));
  }

  /**
   * @param {Range[]} lines
   * @param {number} depth The number of quotes around them.
   * @returns {Node[]}
   */
  blocks(lines, depth) {
    const nodes = [];
    // The line break that is due if a line of text follows. A block ends its line by itself.
    let lineBreak;
    for (let at = 0; at < lines.length; ) {
      this.#quotes = depth;
      const quoted = depth < DEPTH_MAX ? this.#run(lines, at, QUOTE) : [];
      const items = this.isProse ? this.#run(lines, at, ITEM) : [];
      const rows = quoted.length + items.length > 0 ? [] : this.#rows(lines, at);
      const line = lines[at];
      const level = this.isProse && HEADING.exec(this.#typed(line))?.[1].length;
      at += quoted.length || items.length || rows.length || 1;
      while (items.length > 0) {
        const gap = this.#gapBetweenOnes(lines, at);
        if (gap.length === 0) break;
        items.at(-1).gap = gap;
        const more = this.#run(lines, at + gap.length, ITEM);
        items.push(...more);
        at += gap.length + more.length;
      }
      if (quoted.length > 0) nodes.push({ tag: "blockquote", children: this.blocks(quoted, depth + 1) });
      else if (items.length > 0) nodes.push(...this.#lists(items));
      else if (rows.length > 0) nodes.push(this.#table(rows));
      else if (level) nodes.push({ tag: "heading", className: `h${level}`, children: this.inline({ ...line, from: line.from + level + 1 }) });
      else {
        if (lineBreak) nodes.push(lineBreak);
        for (const node of this.inline(this.#unescaped(line))) nodes.push(node);
      }
      const isBlock = BLOCKS.includes(nodes.at(-1)?.tag);
      lineBreak = isBlock ? undefined : { from: line.to, to: line.to + 1 };
    }
    return nodes;
  }

  /** @param {Range} range */
  #typed({ from, to }) {
    return this.text.slice(from, to);
  }

  /** A line without the backslash that keeps it from being a block. @param {Range} line */
  #unescaped(line) {
    const rest = { ...line, from: line.from + 1 };
    const blocks = this.isProse ? [QUOTE, ITEM, HEADING] : [QUOTE];
    return this.text[line.from] === "\\" && blocks.some((one) => one.test(this.#typed(rest))) ? rest : line;
  }

  /** None if the line has no bar. @param {Range} line @returns {Range[]} */
  #cells(line) {
    let { from } = line;
    const cells = this.#typed(line).split(/(?<!\\)\|/).map((cell) => {
      const start = from + cell.length - cell.trimStart().length;
      from += cell.length + 1;
      return { from: start, to: start + cell.trim().length };
    });
    return cells.length > 1 ? cells.filter((cell, at) => cell.from < cell.to || (at > 0 && at < cells.length - 1)) : [];
  }

  /** The table that begins at `first`: its head, its rule, and its rows. @param {Range[]} lines @param {number} first @returns {Range[][]} */
  #rows(lines, first) {
    const rule = lines[first + 1] ? this.#cells(lines[first + 1]) : [];
    const isRule = rule.length > 0 && rule.every((cell) => /^:?-+:?$/.test(this.#typed(cell)));
    if (!isRule || this.#cells(lines[first]).length !== rule.length) return [];
    const rows = [];
    for (let at = first; at < lines.length; at += 1) {
      const cells = this.#cells(lines[at]);
      this.#left.cells -= cells.length;
      if (cells.length === 0 || this.#left.cells < 0) break;
      rows.push(cells);
    }
    return rows.length > 1 ? rows : [];
  }

  /** A row keeps the cells that the head lacks. @param {Range[][]} rows @returns {Parent} */
  #table([head, rule, ...body]) {
    const sides = rule.map(({ from, to }) => (this.text[to - 1] === ":" ? (this.text[from] === ":" ? "centre" : "end") : undefined));
    const row = (cells, tag) => ({ tag: "tr", children: cells.map((cell, at) => ({ tag, className: sides[at], children: this.inline(cell, true) })) });
    return { tag: "table", children: [row(head, "th"), ...body.map((cells) => row(cells, "td"))] };
  }

  // The lines from `first` on that begin with `prefix`, without it.
  #run(lines, first, prefix) {
    const run = [];
    for (let at = first; at < lines.length; at += 1) {
      const { from, to } = lines[at];
      const found = prefix.exec(this.text.slice(from, to));
      if (!found) break;
      run.push({ from: from + found[0].length, to, indent: found[1]?.length, number: found[2] });
    }
    return run;
  }

  /**
   * The lines from `first` on, trimmed, that stand between two items with the number 1 without ending their list: blocks of code, and single empty lines.
   * @param {Range[]} lines @param {number} first @returns {Range[]}
   */
  #gapBetweenOnes(lines, first) {
    const isOne = (line) => line && ITEM.exec(this.#typed(line))?.[2] === "1";
    const gap = [];
    for (let at = first; at < lines.length; at += 1) {
      const [, indent, masks = ""] = /^( *)(?:(\ufffc+) *)?$/.exec(this.#typed(lines[at])) ?? [];
      if (indent === undefined) break;
      const from = lines[at].from + indent.length;
      if (masks ? !this.codeStarts.has(from) : this.#typed(lines[at - 1]).trim() === "") break;
      gap.push({ from, to: from + masks.length });
    }
    return isOne(lines[first - 1]) && isOne(lines[first + gap.length]) ? gap : [];
  }

  #lists(items) {
    const [lists, all] = [[], []];
    // The lists around the current item, the outermost first.
    const open = [];
    for (const { indent, number, gap = [], ...line } of items) {
      const tag = number ? "ol" : "ul";
      while (open.length > 1 && indent < open.at(-1).indent) open.pop();
      const isInside = open.length === 0 || (indent >= open.at(-1).indent + 2 && open.length < DEPTH_MAX);
      if (isInside || open.at(-1).list.tag !== tag) {
        if (!isInside) open.pop();
        const list = { tag, children: [] };
        (open.at(-1)?.list.children.at(-1).children ?? lists).push(list);
        all.push(list);
        open.push({ list, indent });
      }
      open.at(-1).list.children.push({ tag: "li", number: number && Number(number), children: [line, ...gap].flatMap((part) => this.inline(part)) });
    }
    // A list that was typed as 1., 1., 1. is counted.
    for (const { children } of all) {
      if (children.every(({ number }) => number === 1)) for (const [at, item] of children.entries()) item.number = at + 1;
    }
    return lists;
  }

  /**
   * @param {Range} line
   * @param {boolean} [isCell] Then a backslash escapes a bar.
   * @returns {Node[]}
   */
  inline({ from, to }, isCell) {
    const open = [{ children: [] }];
    const line = this.text.slice(from, to);
    const bars = isCell ? [...line.matchAll(/\\\|/g)].map(({ index }) => ({ mark: "\\", at: index })) : [];
    let done = from;
    for (const { mark, at, opens } of marksOf(line, this.#left).concat(bars).sort((a, b) => a.at - b.at)) {
      this.#plain(done, from + at, open.at(-1).children);
      done = from + at + mark.length;
      if (mark === "\\") continue;
      if (opens) {
        const node = { tag: TAGS[mark], children: [] };
        open.at(-1).children.push(node);
        open.push(node);
      } else open.pop();
    }
    this.#plain(done, to, open[0].children);
    this.onLine?.({ from, to }, open[0].children);
    return open[0].children;
  }

  // Appends the text and the atoms between `from` and `to` to `nodes`.
  #plain(from, to, nodes) {
    let done = from;
    for (; this.atoms[this.#nextAtom]?.from < to; this.#nextAtom += 1) {
      const atom = this.atoms[this.#nextAtom];
      if (done < atom.from) nodes.push({ from: done, to: atom.from });
      atom.quotes = this.#quotes;
      nodes.push(atom);
      done = atom.to;
    }
    if (done < to) nodes.push({ from: done, to });
  }
}
