// The state of one chat session, without a socket, a clock or a page. It follows src/client/session.rs.
//
//             connected            welcome               every room joined
//   offline ───────────▶ greeting ─────────▶ online ───────────────────────▶ online, resumed
//      ▲    CLIENT_JOIN          JOIN_ROOM (after …)   CHAT not yet acknowledged, in order
//      └─────────────── lost, or told to move ─────────┘
//
// An account that moves is "resuming" between the welcome and the answer to its RESUME. Then it joins only the rooms that are left.
// A session outlives its connections. Each input returns a step: `send` (messages for the server), `events` (for the
// page) and `next`: undefined, {move: reason} or {end: reason, code}. The caller handles them in this order.

import { READERS } from "./answers.js";
import { Detours } from "./detours.js";
import * as questions from "./questions.js";
import { siteUrlOf } from "./refusals.js";
import { Requests, isSentOnce } from "./requests.js";
import { beginResume, endResume, sharePosition } from "./resumption.js";
import { RoomView, Servers, Unsent, partner, randomHex } from "./session_state.js";
import { SILENT, Silence } from "./silence.js";
import { t } from "../text/language.js";

// If reconnecting takes longer, the user is told that the connection is lost.
const UNTOLD_MS = 1000;
// The notices that a server sends only to a client that names them.
const ACCEPTS = ["UPDATE", "TYPING", "ROOMS", "PEOPLE", "PRESENCE", "HOME", "COMMAND", "STATUS"];
const ANSWERS = ["AUDIT", "LINK_PREVIEW", "HOME", "MARKED", "STATUS", "STATS", "HISTORY", "SEARCH", "USERS", "ACCOUNT", "LOGIN", "THREAD", "ROOMS", "INBOX", "PEOPLE", "UPLOAD", "DOWNLOAD", "PUSH", "DIRECTORY", "ROSTER", "RESOLVE", "TIMER", "MAIL", "QUOTATION", "FINISH_UPGRADE"];

export class Session {
  #phase = "offline";
  #step = { send: [], events: [], next: undefined };
  #requests = new Requests();
  #requestCount = 0;
  #rooms = new Map();
  // The private messages of all conversations, which are one stream.
  #private = new RoomView();
  #silence = null;
  #authenticated = false;
  // The lost connection, until it is replaced: {from: the server, since, told}.
  #gone = null;
  // During a reconnect: the number of messages sent again.
  #resume = null;
  #onlineOnce = false;
  // The id that a recovered chat has.
  #chatId;
  // The chat's time at the last welcome. Earlier messages were missed.
  #welcomedAt;
  #detours;

  // `life` is what `save` returned, or {name} for a new session. `password` may be an invitation; then `chosen` is the new password.
  constructor(life, address, password, chosen) {
    this.name = life.name;
    this.secret = life.secret ?? randomHex(16);
    this.since = life.since;
    this.connections = life.connections ?? 0;
    this.unsent = new Unsent(life);
    this.servers = new Servers(address);
    this.#detours = new Detours(this.servers);
    this.password = password;
    this.chosen = chosen;
    this.address = null;
    this.server = "";
    this.design = "";
    // Whether rooms have titles and lasting members: for an account, once its server has answered PRESENCE.
    this.hasMembers = false;
    // The wait that the last server requested, in milliseconds.
    this.pause = 0;
  }

  // The data that has to survive a reload of the page.
  save() {
    const { name, secret, since, connections } = this;
    return { name, secret, since, connections, ...this.unsent.save() };
  }

  get isOnline() {
    return this.#phase === "online";
  }

