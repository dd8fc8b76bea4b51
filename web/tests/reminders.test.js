// The time that /remind proposes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { reminderIn } from "../chat/text/reminders.js";

// The 6th is a Wednesday.
const january = (day, hour, minute = 0) => new Date(2027, 0, day, hour, minute).getTime();
const NOW = january(6, 14);

test("a time before or after the text is taken out of it", () => {
  for (const [typed, text, at] of [
    ["me tomorrow at 9", "", january(7, 9)],
    ["me tomorrow at 9 to call Bob", "call Bob", january(7, 9)],
    ["me to call Bob tomorrow at 5:30pm", "call Bob", january(7, 17, 30)],
    ["20m tea", "tea", january(6, 14, 20)],
    ["me in an hour: tea", "tea", january(6, 15)],
    ["tea in 2 hours", "tea", january(6, 16)],
    ["17:00 leave", "leave", january(6, 17)],
    ["at 12am backup", "backup", january(7, 0)],
    ["Wednesday bins", "bins", january(13, 9)],
    ["9.30 on monday stand-up", "stand-up", january(11, 9, 30)],
  ]) assert.deepEqual(reminderIn(typed, NOW), { text, at }, typed);
});

test("words that are no time, or only half of one, stay whole", () => {
  for (const typed of ["", "tea", "meet Bob", "3 parcels", "report for Monday", "buy 2 m", "at 25 degrees", "tomorrow evening tea", "tomorrow 9 tea", "1h 30m tea", "todays list"]) {
    assert.deepEqual(reminderIn(typed, NOW), { text: typed, at: undefined }, typed);
  }
});

test("a repetition is understood whole, or stays text", () => {
  for (const [typed, text, weekdays, minute] of [
    ["me to send the report every Monday at 9", "send the report", [1], 540],
    ["every weekday at 9:30pm to lock up", "lock up", [1, 2, 3, 4, 5], 1290],
    ["every Sunday, Tuesday and Friday: run", "run", [2, 5, 7], 540],
    ["stretch every day 14:00", "stretch", [1, 2, 3, 4, 5, 6, 7], 840],
  ]) assert.deepEqual(reminderIn(typed, NOW, true), { text, repeat: { weekdays, minute } }, typed);
  for (const typed of ["report every other Monday at 9", "report at 10 every Monday", "every day at 25 tea", "every Monday evening tea"]) {
    assert.deepEqual(reminderIn(typed, NOW, true), { text: typed, at: undefined }, typed);
  }
  assert.deepEqual(reminderIn("in 2 hours to check every server", NOW, true), { text: "check every server", at: NOW + 7_200_000 });
  assert.deepEqual(reminderIn("tea every Monday at 9", NOW), { text: "tea every Monday at 9", at: undefined });
});
