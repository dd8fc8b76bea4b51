// The view in which an admin or a moderator sets who reads and writes in a room.

import { choice, confirmed, form, hint, labelled } from "./dialog.js";
import { element } from "./dom.js";

/** @typedef {import("./admin.js").Administration} Administration */

// By the changes of ACCOUNT `access`.
const READERS = { public: "Public: everybody", private: "Private: invited people" };
const WRITERS = { open: "Everybody who can read", read_only: "Read-only: invited people", archived: "Archived: nobody" };

/**
 * @param {Administration} admin
 * @param {string} name
 */
export async function roomView(admin, name) {
  const [{ rooms: [room = {}] = [] }, people] = await Promise.all([admin.ask("ROOMS", undefined, name), admin.all("people", "PEOPLE")]);
  const change = (what) => admin.ask("ACCOUNT", { kind: "access", room: name, change: what });
  const invited = new Invited(admin, name, people, change);
  for (const user of room.invited ?? []) invited.show(user);
  const questions = {
    public: `Make #${name} public? Everybody can then read all its messages, also the earlier ones.`,
    private: `Make #${name} private? People who are not invited have to leave it.`,
    archived: `Archive #${name}? Nobody can write there until you open it again.`,
  };
  const setting = (kind, label, texts, first) => {
    const select = choice(kind, texts, first);
    let saved = first;
    return form({ name: kind, verb: "Save" }, [labelled(label, select)], async () => {
      const { value } = select;
      if (value !== saved && questions[value] && !(await confirmed(questions[value], "Change the room"))) return undefined;
      await change(value);
      // The servers invite the user who makes a room private.
      if (value === "private") invited.show(admin.me);
      saved = value;
      return "The setting is saved.";
    });
  };
  return [
    setting("readers", "Who can read", READERS, room.private ? "private" : "public"),
    setting("writers", "Who can write", WRITERS, { invited: "read_only", nobody: "archived" }[room.writers] ?? "open"),
    element("h3", {}, "Invited people"),
    hint("They can read the room while it is private, and write while it is read-only. Admins can always read it, and moderators write unless it is archived."),
    invited.form(),
    invited.list,
  ];
}

// The access list of a room.
class Invited {
  list = element("ul", { className: "rows invited" });
  #rows = new Map();

  /**
   * @param {Administration} admin
   * @param {string} room
   * @param {import("./admin.js").Person[]} people
   * @param {(what: object) => Promise<object>} change
   */
  constructor(admin, room, people, change) {
    Object.assign(this, { admin, room, change, people: new Map(people.map((person) => [person.name, person])) });
  }

  form() {
    const options = [...this.people.values()].map(({ name, display_name: shown }) => element("option", { value: name }, shown ?? ""));
    const names = element("datalist", { id: "invitable" }, ...options);
    const field = element("input", { name: "user", autocomplete: "off", autocapitalize: "none", spellcheck: false, required: true });
    field.setAttribute("list", names.id);
    return form({ name: "invite", verb: "Invite" }, [labelled("User name", field), names], async () => {
      const name = field.value.trim().replace(/^@/, "").toLowerCase();
      if (!this.people.has(name)) throw new Error(`There is no account @${name}.`);
      // INVITE tells the person, but does not change the access list of a public room.
      const untold = await this.admin.ask("INVITE", { user: name }, this.room).then(() => "", ({ reason }) => `, but was not told: ${reason}`);
      await this.change({ invite: name });
      this.show(name);
      field.value = "";
      return `@${name} is invited${untold}.`;
    });
  }

  /** @param {string} name */
  show(name) {
    const about = element("p", {}, element("bdi", {}, this.people.get(name)?.display_name ?? name), element("small", {}, `@${name}`));
    const remove = form({ name: "exclude", verb: "Remove" }, [about], async () => {
      if (!(await confirmed(`Take back the invitation of @${name} to #${this.room}?`, "Remove"))) return undefined;
      await this.change({ exclude: name });
      remove.querySelector("button").remove();
      return "Removed.";
    });
    this.#rows.set(name, element("li", {}, remove));
    this.list.replaceChildren(...this.#rows.values());
  }
}
