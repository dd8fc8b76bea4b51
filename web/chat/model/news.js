// How the model and the session tell the views what has happened, without knowing them. shell/news_view.js has the listeners.

/**
 * @typedef {import("./rooms.js").Room} Room
 * @typedef {{sender: string, text: string, seq: number, at: number, isMine?: boolean, isMention?: boolean}} Message
 * @typedef {object} Arrival
 * @property {Room} room
 * @property {import("../messages/quoted.js").Chat} said as the server has sent it
 * @property {Message} [message] absent if the room had it already
 * @property {number} [thread] the root of a reply
 * @property {number} [root] the same, unless the reply also stands in the room
 * @property {boolean} isSeen
 * @property {boolean} isBacklog whether it may have been written while the page had no connection, or was hidden
 * @property {boolean} [isImported]
 * @property {number} dropped how many old messages the room has dropped for it
 */

/**
 * The details of each event.
 * @typedef {object} News
 * @property {Arrival} message
 * @property {{room: Room, message: Message}} missed the last message of a room that has just appeared
 * @property {{room: Room, count: number, wasCatchingUp: boolean}} history `count` earlier messages were added
 * @property {{id: string, update: {seq: number, sender_id: string, message_id: string, position?: number, content?: import("../../protocol.d.ts").Update}}} updated
 * @property {{id: string, sender: string, messageId: string, seq: number}} deleted
 * @property {{room: Room}} gap some messages are on a server that is gone
 * @property {{id: string, room?: Room, code: string, reason: string, cause?: string, kickedBy?: string}} closed the servers do not let the user into a room
 * @property {object} noTrial no upgrade is on trial, or the user is not an admin
 * @property {{room: Room, by: string, user: string, reason: string}} kicked
 * @property {{id: string, reason: string}} followRefused
 * @property {{here: {id: string, address: string}, blocked: {id: string, address: string}[], isAddressGone: boolean}} reach
 *   the living servers that this browser cannot reach
 */

/** @typedef {{[Type in keyof News]: (details: News[Type]) => unknown}} Listeners */

/** @type {Partial<Listeners>[]} */
const subscribers = [];

/** @param {Partial<Listeners>} listeners */
export const subscribe = (listeners) => void subscribers.push(listeners);

/** Calls the listeners at once. @template {keyof News} Type @param {Type} type @param {News[Type]} details */
export function publish(type, details) {
  for (const listeners of subscribers) listeners[type]?.(details);
}
