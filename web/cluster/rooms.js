// The state of the design `ring`, for one room: the vector clocks, the order of delivery, and the hold-back queues.

import { fitted, html, rowOf, tone } from "./dom.js";

const CLOCK_ENTRIES = 7;
const DELIVERED = 8;

// The server of an incarnation such as `n3.2-9f2c`, and how often it has started.
function parse(incarnation) {
  const [, id = incarnation, start = "1"] = incarnation.match(/^(.*)\.(\d+)-[^.]*$/) ?? [];
  return { id, start: Number(start) };
}

// Each start of a server has its own entry in the clock: n3, n3′, n3″.
function nameOf(incarnation) {
  const { id, start } = parse(incarnation);
  return id + (["", "′", "″", "‴"][start - 1] ?? `#${start}`);
}

export const stampText = ([origin, count]) => `${nameOf(origin)}:${count}`;

export function drawRooms(servers) {
  const toneOf = (origin) => tone(servers.findIndex(({ id }) => id === parse(origin).id) + 1);
  const copies = servers.filter(({ status, view }) => status === "up" && view?.room).map(({ view }) => view.room);
  const name = copies[0]?.name;
  const heads = [html("th", ""), html("th", "span", "oldest first"), html("th", "queue", "hold-back queue")];
  heads[1].colSpan = DELIVERED;
  return {
    facts: clocks(servers, toneOf),
    title: name ? `Delivered in #${name}` : "Delivered in one room",
    rows: [html("tr", "", ...heads), ...servers.map((server) => rowOf(server, ...delivered(server, toneOf), queue(server.view?.room)))],
    legend: comparison(copies),
  };
}

function clocks(servers, toneOf) {
  const entries = servers.flatMap(({ view }) => view?.room?.clock ?? []);
  const origins = [...new Set(entries.map(([origin]) => origin))];
  // An incarnation with many successors is the first to be left out.
  const successors = (origin) => origins.filter((other) => parse(other).id === parse(origin).id && parse(other).start > parse(origin).start).length;
  const shown = origins.toSorted((one, other) => successors(one) - successors(other)).slice(0, CLOCK_ENTRIES);
  shown.sort((one, other) => one.localeCompare(other, "en", { numeric: true }));
  const cell = (room, origin) => {
    const count = room?.clock.find(([other]) => other === origin)?.[1] ?? 0;
    const isBehind = entries.some(([other, most]) => other === origin && most > count);
    return html("td", room && isBehind ? "behind" : "", fitted("b", room ? count : "–"));
  };
  return [
    html("caption", "", origins.length > shown.length ? "Vector clocks (latest entries)" : "Vector clocks"),
    html("tr", "", html("th", ""), ...shown.map((origin) => html("th", "", html("b", `pill ${toneOf(origin)}`, nameOf(origin))))),
    ...servers.map((server) => rowOf(server, ...shown.map((origin) => cell(server.view?.room, origin)))),
  ];
}

function delivered({ view }, toneOf) {
  const stamps = view?.room?.delivered.slice(-DELIVERED) ?? [];
  const chip = ([origin, count]) => html("div", `chip ${toneOf(origin)}`, fitted("span", nameOf(origin)), fitted("b", count));
  return Array.from({ length: DELIVERED }, (_, at) => html("td", "", stamps[at] ? chip(stamps[at]) : ""));
}

function queue(room) {
  const [first] = room?.held ?? [];
  if (!first) return html("td", "queue", room ? "empty" : "no copy");
  const more = room.held_count > 1 ? ` +${room.held_count - 1}` : "";
  const chip = html("div", "chip held", fitted("b", stampText(first.stamp) + more), fitted("span", `needs ${stampText(first.awaits)}`));
  return html("td", "queue", chip);
}

// Whether the servers have delivered the messages on the screen that they share in the same order.
function comparison(copies) {
  const orders = copies.map((room) => room.delivered.slice(-DELIVERED).map(stampText));
  const shared = (one, other) => one.filter((stamp) => other.includes(stamp)).join();
  const differ = orders.some((one) => orders.some((other) => shared(one, other) !== shared(other, one)));
  return differ ? html("strong", "", "The orders differ: some messages were concurrent.") : "Each box is a message: the server that stamped it, and its count.";
}
