// The dialog that forwards a message. It posts a quotation, so the message keeps its readers, and follows its edits and its deletion.
// For recipients who may not read the message, it offers a copy. The page downloads the files of a copy and uploads them again, so they
// belong to the new message like any upload: they have its readers and its lifetime, and count for the quota of its writer.

import { bytesOf } from "../files/addresses.js";
import { Upload, keep } from "../files/uploads.js";
import { ask, chat } from "../model/state.js";
import { say } from "../shell/notice.js";
import { t, tc, translationOf } from "../text/language.js";
import { isolated } from "../text/text.js";
import { Sheet, form, hint, labelled } from "../widgets/dialog.js";
import { element } from "../widgets/dom.js";
import { suggest } from "../widgets/suggestions.js";
import { textOnly } from "./commands.js";
import { MentionField } from "./mention_field.js";
import { send } from "./messaging.js";
import { settleNames, userNames } from "./naming.js";
import { OUTSIDERS, previewOf } from "./quoted.js";
import { readable, subjectOf, withCopy } from "./quoting.js";
import { recipientFields } from "./recipients.js";

/** @typedef {{name: string, bytes: Blob}} Download */

/** @param {import("../files/file_view.js").SharedFile} shared @returns {Promise<Download>} */
async function download({ file, name }) {
  try {
    return { name, bytes: await bytesOf(file) };
  } catch {
    throw new Error(t("Nothing was sent, because the file {{file}} cannot be loaded.", { file: isolated(name) }));
  }
}

/** Only a member can write, so the user joins the room `id`. @param {string} id @param {string} text @param {{reference?: string, files?: Download[]}} parts */
async function post(id, text, { reference, files = [] }) {
  if (!chat.session?.isIn(id)) {
    const { rooms: [listing] = [] } = await ask("ROOMS", undefined, id).catch(() => ({ rooms: [] }));
    if (listing?.no_writing) throw new Error(translationOf(listing.no_writing) ?? listing.no_writing);
    chat.roster?.open(chat.roster.enter(id), true);
  }
  if (chat.session?.unsent.isFull) throw new Error(t("Too many messages wait for a server."));
  send(id, text, { reference, uploads: files.map(({ name, bytes }) => new Upload({ ...keep(bytes, name), reserved: [] }, bytes)) });
}

/** @param {HTMLDialogElement} dialog @param {Awaited<ReturnType<typeof subjectOf>>} subject */
function viewOf(dialog, { original, reference }) {
  const aboutCopy = original.files
    ? t("A copy has the text and the files. It stays as it is when the message is edited or deleted.")
    : t("A copy stays as it is when the message is edited or deleted.");
  const copy = element("input", { type: "checkbox", name: "copy" });
  const offer = element("div", { className: "offer", role: "status", hidden: true },
    element("p", { className: "outsiders" }, OUTSIDERS), element("label", {}, copy, t("Send a copy instead")), hint(aboutCopy));
  const comment = element("textarea", { name: "comment", dir: "auto", rows: 2 });
  const mentions = new MentionField(comment);
  suggest(comment, userNames);
  const check = async (/** @type {string} */ id) => {
    const now = await readable({ question: { reference, readers_of: id } });
    if (id === chosen()) offer.hidden = !now.hasOutsiders && !copy.checked;
    return now;
  };
  const { query, list, chosen, titleOf } = recipientFields(() => {
    [offer.hidden, copy.checked] = [true, false];
    // A failure is shown when the form is submitted.
    if (chosen()) check(chosen()).catch(() => {});
  });
  const submit = async () => {
    const [id, wasWarned, isCopy] = [chosen(), !offer.hidden, copy.checked];
    if (!id) throw new Error(t("Choose a room or a person."));
    const title = titleOf(id);
    const wordsOf = () => textOnly(mentions.wire.trim(), t("A command cannot be a comment."));
    if (wordsOf() && !(await settleNames(mentions))) throw new Error(t("Nothing was sent, because a name is unclear."));
    const words = wordsOf();
    const now = await check(id);
    const files = isCopy ? await Promise.all((now.original.files ?? []).map(download)) : [];
    if (!dialog.open || (now.hasOutsiders && !wasWarned)) return t("Nothing was sent yet. Choose whether to send a copy.");
    await (isCopy ? post(id, withCopy(now.original, words), { files }) : post(id, words, { reference }));
    dialog.close();
    say(t("Forwarded to {{room}}.", { room: isolated(title) }));
    return undefined;
  };
  return [
    previewOf(reference),
    form({ name: "forward", verb: t("Forward"), className: "primary" }, [labelled(tc("recipient", "To"), query), list, offer, labelled(t("Comment"), mentions.node)], submit),
  ];
}

/** @param {string} id of the message's room @param {import("./quoting.js").Message} message */
export function forward(id, message) {
  const sheet = new Sheet(t("Forward"));
  sheet.show(t("Forward"), async () => viewOf(sheet.dialog, await subjectOf(id, message)));
}
