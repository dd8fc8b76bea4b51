// The state that a session keeps between connections: unacknowledged messages, the position in each room, and the known servers.

// Servers remember the last 1,024 message ids of a session. An unacknowledged message must stay among them.
const UNSENT_SPAN_MAX = 1000;
// How many shown messages of a room are remembered, so that none is shown twice.
const SHOWN_MAX = 10_000;
const SERVERS_MAX = 64;
// A message that waits for its files is saved with this failure. Otherwise the page of version 0.3 would send it without them.
const UPLOADING = "its files are not uploaded yet";

export const hex = (bytes) => Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
export const randomHex = (bytes) => hex(crypto.getRandomValues(new Uint8Array(bytes)));

// The name of the conversation between two users. It follows src/domain/ids/conversation.rs.
export const conversation = (one, other) => [one, other].sort().join("+");

// The user with whom `me` talks in `room`. Undefined if that is an ordinary room, or a conversation of others.
export function partner(room, me) {
  const users = room.split("+");
  return users.length === 2 && users.includes(me) ? users.find((user) => user !== me) ?? me : undefined;
}

// The end of the id of a message that marks nothing as read: src/server/chat_state/marks/writing.rs.
export const KEEPS_UNREAD = "-keep-unread";

const numberOf = ({ id }) => Number(id.split("-")[1]);

// The user's messages that were neither acknowledged nor discarded, in the order written.
//
// A message: {id, room, text, at, bytes, sent: on this connection, doubtful: it went out on an earlier one,
// failure: why it was refused}. A change, such as an edit, has `change` and `asker` in place of a text; its `room` is the one that it waits for.
// A message with `files` is not sent: pending_files.js replaces it when they are uploaded.
export class Unsent {
  #chats = new Map();

  constructor({ prefix = randomHex(8), last = 0, chats = [], changes = [] }) {
    this.prefix = prefix;
    this.last = last;
    for (const chat of [...chats, ...changes].sort((a, b) => numberOf(a) - numberOf(b))) this.#chats.set(chat.id, { doubtful: true, ...chat, sent: false });
    for (const chat of this.all) if (chat.failure === UPLOADING) chat.failure = undefined;
  }

  save() {
    const kept = ({ sent, doubtful, asker, ...chat }) => ({ ...chat, doubtful: sent || doubtful, failure: chat.failure ?? (chat.files && UPLOADING) });
    // The page of an earlier version would send a change among `chats` as a message.
    return { prefix: this.prefix, last: this.last, chats: this.all.map(kept), changes: this.changes.map(kept) };
  }

  add(room, text, at, failure, files) {
    this.#append({ room, text, at, failure, files }, text);
  }

  addChange(room, change, asker) {
    this.#append({ room, change, asker }, JSON.stringify(change));
  }

