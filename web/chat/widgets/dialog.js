// Dialogs, and the forms in them. A dialog exists only while it is open.

import { element, walk } from "./dom.js";
import { closeLayer, dismiss, openLayer } from "./layers.js";
import { asSentence, language, t } from "../text/language.js";

/**
 * @typedef {import("../../protocol.d.ts").Ask} Ask A request to the servers. Rejects with {code, reason}.
 * @typedef {Node | string} Child
 */

// The fields whose text would be lost with their form. A query or a password is not worth a question.
const WORTH_KEEPING = "form[method=post] :is(textarea, input:not([type]), input[type=text], input[type=url]):not([autocomplete=one-time-code])";
/** The fields in which the user has typed since their form was last submitted. @type {WeakSet<Element>} */
export const unsaved = new WeakSet();

/** Asks before text that was typed in `node` is lost. @param {Element} node @returns {Promise<boolean> | undefined} */
function mayDiscard(node) {
  const hasText = [...node.querySelectorAll(WORTH_KEEPING)].some((field) => unsaved.has(field) && field.value.trim() !== "" && !field.form.querySelector("[aria-disabled]"));
  return hasText ? confirmed(t("Discard what you have typed?"), t("Discard"), t("Keep editing")) : undefined;
}

// A dialog of index.html may be open again by the time of this event.
const onClosed = ({ target }) => target.open || closeLayer(target);

/** Shows `dialog` as the top layer. Escape and Back close it, and so does a click beside it or on its button `.close`. @param {HTMLDialogElement} dialog */
export function showDialog(dialog) {
  const isLight = dialog.matches(".menu");
  openLayer({ node: dialog, hide: () => dialog.close(), covers: () => !isLight, isLight, mayClose: () => mayDiscard(dialog) });
  // The children fill the dialog, so only its backdrop is the target. A selection that is dragged out of it is no click there.
  let isPressedBeside = false;
  dialog.onpointerdown = ({ target }) => {
    isPressedBeside = target === dialog;
  };
  dialog.onclick = ({ target }) => {
    if (target === dialog ? isPressedBeside : target.matches(".close")) dismiss(dialog);
  };
  dialog.oninput = ({ target }) => void unsaved.add(target);
  // Android's gesture for Back arrives as this event.
  dialog.oncancel = (event) => {
    if (event.target !== dialog) return;
    event.preventDefault();
    dismiss(dialog);
  };
  dialog.addEventListener("close", onClosed);
  dialog.showModal();
}

/**
 * Builds a modal dialog, and shows it.
 * @param {string} className
 * @param {string} label
 * @param {Child[]} children
 * @returns {HTMLDialogElement}
 */
export function openDialog(className, label, ...children) {
  const dialog = element("dialog", { className: `part ${className}`, aria: { label } }, ...children);
  document.body.append(dialog);
  showDialog(dialog);
  dialog.addEventListener("close", () => dialog.remove());
  return dialog;
}

/** @type {(text: string, onclick: () => void, className?: string) => HTMLButtonElement} */
export const button = (text, onclick, className = "plain") => element("button", { type: "button", className, onclick }, text);

/**
 * Asks before a step that is hard to undo.
 * @param {string} question
 * @param {string} verb The text of the button that agrees.
 * @param {string} [refusal] The text of the other button.
 * @param {string} [style] The class of the button that agrees.
 * @param {Child[]} [parts] What is shown in the place of the plain question.
 * @returns {Promise<boolean>}
 */
export function confirmed(question, verb, refusal = t("Cancel"), style = "danger", parts = [element("p", {}, question)]) {
  const answers = element("div", { className: "buttons" }, button(refusal, () => dialog.close()), button(verb, () => dialog.close("yes"), style));
  const dialog = openDialog("question", question, element("div", {}, ...parts, answers));
  dialog.role = "alertdialog";
  return new Promise((resolve) => dialog.addEventListener("close", () => resolve(dialog.returnValue === "yes")));
}

/** @type {(error: {reason?: string, message?: string}) => string} A refusal of the servers, or an Error, as a sentence. */
const inWords = ({ reason, message }) => asSentence(reason ?? message);

/** A dialog with a title, which shows one view after the other. */
export class Sheet {
  #title = element("h2", { tabIndex: -1, dir: "auto" });
  #back = element("button", { type: "button", className: "icon", title: t("Back"), aria: { label: t("Back") } }, language.isRightToLeft ? "→" : "←");
  body = element("div", { className: "view" });
  #views = 0;

