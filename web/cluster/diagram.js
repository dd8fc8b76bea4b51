// Draws a story on a canvas: each server is a line, time runs down, and the newest is at the bottom.

import { TONES } from "./dom.js";
import { coloursOf, drawArrow, drawCross, drawLife, drawLost, drawText, fit } from "./marks.js";

const FOOT = 36;
// The diagram follows the events with this delay, in milliseconds, so that people can see a message move.
const CATCH_UP_MS = 280;
// The least time between two pictures. The teacher's laptop also runs the servers.
const FRAME_MS = 30;

const isBig = (dot) => ["crash", "pause", "state", "held"].includes(dot.kind);

// Adds `box` to the boxes that are `taken`, unless it overlaps one. Returns whether it was added.
function claim(taken, box) {
  const overlaps = (other) => Math.abs(other.x - box.x) < (other.wide + box.wide) / 2 && Math.abs(other.y - box.y) < (other.tall + box.tall) / 2;
  return !taken.some(overlaps) && taken.push(box) > 0;
}

export class Diagram {
  constructor(canvas, story) {
    Object.assign(this, { canvas, story, head: 0, isPaused: false, span: null, followed: "", size: 1, drawnAt: performance.now() });
    this.colours = coloursOf(document.documentElement);
    const style = getComputedStyle(document.documentElement);
    this.tones = Array.from({ length: TONES }, (_, count) => style.getPropertyValue(`--tone${count}`));
    new ResizeObserver(() => this.resize()).observe(canvas.parentElement);
    this.resize();
  }

  resize() {
    const { clientWidth, clientHeight } = this.canvas.parentElement, ratio = window.devicePixelRatio || 1;
    [this.width, this.height] = [clientWidth, clientHeight];
    Object.assign(this.canvas, { width: clientWidth * ratio, height: clientHeight * ratio });
    this.canvas.getContext("2d").setTransform(ratio, 0, 0, ratio, 0, 0);
    this.size = Math.max(Math.min(clientHeight / 500, clientWidth / 780, 3), 0.65);
    this.draw();
  }

  xOf(line) { return (this.story.lines.indexOf(line) + 0.5) * this.width / this.story.lines.length; }
  yOf(place) { return this.height - FOOT * this.size - (this.head - place) * this.pitch; }

  // The pixels for one unit of place. A span fills the height, within limits.
  get pitch() {
    if (!this.span) return this.size;
    const fits = (this.height - 1.6 * FOOT * this.size) / (this.span.to - this.span.from);
    return Math.max(Math.min(fits, 1.7 * this.size), 0.8 * this.size);
  }

  isInSight({ place }) { return place >= this.head - this.height / this.pitch - 200 && place <= this.head; }

  // The colour of a candidate's probes is that of its entry in the vector clocks.
  toneOf(id) { return id && this.tones[(this.story.lines.findIndex((line) => line.id === id) + 1) % TONES]; }

  // Stops where it is, or goes on towards the present.
  stop(isPaused) {
    this.isPaused = isPaused;
    if (!isPaused) this.span = null;
  }

  // Scrolls until the places `from` to `to` are in sight, and stays there.
  show(from, to) {
    Object.assign(this, { span: { from, to }, isPaused: false });
  }

  // Scrolls towards the present or the span, unless the diagram is paused.
  advance(now = performance.now()) {
    const passed = Math.min(now - this.drawnAt, 1000);
    if (passed < FRAME_MS) return;
    this.drawnAt = now;
    if (this.isPaused) return;
    const end = this.span?.to ?? this.story.placeNow(now);
    this.head += (end - this.head) * (1 - Math.exp(-passed / CATCH_UP_MS));
    this.draw();
  }

  // Scrolls back by `part` of the visible height, or forward if it is negative.
  step(part) {
    this.isPaused = true;
    const first = this.story.dots[0]?.place ?? 0;
    this.head = Math.max(Math.min(this.head - part * this.height / this.pitch, this.story.placeNow()), first);
    this.draw();
  }

