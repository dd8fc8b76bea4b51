// Which link of a message gets a preview, and how its picture becomes a file of the chat.

import { uploaded } from "../files/uploads.js";
import { chatUrl } from "../model/chat_url.js";
import { ask, chat } from "../model/state.js";
import { atomsOf } from "../text/markdown.js";
import { element } from "../widgets/dom.js";
import { split } from "./commands.js";
import { linksIn } from "./linked.js";

const THUMBNAIL_PIXELS = 400;
const QUALITY = 0.85;

/** The first link to another site, as `line` has it. Links in code do not count. @param {string} line @returns {string | undefined} */
export function firstLink(line) {
  if (!/https?:\/\/|www\./i.test(line) || ![undefined, "me", "msg", "dm"].includes(split(line).word)) return undefined;
  const ownHosts = [location.host, new URL(chatUrl()).host, ...(chat.session?.servers.addresses ?? [])];
  /** @type {(url: URL | undefined) => boolean} */
  const isOfOtherSite = (url) => url?.hostname.includes(".") === true && !ownHosts.includes(url.host) && linksIn(url.href).length === 0;
  const atom = atomsOf(line).find(({ url }) => isOfOtherSite(url));
  return atom && (atom.label ? line.slice(atom.inner.to + "](".length, atom.to - 1) : line.slice(atom.from, atom.to));
}

/** The picture that the server has fetched for `url`, scaled down. @param {string} url @param {number} pieces @returns {Promise<HTMLCanvasElement>} */
async function pictureOf(url, pieces) {
  const parts = [];
  for (let piece = 0; piece < pieces; piece += 1) {
    const answer = await ask("LINK_PREVIEW", { url, piece });
    if (!answer.piece) throw new Error("the server no longer has the picture");
    parts.push(Uint8Array.from(atob(answer.piece), (character) => character.charCodeAt(0)));
  }
  const bitmap = await createImageBitmap(new Blob(parts));
  const scale = Math.min(1, THUMBNAIL_PIXELS / Math.max(bitmap.width, bitmap.height));
  const [width, height] = [bitmap.width, bitmap.height].map((length) => Math.ceil(length * scale));
  const canvas = element("canvas", { width, height });
  // JPEG has no transparency, and most logos are made for a white page.
  const pen = Object.assign(/** @type {CanvasRenderingContext2D} */ (canvas.getContext("2d")), { fillStyle: "white", imageSmoothingQuality: "high" });
  pen.fillRect(0, 0, width, height);
  pen.drawImage(bitmap, 0, 0, width, height);
  bitmap.close();
  return canvas;
}

/** Uploads that picture. @param {string} url @param {number} pieces @returns {Promise<{picture: number, thumbnail: string}>} its number, and an address with its bytes */
export async function uploadedPicture(url, pieces) {
  const canvas = await pictureOf(url, pieces);
  const blob = await new Promise((resolve) => canvas.toBlob(resolve, "image/jpeg", QUALITY));
  return { picture: await uploaded("link-preview", blob), thumbnail: canvas.toDataURL("image/jpeg", QUALITY) };
}