  /** @param {string} label */
  constructor(label) {
    const close = element("button", { type: "button", className: "icon", title: t("Close"), aria: { label: t("Close") } }, "×");
    this.header = element("header", {}, this.#back, this.#title, close);
    this.dialog = openDialog("sheet", label, this.header, this.body);
    close.onclick = () => dismiss(this.dialog);
  }

  /**
   * @param {string} title
   * @param {() => Child[] | Promise<Child[]>} view
   * @param {() => void} [back] Shows the view from which the user came.
   */
  async show(title, view, back) {
    const question = this.mayLeave();
    if (!question || (await question)) await this.draw(title, view, back);
  }

  /** Asks before typed text is lost with the present view. @returns {Promise<boolean> | undefined} */
  mayLeave() {
    // A form that is at work shows its result, which may be a secret that is shown only once.
    return this.body.querySelector("[aria-disabled]") ? undefined : mayDiscard(this.body);
  }

  /** Like `show`, without a question. @param {string} title @param {() => Child[] | Promise<Child[]>} view @param {() => void} [back] */
  async draw(title, view, back) {
    this.#views += 1;
    const mine = this.#views;
    this.#title.textContent = title;
    Object.assign(this.#back, { hidden: !back, onclick: () => back() });
    this.body.replaceChildren(hint(t("Loading…")));
    this.#title.focus();
    let children;
    try {
      children = await view();
    } catch (error) {
      children = [element("p", { className: "error", role: "alert" }, ...withWholeFlags(inWords(error))), button(t("Try again"), () => this.draw(title, view, back))];
    }
    if (mine !== this.#views) return;
    this.body.replaceChildren(...children);
    this.body.querySelector("[autofocus]")?.focus();
  }
}

/** @type {(text: string) => Child[]} A browser would break a line after the hyphens of a flag such as --connect. */
export const withWholeFlags = (text) => text.split(/((?<![\w/-])--[a-z][a-z-]*)/).map((part, at) => (at % 2 ? element("span", { className: "flag", dir: "ltr" }, part) : part)).filter(Boolean);

/** @type {(text: string) => HTMLElement} */
export const hint = (text) => element("p", { className: "hint" }, ...withWholeFlags(text));

/** @type {(text: string) => HTMLElement} A line for a terminal. One click selects all of it. */
export const command = (text) => element("code", { className: "command", dir: "ltr" }, ...withWholeFlags(text));

/** @type {(text: string, control: HTMLElement) => HTMLElement} */
export const labelled = (text, control) => element("label", {}, element("span", {}, text), control);

/** @type {(name: string, texts: Record<string, string>, chosen: string) => HTMLSelectElement} `texts` has the text of each value. */
export const choice = (name, texts, chosen) =>
  element("select", { name }, ...Object.entries(texts).map(([value, text]) => element("option", { value, selected: value === chosen }, text)));

/**
 * A form that says how its work went. It takes no second click while it waits.
 * @param {{name: string, verb: string, className?: string}} button What submits it.
 * @param {Child[]} children
 * @param {() => Promise<string | undefined>} work Resolves to a sentence about its success, or rejects.
 * @returns {HTMLFormElement}
 */
export function form({ name, verb, className = "plain" }, children, work) {
  const submit = element("button", { className }, verb);
  const outcome = element("p", { className: "outcome", role: "status" });
  const made = element("form", { name, method: "post" }, ...children, submit, outcome);
  made.onsubmit = async (event) => {
    event.preventDefault();
    if (submit.ariaDisabled) return;
    submit.ariaDisabled = "true";
    outcome.textContent = "";
    try {
      outcome.textContent = (await work()) ?? "";
      outcome.classList.remove("error");
      for (const field of made.elements) unsaved.delete(field);
    } catch (error) {
      outcome.replaceChildren(...withWholeFlags(inWords(error)));
      outcome.classList.add("error");
    }
    submit.ariaDisabled = null;
    if (outcome.textContent) outcome.scrollIntoView({ block: "nearest" });
  };
  made.addEventListener("input", () => outcome.classList.contains("error") && outcome.replaceChildren());
  return made;
}

/** @type {(label: string, link: string, done?: string) => HTMLFormElement} Shows a link or a token that the user passes on. */
export function copyForm(label, link, done = t("The link is copied.")) {
  const field = element("input", { name: "link", dir: "ltr", value: link, readOnly: true, autofocus: true, onfocus: () => field.select() });
  return form({ name: "copy", verb: t("Copy"), className: "primary" }, [labelled(label, field)], async () => {
    field.select();
    await navigator.clipboard.writeText(link).catch(() => Promise.reject(new Error(t("The browser refused. Copy the selected link yourself."))));
    return done;
  });
}

/** @typedef {[name: string, text: Child | Child[], use: () => unknown]} Item */

/** The buttons of a menu, which close it. @param {(Item | false)[]} items */
export const menuButtons = (...items) => items.filter((item) => item !== false).map(([name, text, use]) => {
  const made = element("button", { type: "button", name }, ...[text].flat());
  made.onclick = () => {
    made.closest("dialog").close();
    use();
  };
  return made;
});

/** Opens a menu below `anchor`, or on a phone at the lower edge. @param {string} label @param {Element} anchor @param {Child[]} parts */
export function openMenu(label, anchor, ...parts) {
  const box = anchor.getBoundingClientRect();
  return placeMenu(openDialog("menu", label, ...parts), box);
}

/** Moves the open menu `dialog` to `box`, and lets the arrow keys choose in it. @param {HTMLDialogElement} dialog @param {DOMRect} box */
export function placeMenu(dialog, { left, right, top, bottom }) {
  dialog.style.removeProperty("--offset");
  const { offsetWidth: width, offsetHeight: height } = dialog;
  const fromStart = Math.max(8, Math.min(language.isRightToLeft ? innerWidth - right : left, innerWidth - width) - 8);
  dialog.style.setProperty("--left", `${language.isRightToLeft ? innerWidth - width - fromStart : fromStart}px`);
  // Answers of the servers can make an open menu grow. It grows away from `box`, and no further than the edge of the window.
  const isBelow = bottom + height + 12 < innerHeight;
  dialog.classList.toggle("above", !isBelow);
  dialog.style.setProperty("--offset", `${isBelow ? bottom + 4 : Math.min(innerHeight - top + 4, innerHeight - height - 8)}px`);
  dialog.onkeydown = (event) => {
    if (!event.target.matches("select")) walk(event, [...dialog.querySelectorAll(":is(button, a):not([hidden])")]);
  };
  return dialog;
}
