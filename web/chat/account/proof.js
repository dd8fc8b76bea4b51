// Asks for the password or a new sign-on when the servers want proof for a change: src/server/replicated_log/login/proof.rs.

import { ask, chat } from "../model/state.js";
import { prove } from "../session/errands.js";
import { Sheet, confirmed, form, hint, labelled } from "../widgets/dialog.js";
import { element } from "../widgets/dom.js";
import { askForCode } from "./second_factor.js";
import { signOn } from "./sign_on.js";
import { t } from "../text/language.js";

/**
 * @typedef {import("../widgets/dialog.js").Ask} Ask
 * @typedef {{ask: Ask, end: () => void, isOpen: boolean}} ProvenSession
 */

const cancelled = () => new Error(t("Nothing was changed."));

/** @param {string} name @returns {Promise<ProvenSession>} Rejects if the user closes the dialog. */
function askForPassword(name) {
  const sheet = new Sheet(t("Your password"));
  // It tells a password manager whose password this is.
  const user = element("input", { autocomplete: "username", value: name, hidden: true });
  const field = element("input", { name: "password", type: "password", autocomplete: "current-password", required: true, autofocus: true });
  return new Promise((resolve, reject) => {
    sheet.dialog.addEventListener("close", () => reject(cancelled()));
    const work = async () => {
      /** @param {object} [factor] */
      const attempt = (factor) => prove(name, field.value, factor);
      let outcome = await attempt();
      if (outcome.code === "CODE_NEEDED") outcome = await askForCode(attempt);
      field.select();
      if (outcome.code === "CANCELLED") return undefined;
      if (outcome.code) throw new Error(outcome.code === "WRONG_PASSWORD" ? t("The password is wrong.") : outcome.reason);
      if (sheet.dialog.open) resolve(outcome);
      else outcome.end();
      sheet.dialog.close();
      return undefined;
    };
    const why = hint(t("This change opens a way into an account, so the chat checks that it is you."));
    sheet.show(t("Your password"), () => [why, form({ name: "proof", verb: t("Continue"), className: "primary" }, [user, labelled(t("Password"), field)], work)]);
  });
}

/** @returns {Promise<never>} The page leaves for the provider, unless the user declines. */
async function signOnAgain() {
  if (!(await confirmed(t("This change needs a recent sign-on. Sign on again, and then repeat the change."), t("Sign on")))) throw cancelled();
  await signOn({ isProof: true });
  throw new Error(t("Repeat the change after the sign-on."));
}

/**
 * Like `ask`, for the forms in `dialog`. A proof counts for further changes until the dialog closes, or the servers want a new one.
 * @param {HTMLDialogElement} dialog
 * @returns {Ask}
 */
export function askWithProof(dialog) {
  /** @type {ProvenSession | undefined} */
  let proven;
  dialog.addEventListener("close", () => proven?.end());
  /** @type {(...request: Parameters<Ask>) => Promise<any>} */
  const askProven = async (...request) => {
    /** @param {{code?: string}} refusal @returns {Promise<object>} */
    const withNewProof = async (refusal) => {
      if (refusal.code !== "PROOF_NEEDED") throw refusal;
      proven?.end();
      proven = await askForPassword(chat.session?.name);
      return proven.ask(...request);
    };
    return ask(...request).catch((refusal) => {
      if (refusal.code === "SIGN_ON_NEEDED") return signOnAgain();
      return refusal.code === "PROOF_NEEDED" && proven?.isOpen ? proven.ask(...request).catch(withNewProof) : withNewProof(refusal);
    });
  };
  return /** @type {Ask} */ (askProven);
}
