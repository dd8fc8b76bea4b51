// The list of all unread messages, room by room, and the ways to be done with them. Looking at the list marks nothing as read.

import { mark } from "../messages/marking.js";
import { nameOf } from "../model/people.js";
import { ask, changed, chat } from "../model/state.js";
import { follow, open } from "../shell/navigation.js";
import { say, warn } from "../shell/notice.js";
import { t, tn } from "../text/language.js";
import { isolated } from "../text/text.js";
import { button, confirmed } from "../widgets/dialog.js";
import { element } from "../widgets/dom.js";
import { answerable } from "./answerable.js";
import { entry } from "./entry.js";
import { firstPages, remembering, revisions } from "./loading.js";

/** @typedef {import("../model/rooms.js").Room} Room @typedef {import("../messages/quoted.js").Chat} Chat @typedef {import("./inbox.js").Item} Item */
/** @typedef {import("./side_panel.js").Row} Row */

/**
 * What the list has of one room.
 * @typedef {object} Part
 * @property {Room} room
 * @property {string} state of the room when the list began to load
 * @property {Item[]} items
 * @property {Chat[]} listed
 * @property {Chat[]} rest the loaded messages that the list leaves out. If there are any, there may be more.
 */

// How many messages of each room a page has.
const PAGE = 20;

/** Those with mentions come first. @returns {Room[]} */
const unreadRooms = () => (chat.roster?.sorted ?? []).filter((room) => room.hasNews).sort((a, b) => Math.sign(b.mentions) - Math.sign(a.mentions));

/** @param {Room} room */
const stateOf = (room) => [room.id, room.notify, room.unread, room.mentions, room.unreadReplies, room.readUntil, room.markedIndex, revisions.get(room.id)];

/** @param {Room} room */
const isInInbox = (room) => room.mentions + room.unreadReplies > 0;

/** The mentions, replies and invitations. @param {Room[]} rooms @returns {Promise<Item[]>} */
const unreadItems = async (rooms) => (rooms.some(isInInbox) ? (await firstPages("INBOX", Infinity)).found.filter((item) => !item.is_read) : []);

/** More than `most` of them, if there are more. @param {Room} room @param {number} most @returns {Promise<Chat[]>} */
async function unreadIn(room, most) {
  if (room.unread === 0 || room.notify === "nothing") return [];
  // The page counts new messages by itself, so its listing may not say where they begin.
  let after = (await ask("ROOMS", undefined, room.id)).rooms?.[0]?.read_index;
  const found = [];
  while (after !== undefined && found.length <= most) {
    /** @type {{messages: Chat[], next?: number}} */
    const page = await ask("HISTORY", { after }, room.id);
    const others = page.messages.filter((said) => said.sender_id !== room.me || room.listing?.marked);
    found.push(...others.filter((said) => room.shows(said) && (room.listing?.marked || !room.detailsOf(said.seq)?.imported)));
    after = page.next;
  }
  return found;
}

/** @param {Room} room @param {Item[]} items newest first */
function markThreads(room, items) {
  const lastReplies = new Map(items.filter((item) => item.thread).reverse().map((item) => [/** @type {number} */ (item.thread), item.index]));
  return Promise.all([...lastReplies].map(([index, last]) => ask("READ_THREAD", { index, up_to: last }, room.id)));
}

/** Marks all of `room` as read, with its threads. @param {Room} room @param {Item[]} items newest first */
function markWhole(room, items) {
  // A mention can come from a room that the page has not joined.
  chat.reading?.listen(room);
  room.markAllRead(items[0]?.ms ?? 0, items.find((item) => item.reason !== "invitation")?.index);
  chat.reading?.keepMarker(room);
  chat.reading?.tell();
  return markThreads(room, items);
}

