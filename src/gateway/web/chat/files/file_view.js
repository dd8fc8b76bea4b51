// The files of a message: pictures, and downloads. A picture has its size before it is loaded, so the timeline does not jump.

import { addressOf, loadInto } from "./addresses.js";
import { element, icon } from "../widgets/dom.js";
import { warn } from "../shell/notice.js";
import { isolated } from "../text/text.js";

/** @typedef {{file: number, name: string, size: number, media?: string, preview?: number, width?: number, height?: number}} SharedFile */

const WIDTH_MAX = 420;
const HEIGHT_MAX = 300;
const LENGTH_LEAST = 48;

/** The file of each button. @type {WeakMap<Element, SharedFile>} */
const fileOf = new WeakMap();

/** @param {number} bytes */
export function sizeText(bytes) {
  const power = Math.min(3, Math.floor(Math.log2(Math.max(bytes, 1)) / 10));
  return `${Number((bytes / 1024 ** power).toFixed(1))} ${["bytes", "KiB", "MiB", "GiB"][power]}`;
}

/** @param {HTMLElement} button of a picture */
async function view(button) {
  const all = [...button.closest(".scroller, .quotation").querySelectorAll(".picture")];
  (await import("./viewer.js")).showPictures(all.map((one) => fileOf.get(one)), all.indexOf(button));
}

/** @param {SharedFile} shared */
function open({ file }) {
  addressOf(file).then(
    (href) => element("a", { href, target: "_blank", rel: "noopener" }).click(),
    ({ reason }) => warn(`The file cannot be opened: ${reason}.`),
  );
}

/** @param {SharedFile} shared */
function picture({ file, name, preview, width, height }) {
  const size = width && height ? [width, height] : [WIDTH_MAX, HEIGHT_MAX];
  const scale = Math.min(1, WIDTH_MAX / size[0], HEIGHT_MAX / size[1]);
  const [shownWidth, shownHeight] = size.map((length) => Math.max(LENGTH_LEAST, Math.round(length * scale)));
  const image = element("img", { alt: name, loading: "lazy", width: shownWidth });
  image.style.aspectRatio = `${shownWidth} / ${shownHeight}`;
  loadInto(image, preview ?? file);
  return image;
}

/** @param {SharedFile[]} files @returns {HTMLElement} */
export function filesView(files) {
  const buttons = files.map((shared) => {
    const title = `${isolated(shared.name)}, ${sizeText(shared.size)}`;
    const parts = shared.media ? [picture(shared)] : [icon("sheet"), element("bdi", {}, shared.name), " ", element("small", {}, sizeText(shared.size))];
    const button = element("button", { type: "button", className: shared.media ? "picture" : "download", title }, ...parts);
    button.onclick = () => (shared.media ? view(button) : open(shared));
    fileOf.set(button, shared);
    return button;
  });
  return element("p", { className: "files" }, ...buttons);
}
