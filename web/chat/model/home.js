// What the account has made its own, and the name of its team. The servers say when to ask again.

import { chatNow } from "../session/chat_time.js";
import { keepForAll, keepForUser, ofAll, ofUser } from "./memory.js";
import { publish } from "./news.js";
import { Refresher } from "./refresher.js";
import { ask, changed, chat } from "./state.js";
import { t } from "../text/language.js";
import { GROUPS } from "../text/text.js";

/**
 * @typedef {import("../../protocol.d.ts").QuietHours} Hours in minutes after midnight
 * @typedef {import("../../protocol.d.ts").QuietWeek} Week with `from` and `to` of each day from Monday on
 * @typedef {import("../../protocol.d.ts").Card} Card
 * @typedef {import("../../protocol.d.ts").Section} Section
 */

// A timer of the browser cannot wait for months.
const WAIT_MS_MAX = 3_600_000;

const fresh = () => ({
  /** Whether the user has pins, marks and a profile. That needs an account. */
  isKept: false,
  /** Whether a link to a message needs its stamp, because other sites have other indexes. */
  hasStamps: false,
  /** Whether the upgrade to 0.10 is finished. */
  hasRules: false,
  /** Whether visitors without an account can read the public rooms. */
  hasGuests: false,
  /** For an admin: whether somebody else was invited, and whether history was imported. */
  hasInvited: false,
  hasImported: false,
  /** Whether previews of links are turned on. Undefined if the servers cannot make them. @type {boolean | undefined} */
  linkPreviews: undefined,
  /** Changes with each answer. */
  version: 0,
  /** @type {string} */
  team: ofAll().team ?? "",
  /** The path of the team's logo, or an empty text. @type {string} */
  logo: ofAll().logo ?? "",
  /** The user's own sections. Undefined for a guest, and until the first answer. @type {Section[] | undefined} */
  sections: undefined,
  /** The file of each of the team's emoji, by its :name:. It is another map after each change. @type {Map<string, number>} */
  emoji: new Map(),
  /** The members of each named group. It is another map after each change. @type {Map<string, string[]>} */
  groups: new Map(),
  /** What the link of a call begins with. Empty if the team has no meeting service. */
  meeting: "",
  /** The slash commands of bots, by their names. @type {Map<string, import("../../protocol.d.ts").BotCommand>} */
  commands: new Map(),
  /** @type {Card} */
  card: {},
  /** @type {Set<number>} */
  saved: new Set(),
  /** Gets the first answer of a session, and no later one. @type {((answer: object) => void) | undefined} */
  onFirstAnswer: undefined,
  refresher: new Refresher(load),
});

export const home = fresh();

/** Whether `name` mentions several people. @param {string} name */
export const isGroup = (name) => GROUPS.includes(name) || home.groups.has(name);

/** @param {{team?: string, logo?: string}} facts of HOME or STATUS */
export function learnTeam({ team = "", logo = "" }) {
  if (team !== home.team || logo !== home.logo) keepForAll({ team, logo });
  Object.assign(home, { team, logo });
}

async function load() {
  const answer = chat.session?.design === "ring" ? undefined : await ask("HOME", { emoji: true }).catch(() => undefined);
  if (!answer) return;
  const { card, saved, sections, groups = {}, meeting = "" } = answer;
  learnTeam(answer);
  home.sections = sections;
  const user = chat.session?.name;
  if (user && (sections?.length || ofUser(user).sections)) keepForUser(user, { sections });
  // The servers report the end of another person's status, but not that of the user's own.
  if (card.status_until) home.refresher.soon(Math.min(Math.max(card.status_until - chatNow(), 1000), WAIT_MS_MAX));
  if (home.version === 0) home.onFirstAnswer?.(answer);
  if (!answer.upgrade) publish("noTrial", {});
  Object.assign(home, { hasInvited: answer.has_invited === true, hasImported: answer.has_imported === true, linkPreviews: answer.link_previews });
  Object.assign(home, { hasRules: answer.has_rules_0_10 === true, hasGuests: answer.has_guests === true });
  const emoji = new Map(Object.entries(answer.emoji ?? {}).map(([name, file]) => [`:${name}:`, file]));
  if (String([...emoji]) !== String([...home.emoji])) home.emoji = emoji;
  if (JSON.stringify(Object.entries(groups)) !== JSON.stringify([...home.groups])) home.groups = new Map(Object.entries(groups));
  Object.assign(home, { isKept: chat.session?.hasAccount, hasStamps: Boolean(answer.link), version: home.version + 1, card, meeting, commands: new Map(Object.entries(answer.commands ?? {})), saved: new Set(saved) });
  changed();
}

/** The session has ended. */
export function forgetHome() {
  home.refresher.stop();
  Object.assign(home, fresh());
}

export const teamName = () => home.team || "Roundtable";

/** By time zone. @type {Map<string, Intl.DateTimeFormat>} */
const clocks = new Map();

const WEEKDAYS = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"];

/** @param {string} timeZone @returns {number[]} the days since its Monday, and the minutes since its midnight; none if this browser does not know it */
function timeIn(timeZone) {
  try {
    const clock = clocks.get(timeZone) ?? new Intl.DateTimeFormat("en", { timeZone, hourCycle: "h23", weekday: "short", hour: "numeric", minute: "numeric" });
    clocks.set(timeZone, clock);
    const { weekday, hour, minute } = Object.fromEntries(clock.formatToParts(chatNow()).map(({ type, value }) => [type, value]));
    return [WEEKDAYS.indexOf(weekday), Number(hour) * 60 + Number(minute)];
  } catch {
    return [];
  }
}

/** @param {string} time such as 22:30 */
export const minuteOf = (time) => time.split(":").reduce((sum, part) => sum * 60 + Number(part), 0);

/** Whether its owner wants no notification now, as in src/protocol/content/quiet.rs. @param {Card} card */
export function isQuiet({ quiet_until: until = 0, quiet_hours: hours, quiet_week: week }) {
  if (chatNow() < until) return true;
  const zone = (week ?? hours)?.zone;
  const [day, now] = zone ? timeIn(zone) : [];
  if (now === undefined) return false;
  const [from, to] = week?.days[day] ?? [hours?.from ?? 0, hours?.to ?? 0];
  return from <= to ? now >= from && now < to : now >= from || now < to;
}

/** @param {string} name @returns {Card} */
export const cardOf = (name) => (name === chat.session?.name ? home.card : (chat.members?.cardOf(name) ?? {}));

/** The text of a user's status, unless it has ended. @param {string} name */
export function statusTextOf(name) {
  const { status = "", status_until: until = Infinity } = cardOf(name);
  return chatNow() < until ? status : "";
}

/** The status of a user, and whether the user wants quiet. @param {string} name */
export const statusOf = (name) => [isQuiet(cardOf(name)) && t("Do not disturb"), statusTextOf(name)].filter(Boolean).join(" · ");
