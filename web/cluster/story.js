// Turns the servers' events into lines, dots and arrows, each with a vertical position (`place`).
//
// A message takes a tenth of a millisecond, and then nothing happens for a second. So positions are not proportional to time. Each
// step of a message moves down by a fixed distance, and later events are lower. Quiet times are shortened.

import { sortNamed } from "./marks.js";

// The distances, for a size of 1.
const HOP = 30, ROW = 30, NEXT = 6, QUIET = 22;
// Events within this time count as simultaneous, and may have the same position.
const MOMENT_MS = 25;
// How long an event waits for earlier events of other servers, and a received message for the event of its sending.
const HOLD_MS = 100, CAUSE_MS = 500;
// A message that was not received within this time counts as lost.
const LOST_MS = 2000;
const DOTS_MAX = 3000, WAITING_MAX = 2000, NOTES_MAX = 100;
// A leader that is elected within this time after another one was lost is its successor.
const SUCCESSION_MS = 10000;

const shortened = (names) => (names.length > 3 ? `${names.slice(0, 2).join(", ")} and ${names.length - 2} more` : names.join(", "));

export class Story {
  // `tell(what, line, view)` is called when a server "leads", or "holds" a message back.
  constructor(tell) {
    Object.assign(this, { tell, lines: [], dots: [], arrows: [], notes: [], sent: new Map(), early: new Set(), unsafe: new Set(), end: 0, showsAll: false });
    // Where a leader was last lost and, if its connection broke, when.
    this.fall = null;
    this.moment = { at: 0, place: 0 };
    this.last = { at: performance.now(), place: 0 };
  }

  line(id) {
    let line = this.lines.find((line) => line.id === id);
    if (!line) {
      line = { id, state: "LOOKING", leader: "", term: "", link: "", linkAt: performance.now(), last: -Infinity, lives: [], waiting: [], said: "" };
      this.lines.push(line);
      this.lines.sort((a, b) => a.id.localeCompare(b.id, "en", { numeric: true }));
      this.live(line, "LOOKING", this.placeNow());
    }
    return line;
  }

  // ------------------------------------------------------------ places

  placeNow(at = performance.now()) {
    return Math.max(this.last.place + Math.max(at - this.last.at, 0) / 1000 * QUIET, this.end);
  }

  place(at, line, cause, room) {
    if (at - this.moment.at > MOMENT_MS) this.moment = { at, place: this.placeNow(at) };
    const place = Math.max(this.moment.place, line.last + room, cause ? cause.place + HOP : 0);
    line.last = place;
    if (place >= this.end) this.last = { at, place };
    this.end = Math.max(this.end, place);
    return place;
  }

  live(line, state, place) {
    const last = line.lives.at(-1);
    if (last) last.to = place;
    line.lives.push({ from: place, to: Infinity, state });
  }

  // ------------------------------------------------------------ what comes in

  hear(event) {
    const { waiting } = this.line(event.node);
    waiting.push(event);
    // The page is hidden: the oldest events are dropped.
    if (waiting.length > WAITING_MAX) waiting.shift();
  }

  // The connection to a server has changed. It is not an event of the server, so it does not wait.
  link(id, link) {
    const line = this.line(id), before = line.link;
    if (before === link) return;
    Object.assign(line, { link, linkAt: performance.now(), loss: null });
    if (link === "up") return this.live(line, line.state, this.placeNow());
    const isDown = link === "down";
    if (isDown) for (const event of line.waiting.splice(0)) this.take(event);
    const place = this.place(line.linkAt, line, null, ROW);
    this.live(line, "ASLEEP", place);
    const dot = { place, line, kind: "pause", text: isDown ? "no connection" : "silent", colour: "asleep", keys: [] };
    if (before && link !== "full") this.add(dot);
    if (line.state === "LEADER") this.fall = { place, at: isDown ? line.linkAt : -Infinity };
    if (isDown) Object.assign(line, { state: "LOOKING", leader: "", term: "", loss: dot });
  }

  // The connection to the server `id` was lost because the server died.
  confirmDeath(id) {
    const line = this.line(id);
    if (!line.loss) return;
    Object.assign(line.loss, { kind: "crash", text: "dead", colour: "down" });
    line.lives.at(-1).state = "DOWN";
    line.loss = null;
  }

  // Draws a line across the diagram for something that concerns several servers, such as a cut. It waits for earlier events.
  note(text, colour) {
    this.hear({ kind: "note", node: this.lines[0].id, at: performance.now(), text, colour });
  }

  addNote({ at, text, colour }) {
    const place = this.placeNow(at) + ROW;
    for (const line of this.lines) line.last = place + ROW / 2;
    Object.assign(this, { end: place, last: { at, place } });
    this.notes = [...this.notes.slice(-NOTES_MAX), { place, text, colour }];
  }

