// What the composer suggests after "#" and "/". After a whole name it suggests nothing, so that Enter sends.

import { askDirectory, labelOf } from "../model/directory.js";
import { home } from "../model/home.js";
import { chat } from "../model/state.js";
import { t } from "../text/language.js";

const COMMANDS = {
  msg: t("a private message"), me: t("an action"), invite: t("invite somebody"), topic: t("set the topic"), away: t("say that you are away"),
  mute: t("mute this room"), unmute: t("undo that"), remind: t("set a reminder"), call: t("start a call"), help: t("keys and commands"),
  poll: t("start a poll"), dm: t("a private message"), status: t("set your status"), dnd: t("pause notifications"), leave: t("leave this room"),
  kick: t("remove somebody"), op: t("make a moderator"), deop: t("undo that"), nick: t("change a guest’s name"),
};
// Accounts have a status, a display name and the list of members for these.
const OF_GUESTS = ["away", "nick", "op", "deop"];

/** @param {string} typed @param {string[][]} choices each a label and a note */
function offer(typed, choices) {
  const items = choices.filter(([label]) => label.startsWith(typed.toLowerCase())).map(([label, note]) => ({ text: `${label} `, label, note }));
  return items.some(({ label }) => label === typed.toLowerCase()) ? undefined : { length: typed.length, items };
}

/** @param {string} before */
export function commandNames(before) {
  const commands = Object.entries(COMMANDS).filter(([name]) => !home.commands.has(name) && !(chat.session?.hasAccount && OF_GUESTS.includes(name)));
  const ofBots = [...home.commands].map(([name, { bot, hint }]) => [name, hint ?? t("a command of {{bot}}", { bot: `@${bot}` })]);
  return /^\/[\w-]*$/.test(before) ? offer(before, [...ofBots, ...commands].map(([name, note]) => [`/${name}`, note])) : undefined;
}

/** @param {string} before */
export async function roomTitles(before) {
  // "#12" is mostly the number of a ticket.
  const [typed] = /(?<![^\s(])#(?!\d+$)[\p{L}\p{M}\p{N}_-]*$/u.exec(before) ?? [];
  if (!typed) return undefined;
  const known = chat.session?.hasMembers && chat.session.isOnline ? await askDirectory(typed.slice(1)).catch(() => undefined) : undefined;
  const own = [...chat.rooms.values()].filter((room) => !room.isConversation).map(({ id }) => id);
  return offer(typed, [...new Set([...own, ...(known?.rooms ?? []).map((room) => room.room_id)])].map((id) => {
    const name = labelOf(id).toLowerCase().replaceAll(" ", "-");
    return /^[\p{L}\p{M}\p{N}_-]+$/u.test(name) ? [`#${name}`] : [`#${id}`, labelOf(id)];
  }));
}
