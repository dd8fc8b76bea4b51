// Finds where an address ends in the middle of a sentence, in any language, and decides whether it becomes a link.

// What no address has: spaces, emoji, and the quotes, brackets and full stops of other scripts. U+2019 is also an apostrophe.
const STOP = /[\s<>"`\p{Cc}\p{Bidi_Control}\u200b…]|(?![\p{ASCII}’])[\p{Terminal_Punctuation}\p{Ps}\p{Pe}\p{Pi}\p{Pf}\p{Extended_Pictographic}\p{Regional_Indicator}]/u;
// Scripts in which a word can follow an address without a space.
const UNSPACED = "[\\p{sc=Han}\\p{sc=Hiragana}\\p{sc=Katakana}\\p{sc=Hangul}\\p{sc=Thai}\\p{sc=Lao}\\p{sc=Khmer}\\p{sc=Myanmar}]";
const ENDS_UNSPACED = new RegExp(`${UNSPACED}$`, "u");
// The last Latin letter or digit before such a word: anywhere, in the host's last label, or before a particle of Japanese or Korean.
const BEFORE_WORD = new RegExp(`[a-z0-9](?=${UNSPACED})`, "iu");
const HOST_BEFORE_WORD = new RegExp(`^\\w+://[^/?#]*\\.[a-z0-9:]+(?=${UNSPACED})`, "iu");
const BEFORE_PARTICLE = /[a-z0-9](?=[\p{sc=Hiragana}\p{sc=Hangul}])/iu;
const TRAILING = ".,;:!?'*’–—";
const OPENING = { ")": "(", "]": "[", "}": "{" };

// The text before the first closing bracket that it has not opened.
export function balanced(text) {
  const open = { "(": 0, "[": 0, "{": 0 };
  for (const { 0: bracket, index } of text.matchAll(/[()[\]{}]/g)) {
    if (bracket in open) open[bracket] += 1;
    else if (open[OPENING[bracket]] > 0) open[OPENING[bracket]] -= 1;
    else return text.slice(0, index);
  }
  return text;
}

function upTo(text, pattern) {
  const found = pattern.exec(text);
  return found ? text.slice(0, found.index + found[0].length) : text;
}

// The address with which `text` begins. `before` is the text in front of it.
export function addressIn(text, before) {
  const [word] = text.split(STOP, 1);
  // A path can have such words, too, as in /wiki/JR東日本. They belong to the sentence if that has no space before the address either.
  const address = upTo(upTo(balanced(word), HOST_BEFORE_WORD), ENDS_UNSPACED.test(before) ? BEFORE_WORD : BEFORE_PARTICLE);
  let { length } = address;
  while (TRAILING.includes(address[length - 1])) length -= 1;
  return address.slice(0, length);
}

/**
 * The target of a link to `address`, if there may be one.
 * @param {string} address
 * @returns {URL | undefined}
 */
export function urlOf(address) {
  const url = URL.canParse(address) ? new URL(address) : undefined;
  if (url?.protocol === "mailto:") return /^[^/]+@./.test(url.pathname) ? url : undefined;
  // A user name before "@" could be mistaken for the host.
  return ["http:", "https:"].includes(url?.protocol) && !url.username && !url.password ? url : undefined;
}
