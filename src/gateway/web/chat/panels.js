// The lists beside the messages: the user's rooms, and the members of the open one.

import { $, element, place } from "./dom.js";
import { nameOf, people } from "./people.js";
import { counted, hueOf, isolated } from "./text.js";

const links = new Map();
let shownRoom = null;
let shownMembers = "";

// The classes that give the name of a room its sign.
export const kindOf = (room) => (room.isGroup ? "private group" : room.isPrivate ? "private" : room.isLocked ? "locked" : "");

export function showRooms(rooms, present) {
  place($("rooms"), rooms.map((room) => {
    if (!links.has(room.id)) {
      const link = element("a", { href: `#${room.id}` }, element("span"), element("span", { className: "count" }));
      links.set(room.id, element("li", {}, link));
    }
    showRoom(links.get(room.id).firstChild, room, room === present);
    return links.get(room.id);
  }));
  if (present === shownRoom) return;
  shownRoom = present;
  links.get(present.id).scrollIntoView({ block: "nearest" });
}

function showRoom(link, room, isPresent) {
  const { label, mentions } = room;
  const isMuted = room.notify === "nothing";
  const [unread, replies] = isMuted ? [0, 0] : [room.unread, room.unreadReplies];
  const says = [
    label,
    room.isLocked && "private",
    isMuted && "muted",
    unread && `${room.hasMoreUnread && !room.listing ? "at least " : ""}${unread} unread`,
    mentions && counted(mentions, "mention"),
    replies && counted(replies, "new reply").replace("replys", "replies"),
  ].filter(Boolean).join(", ");
  const state = `${says} ${kindOf(room)} ${isPresent}`;
  if (link.dataset.state === state) return;
  link.dataset.state = state;
  link.className = kindOf(room);
  link.classList.toggle("muted", isMuted);
  link.classList.toggle("unread", unread + replies + mentions > 0);
  link.classList.toggle("mentioned", mentions > 0);
  link.ariaCurrent = isPresent ? "page" : null;
  link.firstChild.textContent = label;
  link.lastChild.textContent = mentions > 0 ? `@${mentions}` : unread > 99 ? "99+" : String(unread || (replies ? `↳${replies}` : ""));
  link.ariaLabel = link.title = says;
}

// `talkTo(name)` opens the conversation with a member. `remove(name)`, if there is one, takes an invitation back.
export function showMembers(room, talkTo, remove) {
  const { members, moreMembers, moderators, away, me } = room;
  const absent = moreMembers > 0 ? [] : room.absent();
  const state = [me, people.version, !remove, ...members, moreMembers, ...absent, "", ...moderators, ...away].join();
  if (state === shownMembers) return;
  shownMembers = state;
  const item = (name, isHere) => {
    const notes = [name === me && "you", moderators.has(name) && "moderator", away.has(name) && (away.get(name) ? isolated(away.get(name)) : "away")];
    const note = notes.filter(Boolean).join(", ");
    const title = `Write to @${name} privately`;
    const button = element("button", { type: "button", title, onclick: () => talkTo(name) }, nameOf(name));
    const isPresent = isHere && !away.has(name);
    const made = element("li", { className: isPresent ? "here" : "away" }, button, element("small", {}, note));
    const label = `Remove ${nameOf(name)}`;
    if (remove && name !== me) made.append(element("button", { type: "button", className: "remove", title: label, aria: { label }, onclick: () => remove(name) }, "×"));
    made.style.setProperty("--hue", hueOf(name));
    return made;
  };
  const here = [...members].sort((a, b) => nameOf(a).localeCompare(nameOf(b))).map((name) => item(name, true));
  if (moreMembers > 0) here.push(element("li", {}, `and ${moreMembers} more`));
  $("here").replaceChildren(...here);
  $("here-title").hidden = here.length === 0;
  $("away").replaceChildren(...absent.map((name) => item(name, false)));
  $("away-title").hidden = absent.length === 0;
  const count = members.size + moreMembers;
  $("member-count").textContent = count;
  $("show-members").ariaLabel = `Members, ${count} here`;
}
