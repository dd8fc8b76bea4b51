// The buttons and menus of a bot's message. They take the place of the lines that have their labels.

import { ask, chat } from "../model/state.js";
import { warn } from "../shell/notice.js";
import { labelledLink } from "../text/formatted.js";
import { urlOf } from "../text/links.js";
import { t } from "../text/language.js";
import { confirmed } from "../widgets/dialog.js";
import { element } from "../widgets/dom.js";
import { expectReply } from "./bot_commands.js";
import { showWords } from "./words.js";

/**
 * @typedef {import("../../protocol.d.ts").Control} Control
 * @typedef {import("../../protocol.d.ts").Confirmation} Confirmation
 * @typedef {{control: Control, node: HTMLElement}} Drawn
 */

const OUTDATED = t("Nothing was sent, because the message has changed meanwhile. Look at it again.");

/** Equal for a control that an edit has at most moved. @param {Control} control */
const keyOf = (control) => JSON.stringify({ ...control, line: undefined });

/** @param {Confirmation} confirmation @param {string} me */
function isAgreed({ title, text, yes, no, style = "primary" }, me) {
  const [heading, body] = [title || t("Are you sure?"), element("div", { className: "body", dir: "auto" })];
  showWords(body, text, me, text.length);
  return confirmed(`${heading} ${body.textContent}`, yes || t("Yes"), no || t("Cancel"), style, [element("h2", { dir: "auto" }, heading), body]);
}

/** Its first option is the label, which clears the choice. @param {Control} control @param {(value: string) => Promise<boolean>} choose */
function menuOf({ label, value, options = [] }, choose) {
  const items = options.map((option) => element("option", { value: option.value }, option.label));
  const menu = element("select", { ariaLabel: label }, element("option", { value: "" }, label), ...items);
  let [sent, isBrowsing, timer] = [options.findIndex((option) => option.value === value) + 1, false, 0];
  menu.selectedIndex = sent;
  const commit = async () => {
    const former = sent;
    sent = menu.selectedIndex;
    if (sent > 0 && sent !== former && !(await choose(menu.value))) menu.selectedIndex = sent = former;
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
    menu.selectedIndex = sent;
  };
  return menu;
}

/** The controls of one message. A control that an edit leaves unchanged keeps its element, and so its choice and its pending click. */
export class Controls {
  /** @type {Drawn[]} */
  #drawn = [];
  #status = element("small", { role: "status" });

  /** @param {{room: string, index: number, me: string}} place */
  constructor(place) {
    this.place = place;
  }

  /** Fills `body` with `words` and `controls`. @param {HTMLElement} body @param {string} words @param {Control[]} controls @param {number} length */
  show(body, words, controls, length) {
    const [lines, former] = [words.split("\n"), this.#drawn];
    const focused = former.find(({ node }) => node === document.activeElement);
    const unused = new Map(former.map(({ control, node }) => [keyOf(control), node]));
    this.#drawn = controls.map((control) => {
      const node = unused.get(keyOf(control)) ?? this.#build(control);
      unused.delete(keyOf(control));
      node.toggleAttribute("disabled", !control.url && chat.rooms.get(this.place.room)?.isArchived === true);
      return { control, node };
    });
    const lineOf = (/** @type {Control} */ { line = lines.length }) => Math.min(line, lines.length);
    let [next, left] = [0, length];
    body.classList.remove("large");
    body.replaceChildren();
    for (const line of [...new Set([...controls.map(lineOf), lines.length])].sort((a, b) => a - b)) {
      const [text, row] = [lines.slice(next, line).join("\n"), this.#drawn.filter(({ control }) => lineOf(control) === line)];
      if (text.trim()) showWords(body.appendChild(element("div")), text, this.place.me, left);
      [next, left] = [line + 1, left - text.length];
      // A control is not shown without the words that it belongs to.
      if (left < 0) break;
      if (row.length > 0) body.append(element("div", { className: "controls" }, ...row.map(({ node }) => node)));
    }
    if (focused) this.#focus(focused);
  }

  /** Focuses a control, or the one that has replaced it. @param {Drawn} drawn */
  #focus({ control: { id, group }, node }) {
    const present = node.isConnected ? node : this.#drawn.find(({ control }) => control.id === id && control.group === group)?.node;
    present?.focus({ preventScroll: true });
  }

  /** @param {Control} control @returns {HTMLElement} */
  #build(control) {
    const [url, className] = [control.url && urlOf(control.url), control.style ?? ""];
    if (control.url) return url ? Object.assign(labelledLink(url, [control.label]), { className }) : element("span", {}, control.label);
    /** @type {(value?: string) => Promise<boolean>} */
    const choose = async (value) => {
      node.ariaBusy = "true";
      const stands = await this.#send({ control, node }, value);
      node.ariaBusy = null;
      return stands;
    };
    /** A double click counts once. @type {(event: MouseEvent) => unknown} */
    const onclick = ({ detail }) => detail > 1 || node.ariaBusy || choose(control.value);
    const node = control.options ? menuOf(control, choose) : element("button", { type: "button", className, onclick }, control.label);
    return node;
  }

  /** Sends one click, or says why not. @param {Drawn} drawn @param {string} [value] @returns {Promise<boolean>} whether a menu keeps the choice */
  async #send(drawn, value) {
    const [{ control: { id, group, confirm }, node }, { room, index, me }] = [drawn, this.place];
    if (confirm) {
      const isWanted = await isAgreed(confirm, me);
      this.#focus(drawn);
      if (!isWanted) return false;
    }
    if (!node.isConnected) {
      warn(OUTDATED);
      return false;
    }
    const menus = this.#drawn.flatMap(({ control, node: menu }) => (menu instanceof HTMLSelectElement ? [{ id: control.id, group: control.group, value: menu.value }] : []));
    this.#report(node, "");
    expectReply(`=${index}`);
    return ask("COMMAND", { kind: "click", index, id, group, value, menus }, room).then(() => true, (/** @type {{code: string, reason: string}} */ { code, reason }) => {
      const sentence = t("No answer: {{reason}}.", { reason });
      if (code === "NOT_FOUND") warn(OUTDATED);
      else if (node.isConnected) this.#report(node, sentence);
      else warn(sentence);
      // Many bots never answer a menu, and read its choice from the click on a button.
      return code === "CHANGE_REFUSED";
    });
  }

  /** Shows `text` in the row of `node`. @param {HTMLElement} node @param {string} text */
  #report({ parentElement: row }, text) {
    if (this.#status.parentElement !== row) row?.append(this.#status);
    this.#status.textContent = text;
  }
}
