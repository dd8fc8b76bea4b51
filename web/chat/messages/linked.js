// Loads the messages that quotations and links lead to. The page asks as the reader, so the servers decide who gets a message, and no copy of it is stored.
//
// Edits and deletions arrive as events from the rooms that the session has joined. A message of another room is requested again from time to time.

import { chatUrl } from "../model/chat_url.js";
import { learnTitles } from "../model/directory.js";
import { home } from "../model/home.js";
import { ask, changed, chat } from "../model/state.js";
import { withoutStyles } from "../text/irc_styles.js";
import { atomsOf } from "../text/markdown.js";
import { hasTag } from "./commands.js";
import { completeLink, linkIn } from "./jump.js";

/**
 * @typedef {{href: string, id: string, seq: number, stamp?: number, isThread: boolean}} Link
 * @typedef {import("../../protocol.d.ts").Update} Details
 * @typedef {{id?: string, question: import("../../protocol.d.ts").QuotationRequest}} Quotation The room and the content of a QUOTATION.
 * @typedef {Link | Quotation} Source
 * @typedef {Details & {state: "shown", id: string, seq: number, sender: string, at?: number, text: string}} Shown
 * @typedef {Shown | {state: "hidden" | "gone" | "failed", id?: string, seq?: number}} Linked
 * @typedef {{chain: Linked[], reference?: string, hasOutsiders?: boolean}} Answer The chain has the message, then the one which that quotes, and so on.
 * @typedef {{usedAt: number, askedAt: number, joined?: string, seq?: number, details?: Details, chain?: Linked[]}} Entry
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

/** An equal chain stays the same object. @param {Entry} entry @param {Linked[] | undefined} chain */
function keep(entry, chain) {
  if (JSON.stringify(chain) !== JSON.stringify(entry.chain)) entry.chain = chain;
}

/** @param {import("./quoted.js").Chat} said @param {Details} [details] @returns {Shown} */
const shown = ({ room_id: id, seq, sender_id: sender, timestamp: at, content }, { files, link_preview, edited_ms, written_ms } = {}) =>
  ({ state: "shown", id, seq, sender, at, text: String(content), files, link_preview, edited_ms, written_ms });

/** @param {Link} link @param {Entry} entry @returns {Promise<Answer>} rejects if the user may not read the message */
async function askLink({ id, seq: index, stamp }, entry) {
  const seq = stamp ? (await completeLink(id, { stamp })).index : index;
  entry.seq = seq;
  if (!seq) return { chain: [{ state: "failed" }] };
  const { messages: [said] } = await ask("HISTORY", { after: seq - 1, before: seq + 1 }, id);
  if (!said) return { chain: [{ state: "gone", id }] };
  if (hasTag(String(said.content), "quote")) return askQuotation({ id, question: { message: seq } });
  return { chain: [shown({ ...said, room_id: id }, entry.details)] };
}

/** @param {Quotation} quotation @returns {Promise<Answer>} */
async function askQuotation({ id, question }) {
  const { quoted = [], reference, has_outsiders: hasOutsiders } = await ask("QUOTATION", question, id);
  const chain = quoted.map((one) => (one.state === "shown" ? shown(one.message, one.details) : { state: one.state }));
  return { chain: chain.length > 0 ? chain : [{ state: "gone" }], reference, hasOutsiders };
}

/** Whether the session gets the events of a room. @param {{id?: string}} place */
const isJoined = ({ id }) => Boolean(id && (id.includes("+") || chat.session?.isIn(id)));

/** Changes when the user joins or loses one of the rooms. @param {Source} source @param {Entry} entry */
const joinedOf = (source, { chain = [] }) => [source, ...chain].map(isJoined).join();

/** @param {Source} source @returns {Entry | undefined} undefined if the cache is full */
function entryOf(source) {
  if (cache.session !== chat.session) cache = { session: chat.session, requests: 0, entries: new Map() };
  const [{ entries }, now, key] = [cache, Date.now(), JSON.stringify(source)];
  if (entries.size >= KEPT_MAX) for (const [other, { usedAt }] of entries) if (now - usedAt > REFRESH_MS) entries.delete(other);
  if (entries.size < KEPT_MAX && !entries.has(key)) entries.set(key, { usedAt: now, askedAt: 0 });
  const entry = entries.get(key);
  return entry && Object.assign(entry, { usedAt: now });
}

/** Asks the servers now. @param {Source} source @returns {Promise<Answer>} */
export async function lookUp(source) {
  const [entry = { usedAt: 0, askedAt: 0 }, own, wasJoined] = [entryOf(source), cache, isJoined(source)];
  Object.assign(entry, { askedAt: Date.now(), joined: joinedOf(source, entry) });
  own.requests += 1;
  /** @type {Answer} */
  const answer = await ("question" in source ? askQuotation(source) : askLink(source, entry)).catch(() => ({ chain: [{ state: "failed" }] }));
  keep(entry, answer.chain);
  if (wasJoined === isJoined(source)) entry.joined = joinedOf(source, entry);
  await learnTitles(answer.chain.flatMap(({ id }) => id ?? []));
  own.requests -= 1;
  changed();
  return answer;
}

/** The chain that `source` leads to, or undefined while it loads. Call it for each frame. @param {Source} source */
export function chainOf(source) {
  const entry = entryOf(source);
  if (!entry) return undefined;
  const isOld = Date.now() - entry.askedAt > REFRESH_MS && !entry.chain?.every(isJoined) && !document.hidden;
  if ((isOld || joinedOf(source, entry) !== entry.joined) && cache.requests < REQUESTS_MAX) lookUp(source);
  return entry.chain;
}

/** @param {number} seq @param {Details} content of an UPDATE, which also precedes the answer that has its message */
export function noteUpdate(seq, { text, files, link_preview, edited_ms, written_ms }) {
  const details = { files, link_preview, edited_ms, written_ms };
  for (const entry of cache.entries.values()) {
    if (entry.seq === seq) entry.details = details;
    if (!entry.chain?.some((linked) => linked.seq === seq)) continue;
    keep(entry, entry.chain.map((linked) => (linked.state === "shown" && linked.seq === seq ? { ...linked, ...details, text: text ?? linked.text } : linked)));
  }
}

/** @param {number} seq */
export function noteDeletion(seq) {
  for (const entry of cache.entries.values()) {
    const { chain = [] } = entry;
    const at = chain.findIndex((linked) => linked.seq === seq);
    if (at >= 0) entry.chain = [...chain.slice(0, at), { state: "gone", id: chain[at].id }];
  }
}
