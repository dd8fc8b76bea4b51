// Chosen mentions in the text of a field. The writer sees a person's name, and the servers get the user name.
//
//   in the field:   U+2068 @Anna Berg TAGS U+2069        TAGS: the user name in Unicode's invisible tag characters
//   on the wire:    @berg and a narrow space, so that no display name can take the mention away: src/domain/mentions/exact.rs
//
// The account is a part of the text, so the browser's undo, stored drafts and other tabs keep it without further bookkeeping.
// The two isolates delimit the name, and keep its direction of writing apart from that of the sentence.

import { atomsOf } from "./markdown.js";

/** @typedef {{from: number, to: number}} Range @typedef {Range & {user: string, label: string}} Chosen The label has no "@". */

const TAG_OFFSET = 0xe0000;
const CHOSEN = /\u2068@([^\u2068\u2069\n\u{e0000}-\u{e007f}]+)([\u{e0021}-\u{e007e}]+)\u2069/gu;
// What an input method may leave of a mention.
const REMAINS = /\u2068(?=@)|[\u{e0021}-\u{e007e}]+\u2069/gu;
const [END, SPACE] = ["\u200a", "\u2005"];

/** The text of a chosen mention. A backtick in the name would begin code. @param {string} user @param {string} label */
export function chosenText(user, label) {
  const tags = [...user].map((letter) => String.fromCodePoint(TAG_OFFSET + letter.charCodeAt(0))).join("");
  return `\u2068@${label.replace(/[\u2066-\u2069\n\u{e0000}-\u{e007f}]/gu, "").replaceAll("`", "'") || user}${tags}\u2069`;
}

/** @param {string} text of a field @returns {Chosen[]} */
export function chosenIn(text) {
  return [...text.matchAll(CHOSEN)].map(({ 0: whole, 1: label, 2: tags, index: from }) => {
    const user = [...tags].map((tag) => String.fromCharCode(Number(tag.codePointAt(0)) - TAG_OFFSET)).join("");
    return { from, to: from + whole.length, user, label };
  });
}

/** `text` with `textOf(range)` in place of each of the ordered `ranges`. @template {Range} T @param {string} text @param {T[]} ranges @param {(range: T) => string} textOf */
export const spliced = (text, ranges, textOf) => ranges.map((range, at) => text.slice(ranges[at - 1]?.to ?? 0, range.from) + textOf(range)).join("") + text.slice(ranges.at(-1)?.to ?? 0);

/** The text of a field as the writer sees it, for other programs. @param {string} text */
export const shownOf = (text) => spliced(text, chosenIn(text), ({ label }) => `@${label}`).replace(REMAINS, "");

/** The mentions that the servers read. Each chosen one counts as a short name. @param {string} text @param {(name: string) => boolean} isKnown @param {import("./markdown.js").ShownAt} shownAt */
function nameAtomsIn(text, isKnown, shownAt) {
  const masked = spliced(text, chosenIn(text), ({ from, to }) => "@a".padEnd(to - from, END));
  return atomsOf(masked, Infinity, (name) => name[0] !== "#" && isKnown(name), shownAt, true).filter(({ tag }) => tag === "name");
}

/** Every "@" that the servers read as a possible mention. @param {string} text */
const signsIn = (text) => nameAtomsIn(text, () => true, () => ({ ids: [], chars: 1 })).map(({ from }) => from);

/** The user names and display names that were not chosen. @param {string} text @param {(name: string) => boolean} isKnown @param {import("./markdown.js").ShownAt} shownAt */
export function typedAtomsIn(text, isKnown, shownAt) {
  const chosen = new Set(chosenIn(text).map(({ from }) => from));
  return nameAtomsIn(text, isKnown, shownAt).filter(({ from }) => !chosen.has(from));
}

/** The chosen mentions that notify: none in code, in a link or within a word. @param {string} text */
export function mentionsIn(text) {
  const chosen = chosenIn(text);
  const signs = new Set(chosen.length > 0 ? signsIn(text) : []);
  return chosen.filter(({ from }) => signs.has(from));
}

