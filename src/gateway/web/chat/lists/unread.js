// The list of all unread messages, room by room, and the ways to be done with them. Looking at the list marks nothing as read.

import { nameOf } from "../model/people.js";
import { ask, changed, chat } from "../model/state.js";
import { follow, open } from "../shell/navigation.js";
import { say, warn } from "../shell/notice.js";
import { button } from "../widgets/dialog.js";
import { element } from "../widgets/dom.js";
import { answerable } from "./answerable.js";
import { entry } from "./entry.js";
import { firstPages, remembering, revisions } from "./loading.js";

/** @typedef {import("../model/rooms.js").Room} Room @typedef {import("../messages/quoted.js").Chat} Chat @typedef {import("./inbox.js").Item} Item */

// How many messages of each room a page has.
const PAGE = 20;

/** Those with mentions come first. @returns {Room[]} */
const unreadRooms = () => (chat.roster?.sorted ?? []).filter((room) => room.hasNews).sort((a, b) => Math.sign(b.mentions) - Math.sign(a.mentions));

/** @param {Room} room */
const stateOf = (room) => [room.id, room.notify, room.unread, room.mentions, room.unreadReplies, room.readUntil, revisions.get(room.id)];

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
    found.push(...page.messages.filter((said) => room.shows(said) && !room.detailsOf(said.seq)?.imported));
    after = page.next;
  }
  return found;
}

/** Marks `rooms` as read, with their threads. @param {Room[]} rooms */
async function markRead(rooms) {
  try {
    const items = await unreadItems(rooms);
    await Promise.all(rooms.flatMap((room) => {
      const own = items.filter((item) => item.room_id === room.id).reverse();
      // A mention can come from a room that the page has not joined.
      chat.reading?.listen(room);
      room.markAllRead(own.at(-1)?.ms ?? 0);
      chat.reading?.keepMarker(room);
      chat.reading?.tell();
      const lastReplies = new Map(own.filter((item) => item.thread).map((item) => [item.thread, item.index]));
      return [...lastReplies].map(([index, last]) => ask("READ_THREAD", { index, up_to: last }, room.id));
    }));
  } catch (/** @type {any} */ error) {
    warn(`Not all was marked as read: ${error.reason}.`);
  }
  changed();
}

/** @param {Room} room @param {Chat} said @returns {number} the root of a reply that stands only in its thread; otherwise 0 */
const rootOf = (room, said) => (room.shows(said) ? 0 : room.detailsOf(said.seq).thread);

/** @param {Room} room @param {Chat[]} messages @returns {import("./side_panel.js").Row[]} */
function rowsOf(room, messages) {
  const { id, title } = room;
  const heading = () => element("li", { className: "part-head" }, element("h2", {}, button(title, () => open(id), "jump")), button("Mark as read", () => markRead([room]), "quiet"));
  /** @param {Chat} said */
  const build = (said) => (room.shows(said) ? answerable(said, { label: "Show" }) : answerable(said, { label: "In a thread" }, rootOf(room, said)));
  return [{ shows: [id, title], build: heading }, ...messages.map((said) => ({ shows: [said.seq, said.content], build: () => build(said) }))];
}

/** @param {Room} room @param {Item[]} items @returns {import("./side_panel.js").Row[]} */
function invitationsTo({ id }, items) {
  const invitation = items.find((item) => item.room_id === id && item.reason === "invitation");
  const label = invitation && `${nameOf(invitation.by)} invited you`;
  return label ? [{ shows: [id, label], build: () => entry({ label, open: () => open(id) }, "") }] : [];
}

/** @returns {import("./side_panel.js").List} */
export function unreadList() {
  const remembered = remembering();
  return {
    name: "inbox",
    title: "Inbox",
    empty: "You have read everything.",
    action: ["Mark all read", () => markRead([...chat.rooms.values()].filter((room) => room.unread > 0 || isInInbox(room)))],
    state: () => unreadRooms().map(stateOf),
    async load(pages) {
      chat.reading?.tell();
      const [rooms, most] = [unreadRooms(), pages * PAGE];
      /** @type {Item[]} */
      const items = await remembered("", rooms.filter(isInInbox).map(stateOf), () => unreadItems(rooms));
      const parts = await Promise.all(rooms.map(async (room) => {
        // A room that refuses keeps its heading, which leads to the reason.
        /** @type {Chat[]} */
        const said = await remembered(room.id, [most, stateOf(room)], () => unreadIn(room, most)).catch(() => []);
        const told = items.flatMap((item) => (item.room_id === room.id && item.message) || []);
        // The replies of a thread stand together, after its root.
        const rank = (/** @type {Chat} */ one) => rootOf(room, one) || one.seq;
        return [...new Map([...said, ...told].map((one) => [one.seq, one])).values()].sort((a, b) => rank(a) - rank(b) || a.seq - b.seq);
      }));
      const rows = rooms.flatMap((room, at) => [...rowsOf(room, parts[at].slice(0, most)), ...(parts[at].length > 0 ? [] : invitationsTo(room, items))]);
      return { rows, hasMore: parts.some((part) => part.length > most) };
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
  else say("You have read everything.");
}
