// Remembers which servers could not serve a session, so that it tries each of them once and then takes what it gets.

export class Detours {
  // Rooms for which a server answered BEHIND, and the addresses of servers that cannot help.
  #behind = new Set();
  #tried = new Set();
  #full = new Set();
  #turnedAway = new Set();

  /** @param {{addresses: string[]}} servers */
  constructor(servers) {
    this.servers = servers;
  }

  /** @param {string} address */
  unreachable(address) {
    if (this.#behind.size > 0) this.#tried.add(address);
  }

  /** The server at `address` lacks messages of `room` that the session has seen. @param {string} room @param {string} address */
  behind(room, address) {
    this.#behind.add(room);
    this.#tried.add(address);
  }

  /** Whether no server has these messages. @param {string} room */
  acceptsGap(room) {
    return this.#behind.has(room) && this.servers.addresses.every((address) => this.#tried.has(address));
  }

  /** @param {string} room */
  joined(room) {
    this.#behind.delete(room);
    if (this.#behind.size === 0) this.#tried.clear();
  }

  /** The disk at `address` is full. @param {string} address @returns {boolean} whether another server may have room */
  full(address) {
    this.#full.add(address);
    return this.servers.addresses.some((other) => !this.#full.has(other));
  }

  stored() {
    this.#full.clear();
  }

  /** The server at `address` takes no client now. @param {string} address @returns {boolean} whether it has said so before */
  turnedAway(address) {
    const isRepeat = this.#turnedAway.has(address);
    this.#turnedAway.add(address);
    return isRepeat;
  }

  welcomed() {
    this.#turnedAway.clear();
  }
}
