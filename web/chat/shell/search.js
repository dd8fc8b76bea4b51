// The search field and its results.
//
// One request is on its way at a time. If the user has typed on when its answer comes, the answer is dropped and the new query is sent.

import { learnTitles } from "../model/directory.js";
import { $, NARROW, isComposing, place } from "../widgets/dom.js";
import { closeLayer, openLayer } from "../widgets/layers.js";
import { entry } from "../lists/entry.js";
import { quoted } from "../messages/quoted.js";
import { hashOf } from "../messages/jump.js";
import { people } from "../model/people.js";
import { t, tn } from "../text/language.js";
import { isolated } from "../text/text.js";

// The query is sent when the user has not typed for this long.
const PAUSE_MS = 250;

// The servers know only straight and curly quotation marks.
const OTHER_QUOTATION_MARKS = /[«»‹›「」『』＂]/g;
// Results with only similar words follow the exact ones. Among them, `before` and `next` are this much above the index: src/search/index/reader.rs.
const SIMILAR = 7 * 2 ** 40;

// The address of results that lie over the messages, so that Back returns to them.
export const SEARCH_HASH = "#/search";

export class Search {
  // The current search: {query, isDue: a page is wanted, next, incomplete, error}.
  #search = { query: "" };
  // By the index of their message, in the order of the list: {room, node, offset: 0 or SIMILAR}.
  #results = new Map();
  #isAsking = false;
  #timer;

