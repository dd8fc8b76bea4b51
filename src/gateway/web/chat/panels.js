// The lists beside the messages: the user's rooms, and the members of the open one.

import { $, element, place } from "./dom.js";
import { counted, hueOf, isolated } from "./text.js";

const links = new Map();
let shownRoom = null;
let shownMembers = "";

export function showRooms(rooms, present) {
  place($("rooms"), rooms.map((room) => {
    let item = links.get(room.id);
    if (!item) {
      const link = element("a", { href: `#${room.id}` }, element("span", {}, room.name), element("span", { className: "count" }));
      link.classList.toggle("private", room.isPrivate);
      item = element("li", {}, link);
      links.set(room.id, item);
    }
    const link = item.firstChild;
    const { unread, mentions } = room;
    const state = `${unread} ${mentions} ${room.hasMoreUnread} ${room === present}`;
    if (link.dataset.state === state) return item;
    link.dataset.state = state;
    link.classList.toggle("unread", unread > 0);
    link.classList.toggle("mentioned", mentions > 0);
    link.ariaCurrent = room === present ? "page" : null;
    const count = mentions > 0 ? `@${mentions}` : unread > 99 ? "99+" : String(unread || "");
    const says = [unread && `${room.hasMoreUnread ? "at least " : ""}${unread} unread`, mentions && counted(mentions, "mention")].filter(Boolean).join(", ");
    link.lastChild.textContent = count;
    link.ariaLabel = says ? `${room.name}, ${says}` : room.name;
    return item;
  }));
  if (present === shownRoom) return;
  shownRoom = present;
  links.get(present.id).scrollIntoView({ block: "nearest" });
}

// `talkTo(name)` opens the conversation with a member.
export function showMembers(room, me, talkTo) {
  const { members, moreMembers, moderators, away } = room;
  const absent = moreMembers > 0 ? [] : room.absent();
  const state = [me, ...members, moreMembers, ...absent, "", ...moderators, ...away].join();
  if (state === shownMembers) return;
  shownMembers = state;
  const item = (name, isHere) => {
    const notes = [name === me && "you", moderators.has(name) && "moderator", away.has(name) && (away.get(name) ? isolated(away.get(name)) : "away")];
    const note = notes.filter(Boolean).join(", ");
    const title = `Write to ${name} privately`;
    const button = element("button", { type: "button", title, onclick: () => talkTo(name) }, name);
    const isPresent = isHere && !away.has(name);
    const made = element("li", { className: isPresent ? "here" : "away" }, button, element("small", {}, note));
    made.style.setProperty("--hue", hueOf(name));
    return made;
  };
  const here = [...members].sort().map((name) => item(name, true));
  if (moreMembers > 0) here.push(element("li", {}, `and ${moreMembers} more`));
  $("here").replaceChildren(...here);
  $("here-title").hidden = here.length === 0;
  $("away").replaceChildren(...absent.map((name) => item(name, false)));
  $("away-title").hidden = absent.length === 0;
  const count = members.size + moreMembers;
  $("member-count").textContent = count;
  $("show-members").ariaLabel = `Members, ${count} here`;
}
