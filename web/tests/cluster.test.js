// The arrows and the words of the cluster's page.

import assert from "node:assert/strict";
import { test } from "node:test";
import { headline, situationOf } from "../cluster/situation.js";
import { Story, meaningOf } from "../cluster/story.js";

test("an arrow points down although its message seems to arrive before it was sent, and a lost message keeps its direction", () => {
  const story = new Story(() => {});
  const at = performance.now() - 200;
  for (const id of ["n1", "n2"]) Object.assign(story.line(id), { link: "up", linkAt: at });
  const chat = { type: "CHAT", say: "hello" };
  story.hear({ ...chat, at, node: "n2", kind: "receive", peers: ["n1"], frame: "n1:1" });
  story.hear({ ...chat, at: at + 1, node: "n1", kind: "send", peers: ["n2"], frame: "n1:1" });
  story.hear({ ...chat, at: at + 9, node: "n1", kind: "send", peers: ["n2"], frame: "n1:2" });
  story.release();
  story.release(at + 10000);
  assert.deepEqual(story.arrows.map(({ from, to, towards }) => (to ? to.place > from.place : towards.id)), [true, "n2"]);
});

test("the banner says who leads, and what is broken", () => {
  // A server is written as its id, its state, its term, and the servers that it takes for alive.
  const banner = (...servers) => headline(situationOf(servers.map((server) => {
    const [id, state, term, live] = server.split(" ");
    return { id, state, term, leader: "", link: state === "DOWN" ? "down" : "up", linkAt: -Infinity, view: live && { live: live.split(",") } };
  }))).text;
  assert.equal(banner("n1 FOLLOWER 2 n1,n2", "n2 LEADER 2 n1,n2", "n3 DOWN 0"), "n2 leads in term 2. n3 is dead.");
  assert.equal(banner("n1 FOLLOWER 2 n1,n2", "n2 LEADER 2 n1,n2", "n3 LEADER 1 n3"), "2 leaders: n2 in term 2 and n3 in term 1. The network is split: n1 n2 | n3.");
  assert.equal(banner("n1 FOLLOWER 2 n1,n2", "n2 LEADER 2 n1,n2,n3", "n3 FOLLOWER 2 n2,n3"), "n2 leads in term 2. The link n1\u2013n3 is cut.");
  assert.equal(banner("n1 ELECTION_IN_PROGRESS 2 n1,n2", "n2 LOOKING 2 n1,n2"), "No leader: n1 campaigns.");
  assert.equal(banner("n1 DOWN 0", "n2 DOWN 0"), "This browser reaches no server.");
});

test("the arrow of a probe names its candidate, and that of a reply has no words", () => {
  const meaning = (say) => JSON.parse(JSON.stringify(meaningOf({ type: "ELECTION", node: "n1", say })));
  assert.deepEqual(meaning("probe, d 2, id n4, k 2, toward left"), { text: "n4 2/4", candidate: "n4", phase: "2" });
  assert.deepEqual(meaning("reply, d 1, id n4, k 0, toward left"), { text: "", isReply: true });
});
