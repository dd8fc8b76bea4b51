// Draws a quotation, or a link to a message, as that message. The links inside such a card stay links.

import { filesView } from "../files/file_view.js";
import { labelOf } from "../model/directory.js";
import { markOf, nameOf, people } from "../model/people.js";
import { chat } from "../model/state.js";
import { language, t } from "../text/language.js";
import { clockTime, dayOf, shortTime } from "../text/times.js";
import { element, icon } from "../widgets/dom.js";
import { dress } from "../widgets/faces.js";
import { commentOf, hasTag, referenceIn, wordsOf } from "./commands.js";
import { hashOf } from "./jump.js";
import { linkCard } from "./link_card.js";
import { chainOf, linksIn } from "./linked.js";
import { knowledgeFor, showMessage } from "./words.js";

/** @typedef {import("./linked.js").Link} Link @typedef {import("./linked.js").Linked} Linked */

const TEXT_MAX = 600;
// A card has the direction of the page, and does not decide that of the message around it.
const DIRECTION = language.isRightToLeft ? "rtl" : "ltr";

export const PLACEHOLDERS = {
  loading: t("Loading the quoted message…"),
  hidden: t("You do not have access to the quoted message."),
  gone: t("This message was deleted, or is no longer stored."),
  failed: t("The quoted message cannot be loaded."),
};

/** @param {keyof PLACEHOLDERS} state */
export const placeholder = (state) => element("div", { className: `linked absent ${state}`, dir: DIRECTION }, PLACEHOLDERS[state]);

/** @param {string} id */
const isConversation = (id) => id.includes("+") || chat.rooms.get(id)?.isGroup;

/** @param {string} id */
const isPrivate = (id) => isConversation(id) || chat.rooms.get(id)?.isLocked;

/** @param {string} id */
const placeOf = (id) => (isConversation(id) ? t("in a conversation") : t("in {{room}}", { room: `#${labelOf(id)}` }));

/** @param {number} at */
const timeOf = (at) => (dayOf(at) === dayOf(Date.now()) ? clockTime(at) : shortTime(at));

/** The first line of a card. @param {import("./linked.js").Shown} shown @param {boolean} isThread */
function sourceOf({ id, seq, sender, at = 0, edited_ms: editedAt, written_ms: writtenAt }, isThread) {
  const face = element("i", { className: "face" });
  face.dataset.sender = sender;
  const facts = [markOf(sender), placeOf(id), timeOf(writtenAt ?? at), editedAt && t("edited")].filter(Boolean).join(" · ");
  const href = hashOf(id, seq) + (isThread ? "/thread" : "");
  const lock = isPrivate(id) ? element("span", { className: "lock", role: "img", title: t("Private: only people with access see this message") }, icon("lock")) : "";
  return element("a", { className: "source", href, title: t("Go to this message") }, face, element("b", {}, nameOf(sender)), " ", lock, element("small", {}, facts));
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
  if (!isLabelled) anchor.textContent = isConversation(id) ? t("a message in a conversation") : t("a message in {{room}}", { room: `#${labelOf(id)}` });
  body.append(card);
}

/** The values whose change makes the card of `chain` look different. @param {Linked[] | undefined} chain */
const stateOf = (chain) => [chain, ...(chain ?? []).flatMap((linked) =>
  (linked.state === "shown" ? [people.version, dayOf(Date.now()), labelOf(linked.id), isPrivate(linked.id), ...knowledgeFor(linked.text)] : []))];

/** The cards of one message. */
export class Cards {
  /** The files stay the same elements, so that a recording goes on playing. @type {Map<string, HTMLElement>} */
  #files = new Map();
  /** The last chain of the quotation. It stays while a pending message becomes a stored one. @type {Linked[] | undefined} */
  #quoted;
  /** @type {Link[]} */
  links = [];
  /** @type {import("./linked.js").Quotation | undefined} */
  quotation;
  /** Whether a chain was missing in the last `state`. */
  isLoading = false;

  /** @param {string} text @param {string} id of its room @param {number} [seq] of a stored message */
  read(text, id, seq) {
    const reference = referenceIn(text);
    this.links = linksIn(text);
    if (seq) this.quotation = hasTag(text, "quote") ? { id, question: { quoted_by: seq } } : undefined;
    else this.quotation = reference ? { question: { reference } } : undefined;
  }

  /** The values whose change makes the cards look different. @returns {unknown[]} */
  get state() {
    this.#quoted = this.quotation && (chainOf(this.quotation) ?? this.#quoted);
    const chains = [...(this.quotation ? [this.#quoted] : []), ...this.links.map(chainOf)];
    this.isLoading = chains.includes(undefined);
    return [this.links, ...chains.flatMap(stateOf)];
  }

  /** @param {HTMLElement} body has the words of the text */
  addTo(body) {
    const anchors = [...body.querySelectorAll("a")];
    for (const link of this.links) {
      const [anchor, chain] = [anchors.find(({ href }) => href === link.href), chainOf(link)];
      if (anchor && chain && chain[0].state !== "failed") insert(anchor, this.#cardOf(chain, link), body, link.id);
    }
    if (!this.quotation) return;
    body.classList.remove("large");
    body.prepend(this.#quoted ? this.#cardOf(this.#quoted) : placeholder("loading"));
  }

  /** @param {Linked[]} chain @param {Link} [link] @returns {HTMLElement} */
  #cardOf([linked, ...deeper], link) {
    if (linked.state !== "shown") return placeholder(linked.state);
    const { seq, text, files, link_preview: preview } = linked;
    const key = `${seq} ${link?.href}`;
    if (files && !this.#files.has(key)) this.#files.set(key, filesView(files));
    const words = files || deeper.length > 0 ? commentOf(text, files) : wordsOf(text);
    const body = element("div", { className: "words", dir: "auto", hidden: words === "" });
    showMessage(body, text, words, chat.session?.name, TEXT_MAX);
    if (words.length > TEXT_MAX) body.append("…");
    const inner = deeper.length > 0 ? this.#cardOf(deeper, link) : "";
    return element("div", { className: "linked", dir: DIRECTION, role: "blockquote", aria: { label: t("Quotation of {{name}}", { name: nameOf(linked.sender) }) } }, sourceOf(linked, Boolean(link?.isThread)), inner, body, preview ? linkCard(preview) : "", this.#files.get(key) ?? "");
  }

  /** Call it for each frame: photos arrive later. @param {HTMLElement} body */
  dress(body) {
    if (this.links.length === 0 && !this.quotation) return;
    for (const face of /** @type {NodeListOf<HTMLElement>} */ (body.querySelectorAll(".source .face"))) dress(face, face.dataset.sender ?? "");
  }
}
