// Warns the writer of mentions that notify nobody, and offers to invite people. The servers decide: src/server/chat_state/reach.rs.

import { nameOf, people } from "../model/people.js";
import { ask, chat, isModerator } from "../model/state.js";
import { clearWarning, say, warn } from "../shell/notice.js";
import { formatList, formatNames, t, tn } from "../text/language.js";
import { folded, isolated } from "../text/text.js";
import { firstWordOf } from "../text/typed_names.js";
import { element } from "../widgets/dom.js";

/** @typedef {import("../model/rooms.js").Room} Room @typedef {import("../../protocol.d.ts").Missed} Missed */

const SENTENCES_MAX = 3;
const NAMES_MAX = 5;

/** The last warning. It is connected while the page shows it. @type {HTMLElement | undefined} */
let shownWarning;
/** The words after an "@" that the writer has declared to be no mention, until a message with them is sent. @type {Set<string>} */
const declined = new Set();

/** The writer needs no warning that the name at the start of `rest` notifies nobody. @param {string} rest */
export const decline = (rest) => declined.add(folded(firstWordOf(rest)));

/** @param {string[]} names */
const listOf = (names) => formatNames(names.map((name, at) => (at < NAMES_MAX ? isolated(nameOf(name)) : name)), NAMES_MAX);

/** @param {Missed} missed @returns {string} */
function sentenceOf({ mention: word, why, users = [] }) {
  const [mention, names, count] = [isolated(`@${word}`), listOf(users), users.length];
  if (why === "ambiguous") return t("{{mention}} notifies nobody: choose {{names}}.", { mention, names: formatList(users.map((user) => `@${user}`), "disjunction") });
  if (why === "no_other_member") return t("{{mention}} notifies nobody: you are its only member.", { mention });
  if (why === "disabled") return tn("The account of {{names}} is disabled.", "The accounts of {{names}} are disabled.", { names, count });
  if (why === "too_many" && count === 0) return t("The message has too many mentions, so some may not be notified.");
  if (why === "too_many") return tn("The message has too many mentions, so {{names}} will not be notified.", "The message has too many mentions, so {{names}} will not be notified.", { names, count });
  if (/^(all|every(one|body))$/i.test(word)) return t("{{mention}} notifies nobody: {{channelMention}} notifies all members.", { mention, channelMention: "@channel" });
  return t("{{mention}} notifies nobody: nobody has this name.", { mention });
}

/** @param {Room} room @param {string[]} outsiders @returns {(string | Node)[]} */
function aboutOutsiders(room, outsiders) {
  if (outsiders.length === 0) return [];
  const values = { names: listOf(outsiders), count: outsiders.length, room: room.title };
  if (room.isConversation) return [tn("{{names}} is not in this conversation, and will not be notified.", "{{names}} are not in this conversation, and will not be notified.", values), " "];
  const sentence = tn("{{names}} is not in {{room}}, and will not be notified.", "{{names}} are not in {{room}}, and will not be notified.", values);
  const onclick = () => invite(room, outsiders).catch(({ reason }) => warn(t("Not invited: {{reason}}.", { reason })));
  return [sentence, " ", isModerator(room) ? element("button", { type: "button", onclick }, t("Invite")) : t("Its moderators can invite people.")];
}

/** @param {string} id of the room @param {string} text @param {string[]} before what the warning says first */
export async function warnOfMissed(id, text, ...before) {
  const room = chat.rooms.get(id);
  // A warning about an earlier message would seem to be about this one.
  if (shownWarning?.isConnected) clearWarning();
  if (!room || !people.isTeam || !chat.roster?.isKept || !/[@＠]/.test(text)) return;
  /** @type {Partial<import("../../protocol.d.ts").Reach>} */
  const { missed: all = [] } = await ask("RESOLVE", { mentions_in: text }, id).catch(() => ({}));
  const missed = all.filter(({ why, mention }) => !(why === "unknown" && declined.delete(folded(firstWordOf(mention)))));
  await people.learn(missed.flatMap(({ users = [] }) => users));
  const outsiders = new Set(missed.flatMap(({ why, users = [] }) => (why === "not_in_room" ? users : [])));
  const sentences = [...new Set(missed.filter(({ why }) => why !== "not_in_room").map(sentenceOf))];
  const count = sentences.length - SENTENCES_MAX;
  if (count > 0) sentences.splice(SENTENCES_MAX, count, tn("The same goes for {{count}} more.", "The same goes for {{count}} more.", { count }));
  if (missed.length === 0) return;
  shownWarning = element("span", {}, ...before, ...sentences.map((sentence) => `${sentence} `), ...aboutOutsiders(room, [...outsiders]));
  warn(shownWarning);
}

/** @param {Room} room @param {string[]} names */
export async function invite(room, names) {
  await Promise.all(names.map((user) => ask("INVITE", { user }, room.id)));
  say(t("You invited {{names}} to {{room}}.", { names: listOf(names), room: room.title }));
  chat.roster?.refresher.soon();
}
