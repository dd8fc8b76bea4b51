// The questions before an admin gives a new account a name that already means somebody.

import { home } from "../model/home.js";
import { t } from "../text/language.js";
import { confirmed } from "../widgets/dialog.js";

/** @param {string} name of the account @returns {Promise<boolean>} */
export async function mayTakeName(name) {
  if (!home.groups.has(name)) return true;
  return confirmed(t("A group is called {{name}}, too. {{mention}} will mention the new account, and no longer the group’s members.", { name, mention: `@${name}` }), t("Use this name"));
}
