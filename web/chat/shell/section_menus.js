// The menus and the dialog with which the user arranges the sidebar, by keyboard, finger or mouse.

import { tried } from "../messages/marking.js";
import { home } from "../model/home.js";
import { addSection, changeSection, putInSection, sectionWith } from "../model/sections.js";
import { t } from "../text/language.js";
import { isolated } from "../text/text.js";
import { withEmoji } from "../text/emoji.js";
import { Sheet, confirmed, form, hint, labelled, menuButtons, openMenu } from "../widgets/dialog.js";
import { limitBytes } from "../widgets/byte_limit.js";
import { element } from "../widgets/dom.js";

/** @typedef {import("../model/rooms.js").Room} Room @typedef {import("../model/home.js").Section} Section @typedef {import("../widgets/dialog.js").Item} Item */

/** @param {string} title @param {string} present the name so far @param {(name: string) => Promise<unknown>} save */
function askForName(title, present, save) {
  const sheet = new Sheet(title);
  const name = element("input", { name: "heading", dir: "auto", autocomplete: "off", autofocus: true, required: true, value: present });
  limitBytes(name, 100);
  const naming = form({ name: "section", verb: t("Save"), className: "primary" }, [labelled(t("Name of the section"), name)], async () => {
    await save(await withEmoji(name.value));
    sheet.dialog.close();
    return undefined;
  });
  sheet.show(title, () => [naming, hint(t("Only you see your sections. They are the same on all your devices."))]);
}

/** @param {Room} [room] moves into the new section @returns {Item} */
const newSection = (room) => ["new-section", t("New section"), () => askForName(t("New section"), "", (name) => addSection(name).then((id) => room && tried(putInSection(room, id))))];

/** Offers the sections to which `room` can move. @param {Room} room @param {Element} anchor */
export function showMoveMenu(room, anchor) {
  const sections = home.sections ?? [];
  const present = room.isFavourite ? undefined : sectionWith(sections, room.id);
  /** @type {(section: Section) => Item} */
  const itemOf = ({ id, name }) => ["section", element("bdi", {}, name), () => tried(putInSection(room, id))];
  const others = menuButtons(...sections.filter((section) => section !== present).map(itemOf));
  const rest = menuButtons(newSection(room), present !== undefined && ["no-section", t("Take it out of its section"), () => tried(putInSection(room, ""))]);
  const title = t("Move {{room}} to a section", { room: isolated(room.title) });
  openMenu(title, anchor, element("header", {}, hint(title)), others.length > 0 ? element("div", {}, ...others) : "", element("div", {}, ...rest));
}

/** @param {Section} section */
async function remove({ id, name, rooms }) {
  const question = t("Delete the section {{name}}? Its rooms and conversations stay in your sidebar.", { name: isolated(name) });
  if (!rooms || (await confirmed(question, t("Delete")))) tried(changeSection({ kind: "remove", id }));
}

/** @param {string} id of a section @param {Element} anchor */
export function showSectionMenu(id, anchor) {
  const sections = home.sections ?? [];
  const position = sections.findIndex((section) => section.id === id);
  if (position < 0) return;
  const section = sections[position];
  /** @param {number} next the position of the section in front of which this one goes */
  const move = (next) => tried(changeSection({ kind: "move", id, before: sections[next]?.id }));
  const own = menuButtons(
    ["rename", t("Rename the section"), () => askForName(t("Rename the section"), section.name, (name) => changeSection({ kind: "rename", id, name }))],
    position > 0 && ["up", t("Move up"), () => move(position - 1)],
    position < sections.length - 1 && ["down", t("Move down"), () => move(position + 2)],
    newSection(),
  );
  openMenu(section.name, anchor, element("div", {}, ...own), element("div", {}, ...menuButtons(["delete", t("Delete the section"), () => remove(section)])));
}
