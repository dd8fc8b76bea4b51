// Writes what stands around the picture: a violation, and a challenge's goal, hints and result.

import { byId, element } from "../../../projects/src/replay/replay.js";
import { listingOf } from "./threads.js";

/** @typedef {import("./run.js").Story} Story @typedef {import("./run.js").Run} Run @typedef {import("./run.js").Frame} Frame */

const HOW_TO_PLAY = "Click a server, a link or a message to act. Time passes only with Next event and Wait 1 s. ◀ takes a move back.";

/** A violation or a difference takes the place of the legend. @param {Story} story @param {Run} run @param {Frame} frame */
export function showFinding({ goal, recording }, { hasRule }, { violation, difference, solved }) {
  const [finding, isEarly] = [byId("finding"), goal && !hasRule && !solved];
  finding.replaceChildren();
  if (violation) {
    const { property, text } = violation;
    const rule = violation.rule.replace(/^rule .*/, "$& of the Raft project");
    if (isEarly) finding.append(element("b", "The flaw shows, but this is not the goal. "), `${text} That breaks ${rule}: ${property}.`);
    else finding.append(element("b", `Broken: ${property} (${rule}). `), text, recording ? " So the captions may no longer hold.\n" : "");
  }
  if (difference) finding.append(element("b", "Differs: "), difference);
  finding.dataset.sort = violation && !isEarly ? "violation" : "warning";
  finding.hidden = !violation && !difference;
  byId("legend").hidden = !finding.hidden;
}

/** The heading, the text and the sort of the advice. @param {Story} challenge @param {Run} run @param {number} position @param {number} hint From 1, or 0. */
function adviceOf({ hints = [], reason = "" }, { frames, hasRule, isSolution }, position, hint) {
  const { violation, solved, late } = frames[position];
  const question = "Would the same moves do harm with the rule in place?";
  if (solved && isSolution) return ["Solved by the built-in solution. ", question, "hint"];
  if (solved) return ["Solved! ", `Press Share to pass your run on. ${question}`, "success"];
  if (late && !hasRule && !hint) return ["Too late. ", "The chance that the start had prepared has passed. Press ◀ or Start again.", "hint"];
  if (isSolution && position && !hasRule && !hint) return ["The built-in solution. ", "Press Start again to try your own moves.", ""];
  if (!hasRule) return hint ? [`${late ? "Too late: press ◀ or Start again. " : ""}Hint ${hint} of ${hints.length}: `, hints[hint - 1], "hint"] : ["", HOW_TO_PLAY, ""];
  const moves = isSolution ? "the built-in solution" : "the same moves";
  if (position + 1 < frames.length) return ["", `Now the rule is in place, and you see ${moves} again.`, ""];
  const whose = isSolution ? " (built-in solution)" : "";
  return violation ? [`These moves do harm even with the rule${whose}. `, reason, "hint"] : [`No harm this time${whose}. `, reason, "success"];
}

/** @param {Story} story @param {Run} run @param {number} position @param {number} hint */
export function showChallenge(story, run, position, hint) {
  const { goal, removed = "", hints = [], code } = story;
  document.body.dataset.mode = goal ? (run.hasRule ? "repeat" : "challenge") : "story";
  byId("challenges").textContent = goal ? "Next challenge" : "Challenges";
  byId("return").textContent = goal ? "Start again" : "Back to the story";
  const isExplained = Boolean(run.hasRule) && position + 1 === run.frames.length;
  byId("guard").hidden = !(code && isExplained);
  if (!goal) return;
  byId("removed").replaceChildren(element("b", run.hasRule ? "Repaired: " : "The flaw: "), element(run.hasRule ? "s" : "span", removed));
  byId("goal").replaceChildren(element("b", "Goal: "), goal);
  const [heading, text, sort] = adviceOf(story, run, position, hint);
  byId("advice-text").replaceChildren(element("b", heading), text);
  byId("advice").dataset.sort = sort;
  byId("repeat").hidden = !run.frames[position].solved;
  byId("hint").textContent = hint ? (hint < hints.length ? "Next hint" : "First hint") : "Hint";
  if (code) byId("guard").replaceChildren(element("figcaption", `The rule in ${code.file}:${code.marked}`), listingOf(code));
}
