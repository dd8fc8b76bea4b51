// The people that the page knows, and their names. It asks for the names that it meets, and for those that match what the user types.

import { Refresher } from "./refresher.js";
import { ask, changed, chat } from "./state.js";
import { t } from "../text/language.js";
import { folded, isName, spellings } from "../text/text.js";

// A request names at most this many users.
const NAMES_MAX = 200;
/** @type {Record<string, string>} */
const ROLES = { admin: t("admin"), moderator: t("moderator") };

/** @typedef {import("../../protocol.d.ts").Person} Person */

class People {
  /** Whether the design has display names, and so edits, reactions and threads. `ring` has none. */
  isTeam = false;
  /** Changes whenever a name does. */
  version = 0;
  /** The accounts by user name. @type {Map<string, Person>} */
  accounts = new Map();
  refresher = new Refresher(() => this.#load());
  // All user names that were shown, also those of guests.
  #met = new Set();
  // The names that may be those of accounts, and those of them for which the answer is current.
  #wanted = new Set();
  #current = new Set();
  // The users that a folded name can mean.
  #bearers = new Map();

  /** The session has ended. A request that it left is never answered, so the refresher is replaced. */
  forget() {
    this.refresher.stop();
    this.refresher = new Refresher(() => this.#load());
    Object.assign(this, { isTeam: false, version: this.version + 1, accounts: new Map() });
    for (const known of [this.#met, this.#wanted, this.#current, this.#bearers]) known.clear();
  }

  /** Whether the user is a restricted guest. */
  get isRestricted() {
    return this.accounts.get(chat.session.name)?.restricted === true;
  }

  /** Display names or roles may have changed: those of the users with these `names`, or those of anybody. @param {string[]} [names] */
  outdated(names) {
    for (const name of names ?? [...this.#current]) this.#current.delete(name);
    this.refresher.soon();
  }

  /** Resolves when the display names of these users are known, or refused. @param {string[]} names */
  async learn(names) {
    const missing = [...new Set(names)].filter((name) => name && !this.#current.has(name));
    while (missing.length > 0 && chat.session.design !== "ring") {
      const asked = missing.splice(0, NAMES_MAX);
      const answer = await ask("PEOPLE", { names: asked }).catch(() => undefined);
      if (!answer) return;
      this.isTeam = true;
      this.add(answer.people ?? [], asked);
    }
  }

  /** Loads the first people that match, for `find`. @param {string} query @returns {Promise<boolean>} whether there are more */
  async search(query) {
    if (!chat.session.hasMembers || !chat.session.isOnline) return false;
    const page = await ask("ROSTER", { query }).catch(() => ({}));
    this.add(page.people ?? []);
    return Boolean(page.next);
  }

  /** Takes an answer. @param {Person[]} found @param {string[]} [asked] the others of these have no account */
  add(found, asked = found.map(({ name }) => name)) {
    const names = () => JSON.stringify(asked.map((name) => this.accounts.has(name) && [this.accounts.get(name).display_name, this.accounts.get(name).since, markOf(name)]));
    const before = names();
    for (const name of asked) {
      this.accounts.delete(name);
      this.#current.add(name);
    }
    for (const person of found) this.accounts.set(person.name, person);
    if (asked.includes(chat.session.name)) chat.role = this.accounts.get(chat.session.name)?.role ?? chat.role;
    changed();
    if (names() === before) return;
    this.version += 1;
    this.#bearers.clear();
    for (const name of [...this.#met, ...this.accounts.keys()]) this.#bear(name, name);
    for (const { name, display_name: shown } of this.accounts.values()) if (shown) this.#bear(shown, name);
  }

  /** The display name, with the user name if it could be taken for somebody else's. @param {string} name */
  nameOf(name) {
    this.#meet(name);
    const shown = this.accounts.get(name)?.display_name;
    if (!shown) return name;
    return this.#bearers.get(folded(shown)).size > 1 ? `${shown} (@${name})` : shown;
  }

  /** @param {string} name */
  knows(name) {
    if (isName(name)) this.#want(name);
    return this.accounts.has(name) || this.#met.has(name);
  }

  /** The users whose names contain `typed`. Those with a word that begins so come first. @param {string} typed @returns {Person[]} */
  find(typed) {
    const wanted = folded(typed);
    const present = [...chat.rooms.values()].flatMap((room) => [...room.members]);
    const names = new Set([...this.accounts.keys(), ...present]);
    const found = [...names].map((name) => {
      const person = this.accounts.get(name) ?? { name, online: true };
      const text = ` ${spellings(person.display_name ?? name).join(` ${name}\n `)} ${name}`;
      return { person, text, rank: text.includes(` ${wanted}`) ? 0 : 1 };
    });
    return found
      .filter(({ person, text }) => !person.disabled && text.includes(wanted))
      .sort((a, b) => a.rank - b.rank || a.text.localeCompare(b.text))
      .map(({ person }) => person);
  }

  /** The known users with the longest display name that `words` begin with, and what follows it. @param {string} words */
  leading(words) {
    const fits = ({ display_name: shown }) => shown && folded(words.slice(0, shown.length)) === folded(shown) && !words[shown.length]?.trim();
    const found = [...this.accounts.values()].filter((one) => !one.disabled && fits(one));
    const length = Math.max(0, ...found.map((one) => one.display_name.length));
    return { names: found.filter((one) => one.display_name.length === length).map(({ name }) => name), rest: words.slice(length).trimStart() };
  }

  /** The users whose display name has more words after `words`. @param {string} words @returns {string[]} */
  beginningWith(words) {
    return [...this.accounts.values()].filter((one) => folded(one.display_name ?? "").startsWith(`${folded(words)} `)).map(({ name }) => name);
  }

  #meet(name) {
    if (this.#met.has(name)) return;
    this.#met.add(name);
    this.#want(name);
    if (this.accounts.has(name)) return;
    this.#bear(name, name);
    this.version += 1;
    changed();
  }

  #want(name) {
    if (!this.#wanted.has(name)) this.refresher.soon();
    this.#wanted.add(name);
  }

  #bear(shown, name) {
    const key = folded(shown);
    this.#bearers.set(key, (this.#bearers.get(key) ?? new Set()).add(name));
  }

  async #load() {
    const { session } = chat;
    if (session?.design) await this.learn([session.name, ...this.#wanted, ...this.accounts.keys()]);
  }
}

export const people = new People();

/** @param {string} name a user name @returns {string} */
export const nameOf = (name) => people.nameOf(name);

/** What somebody who writes to the user `name` should know, if anything. @param {string} name */
export function markOf(name) {
  const { disabled, restricted, bot } = people.accounts.get(name) ?? {};
  return disabled ? t("disabled account") : restricted ? t("restricted guest") : bot ? t("bot") : "";
}

/** @param {Person} person @returns {string} the user name, an unusual role, and presence */
export const notesOf = ({ name, role, online }) => [`@${name}`, markOf(name) || (role !== "member" && (ROLES[role] ?? role)), online && t("online")].filter(Boolean).join(" · ");
