// Translates the refusals of the servers, where they enter the page. Without a translation, the English `reason` stays.

import { ENGLISH, language, translated, translationOf } from "../text/language.js";
import { causeOf } from "./cause.js";

/**
 * @template {{reason?: string, plain_reason?: string, text?: {key: string, values?: import("../text/language.js").Values}}} Refusal
 * @param {Refusal} error the content of an ERROR @returns {Refusal} with its `reason` in the page's language
 */
export function translatedRefusal(error) {
  if (language.tag === ENGLISH || typeof error?.reason !== "string") return error;
  const { reason, plain_reason: plain = reason, text } = error;
  // An older server sends no key, and only its English words tell the cause.
  const { cause, siteUrl } = causeOf(error);
  const translation = text ? translated(text.key, text.values) : translationOf(plain);
  // An operator's reason names the setting that lifts a limit. The English advice after the setting is left out.
  const advice = (reason.startsWith(plain) && /^ \(--[^)]*\)/.exec(reason.slice(plain.length))?.[0]) || "";
  return { ...error, cause, site_url: siteUrl, reason: translation ? translation + advice : reason };
}
