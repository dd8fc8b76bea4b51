// The page's data about its rooms: messages, members, and how far the user has read.

import { isArchived, labelOf, titles } from "./directory.js";
import { nameOf, people } from "./people.js";
import { KEEPS_UNREAD, partner } from "../session/session_state.js";
import { asSentence, formatNames, t, translationOf } from "../text/language.js";
import { isolated, mentions, topicOf } from "../text/text.js";

// If a room has more messages, the oldest are dropped. Scrolling up loads them again.
const MESSAGES_MAX = 20_000;
// The maximum time of a `Date`.
const TIME_MAX = 8.64e15;

export const HISTORY_FIRST = 60;

export class Room {
  messages = [];
  // Messages by their key, <sender>/<id>.
  byKey = new Map();
  // The oldest message that was loaded. It may be a reply, and those are not among `messages`.
  oldest;
  // The last UPDATE of each message that has details, by its index.
  updates = new Map();
  // What the servers say about this room of the account: an item of ROOMS. Without it the page counts by itself.
  listing;
  // The number of unread replies, by the index of their root.
  threads = new Map();
  // Whether the user has read more than the servers know. Their counts are outdated then.
  isAhead = false;
  // Whether it was marked as unread, and not opened since. Looking at it does not count as reading then.
  staysUnread = false;
  // Whether that mark is older than this page. Then scrolling also counts as opening the room.
  hasOldMark = false;
  /** The messages that have arrived while the user was looking. The timeline decides in the next frame whether they are unread. @type {object[]} */
  arrivals = [];
  // While the page must not read it, because that may take the right of an admin: the promise of its release, and what resolves it.
  held;
  // Why the sidebar may leave a conversation out: the user has closed it, or many others are newer.
  isClosed = false;
  isOld = false;
  /** What the timeline shows in its place before a server has answered: see offline_copy.js. @type {Room | undefined} */
  copy;
  // The users who are in the room now. Where rooms have lasting members, only the others: see members.js.
  members = new Set();
  // The members that are away, with the reason; it is empty if only their connection was lost.
  away = new Map();
  moderators = new Set();
  topic = "";
  // The index of the last message that was read; 0 if the marker has only a time, as in the design `ring` and in older data.
  markedIndex = 0;
  // Up to which time and which index the servers know that the user has read.
  toldUntil = 0;
  toldIndex = 0;
  moreMembers = 0;
  unread = 0;
  mentions = 0;
  // The unread invitations to this room, which `mentions` includes.
  invitations = 0;
  // The first unread message. A line is shown above it, which stays there while the user reads on.
  newFrom = null;
  #keepsLine = false;
  isLoading = true;
  // Whether the first history was requested, and whether it has arrived.
  isWanted = false;
  isOpened = false;
  isComplete = false;
  asked = HISTORY_FIRST;
  // With a listing: the index after which the unread messages begin.
  #readIndex = 0;
  // The time of the newest message or invitation. The clocks of the servers may differ, so it need not be the last one.
  #latest = 0;
  // The index of the newest message or other event that has arrived live.
  #liveIndex = 0;

  // `readUntil` is the time of the last message that was read, undefined in a new room.
  constructor(id, me, readUntil) {
    this.id = id;
    this.me = me;
    this.isPrivate = partner(id, me) !== undefined;
    this.name = partner(id, me) ?? id;
    this.readUntil = readUntil;
  }

  get isGroup() {
    return this.listing?.group === true;
  }

  // Whether it is named after its people.
  get isConversation() {
    return this.isPrivate || this.isGroup;
  }

  // Whether it is the user's conversation with nobody else.
  get isNotes() {
    return this.isPrivate && this.name === this.me;
  }

  // Whether only invited users may read this room.
  get isLocked() {
    return this.listing?.private === true && !this.isConversation;
  }

  get isFavourite() {
    return this.listing?.favourite === true;
  }

  // The site without which nobody here can write in it now, if there is one.
  get waitsFor() {
    return this.listing?.waits_for;
  }

  get isArchived() {
    return isArchived(this.listing);
  }

  // Whether it is the private room of others, which the user may read as an admin.
  get isVisited() {
    return this.listing?.as_admin === true;
  }

