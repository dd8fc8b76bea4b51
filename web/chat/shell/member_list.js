// The members of the open room. A wide window has them beside the messages until the user closes them, and a narrow one in a drawer.

import { statusOf } from "../model/home.js";
import { keepForAll, ofAll } from "../model/memory.js";
import { markOf, nameOf, people } from "../model/people.js";
import { changed, chat, isModerator } from "../model/state.js";
import { formatNumber, language, t, tn } from "../text/language.js";
import { isolated } from "../text/text.js";
import { $, NARROW, element } from "../widgets/dom.js";
import { faceOf } from "../widgets/faces.js";
import { closeList } from "../lists/side_panel.js";
import { closeDrawer, mayInvite, openDrawer, search, threadPanel, uninvite } from "./navigation.js";

/** @typedef {import("../model/rooms.js").Room} Room */

// A shorter list needs no field to search it.
const SEARCHED_MIN = 20;

const field = /** @type {HTMLInputElement} */ ($("members-field"));
/** @type {Room | undefined} */
let shownRoom;
let shownState = "";

/** @param {boolean} isClosed */
function keepClosed(isClosed) {
  keepForAll({ hidesMembers: isClosed });
  $("chat").classList.toggle("no-members", isClosed);
}

export function showMemberList() {
  chat.members?.refresher.soon();
  if (NARROW.matches) {
    openDrawer("members");
    return;
  }
  keepClosed(false);
  // These take the same column.
  threadPanel.close();
  search.close();
  closeList();
}

export function offerMemberList() {
  const close = () => (NARROW.matches ? closeDrawer() : keepClosed(true));
  $("chat").classList.toggle("no-members", ofAll().hidesMembers === true);
  $("members-close").onclick = close;
  $("show-members").onclick = () => ($("members-panel").checkVisibility({ visibilityProperty: true }) ? close() : showMemberList());
  $("show-bans").onclick = async () => shownRoom && (await import("../admin/bans.js")).showBans(shownRoom);
  field.oninput = () => {
    chat.members?.search(field.value.trim().replace(/^@/, ""));
    changed();
  };
}

export function clearMemberList() {
  [shownRoom, shownState, field.value] = [undefined, "", ""];
  for (const id of ["here", "away"]) $(id).replaceChildren();
}

/** @param {Room} room @param {string} name @param {boolean} isHere @param {string} [absence] the text of AWAY */
function rowOf(room, name, isHere, absence) {
  const role = markOf(name) || (room.moderators.has(name) && (people.accounts.get(name)?.role === "admin" ? t("admin") : t("moderator")));
  const notes = [name === room.me && t("you"), role, statusOf(name) && isolated(statusOf(name)), absence !== undefined && (absence ? isolated(absence) : t("away"))];
  const note = notes.filter(Boolean).join(" · ");
  const button = element("button", { type: "button", title: `@${name}` }, nameOf(name));
  button.dataset.person = name;
  const isPresent = isHere && absence === undefined;
  const face = faceOf(name);
  face.classList.toggle("online", isPresent);
  const row = element("li", { className: isPresent ? "here" : "away" }, button, face, element("small", { title: note }, note));
  const label = t("Remove {{name}}", { name: nameOf(name) });
  const isRemovable = !room.isConversation && isModerator(room) && name !== room.me && (room.isLocked || people.accounts.get(name)?.restricted);
  if (isRemovable) row.append(element("button", { type: "button", className: "remove", title: label, aria: { label }, onclick: () => uninvite(name) }, "×"));
  row.dataset.name = name;
  return row;
}

/** Call it for each frame. @param {Room} room */
export function drawMemberList(room) {
  if (!chat.members) return;
  if (room !== shownRoom && field.value) {
    field.value = "";
    chat.members.search("");
  }
  shownRoom = room;
  const { here, absent, away, count, more, showMore } = chat.members.show(room);
  $("invite").hidden = !mayInvite(room);
  $("show-bans").hidden = !room.listing || room.isConversation || Boolean(room.held) || !isModerator(room);
  $("more-members").onclick = showMore ?? null;
  const state = [room.me, people.version, isModerator(room), room.isConversation, room.isLocked, count, here, more, absent, "", ...room.moderators, "", ...away, [...here, ...absent].map(statusOf)].join();
  if (state === shownState) return;
  shownState = state;
  for (const [id, names] of Object.entries({ here, away: absent })) {
    $(id).replaceChildren(...names.toSorted((a, b) => nameOf(a).localeCompare(nameOf(b), language.locale)).map((name) => rowOf(room, name, id === "here", away.get(name))));
    $(`${id}-title`).hidden = names.length === 0;
  }
  field.hidden = field.value === "" && (count < SEARCHED_MIN || !showMore || room.isConversation);
  $("members-empty").hidden = field.value === "" || here.length + absent.length > 0;
  Object.assign($("more-members"), { hidden: more === 0, disabled: !showMore, textContent: field.value ? t("Show more") : tn("and {{count}} more", "and {{count}} more", { count: more }) });
  $("member-count").textContent = count ? formatNumber(count) : "";
  $("show-members").ariaLabel = showMore ? t("Members, {{number}}", { number: count }) : tn("Members, {{count}} here", "Members, {{count}} here", { count });
}
