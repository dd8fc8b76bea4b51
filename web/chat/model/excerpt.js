// The messages around an old one. They are loaded apart from their room, so that the years in between need not be.
//
//   … ── older ── target ── newer ──▶      (not loaded)      [ the room's latest messages ]
//
// Nothing in an excerpt counts as unread, and reading it moves no marker. It becomes a part of its room when the two meet.

import { Room } from "./rooms.js";

// How many earlier messages are loaded at once. Later ones come in pages of the server's size.
const OLDER = 150;

export class Excerpt extends Room {
  isExcerpt = true;
  asked = OLDER;
  // The messages from the index #from up to #until are loaded.
  #from;
  #until;

  // `ask(type, content, room)` resolves to the content of the server's answer, or rejects with its error.
  constructor(room, seq, ask) {
    super(room.id, room.me, Infinity);
    Object.assign(this, { room, ask, updates: room.updates, listing: room.listing });
    this.#from = seq;
    this.#until = seq - 1;
  }

  // Resolves to the number of messages that were added before the others.
  async loadOlder() {
    this.isLoading = true;
    const chats = [];
    let after;
    do {
      const page = await this.ask("HISTORY", { before: this.#from, last: OLDER, after }, this.id);
      chats.push(...page.messages);
      after = page.next;
    } while (after);
    this.#from = chats[0]?.seq ?? this.#from;
    return this.addHistory(chats);
  }

  async loadNewer() {
    this.isLoading = true;
    let page;
    do {
      page = await this.ask("HISTORY", { after: this.#until }, this.id);
      this.#until = page.next ?? Infinity;
    } while (page.next && page.messages.length === 0);
    for (const chat of page.messages) this.add(chat, true);
    this.addDeletedRoots();
    this.isLoading = false;
  }

  covers(seq) {
    return this.reaches(seq) && seq <= this.#until;
  }

  get hasNewer() {
    return this.#until < Infinity;
  }

  // Whether no message is missing between the excerpt and its room.
  get meetsRoom() {
    return !this.isLoading && !this.room.isCatchingUp && (!this.hasNewer || this.room.reaches(this.#until));
  }
}
