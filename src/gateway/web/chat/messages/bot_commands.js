// Sends the slash command of a bot, and shows the replies and failures that only this user gets.

import { labelOf } from "../model/directory.js";
import { nameOf } from "../model/people.js";
import { ask, chat } from "../model/state.js";
import { isolated } from "../text/text.js";
import { $, element } from "../widgets/dom.js";
import { showWords } from "./words.js";

const CARDS_MAX = 100;

/** @param {string} label @param {string} className @returns {HTMLElement} the body of a new card, which stays until the user closes it */
function addCard(label, className) {
  const [list, body] = [$("bot-replies"), element("div", { className: "body", dir: "auto" })];
  const close = element("button", { type: "button", className: "close", ariaLabel: "Close the reply", title: "Close", onclick: () => card.remove() }, "×");
  const card = element("div", { className }, close, element("small", {}, label), body);
  list.append(card);
  if (list.children.length > CARDS_MAX) list.firstElementChild?.remove();
  requestAnimationFrame(() => list.scrollTo(0, card.offsetTop - list.offsetTop));
  return body;
}

/** @param {string} name @param {string} text @param {import("./composer.js").Composer} composer gets the command back if it fails */
export function runCommand(name, text, composer) {
  const [room, line] = [chat.present, `/${name} ${text}`.trimEnd()];
  for (const card of $("bot-replies").querySelectorAll(".failed")) if (card.lastElementChild?.textContent === line) card.remove();
  ask("COMMAND", { kind: "run", name, text }, room?.id).catch((/** @type {{reason: string}} */ { reason }) => {
    addCard(`No answer: ${reason.replace(/\.$/, "")}.`, "failed").textContent = line;
    if (chat.present === room && composer.isIdle) composer.append(line);
  });
}

/** @param {{name: string, content: {id?: string, text?: string, replaces?: boolean}}} reply whose id is a user, a command, a room and more, with dots between them */
export function showBotReply({ name, content: { id = "", text, replaces } }) {
  const [[, command = "", room = ""], key] = [id.split("."), `${name} ${id}`];
  if (replaces) for (const body of $("bot-replies").querySelectorAll("div")) if (body.dataset.reply === key) body.parentElement?.remove();
  if (!text || !chat.session) return;
  const where = room.includes("+") ? "to you" : `in ${isolated(labelOf(room))}`;
  const does = command.startsWith("=") ? `writes ${where}` : `answers /${command}`;
  const body = addCard(`${isolated(nameOf(name))} ${does}. Only you see this, and it is not stored.`, "");
  body.dataset.reply = key;
  showWords(body, text, chat.session.name, text.length);
}
