// Warns the writer of mentions that notify nobody, and offers to invite people. The servers decide: src/server/chat_state/reach.rs.

import { nameOf, people } from "../model/people.js";
import { ask, chat, isModerator } from "../model/state.js";
import { say, warn } from "../shell/notice.js";
import { isolated } from "../text/text.js";
import { element } from "../widgets/dom.js";

/** @typedef {import("../model/rooms.js").Room} Room @typedef {{mention: string, why: string, users?: string[]}} Missed */

const SENTENCES_MAX = 3;
const NAMES_MAX = 5;

/** @param {string[]} names */
function listOf(names) {
  const more = names.length > NAMES_MAX ? ` and ${names.length - NAMES_MAX} more` : "";
  return names.slice(0, NAMES_MAX).map((name) => isolated(nameOf(name))).join(", ") + more;
}

/** @param {Missed} missed @returns {string} */
function sentenceOf({ mention, why, users = [] }) {
  const nobody = `${isolated(`@${mention}`)} notifies nobody`;
  if (why === "ambiguous") return `${nobody}: choose @${users.join(" or @")}. `;
  if (why === "no_other_member") return `${nobody}: you are its only member. `;
  if (why === "disabled") return `The account of ${listOf(users)} is disabled. `;
  if (why === "too_many") return `The message has too many mentions, so ${users.length > 0 ? `${listOf(users)} will` : "some may"} not be notified. `;
  return `${nobody}: ${/^(all|every(one|body))$/i.test(mention) ? "@channel notifies all members" : "nobody has this name"}. `;
}

/** @param {Room} room @param {string[]} outsiders @returns {(string | Node)[]} */
function aboutOutsiders(room, outsiders) {
  if (outsiders.length === 0) return [];
  const sentence = `${listOf(outsiders)} ${outsiders.length === 1 ? "is" : "are"} not in ${room.isConversation ? "this conversation" : room.title}, and will not be notified. `;
  if (room.isConversation) return [sentence];
  const onclick = () => invite(room, outsiders).catch(({ reason }) => warn(`Not invited: ${reason}.`));
  return [sentence, isModerator(room) ? element("button", { type: "button", onclick }, "Invite") : "Its moderators can invite people."];
}

/** @param {string} id of the room @param {string} text @param {string[]} before what the warning says first */
export async function warnOfMissed(id, text, ...before) {
  const room = chat.rooms.get(id);
  if (!room || !people.isTeam || !chat.roster?.isKept || !/[@＠]/.test(text)) return;
  /** @type {{missed?: Missed[]}} A server of version 0.5 refuses the request. */
  const { missed = [] } = await ask("RESOLVE", { mentions_in: text }, id).catch(() => ({}));
  await people.learn(missed.flatMap(({ users = [] }) => users));
  const outsiders = new Set(missed.flatMap(({ why, users = [] }) => (why === "not_in_room" ? users : [])));
  const sentences = [...new Set(missed.filter(({ why }) => why !== "not_in_room").map(sentenceOf))];
  const more = sentences.length > SENTENCES_MAX ? [`The same goes for ${sentences.length - SENTENCES_MAX} more. `] : [];
  if (missed.length > 0) warn(...before, ...sentences.slice(0, SENTENCES_MAX), ...more, ...aboutOutsiders(room, [...outsiders]));
}

/** @param {Room} room @param {string[]} names */
export async function invite(room, names) {
  await Promise.all(names.map((user) => ask("INVITE", { user }, room.id)));
  say(`You invited ${listOf(names)} to ${room.title}.`);
  chat.roster?.refresher.soon();
}
