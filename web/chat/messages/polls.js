// A poll is a tagged message whose votes are reactions. Older clients show its text, whose last line explains how to vote.

import { hasTag, wordsOf } from "./commands.js";

/** @typedef {{question: string, options: string[], allowsSeveral: boolean}} Poll */

/** The emoji of the options, in their order. */
export const NUMBERS = [..."123456789"].map((digit) => `${digit}\ufe0f\u20e3`).concat("🔟");
const SIGN = "📊";
const LAST_LINES = { poll: "To vote, react to this poll with one number.", "multi-poll": "To vote, react to this poll with one or more numbers." };

// Backslashes keep Markdown and mentions from applying. An address stays unchanged.
const escaped = (/** @type {string} */ text) => text.replace(/https?:\/\/\S+|([\\`*~[]|(?<![a-z\d])[_@＠]|_(?![a-z\d]))/gi, (all, sign) => (sign ? `\\${sign}` : all));
/** A question or an option as its author has typed it. @param {string} text */
export const unescaped = (text) => text.replace(/https?:\/\/\S+|\\([\\`*~[_@＠])/gi, (all, sign) => sign ?? all);

/** @param {Poll} poll as it was typed, with one line in each text @returns {string} the message */
export function pollText({ question, options, allowsSeveral }) {
  const tag = allowsSeveral ? "multi-poll" : "poll";
  const lines = [`${SIGN} ${question}`, ...options.map((option, at) => `${NUMBERS[at]} ${option}`)];
  return `\u0001TAGS +roundtable/${tag}\u0001${[...lines.map(escaped), LAST_LINES[tag]].join("\n")}`;
}

/** An older client can edit a poll into any text, and that is no poll. @param {string} text @returns {Poll | undefined} with escaped texts */
export function pollIn(text) {
  const allowsSeveral = hasTag(text, "multi-poll");
  if (!allowsSeveral && !hasTag(text, "poll")) return undefined;
  /** @type {string[]} */
  const lines = wordsOf(text).split("\n");
  const signs = [SIGN, ...NUMBERS];
  if (lines.pop() !== LAST_LINES[allowsSeveral ? "multi-poll" : "poll"] || lines.length < 3 || lines.length > signs.length) return undefined;
  if (!lines.every((line, at) => line.startsWith(`${signs[at]} `))) return undefined;
  const [question, ...options] = lines.map((line, at) => line.slice(signs[at].length + 1));
  return { question, options, allowsSeveral };
}
