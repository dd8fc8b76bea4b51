// The view in which an admin lists the rooms, archives them, opens them again, and deletes them.

import { askDirectory, isArchived, labelOf, sizeOf } from "../model/directory.js";
import { home } from "../model/home.js";
import { LOBBY } from "../model/roster.js";
import { deleteRoom } from "../shell/room_deletion.js";
import { warn } from "../shell/notice.js";
import { chat } from "../model/state.js";
import { isolated } from "../text/text.js";
import { button, confirmed, form, hint } from "../widgets/dialog.js";
import { element } from "../widgets/dom.js";
import { paged, searchField } from "../widgets/paged.js";
import { t, tc, tn } from "../text/language.js";

/** @typedef {import("../model/directory.js").Entry} Entry */

/** @param {import("./admin.js").Administration} admin */
export async function roomsView(admin) {
  const field = searchField(t("Find a room"));
  /** @param {string} [after] */
  const pageOf = async (after) => {
    const { rooms, next } = await askDirectory(field.value.trim().replace(/^#/, ""), after);
    return { rows: rooms.map((room) => archiveForm(admin, room)), next };
  };
  const about = hint(`${t("To ban somebody from a room, open the room, and choose “Bans” below its members.")} ${t("If you open a public room, you join it.")}`);
  return [about, element("div", { className: "bar" }, field), ...(await paged(t("Nothing found."), pageOf, field))];
}

/** @param {Entry} room @param {boolean} archived */
const factsOf = (room, archived) =>
  [room.private ? tc("room", "Private") : tc("room", "Public"), sizeOf(room), room.default && t("a default room"), archived && tc("room", "archived")].filter(Boolean).join(" · ");

/** @param {Entry} room */
const mayArchive = ({ room_id: id, members: count = 0, default: isDefault }) => confirmed([
  t("Archive {{room}}? Its messages stay, but nobody can write there until it is opened again.", { room: isolated(`#${labelOf(id)}`) }),
  tn("The room has {{count}} member.", "The room has {{count}} members.", { count }),
  isDefault && t("It will no longer be a default room."),
].filter(Boolean).join("\n\n"), t("Archive it"));

/** @param {import("./admin.js").Administration} admin @param {Entry} room */
function archiveForm(admin, room) {
  const id = room.room_id;
  let archived = isArchived(room);
  const verb = () => (archived ? t("Open it again") : t("Archive it"));
  const facts = element("small", { role: "status" }, factsOf(room, archived));
  const about = element("p", {}, element("a", { href: `#${id}` }, element("bdi", {}, labelOf(id))), facts);
  const made = form({ name: "archive", verb: verb() }, [about], async () => {
    if (!archived && !(await mayArchive(room))) return undefined;
    await admin.ask("ROOM", { archived: !archived }, id);
    archived = !archived;
    room.default = false;
    chat.roster?.refresher.soon();
    facts.textContent = factsOf(room, archived);
    made.querySelector("button")?.replaceChildren(verb());
    return undefined;
  });
  const remove = async () => {
    const isDeleted = await deleteRoom(id, `#${labelOf(id)}`).catch(({ reason }) => warn(t("The room was not changed: {{reason}}.", { reason })));
    if (isDeleted) made.remove();
  };
  if (home.hasRules && id !== LOBBY) made.querySelector("button")?.after(button(t("Delete"), remove, "quiet"));
  return made;
}
