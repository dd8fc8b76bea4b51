// Who is typing, in a room or in a thread.

import { nameOf, people } from "../model/people.js";
import { act, changed, chat } from "../model/state.js";
import { formatList, t, tn } from "../text/language.js";
import { isolated } from "../text/text.js";

const TELL_MS = 3000;
const SHOWN_MS = 5000;
const NAMED_MAX = 2;

/** @type {Map<string, {room: string, root?: number, timer: number}>} by user */
const typists = new Map();
let told = { where: "", at: 0 };

/** The user types. @param {string} room @param {number} [root] the thread */
export function tellTyping(room, root) {
  const where = `${room}/${root}`;
  if (!people.isTeam || (told.where === where && Date.now() - told.at < TELL_MS)) return;
  told = { where, at: Date.now() };
  act(chat.session.signal({ type: "TYPING", room_id: room, content: root && { thread: root } }));
}

/** @param {{name: string, room: string, root?: number}} typist */
export function startsTyping({ name, room, root }) {
  if (name === chat.session.name) return;
  stopsTyping(name);
  typists.set(name, { room, root, timer: setTimeout(stopsTyping, SHOWN_MS, name) });
}

/** The user's message has arrived, or the time is over. @param {string} name */
export function stopsTyping(name) {
  // The next message of this user is told of at once.
  if (name === chat.session?.name) told.at = 0;
  clearTimeout(typists.get(name)?.timer);
  if (typists.delete(name)) changed();
}

/** @param {string} room @param {number} [root] @returns {string} a sentence, or nothing */
export function whoTypes(room, root) {
  const names = [...typists].filter(([, at]) => at.room === room && at.root === root).map(([name]) => isolated(nameOf(name)));
  if (names.length > NAMED_MAX) return t("Several people are typing…");
  return names.length === 0 ? "" : tn("{{names}} is typing…", "{{names}} are typing…", { names: formatList(names), count: names.length });
}
