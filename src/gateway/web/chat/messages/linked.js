// Loads the messages that links lead to. The page asks as the reader, so the servers decide who gets a message, and no copy of it is stored.
//
// Edits and deletions arrive as events from the rooms that the session has joined. A message of another room is requested again from time to time.

import { chatUrl } from "../model/chat_url.js";
import { learnTitles } from "../model/directory.js";
import { home } from "../model/home.js";
import { ask, changed, chat } from "../model/state.js";
import { withoutStyles } from "../text/irc_styles.js";
import { atomsOf } from "../text/markdown.js";
import { completeLink, linkIn } from "./jump.js";

/**
 * @typedef {{href: string, id: string, seq: number, stamp?: number, isThread: boolean}} Link
 * @typedef {{text?: string, files?: import("../files/file_view.js").SharedFile[], edited_ms?: number, written_ms?: number}} Details
 * @typedef {Details & {seq: number, sender?: string, at?: number}} Linked A message that is gone has no text.
 * @typedef {{usedAt: number, askedAt: number, wasJoined?: boolean, seq?: number, details?: Details, linked?: Linked}} Entry
 */

// Later links of a message stay links.
const LINKS_MAX = 3;
const REQUESTS_MAX = 4;
const KEPT_MAX = 2000;
const REFRESH_MS = 20_000;

/** @type {{session: unknown, requests: number, entries: Map<string, Entry>}} */
let cache = { session: null, requests: 0, entries: new Map() };

/** The links in `text` to messages of this chat. @param {string} text @returns {Link[]} */
export function linksIn(text) {
  if (!/#[\w+%-]+\/\d/.test(text) || !chat.session || chat.session.design === "ring") return [];
  const pages = [location.href, chatUrl(), ...chat.session.servers.addresses.map((address) => `http://${address}/`)].map((page) => new URL(page));
  const links = atomsOf(withoutStyles(text)).flatMap(({ url }) => {
    const link = url && linkIn(url.hash);
    const isOwn = link && (pages.some(({ host, pathname }) => host === url.host && pathname === url.pathname) || (home.hasStamps && link.stamp));
    return isOwn ? [{ ...link, href: url.href }] : [];
  });
  return [...new Map(links.map((link) => [link.href, link])).values()].slice(0, LINKS_MAX);
}

/** An equal message stays the same object. @param {Entry} entry @param {Linked | undefined} linked */
function keep(entry, linked) {
  if (JSON.stringify(linked) !== JSON.stringify(entry.linked)) entry.linked = linked;
}

/** @param {Link} link @param {Entry} entry @returns {Promise<void>} rejects if the user may not read the message */
async function load({ id, seq: index, stamp }, entry) {
  const seq = stamp ? (await completeLink(id, { stamp })).index : index;
  entry.seq = seq;
  if (!seq) return keep(entry, undefined);
  const { messages: [said] } = await ask("HISTORY", { after: seq - 1, before: seq + 1 }, id);
  keep(entry, said ? { ...entry.details, seq, sender: said.sender_id, at: said.timestamp, text: String(said.content) } : { seq });
  return learnTitles([id]);
}

/** The message that `link` leads to. Undefined while it loads, and if the user may not read it. Call it for each frame. @param {Link} link */
export function linkedBy(link) {
  if (cache.session !== chat.session) cache = { session: chat.session, requests: 0, entries: new Map() };
  const [own, now, key] = [cache, Date.now(), `${link.id} ${link.seq} ${link.stamp}`];
  if (own.entries.size >= KEPT_MAX) for (const [other, { usedAt }] of own.entries) if (now - usedAt > REFRESH_MS) own.entries.delete(other);
  if (own.entries.size < KEPT_MAX && !own.entries.has(key)) own.entries.set(key, { usedAt: now, askedAt: 0 });
  const entry = own.entries.get(key);
  if (!entry) return undefined;
  entry.usedAt = now;
  const isJoined = link.id.includes("+") || chat.session?.isIn(link.id);
  const isOld = now - entry.askedAt > REFRESH_MS && !(isJoined && entry.linked) && !document.hidden;
  if ((isOld || isJoined !== entry.wasJoined) && own.requests < REQUESTS_MAX) {
    Object.assign(entry, { askedAt: now, wasJoined: isJoined });
    own.requests += 1;
    load(link, entry).catch(() => keep(entry, undefined)).then(() => {
      own.requests -= 1;
      changed();
    });
  }
  return entry.linked;
}

/** @param {number} seq */
const entriesOf = (seq) => [...cache.entries.values()].filter((entry) => entry.seq === seq);

/** @param {number} seq @param {Details} content of an UPDATE, which also precedes the answer that has its message */
export function noteUpdate(seq, { text, files, edited_ms, written_ms }) {
  for (const entry of entriesOf(seq)) {
    entry.details = { files, edited_ms, written_ms };
    if (entry.linked?.text !== undefined) keep(entry, { ...entry.linked, ...entry.details, text: text ?? entry.linked.text });
  }
}

/** @param {number} seq */
export function noteDeletion(seq) {
  for (const entry of entriesOf(seq)) keep(entry, entry.linked && { seq });
}
