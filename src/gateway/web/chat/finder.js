// The dialog to find or create a room.

import { $, element, isComposing, place } from "./dom.js";
import { counted, isName } from "./text.js";

export class Finder {
  #rooms = new Map();

  // `open(room)` enters a room. `ask(after)` requests the list of rooms from the server.
  constructor(open, ask) {
    Object.assign(this, { dialog: $("finder"), field: $("finder-field"), list: $("finder-list"), enter: open, ask });
    this.field.oninput = () => this.#draw();
    $("finder-form").onsubmit = () => this.list.querySelector("button")?.click();
    this.dialog.onkeydown = (event) => this.#onKey(event);
    this.dialog.onclick = (event) => event.target === this.dialog && this.dialog.close();
  }

  // Opens the dialog. `joined` has the rooms and conversations of the user.
  show(joined) {
    this.#rooms = new Map(joined.map(({ id, title, isPrivate }) => [id, { title, note: isPrivate ? "private" : "joined" }]));
    this.field.value = "";
    this.#draw();
    this.dialog.showModal();
    this.ask();
  }

  learn(rooms, next) {
    if (!this.dialog.open) return;
    for (const { room_id: id, members, more_members: more = 0 } of rooms) {
      const people = counted(members.length + more, "person").replace("persons", "people");
      this.#rooms.set(id, { title: `#${id}`, note: this.#rooms.has(id) ? `joined · ${people}` : people });
    }
    if (next) this.ask(next);
    this.#draw();
  }

  #draw() {
    const typed = this.field.value.trim().replace(/^[#@]/, "").replace(/\s+/g, "-").toLowerCase();
    // Names that begin with the text come first.
    const rank = ({ title }) => `${title.slice(1).startsWith(typed) ? 0 : 1}${title}`;
    const found = [...this.#rooms].filter(([, { title }]) => title.includes(typed));
    found.sort(([, a], [, b]) => (rank(a) < rank(b) ? -1 : 1));
    const choices = found.slice(0, 50).map(([id, { title, note }]) => this.#choice(id, title, note));
    if (isName(typed) && !this.#rooms.has(typed)) choices.push(this.#choice(typed, `Make #${typed}`, "a new room"));
    $("finder-note").hidden = choices.length > 0;
    place(this.list, choices);
  }

  #choice(id, text, note) {
    const choose = () => {
      this.dialog.close();
      this.enter(id);
    };
    const button = element("button", { type: "button", onclick: choose }, element("b", {}, text), " ", element("small", {}, note));
    return element("li", {}, button);
  }

  #onKey(event) {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (!step || isComposing(event)) return;
    event.preventDefault();
    const stops = [this.field, ...this.list.querySelectorAll("button")];
    stops[(stops.indexOf(document.activeElement) + step + stops.length) % stops.length].focus();
  }
}
