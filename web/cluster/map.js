// The servers on a circle, and the links between them. Arrows show the ring, or whom a leader sends its log to.

import { svg } from "./dom.js";
import { hasLink, pairsOf } from "./situation.js";

// In the units of the picture, which is 400 wide and high.
const CIRCLE = 152;
const SERVER_MAX = 56;

// The children of the map's `svg` element.
export function drawMap({ servers, cuts, delayed }) {
  const radius = Math.min(SERVER_MAX, (1.4 * CIRCLE) / servers.length);
  const spots = spotsOf(servers);
  const line = (kind, [one, other]) => svg("line", { class: kind, x1: one.x, y1: one.y, x2: other.x, y2: other.y });
  const pairs = pairsOf(spots);
  const among = (links) => pairs.filter(([one, other]) => hasLink(links, one.id, other.id));
  const [cut, slow] = [among(cuts), among(delayed)];
  const working = pairs.filter((pair) => !cut.includes(pair) && pair.every(({ status }) => status !== "dead"));
  const arrows = spots.flatMap((from) => spots.filter((to) => pointsAt(from, to) && !hasLink(cuts, from.id, to.id)).map((to) => [from, to]));
  return [
    ...working.map((pair) => line("link", pair)),
    ...arrows.map(([from, to]) => arrow(from, to, radius)),
    ...cut.map((pair) => line("cut", pair)),
    ...cut.map((pair) => svg("path", { class: "cross", d: "M-12-12 12 12M12-12-12 12", transform: middleOf(pair) })),
    ...slow.filter((pair) => !cut.includes(pair)).map((pair) => svg("text", { class: "slow", transform: middleOf(pair) }, "slow")),
    ...spots.map((spot) => server(spot, radius)),
  ];
}

// Clockwise from the top. A polygon with a corner at the top is moved down, into the middle.
function spotsOf(servers) {
  const angles = servers.map((_, at) => (2 * Math.PI * at) / servers.length);
  const lowest = Math.max(...angles.map((angle) => -Math.cos(angle)));
  const middle = 200 + (CIRCLE * (1 - lowest)) / 2;
  return servers.map((server, at) => ({ ...server, x: 200 + CIRCLE * Math.sin(angles[at]), y: middle - CIRCLE * Math.cos(angles[at]) }));
}

const middleOf = ([one, other]) => `translate(${(one.x + other.x) / 2} ${(one.y + other.y) / 2})`;

// Whether `to` is the right neighbour of `from` on the ring as `from` sees it, or follows the log of `from`.
function pointsAt(from, to) {
  if (from === to) return false;
  if (to.view?.log) return from.role === "leader" && to.leader === from.id;
  if (from.status !== "up" || !from.view?.ring) return false;
  const { ring } = from.view;
  return ring.includes(from.id) && ring[(ring.indexOf(from.id) + 1) % ring.length] === to.id;
}

function arrow(from, to, radius) {
  const [start, tip] = [radius + 4, Math.hypot(to.x - from.x, to.y - from.y) - radius - 4];
  const degrees = (Math.atan2(to.y - from.y, to.x - from.x) * 180) / Math.PI;
  // Each arrow keeps to its left, so that both of a ring of two are seen.
  const isMutual = pointsAt(to, from);
  return svg("path", {
    class: to.view?.log ? "arrow leads" : "arrow",
    d: `M${start} -4H${tip - 22}V-13L${tip} 0L${tip - 22} 13V4H${start}Z`,
    transform: `translate(${from.x} ${from.y}) rotate(${degrees}) translate(0 ${isMutual ? -13 : 0})`,
  });
}

function server({ id, look, x, y }, radius) {
  const size = radius * Math.min(0.85, 3 / id.length);
  return svg("g", { "data-role": look, transform: `translate(${x} ${y})` }, svg("circle", { r: radius }), svg("text", { "font-size": size }, id));
}
