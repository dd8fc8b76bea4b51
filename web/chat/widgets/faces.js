// A person's photo, or else the first letter of the name. The styles draw it from what `dress` sets.

import { copyOf } from "../files/addresses.js";
import { cardOf } from "../model/home.js";
import { nameOf } from "../model/people.js";
import { changed } from "../model/state.js";
import { t } from "../text/language.js";
import { hueOf } from "../text/text.js";
import { element } from "./dom.js";

const RETRY_MS = 10_000;
// What a screen reader says for the dot.
const ONLINE = t("online");

/** By the number of the file: the address of a copy, which outlives its server. Empty while it loads. @type {Map<number, string>} */
const photos = new Map();

/** @param {number} file */
async function load(file) {
  photos.set(file, "");
  try {
    photos.set(file, await copyOf(file));
    changed();
  } catch {
    setTimeout(() => photos.delete(file) && changed(), RETRY_MS);
  }
}

/** Call it for each frame. @param {HTMLElement} node @param {string} name @param {boolean} [isFormer] whether an earlier owner of the name is meant */
export function dress(node, name, isFormer = false) {
  const { photo = 0 } = isFormer ? {} : cardOf(name);
  if (photo && !photos.has(photo)) load(photo);
  const url = photos.get(photo);
  const [initial] = url ? " " : (isFormer ? name : nameOf(name)).toUpperCase();
  const face = `${name} ${url || initial}`;
  if (node.dataset.face === face) return;
  Object.assign(node.dataset, { face, initial, online: ONLINE });
  node.style.setProperty("--hue", String(hueOf(name)));
  node.style.setProperty("--photo", url ? `url(${url})` : null);
}

/** A face that `drawFaces` keeps current. @param {string} name */
export function faceOf(name) {
  const face = element("i", { className: "face" });
  face.dataset.of = name;
  dress(face, name);
  return face;
}

/** Call it for each frame: photos arrive later. */
export function drawFaces() {
  for (const face of document.getElementsByTagName("i")) if (face.dataset.of && !face.closest("dialog:not([open])")) dress(face, face.dataset.of);
}
