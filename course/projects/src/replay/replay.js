// Shows a run step by step. The graders and the playground use it.

import { Diagram } from "./diagram.js";

/**
 * @typedef {object} Run
 * @property {string} title
 * @property {string} [note] A line under the title.
 * @property {string[]} processes The columns: servers and clients.
 * @property {Step[]} steps
 * @property {{step: number, rule: string, text: string}} [broken]
 * @property {Record<string, string>} [sources] Code, by the name that a step gives.
 *
 * @typedef {object} Step A message arrives. Without `from` it is an event at `to`, and without both a note.
 * @property {number} time In milliseconds.
 * @property {string} text
 * @property {string} [from]
 * @property {string} [to]
 * @property {number} [sent] The index of the step in which the message left.
 * @property {boolean} [lost]
 * @property {boolean} [routine] It may be hidden, like a heartbeat.
 * @property {string} [sort] The name of a colour in colours.css.
 * @property {string} [source]
 * @property {Record<string, State>} [states] The whole new state of each server that has changed.
 *
 * @typedef {object} State
 * @property {string} [role] "leader", "candidate", "down" and "paused" have colours.
 * @property {number} [term]
 * @property {{term?: number, text: string}[]} [log]
 * @property {number} [skipped] How many entries are left out before `log`.
 * @property {number} [snapshot] For the lecture view: the last index that a snapshot has replaced.
 * @property {number} [commit]
 * @property {Record<string, number>} [clock]
 * @property {string[]} [held] The hold-back queue.
 * @property {string} [heldStamp] The vector clock of its first message.
 * @property {Record<string, string>} [fields]
 * @property {string[]} [notes] Short lines that the lecture view writes beside the node.
 * @property {Record<string, number>} [matched] For the lecture view: a leader's match index of each follower.
 * @property {Record<string, number>} [next] The same for its next index.
 * @property {Record<string, string>} [links] For the lecture view: the kind of the link to each neighbour, such as "lazy".
 */

const TERM_COLOURS = ["soft", "chat", "vote", "order", "asleep", "ack", "follow"];

/** @param {number | undefined} term */
export const colourOfTerm = (term) => `var(--${TERM_COLOURS[(term ?? 0) % TERM_COLOURS.length]})`;

/** @param {string} id */
export const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));
/** @param {string} id */
export const inputById = (id) => /** @type {HTMLInputElement} */ (byId(id));

export const pageData = () => JSON.parse(byId("data").textContent ?? "");

/** @template {keyof HTMLElementTagNameMap} Tag @param {Tag} tag */
export function element(tag, text = "", className = "") {
  return Object.assign(document.createElement(tag), { textContent: text, className });
}

export class Replay {
  /** @type {Run} */
  run = { title: "", processes: [], steps: [] };
  /** The servers after each step. @type {Map<string, State>[]} */
  states = [];
  /** The shown step, or -1 if there is none. */
  index = -1;
  controls = byId("controls");
  /** @type {(step: Step | undefined, index: number) => void} */
  onshow = () => {};
  /** @type {Diagram | undefined} */
  #diagram;

