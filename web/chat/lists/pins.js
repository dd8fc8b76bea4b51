// The list of a room's pins.

import { pin } from "../messages/marking.js";
import { quoted } from "../messages/quoted.js";
import { follow, openList } from "../shell/navigation.js";
import { t } from "../text/language.js";
import { isolated } from "../text/text.js";
import { entry } from "./entry.js";
import { firstPages, revisions } from "./loading.js";

/** @param {import("../model/rooms.js").Room} room */
export function showPins(room) {
  /** @param {import("../messages/quoted.js").Chat} said */
  const build = (said) => {
    const { room_id: id, seq } = said;
    return entry({ label: t("Show in the room"), open: () => follow({ id, seq }), actions: [!room.whyNoWriting && ["pin", t("Unpin"), () => pin(id, seq, true)]] }, quoted(said));
  };
  openList({
    name: "pins",
    title: t("Pinned in {{room}}", { room: isolated(room.title) }),
    empty: t("Nothing is pinned. Pin a message in its menu, and everybody finds it here."),
    state: () => revisions.get(room.id),
    async load(pages) {
      const { found, hasMore } = await firstPages("MARKED", pages, room.id);
      return { rows: found.map((said) => ({ shows: said, build: () => build(said) })), hasMore };
    },
  });
}
