// The session of the chat page without a server: what it sends again, and what it shows.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Session } from "../chat/session/session.js";
import { Silence } from "../chat/session/silence.js";

// As JSON, in which a field that is undefined does not exist.
const same = (found, wanted) => assert.equal(JSON.stringify(found), JSON.stringify(wanted));
const kinds = (messages) => messages.map(({ type, content }) => (type === "CHAT" ? content : type));
const ack = (to, more) => ({ type: "ACK", sender_id: "n1", message_id: to.message_id, ...more });
const servers = ["n1", "n2"].map((id) => ({ id, address: `${id}:1` }));

// Connects `session` to `address` and returns the JOIN_ROOMs that it sends.
const welcome = (session, address) => {
  const [hello] = session.connected(address, 0).send;
  return session.receive(ack(hello, { sender_id: address.slice(0, 2), content: { design: "raft", servers } }), 0).send;
};
const chat = (id, position, sender = "bob") => ({
  type: "CHAT", sender_id: sender, message_id: id, room_id: "lobby", content: id, timestamp: position, position,
});
// A session in the lobby, which has shown the message "old".
const joined = () => {
  const session = new Session({ name: "ann" }, "n1:1");
  session.join("lobby", 5);
  const [join] = welcome(session, "n1:1");
  same(join.content, { history: 5, unless_replies: true });
  session.receive(ack(join, { content: { history: 1 }, position: 0 }), 0);
  const { events } = session.receive(chat("old", 1), 0);
  same(events.map((event) => [event.type, event.messages.length]), [["history", 1]]);
  return session;
};

test("what has no answer goes out again, in order and under the same id", () => {
  const session = joined();
  const sent = ["a", "b", "c"].map((text) => session.say("lobby", text, 0).send[0]);
  session.receive(ack(sent[0], { position: 2 }), 0);
  session.lost();
  same(session.say("lobby", "d", 0).send, []);
  const [join] = welcome(session, "n2:1");
  same(join.content, { after: 2 });
  const back = session.receive(ack(join, { content: { history: 1 }, position: 2 }), 0);
  same(kinds(back.send), ["b", "c", "d"]);
  same(back.send.slice(0, 2).map((message) => message.message_id), sent.slice(1).map((message) => message.message_id));
  same(back.events.at(-1), { type: "moved", server: "n2", from: "n1", resent: 2 });
});

test("a message is shown once", () => {
  const session = joined();
  session.lost();
  const [join] = welcome(session, "n2:1");
  session.receive(ack(join, { content: { history: 2 }, position: 1 }), 0);
  same(session.receive(chat("old", 1), 0).events, []);
  same(session.receive(chat("new", 2), 0).events.map((event) => event.type), ["message"]);
  same(session.receive(chat("new", 2), 0).events, []);
});

test("a room is replayed until its last missed message has arrived", () => {
  const session = joined();
  session.lost();
  const [join] = welcome(session, "n2:1");
  session.receive(ack(join, { content: { history: 2 }, position: 1 }), 0);
  const course = [2, 3, 4].map((position) => [session.receive(chat(`m${position}`, position), 0).events[0].isMissed, session.isReplaying("lobby")]);
  same(course, [[true, true], [true, false], [false, false]]);
  const [shows] = session.put([{ type: "HEARTBEAT" }, { kind: "probe", flushes: true }]).send;
  same([session.isReplaying("lobby"), kinds(session.receive(ack(shows), 0).events), session.isReplaying("lobby")], [true, ["flushed"], false]);
});

test("a reload goes on with the session and its messages", () => {
  const session = joined();
  session.say("lobby", "kept", 7);
  const life = JSON.parse(JSON.stringify(session.save()));
  const next = new Session(life, "n1:1");
  next.join("lobby", 5);
  const [join] = welcome(next, "n1:1");
  const { send } = next.receive(ack(join, { content: { history: 0 }, position: 1 }), 0);
  same([kinds(send), next.secret, next.connections], [["kept"], session.secret, 2]);
});

test("a refusal names another site by a web address in `site_url`, and never by its words", () => {
  const siteAfter = (content) => {
    const session = new Session({ name: "ann" }, "n1:1");
    const [{ message_id }] = session.connected("n1:1", 0).send;
    const { events } = session.receive({ type: "ERROR", message_id, content: { code: "NOT_ALLOWED", ...content } }, 0);
    return events.find(({ type }) => type === "ended").siteUrl;
  };
  const url = "https://lyon.example.org/";
  const reason = `the account ann belongs to the site lyon; log in at ${url}`;
  same(siteAfter({ reason: "any words", cause: "account_elsewhere", site_url: url }), url);
  same(siteAfter({ reason, cause: "account_elsewhere", site_url: "javascript:void 0" }), undefined);
  same(siteAfter({ reason }), undefined);
});

