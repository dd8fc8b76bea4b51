// The teacher's buttons: those of a server are below its name, and the others in a row at the bottom. After a button, the picture stops
// at what the button caused: an election, or a message that is held back.

import { html } from "./cluster/dom.js";
import { hold, moments, pause, setFaults, story } from "./cluster/main.js";
import { hasLink, pairsOf } from "./cluster/situation.js";
import { openPoll, showVotes } from "./poll.js";

const token = location.pathname.slice(1);
// The moment at which the picture stops after each button.
const AWAITS = { kill: "leads", elect: "leads", pause: "leads", cut: "leads", isolate: "leads", delay: "holds" };
// How long the diagram goes on after an election, so that the last events of other servers arrive.
const SHOWN_MS = 450;
// The longest part of the diagram that can be read at once, in places.
const SPAN_MAX = 640;
let state = { servers: [], cuts: [], delayed: [] };
// The awaited moment, and the place of the button in the diagram.
let awaited = null;
// Counts the buttons, so that a late answer does not replace a newer one.
let presses = 0;

async function press(path) {
  const [verb, ...ids] = path.split("/");
  if (verb !== "quiet") {
    pause(false);
    awaited = { moment: AWAITS[verb], place: story.placeNow() };
  }
  // No message may seem to cross a cut: the line is drawn before it is healed, and after it is made.
  if (verb === "heal") story.note("all healed", "leader");
  const answer = await fetch(`/${token}/${path}`, { method: "POST" });
  if (!answer.ok) return story.note(await answer.text(), "down");
  if (verb === "cut") story.note(`${ids.join("–")} cut`, "down");
  if (verb === "isolate") story.note(`${ids.join(" ")} cut off`, "down");
  const next = await answer.json();
  presses++;
  show(next);
}

moments.addEventListener("leads", ({ detail: { line } }) => {
  if (awaited?.moment !== "leads") return;
  const [cause, won] = [awaited, line.last];
  // From the fault if that fits, or else from the winner's campaign.
  const campaign = story.dots.findLast((dot) => dot.line === line && dot.kind === "state" && dot.colour === "vote")?.place ?? cause.place;
  const fault = story.fall?.place ?? story.notes.findLast((note) => note.place >= cause.place)?.place ?? campaign;
  cause.moment = null;
  setTimeout(() => {
    if (awaited === cause) hold(won - fault < SPAN_MAX ? fault : campaign, won + 10);
  }, SHOWN_MS);
});

moments.addEventListener("holds", ({ detail: { line, situation } }) => {
  if (awaited?.moment !== "holds") return;
  awaited = null;
  hold(line.last - SPAN_MAX / 2, line.last + 10, situation);
});

function button(text, path, isOn) {
  const element = html("button", "", text);
  element.addEventListener("click", () => press(path));
  if (isOn !== undefined) element.setAttribute("aria-pressed", isOn);
  return element;
}

function toolsOf({ id, runs, sleeps, ahead }) {
  if (!runs) return [button("Start", `start/${id}`), button("Start +1 h", `ahead/${id}`)];
  const sleep = sleeps ? button("Wake", `wake/${id}`) : button("Pause", `pause/${id}`);
  return [button("Kill", `kill/${id}`), sleep, button("Isolate", `isolate/${id}`), ahead ? "clock +1 h" : ""];
}

function networkButtons({ servers, cuts, delayed, slow, quiet }) {
  const ids = servers.map(({ id }) => id), ends = [ids[0], ids.at(-1)], minority = ids.slice(0, ids.length / 2);
  const vote = html("button", "", "Vote");
  vote.addEventListener("click", () => openPoll(token, () => press("elect")));
  return [
    "Cut", ...pairsOf(ids).map((link) => button(link.join("–"), `cut/${link.join("/")}`, hasLink(cuts, ...link))),
    minority.length > 1 ? button("Split", `isolate/${minority.join("/")}`) : "",
    button(`Delay ${ends.join("–")}`, `delay/${ends.join("/")}`, hasLink(delayed, ...ends)),
    button("Slow", "slow", slow), button("Drop", "drop"), button("Heal all", "heal"), button("Quiet", "quiet", quiet), vote,
  ];
}

const bar = html("nav", "");
document.querySelector("footer").prepend(bar);
let shown = "";

function show(next) {
  state = next;
  if (state.servers.length === 0) return;
  setFaults(state);
  showVotes(state.servers);
  const heads = [...document.querySelectorAll("#heads section")];
  // A vote must not replace a button under the teacher's finger.
  const text = JSON.stringify([state, heads.map((head) => head.dataset.server)], (key, value) => (key === "votes" ? 0 : value));
  if (text === shown) return;
  shown = text;
  for (const head of heads) {
    const server = state.servers.find(({ id }) => id === head.dataset.server);
    if (server) head.querySelector(".tools").replaceChildren(...toolsOf(server));
  }
  bar.replaceChildren(...networkButtons(state));
}

async function look() {
  const before = presses;
  try {
    const next = await (await fetch("/votes")).json();
    if (before === presses) show(next);
  } catch {
    // The lesson is over.
    state = { ...state, servers: [] };
    setFaults(null);
  }
}

document.addEventListener("heads", () => show(state));
setInterval(look, 1000);
look();
