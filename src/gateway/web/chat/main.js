// The chat page: connects the session with what the user sees.
//
//   connection.js ── session.js ──events──▶ here ──▶ rooms.js (what is known) ──▶ timeline.js, panels.js (what is seen)
//        ▲                                   │
//        └────────── what the user does ─────┘

import { notify, offerNotifications, readOut, showTitle } from "./attention.js";
import { parse } from "./commands.js";
import { Composer } from "./composer.js";
import { Connection } from "./connection.js";
import { $, isComposing } from "./dom.js";
import { Entrance, invitation } from "./entrance.js";
import { newSession } from "./errands.js";
import { Finder } from "./finder.js";
import { withoutStyles } from "./irc_styles.js";
import { Jump, copyLink, explain, hashOf, linkIn, takeLink } from "./jump.js";
import { keepForUser, ofUser } from "./memory.js";
import { say, warn } from "./notice.js";
import { onNotificationClick } from "./offline.js";
import { Outage } from "./outage.js";
import { showMembers, showRooms } from "./panels.js";
import { Reach } from "./reach.js";
import { Reading } from "./reading.js";
import { Room } from "./rooms.js";
import { Search } from "./search.js";
import { conversation, partner } from "./session_state.js";
import { counted, isName, isolated } from "./text.js";
import { offerThemes } from "./theme.js";
import { Timeline } from "./timeline.js";

const ROOM = "lobby";
// How many of the latest conversations are opened at the start, besides those with unread messages.
const CONVERSATIONS_MAX = 20;
// How often the page asks for new servers, renews the login, and looks whether it is another day.
const UPKEEP_MS = 30_000;

let session = null;
let connection = null;
let reading = null;
let rooms = new Map();
let present = null;
// The role of the user's account, once the servers have told it.
let role;

const act = (step) => connection.do(step);
// Resolves to the content of the answer, which may come from the next server, or rejects with {code, reason}.
const ask = (type, content, room) => new Promise((resolve, reject) => act(session.inquire({ type, room_id: room, content }, { resolve, reject })));

// ---------------------------------------------------------------- coming and going

function start(slot, password) {
  session = newSession(slot.life, password);
  connection = new Connection(session, onEvent, () => slot.save(session.save()));
  rooms = new Map();
  reading = new Reading(session, connection.do.bind(connection), rooms);
  const { rooms: known = [ROOM], last = ROOM } = ofUser(session.name);
  const asked = location.hash.slice(1).toLowerCase();
  const first = isRoom(asked) ? asked : isRoom(last) ? last : ROOM;
  // The servers send the messages of the rooms in this order.
  for (const id of [first, ...known.filter(isRoom), ...session.unsent.all.map((chat) => chat.room)]) enter(id);
  open(first);
  connection.start();
}

function show() {
  if (!$("chat").hidden) return;
  entrance.hide();
  $("chat").hidden = false;
  $("me").textContent = session.name;
  const link = linkIn(location.hash);
  if (link) follow(link);
  else open(present.id);
  if (!session.isOnline) outage.expect();
  if (matchMedia("(hover: hover)").matches) $("field").focus();
}

function stop() {
  connection.stop();
  composer.close();
  search.reset();
  jump.end();
  $("chat").hidden = true;
  [session, present, role] = [null, null, undefined];
  outage.ends();
  showTitle();
}

function keepUp() {
  if (session?.isOnline) {
    entrance.confirm(session.name);
    act(session.askServers());
    search.recheck();
    if (session.hasAccount) for (const kind of ["own", "remember"]) act(session.askLogin({ kind }));
  }
  changed();
}

// After each connection.
async function settleIn() {
  keepUp();
  const { unsent } = session;
  for (const { room, text, at, failure } of await entrance.deliverLeft()) {
    if (session?.unsent !== unsent) return;
    enter(room);
    changeUnsent(() => unsent.add(room, text, at, failure));
  }
}

// ---------------------------------------------------------------- rooms

// Whether the user can open `id`: a room, or a conversation with somebody.
const isRoom = (id) => isName(id) || partner(id, session.name) !== undefined;

// First the rooms, then the conversations.
const sortedRooms = () => [...rooms.values()].sort((a, b) => a.isPrivate - b.isPrivate || (a.name < b.name ? -1 : 1));

function enter(id) {
  if (rooms.has(id)) return;
  const room = new Room(id, session.name, reading.markerOf(id));
  rooms.set(id, room);
  reading.loadLatest(room);
  if (room.isPrivate) watchPartners();
}

const conversations = () => [...rooms.values()].filter((room) => room.isPrivate);
const watchPartners = () => act(session.watch(conversations().map((room) => room.name)));

const talkTo = (name) => open(conversation(session.name, name));

