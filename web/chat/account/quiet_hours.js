// The form for quiet hours, which are the same on each day, or differ by weekday.

import { home, minuteOf } from "../model/home.js";
import { ask } from "../model/state.js";
import { t, tc } from "../text/language.js";
import { ownZone, weekdayName } from "../text/week.js";
import { offer, timeField, weekdays, zoneField } from "../widgets/calendar_fields.js";
import { choice, form, hint, labelled } from "../widgets/dialog.js";
import { element } from "../widgets/dom.js";

const DAY_MINUTES = 24 * 60;
const NIGHT = [22 * 60, 7 * 60];

/** @param {string} suffix of the fields' names @param {number[]} hours @param {string} fault what to say if both times are equal */
function hourFields(suffix, [fromMinute, toMinute], fault) {
  const [from, to] = [timeField(`from${suffix}`, fromMinute), timeField(`to${suffix}`, toMinute % DAY_MINUTES)];
  const chosen = () => {
    if (from.value === to.value) throw new Error(fault);
    return [minuteOf(from.value), minuteOf(to.value)];
  };
  return { labels: [labelled(tc("time of day", "From"), from), labelled(tc("time of day", "Until"), to)], chosen };
}

/** @param {number} weekday @param {number[]} stored its `from` and `to` */
function dayRow(weekday, stored) {
  const storedKind = stored[0] === stored[1] ? "no" : stored[1] - stored[0] === DAY_MINUTES ? "whole" : "hours";
  const kind = choice(`kind${weekday}`, { no: t("Off"), hours: t("At these hours"), whole: t("All day") }, storedKind);
  const name = weekdayName(weekday, "long");
  const hours = hourFields(String(weekday), storedKind === "hours" ? stored : NIGHT, t("Choose two different times for {{weekday}}.", { weekday: name }));
  const follow = () => hours.labels.map((label) => offer(label, kind.value === "hours" && !kind.disabled));
  kind.oninput = follow;
  const node = element("div", { className: "quiet-day", role: "group", aria: { label: name } }, labelled(name, kind), ...hours.labels);
  return { weekday, node, follow, chosen: () => ({ no: [0, 0], whole: [0, DAY_MINUTES] })[kind.value] ?? hours.chosen() };
}

/** @returns {HTMLFormElement} */
export function hoursForm() {
  const { quiet_hours: hours, quiet_week: week } = home.card;
  const usual = hours ? [hours.from, hours.to] : NIGHT;
  const daily = hourFields("", usual, t("Choose two different times."));
  const rows = weekdays().map((weekday) => dayRow(weekday, week?.days[weekday - 1] ?? usual));
  const about = hint(t("Hours such as 22:00 until 07:00 cover the morning and the evening of the same day."));
  const weekly = element("div", { className: "quiet-days" }, about, ...rows.map((row) => row.node));
  const zone = zoneField((week ?? hours)?.zone ?? ownZone());
  const kinds = { no: t("Off"), all: t("Every day"), week: t("By weekday") };
  const days = choice("days", kinds, week ? "week" : hours ? "all" : "no");
  days.oninput = () => {
    offer(weekly, days.value === "week");
    for (const label of daily.labels) offer(label, weekly.hidden);
    for (const row of rows) row.follow();
  };
  days.dispatchEvent(new Event("input"));
  for (const label of daily.labels) label.querySelector("input")?.addEventListener("input", () => Object.assign(days, { value: "all" }));
  return form({ name: "hours", verb: t("Save") }, [labelled(t("Quiet hours"), days), labelled(t("Time zone"), zone), ...daily.labels, weekly], async () => {
    const fromMonday = rows.toSorted((one, other) => one.weekday - other.weekday);
    const spans = days.value === "week" ? fromMonday.map((row) => row.chosen()) : [days.value === "all" ? daily.chosen() : [0, 0]];
    const [[from, to]] = spans;
    await ask("PROFILE", days.value === "week" ? { quiet_week: { days: spans, zone: zone.value } } : { quiet_hours: { from, to, zone: zone.value } });
    return spans.some((span) => span[0] !== span[1]) ? t("The quiet hours are saved.") : t("You have no quiet hours.");
  });
}
