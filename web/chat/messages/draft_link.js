// The preview of the first link in a message that is being written: a card above the field. It is stored with the draft.
//
//   a pause in typing ──▶ LINK_PREVIEW ──▶ the words are shown ──▶ the pieces of the picture ──▶ scaled down, uploaded, shown
//
// A message takes whatever is shown when it is sent. If the answer has not come by then, late_link.js adds the card. Only the tab in which the user writes asks the server.

import { release } from "../files/uploads.js";
import { draftOf, keepDraft } from "../model/drafts.js";
import { home } from "../model/home.js";
import { ask } from "../model/state.js";
import { t } from "../text/language.js";
import { element } from "../widgets/dom.js";
import { linkCard } from "./link_card.js";
import { firstLink, uploadedPicture } from "./link_fetch.js";

/**
 * @typedef {{url: string, preview?: import("./link_card.js").LinkPreview, thumbnail?: string, uploadedAt?: number}} StoredLink
 * It has no `preview` if the page has none, or if the user has removed the card.
 */

const PAUSE_MS = 600;
// An upload waits a day for its message. So an older draft gets its card anew.
const UPLOAD_LASTS_MS = 12 * 60 * 60 * 1000;

export class DraftLink {
  node = element("div", { className: "linking", role: "group", hidden: true, aria: { label: t("Preview of the link") } });
  /** What is shown for the open draft. @type {import("./link_card.js").LinkPreview | undefined} */
  preview;
  #user = "";
  #draft = "";
  /** The user, the draft and the link of each request that has no answer yet. @type {Set<string>} */
  #asked = new Set();
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #timer;
  #onRemove;

  /** @param {() => void} onRemove is called when the user has removed the card */
  constructor(onRemove) {
    this.#onRemove = onRemove;
  }

  /** @param {string} user @param {string} draft a room, or a thread as ROOM/ROOT */
  open(user, draft) {
    [this.#user, this.#draft] = [user, draft];
    const { link } = draftOf(user, draft);
    if (link?.uploadedAt && Math.abs(Date.now() - link.uploadedAt) > UPLOAD_LASTS_MS) this.#discard();
    this.#askSoon();
    this.draw();
  }

  /** The user has made `text` the text of the open draft. Call it before that is stored. @param {string} text */
  changed(text) {
    const { link } = draftOf(this.#user, this.#draft);
    if (link && link.url !== firstLink(text)) this.#discard();
    this.#askSoon();
  }

  /** Shows what is stored, perhaps by another tab. */
  draw() {
    const { link } = draftOf(this.#user, this.#draft);
    if (JSON.stringify(link?.preview) === JSON.stringify(this.preview)) return;
    this.preview = link?.preview;
    const remove = () => {
      this.#discard({ url: link?.url ?? "" });
      this.#onRemove();
    };
    this.node.hidden = !this.preview;
    this.node.replaceChildren(this.preview ? linkCard(this.preview, { remove, thumbnail: link?.thumbnail }) : "");
  }

  /** Whether the link of the open draft has its card, is known to have none, or the user has removed the card. */
  get isSettled() {
    return draftOf(this.#user, this.#draft).link !== undefined;
  }

  /** A message has taken the card of `draft`. @param {string} draft */
  clear(draft) {
    this.#keep(this.#user, draft, undefined);
  }

  /** Drops the card of the open draft, and frees its picture. @param {StoredLink} [instead] */
  #discard(instead) {
    const picture = draftOf(this.#user, this.#draft).link?.preview?.picture;
    if (picture) release(picture);
    this.#keep(this.#user, this.#draft, instead);
  }

  /** @param {string} user @param {string} draft @param {StoredLink | undefined} link */
  #keep(user, draft, link) {
    keepDraft(user, draft, { link });
    this.draw();
  }

  #askSoon() {
    const [user, draft] = [this.#user, this.#draft];
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => {
      const { text, link } = draftOf(user, draft);
      const url = home.linkPreviews && !link && firstLink(text);
      const key = `${user} ${draft} ${url}`;
      if (!url || this.#asked.has(key)) return;
      this.#asked.add(key);
      // A failure means no card, or no picture. After a refusal, the next pause in typing asks again.
      this.#fetch(user, draft, url).catch(() => {}).finally(() => this.#asked.delete(key));
    }, PAUSE_MS);
  }

  /** @param {string} user @param {string} draft @param {string} url */
  async #fetch(user, draft, url) {
    const { preview, pieces } = (await ask("LINK_PREVIEW", { url })) ?? {};
    const { text, link } = draftOf(user, draft);
    if (link || firstLink(text) !== url) return;
    this.#keep(user, draft, { url, preview });
    if (!preview || !pieces) return;
    const { picture, thumbnail } = await uploadedPicture(url, pieces);
    const isWanted = JSON.stringify(draftOf(user, draft).link?.preview) === JSON.stringify(preview);
    if (isWanted) this.#keep(user, draft, { url, preview: { ...preview, picture }, thumbnail, uploadedAt: Date.now() });
    else release(picture);
  }
}
