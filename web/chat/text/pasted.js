// Turns pasted HTML into Markdown, if readers then see what was copied. Otherwise the field takes the clipboard's plain text.
//
//   HTML ──pasted_html.js──▶ elements ──pasted_lines.js──▶ lines ──pasted_markdown.js──▶ Markdown
//
// The lines must have the words and the code of the plain text, and the Markdown must be parsed as those lines.

import { NotUnderstood, inert } from "./pasted_html.js";
import { Reader } from "./pasted_lines.js";
import { markdownOfLines } from "./pasted_markdown.js";

/** @param {string} text @returns {string[]} */
const wordsOf = (text) => text.toUpperCase().replace(/[^\p{L}\p{N}\s]/gu, "").match(/\S+/g) ?? [];

/** Style sheets can hide, add and separate words. The plain text may add only the markers of items. @param {Reader} reader @param {string} plain */
function hasSameWords({ source, markers }, plain) {
  const words = wordsOf(source);
  const added = [];
  let next = 0;
  for (const word of wordsOf(plain)) {
    if (word === words[next]) next += 1;
    else added.push(word);
  }
  return next === words.length && added.length <= markers && added.every((word) => /^(?:\d+|.|[IVX]+)$/.test(word));
}

/** Programs differ in the empty lines that they write, and in the spaces at the end of a line. @param {string} text */
const compact = (text) => text.replaceAll("\u00a0", " ").split(/[\r\n]/).map((line) => line.trimEnd()).filter(Boolean).join("\n");

/** @param {string[]} stretches of code, in order @param {string} plain */
function hasSameCode(stretches, plain) {
  const text = compact(plain);
  let next = 0;
  return stretches.map(compact).every((code) => {
    const start = text.indexOf(code, next);
    next = start + code.length;
    return start >= 0;
  });
}

/**
 * @param {string} html
 * @param {string} [plain] The plain text of the same clipboard.
 * @returns {string | undefined} undefined if the plain text is as good, or safer
 */
export function markdownOfHtml(html, plain) {
  try {
    const body = inert(html);
    // Some programs put the descriptions of pictures into the plain text.
    for (const hasDescriptions of body.querySelector("img[alt]") ? [true, false] : [false]) {
      const reader = new Reader(hasDescriptions);
      const lines = reader.read(body);
      if (!reader.hasMarkup || (plain !== undefined && !hasSameWords(reader, plain))) continue;
      const { markdown, code } = markdownOfLines(lines);
      if (markdown && (plain === undefined || hasSameCode(code, plain))) return markdown;
    }
  } catch (error) {
    if (!(error instanceof NotUnderstood)) throw error;
  }
  return undefined;
}
