// The lists beside the messages: the user's rooms, and the members of the open one.

import { changed, chat } from "../model/state.js";
import { ofUser, pairs } from "../model/memory.js";
import { statusOf } from "../model/home.js";
import { dress } from "../widgets/faces.js";
import { $, element, icon, place } from "../widgets/dom.js";
import { markOf, nameOf, people } from "../model/people.js";
import { counted, isolated } from "../text/text.js";

const links = new Map();
let shownRoom = null;
let shownMembers = "";

// The classes that give the name of a room its sign.
export const kindOf = (room) => (room.isGroup ? "private group" : room.isNotes ? "private own" : room.isPrivate ? "private" : room.isLocked ? "locked" : "");

// Its "+" does what the button `id` does. A click on its title folds away the rooms without news.
function heading(title, label, id) {
  const add = id ? element("button", { type: "button", title: label, aria: { label }, onclick: () => $(id).click() }, icon("plus")) : "";
  const fold = element("button", { type: "button", aria: { expanded: true } }, title, icon("down"));
  fold.onclick = () => {
    fold.ariaExpanded = String(fold.ariaExpanded === "false");
    changed();
  };
  return element("li", { className: "section" }, element("h3", {}, fold), add);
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
  // That of a thread is under room/root.
  const drafts = new Set([...pairs(ofUser(present.me).drafts).keys()].map((key) => key.split("/")[0]));
  for (const room of rooms) {
    if (!links.has(room.id)) {
      const face = room.isPrivate ? [element("i", { className: "face" })] : [];
      links.set(room.id, element("li", {}, element("a", { href: `#${room.id}` }, element("span"), ...face, icon("edit"), element("span", { className: "count" }))));
    }
    showRoom(links.get(room.id).firstChild, room, room === present, room !== present && drafts.has(room.id));
    const part = parts[room.isFavourite ? 0 : 1 + room.isConversation];
    part.push(links.get(room.id));
    part.at(-1).hidden = room !== present && !room.hasNews && part[0].querySelector("button").ariaExpanded === "false";
  }
  HEADINGS[0].hidden = parts[0].length === 1;
  HEADINGS[2].hidden = chat.session.design === "ring";
  place($("rooms"), parts.flat());
  if (present === shownRoom) return;
  shownRoom = present;
  links.get(present.id).scrollIntoView({ block: "nearest" });
}

function showRoom(link, room, isPresent, hasDraft) {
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
    hasDraft && "draft",
    unread && `${room.hasMoreUnread && !room.listing ? "at least " : ""}${unread} unread`,
    mentions && counted(mentions, "mention"),
    replies && counted(replies, "new reply").replace("replys", "replies"),
  ].filter(Boolean).join(", ");
  const state = `${says} ${kindOf(room)} ${isPresent}`;
  if (link.dataset.state === state) return;
  link.dataset.state = state;
  link.className = kindOf(room);
  link.classList.toggle("draft", hasDraft);
  link.classList.toggle("muted", isMuted);
  link.classList.toggle("unread", unread + replies + mentions > 0);
  link.classList.toggle("mentioned", mentions > 0);
  link.ariaCurrent = isPresent ? "page" : null;
  link.firstChild.textContent = label;
  link.lastChild.textContent = mentions > 0 ? `@${mentions}` : room.isArchived ? "archived" : unread > 99 ? "99+" : String(unread || (replies ? `↳${replies}` : room.waitsFor ? "waits" : ""));
  link.ariaLabel = link.title = says;
}

// `shown` is from members.js. `remove(name)`, if there is one, takes an invitation back.
export function showMembers(room, shown, remove) {
  listMembers(room, shown, remove);
  for (const face of $("members-panel").querySelectorAll(".face")) dress(face, face.parentNode.dataset.name);
}

function listMembers({ moderators, me, isLocked }, shown, remove) {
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
    const button = element("button", { type: "button", title: `@${name}` }, nameOf(name));
    button.dataset.person = name;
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
  $("member-count").textContent = count || "";
  $("show-members").ariaLabel = `Members, ${count}${showMore ? "" : " here"}`;
}
