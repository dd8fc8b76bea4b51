// The list of a room's files, newest first. The search finds their messages.

import { fileRow } from "../files/file_view.js";
import { filesOf } from "../messages/quoted.js";
import { nameOf, people } from "../model/people.js";
import { ask, changed } from "../model/state.js";
import { after } from "../session/clock.js";
import { follow, openList } from "../shell/navigation.js";
import { t } from "../text/language.js";
import { isolated } from "../text/text.js";
import { shortTime } from "../text/times.js";
import { element } from "../widgets/dom.js";
import { actionButton } from "./entry.js";
import { revisions } from "./loading.js";

/** @typedef {import("../model/rooms.js").Room} Room @typedef {import("../messages/quoted.js").Chat} Chat @typedef {import("./side_panel.js").Row} Row */

// The servers add a new message to the index of the search within about a second.
const INDEXED_MS = 1500;

/** @param {Chat} said @returns {Row[]} */
function rowsOf({ room_id: id, seq, sender_id: sender, timestamp }) {
  const { files = [], written_ms: written = timestamp } = filesOf(seq);
  const note = `${isolated(nameOf(sender))} · ${shortTime(written)}`;
  return files.map((shared, position) => ({
    shows: [seq, position, note],
    build: () => element("li", { className: "file-row files" }, ...fileRow(shared, note), actionButton(["bubble", t("Show in the room"), () => follow({ id, seq })])),
  }));
}

/** @param {Room} room @param {number} pages */
async function search(room, pages) {
  const query = `has:file in:${room.isPrivate ? `@${room.name}` : room.id}`;
  /** @type {Row[]} */
  const rows = [];
  let [before, isIncomplete] = [undefined, false];
  for (let page = 0; page < pages && (page === 0 || before); page += 1) {
    /** @type {{messages: Chat[], next?: any, incomplete?: boolean}} */
    const { messages, next, incomplete = false } = await ask("SEARCH", { query, before, as_member: !room.isVisited });
    await people.learn(messages.map((said) => said.sender_id));
    rows.push(...messages.flatMap(rowsOf));
    [before, isIncomplete] = [next, isIncomplete || incomplete];
  }
  return { rows, hasMore: Boolean(before), isIncomplete };
}

/** @param {Room} room */
export function showFiles(room) {
  let [rechecks, loadedRevision] = [0, ""];
  const newestWithFiles = () => [...room.updates].reduce((newest, [seq, { content }]) => (content?.files ? Math.max(newest, seq) : newest), 0);
  const revision = () => `${revisions.get(room.id)} ${newestWithFiles()}`;
  const recheck = () => {
    rechecks += 1;
    changed();
  };
  openList({
    name: "files",
    title: t("Files in {{room}}", { room: isolated(room.title) }),
    empty: t("Pictures and other files that people share here appear in this list."),
    state: () => [revision(), rechecks],
    async load(pages) {
      const isNew = revision() !== loadedRevision;
      loadedRevision = revision();
      const found = await search(room, pages);
      if (isNew || found.isIncomplete) after(INDEXED_MS, recheck);
      return found;
    },
  });
}
