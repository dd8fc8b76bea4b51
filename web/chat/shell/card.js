// The card of a person or of a named group. A click on any element with `data-person` opens it.

import { cardOf, home, statusOf, statusTextOf } from "../model/home.js";
import { nameOf, notesOf, people } from "../model/people.js";
import { chat } from "../model/state.js";
import { formatNames, language, t, tn } from "../text/language.js";
import { isolated } from "../text/text.js";
import { shortTime } from "../text/times.js";
import { hint, menuButtons, openMenu } from "../widgets/dialog.js";
import { element } from "../widgets/dom.js";
import { faceOf } from "../widgets/faces.js";
import { talkTo } from "./navigation.js";

/** @type {(() => void) | undefined} */
let draw;

/** Call it for each frame: presence and status arrive later. */
export const drawCard = () => draw?.();

/** The servers know a time zone only from the quiet hours. @param {string} name */
function localTimeOf(name) {
  const timeZone = (cardOf(name).quiet_week ?? cardOf(name).quiet_hours)?.zone;
  try {
    return timeZone ? t("{{time}} local time", { time: new Date().toLocaleTimeString(language.locale, { timeZone, timeStyle: "short" }) }) : "";
  } catch {
    return ""; // This browser does not know the zone.
  }
}

/** The status of a person, with its end. @param {string} name */
function fullStatusOf(name) {
  const until = statusTextOf(name) && cardOf(name).status_until;
  return until ? `${isolated(statusOf(name))} · ${t("Until {{time}}", { time: shortTime(until) })}` : statusOf(name);
}

/** @param {string} name @returns {string[]} the lines of the card */
function linesOf(name) {
  const members = home.groups.get(name);
  if (members) return [`@${name}`, tn("{{count}} member", "{{count}} members", { count: members.length }), formatNames(members.map((one) => isolated(nameOf(one))))];
  const groups = [...home.groups].filter(([, users]) => users.includes(name)).map(([group]) => `@${group}`);
  const notes = notesOf({ ...people.accounts.get(name), name, online: chat.members?.isOnline(name) });
  return [nameOf(name), groups.length > 0 ? `${notes} · ${t("in {{groups}}", { groups: formatNames(groups) })}` : notes, fullStatusOf(name), localTimeOf(name)];
}

/** @param {string} name @param {Element} anchor */
export function showCard(name, anchor) {
  const isGroup = home.groups.has(name);
  const face = isGroup ? "" : faceOf(name);
  const lines = [element("h2", { dir: "auto" }), hint(""), element("p", { dir: "auto" }), hint("")];
  const fill = () => {
    for (const [at, text] of linesOf(name).entries()) if (lines[at].textContent !== text) lines[at].textContent = text;
  };
  fill();
  const verb = name === chat.session?.name ? t("Reminders and notes") : t("Write a message");
  const buttons = menuButtons(isGroup || chat.session?.design === "ring" ? ["close", t("Close"), () => {}] : ["write", verb, () => talkTo(name)]);
  const dialog = openMenu(linesOf(name)[0], anchor, element("header", { className: "card" }, face, element("div", {}, ...lines)), element("div", {}, ...buttons));
  draw = () => dialog.open && fill();
}
