// The form in which an admin sees that an upgrade is on trial, and finishes it.

import { confirmed, form, hint } from "../widgets/dialog.js";
import { element } from "../widgets/dom.js";
import { fullTime } from "../text/times.js";
import { asSentence, t, translated } from "../text/language.js";

/** @typedef {import("../../protocol.d.ts").UpgradeStatus} Upgrade */

/** @param {Upgrade} upgrade */
function endOfTrial({ until_ms: end, waits_for_clock: waitsForClock }) {
  if (waitsForClock) return t("The trial is over, but the clock has jumped. The upgrade waits until the time is confirmed.");
  return end ? t("The upgrade finishes by itself on {{time}}.", { time: fullTime(end) }) : t("The trial ends seven days after all servers run this version.");
}

/** @param {import("./admin.js").Administration} admin @param {Upgrade} upgrade */
export function upgradeForm(admin, upgrade) {
  const { version, obstacle, obstacle_text: obstacleText, held_back: heldBack = [] } = upgrade;
  const features = heldBack.map((feature) => element("li", {}, asSentence(translated(feature) ?? feature)));
  const about = [
    element("strong", {}, t("Version {{version}} is on trial", { version })),
    hint(`${t("Until the upgrade is finished, the servers can go back to the previous version.")} ${endOfTrial(upgrade)}`),
    ...(features.length > 0 ? [hint(t("These features are not available until then:")), element("ul", {}, ...features)] : []),
    ...(obstacle ? [hint(t("The upgrade cannot be finished here at the moment.")), element("p", {}, asSentence((obstacleText && translated(obstacleText.key, obstacleText.values)) ?? obstacle))] : []),
  ];
  if (obstacle) return element("form", { name: "upgrade" }, ...about);
  const verb = t("Finish the upgrade");
  return form({ name: "upgrade", verb }, about, async () => {
    const question = t("Finish the upgrade to {{version}}? Afterwards the servers cannot go back to an earlier version.", { version });
    if (await confirmed(question, verb)) await admin.ask("FINISH_UPGRADE").then(() => admin.showSection("team"));
    return undefined;
  });
}
