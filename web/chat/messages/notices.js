// Translates the English sentences that pages and servers store in messages. The stored text is the same for readers of all languages.
//
// A person's own words must stay as they are. So a notice counts only with its tag, or if a known name or a known refusal fills its gaps.

import { shownNames } from "../model/names.js";
import { people } from "../model/people.js";
import { FORWARDED, actionOf, hasTag, isBareForward, tagsOf, wordsOf } from "./commands.js";
import { ENGLISH, formatList, language, t, tParts, translationOf } from "../text/language.js";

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

/** `Timer::give_back` in src/domain/content/timer.rs. @param {string} text @returns {Notice | undefined} */
function unsentReminder(text) {
  const [head, room, english] = /^Not sent to (.+?): (.+)\.\n\n/.exec(text) ?? [];
  if (!head) return undefined;
  const reason = translationOf(english);
  let sentence = reason && t("Not sent to {{room}}: {{reason}}.", { room, reason });
  if (english === "it was not imported") sentence = t("Not sent to {{room}}: it was not imported.", { room });
  if (room === "a former colleague" && english === "the account was removed") sentence = t("Not sent to a former colleague: the account was removed.");
  return sentence ? { words: text.slice(head.length), around: (words) => [`${sentence}\n\n`, words] } : undefined;
}

/** `Missed` in src/domain/content/reach.rs. @param {string} line @returns {string | undefined} */
function missedMention(line) {
  const [, mention, others, cause] = /^- (@.+?) (?:is not notified|does not notify (.+?)|notifies nobody): (.+)$/.exec(line) ?? [];
  const values = { mention, names: formatList(others?.split(", ") ?? [], "conjunction", "narrow") };
  if (cause?.startsWith("choose @")) return t("{{mention}} notifies nobody: choose {{names}}.", { mention, names: formatList(cause.slice(7).split(" or "), "disjunction") });
  switch (cause) {
    case "you are its only member":
      return t("{{mention}} notifies nobody: you are its only member.", values);
    case "the message mentions too many people":
      return others ? t("{{mention}} does not notify {{names}}: the message mentions too many people.", values) : t("{{mention}} is not notified: the message mentions too many people.", values);
    case "not in the room":
      return others ? t("{{mention}} does not notify {{names}}: not in the room.", values) : t("{{mention}} is not notified: not in the room.", values);
    case "the account is disabled":
      return others ? t("{{mention}} does not notify {{names}}: the account is disabled.", values) : t("{{mention}} is not notified: the account is disabled.", values);
    default:
      return undefined;
  }
}

/** `report_missed` in src/server/chat_state/firing.rs. @param {string} text @returns {Notice | undefined} */
function missedReminder(text) {
  const [head, room] = /^Your scheduled message was sent to ([#@].+), but:\n/.exec(text) ?? [];
  const lines = head ? text.slice(head.length).split("\n").map(missedMention) : [undefined];
  if (lines.includes(undefined)) return undefined;
  return whole([t("Your scheduled message was sent to {{room}}, but:", { room }), ...lines].join("\n• "));
}

/** The notice that a message is, if the page has another language than English. @param {string} text with its tags @returns {Notice | undefined} */
export function noticeOf(text) {
  if (language.tag === ENGLISH) return undefined;
  const [words, action] = [wordsOf(text), actionOf(text)];
  if (action !== undefined) return text.startsWith("\u0001ACTION ", tagsOf(text).length) ? undefined : actionNotice(action);
  if (hasTag(text, "reminder") && words !== FORWARDED) return messageReminder(words) ?? unsentReminder(words) ?? missedReminder(words);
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
