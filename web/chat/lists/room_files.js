// The list of a room's files, newest first. The search finds their messages.

import { fileRow } from "../files/file_view.js";
import { hasTag } from "../messages/commands.js";
import { lookUp } from "../messages/linked.js";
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

/** The files that the card of `said` shows from other rooms. This room's own are listed with their messages. @param {Chat} said */
async function forwardedFiles({ room_id: id, seq, content }) {
  if (!hasTag(String(content), "quote")) return [];
  const { chain } = await lookUp({ id, question: { quoted_by: seq } });
  return chain.flatMap((quoted) => (quoted.state === "shown" && quoted.id !== id ? (quoted.files ?? []) : []));
}

/** @param {Chat} said @returns {Promise<Row[]>} */
async function rowsOf(said) {
  const { room_id: id, seq, sender_id: sender, timestamp } = said;
  const { files = [], written_ms: written = timestamp } = filesOf(seq);
  const note = `${isolated(nameOf(sender))} · ${shortTime(written)}`;
  return [...files, ...(await forwardedFiles(said))].map((shared, position) => ({
    shows: [seq, position, note],
    build: () => element("li", { className: "file-row files" }, ...fileRow(shared, note), actionButton(["bubble", t("Show in the room"), () => follow({ id, seq })])),
  }));
}

/** @typedef {{rows: Row[], pages: number, before?: number, isIncomplete: boolean}} Found `before` continues the search. */

/** @type {Found} */
const NOTHING = { rows: [], pages: 0, isIncomplete: false };

/** Adds pages to `earlier`, until there are `wanted` many or no more. @param {Room} room @param {number} wanted @param {Found} earlier @returns {Promise<Found>} */
async function search(room, wanted, earlier) {
  const query = `has:file-or-quote in:${room.isPrivate ? `@${room.name}` : room.id}`;
  let found = earlier;
  while (found.pages < wanted && (found.pages === 0 || found.before)) {
    const { messages, next, incomplete = false } = await ask("SEARCH", { query, before: found.before, as_member: !room.isVisited });
    await people.learn(messages.map((said) => said.sender_id));
    const rows = (await Promise.all(messages.map(rowsOf))).flat();
    // Most quotations have no file, and a page with only such ones does not count.
    found = { rows: [...found.rows, ...rows], pages: found.pages + Number(rows.length > 0 || !next), before: next, isIncomplete: found.isIncomplete || incomplete };
  }
  return found;
}

/** @param {Room} room */
export function showFiles(room) {
  let [rechecks, loadedRevision, loadedRechecks, found] = [0, "", 0, NOTHING];
  const newestWithFiles = () => [...room.updates].reduce((newest, [seq, { content }]) => (content?.files ? Math.max(newest, seq) : newest), 0);
  const newestQuoting = () => room.messages.findLast(({ text }) => hasTag(text ?? "", "quote"))?.seq;
  const revision = () => `${revisions.get(room.id)} ${newestWithFiles()} ${newestQuoting()}`;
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
      // "More" continues the search. Any other reason begins it anew.
      const continues = !isNew && rechecks === loadedRechecks && pages > found.pages;
      [loadedRevision, loadedRechecks] = [revision(), rechecks];
      found = await search(room, pages, continues ? found : NOTHING);
      if (isNew || found.isIncomplete) after(INDEXED_MS, recheck);
      return { rows: found.rows, hasMore: Boolean(found.before) };
    },
  });
}
