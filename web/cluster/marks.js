// What space-time diagrams consist of: arrows, crosses, the lines of servers, and their colours. The live page imports it, and
// `roundtable-lab trace draw` puts it into its page without the word `export`.

const SORTS = {
  chat: ["CHAT", "DELETE"], ack: ["ACK"], error: ["ERROR"],
  vote: ["ELECTION", "ELECTION_OK", "COORDINATOR", "REQUEST_VOTE", "TIMEOUT_NOW"],
  order: ["APPEND_ENTRIES", "SYNC", "INSTALL_SNAPSHOT", "MEMBERS", "METADATA_UPDATE"],
  beat: ["HEARTBEAT", "APPEND_ENTRIES (empty)", "timer"],
};
export const sortNamed = (label) => Object.keys(SORTS).find((sort) => SORTS[sort].includes(label)) || "other";

// The colour and the width of a server's line, by its state.
const LINES = { LEADER: ["leader", 5], ELECTION_IN_PROGRESS: ["election", 4], DOWN: ["down", 1.5], ASLEEP: ["asleep", 3] };
export const lineOf = (state, width = 2) => LINES[state] || ["line", width];

export function coloursOf(element) {
  const style = getComputedStyle(element), colours = {};
  for (const name of ["back", "text", "soft", "rule", "line", "leader", "election", "down", "asleep", "chat", "ack", "vote",
    "order", "beat", "error", "other", "follow", "select"]) colours[name] = style.getPropertyValue("--" + name).trim();
  return colours;
}

// A part of a server's line. `cover`: how much of the arrows behind it the band of a server that is down hides.
export function drawLife(ctx, colours, x, top, bottom, state, { width = 2, cover = 0, size = 1 } = {}) {
  const [name, thick] = lineOf(state, width);
  if (state === "DOWN") {
    for (const [colour, alpha] of [[colours.back, cover], [colours.down, cover ? 0.3 : 0.18]]) {
      ctx.globalAlpha = alpha;
      ctx.fillStyle = colour;
      ctx.fillRect(x - 11 * size, top, 22 * size, Math.max(bottom - top, 1));
    }
    ctx.globalAlpha = 1;
  }
  ctx.strokeStyle = colours[name];
  ctx.lineWidth = thick * size;
  ctx.setLineDash(({ DOWN: [1, 6], ASLEEP: [3, 5], ELECTION_IN_PROGRESS: [6, 3] }[state] || []).map((part) => part * size));
  ctx.beginPath(); ctx.moveTo(x, top); ctx.lineTo(x, bottom); ctx.stroke();
  ctx.setLineDash([]);
}

export function drawArrow(ctx, x1, y1, x2, y2, colour, hasHead, size = 1) {
  const length = Math.hypot(x2 - x1, y2 - y1);
  ctx.strokeStyle = ctx.fillStyle = colour;
  ctx.lineWidth = 1.2 * size;
  ctx.beginPath(); ctx.moveTo(x1, y1); ctx.lineTo(x2, y2); ctx.stroke();
  if (!hasHead || length < 16) return;
  const [dx, dy] = [(x2 - x1) / length * size, (y2 - y1) / length * size], [tx, ty] = [x2 - 3 * dx, y2 - 3 * dy];
  ctx.beginPath();
  ctx.moveTo(tx, ty);
  ctx.lineTo(tx - 8 * dx + 3 * dy, ty - 8 * dy - 3 * dx);
  ctx.lineTo(tx - 8 * dx - 3 * dy, ty - 8 * dy + 3 * dx);
  ctx.fill();
}

// A message that never arrived: a piece of an arrow, and a cross.
export function drawLost(ctx, x1, y1, towards, colour, size = 1) {
  const step = Math.sign(towards - x1), x2 = x1 + step * Math.min(Math.abs(towards - x1) * 0.5, 60 * size), y2 = y1 + 8 * size;
  ctx.strokeStyle = colour;
  ctx.lineWidth = size;
  ctx.setLineDash([4 * size, 3 * size]);
  ctx.beginPath(); ctx.moveTo(x1, y1); ctx.lineTo(x2, y2); ctx.stroke();
  ctx.setLineDash([]);
  drawCross(ctx, x2, y2, 3 * size);
}

export function drawCross(ctx, x, y, size) {
  ctx.beginPath();
  ctx.moveTo(x - size, y - size); ctx.lineTo(x + size, y + size);
  ctx.moveTo(x + size, y - size); ctx.lineTo(x - size, y + size);
  ctx.stroke();
}

// Text with a border in the colour of the background, so that it can be read above lines.
export function drawText(ctx, colours, text, x, y, colour, border = 3) {
  ctx.lineWidth = border;
  ctx.strokeStyle = colours.back;
  ctx.lineJoin = "round";
  ctx.strokeText(text, x, y);
  ctx.fillStyle = colour;
  ctx.fillText(text, x, y);
}

// As much of `text` as fits into `room` pixels; nothing when that is no word.
export function fit(ctx, text, room) {
  if (ctx.measureText(text).width <= room) return text;
  let length = Math.floor(text.length * room / ctx.measureText(text).width);
  while (length > 2 && ctx.measureText(text.slice(0, length) + "…").width > room) length--;
  return length > 2 ? text.slice(0, length) + "…" : "";
}
