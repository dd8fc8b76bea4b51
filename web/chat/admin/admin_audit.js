// The view in which an admin reads who has changed accounts, rights and members.

import { sentencesOf } from "./audit_acts.js";
import { people } from "../model/people.js";
import { isName } from "../text/text.js";
import { fullTime, shortTime } from "../text/times.js";
import { button, form, hint } from "../widgets/dialog.js";
import { element } from "../widgets/dom.js";
import { t, tc } from "../text/language.js";

/** @typedef {import("../../protocol.d.ts").AuditRecord} AuditRecord */

/** Anybody can take another person's display name, so the user name stays beside it. @param {string} name */
function personOf(name) {
  const shown = people.accounts.get(name)?.display_name;
  return shown ? element("span", {}, element("bdi", {}, shown), " ", element("bdi", { className: "user-name" }, `@${name}`)) : element("bdi", {}, name);
}

/** @param {AuditRecord} record */
function recordRow(record) {
  const { ms, by, user = "", room } = record;
  const named = (/** @type {string} */ text) => element("bdi", {}, text);
  const actor = () => (by ? personOf(by) : named(tc("the actor of an audit record", "An operator")));
  const sentences = sentencesOf(record, () => ({ actor: actor(), user: personOf(user), room: named(`#${room}`) }));
  const parts = sentences.flatMap((sentence, index) => [index > 0 ? " · " : "", ...sentence]);
  return element("li", {}, element("p", {}, ...parts), element("small", { title: fullTime(ms) }, shortTime(ms)));
}

/** @param {import("../widgets/dialog.js").Ask} ask */
export async function auditView(ask) {
  const label = t("User name or room");
  const field = element("input", { type: "search", name: "name", placeholder: label, autocapitalize: "none", aria: { label } });
  const list = element("ul", { className: "rows audit" });
  const note = Object.assign(hint(""), { role: "status" });
  /** @type {import("../../protocol.d.ts").AuditRequest} */
  let next = {};
  const older = button(t("Show older"), () => {
    load(next).catch((error) => note.replaceChildren(error.reason));
  });

  /** @param {typeof next} wanted */
  async function load(wanted) {
    next = wanted;
    const page = await ask("AUDIT", wanted);
    await people.learn(page.records.flatMap(({ by = "", user = "" }) => [by, user]).filter(isName));
    // Another answer came first, or another name is wanted.
    if (next !== wanted) return undefined;
    next = { name: wanted.name, before: page.next };
    if (!wanted.before) list.replaceChildren();
    list.append(...page.records.map(recordRow));
    older.hidden = !page.next;
    note.textContent = list.children.length > 0 ? "" : t("Nothing found.");
    return undefined;
  }

  await load(next);
  return [form({ name: "audit", verb: t("Find") }, [field], () => load({ name: field.value })), list, note, older];
}
