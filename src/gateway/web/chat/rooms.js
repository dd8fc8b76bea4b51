// The page's data about its rooms: messages, members, and how far the user has read.

import { partner } from "./session_state.js";
import { mentions } from "./text.js";

// If a room has more messages, the oldest are dropped. Scrolling up loads them again.
const MESSAGES_MAX = 20_000;
// The maximum time of a `Date`.
const TIME_MAX = 8.64e15;

export const HISTORY_FIRST = 60;

export class Room {
  messages = [];
  // Messages by their key, <sender>/<id>.
  byKey = new Map();
  members = new Set();
  // The members that are away, with the reason; it is empty if only their connection was lost.
  away = new Map();
  moderators = new Set();
  topic = "";
  // Up to when the servers know that the user has read.
  toldUntil = 0;
  moreMembers = 0;
  unread = 0;
  mentions = 0;
  // The first unread message. A line is shown above it.
  newFrom = null;
  isLoading = true;
  // Whether the first history has arrived.
  isOpened = false;
  isComplete = false;
  asked = HISTORY_FIRST;

  // `readUntil` is the time of the last message that was read, undefined in a new room.
  constructor(id, me, readUntil) {
    this.id = id;
    this.me = me;
    this.isPrivate = partner(id, me) !== undefined;
    this.name = partner(id, me) ?? id;
    this.title = `${this.isPrivate ? "@" : "#"}${this.name}`;
    this.readUntil = readUntil;
  }

  #message({ sender_id: sender, message_id: id, content, timestamp, seq }) {
    const at = Math.min(Number(timestamp) || 0, TIME_MAX);
    const text = String(content);
    const isMine = sender === this.me;
    const isMention = !isMine && (this.isPrivate || mentions(text, this.me));
    return { key: `${sender}/${id}`, id, seq, sender, text, at, isMine, isMention };
  }

  // Adds a new message. Returns it, or undefined if it is already known.
  add(chat, isSeen) {
    const message = this.#message(chat);
    if (this.byKey.get(message.key)?.at === message.at) return undefined;
    this.byKey.set(message.key, message);
    this.messages.push(message);
    if (!isSeen) this.#count(message);
    return message;
  }

  // Adds messages from the room's history, which may include known ones. Returns the number of new ones.
  addHistory(chats) {
    this.isLoading = false;
    this.isComplete = chats.length < this.asked;
    const unknown = chats.filter((chat) => !this.byKey.has(`${chat.sender_id}/${chat.message_id}`));
    const older = unknown.map((chat) => this.#message(chat));
    for (const message of older) this.byKey.set(message.key, message);
    this.messages = older.concat(this.messages);
    this.isOpened = true;
    // Without a marker, nothing is unread in a room that the user joins, and in a conversation everything after the user's last message.
    this.readUntil ??= this.messages.findLast((message) => message.isMine || !this.isPrivate)?.at ?? 1;
    this.#recount();
    return older.length;
  }

  // Whether all messages from the index `seq` on are loaded.
  reaches(seq) {
    return this.isComplete || this.messages[0]?.seq <= seq;
  }

  // Adds the earlier messages of an excerpt that reaches up to the loaded ones.
  extend({ messages, isComplete }) {
    const older = messages.filter(({ seq }) => seq < this.messages[0]?.seq);
    if (older.length === 0) return;
    for (const message of older) this.byKey.set(message.key, message);
    this.messages = older.concat(this.messages);
    this.isComplete = isComplete;
  }

  // Whether there may be unread messages before the loaded ones.
  get hasMoreUnread() {
    return this.isOpened && !this.isComplete && this.messages[0]?.at > this.readUntil;
  }

  // Whether the page still has to load messages, before it knows what the user has missed.
  get isCatchingUp() {
    return !this.isOpened || (this.hasMoreUnread && this.messages.length < MESSAGES_MAX);
  }

  #recount() {
    const unread = this.messages.filter(({ at, isMine, text }) => at > this.readUntil && !isMine && text !== null);
    this.unread = unread.length;
    this.mentions = unread.filter((message) => message.isMention).length;
    this.newFrom = unread[0] ?? this.newFrom;
  }

  #count(message) {
    if (message.isMine) return;
    this.unread += 1;
    this.mentions += message.isMention ? 1 : 0;
    this.newFrom ??= message;
  }

  remove(sender, id) {
    const message = this.byKey.get(`${sender}/${id}`);
    if (!message) return;
    message.text = null;
    if (this.unread > 0) this.#recount();
  }

  // Marks all messages as read. The line above the new ones stays until the room is opened again.
  markRead() {
    const last = this.messages.at(-1);
    if (!last) return false;
    const wasUnread = this.unread > 0 || last.at > this.readUntil;
    this.readUntil = Math.max(this.readUntil, last.at);
    this.unread = 0;
    this.mentions = 0;
    return wasUnread;
  }

  // The user has read up to `until`, perhaps on another device.
  readTo(until) {
    this.toldUntil = Math.max(this.toldUntil, until);
    if (until <= (this.readUntil ?? 0)) return;
    this.readUntil = until;
    this.#recount();
    if (this.unread === 0) this.newFrom = null;
  }

  // Drops the oldest messages if there are too many. Returns the number of dropped messages.
  trim() {
    const count = this.messages.length > MESSAGES_MAX ? MESSAGES_MAX / 4 : 0;
    if (count === 0) return 0;
    for (const message of this.messages.splice(0, count)) this.byKey.delete(message.key);
    this.isComplete = false;
    return count;
  }

  // The users who wrote recently and are not present now. In a conversation, the other user if absent.
  absent() {
    if (this.isPrivate) return this.members.has(this.name) ? [] : [this.name];
    const names = new Set();
    for (let at = this.messages.length - 1; at >= 0 && names.size < 12 && at > this.messages.length - 500; at -= 1) {
      const { sender } = this.messages[at];
      if (!this.members.has(sender)) names.add(sender);
    }
    return [...names].sort();
  }
}
