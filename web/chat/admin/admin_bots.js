// The views in which an admin makes a bot, and makes and revokes its tokens. They do what `roundtable user` does: src/cli/user.rs.

import { mayTakeName } from "./admin_names.js";
import { NameFields, saveRealName } from "../account/user_name.js";
import { confirmed, copyForm, form, hint, labelled } from "../widgets/dialog.js";
import { element } from "../widgets/dom.js";
import { newToken } from "../session/errands.js";
import { language, t } from "../text/language.js";

/**
 * @typedef {import("./admin.js").Administration} Administration
 * @typedef {import("./admin.js").Person} Person
 * @typedef {import("./admin.js").Token} Token
 */

// As in `roundtable user list`.
const ID_DIGITS = 8;

/** @returns {Promise<{text: string, id: string}>} */
async function requiredToken() {
  const token = await newToken();
  if (!token) throw new Error(t("Tokens need a page with https."));
  return token;
}

/** Lets the token `id` log in to the account `name`. @param {Administration} admin @param {string} name @param {string} id */
async function addToken(admin, name, id) {
  try {
    await admin.ask("ACCOUNT", { kind: "token", name, token: { id } });
  } catch (error) {
    // The connection may have been lost after the change was made.
    if (!(await admin.account(name))?.tokens?.some((token) => token.id === id && !token.invites)) throw error;
  }
}

/** @param {Administration} admin @param {string} name @param {{text: string, id: string}} token @param {string} [fault] */
function showToken(admin, name, { text: secret, id }, fault) {
  const copy = copyForm(t("The token for {{user}}", { user: `@${name}` }), secret, t("The text is copied."));
  const about = hint(t("Give the token to the bot’s program. Keep it secret: it is shown only now."));
  admin.sheet.show(t("Token"), () => [copy, about, hint(t("The list of tokens shows it as {{id}}. Note that, to revoke the right token later.", { id: id.slice(0, ID_DIGITS) })), fault ? element("p", { className: "error" }, fault) : ""], admin.backTo("people"));
}

/** @param {Administration} admin */
export function newBotView(admin) {
  const full = element("input", { name: "full", dir: "auto", autocomplete: "off", autofocus: true, maxLength: 200 });
  const names = new NameFields(full);
  const fields = [labelled(t("Name of the bot"), full), labelled(t("User name, for logins and @mentions"), names.user)];
  const work = async () => {
    const { name, realName } = await names.read();
    if (!(await mayTakeName(name))) return undefined;
    const { id, text } = await requiredToken();
    // An account begins with a password or an invitation. The token has the same id, and so replaces the invitation.
    await admin.ask("ACCOUNT", { kind: "add", name, role: "member", login: { invitation: { id } } });
    await addToken(admin, name, id);
    return void showToken(admin, name, { id, text }, await saveRealName(admin.ask, { name, realName }));
  };
  return [hint(t("A bot is an account for a program. It logs in with a token, and has the rights of a member.")), form({ name: "bot", verb: t("Make the bot"), className: "primary" }, fields, work)];
}

/** Nothing for an account that a person uses. @param {Administration} admin @param {Person} account @returns {Node[]} */
export function tokenForms(admin, { name, bot, login, has_password: hasPassword, tokens = [], webhooks = [] }) {
  // The servers no longer mark a bot whose last token is revoked.
  if (!bot && (hasPassword || login || tokens.some((token) => token.invites))) return [];
  const rows = tokens.filter(({ id }) => !webhooks.includes(id)).map((token) => element("li", {}, revokeForm(admin, name, token)));
  const add = form({ name: "token", verb: t("Make a token") }, [hint(t("A program logs in to this account with a token."))], async () => {
    const { id, text } = await requiredToken();
    await addToken(admin, name, id);
    return void showToken(admin, name, { id, text });
  });
  return [element("h3", {}, t("Tokens")), element("ul", { className: "rows invited" }, ...rows), add];
}

/** @param {Administration} admin @param {string} name @param {Token} token */
function revokeForm(admin, name, { id, expires_ms: expiresMs }) {
  const digits = id.slice(0, ID_DIGITS);
  const end = expiresMs ? element("small", {}, t("Until {{time}}", { time: new Date(expiresMs).toLocaleDateString(language.locale, { dateStyle: "medium" }) })) : "";
  const made = form({ name: "revoke", verb: t("Revoke") }, [element("p", {}, element("code", { dir: "ltr" }, digits), end)], async () => {
    if (!(await confirmed(t("Revoke the token {{token}} of {{user}}? Programs that use it are logged out.", { token: digits, user: `@${name}` }), t("Revoke")))) return undefined;
    await admin.ask("ACCOUNT", { kind: "revoke", name, token: id });
    Object.assign(made, { tabIndex: -1 }).focus();
    made.querySelector("button")?.remove();
    return t("Revoked.");
  });
  return made;
}
