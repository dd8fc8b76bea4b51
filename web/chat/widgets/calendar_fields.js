// Fields for a time of day and a time zone, and the order in which a form lists weekdays.

import { language } from "../text/language.js";
import { ownZone, zoneName } from "../text/week.js";
import { choice } from "./dialog.js";
import { element } from "./dom.js";

/** @returns {number[]} the weekdays from the first one of the reader's region; 1 is Monday */
export function weekdays() {
  const locale = /** @type {Intl.Locale & {getWeekInfo?: () => {firstDay: number}}} */ (new Intl.Locale(language.locale ?? navigator.language));
  const first = locale.getWeekInfo?.().firstDay ?? 1;
  return Array.from({ length: 7 }, (_, days) => ((first - 1 + days) % 7) + 1);
}

/** @param {string} name @param {number} minute after midnight */
export const timeField = (name, minute) => element("input", { name, type: "time", required: true, valueAsNumber: minute * 60_000 });

/** @param {string} chosen */
export const zoneField = (chosen) => choice("zone", Object.fromEntries([ownZone(), chosen, ...Intl.supportedValuesOf("timeZone")].map((zone) => [zone, zoneName(zone)])), chosen);

/** Shows or hides `part`. A form neither checks nor sends its hidden fields. @param {HTMLElement} part @param {boolean} isShown */
export function offer(part, isShown) {
  part.hidden = !isShown;
  for (const field of part.querySelectorAll("input, select")) field.toggleAttribute("disabled", !isShown);
}
