// The files of a message: pictures, players, and downloads. A picture or a player has its size before it is loaded, so the timeline does not jump.

import { addressOf, loadInto } from "./addresses.js";
import { formatUnit, t } from "../text/language.js";
import { element } from "../widgets/dom.js";
import { signOf } from "../messages/icons.js";
import { warn } from "../shell/notice.js";
import { isolated } from "../text/text.js";

/** @typedef {{file: number, name: string, size: number, media?: string, preview?: number, width?: number, height?: number}} SharedFile */

const WIDTH_MAX = 420;
const HEIGHT_MAX = 300;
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
  const all = [...button.closest(".scroller, .quotation, .drafted").querySelectorAll(".picture")];
  (await import("./viewer.js")).showPictures(all.map((one) => fileOf.get(one)), all.indexOf(button));
}

/** @param {SharedFile} shared */
function open({ file }) {
  addressOf(file).then(
    (href) => element("a", { href, target: "_blank", rel: "noopener" }).click(),
    ({ reason }) => warn(t("The file cannot be opened: {{reason}}.", { reason })),
  );
}

/** @param {HTMLImageElement} image @param {number[]} size of the picture */
function fit(image, size) {
  const scale = Math.min(1, WIDTH_MAX / size[0], HEIGHT_MAX / size[1]);
  const [width, height] = size.map((length) => Math.max(LENGTH_LEAST, Math.round(length * scale)));
  image.width = width;
  image.style.aspectRatio = `${width} / ${height}`;
}

/** @param {SharedFile} shared */
function picture({ file, name, preview, width, height }) {
  const image = element("img", { alt: name, loading: "lazy" });
  fit(image, width && height ? [width, height] : [WIDTH_MAX, HEIGHT_MAX]);
  // A program may not have told the size.
  if (!width || !height) image.onload = () => fit(image, [image.naturalWidth, image.naturalHeight]);
  loadInto(image, preview ?? file);
  return image;
}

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

/** @param {SharedFile[]} files @returns {HTMLElement} */
export function filesView(files) {
  const buttons = files.map((shared) => {
    const title = `${isolated(shared.name)}, ${sizeText(shared.size)}`;
    const [kind = "sheet"] = KINDS.find(([, ending]) => ending.test(shared.name)) ?? [];
    const parts = shared.media ? [picture(shared)] : [signOf(kind), element("bdi", { dir: "ltr" }, shared.name), " ", element("small", {}, sizeText(shared.size))];
    const button = element("button", { type: "button", className: shared.media ? "picture" : "download", title }, ...parts);
    button.onclick = () => (shared.media ? view(button) : open(shared));
    fileOf.set(button, shared);
    return !shared.media && (kind === "video" || kind === "audio") ? player(kind, shared, button) : button;
  });
  return element("div", { className: "files" }, ...buttons);
}
