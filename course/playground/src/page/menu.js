// The menu that opens at a node or a message, and the commands that it offers.

import { byId, element } from "../../../projects/src/replay/replay.js";

/** @typedef {import("./film.js").Scene} Scene @typedef {[label: string, command: string]} Choice */

/** Names a message by its place on its link, so that a run with another rule can find it too. @param {Scene} scene @param {number} id */
export function placeOf({ flights }, id) {
  const { from, to } = flights.get(id) ?? {};
  const ids = [...flights.values()].filter((flight) => flight.from === from && flight.to === to).map((flight) => flight.id);
  return `${from} ${to} #${ids.indexOf(id) + 1}`;
}

/** @param {Scene} scene @param {number} id @returns {Choice[]} */
export function messageChoices(scene, id) {
  const flight = scene.flights.get(id);
  if (!flight) return [];
  const [place, link] = [placeOf(scene, id), [flight.from, flight.to].sort().join(" ")];
  // A message can cover most of its link.
  return [["Delay", `hold ${place}`], ["Deliver", `deliver ${place}`], ["Drop", `lose ${place}`], scene.cut.includes(link) ? ["Repair link", `mend ${link}`] : ["Cut link", `cut ${link}`]];
}

/** @param {Scene} scene @param {string} program @param {string} node @param {string} text What a client would write. @returns {Choice[]} */
export function nodeChoices({ states }, program, node, text) {
  const { role, log } = states.get(node) ?? {};
  if (role === "down") return [["Restart", `restart ${node}`]];
  /** @type {[boolean, ...Choice][]} */
  const choices = [
    [Boolean(log), "Write", `say ${node} ${text}`],
    [program === "raft", "Read", `read ${node}`],
    [["raft", "total-order"].includes(program) && role !== "leader", "Time out", `timeout ${node}`],
    [true, "Kill", `kill ${node}`],
    [true, "Restart", `restart ${node}`],
  ];
  return choices.filter(([isOffered]) => isOffered).map(([, label, command]) => [label, command]);
}

/** Opens the menu below a point of the window. @param {string} title @param {Choice[]} choices @param {(command: string) => unknown} act @param {PointerEvent} event */
export function openMenu(title, choices, act, { clientX, clientY }) {
  const menu = byId("menu");
  menu.replaceChildren(element("b", choices.length ? title : `${title}: no move here`), ...choices.map(([label, command]) => {
    const button = element("button", label);
    button.dataset.verb = command.split(" ")[0];
    button.onclick = () => act(command);
    return button;
  }));
  menu.showPopover();
  menu.style.left = `${Math.max(Math.min(clientX - menu.offsetWidth / 2, innerWidth - menu.offsetWidth), 0)}px`;
  menu.style.top = `${Math.min(clientY + 36, innerHeight - menu.offsetHeight)}px`;
}
