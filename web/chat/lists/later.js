// The list of what the user has put aside: first reminders and messages that wait for their time, and then saved messages.

import { asReminder, withQuote } from "../messages/commands.js";
import { linkIn } from "../messages/jump.js";
import { chainOf, lookUp } from "../messages/linked.js";
import { mark, tried } from "../messages/marking.js";
import { drafted, quoted } from "../messages/quoted.js";
import { editTimer, remindOf, timers } from "../messages/timers.js";
import { learnTitles } from "../model/directory.js";
import { home } from "../model/home.js";
import { ask, chat } from "../model/state.js";
import { follow, titleOf } from "../shell/navigation.js";
import { t } from "../text/language.js";
import { isolated } from "../text/text.js";
import { shortTime } from "../text/times.js";
import { repeatInWords } from "../text/week.js";
import { confirmed } from "../widgets/dialog.js";
import { element } from "../widgets/dom.js";
import { entry } from "./entry.js";
import { firstPages, revisions } from "./loading.js";

/** @typedef {import("../../protocol.d.ts").Timer} Timer @typedef {import("../messages/quoted.js").Chat} Chat */

/** @param {Timer} timer @returns {Promise<number | undefined>} the index of the message of which it reminds */
async function subjectOf({ text, room_id: room, quote: reference }) {
  if (room) return undefined;
  if (!reference) return (linkIn(/#[^#\s]*$/.exec(text)?.[0] ?? "") || undefined)?.seq;
  const source = { question: { reference } };
  return (chainOf(source) ?? (await lookUp(source)).chain)[0].seq;
}

/** @param {Timer} timer */
function timerEntry(timer) {
  const { id, at, text, room_id: room } = timer;
  const label = `${shortTime(at)} · ${room ? t("To {{room}}", { room: isolated(titleOf(room)) }) : t("Reminder")}`;
  const question = timer.repeat ? t("Delete this with all its repetitions?") : room && t("Delete this message before it is sent?");
  const cancel = async () => (!question || (await confirmed(question, t("Delete")))) && tried(ask("TIMER", { kind: "cancel", id }));
  const open = () => editTimer(timer);
  const words = drafted(withQuote(timer.quote, room ? text : asReminder(text, timer.notice)));
  const body = timer.repeat ? element("div", {}, words, element("p", { className: "rule" }, repeatInWords(timer.repeat))) : words;
  return entry({ label, open, actions: [["edit", t("Change"), open], ["delete", t("Delete"), cancel]] }, body);
}

/** @param {Chat} said */
function savedEntry(said) {
  const { room_id: id, seq, sender_id: sender, content: text } = said;
  /** @type {import("./entry.js").Action[]} */
  const actions = [["later", t("Remind me of this"), () => remindOf(id, { sender, seq, text })], ["tick", t("Done: remove from this list"), () => mark(id, "saved", seq, true)]];
  return entry({ label: t("Saved in {{room}}", { room: isolated(titleOf(id)) }), open: () => follow({ id, seq }), actions }, quoted(said));
}

/** @returns {import("./side_panel.js").List} */
export const laterList = () => ({
  name: "later",
  title: t("Later"),
  empty: t("Saved messages, reminders and the messages that you send later wait here. Only you see this list."),
  action: [t("New reminder"), () => editTimer({ text: "" })],
  state: () => [timers.version, home.version, chat.rooms.size, ...revisions.values()],
  async load(pages) {
    /** @type {[{timers?: Timer[]}, {found: Chat[], hasMore: boolean}]} */
    const [{ timers: waiting = [] }, { found, hasMore }] = await Promise.all([ask("TIMER", { kind: "list" }), firstPages("MARKED", pages)]);
    await learnTitles(waiting.flatMap((timer) => timer.room_id ?? []));
    // A saved message that has a reminder is listed once, with the time.
    const timed = new Set(await Promise.all(waiting.map(subjectOf)));
    const saved = found.filter(({ seq }) => !timed.has(seq));
    const rows = [...waiting.map((timer) => ({ shows: timer, build: () => timerEntry(timer) })), ...saved.map((said) => ({ shows: said, build: () => savedEntry(said) }))];
    return { rows, hasMore };
  },
});
