// Draws the logs of all nodes as one table, so that an index can be read down a column.

import { colourOfTerm, element } from "../../../projects/src/replay/replay.js";

/** @typedef {import("../../../projects/src/replay/replay.js").State} State */

/** Only up to `COLUMNS_WIDE` columns have room for large letters, and for the word “term”. */
const [COLUMNS_MIN, COLUMNS_WIDE, COLUMNS_MAX] = [3, 4, 10];

/** @param {State} state */
const lengthOf = (state) => (state.skipped ?? 0) + (state.log?.length ?? 0);

/** @param {State} state @param {number} index From 1. @param {number | undefined} matched The leader's match index for this node. @param {string} termPrefix */
function entryCell(state, index, matched, termPrefix) {
  const cell = element("td", "", index ? "" : "gap");
  if (!index) return cell;
  /** @type {{term?: number, text: string} | undefined} */
  const entry = index <= (state.snapshot ?? 0) ? { text: "snap" } : state.log?.[index - 1 - (state.skipped ?? 0)];
  if (!entry) return index <= lengthOf(state) ? element("td", "…") : cell;
  const isCommitted = index <= (state.commit ?? Infinity);
  const shown = cell.appendChild(element("div", "", isCommitted ? "entry committed" : "entry"));
  shown.append(element("b", entry.text), entry.term ? element("small", `${termPrefix}${entry.term}`) : "");
  shown.title = `${index} ${entry.text}${state.commit === undefined ? "" : isCommitted ? " committed" : " uncommitted"}`;
  if (index === matched) cell.append(Object.assign(element("span", "✓", "matched"), { title: `match index ${index}` }));
  shown.style.setProperty("--term", colourOfTerm(entry.term ?? (state.snapshot ? 0 : 1)));
  return cell;
}

/** @param {HTMLElement} table @param {import("./film.js").Picture} picture */
export function drawLogs(table, { states }) {
  const last = Math.max(...[...states.values()].map(lengthOf), COLUMNS_MIN);
  const count = Math.min(last, COLUMNS_MAX);
  const [leader] = [...states.values()].filter((state) => state.role === "leader").sort((one, other) => (other.term ?? 0) - (one.term ?? 0));
  const indexes = Array.from({ length: count }, (_, column) => last - count + column + 1);
  // The messages are about the entries at the commit index, so those stay in view. The index 0 stands for the gap after them.
  const commit = Math.max(leader?.commit ?? last, (leader?.skipped ?? 0) + 1);
  if (commit < indexes[0]) indexes.splice(0, COLUMNS_MAX / 2 + 1, ...Array.from({ length: COLUMNS_MAX / 2 }, (_, column) => commit + column), 0);
  const head = element("tr", "", "indexes");
  head.append(element("th", "index"), ...indexes.map((index) => element("th", `${index || "…"}`)));
  table.classList.toggle("dense", count > COLUMNS_WIDE);
  table.style.setProperty("--columns", `${count}`);
  table.replaceChildren(head, ...[...states].map(([node, state]) => {
    const [row, name, next] = [element("tr"), element("th", node + (state.role === "leader" ? "★" : "")), leader?.next?.[node]];
    Object.assign(row.dataset, { part: `${node} log`, role: state.role ?? "" });
    if (next) name.append(Object.assign(element("small", `next ${next}`), { title: `The leader’s next index for ${node}` }));
    // A log that ends before the first column must not look empty.
    const isBehind = lengthOf(state) > 0 && lengthOf(state) < indexes[0];
    const cells = indexes.map((index) => entryCell(state, index, leader?.matched?.[node], count > COLUMNS_WIDE ? "t" : "term "));
    row.append(name, ...(isBehind ? [Object.assign(element("td", `◂ ends at index ${lengthOf(state)}`, "behind"), { colSpan: count })] : cells));
    return row;
  }));
}
