// E-mail: the own address, a forgotten password, invitations, the links in mails, and the tests of a mail and a push.

import { notificationAdvice } from "../shell/attention.js";
import { siteUrlOf } from "../session/refusals.js";
import { askAnyServer } from "../session/stranger.js";
import { Sheet, form, hint, labelled } from "../widgets/dialog.js";
import { $, element } from "../widgets/dom.js";
import { resetAddress } from "../widgets/layers.js";
import { t } from "../text/language.js";

/**
 * @typedef {import("../../protocol.d.ts").Ask} Ask
 * @typedef {import("../../protocol.d.ts").OwnAddress} Own
 * @typedef {Partial<import("../../protocol.d.ts").MailAnswer>} Answer
 */

// How often an open dialog asks what has become of a mail that is queued.
const WATCH_MS = 1500;

// The type "email" would refuse "Anna Berg <anna@example.org>". The servers check the address.
const addressField = (value = "", required = true) =>
  element("input", { name: "email", inputMode: "email", autocomplete: "email", autocapitalize: "none", spellcheck: false, value, required });

/** @type {(ask: Ask) => Promise<Answer>} Empty if the server refuses. */
const shown = (ask) => ask("MAIL", { kind: "show" }).catch(() => ({}));

/**
 * Returns a function that shows an answer, and then asks again for as long as a mail is queued and `node` is in the page.
 * @param {Node} node
 * @param {() => Promise<Answer>} askAgain
 * @param {(answer: Answer) => void} show
 */
function watcher(node, askAgain, show) {
  let timer = 0;
  /** @param {Answer} answer */
  const watch = (answer) => {
    show(answer);
    clearTimeout(timer);
    if (answer.queued) timer = setTimeout(() => node.isConnected && askAgain().then(watch, () => watch(answer)), WATCH_MS);
    return answer.own;
  };
  return watch;
}

/** @param {object} content */
async function askAsStranger(content) {
  const answer = await askAnyServer({ type: "MAIL", content });
  if (answer.code) throw answer;
  return answer;
}

/** The forms for the own address, and for the tests. @param {Ask} ask */
export async function mailPart(ask) {
  const { offered, own, queued } = await ask("MAIL", { kind: "show" });
  /** @type {(type: "MAIL" | "PUSH", verb: string, text: string, show?: (answer: Answer) => unknown) => HTMLElement} */
  const test = (type, verb, text, show) =>
    form({ name: `test-${type.toLowerCase()}`, verb }, [hint(text)], () => ask(type, { kind: "test" }).then(/** @type {(answer: object) => unknown} */ (show)).then(() => t("It is on its way.")));
  const push = [element("h3", {}, t("Push")), ...(await notificationAdvice()), test("PUSH", t("Send a test push"), t("A push goes to each device on which notifications are on."))];
  if (!offered && !own) return push;
  const [field, state, about] = [addressField(own?.email, false), hint(""), hint("")];
  let collects = false;
  const address = form({ name: "address", verb: t("Save") }, [labelled(t("Your e-mail address"), field)], async () => {
    const now = show(await ask("MAIL", field.value.trim() ? { kind: "set", email: field.value } : { kind: "remove" }));
    field.value = now?.email ?? "";
    return now ? t("The address is saved.") : t("The address is removed.");
  });
  const collect = form({ name: "collect", verb: "" }, [about], async () => {
    show(await ask("MAIL", { kind: "collect", on: !collects }));
    return collects ? t("These mails are on.") : t("These mails are off.");
  });
  const mail = test("MAIL", t("Send a test mail"), t("A mail goes to this address."), (answer) => show(answer));
  const show = watcher(state, () => ask("MAIL", { kind: "show" }), ({ own: now, queued: isQueued }) => {
    collects = Boolean(now?.collects);
    collect.hidden = mail.hidden = !(offered && now?.confirmed);
    collect.getElementsByTagName("button")[0].textContent = collects ? t("Turn off") : t("Turn on");
    about.textContent = collects ? t("You get a mail about unread mentions and private messages.") : t("You get no mail about unread mentions and private messages.");
    state.textContent = [
      !offered && t("This chat sends no mail now."),
      now?.refusal && isQueued && t("The last mail was not delivered yet: {{reason}}", { reason: now.refusal }),
      now?.refusal && t("The last mail was not delivered: {{reason}}", { reason: now.refusal }),
      isQueued && t("A mail to you is waiting for the mail server."),
      now && !now.confirmed && t("Confirm it with the link in the mail. To get a new link, save it again."),
    ].find(Boolean) || t("With it you can choose a new password. Others do not see it.");
    state.classList.toggle("error", Boolean(offered && now?.refusal));
  });
  state.role = "status";
  show({ own, queued });
  return [address, state, collect, mail, ...push];
}

/**
 * An address from version 0.5 may have been set by somebody who borrowed a browser. So a new password ends it, unless its owner keeps it.
 * @param {Ask} ask
 * @returns {Promise<{nodes: HTMLElement[], afterNewPassword: () => string}>} a form that names such an address, and a sentence if it has ended
 */
