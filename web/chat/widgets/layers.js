// Owns what lies over the room: the stack of layers, the focus, and the address.
//
// A layer is a thread, a list, the search, a drawer, a menu or a dialog. Escape and Back close the top layer, and only that.
// A letter that is typed outside a field goes to the nearest field that the user can see.

import { $, isComposing, letterOf } from "./dom.js";
import { leaveVisit, onStep, writeHistory } from "./history.js";

/**
 * @typedef {object} Layer
 * @property {HTMLElement} node
 * @property {() => void} hide is called once, when the layer closes
 * @property {() => boolean} [covers] whether it hides what is below
 * @property {() => Promise<boolean> | undefined} [mayClose] asks the user, if closing would lose something
 * @property {boolean} [isLight] whether typing closes it, like a menu
 * @property {string} [hash] its address, if it has one
 */

const FIELDS = "textarea, input:not([type=checkbox], [type=radio], [type=file])";
const HAS_MOUSE = matchMedia("(hover: hover)");

/** From the bottom to the top. `opener` had the focus before. @type {(Layer & {opener: Element | null, isByKeyboard: boolean})[]} */
let stack = [];
// The address of the room, or of a message in it.
let address = location.hash;
let isNewVisit = false;
let isWriteDue = false;
// Whether the page is following an address that already has its entry in the history.
let isFollowing = false;
/** What the mouse or a finger has pressed last, until a key moves the focus. @type {Element | null} */
let pressed = null;

// A dialog reports its closing only in a later task. The layers within a dialog end with it.
const openLayers = () => stack.filter(({ node }) => node.closest("dialog")?.open !== false);

export const hasDialog = () => openLayers().some(({ node }) => node instanceof HTMLDialogElement);

/** The room's element and those of the layers, from the top, as far as the user can see them. */
function visibleNodes() {
  const layers = openLayers();
  const cover = layers.findLastIndex((layer) => layer.covers?.());
  return [$("talk"), ...layers.map(({ node }) => node)].slice(cover + 1).reverse();
}

/** @param {HTMLElement} node of the room or of a layer */
export const isCovered = (node) => !visibleNodes().includes(node);

// ---------------------------------------------------------------- the address

function hashes() {
  const all = [address];
  for (const { hash } of openLayers()) all.push(hash ?? all[all.length - 1]);
  return all;
}

function write() {
  const isNew = isNewVisit;
  // First, because Safari throws if the history changes too often.
  isNewVisit = isWriteDue = false;
  writeHistory(hashes(), isNew);
}

// One step of the user may close and open several layers.
function writeSoon() {
  if (!isWriteDue) queueMicrotask(write);
  isWriteDue = true;
}

/** @param {string} hash @param {boolean} [isNewPlace] whether Back leads to the former address */
export function setAddress(hash, isNewPlace = false) {
  address = hash;
  isNewVisit ||= isNewPlace && !isFollowing;
  writeSoon();
}

/** Gives the layer of `node` another address, if it is open. @param {HTMLElement} node @param {string} hash */
export function setLayerAddress(node, hash) {
  for (const layer of stack) if (layer.node === node) layer.hash = hash;
  writeSoon();
}

/** Takes a secret, or the name of a room, out of the address bar at once. @param {string} [hash] */
export function resetAddress(hash = "") {
  address = hash;
  history.replaceState(history.state, "", location.pathname + hash);
}

/** @param {(hash: string) => void} follow is called for an address that the user has entered, or has reached with Back or Forward */
export function onAddress(follow) {
  addEventListener("hashchange", () => {
    if (location.hash === hashes().at(-1) && history.state) return;
    address = location.hash;
    isFollowing = true;
    follow(location.hash);
    isFollowing = false;
  });
}

onStep((isForward) => {
  if (isForward) return;
  const hadLayer = dismissTop();
  write();
  if (!hadLayer) leaveVisit();
});

// ---------------------------------------------------------------- the focus

/** @param {Element} node */
const isUsable = (node) => node.checkVisibility({ visibilityProperty: true }) && !node.closest("[inert]") && !node.matches(":disabled");

/** @param {Element[]} nodes @param {string} selector */
const firstIn = (nodes, selector) => /** @type {HTMLElement | undefined} */ (nodes.flatMap((node) => [...node.querySelectorAll(selector)]).find(isUsable));

/** @param {Element[]} nodes */
const fieldIn = (nodes) => firstIn(nodes, `:is(${FIELDS}):read-write`);

/** A dialog that closes gives the focus back to a field, but not the caret. Chromium then drops all letters. @param {HTMLElement | undefined} node */
function focusAnew(node) {
  if (node === document.activeElement) node.blur();
  node?.focus({ preventScroll: true });
}