// Opens a room, at the message with the index `seq` if there is one.
function open(id, seq) {
  enter(id);
  if (present?.unread === 0) present.newFrom = null;
  present = rooms.get(id);
  keepForUser(session.name, { rooms: [...rooms.keys()], last: id });
  // A link to a message has to outlast a login that fails.
  if (!$("chat").hidden) showAddress(seq);
  $("title").textContent = present.name;
  $("title").classList.toggle("private", present.isPrivate);
  $("leave-room").textContent = present.isPrivate ? "Close this conversation" : "Leave this room";
  showPanel("");
  composer.open(present);
  jump.end();
  if (seq) jump.to(present, seq);
  else timeline.show(present);
  changed();
}

function showAddress(seq) {
  const hash = hashOf(present.id, seq);
  if (location.hash !== hash) history.replaceState(null, "", hash);
}

function follow({ id, seq }) {
  if (isRoom(id)) {
    open(id, seq);
    return;
  }
  open(present.id);
  explain(id.includes("+") ? "This message is in a conversation of other people. Only they can read it." : "This link names no room.");
}

function toEnd() {
  if (jump.excerpt) timeline.show(present);
  jump.end();
  showAddress();
  timeline.toEnd();
  changed();
}

function leaveRoom() {
  const { id } = present;
  rooms.delete(id);
  act(session.leave(id));
  open(rooms.keys().next().value ?? ROOM);
}

const isLooking = (room) => room === present && !room.isCatchingUp && document.hasFocus() && !document.hidden && timeline.isAtEnd;

let isDue = false;

// Shows all changes once per frame. A hidden page has no frames.
function changed() {
  if (isDue) return;
  isDue = true;
  requestAnimationFrame(refresh);
  setTimeout(refresh, 250);
}

function refresh() {
  if (!isDue) return;
  isDue = false;
  if (!present || $("chat").hidden) return;
  jump.merge();
  timeline.draw();
  $("search").hidden = $("show-search").hidden = session.design === "ring";
  if (isLooking(present) && present.markRead()) reading.keepMarker(present);
  $("topic").textContent = $("topic").title = withoutStyles(present.topic);
  $("server").textContent = session.isOnline ? `on ${session.server}` : "connecting";
  const sorted = sortedRooms();
  showRooms(sorted, present);
  showMembers(present, session.name, talkTo);
  showTitle(present.title, sorted);
  $("empty").hidden = present.isLoading || present.messages.length > 0 || session.unsent.in(present.id).length > 0;
  $("to-end").hidden = timeline.isAtEnd;
  $("to-end").textContent = present.unread > 0 ? `${counted(present.unread, "new message")} ↓` : "To the newest ↓";
}

// ---------------------------------------------------------------- what the session tells

