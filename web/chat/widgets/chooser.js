// The list of colleagues, as a dialog in which the user ticks some: to write to them, to invite them, or to make a room with them.

import { showDialog } from "./dialog.js";
import { $, element, place, walk, write } from "./dom.js";
import { faceOf } from "./faces.js";
import { nameOf, notesOf, people } from "../model/people.js";
import { chat } from "../model/state.js";
import { t } from "../text/language.js";
import { isolated } from "../text/text.js";

// More are found by typing.
const SHOWN_MAX = 200;

/**
 * @typedef {object} Question
 * @property {string} title
 * @property {(names: string[]) => string} verb the label of the button; empty if it cannot be pressed
 * @property {(names: string[]) => Promise<void> | void} use may reject with {reason}
 * @property {string} [note]
 * @property {string[]} [chosen] users that are ticked at first. With this list, the user is offered, too.
 * @property {string[]} [without] users that are not offered
 * @property {(typed: string) => void} [inviteNew] offers to invite a person who has no account
 */

/** @type {Question} */
let question;
let ticked = new Set();
let rows = new Map();

const typed = () => $("chooser-field").value.trim().replace(/^@/, "");

async function search() {
  drawChooser();
  $("chooser-more").hidden = !(await people.search(typed()));
  drawChooser();
}

function row(name) {
  const box = element("input", { type: "checkbox", value: name, checked: ticked.has(name) });
  box.onchange = () => {
    if (box.checked) ticked.add(name);
    else ticked.delete(name);
    drawChooser();
  };
  return element("li", {}, element("label", {}, box, faceOf(name), element("b"), " ", element("small")));
}

/** Shows what is known now, if the dialog is open. */
export function drawChooser() {
  if (!$("chooser").open) return;
  const { without = [], chosen, verb, inviteNew } = question;
  const found = people.find(typed()).filter(({ name }) => (chosen || name !== chat.session.name) && !without.includes(name));
  if (chosen) found.sort((a, b) => chosen.includes(b.name) - chosen.includes(a.name));
  const nodes = found.slice(0, SHOWN_MAX).map((person) => {
    const { name, online, display_name: shown } = person;
    if (!rows.has(name)) rows.set(name, row(name));
    const node = rows.get(name);
    node.querySelector(".face").classList.toggle("online", online === true);
    node.querySelector("b").textContent = shown ?? nameOf(name);
    node.querySelector("small").textContent = notesOf(person);
    return node;
  });
  place($("chooser-list"), nodes);
  $("chooser-empty").hidden = nodes.length > 0 || Boolean(inviteNew);
  $("chooser-new").hidden = !inviteNew;
  write("chooser-new-text", typed() ? t("Invite {{name}} to the team", { name: isolated(typed()) }) : t("Invite somebody new to the team"));
  const label = verb([...ticked]);
  Object.assign($("chooser-go"), { textContent: label || t("Choose people"), disabled: !label || question.isBusy === true, hidden: Boolean(inviteNew) && !label && nodes.length === 0 });
}

async function submit(event) {
  event.preventDefault();
  const asked = question;
  if (asked.isBusy || !asked.verb([...ticked])) return;
  asked.isBusy = true;
  drawChooser();
  try {
    await asked.use([...ticked]);
    if (asked === question) $("chooser").close();
  } catch ({ reason }) {
    $("chooser-error").textContent = t("That did not work: {{reason}}.", { reason });
  }
  asked.isBusy = false;
  drawChooser();
}

async function onKey(event) {
  const boxes = () => [...$("chooser-list").querySelectorAll("input")];
  const field = $("chooser-field");
  walk(event, [field, ...boxes(), ...(question.inviteNew ? [$("chooser-new")] : [])]);
  // Enter ticks the first match, or invites a new person if nobody matches. In the empty field it submits.
  if (event.key !== "Enter" || event.isComposing || event.target !== field || field.value === "") return;
  event.preventDefault();
  if (boxes().length === 0) await search();
  const [first] = boxes();
  if (!first) {
    if (question.inviteNew && $("chooser").open && people.find(typed()).length === 0) $("chooser-new").click();
    return;
  }
  field.value = "";
  if (!first.checked) first.click();
  search();
}

/** @param {Question} asked */
export function choosePeople(asked) {
  [question, ticked, rows] = [asked, new Set(asked.chosen), new Map()];
  $("chooser-title").textContent = asked.title;
  $("chooser-note").textContent = asked.note ?? "";
  $("chooser-field").value = $("chooser-error").textContent = "";
  $("chooser-field").oninput = search;
  $("chooser-form").onsubmit = submit;
  $("chooser-new").onclick = () => {
    $("chooser").close();
    asked.inviteNew(typed());
  };
  $("chooser").onkeydown = onKey;
  showDialog($("chooser"));
  // The keyboard of a phone would hide the list.
  if (matchMedia("(hover: hover)").matches) $("chooser-field").focus();
  search();
  people.refresher.now();
}
