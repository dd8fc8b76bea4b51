// The files of a message: pictures, players, and downloads. A picture or a player has its size before it is loaded, so the timeline does not jump.

import { loadInto, openFile } from "./addresses.js";
import { formatUnit, t } from "../text/language.js";
import { element, icon } from "../widgets/dom.js";
import { signOf } from "../messages/icons.js";
import { warn } from "../shell/notice.js";
import { isolated } from "../text/text.js";

/** @typedef {import("../../protocol.d.ts").SharedFile} SharedFile */

const WIDTH_MAX = 360;
const HEIGHT_MAX = 240;
const LENGTH_LEAST = 48;
// The name only chooses the icon and the player. The server takes the media type from the bytes.
const KINDS = Object.entries({ video: /\.(mp4|m4v|mov|webm|ogv)$/i, audio: /\.(mp3|m4a|wav|flac|ogg|oga|opus|weba)$/i, document: /\.(pdf|docx?|odt|txt|md)$/i });

/** The file of each button. @type {WeakMap<Element, SharedFile>} */
const fileOf = new WeakMap();

/** @param {number} bytes */
export function sizeText(bytes) {
  const power = Math.min(3, Math.floor(Math.log2(Math.max(bytes, 1)) / 10));
  const size = Number((bytes / 1024 ** power).toFixed(1));
  // Intl has no binary units.
  return power === 0 ? formatUnit(size, "byte") : [t("{{size}} KiB", { size }), t("{{size}} MiB", { size }), t("{{size}} GiB", { size })][power - 1];
}

/** @param {HTMLElement} button of a picture */
async function view(button) {
  const all = [...button.closest(".scroller, .quotation, .drafted, #side-list").querySelectorAll(".picture")];
  (await import("./viewer.js")).showPictures(all.map((one) => fileOf.get(one)), all.indexOf(button));
}

/** Downloads the file. The server lets the browser show it instead only if it is a PDF. @param {SharedFile} shared @param {boolean} [isShown] */
function open(shared, isShown = false) {
  openFile(shared, isShown).catch(({ reason = t("no server answers") }) => warn(t("The file cannot be opened: {{reason}}.", { reason })));
}

/** The size of a picture that stands alone. @param {HTMLElement} button @param {SharedFile} shared */
function fit(button, { width, height }) {
  const image = button.firstElementChild;
  // A program may not have told the size. The picture then finds only its width.
  if (!width || !height) return void Object.assign(image, { height: HEIGHT_MAX, className: "unmeasured" });
  const scale = Math.min(1, WIDTH_MAX / width, HEIGHT_MAX / height);
  const fitted = [width, height].map((length) => Math.max(LENGTH_LEAST, Math.round(length * scale)));
  image.width = fitted[0];
  image.style.aspectRatio = fitted.join(" / ");
}

/** @param {SharedFile} shared */
const titleOf = ({ name, size }) => `${isolated(name)}, ${sizeText(size)}`;
/** @param {SharedFile} shared */
const kindOf = ({ name }) => KINDS.find(([, ending]) => ending.test(name))?.[0] ?? "sheet";
/** @param {SharedFile} shared */
const isPdf = ({ name, media }) => !media && /\.pdf$/i.test(name);

/** @param {SharedFile} shared @param {(Node | string)[]} caption */
function pictureButton(shared, ...caption) {
  const image = element("img", { alt: caption.length > 0 ? "" : shared.name, loading: "lazy" });
  const button = element("button", { type: "button", className: "picture", title: titleOf(shared), onclick: () => view(button) }, image, ...caption);
  loadInto(image, shared.preview ?? shared.file);
  fileOf.set(button, shared);
  return button;
}

/** @param {SharedFile} shared @param {string} [note] */
const captionOf = ({ name, size }, note) => [element("bdi", { dir: "ltr" }, name), " ", element("small", {}, note ? `${note} · ${sizeText(size).replace(" ", "\u00a0")}` : sizeText(size))];

/** @param {SharedFile} shared @param {string} [note] */
const fileButton = (shared, note) =>
  element("button", { type: "button", className: "download", title: titleOf(shared), onclick: () => open(shared, isPdf(shared)) }, signOf(kindOf(shared)), ...captionOf(shared, note));

/** A click on a PDF shows it, so it needs a second button. @param {SharedFile} shared */
const saveButton = (shared) => element("button", { type: "button", name: "download", title: t("Download"), aria: { label: t("Download") }, onclick: () => open(shared) }, icon("download"));

/** The browser's player above the button that downloads the file. @param {"video" | "audio"} kind @param {SharedFile} shared @param {HTMLElement} button */
function player(kind, shared, button) {
  const { file, name } = shared;
  const media = element(kind, { controls: true, preload: "metadata", playsInline: true, aria: { label: name } });
  // After a failure the file comes from another server, and goes on where it was.
  let [time, isPlaying] = [0, false];
  media.ontimeupdate = () => {
    if (media.readyState > 0) [time, isPlaying] = [media.currentTime, !media.paused];
  };
  media.onloadedmetadata = () => {
    // The file has no picture, or the browser lacks its codec.
    if (media.videoWidth === 0) media.parentElement?.replaceWith(player("audio", shared, button));
    else if (time > 0) Object.assign(media, { currentTime: time, autoplay: isPlaying });
  };
  // A tap on the controls must not open the menu of the message.
  media.onclick = (event) => event.stopPropagation();
  loadInto(media, file, () => media.remove());
  return element("div", { className: "player" }, media, button);
}

/** @param {SharedFile} shared is no picture */
function card(shared) {
  const [kind, button] = [kindOf(shared), fileButton(shared)];
  if (kind === "video" || kind === "audio") return player(kind, shared, button);
  return isPdf(shared) ? element("div", { className: "document" }, button, saveButton(shared)) : button;
}

/** Several pictures are tiles of one size, in rows that come out even where they can. @param {SharedFile[]} pictures */
function gallery(pictures) {
  const buttons = pictures.map((shared) => pictureButton(shared));
  const made = element("div", { className: "gallery" }, ...buttons);
  const { length } = pictures;
  if (length === 1) fit(buttons[0], pictures[0]);
  else made.dataset.columns = String([2, 4].includes(length) ? 2 : [3, 5, 6, 9].includes(length) ? 3 : 4);
  return made;
}

/** @param {SharedFile[]} files @returns {HTMLElement} */
export function filesView(files) {
  const pictures = files.filter(({ media }) => media);
  return element("div", { className: "files" }, pictures.length > 0 ? gallery(pictures) : "", ...files.filter(({ media }) => !media).map(card));
}

/** The buttons of a file in a list. @param {SharedFile} shared @param {string} note who has sent it, and when */
export const fileRow = (shared, note) => (shared.media ? [pictureButton(shared, ...captionOf(shared, note))] : [fileButton(shared, note), ...(isPdf(shared) ? [saveButton(shared)] : [])]);