  #append(chat, payload) {
    this.last += 1;
    const id = `${this.prefix}-${this.last}${chat.change ? "" : KEEPS_UNREAD}`;
    this.#chats.set(id, { id, ...chat, bytes: new TextEncoder().encode(payload).length, sent: false, doubtful: false });
  }

  get(id) {
    return this.#chats.get(id);
  }

  get all() {
    return [...this.#chats.values()].filter((chat) => !chat.change);
  }

  get changes() {
    return [...this.#chats.values()].filter((chat) => chat.change);
  }

  // The rooms that have to be joined, before everything can be sent.
  get rooms() {
    return [...new Set([...this.#chats.values()].flatMap((chat) => chat.room ?? []))];
  }

  in(room) {
    return this.all.filter((chat) => chat.room === room);
  }

  get #waiting() {
    return [...this.#chats.values()].filter((chat) => !chat.failure && !chat.files);
  }

  get isWaiting() {
    return this.#waiting.length > 0;
  }

  get bytes() {
    return this.#waiting.reduce((sum, chat) => sum + chat.bytes, 0);
  }

  get isFull() {
    const [oldest] = this.#waiting;
    return oldest !== undefined && this.last - numberOf(oldest) >= UNSENT_SPAN_MAX;
  }

  // Removes and returns a message that was acknowledged or discarded.
  take(id) {
    const chat = this.#chats.get(id);
    this.#chats.delete(id);
    return chat;
  }

  takeRefusedChanges() {
    return this.changes.filter((change) => change.failure).map(({ id }) => this.take(id));
  }

  takeDue(isReady) {
    const due = this.#waiting.filter((chat) => !chat.sent && isReady(chat.room));
    for (const chat of due) chat.sent = true;
    return { due, resent: due.filter((chat) => chat.doubtful && !chat.change).length };
  }

  // The connection is lost: all messages have to be sent again.
  lost() {
    for (const chat of this.#chats.values()) {
      chat.doubtful ||= chat.sent;
      chat.sent = false;
    }
  }

  refuse(id, reason) {
    const chat = this.#chats.get(id);
    if (chat) chat.failure = reason;
    return chat !== undefined;
  }

  // The server does not say which message was too long. So the longest one is refused, and the others are sent again.
  refuseLongest(reason) {
    const sent = this.#waiting.filter((chat) => chat.sent);
    const longest = sent.reduce((a, b) => (b.bytes > (a?.bytes ?? -1) ? b : a), undefined);
    return longest !== undefined && this.refuse(longest.id, reason);
  }

  refuseDoubtful(reason) {
    for (const chat of this.#waiting.filter((chat) => chat.doubtful)) chat.failure = reason;
  }

  refuseRoom(room, reason) {
    for (const chat of this.#chats.values()) if (chat.room === room) chat.failure ??= reason;
  }

  forget(room) {
    for (const chat of this.in(room)) this.#chats.delete(chat.id);
    this.release(room);
  }

  // The session is no longer in `room`. Its changes stop waiting for it, so that each gets an answer.
  release(room) {
    for (const change of this.changes) if (change.room === room) change.room = undefined;
  }
}

// The session's state of a room: its position, and the messages that were already shown.
export class RoomView {
  #shown = new Map();
  // History that is being received: the number of missing messages, the reason for sending it, and the received ones.
  #left = 0;
  #replay = "first";
  #batch = [];

  constructor(historyWanted) {
    this.historyWanted = historyWanted;
    this.joined = false;
    // Whether the room waits for the answer to a RESUME, and whether it has got one on this connection.
    this.isResuming = false;
    this.isInOrder = false;
    // The position up to which the session has received messages. It is opaque, and returned to the server as `after`.
    this.position = undefined;
  }

  get isUnsubscribed() {
    return !this.joined && !this.isResuming;
  }

  // Whether the room is joined, and its history has arrived.
  get hasHistory() {
    return this.joined && this.#left === 0;
  }

  joinContent(acceptGap) {
    if (this.position === undefined) return { history: this.historyWanted, ...(this.historyWanted > 0 && { unless_replies: true }) };
    return { after: this.position, accept_gap: acceptGap || undefined };
  }

  movedTo(position) {
    this.position = position ?? this.position;
  }

  // The room is joined, and `count` messages of its history follow. Returns the history if it is already complete.
  begin(replay, count, position) {
    this.joined = true;
    this.#replay = replay;
    this.#left = count;
    this.#batch = [];
    if (replay !== "again") this.movedTo(position);
    return count === 0 ? this.#complete() : undefined;
  }

  resumed(position) {
    Object.assign(this, { joined: true, isResuming: false, isInOrder: true });
    this.movedTo(position);
  }

  lost() {
    this.joined = this.isResuming = this.isInOrder = false;
    if (this.#left > 0 && this.#replay === "first") {
      // The page has not shown the received part.
      this.position = undefined;
      this.#shown.clear();
    }
    this.#left = 0;
  }

  // Handles a delivered CHAT. Returns {isNew: whether to show it, isHistory: whether it is replayed, history: a batch that is now complete}.
  deliver(chat) {
    const isHistory = this.#left > 0;
    if (isHistory) this.#left -= 1;
    const isBatched = isHistory && this.#replay !== "missed";
    if (isBatched) this.#batch.push(chat);
    const history = isBatched && this.#left === 0 ? this.#complete() : undefined;
    if (isHistory && this.#replay === "again") return { isNew: false, history };
    this.movedTo(chat.position);
    // Some clients use an id again in a later session. So the timestamp is compared, too.
    const key = `${chat.sender_id}/${chat.message_id}`;
    const isRepeat = this.#shown.has(key) && (isHistory || this.#shown.get(key) === chat.timestamp);
    this.#shown.set(key, chat.timestamp);
    if (this.#shown.size > SHOWN_MAX) this.#shown.delete(this.#shown.keys().next().value);
    return { isNew: !isRepeat && !isBatched, isHistory, history };
  }

  // Handles a DELETE, which may be a part of the history.
  deleted(message) {
    const isHistory = this.#left > 0;
    if (isHistory) this.#left -= 1;
    if (!isHistory || this.#replay !== "again") this.movedTo(message.position);
    return isHistory && this.#left === 0 ? this.#complete() : undefined;
  }

  #complete() {
    if (this.#replay === "missed") return undefined;
    const messages = this.#batch;
    this.#batch = [];
    return { messages };
  }
}

// The servers of the cluster, which are tried round-robin. The first address is that of the page, which may be a proxy's.
export class Servers {
  #next = 0;

  constructor(home) {
    this.list = [{ id: "", address: home }];
  }

  get addresses() {
    return this.list.map((server) => server.address);
  }

  // The server that last answered at the address of the page.
  get homeId() {
    return this.list[0].id;
  }

  // Adds `servers`, of which the server `id` at `address` has told. A dead one stays, because it may return.
  learn(servers, id, address) {
    const [home, ...others] = this.list;
    if (address === home.address) home.id = id ?? "";
    const told = (Array.isArray(servers) ? servers : []).map((server) => ({ id: String(server?.id), address: String(server?.address) }));
    for (const server of told.filter((one) => one.id !== home.id && one.address !== home.address)) {
      const known = others.find((one) => one.id === server.id || one.address === server.address);
      if (known) Object.assign(known, server);
      else others.push(server);
    }
    this.list = [home, ...others.slice(1 - SERVERS_MAX)];
  }

  // All addresses, from the one whose turn it is.
  inTurn() {
    const { addresses } = this;
    return [...new Set([...addresses.slice(this.#next), ...addresses])];
  }

  // A connection to `address` is open: the next one goes to another server first.
  passTurn(address) {
    this.#next = this.addresses.indexOf(address) + 1;
  }
}
