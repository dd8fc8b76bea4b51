// The menu on the title of the open room, and its dialogs. It offers only what the user may do; the servers check again.

import { mark } from "../messages/marking.js";
import { showPins } from "../lists/pins.js";
import { showFiles } from "../lists/room_files.js";
import { offerToAll } from "./default_room.js";
import { home } from "../model/home.js";
import { Sheet, choice, confirmed, form, hint, labelled, menuButtons, openMenu } from "../widgets/dialog.js";
import { choosePeople } from "../widgets/chooser.js";
import { $, element } from "../widgets/dom.js";
import { leaveRoom, mayInvite, open, showInvitation, showPollDialog } from "./navigation.js";
import { say, warn } from "./notice.js";
import { showMemberList } from "./member_list.js";
import { ask, chat, isModerator } from "../model/state.js";
import { formatNames, t, tc } from "../text/language.js";
import { formatted } from "../text/formatted.js";
import { isolated } from "../text/text.js";
import { LOBBY } from "../model/roster.js";
import { mayMove } from "../model/sections.js";
import { showMoveMenu } from "./section_menus.js";
import { showWriters } from "./writers.js";

/** @typedef {import("../model/rooms.js").Room} Room @typedef {import("../widgets/dialog.js").Item} Item */

// How many members a question names.
const NAMES_MAX = 10;
const NOTIFY = { all: tc("notify me of", "all messages"), mentions: tc("notify me of", "mentions"), nothing: tc("notify me of", "nothing (mute)") };

/** @param {Room} room @param {object} change of ROOM @param {string} done @param {[string, string]} [question] asked first, with its button @returns whether it is changed */
async function set(room, change, done, question) {
  if (question && !(await confirmed(...question))) return false;
  const refusal = await chat.roster?.edit(room, change).then(() => undefined, ({ reason }) => reason);
  if (refusal) warn(t("The room was not changed: {{reason}}.", { reason: refusal }));
  else say(done);
  return !refusal;
}

/** @param {Room} room @returns {Promise<string>} the question before it becomes private, which names its members */
async function toPrivate({ id, title, listing }) {
  const { people: first } = await ask("ROSTER", {}, id).catch(() => ({ people: [] }));
  const shown = first.map(({ name, display_name: shownName }) => isolated(shownName || name));
  const names = formatNames(shown.concat(Array(Math.max(0, (listing.members ?? 0) - shown.length)).fill("")), Math.min(NAMES_MAX, shown.length));
  const question = t("Make {{room}} private? Its members stay, and others need an invitation. Admins can read private rooms.", { room: isolated(title) });
  return shown.length > 0 ? `${question}\n\n${t("Its members are {{names}}.", { names })}` : question;
}

/** @param {Room} room */
async function remove({ id, title }) {
  const { deleteRoom } = await import("./room_deletion.js");
  await deleteRoom(id, title).catch(({ reason }) => warn(t("The room was not changed: {{reason}}.", { reason })));
}

/** @param {Room} room @returns {(Item | false)[]} */
function settings(room) {
  const { isLocked, isArchived, listing } = room;
  const values = { room: isolated(room.title) };
  const toPublic = [
    t("Make {{room}} public? Everybody can then read all its messages, also the earlier ones.", values),
    home.hasGuests ? t("That means all people and bots in this chat except restricted guests, and visitors without an account.") : t("That means all people and bots in this chat except restricted guests."),
  ].join("\n\n");
  const toArchive = t("Archive {{room}}? Its messages stay, but nobody can write there until it is opened again.", values);
  return listing.only_describes ? [] : [
    chat.role === "admin" && (listing.default
      ? ["default", t("Stop adding new colleagues"), () => set(room, { default: false }, t("{{room}} is no default room any more.", values))]
      : !isLocked && !isArchived && ["default", t("Make it a default room"), () => set(room, { default: true }, t("New colleagues now begin in {{room}}.", values)).then((isSet) => isSet && offerToAll(room))]),
    chat.role === "admin" && listing.default === true && ["everybody", t("Add all colleagues"), async () => (await offerToAll(room)) || say(t("Everybody is in {{room}}.", values))],
    isLocked
      ? ["private", t("Make it public"), () => set(room, { private: false }, t("{{room}} is public now.", values), [toPublic, t("Make it public")])]
      : !listing.default && ["private", t("Make it private"), async () => set(room, { private: true }, t("{{room}} is private now.", values), [await toPrivate(room), t("Make it private")])],
    ["moderator", "admin"].includes(chat.role ?? "") && !isArchived && ["writers", t("Who can write"), () => showWriters(room)],
    (chat.role === "admin" || !listing.default) && (isArchived
      ? ["archive", t("Open it again"), () => set(room, { archived: false }, t("{{room}} is open again.", values))]
      : ["archive", t("Archive it"), () => set(room, { archived: true }, t("{{room}} is archived. “Find a room” still lists it.", values), [toArchive, t("Archive it")])]),
    chat.role === "admin" && home.hasRules && room.id !== LOBBY && ["delete", t("Delete for good"), () => remove(room)],
  ];
}

