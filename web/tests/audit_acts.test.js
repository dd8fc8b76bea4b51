// The sentences of the audit trail.

import assert from "node:assert/strict";
import { afterEach, test } from "node:test";
import { sentenceOf, sentencesOf } from "../chat/admin/audit_acts.js";
import { useLanguage } from "../chat/text/language.js";

const shown = (act) => sentenceOf(act, { actor: "ann", user: "bob", room: "#plans" }).join("");

afterEach(() => useLanguage("en", undefined, {}));

test("a stored act is translated with its values", () => {
  useLanguage("de", "de", {
    "{{actor}} changed the setting {{setting}} to {{value}}": "{{actor}} setzte {{setting}} auf {{value}}",
    "{{actor}} set the members of the group {{group}} ({{number}})": "{{group}}: {{number}}",
    "{{actor}} deleted {{count}} old messages in {{room}} by retention_one": "{{room}}: eine Nachricht",
    "{{actor}} deleted {{count}} old messages in {{room}} by retention_other": "{{room}}: {{count}} Nachrichten",
  });
  assert.equal(shown("changed the setting motd to go to {user}"), "ann setzte motd auf go to {user}");
  assert.equal(shown("set the members of the group @ops (3)"), "@ops: 3");
  assert.equal(shown("deleted 1 old message in {room} by retention"), "#plans: eine Nachricht");
  assert.equal(shown("deleted 20000 old messages in {room} by retention"), "#plans: 20.000 Nachrichten");
});

test("an act without a translation, and an unknown one, stay English", () => {
  useLanguage("de", "de", {});
  assert.equal(shown("invited {user} to {room}"), "ann invited bob to #plans");
  assert.equal(shown("praised {user} in {room}"), "ann praised bob in #plans");
});

test("a record is drawn by its keys, and by its phrase only if it has none that the page knows", () => {
  const drawn = (record) => sentencesOf(record, () => ({ actor: "ann", user: "bob", room: "#plans" })).map((parts) => parts.join(""));
  const states = ["ann set #plans to be private", "ann set #plans to be archived"];
  assert.deepEqual(drawn({ act: "reworded", keys: ["set_private", "set_archived"] }), states);
  assert.deepEqual(drawn({ act: "set {room} to be private, archived" }), states);
  assert.deepEqual(drawn({ act: "reworded", keys: ["deleted_by_retention"], values: { count: "1" } }), ["ann deleted 1 old message by retention"]);
  assert.deepEqual(drawn({ act: "praised {user}", keys: ["praised"] }), ["ann praised bob"]);
});
