// The playground's page: it shows one frame of a run, and turns keys, clicks and addresses into other frames.

import { byId, element, inputById, pageData, Replay } from "../../../projects/src/replay/replay.js";
import { Film } from "./film.js";
import { drawLogs } from "./logs.js";
import { Network } from "./network.js";
import { Runner } from "./run.js";
import { drawExcerpt, drawThreads } from "./threads.js";
import { fill, Workbench } from "./workbench.js";

/** @typedef {import("./run.js").Run} Run */

const FIRST_STORY = "raft-election";
/** Real milliseconds: for a beat of a film, for a whole film, and for which Play shows a caption or a step of free play. */
const [BEAT_MILLIS, FILM_MILLIS_MAX, READING_MILLIS, PACE_MILLIS] = [900, 4500, 3500, 300];
const DISHES = ["Tea", "Rice", "Cake", "Salad", "Curry"];
const TIMER_LEGEND = "An arc is a timer.";
/** @type {Record<string, string>} */
const LEGENDS = {
  threads: "Recorded from the log of real threads.",
  causal: "A clock counts the messages of [alice, bob, carol].",
  election: "Thick links form the ring.",
  "total-order": `♥ is a heartbeat. ${TIMER_LEGEND}`,
  gossip: "Thick links are eager, and dotted links are lazy.",
  raft: `${TIMER_LEGEND} Filled entries are committed. ✓: the leader has the acknowledgement.`,
};

/** @type {{module?: string, programs: {name: string, sources: Record<string, string>}[], stories: import("./run.js").Story[]}} */
const { module, programs, stories } = pageData();
// A page that has only recordings needs no module.
const loaded = module ? await WebAssembly.instantiate(Uint8Array.from(atob(module), (byte) => byte.charCodeAt(0))) : undefined;
const runner = new Runner(/** @type {import("./run.js").Exports} */ (loaded?.instance.exports));
const replay = new Replay();
const workbench = new Workbench(act, pause);
// For the browser's console, and for tests.
Object.assign(globalThis, { replay });

let story = stories[0];
/** The story's own run. @type {Run} */
let told;
/** The shown run. It differs from `told` after the user has acted. @type {Run} */
let run;
/** The index of the shown frame. */
let position = 0;
let [animation, player] = [0, 0];

const hasDetails = () => document.body.classList.contains("details");
const hasActed = () => run.frames[position].kind === "action";
/** The index of the last frame that the shown run shares with the story. */
const lastTold = () => run.frames.findLastIndex((frame) => frame.kind !== "action");

/** Returns whether `work` has succeeded, and otherwise shows why not. @param {() => void} work */
function attempt(work) {
  try {
    work();
    return true;
  } catch (error) {
    pause();
    byId("problem").textContent = error instanceof Error ? error.message : `${error}`;
    return false;
  }
}

/** @param {string} name @param {string} step From 1. */
function openStory(name, step = "1") {
  pause();
  const chosen = stories.find((other) => other.name === name);
  if (!chosen) throw new Error(`There is no story “${name}”. The stories are ${stories.map((other) => other.name).join(", ")}.`);
  told = runner.tell(chosen, inputById("seed").value.trim() || "1");
  [story, run] = [chosen, told];
  const isThere = /^\d+$/.test(step) && Number(step) >= 1 && Number(step) <= run.frames.length;
  goTo(isThere ? Number(step) - 1 : 0);
  if (!isThere) throw new Error(`This story has no step “${step}”. Its steps are 1 to ${run.frames.length}.`);
}

/** An address ends with `#story=NAME&step=N`, in which `story=` and the step are optional. */
function followAddress() {
  const fields = new URLSearchParams(location.hash.slice(1) || location.search.match(/story=.*/)?.[0]);
  const name = fields.get("story") ?? [...fields.keys()][0] ?? FIRST_STORY;
  if (!told) openStory(FIRST_STORY);
  attempt(() => openStory(name, fields.get("step") ?? "1"));
}

