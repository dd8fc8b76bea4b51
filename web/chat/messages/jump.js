// Shows one message in its context, and makes and reads the links to messages.
//
// A link ends in #lobby/812: the room, and the index of the message, which is the same on all servers.
// That of a thread ends in #lobby/812/thread.
// With several sites, #lobby/812/s1798 also has the stamp of the message, from which each site finds its own index.

import { chatUrl } from "../model/chat_url.js";
import { readOut } from "../shell/attention.js";
import { t } from "../text/language.js";
import { $ } from "../widgets/dom.js";
import { Excerpt } from "../model/excerpt.js";
import { home } from "../model/home.js";
import { ask } from "../model/state.js";
import { warn } from "../shell/notice.js";
import { nameOf } from "../model/people.js";
import { lineOf } from "./words.js";

export const hashOf = (room, seq) => (seq ? `#${room}/${seq}` : `#${room}`);

// {id, seq, isThread} if `hash` is that of a link to a message. Some programs escape the + of a conversation.
export function linkIn(hash) {
  const [, id, seq, stamp, thread] = /^#([\w+-]+)\/([1-9]\d{0,14})(?:\/s([1-9]\d{0,15}))?(\/thread)?$/.exec(hash.toLowerCase().replace("%2b", "+")) ?? [];
  return id && { id, seq: Number(seq), ...(stamp && { stamp: Number(stamp) }), isThread: Boolean(thread) };
}

// Like `linkIn`, for a click on a link to this page, or to that of a server at one of `addresses`. Such a link opens no other tab.
export function takeLink(click, addresses) {
  const { host, pathname, hash } = click.target.closest("a") ?? {};
  const isOwn = (host === location.host && pathname === location.pathname) || (pathname === "/" && addresses.includes(host));
  const link = (isOwn || (home.hasStamps && linkIn(hash ?? "")?.stamp)) && !click.ctrlKey && !click.metaKey ? linkIn(hash) : undefined;
  if (link) click.preventDefault();
  return link;
}

/**
 * Resolves to the index and the stamp of a message, of which `link` has one. Neither is set if this site lacks the message.
 * @type {(room: string, link: Partial<import("../../protocol.d.ts").Link>) => Promise<Partial<import("../../protocol.d.ts").Link>>}
 */
export const completeLink = (room, link) => ask("HOME", { link }, room).then((answer) => answer.link ?? {}, () => ({}));

export async function linkTo(room, seq) {
  const stamp = home.hasStamps && (await completeLink(room, { index: seq })).stamp;
  return chatUrl() + hashOf(room, seq) + (stamp ? `/s${stamp}` : "");
}

// Resolves to whether the link is in the clipboard. Without TLS the browser has none for the page.
export async function copyLink(room, seq) {
  const link = await linkTo(room, seq);
  try {
    await navigator.clipboard.writeText(link);
    readOut(t("The link is copied."));
    return true;
  } catch {
    warn(t("The browser does not let the page copy. This is the link: {{link}}", { link }));
    return false;
  }
}

// Says why a message is not shown, until the user goes elsewhere.
export function explain(sentence) {
  $("missing").textContent = sentence;
}

export class Jump {
  /** What the timeline shows in place of the room, if anything. @type {Excerpt | null} */
  excerpt = null;

  // `hooks`: ask(type, content, room) asks the server. changed() is called when messages have arrived, gone(seq) when a message
  // turns out to be deleted, and failed() when the server has refused. reply(root, seq) shows a reply in its thread.
  constructor(timeline, hooks) {
    Object.assign(this, { timeline, hooks });
  }

  // Shows `room` at the message with the index `seq`.
  to(room, seq) {
    // A room lacks the replies of its history, and an excerpt has them.
    const isLoaded = room.detailsOf(seq) || room.messages.some((message) => message.seq === seq);
    if (!room.isCatchingUp && room.reaches(seq) && isLoaded) {
      this.#show(room, seq);
      return;
    }
    // An empty excerpt is shown meanwhile: the end of the room would count as read.
    const waiting = new Excerpt(room, seq, this.hooks.ask);
    this.excerpt = waiting;
    this.timeline.show(waiting);
    const excerpt = new Excerpt(room, seq, this.hooks.ask);
    this.#await(Promise.all([excerpt.loadNewer(), excerpt.loadOlder()]), () => {
      this.excerpt = excerpt;
      this.#show(excerpt, seq);
    });
  }

  end() {
    this.excerpt = null;
    explain("");
  }

  older() {
    this.#await(this.excerpt.loadOlder(), (count) => this.timeline.grew(count));
  }

  newer() {
    this.#await(this.excerpt.loadNewer(), () => this.timeline.reach());
  }

  // Goes on in the room itself, once the excerpt has met it.
  merge() {
    const { excerpt } = this;
    if (!excerpt?.meetsRoom) return;
    this.excerpt = null;
    excerpt.room.extend(excerpt);
    this.timeline.swap(excerpt.room);
  }

  #show(room, seq) {
    const root = !room.shows({ seq }) && room.detailsOf(seq).thread;
    if (root) {
      this.end();
      this.to(room.room ?? room, root);
      this.hooks.reply(root, seq);
      return;
    }
    this.timeline.show(room, seq);
    const message = room.messages.find((one) => one.seq === seq);
    if (message?.text === null && room.detailsOf(seq)?.replies > 0) return;
    if (message && message.text !== null) {
      readOut(t("{{name}} in {{room}}: {{text}}", { name: nameOf(message.sender), room: room.title, text: lineOf(message.text) }));
      return;
    }
    explain(t("This message was deleted, or is no longer stored."));
    this.hooks.gone(seq);
  }

  // Calls `then` with the result of `loading`, unless the user has gone elsewhere.
  async #await(loading, then) {
    const { excerpt } = this;
    const { result, error } = await loading.then(
      (result) => ({ result }),
      (error) => ({ error }),
    );
    if (excerpt !== this.excerpt) return;
    if (error) {
      this.hooks.failed();
      explain(t("The messages cannot be shown: {{reason}}.", { reason: error.reason }));
    } else then(result);
    this.hooks.changed();
  }
}
