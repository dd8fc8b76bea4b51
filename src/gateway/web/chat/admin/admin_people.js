// The views in which an admin invites a person, and changes an account. They do what `roundtable user` does: src/cli/user.rs.

import { chatUrl } from "../model/chat_url.js";
import { displayNameForm, displayNameIn } from "../account/account.js";
import { deliveryLine, invitationPart } from "../account/mail.js";
import { choice, confirmed, copyForm, form, hint, labelled } from "../widgets/dialog.js";
import { element } from "../widgets/dom.js";
import { newToken } from "../session/errands.js";
import { hex } from "../session/session_state.js";
import { chat } from "../model/state.js";
import { isName } from "../text/text.js";
import { factorForms } from "./admin_factor.js";

/**
 * @typedef {import("./admin.js").Administration} Administration
 * @typedef {import("./admin.js").Person} Person
 */

const INVITATION_MS = 7 * 24 * 60 * 60 * 1000;
const PROPOSAL_MS = 2000;
const NAME_MAX = 32;
const ROLES = {
  guest: "Guest: only public rooms",
  member: "Member: also private rooms",
  moderator: "Moderator: manages rooms",
  admin: "Admin: manages everything",
};

// A server of version 0.3 would ignore the flag, and make an ordinary guest.
const roles = () => ({ ...(chat.session.hasMembers && { restricted: "Restricted guest: only rooms it is invited to" }), ...ROLES });
const roleOf = (person) => (person.restricted ? "restricted" : person.role);

// The fields of ACCOUNT for a choice of `roles`. The page may have moved to an older server since it was offered.
function fieldsOf(role) {
  if (!(role in roles())) throw new Error("This server has no restricted guests yet.");
  return role === "restricted" ? { role: "guest", restricted: true } : { role, restricted: undefined };
}

// The user name that the page's server proposes for `fullName`. Without that server, it is made of the Latin letters.
async function proposal(fullName) {
  try {
    const answer = await fetch(`user-name/${hex(new TextEncoder().encode(fullName))}`, { signal: AbortSignal.timeout(PROPOSAL_MS) });
    if (answer.ok) return (await answer.text()).trim();
  } catch {
    // The chat may be on another server by now.
  }
  const words = fullName.normalize("NFKD").replace(/\p{M}/gu, "").toLowerCase().match(/[a-z][a-z0-9]*/g) ?? [];
  return words.join("-").slice(0, NAME_MAX);
}

// `name`, with a number if it is taken.
async function unused(admin, name) {
  const taken = new Set((name ? await admin.accountsFrom(name).catch(() => []) : []).map((one) => one.name));
  let free = name;
  for (let number = 2; taken.has(free); number += 1) free = `${name.slice(0, NAME_MAX - `-${number}`.length)}-${number}`;
  return free;
}

// Makes the `change` of an account with a new invitation as its login, and resolves to the link. The servers get only a hash.
async function invite(admin, change) {
  const token = await newToken();
  if (!token) throw new Error("Invitations need a page with https. `roundtable user` makes them, too.");
  try {
    await admin.ask("ACCOUNT", { ...change, login: { invitation: { id: token.id, lasts_ms: INVITATION_MS } } });
  } catch (error) {
    // The connection may have been lost after the change was made.
    const account = await admin.account(change.name);
    if (!account?.tokens?.some(({ id }) => id === token.id)) throw error;
  }
  return `${chatUrl()}#invitation=${change.name}:${token.text}`;
}

function showLink(admin, name, link, ...more) {
  const copy = copyForm(`The link for @${name}`, link);
  const about = hint("With it, the person chooses a password. It works once, within 7 days, and is shown only now.");
  admin.sheet.show("Send this link", () => [copy, about, ...more], () => admin.showPeople());
  invitationPart(admin.ask, name).then((part) => about.after(...part));
}

/**
 * @param {Administration} admin
 */
