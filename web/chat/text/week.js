// The names of weekdays, and the rule of a repeating timer in words.

import { formatList, formatNumber, language, t } from "./language.js";

/** @typedef {import("../../protocol.d.ts").Repeat} Repeat */

export const ownZone = () => new Intl.DateTimeFormat().resolvedOptions().timeZone;

/** @param {string} zone */
export const zoneName = (zone) => zone.replaceAll("_", " ");

/** 1 January 2024 was a Monday. @param {number} weekday 1 is Monday @param {"long" | "short"} length */
export const weekdayName = (weekday, length) => new Date(Date.UTC(2024, 0, weekday)).toLocaleDateString(language.locale, { weekday: length, timeZone: "UTC" });

/** The rule, with its time zone if the device has another one. @param {Repeat} repeat */
export function repeatInWords({ weekdays = [], day_of_month: day, minute, zone }) {
  const time = new Date(minute * 60_000).toLocaleTimeString(language.locale, { timeStyle: "short", timeZone: "UTC" });
  const days = formatList(weekdays.map((weekday) => weekdayName(weekday, "short")), "conjunction", "narrow");
  const weekly = weekdays.length === 7 ? t("Every day at {{time}}", { time }) : t("Every week: {{days}} at {{time}}", { days, time });
  const rule = day ? t("Every month on day {{day}} at {{time}}", { day: formatNumber(day), time }) : weekly;
  return zone === ownZone() ? rule : `${rule} · ${zoneName(zone)}`;
}