  // `hooks`: ask(type, content) resolves to the content of the server's answer, or rejects with its error. titleOf(room) names a room.
  // isHeard(room) says whether the page is told of deletions in a room. jump(room, seq) shows a message. opened() makes room for the results.
  constructor(hooks) {
    Object.assign(this, { hooks, field: $("search-field"), list: $("results") });
    this.field.oninput = () => {
      clearTimeout(this.#timer);
      this.#timer = setTimeout(() => this.field.value.trim() !== this.#search.query && this.#begin(), PAUSE_MS);
    };
    $("search-form").onsubmit = (event) => {
      event.preventDefault();
      this.#begin();
      // The keyboard of a phone would hide the results.
      if (matchMedia("(pointer: coarse)").matches) this.field.blur();
    };
    $("search-more").onclick = () => (this.#search.next ? this.#want() : this.#begin());
    $("search-close").onclick = () => this.close();
    $("show-search").onclick = () => this.focus();
    $("search").onkeydown = (event) => this.#onKey(event);
  }

  get isOpen() {
    return $("chat").classList.contains("searching");
  }

  // Whether the results lie over the messages, as on a phone.
  get covers() {
    return NARROW.matches;
  }

  open() {
    this.hooks.opened();
    if (this.isOpen) return;
    openLayer({ node: $("search"), hide: () => $("chat").classList.remove("searching"), covers: () => this.covers, hash: this.covers ? SEARCH_HASH : undefined });
    $("chat").classList.add("searching");
    this.recheck();
  }

  focus() {
    this.open();
    this.field.focus();
    this.field.select();
  }

  // The query and its results stay, for the user's return.
  close() {
    closeLayer($("search"));
  }

  // The session has ended: its requests get no answers, and the next user must not see its results.
  reset() {
    this.close();
    this.field.value = "";
    this.#isAsking = false;
    this.#begin();
  }

  // The message with the index `seq` was deleted or edited.
  remove(seq) {
    if (this.#results.delete(seq)) this.#draw();
  }

  // The user may no longer read `id`.
  forget(id) {
    for (const [seq, { room }] of this.#results) if (room === id) this.remove(seq);
  }

  // Asks again for the results in rooms that the user has not joined, and removes those that are gone.
  async recheck() {
    if (!this.isOpen || this.#isAsking) return;
    const search = this.#search;
    for (const offset of [0, SIMILAR]) {
      let unheard = [...this.#results].filter(([, result]) => result.offset === offset && !this.hooks.isHeard(result.room)).map(([seq]) => seq);
      while (unheard.length > 0 && search === this.#search && !search.isDue) {
        const { messages, next = offset, incomplete, error } = await this.#ask(search.query, offset + unheard[0] + 1);
        if (search !== this.#search || error || incomplete) break;
        const end = next - offset < SIMILAR ? next - offset : 0;
        for (const seq of unheard) if (seq >= end && !messages.some((chat) => chat.seq === seq)) this.remove(seq);
        unheard = unheard.filter((seq) => seq < end);
      }
    }
    this.#fetch();
  }

  #begin() {
    this.#search = { query: this.field.value.trim().replace(OTHER_QUOTATION_MARKS, '"') };
    if (this.#search.query) this.#want();
    else {
      this.#results.clear();
      this.#draw();
    }
  }

  #want() {
    this.#search.isDue = true;
    this.#draw();
    this.#fetch();
  }

  async #ask(query, before) {
    this.#isAsking = true;
    const content = { query, before, typed: true, utc_offset_min: -new Date().getTimezoneOffset(), time_zone: new Intl.DateTimeFormat().resolvedOptions().timeZone };
    const answer = await this.hooks.ask("SEARCH", content).catch((error) => ({ error, messages: [], next: before }));
    await Promise.all([people.learn(answer.messages.map((chat) => chat.sender_id)), learnTitles(answer.messages.map((chat) => chat.room_id))]);
    this.#isAsking = false;
    return answer;
  }

  async #fetch() {
    while (this.#search.isDue && !this.#isAsking) {
      const search = this.#search;
      const answer = await this.#ask(search.query, search.next);
      if (search === this.#search) this.#add(answer);
    }
  }

  #add({ messages, marks = [], similar = [], next, incomplete, error }) {
    // The results of the former query stay until now, so that the list does not flicker while the user types.
    if (!this.#search.next) {
      this.#results.clear();
      $("search-body").scrollTop = 0;
    }
    Object.assign(this.#search, { isDue: false, next, incomplete, error });
    const found = messages.map((chat, at) => {
      const isSimilar = similar.includes(chat.seq);
      return { seq: chat.seq, room: chat.room_id, node: this.#build(chat, marks[at] ?? [], isSimilar), offset: isSimilar ? SIMILAR : 0 };
    });
    for (const result of found) this.#results.set(result.seq, result);
    const wasOnMore = document.activeElement === $("search-more");
    this.#draw();
    if (wasOnMore) found[0]?.node.querySelector(".jump").focus();
  }

  #build(said, marks, isSimilar) {
    const { room_id: room, seq } = said;
    const open = () => {
      for (const one of this.list.children) one.ariaCurrent = one === node ? "true" : null;
      this.hooks.jump(room, seq);
    };
    const node = entry({ label: isolated(this.hooks.titleOf(room)), href: hashOf(room, seq), open, badge: isSimilar && t("similar word") }, quoted(said, marks));
    return node;
  }

  #draw() {
    const { query, isDue, next, incomplete, error } = this.#search;
    place(this.list, [...this.#results.values()].map(({ node }) => node));
    this.list.ariaBusy = String(isDue === true);
    const hasMinus = query.split(/["“”„]/).some((part, at) => at % 2 === 0 && /(?:^|\s)-(?:\p{L}|$)/u.test(part));
    $("search-state").textContent = query ? [this.#state(), ...(hasMinus ? [t("A minus sign does not exclude a word.")] : [])].join(" ") : "";
    $("search-more").hidden = !(next || incomplete || error);
    $("search-more").textContent = !next || error ? t("Search again") : next < SIMILAR ? t("Show older results") : t("Show more results");
  }

  #state() {
    const { isDue, next, incomplete, error } = this.#search;
    const count = this.#results.size;
    if (isDue) return t("Searching…");
    if (error) return t("Not searched: {{reason}}.", { reason: error.reason });
    if (incomplete && count === 0) return t("Nothing so far. Not all messages have been searched yet.");
    if (incomplete) return tn("{{count}} result so far. Not all messages have been searched yet.", "{{count}} results so far. Not all messages have been searched yet.", { count });
    if (new Set([...this.#results.values()].map(({ offset }) => offset)).size > 1) return tn("{{count}} result, exact words first.", "{{count}} results, exact words first.", { count });
    if (next) return tn("{{count}} result so far, newest first.", "{{count}} results so far, newest first.", { count });
    return count > 0 ? tn("{{count}} result.", "{{count}} results, newest first.", { count }) : t("Nothing was found. Try fewer or shorter words.");
  }

  #onKey(event) {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (!step || event.altKey || !this.isOpen || isComposing(event)) return;
    event.preventDefault();
    const stops = [this.field, ...$("search-body").querySelectorAll(".jump, #search-more:not([hidden])")];
    stops[stops.indexOf(document.activeElement) + step]?.focus();
  }
}