export async function unprovenAddressPart(ask) {
  const { own, unproven } = await shown(ask);
  let email = unproven && own?.email;
  if (!email) return { nodes: [], afterNewPassword: () => "" };
  const about = hint(t("Your address {{email}} was saved with an older version. It stops working when you change your password or link a sign-on. If it is yours, keep it first.", { email }));
  const made = form({ name: "keep-address", verb: t("Keep the address") }, [about], async () => {
    await ask("MAIL", { kind: "set", email: /** @type {string} */ (email) });
    made.replaceChildren(hint(t("Your address is {{email}}.", { email: email || "" })), made.getElementsByClassName("outcome")[0]);
    email = undefined;
    return t("It keeps working after a new password.");
  });
  const nodes = [element("h3", {}, t("E-mail address")), made];
  const afterNewPassword = () => {
    const sentence = email ? t("Your address {{email}} has stopped working. To confirm it again, save it under “E-mail and push”.", { email }) : "";
    if (email) for (const node of nodes) node.remove();
    email = undefined;
    return sentence;
  };
  return { nodes, afterNewPassword };
}

/** A line that says if the mailed invitation of the account `name` is queued or was refused. `refresh` asks anew. @param {Ask} ask @param {string} name */
export function deliveryLine(ask, name, onRefusal = () => {}) {
  const line = element("p", { className: "hint delivery", role: "status", hidden: true });
  const askAgain = () => ask("MAIL", { kind: "delivery", name });
  const show = watcher(line, askAgain, ({ queued, refusal }) => {
    line.hidden = !(queued || refusal);
    if (!refusal) line.textContent = t("The invitation is waiting for the mail server.");
    else if (queued) line.textContent = t("The invitation was not delivered yet: {{reason}}", { reason: refusal });
    else line.textContent = t("The invitation was not delivered: {{reason}}", { reason: refusal });
    if (line.classList.toggle("error", Boolean(refusal))) onRefusal();
  });
  return { line, refresh: () => askAgain().then(show, () => {}) };
}

/** The form that mails an invitation to the account `name`, if the chat can. @param {Ask} ask @param {string} name */
export async function invitationPart(ask, name) {
  const email = Object.assign(addressField(), { autocomplete: "off" });
  // A refusal replaces the form's report of success.
  const { line, refresh } = deliveryLine(ask, name, () => made.querySelector(".outcome")?.replaceChildren());
  const work = () => ask("MAIL", { kind: "invite", name, email: email.value }).then(refresh).then(() => (line.matches(".error") ? "" : t("The invitation is on its way.")));
  const made = form({ name: "mail-invitation", verb: t("Send") }, [labelled(t("Or mail an invitation to"), email)], work);
  return (await shown(ask)).offered ? [made, line] : [];
}

async function forgottenView() {
  const { offered, code, reason } = await askAnyServer({ type: "MAIL", content: { kind: "show" } });
  if (code === "STRANDED") throw new Error(reason);
  if (!offered) return [hint(t("Ask an admin of this chat, or the person who runs it. They can give you a link for a new password."))];
  const email = Object.assign(addressField(), { autofocus: true });
  const work = () => askAsStranger({ kind: "forgot", email: email.value }).then(() => t("If an account has confirmed this address, it gets a link, at most once in 15 minutes."));
  const otherWay = hint(t("If no mail comes, ask an admin of this chat, or the person who runs it. They can give you a link for a new password."));
  return [form({ name: "forgot", verb: t("Send a link"), className: "primary" }, [labelled(t("Your e-mail address"), email)], work), otherWay];
}

function followLink() {
  const [, kind, name, secret] = /^#mail=(confirm|stop):([\w-]+):(rt-\w+)/.exec(location.hash.replace(/%3A/gi, ":")) ?? [];
  if (!kind) return;
  resetAddress();
  const [verb, question, outcome] =
    kind === "stop"
      ? [t("Turn off"), t("Turn off the mails about unread messages for {{user}}?", { user: `@${name}` }), t("You get no more mails about unread messages. You can turn them on again in your account.")]
      : [t("Confirm"), t("Is {{user}} your account?", { user: `@${name}` }), t("Your address is confirmed.")];
  /** The account may have moved since the mail. @param {any} refusal */
  const passOn = (refusal) => {
    const siteUrl = siteUrlOf(refusal);
    if (!siteUrl) throw refusal;
    location.assign(`${siteUrl}#mail=${kind}:${name}:${secret}`);
    return t("Your account has moved. Please repeat this at its new site.");
  };
  // Both need a click, because the scanner of a mailbox may open the page.
  const work = () => askAsStranger({ kind, name, secret }).then(() => outcome, passOn);
  new Sheet(t("E-mail")).show(t("E-mail"), () => [form({ name: kind, verb, className: "primary" }, [hint(question)], work)]);
}

export function offerMail() {
  $("forgot").onclick = () => new Sheet(t("Forgot your password?")).show(t("Forgot your password?"), forgottenView);
  window.addEventListener("hashchange", followLink);
  followLink();
}
