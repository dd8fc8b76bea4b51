// The views in which an admin makes and revokes incoming webhooks. src/protocol/content/webhook.rs explains their secrets.

import { mayTakeName } from "./admin_names.js";
import { NameFields, saveRealName } from "../account/user_name.js";
import { chatUrl } from "../model/chat_url.js";
import { confirmed, copyForm, form, hint, labelled } from "../widgets/dialog.js";
import { isArchived, labelOf } from "../model/directory.js";
import { element } from "../widgets/dom.js";
import { newWebhook } from "../session/errands.js";
import { resolve } from "../model/names.js";
import { isName } from "../text/text.js";
import { formatList, t, tc } from "../text/language.js";

/** @typedef {import("./admin.js").Administration} Administration */

const all = (admin) => admin.all("webhooks", "ACCOUNT", { kind: "list" });

/** @param {Administration} admin */
export async function webhooksView(admin) {
  const [webhooks, rooms, accounts] = await Promise.all([all(admin), admin.rooms(), admin.all("accounts", "ACCOUNT", { kind: "list" })]);
  webhooks.sort((a, b) => a.name.localeCompare(b.name) || a.room.localeCompare(b.room));
  const disabled = new Set(accounts.filter((account) => account.disabled).map(({ name }) => name));
  const faultOf = ({ name, room }) => (disabled.has(name) ? t("Its account is disabled.") : isArchived(rooms.get(room)) ? t("Its room is archived.") : "");
  const part = (title, listed) => {
    const rows = listed.map((webhook) => element("li", {}, revokeForm(admin, webhook, faultOf(webhook))));
    return rows.length > 0 ? [element("h3", {}, title), element("ul", { className: "rows invited" }, ...rows)] : [];
  };
  const parts = [...part(t("Cannot post"), webhooks.filter(faultOf)), ...part(t("In use"), webhooks.filter((webhook) => !faultOf(webhook)))];
  const about = hint(t("A tool that posts to Slack can post here with the address of a webhook. The address allows nothing else."));
  return [about, addForm(admin, rooms), ...(parts.length > 0 ? parts : [hint(t("There is no webhook yet."))])];
}

function addForm(admin, rooms) {
  const field = (name, placeholder) => element("input", { name, placeholder, autocomplete: "off", autocapitalize: "none", spellcheck: false, required: true });
  const [sender, target] = [field("sender", tc("example of a sender", "alerts")), field("room", tc("example of a room", "ops"))];
  const names = element("datalist", { id: "webhook-rooms" }, ...[...rooms.keys()].map((id) => element("option", { value: labelOf(id) })));
  target.setAttribute("list", names.id);
  const senderNames = new NameFields(sender);
  const fields = [labelled(t("Name of the sender"), sender), labelled(t("Room"), target), names];
  return form({ name: "webhook", verb: t("Make the webhook"), className: "primary" }, fields, async () => {
    const { name, realName } = await senderNames.read();
    const typed = target.value.trim().replace(/^[@#]/, "").toLowerCase();
    const [{ ids } = { ids: [...rooms.keys()].filter((id) => labelOf(id).toLowerCase() === typed) }] = await resolve("room", [typed]);
    if (ids.length > 1) throw new Error(t("Several rooms have this title. Give one of the names {{names}}.", { names: formatList(ids, "disjunction") }));
    const [room = typed] = ids;
    if (!isName(room)) throw new Error(t("No room has this title."));
    if (!(await mayTakeName(name))) return;
    const made = await newWebhook();
    if (!made) throw new Error(t("Webhooks need a page with https. `roundtable user add NAME --webhook ROOM` makes them, too."));
    try {
      await admin.ask("ACCOUNT", { kind: "token", name, token: { id: made.id }, webhook: { room, salt: made.salt } });
    } catch (error) {
      // The connection may have been lost after the change was made.
      if (!(await all(admin)).some(({ id }) => id === made.id)) throw error;
    }
    const fault = await saveRealName(admin.ask, { name, realName });
    const address = String(new URL(`hooks/${name}/${made.secret}`, chatUrl()));
    const about = hint(t("Give it to the tool in place of Slack's address. Keep it secret: it is shown only now."));
    const label = t("The address for {{sender}} in {{room}}", { sender: `@${name}`, room: `#${labelOf(room)}` });
    admin.sheet.show(t("The new webhook"), () => [copyForm(label, address), about, fault && element("p", { className: "error" }, fault)], admin.backTo("webhooks"));
  });
}

function revokeForm(admin, { name, room, id }, fault) {
  const about = element("p", {}, element("bdi", {}, t("{{sender}} in {{room}}", { sender: `@${name}`, room: `#${labelOf(room)}` })), element("small", {}, id.slice(0, 8)), fault && element("small", { className: "error" }, fault));
  const made = form({ name: "revoke", verb: t("Revoke") }, [about], async () => {
    if (!(await confirmed(t("Revoke this webhook of {{sender}}? Its address stops working. Its messages stay.", { sender: `@${name}` }), t("Revoke")))) return undefined;
    await admin.ask("ACCOUNT", { kind: "revoke", name, token: id });
    made.querySelector("button").remove();
    return t("Revoked.");
  });
  return made;
}
