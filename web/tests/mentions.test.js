// Chosen mentions in a field, and whom a typed name means.

import assert from "node:assert/strict";
import { test } from "node:test";
import "./browser_globals.js";
import { isCommand, parse } from "../chat/messages/commands.js";
import { people } from "../chat/model/people.js";
import { chosenIn, chosenText, deletedAt, mentionsIn, remainsOf, shownOf, typedMentionsIn, wireOf, withChosen } from "../chat/text/chosen.js";
import { toggled } from "../chat/text/editing.js";
import { BOLD } from "../chat/text/pieces.js";
import { fitsOf } from "../chat/text/typed_names.js";

const SHOWN = { anna: "Anna Kowalski", berg: "Anna Berg", "kim-a": "Kim Lee", "kim-b": "Kim Lee", jg: "Jürgen Groß", li: "李雷", hugo: "Hugo Roth", h2: "Hugo Boss", odd: "a`b *c* @anna" };
const PEOPLE = Object.entries(SHOWN).map(([name, shown]) => ({ name, display_name: shown, disabled: name === "hugo" }));
const labelOf = (user) => SHOWN[user] ?? user;
const [ANNA, KIM, ODD] = ["anna", "kim-b", "odd"].map((user) => chosenText(user, labelOf(user)));
const visible = (text) => text.replace(/\p{Default_Ignorable_Code_Point}/gu, "");

test("the writer sees the name, and the servers get the exact user name", () => {
  assert.equal(visible(`ask ${KIM}, please`), "ask @Kim Lee, please");
  assert.equal(shownOf(`ask ${KIM}, ${KIM.slice(6)}`), "ask @Kim Lee, Lee", "other programs get what the writer sees");
  assert.equal(wireOf(`${ANNA} Berg, **${KIM}**s ${ODD}`), "@anna\u2005Berg, **@kim-b\u200a**s @odd\u200a");
  assert.equal(wireOf(`a ${ANNA} b`, 2, 2 + ANNA.length), "@anna\u200a");
  assert.equal(wireOf(`${KIM.slice(6)} and ${ANNA.slice(0, 6)}`), "Lee and @Anna", "no invisible rest of a broken mention is sent");
  const text = `${ODD} and ${KIM}`;
  assert.equal(wireOf(toggled({ text, from: 0, to: text.length }, BOLD).text), "**@odd\u2005and @kim-b\u200a**");
});

test("in code, a link or a word, a chosen name is text", () => {
  for (const text of [`\`${KIM}\``, `\`\`\`\n${KIM} \n\`\`\``, `[${KIM}](https://a.example)`, `mail${KIM}`, `\\${KIM}`]) {
    assert.deepEqual([wireOf(text), mentionsIn(text)], [visible(text), []], text);
  }
  const text = `@Jü \`@a\` ${ODD} a@b.example \\@c https://a.example/@d ＠李`;
  assert.deepEqual(typedMentionsIn(text).map((at) => text[at]), ["J", "李"]);
});

test("a stored or copied text gets its names back", () => {
  const reading = { isKnown: (name) => name in SHOWN, shownAt: (rest) => (/^anna berg/i.test(rest) ? { ids: ["berg"], chars: 9 } : undefined) };
  const stored = "@anna\u2005Berg, @kim-b. @anna berg `@anna\u2005` @nobody";
  assert.equal(withChosen(stored, labelOf, reading), `${ANNA} Berg, ${KIM}. @anna berg \`@anna\u2005\` @nobody`);
  assert.equal(withChosen(stored, labelOf), `${ANNA} ${stored.slice(6)}`);
  assert.equal(withChosen(ODD, labelOf, reading), ODD);
  assert.deepEqual(chosenIn(withChosen(wireOf(`${KIM}${ANNA} x`), labelOf)).map(({ user }) => user), ["kim-b", "anna"]);
});

test("a mention is deleted as a whole", () => {
  const text = `a ${KIM}, b`;
  const end = 2 + KIM.length;
  assert.deepEqual(deletedAt(text, end, "deleteContentBackward"), { from: 2, to: end });
  assert.deepEqual(deletedAt(text, 2, "deleteContentForward"), { from: 2, to: end });
  assert.deepEqual(deletedAt(text, end + 2, "deleteWordBackward"), { from: 2, to: end + 2 });
  assert.deepEqual([deletedAt(text, end + 1, "deleteContentBackward"), deletedAt(text, end + 3, "deleteWordBackward"), deletedAt(text, end, "insertText")], [undefined, undefined, undefined]);
  assert.deepEqual(remainsOf(text, `a ${KIM.slice(0, -1)}, b`, end - 1), { from: 2, to: end - 1 });
  assert.equal(remainsOf(text, "a , b", 2), undefined);
});

test("a typed name fits those whom the servers would not find", () => {
  for (const [typed, wanted] of [
    ["Jürgen, hi", "jg 6"], ["juergen", "jg 7"], ["Groß.", "jg 4"], ["Jurgen Gross hi", "jg 12"], ["Jürgen\nGroß", "jg 6"], ["Kowalski's", "anna 8"],
    ["Kim hi", "kim-a 3,kim-b 3"], ["kim.lee hi", "kim-a 7,kim-b 7"], ["Hugo hi", ""], ["Boss", "h2 4"], ["Roth", ""], ["Hugo Roth", ""],
    ["Jürgen Groß hi", ""], ["anna hi", ""], ["Anna hi", "anna 4,berg 4"], ["Anna\u2005hi", ""], ["Anna Kowalski", ""], ["JG hi", ""], ["anna berg", ""], ["李雷请看", ""], ["Jürg", ""], ["Jürgens", ""], ["kim.example.org", ""], ["kim\u2005Lee", ""], ["", ""],
    ["Boss/core", ""], ["Boss(", ""], ["Boss=1", ""], ["Boss::new", ""], ["Boss+1@a.example", ""], ["Boss: look", "h2 4"], ["Boss/@Anna", "h2 4"], ["Bossさん", "h2 4"],
  ]) assert.equal(fitsOf(typed, PEOPLE, (name) => name in SHOWN).map(({ user, length }) => `${user} ${length}`).join(), wanted, typed);
});

test("no display name takes a command away from a chosen person", () => {
  for (const person of PEOPLE) people.accounts.set(person.name, person);
  assert.deepEqual(parse(wireOf(`/msg ${ANNA} Berg has called`)), { to: "anna", text: "Berg has called" });
  assert.deepEqual(parse("/msg Anna Berg has called").rivals, ["anna", "berg"]);
  assert.equal(isCommand(`${ANNA} /msg bob psst`), true);
});