/** Continues the run from the shown frame with the user's command. @param {string} command */
function act(command) {
  return attempt(() => {
    if (story.recording) throw new Error("This story is a recording. Choose another one to act yourself.");
    run = runner.branch(run, position, command);
    const { end, time } = run.frames[position];
    const frame = run.frames[position + 1];
    const step = run.steps.slice(end).findLast((other) => !other.routine);
    if (step) frame.caption = step.from ? `${step.from} → ${step.to}${step.lost ? " (lost)" : ""}: ${step.text}` : step.text;
    else frame.caption = `Only routine happens for ${(frame.time - time) / 1000} s. Write a text, or break something.`;
    frame.caption += newRoles(new Film(run, position + 1));
    if (!step) pause();
    goTo(position + 1, true);
  });
}

/** Says which nodes have become a leader or a candidate during `film`. @param {Film} film */
function newRoles({ start, end }) {
  const risen = [...end.states].filter(([node, { role = "" }]) => ["leader", "candidate"].includes(role) && role !== start.states.get(node)?.role);
  return risen.map(([node, { role }]) => ` — ${node} is now ${role === "leader" ? "the" : "a"} ${role}.`).join("");
}

/** After the user has acted, the next frame is whatever happens next. */
function forward() {
  if (position + 1 < run.frames.length) goTo(position + 1, true);
  else if (hasActed()) act("step");
  else pause();
}

/** The user's own run can be watched again, until the user goes back beyond its start. @param {number} goal */
function goTo(goal, isAnimated = false) {
  position = Math.max(goal, 0);
  if (position < lastTold()) run = told;
  showFrame(isAnimated);
  if (hasDetails()) showDetails();
}

/** @param {boolean} isAnimated */
function showFrame(isAnimated) {
  const { caption, kind, code } = run.frames[position];
  const step = Math.min(position, lastTold()) + 1;
  byId("caption").replaceChildren(kind === "question" ? element("b", "Predict: ") : "", caption);
  Object.assign(document.body.dataset, { kind, program: story.program });
  byId("count").textContent = hasActed() ? `${step} + ${position + 1 - step}` : `${step} / ${told.frames.length}`;
  byId("legend").textContent = (story.legend ?? LEGENDS[story.program]) + (story.recording ? "" : " Click a node, link or message.");
  byId("problem").textContent = "";
  byId("return").hidden = run === told;
  byId("details").textContent = hasDetails() ? "Lecture view" : "Diagram and code";
  byId("menu").hidePopover();
  inputById("story").value = story.name;
  document.title = story.title;
  const address = `#story=${story.name}&step=${step}`;
  if (location.hash !== address) history.replaceState(null, "", address);

  const film = new Film(run, position);
  const last = film.at(1);
  workbench.show(last);
  byId("logs").hidden = ![...last.states.values()].some((state) => state.log);
  byId("write").hidden = Boolean(story.recording) || byId("logs").hidden;
  byId("excerpt").hidden = !code;
  if (code && last.inside) drawExcerpt(byId("excerpt"), code, last.inside);
  const isStill = !isAnimated || kind === "question" || hasDetails() || matchMedia("(prefers-reduced-motion: reduce)").matches;
  project(film, isStill ? 0 : Math.min(film.length * BEAT_MILLIS, FILM_MILLIS_MAX));
}

/** @param {Film} film @param {number} millis */
function project(film, millis) {
  const network = film.end.inside ? undefined : new Network(byId("network"), story.program, run.nodes, film);
  const started = performance.now();
  const draw = () => {
    const fraction = millis ? Math.min((performance.now() - started) / millis, 1) : 1;
    const picture = film.at(fraction);
    if (picture.inside) drawThreads(byId("network"), picture.inside, picture.time);
    network?.draw(picture);
    drawLogs(byId("logs"), picture);
    byId("stage").ariaBusy = `${fraction < 1}`;
    if (fraction < 1) animation = requestAnimationFrame(draw);
    // The class needs time to predict.
    else if (run.frames[position].kind === "question") pause();
    else if (player) playOn(hasActed() ? PACE_MILLIS : READING_MILLIS);
  };
  cancelAnimationFrame(animation);
  clearTimeout(player);
  draw();
}

/** Opens the diagram at the frame's last step that is no routine. A click there on a step of another frame shows that frame. */
function showDetails() {
  const sources = { ...programs.find(({ name }) => name === story.program)?.sources };
  for (const { code, end } of run.frames) {
    if (!code) continue;
    const source = `${code.file}:${code.marked}`;
    sources[source] = code.lines.join("\n");
    run.steps[end - 1].source = source;
  }
  replay.onshow = () => {};
  replay.load({ title: story.title, sources, processes: run.nodes, steps: run.steps });
  replay.show(run.steps.slice(0, run.frames[position].end).findLastIndex((step) => !step.routine));
  replay.onshow = (_, index) => {
    position = run.frames.findIndex((frame) => index < frame.end);
    showFrame(false);
  };
}

