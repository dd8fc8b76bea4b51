// A row of a list or of the search results: a line that leads to a message, the buttons for it, and the message.

import { button } from "../widgets/dialog.js";
import { element, icon } from "../widgets/dom.js";

/**
 * @typedef {[sign: string, label: string, use: (button: HTMLElement) => unknown]} Action `sign` names a symbol of index.html
 * @typedef {{label: string, open: () => void, href?: string, badge?: string | false, actions?: (Action | false)[]}} Head
 */

/** @param {Action} action */
export function actionButton([sign, label, use]) {
  const made = element("button", { type: "button", name: sign, title: label, aria: { label } }, icon(sign));
  made.onclick = () => use(made);
  return made;
}

/** A link that the browser follows only into another tab. @param {Head} head */
function jumpLink({ label, href, open }) {
  /** @param {MouseEvent} click */
  const onclick = (click) => {
    if (click.ctrlKey || click.metaKey || click.shiftKey) return;
    click.preventDefault();
    open();
  };
  return element("a", { className: "jump", href, onclick }, label);
}

/** A click anywhere on the row calls `open`. @param {Head} head @param {Node | string} body */
export function entry(head, body) {
  const { label, open, href, badge, actions = [] } = head;
  const buttons = actions.filter((action) => action !== false).map(actionButton);
  const line = element("p", {}, href ? jumpLink(head) : button(label, open, "jump"), badge ? element("span", { className: "badge" }, badge) : "", ...buttons);
  /** @param {MouseEvent} click */
  const onclick = ({ target }) => {
    if (target instanceof Element && target.isConnected && !target.closest("a, button, video, audio, [data-person]") && getSelection()?.type !== "Range") open();
  };
  return element("li", { className: "entry", onclick }, line, body);
}
