// The dialog to find a room or a person, or to make a room.

import { $, element, place, walk } from "./dom.js";
import { nameOf, people } from "./people.js";
import { conversation } from "./session_state.js";
import { chat } from "./state.js";
import { counted, isName } from "./text.js";

const SHOWN_MAX = 50;

export class Finder {
  #rooms = new Map();

  // `hooks`: open(room) enters a room, and makePrivate(room) begins a private one. ask(after) requests the list of rooms from the server.
  constructor(hooks) {
    Object.assign(this, { dialog: $("finder"), field: $("finder-field"), list: $("finder-list"), hooks });
    this.field.oninput = () => this.#draw();
    $("finder-form").onsubmit = (event) => {
      event.preventDefault();
      this.list.querySelector("button")?.click();
    };
    this.dialog.onkeydown = (event) => walk(event, [this.field, ...this.list.querySelectorAll("button")]);
  }

  show() {
    const noteOf = (room) => (room.isConversation ? "conversation" : room.isLocked ? "private" : "joined");
    this.#rooms = new Map([...chat.rooms.values()].map((room) => [room.id, { title: room.title, note: noteOf(room), isOwn: true }]));
    this.field.value = "";
    this.#draw();
    this.dialog.showModal();
    this.hooks.ask();
  }

  learn(rooms, next) {
    if (!this.dialog.open) return;
    for (const { room_id: id, members, more_members: more = 0 } of rooms) {
      const count = counted(members.length + more, "person").replace("persons", "people");
      const { title = `#${id}`, note, isOwn } = this.#rooms.get(id) ?? {};
      this.#rooms.set(id, { title, note: isOwn ? `${note} · ${count}` : count });
    }
    if (next) this.hooks.ask(next);
    this.#draw();
  }

  #draw() {
    const words = this.field.value.trim().replace(/^[#@]/, "").toLowerCase();
    const typed = words.replace(/\s+/g, "-");
    const found = new Map([...this.#rooms].filter(([, { title }]) => [words, typed].some((text) => title.toLowerCase().includes(text))));
    for (const { name } of chat.session.design === "ring" ? [] : people.find(words)) {
      found.set(conversation(chat.session.name, name), { title: `@${nameOf(name)}`, note: name === chat.session.name ? "your notes" : `@${name}`, name });
    }
    // Names that begin with the text come first, and groups last.
    const rank = ({ title, name }) => `${title.toLowerCase().startsWith(words, 1) || name?.startsWith(words) ? 0 : 1}${title}`;
    const sorted = [...found].sort(([, a], [, b]) => (rank(a) < rank(b) ? -1 : 1));
    const choices = sorted.slice(0, SHOWN_MAX).map(([id, { title, note }]) => this.#choice(title, note, () => this.hooks.open(id)));
    if (isName(typed) && !this.#rooms.has(typed)) {
      choices.push(this.#choice(`Make #${typed}`, "a new room", () => this.hooks.open(typed)));
      if (chat.roster.isKept) choices.push(this.#choice(`Make #${typed} private`, "only for those you invite", () => this.hooks.makePrivate(typed)));
    }
    $("finder-note").hidden = choices.length > 0;
    place(this.list, choices);
  }

  #choice(text, note, use) {
    const choose = () => {
      this.dialog.close();
      use();
    };
    const button = element("button", { type: "button", onclick: choose }, element("b", {}, text), " ", element("small", {}, note));
    return element("li", {}, button);
  }
}
