// Where the user is: opens rooms, conversations, threads and links, and obeys the commands that are typed in a room.

import { pause, setStatus } from "../account/status.js";
import { proposal } from "../account/user_name.js";
import { closeList, listCovers, mainList, showList } from "../lists/side_panel.js";
import { choosePeople } from "../widgets/chooser.js";
import { runCommand } from "../messages/bot_commands.js";
import { parse, split } from "../messages/commands.js";
import { Composer } from "../messages/composer.js";
import { labelOf } from "../model/directory.js";
import { $, NARROW, hasAttention } from "../widgets/dom.js";
import { confirmed, showDialog } from "../widgets/dialog.js";
import { closeLayer, focusOn, isCovered, openLayer, setAddress } from "../widgets/layers.js";
import { completeLink, Jump, explain, hashOf } from "../messages/jump.js";
import { keepForUser } from "../model/memory.js";
import { editLast, messageHooks, send } from "../messages/messaging.js";
import { invite } from "../messages/missed.js";
import { warn } from "./notice.js";
import { nameOf, people } from "../model/people.js";
import { LOBBY, isRoom } from "../model/roster.js";
import { Search } from "./search.js";
import { conversation, partner } from "../session/session_state.js";
import { act, ask, changed, chat, isModerator } from "../model/state.js";
import { t, tc, tn } from "../text/language.js";
import { isolated } from "../text/text.js";
import { reminderIn } from "../text/reminders.js";
import { chatNow } from "../session/chat_time.js";
import { ThreadPanel } from "../messages/thread_panel.js";
import { Timeline } from "../messages/timeline.js";
import { editTimer } from "../messages/timers.js";
import { tellTyping } from "../messages/typing.js";

/** @typedef {import("../model/rooms.js").Room} Room */

export const threadPanel = new ThreadPanel(returnBehindList);

export const composer = new Composer($("composer"), {
  say: obey,
  types: () => tellTyping(chat.present.id),
  editLast: () => editLast(composer, chat.present),
  page(direction) {
    readOn();
    timeline.page(direction);
  },
  focusNew: () => timeline.focusNew(),
});

export const timeline = new Timeline($("scroller"), $("messages"), {
  ...messageHooks(composer, ({ seq }) => threadPanel.open(chat.present, chat.present.detailsOf(seq)?.thread ?? seq)),
  older: () => (timeline.room.isExcerpt ? jump.older() : chat.reading.loadOlder(chat.present)),
  newer: () => jump.newer(),
  end: toNewest,
});

// A reload does not read a room that is marked as unread. Scrolling there does.
function readOn() {
  if (!chat.present?.hasOldMark || !chat.present.staysUnread) return;
  chat.present.staysUnread = false;
  changed();
}
for (const type of ["wheel", "pointerdown", "keydown"]) $("scroller").addEventListener(type, readOn, { passive: true });

export const jump = new Jump(timeline, {
  // Only a member gets the history.
  ask: (type, content, id) => chat.roster.admitted(id).then(() => ask(type, content, id)),
  changed,
  gone: (seq) => search.remove(seq),
  failed: () => open(chat.present.id),
  reply: (root, seq) => threadPanel.open(chat.present, root, seq),
});

export const search = new Search({
  ask,
  titleOf,
  isHeard: (id) => chat.session.isIn(id) || id.includes("+"),
  jump: (id, seq) => follow({ id, seq }),
  opened() {
    threadPanel.close();
    closeList();
  },
});

/** The name of a room for people, also of one that is not on the list. @param {string} id */
export function titleOf(id) {
  const other = partner(id, chat.session.name);
  return chat.rooms.get(id)?.title ?? (other ? `@${nameOf(other)}` : `#${labelOf(id)}`);
}

/** Whether the user sees what the timeline shows of `room`. @param {Room} room */
export const isInView = (room) => room === chat.present && !room.held && !room.isCatchingUp && hasAttention() && !isCovered($("talk"));

/** Whether the user sees the newest messages of `room`, and has skipped none. @param {Room} room */
export const isLooking = (room) => isInView(room) && !room.staysUnread && timeline.hasShownAll;

/** Slides a drawer over the messages. @param {"rooms" | "members"} name */
export function openDrawer(name) {
  const hide = () => {
    delete document.body.dataset.panel;
    changed();
  };
  openLayer({ node: $(`${name}-panel`), hide, covers: () => true, isLight: true });
  document.body.dataset.panel = name;
}

