// The marks *, _, ** and ~~ of a line, and which of them are pairs. src/domain/markup/marks.rs has the same rules.

/** @typedef {{mark: string, at: number, opens?: boolean}} Mark One of a pair, or a backslash that prevents a pair. */

// A letter or digit of a script that has spaces between its words.
const WORD = /[[\p{Alphabetic}\p{N}\p{sc=Inherited}]--[\u0e00-\u0eff\u2e80-\u{10ffff}]]/v;
const RUNS = /(?:\\?\*){1,99}|(?:\\?_){1,99}|(?:\\?~){1,99}/g;
export const MARKS = ["*", "**", "***", "_", "~~"];
// A space without a width. Beside it a mark counts, even in the middle of a word. Readers do not get it there.
export const SEPARATOR = "\u200b";
// The marks of a pair are at most this far apart.
const SPAN_MAX = 2000;

/**
 * The marks of `line` that count. Pairs do not overlap, and none is inside another of the same mark.
 * @param {string} line
 * @param {{marks: number}} left How many more runs of marks the message may have.
 * @returns {Mark[]}
 */
export function marksOf(line, left) {
  /** @type {Mark[]} */
  const marks = [];
  /** @type {Mark[]} */
  let open = [];
  const escaped = new Set();
  for (const { 0: run, index } of line.matchAll(RUNS)) {
    left.marks -= 1;
    if (left.marks < 0) break;
    const bare = run.replaceAll("\\", "");
    if (!MARKS.includes(bare)) continue;
    const { mayOpen, mayClose } = sidesOf(line, index, run);
    if (bare !== run) {
      if (!(mayOpen && line.includes(bare[0], index + run.length)) && !(mayClose && escaped.has(bare[0]))) continue;
      escaped.add(bare[0]);
      for (const one of run.matchAll(/\\/g)) marks.push({ mark: "\\", at: index + one.index });
      continue;
    }
    let at = index;
    for (const mark of split(run, line, index, mayClose ? open : [])) {
      const partner = open.find((one) => one.mark === mark);
      if (partner && mayClose && isWords(line.slice(partner.at + mark.length, at))) {
        marks.push(partner, { mark, at });
        open = open.slice(0, open.indexOf(partner));
      } else if (mayOpen) open = [...open.filter((one) => one !== partner), { mark, at, opens: true }];
      at += mark.length;
    }
  }
  return marks;
}

/**
 * What the `run` at `index` may do. Nothing inside a word, a formula, a pattern or a path: snake_case, (a)*(b), count(*), '*', *.rs.
 * @param {string} line @param {number} index @param {string} run
 */
function sidesOf(line, index, run) {
  const after = line.slice(index + run.length, index + run.length + 2);
  const [left, right] = [line[index - 1] ?? " ", after[0] ?? " "];
  const isSingle = /^\\?.$/.test(run);
  const isInName = run.endsWith("_") && /\p{Alphabetic}{2}/u.test(left + right);
  const isDrive = /^[A-Z]:$/.test(line[index - 2] + left) && !WORD.test(line[index - 3] ?? "");
  if (isInName || isDrive || /[/\\=¯]/.test(left) || (left === right && /['":.,|-]/.test(left))) return { mayOpen: false, mayClose: false };
  const cannotOpen = /\s/.test(right) || WORD.test(left) || /[.)\]$&]/.test(left) || (isSingle && (left === "-" || /[.,;)\]}/=]/.test(right)));
  const cannotClose = /[\s([{]/.test(left) || WORD.test(right) || (isSingle && /^(?:\.[a-z]|[/(])/.test(after));
  return { mayOpen: !cannotOpen, mayClose: !cannotClose };
}

/**
 * The marks in `run`. "***" has two: the one that is `open` inside closes first, and the one that closes first opens last.
 * @param {string} run @param {string} line @param {number} index @param {Mark[]} open
 */
function split(run, line, index, open) {
  if (run !== "***") return [run];
  const inner = open.findLast(({ mark }) => mark[0] === "*")?.mark;
  const isStrongFirst = inner ? inner === "**" : line[line.indexOf("*", index + 3) + 1] !== "*";
  return isStrongFirst ? ["**", "*"] : ["*", "**"];
}

/** Whether marks around `text` can be meant as a style. They are not in "*-*", or in "*p = (char*)q". @param {string} text */
function isWords(text) {
  return text.length <= SPAN_MAX && /[a-zA-Z0-9\P{ASCII}]/u.test(text) && text.lastIndexOf("(") <= text.lastIndexOf(")");
}
