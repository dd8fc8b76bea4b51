// Searches the servers for the people whom a typed word can name, and remembers for which words the page knows all of those people.

import { isGroup } from "./home.js";
import { people } from "./people.js";
import { ask, chat } from "./state.js";
import { folded, isName } from "../text/text.js";

/** @typedef {{at: number, done: Promise<void>, isDone: boolean, isComplete: boolean, isGuest: boolean}} Search */

// How long the result of a search counts, and how long sending waits for one.
const FRESH_MS = 60_000;
const WAIT_MS = 3000;

/** By the user and the word. @type {Map<string, Search>} */
const searches = new Map();
/** The keys of the searches whose last answer had no further page. @type {Set<string>} */
const completed = new Set();

/** @param {string} word @param {boolean} isAddressee */
const keyOf = (word, isAddressee) => `${chat.session?.name} ${isAddressee} ${folded(word)}`;

/** The keys of the searches for each beginning of `word`. Such a search also finds the people with the whole word. @param {string} word */
const widerKeysOf = (word) => Array.from({ length: word.length + 1 }, (_, length) => keyOf(word.slice(0, length), false));

/** @param {Search | undefined} result @returns {result is Search} */
const isFresh = (result) => result !== undefined && performance.now() - result.at <= FRESH_MS;

/** Loads the people whose names contain `word`. A private message may also be meant for a guest of that name. @param {string} word @param {boolean} [isAddressee] @returns {Search} */
export function search(word, isAddressee = false) {
  for (const [key, result] of searches) if (!isFresh(result)) searches.delete(key);
  const [key, name] = [keyOf(word, isAddressee), word.toLowerCase()];
  const running = searches.get(key);
  if (running?.isDone === false) return running;
  const { hasMembers, isOnline } = chat.session ?? {};
  /** @type {Search} */
  const made = { at: performance.now(), done: Promise.resolve(), isDone: !hasMembers || !isOnline, isComplete: false, isGuest: false };
  if (made.isDone) return made;
  const answers = Promise.all([ask("ROSTER", { query: word }), isAddressee && isName(name) ? ask("USERS", { names: [name] }) : undefined]).then(([page, online]) => {
    people.add(page.people ?? []);
    Object.assign(made, { isComplete: !page.next, isGuest: Boolean(online?.users?.length) });
    if (made.isComplete) completed.add(key);
    else completed.delete(key);
  });
  made.done = Promise.race([answers.catch(() => {}), new Promise((resolve) => setTimeout(resolve, WAIT_MS))]).then(() => {
    made.isDone = true;
  });
  searches.set(key, made);
  return made;
}

/** A recent search that answers for `word`, or a new one. @param {string} word @param {boolean} [isAddressee] @returns {Search} */
export function searched(word, isAddressee = false) {
  const wider = isAddressee ? [] : widerKeysOf(word).map((key) => searches.get(key)).filter((result) => result?.isComplete);
  return [...wider, searches.get(keyOf(word, isAddressee))].find(isFresh) ?? search(word, isAddressee);
}

/** Whether the page has loaded everybody who is called `name`. @param {string} name */
export const knowsAllCalled = (name) => chat.session?.isOnline === true && widerKeysOf(name).some((key) => completed.has(key));

/** Whether `name` is the user name of an account, of a group, or of a guest in one of the user's rooms. @param {string} name */
export const isUser = (name) => people.accounts.has(name) || isGroup(name) || [...chat.rooms.values()].some(({ members }) => members.has(name));

/** The session has ended, and the page has forgotten its people. */
export function forgetSearches() {
  searches.clear();
  completed.clear();
}
