// The card above the messages that welcomes a newcomer, and offers rooms to join.

import { drawFirstSteps } from "./first_steps.js";
import { home } from "../model/home.js";
import { labelOf, sizeOf } from "../model/directory.js";
import { $, element, write } from "../widgets/dom.js";
import { open } from "./navigation.js";
import { nameOf, people } from "../model/people.js";
import { chat } from "../model/state.js";
import { t, tc } from "../text/language.js";
import { isolated } from "../text/text.js";

const OFFERED_MAX = 3;

let shown = "";

/** @param {import("../model/directory.js").Entry} entry */
function offer(entry) {
  const { room_id: id, description } = entry;
  const about = element("small", {}, [sizeOf(entry), description && isolated(description)].filter(Boolean).join(" · "));
  const join = element("button", { type: "button", onclick: () => open(id) }, element("b", {}, `#${labelOf(id)}`), about, element("span", {}, tc("room", "Join")));
  return element("li", {}, join);
}

export function showGreeting() {
  const { roster, rooms, session } = chat;
  $("greeting").hidden = !roster?.offered;
  if (!roster?.offered || !session) return;
  const offered = roster.offered.filter(({ room_id: id }) => !rooms.has(id)).slice(0, OFFERED_MAX);
  const advice = offered.length > 0 ? t("Your colleagues talk in these rooms, too.") : t("Say hello. New rooms of your team appear in the directory.");
  const name = isolated(nameOf(session.name));
  write("greeting-title", home.team ? t("Welcome to {{team}}, {{name}}!", { team: isolated(home.team), name }) : t("Welcome, {{name}}!", { name }));
  const hasSteps = drawFirstSteps();
  write("greeting-text", people.isRestricted ? t("You see the rooms to which you are invited.") : hasSteps ? t("Set up the chat for your team.") : advice);
  $("greeting-all").hidden = people.isRestricted || (hasSteps && offered.length === 0);
  $("greeting-notify").hidden = $("notifications").hidden || $("notifications").ariaPressed === "true";
  write("greeting-profile", people.accounts.get(session.name)?.display_name ? t("Add your photo") : t("Add your name and photo"));
  $("greeting-profile").hidden = Boolean(home.card.photo);
  const state = JSON.stringify(offered);
  if (state !== shown || !$("greeting-rooms").firstChild) $("greeting-rooms").replaceChildren(...offered.map(offer));
  shown = state;
}
