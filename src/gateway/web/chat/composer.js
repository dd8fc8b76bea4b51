// The field where the user writes: Enter sends, Shift+Enter starts a new line, Tab completes a name. Drafts are stored as they are typed.

import { isComposing } from "./dom.js";
import { keepForUser, ofUser, pairs } from "./memory.js";

const LINES_MAX = 12;

export class Composer {
  // `say(text)` returns whether it accepted the text. `names()` returns the names that Tab completes.
  constructor(form, field, say, names) {
    Object.assign(this, { field, say, names, room: "", user: "" });
    form.onsubmit = (event) => {
      event.preventDefault();
      this.#send();
    };
    field.oninput = () => this.#changed();
    field.onkeydown = (event) => this.#onKey(event);
  }

  // Shows the draft for a room.
  open({ id, me, title }) {
    if (id === this.room && me === this.user) return;
    Object.assign(this, { room: id, user: me });
    this.field.value = pairs(ofUser(me).drafts).get(id) ?? "";
    this.field.placeholder = `Message ${title}`;
    this.field.ariaLabel = `Message to ${title}`;
    this.#resize();
  }

  close() {
    Object.assign(this, { room: "", user: "" });
    this.field.value = "";
  }

  #send() {
    const text = this.field.value.trimEnd();
    const { room } = this;
    // A command may open another room.
    if (text.trim() !== "" && this.say(text)) this.#clear(room);
    this.#changed();
    this.field.focus();
  }

  #clear(room) {
    this.#keep(room, "");
    if (room === this.room) this.field.value = "";
  }

  #changed() {
    this.#resize();
    this.#keep(this.room, this.field.value);
  }

  #resize() {
    this.field.rows = Math.min(this.field.value.split("\n").length, LINES_MAX);
  }

  #keep(room, text) {
    const drafts = pairs(ofUser(this.user).drafts).set(room, text);
    keepForUser(this.user, { drafts: [...drafts].filter(([, draft]) => draft !== "") });
  }

  #onKey(event) {
    if (isComposing(event)) return;
    // On a phone, Enter starts a new line, and the button sends.
    const sends = event.key === "Enter" && !event.shiftKey;
    if (sends && matchMedia("(pointer: fine), (hover: hover)").matches) {
      event.preventDefault();
      this.#send();
    }
    if (event.key === "Tab" && !event.shiftKey && this.#complete()) event.preventDefault();
  }

  // Completes the name before the cursor. Returns false if there is none: Tab then moves the focus as usual.
  #complete() {
    const { field } = this;
    const before = field.value.slice(0, field.selectionStart);
    const begun = /(?:^|\s)@([\w-]*)$/.exec(before)?.[1].toLowerCase();
    const name = begun && this.names().find((name) => name.startsWith(begun) && name !== begun);
    if (!name) return false;
    field.setRangeText(`${name} `, before.length - begun.length, before.length, "end");
    this.#changed();
    return true;
  }
}
