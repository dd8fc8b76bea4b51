// What the user sees and hears of the events of model/news.js.

import { noteRevision } from "../lists/loading.js";
import { explain } from "../messages/jump.js";
import { noteDeletion } from "../messages/linked.js";
import { noteDetails } from "../messages/quoted.js";
import { stopsTyping } from "../messages/typing.js";
import { lineOf } from "../messages/words.js";
import { labelOf } from "../model/directory.js";
import { nameOf, people } from "../model/people.js";
import { chat } from "../model/state.js";
import { t } from "../text/language.js";
import { isolated } from "../text/text.js";
import { notify, readOut } from "./attention.js";
import { jump, open, replaceLostRoom, search, threadPanel, timeline, titleOf } from "./navigation.js";
import { say, showRisk, warn } from "./notice.js";
import { isUntrusted } from "./offline.js";
import { ringFor, stopRinging } from "./ringing.js";

/** @typedef {import("../model/news.js").News} News @typedef {import("../model/rooms.js").Room} Room */

/** The excerpt and the thread that have their own copies of a room's messages. @param {string} id @returns {Room[]} */
const copiesOf = (id) => [jump.excerpt, threadPanel.thread].flatMap((copy) => (copy?.id === id ? [copy] : []));

/** @param {News["missed"]} news */
async function tellOf({ room, message }) {
  const { sender, text, seq } = message;
  if (people.isTeam) await people.learn([sender, ...(room.isGroup ? room.listing.invited ?? [] : [])]);
  if (ringFor(message, room)) return;
  const name = nameOf(sender);
  const values = { sender: isolated(name), room: room.title };
  notify(room.isPrivate ? name : t("{{sender}} in {{room}}", values), text, room.id, open, seq);
  if (room !== chat.present) readOut(room.isPrivate ? t("New message from {{sender}}", { sender: name }) : t("New message from {{sender}} in {{room}}", values));
}

/** @param {News["message"]} arrival */
function onMessage({ room, said, message, thread, root, isSeen, isBacklog, isImported, dropped }) {
  if (thread && thread === threadPanel.thread?.root) threadPanel.thread?.add(said, isImported, !isBacklog && threadPanel.isLooking(thread));
  if (!message) return;
  if (thread) noteRevision(room.id);
  stopsTyping(message.sender);
  timeline.shifted(-dropped);
  if (message.isMine || isImported) return;
  if (root ? root === threadPanel.thread?.root : room === chat.present) readOut(`${nameOf(message.sender)}: ${lineOf(message.text)}`);
  // The inbox tells an account of its mentions and replies.
  const isTold = !isSeen && (chat.roster?.isKept ? room.notify === "all" && !root : message.isMention);
  if (isTold) tellOf({ room, message });
  else ringFor(message, room);
}

/** @param {News["history"]} news */
function onHistory({ room, count, wasCatchingUp }) {
  if (room !== timeline.room) return;
  if (wasCatchingUp) timeline.show(room);
  else timeline.grew(count);
}

/** @param {News["updated"]} news */
function onUpdated({ id, update: { seq, sender_id: sender, message_id: messageId, position, content } }) {
  noteDetails(seq, content);
  // Without a position, it only accompanies an answer.
  if (position !== undefined) noteRevision(id);
  if (typeof content?.text !== "string") return;
  for (const copy of copiesOf(id)) copy.edit(sender, messageId, content.text);
  if (content.cause === "edit") search.remove(seq);
}

/** @param {News["deleted"]} news */
function onDeleted({ id, sender, messageId, seq }) {
  for (const copy of copiesOf(id)) copy.remove(sender, messageId);
  noteRevision(id);
  noteDeletion(seq);
  stopRinging(seq);
  search.remove(seq);
}

/** @param {News["closed"]} news */
function onClosed({ id, room, code, reason: given, cause, kickedBy }) {
  const reason = kickedBy ? `${t("{{name}} removed you.", { name: isolated(nameOf(kickedBy)) })} ${isolated(given)}` : given;
  const wasJumping = jump.excerpt?.id === id && !jump.excerpt.isOpened;
  const isShutOut = room?.isOpened && code === "NOT_ALLOWED" && cause !== "deleted_room";
  const sentence = isShutOut ? t("You are no longer in {{room}}. It is only for those who are invited.", { room: room.title }) : t("{{room}}: {{reason}}", { room: room?.title ?? titleOf(id), reason });
  // The servers end the connection of a user who loses a room. The news of the next connection must not replace this.
  if (!wasJumping) setTimeout(warn, 0, sentence);
  search.forget(id);
  if (chat.present?.id !== id) return;
  replaceLostRoom();
  if (wasJumping) explain(t("This message is in {{room}}, which you cannot open: {{reason}}.", { room: titleOf(id), reason }));
}

/** @type {import("../model/news.js").Listeners} */
export const newsView = {
  message: onMessage,
  missed: tellOf,
  history: onHistory,
  updated: onUpdated,
  deleted: onDeleted,
  gap: ({ room }) => warn(t("Some messages of {{room}} are on a server that is gone. They return with it.", { room: room.title })),
  closed: onClosed,
  noTrial: () => document.querySelector("#admin form[name=upgrade]")?.remove(),
  kicked: ({ room, by, user, reason }) => say(`${t("{{moderator}} removed {{name}} from {{room}}.", { moderator: isolated(nameOf(by)), name: isolated(nameOf(user)), room: room.title })} ${isolated(reason)}`),
  followRefused: ({ id, reason }) => warn(t("{{room}}: {{reason}}", { room: `#${labelOf(id)}`, reason })),
  reach: async (reach) => showRisk(reach, await isUntrusted),
};