  // Why the user cannot write here, as a sentence. Undefined if nothing is in the way.
  get whyNoWriting() {
    if (this.isArchived) return t("This room is archived. You can read and search it, but nobody can write here.");
    if (this.isPrivate && people.accounts.get(this.name)?.disabled) return t("The account of {{name}} is disabled, so nobody would read a new message.", { name: isolated(this.label) });
    const words = this.listing?.no_writing;
    return words && asSentence(translationOf(words) ?? words);
  }

  // How many restricted guests read it.
  get outsiders() {
    return this.isPrivate ? Number(people.accounts.get(this.name)?.restricted === true) : (this.listing?.restricted ?? 0);
  }

  // What the user wants to be told of: "all", "mentions" or "nothing".
  get notify() {
    return this.listing?.notify ?? (this.isConversation ? "all" : "mentions");
  }

  // The name for people.
  get label() {
    if (this.isNotes) return t("Reminders and notes");
    if (this.isGroup) return formatNames((this.listing.invited ?? []).filter((name) => name !== this.me).map(nameOf));
    return this.isPrivate ? nameOf(this.name) : labelOf(this.id);
  }

  get title() {
    return `${this.isGroup || this.isNotes ? "" : this.isPrivate ? "@" : "#"}${this.label}`;
  }

  get unreadReplies() {
    return [...this.threads.values()].reduce((sum, count) => sum + count, 0);
  }

  get hasNews() {
    return this.mentions > 0 || (this.notify !== "nothing" && this.unread + this.unreadReplies > 0);
  }

  // Forgets what the offline copy has said.
  dropCopy() {
    Object.assign(this, { copy: undefined, isClosed: false });
    if (this.listing) Object.assign(this, { listing: undefined, unread: 0, mentions: 0, staysUnread: false, threads: new Map() });
  }

  // Takes over what the servers say.
  list(listing) {
    const { unread = 0, mentions = 0, read_index: readIndex = 0, threads = [] } = listing;
    // The browser's own marker no longer counts.
    if (!this.listing && !this.isAhead) [this.readUntil, this.markedIndex] = [this.toldUntil, this.toldIndex];
    // While the page moves the mark, the servers lack it for a moment.
    const marked = listing.marked ?? (this.isAhead && this.nextMarked ? true : undefined);
    if (marked !== this.listing?.marked) [this.staysUnread, this.hasOldMark] = [marked === true, !this.listing];
    this.listing = marked ? { ...listing, marked } : listing;
    titles.set(this.id, listing.title);
    this.threads = new Map(threads.map((thread) => [thread.index, thread.unread]));
    if (this.isAhead) return;
    if (this.unread > 0 && unread === 0) this.newFrom = null;
    if (unread > 0) this.arrivals = [];
    this.#readIndex = readIndex;
    this.unread = unread;
    this.mentions = this.#isAllMention ? Math.max(unread, mentions) : mentions;
    this.#recount();
  }

