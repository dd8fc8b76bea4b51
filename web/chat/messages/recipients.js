// A search field above a list of the rooms and people to which the user can write. The rows are radio buttons, so the arrow keys choose.

import { askDirectory, labelOf } from "../model/directory.js";
import { markOf, nameOf, people } from "../model/people.js";
import { chat } from "../model/state.js";
import { conversation, partner } from "../session/session_state.js";
import { t } from "../text/language.js";
import { hasPart } from "../text/text.js";
import { element, icon, isComposing, place } from "../widgets/dom.js";
import { faceOf } from "../widgets/faces.js";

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

/** @param {string} id @param {string} title */
function rowOf(id, title) {
  const [user, room] = [partner(id, chat.session?.name), chat.rooms.get(id)];
  const sign = room?.isGroup ? icon("people") : room?.isLocked ? icon("lock") : "#";
  const picture = user ? faceOf(user) : element("i", { className: "sign", aria: { hidden: "true" } }, sign);
  const note = user ? [`@${user}`, markOf(user)].filter(Boolean).join(" · ") : "";
  const radio = element("input", { type: "radio", name: "room", value: id, aria: { label: `${title} ${note}`.trim() } });
  return element("label", {}, picture, element("bdi", {}, title.replace(/^[#@]/, "")), element("small", { dir: "ltr" }, note), radio);
}

/** @param {() => void} onChoice is called when the recipient has changed */
export function recipientFields(onChoice) {
  const query = element("input", { type: "search", dir: "auto", name: "query", placeholder: t("Find a room or a person"), autocomplete: "off", autofocus: true });
  const list = element("div", { className: "recipients", role: "radiogroup", onchange: onChoice, aria: { label: t("Rooms and people") } });
  const nothing = element("p", { className: "hint" }, t("No room or person has this name."));
  const typed = () => query.value.trim().replace(/^[#@]/, "");
  const radios = () => [...list.querySelectorAll("input")];
  /** The id of the chosen room. */
  const chosen = () => radios().find(({ checked }) => checked)?.value ?? "";
  /** @type {import("../model/directory.js").Entry[]} */
  let directory = [];
  /** @type {Map<string, string>} */
  let titles = new Map();
  const draw = () => {
    const [former, rows, formerTitles] = [chosen(), new Map(radios().map((radio) => [radio.value, radio.parentElement])), titles];
    titles = matching(typed(), directory);
    place(list, titles.size > 0 ? [...titles].map(([id, title]) => (formerTitles.get(id) === title && rows.get(id)) || rowOf(id, title)) : [nothing]);
    for (const radio of radios()) radio.checked = radio.value === former || (titles.size === 1 && typed() !== "");
    if (chosen() !== former) onChoice();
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
    radios()[0]?.focus();
    radios()[0]?.click();
  };
  // Typing in the list goes on with the search.
  list.onkeydown = (event) => {
    const isAtTop = event.key === "ArrowUp" && event.target === radios()[0];
    if (isAtTop) event.preventDefault();
    if (isAtTop || (/^(\S|Backspace)$/u.test(event.key) && !event.ctrlKey && !event.metaKey)) query.focus();
  };
  search();
  return { query, list, chosen, titleOf: (/** @type {string} */ id) => titles.get(id) ?? id };
}
