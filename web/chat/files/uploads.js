// The files of a message that is being written. Each is uploaded as soon as it is pasted, dropped or chosen.
// The browser keeps a copy with the draft, from which the upload begins anew after a reload. A tab that only follows the draft uploads nothing
// until the user writes there.
// Once the message is sent, pending_files.js takes them over.

import { t, tn, translationOf } from "../text/language.js";
import { element } from "../widgets/dom.js";
import { draftOf, keepDraft } from "../model/drafts.js";
import { forgetFile, keepFile, keptFile } from "../model/file_store.js";
import { urlOf } from "./addresses.js";
import { warn } from "../shell/notice.js";
import { measured, squareOf } from "./pictures.js";
import { randomHex } from "../session/session_state.js";
import { ask, chat } from "../model/state.js";
import { isolated } from "../text/text.js";

const FILES_MAX = 10;
const THUMBNAIL_PIXELS = 96;
const NAME_BYTES_MAX = 255;
// After a lost connection the bytes are sent again, to the server that the page has moved to.
const ATTEMPTS = 20;
const RETRY_MS = 1000;

/** @param {string} name @returns {string} without as much of its beginning as is too long */
function shortName(name) {
  const characters = [...(name || "file")];
  while (new Blob(characters).size > NAME_BYTES_MAX) characters.shift();
  return characters.join("");
}

/** Frees the quota of a file. If this fails, the file expires after a day. @param {number} file */
export const release = (file) => void ask("CANCEL_UPLOAD", { file }).catch(() => {});

/** @param {string} path @param {Blob} blob @param {AbortSignal} signal @param {(part: number) => void} report @returns {Promise<XMLHttpRequest>} */
function put(path, blob, signal, report) {
  const [request, url] = [new XMLHttpRequest(), urlOf(path)];
  // A server that hangs ends no request.
  const watch = setInterval(() => (!chat.session || urlOf(path) !== url) && request.abort(), RETRY_MS);
  signal.onabort = () => request.abort();
  request.upload.onprogress = ({ loaded, total }) => report(loaded / total);
  request.open("PUT", url);
  request.send(blob);
  return new Promise((resolve) => {
    request.onloadend = () => resolve(request);
  }).finally(() => clearInterval(watch));
}

/** @typedef {{key: string, name: string, reserved: number[]}} FileNote What is saved of an upload. `reserved` counts for the quota. */

/** One file on its way, and its line in a list. */
export class Upload {
  /** Its number, once a majority has it. @type {number | undefined} */
  number;
  /** Why it has failed. @type {string | undefined} */
  failure;
  /** Is called when one of these changes, or the note. */
  onChange = () => {};
  #stop = new AbortController();

  #isRunning = false;
  /** @type {Blob | undefined} */
  #file;

  /** @param {FileNote} note @param {Blob} [file] without it, the bytes are those that the browser has kept */
  constructor(note, file) {
    this.note = note;
    this.#file = file;
    this.bar = element("progress", { aria: { label: t("Upload of {{file}}", { file: note.name }) } });
    this.label = element("bdi", { dir: "ltr" }, note.name);
    this.node = element("li", {}, this.label);
  }

  /** Starts the upload, unless it is running or has succeeded. */
  resume() {
    if (!this.#isRunning && !this.number) this.start();
    return this;
  }

  /** Uploads the file from its beginning, under a new number: an earlier one may have expired. */
  async start() {
    this.cancel();
    this.#stop = new AbortController();
    const { signal } = this.#stop;
    Object.assign(this, { number: undefined, failure: undefined });
    this.#isRunning = true;
    this.label.after(this.bar);
    const outcome = await this.#run(signal).then(
      (number) => ({ number }),
      ({ reason }) => ({ failure: reason ?? t("it cannot be read") }),
    );
    if (signal.aborted) return;
    Object.assign(this, outcome);
    this.#isRunning = false;
    this.bar.remove();
    this.onChange();
  }

