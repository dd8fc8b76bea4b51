// By which spellings people find a name.

import assert from "node:assert/strict";
import { test } from "node:test";
import "./browser_globals.js";
import { people } from "../chat/model/people.js";
import { folded, hasPart } from "../chat/text/text.js";

test("a name is found in the usual spellings of its letters", () => {
  const found = [["Łukasz", "lukasz"], ["Lukasz", "Łuk"], ["Müller", "mueller"], ["Müller", "muller"], ["Mueller", "Müller"], ["Søren Ågård", "soeren aagaard"], ["Groß", "gross"], ["Samuel", "el"]];
  for (const [name, typed] of found) assert.ok(hasPart(name, typed), `${typed} in ${name}`);
  assert.ok(!hasPart("John", "joe"));
  assert.equal(folded("Samuel Þór"), "samuel thor");
});

test("suggestions have the people in any spelling", () => {
  for (const [name, shown] of [["u1", "Łukasz Müller"], ["u2", "Anna Mueller"], ["u3", "Mia"]]) people.accounts.set(name, { name, display_name: shown });
  const names = (typed) => people.find(typed).map(({ name }) => name);
  assert.deepEqual(["lukasz", "mueller", "Müll"].map(names), [["u1"], ["u2", "u1"], ["u2", "u1"]]);
});
