// Labels of times and days, in the user's language and time zone.

import { language, t } from "./language.js";

const DAY_MS = 86_400_000;

function formats() {
  // Each takes milliseconds to make, so that waits for its first use.
  const format = (options) => {
    let made;
    return {
      format(ms) {
        made ??= new Intl.DateTimeFormat(language.locale, options);
        return made.format(ms);
      },
    };
  };
  return {
    clock: format({ timeStyle: "short" }),
    full: format({ dateStyle: "full", timeStyle: "medium" }),
    day: format({ weekday: "long", day: "numeric", month: "long" }),
    oldDay: format({ dateStyle: "long" }),
    short: format({ dateStyle: "medium", timeStyle: "short" }),
  };
}

let known = formats();

export const clockTime = (ms) => known.clock.format(ms);
export const fullTime = (ms) => known.full.format(ms);

// The date and the time, in few letters.
export const shortTime = (ms) => known.short.format(ms);

/** @param {number} ms @returns {string} the value of a field for the local date and time */
export const localTime = (ms) => new Date(ms - new Date(ms).getTimezoneOffset() * 60_000).toISOString().slice(0, 16);

// The number of the local day of `ms`.
export const dayOf = (ms) => Math.floor((ms - new Date(ms).getTimezoneOffset() * 60_000) / DAY_MS);

// "Today", "Yesterday", a weekday with its date, or with the year when that is another one.
export function dayName(ms, now = Date.now()) {
  const ago = dayOf(now) - dayOf(ms);
  if (ago === 0) return t("Today");
  if (ago === 1) return t("Yesterday");
  const isThisYear = new Date(ms).getFullYear() === new Date(now).getFullYear();
  return (isThisYear ? known.day : known.oldDay).format(ms);
}

const calendar = () => `${dayOf(Date.now())} ${new Date().getTimezoneOffset()}`;
let labelledAt = calendar();

// Whether the labels that were made before the last call are wrong now: it is another day, or another time zone.
export function areLabelsOutdated() {
  const now = calendar();
  if (now === labelledAt) return false;
  labelledAt = now;
  known = formats();
  return true;
}
