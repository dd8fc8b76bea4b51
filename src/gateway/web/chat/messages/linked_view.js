// Draws a link to a message as that message. The links inside such a card stay links.

import { filesView } from "../files/file_view.js";
import { labelOf } from "../model/directory.js";
import { markOf, nameOf, people } from "../model/people.js";
import { chat } from "../model/state.js";
import { clockTime, dayOf, shortTime } from "../text/times.js";
import { element } from "../widgets/dom.js";
import { dress } from "../widgets/faces.js";
import { namesOf, wordsOf } from "./commands.js";
import { hashOf } from "./jump.js";
import { linkedBy, linksIn } from "./linked.js";
import { knowledgeFor, showWords } from "./words.js";

/** @typedef {import("./linked.js").Link} Link @typedef {import("./linked.js").Linked} Linked */

const TEXT_MAX = 600;

/** @param {string} id */
const placeOf = (id) => (id.includes("+") || chat.rooms.get(id)?.isGroup ? "a conversation" : `#${labelOf(id)}`);

/** @param {number} at */
const timeOf = (at) => (dayOf(at) === dayOf(Date.now()) ? clockTime(at) : shortTime(at));

/** @param {Link} link @param {Linked} linked @param {HTMLElement} [shownFiles] */
function cardOf({ id, isThread }, { seq, sender = "", at = 0, text, files, edited_ms: editedAt, written_ms: writtenAt }, shownFiles) {
  if (text === undefined) return element("div", { className: "linked gone" }, "This message was deleted, or is no longer stored.");
  const face = element("i", { className: "face" });
  face.dataset.sender = sender;
  const facts = [markOf(sender), `in ${placeOf(id)}`, timeOf(writtenAt ?? at), editedAt && "edited"].filter(Boolean).join(" · ");
  const href = hashOf(id, seq) + (isThread ? "/thread" : "");
  const source = element("a", { className: "source", href, title: "Go to this message" }, face, element("b", {}, nameOf(sender)), " ", element("small", {}, facts));
  const words = wordsOf(text);
  const body = element("div", { className: "words", dir: "auto", hidden: Boolean(files) && words === namesOf(files) });
  showWords(body, words, chat.session?.name, TEXT_MAX);
  if (words.length > TEXT_MAX) body.append("…");
  return element("div", { className: "linked" }, source, body, shownFiles ?? "");
}

/** A bare link at the end of a line gives way to the card. Another link stays in its sentence, and the card follows the text. @param {HTMLAnchorElement} anchor @param {HTMLElement} card @param {HTMLElement} body @param {string} id */
function insert(anchor, card, body, id) {
  const { nextSibling: next, parentNode, title: isLabelled } = anchor;
  const endsLine = !next || (next instanceof Text ? /^ *(\n|$)/.test(next.data) : next instanceof Element && next.matches("ul, ol, blockquote, p, div"));
  if (!isLabelled && parentNode === body && endsLine) {
    if (next instanceof Text) next.data = next.data.replace(/^ *\n?/, "");
    anchor.replaceWith(card);
    return;
  }
  if (!isLabelled) anchor.textContent = `a message in ${placeOf(id)}`;
  body.append(card);
}

/** The cards of one text. */
export class Cards {
  /** The files stay the same elements, so that a recording goes on playing. @type {Map<Link, HTMLElement>} */
  #files = new Map();

  /** @param {string} text */
  constructor(text) {
    this.links = linksIn(text);
  }

  /** The values whose change makes the cards look different. @returns {unknown[]} */
  get state() {
    return this.links.flatMap((link) => {
      const linked = linkedBy(link);
      return [linked, linked && people.version, linked && dayOf(Date.now()), labelOf(link.id), ...knowledgeFor(linked?.text ?? "")];
    });
  }

  /** @param {HTMLElement} body has the words of the text */
  addTo(body) {
    const anchors = [...body.querySelectorAll("a")];
    for (const link of this.links) {
      const [anchor, linked] = [anchors.find(({ href }) => href === link.href), linkedBy(link)];
      if (!anchor || !linked) continue;
      if (linked.files && !this.#files.has(link)) this.#files.set(link, filesView(linked.files));
      insert(anchor, cardOf(link, linked, this.#files.get(link)), body, link.id);
    }
  }

  /** Call it for each frame: photos arrive later. @param {HTMLElement} body */
  dress(body) {
    if (this.links.length === 0) return;
    for (const face of /** @type {NodeListOf<HTMLElement>} */ (body.querySelectorAll(".source .face"))) dress(face, face.dataset.sender ?? "");
  }
}