  connected(address, now) {
    this.#phase = "greeting";
    this.address = address;
    this.#silence = new Silence(now);
    this.connections += 1;
    const { secret, since, connections: connection } = this;
    const [password, new_password] = this.hasAccount ? [] : [this.password, this.chosen];
    const content = { secret, since, connection, password, new_password, ...this.factor, after: this.#private.position, accepts: ACCEPTS, changed_people: true, short_updates: true };
    this.#ask({ type: "CLIENT_JOIN", sender_id: this.name, content }, { kind: "hello" });
    return this.#done();
  }

  unreachable(address) {
    this.#detours.unreachable(address);
  }

  lost() {
    this.#giveUp();
    return this.#done();
  }

  // Called regularly: detects a silent server, and reports a connection that has been lost for a while.
  tick(now, isHidden) {
    const owed = !isHidden || this.#requests.isAsked || this.unsent.isWaiting ? this.unsent.bytes : null;
    const verdict = this.#silence?.tick(now, owed);
    if (verdict === "ask") this.#ask({ type: "HEARTBEAT" }, { kind: "probe" });
    if (verdict === "gone") this.#move(SILENT);
    if (this.#gone && !this.#gone.told) {
      this.#gone.since ??= now;
      this.#gone.told = now - this.#gone.since >= UNTOLD_MS;
      if (this.#gone.told) this.#tell("offline", { from: this.#gone.from });
    }
    return this.#done();
  }

  // Joins a room, and requests its last `history` messages, if any. In a room that is already joined, requests more history.
  join(room, history) {
    let view = this.#rooms.get(room);
    if (view && history === 0) return this.#done();
    const replay = view ? "again" : "first";
    if (!view) {
      view = new RoomView(history);
      this.#rooms.set(room, view);
    }
    if (this.isOnline && (replay === "first" || view.joined)) {
      this.#ask({ type: "JOIN_ROOM", room_id: room, content: replay === "first" ? view.joinContent(false) : { history } }, { kind: "join", room, replay });
    }
    return this.#done();
  }

  isIn(room) {
    return this.#rooms.has(room);
  }

  // Whether missed or delayed messages of `room` may still be on their way.
  isReplaying(room) {
    const view = this.#rooms.get(room);
    return this.#resume !== null || this.#requests.isFlushing || (view?.joined === true && !view.hasHistory);
  }

  leave(room) {
    this.unsent.forget(room);
    this.#flush();
    if (this.#rooms.delete(room) && this.isOnline) {
      this.#ask({ type: "LEAVE_ROOM", room_id: room }, { kind: "leave", room });
    }
    this.#finishResume();
    return this.#done();
  }

  // Sends `text` now, or once the room is joined on the next connection.
  say(room, text, at) {
    this.unsent.add(room, text, at);
    this.#tell("queued", { room });
    this.#flush();
    return this.#done();
  }

  // Makes a change that the servers apply once, like a message. It waits until `room` is joined, if there is one. See `inquire` for `asker`.
  submit(change, room, asker) {
    this.unsent.addChange(room, change, asker);
    this.#tell("queued", { room });
    this.#flush();
    return this.#done();
  }

  // Sends a message that has no answer, now or never. An error would end the session if it had no id.
  signal(message) {
    if (this.isOnline && this.#isReady(message.room_id)) this.#step.send.push({ message_id: "signal", ...message });
    return this.#done();
  }

  // Sends a refused message again, as a new one.
  retry(id, at) {
    const chat = this.unsent.take(id);
    return chat ? this.say(chat.room, chat.text, at) : this.#done();
  }

  // Asks a question of questions.js, now or never.
  put(question) {
    if (this.isOnline) this.#ask(...question);
    return this.#done();
  }

  // Requests something, also on the next connection. The event "inquiry" has `asker`, and `content` or `error`.
  inquire(message, asker) {
    return this.#request({ kind: "inquiry", message, asker });
  }

  // Makes a change: TOPIC, MODE, KICK, AWAY, READ, RENAME or DELETE. The answer is the event "changed" or "deleted", or "refused". See `inquire` for `asker`.
  change(type, room, content, asker = undefined) {
    return this.#request({ kind: "change", message: { type, room_id: room, content }, asker });
  }

  #request(request) {
    if (this.isOnline) this.#ask(request.message, request);
    else if (isSentOnce(request)) this.#refuse(request, "OFFLINE", t("There is no connection. Try again later."));
    else this.#requests.hold(request);
    return this.#done();
  }

  get hasAccount() {
    return this.#authenticated && this.design !== "ring";
  }

  // Whether the servers let this session delete the message `id` of its user.
  mayDelete(id) {
    return this.design !== "ring" && (this.#authenticated || id.startsWith(`${this.unsent.prefix}-`));
  }

  // Ends the session on the server, so that the name is free at once.
  end() {
    if (this.isOnline) this.#ask({ type: "CLIENT_LEAVE" }, { kind: "goodbye" });
    this.#phase = "ended";
    return this.#done();
  }

  // Handles a message of the server. Unknown messages are ignored: they may come from a later version.
  receive(message, now) {
    this.#silence?.heard(now);
    const { type, room_id: room, sender_id: name } = message;
    if (type === "ACK") this.#onAck(message);
    else if (type === "ERROR") this.#onError(message);
    else if (type === "RESUME" || type === "PRESENCE") this.#onMembership(this.#requests.take(message.message_id), message);
    // The room gets this entry when it is joined.
    else if (this.hasMembers && message.position !== undefined && this.#rooms.get(room)?.isUnsubscribed) return this.#done();
    else if (type === "CHAT") this.#onChat(message);
    else if (type === "DELETE") this.#onDelete(message);
    else if (type === "UPDATE") this.#onUpdate(message);
    else if (type === "TYPING") this.#tell("typing", { room, name, root: message.content?.thread });
    else if (ACCEPTS.includes(type) && type !== "STATUS" && !message.message_id) this.#tell(type === "COMMAND" ? "botReply" : "outdated", { what: type, name, content: message.content ?? {} });
    else if (ANSWERS.includes(type)) this.#onAnswer(message);
    else if (["TOPIC", "MODE", "KICK", "AWAY", "READ", "RENAME"].includes(type)) this.#onChange(message);
    else if (type === "HEARTBEAT") this.#step.send.push({ type: "HEARTBEAT" });
    else if (type === "JOIN_ROOM" && this.#rooms.has(room)) this.#tell("came", { room, name });
    else if (type === "LEAVE_ROOM" && this.#rooms.has(room)) this.#tell("went", { room, name });
    if (type === "ERROR") for (const change of this.unsent.takeRefusedChanges()) this.#refuse(change, message.content?.code, change.failure);
    if (this.hasMembers && message.position !== undefined) this.#askResume(sharePosition(this.#rooms, this.#private.position ?? 0));
    return this.#done();
  }

  #onChat(chat) {
    const room = chat.room_id;
    // The room is unknown if the message crossed our LEAVE_ROOM.
    const taken = this.#viewOf(room)?.deliver(chat);
    if (taken?.isNew) this.#tell("message", { room, chat, isMissed: taken.isHistory || chat.timestamp <= this.#welcomedAt });
    if (taken?.history) this.#tell("history", { room, ...taken.history });
  }

  #onUpdate(update) {
    this.#viewOf(update.room_id)?.movedTo(update.position);
    this.#tell("updated", { room: update.room_id, update });
  }

  #viewOf(room) {
    return partner(room, this.name) ? this.#private : this.#rooms.get(room);
  }

  #onAnswer({ type, message_id: id, sender_id: name, content }) {
    // The server also tells of a watched user, and of the servers, without a request.
    const request = id ? this.#requests.take(id) : { USERS: { kind: "users", names: [name] }, STATUS: { kind: "servers" } }[type];
    const { event, next } = READERS[request?.kind]?.(request, content ?? {}) ?? {};
    if (next) this.#ask(next, request);
    if (event?.servers) this.servers.learn(event.servers, this.server, this.address);
    if (event) this.#tell(request.kind, event);
  }

  #onChange({ type: what, sender_id: name, room_id: room = "", content = {}, position, timestamp: at, seq }) {
    this.#rooms.get(room)?.movedTo(position);
    if (what === "RENAME" && name === this.name) this.name = content.name;
    const isOut = what === "KICK" && content.user === this.name;
    if (isOut && this.#rooms.delete(room)) this.unsent.release(room);
    if (isOut) this.#flush();
    this.#tell("changed", { what, name, room, content, at, seq });
    if (isOut) this.#tell("closed", { room, kickedBy: name, reason: content.reason ?? "" });
  }

  #onDelete(message) {
    const view = this.#viewOf(message.room_id);
    if (!view) return;
    const history = view.deleted(message);
    const { room_id: room, sender_id: name, message_id: id, seq } = message;
    this.#tell("deleted", { room, name, id, seq });
    if (history) this.#tell("history", { room, ...history });
  }

  #onAck(message) {
    const chat = this.unsent.take(message.message_id);
    if (chat) {
      this.#detours.stored();
      if (!chat.change) this.#rooms.get(chat.room)?.movedTo(message.position);
      this.#tell("safe", { room: chat.room, id: chat.id });
    }
    const request = chat ?? this.#requests.take(message.message_id);
    if (request?.asker) this.#tell("inquiry", { asker: request.asker, content: { room_id: message.room_id } });
    if (request?.flushes) this.#tell("flushed");
    if (request?.kind === "hello") this.#onWelcome(message);
    if (request?.kind === "join") this.#onJoined(request, message);
  }

