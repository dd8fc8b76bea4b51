// The commands that change the Markdown in a field: styles, links, lists and quotes. Each takes a text with its selection, and returns another.

import { fenced } from "./fences.js";
import { balanced, urlOf } from "./links.js";
import { atomsOf } from "./markdown.js";
import { SEPARATOR } from "./marks.js";
import { CODE, isSpace, linesOf, markdownOf, piecesOf, rewritten } from "./pieces.js";

/** @typedef {{text: string, from: number, to: number}} Draft A text, of which `from` to `to` is selected. @typedef {import("./pieces.js").Placed} Placed */

// The quote marks, the indentation and the marker of an item, with which a line may begin.
const START = /^((?:> ?)*)(?:( *)([-*•]|\d{1,3}[.)]) +)?/;

/** @param {Draft} draft @returns {(piece: Placed) => boolean} */
const selectedIn = ({ from, to }) => (piece) => piece.from < to && piece.to > from;

/** @param {string} text */
export const allPieces = (text) => linesOf(text).flatMap(({ pieces }) => pieces);

/** `draft` with `words` in place of its selection, and the caret after them. @param {Draft} draft @param {string} words @returns {Draft} */
export const replaced = ({ text, from, to }, words) => ({ text: text.slice(0, from) + words + text.slice(to), from: from + words.length, to: from + words.length });

/** `draft` with its whole lines selected. @param {Draft} draft @returns {Draft} */
function wholeLines({ text, from, to }) {
  const last = to > from && text[to - 1] === "\n" ? to - 1 : to;
  return { text, from: text.slice(0, from).lastIndexOf("\n") + 1, to: `${text}\n`.indexOf("\n", last) };
}

