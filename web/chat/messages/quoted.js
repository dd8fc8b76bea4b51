// A message outside its room: in a list, among the results of a search, or as a preview. It looks as in the timeline, without what needs the room.

import { t, tParts } from "../text/language.js";
import { element } from "../widgets/dom.js";
import { MessageView } from "./message_view.js";
import { nameOf } from "../model/people.js";
import { Room } from "../model/rooms.js";
import { chat } from "../model/state.js";
import { atomsOf } from "../text/markdown.js";
import { dayOf, shortTime } from "../text/times.js";
import { tagsOf, withQuote } from "./commands.js";
import { chainOf, lookUp, noteUpdate } from "./linked.js";
import { knowledgeFor, lineOf } from "./words.js";

/** @typedef {import("../../protocol.d.ts").QuotedMessage} Chat */

const DETAILS_MAX = 1000;
// A result of a search shows this many characters. If the first found word comes later, the result begins shortly before it.
const FOUND_LENGTH = 400;
const BEFORE_FOUND = 80;

/** The latest details, also of rooms that are not on the user's list. They precede the answer that has their message. @type {Map<number, {content: import("../../protocol.d.ts").Update}>} */
const details = new Map();
/** @type {WeakMap<Element, () => void>} */
const drawers = new WeakMap();

/** @param {number} seq @param {import("./linked.js").Details} [content] of an UPDATE */
export function noteDetails(seq, content = {}) {
  const { files, edited_ms, written_ms } = content;
  noteUpdate(seq, content);
  details.delete(seq);
  if (files || edited_ms || written_ms) details.set(seq, { content: { files, edited_ms, written_ms } });
  if (details.size > DETAILS_MAX) details.delete([...details.keys()][0]);
}

/** @param {number} seq of a message in the latest answer @returns {import("../../protocol.d.ts").Update} */
export const filesOf = (seq) => details.get(seq)?.content ?? {};

/** `text` from shortly before the index `found`. It cuts no link, and a block of code stays one. @param {string} text @param {number} found */
function nearTo(text, found) {
  if (found < FOUND_LENGTH - BEFORE_FOUND) return text;
  const near = found - BEFORE_FOUND;
  const start = near + text.slice(near, found).search(/(?<=\s)|$/);
  const atom = atomsOf(text).find(({ from, to }) => from < start && start < to);
  return tagsOf(text) + (atom?.tag === "pre" ? `\`\`\`\n… ${text.slice(start)}` : `… ${text.slice(atom?.from ?? start)}`);
}

/** @param {HTMLElement} node @param {() => void} draw */
function drawnEachFrame(node, draw) {
  drawers.set(node, draw);
  draw();
  return node;
}

/**
 * @param {Chat} said @param {number[][]} [marks] the start and the end of each word that a search has found, in code points
 * @param {object} [hooks] `react` and `reply` as in timeline.js. With them, the reactions and the replies are shown. @returns {HTMLElement}
 */
export function quoted({ room_id: id, seq, sender_id: sender, timestamp: at, content }, marks = [], hooks = undefined) {
  const room = new Room(id, chat.session?.name, undefined);
  const [letters, own] = [marks.length > 0 ? [...String(content)] : [], details.get(seq)];
  const found = [...new Set(marks.map(([start, end]) => letters.slice(start, end).join("")))].filter(Boolean);
  const message = { key: `quoted ${seq}`, seq, sender, at, text: nearTo(String(content), letters.slice(0, marks[0]?.[0]).join("").length) };
  const view = new MessageView(message, room, hooks ?? {}, found.length > 0 ? { found, length: FOUND_LENGTH } : {});
  view.node.classList.add("first");
  const written = own?.content.written_ms ?? at;
  if (dayOf(written) !== dayOf(Date.now())) view.head.lastElementChild?.replaceChildren(shortTime(written));
  return drawnEachFrame(element("ol", { className: "quotation" }, view.node), () => {
    room.updates.set(seq, (hooks && chat.rooms.get(id)?.updates.get(seq)) ?? own);
    view.update(message, room);
  });
}

/** A text that is not sent yet, as its readers will see it. @param {string} text @returns {HTMLElement} */
export function drafted(text) {
  const room = new Room("", chat.session?.name, undefined);
  const message = { key: "drafted", sender: room.me, at: 0, text };
  const view = new MessageView(message, room, {});
  return drawnEachFrame(element("div", { className: "drafted" }, view.body), () => view.showBody());
}

/** One line with the message that a reply answers. @param {string} id of its room @param {number} seq @returns {HTMLElement} */
export function questionOf(id, seq) {
  const line = element("div", { className: "answered" });
  /** @type {unknown[]} */
  let drawn = [];
  return drawnEachFrame(line, () => {
    const [root] = chainOf({ href: "", id, seq, isThread: false }) ?? [];
    const state = root?.state === "shown" ? [root, nameOf(root.sender), ...knowledgeFor(root.text)] : [root];
    if (state.every((value, at) => value === drawn[at])) return;
    drawn = state;
    const parts = root?.state === "shown" && tParts("In reply to {{name}}: {{text}}", { name: element("bdi", {}, nameOf(root.sender)), text: element("bdi", {}, lineOf(root.text)) });
    if (parts) line.replaceChildren(...parts);
    else line.replaceChildren(root?.state === "gone" ? t("In reply to a deleted message") : t("In reply to an earlier message"));
  });
}

export const OUTSIDERS = t("Some recipients do not have access to this message. They will only see that you have quoted something.");

/** The card of a quotation that is not sent yet. @param {string} reference @param {string} [id] of a room: it warns if some readers there cannot see the card */
export function previewOf(reference, id) {
  const warning = element("p", { className: "outsiders", role: "status" });
  if (id) lookUp({ question: { reference, readers_of: id } }).then(({ hasOutsiders }) => hasOutsiders && warning.append(OUTSIDERS));
  // A link in the card must not lead away from what the user is writing.
  return element("div", { className: "cited" }, Object.assign(drafted(withQuote(reference, "")), { onclick: () => false }), warning);
}

/** Call it for each frame: names, photos and linked messages arrive later. */
export function drawQuoted() {
  for (const one of document.querySelectorAll(".quotation, .drafted, .answered")) drawers.get(one)?.();
}
