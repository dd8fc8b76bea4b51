// Tells the user why the page has no connection, for as long as that lasts.

import { showCopiedMessages } from "../model/offline_copy.js";
import { changed } from "../model/state.js";
import { after } from "../session/clock.js";
import { whyNoSocket } from "../session/dial.js";
import { facts } from "../session/served.js";
import { clearNotice, warnOffline } from "./notice.js";
import { t } from "../text/language.js";

// A page that has just opened gets this long to connect.
const FIRST_MS = 3000;

export class Outage {
  // What is known about the present outage; an empty object before anything is.
  #known = {};

  // The page has no connection yet.
  expect() {
    const known = this.#known;
    after(FIRST_MS, () => known === this.#known && this.begins(t("No server has answered yet.")));
  }

  // Says `why`, unless a better reason was given.
  begins(why) {
    if (!this.#known.isTold) this.explain(why);
  }

  explain(why, others) {
    this.#known.isTold = true;
    warnOffline(why, others);
    showCopiedMessages();
    changed();
  }

  // No connection opens, not to the `others` either.
  async stranded(others) {
    const known = this.#known;
    const links = facts.proxy === "yes" ? [] : others;
    if (!navigator.onLine) this.explain(t("You are offline. No server can be reached."));
    else this.explain(known.sure || t("No server can be reached."), links);
    const why = await whyNoSocket();
    // A server that is just starting answers HTTP a moment after it refused the WebSocket. So only a repeated answer counts.
    known.sure = why === known.last ? why : "";
    known.last = why;
  }

  ends() {
    this.#known = {};
    clearNotice();
  }
}