/** @param {Room} room */
function about({ me, topic, listing, isLocked, isArchived }) {
  const facts = [isLocked ? t("Private, but admins can read it") : tc("room", "Public"), listing.default && t("a default room"), isArchived && tc("room", "archived"), listing.writers === "invited" && tc("room", "read-only")];
  const texts = [...new Set([topic, listing.description])].filter(Boolean).map((text) => element("div", { dir: "auto" }, ...formatted(text, me)));
  return element("header", {}, ...texts, hint(facts.filter(Boolean).join(" · ")));
}

/** @param {Room} room */
export function showRoomMenu(room) {
  const isLasting = Boolean(chat.session?.hasMembers && room.listing) && !room.isConversation;
  const mayEdit = isLasting && isModerator(room) && chat.role !== "guest";
  const maySetTopic = !room.isConversation && !room.whyNoWriting && !room.held && chat.session?.design !== "ring";
  const mayPost = chat.roster?.isKept === true && !room.whyNoWriting && !room.held;
  const notify = choice("notify", NOTIFY, room.notify);
  notify.onchange = () => chat.roster?.setNotify(room, /** @type {keyof NOTIFY} */ (notify.value));
  const groups = [
    [
      ...menuButtons(isLasting && ["members", t("Members ({{number}})", { number: room.listing.members ?? 0 }), showMemberList], mayInvite(room) && ["invite", t("Invite people"), showInvitation]),
      ...menuButtons(
        mayPost && room.isConversation && !room.isNotes && ["add", t("Add people"), () => addPeople(room)],
        mayPost && ["poll", t("Start a poll"), showPollDialog],
        home.isKept && !room.held && ["pins", t("Pinned messages"), () => showPins(room)],
        home.isKept && !room.held && ["files", t("Files"), () => showFiles(room)],
        (mayEdit || maySetTopic) && ["edit", mayEdit ? t("Edit title and topic") : t("Set the topic"), () => showEditor(room, mayEdit, maySetTopic)],
        home.isKept && !room.isVisited && ["favourite", room.isFavourite ? t("Remove from favourites") : t("Add to favourites"), () => mark(room.id, "favourite", 0, room.isFavourite)],
        mayMove(room) && ["move", t("Move to a section"), () => showMoveMenu(room, $("title"))],
      ),
      ...(room.listing && !room.isVisited ? [labelled(t("Notify me of"), notify)] : []),
    ],
    mayEdit ? menuButtons(...settings(room)) : [],
    menuButtons(["leave", room.isConversation ? t("Close this conversation") : room.isVisited ? t("Close this room") : t("Leave this room"), leaveRoom]),
  ];
  const parts = groups.filter((group) => group.length > 0).map((group) => element("div", {}, ...group));
  openMenu(room.title, $("title"), isLasting ? about(room) : "", ...parts);
}

/** The people of a conversation never change, so more people get another conversation. @param {Room} room */
function addPeople(room) {
  const others = (chat.members?.of(room) ?? []).filter((name) => name !== room.me);
  choosePeople({
    title: t("Add people"),
    note: t("This opens a new conversation with everybody, unless you already have one. The people you add see nothing of the old conversation."),
    without: others,
    verb: (names) => (names.length > 0 ? t("Open the conversation") : ""),
    use: (names) => chat.roster?.create([...others, ...names]).then(open),
  });
}

/**
 * The servers keep a topic for the room's header, and a description for the directory. One field sets both, unless they differ already.
 * @param {Room} room @param {boolean} mayEdit its title and description @param {boolean} maySetTopic
 */
function showEditor(room, mayEdit, maySetTopic) {
  const sheet = new Sheet(t("Edit the room"));
  const described = room.listing?.description ?? "";
  const hasOneText = mayEdit && maySetTopic && (!room.topic || !described || room.topic === described);
  const former = { heading: room.label, topic: room.topic || (hasOneText ? described : ""), description: described };
  /** @type {(name: keyof former, more: object) => HTMLInputElement} */
  const field = (name, more) => element("input", { name, dir: "auto", autocomplete: "off", value: former[name], ...more });
  const [title, topic, description] = [field("heading", { required: true, maxLength: 200 }), field("topic", { autofocus: true, ...(hasOneText && { maxLength: 1000 }) }), field("description", { maxLength: 1000 })];
  const save = async () => {
    const now = { title: title.value.trim(), description: (hasOneText && topic.value !== former.topic ? topic : description).value.trim() };
    if (now.title !== former.heading || now.description !== former.description) await chat.roster?.edit(room, now);
    if (topic.value !== former.topic) await ask("TOPIC", { text: topic.value.trim() }, room.id);
    sheet.dialog.close();
    return undefined;
  };
  const fields = [mayEdit && labelled(tc("room", "Title"), title), maySetTopic && labelled(t("Topic"), topic), mayEdit && !hasOneText && labelled(t("Description, for the directory"), description)];
  const address = mayEdit ? hint(t("Links and webhooks keep working under a new title. In IRC the room stays {{room}}.", { room: `#${room.id}` })) : "";
  sheet.show(room.title, () => [form({ name: "room", verb: t("Save"), className: "primary" }, fields.filter((one) => one !== false), save), address]);
}
