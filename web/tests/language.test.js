// Choosing a language, and translating texts, refusals and stored notices.

import assert from "node:assert/strict";
import { afterEach, test } from "node:test";
import "./browser_globals.js";
import { action, asReminder, withQuote } from "../chat/messages/commands.js";
import { translatedWordsOf } from "../chat/messages/notices.js";
import { people } from "../chat/model/people.js";
import { shownDeviceName } from "../chat/session/device.js";
import { translatedRefusal } from "../chat/session/refusals.js";
import { asSentence, formatList, formatNames, language, t, tc, tn, tParts, useLanguage } from "../chat/text/language.js";
import { bestLanguage, localeFor } from "../chat/text/language_tags.js";

const same = assert.deepEqual;
const use = (tag, texts = {}) => useLanguage(tag, tag, texts);
const replies = (count) => tn("{{count}} reply", "{{count}} replies", { count });

afterEach(() => use("en"));

test("a regional variant falls back to its language, but not to another script", () => {
  const offered = ["en", "de", "pt-BR", "zh-Hans", "ar"];
  const wishes = { "de-AT": "de", DE: "de", "pt-PT": "pt-BR", "zh-CN": "zh-Hans", zh: "zh-Hans", "zh-TW": undefined, "zh-HK": undefined, "de-!": undefined, "": undefined };
  for (const [wish, expected] of Object.entries(wishes)) same(bestLanguage([wish], offered), expected, wish);
  same(bestLanguage(["fi", "zh-TW", "de-CH", "en"], offered), "de");
  same(bestLanguage(["pt-PT"], ["pt-BR", "pt-PT"]), "pt-PT");
});

test("a bare language means the script and the region that the browser has named first", () => {
  const offered = ["en", "es", "zh-Hans"];
  same([["zh-TW", "zh", "en-US", "en"], ["zh-HK", "zh"], ["zh-TW", "zh-CN"], ["zh", "zh-TW"]].map((wishes) => bestLanguage(wishes, offered)), ["en", undefined, "zh-Hans", "zh-Hans"]);
  same([localeFor("es", ["en", "es-MX", "es"]), localeFor("zh-Hans", ["zh-TW"]), localeFor("de", [])], ["es-MX", "zh-Hans", "de"]);
});

test("a missing or empty translation appears in English", () => {
  use("de", { Cancel: "Abbrechen", Close: "", Archive_verb: "Archivieren" });
  same([t("Cancel"), t("Close"), t("constructor"), tc("verb", "Archive"), tc("noun", "Archive")], ["Abbrechen", "Close", "constructor", "Archivieren", "Archive"]);
  same([1, 2, 12_000].map(replies), ["1 reply", "2 replies", "12.000 replies"]);
});

test("Arabic has six plural forms, and a value keeps its direction", () => {
  const forms = ["zero", "one", "two", "few", "many", "other"];
  use("ar", Object.fromEntries(forms.map((form) => [`{{count}} replies_${form}`, form])));
  same([0, 1, 2, 3, 11, 100].map(replies), forms);
  same([language.isRightToLeft, t("in {{room}}", { room: "#lobby" })], [true, "in \u2068#lobby\u2069"]);
});

test("a fraction stays in the language if Weblate has omitted its plural form", () => {
  for (const [tag, last] of [["pl", "many"], ["ru", "many"], ["uk", "many"], ["cs", "other"]]) {
    use(tag, Object.fromEntries(["one", "few", last].map((form) => [`{{count}} replies_${form}`, form])));
    same([1, 2, 5, 1.5].map(replies), ["one", "few", last, "few"], tag);
  }
});

test("a value is inserted as it is", () => {
  use("de", { "{{a}} and {{b}}": "{{b}} und {{a}}" });
  same(t("{{a}} and {{b}}", { a: "$& $1", b: "{{a}}" }), "{{a}} und $& $1");
  const node = document.createElement("b");
  same(tParts("{{a}} and {{b}}", { a: node, b: "<i>" }), ["<i>", " und ", node]);
});

test("lists follow the language", () => {
  same([formatList(["a", "b"], "disjunction"), formatNames(["a", "b", "c"]), formatNames(["a", "b", "c"], 2)], ["a or b", "a, b, c", "a, b and 1 more"]);
  use("ja");
  same(formatNames(["a", "b", "c"]), "a、b、c");
  use("de", { "{{names}} and {{count}} more_other": "{{names}} und {{count}} weitere" });
  same(formatNames(["a", "b", "c", "d"], 2), "a, b und 2 weitere");
});

test("a translated reason gets no second full stop", () => {
  use("ja", { "Not sent: {{reason}}.": "未送信: {{reason}}。" });
  same(["満員です。", "満員です"].map((reason) => t("Not sent: {{reason}}.", { reason })), ["未送信: 満員です。", "未送信: 満員です。"]);
  same(["満員です。", "it is full"].map(asSentence), ["満員です。", "It is full."]);
});

test("a refusal is translated by its key", () => {
  const refusal = { reason: "wait 2 s", text: { key: "wait {{count}} seconds", values: { count: 2 } } };
  same(translatedRefusal(refusal), refusal);
  use("de", { "wait {{count}} seconds_other": "Warte {{count}} Sekunden.", "the room is archived": "Der Raum ist archiviert." });
  same(translatedRefusal(refusal).reason, "Warte 2 Sekunden.");
  same(translatedRefusal({ reason: "it is new", text: { key: "unknown", values: {} } }).reason, "it is new");
  same(translatedRefusal({ ...refusal, reason: "wait 2 s (--pause); ask the operator", plain_reason: "wait 2 s" }).reason, "Warte 2 Sekunden. (--pause)");
  same(translatedRefusal({ reason: "the room is archived" }).reason, "Der Raum ist archiviert.");
});

test("stored notices are translated, and a person's own words are not", () => {
  use("de", {
    "set the topic: {{topic}}": "Thema: {{topic}}",
    "(forwarded message)": "(weitergeleitet)",
    "The message from {{name}}": "Die Nachricht von {{name}}",
    "Not sent to {{room}}: {{reason}}.": "Nicht an {{room}} gesendet: {{reason}}.",
    "the room is archived": "Der Raum ist archiviert.",
    "Your scheduled message was sent to {{room}}, but:": "An {{room}} gesendet, aber:",
    "{{mention}} is not notified: not in the room.": "{{mention}} ist nicht im Raum.",
    "{{browser}} on {{system}}": "{{browser}} unter {{system}}",
  });
  people.accounts.set("bob", { name: "bob" });
  const notices = [
    ["\u0001TOPIC tea\u0001", "Thema: tea"],
    [withQuote("reference", ""), "(weitergeleitet)"],
    [asReminder("The message from bob"), "Die Nachricht von bob"],
    [asReminder("Not sent to #plans: the room is archived.\n\nHello"), "Nicht an #plans gesendet: Der Raum ist archiviert.\n\nHello"],
    [asReminder("Your scheduled message was sent to #plans, but:\n- @bob is not notified: not in the room"), "An #plans gesendet, aber:\n• @bob ist nicht im Raum."],
  ];
  for (const [text, expected] of notices) same(translatedWordsOf(text), expected);
  same(translatedWordsOf(action("set the topic: tea")), "set the topic: tea");
  for (const words of ["(forwarded message)", "The message from bob"]) same(translatedWordsOf(words), words);
  for (const words of ["The message from bob is urgent", "Not sent to @bob: the invoice.\n\nAsk why"]) same(translatedWordsOf(asReminder(words)), words);
  same(["Firefox on Linux", "Bot on duty"].map(shownDeviceName), ["Firefox unter Linux", "Bot on duty"]);
});