/** The index after the "@" of each mention that was typed, not chosen. @param {string} text */
export function typedMentionsIn(text) {
  const chosen = new Set(chosenIn(text).map(({ from }) => from));
  return signsIn(text).filter((from) => !chosen.has(from)).map((from) => from + 1);
}

/** What the servers get for the text of a field, or for a part of it. @param {string} text */
export function wireOf(text, start = 0, end = text.length) {
  const counting = new Set(mentionsIn(text).map(({ from }) => from - start));
  const part = text.slice(start, end);
  const ranges = chosenIn(part).map((one) => ({ ...one, to: one.to + Number(counting.has(one.from) && part[one.to] === " ") }));
  const whole = spliced(part, ranges, ({ from, to, user, label }) => (counting.has(from) ? `@${user}${part[to - 1] === " " ? SPACE : END}` : `@${label}`));
  return whole.replace(REMAINS, "");
}

/**
 * The text of a field for `text`, in which the exact mentions become chosen ones.
 * @param {string} text @param {(user: string) => string} labelOf
 * @param {{isKnown: (name: string) => boolean, shownAt: import("./markdown.js").ShownAt}} [reading] With it, so does each user name that readers see as a mention.
 */
export function withChosen(text, labelOf, reading = undefined) {
  const markAt = (/** @type {number} */ at) => /^[\u2005\u200a]*/.exec(text.slice(at, at + 2))?.[0] ?? "";
  const isMention = (/** @type {string} */ user, /** @type {number} */ to) => markAt(to) !== "" || reading?.isKnown(user);
  const shownAt = (/** @type {string} */ rest) => (/^[\w-]+[\u2005\u200a]/.test(rest) ? undefined : reading?.shownAt(rest));
  const chosen = chosenIn(text);
  const ranges = atomsOf(text, Infinity, (name) => name[0] !== "#", shownAt, true).flatMap(({ tag, name: user = "", from, to }) => {
    const isUserName = tag === "name" && text.slice(from + 1, to).toLowerCase() === user && !chosen.some((one) => one.from < from && from < one.to);
    return isUserName && isMention(user, to) ? [{ from, to: to + markAt(to).length, user, space: markAt(to).includes(SPACE) ? " " : "" }] : [];
  });
  return spliced(text, ranges, ({ user, space }) => chosenText(user, labelOf(user)) + space);
}

/** `range` with the whole of each chosen mention that it cuts. @param {string} text @param {Range} range @returns {Range} */
export function widened(text, { from, to }) {
  const around = (/** @type {number} */ at) => chosenIn(text).find((one) => one.from < at && at < one.to);
  return { from: around(from)?.from ?? from, to: around(to)?.to ?? to };
}

/** What a key deletes beside a mention: the whole mention, with the spaces and signs up to the caret. @param {string} text @param {number} caret @param {string} inputType @returns {Range | undefined} */
export function deletedAt(text, caret, inputType) {
  const [, unit, way] = /^delete(Content|Word)(Backward|Forward)$/.exec(inputType) ?? [];
  const isNext = (/** @type {number} */ from, /** @type {number} */ to) => from === to || (unit === "Word" && /^[^\p{L}\p{N}\n]+$/u.test(text.slice(from, to)));
  const all = unit ? chosenIn(text) : [];
  const [before, after] = [all.findLast(({ to }) => to <= caret), all.find(({ from }) => from >= caret)];
  if (way === "Backward") return before && isNext(before.to, caret) ? { from: before.from, to: caret } : undefined;
  if (after && isNext(caret, after.from)) return { from: caret, to: after.to };
  // Firefox would delete the invisible start of the mention together with the character before it.
  return after && [...text.slice(caret, after.from)].length === 1 ? { from: caret, to: after.from } : undefined;
}

/** What is left in `text` of the mentions that a deletion at `caret` has cut out of `former`. @param {string} former @param {string} text @param {number} caret @returns {Range | undefined} */
export function remainsOf(former, text, caret) {
  const lost = former.length - text.length;
  if (lost <= 0 || former.slice(0, caret) + former.slice(caret + lost) !== text) return undefined;
  const { from, to } = widened(former, { from: caret, to: caret + lost });
  return to - from > lost ? { from, to: to - lost } : undefined;
}
