// One message as an element: its sender, its text, its state, its reactions, and the line that leads to its thread.

import { callIn, callView, isRecent } from "./calls.js";
import { home, statusTextOf } from "../model/home.js";
import { formatNames, formatNumber, t, tc, tn } from "../text/language.js";
import { dress } from "../widgets/faces.js";
import { pictureOf } from "../widgets/own_emoji.js";
import { actionOf, commentOf, hasTag, isBareForward, namesOf, wordsOf } from "./commands.js";
import { Controls } from "./controls.js";
import { element, icon, place } from "../widgets/dom.js";
import { filesView } from "../files/file_view.js";
import { signOf } from "./icons.js";
import { withoutStyles } from "../text/irc_styles.js";
import { linkCard } from "./link_card.js";
import { Cards } from "./linked_view.js";
import { markOf, nameOf, people } from "../model/people.js";
import { PollView } from "./poll_view.js";
import { pollIn } from "./polls.js";
import { chat } from "../model/state.js";
import { knowledgeFor, markWords, showMessage } from "./words.js";
import { SEPARATOR } from "../text/marks.js";
import { isolated } from "../text/text.js";
import { clockTime, fullTime } from "../text/times.js";

// The rest of a longer text is shown on demand.
const TEXT_MAX = 3000;
// How many users a reaction and a thread name.
const REACTORS_MAX = 20;
const REPLIERS_MAX = 3;
// The servers name this many of the people who have replied.
const PARTICIPANTS_MAX = 100;

/** @param {number} at @returns {object} the properties of a `time` element */
export const labelsOf = (at) => ({ title: fullTime(at), textContent: clockTime(at), dateTime: new Date(at).toISOString() });

/** @param {string[]} names @param {number} most */
const listed = (names, most) => formatNames(names.map((name, at) => (at < most ? isolated(nameOf(name)) : name)), most);

/** Whether the text only stands for the `files`. Slack's API writes "file" for each one without a title. */
function lacksComment({ sender, text }, files) {
  const words = wordsOf(text);
  return words === namesOf(files) || (people.accounts.get(sender)?.bot === true && words === files.map(() => "file").join(", "));
}

// A message that has waited this long for a site says so. It may stand under a later day, or under the head of another one.
const LATE_MS = 60_000;

export class MessageView {
  // What each part shows, so that only a changed one is built again.
  #shown = {};
  #length;
  #found;
  #cards = new Cards();
  #chips = new Map();
  #controls;
  #linkCard;
  /** @type {PollView | undefined} */
  #poll;

