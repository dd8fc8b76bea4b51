// The page follows its account to another site. A browser keeps every URL in its history, so the URL has only a code that works once,
// and the drafts are encrypted: src/server/replicated_log/login/move_code.rs.

import { referenceIn } from "../messages/commands.js";
import { allDrafts, forgetDrafts, keepDraft } from "../model/drafts.js";
import { forgetUser, keepForAll, keepForUser, ofAll, ofUser, pairs } from "../model/memory.js";
import { newToken } from "../session/errands.js";
import { forgetSlots, unsentOf } from "../session/slots.js";
import { askAnyServer } from "../session/stranger.js";
import { element } from "../widgets/dom.js";
import { resetAddress } from "../widgets/layers.js";
import { t } from "../text/language.js";

/** @typedef {{drafts?: [string, string][], quotes?: [string, string][], last?: string}} Luggage The unsent texts and their quotations by room, and the open room. */

const ARRIVAL = /^#arrive=(([\w-]+)\.[\w.]+):([\w-]+)$/;
const NONCE_BYTES = 12;
const TRIES_MAX = 10;
const RETRY_MS = 1000;
// Two sites may disagree about the home for a moment, and must not send the page to and fro.
const SETTLE_MS = 3000;
let hasJustCome = false;

/** @param {string} digits hexadecimal */
const keyOf = (digits) => crypto.subtle.importKey("raw", Uint8Array.from(digits.match(/../g) ?? [], (byte) => Number.parseInt(byte, 16)), "AES-GCM", false, ["encrypt", "decrypt"]);

/** @param {Luggage} luggage @param {string} key @returns {Promise<string>} the nonce and the ciphertext, in base64url */
async function encrypt(luggage, key) {
  const iv = crypto.getRandomValues(new Uint8Array(NONCE_BYTES));
  const sealed = await crypto.subtle.encrypt({ name: "AES-GCM", iv }, await keyOf(key), new TextEncoder().encode(JSON.stringify(luggage)));
  const binary = Array.from([...iv, ...new Uint8Array(sealed)], (byte) => String.fromCharCode(byte)).join("");
  return btoa(binary).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}

/** @param {string} text @param {string} key @returns {Promise<Luggage>} */
async function decrypt(text, key) {
  const bytes = Uint8Array.from(atob(text.replaceAll("-", "+").replaceAll("_", "/")), (letter) => letter.charCodeAt(0));
  const plain = await crypto.subtle.decrypt({ name: "AES-GCM", iv: bytes.slice(0, NONCE_BYTES) }, await keyOf(key), bytes.slice(NONCE_BYTES));
  return JSON.parse(new TextDecoder().decode(plain));
}

/** Repeats the LOGIN request while the servers are not ready. @param {object} content */
async function askPatiently(content) {
  const note = document.body.appendChild(element("p", { id: "signing-on", role: "status" }, t("Your account has moved. Following it…")));
  let answer = await askAnyServer({ type: "LOGIN", content });
  for (let tries = 1; tries < TRIES_MAX && (answer.retryable || answer.code === "STRANDED"); tries += 1) {
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    answer = await askAnyServer({ type: "LOGIN", content });
  }
  note.remove();
  return answer;
}

/**
 * Goes to the site at `url`, if the refusal of a login has named one.
 * @param {string} name @param {string | undefined} token @param {string | undefined} url @returns {Promise<boolean>} whether it goes
 */
export async function followAccount(name, token, url) {
  if (!url || !token || hasJustCome || new URL(url).origin === location.origin || !url.startsWith(location.protocol)) return false;
  const { code, key } = await askPatiently({ kind: "depart", name, token });
  if (!key) return false;
  const all = [...allDrafts(name)];
  const drafts = new Map(all.map(([room, { text }]) => [room, text]));
  for (const { room, text } of unsentOf(name).reverse()) drafts.set(room, `${text.split("\x01").at(-1)}\n${drafts.get(room) ?? ""}`.trim());
  const quotes = new Map(all.flatMap(([room, { quote }]) => (quote ? [[room, quote]] : [])));
  for (const { room, text } of unsentOf(name)) {
    const quote = referenceIn(text);
    if (quote && !quotes.has(room)) quotes.set(room, quote);
  }
  const luggage = await encrypt({ drafts: [...drafts], quotes: [...quotes], last: ofUser(name).last }, key);
  // Only one code works. If another tab has already left with the drafts, its login counts for this tab, too.
  const hash = ofUser(name).token === token ? `#arrive=${code}:${luggage}` : "";
  keepForAll({ stays: false, moved: { name, url } });
  forgetDrafts(name);
  forgetUser(name);
  forgetSlots(name);
  location.replace(url + hash);
  return true;
}

/** The address of the site to which another tab, or this one, has followed `name`. @param {string} name @returns {string | undefined} */
export const newHomeOf = (name) => (ofAll().moved?.name === name ? ofAll().moved?.url : undefined);

/** A link never replaces the login of somebody else. @param {string} name */
const isTaken = (name) => ofAll().stays && ofAll().name !== name;

/** @param {string} name @param {string | undefined} token @param {Luggage} luggage */
function unpack(name, token, { drafts, quotes, last }) {
  for (const [room, text] of pairs(drafts)) if (text) keepDraft(name, room, { text });
  for (const [room, quote] of pairs(quotes)) keepDraft(name, room, { quote });
  keepForUser(name, { hasAccount: true, last, ...(token && { token, usedAt: Date.now() }) });
  keepForAll({ name, stays: true });
  hasJustCome = true;
  setTimeout(() => { hasJustCome = false; }, SETTLE_MS);
}

/** Keeps what the page has brought from another site. If that fails, the form asks for a login. */
export async function arrive() {
  const [, code, name, luggage] = ARRIVAL.exec(location.hash) ?? [];
  if (!code) return;
  try {
    if (!isTaken(name)) {
      const token = (await newToken()) || undefined;
      const { key, logged_in: isLoggedIn } = await askPatiently({ kind: "arrive", code, token: token?.id });
      if (key) unpack(name, isLoggedIn ? token?.text : undefined, await decrypt(luggage, key).catch(() => ({})));
    }
  } catch {
    // The link is damaged.
  }
  resetAddress();
}
