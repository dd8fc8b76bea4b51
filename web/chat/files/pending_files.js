// Messages that were sent before their files were uploaded. Such a message waits among the unsent ones, with a note for each file.
//
//   Enter ──▶ unsent, with `files` ── all are uploaded ──▶ an ordinary unsent message, which names their numbers
//                  ▲       └── one fails ──▶ refused, until "Try again"
//   reload ────────┘ the bytes come from file_store.js
//
// The unsent messages are the truth: `followUnsent` starts and ends uploads to match them.

import { numbered } from "../messages/commands.js";
import { forgetFile, hasUnkeptFiles } from "../model/file_store.js";
import { warn } from "../shell/notice.js";
import { act, changed, chat } from "../model/state.js";
import { t } from "../text/language.js";
import { isolated } from "../text/text.js";
import { Upload } from "./uploads.js";

/** @typedef {import("./uploads.js").FileNote} FileNote */

/** By the key of the file. @type {Map<string, Upload>} */
const running = new Map();

/** @param {Upload} upload */
function watch(upload) {
  running.set(upload.note.key, upload);
  upload.onChange = () => {
    chat.connection?.save();
    followUnsent();
    changed();
  };
  return upload.resume();
}

/** The upload for a file of an unsent message. After a reload it begins anew. @param {FileNote} note */
export const uploadOf = (note) => running.get(note.key) ?? watch(new Upload(note));

/** Sends `text` as soon as its `uploads` have ended. @param {string} room @param {string} text @param {Upload[]} uploads */
export function sendWithFiles(room, text, uploads) {
  chat.session?.unsent.add(room, text, Date.now(), undefined, uploads.map((upload) => watch(upload).note));
  chat.connection?.save();
  followUnsent();
  changed();
}

/** @param {{failure?: string, files: FileNote[]}} message */
export function uploadAgain(message) {
  message.failure = undefined;
  for (const note of message.files) uploadOf(note).start();
}

/** @param {string} key */
function forget(key) {
  running.delete(key);
  forgetFile(key);
}

/** Sends or refuses the messages whose uploads have ended, and cancels the uploads of discarded ones. */
export function followUnsent() {
  const { session } = chat;
  if (!session) return;
  const needed = new Set();
  for (const message of session.unsent.all.filter(({ files }) => files)) {
    /** @type {Upload[]} */
    const uploads = message.files.map(uploadOf);
    const failed = uploads.find(({ failure }) => failure);
    for (const { note } of uploads) needed.add(note.key);
    if (message.failure) continue;
    if (failed?.failure) {
      const values = { room: chat.rooms.get(message.room)?.title ?? message.room, file: isolated(failed.note.name), reason: failed.failure };
      message.failure = t("{{file}} was not uploaded: {{reason}}", values);
      chat.connection?.save();
      warn(t("A message in {{room}} was not sent, because {{file}} was not uploaded: {{reason}}.", values));
    } else if (uploads.every(({ number }) => number)) {
      session.unsent.take(message.id);
      act(session.say(message.room, numbered(message.text, uploads), message.at));
      for (const { note } of uploads) forget(note.key);
    }
  }
  for (const [key, upload] of running) {
    if (needed.has(key)) continue;
    upload.cancel();
    forget(key);
  }
}

/** The session ends. Its messages and their files wait for the next one. */
export function haltUploads() {
  for (const upload of running.values()) upload.halt();
  running.clear();
}

window.addEventListener("beforeunload", (event) => {
  if (hasUnkeptFiles()) event.preventDefault();
});
