// The options of a poll, as buttons with bars and names.

import { home } from "../model/home.js";
import { formatNumber, t, tn } from "../text/language.js";
import { element } from "../widgets/dom.js";
import { NUMBERS, unescaped } from "./polls.js";

export class PollView {
  #buttons;
  #rule = element("small");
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
    this.node = element("div", { className: "poll", role: "group", aria: { label: unescaped(poll.question) } }, ...this.#buttons, this.#rule, this.#uncounted);
  }

  /** @param {import("../../protocol.d.ts").Update} details @param {{me: string, mayVote: boolean, listed: (names: string[]) => string}} viewer */
  show({ reactions = [], poll: tally }, { me, mayVote, listed }) {
    const { votes = [], voters = 0, uncounted = [], closed = false } = tally ?? {};
    const choosers = this.emoji.map((option) => reactions.find(({ emoji }) => emoji === option)?.by ?? []);
    this.#own = this.emoji.filter((_, at) => choosers[at].includes(me));
    for (const [at, button] of this.#buttons.entries()) {
      Object.assign(button, { disabled: !mayVote || closed, ariaPressed: String(this.#own.includes(NUMBERS[at])) });
      button.style.setProperty("--share", `${(100 * (votes[at] ?? 0)) / (voters || 1)}%`);
      button.children[2].textContent = formatNumber(votes[at] ?? 0);
      button.children[3].textContent = listed(choosers[at].filter((name) => !uncounted.includes(name)));
    }
    const rule = this.poll.allowsSeveral ? t("Choose one or more options. Votes are not secret.") : t("Choose one option. Votes are not secret.");
    this.#rule.textContent = closed ? tn("This poll is closed. {{count}} person has voted.", "This poll is closed. {{count}} people have voted.", { count: voters }) : rule;
    this.#uncounted.textContent = uncounted.length > 0 ? t("Not counted, because only one choice is allowed: {{names}}", { names: listed(uncounted) }) : "";
  }

  /** A click on a chosen option takes the vote back. If the user has too many choices, it keeps only that option. @param {string} emoji */
  #vote(emoji) {
    const others = (/** @type {string[]} */ all) => (this.poll.allowsSeveral ? [] : all.filter((one) => one !== emoji));
    // Until the upgrade to 0.10 is finished, no vote replaces another one.
    for (const one of new Set(home.hasRules ? [] : others([...this.#own, ...this.#clicked]))) this.react(one, true);
    this.react(emoji, this.#own.includes(emoji) && others(this.#own).length === 0);
    this.#clicked = [emoji];
  }
}
