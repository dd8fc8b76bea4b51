// A message in the inbox. The user can react to it and reply to it without leaving the list.

import { pickReaction, toggleReaction } from "../messages/messaging.js";
import { questionOf, quoted } from "../messages/quoted.js";
import { chat } from "../model/state.js";
import { follow, openThreadBesideList } from "../shell/navigation.js";
import { menuButtons, openMenu } from "../widgets/dialog.js";
import { element, icon } from "../widgets/dom.js";
import { entry } from "./entry.js";
import { t } from "../text/language.js";

/** A mouse gets a row's buttons by pointing at the row. A finger gets one button, with this menu. @param {HTMLElement} anchor @param {import("./entry.js").Action[]} actions */
function showMenu(anchor, actions) {
  const items = actions.map(([sign, label, use]) => /** @type {import("../widgets/dialog.js").Item} */ ([sign, [icon(sign), label], () => use(anchor)]));
  openMenu(t("Actions"), anchor, element("div", {}, ...menuButtons(...items)));
}

/**
 * @param {import("../messages/quoted.js").Chat} said
 * @param {Omit<import("./entry.js").Head, "open">} head
 * @param {number} [root] of the thread that a click on the row opens. Without it, a click shows the message in its room.
 * @param {object} [place]
 * @param {boolean} [place.followsThread] whether the row above is of the same thread, so that a reply needs no line with its question
 * @param {boolean} [place.isWholeThread] whether the row stands for several unread replies, so that the thread opens at the first of them
 */
export function answerable(said, head, root, { followsThread = false, isWholeThread = false } = {}) {
  const { room_id: id, seq } = said;
  const room = chat.rooms.get(id);
  const reply = () => openThreadBesideList(id, root ?? room?.detailsOf(seq)?.thread ?? seq, root && root !== seq && !isWholeThread ? seq : undefined);
  /** @type {import("./entry.js").Action[]} */
  const answers = [["react", t("Add a reaction"), (button) => pickReaction(id, said, button)], ["reply", t("Reply in a thread"), reply]];
  const actions = [...(room && !room.whyNoWriting ? answers : []), ...(head.actions ?? [])].filter((action) => action !== false);
  const hooks = { reply, react: (/** @type {{seq: number}} */ message, /** @type {string} */ emoji) => toggleReaction(id, message, emoji) };
  const row = entry({ ...head, actions: [...actions, actions.length > 0 && ["others", t("More"), (button) => showMenu(button, actions)]], open: root ? reply : () => follow({ id, seq }) }, quoted(said, undefined, hooks));
  row.classList.add("answerable");
  if (root && root !== seq && !followsThread) row.firstElementChild?.after(questionOf(id, root));
  return row;
}
