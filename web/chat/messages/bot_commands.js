// Sends the slash command of a bot, and shows the replies and failures that only this user gets.

import { labelOf } from "../model/directory.js";
import { nameOf } from "../model/people.js";
import { ask, changed, chat } from "../model/state.js";
import { say, visiblePanel, warn } from "../shell/notice.js";
import { t } from "../text/language.js";
import { isolated } from "../text/text.js";
import { $, element, place } from "../widgets/dom.js";
import { showWords } from "./words.js";

const CARDS_MAX = 100;

/**
 * @typedef {object} Card
 * @property {HTMLElement} node
 * @property {string} view where it is shown: the id of a room, or a list such as "/side"
 * @property {string} key the bot and the id of a reply, or the line of a failed command
 * @property {boolean} [isOld] whether the user has gone on since it was shown, so that the next card replaces it
 */

/** @type {Card[]} */
let cards = [];
/** The view in which the user has last used each command, or has clicked in each message. @type {Map<string, string>} */
const origins = new Map();

/** @returns {string} */
function presentView() {
  const panel = $("bot-replies").parentElement?.id;
  return panel === "talk" || panel === "thread" ? (chat.present?.id ?? "") : `/${panel}`;
}

/** Shows the cards of the present view, in a panel that nothing covers. */
export function drawBotReplies() {
  const [list, panel] = [$("bot-replies"), visiblePanel()];
  const [isMoved, former] = [panel && panel !== list.parentElement, list.lastElementChild];
  if (isMoved) panel?.insertBefore(list, panel.querySelector(":scope > .typing"));
  const nodes = cards.filter(({ view }) => view === presentView()).map(({ node }) => node);
  place(list, nodes);
  const last = nodes.at(-1);
  if (last && (isMoved || last !== former)) list.scrollTo(0, last.offsetTop - list.offsetTop);
}

export function clearBotReplies() {
  cards = [];
  origins.clear();
  $("bot-replies").replaceChildren();
}

/** @param {(card: Card) => unknown} isMeant */
function removeCards(isMeant) {
  cards = cards.filter((card) => !isMeant(card));
  changed();
}

/** @param {{view: string, key: string}} card @param {string} label @param {string} [className] @returns {HTMLElement} the body of the new card */
function addCard({ view, key }, label, className = "") {
  const body = element("div", { className: "body", dir: "auto" });
  const close = element("button", { type: "button", className: "close", ariaLabel: t("Close the reply"), title: t("Close") }, "×");
  const node = element("div", { className }, close, element("small", {}, label), body);
  close.onclick = () => removeCards((card) => card.node === node);
  removeCards((card) => card.isOld && card.view === view);
  cards = [...cards, { node, view, key }].slice(-CARDS_MAX);
  return body;
}

/** The user sends something that a bot may answer. @param {string} [trigger] the name of a command, or "=" and the index of a clicked message */
export function expectReply(trigger) {
  for (const card of cards) card.isOld ||= card.node.isConnected;
  if (trigger) origins.set(trigger, presentView());
}

/** @param {string} name @param {string} text @param {import("./composer.js").Composer} composer gets the command back if it fails */
export function runCommand(name, text, composer) {
  const [room, view, line] = [chat.present, presentView(), `/${name} ${text}`.trimEnd()];
  removeCards(({ key }) => key === line);
  expectReply(name);
  ask("COMMAND", { kind: "run", name, text }, room?.id).catch((/** @type {{reason: string}} */ { reason }) => {
    if (!chat.session) return;
    addCard({ view, key: line }, t("No answer: {{reason}}.", { reason }), "failed").textContent = line;
    if (chat.present !== room) warn(t("{{command}} got no answer.", { command: `/${name}` }));
    else if (composer.isIdle) composer.append(line);
  });
}

/** @param {{name: string, content: {id?: string, text?: string, replaces?: boolean}}} reply whose id is a user, a command, a room and more, with dots between them */
export function showBotReply({ name, content: { id = "", text, replaces } }) {
  const [[, trigger = "", room = ""], key] = [id.split("."), `${name} ${id}`];
  if (replaces) removeCards((card) => card.key === key);
  if (!text || !chat.session) return;
  const [bot, isCommand, isDirect] = [isolated(nameOf(name)), !trigger.startsWith("="), room.includes("+")];
  // A click can come from a list. The id of a command has a conversation in the place of a room that the bot may not read.
  const origin = isCommand && !isDirect ? undefined : origins.get(trigger);
  const view = origin ?? (chat.rooms.has(room) ? room : presentView());
  let label = t("{{bot}} writes in {{room}}. Only you see this, and it is not stored.", { bot, room: isolated(labelOf(room)) });
  if (isDirect) label = t("{{bot}} writes to you. Only you see this, and it is not stored.", { bot });
  if (isCommand) label = t("{{bot}} answers {{command}}. Only you see this, and it is not stored.", { bot, command: `/${trigger}` });
  showWords(addCard({ view, key }, label), text, chat.session.name, text.length);
  if (view === presentView()) return;
  const title = chat.rooms.get(view)?.title;
  say(title ? t("{{bot}} has a private reply for you in {{room}}.", { bot, room: isolated(title) }) : t("{{bot}} has a private reply for you in the list in which you clicked.", { bot }));
}
