// The chat page: begins and ends sessions, and connects the page's own buttons and keys.
//
//   connection.js ── session.js ──▶ events.js ──▶ roster.js, rooms.js, people.js (what is known) ──▶ view.js (what is seen)
//        ▲                           └──▶ news.js ──▶ news_view.js (notices, notifications, the timeline)
//        └── state.js ◀── navigation.js, messaging.js (what the user does)

import { forgetHome, home } from "./model/home.js";
import { showTitle } from "./shell/attention.js";
import { after } from "./session/clock.js";
import { rootOf } from "./messages/commands.js";
import { Connection } from "./session/connection.js";
import { titles } from "./model/directory.js";
import { $, isComposing, letterOf } from "./widgets/dom.js";
import { dismiss, focusOn, hasDialog, hasLayer, onAddress } from "./widgets/layers.js";
import { Entrance, invitation } from "./account/entrance.js";
import { offerMail } from "./account/mail.js";
import { showHowToGetAccount } from "./account/no_account.js";
import { newSession } from "./session/errands.js";
import { roomHandlers, tellOfLast } from "./model/events.js";
import { Finder } from "./shell/finder.js";
import { Inbox } from "./lists/inbox.js";
import { showPins } from "./lists/pins.js";
import { placeAt, showPlace } from "./lists/places.js";
import { closeList } from "./lists/side_panel.js";
import { openNextUnread } from "./lists/unread.js";
import { clearBotReplies, showBotReply } from "./messages/bot_commands.js";
import { startCall } from "./messages/calls.js";
import { timers } from "./messages/timers.js";
import { startsTyping } from "./messages/typing.js";
import { keepCopy, removeCopy, showCopiedRooms } from "./model/offline_copy.js";
import { showCard } from "./shell/card.js";
import { stopRinging } from "./shell/ringing.js";
import { linkIn, takeLink } from "./messages/jump.js";
import { Members } from "./model/members.js";
import { ofUser } from "./model/memory.js";
import { send } from "./messages/messaging.js";
import { forgetSearches } from "./model/name_search.js";
import { roomNames, shownNames } from "./model/names.js";
import { subscribe } from "./model/news.js";
import { newsView } from "./shell/news_view.js";
import * as go from "./shell/navigation.js";
import { say, warn } from "./shell/notice.js";
import { onNotificationClick } from "./shell/offline.js";
import { Outage } from "./shell/outage.js";
import { followUnsent, haltUploads } from "./files/pending_files.js";
import { people } from "./model/people.js";
import { endPush, keepPush } from "./shell/push.js";
import * as questions from "./session/questions.js";
import { Reach } from "./session/reach.js";
import { Reading } from "./model/reading.js";
import { LOBBY, Roster, isRoom } from "./model/roster.js";
import { act, changeUnsent, changed, chat, knowsServers, onChange, routineWait } from "./model/state.js";
import { t, tn } from "./text/language.js";
import { offerMemberList } from "./shell/member_list.js";
import { offerOwnMenu } from "./shell/own_menu.js";
import { addConversation, addRoom, isFoldedAway } from "./shell/room_list.js";
import { SEARCH_HASH } from "./shell/search.js";
import { connectReload, offerReload } from "./shell/upgrade.js";
import { clearView, refresh } from "./shell/view.js";

// How often the page asks for new servers, renews the login, and looks whether it is another day.
const UPKEEP_MS = 30_000;
// A server that tells of changes is asked only this often, which renews the login.
const RENEW_MS = 60 * 60_000;
const FIRST_ROOMS_MS = 300;
// After a move, what is not needed to write waits for a random time in this range: a whole company may be moving.
const CATCH_UP_MS = { least: 3000, spread: 5000 };

const { composer, follow, jump, open, search, threadPanel } = go;
let inbox = null;
// Whether the user is past the form, so that a failure to connect is an outage.
let isEntered = false;
// Whether the session has begun anew because the chat was recovered, and the user has not been told yet.
let isRecovered = false;
let cancelCatchUp = () => {};
let unpolledMs = 0;
let askedAt = 0;
// Whether the members and their presence wait until the page is shown.
let lacksMembers = false;

