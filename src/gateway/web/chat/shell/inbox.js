// The mentions, replies and invitations of an account: a dialog that lists them, and the news of each new one.

import { notify, readOut } from "./attention.js";
import { learnTitles } from "../model/directory.js";
import { $, element, place, walk } from "../widgets/dom.js";
import { say } from "./notice.js";
import { nameOf, people } from "../model/people.js";
import { Refresher } from "../model/refresher.js";
import { quoted } from "../messages/quoted.js";
import { ask, changed, chat } from "../model/state.js";
import { isolated } from "../text/text.js";
import { fullTime, shortTime } from "../text/times.js";

const DID = { mention: "mentioned you in", reply: "replied in", invitation: "invited you to" };

const senderOf = ({ by }) => (by ? nameOf(by) : "An admin");

/** @typedef {{index: number, room_id: string, reason: string, by: string, ms: number, is_read?: boolean, message?: object}} Item */

export class Inbox {
  /** Newest first. @type {Item[]} */
  #items = [];
  #next;
  // The index of the newest item that the user was told of. Undefined before the first answer.
  #told;
  #nodes = new Map();
  refresher = new Refresher(() => this.#load());

  /** @param {{jump: (room: string, seq?: number) => void, titleOf: (room: string) => string, isSeen: (item: Item) => boolean}} hooks */
  constructor(hooks) {
    this.hooks = hooks;
    $("inbox-list").replaceChildren();
    $("inbox").onclose = () => !$("inbox").open && $("inbox-list").replaceChildren();
    $("inbox-more").onclick = () => this.#load(this.#next);
    $("inbox").onkeydown = (event) => walk(event, [...$("inbox-list").querySelectorAll(".jump")]);
  }

  /** The number of unread items, as a label. */
  get count() {
    const count = this.#items.filter((item) => !item.is_read).length;
    return count === 0 ? "" : `${count}${this.#next && count === this.#items.length ? "+" : ""}`;
  }

  show() {
    this.#nodes.clear();
    this.#draw();
    $("inbox").showModal();
    $("inbox-list").querySelector("button")?.focus();
    this.refresher.now();
  }

  async #load(before) {
    if (!chat.session.hasAccount) return;
    const page = await ask("INBOX", before && { before }).catch(() => undefined);
    if (!page) return;
    const { items = [], next } = page;
    await Promise.all([people.learn(items.map((item) => item.by)), learnTitles(items.map((item) => item.room_id))]);
    // The pages that the user has opened stay, as long as the dialog does.
    const keeps = !before && next && $("inbox").open && this.#items.at(-1)?.index < next;
    if (before) this.#items = [...this.#items.filter((item) => item.index >= before), ...items];
    else this.#items = [...items, ...(keeps ? this.#items.filter((item) => item.index < next) : [])];
    if (!keeps) this.#next = next;
    for (const item of items) if (item.reason === "invitation" && !item.is_read) chat.roster.enter(item.room_id).invited(item.ms);
    if (!before) this.#tell(items);
    if ($("inbox").open) this.#draw();
    changed();
  }

  #tell(items) {
    const told = this.#told;
    this.#told = Math.max(told ?? 0, items[0]?.index ?? 0);
    const news = items.filter((item) => !item.is_read && item.index > (told ?? 0) && !this.hooks.isSeen(item));
    for (const item of news.reverse()) {
      const sentence = `${isolated(senderOf(item))} ${DID[item.reason] ?? DID.mention} ${isolated(this.hooks.titleOf(item.room_id))}`;
      if (item.reason === "invitation") say(`${sentence}.`);
      // Such a room has told of the message itself.
      const isTold = item.message && !item.thread && chat.rooms.get(item.room_id)?.notify === "all";
      if (told === undefined || isTold) continue;
      if (item.message) readOut(sentence);
      notify(sentence, item.message?.content ?? "", item.room_id, (id) => this.hooks.jump(id, item.message?.seq), item.message?.seq);
    }
  }

  #draw() {
    const nodes = new Map(this.#items.map((item) => [item.index, this.#nodes.get(item.index) ?? this.#build(item)]));
    for (const { index, is_read: isRead } of this.#items) nodes.get(index).querySelector(".badge").hidden = isRead === true;
    this.#nodes = nodes;
    place($("inbox-list"), [...nodes.values()]);
    $("inbox-empty").hidden = nodes.size > 0;
    $("inbox-more").hidden = !this.#next;
  }

  #build({ room_id: room, reason, by = "", ms, message }) {
    const what = element("span", {}, `${isolated(senderOf({ by }))} ${DID[reason] ?? DID.mention} ${isolated(this.hooks.titleOf(room))}`);
    const time = message ? "" : element("time", { title: fullTime(ms) }, shortTime(ms));
    const jump = element("button", { type: "button", className: "jump" }, what, " ", element("span", { className: "badge" }, "new"), " ", time);
    const onclick = ({ target }) => {
      if (target.closest(".quotation :is(a, button)")) return;
      $("inbox").close();
      this.hooks.jump(room, message?.seq);
    };
    return element("li", { onclick }, jump, message ? quoted(message) : "");
  }
}
