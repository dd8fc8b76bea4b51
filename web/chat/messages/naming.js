// Finds the people whom a writer names: it suggests them while the writer types, and asks about a doubtful name before the text is sent.

import { home } from "../model/home.js";
import { isUser, search, searched } from "../model/name_search.js";
import { nameOf, notesOf, people } from "../model/people.js";
import { chat } from "../model/state.js";
import { warn } from "../shell/notice.js";
import { shownOf, spliced, wireOf } from "../text/chosen.js";
import { t, tn } from "../text/language.js";
import { hasPart, isolated } from "../text/text.js";
import { byWords, firstWordOf, fitsOf } from "../text/typed_names.js";
import { Sheet, button } from "../widgets/dialog.js";
import { element, walk } from "../widgets/dom.js";
import { faceOf } from "../widgets/faces.js";
import { replaceRange } from "../widgets/undoable.js";
import { parse, split } from "./commands.js";
import { mentionOf } from "./mention_field.js";
import { decline } from "./missed.js";
import { addresseeIn } from "./typed_mentions.js";

/**
 * @typedef {import("../text/typed_names.js").Fit} Fit @typedef {import("../text/recognition.js").Doubt} Doubt
 * @typedef {import("../model/name_search.js").Search} Search @typedef {import("./mention_field.js").MentionField} MentionField
 */

const SUGGESTED_MAX = 8;
const EVERYBODY = { here: t("everybody who is here now"), channel: t("everybody who has this room") };

