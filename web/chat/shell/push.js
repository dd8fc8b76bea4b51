// Subscribes this browser to Web Push while its bell is on, so that it is notified when the page is closed.

import { isNotifying } from "./attention.js";
import { warn } from "./notice.js";
import { registration } from "./offline.js";
import { ask, chat } from "../model/state.js";
import { t } from "../text/language.js";

/** @param {string} text base64url @returns {Uint8Array} */
const bytesOf = (text) => Uint8Array.from(atob(text.replaceAll("-", "+").replaceAll("_", "/")), (one) => one.charCodeAt(0));

/** @param {PushManager} manager */
async function subscribe(manager) {
  const { session } = chat;
  const key = bytesOf((await ask("PUSH", { kind: "key" })).key);
  await navigator.serviceWorker.ready;
  const former = await manager.getSubscription();
  // Another cluster had this address, or this one was restored from a backup without the key.
  if (former && String(new Uint8Array(former.options.applicationServerKey)) !== String(key)) await former.unsubscribe();
  const subscription = await manager.subscribe({ userVisibleOnly: true, applicationServerKey: key });
  if (chat.session !== session || !isNotifying()) return;
  const { endpoint, keys } = subscription.toJSON();
  await ask("PUSH", { kind: "subscribe", endpoint, ...keys, origin: location.protocol === "https:" ? location.origin : undefined });
}

/** Ends the subscription, also if no server can be reached: the push service then tells them. */
export async function endPush() {
  const subscription = await (await registration)?.pushManager?.getSubscription().catch(() => null);
  if (!subscription) return;
  if (chat.session?.hasAccount) ask("PUSH", { kind: "unsubscribe", endpoint: subscription.endpoint }).catch(() => {});
  await subscription.unsubscribe().catch(() => {});
}

/**
 * Makes the subscription follow the switch "Notifications". Call it after each connection, too: the login may be new, or the browser's subscription.
 * @param {boolean} [isAsked] whether the user has just used that switch, and is told of a failure
 */
export async function keepPush(isAsked = false) {
  if (!isNotifying()) return endPush();
  const tell = (/** @type {string} */ sentence) => isAsked && warn(sentence);
  try {
    const manager = (await registration)?.pushManager;
    if (!chat.session?.hasAccount) tell(t("You are notified only while this page is open: this needs an account."));
    else if (!manager) tell(t("You are notified only while this page is open: this browser offers the page no push service."));
    else await subscribe(manager);
  } catch ({ reason, message }) {
    tell(t("You are notified only while this page is open: {{reason}}.", { reason: reason ?? message }));
  }
  return undefined;
}
