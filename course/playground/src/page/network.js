// Draws the nodes, the links and the messages. `data-part` names each thing as the claims of a story do.

import { REST } from "./film.js";
import { arrowhead, between, box, cross, fitUnits, segment, shape, shorten, words } from "./shapes.js";

/**
 * @typedef {import("./shapes.js").Point} Point
 * @typedef {import("./film.js").Picture} Picture
 * @typedef {import("./run.js").Flight & {lost?: boolean}} Flight
 */

const RADIUS = 43;
const TIMER_RADIUS = RADIUS + 9;
/** Where a message may rest on its link, best first. */
const SLOTS = [0.5, 0.42, 0.58, 0.33, 0.67, 0.38, 0.27, 0.73, 0.2, 0.8];
/** How much of a label may overlap a node or another label, with their margins. Beyond it, each link shows one short label. */
const OVERLAP_MAX = 0.2;
/** How far a short label may step aside from its link. */
const SIDESTEPS = [0, 30, -30];
/** Gossip's links would cross on a circle. */
const PLACES = new Map([["gossip", [[0, 0.5], [0.33, 0], [0.33, 1], [0.66, 0.5], [1, 1]]]]);

/** Points of a circle, stretched to fill a square of size 1. @param {number} count */
function circle(count) {
  const angles = Array.from({ length: count }, (_, index) => (2 * Math.PI * index) / count);
  const [width, height] = [Math.max(...angles.map(Math.sin)), 1 - Math.min(...angles.map(Math.cos))];
  return angles.map((angle) => [0.5 + Math.sin(angle) / width / 2, (1 - Math.cos(angle)) / height]);
}

/** @param {Flight} flight @param {boolean} isBrief */
function labelOf(flight, isBrief) {
  const lines = flight.label.split("\n", isBrief ? 1 : 3).map((line) => shorten(line, 13)).concat(flight.held ? ["delayed"] : []);
  const widths = lines.map((line) => 12 * line.length + 2.5 * (line.match(/[A-Z]/g)?.length ?? 0));
  return { lines, width: 18 + Math.max(...widths, 18), height: 10 + 22 * lines.length };
}

/**
 * Messages that are drawn as one: those that look alike, or if `isBrief` all of a link. The first of a stack is its oldest that is no routine.
 * @template {Flight} F @param {F[]} flights @param {boolean} isBrief
 */
function stacksOf(flights, isBrief) {
  const stacks = Map.groupBy(flights, ({ from, to, held, lost, label }) => `${from} ${to} ${Boolean(held)} ${Boolean(lost)} ${isBrief ? "" : label}`);
  return [...stacks.values()].map((stack) => stack.sort((one, other) => Number(one.routine) - Number(other.routine)));
}

/** @param {string} text @param {number} x @param {number} y */
const badge = (text, x, y) => shape("g", { class: "count" }, box(x, y, 13 + 11 * text.length, 24), words(text, x, y));

/** The layout of one frame. */
export class Network {
  /** The part of its link at which each message rests, and its distance from the link. @type {Map<number, {slot: number, aside: number}>} */
  #slots = new Map();

  /** @param {Element} svg @param {string} program @param {string[]} nodes @param {import("./film.js").Film} film */
  constructor(svg, program, nodes, film) {
    const { width, height } = fitUnits(svg, 570, nodes.length < 4 ? 420 : 520);
    this.svg = svg;
    this.nodes = nodes;
    this.centre = width / 2;
    const states = [...film.end.states.values()];
    // Beside the lowest nodes of five there is room for their texts, unless the screen is narrow.
    this.hasTextsBelow = nodes.length < 4 || width < 700;
    const below = this.hasTextsBelow ? (states.some((state) => state.held) ? 160 : 120) : 62;
    const across = Math.min(width - (nodes.length < 4 ? 260 : 160), 720);
    const down = Math.min(height - 62 - below, Math.max(across, 400));
    const top = (height - below + 62 - down) / 2;
    this.places = (PLACES.get(program) ?? circle(nodes.length)).map(([x, y]) => ({ x: this.centre + (x - 0.5) * across, y: top + y * down, level: y }));
    this.isBrief = false;
    this.isBrief = this.#park(film.resting) > OVERLAP_MAX;
    this.#park([...film.start.flights.values()]);
    this.#park(film.resting);
  }

