// Who gets into the chat, and when they leave it: the first moment of the page, logins, invitations and logouts.

import { whyNoSocket } from "../session/dial.js";
import { deliver, logIn, logOut } from "../session/errands.js";
import { allDrafts, draftsOf, forgetDrafts, keepDraft } from "../model/drafts.js";
import { forgetUser, keepForAll, keepForUser, ofAll, ofUser } from "../model/memory.js";
import { ask } from "../model/state.js";
import { forgetSlots, hasSlots, hasUnsent, leftSlots, newSlot, ownSlot } from "../session/slots.js";
import { home } from "../model/home.js";
import { forgetAccountLanguage, settleLanguage } from "./language_choice.js";
import { arrive, followAccount, newHomeOf } from "./moving.js";
import { logInWithFactor } from "./second_factor.js";
import { finishSignOn, isBackFromProvider } from "./sign_on.js";
import { askAnyServer } from "../session/stranger.js";
import { saveRealName } from "./user_name.js";
import { Welcome } from "./welcome.js";
import { confirmed } from "../widgets/dialog.js";
import { resetAddress } from "../widgets/layers.js";
import { asSentence, t } from "../text/language.js";

// As long as the servers keep a login without use. They do not end the shared password of `ring`, or a token that an admin made.
const LASTS_MS = 30 * 24 * 60 * 60 * 1000;
const NO_PASSWORD = ["PASSWORD_NEEDED", "WRONG_PASSWORD", "UNSUPPORTED"];
const NO_SUCH_LOGIN = ["WRONG_PASSWORD", "INVALID_NAME"];
// A server that has stopped serving sends the browser on with this.
const FROM_OLD_SERVER = "#from=old-server";

function tokenOf(name) {
  const { token, usedAt } = ofUser(name);
  return Date.now() - usedAt < LASTS_MS ? token : undefined;
}

// The name and the code in a link that `roundtable user add --invite` printed. After `#`, they appear in no log of a proxy.
// A link for many has no name.
export function invitation() {
  const [, name, code] = /^#invitation=([\w-]*)(?::|%3A)(rt-[0-9a-f]{32})/i.exec(location.hash) ?? [];
  return code && { name: name.toLowerCase(), code };
}

/** What to ask before a logout, if it discards anything. @param {boolean} hasMessages @param {boolean} hasDrafts */
function questionAboutLoss(hasMessages, hasDrafts) {
  if (hasMessages && hasDrafts) return t("You have messages that are not sent yet and drafts. Log out, and discard them?");
  if (hasMessages) return t("You have messages that are not sent yet. Log out, and discard them?");
  return hasDrafts ? t("You have drafts. Log out, and discard them?") : "";
}

export class Entrance {
  #welcome = new Welcome((filled) => this.#submit(filled));
  // The user of the running session: {name, slot, token: the stored one, password: what the session uses}.
  #user = null;
  // While the password is changed: {end: the event, if the servers have ended the running session}.
  #change = null;

