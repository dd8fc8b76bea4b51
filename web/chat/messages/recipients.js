// A search field above a list box of the rooms and people to which the user can write.

import { askDirectory, labelOf } from "../model/directory.js";
import { nameOf, people } from "../model/people.js";
import { chat } from "../model/state.js";
import { conversation } from "../session/session_state.js";
import { t } from "../text/language.js";
import { hasPart } from "../text/text.js";
import { element, isComposing, place } from "../widgets/dom.js";

// More are found by typing.
const SHOWN_MAX = 100;

/** Titles by the room's id, the user's own rooms first. @param {string} typed @param {import("../model/directory.js").Entry[]} directory @returns {Map<string, string>} */
function matching(typed, directory) {
  // A mistyped name also opens a conversation.
  const exists = (/** @type {string} */ id) => !id.includes("+") || id.split("+").every((name) => people.accounts.has(name));
  const own = [...new Set([...(chat.roster?.sorted ?? []), ...chat.rooms.values()])].filter((room) => !room.whyNoWriting && !room.isVisited && exists(room.id));
  const others = directory.filter((entry) => !chat.rooms.has(entry.room_id) && !entry.private && entry.writers !== "nobody");
  const rooms = [...own, ...others.map(({ room_id: id }) => ({ id, title: `#${labelOf(id)}` }))].filter(({ title }) => hasPart(title, typed));
  const talks = people.find(typed).map(({ name }) => ({ id: conversation(chat.session?.name, name), title: `@${nameOf(name)}` }));
  return new Map([...rooms, ...talks].slice(0, SHOWN_MAX).map(({ id, title }) => [id, chat.rooms.get(id)?.title ?? title]));
}

/** @param {() => void} onChoice is called when the value of the list has changed */
export function recipientFields(onChoice) {
  const query = element("input", { type: "search", dir: "auto", name: "query", placeholder: t("Find a room or a person"), autocomplete: "off", autofocus: true });
  const list = element("select", { name: "room", size: 4, required: true, onchange: onChoice, aria: { label: t("Rooms and people") } });
  const typed = () => query.value.trim().replace(/^[#@]/, "");
  /** @type {import("../model/directory.js").Entry[]} */
  let directory = [];
  const draw = () => {
    const [chosen, options] = [list.value, new Map([...list.options].map((option) => [option.value, option]))];
    place(list, [...matching(typed(), directory)].map(([value, text]) => Object.assign(options.get(value) ?? element("option"), { value, text })));
    if (list.length === 1 && typed()) list.selectedIndex = 0;
    if (list.value !== chosen) onChoice();
  };
  const search = async () => {
    draw();
    const words = typed();
    const [page] = await Promise.all([askDirectory(words).catch(() => undefined), people.search(words)]);
    if (words !== typed()) return;
    directory = page?.rooms ?? [];
    draw();
  };
  query.oninput = search;
  // Enter only chooses, so that the user sees the recipient before anything is sent.
  query.onkeydown = (event) => {
    if (!["Enter", "ArrowDown"].includes(event.key) || isComposing(event)) return;
    event.preventDefault();
    if (list.length === 0) return;
    list.selectedIndex = 0;
    list.focus();
    onChoice();
  };
  search();
  return { query, list };
}
