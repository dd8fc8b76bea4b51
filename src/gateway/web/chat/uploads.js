// The files of a message that is being written. Each is uploaded as soon as it is pasted, dropped or chosen.

import { element } from "./dom.js";
import { urlOf } from "./file_view.js";
import { warn } from "./notice.js";
import { prepared } from "./pictures.js";
import { ask, chat } from "./state.js";
import { isolated } from "./text.js";

const FILES_MAX = 10;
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

/** One file on its way, and its line in the list. */
class Upload {
  /** Its number, once a majority has it. @type {number | undefined} */
  number;
  /** @type {number[]} */
  #reserved = [];
  #stop = new AbortController();

  /** @param {File} file @param {() => void} cancel */
  constructor(file, cancel) {
    this.name = shortName(file.name);
    this.bar = element("progress", { aria: { label: `Upload of ${this.name}` } });
    const button = element("button", { type: "button", title: "Remove", aria: { label: `Remove ${this.name}` }, onclick: cancel }, "×");
    this.node = element("li", {}, element("bdi", {}, this.name), this.bar, button);
  }

  get isCancelled() {
    return this.#stop.signal.aborted;
  }

  /** Rejects with {reason}. @param {File} file */
  async run(file) {
    const { blob, preview: small, width, height } = await prepared(file).catch(() => Promise.reject({ reason: "it cannot be read" }));
    const preview = small ? await this.#store(small, { name: "preview" }, () => {}) : undefined;
    this.number = await this.#store(blob, { name: this.name, width, height, preview }, (value) => Object.assign(this.bar, { value }));
    this.bar.remove();
  }

  cancel() {
    this.#stop.abort();
    // What is left expires after a day.
    for (const file of this.#reserved.splice(0)) ask("CANCEL_UPLOAD", { file }).catch(() => {});
  }

  /** @param {Blob} blob @param {object} facts @param {(part: number) => void} report @returns {Promise<number>} */
  async #store(blob, facts, report) {
    const { file, path } = await ask("UPLOAD", { ...facts, size: blob.size });
    this.#reserved.push(file);
    let reason = "no server answers";
    for (let left = ATTEMPTS; left > 0 && !this.isCancelled && chat.session; left--) {
      const { status, responseText } = chat.session.address ? await put(path, blob, this.#stop.signal, report) : { status: 0 };
      if (status === 204) return file;
      if (status) reason = status === 413 ? "the proxy in front of the servers allows no file of this size" : responseText.slice(0, 200).replace(/\.\s*$/, "");
      if (![0, 502, 503, 504].includes(status)) break;
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    }
    return Promise.reject({ reason });
  }
}

export class Uploads {
  /** By room or thread. @type {Map<string, Upload[]>} */
  #byRoom = new Map();
  #room = "";

  /** @param {HTMLFormElement} form @param {(isStored: boolean) => void} ended is called when a file of the open room is stored, or has failed */
  constructor(form, ended) {
    const chooser = form.querySelector("[type=file]");
    Object.assign(this, { ended, list: form.querySelector(".uploads") });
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
  }

  /** Those of the open room. @returns {Upload[]} */
  get present() {
    return this.#byRoom.get(this.#room) ?? [];
  }

  /** @param {string} room */
  open(room) {
    this.#room = room;
    this.#set(room, this.present);
  }

  /** A message has taken the files of `room`. @param {string} room */
  clear(room) {
    this.#set(room, []);
  }

  close() {
    for (const upload of [...this.#byRoom.values()].flat()) upload.cancel();
    this.#byRoom.clear();
    this.open("");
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
    if (this.present.length + files.length > FILES_MAX) warn(`A message takes ${FILES_MAX} files. The others were left out.`);
    for (const file of files.slice(0, room ? FILES_MAX - this.present.length : 0)) {
      const remove = () => {
        upload.cancel();
        this.#set(room, this.#byRoom.get(room)?.filter((other) => other !== upload) ?? []);
        if (room === this.#room) this.ended(false);
      };
      const upload = new Upload(file, remove);
      this.#set(room, [...this.present, upload]);
      upload.run(file).then(
        () => room === this.#room && this.ended(true),
        ({ reason }) => {
          if (!upload.isCancelled) warn(`${isolated(upload.name)} was not uploaded: ${reason}.`);
          remove();
        },
      );
    }
  }

  /** @param {string} room @param {Upload[]} uploads */
  #set(room, uploads) {
    this.#byRoom.set(room, uploads);
    this.list.replaceChildren(...this.present.map(({ node }) => node));
  }
}
