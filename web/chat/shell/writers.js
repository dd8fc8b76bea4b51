// The dialog in which a moderator makes a room read-only, and chooses who still writes there.

import { choosePeople } from "../widgets/chooser.js";
import { Sheet, button, choice, confirmed, form, hint, labelled } from "../widgets/dialog.js";
import { element } from "../widgets/dom.js";
import { nameOf, people } from "../model/people.js";
import { ask, chat } from "../model/state.js";
import { t, tc } from "../text/language.js";

// By the changes of ACCOUNT `access`.
const WRITERS = { open: t("Everybody who can read it"), read_only: t("Read-only: only chosen people") };

/** @param {import("../model/rooms.js").Room} room */
export function showWriters(room) {
  const sheet = new Sheet(t("Who can write"));
  /** @param {import("../../protocol.d.ts").AccessChange[]} changes */
  const save = async (...changes) => {
    await Promise.all(changes.map((change) => ask("ACCOUNT", { kind: "access", room: room.id, change })));
    chat.roster?.refresher.soon();
    await sheet.show(room.title, view);
    return undefined;
  };
  /** @param {string} name */
  const row = (name) => {
    const about = element("p", {}, element("bdi", {}, nameOf(name)), element("small", {}, `@${name}`));
    const question = t("Remove {{name}} from this private room? After a new invitation, this person can read it again.", { name: `@${name}` });
    const remove = async () => (!room.isLocked || (await confirmed(question, tc("a person", "Remove"))) ? save({ exclude: name }) : undefined);
    return element("li", {}, form({ name: "exclude", verb: tc("a person", "Remove") }, [about], remove));
  };
  const view = async () => {
    const { rooms: [{ writers, writing = [] }] } = await ask("ROOMS", undefined, room.id);
    const select = choice("writers", WRITERS, writers ? "read_only" : "open");
    const setting = form({ name: "writers", verb: t("Save") }, [labelled(t("Who can write"), select)], () => save(/** @type {keyof typeof WRITERS} */ (select.value)));
    if (!writers) return [setting];
    await people.learn(writing);
    const add = () => choosePeople({
      title: t("Who may write in {{room}}?", { room: room.title }),
      note: room.isLocked ? t("They become members of this private room, if they are none yet.") : "",
      without: writing,
      verb: (names) => (names.length > 0 ? t("Let them write") : ""),
      use: (names) => save(...names.map((invite) => ({ invite }))),
    });
    const about = hint(t("The room is read-only. Accounts with the role moderator or admin can still write, and so can the people that you add."));
    return [setting, about, element("ul", { className: "rows invited" }, ...writing.map(row)), button(t("Add people"), add)];
  };
  sheet.show(room.title, view);
}
