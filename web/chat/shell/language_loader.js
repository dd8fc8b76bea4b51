// Chooses the page's language, fetches its file, and translates the texts of index.html.

import { ofAll } from "../model/memory.js";
import { facts, ownFile } from "../session/served.js";
import { ENGLISH, language, translationOf, useLanguage } from "../text/language.js";
import { bestLanguage, localeFor } from "../text/language_tags.js";

const TRANSLATED_ATTRIBUTES = ["aria-label", "placeholder", "title", "alt"];
// After this time, the page starts in English.
const FETCH_MS_MAX = 5000;

/** The tags of the languages that the server has. */
export const LANGUAGES = (facts.languages ?? ENGLISH).split(" ");

/** Translates each text node and each readable attribute as a whole, except within `translate="no"`. @param {Element} parent */
function translateElement(parent) {
  if (parent.getAttribute("translate") === "no") return;
  for (const name of TRANSLATED_ATTRIBUTES) {
    const translation = translationOf(parent.getAttribute(name) ?? "");
    if (translation) parent.setAttribute(name, translation);
  }
  for (const child of parent.childNodes) {
    if (child instanceof HTMLElement) translateElement(child);
    if (!(child instanceof Text)) continue;
    const english = child.data.trim();
    child.data = child.data.replace(english, () => translationOf(english) ?? english);
  }
}

/** @param {string} tag @returns {Promise<Record<string, string> | undefined>} */
async function fetchTexts(tag) {
  try {
    return await (await fetch(ownFile(`../languages/${tag}.json`), { signal: AbortSignal.timeout(FETCH_MS_MAX) })).json();
  } catch {
    return undefined;
  }
}

/** The tag of the person's chosen language, or else of the browser's. */
export const wantedLanguage = () => bestLanguage([ofAll().language ?? "", ...navigator.languages], LANGUAGES) ?? ENGLISH;

/** Puts the wanted language in use. */
export async function loadLanguage() {
  const [chosen, tag] = [ofAll().language, wantedLanguage()];
  // The first use of `Intl` takes milliseconds, so the file is on its way meanwhile.
  const fetching = tag === ENGLISH ? {} : fetchTexts(tag);
  // English is also the fallback, and then dates follow the browser.
  const locale = tag === ENGLISH && !chosen ? undefined : localeFor(tag, navigator.languages);
  const texts = await fetching;
  if (!texts) return;
  useLanguage(tag, locale, texts);
  Object.assign(document.documentElement, { lang: tag, dir: language.isRightToLeft ? "rtl" : "ltr" });
  if (tag !== ENGLISH) translateElement(document.body);
}