  constructor() {
    if (matchMedia("(prefers-color-scheme: dark)").matches) document.documentElement.dataset.theme = "dark";
    byId("first").onclick = () => this.show(0);
    byId("back").onclick = () => this.show(this.neighbours(-1, 1)[0] ?? 0);
    byId("next").onclick = () => this.show(this.neighbours(1, 1)[0] ?? Infinity);
    byId("last").onclick = () => this.show(Infinity);
    byId("cause").onclick = () => this.show(this.run.broken?.step ?? this.index);
    byId("slider").oninput = () => this.show(inputById("slider").valueAsNumber);
    byId("brief").onchange = () => this.#draw();
    byId("canvas").onclick = (event) => this.show(this.#diagram?.stepAt(event.offsetY) ?? this.index);
    addEventListener("keydown", (event) => {
      const button = { Home: "first", ArrowLeft: "back", ArrowRight: "next", End: "last" }[event.key];
      const isTyping = document.activeElement?.matches("input:not([type=checkbox]), select, textarea");
      if (!button || !byId(button).offsetParent || isTyping || event.altKey || event.ctrlKey || event.metaKey) return;
      event.preventDefault();
      byId(button).click();
    });
    new ResizeObserver(() => this.#draw()).observe(byId("diagram"));
  }

  /** Opens a run at the step that broke a rule, or else at its end. @param {Run} run */
  load(run) {
    this.run = { ...run, steps: [] };
    this.states = [];
    for (const step of run.steps) this.#add(step);
    document.title = run.title;
    const texts = { title: run.title, note: run.note, rule: run.broken?.rule, complaint: run.broken?.text };
    for (const [id, text] of Object.entries(texts)) byId(id).textContent = text ?? "";
    byId("broken").hidden = !run.broken;
    this.show(run.broken?.step ?? Infinity);
  }

  /** @param {Step} step */
  #add(step) {
    const [before, changes] = [this.states.at(-1) ?? new Map(), Object.entries(step.states ?? {})];
    this.states.push(changes.length ? new Map([...before, ...changes]) : before);
    this.run.steps.push(step);
  }

  /** The nearest steps that are not hidden. @param {1 | -1} direction @param {number} count */
  neighbours(direction, count) {
    const [{ steps, broken }, isBrief] = [this.run, inputById("brief").checked];
    const found = [];
    for (let index = this.index + direction; steps[index] && found.length < count; index += direction) {
      if (!isBrief || !steps[index].routine || index === broken?.step) found.push(index);
    }
    return found;
  }

  /** @param {number} index */
  show(index) {
    const { steps, processes, sources } = this.run;
    this.index = Math.min(Math.max(index, 0), steps.length - 1);
    const step = steps.at(this.index);
    Object.assign(byId("slider"), { max: steps.length - 1, value: this.index });
    byId("position").textContent = `Step ${this.index + 1} of ${steps.length}`;
    byId("step").textContent = step?.from ? `${step.from} → ${step.to}${step.lost ? " (lost)" : ""}: ${step.text}` : (step?.text ?? "");
    byId("servers").replaceChildren(...processes.flatMap((name) => {
      const state = this.states[this.index]?.get(name);
      return state ? [serverCard(name, state, state !== this.states[this.index - 1]?.get(name))] : [];
    }));
    byId("source").hidden = !step?.source;
    if (step?.source) byId("source").replaceChildren(element("h2", step.source), element("pre", sources?.[step.source]));
    this.#draw();
    this.onshow(step, this.index);
  }

  #draw() {
    this.#diagram = new Diagram(/** @type {HTMLCanvasElement} */ (byId("canvas")), this);
    this.#diagram.draw();
  }
}

/** @param {string} name @param {State} state @param {boolean} hasChanged */
function serverCard(name, state, hasChanged) {
  const card = element("section", "", hasChanged ? "server changed" : "server");
  Object.assign(card.dataset, { name, role: state.role ?? "" });
  const line = card.appendChild(element("div", "", "facts"));
  line.append(element("h2", name), element("b", state.role ?? "", "role"));
  const facts = {
    term: state.term,
    commit: state.commit,
    clock: state.clock && `{${Object.entries(state.clock).map(([id, count]) => `${id}: ${count}`).join(", ")}}`,
    "held back": state.held && (state.held.join(", ") || "nothing"),
    ...state.fields,
  };
  for (const [label, value] of Object.entries(facts)) {
    if (value !== undefined && value !== null) line.appendChild(element("p")).append(element("span", label, "label"), ` ${value}`);
  }
  const log = card.appendChild(element("ol", "", "log"));
  for (const [offset, { term, text }] of (state.log ?? []).entries()) {
    const index = (state.skipped ?? 0) + offset + 1;
    const entry = log.appendChild(element("li", text, index <= (state.commit ?? Infinity) ? "committed" : ""));
    entry.prepend(element("small", term ? `${index}@${term}` : `${index}`));
    entry.title = text;
    entry.style.setProperty("--term", colourOfTerm(term));
  }
  return card;
}
