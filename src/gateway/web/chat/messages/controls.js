// The buttons and menus of a bot's message. They take the place of the lines that have their labels.

import { ask } from "../model/state.js";
import { confirmed } from "../widgets/dialog.js";
import { element } from "../widgets/dom.js";
import { showWords } from "./words.js";

/**
 * @typedef {object} Control As in src/domain/content/controls.rs.
 * @property {string} id
 * @property {string} [group]
 * @property {string} label
 * @property {string} [value]
 * @property {{label: string, value: string}[]} [options]
 * @property {string} [style]
 * @property {{title: string, text: string, yes: string, no: string, style?: string}} [confirm]
 * @property {number} [line]
 * @typedef {{room: string, index: number, me: string}} Place
 */

/** Sends one click, and says in `status` why it has failed. @param {Control} control @param {string | undefined} value @param {Place} place @param {HTMLElement} status */
async function send({ id, group, confirm }, value, { room, index }, status) {
  const question = confirm && `${confirm.title}\n${confirm.text}`.trim();
  if (confirm && !(await confirmed(question || "Are you sure?", confirm.yes || "Yes", confirm.no || "Cancel", confirm.style ?? "primary"))) return false;
  status.textContent = "";
  return ask("COMMAND", { kind: "click", index, id, group, value }, room).then(() => true, (/** @type {{code: string, reason: string}} */ { code, reason }) => {
    status.textContent = code === "NOT_FOUND" ? "This action is no longer available." : `No answer: ${reason.replace(/\.$/, "")}.`;
    return false;
  });
}

/** @param {Control} control @param {(value?: string) => Promise<boolean>} choose */
function menuOf({ label, value, options = [] }, choose) {
  const items = options.map((option) => element("option", {}, option.label));
  const menu = element("select", { ariaLabel: label }, element("option", { disabled: true }, label), ...items);
  let [sent, isBrowsing, timer] = [options.findIndex((option) => option.value === value) + 1, false, 0];
  menu.selectedIndex = sent;
  const commit = async () => {
    const chosen = menu.selectedIndex;
    if (chosen !== sent && (await choose(options[chosen - 1]?.value))) sent = chosen;
    menu.selectedIndex = sent;
  };
  // Arrow keys and letters change a closed menu at each step. Only Enter sends such a choice.
  const browse = (/** @type {KeyboardEvent} */ { key }) => {
    isBrowsing = key !== "Enter";
    clearTimeout(timer);
    timer = setTimeout(() => (isBrowsing = false));
  };
  menu.onkeydown = (event) => {
    if (event.key === "Enter" && menu.selectedIndex !== sent) {
      event.preventDefault();
      commit();
    }
    browse(event);
  };
  menu.onkeypress = browse;
  menu.onchange = () => isBrowsing || commit();
  menu.onblur = () => {
    if (!menu.ariaBusy) menu.selectedIndex = sent;
  };
  return menu;
}

/** @param {Control[]} controls @param {Place} place */
function rowOf(controls, place) {
  const status = element("small", { role: "status" });
  const nodes = controls.map((control) => {
    /** @type {(value?: string) => Promise<boolean>} */
    const choose = async (value) => {
      if (node.ariaBusy) return false;
      node.ariaBusy = "true";
      const isSent = await send(control, value, place, status);
      node.ariaBusy = null;
      return isSent;
    };
    // A double click counts once.
    const onclick = (/** @type {MouseEvent} */ { detail }) => detail > 1 || choose(control.value);
    const node = control.options ? menuOf(control, choose) : element("button", { type: "button", className: control.style ?? "", onclick }, control.label);
    node.name = JSON.stringify([control.group, control.id]);
    return node;
  });
  return element("div", { className: "controls" }, ...nodes, status);
}

/** Fills `body` with `words` and `controls`. @param {HTMLElement} body @param {string} words @param {Control[]} controls @param {Place} place @param {number} length */
export function showWithControls(body, words, controls, place, length) {
  const [lines, focused] = [words.split("\n"), body.querySelector(".controls :focus")?.getAttribute("name")];
  const lineOf = (/** @type {Control} */ { line = lines.length }) => Math.min(line, lines.length);
  let [next, left] = [0, length];
  body.classList.remove("large");
  body.replaceChildren();
  for (const line of [...new Set([...controls.map(lineOf), lines.length])].sort((a, b) => a - b)) {
    const [text, row] = [lines.slice(next, line).join("\n"), controls.filter((control) => lineOf(control) === line)];
    if (text.trim()) showWords(body.appendChild(element("div")), text, place.me, left);
    [next, left] = [line + 1, left - text.length];
    // A control is not shown without the words that it belongs to.
    if (left < 0) break;
    if (row.length > 0) body.append(rowOf(row, place));
  }
  const same = [...body.querySelectorAll(".controls [name]")].find((node) => node.getAttribute("name") === focused);
  if (same instanceof HTMLElement) same.focus({ preventScroll: true });
}