export function invitationView(admin) {
  const full = element("input", { name: "full", dir: "auto", autocomplete: "off", autofocus: true, maxLength: 200 });
  const user = element("input", { name: "user", autocomplete: "off", autocapitalize: "none", spellcheck: false, maxLength: NAME_MAX });
  const role = choice("role", roles(), "member");
  // A name that the admin has typed is not replaced.
  let [isTyped, proposing] = [false, undefined];
  user.oninput = () => {
    isTyped = user.value !== "";
  };
  const propose = async (text) => {
    const name = text.trim() && (await unused(admin, await proposal(text)));
    if (!isTyped && text === full.value) user.value = name;
  };
  full.oninput = () => {
    proposing = propose(full.value);
  };
  const fields = [labelled("Full name", full), labelled("User name, for logins and @mentions", user), labelled("Role", role)];
  const work = async () => {
    await proposing;
    const [name, shown] = [user.value.trim().toLowerCase(), displayNameIn(full)];
    if (!isName(name)) throw new Error("A user name has up to 32 of the characters a-z, 0-9, - and _, and begins with a letter.");
    const free = await unused(admin, name);
    if (free !== name) throw new Error(`@${name} is taken. @${free} is free.`);
    const link = await invite(admin, { kind: "add", name, ...fieldsOf(role.value) });
    // The link must be shown even if the display name is refused.
    const unnamed = ({ reason }) => [element("p", { className: "error" }, `The display name was not saved: ${reason}`)];
    const more = shown ? await admin.ask("PERSON", { user: name, display_name: shown }).then(() => [], unnamed) : [];
    showLink(admin, name, link, ...more);
  };
  return [form({ name: "invite", verb: "Make the invitation", className: "primary" }, fields, work)];
}

/**
 * @param {Administration} admin
 * @param {Person} person
 */
export async function personView(admin, person) {
  const delivery = deliveryLine(admin.ask, person.name);
  await delivery.refresh();
  const forms = [delivery.line, displayNameForm(admin.ask, person), roleForm(admin, person)];
  // Both would end the admin's own session at once.
  return person.name === admin.me ? forms : [...forms, element("h3", {}, "Login"), ...(await factorForms(admin.ask, person.name)), resetForm(admin, person), disableForm(admin, person)];
}

function roleForm(admin, person) {
  const { name } = person;
  const role = choice("role", roles(), roleOf(person));
  return form({ name: "role", verb: "Save" }, [labelled("Role", role)], async () => {
    const resigns = name === admin.me && role.value !== "admin";
    const question = [
      resigns && "Give up your role? Only another admin or an operator can give it back.",
      role.value === "admin" && `Make @${name} an admin? Admins manage all accounts, and can read private rooms.`,
      role.value === "guest" && `Make @${name} a guest? Guests cannot be in private rooms.`,
      role.value === "restricted" && `Make @${name} a restricted guest? It sees only the rooms to which it is invited, and their members.`,
    ].find(Boolean);
    if (question && role.value !== roleOf(person) && !(await confirmed(question, "Change the role"))) return undefined;
    await admin.ask("ACCOUNT", { kind: "role", name, ...fieldsOf(role.value) });
    Object.assign(person, fieldsOf(role.value));
    if (resigns) admin.sheet.dialog.close();
    return `The role is ${person.restricted ? "restricted guest" : role.value} now.`;
  });
}

function resetForm(admin, { name }) {
  return form({ name: "reset", verb: "Reset password" }, [hint("Makes a link with which the person chooses a new password.")], async () => {
    if (!(await confirmed(`Reset the password of @${name}? It stops working, and all devices are logged out.`, "Reset password"))) return;
    showLink(admin, name, await invite(admin, { kind: "reset", name }));
  });
}

function disableForm(admin, person) {
  const { name } = person;
  const verb = () => (person.disabled ? "Enable account" : "Disable account");
  const made = form({ name: "disable", verb: verb() }, [hint("A disabled account cannot log in. Its messages stay.")], async () => {
    const disabled = !person.disabled;
    if (disabled && !(await confirmed(`Disable @${name}? All its sessions end now.`, "Disable account"))) return undefined;
    await admin.ask("ACCOUNT", { kind: "disable", name, disabled });
    person.disabled = disabled;
    made.querySelector("button").textContent = verb();
    return `The account is ${disabled ? "disabled" : "enabled"}.`;
  });
  return made;
}
