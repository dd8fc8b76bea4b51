// The forms with which an admin removes or erases an account. They do what `roundtable user remove` does: src/cli/user.rs.

import { people } from "../model/people.js";
import { ask } from "../model/state.js";
import { say } from "../shell/notice.js";
import { confirmed, form, hint } from "../widgets/dialog.js";
import { element } from "../widgets/dom.js";
import { t, tn } from "../text/language.js";

/**
 * @typedef {import("./admin.js").Administration} Administration
 * @typedef {import("./admin.js").Person} Person
 */

/** @param {string} name @returns {Promise<string>} what erasing the account deletes */
async function lossOf(name) {
  const { found: [{ messages: count = 0 }] } = await ask("RESOLVE", { messages_of: name });
  return tn("This deletes up to {{count}} message in rooms, and the account’s private messages, reactions and files.", "This deletes up to {{count}} messages in rooms, and the account’s private messages, reactions and files.", { count });
}

/** @param {Administration} admin @param {Person} person @returns {Node[]} */
export function removalForms(admin, { name, login }) {
  const user = `@${name}`;
  /** @type {(kind: "remove" | "erase", verb: string, about: string, consequence: () => string | Promise<string>) => HTMLFormElement} */
  const removal = (kind, verb, about, consequence) => form({ name: kind, verb }, [hint(about)], async () => {
    await people.learn([name]);
    const sentences = [
      kind === "erase"
        ? t("Erase {{user}} with all its messages? Its sessions end, and its tokens and webhooks stop working.", { user })
        : t("Remove {{user}} for good? Its sessions end, and its tokens and webhooks stop working.", { user }),
      await consequence(),
      kind === "erase" && people.accounts.get(name)?.since && t("A removed account had this name before. Its messages stay, and only an operator can erase them."),
      login === "sign-on" && t("The next single sign-on makes a new account. To keep this person out, disable the account instead."),
    ];
    if (!(await confirmed(sentences.filter(Boolean).join("\n\n"), verb))) return undefined;
    await admin.ask("ACCOUNT", { kind, name });
    await admin.showSection("people");
    return void say(kind === "erase" ? t("The account {{user}} is removed, and its messages are being erased.", { user }) : t("The account {{user}} is removed.", { user }));
  });
  return [
    element("h3", {}, t("Remove for good")),
    removal("remove", t("Remove account"), t("Deletes the account. Its messages stay."), () => t("Its messages stay. Afterwards, only an operator can erase them.")),
    removal("erase", t("Erase account"), t("Deletes the account with its messages."), () => lossOf(name)),
  ];
}