  // `chat.start(slot, password)` begins a session, `chat.show()` shows it before a server has answered, and `chat.stop(goesOn)` ends it.
  // `chat.warn(text)` tells the user something.
  constructor(chat) {
    this.chat = chat;
    window.addEventListener("storage", () => this.#followOtherTabs());
  }

  // The first moment.
  async open() {
    await arrive();
    if (isBackFromProvider()) return this.#signOn();
    const invited = invitation();
    // People keep the link for many as their way into the chat.
    if (!invited || (!invited.name && tokenOf(ofAll().name))) return this.#resume();
    this.#welcome.invite(invited);
    const question = { type: "LOGIN", content: { kind: "invited", name: invited.name, token: invited.code } };
    if (invited.name) askAnyServer(question).then((answer) => this.#welcome.offerName(invited.code, answer.display_name));
    // Without a new password, the servers only tell whether the invitation is valid.
    const { code, reason, siteUrl } = await logIn(invited.name || `new-${Date.now()}`, invited.code);
    if (siteUrl) return this.#welcome.show({ name: invited.name, code, reason, siteUrl });
    if (code !== "WRONG_PASSWORD" || this.#user) return undefined;
    resetAddress();
    if (tokenOf(invited.name)) return this.#enter(invited.name, { isShown: true });
    return this.#welcome.show({ name: invited.name, code, reason: t("This invitation was used or has expired. Log in, or ask for a new one.") });
  }

  async #signOn() {
    const { name, token, realName, reason } = await finishSignOn();
    if (token) {
      if (invitation()) resetAddress();
      const former = tokenOf(name);
      keepForUser(name, { token, usedAt: Date.now(), hasAccount: true });
      // A stored session would resume with the former login, which is not recent.
      if (former) await logOut(name, former);
      return this.#enter(name, { isShown: true, realName });
    }
    await this.open();
    return this.#user ? this.chat.warn(reason) : this.#welcome.show({ name: invitation()?.name ?? ofAll().name, reason });
  }

  // Goes on as the user of this tab, or as the last one of this browser.
  async #resume() {
    const own = await ownSlot();
    const { name, stays } = own ? { name: own.life.name, stays: true } : ofAll();
    if (!stays && location.hash === FROM_OLD_SERVER) return this.#welcome.show({ name, reason: t("The chat has moved to this address. Please log in again.") });
    if (!stays) return this.#welcome.show({ name, reason: newHomeOf(name) && t("The account {{name}} has moved; log in at {{url}}", { name, url: newHomeOf(name) }), siteUrl: newHomeOf(name) });
    const slot = own ?? (await this.#slotOf(name));
    const isElsewhere = !slot && hasSlots(name) && !tokenOf(name);
    // Only an account can have several sessions.
    if (isElsewhere) return this.#welcome.show({ name: ofUser(name).hasAccount ? name : `${name}-2` });
    return this.#enter(name, { slot, isShown: true });
  }

  async #slotOf(name) {
    const [slot, ...others] = await leftSlots(name);
    for (const other of others) other.release();
    return slot;
  }

  // `typed` may be the name of an account from the first release, which took any text. So it is tried before the user name made of it.
  async #submit({ name, typed, realName, password, chosen }) {
    if (!password) return this.#enter(name);
    const asTyped = typed && (await logInWithFactor(typed, password));
    const { code, reason, siteUrl, token, name: known } = asTyped && !NO_SUCH_LOGIN.includes(asTyped.code) ? asTyped : await logInWithFactor(name, password, chosen);
    const limit = name.includes("@")
      ? t("An address works only if you have confirmed it at this site; your user name always works.")
      : typed && t("A full name works only if your user name was made from it; your user name always works.");
    if (code) return this.#refuse({ name, code, reason: code === "WRONG_PASSWORD" && reason && limit ? `${asSentence(reason)} ${limit}` : reason, siteUrl });
    keepForUser(known, { token, usedAt: Date.now(), hasAccount: true });
    await this.#enter(known, { password: chosen ?? password, isShown: true, realName, replaces: Boolean(chosen) });
    if (!token) this.chat.warn(t("You will have to log in again in another tab and tomorrow: {{reason}}.", { reason }));
    return undefined;
  }

