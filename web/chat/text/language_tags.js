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

/** The first of `preferred` that is offered, exactly or in another regional variant. @param {readonly string[]} preferred @param {readonly string[]} offered */
export function bestLanguage(preferred, offered) {
  for (const wish of preferred) {
    const base = wish.toLowerCase().split("-")[0];
    const related = offered.filter((tag) => tag.toLowerCase().split("-")[0] === base);
    const match = related.find((tag) => tag.toLowerCase() === wish.toLowerCase()) ?? related.find((tag) => writtenLanguage(tag) === writtenLanguage(wish));
    if (match) return match;
  }
  return undefined;
}
