// The dialogs for the user's own account: e-mail and push, the password, and the devices that are logged in.

import { mailPart, unprovenAddressPart } from "./mail.js";
import { chat } from "../model/state.js";
import { askWithProof } from "./proof.js";
import { shownDeviceName } from "../session/device.js";
import { Sheet, confirmed, form, hint, labelled } from "../widgets/dialog.js";
import { element } from "../widgets/dom.js";
import { isolated } from "../text/text.js";
import { displayNameIn } from "./user_name.js";
import { factorPart, signOnPart, tokenPart, waysOf } from "./ways_in.js";
import { language, t, tc, tn } from "../text/language.js";

/** @typedef {import("../widgets/dialog.js").Ask} Ask */

const PASSWORD_MIN = 8;

export function showMailAndPush() {
  const sheet = new Sheet(t("E-mail and push"));
  const ask = askWithProof(sheet.dialog);
  sheet.show(t("E-mail and push"), () => mailPart(ask));
}

/** @param {(old: string, chosen: string, factor?: string) => Promise<{code: string, reason: string} | undefined>} changePassword */
export function showLogins(changePassword) {
  const sheet = new Sheet(t("Password and devices"));
  const [ask, me] = [askWithProof(sheet.dialog), chat.session.name];
  sheet.show(t("Password and devices"), async () => {
    const devices = new Devices(ask);
    const [ways, address] = await Promise.all([waysOf(ask, me), unprovenAddressPart(ask), devices.load()]);
    const changed = async (old, chosen, factor) => {
      const refusal = await changePassword(old, chosen, factor);
      if (refusal?.code === "CANCELLED") return false;
      if (refusal) throw refusal.code === "WRONG_PASSWORD" ? new Error(t("The current password is wrong.")) : refusal;
      // The password is changed even if the list stays old.
      devices.load().catch(() => {});
      return true;
    };
    return [
      ...(ways?.linked ? [] : address.nodes),
      ...(ways?.linked || ways?.passwords === "no" ? [] : [element("h3", {}, t("Password")), passwordForm(me, changed, address.afterNewPassword), ...factorPart(ways, changed)]),
      ...signOnPart(ways, ask, me),
      element("h3", {}, t("Devices")),
      devices.list,
      ...tokenPart(ways, ask, () => devices.load().catch(() => {})),
    ];
  });
}

/**
 * @param {Ask} ask
 * @param {{name: string, display_name?: string}} person It gets the new display name.
 */
export function displayNameForm(ask, person) {
  const field = element("input", { name: "display", dir: "auto", autocomplete: "off", value: person.display_name ?? "", placeholder: person.name });
  return form({ name: "display-name", verb: t("Save") }, [labelled(t("Display name of {{user}}", { user: `@${person.name}` }), field)], async () => {
    const text = displayNameIn(field);
    await ask("PERSON", { user: person.name, display_name: text });
    person.display_name = text || undefined;
    return text ? t("The display name is saved.") : t("The display name is removed.");
  });
}

// `consequence()` is a sentence about what else the new password has ended.
function passwordForm(me, change, consequence) {
  const field = (name, autocomplete) => element("input", { name, type: "password", autocomplete, required: true });
  const [old, chosen, again] = [field("old", "current-password"), field("chosen", "new-password"), field("again", "new-password")];
  // It tells a password manager whose password this is.
  const user = element("input", { autocomplete: "username", value: me, hidden: true });
  const fields = [user, labelled(t("Current password"), old), labelled(t("New password"), chosen), labelled(t("The same again"), again)];
  return form({ name: "password", verb: t("Change password") }, fields, async () => {
    if ([...chosen.value.trim()].length < PASSWORD_MIN) throw new Error(tn("A password has at least {{count}} character.", "A password has at least {{count}} characters.", { count: PASSWORD_MIN }));
    if (chosen.value !== again.value) throw new Error(t("The two new passwords differ."));
    if (chosen.value === old.value) throw new Error(t("The new password is the same as the current one."));
    if (!(await change(old.value, chosen.value))) return undefined;
    for (const one of [old, chosen, again]) one.value = "";
    return `${t("The password is changed. Your other devices have to log in again.")} ${consequence()}`.trim();
  });
}

class Devices {
  list = element("ul", { className: "rows devices" });

  /** @param {Ask} ask */
  constructor(ask) {
    this.ask = ask;
  }

  async load() {
    const { devices = [] } = await this.ask("ACCOUNT", { kind: "devices" });
    devices.sort((a, b) => Boolean(b.is_this) - Boolean(a.is_this) || b.expires_ms - a.expires_ms);
    const rows = devices.map((device) => this.#row(device));
    this.list.replaceChildren(...(rows.length > 0 ? rows : [element("li", {}, hint(t("No browser stays logged in.")))]));
  }

  #row({ token, device, expires_ms: expires, is_this: isThis, is_given: isGiven }) {
    const name = isGiven ? t("Token {{id}}, made by an operator", { id: token.slice(0, 8) }) : shownDeviceName(device || "A browser");
    const date = new Date(expires).getTime() && new Date(expires).toLocaleDateString(language.locale, { dateStyle: "medium" });
    const note = isThis ? t("This device") : date ? t("Logged in until {{date}}", { date }) : t("Logged in until you log it out");
    const about = element("p", {}, element("bdi", {}, name), element("small", {}, note));
    if (isThis) return element("li", {}, about);
    const question = device || isGiven ? t("Log out {{device}}? It will have to log in again.", { device: isolated(device || name) }) : t("Log out this browser? It will have to log in again.");
    const end = form({ name: "end-login", verb: tc("another device", "Log out") }, [about], async () => {
      if (!(await confirmed(question, tc("another device", "Log out")))) return undefined;
      await this.ask("ACCOUNT", { kind: "forget", token });
      about.lastChild.remove();
      end.querySelector("button").remove();
      return t("Logged out.");
    });
    return element("li", {}, end);
  }
}