/** Moves the user to the field of `node`. On a phone the focus goes to its text instead, which the keyboard would hide. @param {HTMLElement} [node] */
export function focusOn(node = visibleNodes()[0]) {
  for (const layer of stack) if (node === $("talk")) layer.isByKeyboard = false;
  if (hasDialog()) return;
  focusAnew((HAS_MOUSE.matches && fieldIn([node])) || firstIn([node], "[tabindex]"));
}

/** A user of the keyboard returns to the control that has opened `layer`. @param {(typeof stack)[0]} layer */
function returnFocus({ node, opener, isByKeyboard }) {
  const focused = document.activeElement;
  if (focused !== document.body && focused !== opener && !node.contains(focused)) return;
  if ((isByKeyboard || hasDialog()) && opener instanceof HTMLElement && isUsable(opener)) focusAnew(opener);
  else focusOn();
}

/** Whether `event` enters text, although the focus is on `target`, which is no field. @param {KeyboardEvent} event @param {Element} target */
function isTyping(event, target) {
  const { key, ctrlKey, metaKey, altKey } = event;
  if ((ctrlKey || metaKey) && !event.getModifierState("AltGraph")) return letterOf(event) === "v";
  // A control that has the focus only because it was clicked must not be pressed again.
  if (key === " " || key === "Enter") return target.matches("button, a") && target.contains(pressed);
  return !altKey && ([...key].length === 1 || key === "Dead" || key === "Process");
}

/** @param {KeyboardEvent} event @param {Element} target */
function leadToField(event, target) {
  for (const { node, isLight } of openLayers().reverse()) {
    if (!isLight || fieldIn([node])) break;
    closeLayer(node);
  }
  const nodes = visibleNodes();
  const field = fieldIn([...nodes.filter((node) => node.contains(target)), ...nodes]);
  focusAnew(field);
  field?.scrollIntoView({ block: "nearest" });
  // The spaces between the user's words must not press the control either.
  if (!field) pressed = target;
  if (!field || event.key === "Enter") event.preventDefault();
}

addEventListener("pointerdown", ({ target }) => {
  pressed = target instanceof Element ? target : null;
  document.body.classList.remove("by-keyboard");
}, { capture: true });

// A player that has the focus keeps all keys to itself. A user of the keyboard wants that, and a user of the mouse does not.
for (const type of ["play", "pause", "seeked", "volumechange"]) {
  addEventListener(type, ({ target }) => {
    if (target instanceof HTMLMediaElement && target === document.activeElement && target.matches(":hover")) target.blur();
  }, { capture: true });
}

// It listens on the window, so that a field or a list of suggestions can take a key first.
addEventListener("keydown", (event) => {
  const { key, target } = event;
  if (key === "Tab" || key.startsWith("Arrow")) {
    pressed = null;
    document.body.classList.add("by-keyboard");
  }
  if (event.defaultPrevented || !(target instanceof Element)) return;
  if (key === "Escape") {
    if (!isComposing(event) && dismissTop()) event.preventDefault();
  } else if (!target.matches(`${FIELDS}, select`) && isTyping(event, target)) leadToField(event, target);
});

// ---------------------------------------------------------------- the stack

/** Puts `layer` on top. Call it before the focus moves there. An open layer with the same node is replaced, and not hidden. @param {Layer} layer */
export function openLayer(layer) {
  // The buttons of a message leave with the focus, so the message stands for them.
  const opener = document.activeElement?.closest(".message:has(> .tools:focus-within)") ?? document.activeElement;
  const isByKeyboard = opener?.matches(FIELDS) ? HAS_MOUSE.matches : opener !== document.body && pressed === null;
  stack = [...stack.filter(({ node }) => node !== layer.node), { ...layer, opener, isByKeyboard }];
  writeSoon();
}

/** Closes the layer of `node` without a question, if it is open. @param {HTMLElement} node */
export function closeLayer(node) {
  const layer = stack.find((one) => one.node === node);
  if (!layer) return;
  stack = stack.filter((one) => one !== layer);
  layer.hide();
  returnFocus(layer);
  writeSoon();
}

/** Closes the layer of `node` at the user's wish, after a question if that would lose something. @param {HTMLElement} node */
export function dismiss(node) {
  const question = stack.find((one) => one.node === node)?.mayClose?.();
  if (question) question.then((isAgreed) => isAgreed && closeLayer(node));
  else closeLayer(node);
}

export const hasLayer = () => openLayers().length > 0;

/** @returns {boolean} whether there was a layer */
function dismissTop() {
  const top = openLayers().at(-1);
  if (top) dismiss(top.node);
  return top !== undefined;
}
