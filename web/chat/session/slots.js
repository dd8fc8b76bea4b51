// Stored sessions. Each tab has a session of its own, with the messages that are not acknowledged yet. It is stored in a slot, which the
// tab locks. When the tab or the browser closes, the lock ends and the slot stays: the next tab goes on with that session, so that the
// servers recognise a message that they already have.

import { forgetFile } from "../model/file_store.js";
import { ALL, keepForTab, keysWith, load, ofTab, remove, store } from "../model/memory.js";
import { randomHex } from "./session_state.js";

const PREFIX = `${ALL}.session.`;
// How long another tab gets to answer, or to end.
const WAIT_MS = 300;

// Locks `key`, and resolves to the function that unlocks it, or to undefined if another tab has it.
function lockOfBrowser(key) {
  return new Promise((resolve) => {
    const hold = (granted) => (granted ? new Promise((unlock) => resolve(unlock)) : resolve(undefined));
    // Where site data is blocked there are no locks, and no other tab sees the slot.
    navigator.locks.request(key, { ifAvailable: true }, hold).catch(() => resolve(() => {}));
  });
}

// The same for a page without TLS, which gets no locks from the browser: the tabs ask each other.
function lockByAsking(key) {
  const tabs = new BroadcastChannel(key);
  return new Promise((resolve) => {
    const timer = setTimeout(() => {
      tabs.onmessage = ({ data }) => data === "wanted" && tabs.postMessage("taken");
      resolve(() => tabs.close());
    }, WAIT_MS);
    tabs.onmessage = () => {
      clearTimeout(timer);
      tabs.close();
      resolve(undefined);
    };
    tabs.postMessage("wanted");
  });
}

const lock = navigator.locks ? lockOfBrowser : lockByAsking;

class Slot {
  #key;
  #unlock;

  constructor(key, unlock, life) {
    this.#key = key;
    this.#unlock = unlock;
    this.life = life;
  }

  // Locks the slot `key`. Resolves to undefined if another tab has it, or if it is empty and there is no `life` for it.
  static async take(key, life) {
    const unlock = await lock(key);
    if (!unlock) return undefined;
    const found = life ?? load(key);
    if (found.name) return new Slot(key, unlock, found);
    unlock();
    return undefined;
  }

  // This tab takes the same slot after a reload.
  asOwn() {
    keepForTab({ slot: this.#key });
    return this;
  }

  save(life) {
    store(this.#key, life);
  }

  release() {
    this.#unlock();
  }

  discard() {
    remove(this.#key);
    this.release();
  }
}

const keysOf = (name) => keysWith(PREFIX).filter((key) => load(key).name === name);

export const newSlot = (life) => Slot.take(PREFIX + randomHex(8), life);

// The slot that this tab had before a reload. Version 0.2 stored the session itself for the tab.
export async function ownSlot() {
  const { slot, life } = ofTab();
  if (life?.name) return newSlot(life);
  if (!slot || !load(slot).name) return undefined;
  // After a reload, the former page may hold its lock for a moment longer. A duplicate of a tab never gets it.
  const later = () => new Promise((resolve) => setTimeout(resolve, WAIT_MS)).then(() => Slot.take(slot));
  return (await Slot.take(slot)) ?? later();
}

// Takes the slots of `name` that no tab has, those with the most messages first.
export async function leftSlots(name) {
  const slots = await Promise.all(keysOf(name).map((key) => Slot.take(key)));
  const count = ({ life }) => life.chats?.length ?? 0;
  return slots.filter(Boolean).sort((a, b) => count(b) - count(a));
}

export const hasSlots = (name) => keysOf(name).length > 0;
export const hasUnsent = (name) => keysOf(name).some((key) => load(key).chats?.length > 0);

/** @param {string} name @returns {{room: string, text: string}[]} the messages of all tabs that have no acknowledgement */
export const unsentOf = (name) => keysOf(name).flatMap((key) => load(key).chats ?? []);

export function forgetSlots(name) {
  for (const key of keysOf(name)) {
    for (const file of load(key).chats?.flatMap(({ files }) => files ?? []) ?? []) forgetFile(file.key);
    remove(key);
  }
}
