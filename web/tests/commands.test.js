// Which typed lines are commands. The terminal's client is held to the same table.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import "./browser_globals.js";
import { actionOf, asTyped, parse, split } from "../chat/messages/commands.js";

const { commands, texts } = JSON.parse(readFileSync(new URL("../../tests/typed_lines.json", import.meta.url)));

test("a line that begins with a command is not sent by mistake", () => {
  assert.deepEqual(["/usr/bin", "//me", "hi"].map((line) => parse(line).text), ["/usr/bin", "/me", "hi"]);
  assert.deepEqual(actionOf(parse("/me waves").text), "waves");
  assert.deepEqual(parse("/msg @Bob are you in?"), { to: "bob", text: "are you in?" });
  assert.deepEqual(parse("/kick bob noise"), { type: "KICK", content: { user: "bob", reason: "noise" } });
  assert.deepEqual(["/mgs bob x", "/op", "/me", "/topic"].map((line) => parse(line).wrong !== undefined), [true, true, true, true]);
});

test("each command of the table is split into its word and the rest", () => {
  assert.deepEqual(commands.map(([line]) => split(line)), commands.map(([, word, rest]) => ({ word, rest })));
});

test("each text of the table is edited as it was typed", () => {
  assert.deepEqual(texts.map(([, text]) => asTyped(text)), texts.map(([line]) => line));
});
