// The words of a message as elements, with what the page knows: display names, rooms, the team's emoji, and colours in code.

import { home } from "../model/home.js";
import { ASKED_MAX, roomNamed, roomNames, shownNames } from "../model/names.js";
import { people } from "../model/people.js";
import { chat } from "../model/state.js";
import { commentOf, hasTag } from "./commands.js";
import { noticeOf, translateAuthors } from "./notices.js";
import { colour } from "../text/code_colours.js";
import { setDirection } from "../text/direction.js";
import { formatted } from "../text/formatted.js";
import { t } from "../text/language.js";
import { GROUPS, isName, topicOf, withoutMentionMarks } from "../text/text.js";
import { element, icon } from "../widgets/dom.js";
import { showOwnEmoji } from "../widgets/own_emoji.js";

// The length of a message in one line.
const LINE_MAX = 300;
// A message of at most this many emoji, and nothing else, shows them large.
const LARGE_MAX = 6;

/** The values whose change makes `text` look different. @param {string} text @returns {unknown[]} */
export const knowledgeFor = (text) => [
  /:/.test(text) && home.emoji,
  home.groups,
  /[@＠]| wrote:\n|The message from /.test(text) && people.version + shownNames.version,
  /#/.test(text) && roomNames.version + Number(people.isTeam),
];

/** The whole block of code with the number `at`: the one that is shown may be cut. @param {string} words @param {number} at */
const codeOf = (words, at) => element("div", {}, ...formatted(withoutMentionMarks(words), "")).querySelectorAll("pre")[at].textContent ?? "";

/** @param {() => string} code */
function copyButton(code) {
  const made = element("button", { type: "button", className: "copy-code" });
  const show = (/** @type {string} */ sign, /** @type {string} */ title) => Object.assign(made, { title, ariaLabel: title }).replaceChildren(icon(sign));
  made.onblur = () => show("sheets", t("Copy code"));
  made.onclick = async () => {
    try {
      await navigator.clipboard.writeText(code());
      show("tick", t("Copied"));
    } catch {
      // Without TLS the page has no clipboard, and the user copies the selection.
      getSelection()?.selectAllChildren(made.previousSibling ?? made);
    }
  };
  show("sheets", t("Copy code"));
  return made;
}

/** @param {string} words */
function isOnlyEmoji(words) {
  // Compiling the patterns below takes a tenth of the page's start, so ordinary text must not need them. The emoji ℹ counts as a letter in Unicode.
  if (words.length >= 200 || /(?!ℹ)\p{L}/u.test(words.replace(/:[^\s:]+:/g, ""))) return false;
  const parts = words.match(/\p{RGI_Emoji}|:[^\s:]+:|\S/gv) ?? [];
  return parts.length > 0 && parts.length <= LARGE_MAX && parts.every((part) => home.emoji.has(part) || /^\p{RGI_Emoji}$/v.test(part));
}

/** @param {HTMLElement} body */
function removeMentionMarks(body) {
  const texts = document.createTreeWalker(body, NodeFilter.SHOW_TEXT);
  for (let mention = "", node = texts.nextNode(); node instanceof Text; node = texts.nextNode()) {
    node.data = withoutMentionMarks(node.data, mention);
    mention = node.parentElement?.matches(".at") ? node.data : "";
  }
}

/**
 * Fills `body` with about the first `length` characters of `words`.
 * @param {HTMLElement} body @param {string} words @param {string} me @param {number} length
 * @param {number} [index] of their message: they mention nobody who has joined later
 */