test("each error has its consequence", () => {
  const session = joined();
  const [{ message_id }] = session.say("lobby", "no", 0).send;
  const error = (code, retryable, id) => ({ type: "ERROR", message_id: id, content: { code, reason: code, retryable } });
  session.receive(error("LIMIT_REACHED", false, message_id), 0);
  same(session.unsent.get(message_id).failure, "LIMIT_REACHED");
  same(kinds(session.retry(message_id, 0).send), ["no"]);
  same(session.receive(error("SERVER_STOPPING", true), 0).next, { move: "SERVER_STOPPING" });
  const [join] = welcome(session, "n2:1");
  same(session.receive(error("BEHIND", true, join.message_id), 0).next, { move: "BEHIND" });
  const [again] = welcome(session, "n1:1");
  const { send } = session.receive(error("BEHIND", true, again.message_id), 0);
  same(send[0].content, { after: 1, accept_gap: true });
  same(session.receive(error("SESSION_MOVED", false), 0).next, { end: "SESSION_MOVED", code: "SESSION_MOVED" });
});

test("what an expired session may have said is not said twice", () => {
  const session = joined();
  session.say("lobby", "perhaps", 0);
  const { secret } = session;
  session.lost();
  session.say("lobby", "surely not", 0);
  const [hello] = session.connected("n2:1", 0).send;
  session.receive({ type: "ERROR", message_id: hello.message_id, content: { code: "SESSION_EXPIRED", reason: "" } }, 0);
  same(session.unsent.in("lobby").map((kept) => kept.failure !== undefined), [true, false]);
  same(session.secret === secret, false);
});

test("private messages need no room, and go on after the last one", () => {
  const session = joined();
  const psst = { ...chat("psst", 7), room_id: "ann+bob" };
  same(session.receive(psst, 0).events.map((event) => [event.type, event.room]), [["message", "ann+bob"]]);
  same(session.receive({ ...psst, room_id: "bob+eve" }, 0).events, []);
  same(kinds(session.say("ann+bob", "yes?", 0).send), ["yes?"]);
  session.lost();
  const [hello] = session.connected("n2:1", 0).send;
  same(hello.content.after, 7);
  const { send } = session.receive(ack(hello, { content: { design: "raft", servers } }), 0);
  same(kinds(send), ["JOIN_ROOM", "yes?"]);
});

test("a removed user does not return by itself", () => {
  const session = joined();
  const kick = { type: "KICK", sender_id: "bob", room_id: "lobby", content: { user: "ann", reason: "noise" } };
  same(session.receive(kick, 0).events.map((event) => event.type), ["changed", "closed"]);
  session.lost();
  same(welcome(session, "n2:1"), []);
});

test("a page that read too slowly connects again, and knows why", () => {
  const session = joined();
  session.receive({ type: "ERROR", content: { code: "SLOW_CONSUMER", reason: "read faster", retryable: true } }, 0);
  const [join] = welcome(session, "n2:1");
  const { events } = session.receive(ack(join, { content: { history: 0 }, position: 1 }), 0);
  same(events.at(-1), { type: "moved", server: "n2", from: "n1", isSlow: true, resent: 0 });
});

test("a new name is requested again and kept, and a topic is not", () => {
  const session = joined();
  const rename = (name) => session.change("RENAME", undefined, { name }).send[0];
  session.receive({ ...rename("ally"), sender_id: "ann" }, 0);
  same(session.say("lobby", "hi", 0).send.length, 1);
  same([session.name, session.mayDelete(session.unsent.in("lobby")[0].id)], ["ally", true]);
  session.change("TOPIC", "lobby", { text: "old" });
  same(kinds(session.lost().events), ["refused"]);
  same(kinds(session.change("TOPIC", "lobby", { text: "plans" }).events), ["refused"]);
  same(kinds(welcome(session, "n2:1")), ["JOIN_ROOM", "RENAME"]);
  session.lost();
  const [hello] = session.connected("n1:1", 0).send;
  session.receive({ type: "ERROR", message_id: hello.message_id, content: { code: "SESSION_EXPIRED", reason: "" } }, 0);
  const { secret } = session;
  same([session.connected("n1:1", 0).send[0].sender_id, session.secret === secret], ["ally", true]);
});

