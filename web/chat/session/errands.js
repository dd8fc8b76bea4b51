// Short sessions beside the one of the chat: to log in, to log out, to prove the password, and to deliver what a closed tab has left.
//
// The browser never stores a password. The session that has proven it lets a random token log in for 30 days after its last use, and
// ends. The chat then uses that token, so that a reset or a revocation ends it: src/server/replicated_log/commands/own_login.rs.

import { Connection } from "./connection.js";
import { deviceName } from "./device.js";
import { HOME } from "./dial.js";
import { ofAll } from "../model/memory.js";
import { askOver } from "../model/state.js";
import * as questions from "./questions.js";
import { Session } from "./session.js";
import { hex, partner, randomHex } from "./session_state.js";
import { t } from "../text/language.js";

// How often a change of the login is requested while other changes of accounts get in its way.
const TRIES_MAX = 5;

// A session that also knows the servers of earlier visits: its own may be dead.
export function newSession(life, password, chosen) {
  const session = new Session(life, HOME, password, chosen);
  const { servers, homeId } = ofAll();
  session.servers.learn(servers, homeId, HOME);
  return session;
}

// Runs `session` until `onEvent(event, act)` returns a result, and resolves to that.
function run(session, onEvent, save) {
  return new Promise((resolve) => {
    const act = (step) => connection.do(step);
    const handle = (event) => {
      const result = onEvent(event, act);
      if (!result) return;
      connection.stop();
      resolve(result);
    };
    const connection = new Connection(session, handle, save);
    connection.start();
  });
}

// Handles the events of a session that only asks for `change` of its login. The result is the event with the answer, or "ended".
function changing(session, change) {
  let tries = 0;
  return (event, act) => {
    const isAgain = event.type === "login" && event.isRetryable && tries < TRIES_MAX;
    if (event.type === "online" || event.type === "moved" || isAgain) {
      tries += 1;
      act(session.put(questions.login(change)));
    } else if (event.type === "login" || event.type === "ended") return event;
    return undefined;
  };
}

// A new token and its id, as in src/domain/token.rs. Undefined on a page without TLS, for which the browser computes no hash.
export async function newToken() {
  const digits = randomHex(16);
  const id = await digest("token", digits);
  return id && { text: `rt-${digits}`, id };
}

// The same for the two halves of a webhook, as in src/protocol/content/webhook.rs.
export async function newWebhook() {
  const [digits, salt] = [randomHex(16), randomHex(16)];
  const token = await digest("webhook", digits + salt);
  return token && { secret: `rt-${digits}`, salt, id: await digest("token", token) };
}

// As in src/domain/secret.rs, from and to hexadecimal digits.
async function digest(use, digits) {
  const bits = digits.match(/../g).map((byte) => Number.parseInt(byte, 16));
  const hash = await crypto.subtle?.digest("SHA-256", new Uint8Array([...new TextEncoder().encode(`roundtable session secret, ${use}\0`), ...bits]));
  return hash && hex(new Uint8Array(hash, 0, 16));
}

// Proves `password`; if it is an invitation, `chosen` is the new one. Resolves to {name, token}: what the browser may store in place of
// the password. If the login cannot last, {name, reason} says why. A refusal is {code, reason}; the code STRANDED means no server.
// `factor` has the fields of CLIENT_JOIN for the second factor.
export async function logIn(name, password, chosen, factor) {
  const session = Object.assign(newSession({ name }, password, chosen), { factor });
  const token = await newToken();
  const remember = changing(session, { kind: "remember", token: token?.id, device: deviceName() });
  let known;
  const result = await run(session, (event, act) => {
    if (event.type === "stranded") return { code: "STRANDED" };
    if (event.type === "paused") return event;
    if (event.type === "login" && event.name) {
      known = event.name;
      return undefined;
    }
    if (event.type === "online") {
      // The shared password of `ring` is as random as a token.
      if (session.design === "ring" || /^\s*rt-[0-9a-f]{32}\s*$/i.test(session.password)) return { token: session.password };
      if (!token) return { reason: t("the page does not use https") };
      // An account of the first release may have another name now than the one that its owner types.
      act(session.put(questions.login({ kind: "own" })));
    }
    const answer = remember(event, act);
    return answer?.type === "login" && !answer.reason ? { token: token.text } : answer;
  });
  return { ...result, name: known ?? session.name };
}

// Logs in with `password`, for the requests that need this proof. Resolves to {ask, end, isOpen}, or to a refusal as `logIn` does.
export function prove(name, password, factor) {
  const session = Object.assign(newSession({ name }, password), { factor });
  return new Promise((resolve) => {
    let onEnd;
    const ended = new Promise((resolveEnd) => { onEnd = resolveEnd; });
    const ask = (...request) => Promise.race([askOver(connection, ...request), ended.then((refusal) => Promise.reject(refusal))]);
    const proven = { ask, isOpen: true, end: () => end({ code: "CANCELLED", reason: t("the dialog was closed") }) };
    const end = (refusal) => {
      proven.isOpen = false;
      connection.stop();
      onEnd(refusal);
      resolve(refusal);
    };
    const connection = new Connection(session, ({ type, code = "STRANDED", reason = t("no server can be reached"), asker, content, error }) => {
      if (type === "online") resolve(proven);
      else if (type === "inquiry") (error ? asker.reject : asker.resolve)(error ?? content);
      else if (["stranded", "paused", "ended"].includes(type)) end({ code, reason });
    });
    connection.start();
  });
}

// Revokes `token`. It keeps trying while the page is open.
export function logOut(name, token) {
  const session = newSession({ name }, token);
  return run(session, changing(session, { kind: "forget" }));
}

// Sends the messages in `slot` under the session that wrote them. Resolves to those that were refused, or wait for their files.
export async function deliver(slot, password) {
  const session = newSession(slot.life, password);
  const { unsent } = session;
  for (const room of unsent.rooms) if (!partner(room, session.name)) session.join(room, 0);
  const onEvent = ({ type }) => (type === "ended" || !unsent.isWaiting ? { type } : undefined);
  const { type } = unsent.isWaiting ? await run(session, onEvent, () => slot.save(session.save())) : {};
  if (type === "ended") {
    // The messages wait for the next login.
    slot.release();
    return [];
  }
  slot.discard();
  return unsent.all;
}
