// The view in which an admin manages the named groups, such as @support.

import { checkedUserName, proposal } from "../account/user_name.js";
import { home } from "../model/home.js";
import { nameOf, people } from "../model/people.js";
import { ask } from "../model/state.js";
import { isolated } from "../text/text.js";
import { choosePeople } from "../widgets/chooser.js";
import { confirmed, form, hint, labelled } from "../widgets/dialog.js";
import { element } from "../widgets/dom.js";
import { rowOf } from "../widgets/paged.js";

/** @param {import("./admin.js").Administration} admin */
export async function groupsView(admin) {
  /** @type {Map<string, string[]>} */
  const groups = new Map(Object.entries((await ask("HOME")).groups ?? {}));
  await people.learn([...groups.values()].flat());
  /** @param {string} name */
  const edit = (name) => choosePeople({
    title: `Who is in @${name}?`,
    note: "A group without members is removed.",
    chosen: (groups.get(name) ?? []).filter((one) => !people.accounts.get(one)?.disabled),
    verb: (members) => (members.length > 0 ? "Save the group" : groups.has(name) ? "Remove the group" : ""),
    use: (members) => ask("TEAM", { kind: "group", name, members }).then(() => void admin.showGroups()),
  });
  const field = element("input", { name: "group", autocomplete: "off", autocapitalize: "none", required: true, placeholder: "support" });
  const add = async () => void edit(checkedUserName(await proposal(field.value)));
  const rows = [...groups].map(([name, members]) => rowOf({ title: `@${name}`, note: members.map((one) => isolated(nameOf(one))).join(", "), open: () => edit(name) }));
  return [
    hint("A mention of a group notifies those of its members who may read the room."),
    form({ name: "group", verb: "Choose members" }, [labelled("Name of a new group", field)], add),
    element("ul", { className: "rows" }, ...rows.map((row) => element("li", {}, row))),
  ];
}

/** Asks the admin if a new account would take the mentions of a group. @param {string} name of the account */
export const mayHideGroup = async (name) =>
  !home.groups.has(name) || confirmed(`A group is called ${name}, too. @${name} will mention the new account, and no longer the group’s members.`, "Use this name");
