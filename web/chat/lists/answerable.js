// A message in the inbox. The user can react to it and reply to it without leaving the list.

import { pickReaction, toggleReaction } from "../messages/messaging.js";
import { questionOf, quoted } from "../messages/quoted.js";
import { chat } from "../model/state.js";
import { follow, openThreadBesideList } from "../shell/navigation.js";
import { entry } from "./entry.js";
import { t } from "../text/language.js";

/**
 * @param {import("../messages/quoted.js").Chat} said
 * @param {Omit<import("./entry.js").Head, "open">} head
 * @param {number} [root] of the thread that a click on the row opens. Without it, a click shows the message in its room.
 * @param {boolean} [followsThread] whether the row above is of the same thread, so that a reply needs no line with its question
 */
export function answerable(said, head, root, followsThread = false) {
  const { room_id: id, seq } = said;
  const room = chat.rooms.get(id);
  const reply = () => openThreadBesideList(id, root ?? room?.detailsOf(seq)?.thread ?? seq, root && root !== seq ? seq : undefined);
  /** @type {import("./entry.js").Action[]} */
  const answers = [["react", t("Add a reaction"), (button) => pickReaction(id, said, button)], ["reply", t("Reply in a thread"), reply]];
  const actions = [...(room && !room.whyNoWriting ? answers : []), ...(head.actions ?? [])];
  const hooks = { reply, react: (/** @type {{seq: number}} */ message, /** @type {string} */ emoji) => toggleReaction(id, message, emoji) };
  const row = entry({ ...head, actions, open: root ? reply : () => follow({ id, seq }) }, quoted(said, undefined, hooks));
  if (root && root !== seq && !followsThread) row.prepend(questionOf(id, root));
  return row;
}
