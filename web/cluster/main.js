// The live view of the cluster: connects to every server, and shows their state and their events.

import { Diagram } from "./diagram.js";
import { by, fill, html } from "./dom.js";
import { drawLogs, withMemory } from "./logs.js";
import { drawMap } from "./map.js";
import { drawRooms, stampText } from "./rooms.js";
import { headline, situationOf } from "./situation.js";
import { Story } from "./story.js";
import { Stream } from "./streams.js";

const isLesson = !location.pathname.endsWith("/cluster");
// A projector cannot show dark colours.
if (!isLesson && matchMedia("(prefers-color-scheme: dark)").matches) document.documentElement.dataset.theme = "dark";
const TICK_MS = 100;
// The state of the last five minutes can be looked at again.
const PAST_MAX = 3000;

// Tells "leads" and "holds" with the line of the server and the situation. A lesson stops the picture at these moments.
export const moments = new EventTarget();
function tell(what, line, view = line.view) {
  // The queue may be empty again by now, so the server keeps the view in which it was not.
  const situation = situationOf(story.lines.map((other) => (other === line ? { ...line, view } : other)), faults);
  moments.dispatchEvent(new CustomEvent(what, { detail: { line, situation } }));
}
export const story = new Story(tell);
export const diagram = new Diagram(by("canvas"), story);

// The teacher's faults in a lesson.
let faults = null;
// The situations so far, each with its place in the diagram, and the one that is shown instead of the present.
const past = [];
let frozen = null;

export function setFaults(next) {
  faults = next;
  // The picture may stop at the next election, before the page has noticed the silence itself.
  for (const { id, sleeps } of next?.servers ?? []) if (sleeps) story.line(id).stream?.fallSilent();
}

// ---------------------------------------------------------------- servers

async function findServers() {
  try {
    // Relative, like all addresses of this server: a proxy may serve it below a path.
    const found = await (await fetch("cluster/servers")).json();
    for (const { id, address } of found.servers) watch(id, id === found.node ? new URL(".", location.href) : `${location.protocol}//${address}/`);
    document.title = `${found.cluster}: ${found.design} · Roundtable`;
    by("design").textContent = found.design;
    if (found.sites) showSites(found.sites);
  } catch { /* The server of this page is dead. The others are known. */ }
}

function showSites({ name, standing, links }) {
  const used = links.filter(({ state }) => state !== "idle");
  const shown = used.map(({ site, state, lag_ms }) => html("span", state, `${site}: ${state}, lag ${(lag_ms / 1000).toFixed(1)} s`));
  by("sites").hidden = false;
  fill(by("sites"), [html("b", "", standing === "linked" ? `Site ${name}` : `Site ${name}, ${standing.replace("_", " ")}`), ...shown]);
}

function watch(id, address) {
  const line = story.line(id);
  if (line.address) return;
  line.address = address;
  line.stream = new Stream(address, (event) => story.hear(event), (state) => story.link(id, state), (view) => see(line, view));
}

function see(line, view) {
  const before = line.view, heldIn = (view) => view?.room?.held.map(({ stamp }) => stampText(stamp)) ?? [];
  line.view = view.log ? { ...view, log: withMemory(view.log, before?.log) } : view;
  const fresh = heldIn(view).find((stamp) => !heldIn(before).includes(stamp));
  if (fresh) story.hear({ kind: "held", node: line.id, at: performance.now(), say: fresh, view });
}

// ---------------------------------------------------------------- the state

function tick() {
  story.release();
  if (story.lines.length === 0) return;
  const situation = situationOf(story.lines, faults), { look, text } = headline(situation);
  for (const { id, status } of situation.servers) if (status === "dead") story.confirmDeath(id);
  past.push({ place: story.placeNow(), situation });
  if (past.length > PAST_MAX) past.shift();
  by("news").className = look;
  fill(by("news"), [new Text(text)]);
  showHeads(situation.servers);
  showState(frozen ?? situation);
}