  /** @param {string} node */
  #placeOf(node) {
    return this.places[this.nodes.indexOf(node)];
  }

  /** @param {Flight} flight @param {number} part Of its link. @param {number} aside */
  #pointOf(flight, part, aside) {
    const [from, to] = [this.#placeOf(flight.from), this.#placeOf(flight.to)];
    const [{ x, y }, scale] = [between(from, to, part), aside / Math.hypot(to.x - from.x, to.y - from.y)];
    return { x: x - (to.y - from.y) * scale, y: y + (to.x - from.x) * scale };
  }

  /** Gives each stack the slot in which it covers the least. Returns the worst overlap, as a part of its label. @param {Flight[]} flights */
  #park(flights) {
    const stacks = stacksOf(flights, this.isBrief);
    let worst = 0;
    const taken = this.places.map((place) => ({ ...place, width: 2 * TIMER_RADIUS, height: 2 * TIMER_RADIUS }));
    // The nodes at the sides have their words above them.
    taken.push(...this.places.filter(({ level }) => level > 0 && level <= 0.9).map((place) => ({ ...place, y: place.y - TIMER_RADIUS - 24, width: 70, height: 0 })));
    for (const stack of stacks) {
      const [flight] = stack;
      // Two messages that meet each stay on their sender's side, unless room is short.
      const isMet = !this.isBrief && stacks.some(([{ from, to }]) => from === flight.to && to === flight.from);
      const options = SLOTS.filter((slot) => !isMet || slot < 0.4).flatMap((slot) => SIDESTEPS.slice(0, this.isBrief ? 3 : 1).map((aside) => {
        const area = { ...this.#pointOf(flight, slot, aside), ...labelOf(flight, this.isBrief), level: 0 };
        // The badge of a stack stands above its label.
        if (stack.length > 1) Object.assign(area, { y: area.y - 8, height: area.height + 16 });
        const overlaps = taken.map((other) =>
          Math.max((area.width + other.width) / 2 + 14 - Math.abs(area.x - other.x), 0) * Math.max((area.height + other.height) / 2 + 14 - Math.abs(area.y - other.y), 0));
        return { slot, aside, area, covered: overlaps.reduce((sum, overlap) => sum + overlap, Math.abs(aside)) };
      }));
      const [best] = options.sort((one, other) => one.covered - other.covered);
      for (const { id } of stack) this.#slots.set(id, best);
      taken.push(best.area);
      worst = Math.max(worst, best.covered / ((best.area.width + 28) * (best.area.height + 28)));
    }
    return worst;
  }

  /** @param {Picture} picture */
  draw(picture) {
    const pairs = this.nodes.flatMap((one, index) => this.nodes.slice(index + 1).map((other) => [one, other]));
    const [resting, travelling] = [true, false].map((rests) => picture.moving.filter((flight) => (flight.progress === REST) === rests));
    this.svg.replaceChildren(
      ...this.#partitions(picture),
      ...pairs.flatMap(([one, other]) => this.#link(picture, one, other)),
      ...travelling.map((flight) => this.#message([flight])),
      ...this.nodes.map((node) => this.#node(picture, node)),
      ...stacksOf(resting, this.isBrief).map((stack) => this.#message(stack)),
    );
  }

  /** Shades each group of running nodes that reach each other, if cuts have made several. @param {Picture} picture */
  #partitions({ cut, states }) {
    let groups = this.nodes.filter((node) => states.get(node)?.role !== "down").map((node) => [node]);
    /** @param {string} one @param {string} other */
    const isLinked = (one, other) => !cut.includes(`${one} ${other}`) && (states.get(one)?.links?.[other] ?? !states.get(one)?.links);
    for (const node of groups.flat()) {
      const near = groups.filter((group) => group.some((other) => other === node || isLinked(node, other)));
      groups = [...groups.filter((group) => !near.includes(group)), near.flat().sort()];
    }
    return (cut.length && groups.length > 1 ? groups : []).map((group) => {
      const corners = group.map((node) => `${this.#placeOf(node).x} ${this.#placeOf(node).y}`);
      return shape("path", { class: "partition", "data-part": "partition", d: `M${corners.join("L")}h0.1z` }, shape("title", {}, `(${group.join(" ")})`));
    });
  }

  /** Each running node decides the look of its own half of a link. @param {Picture} picture @param {string} one @param {string} other */
  #link({ states, cut }, one, other) {
    /** @param {string} node @param {string} peer */
    const kindAt = (node, peer) => (states.get(node)?.links ?? { [peer]: "plain" })[peer];
    const kinds = [[one, other], [other, one]].map(([node, peer]) => (states.get(node)?.role === "down" ? kindAt(peer, node) : kindAt(node, peer)));
    if (!kinds[0]) return [];
    const ends = [this.#placeOf(one), this.#placeOf(other)];
    const [middle, isCut] = [between(ends[0], ends[1], 0.5), cut.includes(`${one} ${other}`)];
    const attributes = { class: "link", "data-part": `${one}-${other}`, "data-command": `${isCut ? "mend" : "cut"} ${one} ${other}` };
    return [shape("g", attributes,
      shape("title", {}, `${one}–${other}: ${isCut ? "cut" : `${kinds[0]} at ${one}, ${kinds[1]} at ${other}`}`),
      segment(ends[0], ends[1], "target"),
      ...ends.map((end, side) => segment(end, between(end, middle, isCut ? 0.88 : 1), isCut ? "cut" : kinds[side])),
      ...(isCut ? [cross(middle, 8)] : []))];
  }

  /** @param {Picture} picture @param {string} node */
  #node({ states, timers, time, changed }, node) {
    const { role = "", term, notes = [], held, heldStamp } = states.get(node) ?? {};
    const { x, y, level } = this.#placeOf(node);
    const attributes = { class: "node", "data-part": node, "data-role": role, "data-node": node };
    const group = shape("g", { ...attributes, transform: `translate(${x} ${y})` });
    if (changed.includes(node)) group.append(shape("circle", { class: "halo", r: RADIUS + 18 }));
    group.append(shape("circle", { class: "body", r: RADIUS }), ...(role === "down" ? [cross({ x: 32, y: -32 }, 13)] : []));
    group.append(words(node, 0, term === undefined ? 0 : -12, "name"), term === undefined ? "" : words(`term ${term}`, 0, 17, "term"));
    const timer = timers[node];
    if (timer) {
      const left = Math.max(timer.due - time, 0);
      const arc = { r: TIMER_RADIUS, pathLength: timer.span, "stroke-dasharray": `${left} ${timer.span}`, transform: "rotate(-90)" };
      group.append(shape("circle", { class: "track", r: TIMER_RADIUS }));
      group.append(shape("circle", { class: "timer", ...arc }, shape("title", {}, `timer ${(left / 1000).toFixed(1)} s`)));
    }
    const lines = [role === "leader" ? "★ leader" : role, ...(role === "down" ? [] : notes)].filter(Boolean);
    const queue = held && role !== "down" ? [`holds back: ${shorten(held.join(", "), 8) || "–"}`, ...(heldStamp ? [`stamped ${heldStamp}`] : [])] : [];
    group.append(this.#texts([...lines, ...queue], x, level, Boolean(role), held?.length ? queue.length : 0));
    return group;
  }

  /** Writes beside a node where no link is. @param {string[]} lines @param {number} x @param {number} level @param {boolean} hasRole @param {number} holdingLines How many of the last lines name held messages. */
  #texts(lines, x, level, hasRole, holdingLines) {
    const [gap, height] = [TIMER_RADIUS + 14, 27 * (lines.length - 1)];
    const side = x < this.centre - 1 ? -1 : 1;
    let [left, top, anchor] = [side * gap, -height / 2 - (level ? 0 : 16), side < 0 ? "end" : "start"];
    if (level > 0.9 && this.hasTextsBelow) [left, top, anchor] = [0, gap + 10, "middle"];
    else if (level > 0 && level <= 0.9) [left, top, anchor] = [0, -gap - 10 - height, "middle"];
    return shape("g", { class: "texts", "text-anchor": anchor }, ...lines.map((line, index) =>
      words(line, left, top + 27 * index, (index === 0 && hasRole && "role") || (index >= lines.length - holdingLines ? "holding" : ""))));
  }

  /** @param {import("./film.js").Moving[]} stack */
  #message(stack) {
    const [flight] = stack;
    const [from, to, { slot, aside }] = [this.#placeOf(flight.from), this.#placeOf(flight.to), this.#slots.get(flight.id) ?? { slot: REST, aside: 0 }];
    const { progress, lost } = flight;
    const { x, y } = this.#pointOf(flight, progress < REST ? (slot * progress) / REST : slot + ((1 - slot) * (progress - REST)) / (1 - REST), aside);
    const { lines, width, height } = labelOf(flight, this.isBrief);
    const angle = Math.atan2(to.y - from.y, to.x - from.x);
    const edge = Math.min(width / 2 / Math.abs(Math.cos(angle)), height / 2 / Math.abs(Math.sin(angle)));
    const tip = { x: edge * Math.cos(angle), y: edge * Math.sin(angle) };
    const className = `message${lost ? " lost" : ""}${flight.held ? " held" : ""}${flight.sort === "beat" ? " beat" : ""}`;
    const attributes = { class: className, "data-part": `${flight.from}>${flight.to}`, transform: `translate(${x} ${y})`, style: `--sort: var(--${flight.sort})` };
    return shape("g", lost ? attributes : { ...attributes, "data-flight": flight.id },
      shape("title", {}, stack.map(({ text }) => `${flight.from} → ${flight.to}${lost ? " (lost)" : ""}: ${text}`).join("\n")),
      lost ? "" : arrowhead(tip, angle),
      box(0, 0, width, height),
      ...lines.map((line, index) => words(line, 0, 22 * (index - (lines.length - 1) / 2))),
      stack.length > 1 ? badge(stack.every(({ label }) => label === flight.label) ? `×${stack.length}` : `+${stack.length - 1}`, width / 2, -height / 2 - 6) : "",
      lost ? cross(between({ x: 0, y: 0 }, tip, 1 + 8 / edge), 8) : "");
  }
}