  #onWelcome({ sender_id: server, content }) {
    const isOtherChat = this.#onlineOnce && (content?.cluster_id ?? this.#chatId) !== this.#chatId;
    this.#chatId = content?.cluster_id ?? this.#chatId;
    this.#phase = "resuming";
    // The messages and positions of this session belong to the former chat.
    if (isOtherChat) {
      this.#tell("recovered");
      return;
    }
    this.#detours.welcomed();
    this.server = server;
    // The user may have typed an e-mail address.
    this.name = content?.user ?? this.name;
    this.design = String(content?.design ?? "");
    this.since ??= content?.log_time;
    this.#welcomedAt = content?.log_time;
    this.chatUrl = content?.chat_url;
    this.tellsChanges = content?.tells_changes === true;
    this.#authenticated = content?.authenticated === true;
    if (this.password && !this.#authenticated) {
      // Otherwise the user would believe that the name is protected.
      this.#end("UNSUPPORTED", t("This cluster has no accounts. Join without a password."));
      return;
    }
    // The invitation is used up.
    if (this.chosen) [this.password, this.chosen] = [this.chosen, undefined];
    this.#private.position ??= content?.position;
    this.servers.learn(content?.servers, server, this.address);
    if (this.#onlineOnce) this.#resume = { resent: 0 };
    else this.#tell("online", { server });
    this.#onlineOnce = true;
    const after = this.hasMembers ? beginResume(this.#rooms) : undefined;
    if (after === undefined) this.#goOnline();
    else this.#askResume(after);
  }

  #askResume(after) {
    if (after !== undefined) this.#ask({ type: "RESUME", content: { after } }, { kind: "resume" });
  }

