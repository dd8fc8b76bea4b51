// Opens WebSockets to servers. An address is `host:port`; that of the page's own server also has the path under which a proxy serves it.

import { ofAll } from "../model/memory.js";
import { after } from "./clock.js";
import { t } from "../text/language.js";

// Only for opening the connection: a server may delay its welcome by 5 s.
const OPEN_MS_MAX = 5000;
// The next address is tried after this time, while the earlier ones may still answer.
const STAGGER_MS = 300;

export const HOME = location.host + new URL(".", location.href).pathname.slice(0, -1);

const socketTo = (address) => new WebSocket(`${location.protocol === "https:" ? "wss" : "ws"}://${address}/ws`);

// For a user who returns, the first connection opens while the rest of the page starts.
const early = ofAll().stays ? [socketTo(HOME)] : [];
after(OPEN_MS_MAX, () => early.pop()?.close());

// Calls `done` with the open socket, or with undefined. Returns a function that gives the attempt up.
function open(address, done) {
  let socket;
  try {
    socket = address === HOME && early[0]?.readyState <= WebSocket.OPEN ? early.pop() : socketTo(address);
  } catch {
    // The address that a server announced may be invalid.
    return after(0, done);
  }
  const settle = () => {
    cancelTimer();
    socket.onopen = socket.onerror = socket.onclose = null;
  };
  const giveUp = () => {
    settle();
    socket.close();
  };
  const fail = () => {
    giveUp();
    done();
  };
  const cancelTimer = after(OPEN_MS_MAX, fail);
  // For an address that the page's policy forbids, Chromium reports only `error`.
  socket.onerror = socket.onclose = fail;
  socket.onopen = () => {
    settle();
    done(socket);
  };
  if (socket.readyState === WebSocket.OPEN) queueMicrotask(() => socket.onopen?.());
  return giveUp;
}

// Tries `addresses` in their order, so that one that never answers delays the next by only a moment. Calls `done(socket, address)` for the
// first that opens, or `done()` if none does. Returns a function that gives up.
export function dial(addresses, done) {
  const waiting = [...addresses];
  const attempts = new Map();
  let cancelTimer = () => {};
  const giveUp = () => {
    cancelTimer();
    for (const stop of attempts.values()) stop();
  };
  const tryNext = () => {
    cancelTimer();
    const address = waiting.shift();
    if (address === undefined) {
      if (attempts.size === 0) done();
      return;
    }
    cancelTimer = after(STAGGER_MS, tryNext);
    const ended = (socket) => {
      attempts.delete(address);
      if (!socket) return tryNext();
      giveUp();
      done(socket, address);
    };
    attempts.set(address, open(address, ended));
  };
  tryNext();
  return giveUp;
}

// Resolves to whether this browser can open a connection to `address`.
export async function isReachable(address) {
  const socket = await new Promise((resolve) => open(address, resolve));
  socket?.close();
  return socket !== undefined;
}

// Requests the status from the page's server, without a session. `answer` is called at most once.
export function askStatus(answer) {
  open(HOME, (socket) => {
    if (!socket) return;
    socket.onmessage = ({ data }) => {
      socket.close();
      answer(JSON.parse(data).content);
    };
    socket.send('{"message_id":"s","type":"STATUS"}');
  });
}

// A browser does not tell why a WebSocket failed. So this asks the same address by HTTP, and resolves to a sentence about a wrong setting,
// or to "" if the server does not answer that either.
export async function whyNoSocket() {
  try {
    // A request to the page's own server has no header Origin, unlike a WebSocket.
    const answer = await fetch("ws", { headers: { "X-Page-Origin": location.origin }, signal: AbortSignal.timeout(OPEN_MS_MAX) });
    const isOfServer = [403, 426].includes(answer.status) && answer.headers.get("Content-Type")?.startsWith("text/plain");
    if (isOfServer) return `${t("No connection to the chat.")} ${(await answer.text()).trim()}`;
    if (answer.status < 500) return t("No connection to the chat. A proxy answers with the status {{status}} in place of the server.", { status: String(answer.status) });
  } catch {
    // No answer.
  }
  return "";
}