  get #isAllMention() {
    return this.isConversation && this.notify === "all";
  }

  // The user was invited at the time `at`, or the topic was set by the entry `seq`. Reading the room covers that, too.
  noteEvent(at, seq = 0) {
    this.#latest = Math.max(this.#latest, at);
    this.#liveIndex = Math.max(this.#liveIndex, seq);
  }

  // The reactions, the replies and the edit of the message with the index `seq`.
  detailsOf(seq) {
    return this.updates.get(seq)?.content;
  }

  // Whether a message belongs among `messages`.
  shows({ seq }) {
    const { thread, in_room: isInRoom = false } = this.detailsOf(seq) ?? {};
    return thread === undefined || isInRoom;
  }

  #message({ sender_id: sender, message_id: id, content, timestamp, seq }) {
    const at = Math.min(Number(timestamp) || 0, TIME_MAX);
    const text = String(content);
    const isMine = sender === this.me;
    return { key: `${sender}/${id}`, id, seq, sender, text, at, isMine, isMention: !isMine && this.#mentions(text) };
  }

  /** @param {string} text */
  #mentions(text) {
    return this.#isAllMention || (topicOf(text) === undefined && mentions(text, this.me, !this.listing));
  }

  // Adds a new message. Returns it, or undefined if it is already known. `isLooking`: the user sees the end of the room.
  add(chat, isRead, isLooking = false) {
    const message = this.#message(chat);
    if (this.byKey.get(message.key)?.at === message.at) return undefined;
    this.oldest ??= message;
    this.#keep(message);
    if (!this.shows(message)) return message;
    this.messages.push(message);
    this.noteEvent(message.at, message.seq);
    if (isRead || message.isMine) return message;
    this.arrivals.push(message);
    if (!isLooking || this.unread > 0) this.countArrivals();
    return message;
  }

  // The arrivals have not reached the screen, so they are unread.
  countArrivals() {
    for (const message of this.arrivals.splice(0)) this.#count(message);
  }

  #keep(message) {
    this.byKey.set(message.key, message);
    if (this.shows(message)) this.#latest = Math.max(this.#latest, message.at);
  }

  // Adds messages from the room's history, which may include known ones. Returns the number of new ones that it shows.
  addHistory(chats, asked = this.asked) {
    this.isLoading = false;
    this.isComplete = chats.length < asked;
    const loaded = chats.map((chat) => this.#message(chat));
    if (loaded.length > 0 && !(this.oldest?.seq < loaded[0].seq)) this.oldest = loaded[0];
    const count = this.#insert(loaded) + this.addDeletedRoots();
    this.isOpened = true;
    // Without a marker, nothing is unread in a room that the user joins, and in a conversation everything after the user's last answer.
    this.readUntil ??= this.messages.findLast(({ isMine, id }) => (isMine && !id.endsWith(KEEPS_UNREAD)) || !this.isPrivate)?.at ?? 1;
    this.#recount();
    return count;
  }

  // The history leaves deleted messages out. One with replies stays in its place, as the way to them.
  addDeletedRoots() {
    const roots = [...this.updates.values()].filter(({ content, seq }) => content?.deleted && content.replies > 0 && this.covers(seq));
    return this.#insert(roots.map((update) => ({ ...this.#message(update), text: null, isMention: false })));
  }

  #insert(messages) {
    const unknown = messages.filter(({ key }) => !this.byKey.has(key));
    for (const message of unknown) this.#keep(message);
    const shown = unknown.filter((message) => this.shows(message));
    // Without indexes, as in the design `ring`, the order stays.
    this.messages = shown.concat(this.messages).sort((a, b) => a.seq - b.seq || 0);
    return shown.length;
  }

  // Whether all messages from the index `seq` on are loaded.
  reaches(seq) {
    return this.isComplete || this.oldest?.seq <= seq;
  }

  // Whether the index `seq` lies in the loaded part.
  covers(seq) {
    return this.reaches(seq);
  }

  // Adds the earlier messages of an excerpt that reaches up to the loaded ones.
  extend({ messages, oldest, isComplete }) {
    if (!(oldest?.seq < this.oldest?.seq)) return;
    this.#insert(messages);
    Object.assign(this, { oldest, isComplete });
  }

  #isAfterMarker({ seq, at }) {
    if (this.listing) return seq > this.#readIndex;
    return this.markedIndex > 0 ? seq > this.markedIndex : at > this.readUntil;
  }

  // Whether there may be unread messages before the loaded ones.
  get hasMoreUnread() {
    if (this.listing && this.unread === 0) return false;
    return this.isOpened && !this.isComplete && this.oldest !== undefined && this.#isAfterMarker(this.oldest);
  }

  // Whether the page still has to load messages, before it knows what the user has missed.
  get isCatchingUp() {
    return !this.isOpened || (this.hasMoreUnread && this.byKey.size < MESSAGES_MAX);
  }

  // Only meaningful while `unread` is not 0.
  isUnread(message) {
    return this.#isAfterMarker(message) && (!message.isMine || this.listing?.marked === true) && message.text !== null;
  }

  get firstUnread() {
    return this.unread > 0 ? this.messages.find((message) => this.isUnread(message)) : undefined;
  }

  /** In a room that is marked as unread: the index of the message at which the mark belongs now. @returns {number | undefined} */
  get nextMarked() {
    return this.listing?.marked ? this.firstUnread?.seq : undefined;
  }

  // Moves the line to the first message that is still unread.
  renewLine() {
    this.countArrivals();
    this.#keepsLine = false;
    this.newFrom = this.firstUnread ?? null;
  }

  #recount() {
    if (this.listing && this.unread === 0) return;
    const unread = this.messages.filter((message) => this.isUnread(message));
    if (!this.#keepsLine) this.newFrom = unread[0] ?? this.newFrom;
    if (this.listing) return;
    this.unread = unread.length;
    this.mentions = unread.filter((message) => message.isMention).length;
  }

  #count(message) {
    if (this.unread === 0) [this.newFrom, this.#readIndex] = [message, message.seq - 1];
    this.unread += 1;
    // With a listing, only the servers know whom @here and @channel mention.
    this.mentions += message.isMention && (!this.listing || this.#isAllMention) ? 1 : 0;
    this.newFrom ??= message;
  }

  edit(sender, id, text) {
    const message = this.byKey.get(`${sender}/${id}`);
    if (!message || message.text === null) return;
    Object.assign(message, this.#message({ sender_id: sender, message_id: id, content: text, timestamp: message.at, seq: message.seq }));
  }

  remove(sender, id) {
    const message = this.byKey.get(`${sender}/${id}`);
    if (!message) return;
    message.text = null;
    if (this.unread > 0) this.#recount();
  }

  // Marks all messages as read. The line above the new ones stays until the room is opened again.
  markRead() {
    if (this.unread === 0 && this.#latest <= this.readUntil && this.#liveIndex <= this.markedIndex) return false;
    // The servers may count a line that only the history has, such as a new topic.
    this.readUntil = Math.max(this.readUntil, this.#latest, this.listing?.last_ms ?? 0);
    this.#readIndex = this.messages.at(-1)?.seq ?? 0;
    this.markedIndex = Math.max(this.#readIndex, this.#liveIndex, this.listing?.last_index ?? 0);
    this.unread = 0;
    this.mentions = 0;
    this.#keepsLine = false;
    return true;
  }

  // Marks the first `count` of `messages` as read. Returns whether any of them was unread.
  markFirstRead(count) {
    if (this.unread === 0) return false;
    const [shown, rest] = [this.messages.slice(0, count), this.messages.slice(count)].map((part) => part.filter((message) => this.isUnread(message)));
    // Several messages can share a time. The time of the marker must cover none of the rest, because it decides where there is no index.
    const end = rest.reduce((least, { at }) => Math.min(least, at), Infinity);
    const read = shown.filter(({ seq, at }) => seq > 0 || at < end);
    if (read.length === 0) return false;
    if (rest.length === 0) return this.markRead();
    this.readUntil = read.reduce((most, { at }) => Math.max(most, Math.min(at, end - 1)), this.readUntil);
    this.#readIndex = this.markedIndex = read.at(-1).seq ?? 0;
    this.#keepsLine = true;
    this.unread = Math.max(1, this.unread - read.length);
    this.mentions = Math.max(0, this.mentions - read.filter(({ isMention }) => isMention).length);
    return true;
  }

  // The user skips what is unread, also the items of the inbox up to the time `at` and the index `seq`.
  markAllRead(at, seq) {
    this.noteEvent(at, seq);
    this.markRead();
    Object.assign(this, { staysUnread: false, newFrom: null });
  }

  // The user has read up to the time `until` and the `index`, perhaps on another device.
  readTo(until, index = 0) {
    this.toldUntil = Math.max(this.toldUntil, until);
    this.toldIndex = Math.max(this.toldIndex, index);
    if (index > 0 ? index <= this.markedIndex : until <= (this.readUntil ?? 0)) return;
    this.readUntil = Math.max(this.readUntil ?? 0, until);
    this.markedIndex = index;
    this.#recount();
    if (this.unread === 0) this.newFrom = null;
  }

  // Drops the oldest messages if there are too many. Returns the number of dropped messages.
  trim() {
    const count = this.messages.length > MESSAGES_MAX ? MESSAGES_MAX / 4 : 0;
    if (count === 0) return 0;
    this.messages.splice(0, count);
    [this.oldest] = this.messages;
    const kept = new Set(this.messages);
    for (const [key, message] of this.byKey) if (!kept.has(message) && !(message.seq > this.oldest.seq)) this.byKey.delete(key);
    for (const seq of this.updates.keys()) if (seq < this.oldest.seq) this.updates.delete(seq);
    this.isComplete = false;
    return count;
  }

  // The users who wrote recently and are not present now. In a conversation or a locked room, all its absent users.
  absent() {
    if (this.isPrivate) return this.members.has(this.name) ? [] : [this.name];
    const invited = this.listing?.invited;
    if (invited && (this.isGroup || this.isLocked)) return invited.filter((name) => !this.members.has(name)).sort();
    const names = new Set();
    for (let at = this.messages.length - 1; at >= 0 && names.size < 12 && at > this.messages.length - 500; at -= 1) {
      const { sender } = this.messages[at];
      if (!this.members.has(sender)) names.add(sender);
    }
    return [...names].sort();
  }
}
