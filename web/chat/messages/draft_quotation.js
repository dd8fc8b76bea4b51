// The quotation of a message that is being written: a card above the field. Its reference is stored with the draft.

import { draftOf, keepDraft } from "../model/drafts.js";
import { t } from "../text/language.js";
import { element } from "../widgets/dom.js";
import { placeholder } from "./linked_view.js";
import { previewOf } from "./quoted.js";

export class DraftQuotation {
  node = element("div", { className: "quoting", role: "group", hidden: true, aria: { label: t("Quotation") } });
  /** Of the open draft. @type {string | undefined} */
  reference;
  /** The requests for a reference that have no answer yet, by user and draft. @type {Map<string, Promise<unknown>>} */
  #requests = new Map();
  #user = "";
  #draft = "";
  #remove;

  /** @param {() => void} onRemove is called when the user has removed the card */
  constructor(onRemove) {
    this.#remove = element("button", { type: "button", name: "unquote", title: t("Remove"), aria: { label: t("Remove the quotation") } }, "×");
    this.#remove.onclick = () => {
      this.set(this.#draft, undefined);
      onRemove();
    };
    addEventListener("beforeunload", (event) => void (this.#requests.size > 0 && event.preventDefault()));
  }

  /** While the open draft has a card, but no reference yet. */
  get request() {
    return this.#requests.get(`${this.#user} ${this.#draft}`);
  }

  get isEmpty() {
    return !this.reference && !this.request;
  }

  /** @param {string} user @param {string} draft a room, or a thread as ROOM/ROOT */
  open(user, draft) {
    [this.#user, this.#draft] = [user, draft];
    this.reference = draftOf(user, draft).quote;
    const card = this.reference ? previewOf(this.reference, draft.split("/")[0]) : placeholder("loading");
    this.node.hidden = this.isEmpty;
    this.node.replaceChildren(...(this.isEmpty ? [] : [card, this.#remove]));
  }

  /** Shows what another tab has stored. A quotation that this tab still waits for gives way. @returns {boolean} whether it differs */
  follow() {
    if (draftOf(this.#user, this.#draft).quote === this.reference) return false;
    this.#requests.delete(`${this.#user} ${this.#draft}`);
    this.open(this.#user, this.#draft);
    return true;
  }

  /** @param {string} draft @param {string | undefined} reference @param {string} [user] */
  set(draft, reference, user = this.#user) {
    this.#requests.delete(`${user} ${draft}`);
    keepDraft(user, draft, { quote: reference });
    if (user === this.#user && draft === this.#draft) this.open(user, draft);
  }

  /** Reserves the card of the open draft, until the servers have answered. @param {Promise<string | undefined>} answer */
  expect(answer) {
    const [user, draft] = [this.#user, this.#draft];
    this.set(draft, undefined);
    /** @type {Promise<unknown>} */
    const request = answer.then((reference) => this.#requests.get(`${user} ${draft}`) === request && this.set(draft, reference, user));
    this.#requests.set(`${user} ${draft}`, request);
    this.open(user, draft);
  }
}
