// An admin deletes a room for good. It does what `roundtable room delete` does: src/cli/room.rs.

import { sizeText } from "../files/file_view.js";
import { ask, chat } from "../model/state.js";
import { t } from "../text/language.js";
import { isolated } from "../text/text.js";
import { confirmed } from "../widgets/dialog.js";
import { element } from "../widgets/dom.js";
import { say } from "./notice.js";

/** Shows what the room has, and deletes it if the admin agrees. Rejects with a refusal. @param {string} id @param {string} title @returns {Promise<boolean>} */
export async function deleteRoom(id, title) {
  const { found: [{ contents }] } = await ask("RESOLVE", { contents_of: id });
  if (!contents) return false;
  const room = isolated(title);
  const question = t("Delete {{room}} for good? Nobody can undo this. Backups keep the room until they expire.", { room });
  const losses = [
    t("Messages: {{number}}", { number: contents.messages }),
    t("Files: {{size}}", { size: sizeText(contents.file_bytes) }),
    t("Members: {{number}}", { number: contents.members }),
    contents.webhooks > 0 && t("Webhooks: {{number}}", { number: contents.webhooks }),
    contents.scheduled > 0 && t("Scheduled messages: {{number}}", { number: contents.scheduled }),
  ].filter((loss) => loss !== false);
  const parts = [element("p", {}, question), element("ul", { className: "losses" }, ...losses.map((loss) => element("li", {}, loss)))];
  if (!(await confirmed(question, t("Delete for good"), t("Cancel"), "danger", parts))) return false;
  // The servers end the connection of a client that is still in the room.
  const known = chat.rooms.get(id);
  if (known) chat.roster?.close(known);
  await ask("ACCOUNT", { kind: "delete_room", room: id }).finally(() => chat.roster?.refresher.soon());
  say(t("{{room}} is deleted.", { room }));
  return true;
}
