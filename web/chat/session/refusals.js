// Translates the refusals of the servers, where they enter the page. Without a translation, the English `reason` stays.

import { ENGLISH, language, translated, translationOf } from "../text/language.js";

/**
 * @param {Partial<import("../../protocol.d.ts").Refusal>} [error] the content of an ERROR
 * @returns {string | undefined} the site at which the account logs in, or the address of a recovered chat
 */
export const siteUrlOf = (error) => /^https?:\/\/\S+$/.exec(error?.site_url ?? "")?.[0];

/**
 * @template {{reason?: string, plain_reason?: string, text?: {key: string, values?: import("../text/language.js").Values}}} Refusal
 * @param {Refusal} error the content of an ERROR @returns {Refusal} with its `reason` in the page's language
 */
export function translatedRefusal(error) {
  if (language.tag === ENGLISH || typeof error?.reason !== "string") return error;
  const { reason, plain_reason: plain = reason, text } = error;
  const translation = text ? translated(text.key, text.values) : translationOf(plain);
  // An operator's reason names the setting that lifts a limit. The English advice after the setting is left out.
  const advice = (reason.startsWith(plain) && /^ \(--[^)]*\)/.exec(reason.slice(plain.length))?.[0]) || "";
  return { ...error, reason: translation ? translation + advice : reason };
}
