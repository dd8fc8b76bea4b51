// Keeps a session connected: adds the WebSocket, the clock and the waits to session.js.

import { inPlainWords } from "../model/state.js";
import { hearChatTime } from "./chat_time.js";
import { after } from "./clock.js";
import { dial } from "./dial.js";
import { translatedRefusal } from "./refusals.js";
import { SILENT } from "./silence.js";

const TICK_MS = 250;
const HIDDEN_TICK_MS = 1000;
const BACKOFF_MS_MIN = 50;
const BACKOFF_MS_MAX = 2000;
// Each wait is longer by a random part of this. An election takes longer, and one user does not notice it.
const SPREAD_MS = 200;
// Hidden pages that have lost their server spread their moves over time, so that people who are looking get in first. A crowd takes the longest time.
const HIDDEN_SPREAD_MS_PER_PERSON = 6;
const HIDDEN_SPREAD_MS = 30_000;
// The same after a silence, which a hidden page notices late.
const HIDDEN_SPREAD_AFTER_SILENCE_MS = 23_000;
const PAUSE_MS_MAX = 60_000;
// After a connection that lasted longer, the next wait is short again.
const LASTED_MS = 5000;
// The events after which the session's saved state is outdated.
const SAVED_AFTER = ["queued", "safe", "refused", "closed", "online", "moved"];

export class Connection {
  /** About how many people use the chat. @type {() => number} */
  countPeople = () => Infinity;
  #socket = null;
  #openedAt = 0;
  #backoff = BACKOFF_MS_MIN;
  #isOver = false;
  // The open room, the other rooms whose messages notify the user, and what this connection was told of both.
  #room;
  #awaited;
  #told;
  // Whether the session has been online on this connection, and whether its next attempt waits for others.
  #wasOnline = false;
  #givesWay = false;
  #cancelTick = () => {};
  #cancelAttempt = () => {};

  // `onEvent` gets each event of the session, and "stranded" whenever no server could be reached. `save` stores the session.
  constructor(session, onEvent, save = () => {}) {
    this.session = session;
    this.onEvent = onEvent;
    this.save = save;
  }

  start() {
    this.#connect();
    this.#tick();
  }

  // Ends the session, and tells the server.
  stop() {
    this.do(this.session.end());
    this.#close();
    this.#finish();
  }

  // Tells the server what the page shows, so that it can leave out or delay the rest. The answer takes along what was delayed.
  show(room = this.#room, awaited = this.#awaited) {
    this.#room = room;
    this.#awaited = awaited;
    if (this.#givesWay && !this.#canWait && !this.#isOver) {
      this.#cancelAttempt();
      this.#connect();
    }
    const content = { shows: room, hidden: document.hidden, awaits: awaited };
    if (room === undefined || !this.session.isOnline || this.#told === JSON.stringify(content)) return;
    this.#told = JSON.stringify(content);
    this.do(this.session.put([{ type: "HEARTBEAT", content }, { kind: "probe", flushes: !document.hidden }]));
  }

  // A guest would lose its name.
  get #canWait() {
    return document.hidden && this.session.hasAccount && this.#room !== undefined && !this.session.unsent.isWaiting;
  }

  // Executes a step of the session.
  do({ send, events, next }) {
    if (this.#isOver) return;
    // A message is saved before it is sent.
    const sends = send.some(({ type, message_id: id }) => type === "CLIENT_JOIN" || this.session.unsent.get(id));
    if (sends || events.some(({ type }) => SAVED_AFTER.includes(type))) this.save();
    for (const message of send) this.#socket?.send(JSON.stringify(message));
    if (next) this.#close();
    if (next?.move) this.#connectLater(next.move === SILENT ? HIDDEN_SPREAD_AFTER_SILENCE_MS : HIDDEN_SPREAD_MS);
    for (const event of events) if (!this.#isOver) this.onEvent(event);
    if (next?.end) this.#finish();
    this.show();
  }

  #tick() {
    this.#cancelTick = after(document.hidden ? HIDDEN_TICK_MS : TICK_MS, () => this.#tick());
    this.do(this.session.tick(Date.now(), document.hidden));
  }

  #connect() {
    this.#givesWay = false;
    const { session } = this;
    const addresses = session.servers.inTurn();
    this.#cancelAttempt = dial(addresses, (socket, address) => {
      for (const failed of socket ? addresses.slice(0, addresses.indexOf(address)) : addresses) session.unreachable(failed);
      this.#openedAt = Date.now();
      if (socket) {
        this.#use(socket, address);
        return;
      }
      this.#connectLater();
      this.onEvent({ type: "stranded" });
    });
  }

  #use(socket, address) {
    this.#socket = socket;
    this.#told = undefined;
    socket.onclose = () => {
      this.#close();
      this.session.unreachable(address);
      this.#connectLater();
      this.do(this.session.lost());
    };
    socket.onmessage = ({ data }) => this.#receive(data);
    this.session.servers.passTurn(address);
    this.do(this.session.connected(address, Date.now()));
  }

  #receive(data) {
    let message;
    try {
      message = JSON.parse(data);
    } catch {
      return;
    }
    if (message.type === "ERROR" && message.content?.reason) message.content = translatedRefusal({ ...message.content, reason: inPlainWords(message.content) });
    hearChatTime(message);
    // A server that sends a page away has chosen the moment.
    this.#wasOnline = this.session.isOnline && message.content?.code !== "SERVER_STOPPING";
    this.do(this.session.receive(message, Date.now()));
  }

  #connectLater(longestSpread = HIDDEN_SPREAD_MS) {
    const hiddenSpread = Math.min(longestSpread, HIDDEN_SPREAD_MS_PER_PERSON * this.countPeople());
    if (Date.now() - this.#openedAt > LASTED_MS) this.#backoff = BACKOFF_MS_MIN;
    // The pages of a dead server must not all connect at the same time, nor those that a busy one has told to wait.
    const [random, pause] = [Math.random(), Math.min(this.session.pause, PAUSE_MS_MAX)];
    const wait = Math.max(this.#backoff * (0.5 + random / 2), pause * (1 + random / 2)) + random * SPREAD_MS;
    this.#backoff = Math.min(this.#backoff * 2, BACKOFF_MS_MAX);
    this.#givesWay = this.#wasOnline && this.#canWait;
    this.#wasOnline = false;
    this.#cancelAttempt = after(this.#givesWay ? Math.max(wait, random * hiddenSpread) : wait, () => this.#connect());
  }

  #close() {
    const socket = this.#socket;
    this.#socket = null;
    if (!socket) return;
    socket.onclose = socket.onmessage = null;
    socket.close();
  }

  #finish() {
    this.#isOver = true;
    this.#cancelTick();
    this.#cancelAttempt();
  }
}
