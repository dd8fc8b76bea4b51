// Blocks of code: where one ends, which lines it has in a quote, and how one is written. src/domain/markup/atoms.rs has the same rules.

/** @typedef {{from: number, to: number}} Range */

// Another word after three backticks is the first line of the code.
const LANGUAGES =
  "bash|bat|c|c#|c\\+\\+|clojure|console|cpp|cs|csharp|css|csv|dart|diff|dockerfile|elixir|erlang|go|golang|graphql|groovy|haskell|hcl|html|http|ini|java|javascript|js|json|jsonc|jsx|julia|kotlin|latex|log|lua|makefile|markdown|md|nginx|nix|objc|perl|php|plaintext|powershell|proto|py|python|r|rb|rs|ruby|rust|scala|scss|sh|shell|sql|swift|terraform|text|toml|ts|tsx|txt|typescript|vue|xml|yaml|yml|zig|zsh";
const LABEL = new RegExp(`^(${LANGUAGES})? *\\r?\\n(?!$)`, "i");
const FENCE = "```";
// The most backticks of a fence.
export const FENCE_MAX = 10;

/** @param {string} text @param {number} from @param {number} ticks of the opening fence @param {number} end of the code @param {number} to */
function blockOf(text, from, ticks, end, to) {
  const code = text.slice(from + ticks, end);
  const [label = "", name] = LABEL.exec(code) ?? [];
  const start = from + ticks + label.length;
  return { tag: "pre", name, from, to, ticks, end, inner: { from: start, to: start + code.slice(label.length).replace(/\r?\n$/, "").length } };
}

/**
 * The block that the `run` of backticks at `from` begins. One that begins a line and is not closed lasts to the end of the text.
 * @param {string} text @param {number} from @param {string} run @param {boolean} [isForMentions] Only a pair of three backticks hides a mention from the servers.
 */
export function blockAt(text, from, run, isForMentions) {
  for (const fence of isForMentions ? [FENCE] : [run, FENCE]) {
    const end = text.indexOf(fence, from + fence.length);
    if (end > from + fence.length) return blockOf(text, from, fence.length, end, end + fence.length);
  }
  const isOpen = !isForMentions && (text[from - 1] ?? "\n") === "\n" && /^(?![^\n`]*`)\s*\S/.test(text.slice(from + run.length));
  return isOpen ? blockOf(text, from, run.length, text.length, text.length) : undefined;
}

/**
 * The parts of `text` that are the code of `block`, without the marks of the `depth` quotes around it. If a line lacks the marks, all are code.
 * @param {string} text @param {{from: number, ticks: number, end: number, inner: Range}} block @param {number} depth @returns {Range[]}
 */
export function codeOf(text, { from, ticks, end, inner }, depth) {
  if (depth === 0) return [inner];
  const marks = new RegExp(`^(?: *>){${depth}} ?`);
  const parts = [];
  for (const { 0: line, index } of text.slice(from + ticks, end + 1).matchAll(/[^\n]*\n|[^\n]+/g)) {
    const skipped = index === 0 ? "" : marks.exec(line)?.[0];
    if (skipped === undefined) return [inner];
    const start = from + ticks + index;
    const part = { from: start + skipped.length, to: Math.min(end, start + line.length) };
    if (start >= inner.from && part.from < part.to) parts.push(part);
  }
  const last = parts.at(-1);
  if (last && text[last.to - 1] === "\n") last.to -= 1;
  return parts;
}

/** The Markdown of a block. Its fence is longer than any run of backticks in `code`. @param {string} code @param {string} [language] */
export function fenced(code, language = "") {
  let fence = FENCE;
  while (code.includes(fence) && fence.length < FENCE_MAX) fence += "`";
  return `${fence}${LABEL.test(`${language}\ncode`) ? language : ""}\n${code}\n${fence}`;
}
