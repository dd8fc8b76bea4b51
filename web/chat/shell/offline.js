// Installs the service worker, which opens the page while its server is dead.

const workers = (() => {
  try {
    return navigator.serviceWorker;
  } catch {
    return undefined; // Site data is blocked.
  }
})();

const registering = workers?.register("service_worker.js");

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
