// The table of emoji, names such as :tada:, and the emoji that the user has used. The table is loaded when it is first needed.

import { ownFile } from "../session/served.js";
import { pictureOf } from "../widgets/own_emoji.js";
import { home } from "../model/home.js";
import { ENGLISH, language } from "./language.js";
import { atomsOf } from "./markdown.js";
import { folded } from "./text.js";
import { keepForAll, ofAll } from "../model/memory.js";

/** @typedef {{emoji: string, name: string, codes: string[], group: number}} Emoji */
/** @typedef {Map<string, {name: string, words: string}>} Keywords By the emoji, all in `plain` form. scripts/emoji-keywords.py writes their files. */

// Written by src/gateway/web/emoji.rs.
const TABLE = ownFile("../emoji/table.txt");
// A message waits this long for the table.
const LOAD_MS = 4000;
const COMMON = ["👍", "❤️", "😂", "🎉", "👀", "✅", "🙏", "🤔", "😊", "👋", "🔥", "🚀", "😮", "😢", "👎", "💯"];
// Names in a row. Not in 12:30:45 or a::b::c.
const NAMES = /(?<![\w:])(?::[\w+-]+:)+(?![\w:])/g;
// Two letters are needed, so that :p and :D stay smileys.
const BEGUN = /(?<![\w:/]):([a-z][\w+-]+|[+-]1|\d{3,4})$/;
// In these scripts, a word may begin after any character.
const UNSPACED = /^[\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}\p{sc=Thai}]/u;

// It follows the groups of Unicode.
const OWN_GROUP = 9;

let loading;
/** @type {Keywords} */
const keywords = new Map();

/** @returns {Emoji[]} The team's own. Each is written as its :name:. */
export const ownEmoji = () => [...home.emoji.keys()].map((emoji) => ({ emoji, name: emoji.slice(1, -1), codes: [emoji.slice(1, -1)], group: OWN_GROUP }));

/** @returns {Promise<Emoji[]>} All emoji, in the order of Unicode. None if the server does not answer; the next call tries again. */
export function allEmoji() {
  loading ??= load().catch(() => {
    loading = undefined;
    return [];
  });
  return loading;
}

/** @param {URL} url @param {AbortSignal} [signal] */
async function fetchText(url, signal) {
  const answer = await fetch(url, { signal });
  if (!answer.ok) throw new Error(answer.statusText);
  return (await answer.text()).trim();
}

async function load() {
  const groups = (await fetchText(TABLE, AbortSignal.timeout(LOAD_MS))).split("\n\n");
  return groups.flatMap((lines, group) =>
    lines.split("\n").map((line) => {
      const [emoji, codes, name = codes.split(" ")[0].replaceAll("_", " ")] = line.split("\t");
      return { emoji, name, codes: codes.split(" ").filter(Boolean), group };
    }),
  );
}

/** @param {string} hiragana */
const katakanaOf = (hiragana) => String.fromCharCode(hiragana.charCodeAt(0) + 0x60);

