// The mentions, replies, invitations and reminders of an account: their list, and the news of each new one.

import { nameOf } from "../model/people.js";
import { Refresher } from "../model/refresher.js";
import { changed, chat } from "../model/state.js";
import { notify, readOut } from "../shell/attention.js";
import { follow, isLooking, threadPanel, titleOf } from "../shell/navigation.js";
import { say } from "../shell/notice.js";
import { formatNumber, t, tc, tn } from "../text/language.js";
import { isolated } from "../text/text.js";
import { shortTime } from "../text/times.js";
import { element } from "../widgets/dom.js";
import { answerable } from "./answerable.js";
import { entry } from "./entry.js";
import { firstPages, revisions } from "./loading.js";

/**
 * @typedef {import("../messages/quoted.js").Chat} Chat
 * @typedef {import("../../protocol.d.ts").InboxItem} Item
 */

/** @param {Item} item */
const isReminder = ({ by, reason }) => reason === "mention" && by === chat.session?.name;

/** @param {Item} item */
const valuesOf = ({ by = "", room_id: id }) => ({ name: by && isolated(nameOf(by)), room: isolated(titleOf(id)) });

/** Only an invitation can be without a name: that of an operator. @param {Item} item */
function sentenceOf(item) {
  if (isReminder(item)) return t("Reminder");
  const values = valuesOf(item);
  if (item.reason === "invitation") return item.by ? t("{{name}} invited you to {{room}}", values) : t("An admin invited you to {{room}}", values);
  return item.reason === "reply" ? t("{{name}} replied in {{room}}", values) : t("{{name}} mentioned you in {{room}}", values);
}

/** @param {Item} item */
const isSeen = ({ room_id: id, thread }) => (thread ? threadPanel.isLooking(thread) : id === chat.present?.id && isLooking(chat.present));

/** @param {Item} item */
const jumpTo = ({ room_id: id, message }) => follow({ id, seq: message?.seq });

/** The row of a reply stands for its whole thread. @param {Item} item @returns {number} */
const unreadRepliesOf = ({ room_id: id, thread, reason }) => (reason === "reply" && chat.rooms.get(id)?.threads.get(thread)) || 0;

/** @param {Item} item */
const isUnreadMention = (item) => !item.is_read && item.reason !== "reply";

/** @param {Item} item */
function build(item) {
  const count = unreadRepliesOf(item);
  const head = { label: sentenceOf(item), badge: !item.is_read && (count > 1 ? tn("{{count}} new", "{{count}} new", { count }) : tc("unread", "new")) };
  return item.message ? answerable(item.message, head, item.thread, { isWholeThread: count > 1 }) : entry({ ...head, open: () => jumpTo(item) }, element("small", {}, shortTime(item.ms)));
}

// Changes when the servers may have other items.
let version = 0;

/** @returns {import("./side_panel.js").List} */
export const mentionsList = () => ({
  name: "inbox",
  title: t("Inbox"),
  empty: t("Mentions of you, replies in your threads, invitations and reminders appear here."),
  state: () => [version, ...revisions.values(), ...[...chat.rooms.values()].map((room) => room.unreadReplies)],
  async load(pages) {
    const all = await firstPages("INBOX", pages);
    // The unread mentions come first, also those that are older than these pages.
    const mentions = all.hasMore ? await firstPages("INBOX", pages, undefined, { unread_mentions: true }) : { found: all.found.filter(isUnreadMention), hasMore: false };
    const items = [...mentions.found, ...(mentions.hasMore ? [] : all.found.filter((item) => !isUnreadMention(item)))];
    return { rows: items.map((item) => ({ shows: [item, unreadRepliesOf(item)], build: () => build(item) })), hasMore: all.hasMore };
  },
});

export class Inbox {
  /** The unread items of the first page. @type {Item[]} */
  unread = [];
  refresher = new Refresher(() => this.#load());
  #hasMore = false;
  /** The unread mentions beyond the first page. */
  #further = 0;
  /** The index of the newest item that the user was told of. Undefined before the first answer. @type {number | undefined} */
  #told;

  /** The badge counts private messages, too. A reminder has only the badge of its conversation. */
  get badge() {
    const talks = [...chat.rooms.values()].filter((room) => room.isConversation);
    const items = this.unread.filter((item) => !talks.some(({ id }) => id === item.room_id));
    const count = talks.reduce((sum, room) => sum + (room.isNotes ? 0 : Math.max(room.mentions, room.unreadReplies)), items.length + this.#further);
    return count === 0 ? "" : `${formatNumber(count)}${this.#hasMore ? "+" : ""}`;
  }

  async #load() {
    const page = chat.session?.hasAccount && (await firstPages("INBOX", 1).catch(() => undefined));
    if (!page) return;
    const unread = page.found.filter((item) => !item.is_read);
    this.unread = unread;
    const listed = [...chat.rooms.values()].filter((room) => !room.isConversation).reduce((sum, room) => sum + room.mentions, 0);
    const shown = unread.filter((item) => item.reason === "mention" && !chat.rooms.get(item.room_id)?.isConversation);
    this.#further = page.hasMore ? Math.max(0, listed - shown.length) : 0;
    this.#hasMore = page.hasMore && unread.length === page.found.length;
    version += 1;
    const invitations = unread.filter((item) => item.reason === "invitation");
    for (const item of invitations) chat.roster?.enter(item.room_id).noteEvent(item.ms);
    for (const room of chat.rooms.values()) room.invitations = invitations.filter((item) => item.room_id === room.id).length;
    this.#tell(page.found);
    changed();
  }

  /** @param {Item[]} items newest first */
  #tell(items) {
    const told = this.#told;
    this.#told = Math.max(told ?? 0, items[0]?.index ?? 0);
    const news = items.filter((item) => !item.is_read && item.index > (told ?? 0) && !isSeen(item));
    for (const item of news.reverse()) {
      const sentence = sentenceOf(item);
      if (item.reason === "invitation") say(item.by ? t("{{name}} invited you to {{room}}.", valuesOf(item)) : t("An admin invited you to {{room}}.", valuesOf(item)));
      if (isReminder(item)) say(t("A reminder is due. It is in “Reminders and notes”."));
      // Such a room has told of the message itself, unless it is the user's own.
      const isTold = item.message && !item.thread && !isReminder(item) && chat.rooms.get(item.room_id)?.notify === "all";
      if (told === undefined || isTold) continue;
      if (item.message) readOut(sentence);
      notify(sentence, item.message?.content ?? "", item.room_id, () => jumpTo(item), item.message?.seq);
    }
  }
}
