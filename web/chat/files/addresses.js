// Where the page gets the bytes of a file.
//
// The address that the page shows, `files/33`, has no secret. The service worker loads it with a ticket that it asks this page for.
// Without a worker, the page loads a whole copy of the file.

import { ask, chat } from "../model/state.js";
import { hasWorker, onFileWanted } from "../shell/offline.js";
import { element } from "../widgets/dom.js";

// A picture or a recording that does not load is asked for again, because its server may have died.
const ATTEMPTS = 5;
const RETRY_MS = 2000;
const COPIES_MAX = 200;

/** @param {string} path @returns {string} its address at the server that the page is connected to */
export const urlOf = (path) => `${location.protocol}//${chat.session?.address}${path}`;

/** @param {number} file @returns {Promise<string>} an address that works for a minute without a login, so the page never shows it */
const ticketFor = async (file) => urlOf((await ask("DOWNLOAD", { file })).path);
onFileWanted(ticketFor);

/** Rejects unless the user may read the file. @param {number} file @param {string} [query] @returns {Promise<Blob>} */
export async function bytesOf(file, query = "") {
  const answer = await fetch((await hasWorker()) ? `files/${file}${query}` : (await ticketFor(file)) + query);
  if (!answer.ok) throw new Error(await answer.text());
  return answer.blob();
}

/** @param {number} file @param {string} [query] @returns {Promise<string>} the address of a copy in this page */
export const copyOf = async (file, query) => URL.createObjectURL(await bytesOf(file, query));

/** The copies that stand in for the worker, the last used one last. @type {Map<string, Promise<string>>} */
const copies = new Map();

/** An address that works only in this browser. @param {number} file @param {string} [query] @returns {Promise<string>} */
export async function addressOf(file, query = "") {
  const address = `files/${file}${query}`;
  if (await hasWorker()) return address;
  const copy = copies.get(address) ?? copyOf(file, query);
  copies.delete(address);
  copies.set(address, copy);
  copy.catch(() => copies.delete(address));
  for (const [oldest, unused] of [...copies].slice(0, -COPIES_MAX)) {
    copies.delete(oldest);
    unused.then(URL.revokeObjectURL, () => {});
  }
  return copy;
}

/** Saves the file, or with `isShown` opens a PDF. @param {{file: number, name: string}} shared @param {boolean} isShown */
export async function openFile({ file, name }, isShown) {
  // A refusal has its reason only here.
  await ticketFor(file);
  const href = await addressOf(file, isShown ? "?view=pdf" : "?save");
  element("a", !isShown && href.startsWith("blob:") ? { href, download: name } : { href, target: "_blank", rel: "noopener" }).click();
}

/** @param {HTMLImageElement | HTMLMediaElement} image @param {number} file @param {() => void} [failed] is called after the last attempt */
export async function loadInto(image, file, failed) {
  let attempts = 0;
  /** @type {() => unknown} */
  const load = () => addressOf(file).then((src) => Object.assign(image, { src }), again);
  const again = () => (++attempts < ATTEMPTS ? setTimeout(() => image.isConnected && load(), RETRY_MS * attempts) : failed?.());
  if (image instanceof HTMLMediaElement && !(await hasWorker())) {
    // A copy of a recording can be large, so it waits for a click on "play". The player needs some address to offer that.
    Object.assign(image, { preload: "none", src: `files/${file}` });
    await new Promise((resolve) => Object.assign(image, { onplay: resolve, onerror: resolve }));
    image.autoplay = true;
  }
  image.onerror = again;
  load();
}
