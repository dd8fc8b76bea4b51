// The steps of an admin who begins a team, in the welcome above the messages. The servers know which steps are done.

import { home } from "../model/home.js";
import { chat } from "../model/state.js";
import { $, write } from "../widgets/dom.js";
import { t } from "../text/language.js";

/** @type {Record<string, {isDone: () => boolean, show: (admin: import("../admin/admin.js").Administration) => void}>} */
const STEPS = {
  name: { isDone: () => home.team !== "", show: (admin) => admin.showNaming() },
  invite: { isDone: () => home.hasInvited, show: (admin) => admin.showInvitation() },
  import: { isDone: () => home.hasImported, show: (admin) => admin.showSection("import") },
  previews: { isDone: () => home.linkPreviews === true, show: (admin) => admin.offerPreviews() },
};

for (const [name, { show }] of Object.entries(STEPS)) {
  $(`step-${name}`).onclick = async () => show(new (await import("../admin/admin.js")).Administration(chat.session?.name));
}

/** Call it for each frame in which the welcome is shown. @returns {boolean} whether this user sees the steps */
export function drawFirstSteps() {
  const hasSteps = chat.role === "admin" && home.isKept;
  $("first-steps").hidden = !hasSteps;
  $("step-previews").hidden = home.linkPreviews === undefined;
  for (const [name, { isDone }] of Object.entries(STEPS)) {
    $(`step-${name}`).classList.toggle("done", isDone());
    write(`step-${name}-state`, isDone() ? `${t("Done:")} ` : "");
  }
  return hasSteps;
}
