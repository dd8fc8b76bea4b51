// Draws the inside of one server: its threads, the mutex around its node, and its two channels.

import { element } from "../../../projects/src/replay/replay.js";
import { arrowhead, box, cross, fitUnits, segment, shape, words } from "./shapes.js";

/**
 * @typedef {import("./shapes.js").Point} Point
 * @typedef {{thread: string, locked: boolean, text: string, outgoing: string[], events: string[], ring: string, leader: string | null,
 *   heard: Record<string, number>, frozen: string[]}} Inside `threads/inside.rs` explains the fields.
 * @typedef {{width: number, height: number, boxes: Record<string, number[]>}} Plan Each box has its centre, its width and its height.
 */

/** @type {Plan} */
const WIDE = {
  width: 1240,
  height: 350,
  boxes: {
    alice: [50, 115, 90, 46], n2: [50, 180, 90, 46], n3: [50, 245, 90, 46],
    "tcp-accept": [250, 50, 190, 46], "reader alice": [250, 115, 190, 46], "reader n2": [250, 180, 190, 46], "reader n3": [250, 245, 190, 46],
    "udp-listener": [250, 310, 190, 46], "heartbeat-monitor": [520, 30, 240, 46], "timeout-checker": [775, 30, 230, 46],
    mutex: [630, 218, 370, 236], events: [970, 172, 226, 64], election: [990, 62, 150, 46], outgoing: [970, 281, 226, 110], sender: [1180, 281, 116, 46],
  },
};
/** @type {Plan} */
const TALL = {
  width: 620,
  height: 760,
  boxes: {
    alice: [105, 30, 90, 46], n2: [310, 30, 90, 46], n3: [515, 30, 90, 46],
    "reader alice": [105, 110, 190, 46], "reader n2": [310, 110, 190, 46], "reader n3": [515, 110, 190, 46],
    "tcp-accept": [105, 200, 190, 46], "udp-listener": [105, 265, 190, 46], "heartbeat-monitor": [122, 470, 236, 46], "timeout-checker": [105, 350, 206, 46],
    mutex: [430, 300, 370, 236], events: [245, 600, 210, 64], election: [105, 700, 190, 46], outgoing: [505, 560, 226, 110], sender: [505, 700, 130, 46],
  },
};
const NO_THREADS = ["alice", "n2", "n3", "mutex", "events", "outgoing"];
/** The seconds of silence for which a timer's bar has room. */
const BAR_SECONDS = 3.5;

/** The point at which the line from a box's centre to `goal` leaves the box. @param {number[]} area @param {number[]} goal */
function rim([x, y, width, height], [goalX, goalY], margin = 0) {
  const part = Math.min((width / 2 + margin) / Math.abs(goalX - x), (height / 2 + margin) / Math.abs(goalY - y));
  return { x: x + (goalX - x) * part, y: y + (goalY - y) * part };
}

/** @param {number[]} from @param {number[]} to @param {boolean} isActive */
function connector(from, to, isActive) {
  const [start, end] = [rim(from, to), rim(to, from, 16)];
  return shape("g", { class: isActive ? "connector active" : "connector" }, segment(start, end), arrowhead(end, Math.atan2(to[1] - from[1], to[0] - from[0])));
}

/** @param {string} part @param {number[]} area @param {string} className @param {(Node | string)[]} children */
function panel(part, [x, y, width, height], className, ...children) {
  return shape("g", { "data-part": part, class: className, transform: `translate(${x} ${y})` }, box(0, 0, width, height), ...children);
}

/** @param {number[]} area @param {Inside} inside @param {number} time */
function mutex(area, { thread, locked, ring, leader, heard }, time) {
  const timers = ["n2", "n3"].filter((peer) => peer in heard).map((peer) => {
    const [seconds, y] = [(time - heard[peer]) / 1000, peer === "n2" ? 52 : 88];
    return shape("g", {},
      words(`${peer} silent for ${seconds.toFixed(1)} s`, -72, y),
      segment({ x: 40, y }, { x: 165, y }, "bar"),
      segment({ x: 40, y }, { x: 40 + 125 * Math.min(seconds / BAR_SECONDS, 1), y }, "bar filled"));
  });
  return panel("mutex", area, locked ? "mutex locked" : "mutex",
    words("Mutex<ServerNode> of n1", 0, -90, "title"),
    words(locked ? `locked by ${thread}` : thread && `${thread} needs no lock`, 0, -54, "holder"),
    words(`ring: ${ring}`, 0, -14), words(`leader: ${leader ?? "none"}`, 0, 16), ...timers);
}