  // Handles the events that have waited long enough, in order of time, and the sending of a message before its arrival.
  release(now = performance.now()) {
    for (;;) {
      let next = null;
      for (const { waiting: [event] } of this.lines) {
        if (event && event.at <= now - HOLD_MS && !(next && next.at <= event.at) && !this.lacksCause(event, now)) next = event;
      }
      if (!next) break;
      this.line(next.node).waiting.shift();
      this.take(next);
    }
    this.forget(now);
  }

  lacksCause({ kind, frame, peers, at }, now) {
    if (kind !== "receive" || !frame || this.sent.has(frame)) return false;
    const sender = this.lines.find((line) => line.id === peers?.[0]);
    return now - at <= CAUSE_MS ? sender?.link === "up" : sender?.waiting.some((event) => event.frame === frame);
  }

  forget(now) {
    for (const [frame, sent] of this.sent) {
      if (now - sent.at < LOST_MS) break;
      for (const peer of sent.dot && !sent.isAnswer ? sent.peers : []) {
        // A living server that this page did not watch at the time may well have received it.
        const towards = this.line(peer), wasWatched = towards.link === "up" && towards.linkAt < sent.at;
        const isLost = wasWatched || towards.lives.at(-1).state === "DOWN";
        if (isLost) this.arrows.push({ from: sent.dot, towards, sort: "down", keys: sent.dot.keys });
      }
      this.sent.delete(frame);
    }
    if (this.dots.length > DOTS_MAX) {
      this.dots.splice(0, DOTS_MAX / 3);
      const first = this.dots[0].place;
      this.arrows = this.arrows.filter((arrow) => arrow.from.place >= first);
      for (const line of this.lines) line.lives = line.lives.filter((life) => life.to >= first);
    }
  }

  take(event) {
    const line = this.line(event.node);
    if (event.kind === "state") this.changes(event, line);
    else if (event.kind === "held") this.holds(event, line);
    else if (event.kind === "note") this.addNote(event);
    else if (event.kind === "lost") this.mark(event, line, { text: `${event.lost} events not shown`, colour: "soft" });
    else if (event.kind === "send" && event.frame) this.sends(event, line);
    else if (event.kind === "receive" && event.frame) this.receives(event, line);
    else if (["receive", "deliver", "ack"].includes(event.kind)) this.meetsClient(event, line);
  }

  changes(event, line) {
    const [before, term] = [line.state, line.term];
    Object.assign(line, { state: event.state, leader: event.leader || "", term: event.term || line.term });
    if (line.state === before && (line.state !== "LEADER" || term === line.term)) return;
    const since = event.at - this.fall?.at, after = since >= 50 && since < SUCCESSION_MS ? ` after ${(since / 1000).toFixed(1)} s` : "";
    const texts = { LEADER: [`leads${after}`, "leader"], ELECTION_IN_PROGRESS: ["campaigns", "vote"] };
    const [text, colour] = texts[line.state] || [];
    const place = this.place(event.at, line, null, text ? ROW : 0);
    this.live(line, line.state, place);
    if (text) {
      this.add({ place, line, kind: "state", text, colour, keys: [] });
      line.last += ROW * 0.5;
    }
    if (line.state !== "LEADER") return;
    this.tell("leads", line);
    this.fall = null;
  }

  holds(event, line) {
    this.mark(event, line, { text: `holds ${event.say} back`, colour: "vote" });
    line.last += ROW * 0.5;
    this.tell("holds", line, event.view);
  }

  sends(event, line) {
    const underWay = (event.peers ?? []).filter((peer) => !this.early.delete(`${event.frame} ${peer}`));
    const sent = { at: event.at, peers: new Set(underWay), dot: null, isAnswer: event.type === "ACK" };
    this.sent.set(event.frame, sent);
    if (!this.isShown(event, line)) return;
    const near = this.dots.findLast((dot) => dot.line === line);
    // Messages that a server sends at the same time start at one dot.
    const isSame = near && near.place === line.last && event.at - near.at < 2;
    sent.dot = isSame ? near : this.mark(event, line, {}, null, sortNamed(event.type) === "vote" ? 2 * NEXT : NEXT);
    for (const key of event.about || []) if (!sent.dot.keys.includes(key)) sent.dot.keys.push(key);
    sent.sort = sortNamed(event.type);
    sent.keys = [...(event.about || []), event.frame];
    sent.meaning = meaningOf(event);
    // A candidate begins a phase with a probe to each side.
    if (sent.meaning.candidate === line.id) Object.assign(sent.dot, { kind: "phase", text: `phase ${sent.meaning.phase}`, candidate: line.id });
  }