  // RESUME or PRESENCE, or an error in its place.
  #onMembership(request, message) {
    const { type, content } = message;
    if (request?.kind !== "resume") {
      if (type !== "ERROR") this.hasMembers = true;
      return this.#tell("presence", { online: content?.online, offline: content?.offline, cards: content?.cards });
    }
    for (const room of endResume(this.#rooms, message)) this.#ask({ type: "LEAVE_ROOM", room_id: room }, { kind: "leave", room });
    return this.isOnline ? undefined : this.#goOnline();
  }

  #goOnline() {
    this.#phase = "online";
    for (const [room, view] of this.#rooms) {
      if (view.joined) this.#detours.joined(room);
      else this.#rejoin(room);
    }
    for (const request of this.#requests.takeHeld()) this.#ask(request.message, request);
    this.#flush();
    this.#finishResume();
  }

  #rejoin(room) {
    const view = this.#rooms.get(room);
    const replay = view.position === undefined ? "first" : "missed";
    const content = view.joinContent(this.#detours.acceptsGap(room));
    this.#ask({ type: "JOIN_ROOM", room_id: room, content }, { kind: "join", room, replay });
  }

  #onJoined({ room, replay }, { content, position }) {
    const view = this.#rooms.get(room);
    if (!view) return; // The user has already left the room.
    const history = view.begin(replay, Number(content?.history) || 0, position);
    const { topic, read_until: readUntil, read_up_to: readIndex } = content ?? {};
    this.#tell("joined", { room, replay, gap: content?.gap !== undefined, topic, readUntil, readIndex });
    if (content?.left_out) this.#ask(...questions.history(room, view.historyWanted));
    else if (history && (view.historyWanted > 0 || replay === "again")) this.#tell("history", { room, ...history });
    this.#detours.joined(room);
    this.#flush();
    this.#finishResume();
  }

  // Reports a reconnect once all rooms are joined again.
  #finishResume() {
    if (!this.#resume || !this.isOnline || [...this.#rooms.values()].some((view) => !view.joined)) return;
    const { from, isSlow } = this.#gone ?? {};
    this.#tell("moved", { server: this.server, from, isSlow, resent: this.#resume.resent });
    this.#resume = null;
    this.#gone = null;
  }

