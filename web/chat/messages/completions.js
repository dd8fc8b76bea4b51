// What the composer suggests after "#" and "/". After a whole name it suggests nothing, so that Enter sends.

import { askDirectory, labelOf } from "../model/directory.js";
import { home } from "../model/home.js";
import { chat } from "../model/state.js";

const COMMANDS = {
  msg: "a private message", me: "an action", invite: "invite somebody", topic: "set the topic", away: "say that you are away",
  mute: "mute this room", unmute: "undo that", remind: "set a reminder", call: "start a call", help: "keys and commands",
  kick: "remove somebody", op: "make a moderator", deop: "undo that", nick: "change a guest’s name",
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
  const commands = Object.entries(COMMANDS).filter(([name]) => !(chat.session?.hasAccount && OF_GUESTS.includes(name)));
  const ofBots = [...home.commands].map(([name, { bot, hint }]) => [name, hint ?? `a command of @${bot}`]);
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
