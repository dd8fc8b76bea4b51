// The questions for `put` of session.js. Each is a message, and what its reader in answers.js needs. The `kind` names the event of the answer.

/** @typedef {[object, {kind: string} & Record<string, unknown>]} Question */

/** The users in `room`, or without one the list of rooms. @type {(room?: string, after?: string) => Question} */
export const status = (room, after) => [{ type: "STATUS", room_id: room, content: after ? { after } : undefined }, { kind: "status", room }];

/**
 * The last `last` messages of a room or a conversation, or those before the index `before`, without the replies of threads. Not in the design `ring`.
 * @param {string} room @param {number} last @param {number} [before] @returns {Question}
 */
export function history(room, last, before) {
  const content = { last, before, without_replies: true };
  return [{ type: "HISTORY", room_id: room, content }, { kind: "history", room, asked: content, messages: [] }];
}

/** The user's rooms and conversations, with the number of unread messages. Not in the design `ring`. @type {() => Question} */
export const own = () => [{ type: "STATS" }, { kind: "own", rooms: [] }];

/** The servers and their states. No room comes after the last possible name, so the answer is short. @type {() => Question} */
export const servers = () => [{ type: "STATUS", content: { after: "z".repeat(32) } }, { kind: "servers" }];

/** Asks about the user's own login, or changes it: "own", "remember" or "forget". @type {(content: object) => Question} */
export const login = (content) => [{ type: "ACCOUNT", content }, { kind: "login" }];

/** Which of the users `names` are connected, now and whenever one comes or goes. @type {(names: string[]) => Question} */
export const users = (names) => [{ type: "USERS", content: { names, watch: true } }, { kind: "users", names }];

/** The same for an account, in batches. @type {(names: string[]) => Question} */
export const presence = (names) => [{ type: "PRESENCE", content: { names } }, { kind: "presence" }];
