// A message and its replies, beside the room or in its place.

import { mark } from "./marking.js";
import { home } from "../model/home.js";
import { hashOf } from "./jump.js";
import { parse } from "./commands.js";
import { Composer } from "./composer.js";
import { t } from "../text/language.js";
import { $, NARROW, hasAttention, write } from "../widgets/dom.js";
import { closeLayer, focusOn, isCovered, openLayer } from "../widgets/layers.js";
import { editLast, messageHooks, send } from "./messaging.js";
import { warn } from "../shell/notice.js";
import { Room } from "../model/rooms.js";
import { ask, changed, chat } from "../model/state.js";
import { Timeline } from "./timeline.js";
import { tellTyping, whoTypes } from "./typing.js";

// How many replies are loaded before the first unread one, and how many more when the user scrolls up.
const LEAD = 50;

class Thread extends Room {
  isThread = true;
  // The index at which the loaded messages begin, unless that is the root.
  #earlier;
  // The index of the last reply that the servers know to be read, and whether they are being told.
  readUpTo = 0;
  isTelling = false;
  // Whether the user follows it, once the servers have said so, and the state in which they were asked.
  follows;
  askedAt = "";

  /** @param {Room} room @param {number} root */
  constructor(room, root) {
    super(room.id, room.me, Infinity);
    Object.assign(this, { room, updates: room.updates, listing: room.listing });
    this.root = root;
  }

  shows({ seq }) {
    return seq === this.root || this.detailsOf(seq)?.thread === this.root;
  }

  covers(seq) {
    return seq === this.root && this.isComplete;
  }

  isUnread({ seq, isMine }) {
    return !isMine && seq >= this.newFrom?.seq && seq > this.readUpTo;
  }

  /** Loads the unread replies, those from the index `target` on, and a few before them. @param {number} [target] */
  async load(target) {
    // Only a member gets it.
    await chat.roster.admitted(this.id);
    const unread = this.room.threads.get(this.root);
    const read = this.room.listing?.threads?.find(({ index }) => index === this.root)?.read_index;
    const first = Math.min(read ?? Infinity, (target ?? Infinity) - 1);
    // Without a listing, the page has counted the unread replies by itself.
    let page = await ask("THREAD", first < Infinity ? { index: this.root, after: first, lead: LEAD } : { index: this.root, lead: LEAD + (unread ?? 0) }, this.id);
    const [chats, earlier] = [[...page.messages], page.earlier];
    while (page.next) {
      page = await ask("THREAD", { index: this.root, after: page.next }, this.id);
      chats.push(...page.messages);
    }
    this.#addPage(chats, earlier);
    if (!unread) return;
    this.unread = unread;
    const others = this.messages.filter(({ seq, isMine }) => seq !== this.root && !isMine);
    this.newFrom = others.find(({ seq }) => seq > read) ?? others.slice(-unread)[0];
  }

  /** Resolves to the number of messages that were added before the others. */
  async loadOlder() {
    this.isLoading = true;
    let page = await ask("THREAD", { index: this.root, after: this.#earlier - 1, lead: LEAD }, this.id);
    const [chats, earlier] = [[...page.messages], page.earlier];
    // A page of long messages ends early.
    while (page.next < this.#earlier && chats.length < LEAD) {
      page = await ask("THREAD", { index: this.root, after: page.next }, this.id);
      chats.push(...page.messages);
    }
    return this.#addPage(chats, earlier);
  }

  /** @param {object[]} chats @param {number | undefined} earlier */
  #addPage(chats, earlier) {
    const { unread, newFrom } = this;
    this.#earlier = earlier;
    const count = this.addHistory(chats, earlier ? 0 : Infinity);
    Object.assign(this, { unread, newFrom });
    return count;
  }
}

export class ThreadPanel {
  /** @type {Thread | null} */
  thread = null;

