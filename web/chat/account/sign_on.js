// Single sign-on: the button of the login form, the way to the identity provider, and the way back.
//
// The provider returns to the page itself, which the service worker serves while its server is dead. Any server then finishes the login.

import { learnTeam, teamName } from "../model/home.js";
import { drawLogo } from "../widgets/logo.js";
import { ALL, keepForAll, ofAll } from "../model/memory.js";
import { HOME } from "../session/dial.js";
import { randomHex } from "../session/session_state.js";
import { askAnyServer } from "../session/stranger.js";
import { registration } from "../shell/offline.js";
import { Sheet, form, hint, labelled } from "../widgets/dialog.js";
import { $, element } from "../widgets/dom.js";
import { facts } from "../session/served.js";
import { deviceName } from "../session/device.js";
import { NameFields } from "./user_name.js";
import { resetAddress } from "../widgets/layers.js";
import { t, tc } from "../text/language.js";

/** @typedef {[string, string]} Link The name of an existing account, and its invitation or a token from ACCOUNT `link`. */
/** @typedef {{name: string, realName: string}} Names */

const PENDING = `${ALL}.sign-on`;
const PAGE = new URL(".", location.href).href;
const INSTALL_MS_MAX = 3000;
const CHECK_EVERY_MS = 10_000;

/**
 * Leaves the page for the provider, or throws an Error.
 * @param {{link?: Link, isAgain?: boolean, chosen?: Names, isProof?: boolean}} [options] `isAgain`: the page repeats a login by itself.
 * `chosen`: the names that the person has chosen. `isProof`: the provider shall ask for the person's credentials again.
 */
export async function signOn({ link, isAgain, chosen, isProof } = {}) {
  const secret = randomHex(16);
  const { code, reason, url, state } = await askAnyServer({ type: "LOGIN", content: { kind: "begin", secret, redirect: PAGE } });
  if (code) throw new Error(t("Single sign-on does not work: {{reason}}.", { reason }));
  try {
    sessionStorage.setItem(PENDING, JSON.stringify({ secret, state, link, isAgain, chosen, hash: location.hash }));
  } catch {
    throw new Error(t("Single sign-on needs a browser that lets this page store data."));
  }
  const installed = registration.then((/** @type {unknown} */ made) => made && navigator.serviceWorker.ready);
  await Promise.race([installed, new Promise((resolve) => setTimeout(resolve, INSTALL_MS_MAX))]);
  location.assign(isProof ? `${url}&prompt=login` : url);
}

/** Whether the browser comes from the provider. */
export function isBackFromProvider() {
  const query = new URLSearchParams(location.search);
  return query.has("error") || (query.has("code") && query.has("state"));
}

/** @returns {{secret?: string, state?: string, link?: Link, isAgain?: boolean, chosen?: Names, hash?: string}} */
function takePending() {
  try {
    const text = sessionStorage.getItem(PENDING);
    sessionStorage.removeItem(PENDING);
    return JSON.parse(text ?? "{}");
  } catch {
    return {};
  }
}

/**
 * Asks for a name, and repeats the request with its user name.
 * @param {object} content
 * @param {string} why
 * @returns {Promise<object>} The answer of the servers, with the `realName`.
 */
function chooseName(content, why) {
  const sheet = new Sheet(t("Choose your user name"));
  const field = element("input", { name: "chosen", required: true, autofocus: true, dir: "auto", autocomplete: "name" });
  const names = new NameFields(field);
  const cause = t("You need a user name: {{reason}}.", { reason: why.replace(/ \(.*\)/, "") });
  const about = hint(`${cause} ${t("Colleagues mention you by it, and it cannot be changed.")}`);
  return new Promise((resolve) => {
    sheet.dialog.addEventListener("close", () => resolve({ code: "CANCELLED" }));
    const choose = async () => {
      const chosen = await names.read();
      const answer = await askAnyServer({ type: "LOGIN", content: { ...content, name: chosen.name } });
      if (answer.code === "NAME_NEEDED") throw answer;
      // Only the first server knows this sign-on, and not for long.
      if (answer.code) return signOn({ isAgain: true, chosen }).then(() => t("The sign-on begins again."));
      resolve({ ...answer, realName: chosen.realName });
      sheet.dialog.close();
      return "";
    };
    sheet.show(t("Choose your user name"), () => [about, form({ name: "choose-name", verb: tc("the chat", "Join"), className: "primary" }, [labelled(t("Your name"), field), labelled(t("User name"), names.user)], choose)]);
  });
}

