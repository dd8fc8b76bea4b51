// The choice of a language, on the login page and in the own menu. The browser stores the choice, and so does the account, for all its devices.
//
// A tab keeps a choice as unsent until the account has it. At a login, only such a choice wins over the account's: the browser's stored
// choice may be another person's.

import { hasUnkeptFiles } from "../model/file_store.js";
import { isAllStored, keepForAll, keepForTab, ofAll, ofTab } from "../model/memory.js";
import { ask, chat } from "../model/state.js";
import { LANGUAGES, wantedLanguage } from "../shell/language_loader.js";
import { language, t } from "../text/language.js";
import { bestLanguage } from "../text/language_tags.js";
import { Sheet, confirmed, hint } from "../widgets/dialog.js";
import { $, element } from "../widgets/dom.js";

/** @typedef {Pick<import("../../protocol.d.ts").HomeAnswer, "language" | "browser_language">} Stored The fields of HOME. A guest has none. */

// Not the language in use: if its file could not be fetched, the page would reload again and again.
const WANTED_AT_START = wantedLanguage();

/** The name of a language in that language. @param {string} tag */
function ownNameOf(tag) {
  try {
    return (new Intl.DisplayNames([tag], { type: "language" }).of(tag) ?? tag).replace(/^./, (first) => first.toLocaleUpperCase(tag));
  } catch {
    return tag; // The file's name is not a language tag.
  }
}

/** The options of a select: `emptyLabel` for the value "", and all languages. @param {string} emptyLabel @param {string} [chosen] */
export function languageOptions(emptyLabel, chosen = "") {
  const selected = bestLanguage([chosen], LANGUAGES);
  const options = LANGUAGES.map((tag) => element("option", { value: tag, lang: tag, translate: false, selected: tag === selected }, ownNameOf(tag)));
  return [element("option", { value: "" }, emptyLabel), ...options];
}

/** @type {HTMLSelectElement[]} */
const selects = [];
/** @type {Stored} */
let ofAccount = {};

/** @param {string} tag @param {boolean} [isAdopted] whether it comes from an account, and nobody has chosen it in this browser */
function keepChoice(tag, isAdopted = false) {
  keepForAll({ language: tag, isLanguageAdopted: isAdopted });
  for (const select of selects) select.value = bestLanguage([tag], LANGUAGES) ?? "";
}

/** Sends the tab's unsent choice to the account. After a refusal, the next page load tries again. @param {string} tag */
async function sendChoice(tag) {
  if (ofAccount.language === undefined) return;
  try {
    await ask("PROFILE", { language: tag });
    if (ofTab().unsentLanguage?.tag === tag) keepForTab({ unsentLanguage: undefined });
  } catch {
    // The choice stays unsent.
  }
}

/** @param {string} tag @param {() => void} beforeReload */
async function choose(tag, beforeReload) {
  keepChoice(tag);
  keepForTab({ unsentLanguage: { tag, user: chat.session?.name } });
  const isOther = wantedLanguage() !== language.tag;
  const question = t("Reload now? Your texts stay, but this browser could not store a file. You have to attach it again.");
  if (isOther && isAllStored() && (!hasUnkeptFiles() || (await confirmed(question, t("Reload"))))) {
    beforeReload();
    location.reload();
    return;
  }
  if (chat.session) sendChoice(tag);
  if (isOther && !isAllStored()) new Sheet(t("Language")).show(t("Language"), () => [hint(t("Another language needs a browser that lets this page store data."))]);
}

/**
 * Fills the select with this `id`, once. Call it only when the select is shown: the names of the languages would slow the page's start.
 * @param {string} id @param {() => void} [beforeReload] stores what a reload would lose
 */
export function offerLanguages(id, beforeReload = () => {}) {
  const select = /** @type {HTMLSelectElement} */ ($(id));
  if (selects.includes(select)) return;
  selects.push(select);
  select.append(...languageOptions(t("Automatic"), ofAll().language));
  select.onchange = () => choose(select.value, beforeReload);
}

/** Reloads once no dialog is open: one may show recovery codes, which are shown only once. @param {unknown} session */
function reloadForAccount(session) {
  if (session !== chat.session || wantedLanguage() === WANTED_AT_START || !isAllStored() || hasUnkeptFiles()) return;
  const dialog = document.querySelector("dialog[open]");
  if (dialog) dialog.addEventListener("close", () => setTimeout(reloadForAccount, 0, session), { once: true });
  else location.reload();
}

/**
 * Call it once for each session. The account gets the unsent choice, or else the page adopts the account's.
 * @param {Stored} stored the first answer to HOME
 */
export async function settleLanguage(stored) {
  const { session } = chat;
  if (!session) return;
  ofAccount = stored;
  const unsent = ofTab().unsentLanguage;
  const isOwn = unsent !== undefined && (unsent.user ?? session.name) === session.name;
  keepForTab({ unsentLanguage: isOwn ? { tag: unsent.tag, user: session.name } : undefined });
  const ofBrowser = bestLanguage(navigator.languages, LANGUAGES) ?? "";
  if ((stored.browser_language ?? ofBrowser) !== ofBrowser) ask("PROFILE", { browser_language: ofBrowser }).catch(() => {});
  if (isOwn) await sendChoice(unsent.tag);
  else if (stored.language !== undefined) {
    if (stored.language !== ofAll().language) keepChoice(stored.language, true);
    reloadForAccount(session);
  }
}

/** At a logout: the next person in this browser does not inherit the account's language. */
export function forgetAccountLanguage() {
  keepForTab({ unsentLanguage: undefined });
  if (ofAll().isLanguageAdopted) keepChoice("");
}
