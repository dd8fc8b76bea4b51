// Finds out whether this browser could move to the other servers, before it has to.
//
// A server counts as blocked if a connection to it failed, and the cluster says after that that it is alive.
// Servers refuse the page of an address that the chat has given up, because somebody else may own that address now.

import { HOME, isReachable } from "./dial.js";
import { facts } from "./served.js";
import { keepForAll } from "../model/memory.js";
import { publish } from "../model/news.js";

// A server that was reached is tried again after this time: a browser forgets a certificate that was accepted by hand.
const VERIFIED_MS = 10 * 60_000;

export class Reach {
  #reachedAt = new Map();
  #failed = new Set();
  #trying = new Set();
  #servers;

  // `ask()` requests the list of servers, for `learn`.
  constructor(ask) {
    this.ask = ask;
  }

  // Tries the servers of the last list again, as far as that is due.
  recheck(session) {
    if (this.#servers) this.learn(this.#servers, session);
  }

  // Takes the `servers` of a status from the server of `session`.
  async learn(servers, session) {
    this.#servers = servers;
    const { homeId } = session.servers;
    keepForAll({ homeId, servers: servers.map(({ id, address }) => ({ id, address })) });
    const alive = servers.filter(({ id, state }) => id !== session.server && state === "alive");
    // A proxy chooses the server itself, and may hide the others on purpose.
    const others = facts.proxy === "yes" ? [] : alive.map(({ id, address }) => ({ id, address: id === homeId ? HOME : address }));
    const blocked = others.filter(({ address }) => this.#failed.has(address));
    // A failure to reach a dead server says nothing about this browser.
    this.#failed = new Set(blocked.map(({ address }) => address));
    const hasMoved = this.#failed.has(HOME) || (blocked.length > 0 && !servers.some(({ id }) => id === homeId));
    const isAddressGone = hasMoved && ![session, ...servers].some(({ address }) => address === HOME);
    publish("reach", { here: { id: session.server, address: session.address }, blocked, isAddressGone });
    const changes = await Promise.all(others.map(({ address }) => this.#try(address)));
    if (changes.includes(true)) this.ask();
  }

  // Resolves to whether the result differs from the last one.
  async #try(address) {
    if (this.#trying.has(address) || Date.now() - this.#reachedAt.get(address) < VERIFIED_MS) return false;
    this.#trying.add(address);
    const isReached = await isReachable(address);
    this.#trying.delete(address);
    if (isReached) {
      this.#reachedAt.set(address, Date.now());
      return this.#failed.delete(address);
    }
    const isNew = !this.#failed.has(address);
    this.#failed.add(address);
    return isNew;
  }
}
