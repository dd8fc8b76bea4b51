// Translates the English sentences that pages and servers store in messages. The stored text is the same for readers of all languages.
// Under the rules of 0.9, a reminder that a server writes also has a key and its values, so only older ones are parsed.
//
// A person's own words must stay as they are. So a notice counts only with its tag, or if a known name or a known refusal fills its gaps.

import { shownNames } from "../model/names.js";
import { people } from "../model/people.js";
import { chat } from "../model/state.js";
import { FORWARDED, actionOf, hasTag, isBareForward, noticeIn, tagsOf, wordsOf } from "./commands.js";
import { ENGLISH, formatList, language, t, tParts, translated } from "../text/language.js";

/**
 * @typedef {object} Notice
 * @property {string} words the part of the text that is not translated
 * @property {(words: string | Node) => (string | Node)[]} around puts these words into the translation
 */

/** @param {string} sentence @returns {Notice} */
const whole = (sentence) => ({ words: "", around: () => [sentence] });

/** Whether `name` is what `nameOf` gives for somebody. @param {string} name */
function isPerson(name) {
  if (people.knows(/ \(@([\w-]+)\)$/.exec(name)?.[1] ?? name)) return true;
  return shownNames.get(name)?.chars === [...name].length;
}

/** @param {string} action what `actionOf` makes of a message without words @returns {Notice} */
function actionNotice(action) {
  const [, kind, words = ""] = /^(set the topic|reacted): ([\s\S]*)$/.exec(action) ?? [];
  if (kind === "set the topic") return { words, around: (topic) => tParts("set the topic: {{topic}}", { topic }) };
  if (kind === "reacted") return { words, around: (emoji) => tParts("reacted: {{emoji}}", { emoji }) };
  return whole(action === "removed the topic" ? t("removed the topic") : t("sent something that only some IRC clients show"));
}

/** What `remindOf` of timers.js proposes in English. @param {string} text @returns {Notice | undefined} */
function messageReminder(text) {
  const [, name, words = ""] = /^The message from (.+?)(?:: (https?:\/\/\S+))?$/.exec(text) ?? [];
  if (!name || !isPerson(name)) return undefined;
  return words ? { words, around: (link) => tParts("The message from {{name}}: {{link}}", { name, link }) } : whole(t("The message from {{name}}", { name }));
}

/**
 * A notice of the servers, or what the English text of an old one tells.
 * @typedef {Required<Omit<import("../../protocol.d.ts").Missed, "why">> & {why?: string}} Missed
 * @typedef {Partial<Omit<Extract<import("../../protocol.d.ts").Notice, {key: "not_sent"}>, "key">> & {key: import("../../protocol.d.ts").Notice["key"], missed?: Missed[]}} Keyed
 */

/** @param {Missed} missed @returns {string | undefined} */
function missedMention({ mention, why, users }) {
  const values = { mention: `@${mention}`, names: formatList(users, "conjunction", "narrow") };
  const isGroup = users.length !== 1 || users[0] !== mention;
  switch (why) {
    case "ambiguous":
      return t("{{mention}} notifies nobody: choose {{names}}.", { ...values, names: formatList(users.map((user) => `@${user}`), "disjunction") });
    case "no_other_member":
      return t("{{mention}} notifies nobody: you are its only member.", values);
    case "too_many":
      return isGroup ? t("{{mention}} does not notify {{names}}: the message mentions too many people.", values) : t("{{mention}} is not notified: the message mentions too many people.", values);
    case "not_in_room":
      return isGroup ? t("{{mention}} does not notify {{names}}: not in the room.", values) : t("{{mention}} is not notified: not in the room.", values);
    case "disabled":
      return isGroup ? t("{{mention}} does not notify {{names}}: the account is disabled.", values) : t("{{mention}} is not notified: the account is disabled.", values);
    default:
      return undefined;
  }
}

/** @param {Keyed} keyed @returns {string | undefined} */
function unsentSentence({ key, room = "", reason: reasonKey = "", values }) {
  if (key === "not_imported") return t("Not sent to {{room}}: it was not imported.", { room });
  if (key === "recipient_removed") return t("Not sent to a former colleague: the account was removed.");
  const reason = key === "not_sent" ? translated(reasonKey, values) : undefined;
  return reason && t("Not sent to {{room}}: {{reason}}.", { room, reason });
}

