// The browser's history, as layers.js needs it. A visit to a room has one entry, and one more for each layer that was open at once.
//
//   #lobby ── #plans ── #/unread ── #plans/812/thread
//   visit 1   visit 2, depth 0      depth 1 and 2
//
// A traversal is asynchronous, and would race with the user's next step. So closing a layer leaves its entry in place.
// The next layer reuses that entry, and Back skips it.

/** @typedef {{visit: number, depth: number}} Entry */

/** @returns {Entry} */
const newVisit = () => ({ visit: Math.random(), depth: 0 });

/** @returns {Entry} */
const storedEntry = () => (history.state?.visit ? history.state : newVisit());

let entry = storedEntry();

/** @param {string} hash */
const urlOf = (hash) => location.pathname + location.search + hash;

/** @param {string} hash */
function replaceEntry(hash) {
  if (location.hash !== hash || history.state?.visit !== entry.visit) history.replaceState(entry, "", urlOf(hash));
}

/**
 * Makes sure that there is an entry for each of `hashes`, and shows the last one in the address bar.
 * @param {string[]} hashes of the room, and then of each layer @param {boolean} isNewVisit
 */
export function writeHistory(hashes, isNewVisit) {
  if (isNewVisit) {
    entry = newVisit();
    history.pushState(entry, "", urlOf(hashes[0]));
  }
  replaceEntry(hashes[Math.min(entry.depth, hashes.length - 1)]);
  while (entry.depth < hashes.length - 1) {
    entry = { ...entry, depth: entry.depth + 1 };
    history.pushState(entry, "", urlOf(hashes[entry.depth]));
  }
}

/** @param {(isForward: boolean) => void} listener is called when Back or Forward leads to another entry of the same visit */
export function onStep(listener) {
  addEventListener("popstate", () => {
    const former = entry;
    entry = storedEntry();
    if (entry.visit === former.visit) listener(entry.depth >= former.depth);
  });
}

/** Goes back to the entry before this visit. */
export const leaveVisit = () => history.go(-entry.depth - 1);