const handlers = {
  online: () => {
    for (const room of conversations()) reading.loadLatest(room);
    watchPartners();
    act(session.askOwn());
    outage.ends();
    show();
    settleIn();
  },
  offline: ({ from }) => outage.begins(`${from} does not answer. Trying the other servers.`),
  stranded: () => ($("chat").hidden ? entrance.ended({ code: "STRANDED" }) : outage.stranded(session.servers.list.slice(1))),
  paused: (event) => ($("chat").hidden ? entrance.ended(event) : outage.explain(`The servers take no messages now: ${event.reason}.`)),
  moved: ({ from, server, isSlow, resent }) => {
    for (const room of rooms.values()) reading.resume(room);
    watchPartners();
    outage.ends();
    settleIn();
    const again = resent > 0 ? ` ${counted(resent, "message")} went out again.` : "";
    if (isSlow) {
      say(`Messages came faster than this page could read them, so it connected again. No message was lost.${again}`);
      return;
    }
    const where = from === server ? "You are back" : `The connection to ${from} ended. You are on ${server} now`;
    say(`${where}, and no message was lost.${again}`);
  },
  ended: (event) => entrance.ended(event),
  servers: ({ servers }) => reach.learn(servers, session),
  login: (answer) => {
    role = answer.role ?? role;
  },
  joined: ({ room, replay, gap, topic, readUntil }) => {
    rooms.get(room).topic = topic?.text ?? "";
    rooms.get(room).readTo(readUntil ?? 0);
    if (replay !== "again") act(session.askStatus(room));
    if (gap) warn(`Some messages of #${room} are on a server that is gone. They return with it.`);
  },
  closed: ({ room, reason }) => {
    rooms.delete(room);
    const wasJumping = jump.excerpt?.id === room && !jump.excerpt.isOpened;
    if (!wasJumping) warn(`#${room}: ${reason}`);
    if (present.id !== room) return;
    // A user who was removed must not return at once: without another room, the page shows the user's own notes.
    const next = rooms.keys().next().value ?? (room === ROOM ? undefined : ROOM);
    if (next) open(next);
    else talkTo(session.name);
    if (wasJumping) explain(`This message is in #${room}, which you cannot open: ${reason}.`);
  },
  history: ({ room, messages }) => {
    const known = rooms.get(room);
    if (!known) return;
    const wasCatchingUp = known.isCatchingUp;
    const count = known.addHistory(messages);
    // A marker that was never stored would begin anew at the next visit, after the messages that were missed.
    if (wasCatchingUp) reading.keepMarker(known);
    dropArrived(known);
    reading.catchUp(known);
    if (known !== timeline.room) return;
    if (wasCatchingUp) timeline.show(known);
    else timeline.shifted(count);
  },
  message: ({ room, chat }) => {
    if (!rooms.has(room)) {
      enter(room);
      act(session.askOwn());
    }
    const known = rooms.get(room);
    const looks = isLooking(known);
    const message = known.add(chat, looks);
    if (!message) return;
    if (known === present && !message.isMine) readOut(`${message.sender}: ${message.text.slice(0, 300)}`);
    if (message.isMention && !looks) {
      notify(message, room, open);
      if (known !== present) readOut(`${message.sender} mentions you in ${room}`);
    }
    if (looks) timeline.shifted(-known.trim());
  },
  deleted: ({ room, name, id, seq }) => {
    rooms.get(room)?.remove(name, id);
    if (jump.excerpt?.id === room) jump.excerpt.remove(name, id);
    search.remove(seq);
  },
  inquiry: ({ asker, content, error }) => (error ? asker.reject(error) : asker.resolve(content)),
  refused: ({ reason }) => reason && warn(reason),
  changed: ({ what, name, room, content }) => {
    const known = rooms.get(room);
    if (what === "AWAY") {
      for (const { members, away } of rooms.values()) {
        if (content.text && members.has(name)) away.set(name, content.text);
        else away.delete(name);
      }
    } else if (what === "RENAME") onRenamed(name, content.name);
    else if (what === "TOPIC" && known) known.topic = content.text;
    else if (what === "READ") known?.readTo(content.until);
    else if (what === "KICK" && known) {
      known.members.delete(content.user);
      say(`${name} removed ${content.user} from #${room}. ${isolated(content.reason)}`);
    } else if (what === "MODE") act(session.askStatus(room));
  },
  own: ({ rooms: found }) => {
    const talks = found.filter(({ room_id: id }) => partner(id, session.name));
    talks.sort((a, b) => (b.last_ms ?? 0) - (a.last_ms ?? 0));
    for (const [at, { room_id: id, last_ms: last, read_until: readUntil = 0 }] of talks.entries()) {
      if (at < CONVERSATIONS_MAX || last > readUntil) enter(id);
      rooms.get(id)?.readTo(readUntil);
    }
  },
  users: ({ names, users }) => {
    for (const name of names) {
      const room = rooms.get(conversation(session.name, name));
      const user = users.find((one) => one.name === name);
      if (!room) continue;
      room.members = new Set(user ? [session.name, name] : [session.name]);
      room.away = new Map(user?.away ? [[name, user.away]] : []);
    }
  },
  came: ({ room, name }) => rooms.get(room).members.add(name),
  went: ({ room, name }) => rooms.get(room).members.delete(name),
  status: ({ room, rooms: found, next }) => {
    if (!room) {
      finder.learn(found, next);
      return;
    }
    const status = found.find((one) => one.room_id === room);
    const known = rooms.get(room);
    if (!status || !known) return;
    known.members = new Set(status.members);
    known.moreMembers = status.more_members ?? 0;
    known.away = new Map(Object.entries(status.away ?? {}));
    known.moderators = new Set(status.moderators);
  },
};

// A session that the servers have forgotten cannot ask whether a message arrived. The history can tell.
function dropArrived({ id: room, byKey }) {
  const arrived = session.unsent.in(room).filter(({ id, failure }) => failure && byKey.has(`${session.name}/${id}`));
  for (const { id } of arrived) changeUnsent(() => session.unsent.take(id));
}

function onRenamed(name, to) {
  for (const { members } of rooms.values()) if (members.delete(name)) members.add(to);
  if (to !== session.name) return;
  for (const room of rooms.values()) {
    room.me = to;
    // Private messages stay with the old name.
    if (room.isPrivate) rooms.delete(room.id);
  }
  entrance.confirm(to);
  connection.save();
  $("me").textContent = to;
  open(rooms.has(present.id) ? present.id : rooms.keys().next().value ?? ROOM);
}

function onEvent(event) {
  handlers[event.type]?.(event);
  changed();
}

// ---------------------------------------------------------------- what the user does

