// The parts of the account's dialog about the second factor, single sign-on, and tokens for other clients.

import { newToken } from "../session/errands.js";
import { button, confirmed, form, hint, labelled } from "../widgets/dialog.js";
import { element } from "../widgets/dom.js";
import { signOn } from "./sign_on.js";

/**
 * @typedef {import("../widgets/dialog.js").Ask} Ask
 * @typedef {{linked: boolean, has_password: boolean, has_factor: boolean, needs_factor: boolean, recovery_codes: number, passwords: string, issuer?: string}} Ways
 * @typedef {(password: string, chosen: undefined, change: "set-up" | "drop") => Promise<boolean>} Change Resolves to whether it was made.
 */

/** @type {(ask: Ask, name: string) => Promise<Ways | undefined>} Undefined while an older server is a member. */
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
    place.replaceChildren(form({ name: "factor", verb: "Continue" }, [labelled("Your password", field)], work));
    field.focus();
  };
  /** @type {(text: string, what: "set-up" | "drop") => HTMLElement} */
  const choice = (text, what) => Object.assign(button(text, () => askPassword(what)), { name: what });
  /** @param {boolean} isOn */
  const show = (isOn, more = "") => {
    about.textContent = `${isOn ? "Each login needs a code from your phone." : "Let each login need a code from your phone."}${more} A change logs out your other devices.`;
    const drop = isOn && !ways.needs_factor ? [choice("Turn off", "drop")] : [];
    place.replaceChildren(element("div", { className: "bar" }, choice(isOn ? "Set up again" : "Set up", "set-up"), ...drop));
  };
  show(ways.has_factor, ways.has_factor ? ` Recovery codes left: ${ways.recovery_codes}.` : "");
  return [element("h3", {}, "Second factor"), about, place];
}

/** @type {(ways: Ways | undefined, ask: Ask, me: string) => Node[]} */
export function signOnPart(ways, ask, me) {
  if (!ways?.issuer) return [];
  const [title, host] = [element("h3", {}, "Single sign-on"), new URL(ways.issuer).hostname];
  if (ways.linked) return [title, hint(`You sign on with ${host}.`)];
  const work = async () => {
    const question = `Sign on with ${host} from now on? Your password stops working, and your other devices are logged out.`;
    if (!(await confirmed(question, "Link account"))) return undefined;
    const token = await newToken();
    if (!token) throw new Error("Single sign-on needs a page with https.");
    await ask("ACCOUNT", { kind: "link", token: token.id });
    await signOn({ link: [me, token.text] });
    return undefined;
  };
  return [title, form({ name: "link", verb: "Link account" }, [hint(`Use ${host} in place of a password.`)], work)];
}

/** @type {(ways: Ways | undefined, ask: Ask, onMade: () => void) => Node[]} */
export function tokenPart(ways, ask, onMade) {
  if (!ways) return [];
  const device = element("input", { name: "device", dir: "auto", autocomplete: "off", required: true, maxLength: 50, placeholder: "IRC on my laptop" });
  const field = element("input", { name: "token", readOnly: true, onfocus: () => field.select() });
  const shown = Object.assign(labelled("Give the client this in place of a password. It is shown only now.", field), { hidden: true });
  const work = async () => {
    const token = await newToken();
    if (!token) throw new Error("Tokens need a page with https.");
    await ask("LOGIN", { kind: "token", token: token.id, device: device.value.trim() });
    [field.value, device.value, shown.hidden] = [token.text, "", false];
    field.focus();
    onMade();
    return ways.linked ? "It works until your sign-on ends, and again after each new one." : undefined;
  };
  return [form({ name: "own-token", verb: "Make a token" }, [labelled("A token for IRC or the terminal", device)], work), shown];
}