  async #enter(name, { slot, password, isShown, realName, replaces } = {}) {
    if (this.#user) return;
    const token = tokenOf(name);
    const user = { name, token, password: token ?? password };
    this.#user = user;
    user.slot = (slot ?? (await this.#slotOf(name)) ?? (await newSlot({ name }))).asOwn();
    this.chat.start(user.slot, user.password);
    if (isShown) this.chat.show();
    const named = saveRealName(ask, { name, realName, replaces }).then((fault) => fault && this.chat.warn(fault));
    // The account's language may need a reload, which would lose the display name.
    home.onFirstAnswer = (answer) => named.then(() => settleLanguage(answer));
  }

  hide() {
    this.#welcome.hide();
  }

  // A server has taken the session under `name`, which differs from the first one after /nick.
  confirm(name) {
    if (name !== this.#user.name) {
      keepForUser(name, { ...ofUser(this.#user.name), token: undefined });
      for (const [key, draft] of allDrafts(this.#user.name)) keepDraft(name, key, draft);
    }
    this.#user.name = name;
    keepForAll({ name, stays: true, moved: undefined });
    keepForUser(name, { usedAt: Date.now() });
  }

  // Sends what closed tabs have left. Resolves to the messages that were refused, or wait for their files.
  async deliverLeft() {
    const { name, password } = this.#user;
    const slots = password ? await leftSlots(name) : [];
    return (await Promise.all(slots.map((slot) => deliver(slot, password)))).flat();
  }

  // Resolves to {code, reason} if the servers refuse. Otherwise they end all logins, and the chat goes on with a new one.
  // `factor` is a change of the second factor, in place of a `chosen` password.
  async changePassword(old, chosen, factor) {
    const { name } = this.#user;
    this.#change = {};
    const { code, reason, token } = await logInWithFactor(name, old, chosen, factor);
    const { end } = this.#change;
    this.#change = null;
    if (code) {
      if (end) this.ended(end);
      return { code, reason: reason ?? t("No server can be reached.") };
    }
    keepForUser(name, { token, usedAt: Date.now() });
    this.#stop(true);
    return this.#enter(name, { password: chosen ?? old, isShown: true });
  }

  // Begins a new session of the same user, which knows nothing of the former one but its unsent messages.
  restart() {
    const { name, password } = this.#user;
    this.#stop();
    return this.#enter(name, { password, isShown: true });
  }

  // The session has ended, or has found no server for the form. Its unsent messages wait for the next login.
  async ended({ code, reason, siteUrl }) {
    if (this.#change) {
      this.#change.end = { code, reason, siteUrl };
      return;
    }
    const { name, token } = this.#user;
    const isLoggedOut = token !== undefined && NO_PASSWORD.includes(code);
    if (isLoggedOut && ofUser(name).token === token) keepForUser(name, { token: undefined });
    this.#stop();
    if (await followAccount(name, token, siteUrl)) return;
    if (!hasUnsent(name) && code !== "NAME_IN_USE") forgetSlots(name);
    this.#refuse({ name, code, reason: isLoggedOut ? t("Your login has ended. Log in again.") : reason, siteUrl, isLoggedOut });
  }

  async #refuse({ code, reason, ...rest }) {
    const told = code === "STRANDED" ? (await whyNoSocket()) || t("No server can be reached. Try again in a moment.") : reason;
    this.#welcome.show({ ...rest, code, reason: told });
  }

  // The next person at this computer must not go on as this one, nor see the names of the rooms.
  async leave() {
    const user = this.#user;
    const { name, token } = user;
    const question = questionAboutLoss(hasUnsent(name), draftsOf(name).length > 0);
    if (question && !((await confirmed(question, t("Log out"))) && user === this.#user)) return;
    this.#stop();
    keepForAll({ stays: false });
    forgetAccountLanguage();
    forgetDrafts(name);
    forgetUser(name);
    forgetSlots(name);
    resetAddress();
    if (token) logOut(name, token);
    this.#welcome.show({ name });
  }

  #stop(goesOn = false) {
    this.chat.stop(goesOn);
    this.#user.slot.release();
    this.#user = null;
  }

  // A login or a logout in another tab counts for this one, too.
  #followOtherTabs() {
    if (this.#change) return;
    if (this.#user?.slot && this.#user.token && !ofUser(this.#user.name).token) {
      const { name } = this.#user;
      this.#stop();
      if (newHomeOf(name)) location.replace(newHomeOf(name));
      else this.#welcome.show({ name, code: "PASSWORD_NEEDED" });
    }
    const { name, stays } = ofAll();
    if (!this.#user && stays && tokenOf(name) && this.#welcome.waitsFor(name)) this.#enter(name, { isShown: true });
  }
}
