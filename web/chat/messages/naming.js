// Finds the people whom a writer names: it suggests them while the writer types, and turns a typed name into a chosen one before the text is sent.

import { home } from "../model/home.js";
import { ASKED_MAX } from "../model/names.js";
import { nameOf, notesOf, people } from "../model/people.js";
import { ask, chat } from "../model/state.js";
import { typedMentionsIn, wireOf } from "../text/chosen.js";
import { t, tn } from "../text/language.js";
import { folded, hasPart, isName, isolated } from "../text/text.js";
import { byWords, firstWordOf, fitsOf } from "../text/typed_names.js";
import { Sheet, button } from "../widgets/dialog.js";
import { element, walk } from "../widgets/dom.js";
import { faceOf } from "../widgets/faces.js";
import { replaceRange } from "../widgets/undoable.js";
import { parse, split } from "./commands.js";
import { isGroup, mentionOf } from "./mention_field.js";

/**
 * @typedef {import("../text/typed_names.js").Fit} Fit
 * @typedef {{from: number, start: number, isAddressee: boolean}} Place A typed name begins at `start`, and its "@" at `from`. An addressee is the person of a command.
 * @typedef {{at: number, done: Promise<void>, isDone: boolean, isComplete: boolean, isGuest: boolean}} Search
 */

const SUGGESTED_MAX = 8;
const EVERYBODY = { here: t("everybody who is here now"), channel: t("everybody who has this room") };
// How long the result of a search counts, and how long sending waits for one.
const FRESH_MS = 60_000;
const WAIT_MS = 3000;

