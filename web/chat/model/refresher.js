// Asks the servers again when something is outdated: after a short wait that gathers the reasons, and one request at a time.

import { after } from "../session/clock.js";

const SOON_MS = 60;

export class Refresher {
  #dueAt = Infinity;
  #cancel = () => {};
  #isRunning = false;
  // The wait before the next run, if one was wanted during this one.
  #again = Infinity;

  /** @param {() => Promise<void>} load does not reject */
  constructor(load) {
    this.load = load;
  }

  /** @param {number} [ms] the longest wait */
  soon(ms = SOON_MS) {
    if (this.#isRunning) this.#again = Math.min(this.#again, ms);
    else if (Date.now() + ms < this.#dueAt) {
      this.#cancel();
      this.#dueAt = Date.now() + ms;
      this.#cancel = after(ms, () => this.now());
    }
  }

  async now() {
    if (this.#isRunning) return this.soon();
    this.stop();
    [this.#isRunning, this.#again] = [true, Infinity];
    await this.load();
    this.#isRunning = false;
    return this.soon(this.#again);
  }

  stop() {
    this.#cancel();
    this.#dueAt = Infinity;
  }
}
