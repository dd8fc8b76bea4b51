// What the names in a text mean. The servers decide that, and the page remembers their answers.

import { labelOf, titles } from "./directory.js";
import { people } from "./people.js";
import { ask, changed } from "./state.js";

/** @typedef {import("../../protocol.d.ts").Meaning} Meaning The rooms or users that fit. A mention of a display name has its length in code points. */

// A request has at most this many names.
export const ASKED_MAX = 50;
// A title may pass to another room, so a message that is drawn after this time asks again.
const KEPT_MS = 30_000;
const KEPT_MAX = 5000;

/** @param {"room" | "person" | "mention"} of @param {string[]} names @returns {Promise<Meaning[]>} empty if the server refuses */
export const resolve = (of, names) => ask("RESOLVE", { of, names }).then(({ found }) => found, () => []);

class Answers {
  /** Changes when a text may have to be drawn again. */
  version = 0;
  /** @type {Map<string, {at: number, meaning?: Meaning}>} */
  #known = new Map();
  /** @type {string[]} */
  #wanted = [];

  /** @param {"room" | "mention"} of */
  constructor(of) {
    this.of = of;
  }

  /** The last answer for `name`. A missing or old one is requested. @param {string} name */
  get(name) {
    const { at = 0, meaning } = this.#known.get(name) ?? {};
    if (people.isTeam && Date.now() - at > KEPT_MS && (at > 0 || this.#hasSpace())) {
      this.#known.set(name, { at: Date.now(), meaning });
      if (this.#wanted.push(name) === 1) queueMicrotask(() => this.learn(this.#wanted.splice(0)));
    }
    return meaning;
  }

  /** @param {string[]} names */
  async learn(names) {
    for (let first = 0; first < names.length; first += ASKED_MAX) {
      for (const [at, meaning] of (await resolve(this.of, names.slice(first, first + ASKED_MAX))).entries()) {
        const name = names[first + at];
        if (JSON.stringify(this.#known.get(name)?.meaning ?? { ids: [] }) !== JSON.stringify(meaning)) this.version += 1;
        this.#known.set(name, { at: Date.now(), meaning });
      }
      changed();
    }
  }

  forget() {
    this.#known.clear();
  }

  #hasSpace() {
    if (this.#known.size >= KEPT_MAX) for (const [name, { at }] of this.#known) if (Date.now() - at > KEPT_MS) this.#known.delete(name);
    return this.#known.size < KEPT_MAX;
  }
}

/** By the text after an "@". */
export const shownNames = new Answers("mention");
/** By the text after a "#". */
export const roomNames = new Answers("room");

/** The room that "#name" means. Until the servers answer, the titles that the page has decide. @param {string} name in small letters @param {boolean} [mayAsk] */
export function roomNamed(name, mayAsk = true) {
  const [id] = (mayAsk && roomNames.get(name)?.ids) || [];
  return id ?? [...titles.keys()].find((one) => labelOf(one).toLowerCase().replaceAll(" ", "-") === name);
}
