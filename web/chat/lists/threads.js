// The list of the threads that the user follows: those with unread replies first, and then by their last reply.

import { mark } from "../messages/marking.js";
import { home } from "../model/home.js";
import { ask, chat } from "../model/state.js";
import { t, tn } from "../text/language.js";
import { isolated } from "../text/text.js";
import { answerable } from "./answerable.js";
import { remembering, revisions } from "./loading.js";

/** @typedef {import("../model/rooms.js").Room} Room @typedef {import("../messages/quoted.js").Chat} Chat */

const PAGE = 20;

const joinedRooms = () => [...chat.rooms.values()].filter((room) => room.listing?.followed && (room.isPrivate || chat.session?.isIn(room.id)));

/** @param {Room} room */
const stateOf = (room) => [room.id, home.version, revisions.get(room.id), ...room.threads];

/** @param {Room} room @param {Chat} root */
function rowOf(room, root) {
  const { room_id: id, seq } = root;
  const { last_reply_ms: last = root.timestamp } = room.detailsOf(seq) ?? {};
  const unread = room.threads.get(seq) ?? 0;
  const label = t("In {{room}}", { room: isolated(room.title) });
  const badge = unread > 0 && tn("{{count}} new", "{{count}} new", { count: unread });
  const build = () => answerable(root, { label, badge, actions: [["tick", t("Unfollow"), () => mark(id, "followed", seq, true)]] }, seq);
  return { shows: [root, label, unread], build, unread, last };
}

/** @returns {import("./side_panel.js").List} */
export function threadsList() {
  const remembered = remembering();
  return {
    name: "inbox",
    title: t("Inbox"),
    empty: t("The threads that you follow appear here. You follow one when you write or are mentioned in it."),
    state: () => joinedRooms().map(stateOf),
    async load(pages) {
      const parts = await Promise.all(joinedRooms().map(async (room) => {
        /** @type {{messages: Chat[]}} */
        const { messages } = await remembered(room.id, stateOf(room), () => ask("THREAD", { followed: true }, room.id));
        return messages.map((root) => rowOf(room, root));
      }));
      const rows = parts.flat().sort((a, b) => Math.sign(b.unread) - Math.sign(a.unread) || b.last - a.last);
      return { rows: rows.slice(0, pages * PAGE), hasMore: rows.length > pages * PAGE };
    },
  };
}
