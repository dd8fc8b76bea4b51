// The forms with which an admin requires and resets a person's second factor. They do what `roundtable factor` does.

import { waysOf } from "../account/ways_in.js";
import { choice, confirmed, form, hint, labelled } from "../widgets/dialog.js";
import { t } from "../text/language.js";

/** @type {(ask: import("../widgets/dialog.js").Ask, name: string) => Promise<Node[]>} */
export async function factorForms(ask, name) {
  const ways = await waysOf(ask, name);
  if (ways?.linked) return [hint(t("This person uses single sign-on. A reset of the password ends that, until the person signs on with the new link."))];
  if (!ways) return [];
  const rule = choice("rule", { optional: t("Optional"), required: t("Required") }, ways.needs_factor ? "required" : "optional");
  const require = form({ name: "require-factor", verb: t("Save") }, [labelled(t("Second factor"), rule)], async () => {
    const required = rule.value === "required";
    const question = t("Require a second factor of {{user}}? All devices are logged out, and the next login sets one up.", { user: `@${name}` });
    if (required && !ways.has_factor && !(await confirmed(question, t("Require it")))) return undefined;
    await ask("LOGIN", { kind: "require", name, required });
    return required ? t("The second factor is required.") : t("The second factor is optional.");
  });
  const reset = form({ name: "reset-factor", verb: t("Reset second factor") }, [hint(t("For a person who has lost the phone and the recovery codes."))], async () => {
    if (!(await confirmed(t("Remove the second factor of {{user}}? All devices are logged out.", { user: `@${name}` }), t("Reset second factor")))) return undefined;
    await ask("LOGIN", { kind: "reset", name });
    return t("The second factor is removed.");
  });
  return [...(ways.passwords === "yes" ? [require] : []), ...(ways.has_factor ? [reset] : [])];
}
