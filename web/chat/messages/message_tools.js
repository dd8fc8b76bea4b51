// The buttons of a message. There is one bar for a list, which moves to the message that the user points at or has focused.
// The bar has the frequent actions, and a menu has the others. A finger gets all of them in the menu.

import { editable } from "./mention_field.js";
import { shownOf } from "../text/chosen.js";
import { say, warn } from "../shell/notice.js";
import { toned } from "../text/emoji.js";
import { t, tc } from "../text/language.js";
import { withoutMentionMarks } from "../text/text.js";
import { wordsOf } from "./commands.js";
import { confirmed, menuButtons, openMenu } from "../widgets/dialog.js";
import { element, place } from "../widgets/dom.js";
import { signOf } from "./icons.js";

// The bar has the first three.
const QUICK = ["👍", "✅", "👀", "❤️", "😂", "🎉"];
const quick = () => [toned(QUICK[0]), ...QUICK.slice(1)];
const IN_BAR = ["react", "reply", "save"];

/** @param {string} text */
async function copyText(text) {
  try {
    await navigator.clipboard.writeText(text);
    say(t("The text is copied."));
  } catch {
    warn(t("The browser does not let the page copy. Select the text yourself."));
  }
}

export class Tools {
  node = element("div", { className: "tools", role: "group", aria: { label: t("Actions") } });
  /** @type {import("./message_view.js").MessageView | undefined} */
  #view;
  #buttons;
  #others;
  #quick;

  /** @param {object} hooks see timeline.js */
  constructor(hooks) {
    const button = (className, onclick) => element("button", { type: "button", className, onclick }, signOf(className));
    this.hooks = hooks;
    // The keyboard has the picker, and reaches the other buttons sooner without these.
    this.#quick = quick().slice(0, 3).map((emoji) =>
      element("button", { type: "button", className: "quick", tabIndex: -1, value: emoji, aria: { label: t("React with {{emoji}}", { emoji }) }, onclick: () => hooks.react(this.#view.message, emoji) }));
    this.#buttons = Object.fromEntries(IN_BAR.map((name) => [name, button(name)]));
    this.#others = button("others", () => this.#openMenu(this.#others, this.#items(this.#view).filter(([name]) => !IN_BAR.includes(name))));
    Object.assign(this.#others, { title: t("More"), ariaLabel: t("More") });
  }

  /** Whether the user is working with the bar, so that it must stay where it is. */
  get isInUse() {
    return this.node.querySelector(":focus-visible, .picking") !== null;
  }

  /** @param {import("./message_view.js").MessageView | undefined} view */
  show(view) {
    this.#view = view;
    const items = view ? this.#items(view, this.#buttons.react) : [];
    const buttons = items.filter(([name]) => IN_BAR.includes(name)).map(([name, label, use]) => {
      const button = this.#buttons[name];
      if (button.title !== label) Object.assign(button, { title: label, ariaLabel: label });
      button.onclick = use;
      return button;
    });
    place(this.node, [...(buttons.includes(this.#buttons.react) ? this.#quick : []), ...buttons, this.#others]);
    if (items.length === 0) this.node.remove();
    else if (this.node.parentNode !== view.node) view.node.append(this.node);
  }

  /** Offers everything for a message that was tapped. @param {import("./message_view.js").MessageView} view */
  showMenu(view) {
    const { message, node, body } = view;
    const items = this.#items(view, node);
    if (items.length === 0) return;
    const reactions = menuButtons(...quick().map((one) => ["quick", one, () => this.hooks.react(message, one)]));
    const emoji = element("div", { className: "emoji", hidden: items[0][0] !== "react" }, ...reactions);
    this.#openMenu(node, items, element("header", { className: "hint quoted", dir: "auto" }, body.innerText.slice(0, 200)), emoji);
  }

  /** @param {import("./message_view.js").MessageView} view @param {Element} [anchor] of the picker @returns {import("../widgets/dialog.js").Item[]} */
  #items({ message, room }, anchor) {
    const { hooks } = this;
    // Messages have no index in the design `ring`, and before they are committed.
    if (!message.seq || message.text === null) return [];
    const offered = hooks.offers(message);
    return [
      offered.react && ["react", t("Add a reaction"), () => hooks.pick(message, anchor)],
      offered.reply && ["reply", t("Reply in a thread"), () => hooks.reply(message)],
      offered.edit && ["edit", t("Edit"), () => hooks.edit(message)],
      offered.react && hooks.quote && ["quote", tc("verb", "Quote"), () => hooks.quote(message)],
      offered.copy && ["forward", t("Forward"), async () => (await import("./forward.js")).forward(room.id, message)],
      ...hooks.marks(message),
      ["text", t("Copy text"), () => copyText(withoutMentionMarks(shownOf(editable(wordsOf(message.text)))))],
      offered.copy && ["copy", t("Copy link"), async () => (await hooks.copy(message)) && say(t("The link is copied."))],
      offered.delete && ["delete", t("Delete"), async () => (await confirmed(t("Delete this message for everybody?"), t("Delete"))) && hooks.remove(message)],
    ].filter(Boolean);
  }

  #openMenu(anchor, items, ...above) {
    const buttons = menuButtons(...items.map(([name, text, use]) => [name, [signOf(name), text], use]));
    anchor.classList.add("picking");
    const menu = openMenu(t("Actions"), anchor, ...above, element("div", { className: "message-actions" }, ...buttons));
    menu.onclose = () => anchor.classList.remove("picking");
  }
}
