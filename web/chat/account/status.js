// The command /status with a text.

import { home } from "../model/home.js";
import { ask } from "../model/state.js";
import { say } from "../shell/notice.js";
import { withEmoji } from "../text/emoji.js";
import { t } from "../text/language.js";
import { isolated } from "../text/text.js";

/** Sets a status without an end. As in Slack, the word "clear" removes the status. Rejects with {reason}. @param {string} words */
export async function setStatus(words) {
  const status = words.toLowerCase() === "clear" ? "" : await withEmoji(words);
  await ask("PROFILE", { status, status_lasts_ms: home.sections && 0 });
  say(status ? t("Your status is now “{{status}}”.", { status: isolated(status) }) : t("Your status is cleared."));
}