  draw() {
    const { story, colours, size } = this, ctx = this.canvas.getContext("2d");
    const top = this.head - this.height / this.pitch;
    const isInSight = (thing) => this.isInSight(thing);
    ctx.clearRect(0, 0, this.width, this.height);
    ctx.textBaseline = "middle";
    for (const line of story.lines) {
      for (const life of line.lives) {
        if (life.to < top || life.from > this.head) continue;
        const [from, to] = [Math.max(this.yOf(life.from), 0), this.yOf(Math.min(life.to, this.head))];
        drawLife(ctx, colours, this.xOf(line), from, to, life.state, { width: 3, size: size * 1.5 });
      }
    }
    const arrows = story.arrows.filter((arrow) => isInSight(arrow.from));
    for (const arrow of arrows) this.drawArrow(ctx, arrow);
    const dots = story.dots.filter(isInSight);
    for (const dot of dots) this.drawDot(ctx, dot);
    const taken = [];
    // The most important words get their room first.
    const labelled = dots.filter((dot) => dot.text);
    for (const note of story.notes.filter(isInSight)) this.drawNote(ctx, note, taken);
    for (const dot of labelled.filter(isBig)) this.drawLabel(ctx, dot, taken);
    for (const dot of labelled.filter((dot) => dot.candidate)) this.drawLabel(ctx, dot, taken);
    for (const arrow of arrows) this.drawWord(ctx, arrow, taken);
    for (const dot of labelled.filter((dot) => !isBig(dot) && !dot.candidate)) this.drawLabel(ctx, dot, taken);
    ctx.globalAlpha = 1;
  }

  isFollowed(thing) { return this.followed !== "" && thing.keys.includes(this.followed); }
  strength(thing) { return this.followed === "" || this.isFollowed(thing) ? 1 : 0.12; }

  drawArrow(ctx, arrow) {
    const { colours, size } = this, [x1, y1] = [this.xOf(arrow.from.line), this.yOf(arrow.from.place)];
    ctx.globalAlpha = this.strength(arrow);
    // A lost message ends well before the next line.
    const next = x1 + Math.sign(this.xOf(arrow.towards) - x1) * 0.7 * this.width / this.story.lines.length;
    if (!arrow.to) return drawLost(ctx, x1, y1, next, colours.down, size * 2.4);
    const [x2, y2] = [this.xOf(arrow.to.line), this.yOf(arrow.to.place)];
    // Up to the present end of the diagram.
    const part = Math.max(Math.min((this.head - arrow.from.place) / (arrow.to.place - arrow.from.place), 1), 0);
    const isAnswer = arrow.isReply || arrow.sort === "ack" || (arrow.sort === "order" && arrow.keys.length < 2);
    const colour = this.isFollowed(arrow) ? colours.follow : isAnswer ? colours.line : this.toneOf(arrow.candidate) ?? colours[arrow.sort];
    drawArrow(ctx, x1, y1, x1 + (x2 - x1) * part, y1 + (y2 - y1) * part, colour, true, size * (isAnswer ? 1.4 : 2.6));
  }

  // Writes the words on an arrow, at the first spot where they hide no others.
  drawWord(ctx, arrow, taken) {
    if (!arrow.text || !arrow.to || arrow.to.place > this.head) return;
    // A question to all servers is written once.
    if (!arrow.candidate && taken.some((box) => box.arrow?.from === arrow.from && box.arrow.text === arrow.text)) return;
    const { colours, size } = this, rows = arrow.text.split("\n"), pitch = (this.story.lines.length < 4 ? 23 : 20) * size;
    ctx.font = `700 ${(this.story.lines.length < 4 ? 21 : 18) * size}px system-ui, sans-serif`;
    const wide = Math.max(...rows.map((row) => ctx.measureText(row).width)) + 8 * size, tall = rows.length * pitch + 2 * size;
    const boxAt = (part) => ({
      x: this.xOf(arrow.from.line) * (1 - part) + this.xOf(arrow.to.line) * part,
      y: this.yOf(arrow.from.place) * (1 - part) + this.yOf(arrow.to.place) * part, wide, tall, arrow,
    });
    // Between two lines, so that they stay visible.
    const gaps = Math.abs(this.story.lines.indexOf(arrow.from.line) - this.story.lines.indexOf(arrow.to.line));
    const parts = Array.from({ length: gaps }, (_, gap) => (gap + 0.5) / gaps);
    const box = [0, -0.2, 0.2].flatMap((step) => parts.map((part) => part + step / gaps)).map(boxAt).find((box) => claim(taken, box));
    if (!box) return;
    ctx.globalAlpha = this.strength(arrow);
    ctx.fillStyle = this.toneOf(arrow.candidate) ?? colours.back;
    ctx.fillRect(box.x - wide / 2, box.y - tall / 2, wide, tall);
    ctx.fillStyle = arrow.candidate ? "#fff" : colours[arrow.sort];
    ctx.textAlign = "center";
    rows.forEach((row, at) => ctx.fillText(row, box.x, box.y + (at - (rows.length - 1) / 2) * pitch));
  }

