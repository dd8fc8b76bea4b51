// The text of a poll, and how its votes arrive.

import assert from "node:assert/strict";
import { test } from "node:test";
import "./browser_globals.js";
import { reply, wordsOf } from "../chat/messages/commands.js";
import { NUMBERS, pollIn, pollText, unescaped } from "../chat/messages/polls.js";
import { withReactionsOf } from "../chat/model/reactions.js";
import { atomsOf } from "../chat/text/markdown.js";

const POLL = { question: "Which day?", options: ["Monday", "Friday"], allowsSeveral: false };

test("a poll is read as it was written", () => {
  const longest = { question: "?", options: [..."abcdefghij"], allowsSeveral: true };
  assert.deepEqual([POLL, longest].map((poll) => pollIn(pollText(poll))), [POLL, longest]);
  assert.deepEqual(pollIn(reply(7, pollText(POLL))), POLL);
});

test("a text without the tag, or with another form, is no poll", () => {
  const text = pollText(POLL);
  const others = [wordsOf(text), `${text} Until noon!`, text.replace("2", "3"), text.replace("Friday", "Friday\nor never"), pollText({ ...POLL, options: ["Monday"] })];
  assert.deepEqual(others.filter(pollIn), []);
});

test("markup in an option is escaped, and is shown as it was typed", () => {
  const options = ["**a** _b_ ~~c~~", "`a` ```", "@channel ＠bob", "\\* \\", "[a](b)", "snake_case a@example.test", "https://example.test/~a_/*"];
  assert.deepEqual(pollIn(pollText({ ...POLL, options })).options.map(unescaped), options);
  const tags = atomsOf(wordsOf(pollText({ ...POLL, options: options.slice(0, 5) })), Infinity, () => true).map(({ tag }) => tag);
  assert.deepEqual(tags.filter((tag) => ["name", "code", "pre", "a"].includes(tag)), []);
});

test("a short update replaces the reactions of one user, and can be repeated", () => {
  const known = [{ emoji: NUMBERS[0], by: ["bob"] }, { emoji: NUMBERS[1], by: ["eve"] }, { emoji: "🎉", by: ["bob", "eve"] }];
  const own = [NUMBERS[1], "🎉", "👍"].map((emoji) => ({ emoji, by: ["bob"] }));
  const expected = [{ emoji: NUMBERS[1], by: ["eve", "bob"] }, known[2], own[2]];
  assert.deepEqual([known, expected].map((all) => withReactionsOf(all, "bob", own)), [expected, expected]);
});
