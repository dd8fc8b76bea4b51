// The form with which an admin turns previews of links on and off.

import { ask } from "../model/state.js";
import { t, tc } from "../text/language.js";
import { choice, form, hint, labelled } from "../widgets/dialog.js";

/** @param {boolean} isOn the choice that is shown at first @param {() => void} [done] for a dialog that has only this form @returns {HTMLFormElement} */
export function previewsForm(isOn, done) {
  const select = choice("previews", { on: tc("previews of links", "On"), off: tc("previews of links", "Off") }, isOn ? "on" : "off");
  const about = hint(t("While a person writes a link, your server fetches the title and a picture of that page. The other site sees the link and your server’s address, but no reader."));
  return form({ name: "link-previews", verb: t("Save"), className: done ? "primary" : "plain" }, [about, labelled(t("Previews of links"), select)], async () => {
    const enabled = select.value === "on";
    await ask("TEAM", { kind: "link_previews", enabled });
    done?.();
    return enabled ? t("New links get a preview.") : t("New links get no preview. Earlier previews stay.");
  });
}
