// The options of a poll, as buttons with bars and names.

import { formatNumber, t } from "../text/language.js";
import { element } from "../widgets/dom.js";
import { NUMBERS, tally, unescaped } from "./polls.js";

export class PollView {
  #buttons;
  #uncounted = element("small");
  /** The emoji that the user has chosen, as far as the servers have reported. @type {string[]} */
  #own = [];
  /** The emoji of the last click, which the servers may not have reported yet. @type {string[]} */
  #clicked = [];

  /** @param {import("./polls.js").Poll} poll @param {(emoji: string, remove: boolean) => void} react */
  constructor(poll, react) {
    this.poll = poll;
    this.react = react;
    /** The reactions that are votes. */
    this.emoji = NUMBERS.slice(0, poll.options.length);
    this.#buttons = poll.options.map((option, at) =>
      element("button", { type: "button", onclick: () => this.#vote(NUMBERS[at]) }, element("span", {}, NUMBERS[at]), element("bdi", {}, unescaped(option)), element("b"), element("small")));
    const rule = poll.allowsSeveral ? t("Choose one or more options. Votes are not secret.") : t("Choose one option. Votes are not secret.");
    this.node = element("div", { className: "poll", role: "group", aria: { label: unescaped(poll.question) } }, ...this.#buttons, element("small", {}, rule), this.#uncounted);
  }

  /** @param {{emoji: string, by: string[]}[]} reactions @param {{me: string, mayVote: boolean, listed: (names: string[]) => string}} viewer */
  show(reactions, { me, mayVote, listed }) {
    const { voters, total, uncounted, own } = tally(this.poll, reactions, me);
    this.#own = own;
    for (const [at, button] of this.#buttons.entries()) {
      Object.assign(button, { disabled: !mayVote, ariaPressed: String(own.includes(NUMBERS[at])) });
      button.style.setProperty("--share", `${(100 * voters[at].length) / (total || 1)}%`);
      button.children[2].textContent = formatNumber(voters[at].length);
      button.children[3].textContent = listed(voters[at]);
    }
    this.#uncounted.textContent = uncounted.length > 0 ? t("Not counted, because only one choice is allowed: {{names}}", { names: listed(uncounted) }) : "";
  }

  /** A click on a chosen option takes the vote back. If the user has too many choices, it keeps only that option. @param {string} emoji */
  #vote(emoji) {
    const others = (/** @type {string[]} */ all) => (this.poll.allowsSeveral ? [] : all.filter((one) => one !== emoji));
    const former = new Set(others([...this.#own, ...this.#clicked]));
    for (const one of former) this.react(one, true);
    this.react(emoji, this.#own.includes(emoji) && others(this.#own).length === 0);
    this.#clicked = [emoji];
  }
}
