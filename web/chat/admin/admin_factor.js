// The forms with which an admin requires and resets a person's second factor. They do what `roundtable factor` does.

import { waysOf } from "../account/ways_in.js";
import { choice, confirmed, form, hint, labelled } from "../widgets/dialog.js";

/** @type {(ask: import("../widgets/dialog.js").Ask, name: string) => Promise<Node[]>} */
export async function factorForms(ask, name) {
  const ways = await waysOf(ask, name);
  if (ways?.linked) return [hint("This person uses single sign-on. A reset of the password ends that, until the person signs on with the new link.")];
  if (!ways) return [];
  const rule = choice("rule", { optional: "Optional", required: "Required" }, ways.needs_factor ? "required" : "optional");
  const require = form({ name: "require-factor", verb: "Save" }, [labelled("Second factor", rule)], async () => {
    const required = rule.value === "required";
    const question = `Require a second factor of @${name}? All devices are logged out, and the next login sets one up.`;
    if (required && !ways.has_factor && !(await confirmed(question, "Require it"))) return undefined;
    await ask("LOGIN", { kind: "require", name, required });
    return `The second factor is ${rule.value}.`;
  });
  const reset = form({ name: "reset-factor", verb: "Reset second factor" }, [hint("For a person who has lost the phone and the recovery codes.")], async () => {
    if (!(await confirmed(`Remove the second factor of @${name}? All devices are logged out.`, "Reset second factor"))) return undefined;
    await ask("LOGIN", { kind: "reset", name });
    return "The second factor is removed.";
  });
  return [...(ways.passwords === "yes" ? [require] : []), ...(ways.has_factor ? [reset] : [])];
}