  halt() {
    this.#stop.abort();
  }

  cancel() {
    this.halt();
    this.note.reserved.splice(0).forEach(release);
  }

  /** @param {AbortSignal} signal @returns {Promise<number>} */
  async #run(signal) {
    this.#file ??= await keptFile(this.note.key);
    const file = this.#file;
    if (!file) return Promise.reject({ reason: t("this browser could not keep it, so attach it again") });
    if (file.type.startsWith("image/")) squareOf(file, THUMBNAIL_PIXELS).then((canvas) => this.node.querySelector("canvas") ?? this.node.prepend(canvas), () => {});
    const { preview: small, width, height } = await measured(file);
    const preview = small ? await this.#store(small, { name: "preview" }, signal, () => {}) : undefined;
    return this.#store(file, { name: this.note.name, width, height, preview }, signal, (value) => Object.assign(this.bar, { value }));
  }

  /** @param {Blob} blob @param {object} facts @param {AbortSignal} signal @param {(part: number) => void} report @returns {Promise<number>} */
  async #store(blob, facts, signal, report) {
    signal.throwIfAborted();
    const { file, path } = await ask("UPLOAD", { ...facts, size: blob.size });
    if (signal.aborted) release(file);
    signal.throwIfAborted();
    this.note.reserved.push(file);
    this.onChange();
    let reason = t("no server answers");
    for (let left = ATTEMPTS; left > 0 && !signal.aborted; await new Promise((resolve) => setTimeout(resolve, RETRY_MS))) {
      // Like a text, a file waits for as long as there is no server.
      if (!chat.session?.isOnline) continue;
      const { status, responseText } = await put(path, blob, signal, report);
      if (status === 204) return file;
      const words = translationOf(responseText.trim()) ?? responseText.slice(0, 200).replace(/\.\s*$/, "");
      if (status) reason = status === 413 ? t("the proxy in front of the servers allows no file of this size") : words;
      if (![0, 502, 503, 504].includes(status)) break;
      left -= 1;
    }
    return Promise.reject({ reason: reason || t("the server refuses it") });
  }
}

/** Keeps a copy of `file` in the browser. @param {Blob} file @param {string} name @returns {import("../model/drafts.js").DraftFile} */
export function keep(file, name) {
  const key = randomHex(16);
  keepFile(key, file);
  return { key, name: shortName(name) };
}

export class Uploads {
  /** By room or thread. @type {Map<string, Upload[]>} */
  #byRoom = new Map();
  #room = "";
  #user = "";

