// What the lists share to get their messages, and to notice that these have changed.

import { learnTitles } from "../model/directory.js";
import { people } from "../model/people.js";
import { ask } from "../model/state.js";

/** For each room, how often a message was revised there: edited, deleted, pinned, reacted or replied to. @type {Map<string, number>} */
export const revisions = new Map();

/** @param {string} room */
export const noteRevision = (room) => revisions.set(room, (revisions.get(room) ?? 0) + 1);

/**
 * The first `pages` of an answer, with the names of their people and rooms known.
 * @param {"INBOX" | "MARKED"} type @param {number} pages @param {string} [room] @param {{unread_mentions?: boolean}} [filter]
 * @returns {Promise<{found: any[], hasMore: boolean}>}
 */
export async function firstPages(type, pages, room, filter = {}) {
  /** @type {any[]} */
  const found = [];
  /** @type {number | undefined} */
  let before;
  for (let page = 0; page < pages && (page === 0 || before); page += 1) {
    /** @type {Partial<import("../../protocol.d.ts").InboxPage & import("../../protocol.d.ts").HistoryPage>} */
    const answer = await ask(type, { before, ...filter }, room);
    found.push(...(answer.items ?? answer.messages ?? []));
    before = answer.next;
  }
  await Promise.all([people.learn(found.map((one) => one.by ?? one.sender_id)), learnTitles(found.map((one) => one.room_id))]);
  return { found, hasMore: Boolean(before) };
}

/**
 * Remembers answers, so that news in one room does not make a list ask about all.
 * @template T @returns {(key: string, state: unknown, load: () => Promise<T>) => Promise<T>} calls `load` if `key` had another `state`
 */
export function remembering() {
  const known = new Map();
  return async (key, state, load) => {
    const text = JSON.stringify(state);
    if (known.get(key)?.text !== text) known.set(key, { text, answer: await load() });
    return known.get(key).answer;
  };
}
