// The menu on the title of the open room, and its dialogs. It offers only what the user may do; the servers check again.

import { mark } from "../messages/marking.js";
import { showMarked } from "../lists/marked.js";
import { offerToAll } from "./default_room.js";
import { home } from "../model/home.js";
import { paged, rowOf, searchField } from "../widgets/paged.js";
import { Sheet, choice, confirmed, form, hint, labelled, menuButtons, openMenu } from "../widgets/dialog.js";
import { $, element } from "../widgets/dom.js";
import { leaveRoom, mayInvite, showInvitation, talkTo } from "./navigation.js";
import { say, warn } from "./notice.js";
import { nameOf, notesOf, people } from "../model/people.js";
import { ask, chat, isModerator } from "../model/state.js";
import { formatted, isolated } from "../text/text.js";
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
  /** @type {Item} */
  const edit = ["edit", "Rename or describe", () => showEditor(room)];
  return listing.only_describes ? [edit] : [
    edit,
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
  return element("header", {}, element("div", { dir: "auto" }, ...formatted(topic, me)), element("p", { dir: "auto" }, listing.description ?? ""), hint(facts.filter(Boolean).join(" · ")));
}

/** @param {Room} room */
export function showRoomMenu(room) {
  const isLasting = Boolean(chat.session?.hasMembers && room.listing) && !room.isConversation;
  const notify = choice("notify", NOTIFY, room.notify);
  notify.onchange = () => chat.roster?.setNotify(room, /** @type {keyof NOTIFY} */ (notify.value));
  const groups = [
    [
      ...menuButtons(isLasting && ["members", `Members (${room.listing.members ?? 0})`, () => showMembers(room)], mayInvite(room) && ["invite", "Invite people", showInvitation]),
      ...menuButtons(
        home.isKept && !room.held && ["pins", "Pinned messages", () => showMarked(room)],
        !room.isConversation && !room.whyNoWriting && !room.held && chat.session?.design !== "ring" && ["topic", "Set the topic", () => showTopic(room)],
        home.isKept && !room.isVisited && ["favourite", room.isFavourite ? "Remove from favourites" : "Add to favourites", () => mark(room.id, "favourite", 0, room.isFavourite)],
      ),
      ...(room.listing && !room.isVisited ? [labelled("Notify me of", notify)] : []),
    ],
    isLasting && isModerator(room) && chat.role !== "guest" ? menuButtons(...settings(room)) : [],
    menuButtons(["leave", room.isConversation ? "Close this conversation" : room.isVisited ? "Close this room" : "Leave this room", leaveRoom]),
  ];
  const parts = groups.filter((group) => group.length > 0).map((group) => element("div", {}, ...group));
  openMenu(room.title, $("title"), isLasting ? about(room) : "", ...parts);
}

/** @param {Room} room */
function showTopic(room) {
  const sheet = new Sheet("Topic");
  const topic = element("input", { name: "topic", dir: "auto", autocomplete: "off", value: room.topic, autofocus: true });
  const save = () => ask("TOPIC", { text: topic.value.trim() }, room.id).then(() => void sheet.dialog.close());
  sheet.show(room.title, () => [form({ name: "topic", verb: "Save", className: "primary" }, [labelled("Topic", topic)], save)]);
}

/** @param {Room} room */
function showEditor(room) {
  const sheet = new Sheet("Rename or describe");
  const title = element("input", { name: "heading", dir: "auto", autocomplete: "off", value: room.label, required: true, autofocus: true, maxLength: 200 });
  const description = element("input", { name: "description", dir: "auto", autocomplete: "off", value: room.listing.description ?? "", maxLength: 1000 });
  const save = async () => {
    await chat.roster?.edit(room, { title: title.value.trim(), description: description.value.trim() });
    sheet.dialog.close();
    return undefined;
  };
  const fields = [labelled("Title", title), labelled("Description, for the directory", description)];
  const address = hint(`Links and webhooks keep working. In IRC it stays #${room.id}.`);
  sheet.show(room.title, () => [form({ name: "room", verb: "Save", className: "primary" }, fields, save), address]);
}

/** @param {Room} room */
function showMembers(room) {
  const sheet = new Sheet("Members");
  const field = searchField("Find a member");
  /** @param {import("../model/people.js").Person} person */
  const row = (person) => {
    const open = () => {
      sheet.dialog.close();
      talkTo(person.name);
    };
    return rowOf({ title: nameOf(person.name), note: notesOf(person), open });
  };
  /** @param {string} [after] */
  const pageOf = async (after) => {
    const { people: found = [], next } = await ask("ROSTER", { query: field.value.trim(), after }, room.id);
    people.add(found);
    return { rows: found.map(row), next };
  };
  sheet.show(`Members of ${isolated(room.title)}`, async () => [field, ...(await paged("Nobody was found.", pageOf, field))]);
}
