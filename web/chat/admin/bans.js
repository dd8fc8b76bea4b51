// The dialog in which an admin or a moderator bans somebody from the open room, and lifts a ban. The bans are those of IRC's `/mode +b`.

import { asUserName } from "../account/user_name.js";
import { nameOf, people } from "../model/people.js";
import { ask } from "../model/state.js";
import { isName, isolated } from "../text/text.js";
import { Sheet, confirmed, form, hint, labelled } from "../widgets/dialog.js";
import { element } from "../widgets/dom.js";
import { formatList, t } from "../text/language.js";

/** @typedef {import("../model/rooms.js").Room} Room */

/** @param {Room} room @returns {Promise<Partial<import("../../protocol.d.ts").RoomStatus>>} */
const statusOfRoom = async (room) => (await ask("STATUS", undefined, room.id)).rooms?.[0] ?? {};

/** The account, or the guest in `room`, that has the name `typed`. @param {Room} room @param {string} typed @returns {Promise<string>} */
async function userCalled(room, typed) {
  const { found: [{ ids }] } = await ask("RESOLVE", { of: "person", names: [typed] });
  if (ids.length > 1) throw new Error(t("Several people have this name. Give one of the user names {{names}}.", { names: formatList(ids, "disjunction") }));
  const user = ids[0] ?? (await statusOfRoom(room)).members?.find((member) => member === asUserName(typed));
  if (!user) throw new Error(t("No account and no guest in this room has this name."));
  return user;
}

/** @param {Room} room @param {string} user @returns {Promise<boolean>} false if the question was declined */
async function ban(room, user) {
  const { people: [{ role = "", display_name: shown = "" } = {}] = [] } = await ask("PEOPLE", { names: [user] });
  if (user === room.me || ["moderator", "admin"].includes(role)) throw new Error(t("Bans do not apply to moderators and admins."));
  const values = { name: shown ? `${isolated(shown)} (@${user})` : `@${user}`, room: isolated(room.title) };
  if (!(await confirmed(t("Ban {{name}} from {{room}}? This person is removed from the room, and cannot return until the ban is lifted.", values), t("Ban")))) return false;
  // The ban comes first, so that the user cannot return in between. A user who is not in the room needs no KICK.
  await ask("MODE", { change: { rule: { ban: user } } }, room.id);
  await ask("KICK", { user, reason: t("You are banned from this room.") }, room.id).catch((error) => error.code === "UNKNOWN_USER" || Promise.reject(error));
  return true;
}

/** @param {Room} room */
export function showBans(room) {
  const sheet = new Sheet(t("Bans"));
  const draw = () => void sheet.draw(t("Bans in {{room}}", { room: isolated(room.title) }), view);
  /** @param {string} mask a user name, or a pattern from IRC */
  const row = (mask) => {
    const about = element("p", {}, element("bdi", {}, nameOf(mask)), isName(mask) ? element("small", {}, `@${mask}`) : "");
    return element("li", {}, form({ name: "lift", verb: t("Lift the ban") }, [about], () => ask("MODE", { change: { no_rule: { ban: mask } } }, room.id).then(draw)));
  };
  const view = async () => {
    const masks = ((await statusOfRoom(room)).rules ?? []).flatMap((rule) => /** @type {{ban?: string}} */ (rule).ban ?? []);
    await people.learn(masks.filter(isName));
    const field = element("input", { name: "person", dir: "auto", autocomplete: "off", autocapitalize: "none", required: true, maxLength: 200 });
    const work = async () => ((await ban(room, await userCalled(room, field.value.trim().replace(/^@/, "")))) ? draw() : undefined);
    const list = masks.length > 0 ? element("ul", { className: "rows invited" }, ...masks.map(row)) : hint(t("Nobody is banned from this room."));
    return [form({ name: "ban", verb: t("Ban") }, [labelled(t("Name or user name"), field)], work), list];
  };
  draw();
}
