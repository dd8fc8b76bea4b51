// The dialog that forwards a message. It posts a quotation, so the message keeps its readers, and follows its edits and its deletion.
// For recipients who may not read the message, it offers a copy of the text.

import { ask, chat } from "../model/state.js";
import { say } from "../shell/notice.js";
import { isolated } from "../text/text.js";
import { Sheet, form, hint, labelled } from "../widgets/dialog.js";
import { element } from "../widgets/dom.js";
import { suggest } from "../widgets/suggestions.js";
import { textOnly } from "./commands.js";
import { userNames } from "./composer.js";
import { send } from "./messaging.js";
import { OUTSIDERS, drafted, previewOf } from "./quoted.js";
import { readable, subjectOf, withCopy } from "./quoting.js";
import { recipientFields } from "./recipients.js";

/** Only a member can write, so the user joins the room `id`. @param {string} id @param {string} text @param {string} [reference] */
async function post(id, text, reference) {
  if (!chat.session?.isIn(id)) {
    const { rooms: [listing] = [] } = await ask("ROOMS", undefined, id).catch(() => ({}));
    if (listing?.no_writing) throw new Error(listing.no_writing);
    chat.roster?.open(chat.roster.enter(id), true);
  }
  if (!send(id, text, { reference })) throw new Error("Too many messages wait for a server.");
}

/** @param {HTMLDialogElement} dialog @param {Awaited<ReturnType<typeof subjectOf>>} subject */
function viewOf(dialog, { original, reference }) {
  const aboutCopy = `A copy stays as it is when the message is edited or deleted.${original.files ? " Its files are not copied." : ""}`;
  const copy = element("input", { type: "checkbox", name: "copy" });
  const offer = element("div", { className: "offer", role: "status", hidden: true },
    element("p", { className: "outsiders" }, OUTSIDERS), element("label", {}, copy, "Send a copy of the text instead"), hint(aboutCopy));
  const comment = element("textarea", { name: "comment", dir: "auto", rows: 2 });
  suggest(comment, userNames);
  const check = async (/** @type {string} */ id) => {
    const now = reference ? await readable({ question: { reference, readers_of: id } }) : { original, hasOutsiders: false };
    if (id === list.value) offer.hidden = !now.hasOutsiders && !copy.checked;
    return now;
  };
  const { query, list } = recipientFields(() => {
    [offer.hidden, copy.checked] = [true, false];
    // A failure is shown when the form is submitted.
    if (list.value) check(list.value).catch(() => {});
  });
  const submit = async () => {
    const [{ value: id, text: title }, wasWarned, isCopy] = [list.selectedOptions[0], !offer.hidden, copy.checked || !reference];
    const words = textOnly(comment.value.trim(), "a comment");
    const now = await check(id);
    if (!dialog.open || (now.hasOutsiders && !wasWarned)) return "Nothing was sent yet. Choose whether to send a copy.";
    await (isCopy ? post(id, withCopy(now.original, words)) : post(id, words, reference));
    dialog.close();
    say(`Forwarded to ${isolated(title)}.`);
    return undefined;
  };
  return [
    ...(reference ? [previewOf(reference)] : [drafted(withCopy(original)), hint(`This text is sent as a copy, which all recipients can read. ${aboutCopy}`)]),
    form({ name: "forward", verb: "Forward", className: "primary" }, [labelled("To", query), list, offer, labelled("Comment", comment)], submit),
  ];
}

/** @param {string} id of the message's room @param {import("./quoting.js").Message} message */
export function forward(id, message) {
  const sheet = new Sheet("Forward");
  sheet.show("Forward", async () => viewOf(sheet.dialog, await subjectOf(id, message)));
}