// ---------------------------------------------------------------- coming and going

function start(slot, password) {
  const session = newSession(slot.life, password);
  const connection = new Connection(session, onEvent, () => slot.save(session.save()));
  const rooms = new Map();
  Object.assign(chat, { session, connection, rooms });
  chat.reading = new Reading(session, connection.do.bind(connection), rooms, onRead);
  chat.roster = new Roster(onGone, tellOfLast);
  connection.countPeople = () => chat.roster.peopleCount;
  chat.members = new Members();
  inbox = new Inbox();
  const { last = LOBBY } = ofUser(session.name);
  const asked = location.hash.slice(1).toLowerCase();
  for (const id of [...chat.roster.remembered, ...session.unsent.rooms]) chat.roster.enter(id);
  open(isRoom(asked) ? asked : isRoom(last) ? last : LOBBY, undefined, isRoom(asked));
  connection.start();
}

function onGone(id) {
  search.forget(id);
  if (id !== chat.present.id) return;
  if (chat.present.listing?.followed) warn(t("You are no longer in {{room}}.", { room: chat.present.title }));
  go.replaceLostRoom();
}

const isAdminAddress = (hash) => /^#\/admin(\/|$)/.test(hash);
const openAdministration = async (hash) => (await import("./admin/admin.js")).showAdministration(hash);
const leaveAdministration = () => $("admin") && dismiss($("admin"));

// Any other address keeps the open room.
function followAddress(hash) {
  const [link, place, { roster }] = [linkIn(hash), placeAt(hash), chat];
  if (link) follow(link);
  else open(chat.present.id, undefined, false);
  if (hash === SEARCH_HASH) {
    search.open();
    focusOn();
  }
  if (isAdminAddress(hash)) roster.settled.then(() => roster === chat.roster && openAdministration(hash));
  if (place) roster.settled.then(() => roster === chat.roster && roster.isKept && showPlace(place));
}

function show() {
  if (!$("chat").hidden) return;
  entrance.hide();
  $("chat").hidden = false;
  showCopiedRooms();
  followAddress(location.hash);
  refresh(inbox.badge);
  if (!chat.session.isOnline) outage.expect();
  focusOn();
}

// To draw an empty chat would delay the rooms. So that is done only if they take long.
function showSoon() {
  isEntered = true;
  const { session, roster } = chat;
  Promise.race([roster.settled, new Promise((resolve) => after(FIRST_ROOMS_MS, resolve))]).then(() => session === chat.session && show());
}

// A session `goesOn` under a new login after a change of the password, whose dialog stays.
function stop(goesOn) {
  chat.reading.tell();
  chat.connection.stop();
  for (const part of [chat.roster, chat.members, inbox]) part.refresher.stop();
  cancelCatchUp();
  titles.clear();
  for (const known of [people, roomNames, shownNames]) known.forget();
  forgetSearches();
  forgetHome();
  clearBotReplies();
  if (!goesOn) for (const dialog of document.querySelectorAll("dialog[open]")) dialog.close();
  composer.close();
  haltUploads();
  search.reset();
  closeList();
  go.closeDrawer();
  stopRinging();
  removeCopy();
  threadPanel.close();
  go.timeline.clear();
  jump.end();
  $("chat").hidden = true;
  isEntered = false;
  Object.assign(chat, { session: null, present: null, role: undefined });
  outage.ends();
  clearView();
  showTitle();
}

// The rooms of the account, its inbox or its timers may have changed.
function askAgain() {
  if (!chat.session || !chat.roster.isKept) return;
  chat.roster.refresher.soon();
  inbox.refresher.soon();
  timers.version += 1;
}

/** A marker only lowers counts, and mostly there are none: the user reads along. @param {import("./model/rooms.js").Room} [room] */
function onRead(room) {
  const { unread = 0, mentions = 0, marked } = room?.listing ?? {};
  if (!room?.listing || room.unread + unread + mentions > 0 || marked || inbox.unread.length > 0) askAgain();
}