const timeline = new Timeline($("scroller"), $("messages"), {
  older: () => (timeline.room.isExcerpt ? jump.older() : reading.loadOlder(present)),
  newer: () => jump.newer(),
  copy: ({ seq }) => copyLink(present.id, seq),
  moved: changed,
  unsent: (room) =>
    session.unsent
      .in(room.id)
      .map((chat) => ({
        ...chat,
        key: `${session.name}/${chat.id}`,
        sender: session.name,
        isMine: true,
      }))
      .filter((chat) => !room.byKey.has(chat.key)),
  stateOf: ({ id }) => {
    const chat = session.unsent.get(id);
    if (!chat) return "safe";
    return chat.failure ? "failed" : "sending";
  },
  promise: () => (session.design === "ring" ? "Safe: on the disks of two servers" : "Safe: on the disks of most servers"),
  retry: (id) => changeUnsent(() => act(session.retry(id, Date.now()))),
  drop: (id) => changeUnsent(() => session.unsent.take(id)),
  mayDelete: ({ sender, id }) => (sender === session.name ? session.mayDelete(id) : isModerator()),
  remove: ({ id, seq }) => act(session.change("DELETE", present.id, { target: id, index: seq })),
});

const isModerator = () => present.moderators.has(session.name) || (!present.isPrivate && ["moderator", "admin"].includes(role));

function changeUnsent(change) {
  change();
  connection.save();
  changed();
}

const composer = new Composer(
  $("composer"),
  $("field"),
  (line) => {
    const { text, to, type, content, wrong } = parse(line);
    if (wrong) {
      warn(wrong);
      return false;
    }
    if (type) {
      act(session.change(type, ["AWAY", "RENAME"].includes(type) ? undefined : present.id, content));
      return true;
    }
    if (to) talkTo(to);
    if (!text) return true;
    if (session.unsent.isFull) {
      warn("Too many messages wait for a server. Wait a moment.");
      return false;
    }
    act(session.say(present.id, text, Date.now()));
    toEnd();
    return true;
  },
  () => [...present.members],
);

const finder = new Finder(open, (after) => act(session.askStatus(undefined, after)));
const jump = new Jump(timeline, { ask, changed, gone: (seq) => search.remove(seq), failed: () => open(present.id) });
const search = new Search({
  ask,
  me: () => session.name,
  isHeard: (id) => rooms.has(id) || id.includes("+"),
  jump: (id, seq) => follow({ id, seq }),
});
const outage = new Outage();
const reach = new Reach(() => session && act(session.askServers()));
const entrance = new Entrance({ start, show, stop, warn });

function showPanel(name) {
  document.body.dataset.panel = document.body.dataset.panel === name ? "" : name;
}

const find = () => finder.show(sortedRooms());
$("find").onclick = find;
$("leave").onclick = () => entrance.leave();
$("leave-room").onclick = leaveRoom;
$("to-end").onclick = toEnd;
$("show-rooms").onclick = () => showPanel("rooms");
$("show-members").onclick = () => showPanel("members");
$("scroller").onclick = (event) => {
  showPanel("");
  const link = takeLink(event, session.servers.addresses);
  if (link) follow(link);
};
offerNotifications($("notifications"));
offerThemes($("theme-switch"));
onNotificationClick((id) => present && isRoom(id) && open(id));

document.onkeydown = (event) => {
  if ($("chat").hidden || $("finder").open || isComposing(event)) return;
  const { key, altKey, ctrlKey, metaKey, target } = event;
  if ((ctrlKey || metaKey) && key === "k") find();
  // In the search field, the same keys open the browser's own search.
  else if ((ctrlKey || metaKey) && key === "f" && !$("search").hidden && target !== search.field) search.focus();
  else if (key === "Escape" && (search.isOpen || target === search.field)) search.close();
  else if (altKey && (key === "ArrowUp" || key === "ArrowDown")) {
    const sorted = sortedRooms();
    open(sorted.at((sorted.indexOf(present) + (key === "ArrowUp" ? -1 : 1)) % sorted.length).id);
  } else if (key === "Escape") {
    showPanel("");
    toEnd();
    $("field").focus();
  } else {
    // Typing anywhere on the page starts a message.
    if (key.length === 1 && key !== " " && !ctrlKey && !metaKey && !altKey && target === document.body) $("field").focus();
    return;
  }
  event.preventDefault();
};

window.onhashchange = () => {
  const id = location.hash.slice(1).toLowerCase();
  const link = linkIn(location.hash);
  if (invitation()) location.reload();
  else if (present && link) follow(link);
  else if (present && isRoom(id)) open(id);
};
// The user may have mended a certificate in another window.
window.onfocus = keepUp;
document.onvisibilitychange = () => {
  if (document.hidden) reading?.tell();
  changed();
};
setInterval(keepUp, UPKEEP_MS);

entrance.open();