function toggleDetails() {
  document.body.classList.toggle("details");
  goTo(position);
}

/** @param {number} millis */
function playOn(millis) {
  player = setTimeout(forward, millis);
  byId("play").textContent = "Pause";
}

function pause() {
  clearTimeout(player);
  player = 0;
  byId("play").textContent = "Play";
}

/** A client writes at the leader of the highest term, or else at the first node that runs. */
function write() {
  const running = [...new Film(run, position).end.states].filter(([, state]) => state.role !== "down");
  const leaders = running.filter(([, state]) => state.role === "leader").sort(([, one], [, other]) => (other.term ?? 0) - (one.term ?? 0));
  const written = run.frames.slice(0, position + 1).filter((frame) => frame.commands[0].startsWith("say ")).length;
  act(`say ${(leaders[0] ?? running[0] ?? ["n1"])[0]} ${DISHES[written % DISHES.length]}`);
}

/** The picture is drawn anew while it moves, so a press and its release may hit different elements, and make no click. @param {PointerEvent} event */
function point({ target, button, clientX, clientY }) {
  byId("menu").hidePopover();
  const part = target instanceof Element && button === 0 && target.closest("[data-command], [data-flight]");
  if (!(part instanceof SVGElement)) return;
  if (part.dataset.command) return void act(part.dataset.command);
  pause();
  const menu = byId("menu");
  menu.dataset.flight = part.dataset.flight;
  menu.showPopover();
  menu.style.left = `${Math.max(Math.min(clientX - menu.offsetWidth / 2, innerWidth - menu.offsetWidth), 0)}px`;
  menu.style.top = `${clientY + 36}px`;
}

/** @param {KeyboardEvent} event */
function press(event) {
  const back = () => goTo(position - 1);
  // A presenter's remote sends the keys for pages. In the diagram, the arrows move by its own, smaller steps.
  /** @type {Record<string, () => void>} */
  const keys = { PageDown: forward, PageUp: back, d: toggleDetails, D: toggleDetails, Escape: () => byId("menu").hidePopover() };
  if (!hasDetails()) Object.assign(keys, { ArrowRight: forward, ArrowLeft: back, Home: () => goTo(0), End: () => goTo(run.frames.length - 1) });
  if (!document.activeElement?.matches("button, select:not(#story)")) keys[" "] = forward;
  if (!keys[event.key] || document.activeElement?.matches("input") || event.altKey || event.ctrlKey || event.metaKey) return;
  event.preventDefault();
  pause();
  keys[event.key]();
}

/** Opens the story that the menu names. The browser's Back button returns to the former story. */
function restart() {
  const name = inputById("story").value;
  if (name !== story.name) history.pushState(null, "", location.hash);
  attempt(() => openStory(name));
}

function returnToStory() {
  const goal = lastTold();
  run = told;
  goTo(goal);
}

/** A button that was clicked gives up the focus, so that the space key advances the story. @param {MouseEvent} event */
function releaseButton({ target, detail: clickCount }) {
  if (clickCount && target instanceof Element) target.closest("button")?.blur();
}

const clicks = {
  previous: () => goTo(position - 1),
  following: forward,
  play: () => (player ? pause() : playOn(0)),
  return: returnToStory,
  details: toggleDetails,
  reset: restart,
  write,
};
for (const [id, onclick] of Object.entries(clicks)) byId(id).onclick = onclick;
for (const id of ["story", "seed"]) byId(id).onchange = restart;
for (const button of byId("menu").querySelectorAll("button")) button.onclick = () => act(`${button.dataset.verb} ${byId("menu").dataset.flight}`);
fill(/** @type {HTMLSelectElement} */ (byId("story")), stories.map(({ name, title }) => [name, title]));
byId("network").addEventListener("pointerup", point);
addEventListener("click", releaseButton);
addEventListener("keydown", press);
addEventListener("hashchange", followAddress);
addEventListener("resize", () => project(new Film(run, position), 0));
followAddress();
