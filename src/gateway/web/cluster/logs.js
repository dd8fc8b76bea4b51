// The state of the designs `sequencer` and `raft`: terms, votes and election timers, and the logs side by side.

import { html, rowOf, tone } from "./dom.js";

const COLUMNS = 9;
// How many entries of a server the page remembers.
const ENTRIES_MAX = 200;
const TYPES = { NOOP: "no-op", CLIENT_JOIN: "login", CLIENT_LEAVE: "logout", JOIN_ROOM: "join", LEAVE_ROOM: "leave", MEMBERS: "voters" };

// A view has only the last entries. This adds the earlier ones of the log `before` that were committed, and so cannot have changed.
export function withEarlierEntries(log, before) {
  const first = log.entries[0]?.index ?? 0;
  const earlier = before?.entries.filter(({ index }) => index < first && index <= before.commit_index) ?? [];
  return { ...log, entries: [...earlier, ...log.entries].slice(-ENTRIES_MAX) };
}

export function drawLogs(servers) {
  const columns = columnsOf(servers.map(({ view }) => view?.log).filter(Boolean));
  const heads = ["", "term", "voted for", "election timer"].map((text) => html("th", "", text));
  const indexes = columns.map((index) => html("th", index ? "" : "gap", index || "…"));
  return {
    facts: [html("tr", "", ...heads), ...servers.map(factsOf)],
    title: "The logs",
    rows: [
      html("tr", "", html("th", ""), ...indexes, html("th", "count", "commit")),
      ...servers.map((server) => rowOf(server, ...columns.map((index) => cell(server.view?.log, index)), html("td", "count", server.view?.log?.commit_index ?? ""))),
    ],
    legend: "Each box is an entry, with its term. Dashed: not committed.",
  };
}

// The indexes to show, with 0 for a gap: where each log ends and is committed, and then as many of the last ones as fit.
function columnsOf(logs) {
  const last = Math.max(COLUMNS, ...logs.map((log) => log.last_index));
  const back = (from, count) => Array.from({ length: count }, (_, step) => from - step);
  const ends = [...logs.map((log) => log.last_index), ...logs.map((log) => log.commit_index), ...logs.map((log) => log.last_index - 1)];
  const chosen = [...new Set([...ends, ...back(last, COLUMNS)])].filter((index) => index > 0).slice(0, COLUMNS);
  chosen.sort((one, other) => one - other);
  return chosen.flatMap((index, at) => (at > 0 && index > chosen[at - 1] + 1 ? [0, index] : [index]));
}

function cell(log, index) {
  if (!log || index === 0 || index > log.last_index) return html("td", "");
  const entry = log.entries.find((entry) => entry.index === index);
  const classes = ["chip", entry ? tone(entry.term) : "", index > log.commit_index ? "open" : ""].join(" ");
  const what = entry?.author ?? TYPES[entry?.type] ?? entry?.type?.toLowerCase();
  const chip = html("div", classes, html("b", "", entry?.term ?? "?"), what ? html("span", "", what) : "");
  return html("td", index === log.commit_index ? "commit" : "", chip);
}

function factsOf(server) {
  const log = server.view?.log;
  if (!log) return rowOf(server);
  const term = html("td", "", html("b", `pill ${tone(log.current_term)}`, log.current_term));
  return rowOf(server, term, html("td", "", log.voted_for ?? "–"), html("td", "wide", timerOf(server, log)));
}

function timerOf({ status, role }, { timer_ms: left, timer_max_ms: most }) {
  if (status === "dead") return "–";
  if (left === null) return role === "leader" ? "leads" : "–";
  const bar = html("div", "");
  bar.style.width = `${Math.min((100 * left) / most, 100)}%`;
  return html("div", "timer", bar, html("span", "", `${(left / 1000).toFixed(1)} s`));
}
