// The controls above the diagram. They do all that a click in the lecture view does, and work with a keyboard.

import { byId, inputById } from "../../../projects/src/replay/replay.js";
import { placeOf } from "./menu.js";

/** @param {string} id */
const selectById = (id) => /** @type {HTMLSelectElement} */ (byId(id));

/** Replaces the options, and keeps the choice if it is still there. @param {HTMLSelectElement} select @param {string[][]} options */
function fill(select, options) {
  const chosen = select.value;
  select.replaceChildren(...options.map(([value, label]) => new Option(label, value, false, value === chosen)));
}

export class Workbench {
  /** @type {import("./film.js").Picture | undefined} */
  #picture;

  /** @param {(command: string) => boolean} act Returns whether the command was obeyed. @param {() => void} pause */
  constructor(act, pause) {
    byId("controls").append(...byId("workbench").children);
    const [node, link, flight, text] = [selectById("node"), selectById("link"), selectById("flight"), inputById("text")];
    const commands = {
      advance: () => "step",
      wait: () => "wait 1000",
      kill: () => `${this.#isDown() ? "restart" : "kill"} ${node.value}`,
      read: () => `read ${node.value}`,
      timeout: () => `timeout ${node.value}`,
      cut: () => `${this.#isCut() ? "mend" : "cut"} ${link.value}`,
      hold: () => `hold ${flight.value}`,
      deliver: () => `deliver ${flight.value}`,
      lose: () => `lose ${flight.value}`,
    };
    for (const [id, command] of Object.entries(commands)) byId(id).onclick = () => act(command());
    byId("send").onclick = () => {
      if (act(`say ${node.value} ${text.value}`)) text.value = "";
    };
    text.addEventListener("keydown", (event) => event.key === "Enter" && !event.isComposing && byId("send").click());
    byId("more").onclick = () => byId("more").setAttribute("aria-expanded", `${byId("controls").classList.toggle("open")}`);
    // A list stops the time, so that it does not change while it is open.
    for (const list of [node, link, flight]) Object.assign(list, { onfocus: pause, onchange: () => this.#label() });
  }

  #isDown() {
    return this.#picture?.states.get(selectById("node").value)?.role === "down";
  }

  #isCut() {
    return this.#picture?.cut.includes(selectById("link").value);
  }

  #label() {
    byId("kill").textContent = this.#isDown() ? "Restart" : "Kill";
    byId("cut").textContent = this.#isCut() ? "Repair" : "Cut";
  }

  /** @param {import("./film.js").Picture} picture */
  show(picture) {
    this.#picture = picture;
    const [nodes, flights] = [[...picture.states.keys()], [...picture.flights.values()]];
    const links = nodes.flatMap((one, index) => nodes.slice(index + 1).map((other) => `${one} ${other}`));
    const options = flights.map(({ id, held, from, to, text }) => [placeOf(picture, id), `${held ? "(delayed) " : ""}${from} → ${to}: ${text}`]);
    fill(selectById("node"), nodes.map((name) => [name, name]));
    fill(selectById("link"), links.map((ends) => [ends, ends.replace(" ", "–") + (picture.cut.includes(ends) ? " (cut)" : "")]));
    fill(selectById("flight"), flights.length ? options : [["", "No message is on its way"]]);
    for (const id of ["flight", "hold", "deliver", "lose"]) inputById(id).disabled = !flights.length;
    byId("time").textContent = `${(picture.time / 1000).toFixed(2)} s`;
    this.#label();
  }
}