  receives(event, line) {
    const sent = this.sent.get(event.frame);
    if (!sent) {
      // The sender's events are very late. The message gets no arrow, but must not count as lost.
      if (this.early.size > DOTS_MAX) this.early.clear();
      this.early.add(`${event.frame} ${line.id}`);
      return;
    }
    sent.peers.delete(line.id);
    if (!sent.peers.size) this.sent.delete(event.frame);
    if (!sent.dot) return;
    // One arrow represents all messages that a server sends to another one at the same time.
    const same = this.arrows.findLast((arrow) => arrow.from === sent.dot && arrow.to?.line === line);
    if (same) {
      if (sent.meaning.text) Object.assign(same, { isReply: false }, sent.meaning);
      same.keys.push(...sent.keys);
      return;
    }
    const dot = this.mark(event, line, {}, sent.dot, NEXT);
    this.arrows.push({ from: sent.dot, to: dot, sort: sent.sort, keys: sent.keys, ...sent.meaning });
  }

  meetsClient(event, line) {
    const isChat = event.type === "CHAT", people = event.clients || [];
    if (!isChat && event.kind !== "ack") return;
    const [key = ""] = event.about || [];
    // Other requests than messages are acknowledged, too.
    if (event.kind === "ack" && !this.unsafe.delete(key)) return;
    const who = shortened(people), isMany = people.length > 1;
    if (event.kind === "receive") {
      if (this.unsafe.size > DOTS_MAX) this.unsafe.clear();
      this.unsafe.add(key);
      this.mark(event, line, { text: who ? `${who}: ${event.say}` : "a message", colour: "chat", isAbove: true }, null, ROW);
      return;
    }
    const looks = event.kind === "deliver" ? { text: who && `${who} ${isMany ? "read" : "reads"} it`, colour: "chat" } : { text: "✓ safe", colour: "ack" };
    this.mark(event, line, looks, null, ROW * 0.75);
    // Leaves room for the text beside the dot.
    line.last += ROW * 0.4;
  }

  mark(event, line, looks, cause, room) {
    const place = this.place(event.at, line, cause, room ?? ROW);
    return this.add({ place, at: event.at, line, kind: event.kind, keys: [...(event.about || [])], ...looks });
  }

  add(dot) {
    this.dots.push(dot);
    return dot;
  }

  // Shows messages that carry a text or a vote. The others are repeated constantly.
  isShown(event, line) {
    if (this.showsAll) return true;
    const say = event.say || "";
    switch (event.type) {
      case "APPEND_ENTRIES": {
        if (say.startsWith("request")) return say.includes(" entries");
        return this.isNews(line, say.match(/match_index \d+/)?.[0]);
      }
      case "ACK": {
        // A message gets two answers: when it is received, and when it is on disk. Only the second one is shown.
        const [, held, synced] = say.match(/held (\d+), synced (\d+)/) || [];
        return say.includes("synced") && held === synced && this.isNews(line, say);
      }
      default: return ["chat", "vote"].includes(sortNamed(event.type));
    }
  }

  // Whether the server's last answer was different.
  isNews(line, said = "") {
    const isNews = said !== "" && said !== line.said;
    if (isNews) line.said = said;
    return isNews;
  }
}

// The words on the arrow of an election message. A probe also has its candidate and its phase.
export function meaningOf({ type, say = "" }) {
  const field = (name) => say.match(new RegExp(`(?:^|, )${name} ([^,]+)`))?.[1];
  // Hirschberg and Sinclair: in phase k, a probe travels 2^k hops.
  if (type === "ELECTION" && say.startsWith("probe")) {
    return { text: `${field("id")} ${field("d")}/${2 ** field("k")}`, candidate: field("id"), phase: field("k") };
  }
  if (type === "ELECTION" && say.startsWith("reply")) return { text: "", isReply: true };
  return { text: wordOf(type, say, field) };
}

function wordOf(type, say, field) {
  // In the design `sequencer`, ELECTION is a pre-vote.
  if (["REQUEST_VOTE", "ELECTION"].includes(type) && say.startsWith("request")) {
    return field("pre_vote") === "true" ? "would you\nvote for me?" : "vote for me!";
  }
  switch (type) {
    case "REQUEST_VOTE": return field("vote_granted") === "true" ? "yes" : "no";
    case "ELECTION": return say.startsWith("announcement") ? `${field("id")} leads!` : "anyone higher?";
    case "ELECTION_OK": return "I rank higher";
    case "COORDINATOR": return "I lead!";
    case "TIMEOUT_NOW": return "take over!";
    default: return "";
  }
}
