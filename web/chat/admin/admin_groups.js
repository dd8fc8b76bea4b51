// The view in which an admin manages the named groups, such as @support.

import { checkedUserName, proposal } from "../account/user_name.js";
import { nameOf, people } from "../model/people.js";
import { ask } from "../model/state.js";
import { isolated } from "../text/text.js";
import { choosePeople } from "../widgets/chooser.js";
import { form, hint, labelled } from "../widgets/dialog.js";
import { element } from "../widgets/dom.js";
import { rowOf } from "../widgets/paged.js";
import { formatList, t, tc } from "../text/language.js";

/** @param {import("./admin.js").Administration} admin */
export async function groupsView(admin) {
  /** @type {Map<string, string[]>} */
  const groups = new Map(Object.entries((await ask("HOME")).groups ?? {}));
  await people.learn([...groups.values()].flat());
  /** @param {string} name */
  const edit = (name) => choosePeople({
    title: t("Who is in {{group}}?", { group: `@${name}` }),
    note: t("A group without members is removed."),
    chosen: (groups.get(name) ?? []).filter((one) => !people.accounts.get(one)?.disabled),
    verb: (members) => (members.length > 0 ? t("Save the group") : groups.has(name) ? t("Remove the group") : ""),
    use: (members) => ask("TEAM", { kind: "group", name, members }).then(() => void admin.showSection("groups")),
  });
  const field = element("input", { name: "group", autocomplete: "off", autocapitalize: "none", required: true, placeholder: tc("example of a group's name", "support") });
  const add = async () => {
    const name = await proposal(field.value);
    if (!name) throw new Error(t("Please choose a name with the letters a-z."));
    return void edit(checkedUserName(name));
  };
  const rows = [...groups].map(([name, members]) => rowOf({ title: `@${name}`, note: formatList(members.map((one) => isolated(nameOf(one)))), open: () => edit(name) }));
  return [
    hint(t("A mention of a group notifies those of its members who may read the room.")),
    form({ name: "group", verb: t("Choose members") }, [labelled(t("Name of a new group"), field)], add),
    element("ul", { className: "rows" }, ...rows.map((row) => element("li", {}, row))),
  ];
}