/** @param {string} part @param {number[]} area @param {string[]} items */
function channel(part, area, items) {
  const room = Math.floor((area[3] - 30) / 24);
  const lines = items.slice(-room);
  const kind = part === "events" ? "channel of events" : "channel of messages";
  const top = 17 - area[3] / 2;
  return panel(part, area, "channel",
    words(items.length > room ? `${items.length - room} more, not shown` : kind, 0, top, "note"),
    ...lines.map((item, row) => words(item, 0, top + 27 + 24 * row, "item")));
}

/** @param {Element} svg @param {Inside} inside @param {number} time */
export function drawThreads(svg, inside, time) {
  const plan = svg.clientWidth < 1.5 * svg.clientHeight ? TALL : WIDE;
  const { boxes } = plan;
  const room = fitUnits(svg, plan.width, plan.height);
  const { thread, text, locked, frozen } = inside;
  const threads = Object.keys(boxes).filter((name) => !NO_THREADS.includes(name) && (!name.startsWith("reader") || name.slice(7) in inside.heard || name === thread));
  const peers = ["alice", "n2", "n3"];
  const verb = text.split(" ")[0];
  svg.replaceChildren(shape("g", { class: "inside", transform: `translate(${(room.width - plan.width) / 2} ${(room.height - plan.height) / 2})` },
    ...threads.filter((name) => !["sender", "tcp-accept"].includes(name)).map((name) => connector(boxes[name], boxes.mutex, locked && name === thread)),
    ...peers.filter((peer) => peer in inside.heard).map((peer) => connector(boxes[peer], boxes[`reader ${peer}`], thread === `reader ${peer}` && verb === "handles")),
    thread === "tcp-accept" ? connector(boxes.alice, boxes[thread], true) : "",
    connector(boxes.mutex, boxes.outgoing, verb === "queues"), connector(boxes.outgoing, boxes.sender, verb === "writes"),
    connector(boxes.mutex, boxes.events, verb === "pushes"), connector(boxes.events, boxes.election, verb === "takes"),
    mutex(boxes.mutex, inside, time), channel("outgoing", boxes.outgoing, inside.outgoing), channel("events", boxes.events, inside.events),
    words(verb === "writes" ? `to ${text.split(" ").at(-1)}` : "", boxes.sender[0], boxes.sender[1] + 42, "item"),
    ...peers.map((peer) => panel(peer, boxes[peer], "peer", ...(frozen.includes(peer) ? [shape("title", {}, "frozen"), cross({ x: 40, y: -18 }, 11)] : []), words(peer, 0, 0))),
    ...threads.map((name) => panel(name, boxes[name], name === thread ? "thread active" : "thread", name === thread ? shape("title", {}, "runs") : "", words(name, 0, 0)))));
}

/** The lines of the textbook that a step runs, and what the step has logged. @param {HTMLElement} figure @param {import("./run.js").Excerpt} code @param {Inside} inside */
export function drawExcerpt(figure, code, { thread, text }) {
  const heading = element("figcaption");
  const logged = element("span", thread && `log of ${thread}: ${text}`);
  logged.dataset.part = "log";
  heading.append(element("span", `${code.file}:${code.marked}`), logged);
  figure.replaceChildren(heading, listingOf(code));
}

/** @param {import("./run.js").Excerpt} code */
export function listingOf({ first, marked, lines }) {
  const listing = element("pre");
  listing.dataset.part = "code";
  listing.append(...lines.map((line, offset) => element(first + offset === marked ? "mark" : "span", `${line}\n`, line.trim().startsWith("//") ? "comment" : "")));
  return listing;
}
