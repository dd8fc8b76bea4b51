// The sentences of the audit trail.

import assert from "node:assert/strict";
import { afterEach, test } from "node:test";
import { sentenceOf } from "../chat/admin/audit_acts.js";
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
