// The lists that take the place of the room, by their addresses: the three filters of the inbox, and "Later".

import { openList } from "../shell/navigation.js";
import { button } from "../widgets/dialog.js";
import { mentionsList } from "./inbox.js";
import { laterList } from "./later.js";
import { threadsList } from "./threads.js";
import { unreadList } from "./unread.js";
import { t } from "../text/language.js";

/** @type {Record<string, [label: string, make: () => import("./side_panel.js").List]>} */
const FILTERS = { unread: [t("Unread"), unreadList], mentions: [t("Mentions"), mentionsList], threads: [t("Threads"), threadsList] };

/** @param {string} hash @returns {string | undefined} the name of the list that has this address */
export const placeAt = (hash) => [...Object.keys(FILTERS), "later"].find((name) => hash === `#/${name}`);

/** @param {string} name "later", or a filter of the inbox */
export function showPlace(name) {
  if (name === "later") {
    openList({ ...laterList(), hash: "#/later" });
    return;
  }
  const filters = Object.entries(FILTERS).map(([filter, [label]]) =>
    Object.assign(button(label, () => showPlace(filter), ""), { name: filter, ariaCurrent: filter === name ? "page" : null }));
  openList({ ...FILTERS[name][1](), hash: `#/${name}`, filters });
}