/** @returns {Promise<{name?: string, token?: string, realName?: string, reason?: string}>} Only the reason if the login has failed. */
export async function finishSignOn() {
  const query = Object.fromEntries(new URLSearchParams(location.search));
  const { secret, state, link, isAgain, chosen, hash = "" } = takePending();
  resetAddress(hash);
  if (!state || query.state !== state) return { reason: t("This sign-on was not begun in this tab. Please try again.") };
  if (query.error) return { reason: t("The provider refuses the sign-on: {{reason}}", { reason: query.error_description ?? query.error }) };
  const note = document.body.appendChild(element("p", { id: "signing-on", role: "status" }, t("Signing on…")));
  const content = { kind: "finish", secret, redirect: PAGE, state, code: query.code, device: deviceName(), link, name: chosen?.name };
  const answer = await askAnyServer({ type: "LOGIN", content });
  note.remove();
  const { code, reason, isRepeated, name, token, realName = chosen?.realName } = answer.code === "NAME_NEEDED" ? await chooseName(content, answer.reason) : answer;
  if (!code) return { name, token, realName };
  if (code === "CANCELLED") return { reason: t("The sign-on has failed: you have chosen no name.") };
  if (!isRepeated || isAgain) return { reason: t("The sign-on has failed: {{reason}}.", { reason }) };
  // A server may have died after it had used the code up.
  return signOn({ link, isAgain: true, chosen }).then(
    () => ({ reason: t("A server has failed. The sign-on begins again.") }),
    (error) => ({ reason: error.message }),
  );
}

/**
 * @param {{issuer?: string, passwords?: string, problem?: string} | undefined} ways
 * @param {Link} [link]
 */
function showWays(ways, link) {
  const { issuer, passwords, problem } = ways ?? {};
  const [button, fault, { classList, dataset }] = [$("sign-on"), $("sign-on-problem"), $("welcome")];
  $("sign-on-part").hidden = !issuer;
  const isOnlyWay = Boolean(issuer) && passwords === "no" && (facts.guests === "no" || dataset.asks === "new");
  classList.toggle("only-sign-on", isOnlyWay && !classList.contains("with-token"));
  if (!issuer) return;
  $("sign-on-part").dataset.or = tc("between two ways to log in", "or");
  if (dataset.asks === "new") $("who-is-here").textContent = isOnlyWay ? t("Welcome! Sign on to join.") : t("Welcome! Sign on, or choose a password.");
  if (passwords === "no") $("password-part").children[0].textContent = t("Token");
  fault.textContent = problem ? t("Single sign-on does not work: {{reason}}.", { reason: problem }) : "";
  button.textContent = t("Sign on with {{provider}}", { provider: new URL(issuer).hostname });
  button.onclick = async () => {
    if (button.ariaDisabled) return;
    button.ariaDisabled = "true";
    $("welcome-error").textContent = "";
    await signOn({ link }).catch((error) => fault.replaceChildren(error.message));
    button.ariaDisabled = null;
  };
  $("use-token").onclick = () => {
    classList.replace("only-sign-on", "with-token");
    $("name").focus();
  };
}

let offers = 0;

/**
 * Keeps the form's word about the provider true. A server checks its provider when a sign-on begins, and otherwise only every few minutes.
 * @param {number} offer @param {string | undefined} problem what the form shows @param {Link} [link]
 */
async function watchProvider(offer, problem, link) {
  if (offer !== offers || !$("sign-on").offsetParent) return;
  if (!document.hidden) await askAnyServer({ type: "LOGIN", content: { kind: "begin", secret: randomHex(16), redirect: PAGE } });
  const { sign_on: ways = { problem } } = document.hidden ? {} : await askAnyServer({ type: "STATUS" });
  if (offer === offers && ways.problem !== problem) showWays(ways, link);
  setTimeout(() => watchProvider(offer, ways.problem, link), CHECK_EVERY_MS);
}

/** Completes the login form with the team's name and the provider. @param {Link} [link] */
export async function offerSignOn(link) {
  offers += 1;
  const mine = offers;
  drawLogo();
  showWays(ofAll().signOn, link);
  const { code, sign_on: ways, servers, node, address, operation } = await askAnyServer({ type: "STATUS" });
  if (operation) {
    learnTeam(operation);
    drawLogo();
    $("welcome-title").textContent = teamName();
  }
  if (code || mine !== offers || !(ways || ofAll().signOn)) return;
  // This server may be dead when the browser returns.
  const others = servers.map((/** @type {{id: string, address: string}} */ { id, address }) => ({ id, address }));
  keepForAll({ signOn: ways && { ...ways, problem: undefined }, servers: others, ...(address === HOME && { homeId: node }) });
  showWays(ways, link);
  void watchProvider(mine, ways?.problem, link);
}
