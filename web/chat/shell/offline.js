// Installs the service worker, which opens the page while its server is dead.

import { ENGLISH, language } from "../text/language.js";

const workers = (() => {
  try {
    return navigator.serviceWorker;
  } catch {
    return undefined; // Site data is blocked.
  }
})();

// The address tells the worker, and its later versions, which language to keep.
const registering = workers?.register(language.tag === ENGLISH ? "service_worker.js" : `service_worker.js?language=${language.tag}`);

// Resolves to the registration. There is none without TLS, except on loopback.
export const registration = Promise.resolve(registering).catch(() => undefined);

// Resolves to whether the user has only clicked a certificate warning away. Chromium then refuses a service worker.
export const isUntrusted = Promise.resolve(registering).then(
  () => false,
  ({ name, message }) => name === "SecurityError" && /certificate/i.test(message),
);

// Calls `open(room, seq)` when the user clicks on a notification.
export function onNotificationClick(open) {
  workers?.addEventListener("message", ({ data }) => data.room && open(data.room, data.seq));
  workers?.startMessages();
}

// How long a new page waits for its worker.
const INSTALL_MS = 3000;

// Resolves when a worker serves the requests of this page, or will not soon.
const installed = new Promise((resolve) => {
  workers?.addEventListener("controllerchange", resolve);
  // After a forced reload, an active worker does not serve the page.
  registration.then((found) => (!found || found.active?.state === "activated" ? resolve() : setTimeout(resolve, INSTALL_MS)));
});

/** Whether a worker serves the requests of this page. @returns {Promise<boolean>} */
export async function hasWorker() {
  if (!workers?.controller) await installed;
  return Boolean(workers?.controller);
}

/** Answers the worker's questions for files. @param {(file: number) => Promise<string>} ticketFor */
export function onFileWanted(ticketFor) {
  workers?.addEventListener("message", async ({ data, ports: [port] }) => port?.postMessage(await ticketFor(data.file).catch(() => undefined)));
  workers?.startMessages();
}
