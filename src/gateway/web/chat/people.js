// The people that the page knows, and their names. A member gets the list of all accounts. A guest asks for the names that it meets.

import { Refresher } from "./refresher.js";
import { ask, changed, chat } from "./state.js";

// A request names at most this many users.
const NAMES_MAX = 200;

/** @typedef {{name: string, display_name?: string, role?: string, online?: boolean, disabled?: boolean}} Person */

/** @param {string} text @returns {string} without case, accents and invisible characters */
const folded = (text) => text.normalize("NFKD").replace(/[\p{M}\p{Default_Ignorable_Code_Point}]/gu, "").toLowerCase().trim();

class People {
  /** Whether the servers have display names, and so edits, reactions and threads. */
  isTeam = false;
  /** Whether all accounts are known. */
  isComplete = false;
  /** Changes whenever a name does. */
  version = 0;
  /** The accounts by user name. @type {Map<string, Person>} */
  accounts = new Map();
  refresher = new Refresher(() => this.#load());
  // All user names that were shown, also those of guests.
  #met = new Set();
  // The users that a folded name can mean.
  #bearers = new Map();

  /** The session has ended. A request that it left is never answered, so the refresher is replaced. */
  forget() {
    this.refresher.stop();
    this.refresher = new Refresher(() => this.#load());
    Object.assign(this, { isTeam: false, isComplete: false, version: this.version + 1, accounts: new Map() });
    this.#met.clear();
    this.#bearers.clear();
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
    return this.accounts.has(name) || this.#met.has(name);
  }

  /** The users whose names contain `typed`. Those with a word that begins so come first. @param {string} typed @returns {Person[]} */
  find(typed) {
    const wanted = folded(typed);
    const present = [...chat.rooms.values()].flatMap((room) => [...room.members]);
    const names = new Set([...this.accounts.keys(), ...present]);
    const found = [...names].map((name) => {
      const person = this.accounts.get(name) ?? { name, online: true };
      const text = ` ${folded(person.display_name ?? name)} ${name}`;
      return { person, text, rank: text.includes(` ${wanted}`) ? 0 : 1 };
    });
    return found
      .filter(({ person, text }) => !person.disabled && text.includes(wanted))
      .sort((a, b) => a.rank - b.rank || a.text.localeCompare(b.text))
      .map(({ person }) => person);
  }

  #meet(name) {
    if (this.#met.has(name)) return;
    this.#met.add(name);
    if (this.accounts.has(name)) return;
    this.#bear(name, name);
    this.version += 1;
    if (this.isTeam && !this.isComplete) this.refresher.soon();
    changed();
  }

  #bear(shown, name) {
    const key = folded(shown);
    this.#bearers.set(key, (this.#bearers.get(key) ?? new Set()).add(name));
  }

  async #load() {
    if (chat.session.design === "ring") return;
    const all = chat.session.hasAccount ? await this.#askAll().catch(() => undefined) : undefined;
    const found = all ?? (await this.#askMet().catch(() => undefined));
    if (!found) return;
    const names = () => JSON.stringify([...this.accounts.values()].map((person) => [person.name, person.display_name]));
    const before = names();
    Object.assign(this, { isTeam: true, isComplete: all !== undefined, accounts: new Map(found.map((person) => [person.name, person])) });
    chat.role = this.accounts.get(chat.session.name)?.role ?? chat.role;
    if (names() !== before) this.version += 1;
    this.#bearers.clear();
    for (const name of [...this.#met, ...this.accounts.keys()]) this.#bear(name, name);
    for (const { name, display_name: shown } of found) if (shown) this.#bear(shown, name);
    changed();
  }

  async #askAll() {
    const found = [];
    let after;
    do {
      const page = await ask("PEOPLE", after && { after });
      found.push(...(page.people ?? []));
      after = page.next;
    } while (after);
    return found;
  }

  async #askMet() {
    const names = [...new Set([chat.session.name, ...this.#met])];
    const found = [];
    while (names.length > 0) found.push(...((await ask("PEOPLE", { names: names.splice(0, NAMES_MAX) })).people ?? []));
    return found;
  }
}

export const people = new People();

/** @param {string} name a user name @returns {string} */
export const nameOf = (name) => people.nameOf(name);