// In another layout, a drawer may be a column.
for (const width of [NARROW, matchMedia("(max-width: 44rem)")]) width.addEventListener("change", closeDrawer);

export function closeDrawer() {
  for (const id of ["rooms-panel", "members-panel"]) closeLayer($(id));
}

/** @param {import("../lists/side_panel.js").List} list */
export function openList(list) {
  closeDrawer();
  threadPanel.close();
  search.close();
  showList(list);
}

/**
 * Opens a room, at the message with the index `seq` if there is one.
 * @param {string} id @param {number} [seq] @param {boolean} [isChosen] false if the page has picked the room
 */
export function open(id, seq, isChosen = true) {
  // Back must not lead into a room that the user has left: that would join it again.
  const isNewPlace = isChosen && chat.rooms.has(chat.present?.id) && (chat.present?.id !== id || mainList() !== undefined || (search.isOpen && search.covers));
  closeDrawer();
  threadPanel.close();
  if (listCovers() || chat.present?.id !== id) closeList();
  if (search.covers) search.close();
  makePresent(id, seq, isChosen);
  // A link to a message has to outlast a login that fails.
  if (!$("chat").hidden) setAddress(hashOf(id, seq), isNewPlace);
  if (isChosen) focusOn($("talk"));
}

/** The room that was behind the list, while a thread of another room is open beside it. @type {string | undefined} */
let behindList;

/** The thread's room opens behind the list, where nothing counts as read. @param {string} id @param {number} root @param {number} [seq] the reply to show */
export function openThreadBesideList(id, root, seq) {
  if (mainList()) behindList ??= chat.present.id;
  makePresent(id, undefined, true);
  setAddress(hashOf(id));
  threadPanel.open(chat.present, root, seq);
}

// The thread has closed. Closing the list has to lead to the room from which the user came, because the next words are meant for that one.
function returnBehindList() {
  const id = behindList;
  behindList = undefined;
  if (!mainList() || !chat.rooms.has(id) || id === chat.present.id) return;
  makePresent(id, undefined, false);
  setAddress(hashOf(id));
}

function makePresent(id, seq, isChosen) {
  const { roster, rooms, session } = chat;
  const room = roster.enter(id);
  chat.present?.renewLine();
  if (chat.present && chat.present !== room) roster.turnFrom(chat.present);
  chat.present = room;
  if (isChosen) room.staysUnread = false;
  roster.open(room, isChosen);
  keepForUser(session.name, { rooms: [...rooms.values()].filter((one) => !one.listing || !one.isConversation).map((one) => one.id), last: id });
  showComposer();
  jump.end();
  if (seq) jump.to(room, seq);
  else timeline.show(room.copy ?? room);
  changed();
}

export function showComposer() {
  const { title, isNotes } = chat.present;
  composer.open(chat.present, isNotes ? t("A note to yourself") : t("Message {{room}}", { room: title }), t("Message to {{room}}", { room: title }));
}

/** @param {string} name */
export const talkTo = (name) => open(conversation(chat.session.name, name));

/** The open room is gone. A user who was removed must not return at once: without another room, the page shows the user's own notes. */
export function openAnother() {
  const { id } = chat.present;
  const others = chat.roster.sorted.filter((room) => room.id !== id && room.listing?.followed !== false);
  const next = (others.find((room) => room.listing?.default) ?? others[0])?.id ?? (id === LOBBY || chat.session.hasMembers ? undefined : LOBBY);
  if (next) open(next);
  else talkTo(chat.session.name);
}

// A user who has typed a letter in a room within this time may be in the middle of a thought.
const WRITING_MS = 10_000;
let lastTyped = { roomId: "", at: -Infinity };
addEventListener("input", ({ target }) => {
  if (target.matches("textarea") && split(target.value).text) lastTyped = { roomId: chat.present?.id, at: performance.now() };
});

/** The user has lost the open room. Words for a private room must not reach another one, so a user who is writing goes on in the own notes. */
export function replaceLostRoom() {
  const draft = [composer.field, threadPanel.composer.field].map(({ value }) => value).filter(Boolean).join("\n");
  const isWriting = draft !== "" || (lastTyped.roomId === chat.present.id && performance.now() <= lastTyped.at + WRITING_MS);
  if (!chat.present.isLocked || !isWriting) openAnother();
  else {
    talkTo(chat.session.name);
    // Each tab of this room does the same.
    if (!composer.field.value.includes(draft)) composer.append(draft);
  }
}

