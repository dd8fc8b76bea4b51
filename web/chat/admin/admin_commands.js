// The view in which an admin gives slash commands to bots.

import { resolve } from "../model/names.js";
import { ask } from "../model/state.js";
import { confirmed, form, hint, labelled } from "../widgets/dialog.js";
import { element } from "../widgets/dom.js";
import { t, tc } from "../text/language.js";

/** @param {import("./admin.js").Administration} admin */
export async function commandsView(admin) {
  /** @type {Map<string, {bot: string, hint?: string}>} */
  const commands = new Map(Object.entries((await ask("HOME")).commands ?? {}));
  /** @param {string} name @param {string} placeholder @param {boolean} required */
  const field = (name, placeholder, required) => element("input", { name, placeholder, required, autocomplete: "off", autocapitalize: "none" });
  const examples = { command: tc("example of a command, in a-z", "/deploy"), bot: tc("example of a user name, in a-z", "butler") };
  const [command, bot, about] = [field("command", examples.command, true), field("bot", examples.bot, true), field("hint", t("deploy a version"), false)];
  const add = form({ name: "command", verb: t("Give the command"), className: "primary" }, [labelled(t("Command"), command), labelled(t("Bot"), bot), labelled(t("What it does"), about)], async () => {
    const name = command.value.trim().replace(/^\//, "").toLowerCase();
    const [{ ids = [] } = {}] = await resolve("person", [bot.value.trim().replace(/^@/, "")]);
    if (ids.length !== 1) throw new Error(t("Give the user name of a bot. You can make one under “People”."));
    const owner = commands.get(name)?.bot ?? ids[0];
    if (owner !== ids[0] && !(await confirmed(t("Take {{command}} away from {{bot}}?", { command: `/${name}`, bot: `@${owner}` }), t("Take it away")))) return undefined;
    await ask("TEAM", { kind: "command", name, bot: ids[0], hint: about.value });
    return void admin.showSection("commands");
  });
  const rows = [...commands].map(([name, given]) => {
    const label = element("p", {}, element("bdi", {}, t("{{command}} of {{bot}}", { command: `/${name}`, bot: `@${given.bot}` })), element("small", {}, given.hint ?? ""));
    const remove = () => ask("TEAM", { kind: "command", name, bot: "" }).then(() => void admin.showSection("commands"));
    return element("li", {}, form({ name: "remove", verb: t("Remove") }, [label], remove));
  });
  return [hint(t("People type a command into the message box. Its bot gets the text, and answers in the room or to that person alone.")), add, element("ul", { className: "rows invited" }, ...rows)];
}