// An account's session in the lobby and in two quiet rooms, which has seen position 7 and lost its connection.
const moving = () => {
  const session = joined();
  session.receive({ type: "PRESENCE", content: {} }, 0);
  const joins = ["tea", "ops"].flatMap((room) => session.join(room, 0).send);
  const barriers = joins.flatMap((join) => session.receive(ack(join, { position: 2 }), 0).send);
  same(kinds(barriers), ["RESUME"]);
  same(session.receive({ ...barriers[0], content: { rooms: ["lobby", "ops", "tea"] }, position: 2 }, 0).send, []);
  session.receive(chat("last", 7), 0);
  session.lost();
  return session;
};
const targets = (messages) => messages.map(({ type, room_id: room, content }) => [type, room, content?.after]);

test("one request resumes the rooms that share a position, and the others are joined", () => {
  const session = moving();
  same(targets(welcome(session, "n2:1")), [["RESUME", undefined, 7]]);
  same(kinds(session.receive(chat("missed", 9), 0).events), ["message"]);
  session.lost();
  const [resume] = welcome(session, "n1:1");
  same([resume.content, session.leave("ops").send, session.say("tea", "hi", 0).send], [{ after: 7 }, [], []]);
  same(session.receive(chat("later", 10), 0).events, []);
  const { send } = session.receive({ ...resume, content: { rooms: ["lobby", "ops", "tea"] }, position: 11 }, 0);
  same(targets(send), [["LEAVE_ROOM", "ops", undefined], ["JOIN_ROOM", "lobby", 9], ["CHAT", "tea", undefined]]);
  same(kinds(session.receive(ack(send[1], { content: { history: 1 }, position: 9 }), 0).events), ["joined", "moved"]);
  same(kinds(session.receive(chat("later", 10), 0).events), ["message"]);
});

test("a reload in a quiet room does not replay the other rooms", () => {
  const session = new Session({ name: "ann" }, "n1:1");
  session.join("lobby", 0);
  const [hello] = session.connected("n1:1", 0).send;
  const [join] = session.receive(ack(hello, { content: { design: "raft", servers, position: 900 } }), 0).send;
  session.receive({ type: "PRESENCE", content: {} }, 0);
  same(targets(session.receive(ack(join, { position: 2 }), 0).send), [["RESUME", undefined, 900]]);
});

test("after a refused RESUME, each room is joined", () => {
  const session = moving();
  const [{ message_id }] = welcome(session, "n2:1");
  const { send } = session.receive({ type: "ERROR", message_id, content: { code: "BEHIND" } }, 0);
  same([targets(send), session.hasMembers], [["lobby", "tea", "ops"].map((room) => ["JOIN_ROOM", room, 7]), true]);
});

test("an unanswered question proves that a server is gone, a silence does not", () => {
  const course = (bytes) => {
    const silence = new Silence(0);
    silence.heard(0);
    for (let now = 500, asked = 0; ; now += 500) {
      const verdict = silence.tick(now, bytes);
      if (verdict === "ask") asked = now;
      if (verdict === "gone") return [asked, now];
    }
  };
  same([course(10), course(null), course(4 * 65_536)], [[2000, 3500], [12_000, 15_000], [2000, 7500]]);
  const slept = new Silence(0);
  same([slept.tick(60_000, 10), slept.tick(60_500, 10)], ["ask", "wait"]);
  const throttled = new Silence(0);
  const verdicts = [throttled.tick(60_000, null), throttled.heard(60_010), throttled.tick(120_000, null), throttled.tick(180_000, null)];
  same(verdicts, ["ask", undefined, "ask", "gone"]);
});

test("a session notices a recovered chat, and an old server names the new address", () => {
  const session = new Session({ name: "ann" }, "n1:1");
  const eventsAfter = (type, content) => {
    session.lost();
    const [{ message_id }] = session.connected("n1:1", 0).send;
    return session.receive({ type, message_id, sender_id: "n1", content }, 0).events;
  };
  const isRecovered = (id) => eventsAfter("ACK", { cluster_id: id }).some(({ type }) => type === "recovered");
  same([undefined, undefined, "b", undefined, "b", "c"].map(isRecovered), [false, false, true, false, false, true]);
  const refusal = { code: "NOT_READY", retryable: true, cause: "superseded", site_url: "https://new.example.org/" };
  const events = [...eventsAfter("ERROR", refusal), ...eventsAfter("ERROR", refusal)];
  same(events.find(({ type }) => type === "paused").newUrl, refusal.site_url);
});

test("a room that ends in many replies is read without them", () => {
  const session = new Session({ name: "ann" }, "n1:1");
  session.join("lobby", 5);
  const [join] = welcome(session, "n1:1");
  const { send } = session.receive(ack(join, { content: { history: 0, left_out: true }, position: 9 }), 0);
  same(send.map(({ type, content }) => [type, content.last, content.without_replies]), [["HISTORY", 5, true]]);
});