/** Leaves unread what the list has left out, and what has arrived since it was loaded. @param {Part} part */
function markListed({ room, state, items, listed, rest }) {
  if (rest.length === 0 && state === JSON.stringify(stateOf(room))) return markWhole(room, items);
  chat.reading?.listen(room);
  const seen = items.filter(({ message }) => !rest.some(({ seq }) => seq === message?.seq));
  const next = rest.find((said) => room.shows(said));
  const [shown, ofRoom] = [listed.filter((said) => room.shows(said)), seen.filter((item) => !item.thread)];
  const lastMs = Math.max(0, ...shown.map((said) => said.timestamp), ...ofRoom.map((item) => item.ms));
  const lastIndex = Math.max(0, ...shown.map((said) => said.seq), ...ofRoom.map((item) => item.message?.seq ?? 0));
  const [until, index] = [Math.min(lastMs, (next?.timestamp ?? Infinity) - 1), Math.min(lastIndex, (next?.seq ?? Infinity) - 1)];
  // In a room that was marked as unread, the marker is further on already.
  const marking = next && room.listing?.marked ? mark(room.id, "unread", next.seq) : chat.reading?.readUpTo(room, until, index);
  return Promise.all([marking, markThreads(room, seen)]);
}

/** @param {Promise<unknown>} marking */
async function showOutcome(marking) {
  changed();
  await marking.catch(({ reason }) => warn(t("Not all was marked as read: {{reason}}.", { reason })));
  changed();
}

/** Muted rooms count, too. Other messages that the list leaves out count only if the user agrees. @param {Part[]} parts */
async function markAll(parts) {
  const rooms = () => [...chat.rooms.values()].filter((room) => room.unread > 0 || isInInbox(room));
  if (parts.every(({ rest }) => rest.length === 0)) {
    await Promise.all([...parts.map(markListed), ...rooms().filter((room) => !room.hasNews).map((room) => markWhole(room, []))]);
  } else if (await confirmed(t("Some unread messages are not in this list. Mark them as read, too?"), t("Mark all read"))) {
    const items = await unreadItems(rooms());
    await Promise.all(rooms().map((room) => markWhole(room, items.filter((item) => item.room_id === room.id))));
  }
}

/** @param {Room} room @param {Chat} said @returns {number} the root of a reply that stands only in its thread; otherwise 0 */
const rootOf = (room, said) => (room.shows(said) ? 0 : room.detailsOf(said.seq).thread);

/** @param {Part} part @param {() => void} markPart @returns {Row} */
function headingOf({ room: { id, title }, rest }, markPart) {
  const verb = rest.length > 0 ? t("Mark these as read") : t("Mark as read");
  const build = () => element("li", { className: "part-head" }, element("h2", {}, button(title, () => open(id), "jump")), button(verb, markPart, "quiet"));
  return { shows: [id, title, verb], build };
}

/** @param {Part} part @returns {Row[]} */
function messagesOf({ room, listed }) {
  return listed.map((said, at) => {
    const [root, above] = [rootOf(room, said), listed[at - 1]];
    const followsThread = root > 0 && above !== undefined && (rootOf(room, above) || above.seq) === root;
    // The last reply stands for its whole thread.
    const count = root > 0 && !listed.slice(at + 1).some((later) => rootOf(room, later) === root) ? (room.threads.get(root) ?? 0) : 0;
    const note = count > 1 ? tn("In a thread with {{count}} new reply", "In a thread with {{count}} new replies", { count }) : t("In a thread");
    const build = () => {
      const row = answerable(said, { label: root ? t("In a thread") : t("Show") }, root || undefined, { followsThread, isWholeThread: count > 1 });
      if (root) row.querySelector(".head")?.setAttribute("data-note", note);
      return row;
    };
    return { shows: [said.seq, said.content, followsThread, note], build };
  });
}

/** @param {Part} part @returns {Row[]} */
function invitationOf({ room: { id }, items, listed }) {
  const invitation = listed.length === 0 && items.find((item) => item.reason === "invitation");
  const label = invitation && (invitation.by ? t("{{name}} invited you", { name: nameOf(invitation.by) }) : t("An admin invited you"));
  return label ? [{ shows: [id, label], build: () => entry({ label, open: () => open(id) }, "") }] : [];
}

