// A call is a message with a link to the team's meeting service. Anybody can set its tag, so no other link counts.

import { home } from "../model/home.js";
import { chatNow } from "../session/chat_time.js";
import { randomHex } from "../session/session_state.js";
import { t } from "../text/language.js";
import { isolated } from "../text/text.js";
import { button, openDialog } from "../widgets/dialog.js";
import { element, icon } from "../widgets/dom.js";
import { hasTag, wordsOf } from "./commands.js";

const WORDS = "Join the call: ";
// The meeting service does not tell when a call ends. After this time the page no longer invites to it.
const RECENT_MS = 3_600_000;

/** @param {string} text @returns {string | undefined} the link, if the message is a call */
export function callIn(text) {
  if (!home.meeting || !hasTag(text, "call")) return undefined;
  const link = home.meeting + text.slice(-32);
  return /[0-9a-f]{32}$/.test(text) && wordsOf(text) === WORDS + link ? link : undefined;
}

/** @param {string} href @param {string} text */
export const joinLink = (href, text) => element("a", { className: "join", href, title: href, target: "_blank", rel: "noopener noreferrer" }, icon("call"), text);

/** @param {number} at when the call began */
export const isRecent = (at) => chatNow() - at < RECENT_MS;

/** @param {string} link @param {number} at */
export function callView(link, at) {
  if (isRecent(at)) return joinLink(link, t("Join the call"));
  return Object.assign(joinLink(link, t("A call, over an hour ago")), { className: "join past" });
}

/** Asks, and then opens a new meeting and posts its link. @param {string} title of the room @param {(text: string) => void} post */
export function startCall(title, post) {
  const link = home.meeting + randomHex(16);
  const start = joinLink(link, t("Start the call"));
  const question = t("Start a call in {{room}}? The meeting opens in a new tab, and the others get its link.", { room: isolated(title) });
  const answers = element("div", { className: "buttons" }, button(t("Cancel"), () => dialog.close()), start);
  const dialog = openDialog("question", t("Start a call"), element("div", {}, element("p", {}, question), answers));
  start.onclick = () => {
    dialog.close();
    post(`\u0001TAGS +roundtable/call\u0001${WORDS}${link}`);
  };
}