  /**
   * @param {object} message as in rooms.js @param {import("../model/rooms.js").Room} room @param {object} hooks see timeline.js
   * @param {{length?: number, found?: string[]}} [options] how many characters are shown at first, and the words to mark
   */
  constructor(message, room, hooks, { length = TEXT_MAX, found = [] } = {}) {
    [this.#length, this.#found] = [length, found];
    Object.assign(this, { message, room, hooks });
    const { at } = message;
    this.name = element("b");
    this.name.dataset.person = message.sender;
    this.mark = element("span", { className: "standing" });
    this.status = element("span", { className: "status", dir: "auto" });
    this.body = element("div", { className: "body", dir: "auto" });
    this.head = element("p", { className: "head" }, this.name, this.mark, this.status, " ", element("time", labelsOf(at)));
    this.node = element("li", { className: "message", tabIndex: -1 }, this.head, this.body);
    this.node.dataset.key = message.key;
  }

  /** @param {object} message the same one, perhaps with an index or another text now @param {import("../model/rooms.js").Room} room */
  update(message, room) {
    Object.assign(this, { message, room });
    const { sender, text, isMine, seq } = message;
    const details = room.detailsOf(seq);
    const unread = room.threads.get(seq);
    // Older versions have given the name of a removed account to another person.
    const isFormer = seq < people.accounts.get(sender)?.since;
    const [name, mark] = isFormer ? [sender, t("former member")] : [nameOf(sender), markOf(sender)];
    const state = isMine && text !== null ? this.hooks.stateOf(message) : "";
    const status = isFormer ? "" : statusTextOf(sender);
    const title = `@${sender} ${status}`.trim();
    if (this.#differs("status", status)) Object.assign(this.status, { textContent: status, title: status });
    if (this.#differs("name", name, title)) Object.assign(this.name, { textContent: name, title });
    if (this.#differs("mark", mark)) this.mark.textContent = mark;
    if (isFormer) delete this.name.dataset.person;
    dress(this.node, sender, isFormer);
    const written = details?.written_ms;
    if (written && this.#differs("time", written)) this.head.lastElementChild?.replaceWith(element("time", labelsOf(written)));
    if (this.#differs("poll", text)) this.#readPoll();
    this.showBody();
    this.#showVotes(details);
    const preview = text === null ? undefined : details?.link_preview;
    const mayRemove = preview && isMine && this.hooks.offers?.(message).edit;
    if (this.#differs("card", JSON.stringify(preview), mayRemove)) this.#showCard(preview, mayRemove);
    if (this.#differs("foot", this.#linkCard, state, text, details, unread, home.saved.has(seq), details && people.version, details && home.emoji)) this.#showFoot(state, details ?? {}, unread);
  }

  /** Whether a card is still missing, and will make the message higher. */
  get isLoading() {
    return this.#cards.isLoading;
  }

  /** Draws the words, if they or what they name have changed. */
  showBody() {
    const { text, at, seq } = this.message;
    if (this.#differs("links", text, text && hasTag(text, "quote") && seq, home.hasStamps)) this.#cards.read(text ?? "", this.room.id, seq);
    const controls = JSON.stringify(this.room.detailsOf(seq)?.controls);
    const isClosed = controls && chat.rooms.get(this.room.id)?.isArchived;
    if (this.#differs("body", text, controls, isClosed, home.meeting, text && callIn(text) && isRecent(at), ...knowledgeFor(text ?? ""), ...this.#cards.state)) this.#fill();
    this.#cards.dress(this.body);
  }

  // A list lacks the present votes, so it shows the text of a poll.
  #readPoll() {
    const { text } = this.message;
    const poll = text && this.hooks.vote && text.length <= TEXT_MAX && pollIn(text);
    this.#poll = poll ? new PollView(poll, (emoji, remove) => this.hooks.vote(this.message, emoji, remove)) : undefined;
  }

  #showVotes(details) {
    if (!this.#poll) return;
    const mayVote = Boolean(this.message.seq && this.hooks.offers(this.message).react);
    if (!this.#differs("votes", this.#poll, details, mayVote, people.version)) return;
    this.#poll.show(details ?? {}, { me: this.room.me, mayVote, listed: (names) => listed(names, REACTORS_MAX) });
  }

  #differs(part, ...values) {
    const isSame = this.#shown[part]?.every((value, at) => value === values[at]);
    this.#shown[part] = values;
    return !isSame;
  }

  #fill() {
    const { body, node, message, room } = this;
    const { text } = message;
    node.classList.toggle("deleted", text === null);
    node.classList.toggle("mention", text !== null && message.isMention === true && !room.isConversation);
    body.classList.toggle("action", text !== null && actionOf(text) !== undefined);
    if (text === null) {
      body.classList.remove("large");
      body.replaceChildren(t("This message was deleted."));
      return;
    }
    const readers = room.detailsOf(message.seq)?.readers;
    node.classList.toggle("readers", readers !== undefined);
    if (readers) {
      body.classList.remove("action");
      body.replaceChildren(readers === "everybody" ? t("This room is public now. Everybody in this chat can read it, also the earlier messages.") : t("This room is private now. Only its members and admins can read it."));
      return;
    }
    const call = !this.#cards.quotation && callIn(text);
    if (call) {
      body.replaceChildren(callView(call, message.at));
      return;
    }
    // After a separator, a question cannot begin a quote, a list or a heading.
    const question = this.#poll && SEPARATOR + this.#poll.poll.question;
    const words = question ?? (this.#cards.quotation ? commentOf(text, message.files ?? room.detailsOf(message.seq)?.files) : wordsOf(text));
    const [controls, hadFocus] = [room.detailsOf(message.seq)?.controls, body.querySelector(".controls :focus")];
    this.#controls = controls && (this.#controls ?? new Controls({ room: room.id, index: message.seq, me: room.me }));
    if (controls) this.#controls.show(body, words, controls, this.#length);
    else showMessage(body, text, words, room.me, this.#length, room.detailsOf(message.seq)?.edited_ms ? Infinity : message.seq);
    if (hadFocus && !body.contains(document.activeElement)) node.focus({ preventScroll: true });
    markWords(body, this.#found);
    const isWhole = withoutStyles(words).length <= this.#length;
    if (room.listing && isWhole) node.classList.toggle("mention", !message.isMine && !room.isConversation && body.querySelector(".at.me") !== null);
    this.#cards.addTo(body);
    if (isWhole) return;
    const more = element("button", { className: "more", type: "button" }, t("Show all of it"));
    more.onclick = () => {
      this.#length = Infinity;
      this.#fill();
    };
    body.append(body.lastChild?.localName === "pre" ? "" : "… ", more);
  }

  /** @param {import("./link_card.js").LinkPreview | undefined} preview @param {boolean | undefined} mayRemove */
  #showCard(preview, mayRemove) {
    if (this.#linkCard?.contains(document.activeElement)) this.node.focus({ preventScroll: true });
    this.#linkCard = preview && linkCard(preview, { remove: mayRemove ? () => this.hooks.removePreview(this.message) : undefined });
  }

  #showFoot(state, details, unread) {
    const { node, message } = this;
    if (message.isMine) node.dataset.state = state;
    if (state === "sending") this.body.dataset.waiting = t("(waiting)");
    const isThere = message.text !== null;
    const files = isThere && details.files;
    if (files) this.files ??= filesView(files);
    const named = files || message.files;
    this.body.hidden = Boolean(named) && !this.#cards.quotation && lacksComment(message, named);
    const parts = [
      this.#poll?.node,
      this.#linkCard,
      files && this.files,
      message.files && this.#uploads(state),
      isThere && details.edited_ms && element("small", { className: "edited", title: fullTime(details.edited_ms) }, t("(edited)")),
      isThere && message.at - details.written_ms > LATE_MS && element("small", { className: "edited" }, t("(written {{time}})", { time: fullTime(details.written_ms) })),
      state === "failed" && this.#state(state),
      this.#foot(isThere, details, unread),
    ];
    const label = isBareForward(message.text) && element("p", { className: "forwarded" }, signOf("forward"), t("Forwarded"));
    place(node, [this.head, ...[state === "sending" && this.#state(state), label, this.body, ...parts].filter(Boolean), ...node.querySelectorAll(".tools")]);
  }

  // Reactions, replies and notes share one row.
  #foot(isThere, details, unread) {
    const reactions = details.reactions?.filter(({ emoji }) => !this.#poll?.emoji.includes(emoji));
    const parts = [
      isThere && reactions?.length > 0 && this.#reactions(reactions),
      details.replies > 0 && !this.room.isThread && this.#replies(details, unread),
      isThere && this.#notes(details),
    ].filter(Boolean);
    if (parts.length === 0) return false;
    this.foot ??= element("div", { className: "foot" });
    place(this.foot, parts);
    return this.foot;
  }

  #notes({ pinned, in_room: isInRoom, thread }) {
    const note = (sign, text) => element("span", {}, icon(sign), text);
    const toThread = () => element("button", { type: "button", onclick: () => this.hooks.reply(this.message) }, icon("reply"), t("Replied in a thread"));
    const notes = [
      isInRoom && thread && (this.room.isThread ? note("reply", t("Also sent to the room")) : toThread()),
      this.room.isNotes && hasTag(this.message.text, "reminder") && note("later", t("Reminder")),
      pinned && note("pin", tc("message", "Pinned")),
      home.saved.has(this.message.seq) && note("save", tc("message", "Saved")),
    ].filter(Boolean);
    return notes.length > 0 && element("p", { className: "notes" }, ...notes);
  }

  #uploads(state) {
    const { hooks, message } = this;
    const lines = message.files.map((note) => hooks.uploadOf(note).node);
    const cancel = element("button", { type: "button", onclick: () => hooks.drop(message.id) }, t("Cancel"));
    return element("ul", { className: "uploads" }, ...lines, state === "failed" ? "" : element("li", { className: "cancel" }, cancel));
  }

  #state(state) {
    const { hooks } = this;
    if (state === "sending") return element("span", { className: "state", title: t("Sending"), role: "img", aria: { label: t("Sending") } });
    const { id, failure } = this.message;
    const retry = element("button", { type: "button", onclick: () => hooks.retry(id) }, t("Try again"));
    const drop = element("button", { type: "button", onclick: () => hooks.drop(id) }, tc("an unsent message", "Discard"));
    return element("p", { className: "state" }, t("Not sent: {{reason}}.", { reason: failure }), " ", retry, " ", drop);
  }

  // The buttons stay the same elements, so that they keep the focus.
  #reactions(reactions) {
    this.row ??= element("p", { className: "reactions" });
    const chips = reactions.map(({ emoji, by }) => {
      const chip = this.#chips.get(emoji) ?? element("button", { type: "button" });
      const isMine = by.includes(this.room.me);
      const says = `${emoji}: ${listed(by, REACTORS_MAX)}`;
      Object.assign(chip, { title: says, ariaLabel: says, ariaPressed: String(isMine) }).replaceChildren(pictureOf(emoji), ` ${formatNumber(by.length)}`);
      chip.onclick = () => this.hooks.react(this.message, emoji);
      return [emoji, chip];
    });
    this.#chips = new Map(chips);
    place(this.row, [...this.#chips.values()]);
    return this.row;
  }

  #replies({ replies, repliers = [], replier_count: replierCount = 0 }, unread) {
    this.link ??= element("button", { type: "button", className: "replies", onclick: () => this.hooks.reply(this.message) });
    const news = unread ? [element("span", { className: "badge" }, tn("{{count}} new", "{{count}} new", { count: unread })), " "] : [];
    const count = tn("{{count}} reply", "{{count}} replies", { count: replies });
    // Older versions have not counted the others.
    const mayBeMore = repliers.length >= PARTICIPANTS_MAX && replies > repliers.length && replierCount === 0;
    const all = repliers.concat(Array(Math.max(0, replierCount - repliers.length)).fill(""));
    const names = mayBeMore ? t("at least {{number}} people", { number: repliers.length }) : listed(all, REPLIERS_MAX);
    this.link.replaceChildren(element("span", {}, count), " ", ...news, element("small", {}, names));
    return this.link;
  }
}
