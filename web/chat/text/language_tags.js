// Matches the languages that a person prefers with the languages that the chat has.

/** The language and the script that `tag` implies: `zh-CN` and `zh-Hans` are alike, and `zh-TW` is not. @param {string} tag */
function writtenLanguage(tag) {
  try {
    const { language, script } = new Intl.Locale(tag).maximize();
    return `${language}-${script}`;
  } catch {
    return undefined; // Not a language tag.
  }
}

/** @param {string} tag */
const baseOf = (tag) => tag.toLowerCase().split("-")[0];

/** The first of the browser's `locales` that writes the language `tag`, for dates and numbers. @param {string} tag @param {readonly string[]} locales */
export const localeFor = (tag, locales) => locales.find((locale) => baseOf(locale) === baseOf(tag) && writtenLanguage(locale) === writtenLanguage(tag)) ?? tag;

/** The first of `preferred` that is offered, exactly or in another regional variant. @param {readonly string[]} preferred @param {readonly string[]} offered */
export function bestLanguage(preferred, offered) {
  for (const wish of preferred) {
    const base = baseOf(wish);
    // Browsers add a bare "zh" after "zh-TW". It means the script that was named first.
    const meant = wish.toLowerCase() === base ? (preferred.find((tag) => baseOf(tag) === base) ?? wish) : wish;
    const related = offered.filter((tag) => baseOf(tag) === base);
    const match = related.find((tag) => tag.toLowerCase() === wish.toLowerCase()) ?? related.find((tag) => writtenLanguage(tag) === writtenLanguage(meant));
    if (match) return match;
  }
  return undefined;
}