function poll() {
  unpolledMs += UPKEEP_MS;
  if (unpolledMs >= routineWait(UPKEEP_MS)) keepUp(!chat.session?.tellsChanges || Date.now() >= askedAt + RENEW_MS);
}

// Unless it `asks`, the page relies on the server's notices for its account and the list of servers.
function keepUp(asks = true) {
  unpolledMs = 0;
  const { session } = chat;
  if (session?.isOnline) {
    entrance.confirm(session.name);
    search.recheck();
    if (asks) {
      askedAt = Date.now();
      if (session.hasAccount) for (const kind of ["own", "remember"]) act(session.put(questions.login({ kind })));
      act(session.put(questions.servers()));
    } else reach.recheck(session);
    // A first request may have been refused.
    if (!people.isTeam) people.refresher.soon();
    if (chat.roster.isKept && !home.isKept) home.refresher.soon();
    if (chat.roster.isKept === false) chat.roster.refresher.soon();
  }
  changed();
}

/** @param {string[]} [names] the accounts that have changed. Without names, any account may have. */
function askPeopleAgain(names) {
  // The user's own role decides what the servers say about everybody else.
  const others = names?.includes(chat.session.name) ? undefined : names;
  if (!others && chat.session.hasAccount) act(chat.session.put(questions.login({ kind: "own" })));
  people.outdated(others);
  if (!others || (chat.present && chat.members.of(chat.present).some((name) => others.includes(name)))) chat.members.refresher.soon();
  // An invitation or an import may have completed a first step.
  if (chat.roster.offered && chat.role === "admin") home.refresher.soon();
}

function askMembers() {
  lacksMembers = document.hidden;
  if (lacksMembers || !chat.session) return;
  chat.members.watchAnew();
  chat.members.refresher.now();
}

// After each connection: the notices in between are lost.
function catchUp() {
  askMembers();
  people.outdated();
  for (const part of [chat.roster, people, inbox, home]) part.refresher.now();
  timers.version += 1;
  keepPush();
}

// A hidden page keeps up when it is shown.
function catchUpAfterMove() {
  catchUp();
  if (chat.session?.tellsChanges && !document.hidden) keepUp();
}

async function settleIn() {
  const { unsent, hasMembers } = chat.session;
  outage.ends();
  cancelCatchUp();
  if (hasMembers) cancelCatchUp = after(CATCH_UP_MS.least + Math.random() * CATCH_UP_MS.spread, catchUpAfterMove);
  else {
    catchUp();
    keepUp();
  }
  for (const { room, text, at, failure, files } of await entrance.deliverLeft()) {
    if (chat.session?.unsent !== unsent) return;
    chat.roster.open(chat.roster.enter(room), true);
    changeUnsent(() => unsent.add(room, text, at, failure, files));
  }
}

// ---------------------------------------------------------------- what the session tells about itself

function onMoved({ from, server, isSlow, resent }) {
  for (const room of chat.rooms.values()) chat.reading.resume(room);
  chat.roster.watchPartners(true);
  settleIn();
  const again = resent > 0 ? ` ${tn("{{count}} message went out again.", "{{count}} messages went out again.", { count: resent })}` : "";
  if (isSlow) {
    say(t("Messages came faster than this page could read them, so it connected again. No message was lost.") + again);
    return;
  }
  if (from === server || !knowsServers()) say(t("You are back, and no message was lost.") + again);
  else say(t("The connection to {{formerServer}} ended. You are on {{server}} now, and no message was lost.", { formerServer: from, server }) + again);
}

function onPaused(event) {
  const { host } = event.newUrl ? new URL(event.newUrl) : {};
  if (!isEntered) entrance.ended(event);
  else if (host) outage.explain(t("The chat has a new address. Open it, and copy your unsent messages there."), [{ id: host, address: host }]);
  else outage.explain(t("The servers take no messages now: {{reason}}.", { reason: event.reason }));
}

function onRenamed(name, to) {
  const { rooms, session } = chat;
  for (const { members } of rooms.values()) if (members.delete(name)) members.add(to);
  if (to !== session.name) return;
  for (const room of rooms.values()) {
    room.me = to;
    // Private messages stay with the old name.
    if (room.isPrivate) rooms.delete(room.id);
  }
  entrance.confirm(to);
  chat.connection.save();
  if (rooms.has(chat.present.id)) open(chat.present.id);
  else go.openAnother();
}

