// Where the page gets the bytes of a file.

import { ask, chat } from "../model/state.js";

// A picture or a recording that does not load is asked for again, because its server may have died.
const ATTEMPTS = 5;
const RETRY_MS = 2000;

/** @param {string} path @returns {string} its address at the server that the page is connected to */
export const urlOf = (path) => `${location.protocol}//${chat.session?.address}${path}`;

/** @param {number} file @returns {Promise<string>} */
export const addressOf = async (file) => urlOf((await ask("DOWNLOAD", { file })).path);

/** Rejects unless the user may read the file. @param {number} file @returns {Promise<Blob>} */
export async function bytesOf(file) {
  const answer = await fetch(await addressOf(file));
  if (!answer.ok) throw new Error(await answer.text());
  return answer.blob();
}

/** @param {number} file @returns {Promise<string>} the address of a copy in this page */
export const copyOf = async (file) => URL.createObjectURL(await bytesOf(file));

/** @param {HTMLImageElement | HTMLMediaElement} image @param {number} file @param {() => void} [failed] is called after the last attempt */
export function loadInto(image, file, failed) {
  let attempts = 0;
  /** @type {() => unknown} */
  const load = () => addressOf(file).then((src) => Object.assign(image, { src }), again);
  const again = () => (++attempts < ATTEMPTS ? setTimeout(() => image.isConnected && load(), RETRY_MS * attempts) : failed?.());
  image.onerror = again;
  load();
}
