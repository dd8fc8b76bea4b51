// The steps around the shown one: a line for each process, and a row for each step.

import { coloursOf, drawArrow, drawLife, drawLost, drawText, fit } from "../../../../web/cluster/marks.js";

/** The names that `drawLife` has for the roles. */
const LIVES = new Map([["leader", "LEADER"], ["candidate", "ELECTION_IN_PROGRESS"], ["down", "DOWN"], ["paused", "ASLEEP"]]);

/** One picture of a replay. */
export class Diagram {
  /** @param {HTMLCanvasElement} canvas @param {import("./replay.js").Replay} replay */
  constructor(canvas, replay) {
    this.replay = replay;
    this.ctx = /** @type {CanvasRenderingContext2D} */ (canvas.getContext("2d"));
    this.colours = /** @type {Record<string, string>} */ (coloursOf(canvas));
    this.em = Number.parseFloat(getComputedStyle(canvas).fontSize);
    this.width = canvas.clientWidth;
    canvas.width = this.width * devicePixelRatio;
    canvas.height = canvas.clientHeight * devicePixelRatio;
    this.ctx.scale(devicePixelRatio, devicePixelRatio);
    this.ctx.font = `${0.85 * this.em}px system-ui, sans-serif`;
    this.ctx.textBaseline = "middle";

    // Where there is no room beside the lines, a text stands above its arrow.
    const columns = replay.run.processes.length;
    this.isNarrow = this.width < (22 + 2.4 * columns) * this.em;
    this.left = this.isNarrow ? 0 : 3.4 * this.em;
    this.gap = this.isNarrow ? this.width / columns : Math.min(Math.max((this.width - 32 * this.em) / columns, 2.4 * this.em), 6 * this.em);
    this.rowHeight = (this.isNarrow ? 2.2 : 1.6) * this.em;
    const count = Math.max(Math.floor(canvas.clientHeight / this.rowHeight) - 1, 1);
    const later = replay.neighbours(1, count);
    const earlier = replay.neighbours(-1, count - 1 - Math.min(later.length, Math.floor(count / 4)));
    /** The index of the step in each row. */
    this.rows = replay.index < 0 ? [] : [...earlier.reverse(), replay.index, ...later].slice(0, count);
  }

  /** @param {number} y @returns {number | undefined} */
  stepAt(y) {
    return this.rows[Math.floor(y / this.rowHeight) - 1];
  }

  /** @param {string} process */
  xOf(process) {
    return this.left + (this.replay.run.processes.indexOf(process) + 0.5) * this.gap;
  }

  /** A step without a row lies between its neighbours. @param {number} index */
  yOf(index) {
    const row = this.rows.findIndex((other) => other >= index);
    return (row + (this.isNarrow ? 1.75 : 1.5) - (this.rows[row] === index ? 0 : 0.5)) * this.rowHeight;
  }

  draw() {
    const { ctx, colours, replay } = this;
    for (const [row, index] of this.rows.entries()) {
      const top = (row + 1) * this.rowHeight;
      ctx.fillStyle = colours.select;
      if (index === replay.index) ctx.fillRect(0, top, this.width, this.rowHeight);
      for (const process of replay.run.processes) {
        const state = replay.states[index].get(process);
        drawLife(ctx, colours, this.xOf(process), top, top + this.rowHeight, LIVES.get(state?.role ?? ""), { width: state ? 2 : 1 });
      }
    }
    for (const draw of [this.drawMark, this.drawLabel]) {
      for (const index of this.rows) {
        ctx.globalAlpha = index > replay.index ? 0.35 : 1;
        draw.call(this, index);
      }
    }
    ctx.globalAlpha = 1;
    ctx.textAlign = "center";
    for (const process of replay.run.processes) {
      drawText(ctx, colours, fit(ctx, process, this.gap + 4), this.xOf(process), this.rowHeight / 2, colours.text);
    }
  }

  /** @param {number} index */
  drawMark(index) {
    const { ctx, colours } = this;
    const { from, to, sent, lost, sort } = this.replay.run.steps[index];
    const [y, size, colour] = [this.yOf(index), this.em / 12, colours[sort ?? "other"]];
    ctx.fillStyle = colour;
    if (!to) ctx.fillRect(this.left, y, this.gap * this.replay.run.processes.length, 1);
    else if (!from) ctx.fillRect(this.xOf(to) - 4 * size, y - 4 * size, 8 * size, 8 * size);
    else if (lost) {
      // It ends in the last gap, so that one sees for which process it was.
      const x = this.xOf(to) - Math.sign(this.xOf(to) - this.xOf(from)) * this.gap;
      drawArrow(ctx, this.xOf(from), y - 4 * size, x, y - 4 * size, colours.down, false, 0.8 * size);
      drawLost(ctx, x, y - 4 * size, this.xOf(to), colours.down, size);
    } else drawArrow(ctx, this.xOf(from), this.yOf(sent ?? index), this.xOf(to), y, colour, true, size);
  }

  /** @param {number} index */
  drawLabel(index) {
    const { ctx, colours, em } = this;
    const { steps, processes, broken } = this.replay.run;
    const [x, y] = this.isNarrow ? [em / 2, this.yOf(index) - 0.9 * em] : [this.left + this.gap * processes.length + em / 2, this.yOf(index)];
    drawText(ctx, colours, fit(ctx, steps[index].text, this.width - x), x, y, index === broken?.step ? colours.down : colours.text);
    if (!this.isNarrow) drawText(ctx, colours, `${(steps[index].time / 1000).toFixed(2)} s`, em / 3, y, colours.soft);
  }
}