const handlers = {
  ...roomHandlers,
  typing: startsTyping,
  botReply: showBotReply,
  online: () => {
    settleIn();
    showSoon();
    if (isRecovered) warn(t("The chat was recovered from an earlier copy. Its latest messages may be missing."));
    isRecovered = false;
  },
  offline: ({ from }) => outage.begins(knowsServers() ? t("{{server}} does not answer. Trying the other servers.", { server: from }) : t("Connecting again…")),
  stranded: () => (!isEntered ? entrance.ended({ code: "STRANDED" }) : outage.stranded(chat.session.servers.list.slice(1))),
  paused: onPaused,
  recovered: () => {
    isRecovered = true;
    entrance.restart();
  },
  moved: onMoved,
  ended: (event) => entrance.ended(event),
  servers: ({ servers, oldestVersion, clients }) => {
    if (clients) chat.roster.connected = clients * servers.length;
    reach.learn(servers, chat.session);
    offerReload(oldestVersion);
  },
  login: (answer) => {
    chat.role = answer.role ?? chat.role;
  },
  outdated: ({ what, content }) => (what === "PEOPLE" ? askPeopleAgain(content.changed) : what === "HOME" ? home.refresher.now() : askAgain()),
  inquiry: ({ asker, content, error }) => (error ? asker.reject(error) : asker.resolve(content)),
  refused: ({ reason, chat: unsent }) => {
    if (reason) warn(reason);
    // A refused message says so itself, but its thread or its room may be closed.
    else if (rootOf(unsent?.text ?? "")) warn(t("A reply in {{room}} was not sent: {{reason}}.", { room: go.titleOf(unsent.room), reason: unsent.failure }), " ", t("It waits in its thread."));
    else if (unsent?.text && unsent.room !== chat.present.id) warn(t("A message in {{room}} was not sent: {{reason}}.", { room: go.titleOf(unsent.room), reason: unsent.failure }));
  },
  changed: (event) => {
    if (event.what === "RENAME") onRenamed(event.name, event.content.name);
    else if (event.what === "READ") onRead(chat.rooms.get(event.room));
    roomHandlers.changed(event);
  },
  status: (event) => (event.room ? roomHandlers.status(event) : finder.learn(event.rooms, event.next)),
};

function onEvent(event) {
  handlers[event.type]?.(event);
  changed();
}

// ---------------------------------------------------------------- buttons and keys

function openFound(id, typedAhead) {
  open(id);
  if (typedAhead) composer.append(typedAhead);
}

const finder = new Finder({ open: openFound, makePrivate: go.makePrivateRoom, choosePeople: go.showPeople, ask: (next) => act(chat.session.put(questions.status(undefined, next))) });
const outage = new Outage();
const reach = new Reach(() => chat.session && act(chat.session.put(questions.servers())));
const entrance = new Entrance({ start, show: showSoon, stop, warn });

