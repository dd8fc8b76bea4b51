// The list of a room's pins, or of the user's saved messages.

import { mark, pin } from "../messages/marking.js";
import { quoted } from "../messages/quoted.js";
import { home } from "../model/home.js";
import { chat } from "../model/state.js";
import { follow, openList, titleOf } from "../shell/navigation.js";
import { isolated } from "../text/text.js";
import { firstPages, revisions } from "./loading.js";
import { entry } from "./side_panel.js";

/** @param {import("../model/rooms.js").Room} [room] without one, the saved messages are shown */
export function showMarked(room) {
  /** @param {import("../messages/quoted.js").Chat} said */
  const build = (said) => {
    const { room_id: id, seq } = said;
    const remove = () => (room ? pin(id, seq, true) : mark(id, "saved", seq, true));
    const label = `Show in ${isolated(titleOf(id))}`;
    return entry({ label, open: () => follow({ id, seq }), action: !room?.whyNoWriting && [room ? "Unpin" : "Remove", remove] }, quoted(said));
  };
  openList({
    name: room ? "pins" : "saved",
    title: room ? `Pinned in ${isolated(room.title)}` : "Saved messages",
    empty: room ? "Nothing is pinned. Pin a message in its menu, and everybody finds it here." : "Save a message in its menu. Only you see this list.",
    state: () => (room ? revisions.get(room.id) : [home.version, chat.rooms.size, ...revisions.values()]),
    async load(pages) {
      const { found, hasMore } = await firstPages("MARKED", pages, room?.id);
      return { rows: found.map((said) => ({ shows: said, build: () => build(said) })), hasMore };
    },
  });
}
