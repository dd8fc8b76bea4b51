// The parts of the account's dialog about the second factor, single sign-on, and tokens for other clients.

import { newToken } from "../session/errands.js";
import { button, confirmed, form, hint, labelled } from "../widgets/dialog.js";
import { element } from "../widgets/dom.js";
import { signOn } from "./sign_on.js";
import { t } from "../text/language.js";

/**
 * @typedef {import("../widgets/dialog.js").Ask} Ask
 * @typedef {Extract<import("../../protocol.d.ts").LoginAnswer, {kind: "shown"}>} Ways
 * @typedef {(password: string, chosen: undefined, change: "set-up" | "drop") => Promise<boolean>} Change Resolves to whether it was made.
 */

/** @type {(ask: Ask, name: string) => Promise<Ways | undefined>} Undefined if the server refuses. */
export const waysOf = (ask, name) => /** @type {Promise<Ways>} */ (ask("LOGIN", { kind: "show", name })).catch(() => undefined);

/**
 * @param {Ways | undefined} ways
 * @param {Change} change
 * @returns {Node[]}
 */
export function factorPart(ways, change) {
  if (!ways?.has_password) return [];
  const [about, place] = [hint(""), element("div")];
  /** @param {"set-up" | "drop"} what */
  const askPassword = (what) => {
    const field = element("input", { name: "password", type: "password", autocomplete: "current-password", required: true });
    const work = async () => {
      if (await change(field.value, undefined, what)) show(what === "set-up");
      return undefined;
    };
    place.replaceChildren(form({ name: "factor", verb: t("Continue") }, [labelled(t("Your password"), field)], work));
    field.focus();
  };
  /** @type {(text: string, what: "set-up" | "drop") => HTMLElement} */
  const choice = (text, what) => Object.assign(button(text, () => askPassword(what)), { name: what });
  /** @param {boolean} isOn */
  const show = (isOn, more = "") => {
    const state = isOn ? t("Each login needs a code from your phone.") : t("Let each login need a code from your phone.");
    about.textContent = [state, more, t("A change logs out your other devices.")].filter(Boolean).join(" ");
    const drop = isOn && !ways.needs_factor ? [choice(t("Turn off"), "drop")] : [];
    place.replaceChildren(element("div", { className: "bar" }, choice(isOn ? t("Set up again") : t("Set up"), "set-up"), ...drop));
  };
  show(ways.has_factor, ways.has_factor ? t("Recovery codes left: {{number}}.", { number: ways.recovery_codes }) : "");
  return [element("h3", {}, t("Second factor")), about, place];
}

/** @type {(ways: Ways | undefined, ask: Ask, me: string) => Node[]} */
export function signOnPart(ways, ask, me) {
  if (!ways?.issuer) return [];
  const [title, host] = [element("h3", {}, t("Single sign-on")), new URL(ways.issuer).hostname];
  if (ways.linked) return [title, hint(t("You sign on with {{provider}}.", { provider: host }))];
  const work = async () => {
    const question = t("Sign on with {{provider}} from now on? Your password stops working, and your other devices are logged out.", { provider: host });
    if (!(await confirmed(question, t("Link account")))) return undefined;
    const token = await newToken();
    if (!token) throw new Error(t("Single sign-on needs a page with https."));
    await ask("ACCOUNT", { kind: "link", token: token.id });
    await signOn({ link: [me, token.text] });
    return undefined;
  };
  return [title, form({ name: "link", verb: t("Link account") }, [hint(t("Use {{provider}} in place of a password.", { provider: host }))], work)];
}

/** @type {(ways: Ways | undefined, ask: Ask, onMade: () => void) => Node[]} */
export function tokenPart(ways, ask, onMade) {
  if (!ways) return [];
  const device = element("input", { name: "device", dir: "auto", autocomplete: "off", required: true, maxLength: 50, placeholder: t("IRC on my laptop") });
  const field = element("input", { name: "token", readOnly: true, onfocus: () => field.select() });
  const shown = Object.assign(labelled(t("Give the client this in place of a password. It is shown only now."), field), { hidden: true });
  const work = async () => {
    const token = await newToken();
    if (!token) throw new Error(t("Tokens need a page with https."));
    await ask("LOGIN", { kind: "token", token: token.id, device: device.value.trim() });
    [field.value, device.value, shown.hidden] = [token.text, "", false];
    field.focus();
    onMade();
    return ways.linked ? t("It works until your sign-on ends, and again after each new one.") : undefined;
  };
  return [form({ name: "own-token", verb: t("Make a token") }, [labelled(t("A token for IRC or the terminal"), device)], work), shown];
}
