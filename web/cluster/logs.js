// The state of the designs `sequencer` and `raft`: terms, votes and election timers, and the logs side by side.

import { fitted, html, rowOf, tone } from "./dom.js";

const COLUMNS = 9;
// How many entries of a server the page remembers.
const ENTRIES_MAX = 200;
const DOUBT_MS = 30000;
const TYPES = { NOOP: "no-op", CLIENT_JOIN: "login", CLIENT_LEAVE: "quit", JOIN_ROOM: "join", LEAVE_ROOM: "leave", MEMBERS: "voters" };

// Adds what the page remembers of the log `before`. A view has only the last entries; earlier ones that were committed cannot have changed.
// And when the term rises, an uncommitted entry is `doubtful`: it stays in sight for a while, to show whether it is overwritten.
export function withMemory(log, before, now = performance.now()) {
  const first = log.entries[0]?.index ?? 0;
  const earlier = before?.entries.filter(({ index }) => index < first && index <= before.commit_index) ?? [];
  const open = log.current_term > before?.current_term && before.entries.find(({ index }) => index > before.commit_index);
  const doubtful = open ? { ...open, until: now + DOUBT_MS } : before?.doubtful;
  return { ...log, entries: [...earlier, ...log.entries].slice(-ENTRIES_MAX), doubtful: doubtful?.until > now ? doubtful : null };
}

export function drawLogs(servers) {
  const logs = servers.map(({ view }) => view?.log).filter(Boolean);
  const columns = columnsOf(logs);
  const heads = [html("th", ""), html("th", "term", "term"), html("th", "voted", "voted for"), html("th", "", "election timer")];
  const indexes = columns.map((index) => (index ? html("th", "", fitted("span", index)) : html("th", "gap", "…")));
  const cellsOf = (log) => [...columns.map((index) => cell(log, index, logs)), html("td", "count", fitted("b", log?.commit_index ?? ""))];
  return {
    facts: [html("tr", "", ...heads), ...servers.map(factsOf)],
    title: "The logs",
    rows: [
      html("tr", "", html("th", ""), ...indexes, html("th", "count", "commit")),
      ...servers.map((server) => rowOf(server, ...cellsOf(server.view?.log))),
    ],
    legend: overwriting(servers, logs) ?? "Each box is an entry, with its term. Dashed: not committed.",
  };
}

// A server that caught up may have passed an entry between two views. If it is committed there, it is the same in all logs.
function entryAt(log, index, logs) {
  const sources = index <= log.commit_index ? [log, ...logs.filter((other) => index <= other.commit_index)] : [log];
  return sources.flatMap(({ entries }) => entries).find((entry) => entry.index === index);
}

const isOverwritten = (log, logs) => log?.doubtful && entryAt(log, log.doubtful.index, logs)?.term > log.doubtful.term;

function overwriting(servers, logs) {
  const server = servers.find(({ view }) => isOverwritten(view?.log, logs));
  const { index, term } = server?.view.log.doubtful ?? {};
  return server && html("strong", "", `At ${server.id}, entry ${index} of term ${term} was overwritten.`);
}

// The indexes to show, with 0 for a gap: doubtful entries, where each log ends and is committed, and then as many of the last ones as fit.
function columnsOf(logs) {
  const last = Math.max(COLUMNS, ...logs.map((log) => log.last_index));
  const back = (from, count) => Array.from({ length: count }, (_, step) => from - step);
  const ends = [...logs.map((log) => log.last_index), ...logs.map((log) => log.commit_index), ...logs.map((log) => log.last_index - 1)];
  const isSettled = (log) => log.doubtful?.index <= log.commit_index && !isOverwritten(log, logs);
  const doubtful = logs.filter((log) => !isSettled(log)).map((log) => log.doubtful?.index);
  const chosen = [...new Set([...doubtful, ...ends, ...back(last, COLUMNS)])].filter((index) => index > 0).slice(0, COLUMNS);
  chosen.sort((one, other) => one - other);
  return chosen.flatMap((index, at) => (at > 0 && index > chosen[at - 1] + 1 ? [0, index] : [index]));
}

function cell(log, index, logs) {
  if (!log || index === 0 || index > log.last_index) return html("td", "");
  const entry = entryAt(log, index, logs);
  const isNew = index === log.doubtful?.index && isOverwritten(log, logs);
  const classes = ["chip", entry && tone(entry.term), index > log.commit_index && "open", isNew && "overwritten"].filter(Boolean).join(" ");
  const what = entry?.author ?? TYPES[entry?.type] ?? entry?.type?.toLowerCase().split("_")[0];
  const chip = html("div", classes, fitted("b", entry?.term ?? "?"), what ? fitted("span", what) : "");
  return html("td", index === log.commit_index ? "commit" : "", chip);
}

function factsOf(server) {
  const log = server.view?.log;
  if (!log) return rowOf(server);
  const term = html("td", "", html("div", `chip ${tone(log.current_term)}`, fitted("b", log.current_term)));
  return rowOf(server, term, html("td", "", fitted("span", log.voted_for ?? "–")), html("td", "", timerOf(server, log)));
}

function timerOf({ status, role }, { timer_ms: left, timer_max_ms: most }) {
  if (status === "dead") return "–";
  if (left === null) return role === "leader" ? "leads" : "–";
  const bar = html("div", "");
  bar.style.width = `${Math.min((100 * left) / most, 100)}%`;
  return html("div", "timer", bar, html("span", "", `${(left / 1000).toFixed(1)} s`));
}
