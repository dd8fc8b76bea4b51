// The form before the chat. It asks a guest for a name, a member for name and password, and an invited user for a new password.

import { linkIn } from "../messages/jump.js";
import { teamName } from "../model/home.js";
import { askStatus } from "../session/dial.js";
import { $, facts } from "../widgets/dom.js";
import { isName } from "../text/text.js";
import { offerSignOn } from "./sign_on.js";

const NAMED_MAX = 3;
const PASSWORD_MIN = 8;

export class Welcome {
  // The invitation for which a password is chosen now.
  #invitation;
  // Whether it is one for many, so that the user chooses the name, too.
  #isOpen = false;

  // `submit(name, password, chosen)` begins a session; `chosen` is a new password, if `password` is an invitation.
  constructor(submit) {
    $("use-password").onclick = () => this.#ask("password");
    $("welcome-form").onsubmit = (event) => {
      event.preventDefault();
      const password = this.#invitation ?? ($("password").value || undefined);
      const typed = $("name").value.trim();
      const name = typed.toLowerCase();
      const chosen = this.#invitation && $("new-password").value;
      // An account of the first release may have any name, and a login may name an e-mail address: the servers know.
      if (typed.includes("@") && !password) this.#ask("password");
      else if (!isName(name) && (!password || this.#invitation)) this.#refuse("A name has up to 32 letters, digits, - and _, and begins with a letter.");
      else if (this.#invitation && [...chosen].length < PASSWORD_MIN) this.#refuse(`A password has at least ${PASSWORD_MIN} characters.`);
      else if (this.#invitation && chosen !== $("new-again").value) this.#refuse("The two passwords differ.");
      else {
        $("join").disabled = true;
        $("welcome-error").textContent = "";
        submit(isName(name) ? name : typed, password, chosen);
      }
    };
  }

  // Shows the form. If a session ended, also shows the reason.
  show({ name = "", code, reason = "" }) {
    if (code === "CHOOSE_PASSWORD") {
      this.invite({ name, code: $("password").value });
      return;
    }
    const wasRefused = code === "PASSWORD_NEEDED" || code === "WRONG_PASSWORD";
    if (wasRefused) this.#invitation = undefined;
    $("name").value = name;
    if (this.#invitation) this.#ask("new");
    else if (wasRefused || facts.guests === "no" || $("password").value) this.#ask("password");
    else this.#ask("name");
    // The form itself says that a password is needed.
    this.#refuse(code === "PASSWORD_NEEDED" && facts.guests === "no" && !reason.startsWith("Your") ? "" : reason);
  }

  // Lets `name` choose a password with the invitation `code`.
  invite({ name, code }) {
    this.#invitation = code;
    this.#isOpen = !name;
    $("password").value = "";
    this.show({ name });
  }

  // Whether the form is open for the login of `name`, or of nobody yet.
  waitsFor(name) {
    return !$("welcome").hidden && !$("join").disabled && !this.#invitation && ["", name].includes($("name").value);
  }

  hide() {
    $("welcome").hidden = true;
    this.#invitation = undefined;
    for (const id of ["password", "new-password", "new-again"]) $(id).value = "";
  }

  #refuse(reason) {
    // The account may belong to another site.
    const [, words = reason, url] = /^(the account .*; log in at )(https?:\/\/\S+)$/.exec(reason) ?? [];
    $("welcome-error").textContent = words.charAt(0).toUpperCase() + words.slice(1);
    if (url) $("welcome-error").append(Object.assign(document.createElement("a"), { href: url + (linkIn(location.hash)?.stamp ? location.hash : ""), textContent: url }));
  }

  // Shows the fields for `what`: "name", "password" or "new". Password managers ignore the disabled ones.
  #ask(what) {
    $("welcome").hidden = false;
    $("welcome").dataset.asks = what;
    $("password-part").hidden = $("password").disabled = what !== "password";
    $("new-part").hidden = $("new-password").disabled = $("new-again").disabled = what !== "new";
    $("password").required = what === "password" && facts.guests === "no";
    $("name").readOnly = what === "new" && !this.#isOpen;
    $("welcome-title").textContent = teamName();
    $("use-password").hidden = true;
    $("join").disabled = false;
    $("join").textContent = { name: "Join", password: "Log in", new: "Set password and join" }[what];
    $("name").labels[0].textContent = what === "password" ? "Your user name or e-mail address" : "Your name";
    const says = { name: "Type a name and start to talk.", password: "Log in to talk with your team.", new: "Welcome! Choose a password." };
    $("who-is-here").textContent = what === "new" && this.#isOpen ? "Welcome! Choose a short user name, such as anna, and a password." : says[what];
    const field = { name: "name", password: $("name").value ? "password" : "name", new: this.#isOpen ? "name" : "new-password" }[what];
    $(field).focus();
    offerSignOn($("name").readOnly ? [$("name").value, this.#invitation] : undefined);
    if (what === "name") askStatus((status) => $("welcome").dataset.asks === "name" && this.#showWhoIsHere(status));
  }

  #showWhoIsHere({ design, rooms = [], hidden_rooms: hidden }) {
    // The design `ring` has no accounts.
    $("use-password").hidden = design === "ring";
    // Some servers tell strangers no names.
    if (hidden !== undefined) return;
    const names = [...new Set(rooms.flatMap((room) => room.members))];
    const others = names.length - NAMED_MAX;
    // Instead of "1 others", the name itself is shown.
    const named = others > 1 ? [...names.slice(0, NAMED_MAX), `${others} others`] : names;
    const list = new Intl.ListFormat("en").format(named);
    $("who-is-here").textContent = names.length === 0 ? "Nobody is here yet. Be the first." : `${list} ${names.length === 1 ? "is" : "are"} here.`;
  }
}
