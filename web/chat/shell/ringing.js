// Rings for a new call in a conversation or a group: with a banner, a sound and a notification.

import { callIn, joinLink } from "../messages/calls.js";
import { home, isQuiet } from "../model/home.js";
import { nameOf } from "../model/people.js";
import { chatNow } from "../session/chat_time.js";
import { t, tc } from "../text/language.js";
import { isolated } from "../text/text.js";
import { button } from "../widgets/dialog.js";
import { $, element } from "../widgets/dom.js";
import { notify } from "./attention.js";
import { open } from "./navigation.js";

// An older call, which arrives after an outage, is an ordinary message.
const FRESH_MS = 60_000;
const RING_S = 30;

/** @type {{seq: number, timer: number, audio: AudioContext} | undefined} */
let ringing;

// Two tones every 3 s. A browser keeps a page silent until the user has touched it.
function sound() {
  const audio = new AudioContext();
  const [tone, volume] = [new OscillatorNode(audio), new GainNode(audio, { gain: 0 })];
  for (let at = 0; at < RING_S; at += 3) {
    tone.frequency.setValueAtTime(660, at).setValueAtTime(880, at + 0.35);
    volume.gain.setTargetAtTime(0.15, at, 0.02).setTargetAtTime(0, at + 0.7, 0.1);
  }
  tone.connect(volume).connect(audio.destination);
  tone.start();
  return audio;
}

/** @param {number} [seq] only if the message with this index rings */
export function stopRinging(seq) {
  if (!ringing || (seq && seq !== ringing.seq)) return;
  clearTimeout(ringing.timer);
  ringing.audio.close();
  ringing = undefined;
  $("ringing").replaceChildren();
}

// The link may be that of the banner, which has to stay until it is followed, or that of the message.
document.addEventListener("click", ({ target }) => target instanceof Element && target.closest(".join") && setTimeout(stopRinging));

/**
 * @param {{sender: string, text: string, seq: number, at: number}} message of somebody else
 * @param {import("../model/rooms.js").Room} room @returns {boolean} whether it rings
 */
export function ringFor({ sender, text, seq, at }, room) {
  const link = callIn(text);
  const isFresh = chatNow() - (room.detailsOf(seq)?.written_ms ?? at) < FRESH_MS;
  if (!link || !isFresh || !room.isConversation || room.notify === "nothing" || isQuiet(home.card)) return false;
  stopRinging();
  const name = isolated(nameOf(sender));
  const title = room.isGroup ? t("{{name}} is calling the group", { name }) : t("{{name}} is calling", { name });
  $("ringing").append(element("b", {}, title), joinLink(link, tc("call", "Join")), button(tc("call", "Decline"), () => stopRinging()));
  ringing = { seq, timer: setTimeout(stopRinging, RING_S * 1000), audio: sound() };
  notify(title, t("Open the chat to join."), room.id, open, seq);
  return true;
}