export async function leaveRoom() {
  const { id, listing, isPrivate, isLocked, isVisited, title } = chat.present;
  if (isLocked && !isVisited && chat.session.hasMembers) {
    if (!(await confirmed(t("Leave {{room}}? You need an invitation to return.", { room: isolated(title) }), tc("room", "Leave"))) || chat.present.id !== id) return;
  }
  // A conversation is only hidden.
  const losesFiles = !(listing && isPrivate) && chat.session.unsent.in(id).some(({ files }) => files);
  if (losesFiles && !confirm(t("A message with a file is not sent yet. Leave the room, and discard it?"))) return;
  chat.roster.leave(chat.present);
  openAnother();
}

/** @param {{id: string, seq?: number, stamp?: number, isThread?: boolean}} link */
export function follow({ id, seq, stamp, isThread }) {
  if (isRoom(id) && stamp) {
    open(id);
    chat.roster.admitted(id).then(() => completeLink(id, { stamp })).then(({ index }) => {
      if (chat.present?.id !== id) return;
      if (index) follow({ id, seq: index, isThread });
      else explain(t("This message has not reached this site, or is no longer stored."));
    });
    return;
  }
  if (isRoom(id)) {
    open(id, isThread ? undefined : seq);
    if (isThread) threadPanel.open(chat.present, seq);
    return;
  }
  open(chat.present.id);
  explain(id.includes("+") ? t("This message is in a conversation of other people. Only they can read it.") : t("This link names no room."));
}

/** The user wants to be done with the unread messages of the room. */
export function toEnd() {
  toNewest();
  timeline.toEnd();
}

/** The user writes in the room, or jumps to its end. Messages that were not shown stay unread. */
export function toNewest() {
  if (jump.excerpt) timeline.show(chat.present);
  jump.end();
  chat.present.staysUnread = false;
  setAddress(hashOf(chat.present.id));
  timeline.toNewest();
  changed();
}

/** Shows the colleagues, to write to one or to several. */
export function showPeople() {
  const toSeveral = (names) => (chat.roster.isKept && names.length > 1 ? tn("Write to this {{count}}", "Write to these {{count}}", { count: names.length }) : "");
  choosePeople({
    title: t("People"),
    verb: (names) => (names.length === 1 ? t("Write to {{name}}", { name: isolated(nameOf(names[0])) }) : toSeveral(names)),
    use: async (names) => (names.length === 1 ? talkTo(names[0]) : open(await chat.roster.create(names))),
  });
}

/** @param {string} [question] */
export const showPollDialog = async (question) => (await import("../messages/poll_dialog.js")).startPoll(chat.present, toNewest, question);

/** @param {string} title */
export function makePrivateRoom(title) {
  const use = async (names) => {
    open(await chat.roster.make(title, true));
    if (names.length > 0) invite(chat.present, names).catch(({ reason }) => warn(t("Not invited: {{reason}}.", { reason })));
  };
  const note = t("Admins can read private rooms, too.");
  choosePeople({ title: t("Who may read {{room}}, besides you?", { room: `#${isolated(title)}` }), note, verb: () => t("Make the private room"), use });
}

/** @param {Room} room @returns {boolean} */
export const mayInvite = (room) =>
  chat.roster.isKept === true && !room.isConversation && !room.isArchived && !people.isRestricted && (!room.isLocked || isModerator(room));

export function showInvitation() {
  const room = chat.present;
  const without = chat.members.of(room);
  const inviteNew = async (typed) => new (await import("../admin/admin.js")).Administration(chat.session.name).showInvitation(typed, room);
  const verb = (names) => (names.length > 0 ? t("Invite") : "");
  choosePeople({ title: t("Invite to {{room}}", { room: room.title }), without, verb, use: (names) => invite(room, names), inviteNew: chat.role === "admin" ? inviteNew : undefined });
}

/** Takes the invitation to the open room back. @param {string} user */
export async function uninvite(user) {
  const room = chat.present;
  if (!(await confirmed(t("Remove {{name}} from {{room}}?", { name: isolated(nameOf(user)), room: room.title }), tc("a person", "Remove")))) return;
  await ask("INVITE", { user, remove: true }, room.id).catch(({ reason }) => warn(t("Not removed: {{reason}}.", { reason })));
  chat.roster.refresher.soon();
}

