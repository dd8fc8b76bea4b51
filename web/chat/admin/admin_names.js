// The questions before an admin gives a new account a name that already means somebody.

import { home } from "../model/home.js";
import { ask } from "../model/state.js";
import { t } from "../text/language.js";
import { confirmed } from "../widgets/dialog.js";

/** @param {string} name of the account @returns {Promise<boolean>} */
export async function mayTakeName(name) {
  const values = { name, mention: `@${name}` };
  const { found: [{ was_removed: wasRemoved = false } = {}] = [] } = await ask("RESOLVE", { of: "person", names: [name] });
  const doubts = [
    home.groups.has(name) && t("A group is called {{name}}, too. {{mention}} will mention the new account, and no longer the group’s members.", values),
    wasRemoved && t("A removed account was called {{mention}}. Its remaining messages, reactions and votes will look like those of the new account.", values),
  ].filter(Boolean);
  return doubts.length === 0 || confirmed(doubts.join("\n\n"), t("Use this name"));
}
