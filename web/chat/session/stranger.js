// A request without a session, to the first server that answers it.

import { ofAll } from "../model/memory.js";
import { HOME, dial } from "./dial.js";
import { translatedRefusal } from "./refusals.js";
import { Servers } from "./session_state.js";
import { t } from "../text/language.js";

/** @typedef {{type: string, content: any}} Answer */

// A server sends heartbeats while a request waits.
const SILENCE_MS = 5000;

/**
 * @param {WebSocket} socket
 * @param {object} request
 * @returns {Promise<Answer | undefined>} undefined if the connection is lost
 */
function exchange(socket, request) {
  return new Promise((resolve) => {
    /** @param {Answer} [answer] */
    const end = (answer) => {
      clearTimeout(timer);
      socket.close();
      resolve(answer);
    };
    let timer = setTimeout(end, SILENCE_MS);
    socket.onclose = () => end();
    socket.onmessage = ({ data }) => {
      clearTimeout(timer);
      timer = setTimeout(end, SILENCE_MS);
      const answer = JSON.parse(data);
      if (answer.type === "ERROR") answer.content = translatedRefusal(answer.content);
      if (answer.message_id === "s" || answer.type === "ERROR") end(answer);
    };
    socket.send(JSON.stringify({ message_id: "s", ...request }));
  });
}

/**
 * Resolves to the content of the answer, with the `address` that gave it. A refusal is {code, reason}, and `isRepeated` if another server
 * was asked before.
 * @param {{type: string, sender_id?: string, content?: object}} request
 * @returns {Promise<any>}
 */
export async function askAnyServer(request) {
  const known = new Servers(HOME);
  known.learn(ofAll().servers, ofAll().homeId, HOME);
  // A proxy may lead to another server the second time.
  const left = [...known.addresses, HOME];
  let refusal = { code: "STRANDED", reason: t("no server can be reached") };
  for (let isRepeated = false; ; isRepeated = true) {
    const [socket, address] = await new Promise((resolve) => dial(new Set(left), (/** @type {unknown[]} */ ...opened) => resolve(opened)));
    if (!socket) return refusal;
    left.splice(left.indexOf(address), 1);
    const answer = await exchange(socket, request);
    if (answer && !answer.content?.retryable) return { ...answer.content, address, isRepeated };
    refusal = answer?.content ?? refusal;
  }
}