/** `text` without case, accents and separators. Kana keep their marks, or ハート would find デパート. Hiragana become katakana. @param {string} text */
const plain = (text) => text.normalize("NFKC").replace(/[^\s\u3040-\u30ff]+/g, folded).replace(/[ぁ-ゖ]/g, katakanaOf).replace(/[\s_:,'’]+|(?<=\w)-/g, " ").trim();

/** CLDR writes an emoji without its variation selectors. @param {string} emoji */
const keyOf = (emoji) => emoji.replaceAll("\ufe0f", "");

/** @returns {Promise<Keywords>} Those of the page's language. None if the server does not send any; the next call tries again. */
export async function emojiKeywords() {
  if (language.tag === ENGLISH || keywords.size > 0) return keywords;
  const lines = await fetchText(ownFile(`../languages/emoji/${language.tag}.txt`)).then((text) => text.split("\n"), () => []);
  for (const [emoji, name = "", words = ""] of lines.map((line) => line.split("\t"))) keywords.set(keyOf(emoji), { name: plain(name), words: plain(words) });
  return keywords;
}

/**
 * The emoji that have all words of `query`, the best first.
 * @param {Emoji[]} all
 * @param {string} query
 * @param {Keywords} [translated] searched beside the English names
 * @returns {Emoji[]}
 */
export function findEmoji(all, query, translated) {
  const wanted = plain(query);
  const beginnings = wanted.split(" ").map((word) => (UNSPACED.test(word) ? word : ` ${word}`));
  const recent = recentEmoji();
  const ranks = [[], [], [], [], []];
  for (const one of all) {
    const { name: translation = "", words = "" } = translated?.get(keyOf(one.emoji)) ?? {};
    const names = [...[...one.codes, one.name, one.emoji].map(plain), translation];
    const isIn = (text) => beginnings.every((beginning) => text.includes(beginning));
    const text = ` ${names.join(" ")}`;
    if (!isIn(`${text} ${words}`)) continue;
    const rank = [names.includes(wanted), recent.includes(toned(one.emoji)), names.some((name) => name.startsWith(wanted)), isIn(text), true];
    ranks[rank.indexOf(true)].push(one);
  }
  return ranks.flat();
}

/** @type {import("../widgets/suggestions.js").Source} */
export async function emojiNames(before) {
  const begun = BEGUN.exec(before.slice(-64))?.[1];
  const isInCode = before.split("`").length % 2 === 0;
  if (!begun || isInCode) return undefined;
  const items = findEmoji([...ownEmoji(), ...(await allEmoji())], begun).map(({ emoji, name, codes }) => {
    const code = codes.find((one) => one.includes(begun)) ?? codes[0];
    return { text: `${toned(emoji)} `, label: pictureOf(toned(emoji), true), note: code ? `:${code}:` : name };
  });
  return { length: begun.length + 1, items };
}

let lastReplaced = Promise.resolve("");

/**
 * `text` with emoji in place of their names, except in code and links. The calls resolve in their order, and so messages keep theirs.
 * @param {string} text
 * @returns {Promise<string>}
 */
export function withEmoji(text) {
  const table = text.search(NAMES) < 0 ? [] : allEmoji();
  lastReplaced = Promise.all([table, lastReplaced]).then(([all]) => (all.length > 0 ? replaced(text, all) : text));
  return lastReplaced;
}

function replaced(text, all) {
  // Slack writes some names with hyphens, and a skin tone as a name of its own.
  const key = (name) => name.replaceAll("-", "_");
  const byName = new Map(all.flatMap(({ emoji, codes }) => codes.map((code) => [key(code), emoji])));
  const one = (typed, name, tone) => (byName.has(key(name)) && !home.emoji.has(typed) ? toned(byName.get(key(name)), tone && String.fromCodePoint(0x1f3f9 + Number(tone))) : typed);
  const inRow = (row) => row.replace(/:([^:]+):(?::skin-tone-([2-6]):)?/g, one);
  let [result, done] = ["", 0];
  for (const { from, to } of [...atomsOf(text), { from: text.length, to: text.length }]) {
    result += text.slice(done, from).replace(NAMES, inRow) + text.slice(from, to);
    done = to;
  }
  return result;
}

/** @returns {string[]} The emoji that were used last in this browser, filled up with common ones. */
export function recentEmoji() {
  const { emoji } = ofAll();
  return [...new Set([...(Array.isArray(emoji) ? emoji : []), ...COMMON])].filter((one) => one[0] !== ":" || home.emoji.has(one)).slice(0, COMMON.length);
}

/** @param {string} emoji The user has just used it. */
export const noteEmoji = (emoji) => keepForAll({ emoji: [...new Set([emoji, ...recentEmoji()])] });

// The skin tone that the user has chosen: a modifier of Unicode, or "".
let tone = String(ofAll().tone ?? "");

export const skinTone = () => tone;

/** @param {string} chosen */
export function chooseSkinTone(chosen) {
  tone = chosen;
  keepForAll({ tone });
}

/** @param {string} emoji Gets the user's skin tone, if Unicode has such a form of it. */
export function toned(emoji, modifier = tone) {
  // Two people who hold hands have a tone each, and their hands have none.
  const form = emoji.replace(/(?!🤝\u200d)(\p{Emoji_Modifier_Base})\ufe0f?/gu, `$1${modifier}`);
  return modifier && /^\p{RGI_Emoji}$/v.test(form) ? form : emoji;
}