// A mention, or the user of a command: up to four words.
const NAMING = /(?:(?<![a-zA-Z0-9\u2068])[@＠]|(?<=^\s*\/(?:msg|invite|kick|op|deop) )(?=\S))((?:[\p{L}\p{M}\p{N}_.'’-]+(?: (?!$)|$)){0,4})$/iu;
const BEFORE_ADDRESSEE = /^(\s*[/／](?:msg|invite|kick|op|deop)\s+)[@＠]?(?=[\p{L}\p{N}])/iu;

/** By the user and the word. @type {Map<string, Search>} */
const searches = new Map();
/** @param {string} word @param {boolean} isAddressee */
const keyOf = (word, isAddressee) => `${chat.session?.name} ${isAddressee} ${folded(word)}`;

/** Loads the people whose names contain `word`. A private message may also be meant for a guest of that name. @param {string} word @param {boolean} [isAddressee] */
function search(word, isAddressee = false) {
  for (const [key, { at }] of searches) if (performance.now() - at > FRESH_MS) searches.delete(key);
  const { hasMembers, isOnline } = chat.session ?? {};
  /** @type {Search} */
  const made = { at: performance.now(), done: Promise.resolve(), isDone: !hasMembers || !isOnline, isComplete: people.isComplete, isGuest: false };
  if (made.isDone) return made;
  const name = word.toLowerCase();
  const answers = Promise.all([ask("ROSTER", { query: word }), isAddressee && isName(name) ? ask("USERS", { names: [name] }) : undefined]).then(([page, online]) => {
    people.add(page.people ?? []);
    Object.assign(made, { isComplete: !page.next, isGuest: online?.users?.length > 0 });
  });
  made.done = Promise.race([answers.catch(() => {}), new Promise((resolve) => setTimeout(resolve, WAIT_MS))]).then(() => {
    made.isDone = true;
  });
  searches.set(keyOf(word, isAddressee), made);
  return made;
}

/** The last search for `word`, or a new one. @param {string} word @param {boolean} [isAddressee] */
function searched(word, isAddressee = false) {
  const last = searches.get(keyOf(word, isAddressee));
  return last && performance.now() - last.at <= FRESH_MS ? last : search(word, isAddressee);
}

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
  if ((isWholeGroup || begun.join() === `@${typed}`) && people.beginningWith(typed).every((name) => name === typed)) return undefined;
  const others = found.filter(({ name }) => name !== me || name === typed);
  others.sort((a, b) => Number(b.name === typed) - Number(a.name === typed) || Number(members.has(b.name)) - Number(members.has(a.name)));
  const items = others.slice(0, SUGGESTED_MAX).map(({ name, display_name: shown }) => ({ text: mentionOf(name), label: shown ?? name, note: shown ? `@${name}` : "", person: name }));
  if (isWholeGroup) return { length: whole.length, items: [...all.sort((a, b) => a.label.length - b.label.length), ...items] };
  return { length: whole.length, items: [...items.slice(0, SUGGESTED_MAX - Math.min(all.length, SUGGESTED_MAX / 2)), ...all] };
}

/** @param {string} name */
const isUser = (name) => people.accounts.has(name) || isGroup(name) || [...chat.rooms.values()].some(({ members }) => members.has(name));

/** The typed names of a text. The words of most commands are no message, and stay as they are. @param {string} text @returns {Place[]} */
function placesIn(text) {
  const { word } = split(text);
  const [head, command = ""] = (word && !home.commands.has(word) && BEFORE_ADDRESSEE.exec(text)) || [];
  const starts = [undefined, "me", "msg"].includes(word) ? typedMentionsIn(text).filter((start) => start > (head?.length ?? 0)) : [];
  const mentions = starts.slice(0, ASKED_MAX).map((start) => ({ from: start - 1, start, isAddressee: false }));
  return head ? [{ from: command.length, start: head.length, isAddressee: true }, ...mentions] : mentions;
}

/** The search that decides about a name. A user name in small letters needs none. @param {string} text @param {Place} place */
function searchFor(text, { start, isAddressee }) {
  const word = firstWordOf(text.slice(start));
  return word === "" || isUser(word) ? undefined : searched(word, isAddressee);
}

/** @param {string} text @param {Place} place @param {Search} [result] @returns {Fit[]} */
function fitsAt(text, { start, isAddressee }, result) {
  const [rest, known] = [text.slice(start), [...people.accounts.values()]];
  const fits = fitsOf(rest, known, (name) => isUser(name) || result?.isGuest === true);
  // After a command, a user name may also be the beginning of another person's display name.
  /** @type {string[] | undefined} */
  const rivals = isAddressee && fits.length === 0 ? parse(wireOf(text)).rivals : undefined;
  const fitOf = (/** @type {string} */ user) => byWords(rest, known).find((fit) => fit.user === user) ?? { user, length: firstWordOf(rest).length };
  return rivals?.map(fitOf).sort((a, b) => b.length - a.length) ?? fits;
}

/** Resolves to the writer's choice, to "typed", or to undefined if the dialog was closed. @param {string} name @param {Fit[]} fits @param {boolean} mayStay @returns {Promise<Fit | "typed" | undefined>} */
function askWho(name, fits, mayStay) {
  const title = t("Who is {{name}}?", { name: isolated(name) });
  const sheet = new Sheet(title);
  const { dialog } = sheet;
  const row = (/** @type {Fit} */ { user }) => {
    const notes = notesOf(people.accounts.get(user) ?? { name: user });
    return element("li", {}, element("button", { type: "button", value: user, onclick: () => dialog.close(`@${user}`) }, faceOf(user), element("bdi", {}, people.accounts.get(user)?.display_name ?? nameOf(user)), element("small", {}, notes)));
  };
  dialog.classList.add("who");
  dialog.onkeydown = (event) => walk(event, [...dialog.querySelectorAll(".view button")]);
  // No button has the focus at first, so a writer who types on chooses nobody.
  sheet.show(title, () => [element("ul", { className: "rows" }, ...fits.map(row)), mayStay ? button(t("Keep the text as typed"), () => dialog.close("typed")) : ""]);
  return new Promise((resolve) => {
    dialog.addEventListener("close", () => resolve(dialog.returnValue === "typed" ? "typed" : fits.find(({ user }) => dialog.returnValue === `@${user}`)));
  });
}

/** Replaces typed names by chosen ones, from the last to the first, so that no place moves. @param {HTMLTextAreaElement} field @param {string} text @param {[Place, Fit][]} choices */
function choose(field, text, choices) {
  let whole = text;
  for (const [{ from, start }, { user, length }] of choices.toReversed()) whole = whole.slice(0, from) + mentionOf(user).trimEnd() + whole.slice(start + length);
  if (whole !== text) replaceRange(field, { from: 0, to: text.length }, whole);
}

/** The text that needs no further question, by its field. @type {WeakMap<HTMLTextAreaElement, string>} */
const settled = new WeakMap();
/** The fields for which a search or a question is open. @type {WeakSet<HTMLTextAreaElement>} */
const waiting = new WeakSet();

/**
 * Turns each typed name of `field` that fits one person into a chosen mention, and asks the writer if several fit. So it does if the page
 * cannot know that no other person fits, for example offline.
 * @param {HTMLTextAreaElement} field
 * @returns {true | Promise<boolean>} whether the text can be sent. It is true at once if that takes no search and no question.
 */
export function settleNames(field) {
  const text = field.value;
  if (waiting.has(field)) return Promise.resolve(false);
  if (settled.get(field) === text) return true;
  const places = placesIn(text).map((place) => ({ place, result: searchFor(text, place) }));
  const meanings = () => places.map(({ place, result }) => ({ place, fits: fitsAt(text, place, result), isSure: result?.isComplete === true })).filter(({ fits }) => fits.length > 0);
  const isClear = (/** @type {{fits: Fit[], isSure: boolean}} */ { fits, isSure }) => fits.length === 1 && isSure;
  if (places.every(({ result }) => result?.isDone !== false) && meanings().every(isClear)) {
    choose(field, text, meanings().map(({ place, fits }) => [place, fits[0]]));
    return true;
  }
  const askAll = async () => {
    await Promise.all(places.map(({ result }) => result?.done));
    /** @type {[Place, Fit][]} */
    const choices = [];
    for (const meaning of meanings()) {
      const { place, fits } = meaning;
      if (field.value !== text || !field.checkVisibility()) return false;
      const name = text.slice(place.start, place.start + Math.min(...fits.map(({ length }) => length)));
      const choice = isClear(meaning) ? fits[0] : await askWho(name, fits, !place.isAddressee);
      if (!choice) return false;
      if (choice !== "typed") choices.push([place, choice]);
    }
    if (field.value !== text) return false;
    choose(field, text, choices);
    settled.set(field, field.value);
    field.addEventListener("input", () => settled.delete(field), { once: true });
    return true;
  };
  waiting.add(field);
  return askAll().finally(() => waiting.delete(field));
}
