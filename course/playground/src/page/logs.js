// Draws the logs of all nodes as one table, so that an index can be read down a column.

import { colourOfTerm, element } from "../../../projects/src/replay/replay.js";

/** @typedef {import("../../../projects/src/replay/replay.js").State} State */

const [COLUMNS_MIN, COLUMNS_MAX] = [3, 5];

/** @param {State} state */
const lengthOf = (state) => (state.skipped ?? 0) + (state.log?.length ?? 0);

/** @param {State} state @param {number} index From 1. @param {number | undefined} matched The leader's match index for this node. */
function entryCell(state, index, matched) {
  const cell = element("td");
  /** @type {{term?: number, text: string} | undefined} */
  const entry = index <= (state.snapshot ?? 0) ? { text: "snap" } : state.log?.[index - 1 - (state.skipped ?? 0)];
  if (!entry) return index <= lengthOf(state) ? element("td", "…") : cell;
  const isCommitted = index <= (state.commit ?? Infinity);
  const shown = cell.appendChild(element("div", "", isCommitted ? "entry committed" : "entry"));
  shown.append(element("b", entry.text), entry.term ? element("small", `term ${entry.term}`) : "");
  shown.title = `${index} ${entry.text}${state.commit === undefined ? "" : isCommitted ? " committed" : " uncommitted"}`;
  if (index === matched) cell.append(Object.assign(element("span", "✓", "matched"), { title: `match index ${index}` }));
  shown.style.setProperty("--term", colourOfTerm(entry.term ?? (state.snapshot ? 0 : 1)));
  return cell;
}

/** @param {HTMLElement} table @param {import("./film.js").Picture} picture */
export function drawLogs(table, { states }) {
  const last = Math.max(...[...states.values()].map(lengthOf), COLUMNS_MIN);
  const count = Math.min(last, COLUMNS_MAX);
  const indexes = Array.from({ length: count }, (_, column) => last - count + column + 1);
  const [leader] = [...states.values()].filter((state) => state.role === "leader").sort((one, other) => (other.term ?? 0) - (one.term ?? 0));
  const head = element("tr", "", "indexes");
  head.append(element("th", "index"), ...indexes.map((index) => element("th", `${index}`)));
  table.replaceChildren(head, ...[...states].map(([node, state]) => {
    const row = element("tr");
    Object.assign(row.dataset, { part: `${node} log`, role: state.role ?? "" });
    row.append(element("th", node + (state.role === "leader" ? "★" : "")), ...indexes.map((index) => entryCell(state, index, leader?.matched?.[node])));
    return row;
  }));
}
