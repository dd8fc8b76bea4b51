// The user's rooms. The servers keep those of an account, with their counts. For guests and in `ring`, the browser does.
//
//   welcome ──▶ ROOMS ──┬── answered: list the rooms, join them without history, move the browser's rooms to the servers once
//                       └── no account, or refused: join the browser's rooms with their history, and count that

import { livelyRooms } from "./directory.js";
import { keepForUser, ofUser, pairs } from "./memory.js";
import { publish } from "./news.js";
import { people } from "./people.js";
import * as questions from "../session/questions.js";
import { Refresher } from "./refresher.js";
import { Room } from "./rooms.js";
import { headingNumbers, sectionsOf } from "./sections.js";
import { partner } from "../session/session_state.js";
import { act, ask, changed, chat, drawn } from "./state.js";
import { isName } from "../text/text.js";

export const LOBBY = "lobby";
// How many of the latest conversations are listed, besides those with unread messages.
export const CONVERSATIONS_MAX = 20;

/** Whether the user can open `id`: a room, or a conversation with somebody. @param {string} id */
export const isRoom = (id) => isName(id) || (!id.includes("/") && partner(id, chat.session.name) !== undefined);

const isPublic = (listing) => listing.followed && !listing.private && isName(listing.room_id);

export class Roster {
  /** Whether the servers keep the list. Undefined until that is known. @type {boolean | undefined} */
  isKept;
  refresher = new Refresher(() => this.#load());
  /** While a newcomer is welcomed: the rooms to join. @type {import("./directory.js").Entry[] | undefined} */
  offered;
  /** About how many clients all servers had at the last status. */
  connected = 0;
  #settle;
  /** Resolves when the first rooms are being joined. @type {Promise<void>} */
  settled = new Promise((resolve) => {
    this.#settle = resolve;
  });
  // The rooms that the user has opened, until the servers are told.
  #chosen = new Set();
  // The rooms that are not joined again, unless the user opens them.
  #refused = new Set();
  // The number of changes of the list that were begun, and that have ended. An answer that crosses one is outdated.
  #begun = 0;
  #ended = 0;
  #watched = "";

  /**
   * @param {(id: string) => void} gone is called when a room was taken off the list on another device
   * @param {(room: Room) => void} appeared is called when somebody else has put one on it, which may have messages already
   */
  constructor(gone, appeared) {
    Object.assign(this, { gone, appeared });
    const { rooms } = ofUser(chat.session.name);
    this.isFirstVisit = rooms === undefined;
    this.remembered = (rooms ?? []).filter(isRoom);
  }

  /** The rooms of the sidebar, in its order. Archived rooms are left to the directory. @returns {Room[]} */
  get sorted() {
    const sections = sectionsOf(chat.session.name);
    const headingOf = headingNumbers(sections);
    // A conversation that the user has placed stays, however old it is.
    const isListed = (room) => room.isFavourite || room.unread > 0 || !(room.isClosed || (room.isOld && headingOf(room) > sections.length));
    const shown = [...chat.rooms.values()].filter((room) => room === chat.present || room.mentions > 0 || (!room.isArchived && isListed(room)));
    return shown.sort((a, b) => headingOf(a) - headingOf(b) || a.isConversation - b.isConversation || a.label.localeCompare(b.label));
  }

  /** About how many people use the chat: those who were connected, or the members of the user's largest room. @returns {number} */
  get peopleCount() {
    return Math.max(this.connected, ...[...chat.rooms.values()].map(({ listing }) => listing?.members ?? 0));
  }

  /** Puts a room on the page's list. @param {string} id @returns {Room} */
  enter(id) {
    if (chat.rooms.has(id)) return chat.rooms.get(id);
    const room = new Room(id, chat.session.name, chat.reading.markerOf(id));
    chat.rooms.set(id, room);
    if (this.isKept === false) chat.reading.load(room);
    return room;
  }

  /** The user opens `room`. It stays on the list if it was `chosen`. @param {Room} room @param {boolean} isChosen */
  open(room, isChosen) {
    Object.assign(room, { isClosed: false, isOld: false });
    this.#refused.delete(room.id);
    if (isChosen) this.#chosen.add(room.id);
    if (this.isKept === undefined) return;
    this.#read(room);
    this.#followChosen();
    this.watchPartners();
  }

  /** Reads a room that was held. @param {Room} room */
  release(room) {
    const { held } = room;
    room.held = undefined;
    chat.reading.load(room);
    this.#followChosen();
    held?.resolve();
    changed();
  }

  /** Resolves when the page may ask for messages of the room `id`. @param {string} id */
  async admitted(id) {
    await this.settled;
    await chat.rooms.get(id)?.held?.promise;
  }

  /** The user turns to another room. The visit of an admin ends with that. @param {Room} room */
  turnFrom(room) {
    if (!room.isVisited) return;
    this.#chosen.delete(room.id);
    // The next list drops it, once its messages are sent.
    if (chat.session.unsent.in(room.id).length === 0) this.#drop(room.id);
  }

  // An admin is asked before the page reads the private room of others.
  async #read(room) {
    const isOwn = room.isPrivate || room.isWanted || room.listing?.followed;
    if (room.held) return;
    if (isOwn || !this.isKept || (chat.role ?? "admin") !== "admin") return chat.reading.load(room);
    room.held = Promise.withResolvers();
    await this.#look(room);
    if (room !== chat.rooms.get(room.id)) return;
    if (!room.isVisited) this.release(room);
    else if (room !== chat.present) this.turnFrom(room);
  }