  /** @param {HTMLFormElement} form */
  constructor(form) {
    const chooser = form.querySelector("[type=file]");
    this.list = form.querySelector(".uploads");
    form.querySelector(".attach").onclick = () => chooser.click();
    chooser.onchange = () => {
      this.#add([...chooser.files]);
      chooser.value = "";
      form.querySelector("textarea").focus();
    };
    form.onpaste = (event) => {
      // Office programs add a picture of the text that was copied.
      const { files, types } = event.clipboardData;
      if (!types.includes("text/plain") || !types.includes("text/html")) this.#take(event, files);
    };
    form.parentNode.ondragover = (event) => void (event.dataTransfer.types.includes("Files") && event.preventDefault());
    form.parentNode.ondrop = (event) => this.#take(event, event.dataTransfer.files);
    form.addEventListener("input", () => this.#resume());
    // The next page uploads the files again, and needs their quota.
    addEventListener("pagehide", ({ persisted }) => persisted || this.close());
  }

  /** Those of the open room. @returns {Upload[]} */
  get present() {
    return this.#byRoom.get(this.#room) ?? [];
  }

  /** Shows the files that are stored with the draft for `room`. @param {string} user @param {string} room */
  open(user, room) {
    [this.#user, this.#room] = [user, room];
    this.#set(room, this.present);
    this.#match(room, false);
    this.#resume();
  }

  /** Takes over what other tabs have attached, removed or sent. @returns {boolean} whether the open room has other files now */
  follow() {
    return [...this.#byRoom.keys()].filter((room) => this.#match(room, true)).includes(this.#room);
  }

  #resume() {
    for (const upload of this.present) if (!upload.failure) upload.resume();
  }

  /** Lists the stored files of `room`. @param {string} room @param {boolean} isOfOtherTab @returns {boolean} whether the list has changed */
  #match(room, isOfOtherTab) {
    const former = this.#byRoom.get(room) ?? [];
    const uploads = draftOf(this.#user, room).files.map((kept) => former.find(({ note }) => note.key === kept.key) ?? this.#make(room, kept, { isOfOtherTab }));
    const gone = former.filter((upload) => !uploads.includes(upload));
    if (gone.length === 0 && uploads.length === former.length) return false;
    for (const upload of gone) upload.cancel();
    this.#set(room, uploads);
    return true;
  }

  /** A message has taken the files of `room`. @param {string} room */
  clear(room) {
    for (const upload of this.#byRoom.get(room) ?? []) {
      upload.node.querySelector("button").remove();
      upload.onChange = () => {};
    }
    keepDraft(this.#user, room, { files: [] });
    this.#set(room, []);
  }

  close() {
    for (const upload of [...this.#byRoom.values()].flat()) upload.cancel();
    this.#byRoom.clear();
    this.open("", "");
  }

  /** @param {Event} event @param {FileList} files */
  #take(event, files) {
    if (files.length === 0) return;
    event.preventDefault();
    this.#add([...files]);
  }

  /** @param {File[]} files */
  #add(files) {
    const room = this.#room;
    if (this.present.length + files.length > FILES_MAX) warn(tn("A message takes {{count}} file. The others were left out.", "A message takes {{count}} files. The others were left out.", { count: FILES_MAX }));
    for (const file of files.slice(0, room ? FILES_MAX - this.present.length : 0)) {
      const kept = keep(file, file.name);
      keepDraft(this.#user, room, { files: [...draftOf(this.#user, room).files, kept] });
      this.#set(room, [...this.present, this.#make(room, kept, { file }).resume()]);
    }
  }

  /** @param {string} room @param {import("../model/drafts.js").DraftFile} kept @param {{file?: File, isOfOtherTab?: boolean}} origin */
  #make(room, { key, name }, { file, isOfOtherTab }) {
    const upload = new Upload({ key, name, reserved: [] }, file);
    const remove = () => {
      upload.cancel();
      forgetFile(key);
      keepDraft(this.#user, room, { files: draftOf(this.#user, room).files.filter((other) => other.key !== key) });
      this.#set(room, this.#byRoom.get(room)?.filter((other) => other !== upload) ?? []);
    };
    upload.node.append(element("button", { type: "button", title: t("Remove"), aria: { label: t("Remove {{file}}", { file: name }) }, onclick: remove }, "×"));
    upload.onChange = () => {
      // The other tab may have uploaded the file. Sending tries again here.
      if (!upload.failure || isOfOtherTab) return;
      warn(t("{{file}} was not uploaded: {{reason}}.", { file: isolated(name), reason: upload.failure }));
      remove();
    };
    return upload;
  }

  /** @param {string} room @param {Upload[]} uploads */
  #set(room, uploads) {
    this.#byRoom.set(room, uploads);
    this.list.replaceChildren(...this.present.map(({ node }) => node));
  }
}

/** Uploads a picture that belongs to no message. @param {string} name @param {Blob} blob @returns {Promise<number>} the number of its file */
export const uploaded = (name, blob) => new Promise((resolve, reject) => {
  const upload = new Upload({ key: name, name, reserved: [] }, blob);
  upload.onChange = () => (upload.number ? resolve(upload.number) : upload.failure && reject(new Error(upload.failure)));
  upload.start();
});
