// The composer's commands for bold text, lists and links. The renderer is the judge. ROUNDS=5000 formats more texts.

import assert from "node:assert/strict";
import { test } from "node:test";
import { isMention } from "./browser_globals.js";
import { allPieces, continued, linked, toggled, toggledLines } from "../chat/text/editing.js";
import { formatted } from "../chat/text/formatted.js";

const ROUNDS = Number(process.env.ROUNDS ?? 400);
const STYLES = { strong: 1, em: 2, s: 4, code: 8 };
let seed = 95;
const below = (count) => {
  seed = (seed * 48_271) % 2_147_483_647;
  return seed % count;
};
const pick = (choices) => choices[below(choices.length)];
const shown = (text) => {
  const body = document.createElement("div");
  body.append(...formatted(text, "ann", Infinity, (name) => !/[_-]$/.test(name)));
  return body;
};

// The visible characters, each with its styles, and with the link or name that it belongs to.
function charactersOf(node, styles = 0, whole = undefined) {
  if (typeof node === "string") return [...node.replace(/[\s\u200b]/g, "")].map((character) => ({ character, styles, whole }));
  return node.childNodes.flatMap((child) => charactersOf(child, styles | STYLES[node.localName], node.localName === "a" || isMention(node) ? node : whole));
}

// A bracket may stay outside a style that ends before its partner.
const lookOf = (characters) => characters.map(({ character, styles }) => (character === "(" ? character : character + styles.toString(16))).join("");

const WORDS = ["plan", "unpaid", "Grüße", "你好", "😀", "today.", "a,", "(see", "this)", "count(*)", "2 * 3", "snake_case", "*.rs", "src/", "/usr", "x=", "~5", "it's"];
WORDS.push("--", "C:\\work", "**", "_", "@bob", "https://a.example/b_c", "e.g.", "$4", "[x]", "a:b:");
const lineOf = () => pick(["", "", "", "- ", "> "]) + pick(["so", "And"]) + Array.from({ length: below(6) }, () => ` ${pick(WORDS)}`).join("");

// Toggles a style on a random selection. Returns the new text, or throws what is wrong.
function step(text) {
  const before = shown(text);
  const characters = charactersOf(before);
  const offsets = allPieces(text).flatMap((piece) => [...piece.text.replace(/[\s\u200b]/g, "")].map(() => piece));
  const [first, last] = [below(characters.length), below(characters.length)].sort((a, b) => a - b);
  // The selection may also take in spaces and marks beside its words.
  const from = offsets[first].from - below(1 + offsets[first].from - Math.min(offsets[first].from, offsets[first - 1]?.to ?? 0));
  const to = offsets[last].to + below(1 + Math.max(offsets[last].to, offsets[last + 1]?.from ?? text.length) - offsets[last].to);
  const style = pick(text.slice(from, to).includes("\n") ? [1, 2, 4] : [1, 2, 4, 8]);
  const ends = [characters[first].whole, characters[last].whole].filter(Boolean);
  const chosen = characters.filter(({ whole }, at) => (at >= first && at <= last) || ends.includes(whole));
  const words = chosen.filter(({ character }) => character !== "(");
  const removes = (words.length > 0 ? words : chosen).every(({ styles }) => styles & style);
  for (const one of chosen) one.styles = removes ? one.styles & ~style : one.styles | style;
  const result = toggled({ text, from, to }, style);
  const after = shown(result?.text ?? "");
  const isRight = after.textContent.replaceAll("\u200b", "") === before.textContent.replaceAll("\u200b", "") && lookOf(charactersOf(after)) === lookOf(characters);
  if (!isRight) throw new Error(JSON.stringify({ text, from, to, style, result }));
  return result.text;
}

test("after up to four commands on random selections, readers see the same characters with exactly the chosen styles", () => {
  for (let round = 0; round < ROUNDS; round += 1) {
    let text = Array.from({ length: 1 + below(3) }, lineOf).join("\n");
    for (let left = 1 + below(4); left > 0; left -= 1) text = step(text);
  }
});

// « and » enclose the selection.
const draftOf = (marked) => ({ text: marked.replace(/[«»]/g, ""), from: marked.indexOf("«"), to: marked.indexOf("»") - 1 });
const markedOf = (draft) => draft && `${draft.text.slice(0, draft.from)}«${draft.text.slice(draft.from, draft.to)}»${draft.text.slice(draft.to)}`;

test("each command changes the text and the selection as in its examples", () => {
  const [bold, code, list] = [(draft) => toggled(draft, 1), (draft) => toggled(draft, 8), (draft) => toggledLines(draft, "list")];
  const link = (draft) => linked(draft, "the [plan]", new URL("https://a.example/a)"));
  const table = [
    [bold, "«one\n- two »", "**«one**\n- **two»** "],
    [bold, "«un»paid", "**«un»**\u200bpaid"],
    [bold, "**«un»**\u200bpaid", "«un»paid"],
    [bold, "**a «b» c**", "**a** «b» **c**"],
    [bold, "**a** «b **c»**", "**a** **«b c»**"],
    [bold, "[a «b»](https://a.example)", "**«[a b](https://a.example)»**"],
    [bold, "«a | b\\|c\n-|-\n1» | 2", "**«a** | **b\\|c**\n-|-\n**1»** | 2"],
    [code, "a«\nb *c*\nd» e", "```\n«a\nb *c*\nd e»\n```"],
    [code, "```sh\na «»b\n```", "«a b»"],
    [list, "«a\n\n> b\n»c", "«- a\n\n> - b»\nc"],
    [list, "1. «a\n- b»", "«a\nb»"],
    [link, "**see «it »now**", "**see [the [plan]](https://a.example/a%29)«» now**"],
    [(draft) => linked(draft, "a] [b", new URL("https://a.example")), "«»", "[a) (b](https://a.example/)«»"],
    [code, "«a ```\nb»", "````\n«a ```\nb»\n````"],
    [continued, "````\n```\n- a«»", undefined],
    [continued, "> 9. a«»b", "> 9. a\n> 10. «»b"],
    [continued, "- a\n- «»", "- a\n«»"],
    [continued, "```\n- a«»", undefined],
  ];
  for (const [command, marked, wanted] of table) assert.equal(markedOf(command(draftOf(marked))), wanted, marked);
});
