// Resumes all rooms of an account with one request, from one position.
//
// A replay leaves out the edits and deletions of the messages that it sends. So it is right only for the rooms that are exactly at its
// position. The others ignore it, and are joined one by one after it.

/** @typedef {Map<string, import("./session_state.js").RoomView>} Views by room */

/**
 * While no history is on its way, all rooms arrive in log order. So the greatest position holds for each. The replay of a join may go on
 * beyond its count; only the answer to a RESUME proves that it has ended.
 *
 * After a reload the session is still in rooms that this page has not joined yet. That RESUME must not replay what they had before the login.
 * @param {Views} rooms @param {number} login the position of the welcome, or a later one
 * @returns {number | undefined} the position for such a RESUME, if one is needed now
 */
export function sharePosition(rooms, login) {
  const views = [...rooms.values()];
  if (!views.every((view) => view.hasHistory && !view.isResuming)) return undefined;
  const greatest = Math.max(...views.map((view) => view.position));
  const isInOrder = views.every((view) => view.isInOrder);
  for (const view of views) {
    if (isInOrder) view.movedTo(greatest);
    else view.isResuming = true;
  }
  return isInOrder ? undefined : Math.max(greatest, login);
}

/** Chooses the position, that of most rooms, and marks those. @param {Views} rooms @returns {number | undefined} */
export function beginResume(rooms) {
  const positions = [...rooms.values()].flatMap((view) => view.position ?? []).sort((a, b) => a - b);
  const after = positions[positions.length >> 1];
  for (const view of rooms.values()) view.isResuming = after !== undefined && view.position === after;
  return after;
}

/**
 * Takes the answer. An error names no rooms.
 * @param {Views} rooms @param {{content?: {rooms?: string[]}, position?: number}} answer
 * @returns {string[]} the subscribed rooms that the session does not want
 */
export function endResume(rooms, { content, position }) {
  const subscribed = new Set(content?.rooms);
  for (const [id, view] of rooms) {
    if (view.isResuming && subscribed.has(id)) view.resumed(position);
    // A joined room that is left out keeps its mark, so that this connection does not ask again and again.
    else if (!view.joined) view.isResuming = false;
  }
  return [...subscribed].filter((id) => !rooms.has(id));
}