/** Whether the caret is in code, also in code that is not closed yet. @param {Draft} draft */
export function isInCode({ text, from }) {
  let [open, line] = ["", ""];
  for (const part of text.slice(0, from).split(/(`{3,})/)) {
    if (!part.startsWith("```")) line = part.slice(part.lastIndexOf("\n") + 1);
    else if (part.length >= open.length) open = open ? "" : part;
  }
  return open !== "" || line.split(/`+/).length % 2 === 0;
}

/** Selects the same characters in `text` that `chosen` are among the former `pieces`. @param {string} text @param {Placed[]} pieces @param {Placed[]} chosen */
function reselected(text, pieces, chosen) {
  const lengthOf = (/** @type {Placed[]} */ some) => some.map((piece) => piece.text).join("").replaceAll(SEPARATOR, "").length;
  const start = lengthOf(pieces.slice(0, pieces.indexOf(chosen[0])));
  const end = start + lengthOf(chosen);
  let offset = 0;
  const same = allPieces(text).filter((piece) => {
    offset += lengthOf([piece]);
    return offset > start && offset - lengthOf([piece]) < end;
  });
  return { text, from: same[0].from, to: same[same.length - 1].to };
}

/** Puts the selected lines into a block of code, or takes them out of the one that the selection touches. @param {Draft} draft @returns {Draft | undefined} */
function toggledBlock(draft) {
  const { text } = draft;
  const block = atomsOf(text).find(({ tag, from, to }) => tag === "pre" && from < draft.to && to > draft.from);
  if (block) return { ...replaced({ ...block, text }, text.slice(block.inner.from, block.inner.to)), from: block.from };
  if (!text.slice(draft.from, draft.to).trim().includes("\n")) return undefined;
  const lines = wholeLines(draft);
  const code = fenced(text.slice(lines.from, lines.to));
  const shift = code.indexOf("\n") + 1;
  return { text: replaced(lines, code).text, from: lines.from + shift, to: lines.to + shift };
}

/**
 * Gives the selection `styles`, or takes them away if all of it has them. A link or a name changes as a whole.
 * @param {Draft} draft @param {number} styles @param {boolean} [onlyAdds] @returns {Draft | undefined} undefined if Markdown cannot express the result
 */
export function toggled(draft, styles, onlyAdds = false) {
  const block = styles & CODE && toggledBlock(draft);
  if (block) return block;
  const lines = linesOf(draft.text);
  const pieces = lines.flatMap((line) => line.pieces);
  const selected = pieces.filter(selectedIn(draft));
  const isWord = (/** @type {Placed} */ piece) => !isSpace(piece) && piece.kind !== "pre";
  const chosen = selected.slice(selected.findIndex(isWord), selected.findLastIndex(isWord) + 1);
  if (chosen.length === 0) return draft;
  // A bracket may have lost its style: see pieces.js.
  const words = chosen.filter((piece) => isWord(piece) && piece.text !== "(");
  const removes = !onlyAdds && (words.length > 0 ? words : chosen).every((piece) => (piece.styles & styles) === styles);
  for (const piece of chosen.filter(({ kind }) => kind !== "pre")) piece.styles = removes ? piece.styles & ~styles : piece.styles | styles;
  const text = rewritten(draft.text, lines, lines.filter((line) => line.pieces.some(selectedIn(draft))));
  return text === undefined ? undefined : reselected(text, pieces, chosen);
}

/** The Markdown of a link. @param {string} label as readers see it @param {URL} url */
export function linkOf(label, url) {
  const typed = label.replace(/\s+/g, " ").trim();
  const [trial] = atomsOf(`[${typed}](https://a.example)`);
  const isLabel = trial?.from === 0 && trial.inner.to === typed.length + 1;
  const words = isLabel ? typed : typed.replaceAll("[", "(").replaceAll("]", ")");
  const escaped = () => url.href.replace(/[()[\]{}]/g, (bracket) => `%${bracket.charCodeAt(0).toString(16)}`);
  const address = (balanced(`${url.href})`) === url.href ? url.href : escaped()).replaceAll(" ", "%20");
  return words === "" || [words, `${words}/`].includes(address) ? address : `[${markdownOf(piecesOf(words))}](${address})`;
}

/** The URL that `text` is as a whole, if it may become a link. @param {string} text @returns {URL | undefined} */
export const addressOf = (text) => (/^(https?:\/\/|mailto:|www\.)\S+$/i.test(text.trim()) ? urlOf(text.trim().replace(/^www\./i, "https://$&")) : undefined);

/** The selected words, if they can be the label of a link: they are in one line, and have no link or block. @param {Draft} draft */
export function labelIn(draft) {
  const pieces = allPieces(draft.text).filter(selectedIn(draft));
  const isWords = pieces.every(({ kind }) => kind !== "a" && kind !== "pre") && !draft.text.slice(draft.from, draft.to).trim().includes("\n");
  return isWords ? pieces.map(({ text }) => text).join("").trim() : "";
}

/** Puts a link in place of the selected words, or after a selection that cannot be a label. @param {Draft} draft @param {string} label @param {URL} url @returns {Draft} */
export function linked(draft, label, url) {
  const link = linkOf(label, url);
  const lines = linesOf(draft.text);
  const isChosen = (/** @type {Placed} */ piece) => selectedIn(draft)(piece) && !isSpace(piece);
  const line = labelIn(draft) ? lines.find(({ pieces }) => pieces.some(isChosen)) : undefined;
  if (!line) return replaced({ ...draft, from: draft.to }, /\S/.test(draft.text.charAt(draft.to - 1)) ? ` ${link}` : link);
  const [first, last] = [line.pieces.findIndex(isChosen), line.pieces.findLastIndex(isChosen)];
  const piece = { ...line.pieces[first], text: link, kind: "a", styles: line.pieces[first].styles & line.pieces[last].styles & ~CODE };
  line.pieces.splice(first, last - first + 1, piece);
  const text = rewritten(draft.text, lines, [line]);
  if (text === undefined) return replaced(draft, link);
  const { to } = reselected(text, lines.flatMap(({ pieces }) => pieces), [piece]);
  return { text, from: to, to };
}

/** Makes the selected lines a list or a quote, or ordinary lines again. @param {Draft} draft @param {"list" | "quote"} what @returns {Draft} */
export function toggledLines(draft, what) {
  const whole = wholeLines(draft);
  const lines = whole.text.slice(whole.from, whole.to).split("\n");
  const has = (/** @type {string} */ line) => Boolean(START.exec(line)?.[what === "list" ? 3 : 1]);
  // An empty line between items stays empty.
  const counts = (/** @type {string} */ line) => what === "quote" || lines.length === 1 || /[^\s>]/.test(line);
  const removes = lines.filter(counts).every(has);
  const change = (/** @type {string} */ line) => {
    if (!counts(line) || has(line) !== removes) return line;
    if (what === "quote") return removes ? line.replace(/^> ?/, "") : `> ${line}`;
    return line.replace(START, removes ? "$1" : "$1- ");
  };
  const result = replaced(whole, lines.map(change).join("\n"));
  return draft.from < draft.to ? { ...result, from: whole.from } : result;
}

/** A new line in a list or a quote continues it, and one after an empty item ends it. @param {Draft} draft @returns {Draft | undefined} undefined elsewhere */
export function continued(draft) {
  const line = wholeLines({ ...draft, to: draft.from });
  const [start = "", quotes, indent = "", marker] = START.exec(draft.text.slice(line.from, draft.from)) ?? [];
  if (!start.endsWith(" ") || isInCode(draft)) return undefined;
  if (line.from + start.length === line.to) return replaced(line, marker ? quotes : "");
  return replaced(draft, `\n${quotes}${marker ? `${indent}${marker.replace(/\d+/, (number) => String(Number(number) + 1))} ` : ""}`);
}

/** `text` without a last line that has only the marker which a button or `continued` has offered. A lone "2. " is an answer. @param {string} text */
export function withoutEmptyItem(text) {
  const from = text.lastIndexOf("\n") + 1;
  const [start = "", , , marker = ""] = START.exec(text.slice(from)) ?? [];
  const isOffered = start.endsWith(" ") && from + start.length === text.length && (from > 0 || !/\d/.test(marker));
  return isOffered && !isInCode({ text, from, to: from }) ? text.slice(0, from) : text;
}

/** A marker that is typed out of habit replaces the one that `continued` has offered. @param {Draft} draft @returns {Draft | undefined} */
export function withOneMarker(draft) {
  const { from } = wholeLines(draft);
  const [, indent, marker] = /^( *)(?:[-*•>]|\d{1,3}[.)]) ((?:[-*•>]|\d{1,3}[.)]) )$/.exec(draft.text.slice(from, draft.from)) ?? [];
  return marker ? replaced({ ...draft, from }, (marker === "> " ? "" : indent) + marker) : undefined;
}
