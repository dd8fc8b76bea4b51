// Applies what the session tells about rooms, messages and people. The views learn of it through news.js.

import { publish } from "./news.js";
import { outdatedCopies } from "./offline_copy.js";
import { withReactionsOf } from "./reactions.js";
import * as questions from "../session/questions.js";
import { CONVERSATIONS_MAX } from "./roster.js";
import { conversation, partner } from "../session/session_state.js";
import { act, ask, changeUnsent, chat, routineWait } from "./state.js";
import { topicOf } from "../text/text.js";

// The page counts a new message at once. Where it may be wrong, the servers confirm the counts after this time.
const RECOUNT_MS = 1000;
// After a reply or an imported message in a listed room, so that a whole company does not ask at once.
const RECOUNT_LATE_MS = 30_000;
// A browser may hold back the frames of a hidden tab, and deliver them within this time after the tab has become visible.
const BACKLOG_MS = 3000;

function recount(ms) {
  if (chat.roster.isKept) chat.roster.refresher.soon(ms);
}

function onJoined({ room, replay, gap, topic, readUntil, readIndex }) {
  const known = chat.rooms.get(room);
  known.topic = topic?.text ?? "";
  known.readTo(readUntil ?? 0, readIndex);
  if (replay !== "again" && !chat.session.hasMembers) act(chat.session.put(questions.status(room)));
  if (gap) publish("gap", { room: known });
  // A message between the count and the join is in neither.
  recount(RECOUNT_MS);
}

function onClosed({ room, code, reason, cause, kickedBy }) {
  const known = chat.rooms.get(room);
  chat.roster.lose(room, kickedBy !== undefined || known === chat.present);
  publish("closed", { id: room, room: known, code, reason, cause, kickedBy });
}

function onHistory({ room, messages, asked }) {
  const known = chat.rooms.get(room);
  if (!known) return;
  const wasCatchingUp = known.isCatchingUp;
  const count = known.addHistory(messages, asked);
  // A marker that was never stored would begin anew at the next visit, after the messages that were missed.
  if (wasCatchingUp && !known.listing?.marked) chat.reading.keepMarker(known);
  dropArrived(known);
  chat.reading.catchUp(known);
  publish("history", { room: known, count, wasCatchingUp });
}

// A session that the servers have forgotten cannot ask whether a message arrived. The history can tell.
function dropArrived({ id: room, byKey }) {
  const { unsent, name } = chat.session;
  const arrived = unsent.in(room).filter(({ id, failure }) => failure && byKey.has(`${name}/${id}`));
  for (const { id } of arrived) changeUnsent(() => unsent.take(id));
}

function onMessage({ room, chat: said, isMissed }) {
  if (!chat.rooms.has(room) && !chat.roster.isKept) act(chat.session.put(questions.own()));
  const known = chat.roster.enter(room);
  const { thread, imported } = known.detailsOf(said.seq) ?? {};
  const root = known.shows(said) ? undefined : thread;
  const isSeen = chat.sees(known, root);
  // Missed and delayed messages come all at once, and may not fit on the screen. They count until the timeline has shown them.
  const isBacklog = isMissed || chat.session.isReplaying(room) || performance.now() - chat.returnedAt < BACKLOG_MS;
  const message = known.add(said, imported, isSeen && !isBacklog);
  if (message) noteNew(known, message, thread, imported);
  if (message && !message.isMine && !imported && root && !isSeen && !known.listing) known.threads.set(root, (known.threads.get(root) ?? 0) + 1);
  const dropped = message && isSeen && !root ? known.trim() : 0;
  publish("message", { room: known, said, message, thread, root, isSeen, isBacklog, isImported: imported, dropped });
}

// What a new message says about its sender and its room.
function noteNew(known, message, thread, imported) {
  // A user who had only lost the connection is back.
  if (known.away.get(message.sender) === "") known.away.delete(message.sender);
  const isOrdinary = chat.session.hasMembers && known.listing && !known.isConversation && !(message.isMine && known.unread > 0);
  if (!isOrdinary) recount(RECOUNT_MS);
  else if (thread || imported) recount(routineWait(RECOUNT_LATE_MS) * (1 + Math.random()));
  if (!imported) known.topic = topicOf(message.text) ?? known.topic;
  chat.members.heard(known, message.sender);
  if (known.isPrivate) chat.roster.watchPartners();
}

