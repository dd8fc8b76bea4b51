// Informs users who do not look at the page: through a screen reader, notifications, a sound, the title of the tab and the badge of the app.

import { clearNotice, warn } from "./notice.js";
import { home, isQuiet, teamName } from "../model/home.js";
import { formatNumber, t, tn } from "../text/language.js";
import { withoutMentionMarks } from "../text/text.js";
import { isBareForward } from "../messages/commands.js";
import { namedLineOf } from "../messages/words.js";
import { Sheet, hint } from "../widgets/dialog.js";
import { $, element } from "../widgets/dom.js";
import { withoutStyles } from "../text/irc_styles.js";
import { keepForAll, ofAll } from "../model/memory.js";
import { ask } from "../model/state.js";
import { registration } from "./offline.js";

// If more messages arrive at once, only their number is read out.
const READ_OUT_MAX = 3;
const TOLD_MS = 1000;
const CHIME_MS = 2000;

let waiting = [];

// Lets a screen reader read out `text`, together with other texts of the same second.
export function readOut(text) {
  waiting.push(text);
  if (waiting.length > 1) return;
  setTimeout(() => {
    const said = waiting.length > READ_OUT_MAX ? [tn("{{count}} new message", "{{count}} new messages", { count: waiting.length })] : waiting;
    waiting = [];
    $("read-out").replaceChildren(...said.map((line) => element("p", {}, withoutMentionMarks(withoutStyles(line)))));
  }, TOLD_MS);
}

export function forgetReadOut() {
  waiting = [];
  $("read-out").replaceChildren();
}

// Browsers allow notifications only on loopback and over HTTPS.
const isPossible = () => "Notification" in window && isSecureContext;
export const isNotifying = () => isPossible() && ofAll().notify === true && Notification.permission === "granted";

// On Android only a service worker can show a notification.
function canPageNotify() {
  if (Notification.permission === "granted") return !/Android/.test(navigator.userAgent);
  try {
    // Without the permission this shows nothing.
    new Notification("").close();
    return true;
  } catch {
    return false;
  }
}

const canNotify = async () => isPossible() && Boolean((await registration) || canPageNotify());

// What the user has to do before this browser can notify. Empty if it can already.
export async function notificationAdvice() {
  if (await canNotify()) return [];
  if (!isSecureContext) return [hint(t("A browser notifies only for a page with https. Ask your admin for that address."))];
  if (!matchMedia("(pointer: coarse)").matches) return [hint(t("This browser offers the page no notifications. Try a window that is not private, or another browser."))];
  const steps = [
    t("On an iPhone or iPad, tap Share and “Add to Home Screen”. On Android, open the browser’s menu and tap “Install” or “Add to Home screen”."),
    t("Open the chat with its new icon, and log in."),
    t("Tap your name below the rooms, and turn on “Notifications”."),
  ];
  return [element("p", {}, t("To get notifications on this device, install the chat:")), element("ol", { className: "steps" }, ...steps.map((step) => element("li", {}, step)))];
}

// `switched()` is called when the user has pressed `button`.
export async function offerNotifications(button, switched) {
  const show = () => {
    button.ariaPressed = String(isNotifying());
  };
  const canSwitch = await canNotify();
  button.onclick = async () => {
    if (!canSwitch) {
      new Sheet(t("Notifications")).show(t("Notifications"), notificationAdvice);
      return;
    }
    keepForAll({ notify: !isNotifying() && (await Notification.requestPermission()) === "granted" });
    if (Notification.permission === "denied") warn(t("Your browser blocks notifications here. Click the icon beside the address, allow them in the site’s settings, and try again."));
    else clearNotice();
    show();
    switched();
  };
  show();
  button.hidden = false;
}

export function offerSound(button) {
  button.ariaPressed = String(ofAll().sound === true);
  button.onclick = () => {
    keepForAll({ sound: !ofAll().sound });
    button.ariaPressed = String(ofAll().sound);
    if (ofAll().sound) chime();
  };
}

let isChiming = false;

// Two soft tones, at most once in CHIME_MS. A browser keeps a page silent until the user has touched it.
function chime() {
  if (isChiming) return;
  isChiming = true;
  const audio = new AudioContext();
  const [tone, volume] = [new OscillatorNode(audio, { frequency: 784 }), new GainNode(audio, { gain: 0 })];
  tone.frequency.setValueAtTime(1047, 0.12);
  volume.gain.setTargetAtTime(0.12, 0, 0.01).setTargetAtTime(0, 0.2, 0.08);
  tone.connect(volume).connect(audio.destination);
  tone.start();
  setTimeout(() => {
    audio.close();
    isChiming = false;
  }, CHIME_MS);
}

// The words of the message at `seq`. A forward without a comment has those of its original, if the user may read that.
async function wordsAt(text, id, seq) {
  if (!isBareForward(text)) return namedLineOf(text);
  const { quoted: [original] = [] } = await ask("QUOTATION", { quoted_by: seq }, id).catch(() => ({}));
  if (original?.state !== "shown") return t("Forwarded: a message that you cannot read");
  return t("Forwarded: {{author}}: {{excerpt}}", { author: original.author, excerpt: await namedLineOf(String(original.message.content)) });
}

// A click on the notification calls `open(room)`, or leads to the message at `seq`.
export async function notify(title, text, room, open, seq) {
  if (isQuiet(home.card)) return;
  if (ofAll().sound) chime();
  if (!isNotifying()) return;
  const body = await wordsAt(text, room, seq);
  // It replaces the last one of its room, which is silent without `renotify`.
  const options = { body: body.slice(0, 200), tag: room, renotify: true, data: { seq } };
  const worker = await registration;
  if (worker?.active) worker.showNotification(title, options);
  else if (canPageNotify()) {
    const shown = new Notification(title, options);
    shown.onclick = () => {
      window.focus();
      shown.close();
      open(room);
    };
  }
}

let badge;

export function showTitle(room, rooms = []) {
  const mentions = rooms.reduce((total, one) => total + one.mentions, 0);
  const hasNews = rooms.some((one) => one.hasNews);
  const mark = mentions > 0 ? `(${formatNumber(mentions)}) ` : hasNews ? "• " : "";
  document.title = room ? `${mark}${room} · ${teamName()}` : teamName();
  // Only an installed app has a badge. The number 0 removes it.
  if (mentions !== badge) navigator.setAppBadge?.(mentions).catch(() => {});
  badge = mentions;
}
