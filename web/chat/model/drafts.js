// What a user has written and not sent. The key of a draft is a room, or a thread as ROOM/ROOT.
//
// All tabs show the same drafts. A tab rewrites a whole stored record, and hears of other tabs' changes a moment late. So the drafts
// have a record of their own, which no tab writes in the background.

import { forgetFile } from "./file_store.js";
import { ALL, keepForUser, load, ofUser, pairs, remove, store } from "./memory.js";

/** @typedef {{key: string, name: string}} DraftFile file_store.js has its bytes under `key`. */
/** @typedef {{text: string, typedSigns?: number[], quote?: string, files: DraftFile[], link?: import("../messages/draft_link.js").StoredLink}} Draft text/recognition.js explains `typedSigns`. */

/** @type {Draft} */
const EMPTY = { text: "", quote: undefined, files: [] };

/** @param {string} user */
const recordOf = (user) => `${ALL}.drafts.${user}`;

/** @param {string} user @returns {Map<string, Draft>} */
export function allDrafts(user) {
  const all = pairs(load(recordOf(user)).drafts);
  // Version 0.7 kept the parts of drafts in the user's record.
  const { drafts, quotes, files } = ofUser(user);
  for (const [part, former] of Object.entries({ text: drafts, quote: quotes, files })) {
    for (const [key, value] of pairs(former)) all.set(key, { ...EMPTY, ...all.get(key), [part]: value });
  }
  return all;
}

/** @param {string} user @param {string} key @returns {Draft} */
export const draftOf = (user, key) => ({ ...EMPTY, ...allDrafts(user).get(key) });

/** The keys of the drafts that have words, a quotation or a file. @param {string} user @returns {string[]} */
export const draftsOf = (user) => [...allDrafts(user)].filter(([, { text, quote, files }]) => text.trim() || quote || files.length > 0).map(([key]) => key);

/** @param {string} user @param {string} key @param {Partial<Draft>} changes */
export function keepDraft(user, key, changes) {
  const all = allDrafts(user).set(key, { ...draftOf(user, key), ...changes });
  store(recordOf(user), { drafts: [...all].filter(([, { text, quote, files }]) => text || quote || files.length > 0) });
  const { drafts, quotes, files } = ofUser(user);
  if (drafts || quotes || files) keepForUser(user, { drafts: undefined, quotes: undefined, files: undefined });
}

/** Deletes all drafts, and the bytes of their files. @param {string} user */
export function forgetDrafts(user) {
  for (const { key } of [...allDrafts(user).values()].flatMap(({ files }) => files)) forgetFile(key);
  remove(recordOf(user));
}

/** @param {() => void} follow is called when another tab may have changed a draft */
export function onOtherTab(follow) {
  addEventListener("storage", ({ key }) => key?.startsWith(recordOf("")) && follow());
  // A page gets no events while the browser keeps it for the Back button.
  addEventListener("pageshow", follow);
}
