// The pictures of the team's own emoji. Texts and reactions have only their names, such as :our-logo:.

import { copyOf } from "../files/addresses.js";
import { home } from "../model/home.js";
import { element } from "./dom.js";

const RETRY_MS = 5000;
// Names in a row. Not in 12:30:45 or fe80::a:1, as in src/domain/emoji.rs.
const ROW = /((?<![a-zA-Z0-9:])(?::[\p{Alphabetic}\p{M}\p{N}_+'-]{1,100}:)+)/u;

/** By the number of the file: the address of a copy, which outlives its server. @type {Map<number, Promise<string>>} */
const copies = new Map();

/** @param {HTMLImageElement} image */
async function load(image) {
  const file = home.emoji.get(image.alt);
  if (!file) return;
  const copy = copies.get(file) ?? copyOf(file);
  copies.set(file, copy);
  try {
    image.src = await copy;
  } catch {
    copies.delete(file);
    setTimeout(() => image.isConnected && load(image), RETRY_MS);
  }
}

// A team may have thousands, so a list of all fetches only those on the screen.
const watcher = new IntersectionObserver((entries) => {
  for (const { target } of entries.filter((one) => one.isIntersecting)) {
    watcher.unobserve(target);
    load(/** @type {HTMLImageElement} */ (target));
  }
});

/** @param {string} emoji @param {boolean} [isInList] @returns {HTMLElement | string} its picture if the team has one, or else itself */
export function pictureOf(emoji, isInList) {
  if (!home.emoji.has(emoji)) return emoji;
  const image = element("img", { className: "own-emoji", alt: emoji, title: emoji });
  if (isInList) watcher.observe(image);
  else load(image);
  return image;
}

/** Puts pictures in the place of names, except in code and links. @param {Element} parent */
export function showOwnEmoji(parent) {
  if (home.emoji.size === 0) return;
  for (const node of [...parent.childNodes]) {
    if (node instanceof Element && !node.matches("a, code")) showOwnEmoji(node);
    const parts = node instanceof Text ? node.data.split(ROW) : [];
    if (parts.length > 1) node.replaceWith(...parts.flatMap((part, at) => (at % 2 ? (part.match(/:[^:]+:/g) ?? []).map((one) => pictureOf(one)) : [part])));
  }
}
