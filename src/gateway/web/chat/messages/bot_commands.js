// Sends the slash command of a bot, and shows the replies that only this user gets.

import { nameOf } from "../model/people.js";
import { ask, chat } from "../model/state.js";
import { warn } from "../shell/notice.js";
import { isolated } from "../text/text.js";
import { $, element } from "../widgets/dom.js";
import { showWords } from "./words.js";

const REPLIES_MAX = 3;

/** @param {string} name @param {string} text @param {import("./composer.js").Composer} composer gets the command back if it fails */
export function runCommand(name, text, composer) {
  const room = chat.present;
  ask("COMMAND", { kind: "run", name, text }, room?.id).catch((/** @type {{reason: string}} */ { reason }) => {
    const line = `/${name} ${text}`.trimEnd();
    const isFree = chat.present === room && composer.isIdle;
    if (isFree) composer.append(line);
    warn(`/${name}: ${reason.replace(/\.$/, "")}.${isFree ? "" : ` You wrote: ${line}`}`);
  });
}

/** @param {{name: string, text?: string}} reply */
export function showBotReply({ name, text }) {
  if (!text || !chat.session) return;
  const [list, body] = [$("bot-replies"), element("div", { className: "body", dir: "auto" })];
  const close = element("button", { type: "button", className: "close", ariaLabel: "Close the reply", title: "Close", onclick: () => card.remove() }, "×");
  const card = element("div", {}, close, element("small", {}, `${isolated(nameOf(name))} answers. Only you see this, and it is not stored.`), body);
  showWords(body, text, chat.session.name, text.length);
  list.replaceChildren(...[...list.children, card].slice(-REPLIES_MAX));
  list.scrollTop = card.offsetTop - list.offsetTop;
}
