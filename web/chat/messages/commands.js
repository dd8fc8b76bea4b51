// The commands that a message can begin with. They work as in the terminal client, which has more: src/cli/command.rs.

import { home } from "../model/home.js";
import { people } from "../model/people.js";
import { formatList, t } from "../text/language.js";
import { isName, withoutMentionMarks } from "../text/text.js";

// What the user does, in the form that IRC uses.
export const action = (text) => `\u0001ACTION ${text}\u0001`;
// The text without tags of an IRC client.
const withoutTags = (text) => text.replace(/^\u0001TAGS [^\u0001]*\u0001/, "");
// The text of a notice or an invitation of an IRC client. Any other text is unchanged.
export const withoutCommand = (text) => withoutTags(text).replace(/^\u0001(?:NOTICE )?([^]*)\u0001$/, "$1");
// `text` with `tags` in front of those that it has.
const tagged = (tags, text) => `\u0001TAGS ${tags}${text.startsWith("\u0001TAGS ") ? `;${text.slice(6)}` : `\u0001${text}`}`;
// The tags that `text` begins with, and their delimiters.
export const tagsOf = (text) => text.slice(0, text.length - withoutTags(text).length);
// A reply in the thread of the message with the index `root`, which may also go to the room.
export const reply = (root, text, isInRoom) => tagged(`+draft/reply=${root}${isInRoom ? ";+roundtable/in-room" : ""}`, text);
// The text of a quotation that has no comment. Older clients show only that.
export const FORWARDED = "(forwarded message)";
// A message that quotes another one, if there is a `reference`.
export const withQuote = (reference, text) => (reference ? tagged(`+roundtable/quote=${reference}`, text || FORWARDED) : text);
// A message with the card of a link, if there is a `preview`. The words of a card must not look like other tags.
export const withPreview = (preview, text) => (preview ? tagged(`+roundtable/preview=${JSON.stringify(preview).replaceAll(";", "\\u003b").replaceAll("+", "\\u002b")}`, text) : text);
// Whether a message only passes another one on.
export const isBareForward = (text) => hasTag(text ?? "", "quote") && wordsOf(text) === FORWARDED;
// The reference of an unsent message. The servers deliver the tag without it.
export const referenceIn = (text) => /[ ;]\+roundtable\/quote=([^;\u0001]+)/.exec(tagsOf(text))?.[1];
// The text of a message with `files` that has no caption. Older clients show only that.
export const namesOf = (files) => files.map(({ name }) => name).join(", ");
// A message with `files`, each {name}. It lacks their numbers.
export const withFiles = (files, text) => `\u0001TAGS +roundtable/files=\u0001${text.trim() ? text : namesOf(files)}`;
// Such a message with the numbers of its `files`, each {number}.
export const numbered = (text, files) => text.replace("+roundtable/files=", `+roundtable/files=${files.map(({ number }) => number)}`);
const NOTICE = "+roundtable/notice=";
// A reminder as the servers will send it. If a server has written it, its timer may have a `notice`.
export const asReminder = (text, notice) => tagged(`+roundtable/reminder${notice ? `;${NOTICE}${JSON.stringify(notice).replaceAll(";", "\\u003b").replaceAll("\\", "\\\\")}` : ""}`, text);
// The JSON of such a notice, or undefined.
export const noticeIn = (text) => tagsOf(text).slice(6, -1).split(";").find((tag) => tag.startsWith(NOTICE))?.slice(NOTICE.length).replaceAll("\\\\", "\\");
// The root of a reply that this page has written.
export const rootOf = (text) => Number(/^\u0001TAGS \+draft\/reply=(\d+)/.exec(text)?.[1]) || undefined;
// Whether a message has the tag +roundtable/`name`.
export const hasTag = (text, name) => tagsOf(text).slice(6, -1).split(";").some((tag) => tag.split("=")[0] === `+roundtable/${name}`);
// The words of a text, as its sender typed them.
export const wordsOf = (text) => withoutCommand(actionOf(text) ?? text);
// The same, but empty if they only stand in for its quotation or its `files`.
export const commentOf = (text, files) => ([hasTag(text, "quote") && FORWARDED, files && namesOf(files)].includes(wordsOf(text)) ? "" : wordsOf(text));
// What the sender does, if the text says that; as in src/protocol/post.rs.
export function actionOf(text) {
  const said = withoutTags(text);
  const [, what, rest] = /^\u0001(ACTION|TOPIC) ([^]*)\u0001$/.exec(said) ?? [];
  if (what === "TOPIC") return rest ? `set the topic: ${rest}` : "removed the topic";
  if (said || !text) return rest;
  const [, reaction] = /[ ;]\+(?:draft\/)?react=([^;\u0001]*)/.exec(text) ?? [];
  return reaction ? `reacted: ${reaction}` : "sent something that only some IRC clients show";
}

/**
 * The user that `words` begin with, and the rest. Anybody can choose a display name, so it never takes a text that is meant for a user name.
 * @param {string} words @returns {{user: string, more: string, rivals?: string[]}}
 */
function addressed(words) {
  const [, first = "", more = ""] = /^(\S*)\s*([^]*)$/.exec(words);
  const user = first.toLowerCase();
  // A chosen name is exact.
  if (/^\S+[\u2005\u200a]/.test(words)) return { user, more, rivals: [] };
  const { names, rest } = people.leading(words);
  if (names.length === 0 || (isName(user) && rest === more)) return { user, more };
  const fitting = [...new Set(rest && people.accounts.has(user) ? [user, ...names] : names)];
  return { user: fitting[0], more: rest, rivals: fitting.length > 1 ? fitting : undefined };
}

