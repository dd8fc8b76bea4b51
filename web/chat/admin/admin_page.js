// The frame of the administration: a page that fills the window, with a menu of sections. Each section has an address.
//
//   #/admin ── #/admin/people ── #/admin/people/anna
//   the menu   a section         a view within the section
//
// Each level is a layer, so Back and Escape lead one level up. A wide window shows the menu beside the section, and there both are one level.

import { teamName } from "../model/home.js";
import { changed } from "../model/state.js";
import { clearGoodNews } from "../shell/notice.js";
import { t } from "../text/language.js";
import { Sheet } from "../widgets/dialog.js";
import { $, element, icon, walk } from "../widgets/dom.js";
import { closeLayer, dismiss, openLayer, setLayerAddress } from "../widgets/layers.js";

/** @typedef {{name: string, title: string, sign: string}} Section `sign` names a symbol of index.html */

// As in admin.css: the menu has no room beside the section.
const PHONE = matchMedia("(max-width: 44rem)");

export class AdminPage extends Sheet {
  #menu = element("nav", { aria: { label: t("Administration") } });
  /** The address of the section that is shown. */
  #hash = "";
  #showFirst;

  /** @param {Section[]} sections @param {(name: string) => void} choose */
  constructor(sections, choose) {
    super(t("Administration"));
    const leave = element("button", { type: "button", name: "chat", onclick: () => dismiss(this.dialog) }, icon("down"), t("Back to the chat"));
    const items = sections.map(({ name, title, sign }) => element("button", { type: "button", name, onclick: () => choose(name) }, icon(sign), title));
    this.#menu.append(leave, element("h1", {}, t("Administration"), element("small", { id: "admin-team-name", dir: "auto" }, teamName())), ...items);
    this.#menu.onkeydown = (event) => walk(event, [leave, ...items]);
    this.#showFirst = () => choose(sections[0].name);
    PHONE.onchange = () => this.dialog.open && this.dialog.matches(".at-menu") && this.showMenu();
    this.dialog.id = "admin";
    this.dialog.prepend(this.#menu);
    // The page covers the chat, but an outage or a call must not go unseen.
    this.body.before($("notice"));
    this.dialog.append($("ringing"));
    const guests = [$("notice"), $("ringing")];
    this.dialog.addEventListener("close", () => {
      $("talk").firstElementChild?.after(guests[0]);
      document.body.append(guests[1]);
      for (const node of [this.body, this.header]) closeLayer(node);
      changed();
    });
    changed();
  }

  /** A phone shows the menu alone. A wider window shows the first section beside it. */
  showMenu() {
    this.dialog.classList.add("at-menu");
    setLayerAddress(this.dialog, "#/admin");
    if (PHONE.matches) /** @type {HTMLElement} */ (this.#menu.querySelector("[aria-current]") ?? this.#menu.firstChild).focus();
    else this.#showFirst();
  }

  /** @param {Section} section @param {Parameters<Sheet["show"]>[1]} view */
  async showSection({ name, title }, view) {
    const question = this.mayLeave();
    if (question && !(await question)) return;
    clearGoodNews();
    this.#hash = "";
    closeLayer(this.body);
    this.#hash = `#/admin/${name}`;
    for (const item of this.#menu.querySelectorAll("button")) item.ariaCurrent = item.name === name ? "page" : null;
    const focused = document.activeElement;
    if (PHONE.matches) this.#openLevel(this.header, this.#hash, () => this.showMenu());
    else for (const node of [this.dialog, this.header]) setLayerAddress(node, this.#hash);
    this.dialog.classList.remove("at-menu");
    this.dialog.classList.add("at-section");
    this.draw(title, view, () => {
      // The window may have been wide when the section was chosen.
      this.#openLevel(this.header, this.#hash, () => this.showMenu());
      dismiss(this.header);
    });
    // A user of the keyboard stays in the menu.
    if (!PHONE.matches && focused instanceof HTMLElement && this.#menu.contains(focused)) focused.focus();
  }

  /** Shows a view within the section. @param {string} title @param {Parameters<Sheet["show"]>[1]} view @param {() => void} [back] @param {string} [path] of its address, below the section */
  async show(title, view, back, path) {
    const question = this.mayLeave();
    if (question && !(await question)) return;
    clearGoodNews();
    this.#openLevel(this.body, path ? `${this.#hash}/${path}` : this.#hash, () => this.#hash && back?.());
    this.dialog.classList.remove("at-section");
    await this.draw(title, view, () => dismiss(this.body));
  }

  /** @param {HTMLElement} node stands for the level @param {string} hash @param {() => unknown} goUp */
  #openLevel(node, hash, goUp) {
    const hide = () => {
      if (!this.dialog.open) return;
      // The user has agreed to lose what was typed.
      this.body.replaceChildren();
      goUp();
    };
    openLayer({ node, hash, hide, mayClose: () => this.mayLeave() });
  }
}
