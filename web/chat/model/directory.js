// The rooms that an account may know, and the titles of those that are not on its list.

import { ask, chat } from "./state.js";
import { tn } from "../text/language.js";
import { isName } from "../text/text.js";

/** @typedef {import("../../protocol.d.ts").ListedRoom} Entry an item of DIRECTORY or ROOMS */

/** By the room's id. @type {Map<string, string | undefined>} */
export const titles = new Map();

/** @param {string} id @returns {string} the title of a room, or its id */
export const labelOf = (id) => titles.get(id) ?? id;

/** @param {Entry | undefined} entry */
export const isArchived = (entry) => entry?.writers === "nobody";

/** @param {Entry} entry */
export const sizeOf = ({ members = 0 }) => tn("{{count}} member", "{{count}} members", { count: members });

/** One page. @param {string} [query] @param {string} [after] @returns {Promise<{rooms: Entry[], next?: string}>} */
export async function askDirectory(query, after) {
  const { rooms = [], next } = await ask("DIRECTORY", { query: query || undefined, after });
  for (const { room_id: id, title } of rooms) titles.set(id, title);
  return { rooms, next };
}

/** The public rooms of the first page that have members and are not archived, the largest first. @returns {Promise<Entry[]>} */
export async function livelyRooms() {
  const { rooms } = await askDirectory().catch(() => ({ rooms: [] }));
  return rooms.filter((room) => room.members && !room.private && !isArchived(room)).sort((a, b) => (b.members ?? 0) - (a.members ?? 0));
}

/** Resolves when the titles of these rooms are known. @param {string[]} ids */
export async function learnTitles(ids) {
  const unknown = [...new Set(ids)].filter((id) => chat.session?.hasMembers && isName(id) && !titles.has(id));
  const answers = await Promise.all(unknown.map((id) => ask("ROOMS", undefined, id).catch(() => ({ rooms: [] }))));
  for (const [at, id] of unknown.entries()) titles.set(id, answers[at].rooms?.[0]?.title);
}
