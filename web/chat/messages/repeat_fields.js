// The part of a timer's dialog that says when the timer repeats. The servers compute the times that it shows.

import { minuteOf } from "../model/home.js";
import { ask } from "../model/state.js";
import { asSentence, language, t } from "../text/language.js";
import { ownZone, weekdayName } from "../text/week.js";
import { offer, timeField, weekdays, zoneField } from "../widgets/calendar_fields.js";
import { labelled } from "../widgets/dialog.js";
import { element } from "../widgets/dom.js";

/** @typedef {import("../text/week.js").Repeat} Repeat */

/** @param {number[]} times @param {string} timeZone */
function timeList(times, timeZone) {
  const format = new Intl.DateTimeFormat(language.locale, { dateStyle: "full", timeStyle: "short", timeZone });
  return [element("b", {}, t("The next times")), element("ol", {}, ...times.map((ms) => element("li", {}, format.format(ms))))];
}

export class RepeatFields {
  #isMonthly = false;
  #questions = 0;

  /** @param {Partial<Repeat> | undefined} repeat the present rule @param {Date} proposal gives the values that the rule lacks */
  constructor(repeat, proposal) {
    const ticked = repeat?.weekdays ?? [proposal.getDay() || 7];
    this.boxes = weekdays().map((weekday) => element("input", { type: "checkbox", name: "weekday", value: weekday, checked: ticked.includes(weekday), aria: { label: weekdayName(weekday, "long") } }));
    const labels = this.boxes.map((box) => element("label", {}, box, weekdayName(Number(box.value), "short")));
    this.week = element("fieldset", { className: "weekdays" }, element("legend", {}, t("On these days")), ...labels);
    this.day = element("input", { name: "day", type: "number", min: 1, max: 31, required: true, value: repeat?.day_of_month ?? proposal.getDate() });
    this.month = labelled(t("Day of the month"), this.day);
    this.time = timeField("time", repeat?.minute ?? proposal.getHours() * 60 + proposal.getMinutes());
    this.zone = zoneField(repeat?.zone ?? ownZone());
    this.next = element("div", { className: "next-times", role: "status" });
    const parts = [this.week, this.month, labelled(t("Time of day"), this.time), labelled(t("Time zone"), this.zone), this.next];
    this.node = element("div", { className: "repeat", oninput: () => this.#showTimes() }, ...parts);
  }

  /** @param {string} period `weekly`, `monthly`, or empty */
  show(period) {
    this.#isMonthly = period === "monthly";
    offer(this.node, period !== "");
    if (period === "") return;
    offer(this.week, !this.#isMonthly);
    offer(this.month, this.#isMonthly);
    void this.#showTimes();
  }

  /** Rejects with a sentence if the fields make no rule. @returns {Promise<{repeat: Repeat, times: number[]}>} */
  async chosen() {
    const ticked = this.boxes.filter((box) => box.checked).map((box) => Number(box.value)).sort();
    if (!this.#isMonthly && ticked.length === 0) throw new Error(t("Choose at least one day."));
    const wrong = [this.day, this.time].find((field) => field.willValidate && !field.validity.valid);
    if (wrong) throw new Error(wrong.validationMessage);
    const days = this.#isMonthly ? { day_of_month: this.day.valueAsNumber } : { weekdays: ticked };
    const repeat = { ...days, minute: minuteOf(this.time.value), zone: this.zone.value };
    return { repeat, times: (await ask("TIMER", { kind: "times", repeat })).times };
  }

  async #showTimes() {
    this.#questions += 1;
    const question = this.#questions;
    const parts = await this.chosen().then(({ repeat, times }) => timeList(times, repeat.zone)).catch((error) => [asSentence(error.reason ?? error.message)]);
    if (question === this.#questions) this.next.replaceChildren(...parts);
  }
}
