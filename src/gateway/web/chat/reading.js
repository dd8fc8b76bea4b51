// Loads the history of rooms, and keeps the markers of how far the user has read them.

import { keepForUser, ofUser, pairs } from "./memory.js";

// How many earlier messages are loaded at once, at least.
const HISTORY_MORE = 200;
// The servers are told at most this often what the user has read.
const TELL_MS = 5000;

export class Reading {
  // The rooms whose markers the servers may not know yet.
  #untold = new Set();

  // `act` executes a step of `session`, and `rooms` is the map of the user's rooms.
  constructor(session, act, rooms) {
    Object.assign(this, { session, act, rooms });
  }

  // Up to when the user has read the room `id` in this browser; undefined if the user has never been there.
  markerOf(id) {
    return pairs(ofUser(this.session.name).read).get(id);
  }

  loadLatest({ id, asked, isPrivate }) {
    this.act(isPrivate ? this.session.readBack(id, asked) : this.session.join(id, asked));
  }

  // Requests the messages before those that `room` has.
  loadOlder(room, count = HISTORY_MORE) {
    room.isLoading = true;
    const [first] = room.messages;
    if (first?.seq) {
      room.asked = count;
      this.act(this.session.readBack(room.id, count, first.seq));
      return;
    }
    // In the design `ring` the server always sends the latest messages, also known ones. So each request is for twice as many.
    room.asked = Math.max(room.asked, room.messages.length) * 2;
    this.loadLatest(room);
  }

  // Loads the history back to the marker, so that the counts and the line "New" cover all that was missed.
  catchUp(room) {
    if (room.isOpened && room.isCatchingUp && !room.isLoading) this.loadOlder(room, Math.max(HISTORY_MORE, room.messages.length));
  }

  // After a new connection: the answers to earlier requests are lost.
  resume(room) {
    if (room.isOpened) room.isLoading = false;
    else if (room.isPrivate) this.loadLatest(room);
    this.catchUp(room);
  }

  // Stores how far `room` was read, and tells the servers, and so the user's other devices.
  keepMarker(room) {
    const markers = pairs(ofUser(room.me).read);
    keepForUser(room.me, { read: [...markers.set(room.id, Math.max(room.readUntil, markers.get(room.id) ?? 0))] });
    if (this.session.design === "ring") return;
    if (this.#untold.size === 0) setTimeout(() => this.tell(), TELL_MS);
    this.#untold.add(room);
  }

  // Also for a page that is about to close.
  tell() {
    for (const room of this.#untold) {
      const until = room.readUntil;
      if (until > room.toldUntil && this.rooms.has(room.id)) this.act(this.session.change("READ", room.id, { until }));
      room.toldUntil = Math.max(room.toldUntil, until);
    }
    this.#untold.clear();
  }
}
