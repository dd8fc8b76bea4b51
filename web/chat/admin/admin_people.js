// The views in which an admin invites a person, and changes an account. They do what `roundtable user` does: src/cli/user.rs.

import { chatUrl } from "../model/chat_url.js";
import { displayNameForm } from "../account/account.js";
import { mayTakeName } from "./admin_names.js";
import { NameFields, saveRealName } from "../account/user_name.js";
import { deliveryLine, invitationPart } from "../account/mail.js";
import { button, choice, confirmed, copyForm, form, hint, labelled } from "../widgets/dialog.js";
import { element } from "../widgets/dom.js";
import { newToken } from "../session/errands.js";
import { isolated } from "../text/text.js";
import { localAdvice } from "./admin_team.js";
import { factorForms } from "./admin_factor.js";
import { tokenForms } from "./admin_bots.js";
import { removalForms } from "./admin_removal.js";
import { t } from "../text/language.js";

/**
 * @typedef {import("./admin.js").Administration} Administration
 * @typedef {import("./admin.js").Person} Person
 */

const INVITATION_MS = 7 * 24 * 60 * 60 * 1000;
const ROLES = {
  restricted: t("Restricted guest: only rooms it is invited to"),
  guest: t("Guest: only public rooms"),
  member: t("Member: also private rooms"),
  moderator: t("Moderator: manages rooms"),
  admin: t("Admin: manages everything"),
};
const NEW_ROLES = {
  restricted: t("The role is restricted guest now."),
  guest: t("The role is guest now."),
  member: t("The role is member now."),
  moderator: t("The role is moderator now."),
  admin: t("The role is admin now."),
};

const roleOf = (person) => (person.restricted ? "restricted" : person.role);

// The fields of ACCOUNT for a key of ROLES.
const fieldsOf = (role) => (role === "restricted" ? { role: "guest", restricted: true } : { role, restricted: undefined });

// `name`, with a number if an account has or had it.
async function unused(admin, name) {
  const answer = name ? await admin.ask("RESOLVE", { of: "person", names: [name] }).catch(() => undefined) : undefined;
  return answer?.found[0].free_name ?? name;
}

// An admin who has lost a link may invite the same person again. A second account would make that name ambiguous in mentions.
async function isAnotherPerson(admin, realName) {
  const { people = [] } = realName ? await admin.ask("ROSTER", { query: realName }).catch(() => ({})) : {};
  const same = people.find((person) => person.display_name?.toLowerCase() === realName.toLowerCase());
  const advice = t("For a new link, open that account under People, and choose “Reset password”.");
  return !same || confirmed(`${t("{{name}} already has the account {{user}}.", { name: isolated(realName), user: `@${same.name}` })} ${advice}`, t("Invite another person with this name"));
}

// Makes the `change` of an account with a new invitation as its login, and resolves to the link. The servers get only a hash.
async function invite(admin, change) {
  const token = await newToken();
  if (!token) throw new Error(t("Invitations need a page with https. `roundtable user` makes them, too."));
  try {
    await admin.ask("ACCOUNT", { ...change, login: { invitation: { id: token.id, lasts_ms: INVITATION_MS } } });
  } catch (error) {
    // The connection may have been lost after the change was made.
    const account = await admin.account(change.name);
    if (!account?.tokens?.some(({ id }) => id === token.id)) throw error;
  }
  return `${chatUrl()}#invitation=${change.name}:${token.text}`;
}

function showLink(admin, { name, realName }, link, ...more) {
  const copy = copyForm(t("The link for {{name}}", { name: realName ? isolated(realName) : `@${name}` }), link);
  const about = hint(t("With it, the person chooses a password. It works once, within 7 days, and is shown only now.") + localAdvice());
  admin.sheet.show(t("Send this link"), () => [copy, about, ...more], admin.backTo("people"));
  invitationPart(admin.ask, name).then((part) => about.after(...part));
}

/**
 * @param {Administration} admin
 * @param {string} typed the person's name, as far as the admin has typed it
 * @param {import("../model/rooms.js").Room} [room] to which the person is invited, too
 */
