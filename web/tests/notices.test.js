// The reminders that servers write. A test in src/protocol/content/notice.rs shows that the servers write these cases.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import "./browser_globals.js";
import { asReminder } from "../chat/messages/commands.js";
import { translatedWordsOf } from "../chat/messages/notices.js";
import { useLanguage } from "../chat/text/language.js";

const read = (path) => JSON.parse(readFileSync(new URL(path, import.meta.url), "utf8"));
const CASES = read("../../tests/notices.json");
const fired = (tag, text) => `\u0001TAGS +roundtable/reminder;${tag}\u0001${text}`;

useLanguage("de", "de", read("../languages/de.json"));

test("the page words each notice from its key, and understands its English text in the same way", () => {
  for (const { notice, text, tag } of CASES) {
    const shown = translatedWordsOf(asReminder(text));
    assert.doesNotMatch(shown, /sent|notif/, text);
    assert.equal(shown.endsWith("\n\nHello"), text.endsWith("\n\nHello"));
    const reworded = `Reworded: ${text}`;
    assert.equal(translatedWordsOf(fired(tag, reworded)), shown);
    assert.equal(translatedWordsOf(asReminder(reworded, notice)), shown);
  }
});

test("with an unknown or damaged notice, the text stays as it is", () => {
  for (const value of ["", "{", "null", '{"key":"later"}', '{"key":"missed_mentions","missed":[7]}', '{"key":"not_sent","reason":"unknown"}']) {
    assert.equal(translatedWordsOf(fired(`+roundtable/notice=${value}`, "One.\n\nTwo")), "One.\n\nTwo");
  }
});

test("the values of a refusal fill its translation", () => {
  const notice = { key: "not_sent", room: "#a", reason: 'you are banned from "{{room_id}}"', values: { room_id: "plans" } };
  assert.match(translatedWordsOf(asReminder("Not sent.\n\nHello", notice)), /^Nicht an #a gesendet: .*plans.*\n\nHello$/);
});