  #onError({ message_id: id, content }) {
    const code = String(content?.code ?? "UNKNOWN");
    const reason = String(content?.reason ?? t("the server refused without a reason"));
    const siteUrl = siteUrlOf(content);
    this.pause = (Number(content?.retry_after_s) || 0) * 1000;
    const request = this.#requests.take(id);
    const isHello = request?.kind === "hello";
    const newUrl = content?.cause === "superseded" ? siteUrl : undefined;
    const isRetryable = content?.retryable === true;
    // A server takes no client now. The user is told if another one will not help.
    if (isHello && isRetryable && (this.#detours.turnedAway(this.address) || code === "TOO_MANY_LOGINS")) this.#tell("paused", { code, reason, newUrl });
    if (code === "BEHIND" && request?.kind === "join") this.#onBehind(request.room, reason);
    else if (code === "STORAGE_FULL" && this.#detours.full(this.address)) this.#move("its disk is full");
    else if (code === "SESSION_EXPIRED") this.#onExpired(reason);
    else if (code === "SLOW_CONSUMER" && this.isOnline) {
      this.#move(reason);
      this.#gone.isSlow = true;
    }
    else if (code === "PASSWORD_NEEDED" && isHello && this.#authenticated && this.password) {
      this.#authenticated = false;
      this.#move(reason);
    } else if (request?.kind === "resume" || (request?.kind === "presence" && !isRetryable)) this.#onMembership(request, { type: "ERROR", content });
    else if (request?.kind === "probe" || request?.kind === "servers") return;
    else if (request?.kind === "login") this.#tell("login", { reason, isRetryable });
    else if (request?.message?.type === "ACCOUNT") this.#refuse(request, code, reason);
    else if (code === "HELLO_TIMEOUT" || (isRetryable && code !== "STORAGE_FULL")) {
      if (isSentOnce(request)) this.#refuse(request, code, reason);
      else if (request?.kind === "inquiry") this.#requests.hold(request);
      this.#move(reason);
    } else if (isHello) this.#end(code, reason, siteUrl);
    else if (request?.message) this.#refuse(request, code, reason);
    else if (request) this.#onJoinRefused(request, code, reason, content?.cause);
    else if (this.unsent.refuse(id, reason)) this.#tell("refused", { id, chat: this.unsent.get(id) });
    else if (code === "FRAME_TOO_LONG" && this.unsent.refuseLongest(reason)) this.#move(reason);
    // An error with an unknown id answers a request from before a reconnect, and is ignored.
    else if (!id) this.#end(code, reason, siteUrl);
  }

  // This server lacks messages that we have seen. Tries the others; if none has them, accepts the gap.
  #onBehind(room, reason) {
    this.#detours.behind(room, this.address);
    if (this.#detours.acceptsGap(room)) this.#rejoin(room);
    else this.#move(reason);
  }

  // The servers have forgotten the session, so a new one begins. Messages that may have been accepted are not sent again.
  #onExpired(reason) {
    const rename = this.#requests.takeHeld("RENAME")[0]?.message;
    if (rename) {
      // Only the answer was lost: the servers know the session under its new name.
      this.#onChange({ ...rename, sender_id: this.name });
      this.#move(reason);
      return;
    }
    this.secret = randomHex(16);
    this.since = undefined;
    this.#authenticated = false;
    this.#move(reason);
    this.unsent.refuseDoubtful(t("nobody knows whether this was said before; look, and say it again if not"));
    this.#tell("refused", {});
  }

  #refuse({ asker }, code, reason) {
    if (asker) this.#tell("inquiry", { asker, error: { code, reason } });
    else this.#tell("refused", { reason });
  }

  #onJoinRefused({ kind, room, replay }, code, reason, cause) {
    if (kind !== "join" || replay === "again") return;
    this.#rooms.delete(room);
    // These messages waited for the room, and would wait for ever.
    this.unsent.refuseRoom(room, reason);
    this.#tell("closed", { room, code, reason, cause });
    this.#finishResume();
  }

  // Sends the waiting messages of joined rooms.
  #flush() {
    if (!this.isOnline) return;
    const { due, resent } = this.unsent.takeDue((room) => this.#isReady(room));
    for (const { id, room, text, change } of due) {
      this.#step.send.push({ message_id: id, ...(change ?? { type: "CHAT", room_id: room, content: text }) });
    }
    if (this.#resume) this.#resume.resent += resent;
  }

  #isReady(room) {
    return room === undefined || partner(room, this.name) || this.#rooms.get(room)?.joined;
  }

  #ask(message, request) {
    this.#requestCount += 1;
    // The letter distinguishes these ids from those of messages.
    const id = `${this.unsent.prefix}-r${this.connections}.${this.#requestCount}`;
    this.#requests.add(id, request);
    this.#step.send.push({ message_id: id, ...message });
  }

  #tell(type, details) {
    this.#step.events.push({ type, ...details });
  }

  #move(reason) {
    this.#giveUp();
    this.#step.next = { move: reason };
  }

  #end(code, reason, siteUrl) {
    this.#giveUp();
    this.#gone = null;
    this.#phase = "ended";
    this.#step.next = { end: reason, code };
    this.#tell("ended", { code, reason, siteUrl });
  }

  // Discards the state of the current connection.
  #giveUp() {
    if (this.#phase === "ended") return;
    // If the connection is lost again before the reconnect is complete, it counts as the same loss.
    if (this.isOnline) this.#gone ??= { from: this.server, since: null, told: false };
    if (this.#phase === "greeting") this.unreachable(this.address);
    this.#phase = "offline";
    this.#step.send = [];
    this.#silence = null;
    this.#resume = null;
    for (const request of this.#requests.lost()) this.#refuse(request, "OFFLINE", t("The connection was lost. The change may have been made."));
    this.unsent.lost();
    for (const view of this.#rooms.values()) view.lost();
  }

  #done() {
    const step = this.#step;
    this.#step = { send: [], events: [], next: undefined };
    return step;
  }
}