  drawNote(ctx, { place, text, colour }, taken) {
    const { colours, size } = this, y = this.yOf(place);
    ctx.globalAlpha = 1;
    ctx.font = `700 ${20 * size}px system-ui, sans-serif`;
    const box = { x: this.width / 2, y, wide: ctx.measureText(text).width + 24 * size, tall: 28 * size };
    taken.push(box);
    ctx.fillStyle = colours[colour];
    ctx.fillRect(0, y - 1.5 * size, this.width, 3 * size);
    ctx.fillRect(box.x - box.wide / 2, y - box.tall / 2, box.wide, box.tall);
    ctx.fillStyle = colours.back;
    ctx.textAlign = "center";
    ctx.fillText(text, box.x, y);
  }

  drawDot(ctx, dot) {
    const { colours, size } = this, [x, y] = [this.xOf(dot.line), this.yOf(dot.place)];
    ctx.globalAlpha = this.strength(dot);
    if (dot.kind === "crash") {
      ctx.strokeStyle = colours.down;
      ctx.lineWidth = 7 * size;
      return drawCross(ctx, x, y, 14 * size);
    }
    ctx.fillStyle = this.isFollowed(dot) ? colours.follow : colours[dot.colour] || colours.text;
    ctx.beginPath(); ctx.arc(x, y, (dot.kind === "state" ? 9 : 5) * size, 0, 7); ctx.fill();
  }

  // Writes the text of a dot on its right, or else on its left. A small one is left out if it would hide another.
  drawLabel(ctx, dot, taken) {
    const { colours, size } = this, big = isBig(dot);
    ctx.globalAlpha = this.strength(dot);
    ctx.font = `${big || dot.candidate ? 700 : 500} ${(big ? 22 : 19) * size}px system-ui, sans-serif`;
    const text = fit(ctx, dot.text, this.width * 0.4), wide = ctx.measureText(text).width, away = (big ? 20 : 12) * size + wide / 2;
    const y = this.yOf(dot.place) - (dot.isAbove || dot.candidate ? 14 * size : 0), tall = (big ? 24 : 19) * size;
    const sides = [away, -away].map((step) => ({ x: this.xOf(dot.line) + step, y, wide, tall }));
    const inSight = sides.filter(({ x }) => x - wide / 2 >= 0 && x + wide / 2 <= this.width);
    const box = inSight.find((box) => claim(taken, box)) ?? (big && inSight[0]);
    if (!box) return;
    ctx.textAlign = "center";
    drawText(ctx, colours, text, box.x, y, this.toneOf(dot.candidate) || colours[dot.colour] || colours.text, 6 * size);
  }

  // ------------------------------------------------------------ following

  // The message at this point of the canvas: its key, or nothing.
  keyAt(x, y) {
    const near = (x1, y1, x2, y2) => {
      const square = (x2 - x1) ** 2 + (y2 - y1) ** 2;
      const part = square ? Math.max(0, Math.min(1, ((x - x1) * (x2 - x1) + (y - y1) * (y2 - y1)) / square)) : 0;
      return Math.hypot(x1 + part * (x2 - x1) - x, y1 + part * (y2 - y1) - y);
    };
    let [best, least] = ["", 24 * this.size];
    const look = (thing, distance) => { if (thing.keys.length && distance < least) [best, least] = [thing.keys[0], distance]; };
    for (const dot of this.story.dots) {
      const [x1, y1] = [this.xOf(dot.line), this.yOf(dot.place)];
      look(dot, dot.text ? near(x1, y1 - 12 * this.size, x1 + 200 * this.size, y1 - 12 * this.size) : near(x1, y1, x1, y1));
    }
    for (const { from, to, keys } of this.story.arrows) {
      if (to) look({ keys }, near(this.xOf(from.line), this.yOf(from.place), this.xOf(to.line), this.yOf(to.place)));
    }
    return best;
  }

  follow(key) {
    this.followed = key;
    this.draw();
  }
}
