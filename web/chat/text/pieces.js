// A text as its readers see it: characters with styles. The editing commands change these pieces, and this module writes Markdown for them.
//
//   Markdown ──parse──▶ pieces ──a command──▶ other pieces ──write──▶ Markdown, which is parsed again and must give the same pieces
//
// A mark does not count everywhere, for example in the middle of a word. So the writer first protects every mark with separators, and escapes
// every literal one. Then it removes each protection that the parser does not need. So it repeats none of the parser's rules for marks.

import { parse } from "./markdown.js";
import { MARKS, SEPARATOR } from "./marks.js";

/**
 * @typedef {{text: string, styles: number, kind?: string}} Piece A character. With a `kind`, the Markdown of a whole link, name or block of code.
 * @typedef {Piece & {from: number, to: number}} Placed
 * @typedef {{from: number, to: number, pieces: Placed[]}} Line The words of a line, an item or a cell.
 * @typedef {{text: string, isOptional?: boolean}} Part
 */

export const BOLD = 1;
export const ITALIC = 2;
export const STRUCK = 4;
export const CODE = 8;
/** @type {Record<number, string>} */
export const SIGNS = { [BOLD]: "**", [ITALIC]: "*", [STRUCK]: "~~", [CODE]: "`" };
/** @type {Record<string, number>} */
const STYLE_OF_TAG = { strong: BOLD, em: ITALIC, s: STRUCK };
// After this many attempts, the remaining protections stay. They are invisible.
const ATTEMPTS_MAX = 300;

/** @param {Piece} piece */
export const isSpace = ({ text, styles }) => text.trim() === "" && !(styles & CODE);

/** @param {string} text @param {number} [styles] @returns {Piece[]} */
export const piecesOf = (text, styles = 0) => [...text].map((character) => ({ text: character, styles }));

