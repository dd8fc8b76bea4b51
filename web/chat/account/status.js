// The commands /status with a text, and /dnd.

import { ask } from "../model/state.js";
import { chatNow } from "../session/chat_time.js";
import { say } from "../shell/notice.js";
import { withEmoji } from "../text/emoji.js";
import { t } from "../text/language.js";
import { reminderIn } from "../text/reminders.js";
import { isolated } from "../text/text.js";
import { shortTime } from "../text/times.js";
import { $ } from "../widgets/dom.js";

/** Sets a status without an end. As in Slack, the word "clear" removes the status. Rejects with {reason}. @param {string} words */
export async function setStatus(words) {
  const status = words.toLowerCase() === "clear" ? "" : await withEmoji(words);
  await ask("PROFILE", { status, status_lasts_ms: 0 });
  say(status ? t("Your status is now “{{status}}”.", { status: isolated(status) }) : t("Your status is cleared."));
}

/** Pauses notifications for a span such as "30m", or ends the pause with "off". Other words open the dialog. Rejects with {reason}. @param {string} words */
export async function pause(words) {
  const { text, at } = reminderIn(words.replace(/^(for|until)\s+/i, ""), chatNow());
  const until = /^off$/i.test(words) ? 0 : at;
  if (until === undefined || (until > 0 && (text || until <= chatNow()))) return $("show-quiet").click();
  await ask("PROFILE", { quiet_until: until });
  return say(until ? t("Paused until {{time}}.", { time: shortTime(until) }) : t("The pause has ended."));
}
