// A copy of an account's rooms and their last messages in the browser, for a page that starts without a server.
//
// It is only shown. The first list from the servers replaces it, and the end of the session removes it.

import { ALL, load, ofUser, pairs, remove, store } from "./memory.js";
import { people } from "./people.js";
import { Refresher } from "./refresher.js";
import { Room } from "./rooms.js";
import { chat } from "./state.js";

/** @typedef {{at: number, chats: {sender_id: string}[], updates: [number, object][]}} Ending The last messages of a room, as they were `at` a time. */

// The browser's storage is small, and unsent messages need it more.
const ROOMS_MAX = 30;
const MESSAGES_MAX = 20;
const TEXT_MAX = 1000;
// A closed page hears of no deletion. So the messages of a room that is not opened again expire.
const LASTS_MS = 7 * 86_400_000;
const SAVE_MS = 1000;

const key = () => `${ALL}.copy.${chat.session?.name}`;

/** @returns {Map<string, Ending>} */
const endings = () => new Map([...pairs(load(key()).endings)].filter(([, { at }]) => Date.now() - at < LASTS_MS));

/** The rooms whose stored messages may have been edited or deleted. @type {Set<string>} */
export const outdatedCopies = new Set();

/** @param {Room} room @returns {Ending} */
function endingOf(room) {
  /** @type {{sender: string, id: string, text: string, at: number, seq: number}[]} */
  const last = room.messages.slice(-MESSAGES_MAX).filter(({ text }) => text !== null);
  const chats = last.map(({ sender, id, text, at, seq }) => {
    const content = text.length > TEXT_MAX ? `${text.slice(0, TEXT_MAX)}…` : text;
    return { sender_id: sender, message_id: id, content, timestamp: at, seq };
  });
  return { at: Date.now(), chats, updates: last.map(({ seq }) => [seq, { content: { ...room.detailsOf(seq), text: undefined, reactions: undefined } }]) };
}

const saver = new Refresher(async () => {
  if (!chat.session || !chat.roster?.isKept || !ofUser(chat.session.name).token) return;
  const former = endings();
  const rooms = chat.roster.sorted.filter((room) => room.listing?.followed).sort((a, b) => (b.listing.last_ms ?? 0) - (a.listing.last_ms ?? 0));
  const kept = new Map();
  const names = new Set([chat.session.name]);
  for (const room of rooms) {
    const ending = room.isOpened || room.messages.length > 0 || outdatedCopies.has(room.id) ? endingOf(room) : former.get(room.id);
    if (ending && kept.size < ROOMS_MAX) kept.set(room.id, ending);
    for (const name of [room.name, ...(room.listing.invited ?? []), ...(ending?.chats ?? []).map((one) => one.sender_id)]) names.add(name);
  }
  outdatedCopies.clear();
  const shown = pairs(load(key()).names);
  store(key(), {
    listings: rooms.map(({ id, listing, unread, mentions }) => ({ ...listing, room_id: id, unread, mentions })),
    endings: [...kept],
    names: [...names].map((name) => [name, people.accounts.get(name)?.display_name ?? shown.get(name)]).filter(([, text]) => text),
  });
});

/** Call it after each change. */
export const keepCopy = () => saver.soon(SAVE_MS);

export const removeCopy = () => remove(key());

const isNeeded = () => chat.session?.password && !chat.session.isOnline && chat.roster?.isKept === undefined;

/** Lists the stored rooms, unless a server has answered. */
export function showCopiedRooms() {
  const { listings, names } = load(key());
  if (!isNeeded() || !listings) return;
  people.add([...pairs(names)].map(([name, text]) => ({ name, display_name: text })));
  for (const listing of listings) chat.roster?.enter(listing.room_id).list(listing);
  for (const room of chat.rooms.values()) room.isClosed = !room.listing;
}

/** Gives the rooms their stored messages, unless a server has answered. */
export function showCopiedMessages() {
  for (const [id, { chats, updates }] of isNeeded() ? endings() : []) {
    const room = chat.rooms.get(id);
    if (!room || room.copy) continue;
    room.copy = Object.assign(new Room(id, room.me, Infinity), { updates: new Map(updates), listing: room.listing });
    for (const said of chats) room.copy.add(said, true);
  }
}