/** The sign that a room goes on. @param {Part} part @param {() => void} showMore @returns {Row[]} */
function restOf({ room: { id, title }, items, rest }, showMore) {
  const mentions = items.filter(({ reason, message }) => reason === "mention" && rest.some(({ seq }) => seq === message?.seq)).length;
  const values = { room: isolated(title), count: mentions };
  const label = mentions > 0 ? tn("Show more of {{room}}, with {{count}} mention of you", "Show more of {{room}}, with {{count}} mentions of you", values) : t("Show more of {{room}}", values);
  return rest.length > 0 ? [{ shows: [id, label], build: () => element("li", { className: "part-rest" }, button(label, showMore, "jump")) }] : [];
}

/** @param {Room} room @param {Chat[]} said @param {Item[]} items @returns {Chat[]} The replies of a thread stand together, after its root. */
function inOrder(room, said, items) {
  const rank = (/** @type {Chat} */ one) => rootOf(room, one) || one.seq;
  const all = new Map([...said, ...items.flatMap((item) => item.message ?? [])].map((one) => [one.seq, one]));
  return [...all.values()].sort((a, b) => rank(a) - rank(b) || a.seq - b.seq);
}

/** @returns {import("./side_panel.js").List} */
export function unreadList() {
  const remembered = remembering();
  /** How many messages the user wants to see, by room. @type {Map<string, number>} */
  const wanted = new Map();
  /** @type {Part[]} */
  let parts = [];

  /** @param {Room} room @param {Promise<Item[]>} allItems @returns {Promise<Part>} */
  async function partOf(room, allItems) {
    const [state, most] = [JSON.stringify(stateOf(room)), wanted.get(room.id) ?? PAGE];
    // A room that refuses keeps its heading, which leads to the reason.
    const [said, all] = await Promise.all([remembered(room.id, [most, state], () => unreadIn(room, most)).catch(() => undefined), allItems]);
    const items = all.filter((item) => item.room_id === room.id);
    const messages = inOrder(room, /** @type {Chat[] | undefined} */ (said) ?? [], items);
    return { room, state: said ? state : "", items, listed: messages.slice(0, most), rest: messages.slice(most) };
  }

  /** @param {Part} part */
  function rowsOf(part) {
    const { room } = part;
    // A row outlives the part for which it was built.
    const current = () => parts.find((other) => other.room.id === room.id) ?? part;
    const markPart = () => showOutcome(markListed(current()));
    const showMore = () => {
      wanted.set(room.id, current().listed.length + PAGE);
      changed();
    };
    return [headingOf(part, markPart), ...messagesOf(part), ...invitationOf(part), ...restOf(part, showMore)];
  }

  return {
    name: "inbox",
    title: t("Inbox"),
    empty: t("You have read everything."),
    action: [t("Mark all read"), () => showOutcome(markAll(parts))],
    state: () => [unreadRooms().map(stateOf), ...wanted],
    async load() {
      chat.reading?.tell();
      const rooms = unreadRooms();
      const items = /** @type {Promise<Item[]>} */ (remembered("", rooms.filter(isInInbox).map(stateOf), () => unreadItems(rooms)));
      parts = await Promise.all(rooms.map((room) => partOf(room, items)));
      return { rows: parts.flatMap(rowsOf) };
    },
  };
}

/** Opens the next room of the sidebar that has news, at its thread if only that has. @param {boolean} isUpwards */
export function openNextUnread(isUpwards) {
  const rooms = chat.roster?.sorted ?? [];
  if (isUpwards) rooms.reverse();
  const next = rooms.indexOf(/** @type {Room} */ (chat.present)) + 1;
  const room = [...rooms.slice(next), ...rooms.slice(0, next)].find((one) => one.hasNews);
  const [seq] = room?.unread === 0 ? room.threads.keys() : [];
  if (room) follow({ id: room.id, seq, isThread: seq !== undefined });
  else say(t("You have read everything."));
}
