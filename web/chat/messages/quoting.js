// What Quote, Forward and a reminder take from a message: a reference to it, or a copy of its text.

import { shownNames } from "../model/names.js";
import { nameOf, people } from "../model/people.js";
import { chat } from "../model/state.js";
import { withoutStyles } from "../text/irc_styles.js";
import { atomsOf } from "../text/markdown.js";
import { withoutMentionMarks } from "../text/text.js";
import { commentOf, hasTag, namesOf, wordsOf } from "./commands.js";
import { linksIn, lookUp } from "./linked.js";
import { PLACEHOLDERS } from "./linked_view.js";

/** @typedef {import("./linked.js").Shown} Shown @typedef {{seq: number, sender: string, text: string}} Message */

/** Rejects unless the user may read the message. @param {import("./linked.js").Source} source */
export async function readable(source) {
  const { chain: [original], reference = "", hasOutsiders } = await lookUp(source);
  if (original.state !== "shown") throw new Error(PLACEHOLDERS[original.state]);
  return { original, reference, hasOutsiders };
}

/**
 * A forward without a comment stands for its original, and so does a bare link to a message.
 * @param {string} id of its room @param {Message} message
 * @returns {Promise<{original: Shown, reference: string}>}
 */
export async function subjectOf(id, { seq, text }) {
  const files = chat.rooms.get(id)?.detailsOf(seq)?.files;
  const link = !files && !hasTag(text, "quote") && linksIn(text).find(({ href }) => href === wordsOf(text).trim());
  const original = link ? (await readable(link)).original : { id, seq };
  return readable({ id: original.id, question: { message: original.seq } });
}

/** `text` with the names that its readers see, and with an end for an unclosed block of code. @param {string} text @returns {string} */
function standalone(text) {
  const atoms = atomsOf(text, Infinity, (name) => people.accounts.has(name), (rest) => shownNames.get(rest));
  const last = atoms.at(-1);
  const [fence] = (last?.tag === "pre" && /^`+/.exec(text.slice(last.from))) || [];
  let whole = fence && last?.to === text.length && !text.endsWith("```") ? `${text}\n${fence}` : text;
  for (const { tag, name, from, to } of atoms.reverse()) {
    if (tag === "name" && name) whole = `${whole.slice(0, from)}@${nameOf(name)}${whole.slice(to)}`;
  }
  return withoutMentionMarks(whole);
}

/** `comment`, and below it the author and the text of a message. Only the mentions in `comment` notify. @param {Shown} original @param {string} [comment] */
export function withCopy({ sender, text, files }, comment = "") {
  const words = standalone(withoutStyles(commentOf(text, files) || (files ? namesOf(files) : wordsOf(text))));
  const whole = `${comment}${comment && "\n"}> ${nameOf(sender)} wrote:\n> ${words.replaceAll("\n", "\n> ")}`;
  // Any word may be somebody's name.
  const names = atomsOf(whole, Infinity, (name) => name[0] !== "#", () => ({ ids: [], chars: 1 }), true).filter(({ tag }) => tag === "name");
  const starts = new Set(names.map(({ from }) => from));
  return whole.replace(/[@＠]/g, (sign, at) => (at >= comment.length && starts.has(at) ? `\\${sign}` : sign));
}
