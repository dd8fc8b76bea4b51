// The page's Markdown. The servers and the terminal's client are held to the same table.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { elementsIn, isMention } from "./browser_globals.js";
import { formatted } from "../chat/text/formatted.js";
import { mentions } from "../chat/text/text.js";

const cases = JSON.parse(readFileSync(new URL("../../tests/markup.json", import.meta.url)));

const shown = (text, length) => {
  const body = document.createElement("div");
  body.append(...formatted(text, "ann", length, (name) => ["bob", "x", "x_"].includes(name), (name) => ({ design: "design", продажи: "prodazhi" })[name]));
  return body;
};
const short = (node) => {
  if (typeof node === "string") return node;
  const notes = [node.className, node.title, node.dataset.host && `at ${node.dataset.host}`, node.value, node.dataset.language].filter(Boolean);
  return `<${[node.localName, ...notes].join(" ")}|${node.childNodes.map(short).join("")}>`;
};

const STYLED = {
  "\x02a **b\x02 c**": "<span irc-bold|a ><strong|<span irc-bold|b> c>",
  "\x1b[01;31m\x1b[KFAILED\x1b[0m a": "<span irc-red|FAILED> a",
};

const read = (text) => shown(text).childNodes.map(short).join("");

for (const [name, rows] of Object.entries({ "inline marks": cases.inline, blocks: cases.blocks, "styles of IRC and terminals": Object.entries(STYLED) })) {
  test(`${name} become the elements of the table`, () => {
    for (const [text, wanted] of rows) assert.equal(read(text), wanted, text);
  });
}

test("what only resembles markup stays as it was typed", () => {
  for (const text of cases.as_typed) assert.equal(read(text), text);
});

test("the names of the table are marked, and notify their users", () => {
  for (const [text, wanted] of cases.mentions) {
    assert.equal(elementsIn(shown(text)).filter(isMention).map((one) => one.dataset.name).join(" "), wanted, text);
    assert.equal(mentions(text, "ann", false), wanted.includes("ann"), text);
  }
  for (const text of cases.mentions_in_code) assert.equal(mentions(text, "ann", false), true, text);
});

// The pattern of the texts that `node` may have been made of: what it shows, and the marks of its own markup.
function source(node, isQuoted, parent) {
  const quote = isQuoted ? "[> ]*" : "";
  const sign = (c) => `${/[*_~`@[\]|#>\d -]/.test(c) ? "\\\\?" : ""}\\u{${c.codePointAt(0).toString(16)}}${c === "\n" ? quote : ""}`;
  if (typeof node === "string") return [...node].map(sign).join("");
  const inner = node.childNodes.map((child) => source(child, isQuoted || node.localName === "blockquote", node)).join("");
  const line = `(?:\\n${quote})?`;
  const rule = node.childNodes[0]?.localName === "th" ? "\\n[-|:> ]+" : "";
  const marked = {
    strong: `\\*\\*${inner}\\*\\*`,
    em: `[*_]${inner}[*_]`,
    s: `~~${inner}~~`,
    code: parent?.localName === "pre" ? inner : `\`\`?${inner}\`\`?`,
    pre: `\`{3,10}(?: *\\n${quote})?${inner}${line}(?:\`{3,10}|$)(?:\\n${quote})*`,
    a: node.title ? `\\[${inner}\\]\\(\\S+\\)` : inner,
    td: ` *${inner} *\\|?`,
    th: ` *${inner} *\\|?`,
  };
  const blocks = { li: ` *(?:[-*]|\\d+[.)]) +${inner}`, blockquote: ` *> ?${inner}`, p: `#+ ${inner}`, tr: ` *\\|?${inner} *${rule}` };
  return marked[node.localName] ?? (node.localName in blocks ? `${line}${blocks[node.localName]}(?:\\n${quote})*` : inner);
}

test("in random texts each character is shown or is a mark of its element, and only harmless elements are made", () => {
  const PIECES = ["*", "**", "***", "_", "~~", "`", "```", "\n", "\n", " ", " ", "> ", "- ", "  ", "1. ", "[", "](", ")", "@ann", "\x02", "😀", "\ufffc", "<i>"];
  PIECES.push("\\", "|", "\n# ", "\nж|ж\n-|-\n", "(", ".", "/", "#design");
  const ADDRESSES = ["https://a.example/)", "mailto:b@a.example)", "javascript:b)"];
  const TAGS = ["strong", "em", "s", "code", "pre", "a", "span", "ul", "ol", "li", "blockquote", "p", "div", "table", "tr", "th", "td"];
  const words = (text) => (text.match(/ж\d+ж/g) ?? []).join();
  let seed = 47;
  const below = (count) => {
    seed = (seed * 48_271) % 2_147_483_647;
    return seed % count;
  };
  const piece = (_, at) => [`ж${at}ж`, ADDRESSES[below(3)], `[ж${at}ж](${ADDRESSES[below(3)]}`][below(10)] ?? PIECES[below(PIECES.length)];
  const isHarmless = (one) => TAGS.includes(one.localName) && (one.localName !== "a" || (/^(https?|mailto):/.test(one.href) && !elementsIn(one).some(({ localName }) => localName === "a")));
  const wrong = Array.from({ length: 3000 }, () => Array.from({ length: below(30) }, piece).join("")).filter((text) => {
    const [whole, cut] = [shown(text), shown(text, below(text.length + 1))];
    const isComplete = words(whole.textContent) === words(text) && words(text).startsWith(words(cut.textContent));
    const isFaithful = new RegExp(`^${source(whole)}$`, "u").test(text.replaceAll("\x02", ""));
    return !isFaithful || !isComplete || !cut.textContent.isWellFormed() || !elementsIn(whole).every(isHarmless);
  });
  assert.deepEqual(wrong.slice(0, 3), []);
});

test("links, code and names are found in a text", () => {
  const kinds = (text) =>
    formatted(text, "ann").filter((node) => node !== "").map((node) => node.localName ?? node);
  assert.deepEqual(kinds("see https://a.example/b_(c). `x` @ann"), ["see ", "a", ". ", "code", " ", "span"]);
  assert.deepEqual(kinds("javascript:x http://a.example@b.example/ file:///x"), ["javascript:x http://a.example@b.example/ file:///x"]);
  assert.deepEqual(["@ann!", "ann: hi", "joann: hi", "@anna", "me@ann"].map((text) => mentions(text, "ann")), [true, true, false, false, false]);
});