export function invitationView(admin, typed, room) {
  const full = element("input", { name: "full", dir: "auto", autocomplete: "off", autofocus: true, maxLength: 200 });
  const names = new NameFields(full, undefined, (name) => unused(admin, name));
  names.reset(typed);
  const role = choice("role", ROLES, "member");
  const fields = [labelled(t("Full name"), full), labelled(t("User name, for logins and @mentions"), names.user), labelled(t("Role"), role)];
  const work = async () => {
    const person = await names.read();
    const { name } = person;
    const free = await unused(admin, name);
    if (free !== name) throw new Error(t("{{taken}} is taken. {{free}} is free.", { taken: `@${name}`, free: `@${free}` }));
    if (!(await mayTakeName(name)) || !(await isAnotherPerson(admin, person.realName))) return;
    const link = await invite(admin, { kind: "add", name, ...fieldsOf(role.value) });
    // The link must be shown even if the rest is refused. A restricted guest gets no default rooms.
    const faults = [await saveRealName(admin.ask, person)];
    const needsRoom = room && (!room.listing?.default || role.value === "restricted");
    if (needsRoom) await admin.ask("INVITE", { user: name }, room.id).catch(({ reason }) => faults.push(t("Not invited to {{room}}: {{reason}}.", { room: room.title, reason })));
    showLink(admin, person, link, ...faults.filter(Boolean).map((fault) => element("p", { className: "error" }, fault)));
  };
  const many = button(t("Make one link for many people"), () => admin.showLinkForMany(), "quiet");
  return [form({ name: "invite", verb: t("Make the invitation"), className: "primary" }, fields, work), many];
}

/**
 * @param {Administration} admin
 * @param {Person} person
 */
export async function personView(admin, person) {
  const delivery = deliveryLine(admin.ask, person.name);
  await delivery.refresh();
  const forms = [delivery.line, displayNameForm(admin.ask, person), roleForm(admin, person)];
  // The other forms would end the admin's own session at once.
  if (person.name === admin.me) return forms;
  const login = [element("h3", {}, t("Login")), ...(await factorForms(admin.ask, person.name)), resetForm(admin, person), disableForm(admin, person)];
  return [...forms, ...tokenForms(admin, person), ...login, ...removalForms(admin, person)];
}

function roleForm(admin, person) {
  const { name } = person;
  const role = choice("role", ROLES, roleOf(person));
  return form({ name: "role", verb: t("Save") }, [labelled(t("Role"), role)], async () => {
    const resigns = name === admin.me && role.value !== "admin";
    const question = [
      resigns && t("Give up your role? Only another admin or an operator can give it back."),
      role.value === "admin" && t("Make {{user}} an admin? Admins manage all accounts, and can read private rooms.", { user: `@${name}` }),
      role.value === "guest" && t("Make {{user}} a guest? Guests cannot be in private rooms.", { user: `@${name}` }),
      role.value === "restricted" && t("Make {{user}} a restricted guest? It sees only the rooms to which it is invited, and their members.", { user: `@${name}` }),
    ].find(Boolean);
    if (question && role.value !== roleOf(person) && !(await confirmed(question, t("Change the role")))) return undefined;
    await admin.ask("ACCOUNT", { kind: "role", name, ...fieldsOf(role.value) });
    Object.assign(person, fieldsOf(role.value));
    if (resigns) admin.sheet.dialog.close();
    return NEW_ROLES[roleOf(person)];
  });
}

function resetForm(admin, { name }) {
  return form({ name: "reset", verb: t("Reset password") }, [hint(t("Makes a link with which the person chooses a new password."))], async () => {
    if (!(await confirmed(t("Reset the password of {{user}}? It stops working, and all devices are logged out.", { user: `@${name}` }), t("Reset password")))) return;
    showLink(admin, { name }, await invite(admin, { kind: "reset", name }));
  });
}

function disableForm(admin, person) {
  const { name } = person;
  const verb = () => (person.disabled ? t("Enable account") : t("Disable account"));
  const made = form({ name: "disable", verb: verb() }, [hint(t("A disabled account cannot log in. Its messages stay."))], async () => {
    const disabled = !person.disabled;
    if (disabled && !(await confirmed(t("Disable {{user}}? All its sessions end now.", { user: `@${name}` }), t("Disable account")))) return undefined;
    await admin.ask("ACCOUNT", { kind: "disable", name, disabled });
    person.disabled = disabled;
    made.querySelector("button").textContent = verb();
    return disabled ? t("The account is disabled.") : t("The account is enabled.");
  });
  return made;
}
