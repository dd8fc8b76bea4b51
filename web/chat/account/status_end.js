// The fields with which the user chooses when a status ends. The servers get a duration, so the device's clock does not matter.

import { chatNow } from "../session/chat_time.js";
import { t, tc } from "../text/language.js";
import { localTime } from "../text/times.js";
import { choice, labelled } from "../widgets/dialog.js";
import { element } from "../widgets/dom.js";

const MINUTE_MS = 60_000;
// A key such as m30 has a duration in minutes.
const ENDS = { never: tc("clear the status", "Never"), m30: t("In 30 minutes"), m60: t("In an hour"), m240: t("In 4 hours"), today: t("At midnight"), chosen: t("At this time") };

/** @param {number} [until] the present end @returns {{fields: HTMLElement[], lastsMs: () => number}} `lastsMs` is 0 for no end, and throws for a past time. */
export function endFields(until) {
  // The number is kept, because one local hour of the year occurs twice.
  let chosenMs = until ?? chatNow() + 60 * MINUTE_MS;
  const when = choice("ends", ENDS, until ? "chosen" : "never");
  const time = element("input", { name: "until", type: "datetime-local", step: "any", value: localTime(chosenMs) });
  const timeField = labelled(t("Date and time"), time);
  when.oninput = () => {
    time.required = when.value === "chosen";
    timeField.hidden = time.disabled = !time.required;
  };
  when.dispatchEvent(new Event("input"));
  time.oninput = () => {
    chosenMs = new Date(time.value).getTime() || chosenMs;
  };
  const lastsMs = () => {
    const now = chatNow();
    if (when.value === "today") return new Date(now).setHours(24, 0, 0, 0) - now;
    if (when.value !== "chosen") return Number(when.value.slice(1)) * MINUTE_MS || 0;
    if (chosenMs <= now) throw new Error(t("This time has passed."));
    return chosenMs - now;
  };
  return { fields: [labelled(t("Clear the status"), when), timeField], lastsMs };
}