/** @param {string} text @param {any[]} nodes of markdown.js @param {number} styles @returns {Placed[]} */
function placed(text, nodes, styles) {
  return nodes.flatMap((node) => {
    const { tag, children } = node;
    if (children) return placed(text, children, styles | STYLE_OF_TAG[tag]);
    const { from, to } = tag === "code" ? node.inner : node;
    if (tag && tag !== "code") return { text: text.slice(from, to), styles, kind: tag, from, to };
    const characters = [...text.slice(from, to).matchAll(/./gsu)].map(({ 0: character, index }) => {
      const isEscapedBar = index === 0 && !tag && text.startsWith("\\|", from - 1);
      return { text: isEscapedBar ? "\\|" : character, styles: tag ? styles | CODE : styles, from: from + index, to: from + index + character.length };
    });
    // The writer makes the separators anew. Thai and Khmer have the same character between words, where it stays.
    const isBesideSign = (/** @type {number} */ at) => [at - 1, at + 1].some((index) => /^[*_~`\\\u200b]?$/.test(characters[index]?.text ?? ""));
    return characters.filter((piece, at) => tag || piece.text !== SEPARATOR || !isBesideSign(at));
  });
}

/** @param {string} text @returns {Line[]} */
export function linesOf(text) {
  /** @type {Line[]} */
  const lines = [];
  // Every name counts, so that no mark is put into one. A "_" at its end is rather a mark.
  parse(text, Infinity, (name) => !/[_-]$/.test(name), undefined, ({ from, to }, nodes) => {
    lines.push({ from: text[from - 1] === "\\" ? from - 1 : from, to, pieces: placed(text, nodes, 0) });
  });
  return lines;
}

/** Equal for lines that look the same. @param {{pieces: Piece[]}[]} lines */
function lookOf(lines) {
  const look = (/** @type {Piece} */ { text, styles }) => text.replaceAll(SEPARATOR, "").replace(styles & CODE ? /./gsu : /\S/gu, `$&${styles.toString(16)}`);
  return lines.map(({ pieces }) => pieces.map(look).join("")).join("\n");
}

/** `pieces` with each stretch of code, and each run of a literal mark, as one piece. @param {Piece[]} pieces @returns {Piece[]} */
function merged(pieces) {
  /** @type {Piece[]} */
  const all = [];
  for (const piece of pieces) {
    const last = all.at(-1);
    const isRun = /^[*_~]$/.test(piece.text) && last?.text[0] === piece.text;
    if (last?.styles === piece.styles && (piece.styles & CODE || isRun)) all[all.length - 1] = { text: last.text + piece.text, styles: last.styles };
    else all.push(piece);
  }
  return all;
}

/** @param {string} text @returns {Part} */
const optional = (text) => ({ text, isOptional: true });
/** @param {Part[]} parts */
const protect = (...parts) => [optional(SEPARATOR), ...parts, optional(SEPARATOR)];

/** @param {Piece} piece of `merged` @param {boolean} mayPair whether its sign occurs again in the line @returns {Part[]} */
function partsOfPiece({ text, styles }, mayPair) {
  const ticks = text.includes("`") ? "``" : "`";
  if (styles & CODE) return protect({ text: ticks + text + ticks });
  return MARKS.includes(text) && mayPair ? protect(optional("\\"), { text }) : [{ text }];
}

/**
 * The Markdown of a line, with all protections. No pair of marks can end inside a bracket that it has opened, so such a bracket loses the style.
 * @param {Piece[]} pieces @returns {Part[]}
 */
function partsOf(pieces) {
  const all = [...merged(pieces), { text: "", styles: 0, kind: "end" }];
  const lastOf = (/** @type {string} */ sign, /** @type {number} */ styles) => all.findLastIndex((piece) => piece.text[0] === sign || piece.styles & styles);
  /** @type {Record<string, number>} */
  const lastSign = { "*": lastOf("*", BOLD | ITALIC), "~": lastOf("~", STRUCK), _: lastOf("_", 0) };
  const parts = [optional(SEPARATOR)];
  /** @type {{style: number, brackets: Piece[]}[]} */
  const open = [];
  let next = 0;
  let isWritable = true;
  for (const [at, piece] of all.entries()) {
    if (isSpace(piece) && !piece.kind) continue;
    const spaces = all.slice(next, at);
    const lasting = spaces.reduce((styles, space) => styles & space.styles, piece.styles);
    while (open.some(({ style }) => !(style & lasting))) {
      const [{ style, brackets }] = open.splice(-1);
      for (const bracket of brackets) bracket.styles &= ~style;
      isWritable &&= brackets.length === 0;
      parts.push(...protect({ text: SIGNS[style] }));
    }
    parts.push(...spaces);
    const opening = [STRUCK, BOLD, ITALIC].filter((style) => style & piece.styles && !open.some((pair) => pair.style === style));
    const endOf = (/** @type {number} */ style) => all.findIndex((later, index) => index > at && !(later.styles & style));
    for (const style of opening.sort((a, b) => endOf(b) - endOf(a))) {
      open.push({ style, brackets: [] });
      parts.push(...protect({ text: SIGNS[style] }));
    }
    for (const pair of piece.styles & CODE ? [] : open) pair.brackets = piece.text === ")" ? [] : pair.brackets.concat(piece.text === "(" ? piece : []);
    const isLastInPair = at === lastSign[piece.text[0]] && open.some(({ style }) => SIGNS[style][0] === piece.text[0]);
    parts.push(...partsOfPiece(piece, at < lastSign[piece.text[0]] || isLastInPair));
    next = at + 1;
  }
  return isWritable ? parts : partsOf(pieces);
}

/** The text of `parts`, with only those optional ones that `isRight` needs. @param {Part[]} parts @param {(text: string) => boolean} isRight */
function shortest(parts, isRight) {
  const join = (/** @type {Part[]} */ some) => some.map(({ text }) => text).join("");
  let kept = parts;
  let attempts = 0;
  /** @param {Part[]} group */
  const remove = (group) => {
    const removed = new Set(group);
    const rest = kept.filter((part) => !removed.has(part));
    if (++attempts > ATTEMPTS_MAX) return;
    if (isRight(join(rest))) kept = rest;
    else if (group.length > 1) for (const half of [group.slice(0, group.length >> 1), group.slice(group.length >> 1)]) remove(half);
  };
  // The removal of a backslash can make its separators needless.
  for (let count = Infinity; kept.length < count; ) {
    count = kept.length;
    remove(kept.filter(({ isOptional }) => isOptional));
  }
  return isRight(join(kept)) ? join(kept) : undefined;
}

/**
 * `text` with new Markdown for the `changed` ones of its `lines`. Undefined if no Markdown has that look.
 * @template {{from: number, to: number, pieces: Piece[]}} T @param {string} text @param {T[]} lines @param {T[]} changed
 */
export function rewritten(text, lines, changed) {
  const parts = changed.flatMap(({ from, pieces }, at) => [{ text: text.slice(changed[at - 1]?.to ?? 0, from) }, ...partsOf(pieces)]);
  const wanted = lookOf(lines);
  return shortest([...parts, { text: text.slice(changed.at(-1)?.to ?? 0) }], (candidate) => lookOf(linesOf(candidate)) === wanted);
}

/** The Markdown for one line. Literal backticks in it may still become code. @param {Piece[]} pieces */
export function markdownOf(pieces) {
  const lines = [{ from: 0, to: 0, pieces }];
  return rewritten("", lines, lines) ?? partsOf(pieces).map(({ text, isOptional }) => (isOptional ? "" : text)).join("");
}
