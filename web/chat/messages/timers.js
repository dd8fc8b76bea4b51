// The dialog that sets or changes a reminder, or a message for later.

import { nameOf } from "../model/people.js";
import { ask } from "../model/state.js";
import { chatNow } from "../session/chat_time.js";
import { randomHex } from "../session/session_state.js";
import { say } from "../shell/notice.js";
import { withoutEmptyItem } from "../text/editing.js";
import { withEmoji } from "../text/emoji.js";
import { t, tc } from "../text/language.js";
import { MORNING_HOUR } from "../text/reminders.js";
import { localTime, shortTime } from "../text/times.js";
import { offer } from "../widgets/calendar_fields.js";
import { Sheet, choice, form, labelled, unsaved } from "../widgets/dialog.js";
import { element } from "../widgets/dom.js";
import { suggest } from "../widgets/suggestions.js";
import { AUTHOR, FORWARDED, asReminder, asTyped, isCommand, textOnly } from "./commands.js";
import { linkTo } from "./jump.js";
import { MentionField, editable, withNames } from "./mention_field.js";
import { warnOfMissed } from "./missed.js";
import { settleNames, userNames } from "./naming.js";
import { noticeOf, translatedWordsOf } from "./notices.js";
import { previewOf } from "./quoted.js";
import { subjectOf } from "./quoting.js";
import { RepeatFields } from "./repeat_fields.js";

/** @typedef {{id?: string, at?: number, text: string, typedSigns?: number[], room_id?: string, quote?: string, link_preview?: import("./link_card.js").LinkPreview, notice?: import("../../protocol.d.ts").Notice, repeat?: Partial<import("../text/week.js").Repeat>, isTyped?: boolean, isOutdated?: () => boolean}} Timer
 * A new one has no id, and a reminder has no room. A typed text is nowhere else. `isOutdated` tells whether its draft has changed since. */

const MINUTE_MS = 60_000;

/** The version changes when the servers may have other timers. */
export const timers = { version: 0 };

/** By the calendar: a day has 23 or 25 hours when summer time begins or ends. @param {number} days from today */
function morningIn(days) {
  const now = new Date(chatNow());
  return new Date(now.getFullYear(), now.getMonth(), now.getDate() + days, MORNING_HOUR).getTime();
}

/** @type {Record<string, () => number>} */
const USUAL = {
  "In 20 minutes": () => chatNow() + 20 * MINUTE_MS,
  "In an hour": () => chatNow() + 60 * MINUTE_MS,
  "In 3 hours": () => chatNow() + 180 * MINUTE_MS,
  "Tomorrow morning": () => morningIn(1),
  "Monday morning": () => morningIn((8 - new Date(chatNow()).getDay()) % 7 || 7),
};
/** The label of each key of USUAL, and of a time that the user enters. */
const TIME_LABELS = {
  "In 20 minutes": t("In 20 minutes"),
  "In an hour": t("In an hour"),
  "In 3 hours": t("In 3 hours"),
  "Tomorrow morning": t("Tomorrow morning"),
  "Monday morning": t("Monday morning"),
  "": t("At this time"),
};

/** @param {number | undefined} at @param {string} usual the choice without a time */
function timeFields(at, usual) {
  // The number is kept, because one local hour of the year occurs twice.
  let ms = at ?? USUAL[usual]();
  const when = choice("when", TIME_LABELS, at ? "" : usual);
  const time = element("input", { name: "at", type: "datetime-local", step: "any", required: true, value: localTime(ms) });
  when.oninput = () => {
    ms = USUAL[when.value]?.() ?? ms;
    time.value = localTime(ms);
  };
  time.oninput = () => {
    ms = new Date(time.value).getTime() || ms;
    when.value = "";
  };
  return { fields: [labelled(t("When"), when), labelled(t("Date and time"), time)], chosen: () => ms };
}

/**
 * The fields for one time, and for a repetition in their place.
 * @param {Omit<Timer, "text">} timer
 * @returns {{fields: HTMLElement[], chosen: () => Promise<{at: number, repeat?: Partial<import("../../protocol.d.ts").Repeat>}>}}
 */
