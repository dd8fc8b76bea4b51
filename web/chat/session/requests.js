// The requests of a session that have no answer yet, and those that wait for the next connection.

// These are sent at once or never. Later they could undo what happened since.
const SENT_ONCE = ["TOPIC", "MODE", "KICK", "AWAY", "ACCOUNT", "LOGIN", "COMMAND", "FINISH_UPGRADE"];
// These kinds of them change nothing.
const READING = ["show", "devices"];

/** @typedef {{kind: string, message?: object, asker?: object, flushes?: boolean}} Request
 * Only one with its `message` can be repeated. The answer to one that `flushes` follows the messages that the server has delayed. */

/** @param {Request | undefined} request */
export const isSentOnce = ({ message } = {}) => SENT_ONCE.includes(message?.type) && !READING.includes(message.content?.kind);

export class Requests {
  /** @type {Map<string, Request>} */
  #open = new Map();
  /** @type {Request[]} */
  #held = [];

  /** Whether the server owes an answer that the user waits for. */
  get isAsked() {
    return [...this.#open.values()].some((request) => request.kind !== "probe");
  }

  get isFlushing() {
    return [...this.#open.values()].some((request) => request.flushes);
  }

  /** @param {string} id @param {Request} request */
  add(id, request) {
    this.#open.set(id, request);
  }

  /** @param {string} id @returns {Request | undefined} */
  take(id) {
    const request = this.#open.get(id);
    this.#open.delete(id);
    return request;
  }

  /** Keeps `request` for the next connection. @param {Request} request */
  hold(request) {
    this.#held.push(request);
  }

  /** Removes and returns the held requests: all, or those of one `type`. @param {string} [type] @returns {Request[]} */
  takeHeld(type) {
    const taken = this.#held.filter(({ message }) => !type || message.type === type);
    this.#held = this.#held.filter((request) => !taken.includes(request));
    return taken;
  }

  /** The connection is lost. @returns {Request[]} the changes that must not be repeated */
  lost() {
    const open = [...this.#open.values()].filter(({ message }) => message);
    this.#open.clear();
    this.#held.push(...open.filter((request) => !isSentOnce(request)));
    return open.filter(isSentOnce);
  }
}
