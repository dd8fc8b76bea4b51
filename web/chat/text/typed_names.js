// Whom a typed name can mean. The servers know user names and whole display names (src/domain/shown_names.rs). A writer also uses a part of a name.

import { spellings } from "./text.js";

/**
 * @typedef {import("../../protocol.d.ts").Person} Person
 * @typedef {{user: string, length: number, isUnsure?: boolean}} Fit A user, and how much of the text names that user. An unsure fit is never a guess.
 */

// The most characters of a display name in a mention.
const LENGTH_MAX = 64;
// A name cannot end before the rest of a word or of an address. Scripts without spaces between their words go on directly, as in @山田さん.
const IN_SPACED_WORD = /^[\-_.@]?[[\p{L}\p{M}\p{N}]&&[\0-\u0dff\u1e00-\u1fff]]/v;
// Nor can a part of a name end before the rest of a path, a call or an assignment.
const IN_CODE = /^(?:[([{<=\\$#]|\/(?![@＠\s])|(?:::?|[+&|]|->)[\w$])/;
const SPACED_WORD = /^[[\p{L}\p{M}\p{N}]&&[\0-\u0dff\u1e00-\u1fff]]+(?:[\-_][[\p{L}\p{M}\p{N}]&&[\0-\u0dff\u1e00-\u1fff]]+)*/v;
// The scripts in which a family name and a given name are written as one word.
const UNSPACED_NAME = /^[\p{sc=Han}\p{sc=Hangul}]+/u;

/** Names with the same key are the same for the servers. @param {string} name */
const keyOf = (name) => name.normalize("NFD").toLowerCase().replace(/[ .\u00a0\u3000]/g, "-").replaceAll("’", "'");

/** @param {string} text */
export const firstWordOf = (text) => (SPACED_WORD.exec(text.slice(0, LENGTH_MAX)) ?? /^[\p{L}\p{M}\p{N}]+/u.exec(text.slice(0, LENGTH_MAX)))?.[0] ?? "";

/** What to search for to find the people whom the start of `text` can name. Without spaces, a name may end after any letter. @param {string} text @returns {string[]} the shortest first */
export function searchWordsOf(text) {
  const word = firstWordOf(text);
  return SPACED_WORD.test(word) ? [word] : [...word].slice(0, 2).map((_, last, letters) => letters.slice(0, last + 1).join(""));
}

/** The beginnings of `text` that can be a name, the longest first. @param {string} text */
function beginningsOf(text) {
  const [line] = text.slice(0, LENGTH_MAX).split(/[\n\u2005\u200a]/);
  return Array.from({ length: line.length }, (_, cut) => line.slice(0, line.length - cut)).filter((name) => /\S$/.test(name) && !IN_SPACED_WORD.test(text.slice(name.length, name.length + 3)));
}

/** Those of `people` whose whole display name `text` begins with. @param {string} text @param {Person[]} people @returns {Fit[]} */
function byWholeName(text, people) {
  const keys = people.map(({ display_name: shown = "" }) => keyOf(shown));
  const typed = beginningsOf(text).find((name) => keys.includes(keyOf(name)));
  const bearers = typed ? people.filter((_, at) => keys[at] === keyOf(typed)) : [];
  const active = bearers.filter(({ disabled }) => !disabled);
  return (active.length > 0 ? active : bearers.slice(0, 1)).map(({ name }) => ({ user: name, length: typed?.length ?? 0 }));
}

/**
 * The display name at the start of `text`, as the servers read it: a user name of the same length takes precedence.
 * @param {string} text @param {Person[]} people @param {(name: string) => boolean} isUser @returns {{ids: string[], chars: number} | undefined}
 */
export function shownNameAt(text, people, isUser) {
  const [word, whole] = [firstWordOf(text), byWholeName(text, people)];
  if (whole.length === 0 || (whole[0].length <= word.length && isUser(word.normalize("NFKC").toLowerCase()))) return undefined;
  return { ids: whole.map(({ user }) => user), chars: [...text.slice(0, whole[0].length)].length };
}

/** Everybody with whose words `text` begins, in any spelling: a first name, a last name, or several. @param {string} text @param {Person[]} people @returns {Fit[]} */
export function byWords(text, people) {
  const spaced = (/** @type {string} */ name) => ` ${name.replace(/[\s.,()-]+/g, " ").replaceAll("’", "'").trim()} `;
  const typed = beginningsOf(text).filter((name) => /[\p{L}\p{M}\p{N}]$/u.test(name) && !/[,()]|\. /.test(name) && !IN_CODE.test(text.slice(name.length, name.length + 3)));
  const wanted = typed.map((name) => spaced(spellings(name)[0]));
  return people.filter(({ disabled }) => !disabled).flatMap(({ name, display_name: shown = "" }) => {
    const names = spellings(shown).map(spaced);
    const at = wanted.findIndex((words) => names.some((spelling) => spelling.includes(words)));
    return at < 0 ? [] : [{ user: name, length: typed[at].length }];
  });
}

/** A name such as 佐藤花子 does not show where its parts end. So any beginning or end of it fits, but one letter only as a whole word. @param {string} text @param {Person[]} people @returns {Fit[]} */
function byEdges(text, people) {
  const [word = ""] = UNSPACED_NAME.exec(text) ?? [];
  const typed = beginningsOf(word).filter((part) => part === word || [...part].length > 1);
  return people.flatMap(({ name, display_name: shown = "", disabled }) => {
    const part = !disabled && !/\s/.test(shown) && typed.find((one) => shown.startsWith(one) || shown.endsWith(one));
    return part ? [{ user: name, length: part.length, isUnsure: true }] : [];
  });
}

/**
 * The people whom the name at the start of `text` can mean. Empty if nobody fits, or if the servers find the one person by themselves.
 * @param {string} text @param {Person[]} people @param {(name: string) => boolean} isUser also for groups @returns {Fit[]}
 */
export function fitsOf(text, people, isUser) {
  const [word, whole] = [firstWordOf(text), byWholeName(text, people)];
  const isUserName = isUser(word.normalize("NFKC").toLowerCase());
  if (whole.length > 1 && !(isUserName && whole[0].length <= word.length)) return whole;
  if (/^[\w-]+[\u2005\u200a]/.test(text) || whole[0]?.length > word.length || isUser(word)) return [];
  const sure = byWords(text, people);
  const fits = [...sure, ...(whole.length > 0 ? [] : byEdges(text, people).filter(({ user }) => !sure.some((fit) => fit.user === user)))];
  const longest = Math.max(0, ...fits.map(({ length }) => length));
  const best = fits.filter(({ length }) => length === longest);
  if (whole.length === 0 && !isUserName) return best;
  // The servers would take "@Anna" for the account "anna", although other people have that first name.
  const found = people.find(({ name }) => name === (isUserName ? word.normalize("NFKC").toLowerCase() : whole[0].user));
  if (!found || found.disabled || best.every(({ user }) => user === found.name)) return [];
  return best.some(({ user }) => user === found.name) ? best : [...best, { user: found.name, length: isUserName ? word.length : whole[0].length }];
}
