// Dragging in the sidebar: a room to another heading, or one of the user's own sections to another position.
//
// Each row has the key of its heading in `data-under`. A context menu on a row offers the same moves.

import { mark, tried } from "../messages/marking.js";
import { home } from "../model/home.js";
import { changeSection, mayMove, putInSection } from "../model/sections.js";
import { chat } from "../model/state.js";
import { showMoveMenu, showSectionMenu } from "./section_menus.js";

/** The keys of the user's own sections begin with this, and end with their ids. */
export const OWN_KEY = "own:";

/** @typedef {{room?: import("../model/rooms.js").Room, id: string, key: string}} Row `id` is that of the own section in which the row stands, or empty. */

/** @param {EventTarget | null} target @returns {Row | undefined} */
function rowAt(target) {
  const row = (target instanceof Element ? target : /** @type {Node} */ (target)?.parentElement)?.closest("li");
  const key = row?.dataset.under;
  if (!row || !key || !home.sections) return undefined;
  return { room: chat.rooms.get(row.dataset.room ?? ""), key, id: key.startsWith(OWN_KEY) ? key.slice(OWN_KEY.length) : "" };
}

/** @param {Row | undefined} row */
const isMovable = (row) => (row?.room ? mayMove(row.room) : Boolean(row?.id));

/** @param {Row} dragged @param {Row} target */
function drop({ room, id }, target) {
  if (room) return target.key === "Favourites" ? mark(room.id, "favourite", 0) : tried(putInSection(room, target.id));
  // The section takes the position of its target.
  const ids = (home.sections ?? []).map((section) => section.id);
  const position = target.id ? ids.indexOf(target.id) : target.key === "Favourites" ? 0 : ids.length;
  return tried(changeSection({ kind: "move", id, before: ids.filter((other) => other !== id)[position] }));
}

/** @param {HTMLElement} list */
export function offerDragging(list) {
  /** @type {Row | undefined} */
  let dragged;
  /** @param {string} [key] */
  const highlight = (key) => {
    for (const row of list.querySelectorAll("li")) row.classList.toggle("drop", row.dataset.under === key);
  };
  /** @param {DragEvent} event */
  const targetOf = ({ target }) => [rowAt(target)].find((row) => dragged && row?.key !== dragged.key);
  list.ondragstart = (event) => {
    dragged = [rowAt(event.target)].find(isMovable);
    // Safari drags nothing that has no data. A link has its address.
    if (dragged && !dragged.room) event.dataTransfer?.setData("application/x-section", dragged.id);
  };
  list.ondragenter = list.ondragover = (event) => {
    highlight(targetOf(event)?.key);
    if (targetOf(event)) event.preventDefault();
  };
  list.ondragleave = ({ relatedTarget }) => void (list.contains(/** @type {Node} */ (relatedTarget)) || highlight());
  list.ondragend = () => {
    dragged = undefined;
    highlight();
  };
  list.ondrop = (event) => {
    const target = targetOf(event);
    event.preventDefault();
    if (dragged && target) drop(dragged, target);
    highlight();
  };
  list.oncontextmenu = (event) => {
    const [row, anchor] = [rowAt(event.target), /** @type {Element} */ (event.target)];
    if (!row || !isMovable(row)) return;
    event.preventDefault();
    if (row.room) showMoveMenu(row.room, anchor);
    else showSectionMenu(row.id, anchor);
  };
}
