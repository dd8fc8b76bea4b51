// The user's own sections of the sidebar. Each request names only what changes, so two devices do not overwrite each other.

import { home } from "./home.js";
import { ofUser } from "./memory.js";
import { ask } from "./state.js";
import { randomHex } from "../session/session_state.js";

/** @typedef {import("./home.js").Section} Section */

/** In their order. Until the servers answer, they are those that this device has seen last. @param {string} user @returns {Section[]} */
export const sectionsOf = (user) => home.sections ?? (home.version === 0 ? ofUser(user).sections : undefined) ?? [];

/** @param {Section[]} sections @param {string} roomId */
export const sectionWith = (sections, roomId) => sections.find(({ rooms }) => rooms?.includes(roomId));

/**
 * The number of each room's heading in the sidebar: the favourites have 0, the user's sections follow, and then the rooms and the conversations.
 * @param {Section[]} sections @returns {(room: import("./rooms.js").Room) => number}
 */
export function headingNumbers(sections) {
  const own = new Map(sections.flatMap(({ rooms = [] }, position) => rooms.map((id) => [id, position + 1])));
  return ({ id, isFavourite, isConversation }) => (isFavourite ? 0 : (own.get(id) ?? sections.length + 1 + Number(isConversation)));
}

/** @param {import("../../protocol.d.ts").SectionChange} section */
export const changeSection = (section) => ask("PROFILE", { section });

/** @param {string} name @returns {Promise<string>} the id of the new section */
export async function addSection(name) {
  const id = randomHex(8);
  await changeSection({ kind: "add", id, name });
  return id;
}

/**
 * A favourite is shown among the favourites, so a room that moves elsewhere stops being one.
 * @param {import("./rooms.js").Room} room @param {string} id of a section, or empty for the room's usual heading
 */
export async function putInSection(room, id) {
  await changeSection({ kind: "put", id, room_id: room.id });
  if (room.isFavourite) await ask("MARK", { mark: "favourite", remove: true }, room.id);
}

/** @param {import("./rooms.js").Room} room */
export const mayMove = (room) => home.sections !== undefined && !room.isVisited;
