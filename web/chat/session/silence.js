// Decides when a silent server counts as gone, with the rules of src/client/session/silence.rs.
//
//   heard ── 2 s ──▶ HEARTBEAT, "are you there?" ── 1.5 s ──▶ gone        12 s and 3 s for a hidden page to which nothing is owed

const QUICK = { askAfter: 2000, answerWithin: 1500 };
// A server asks a silent client after 10 s, so an idle hidden page need not ask too.
const IDLE = { askAfter: 12_000, answerWithin: 3000 };
// A later tick means that the page was suspended, or that the browser slows its timers down.
const TICK_LATE = 2500;
const LINE_BYTES_PER_SECOND = 64 * 1024;
const LINE_MS_MAX = 10_000;

/** The reason of a move away from a silent server. */
export const SILENT = "it does not answer";

export class Silence {
  // Whether the open question was asked at a late tick.
  #wasLate = false;

  // A connection begins with a request, CLIENT_JOIN.
  constructor(now) {
    this.heardAt = now;
    this.askedAt = now;
    this.tickedAt = now;
  }

  heard(now) {
    this.heardAt = now;
    this.askedAt = null;
    this.#wasLate = false;
  }

  // Returns "wait", "ask" or "gone". `bytes` is the size of our unacknowledged messages, or null if nobody waits for this server.
  tick(now, bytes) {
    const isLate = now - this.tickedAt > TICK_LATE;
    this.tickedAt = now;
    const { askAfter, answerWithin } = bytes === null ? IDLE : QUICK;
    // An answer that arrived while the page was suspended may still be unread. So the first late tick only asks.
    if (isLate ? !this.#wasLate : this.askedAt === null && now - this.heardAt >= askAfter) {
      this.askedAt = now;
      this.#wasLate = isLate;
      return "ask";
    }
    const onTheLine = Math.min(Math.floor(bytes / LINE_BYTES_PER_SECOND) * 1000, LINE_MS_MAX);
    return this.askedAt !== null && now - this.askedAt >= answerWithin + onTheLine ? "gone" : "wait";
  }
}