$("find").onclick = addRoom.onclick = $("greeting-all").onclick = () => finder.show();
$("greeting-close").onclick = () => chat.roster.endGreeting();
$("room-menu").onclick = async () => (await import("./shell/room_menu.js")).showRoomMenu(chat.present);
$("show-inbox").onclick = () => showPlace("unread");
$("show-later").onclick = () => showPlace("later");
$("show-pins").onclick = () => showPins(chat.present);
$("show-files").onclick = async () => (await import("./lists/room_files.js")).showFiles(chat.present);
$("side-close").onclick = closeList;
$("send-later").onclick = () => composer.sendLater();
$("start-call").onclick = () => {
  const { id, title } = chat.present;
  startCall(title, (text) => {
    go.toNewest();
    send(id, text);
  });
};
$("chat").onclick = ({ target }) => {
  const named = target.closest("[data-person]");
  if (named && !named.closest("a")) showCard(named.dataset.person, named);
};
for (const [step, item] of Object.entries({ help: "show-guide", notify: "notifications", profile: "show-profile" })) $(`greeting-${step}`).onclick = () => $(item).click();
$("get-account").onclick = showHowToGetAccount;
$("shade").onclick = go.closeDrawer;
addConversation.onclick = go.showPeople;
$("show-admin").onclick = () => openAdministration();
$("invite").onclick = go.showInvitation;
$("visit").onclick = () => chat.roster.release(chat.present);
$("to-end").onclick = () => (go.timeline.hasUnreadAbove ? open(chat.present.id) : go.toNewest());
$("show-rooms").onclick = () => go.openDrawer("rooms");
$("rooms").onclick = (event) => {
  const link = event.target.closest("a");
  if (!link || event.ctrlKey || event.metaKey || event.shiftKey) return;
  event.preventDefault();
  open(link.hash.slice(1));
};
$("scroller").onclick = $("thread-scroller").onclick = $("side-body").onclick = $("results").onclick = (event) => {
  const link = !event.defaultPrevented && takeLink(event, chat.session.servers.addresses);
  if (link) follow(link);
};
connectReload();
offerMemberList();
offerOwnMenu({
  changePassword: (...change) => entrance.changePassword(...change),
  async leave() {
    await entrance.leave();
    if (!chat.session) endPush();
  },
});
onNotificationClick((id, seq) => {
  if (!chat.present || !isRoom(id)) return;
  leaveAdministration();
  open(id, seq);
});

document.onkeydown = (event) => {
  if ($("chat").hidden || hasDialog() || event.defaultPrevented || isComposing(event)) return;
  const { key, altKey, ctrlKey, metaKey, shiftKey, target } = event;
  const letter = (ctrlKey || metaKey) && letterOf(event);
  if (letter === "k") finder.show();
  // In the search field, the same keys open the browser's own search.
  else if (letter === "f" && !$("show-search").hidden && target !== search.field) search.focus();
  else if (letter === "u" && chat.roster.isKept) showPlace("unread");
  else if (letter === "j" && chat.roster.isKept) showPlace("mentions");
  else if (altKey && shiftKey && (key === "ArrowUp" || key === "ArrowDown")) openNextUnread(key === "ArrowUp");
  else if (altKey && (key === "ArrowUp" || key === "ArrowDown")) {
    const sorted = chat.roster.sorted.filter((room) => room === chat.present || !isFoldedAway(room));
    open(sorted.at((sorted.indexOf(chat.present) + (key === "ArrowUp" ? -1 : 1)) % sorted.length).id);
  } else if (key === "Escape" && !hasLayer()) {
    // A writer who presses Escape means something in the draft.
    if (composer.isIdle && composer.uploads.present.length === 0) go.toEnd();
    focusOn();
  } else return;
  event.preventDefault();
};

onAddress((hash) => {
  const id = hash.slice(1).toLowerCase();
  if (!isAdminAddress(hash)) leaveAdministration();
  if (invitation()) location.reload();
  else if (chat.present && (linkIn(hash) || placeAt(hash) || hash === SEARCH_HASH || isAdminAddress(hash))) followAddress(hash);
  else if (chat.present && isRoom(id)) open(id);
});
// The user may have mended a certificate in another window.
window.onfocus = () => keepUp();
document.onvisibilitychange = () => {
  if (document.hidden) chat.reading?.tell();
  else {
    chat.returnedAt = performance.now();
    if (lacksMembers) askMembers();
    if (unpolledMs > 0 || chat.session?.tellsChanges) keepUp();
    askAgain();
  }
  changed();
};
setInterval(poll, UPKEEP_MS);
onChange(() => {
  // A server delays no conversation anyway.
  const awaited = [...chat.rooms.values()].filter((room) => room.notify === "all" && !room.isConversation);
  chat.connection?.show(chat.present?.id, awaited.map((room) => room.id));
  followUnsent();
  keepCopy();
  if (chat.present && !$("chat").hidden) refresh(inbox.badge);
});

chat.sees = (room, root) => (root ? threadPanel.isLooking(root) : go.isLooking(room));
subscribe(newsView);

offerMail();
entrance.open();