export function showWords(body, words, me, length, index = Infinity) {
  // A text that is full of signs must not flood the servers with questions.
  const asked = new Set();
  const mayAsk = (/** @type {string} */ name) => asked.has(name) || (asked.size < ASKED_MAX && asked.add(name));
  const roomOf = (/** @type {string} */ name) => roomNamed(name, Boolean(mayAsk(name))) || (chat.rooms.has(name) ? name : undefined);
  const newcomers = new Set();
  const shownAt = (/** @type {string} */ rest) => {
    const meaning = mayAsk(rest) ? shownNames.get(rest) : undefined;
    for (const [user, joined] of Object.entries(meaning?.joined ?? {})) if (Number(joined) > index) newcomers.add(user);
    const ids = meaning?.ids.filter((user) => !newcomers.has(user)) ?? [];
    return ids.length > 0 ? { ...meaning, ids } : undefined;
  };
  body.replaceChildren(...formatted(words, me, length, (name) => home.groups.has(name) || people.knows(name), roomOf, shownAt));
  for (const mention of /** @type {NodeListOf<HTMLElement>} */ (body.querySelectorAll(".at"))) if (newcomers.has(mention.dataset.name)) mention.replaceWith(...mention.childNodes);
  if (/[\u2005\u200a]/.test(words)) removeMentionMarks(body);
  body.classList.toggle("large", isOnlyEmoji(words));
  translateAuthors(body, mayAsk);
  setDirection(body);
  showOwnEmoji(body);
  for (const mention of /** @type {NodeListOf<HTMLElement>} */ (body.querySelectorAll(".at"))) {
    const { name = "" } = mention.dataset;
    const hasDisplayName = people.knows(name) && people.accounts.get(name)?.display_name;
    if (hasDisplayName) Object.assign(mention, { title: mention.textContent, textContent: `@${people.nameOf(name)}` });
    if (home.groups.get(name)?.includes(me)) mention.classList.add("me");
    if (!GROUPS.includes(name)) mention.dataset.person = name;
  }
  for (const [at, block] of body.querySelectorAll("pre").entries()) {
    if (block.dataset.language) colour(block.children[0], block.dataset.language.toLowerCase());
    block.append(copyButton(() => codeOf(words, at)));
  }
}

/**
 * As `showWords`, for the `words` of the message `text`. A notice is translated, and its translation is not read as Markdown.
 * @param {HTMLElement} body @param {string} text @param {string} words @param {string} me @param {number} length @param {number} [index]
 */
export function showMessage(body, text, words, me, length, index = Infinity) {
  const notice = words === "" ? undefined : noticeOf(text);
  const target = notice ? element("bdi") : body;
  showWords(target, notice?.words ?? words, me, length, index);
  // A topic notifies nobody, so its names stay as they were typed.
  if (topicOf(text) !== undefined) for (const name of /** @type {NodeListOf<HTMLElement>} */ (target.querySelectorAll(".at"))) name.replaceWith(name.title || name.textContent || "");
  if (notice) body.replaceChildren(...notice.around(target));
}

/** A message in one line, as its readers see it: without Markdown, and with only the host of an address. @param {string} text @returns {string} */
export function lineOf(text) {
  const body = element("div");
  showMessage(body, text, commentOf(text), chat.session?.name, LINE_MAX);
  for (const link of body.querySelectorAll("a")) if (link.target && !link.title && link.host) link.replaceWith(link.host);
  for (const picture of body.querySelectorAll("img")) picture.replaceWith(picture.alt);
  for (const block of body.querySelectorAll("p, li, pre, blockquote, th, td")) block.replaceWith(" ", ...block.childNodes, " ");
  return `${hasTag(text, "quote") ? `${t("(with a quotation)")} ` : ""}${body.textContent}`.replace(/\s+/g, " ").trim();
}

/** As `lineOf`, for a line that is not drawn again when the names of its mentions arrive. @param {string} text */
export async function namedLineOf(text) {
  const mentions = [...text.slice(0, 2 * LINE_MAX).matchAll(/[@＠]([a-z][\w-]*)/gi)].map(([, name]) => name.toLowerCase());
  if (people.isTeam) await people.learn(mentions.filter(isName));
  return lineOf(text);
}

/** Marks the words that a search has found. @param {Element} parent @param {string[]} found */
export function markWords(parent, found) {
  if (found.length === 0) return;
  const choices = found.toSorted((a, b) => b.length - a.length).map((word) => word.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&"));
  // Scripts from U+0E00 on may have no spaces between their words.
  const spaced = "[[\\p{L}\\p{N}]&&[\\0-\\u0dff]]";
  const pattern = new RegExp(`(?<!${spaced}(?=[\\0-\\u0dff]))(${choices.join("|")})(?!(?<=${spaced})${spaced})`, "v");
  for (const node of [parent, ...parent.querySelectorAll("*")].flatMap((one) => [...one.childNodes])) {
    const parts = node instanceof Text ? node.data.split(pattern) : [];
    if (parts.length > 1) node.replaceWith(...parts.map((part, at) => (at % 2 === 1 ? element("mark", {}, part) : part)));
  }
  // The servers find the user name, where the page shows the display name.
  for (const mention of /** @type {NodeListOf<HTMLElement>} */ (parent.querySelectorAll(".at[title]:not(:has(mark))"))) {
    if (pattern.test(mention.title)) mention.replaceChildren(element("mark", {}, ...mention.childNodes));
  }
}
