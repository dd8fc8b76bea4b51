// The directory: the dialog to find a room or a person, or to make a room.

import { askDirectory, isArchived, labelOf, sizeOf } from "../model/directory.js";
import { showDialog } from "../widgets/dialog.js";
import { $, element, place, walk } from "../widgets/dom.js";
import { faceOf } from "../widgets/faces.js";
import { markOf, nameOf, people } from "../model/people.js";
import { conversation, partner } from "../session/session_state.js";
import { chat } from "../model/state.js";
import { language, t, tc, tn } from "../text/language.js";
import { folded, isName, spellings } from "../text/text.js";

const PAGE = 50;
// A shorter text is near to too many names.
const NEAR_MIN = 4;

// Whether `text` begins with `typed`, except for one letter that is missing, added, wrong, or swapped with the next.
function isNear(text, typed) {
  const at = typed.split("").findIndex((letter, index) => letter !== text[index]);
  const [rest, wrong] = [text.slice(at), typed.slice(at)];
  const mended = [rest[0] + wrong, wrong.slice(1), rest[0] + wrong.slice(1), wrong[1] + wrong[0] + wrong.slice(2)];
  return typed.length >= NEAR_MIN && mended.some((one) => rest.startsWith(one));
}

// How well an item matches: 0 is exactly, and -1 not at all.
function rankOf({ names, id = "", description = "" }, words) {
  const plain = (text) => folded(text).replace(/[\s-]+/g, " ");
  const typed = plain(words);
  const tests = [(text) => text === typed, (text) => text.startsWith(typed), (text) => text.includes(typed), (text) => isNear(text, typed)];
  // Another spelling may be another name, so it is never the exact match.
  return [...tests.map((test, rank) => (rank === 0 ? names : names.flatMap(spellings)).map(plain).some(test)), plain(`${description} ${id}`).includes(typed)].indexOf(true);
}

export class Finder {
  // By id: {title, names, note, description, isArchived}.
  #rooms = new Map();
  #nodes = new Map();
  #most = PAGE;
  #next;
  #searching;
  #isMaking = false;
  // The text at which the user has pressed Enter, while that waits for the servers. Further letters are meant for the room.
  #submitted;

