// Turns the texts of users into elements. They become text nodes, and are never parsed as markup.

import { element } from "./dom.js";
import { styleRuns, withoutStyles } from "./irc_styles.js";
import { addressIn } from "./links.js";

// A block of code, code in a line, the start of an address, and a name that is not the host of an e-mail address.
const PARTS = /```(?:[\w+-]*\r?\n)?([^]*?)```|`([^`\n]+)`|(https?:\/\/)|(?<![\w@/-])@([a-z][a-z0-9_-]*)/gi;
// A longer address is no link.
const ADDRESS_MAX = 8192;

// The text of a message, with code, links, names and the styles of IRC. `me` is the user's own name. It ends after about `length`
// characters: a link stays whole, and a block of code that is cut stays a block.
export function formatted(styled, me, length = Infinity) {
  const text = withoutStyles(styled);
  const runs = styleRuns(styled);
  const parts = new RegExp(PARTS);
  const nodes = [];
  let end = 0;
  for (let part = parts.exec(text); part && part.index < length; part = parts.exec(text)) {
    const made = partOf(part, me, length - part.index);
    if (!made) continue;
    nodes.push(...inStyles(text, runs, end, part.index), made);
    end = part.index + (part[3] ? made.textContent.length : part[0].length);
    // A code block already ends its line.
    if (part[1] !== undefined && text[end] === "\n") end += 1;
    parts.lastIndex = end;
  }
  nodes.push(...inStyles(text, runs, end, cut(text, length).length));
  return nodes;
}

// The first `length` units of `text`, without half a character at the end.
const cut = (text, length) => (text.length > length ? text.slice(0, length).replace(/[\ud800-\udbff]$/, "") : text);

function inStyles(text, runs, from, to) {
  return runs.flatMap(({ from: start, className }, at) => {
    const piece = text.slice(Math.max(start, from), Math.min(runs[at + 1]?.from ?? to, to));
    if (piece === "") return [];
    return className ? element("span", { className }, piece) : piece;
  });
}

function partOf({ 1: block, 2: code, 4: name, index, input }, me, length) {
  if (block !== undefined) return element("pre", { tabIndex: 0, dir: "ltr" }, element("code", {}, cut(block.replace(/\r?\n$/, ""), length)));
  if (code !== undefined) return element("code", { dir: "ltr" }, cut(code, length));
  if (name !== undefined) return element("span", { className: name.toLowerCase() === me ? "at me" : "at", dir: "ltr" }, `@${name}`);
  return link(addressIn(input.slice(index, index + ADDRESS_MAX), input.slice(Math.max(0, index - 2), index)));
}

function link(shown) {
  const url = shown.length < ADDRESS_MAX && URL.canParse(shown) ? new URL(shown) : null;
  // A user name before "@" could be mistaken for the host.
  if (!["http:", "https:"].includes(url?.protocol) || url.username) return null;
  return element("a", { href: url.href, target: "_blank", rel: "noopener noreferrer", dir: "ltr" }, shown);
}

// Whether `text` mentions `me`: "@me" anywhere, or "me:" at its start.
export function mentions(text, me) {
  // Names contain no special characters of regular expressions.
  return new RegExp(`(?<![\\w@/-])@${me}(?![\\w-])|^${me}[:,：，]`, "i").test(withoutStyles(text));
}

// A user's text inside a sentence of the page. Its direction of writing does not spread to the sentence.
export const isolated = (text = "") => `\u2068${withoutStyles(text)}\u2069`;

// Whether servers accept `text` as a name.
export function isName(text) {
  return /^[a-z][a-z0-9_-]{0,31}$/.test(text);
}

// The hue of a name's colour, always the same for a name.
export function hueOf(name) {
  let hash = 7;
  for (const letter of name) hash = (hash * 31 + letter.charCodeAt(0)) % 9973;
  return (hash * 137) % 360;
}

// "1 message", "3 messages".
export const counted = (count, thing) => `${count} ${thing}${count === 1 ? "" : "s"}`;