/** Tells of the last message of a room that has just appeared: it may have come before the join. @param {import("./rooms.js").Room} room */
export async function tellOfLast(room) {
  if (room.notify !== "all") return;
  const [last] = (await ask("HISTORY", { last: 1 }, room.id).catch(() => undefined))?.messages ?? [];
  const { sender_id: sender, message_id: id, content: text, seq, timestamp: at } = last ?? {};
  const isNews = seq > (room.listing.read_index ?? 0) && sender !== room.me && !room.byKey.has(`${sender}/${id}`);
  if (isNews && room.shows(last) && !room.detailsOf(seq)?.imported) publish("missed", { room, message: { sender, text, seq, at } });
}

function onUpdated({ room, update }) {
  const { seq, sender_id: name, message_id: id, content } = update;
  if (content?.reactions_of) content.reactions = withReactionsOf(chat.rooms.get(room)?.detailsOf(seq)?.reactions ?? [], content.reactions_of, content.reactions ?? []);
  chat.rooms.get(room)?.updates.set(seq, update);
  if (typeof content?.text === "string") {
    chat.rooms.get(room)?.edit(name, id, content.text);
    if (content.cause === "edit") outdatedCopies.add(room);
  }
  publish("updated", { id: room, update });
}

function onDeleted({ room, name, id, seq }) {
  chat.rooms.get(room)?.remove(name, id);
  outdatedCopies.add(room);
  publish("deleted", { id: room, sender: name, messageId: id, seq });
  recount(RECOUNT_MS);
}

// The servers count a new topic as a message, also for its author. The page shows it in the room's head, and gets its line only with the history.
function onTopic(known, { name, content: { text }, at, seq }) {
  known.topic = text;
  const isSeen = name === known.me || chat.sees(known);
  if (!at) return;
  known.noteEvent(at, seq);
  if (!isSeen && !known.listing) known.unread += 1;
  if (!isSeen || known.unread + known.arrivals.length > 0 || known.staysUnread || known.isCatchingUp) recount(RECOUNT_MS);
  else if (known.markRead()) chat.reading.keepMarker(known);
}

function onChanged(change) {
  const { what, name, room, content } = change;
  const known = chat.rooms.get(room);
  if (what === "AWAY") {
    for (const { members, away } of chat.rooms.values()) {
      if (content.text && members.has(name)) away.set(name, content.text);
      else away.delete(name);
    }
  } else if (what === "TOPIC" && known) onTopic(known, change);
  else if (what === "READ") known?.readTo(content.until, content.up_to);
  else if (what === "KICK" && known) {
    known.members.delete(content.user);
    publish("kicked", { room: known, by: name, user: content.user, reason: content.reason });
  } else if (what === "MODE" && !chat.session.hasMembers) act(chat.session.put(questions.status(room)));
  if (what === "KICK" || what === "MODE") chat.members.refresher.soon();
  if (what === "MODE") recount();
}

// The conversations of a user whose rooms the servers do not keep.
function onOwn({ rooms: found }) {
  const talks = found.filter(({ room_id: id }) => partner(id, chat.session.name));
  talks.sort((a, b) => (b.last_ms ?? 0) - (a.last_ms ?? 0));
  for (const [at, { room_id: id, last_ms: last, read_until: until = 0, unread }] of talks.entries()) {
    // This answer has no index. If an unread message shares the time of the marker, all messages of that time are shown as unread.
    const readUntil = unread > 0 && last <= until ? last - 1 : until;
    if (at < CONVERSATIONS_MAX || last > readUntil) chat.roster.enter(id);
    chat.rooms.get(id)?.readTo(readUntil);
  }
  chat.roster.watchPartners();
}

function onUsers({ names, users }) {
  const me = chat.session.name;
  for (const name of names) {
    const room = chat.rooms.get(conversation(me, name));
    const user = users.find((one) => one.name === name);
    if (!room) continue;
    room.members = new Set(user ? [me, name] : [me]);
    room.away = new Map(user?.away ? [[name, user.away]] : []);
  }
}

function onStatus({ room, rooms: found }) {
  const status = found.find((one) => one.room_id === room);
  const known = chat.rooms.get(room);
  if (!status || !known) return;
  known.members = new Set(status.members);
  known.moreMembers = status.more_members ?? 0;
  known.away = new Map(Object.entries(status.away ?? {}));
  known.moderators = new Set(status.moderators);
}

/** By the type of the event. @type {Record<string, (event: object) => void>} */
export const roomHandlers = {
  joined: onJoined,
  closed: onClosed,
  history: onHistory,
  message: onMessage,
  updated: onUpdated,
  deleted: onDeleted,
  changed: onChanged,
  own: onOwn,
  users: onUsers,
  presence: (presence) => chat.members.learn(presence),
  came: ({ room, name }) => chat.rooms.get(room).members.add(name),
  went: ({ room, name }) => chat.rooms.get(room).members.delete(name),
  status: onStatus,
};