// A mention, or the user of a command: up to four words.
const NAMING = /(?:(?<![a-zA-Z0-9\u2068])[@＠]|(?<=^\s*\/(?:msg|dm|invite|kick|op|deop) )(?=\S))((?:[\p{L}\p{M}\p{N}_.'’-]+(?: (?!$)|$)){0,4})$/iu;

/** The users whom the text before the cursor begins to name. Those in the room come first. @type {import("../widgets/suggestions.js").Source} */
export async function userNames(before) {
  const [whole, words = ""] = NAMING.exec(before) ?? [];
  if (whole === undefined || !chat.present) return undefined;
  const typed = words.toLowerCase();
  const { me, isConversation } = chat.present;
  const members = new Set([...chat.present.members, ...(chat.members?.of(chat.present) ?? [])]);
  // After the first word, most texts go on with something else than a name. Then the servers are not asked at each key.
  const [first] = typed.split(" ");
  const result = first === typed ? search(first) : searched(first);
  await result.done;
  if (!result.isComplete && first !== typed) await people.search(typed);
  const found = people.find(typed).filter((one) => !typed.includes(" ") || hasPart(one.display_name ?? "", typed));
  const groups = [...[...home.groups].map(([name, users]) => [name, tn("{{count}} member", "{{count}} members", { count: users.length })]), ...(isConversation ? [] : Object.entries(EVERYBODY))];
  const all = whole === words ? [] : groups.filter(([name]) => name.startsWith(typed)).map(([name, note]) => ({ text: mentionOf(name), label: `@${name}`, note }));
  // After a whole name, Enter sends, unless it is also the beginning of another one.
  const begun = [...found.map(({ name }) => `@${name}`), ...all.map(({ label }) => label)].filter((label) => label.startsWith(`@${typed}`));
  const isWholeGroup = all.some(({ label }) => label === `@${typed}`);
  const isWhole = (isWholeGroup || begun.join() === `@${typed}`) && people.beginningWith(typed).every((name) => name === typed);
  const others = found.filter(({ name }) => name !== me || name === typed);
  others.sort((a, b) => Number(b.name === typed) - Number(a.name === typed) || Number(members.has(b.name)) - Number(members.has(a.name)));
  const items = others.slice(0, SUGGESTED_MAX).map(({ name, display_name: shown }) => ({ text: mentionOf(name), label: shown ?? name, note: shown ? `@${name}` : "", person: name }));
  if (isWholeGroup) return { length: whole.length, isWhole, items: [...all.sort((a, b) => a.label.length - b.label.length), ...items] };
  return { length: whole.length, isWhole, items: [...items.slice(0, SUGGESTED_MAX - Math.min(all.length, SUGGESTED_MAX / 2)), ...all] };
}

/** The search that decides about the person of a command. A user name in small letters needs none. @param {string} text @returns {Search | undefined} */
function addresseeSearch(text) {
  const word = firstWordOf(text.slice(addresseeIn(text)?.start ?? text.length));
  return word === "" || isUser(word) ? undefined : searched(word, true);
}

/**
 * The ways to read "dave types are wrong", if `dave` is a user name and "Dave Types" a display name. None if the display name is written exactly as it is shown.
 * @param {string} words @returns {Fit[]}
 */
function readingsOf(words) {
  const [[first], { names, rest }] = [words.split(/\s/), people.leading(words)];
  const [user, typed] = [first.toLowerCase(), words.slice(0, words.length - rest.length).trimEnd()];
  const isAsShown = first !== user && names.some((name) => people.accounts.get(name)?.display_name === typed);
  const isExact = /^\S+[\u2005\u200a]/.test(words);
  return isUser(user) && typed.length > first.length && !isAsShown && !isExact ? [...names.map((name) => ({ user: name, length: typed.length })), { user, length: first.length }] : [];
}

/** The person of a command is doubtful, unless a user name or a whole and unique display name is given. @param {string} text @param {Search} [result] @returns {Doubt[]} */
function addresseeDoubts(text, result) {
  const place = addresseeIn(text);
  if (!place) return [];
  const [rest, known] = [text.slice(place.start), [...people.accounts.values()]];
  const readings = ["msg", "dm", "kick"].includes(split(text).word ?? "") ? readingsOf(rest) : [];
  const named = readings.length > 0 ? readings : fitsOf(rest, known, (name) => isUser(name) || result?.isGuest === true);
  // A user name may also be the beginning of another person's display name.
  /** @type {string[]} */
  const rivals = named.length > 0 ? [] : (parse(wireOf(text)).rivals ?? []);
  const fitOf = (/** @type {string} */ user) => byWords(rest, known).find((fit) => fit.user === user) ?? { user, length: firstWordOf(rest).length };
  const fits = [...named, ...rivals.map(fitOf).sort((a, b) => b.length - a.length)];
  return fits.length > 0 ? [{ ...place, fits, isAddressee: true }] : [];
}

/** Resolves to the writer's choice, to "typed", or to undefined if the dialog was closed. @param {string} text @param {Doubt} doubt @returns {Promise<Fit | "typed" | undefined>} */
function askWho(text, { start, fits, isAddressee }) {
  const lengths = new Set(fits.map(({ length }) => length));
  const isOnePerson = fits.length > 1 && fits.every(({ user }) => user === fits[0].user);
  const title = isOnePerson ? t("Which text do you want to send?") : t("Who is {{name}}?", { name: isolated(text.slice(start, start + Math.min(...lengths))) });
  const sheet = new Sheet(title);
  const { dialog } = sheet;
  const row = (/** @type {Fit} */ { user, length }, /** @type {number} */ at) => {
    const notes = notesOf(people.accounts.get(user) ?? { name: user });
    // The choice also decides where the text of a command begins.
    const sent = isAddressee && lengths.size > 1 ? element("q", { dir: "auto" }, shownOf(text.slice(start + length)).trim()) : "";
    const name = element("bdi", {}, people.accounts.get(user)?.display_name ?? nameOf(user));
    return element("li", {}, element("button", { type: "button", value: user, onclick: () => dialog.close(`@${at}`) }, faceOf(user), name, element("small", {}, notes), sent));
  };
  dialog.classList.add("who");
  dialog.onkeydown = (event) => walk(event, [...dialog.querySelectorAll(".view button")]);
  // No button has the focus at first, so a writer who types on chooses nobody.
  sheet.show(title, () => [element("ul", { className: "rows" }, ...fits.map(row)), isAddressee ? "" : button(t("Keep the text as typed"), () => dialog.close("typed"))]);
  return new Promise((resolve) => {
    dialog.addEventListener("close", () => resolve(dialog.returnValue === "typed" ? "typed" : fits.find((_, at) => dialog.returnValue === `@${at}`)));
  });
}

/** Asks about each doubt, and puts the chosen names into the field. @param {MentionField} mentions @param {Doubt[]} doubts @returns {Promise<boolean>} whether all were answered */
async function askAbout({ field, typed }, doubts) {
  const text = field.value;
  /** @type {{from: number, to: number, user?: string}[]} Without a user, the choice is a backslash. */
  const choices = typed.highlights.filter(({ isGuess }) => isGuess);
  for (const doubt of doubts) {
    const [{ from, start, isTaken }, choice] = [doubt, await askWho(text, doubt)];
    if (!choice || field.value !== text || !field.checkVisibility()) return false;
    if (choice !== "typed") choices.push({ from, to: start + choice.length, user: choice.user });
    else if (isTaken) choices.push({ from, to: from });
    else decline(text.slice(start));
  }
  const whole = spliced(text, choices.sort((a, b) => a.from - b.from), ({ user }) => (user ? mentionOf(user).trimEnd() : "\\"));
  // What the writer has kept as typed must not become a guess.
  typed.restore([]);
  if (whole !== text) replaceRange(field, { from: 0, to: text.length }, whole);
  return true;
}

/** The text that needs no further question, by its field. @type {WeakMap<HTMLTextAreaElement, string>} */
const settled = new WeakMap();
/** The fields for which a search or a question is open. @type {WeakSet<HTMLTextAreaElement>} */
const waiting = new WeakSet();

/**
 * Makes sure that the writer has seen whom the text of a field names. It asks about each doubtful name, and stops at a guess that was not highlighted yet.
 * @param {MentionField} mentions
 * @returns {true | Promise<boolean>} whether the text can be sent. It is true at once if that takes no search and no question.
 */
export function settleNames(mentions) {
  const { field, typed } = mentions;
  const text = field.value;
  if (waiting.has(field)) return Promise.resolve(false);
  if (settled.get(field) === text) return true;
  const guesses = () => typed.highlights.filter(({ isGuess }) => isGuess).map((guess) => JSON.stringify(guess));
  const [shown, addressee] = [guesses(), addresseeSearch(text)];
  const hasUnseenGuess = () => guesses().some((guess) => !shown.includes(guess));
  const doubts = () => [...addresseeDoubts(text, addressee), ...typed.doubts];
  mentions.draw();
  if (addressee?.isDone !== false && typed.pending.length === 0 && !hasUnseenGuess() && doubts().length === 0) return true;
  const settle = async () => {
    await addressee?.done;
    // The end of a search draws the field again, which may begin a narrower search.
    while (typed.pending.length > 0) await Promise.all(typed.pending.map(({ done }) => done));
    if (field.value !== text || !field.checkVisibility()) return false;
    const isStopped = hasUnseenGuess();
    if (isStopped) warn(t("Nothing was sent, because a name was recognised only now. Check the highlight, and send again."));
    if (isStopped || (doubts().length > 0 && !(await askAbout(mentions, doubts())))) return false;
    settled.set(field, field.value);
    field.addEventListener("input", () => settled.delete(field), { once: true });
    return true;
  };
  waiting.add(field);
  return settle().finally(() => waiting.delete(field));
}
