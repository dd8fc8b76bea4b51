// E-mail: the own address, a forgotten password, invitations, the links in mails, and the tests of a mail and a push.

import { askAnyServer } from "../session/stranger.js";
import { Sheet, form, hint, labelled } from "../widgets/dialog.js";
import { $, element } from "../widgets/dom.js";

/**
 * @typedef {(type: string, content?: object) => Promise<any>} Ask
 * @typedef {{email: string, confirmed: boolean, collects: boolean, refusal?: string}} Own
 */

// The type "email" would refuse "Anna Berg <anna@example.org>". The servers check the address.
const addressField = (value = "", required = true) =>
  element("input", { name: "email", inputMode: "email", autocomplete: "email", autocapitalize: "none", spellcheck: false, value, required });

/** @type {(ask: Ask) => Promise<{offered?: boolean, own?: Own}>} Empty while an older server is a member. */
const shown = (ask) => ask("MAIL", { kind: "show" }).catch(() => ({}));

/** @param {object} content */
async function askAsStranger(content) {
  const answer = await askAnyServer({ type: "MAIL", content });
  if (answer.code) throw answer;
  return answer;
}

/** The `parts` for the account's dialog. A new password may need a new confirmation, which `refresh` shows. @param {Ask} ask */
export async function mailPart(ask) {
  const { offered, own } = await shown(ask);
  const refresh = () => {};
  if (offered === undefined) return { parts: [], refresh };
  /** @type {(type: string, text: string) => HTMLElement} */
  const test = (type, text) => form({ name: `test-${type.toLowerCase()}`, verb: `Send a test ${type.toLowerCase()}` }, [hint(text)], () => ask(type, { kind: "test" }).then(() => "It is on its way."));
  const push = [element("h3", {}, "Notifications"), test("PUSH", "A push goes to each device whose bell is on.")];
  if (!offered && !own) return { parts: push, refresh };
  const [field, state, about] = [addressField(own?.email, false), hint(""), hint("")];
  let collects = false;
  const address = form({ name: "address", verb: "Save" }, [labelled("Your e-mail address", field)], async () => {
    const now = show(await ask("MAIL", field.value.trim() ? { kind: "set", email: field.value } : { kind: "remove" }));
    field.value = now?.email ?? "";
    return now ? "The address is saved." : "The address is removed.";
  });
  const collect = form({ name: "collect", verb: "" }, [about], async () => {
    show(await ask("MAIL", { kind: "collect", on: !collects }));
    return `These mails are ${collects ? "on" : "off"}.`;
  });
  const mail = test("MAIL", "A mail goes to this address.");
  /** @param {{own?: Own}} answer */
  const show = ({ own: now }) => {
    collects = Boolean(now?.collects);
    collect.hidden = mail.hidden = !(offered && now?.confirmed);
    collect.getElementsByTagName("button")[0].textContent = collects ? "Turn off" : "Turn on";
    about.textContent = `You get ${collects ? "a" : "no"} mail about unread mentions and private messages.`;
    state.textContent = [
      !offered && "This chat sends no mail now.",
      now?.refusal && `The last mail was not delivered: ${now.refusal}`,
      now && !now.confirmed && "Confirm it with the link in the mail. To get a new link, save it again.",
    ].find(Boolean) || "With it you can choose a new password. Others do not see it.";
    return now;
  };
  show({ own });
  return { parts: [...push, address, state, collect, mail], refresh: () => void ask("MAIL", { kind: "show" }).then(show, refresh) };
}

/** The form that mails an invitation to the account `name`, if the chat can. @param {Ask} ask @param {string} name */
export async function invitationPart(ask, name) {
  const email = Object.assign(addressField(), { autocomplete: "off" });
  const work = () => ask("MAIL", { kind: "invite", name, email: email.value }).then(() => "The invitation is on its way.");
  return (await shown(ask)).offered ? [form({ name: "mail-invitation", verb: "Send" }, [labelled("Or mail an invitation to", email)], work)] : [];
}

async function forgottenView() {
  const { offered, code, reason } = await askAnyServer({ type: "MAIL", content: { kind: "show" } });
  if (code === "STRANDED") throw new Error(reason);
  const admin = "an admin of this chat, or the person who runs it. They can give you a link for a new password.";
  if (!offered) return [hint(`Ask ${admin}`)];
  const email = Object.assign(addressField(), { autofocus: true });
  const work = () => askAsStranger({ kind: "forgot", email: email.value }).then(() => "If an account has confirmed this address, it gets a link, at most once in 15 minutes.");
  return [form({ name: "forgot", verb: "Send a link", className: "primary" }, [labelled("Your e-mail address", email)], work), hint(`If no mail comes, ask ${admin}`)];
}

function followLink() {
  const [, kind, name, secret] = /^#mail=(confirm|stop):([\w-]+):(rt-\w+)/.exec(location.hash.replace(/%3A/gi, ":")) ?? [];
  if (!kind) return;
  history.replaceState(null, "", location.pathname);
  const work = () => askAsStranger({ kind, name, secret });
  const stopped = () => work().then(() => [hint("You get no more mails about unread messages. You can turn them on again in your account.")]);
  // It needs a click, because the scanner of a stranger's mailbox may open the page.
  const question = () => [form({ name: "confirm", verb: "Confirm", className: "primary" }, [hint(`Is @${name} your account?`)], () => work().then(() => "Your address is confirmed."))];
  new Sheet("E-mail").show("E-mail", kind === "stop" ? stopped : question);
}

export function offerMail() {
  $("forgot").onclick = () => new Sheet("Forgot your password?").show("Forgot your password?", forgottenView);
  window.addEventListener("hashchange", followLink);
  followLink();
}