function scheduleFields({ at, room_id: room, repeat }) {
  const single = timeFields(at, room ? "Tomorrow morning" : "In an hour");
  const periods = { "": tc("repetition", "Never"), weekly: t("On chosen weekdays"), monthly: t("Every month") };
  const period = choice("period", periods, repeat ? (repeat.weekdays ? "weekly" : "monthly") : "");
  /** Its list of time zones is long, so it waits for its first use. @type {RepeatFields | undefined} */
  let rule;
  const place = element("div", { className: "repeat-place" });
  const follow = () => {
    rule ??= new RepeatFields(repeat, new Date(single.chosen()));
    place.append(rule.node);
    rule.show(period.value);
    for (const part of single.fields) offer(part, period.value === "");
  };
  period.oninput = follow;
  if (repeat) follow();
  const chosen = async () => {
    // An empty rule ends a repetition.
    if (!rule || !period.value) return { at: single.chosen(), repeat: repeat && {} };
    const next = await rule.chosen();
    // The next time may have been moved, and an edit of the text keeps it.
    const isSame = Object.entries(next.repeat).every(([field, value]) => String(value) === String(Object(repeat)[field]));
    return { at: isSame && at && at > chatNow() ? at : next.times[0], repeat: next.repeat };
  };
  return { fields: [labelled(t("Repeat"), period), ...single.fields, place], chosen };
}

/** @param {Timer} timer @param {() => void} [done] is called when the servers have it */
export function editTimer({ id, at, text: stored, typedSigns = [], room_id: room, quote, link_preview, notice, repeat, isTyped, isOutdated }, done) {
  const text = quote && stored === FORWARDED ? "" : stored;
  // A notice is shown translated, and is stored in English unless the user changes it.
  const shown = noticeOf(asReminder(text, notice)) && !room && !isTyped ? translatedWordsOf(asReminder(text, notice)).replace(/[\u2068\u2069]/g, "") : text;
  const title = room ? t("Send later") : t("Remind me");
  const sheet = new Sheet(title);
  const value = id && room ? editable(asTyped(text)) : withNames(shown);
  const words = element("textarea", { name: "text", dir: "auto", rows: 4, required: !quote, value, autofocus: text === "" });
  const mentions = new MentionField(words, Boolean(room));
  if (value === stored) mentions.typed.restore(typedSigns);
  if (room) suggest(words, userNames);
  if (isTyped) unsaved.add(words);
  const { fields, chosen } = scheduleFields({ at, room_id: room, repeat });
  const save = async () => {
    if (room && !isCommand(words.value) && !(await settleNames(mentions))) throw new Error(t("Nothing was sent, because a name is unclear."));
    const schedule = await chosen();
    if (isOutdated?.()) throw new Error(t("Another tab has changed or sent this draft. Close this dialog to see what is left."));
    if (schedule.at < chatNow() - MINUTE_MS) throw new Error(t("This time has passed."));
    const line = withoutEmptyItem(!room && words.value === value ? text : mentions.wire).trimEnd() || (quote ? FORWARDED : "");
    if (room && quote && words.value !== value) textOnly(line.replace(AUTHOR, ""), t("A command cannot be sent later."));
    const wish = { ...schedule, text: await withEmoji(room ? textOnly(line, t("A command cannot be sent later.")) : line) };
    if (id) await ask("TIMER", { kind: "change", id, ...wish });
    else await ask("TIMER", { kind: "set", id: randomHex(4), what: room ? "message" : "reminder", quote, link_preview, .../** @type {Pick<import("../../protocol.d.ts").Timer, "at" | "text" | "repeat">} */ (wish) }, room);
    sheet.dialog.close();
    done?.();
    const outcome = room
      ? t("The message will be sent on {{time}}. You can change that under “Later”.", { time: shortTime(wish.at) })
      : t("You will be reminded on {{time}}. You can change that under “Later”.", { time: shortTime(wish.at) });
    say(outcome);
    if (room) warnOfMissed(room, wish.text, `${outcome} `);
    return undefined;
  };
  sheet.show(title, () => [quote ? previewOf(quote, room) : "", form({ name: "timer", verb: id ? t("Save") : title, className: "primary" }, [labelled(room ? tc("noun", "Message") : tc("reminder", "Of what"), mentions.node), ...fields], save)]);
}

/**
 * The reminder quotes the message, or else has a link to it. A copy of the text would outlast its deletion.
 * @param {string} id of its room @param {import("./quoting.js").Message} message
 */
export async function remindOf(id, message) {
  const quote = (await subjectOf(id, message).catch(() => undefined))?.reference;
  const name = nameOf(message.sender);
  const text = quote ? t("The message from {{name}}", { name }) : t("The message from {{name}}: {{link}}", { name, link: await linkTo(id, message.seq) });
  // The user edits this text, so it has no invisible marks of direction.
  editTimer({ quote, text: text.replace(/[\u2068\u2069]/g, "") });
}
