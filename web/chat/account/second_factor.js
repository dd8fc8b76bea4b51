// The dialogs that follow a right password: one asks for the code of the second factor, the other sets a second factor up.

import { logIn } from "../session/errands.js";
import { randomHex } from "../session/session_state.js";
import { askAnyServer } from "../session/stranger.js";
import { Sheet, button, form, hint, labelled } from "../widgets/dialog.js";
import { element } from "../widgets/dom.js";
import { t } from "../text/language.js";

/**
 * @typedef {{code?: string, reason?: string, token?: string, name?: string}} Outcome As that of `logIn`.
 * @typedef {(factor?: object) => Promise<Outcome>} Attempt
 */

const RECOVERY_CODES = 10;
// The white margin that scanners need, in modules.
const QUIET = 4;
const TRY_AGAIN = ["WRONG_CODE", "TOO_MANY_LOGINS", "NOT_READY", "STRANDED"];

/**
 * Like `logIn`, with the dialogs that the account needs. The code CANCELLED says that the user has closed one.
 * @param {string} name
 * @param {string} password
 * @param {string} [chosen]
 * @param {"set-up" | "drop"} [change] What to do with the second factor.
 * @returns {Promise<Outcome>}
 */
export async function logInWithFactor(name, password, chosen, change) {
  /** @type {Attempt} */
  const attempt = (factor) => logIn(name, password, chosen, { ...factor, ...(change === "drop" && { drop_factor: true }) });
  if (change === "set-up") {
    // Nobody should scan a code, and only then hear of a wrong password.
    const checked = await askAnyServer({ type: "CLIENT_JOIN", sender_id: name, content: { password } });
    return checked.code && checked.code !== "CODE_NEEDED" ? checked : setUp(name, attempt, Boolean(checked.code));
  }
  const outcome = await attempt();
  if (outcome.code === "FACTOR_NEEDED" && !change) return setUp(name, attempt, false);
  return outcome.code === "CODE_NEEDED" ? askForCode(attempt) : outcome;
}

/** @param {string} name */
const codeField = (name) => element("input", { name, autocomplete: "one-time-code", autocapitalize: "none", spellcheck: false, required: true, maxLength: 64 });

/**
 * Shows the `view` in `sheet`, until what it submits has an outcome that another code would not change.
 * @param {Sheet} sheet
 * @param {string} title
 * @param {Attempt} attempt
 * @param {(submit: (factor: object) => Promise<undefined>) => Promise<Node[]>} view
 * @returns {Promise<Outcome>}
 */
function untilSettled(sheet, title, attempt, view) {
  return new Promise((resolve) => {
    /** @type {Promise<Outcome> | undefined} */
    let running;
    sheet.dialog.addEventListener("close", () => resolve(running ?? { code: "CANCELLED", reason: "" }));
    /** @param {object} factor */
    const submit = async (factor) => {
      running = attempt(factor);
      const outcome = await running;
      running = undefined;
      if (TRY_AGAIN.includes(outcome.code ?? "")) {
        sheet.dialog.querySelector("input")?.select();
        throw new Error(outcome.reason ?? t("No server can be reached."));
      }
      resolve(outcome);
      sheet.dialog.close();
      return undefined;
    };
    sheet.show(title, () => view(submit));
  });
}

/** @param {Attempt} attempt */
export function askForCode(attempt) {
  const field = Object.assign(codeField("code"), { autofocus: true });
  return untilSettled(new Sheet(t("Second factor")), t("Second factor"), attempt, async (submit) => [
    form({ name: "code", verb: t("Continue"), className: "primary" }, [labelled(t("Code from your app"), field)], () => submit({ code: field.value })),
    hint(t("Without your phone, type one of your recovery codes, or ask an admin to reset your second factor.")),
  ]);
}

/** @param {string[]} rows */
function qrCode(rows) {
  const size = rows.length + 2 * QUIET;
  const canvas = element("canvas", { width: size, height: size, className: "qr", role: "img", aria: { label: t("QR code with the key") } });
  const pen = canvas.getContext("2d");
  for (const [y, row] of rows.entries()) {
    for (const dark of row.matchAll(/1/g)) pen?.fillRect(dark.index + QUIET, y + QUIET, 1, 1);
  }
  return canvas;
}

/**
 * @param {string} name
 * @param {Attempt} attempt
 * @param {boolean} hasOne Whether the account has a second factor now.
 */
async function setUp(name, attempt, hasOne) {
  const secret = randomHex(20);
  const recovery = Array.from({ length: RECOVERY_CODES }, () => randomHex(10).replace(/.{5}(?!$)/g, "$&-"));
  const [code, former] = [codeField("code"), codeField("former")];
  const outcome = await untilSettled(new Sheet(t("Second factor")), t("Set up a second factor"), attempt, async (submit) => {
    // The name only labels the key in the app. After a login with an e-mail address, the page does not know it yet.
    const { reason, rows, key, url } = await askAnyServer({ type: "LOGIN", content: { kind: "qr", name: name.includes("@") ? "account" : name, secret } });
    if (reason) throw new Error(reason);
    const fields = [labelled(t("The code that the app shows"), code), ...(hasOne ? [labelled(t("A code of your former app, or a recovery code"), former)] : [])];
    const work = () => submit({ code: former.value || undefined, new_factor: { secret, code: code.value, recovery } });
    return [
      element("p", {}, t("Scan this with an authenticator app, or give the app the key below.")),
      qrCode(rows),
      element("a", { className: "factor-key", href: url }, key.replace(/.{4}(?!$)/g, "$& ")),
      form({ name: "new-factor", verb: t("Turn on"), className: "primary" }, fields, work),
    ];
  });
  if (!outcome.code) showRecovery(recovery);
  return outcome;
}

/** @param {string[]} codes */
function showRecovery(codes) {
  const sheet = new Sheet(t("Recovery codes"));
  // A stray click must not lose them.
  sheet.dialog.onpointerdown = null;
  const copy = () => navigator.clipboard.writeText(codes.join("\n")).then(() => t("The codes are copied."));
  sheet.show(t("Your recovery codes"), () => [
    element("p", {}, t("If you lose your phone, each of these takes the place of a code once.")),
    element("ul", { className: "recovery" }, ...codes.map((code) => element("li", {}, code))),
    form({ name: "copy", verb: t("Copy") }, [hint(t("Keep them apart from your phone. They are shown only now."))], copy),
    Object.assign(button(t("I have saved them"), () => sheet.dialog.close(), "primary"), { name: "saved" }),
  ]);
}