  async #look(room) {
    const { rooms: [listing] = [] } = await ask("ROOMS", undefined, room.id).catch(() => ({}));
    if (listing && (listing.as_admin || room.isVisited)) room.list(listing);
    changed();
  }

  /** A conversation or a group returns with its next message. @param {Room} room */
  leave(room) {
    const { id, me, listing } = room;
    this.#chosen.delete(id);
    if (listing && room.isPrivate) {
      room.isClosed = true;
      keepForUser(me, { closed: [...pairs(ofUser(me).closed).set(id, Math.max(listing.last_ms ?? 0, room.readUntil))] });
      return;
    }
    this.#drop(id);
    if (!this.isKept || room.isPrivate || room.isVisited) return;
    const unfollow = () => this.#follow(id, { remove: true });
    if (!room.isGroup) this.edit(room, { leave: true }).catch(unfollow);
    else unfollow();
  }

  /** Closes `room` in this page. It returns with the next list, unless it is gone. @param {Room} room */
  close({ id }) {
    this.#chosen.delete(id);
    this.#drop(id);
    this.gone(id);
  }

  /**
   * The servers do not let the user into a room. One that is closed only for now, by a limit or a key, stays on the account's list.
   * @param {string} id @param {boolean} isFinal
   */
  lose(id, isFinal) {
    const isFollowed = chat.rooms.get(id)?.listing?.followed;
    chat.rooms.delete(id);
    this.#chosen.delete(id);
    this.#refused.add(id);
    if (isFollowed && isFinal) this.#follow(id, { remove: true });
    else if (isFollowed) this.refresher.soon();
  }

  /** @param {Room} room @param {"all" | "mentions" | "nothing"} notify */
  setNotify(room, notify) {
    if (room.listing) room.listing = { ...room.listing, notify };
    this.#follow(room.id, { notify });
    changed();
  }

  /** @param {Room} room @param {object} change of ROOM @returns {Promise<object>} */
  edit(room, change) {
    return this.#change("ROOM", change, room.id);
  }

  /** Makes a room. @param {string} title @param {boolean} isPrivate @returns {Promise<string>} its id */
  async make(title, isPrivate) {
    const { room_id: made } = await this.#change("ROOM", { title, private: isPrivate });
    const room = this.enter(made);
    if (!room.listing) room.list({ followed: true, private: isPrivate, moderates: true, title, members: 1 });
    return made;
  }

  endGreeting() {
    this.offered = undefined;
    keepForUser(chat.session.name, { isNew: false });
    changed();
  }

  /** Makes a group. @param {string[]} members @returns {Promise<string>} its id */
  async create(members) {
    const { room_id: made } = await this.#change("CREATE", { members });
    const room = this.enter(made);
    if (!room.listing) room.list({ followed: true, private: true, group: true, invited: [chat.session.name, ...members].sort() });
    return made;
  }

  /** Asks to be told when the partners of the conversations come and go. @param {boolean} [isAnew] after a new connection */
  watchPartners(isAnew = false) {
    const names = this.sorted.filter((room) => room.isPrivate).map((room) => room.name);
    if (chat.session.hasMembers || names.length === 0) return;
    if (isAnew || names.join() !== this.#watched) act(chat.session.put(questions.users(names)));
    this.#watched = names.join();
  }

  #drop(id) {
    chat.rooms.delete(id);
    act(chat.session.leave(id));
  }

  async #change(type, content, id) {
    this.#begun += 1;
    try {
      return await ask(type, content, id);
    } finally {
      this.#ended += 1;
      this.refresher.soon();
    }
  }

  // A room that could not be joined has its own warning.
  #follow(id, content) {
    return this.#change("FOLLOW", content, id).catch(({ reason }) => chat.rooms.has(id) && publish("followRefused", { id, reason }));
  }

  #followChosen() {
    const rooms = [...this.#chosen].map((id) => chat.rooms.get(id));
    this.#chosen = new Set(rooms.filter((room) => room?.held || room?.isVisited).map(({ id }) => id));
    const unlisted = rooms.filter((room) => this.isKept && room && !this.#chosen.has(room.id) && !room.isPrivate && !room.listing?.followed);
    for (const room of unlisted) chat.reading.listen(room);
    return Promise.all(unlisted.map(({ id }) => this.#follow(id)));
  }

  async #load() {
    const { session } = chat;
    const [begun, isQuiet] = [this.#begun, this.#begun === this.#ended];
    const listings = session.hasAccount ? await this.#askAll().catch(() => undefined) : undefined;
    if (listings && !this.isKept && session.hasMembers) await this.#greet(listings);
    if (this.isKept === undefined) for (const room of chat.rooms.values()) room.dropCopy();
    const isFirst = listings && !this.isKept;
    if (isFirst) this.#begin(listings);
    else if (listings && isQuiet && begun === this.#begun) this.#apply(listings, this.appeared);
    else if (this.isKept === undefined) this.#beginAlone();
    this.#settle();
    changed();
    // The list is on the screen before its rooms are joined.
    if (isFirst) await drawn();
    if (session !== chat.session) return;
    if (isFirst) this.#listen();
    const room = chat.present;
    if (room.isVisited) await this.#look(room);
    if (room.held && room.listing && !room.isVisited) this.release(room);
  }

  async #askAll() {
    const listings = [];
    let after;
    do {
      const page = await ask("ROOMS", after && { after });
      listings.push(...(page.rooms ?? []));
      after = page.next;
    } while (after);
    return listings;
  }

  // A newcomer has no public room but the default ones, or was put into others and has read nothing yet.
  async #greet(listings) {
    const { name } = chat.session;
    const hasReadNothing = () => ask("HOME").then((answer) => answer.is_new, () => false);
    const isNew = ofUser(name).isNew ?? (this.isFirstVisit && (listings.filter(isPublic).every((listing) => listing.default) || (await hasReadNothing())));
    if (!isNew) return;
    keepForUser(name, { isNew });
    [this.offered] = await Promise.all([livelyRooms(), people.learn([name])]);
  }

  #beginAlone() {
    this.isKept = false;
    // The servers send the messages of the rooms in this order.
    for (const room of [chat.present, ...chat.rooms.values()]) chat.reading.load(room);
    if (this.isFirstVisit) this.enter(LOBBY);
    this.watchPartners();
    if (chat.session.design !== "ring") act(chat.session.put(questions.own()));
  }

  #begin(listings) {
    const { present, rooms, session } = chat;
    const wasAlone = this.isKept === false;
    this.isKept = true;
    const own = wasAlone ? rooms.keys() : ofUser(session.name).isMoved ? [] : this.remembered;
    // A team that talks elsewhere gets no empty lobby.
    const hasLobby = !this.offered?.length || this.offered.some(({ room_id: id }) => id === LOBBY);
    const needsLobby = this.isFirstVisit && !listings.some(isPublic) && hasLobby && !people.isRestricted;
    for (const id of [...own, ...session.unsent.rooms, ...(needsLobby ? [LOBBY] : [])]) this.#chosen.add(this.enter(id).id);
    // The open room comes first.
    if (present.isPrivate || listings.some((listing) => listing.room_id === present.id)) chat.reading.load(present);
    else if (this.#chosen.has(present.id)) this.#read(present);
    this.#apply(listings);
    this.#followChosen().then(() => keepForUser(session.name, { isMoved: true }));
  }

  #apply(listings, appeared) {
    const listed = new Set(listings.map((listing) => listing.room_id));
    for (const listing of listings) this.enter(listing.room_id).list(listing);
    if (appeared) this.#listen(appeared);
    this.#hideOld();
    const gone = [...chat.rooms.values()].filter(({ id, isPrivate }) => !listed.has(id) && !isPrivate && !this.#chosen.has(id));
    for (const { id } of gone) this.#drop(id);
    for (const { id } of gone) this.gone(id);
    this.watchPartners();
  }

  #listen(appeared) {
    for (const room of chat.rooms.values()) {
      if (!room.listing?.followed || room.isPrivate || this.#refused.has(room.id) || chat.session.isIn(room.id)) continue;
      chat.reading.listen(room);
      appeared?.(room);
    }
  }

  #hideOld() {
    const closed = pairs(ofUser(chat.session.name).closed);
    const lastOf = (room) => room.listing.last_ms ?? 0;
    const talks = [...chat.rooms.values()].filter((room) => room.isConversation && room.listing).sort((a, b) => lastOf(b) - lastOf(a));
    for (const [at, room] of talks.entries()) Object.assign(room, { isOld: at >= CONVERSATIONS_MAX, isClosed: lastOf(room) <= (closed.get(room.id) ?? -1) });
  }
}
