// The form before the chat. It asks a guest for a name, a member for name and password, and an invited user for a name and a new password.

import { linkIn } from "../messages/jump.js";
import { teamName } from "../model/home.js";
import { keepForTab, ofTab } from "../model/memory.js";
import { askStatus } from "../session/dial.js";
import { $ } from "../widgets/dom.js";
import { facts } from "../session/served.js";
import { offerLanguages } from "./language_choice.js";
import { showHowToGetAccount } from "./no_account.js";
import { offerSignOn } from "./sign_on.js";
import { NameFields, asUserName, checkedUserName, hasSeveralReadings } from "./user_name.js";
import { asSentence, formatList, t, tc, tn } from "../text/language.js";

const NAMED_MAX = 3;
const PASSWORD_MIN = 8;

const hasAddress = () => $("name").value.trim().lastIndexOf("@") > 0;

export class Welcome {
  // The invitation for which a password is chosen now.
  #invitation;
  #names = new NameFields($("name"), $("user-name"));
  // Whether a login has failed because its real name gives no user name.
  #asksUserName = false;

  // `submit({name, typed, realName, password, chosen})` begins a session; `chosen` is a new password, if `password` is an invitation.
  // `typed` is the text from which a login's user name was derived.
  constructor(submit) {
    $("use-password").onclick = () => this.#ask("password");
    $("no-account").onclick = showHowToGetAccount;
    $("name").oninput = () => {
      this.#asksUserName = false;
      this.#showUserName();
    };
    $("welcome-form").onsubmit = async (event) => {
      event.preventDefault();
      if (!this.#invitation && hasAddress() && !$("password").value) return this.#ask("password");
      $("join").disabled = true;
      $("welcome-error").textContent = "";
      return this.#read().then(submit, (error) => {
        $("join").disabled = false;
        this.#refuse(error.message);
      });
    };
  }

  // Rejects if a field is wrong.
  async #read() {
    const [typed, password] = [$("name").value.trim(), $("password").value || undefined];
    if (!this.#hasRealName()) return { name: asUserName(typed) ?? (password ? typed : checkedUserName(typed)), password };
    // An account from the first release may have this very name.
    if (password && !this.#invitation && this.#lacksUserName() && !this.#asksUserName) return { name: typed, password };
    const names = await this.#names.read();
    if (!this.#invitation) return { ...names, typed, password };
    const chosen = $("new-password").value;
    if ([...chosen].length < PASSWORD_MIN) throw new Error(tn("A password has at least {{count}} character.", "A password has at least {{count}} characters.", { count: PASSWORD_MIN }));
    if (chosen !== $("new-again").value) throw new Error(t("The two passwords differ."));
    return { ...names, password: this.#invitation, chosen };
  }

  // Without an invitation, the field may also have a user name or an e-mail address.
  #hasRealName() {
    const typed = $("name").value.trim();
    return Boolean(this.#invitation) || !(typed === "" || hasAddress() || asUserName(typed));
  }

  #lacksUserName() {
    return this.#hasRealName() && hasSeveralReadings($("name").value) && !$("user-name").value;
  }

  // A login gets the second field only with the focus: Tab would lead there, and the password would be typed in plain view.
  #showUserName() {
    $("user-part").hidden = !this.#hasRealName() || ($("welcome").dataset.asks === "password" && !this.#asksUserName);
  }

  // Shows the form. If a session ended, also shows the reason.
  show({ name = "", code, reason = "", siteUrl, isLoggedOut }) {
    if (code === "CHOOSE_PASSWORD") {
      this.invite({ name, code: $("password").value });
      return;
    }
    const wasRefused = code === "PASSWORD_NEEDED" || code === "WRONG_PASSWORD";
    if (wasRefused) this.#invitation = undefined;
    // After a refusal, a real name stays as it was typed.
    const isTyped = !$("welcome").hidden && this.#hasRealName() && !$("user-name").readOnly && name === asUserName($("user-name").value);
    if (!this.#invitation && !isTyped) this.#names.reset(name);
    const { form } = ofTab();
    if (form) {
      this.#names.typed = form.names;
      keepForTab({ form: undefined });
    }
    const needsUserName = ["WRONG_PASSWORD", "INVALID_NAME"].includes(code) && !this.#invitation && this.#lacksUserName();
    // Without guests, the first field is the place for the user name.
    this.#asksUserName ||= needsUserName && facts.guests !== "no";
    if (this.#invitation) this.#ask("new");
    else if (form?.asks === "password" || wasRefused || facts.guests === "no" || $("password").value) this.#ask("password");
    else this.#ask("name");
    // The form itself says that a password is needed.
    this.#refuse(code === "PASSWORD_NEEDED" && facts.guests === "no" && !isLoggedOut ? "" : reason, siteUrl);
    if (!needsUserName) return;
    this.#refuse(this.#asksUserName ? t("Please type your user name, too. It has the letters a-z.") : t("Log in with your user name, which has the letters a-z, or with your e-mail address."));
    $(this.#asksUserName ? "user-name" : "name").focus();
  }

  // Lets the account `name` choose a password with the invitation `code`. An invitation for many has no name.
  invite({ name, code }) {
    this.#invitation = code;
    $("password").value = "";
    this.#names.reset("", name);
    this.show({ name });
  }

  // Fills in the display name that the account of the invitation `code` already has.
  offerName(code, displayName) {
    if (code !== this.#invitation || !displayName || $("name").value) return;
    $("name").value = displayName;
    if (document.activeElement === $("name")) $("new-password").focus();
  }

  // Whether the form is open for the login of `name`, or of nobody yet.
  waitsFor(name) {
    return !$("welcome").hidden && !$("join").disabled && !this.#invitation && ["", name].includes($("name").value);
  }

  hide() {
    $("welcome").hidden = true;
    this.#invitation = undefined;
    this.#asksUserName = false;
    this.#names.reset("");
    for (const id of ["password", "new-password", "new-again"]) $(id).value = "";
  }

  // `url` is the site to which the account belongs, if that is another one. It becomes a link, at the end unless the text names it.
  #refuse(reason, url) {
    const [words, rest = ""] = url ? (reason.includes(url) ? reason : `${reason} `).split(url) : [reason];
    $("welcome-error").textContent = words && asSentence(reason).charAt(0) + words.slice(1);
    if (url) $("welcome-error").append(Object.assign(document.createElement("a"), { href: url + (this.#invitation || linkIn(location.hash)?.stamp ? location.hash : ""), textContent: url }), rest);
  }

  // Shows the fields for `what`: "name", "password" or "new". Password managers ignore the disabled ones.
  #ask(what) {
    // Passwords are never stored.
    offerLanguages("welcome-language", () => keepForTab({ form: { names: this.#names.typed, asks: $("welcome").dataset.asks } }));
    $("welcome").hidden = false;
    $("welcome").dataset.asks = what;
    $("password-part").hidden = $("password").disabled = what !== "password";
    $("new-part").hidden = $("new-password").disabled = $("new-again").disabled = what !== "new";
    $("password").required = what === "password" && facts.guests === "no";
    const hasAccount = $("user-name").readOnly;
    // A password manager stores the field that is marked as the user name.
    const asRealName = { name: "name", autocomplete: "name", autocapitalize: "words" };
    Object.assign($("name"), what === "new" ? asRealName : { name: "username", autocomplete: "username", autocapitalize: "none" }, { required: !hasAccount });
    Object.assign($("user-name"), { autocomplete: what === "new" ? "username" : "off", tabIndex: hasAccount ? -1 : 0 });
    $("user-name").labels[0].textContent = what === "name" ? t("Others see you as") : t("User name, for logins and @mentions");
    this.#showUserName();
    $("welcome-title").textContent = teamName();
    $("use-password").hidden = what !== "name" || facts.accounts === "no";
    $("join").disabled = false;
    $("join").textContent = { name: tc("the chat", "Join"), password: t("Log in"), new: t("Set password and join") }[what];
    $("name").labels[0].textContent = what === "password" ? t("Your user name or e-mail address") : t("Your name");
    const says = { name: t("Type a name and start to talk."), password: t("Log in to talk with your team."), new: t("Welcome! Give your name, and choose a password.") };
    $("who-is-here").textContent = says[what];
    $(what === "password" && $("name").value ? "password" : "name").focus();
    offerSignOn(hasAccount ? [$("user-name").value, this.#invitation] : undefined);
    if (what === "name") askStatus((status) => $("welcome").dataset.asks === "name" && this.#showWhoIsHere(status));
  }

  #showWhoIsHere({ rooms = [], hidden_rooms: hidden }) {
    // Some servers tell strangers no names.
    if (hidden !== undefined) return;
    const names = [...new Set(rooms.flatMap((room) => room.members))];
    const others = names.length - NAMED_MAX;
    // Instead of "1 others", the name itself is shown.
    const [first, second, third] = names;
    const line = $("who-is-here");
    if (others > 1) line.textContent = tn("{{first}}, {{second}}, {{third}}, and {{count}} other are here.", "{{first}}, {{second}}, {{third}}, and {{count}} others are here.", { first, second, third, count: others });
    else if (second) line.textContent = t("{{names}} are here.", { names: formatList(names) });
    else line.textContent = first ? t("{{name}} is here.", { name: first }) : t("Nobody is here yet. Be the first.");
  }
}
