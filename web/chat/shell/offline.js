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
  workers?.addEventListener("message", ({ data }) => open(data.room, data.seq));
  workers?.startMessages();
}