function showState(situation) {
  fill(by("map"), drawMap(situation));
  by("state").style.setProperty("--id-length", Math.max(...situation.servers.map(({ id }) => id.length)));
  by("past").hidden = !frozen;
  const view = situation.servers.find((server) => server.view)?.view;
  if (!view) return;
  const { facts, title, rows, legend } = (view.log ? drawLogs : drawRooms)(situation.servers);
  fill(by("facts"), facts);
  fill(by("title"), [new Text(title)]);
  fill(by("rows"), rows);
  fill(by("legend"), [html("span", "", legend)]);
  by("probes").hidden = !story.arrows.some((arrow) => arrow.candidate && diagram.isInSight(arrow.from));
}

function showHeads(servers) {
  servers.forEach((server, place) => {
    const head = by("heads").children[place] || by("heads").appendChild(by("head").content.firstElementChild.cloneNode(true));
    Object.assign(head.dataset, { server: server.id, role: server.look });
    const parts = { id: new Text(server.id), role: new Text(server.role), people: peopleOf(server) };
    for (const [name, part] of Object.entries(parts)) fill(head.querySelector(`.${name}`), [part]);
  });
  document.dispatchEvent(new CustomEvent("heads"));
}

// Who is connected to the server. If the page is not, a link: there the browser says why, and may offer to accept a certificate.
function peopleOf({ id, status, address, view }) {
  if (status === "unreached") return Object.assign(html("a", "", `Open ${id}`), { href: new URL("cluster", address), target: "_blank" });
  if (status !== "up" || !view?.clients) return new Text("");
  const isFew = view.users.length > 0 && view.clients <= 3;
  return new Text(isFew ? view.users.toSorted().join(" ") : `${view.clients} ${view.clients === 1 ? "client" : "clients"}`);
}

// ---------------------------------------------------------------- hands

function showPause(isPaused) {
  by("pause").textContent = isPaused ? "Go on" : "Freeze";
  by("pause").setAttribute("aria-pressed", isPaused);
}
const isStopped = () => by("pause").ariaPressed === "true";

// Freezes the diagram and the state, or lets both go on. The banner and the heads always show the present.
export function pause(isPaused) {
  diagram.stop(isPaused);
  frozen = isPaused ? frozen ?? past.at(-1)?.situation : null;
  showPause(isPaused);
}
// Stops the diagram with the places `from` to `to` in sight. The state goes on, unless there is a `situation` to show.
export function hold(from, to, situation = null) {
  diagram.show(from, to);
  frozen = situation;
  showPause(true);
}
function step(part) {
  diagram.step(part);
  frozen = (past.findLast(({ place }) => place <= diagram.head) ?? past[0])?.situation;
  pause(true);
}
function follow(key) {
  diagram.follow(key === diagram.followed ? "" : key);
  if (key && diagram.followed) pause(true);
}

by("pause").addEventListener("click", () => pause(!isStopped()));
by("back").addEventListener("click", () => step(0.4));
by("forth").addEventListener("click", () => step(-0.4));
by("all").addEventListener("change", ({ target }) => { story.showsAll = target.checked; });
by("canvas").addEventListener("click", (event) => follow(diagram.keyAt(event.offsetX, event.offsetY)));
by("canvas").addEventListener("wheel", (event) => { event.preventDefault(); step(-event.deltaY / diagram.height); }, { passive: false });
const keys = {
  " ": () => pause(!isStopped()), ArrowUp: () => step(0.1), ArrowDown: () => step(-0.1), PageUp: () => step(0.8), PageDown: () => step(-0.8),
  End: () => pause(false), Escape: () => { follow(""); pause(false); },
};
document.addEventListener("keydown", (event) => {
  const isForControl = event.target.closest("dialog") || (event.key === " " && event.target.closest("button, input"));
  if (event.ctrlKey || event.metaKey || event.altKey || isForControl || !keys[event.key]) return;
  event.preventDefault();
  keys[event.key]();
});

// ---------------------------------------------------------------- time

// A timer, because hidden pages have no frames.
setInterval(tick, TICK_MS);
setInterval(findServers, 5000);
const frame = () => { diagram.advance(); requestAnimationFrame(frame); };
frame();
findServers();
