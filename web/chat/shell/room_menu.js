// The menu on the title of the open room, and its dialogs. It offers only what the user may do; the servers check again.

import { mark } from "../messages/marking.js";
import { showPins } from "../lists/pins.js";
import { offerToAll } from "./default_room.js";
import { home } from "../model/home.js";
import { Sheet, choice, confirmed, form, hint, labelled, menuButtons, openMenu } from "../widgets/dialog.js";
import { $, element } from "../widgets/dom.js";
import { leaveRoom, mayInvite, showInvitation } from "./navigation.js";
import { say, warn } from "./notice.js";
import { showMemberList } from "./member_list.js";
import { ask, chat, isModerator } from "../model/state.js";
import { formatted } from "../text/formatted.js";
import { isolated } from "../text/text.js";
import { showWriters } from "./writers.js";

/** @typedef {import("../model/rooms.js").Room} Room @typedef {import("../widgets/dialog.js").Item} Item */

const NOTIFY = { all: "all messages", mentions: "mentions", nothing: "nothing (mute)" };

/** @param {Room} room @param {object} change of ROOM @param {string} done @param {string} [question] asked first @returns whether it is changed */
async function set(room, change, done, question) {
  if (question && !(await confirmed(question, "Change the room"))) return false;
  const refusal = await chat.roster?.edit(room, change).then(() => undefined, ({ reason }) => reason);
  if (refusal) warn(`The room was not changed: ${refusal}.`);
  else say(done);
  return !refusal;
}

/** @param {Room} room @returns {(Item | false)[]} */
function settings(room) {
  const { isLocked, isArchived, listing } = room;
  const title = isolated(room.title);
  const toPublic = `Make ${title} public? Everybody can then read all its messages, also the earlier ones.`;
  const toPrivate = `Make ${title} private? Its members stay, and others need an invitation. Admins can read private rooms.`;
  const toArchive = `Archive ${title}? Its messages stay, but nobody can write there until it is opened again.`;
  return listing.only_describes ? [] : [
    chat.role === "admin" && (listing.default
      ? ["default", "Stop adding new colleagues", () => set(room, { default: false }, `${title} is no default room any more.`)]
      : !isLocked && !isArchived && ["default", "Make it a default room", () => set(room, { default: true }, `New colleagues now begin in ${title}.`).then((isSet) => isSet && offerToAll(room))]),
    chat.role === "admin" && listing.default === true && ["everybody", "Add all colleagues", async () => (await offerToAll(room)) || say(`Everybody is in ${title}.`)],
    isLocked
      ? ["private", "Make it public", () => set(room, { private: false }, `${title} is public now.`, toPublic)]
      : !listing.default && ["private", "Make it private", () => set(room, { private: true }, `${title} is private now.`, toPrivate)],
    ["moderator", "admin"].includes(chat.role ?? "") && !isArchived && ["writers", "Who can write", () => showWriters(room)],
    (chat.role === "admin" || !listing.default) && (isArchived
      ? ["archive", "Open it again", () => set(room, { archived: false }, `${title} is open again.`)]
      : ["archive", "Archive it", () => set(room, { archived: true }, `${title} is archived. “Find a room” still lists it.`, toArchive)]),
  ];
}

/** @param {Room} room */
function about({ me, topic, listing, isLocked, isArchived }) {
  const facts = [isLocked ? "Private, but admins can read it" : "Public", listing.default && "a default room", isArchived && "archived", listing.writers === "invited" && "read-only"];
  return element("header", {}, element("div", { dir: "auto" }, ...formatted(topic || (listing.description ?? ""), me)), hint(facts.filter(Boolean).join(" · ")));
}

/** @param {Room} room */
export function showRoomMenu(room) {
  const isLasting = Boolean(chat.session?.hasMembers && room.listing) && !room.isConversation;
  const mayEdit = isLasting && isModerator(room) && chat.role !== "guest";
  const maySetTopic = !room.isConversation && !room.whyNoWriting && !room.held && chat.session?.design !== "ring";
  const notify = choice("notify", NOTIFY, room.notify);
  notify.onchange = () => chat.roster?.setNotify(room, /** @type {keyof NOTIFY} */ (notify.value));
  const groups = [
    [
      ...menuButtons(isLasting && ["members", `Members (${room.listing.members ?? 0})`, showMemberList], mayInvite(room) && ["invite", "Invite people", showInvitation]),
      ...menuButtons(
        home.isKept && !room.held && ["pins", "Pinned messages", () => showPins(room)],
        (mayEdit || maySetTopic) && ["edit", mayEdit ? "Edit title and topic" : "Set the topic", () => showEditor(room, mayEdit, maySetTopic)],
        home.isKept && !room.isVisited && ["favourite", room.isFavourite ? "Remove from favourites" : "Add to favourites", () => mark(room.id, "favourite", 0, room.isFavourite)],
      ),
      ...(room.listing && !room.isVisited ? [labelled("Notify me of", notify)] : []),
    ],
    mayEdit ? menuButtons(...settings(room)) : [],
    menuButtons(["leave", room.isConversation ? "Close this conversation" : room.isVisited ? "Close this room" : "Leave this room", leaveRoom]),
  ];
  const parts = groups.filter((group) => group.length > 0).map((group) => element("div", {}, ...group));
  openMenu(room.title, $("title"), isLasting ? about(room) : "", ...parts);
}

/** @param {Room} room @param {boolean} mayEdit its title and description @param {boolean} maySetTopic */
function showEditor(room, mayEdit, maySetTopic) {
  const sheet = new Sheet("Edit the room");
  const former = { heading: room.label, topic: room.topic, description: room.listing?.description ?? "" };
  /** @type {(name: keyof former, more: object) => HTMLInputElement} */
  const field = (name, more) => element("input", { name, dir: "auto", autocomplete: "off", value: former[name], ...more });
  const [title, topic, description] = [field("heading", { required: true, maxLength: 200 }), field("topic", { autofocus: true }), field("description", { maxLength: 1000 })];
  const save = async () => {
    const now = { title: title.value.trim(), description: description.value.trim() };
    if (now.title !== former.heading || now.description !== former.description) await chat.roster?.edit(room, now);
    if (topic.value !== former.topic) await ask("TOPIC", { text: topic.value.trim() }, room.id);
    sheet.dialog.close();
    return undefined;
  };
  const fields = [mayEdit && labelled("Title", title), maySetTopic && labelled("Topic", topic), mayEdit && labelled("Description, for the directory", description)];
  const address = mayEdit ? hint(`Links and webhooks keep working under a new title. In IRC the room stays #${room.id}.`) : "";
  sheet.show(room.title, () => [form({ name: "room", verb: "Save", className: "primary" }, fields.filter((one) => one !== false), save), address]);
}