/** @param {Keyed} keyed @param {string} text A message that was not sent follows its first empty line. @returns {Notice | undefined} */
function keyedNotice(keyed, text) {
  if (keyed.key === "missed_mentions") {
    const { room = "", missed } = keyed;
    const lines = missed?.map(missedMention) ?? [undefined];
    return lines.includes(undefined) ? undefined : whole([t("Your scheduled message was sent to {{room}}, but:", { room }), ...lines].join("\n• "));
  }
  const [sentence, end] = [unsentSentence(keyed), text.indexOf("\n\n")];
  const head = keyed.ends_repeat ? `${sentence} ${t("The message will not be repeated.")}` : sentence;
  return sentence && end >= 0 ? { words: text.slice(end + 2), around: (words) => [`${head}\n\n`, words] } : undefined;
}

const OLD_CAUSES = new Map([["you are its only member", "no_other_member"], ["the message mentions too many people", "too_many"], ["not in the room", "not_in_room"], ["the account is disabled", "disabled"]]);

/** @param {string} line of an old reminder @returns {Missed} */
function oldMissed(line) {
  const [, mention = "", others, cause = ""] = /^- @(.+?) (?:is not notified|does not notify (.+?)|notifies nobody): (.+)$/.exec(line) ?? [];
  if (cause.startsWith("choose @")) return { mention, why: "ambiguous", users: cause.slice(8).split(" or @") };
  return { mention, why: OLD_CAUSES.get(cause), users: others?.split(", ") ?? [mention] };
}

/** The key and the values of a reminder that has only its English `text`. @param {string} text @returns {Keyed | undefined} */
function oldKeyed(text) {
  const [head, sentTo] = /^Your scheduled message was sent to ([#@].+), but:\n/.exec(text) ?? [];
  if (head) return { key: "missed_mentions", room: sentTo, missed: text.slice(head.length).split("\n").map(oldMissed) };
  const [, room, reason, end] = /^Not sent to (.+?): (.+?)\.( The message will not be repeated\.)?\n\n/.exec(text) ?? [];
  const ends_repeat = Boolean(end);
  if (room === "a former colleague" && reason === "the account was removed") return { key: "recipient_removed", ends_repeat };
  return room ? { key: reason === "it was not imported" ? "not_imported" : "not_sent", room, reason, ends_repeat } : undefined;
}

/** A reminder that a server has written. @param {string} text with its tags @param {string} words @returns {Notice | undefined} */
function serverReminder(text, words) {
  // The servers of a ring have no timers, and pass on any tag of a user.
  const json = chat.session?.design === "ring" ? undefined : noticeIn(text);
  try {
    const keyed = json ? JSON.parse(json) : oldKeyed(words);
    return keyed ? keyedNotice(keyed, words) : undefined;
  } catch {
    // Older servers and imports have stored tags without a check.
    return undefined;
  }
}

/** The notice that a message is, if the page has another language than English. @param {string} text with its tags @returns {Notice | undefined} */
export function noticeOf(text) {
  if (language.tag === ENGLISH) return undefined;
  const [words, action] = [wordsOf(text), actionOf(text)];
  if (action !== undefined) return text.startsWith("\u0001ACTION ", tagsOf(text).length) ? undefined : actionNotice(action);
  if (hasTag(text, "reminder") && words !== FORWARDED) return messageReminder(words) ?? serverReminder(text, words);
  if (isBareForward(text)) return whole(t("(forwarded message)"));
  const call = hasTag(text, "call") && /^Join the call: (\S+)$/.exec(words)?.[1];
  return call ? { words: call, around: (link) => tParts("Join the call: {{link}}", { link }) } : undefined;
}

/** As `wordsOf`, with a notice in the page's language. @param {string} text */
export function translatedWordsOf(text) {
  const notice = noticeOf(text);
  return notice ? notice.around(notice.words).join("") : wordsOf(text);
}

/** Translates the first line of a copy that `withCopy` of quoting.js has written. @param {HTMLElement} body @param {(name: string) => unknown} mayAsk */
export function translateAuthors(body, mayAsk) {
  if (language.tag === ENGLISH) return;
  for (const quote of body.querySelectorAll("blockquote")) {
    const first = document.createTreeWalker(quote, NodeFilter.SHOW_TEXT).nextNode();
    if (!(first instanceof Text) || first.parentElement?.closest("a, code")) continue;
    const [line, name] = /^(.+) wrote:(?=\n|$)/.exec(first.data) ?? [];
    if (line && mayAsk(name) && isPerson(name)) first.replaceData(0, line.length, t("{{name}} wrote:", { name }));
  }
}
