// New accounts begin in the default rooms. This adds the accounts that exist already.

import { ask, chat } from "../model/state.js";
import { t, tn } from "../text/language.js";
import { isolated } from "../text/text.js";
import { confirmed } from "../widgets/dialog.js";
import { say, warn } from "./notice.js";

/** The members of a room, or else of the team, without restricted guests. @param {string} [room] */
async function colleagues(room) {
  /** @type {import("../model/people.js").Person[]} */
  const found = [];
  let after;
  do {
    /** @type {import("../../protocol.d.ts").People} */
    const page = await ask("ROSTER", { after }, room);
    found.push(...(page.people ?? []));
    after = page.next;
  } while (after);
  return found.filter((one) => !one.disabled && !one.restricted).map(({ name }) => name);
}

/** @param {import("../model/rooms.js").Room} room @returns {Promise<boolean>} whether anybody was missing */
export async function offerToAll({ id, title }) {
  try {
    const members = new Set(await colleagues(id));
    const missing = (await colleagues()).filter((name) => !members.has(name));
    if (missing.length === 0) return false;
    const values = { count: missing.length, room: isolated(title) };
    const question = tn(
      "New colleagues begin in {{room}}. Also add the {{count}} colleague whom the team has already?",
      "New colleagues begin in {{room}}. Also add the {{count}} colleagues whom the team has already?",
      values,
    );
    if (!(await confirmed(question, t("Add")))) return true;
    for (const user of missing) await ask("INVITE", { user }, id);
    say(tn("You added {{count}} colleague to {{room}}.", "You added {{count}} colleagues to {{room}}.", values));
  } catch (/** @type {any} */ error) {
    warn(t("Not everybody was added: {{reason}}.", { reason: error.reason }));
  }
  // The servers do not report the new members of a large room.
  chat.roster?.refresher.soon();
  return true;
}