/** @param {string} [wish] @returns {string | undefined} why the page cannot grant it */
function refusalOf(wish) {
  if (!wish || ["help", "dm", "leave"].includes(wish)) return undefined;
  if (!chat.roster.isKept) return t("{{command}} needs an account, on servers that keep its rooms.", { command: `/${wish}` });
  return wish === "call" && $("start-call").hidden ? t("No call can be started here. An admin names the meeting service under “Administration”.") : undefined;
}

function grant(wish, user, words, refuse) {
  const { present, roster } = chat;
  if (wish === "help") showDialog($("help"));
  else if (wish === "remind") editTimer({ ...reminderIn(words, chatNow(), true), isTyped: true });
  else if (wish === "call") $("start-call").click();
  else if (wish === "poll") showPollDialog(words);
  else if (wish === "dm") showPeople();
  else if (wish === "leave") leaveRoom();
  else if (wish === "dnd") pause(words).catch(({ reason }) => refuse(t("That did not work: {{reason}}.", { reason })));
  else if (wish === "status" && !words) $("show-profile").click();
  else if (wish === "status") setStatus(words).catch(({ reason }) => refuse(t("That did not work: {{reason}}.", { reason })));
  else if (wish === "invite") invite(present, [user]).catch(({ reason }) => refuse(t("Not invited: {{reason}}.", { reason })));
  else roster.setNotify(present, wish === "mute" ? "nothing" : present.isConversation ? "all" : "mentions");
}

let isLookedUp = false;

/** Whether the page knows that `user` can get a private message. @param {string} user */
const isReachable = (user) => people.accounts.has(user) || [...chat.rooms.values()].some(({ members }) => members.has(user));

/** Whether the servers say that `user` has no account and is not connected. They would refuse a private message. @param {string} user */
async function isNobody(user) {
  const answers = await Promise.all(["PEOPLE", "USERS"].map((type) => ask(type, { names: [user] }))).catch(() => undefined);
  return answers !== undefined && !answers[0].people?.length && !answers[1].users?.length;
}

/** The page knows only the people whom it has met. So it loads those called `name`, and submits the line again. @param {string} name */
async function lookUp(name) {
  const [room, line] = [chat.present, $("field").value];
  await people.search(name);
  const { to } = parse(line);
  const isMistyped = to && !isReachable(to) && (await isNobody(to));
  if (room !== chat.present || line !== $("field").value) return;
  if (isMistyped) {
    warn(t("Not sent: there is no user {{name}}.", { name: `@${to}` }));
    return;
  }
  isLookedUp = true;
  $("composer").requestSubmit();
  isLookedUp = false;
}

// Returns whether the line was accepted.
function obey(line, { uploads, reference, preview }) {
  const { word, rest } = split(line);
  const { text, to, type, content, wish, user, words, ofBot, wrong = refusalOf(wish) } = parse(line, uploads.length > 0);
  const begun = chat.session.hasMembers && ["msg", "dm", "kick", "op", "deop", "invite"].includes(word) && /^@?(\S+)\s+\S/.exec(rest)?.[1];
  const name = begun || (to && (text || uploads.length > 0) && !isReachable(to) && to);
  if (name && !isLookedUp && chat.session.isOnline) {
    lookUp(name);
    return false;
  }
  if (wrong) {
    warn(wrong);
    return false;
  }
  const room = chat.present;
  const refuse = (reason) => {
    warn(reason);
    if (chat.present === room && composer.isIdle) composer.append(line);
  };
  const change = (id, wanted) => new Promise((resolve, reject) => act(chat.session.change(type, id, wanted, { resolve, reject }))).catch(({ reason }) => refuse(reason));
  if (ofBot) runCommand(ofBot, words, composer);
  if (wish) grant(wish, user, words, refuse);
  const rename = (name) => (name ? change(undefined, { name }) : refuse(t("No user name can be made of that. Type one in Latin letters.")));
  if (type === "RENAME") proposal(words).then((name) => chat.session && rename(name));
  else if (type) change(type === "AWAY" ? undefined : room.id, content);
  if (to) talkTo(to);
  if (!text && uploads.length === 0 && !reference) return true;
  toNewest();
  return send(chat.present.id, text, { uploads, reference, preview });
}
