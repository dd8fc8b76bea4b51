// People type their real name, in any script. Each form that needs a user name derives it here, and the real name becomes the display name.

import { hex } from "../session/session_state.js";
import { folded, isName } from "../text/text.js";
import { element } from "../widgets/dom.js";
import { t } from "../text/language.js";

const PROPOSAL_MS = 2000;
const DISPLAY_NAME_BYTES_MAX = 200;
const NAME_MAX = 32;

/** Whether `text` has letters whose reading depends on the language: 山田 is Yamada or Shantian, and Arabic omits its vowels. @param {string} text */
export const hasSeveralReadings = (text) => /[\p{sc=Han}\p{sc=Arabic}\p{sc=Hebrew}\p{sc=Syriac}]/u.test(text);

/** @param {string} text @returns {string | undefined} the user name, if `text` is one apart from its case and an @ */
export const asUserName = (text) => [text.trim().replace(/^@/, "").toLowerCase()].find(isName);

/**
 * The user name for `realName`. The page's server knows many scripts. Without that server, only Latin letters count.
 * @param {string} realName
 * @returns {Promise<string>} empty if no user name was found
 */
export async function proposal(realName) {
  const plain = asUserName(realName);
  if (plain || realName.trim() === "" || hasSeveralReadings(realName)) return plain ?? "";
  try {
    const answer = await fetch(`user-name/${hex(new TextEncoder().encode(realName))}`, { signal: AbortSignal.timeout(PROPOSAL_MS) });
    if (answer.ok) return (await answer.text()).trim();
  } catch {
    // The chat may be on another server by now.
  }
  // In capitals, ß is SS.
  return (folded(realName.toUpperCase()).match(/[a-z][a-z0-9]*/g) ?? []).join("-").slice(0, NAME_MAX);
}

/** @param {string} text @returns {string} Throws if `text` is no user name. */
export function checkedUserName(text) {
  const name = asUserName(text);
  if (!name) throw new Error(t("A user name has up to {{limit}} of the characters a-z, 0-9, - and _, and begins with a letter.", { limit: NAME_MAX }));
  return name;
}

/** The text of a field for a display name. Throws if it is too long. @param {HTMLInputElement} field */
export function displayNameIn(field) {
  const text = field.value.trim();
  if (new TextEncoder().encode(text).length > DISPLAY_NAME_BYTES_MAX) throw new Error(t("This name is too long: at most {{limit}} bytes.", { limit: DISPLAY_NAME_BYTES_MAX }));
  return text;
}

/** A field for a real name, and a field for the user name. The second follows the first, unless it is read-only or the user has typed there. */
export class NameFields {
  #proposed = "";
  /** @type {Promise<void> | undefined} */
  #proposing;

  /**
   * @param {HTMLInputElement} real
   * @param {HTMLInputElement} [user]
   * @param {(name: string) => Promise<string>} [free] finds a name like the proposed one that is not taken
   */
  constructor(real, user = element("input", { name: "user", autocomplete: "off", autocapitalize: "none", spellcheck: false, maxLength: NAME_MAX }), free = async (name) => name) {
    this.real = real;
    this.user = user;
    this.free = free;
    real.addEventListener("input", () => {
      this.#proposing = this.#propose();
    });
  }

  async #propose() {
    const { real, user } = this;
    const [text, follows] = [real.value, () => !user.readOnly && ["", this.#proposed].includes(user.value)];
    if (!follows()) return;
    const name = await this.free(await proposal(text));
    if (follows() && text === real.value) user.value = this.#proposed = name;
  }

  /** Rejects if a field is wrong. @returns {Promise<{name: string, realName: string}>} `realName` is empty if it equals the user name */
  async read() {
    const realName = displayNameIn(this.real);
    await (this.#proposing ?? this.#propose());
    if (realName && !this.user.value && this.user.offsetParent) {
      this.user.focus();
      throw new Error(t("Please choose a user name, with the letters a-z."));
    }
    const name = checkedUserName(this.user.value);
    return { name, realName: realName.replace(/^@/, "") === name ? "" : realName };
  }

  /** What the user has typed, without a proposal. */
  get typed() {
    return { real: this.real.value, user: this.user.value === this.#proposed ? "" : this.user.value };
  }

  set typed({ real, user }) {
    this.real.value = real;
    if (!this.user.readOnly) this.user.value = user;
    this.#proposing = this.#propose();
  }

  /** @param {string} real @param {string} [user] a user name that cannot be changed */
  reset(real, user = "") {
    this.real.value = real;
    Object.assign(this.user, { value: user, readOnly: user !== "" });
    this.#proposing = this.#propose();
  }
}

/**
 * Makes `realName` the display name of the account `name`.
 * @param {import("../widgets/dialog.js").Ask} ask
 * @param {{name: string, realName?: string, replaces?: boolean}} names `replaces`: also if the account has a display name
 * @returns {Promise<string>} a sentence if that has failed
 */
export async function saveRealName(ask, { name, realName, replaces }) {
  if (!realName) return "";
  try {
    const { people: [{ display_name: present } = {}] = [] } = await ask("PEOPLE", { names: [name] });
    if (!present || (replaces && present !== realName)) await ask("PERSON", { user: name, display_name: realName });
    return "";
  } catch (refusal) {
    return t("The display name was not saved: {{reason}}.", { reason: /** @type {{reason: string}} */ (refusal).reason });
  }
}