  /** @param {() => void} closed is called when the thread has closed */
  constructor(closed) {
    this.closed = closed;
    this.composer = new Composer($("thread-composer"), {
      say: (line, parts) => this.#say(line, parts),
      types: () => tellTyping(this.thread.id, this.thread.root),
      editLast: () => editLast(this.composer, this.thread),
      page: (direction) => this.timeline.page(direction),
      focusNew: () => this.timeline.focusNew(),
    });
    this.timeline = new Timeline($("thread-scroller"), $("thread-messages"), { ...messageHooks(this.composer), older: () => this.#loadOlder() });
    $("thread-close").onclick = () => this.close();
    $("thread-follow").onclick = () => mark(this.thread.id, "followed", this.thread.root, this.thread.follows);
    NARROW.addEventListener("change", changed);
  }

  /** Whether the thread hides the room's messages. */
  get covers() {
    return this.thread !== null && NARROW.matches;
  }

  /** Whether the user sees the newest replies to `root`. @param {number} root */
  isLooking(root) {
    return this.#isReading && this.thread.root === root && this.timeline.hasShownAll;
  }

  get #isReading() {
    return this.thread?.isOpened === true && hasAttention() && !isCovered($("thread"));
  }

  /** @param {Room} room @param {number} root @param {number} [target] the reply to show */
  async open(room, root, target) {
    const thread = new Thread(room, root);
    this.thread = thread;
    openLayer({ node: $("thread"), hide: () => this.#hide(), covers: () => this.covers, hash: `${hashOf(room.id, root)}/thread` });
    $("also").checked = false;
    $("thread").hidden = false;
    $("chat").classList.add("threaded");
    this.composer.open({ id: `${room.id}/${root}`, me: room.me }, t("Reply…"), t("Reply in the thread"));
    this.timeline.show(thread);
    focusOn($("thread"));
    changed();
    const error = await thread.load(target).catch((error) => error);
    if (thread !== this.thread) return;
    if (error) {
      this.close();
      warn(t("The thread cannot be shown: {{reason}}.", { reason: error.reason }));
    } else this.timeline.show(thread, target);
    changed();
  }

  async #loadOlder() {
    const { thread } = this;
    const count = await thread.loadOlder().catch(({ reason }) => warn(t("The thread cannot be shown: {{reason}}.", { reason })));
    if (thread === this.thread && count !== undefined) this.timeline.grew(count);
  }

  close() {
    closeLayer($("thread"));
  }

  #hide() {
    this.thread = null;
    this.composer.close();
    this.timeline.clear();
    $("thread").hidden = true;
    $("chat").classList.remove("threaded");
    this.closed();
    changed();
  }

  draw() {
    const { thread } = this;
    if (!thread) return;
    this.timeline.draw();
    $("thread-room").textContent = thread.room.title;
    $("thread-typing").textContent = whoTypes(thread.id, thread.root);
    $("thread").role = this.covers ? "main" : "complementary";
    $("thread-title").ariaLevel = this.covers ? "1" : null;
    $("also-part").hidden = !home.isKept;
    $("thread-follow").hidden = thread.follows === undefined;
    write("thread-follow", thread.follows ? t("Unfollow") : t("Follow"));
    if (home.isKept && thread.isOpened) this.#askFollows(thread);
    if (this.#isReading) this.#markShown(thread);
  }

  async #askFollows(thread) {
    const state = `${home.version} ${thread.messages.findLast(({ isMine, isMention }) => isMine || isMention)?.seq}`;
    if (state === thread.askedAt) return;
    thread.askedAt = state;
    thread.follows = await ask("HOME", { thread: thread.root }, thread.id).then(({ follows = false }) => follows, () => undefined);
    changed();
  }

  async #markShown(thread) {
    const { id, root, room, messages } = thread;
    const [count, hasShownAll] = [this.timeline.countShown(), this.timeline.hasShownAll];
    const last = (hasShownAll ? messages.at(-1) : messages[count - 1])?.seq;
    if (last === undefined) return;
    thread.unread = messages.filter((reply) => reply.seq > last && thread.isUnread(reply)).length;
    if (thread.unread > 0) room.threads.set(root, thread.unread);
    else room.threads.delete(root);
    if (!room.listing || thread.isTelling || !(last > Math.max(root, thread.readUpTo))) return;
    Object.assign(thread, { isTelling: true, readUpTo: last });
    // A marker that is refused leaves the replies unread.
    await ask("READ_THREAD", { index: root, up_to: last }, id).catch(() => {});
    thread.isTelling = false;
    chat.roster.refresher.soon();
  }

  #say(line, parts) {
    const { text, to, wrong } = parse(line);
    if (to || text === undefined) {
      warn(wrong ?? t("A thread takes text and {{meCommand}}. Use this command in the room.", { meCommand: "/me" }));
      return false;
    }
    this.timeline.toNewest();
    const isSent = send(this.thread.id, text, { ...parts, root: this.thread.root, isInRoom: $("also").checked });
    $("also").checked &&= !isSent;
    return isSent;
  }
}
