// The dialog with the pins of a room, or with the user's saved messages.

import { Sheet, button } from "../widgets/dialog.js";
import { learnTitles } from "../model/directory.js";
import { element } from "../widgets/dom.js";
import { mark, pin } from "../messages/marking.js";
import { follow, titleOf } from "./navigation.js";
import { paged } from "../widgets/paged.js";
import { people } from "../model/people.js";
import { quoted } from "../messages/quoted.js";
import { ask } from "../model/state.js";
import { isolated } from "../text/text.js";

/** @typedef {import("../messages/quoted.js").Chat} Chat */

/** @param {import("../model/rooms.js").Room} [room] without one, the saved messages are shown */
export function showMarked(room) {
  const title = room ? `Pinned in ${isolated(room.title)}` : "Saved messages";
  const sheet = new Sheet(title);
  /** @param {Chat} chat */
  const row = (chat) => {
    const { room_id: id, seq } = chat;
    const jump = element("button", { type: "button", className: "more jump" }, `Show in ${isolated(titleOf(id))}`);
    jump.onclick = () => {
      sheet.dialog.close();
      follow({ id, seq });
    };
    const remove = async () => ((await (room ? pin(id, seq, true) : mark(id, "saved", seq, true))) ? jump.closest("li")?.remove() : sheet.dialog.close());
    return element("div", { className: "marked" }, quoted(chat), element("p", {}, jump, room?.whyNoWriting ? "" : button(room ? "Unpin" : "Remove", remove, "quiet")));
  };
  /** @param {number} [before] */
  const pageOf = async (before) => {
    /** @type {{messages: Chat[], next?: number}} */
    const { messages, next } = await ask("MARKED", { before }, room?.id);
    await Promise.all([people.learn(messages.map((one) => one.sender_id)), learnTitles(messages.map((one) => one.room_id))]);
    return { rows: messages.map(row), next };
  };
  const empty = room ? "Nothing is pinned. Pin a message in its menu, and everybody finds it here." : "Save a message in its menu. Only you see this list.";
  sheet.show(title, () => paged(empty, pageOf));
}
