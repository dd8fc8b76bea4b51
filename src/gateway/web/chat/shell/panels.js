// The lists beside the messages: the user's rooms, and the members of the open one.

import { chat } from "../model/state.js";
import { statusOf } from "../model/home.js";
import { dress } from "../widgets/faces.js";
import { $, element, icon, place } from "../widgets/dom.js";
import { markOf, nameOf, people } from "../model/people.js";
import { counted, isolated } from "../text/text.js";

const links = new Map();
let shownRoom = null;
let shownMembers = "";

// The classes that give the name of a room its sign.
export const kindOf = (room) => (room.isGroup ? "private group" : room.isPrivate ? "private" : room.isLocked ? "locked" : "");

// Its "+" does what the button `id` does.
function heading(title, label, id) {
  const add = id ? element("button", { type: "button", title: label, aria: { label }, onclick: () => $(id).click() }, icon("plus")) : "";
  return element("li", { className: "section" }, element("h3", {}, title), add);
}

const HEADINGS = [heading("Favourites"), heading("Rooms", "Join or make a room", "find"), heading("Conversations", "Write to somebody", "show-people")];

export function clearPanels() {
  links.clear();
  shownRoom = null;
  shownMembers = "";
  for (const id of ["rooms", "here", "away"]) $(id).replaceChildren();
}

export function showRooms(rooms, present) {
  const parts = HEADINGS.map((one) => [one]);
  for (const room of rooms) {
    if (!links.has(room.id)) {
      const face = room.isPrivate ? [element("i", { className: "face" })] : [];
      links.set(room.id, element("li", {}, element("a", { href: `#${room.id}` }, element("span"), ...face, element("span", { className: "count" }))));
    }
    showRoom(links.get(room.id).firstChild, room, room === present);
    parts[room.isFavourite ? 0 : 1 + room.isConversation].push(links.get(room.id));
  }
  HEADINGS[0].hidden = parts[0].length === 1;
  HEADINGS[2].hidden = chat.session.design === "ring";
  place($("rooms"), parts.flat());
  if (present === shownRoom) return;
  shownRoom = present;
  links.get(present.id).scrollIntoView({ block: "nearest" });
}

function showRoom(link, room, isPresent) {
  const { label, mentions } = room;
  if (room.isPrivate) {
    dress(link.children[1], room.name);
    link.children[1].classList.toggle("online", chat.members.isOnline(room.name) || room.members.has(room.name));
  }
  const isMuted = room.notify === "nothing";
  const [unread, replies] = isMuted ? [0, 0] : [room.unread, room.unreadReplies];
  const says = [
    label,
    room.isLocked && "private",
    room.isArchived && "archived",
    room.waitsFor && `waits for the site ${room.waitsFor}`,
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
  link.lastChild.textContent = mentions > 0 ? `@${mentions}` : room.isArchived ? "archived" : unread > 99 ? "99+" : String(unread || (replies ? `↳${replies}` : room.waitsFor ? "waits" : ""));
  link.ariaLabel = link.title = says;
}

// `shown` is from members.js. `talkTo(name)` opens the conversation with a member. `remove(name)`, if there is one, takes an invitation back.
export function showMembers(room, shown, talkTo, remove) {
  listMembers(room, shown, talkTo, remove);
  for (const face of $("members-panel").querySelectorAll(".face")) dress(face, face.parentNode.dataset.name);
}

function listMembers({ moderators, me, isLocked }, shown, talkTo, remove) {
  const { here, absent, away, count, more, showMore } = shown;
  const restricted = [...here, ...absent].filter((name) => people.accounts.get(name)?.restricted);
  const state = [me, people.version, !remove, isLocked, here, more, absent, "", ...moderators, "", restricted, ...away, [...here, ...absent].map(statusOf)].join();
  $("more-members").onclick = showMore;
  if (state === shownMembers) return;
  shownMembers = state;
  const item = (name, isHere) => {
    const role = markOf(name) || (moderators.has(name) && "moderator");
    const notes = [name === me && "you", role, statusOf(name) && isolated(statusOf(name)), away.has(name) && (away.get(name) ? isolated(away.get(name)) : "away")];
    const note = notes.filter(Boolean).join(", ");
    const title = `Write to @${name} privately`;
    const button = element("button", { type: "button", title, onclick: () => talkTo(name) }, nameOf(name));
    const isPresent = isHere && !away.has(name);
    const face = element("i", { className: isPresent ? "face online" : "face" });
    const made = element("li", { className: isPresent ? "here" : "away" }, button, face, element("small", { title: note }, note));
    const label = `Remove ${nameOf(name)}`;
    const isRemovable = remove && name !== me && (isLocked || restricted.includes(name));
    if (isRemovable) made.append(element("button", { type: "button", className: "remove", title: label, aria: { label }, onclick: () => remove(name) }, "×"));
    made.dataset.name = name;
    return made;
  };
  const sorted = (names) => names.toSorted((a, b) => nameOf(a).localeCompare(nameOf(b)));
  $("here").replaceChildren(...sorted(here).map((name) => item(name, true)));
  $("here-title").hidden = here.length === 0;
  $("away").replaceChildren(...sorted(absent).map((name) => item(name, false)));
  $("away-title").hidden = absent.length === 0;
  Object.assign($("more-members"), { hidden: more === 0, disabled: !showMore, textContent: `and ${more} more` });
  $("member-count").textContent = count;
  $("show-members").ariaLabel = `Members, ${count}${showMore ? "" : " here"}`;
}
