// What a user has written and not sent. The key of a draft is a room, or a thread as ROOM/ROOT.

import { forgetFile } from "./file_store.js";
import { keepForUser, ofUser, pairs } from "./memory.js";

/** @typedef {{key: string, name: string}} DraftFile file_store.js has its bytes under `key`. */

/** The keys of the drafts that have words, a quotation or a file. @param {string} user @returns {string[]} */
export function draftsOf(user) {
  const { drafts, quotes, files } = ofUser(user);
  const written = [...pairs(drafts)].filter(([, text]) => text.trim());
  return [...written, ...pairs(quotes), ...pairs(files)].map(([draft]) => draft);
}

/** @param {string} user @param {string} draft @returns {DraftFile[]} */
export const filesOf = (user, draft) => pairs(ofUser(user).files).get(draft) ?? [];

/** @param {string} user @param {string} draft @param {DraftFile[]} files */
export function keepFilesOf(user, draft, files) {
  keepForUser(user, { files: [...pairs(ofUser(user).files).set(draft, files)].filter(([, kept]) => kept.length > 0) });
}

/** Deletes the bytes of the files of all drafts. @param {string} user */
export function forgetDraftFiles(user) {
  for (const { key } of [...pairs(ofUser(user).files).values()].flat()) forgetFile(key);
}