  // `hooks`: open(room, typedAhead) enters a room, and makePrivate(title) begins a private one. choosePeople() begins a group.
  // ask(after) requests the rooms of a server without a directory.
  constructor(hooks) {
    Object.assign(this, { dialog: $("finder"), field: $("finder-field"), list: $("finder-list"), hooks });
    this.field.oninput = () => {
      if (this.#submitted !== undefined && this.field.value.startsWith(this.#submitted)) return;
      this.#submitted = undefined;
      this.#search();
    };
    $("finder-more").onclick = () => this.#search(this.#most + PAGE, this.#next);
    $("finder-several").onclick = () => this.#leave("choosePeople");
    $("finder-form").onsubmit = async (event) => {
      event.preventDefault();
      if (this.#submitted !== undefined) return;
      this.#submitted = this.field.value;
      // Enter must not make a room that the servers are about to find.
      if (chat.session.isOnline) await this.#searching;
      if (this.dialog.open && this.#submitted !== undefined) this.list.querySelector("button")?.click();
      if (!this.#isMaking) this.#submitted = undefined;
    };
    this.dialog.onkeydown = (event) => walk(event, [this.field, ...this.dialog.querySelectorAll("button:not([hidden])")]);
  }

  show() {
    this.#rooms.clear();
    this.#nodes.clear();
    [this.#isMaking, this.#submitted] = [false, undefined];
    for (const { id, listing } of chat.rooms.values()) this.#add({ ...listing, room_id: id });
    this.field.value = "";
    showDialog(this.dialog);
    this.#search();
    if (!chat.session.hasMembers) this.hooks.ask();
  }

  // Takes a page of STATUS, which counts the users who are in a room now.
  learn(rooms, next) {
    if (!this.dialog.open) return;
    for (const { room_id, members, more_members: more = 0 } of rooms) {
      this.#add({ ...chat.rooms.get(room_id)?.listing, room_id }, tn("{{count}} person", "{{count}} people", { count: members.length + more }));
    }
    if (next) this.hooks.ask(next);
    this.#draw();
  }

  #add(entry, count = chat.session.hasMembers && sizeOf(entry)) {
    const { room_id: id, description } = entry;
    const own = chat.rooms.get(id);
    const notes = own?.isConversation ? [t("conversation")] : [isArchived(entry) && tc("room", "archived"), entry.private && tc("room", "private"), own && !own.isVisited && tc("room", "joined"), count];
    const names = own?.isConversation ? [own.label] : [labelOf(id)];
    const note = notes.filter(Boolean).join(" · ");
    this.#rooms.set(id, { title: own?.title ?? `#${labelOf(id)}`, names, ...(!own?.isConversation && { id }), note, description, isArchived: isArchived(entry) });
  }

  get #words() {
    return (this.#submitted ?? this.field.value).trim().replace(/^[#@]/, "");
  }

  #search(most = PAGE, after = undefined) {
    const words = this.#words;
    [this.#most, this.#next] = [most, undefined];
    $("finder-error").textContent = "";
    this.#draw();
    if (!chat.session.hasMembers) return;
    this.#searching = Promise.all([askDirectory(words, after).catch(() => ({ rooms: [] })), people.search(words)]).then(([{ rooms, next }]) => {
      for (const entry of rooms) this.#add(entry);
      if (words === this.#words && (after || most === PAGE)) this.#next = next;
      this.#draw();
    });
  }

  #draw() {
    const [words, me] = [this.#words, chat.session.name];
    const all = new Map(this.#rooms);
    for (const { name } of chat.session.design === "ring" ? [] : people.find(words)) {
      all.set(conversation(me, name), { title: `@${nameOf(name)}`, names: [name, nameOf(name)], note: name === me ? t("reminders and notes") : [`@${name}`, markOf(name)].filter(Boolean).join(" · ") });
    }
    const found = [...all].map(([id, item]) => ({ id, ...item, rank: rankOf(item, words) })).filter(({ rank }) => rank >= 0);
    // Among equal matches: rooms, archived rooms, people, groups.
    const kindOf = (item) => (item.isArchived ? 1 : { "#": 0, "@": 2 }[item.title[0]] ?? 3);
    found.sort((a, b) => a.rank - b.rank || kindOf(a) - kindOf(b) || a.title.localeCompare(b.title, language.locale));
    const choices = found.slice(0, this.#most).map((item) => this.#choice(item, () => this.#leave("open", item.id)));
    const hasTitles = chat.session.hasMembers && chat.role !== "guest";
    const title = hasTitles ? words : words.toLowerCase().replace(/\s+/g, "-");
    const isFree = !found.some((item) => item.rank === 0 && kindOf(item) < 2);
    if (isFree && !people.isRestricted && (hasTitles ? title : isName(title))) {
      const room = `#${title}`;
      choices.push(this.#choice({ key: "#public", title: t("Make {{room}}", { room }), note: t("a new public room") }, () => (hasTitles ? this.#make(title) : this.#leave("open", title))));
      const secret = { key: "#private", title: tc("new room", "Make {{room}} private", { room }), note: t("for those you invite, and admins") };
      if (chat.roster.isKept && chat.role !== "guest") choices.push(this.#choice(secret, () => this.#leave("makePrivate", title)));
    }
    $("finder-several").hidden = !chat.roster.isKept || words !== "";
    $("finder-note").hidden = choices.length > 0;
    $("finder-note").textContent = people.isRestricted ? t("Nothing was found.") : t("A name has letters, digits, - and _, and begins with a letter.");
    $("finder-more").hidden = !this.#next && found.length <= this.#most;
    place(this.list, choices);
  }

  #leave(hook, room) {
    const typedAhead = this.#submitted === undefined ? "" : this.field.value.slice(this.#submitted.length);
    this.dialog.close();
    this.hooks[hook](room, typedAhead);
  }

  // The dialog stays until the room exists. Otherwise the user's next words would go to the former room.
  async #make(title) {
    if (this.#isMaking) return;
    this.#isMaking = true;
    try {
      const id = await chat.roster.make(title, false);
      if (this.dialog.open) this.#leave("open", id);
    } catch ({ reason }) {
      $("finder-error").textContent = t("The room was not made: {{reason}}.", { reason });
    }
    [this.#isMaking, this.#submitted] = [false, undefined];
  }

  // A row stays the same element, so that an answer takes neither the focus nor a click from it.
  #choice({ id, key = id, title, note, description = "" }, use) {
    if (!this.#nodes.has(key)) {
      const person = id && partner(id, chat.session.name);
      this.#nodes.set(key, element("li", {}, element("button", { type: "button" }, element("b"), " ", element("small"), element("bdi"), person ? faceOf(person) : "")));
    }
    const button = this.#nodes.get(key).firstChild;
    for (const [at, text] of [title, note, description].entries()) button.children[at].textContent = text;
    button.onclick = use;
    return button.parentNode;
  }
}