/**
 * The users whom `words` can mean, if the text after the name may be the mistyped rest of another person's display name.
 * An exact user name leaves no doubt; with `needsSign`, only after an "@".
 * @param {string} words @param {{user: string, more: string}} found @param {boolean} needsSign
 */
function doubted(words, { user, more }, needsSign) {
  const typed = words.slice(0, words.length - more.length).trim().replace(/^@/, "");
  if (!more || (typed === user && (!needsSign || words.startsWith("@")))) return undefined;
  const others = people.beginningWith(typed).filter((name) => name !== user);
  return others.length > 0 ? [user, ...others] : undefined;
}

// Blanks or invisible characters, slashes, and a word that is no path. A lone slash and "/ msg" are slips, and have an empty word.
// src/cli/typed_line.rs has the same rule, and tests/typed_lines.json holds both to the same cases.
const SLASHED = /^([\s\u200b-\u200f\u202a-\u202e\u2060-\u2069]*)([/／]+)([\p{Alphabetic}?][^\s/／]*(?!\S)|(?=\s*$|\s+msg(?!\S)))([^]*)$/iu;

/** What a person has typed: a command's `word` and the `rest`, or a `text`. @param {string} line @returns {{word?: string, rest?: string, text?: string}} */
export function split(line) {
  const [, blanks, slashes, word, rest] = SLASHED.exec(line) ?? [];
  if (slashes?.length === 1) return { word: word.toLowerCase(), rest: rest.trim() };
  return { text: slashes ? blanks + line.slice(blanks.length + 1) : line };
}

// The mention that Quote puts into an empty field: as it is sent, or as text/chosen.js shows it.
export const AUTHOR = /^(?:@[\w-]+\u2005|\u2068@[^\u2069]+\u2069 )/;

/** Whether `line` is a command, or would be one without that mention. @param {string} line */
export const isCommand = (line) => split(line.replace(AUTHOR, "")).text === undefined;

/** What a person types to post `text`. @param {string} text */
export const asTyped = (text) => text.replace(SLASHED, "$1/$2$3$4");

/**
 * The text to post for `line`, in a field that runs no commands. For a command, it throws an error with a hint.
 * @param {string} line @param {string} refusal says that a command cannot be used here @returns {string}
 */
export function textOnly(line, refusal) {
  const { text } = split(line);
  if (text === undefined) throw new Error(`${refusal} ${t("Begin with // to send this text.")}`);
  return text;
}

// Reads a message. Returns {text} to send, {to, text} for a private message, {type, content} for a change,
// {wish, user, words} for something that the page does, {ofBot, words} for the command of a bot, or {wrong} with a hint, and the `rivals` if a name fits several users.
export function parse(line, hasFiles = false) {
  const { word, rest, text } = split(line);
  if (text !== undefined) return { text };
  const words = ["topic", "away", "nick", "status", "poll"].includes(word) ? withoutMentionMarks(rest) : rest;
  const command = home.commands.has(word) ? { ofBot: word, words } : builtIn(word, words);
  return hasFiles && !command.wrong && command.text === undefined ? { wrong: t("{{command}} takes no files.", { command: `/${word}` }) } : command;
}

function builtIn(word, rest) {
  const isDirect = word === "msg" || word === "dm";
  const found = addressed(rest.replace(/^@/, ""));
  const { user, more, rivals = doubted(rest, found, !isDirect) } = found;
  const wrong = rivals?.length
    ? t("That can mean {{names}}. Give one of these, with its @.", { names: formatList(rivals.map((name) => `@${name}`), "disjunction") })
    : t("{{command}} needs the name of a user.", { command: `/${word}` });
  const ofUser = (made) => (isName(user) && !rivals?.length && (!more || isDirect || word === "kick") ? made : { wrong, rivals });
  switch (word) {
    case "me":
      return rest ? { text: action(rest) } : { wrong: t("{{command}} needs a text.", { command: "/me" }) };
    case "msg":
    case "dm":
      return word === "dm" && !rest ? { wish: word } : ofUser({ to: user, text: more });
    case "topic":
      if (!rest) return { wrong: t("{{command}} needs a text. {{deleteCommand}} removes the topic.", { command: "/topic", deleteCommand: "/topic -delete" }) };
      return { type: "TOPIC", content: { text: rest === "-delete" ? "" : rest } };
    case "nick":
      return rest ? { type: "RENAME", words: rest } : { wrong: t("{{command}} needs a name.", { command: "/nick" }) };
    case "away":
      return { type: "AWAY", content: { text: rest } };
    case "kick":
      return ofUser({ type: "KICK", content: { user, reason: withoutMentionMarks(more) } });
    case "op":
      return ofUser({ type: "MODE", content: { change: { moderator: user } } });
    case "deop":
      return ofUser({ type: "MODE", content: { change: { member: user } } });
    case "invite":
      return ofUser({ wish: word, user });
    case "help":
    case "?":
      return { wish: "help" };
    case "call":
    case "leave":
    case "mute":
    case "unmute":
      return rest ? { wrong: t("{{command}} takes no text.", { command: `/${word}` }) } : { wish: word };
    case "dnd":
    case "poll":
    case "remind":
    case "status":
      return { wish: word, words: rest };
    case "":
      return { wrong: t("A command has no space after its slash. Begin with // to send this text.") };
    case "later":
      return { wrong: t("The clock beside the message box sends a text later.") };
    default:
      return { wrong: t("There is no {{command}}. {{helpCommand}} lists the commands. Begin with // to send this text.", { command: `/${word}`, helpCommand: "/help" }) };
  }
}
