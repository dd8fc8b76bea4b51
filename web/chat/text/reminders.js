// Finds the time in the words of /remind. It only fills in the dialog, where the user confirms it.

export const MORNING_HOUR = 9;

const DAYS = ["sunday", "monday", "tuesday", "wednesday", "thursday", "friday", "saturday"];
/** @type {Record<string, number>} */
const UNIT_MINUTES = { m: 1, h: 60, d: 24 * 60, w: 7 * 24 * 60 };

const SPAN = /(?:in )?(\d{1,4} ?|an? )(m|mins?|minutes?|h|hours?|d|days?|w|weeks?)/.source;
const DAY = `(?:on )?(today|tomorrow|${DAYS.join("|")})`;
// A number alone is a time only after "at".
const CLOCK = /(?:at |(?=\d+(?:[:.]\d| ?[ap]m)))(\d\d?)(?:[:.](\d\d))? ?([ap]m)?/.source;
const TIME = `${DAY},? ${CLOCK}|${CLOCK} ${DAY}|${DAY}|${CLOCK}|${SPAN}`;
const LEADING = new RegExp(`^(?<time>${TIME})(?:[:,]?\\s+|:?$)(?<text>.*)$`, "is");
// In "buy a 2 m cable" or "report for Monday" the last words are no time.
const TRAILING = new RegExp(`^(?<text>.*?)\\s(?=(?:in|at|on|today|tomorrow)\\b)(?<time>${TIME})$`, "is");
// Such a text goes on with a time that is not understood.
const MORE_TIME = new RegExp(`^(?:${TIME}|at\\b|\\d|morning|noon|afternoon|evening|night)`, "i");

const WEEKDAY = `(?:${DAYS.join("|")})s?`;
const RULE = `every (?:day|weekday|${WEEKDAY}(?:(?:,? and |, ?)${WEEKDAY})*)(?:,? ${CLOCK})?`;
// A repetition that RULE may not cover, unlike "check every server".
const ANY_RULE = new RegExp(`\\bevery (?:\\S+ )?(?:${WEEKDAY}|(?:day|weekday|weekend|week|month|year|hour|morning|evening|night)s?)\\b`, "i");
const LEADING_RULE = new RegExp(`^(?<time>${RULE})(?:[:,]?\\s+|:?$)(?<text>.*)$`, "is");
const TRAILING_RULE = new RegExp(`^(?<text>.*?)\\s(?<time>${RULE})$`, "is");

/** @param {string} time in small letters @returns {number | undefined} its minutes after midnight; undefined if no clock shows it */
function minuteIn(time) {
  const [, hours = MORNING_HOUR, minutes = 0, half] = new RegExp(CLOCK).exec(time) ?? [];
  if (Number(hours) > (half ? 12 : 23) || Number(minutes) > 59) return undefined;
  return (half ? (Number(hours) % 12) + (half === "pm" ? 12 : 0) : Number(hours)) * 60 + Number(minutes);
}

/** @param {string} words @returns {{text: string, repeat: {weekdays: number[], minute: number}} | undefined} */
function repetitionIn(words) {
  const { time = "", text = "" } = (LEADING_RULE.exec(words) ?? TRAILING_RULE.exec(words))?.groups ?? {};
  const rule = time.toLowerCase();
  const minute = minuteIn(rule);
  if (!rule || minute === undefined || MORE_TIME.test(text) || new RegExp(`\\b${CLOCK}$`, "i").test(text)) return undefined;
  const isMeant = (/** @type {number} */ weekday) => rule.includes(DAYS[weekday % 7]) || rule.startsWith("every day") || (rule.includes("weekday") && weekday < 6);
  return { text, repeat: { weekdays: [1, 2, 3, 4, 5, 6, 7].filter(isMeant), minute } };
}

/** @param {string} time matches TIME, in small letters @param {number} now @returns {number | undefined} undefined if no clock shows it */
function momentOf(time, now) {
  const [, count, unit] = new RegExp(`^${SPAN}$`).exec(time) ?? [];
  if (unit) return now + (count.startsWith("a") ? 1 : Number(count)) * UNIT_MINUTES[unit[0]] * 60_000;
  const [, day] = new RegExp(DAY).exec(time) ?? [];
  const minute = minuteIn(time);
  if (minute === undefined) return undefined;
  const today = new Date(now);
  const after = (/** @type {number} */ days) => new Date(today.getFullYear(), today.getMonth(), today.getDate() + days, 0, minute).getTime();
  if (DAYS.includes(day)) return after((DAYS.indexOf(day) + 7 - today.getDay()) % 7 || 7);
  return after(day === "tomorrow" || (!day && after(0) <= now) ? 1 : 0);
}

/**
 * Words without a time that is understood stay whole.
 * @param {string} typed @param {number} now @param {boolean} [mayRepeat]
 * @returns {{text: string, at?: number, repeat?: {weekdays: number[], minute: number}}}
 */
export function reminderIn(typed, now, mayRepeat = false) {
  const words = typed.replace(/^me(?:\s+|$)/i, "");
  const repeating = mayRepeat ? repetitionIn(words) : undefined;
  if (repeating) return { ...repeating, text: repeating.text.replace(/^to\s+/i, "") };
  const { time, text } = (LEADING.exec(words) ?? TRAILING.exec(words))?.groups ?? {};
  // A part of "every other Monday at 9" is no single time.
  const at = time && !MORE_TIME.test(text) && !ANY_RULE.test(text) ? momentOf(time.toLowerCase(), now) : undefined;
  return { text: (at ? text : words).replace(/^to\s+/i, ""), at };
}
