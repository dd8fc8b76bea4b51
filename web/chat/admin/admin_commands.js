// The view in which an admin gives slash commands to bots.

import { resolve } from "../model/names.js";
import { ask } from "../model/state.js";
import { confirmed, form, hint, labelled } from "../widgets/dialog.js";
import { element } from "../widgets/dom.js";

/** @param {import("./admin.js").Administration} admin */
export async function commandsView(admin) {
  /** @type {Map<string, {bot: string, hint?: string}>} */
  const commands = new Map(Object.entries((await ask("HOME")).commands ?? {}));
  /** @param {string} name @param {string} placeholder @param {boolean} required */
  const field = (name, placeholder, required) => element("input", { name, placeholder, required, autocomplete: "off", autocapitalize: "none" });
  const [command, bot, about] = [field("command", "/deploy", true), field("bot", "butler", true), field("hint", "deploy a version", false)];
  const add = form({ name: "command", verb: "Give the command", className: "primary" }, [labelled("Command", command), labelled("Bot", bot), labelled("What it does", about)], async () => {
    const name = command.value.trim().replace(/^\//, "").toLowerCase();
    const [{ ids = [] } = {}] = await resolve("person", [bot.value.trim().replace(/^@/, "")]);
    if (ids.length !== 1) throw new Error("Give the user name of a bot. `roundtable user add NAME --bot` makes one.");
    const owner = commands.get(name)?.bot ?? ids[0];
    if (owner !== ids[0] && !(await confirmed(`Take /${name} away from @${owner}?`, "Take it away"))) return undefined;
    await ask("TEAM", { kind: "command", name, bot: ids[0], hint: about.value });
    return void admin.showCommands();
  });
  const rows = [...commands].map(([name, given]) => {
    const label = element("p", {}, element("bdi", {}, `/${name} of @${given.bot}`), element("small", {}, given.hint ?? ""));
    const remove = () => ask("TEAM", { kind: "command", name, bot: "" }).then(() => void admin.showCommands());
    return element("li", {}, form({ name: "remove", verb: "Remove" }, [label], remove));
  });
  return [hint("People type a command into the message box. Its bot gets the text, and answers in the room or to that person alone."), add, element("ul", { className: "rows invited" }, ...rows)];
}
