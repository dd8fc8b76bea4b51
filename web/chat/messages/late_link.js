// Adds the preview of a link to a message that was sent or edited without one. Only the tab in which the user has written does so.
//
//   Enter ──▶ the message returns with its index ──▶ LINK_PREVIEW ──▶ the picture is uploaded ──▶ EDIT with `link_preview`

import { release } from "../files/uploads.js";
import { home } from "../model/home.js";
import { subscribe } from "../model/news.js";
import { ask } from "../model/state.js";
import { wordsOf } from "./commands.js";
import { firstLink, uploadedPicture } from "./link_fetch.js";

/** @typedef {{seq: number, text: string | null}} Sent Its `text` follows edits, and is null after a deletion. */

// A server fetches two pages at once for an account, and drafts count too.
const ATTEMPTS = 4;
const RETRY_MS = 3000;

/** The room and the link of each sent message that has not returned yet. @type {Set<string>} */
const awaited = new Set();

/** @param {string} words @returns {string | undefined} */
const linkFor = (words) => (home.linkPreviews ? firstLink(words) : undefined);

/** @param {string} url @param {number} attempts @returns {Promise<{preview?: import("./link_card.js").LinkPreview, pieces?: number} | undefined>} */
const fetched = (url, attempts = ATTEMPTS) =>
  ask("LINK_PREVIEW", { url }).catch(async ({ code }) => {
    if (code !== "LIMIT_REACHED" || attempts === 1) return undefined;
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    return fetched(url, attempts - 1);
  });

/** A failure means no card, or no picture. @param {string} room @param {Sent} message @param {string} url */
async function addCard(room, message, url) {
  const { preview, pieces } = (await fetched(url)) ?? {};
  if (!preview) return;
  const picture = pieces ? (await uploadedPicture(url, pieces).catch(() => undefined))?.picture : undefined;
  const text = wordsOf(message.text ?? "");
  const free = () => picture && release(picture);
  if (firstLink(text) === url) await ask("EDIT", { index: message.seq, text, link_preview: { ...preview, picture } }, room).catch(free);
  else free();
}

/** The user sends `words` without a card. @param {string} room @param {string} words */
export function awaitLink(room, words) {
  const url = linkFor(words);
  if (url) awaited.add(`${room} ${url}`);
}

/** The user has changed the words of `message`. A card that was removed does not return. @param {string} room @param {Sent} message @param {string} before @param {string} after */
export function followEdit(room, message, before, after) {
  const url = linkFor(after);
  if (url && url !== firstLink(before)) addCard(room, message, url);
}

subscribe({
  message: ({ room, message }) => {
    const url = awaited.size > 0 && message?.isMine && firstLink(wordsOf(message.text));
    if (message && url && awaited.delete(`${room.id} ${url}`)) addCard(room.id, message, url);
  },
});
