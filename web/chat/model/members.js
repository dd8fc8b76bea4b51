// The members of the open room, in pages, and the presence of those that are shown.
//
// Guests and the design `ring` have no members. There a room has the users who are in it now.

import { people } from "./people.js";
import * as questions from "../session/questions.js";
import { Refresher } from "./refresher.js";
import { act, ask, changed, chat } from "./state.js";

const WATCHED_MAX = 500;
const GUESTS_MAX = 50;

/**
 * @typedef {import("./rooms.js").Room} Room
 * @typedef {object} Shown
 * @property {string[]} here
 * @property {string[]} absent
 * @property {Map<string, string>} away the reasons
 * @property {number} count
 * @property {number} more how many are left out
 * @property {() => void} [showMore]
 */

export class Members {
  refresher = new Refresher(() => this.#load());
  // The open room with its number of members, when they were requested.
  #asked = "";
  #pages = 1;
  /** @type {{room?: Room, names: string[], next?: string}} */
  #loaded = { names: [] };
  /** The members that the list shows while the user searches it. @type {{query: string, names: string[], next?: string} | undefined} */
  #found;
  /** The text of AWAY, which is mostly empty, or false for a user who is offline. @type {Map<string, string | false>} */
  #presence = new Map();
  /** @type {Map<string, import("./home.js").Card>} */
  #cards = new Map();
  /** The users who have been drawn since the last frame, also as senders and in the sidebar. @type {Set<string>} */
  #drawn = new Set();
  /** The names whose presence this connection reports. Undefined until `watchAnew`. @type {string | undefined} */
  #watched;

  /** The card of a user who is being drawn. It is kept current for as long as that goes on. @param {string} name */
  cardOf(name) {
    if (!this.#cards.has(name)) {
      this.#cards.set(name, {});
      changed();
    }
    this.#drawn.add(name);
    return this.#cards.get(name);
  }

  /** @param {string} name */
  isOnline(name) {
    return typeof this.#presence.get(name) === "string";
  }

  /** The loaded members of `room`. @param {Room} room @returns {string[]} */
  of(room) {
    if (room.isPrivate) return [...new Set([room.me, room.name])];
    if (room.isGroup) return room.listing.invited ?? [];
    return room === this.#loaded.room ? this.#loaded.names : [];
  }

  /** What the list shows of the open `room`. It requests what is missing for that. @param {Room} room @returns {Shown} */
  show(room) {
    const { members, moreMembers, away } = room;
    if (!chat.session?.hasMembers) {
      this.#asked = "";
      return { here: [...members], absent: moreMembers > 0 ? [] : room.absent(), away, count: members.size + moreMembers, more: moreMembers };
    }
    const asked = `${room.id} ${room.listing?.members}`;
    if (asked !== this.#asked && chat.roster?.isKept !== undefined) {
      this.#asked = asked;
      this.refresher.now();
    }
    const found = this.#found;
    const names = found?.names ?? this.of(room);
    const guests = found ? [] : [...members].filter((name) => !names.includes(name)).slice(0, GUESTS_MAX);
    if (this.#watched !== undefined) this.#watch([...new Set([...this.#drawn, ...guests, ...names.toReversed()])].slice(0, WATCHED_MAX).sort());
    this.#drawn.clear();
    const absent = names.filter((name) => name !== room.me && typeof this.#presence.get(name) !== "string");
    const here = [...names.filter((name) => !absent.includes(name)), ...guests.filter((name) => this.#presence.get(name) !== false)];
    const reasons = new Map(here.map((name) => [name, this.#presence.get(name) || ""]));
    const more = room === this.#loaded.room && (found ?? this.#loaded).next ? Math.max(1, (room.listing?.members ?? 0) - names.length) : 0;
    const showMore = () => {
      if (found) this.search(found.query, found.next);
      else {
        this.#pages += 1;
        this.refresher.now();
      }
    };
    const count = found ? (room.listing?.members ?? 0) : here.length + absent.filter((name) => !people.accounts.get(name)?.disabled).length + more;
    return { here, absent, away: new Map([...reasons].filter(([, text]) => text)), count, more, showMore };
  }

  /** Narrows the list to the members that match `query`. An empty one ends the search. @param {string} query @param {string} [after] continues it */
  async search(query, after) {
    const earlier = this.#found?.names ?? [];
    const found = query ? { query, names: earlier } : undefined;
    this.#found = found;
    if (!found) return;
    /** @type {Partial<import("../../protocol.d.ts").People>} */
    const page = await ask("ROSTER", { query, after }, chat.present?.id).catch(() => ({}));
    Object.assign(found, { names: [...(after ? earlier : []), ...this.#learnPeople(page.people ?? [])], next: page.next });
  }

  /** @param {import("./people.js").Person[]} found @returns {string[]} their names */
  #learnPeople(found) {
    people.add(found);
    for (const { name, online } of found) if (!this.#presence.has(name)) this.#presence.set(name, online ? "" : false);
    return found.map(({ name }) => name);
  }

  /** A new connection reports nobody's presence. */
  watchAnew() {
    const names = this.#watched ? this.#watched.split(",") : [];
    this.#watched = undefined;
    if (chat.session?.hasAccount) this.#watch(names);
  }

  /** @param {{online?: Record<string, string>, offline?: string[], cards?: Record<string, object>}} presence */
  learn({ online = {}, offline = [], cards = {} }) {
    for (const name of [...Object.keys(online), ...offline]) this.#cards.set(name, Object.hasOwn(cards, name) ? cards[name] : {});
    for (const [name, text] of Object.entries(online)) this.#presence.set(name, text);
    for (const name of offline) this.#presence.set(name, false);
  }

  /** A user has written in `room`, and may be a new member. @param {Room} room @param {string} name */
  heard(room, name) {
    const { room: loaded, names, next } = this.#loaded;
    if (room === loaded && !next && !names.includes(name) && !room.members.has(name)) this.refresher.soon(1000);
    // The servers do not watch a guest who was offline.
    if (room.isPrivate && this.#presence.get(name) === false) this.watchAnew();
  }

  /** @param {string[]} names */
  #watch(names) {
    if (names.join() === this.#watched || !chat.session) return;
    this.#watched = names.join();
    act(chat.session.put(questions.presence(names)));
  }

  async #load() {
    const { present: room, session } = chat;
    if (!room || !session?.hasMembers || room.isConversation) return;
    if (room !== this.#loaded.room) this.#pages = 1;
    const pages = [];
    let after;
    try {
      do {
        pages.push(await ask("ROSTER", { after }, room.id));
        after = pages.at(-1)?.next;
      } while (after && pages.length < this.#pages);
    } catch {
      // An account that may not list the members still sees who is in the room.
      act(session.put(questions.status(room.id)));
      return;
    }
    this.#loaded = { room, names: this.#learnPeople(pages.flatMap((page) => page.people ?? [])), next: after };
    room.members = new Set(pages[0].guests);
    room.moderators = new Set(pages[0].moderators);
    changed();
  }
}
