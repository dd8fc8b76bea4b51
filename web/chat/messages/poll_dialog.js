// The dialog that posts a poll.

import { t } from "../text/language.js";
import { isolated } from "../text/text.js";
import { Sheet, choice, form, hint, labelled } from "../widgets/dialog.js";
import { element } from "../widgets/dom.js";
import { send } from "./messaging.js";
import { NUMBERS, pollText } from "./polls.js";

/** @param {string} text */
const oneLine = (text) => text.replace(/[\s\p{Cc}]+/gu, " ").trim();

/** @param {import("../model/rooms.js").Room} room @param {() => void} onPosted @param {string} [words] the question */
export function startPoll({ id, title }, onPosted, words = "") {
  const sheet = new Sheet(t("Start a poll"));
  const question = element("input", { name: "question", dir: "auto", autocomplete: "off", required: true, maxLength: 300, autofocus: !words, value: oneLine(words) });
  const options = element("textarea", { name: "options", dir: "auto", rows: 5, required: true, maxLength: 1000, autofocus: Boolean(words) });
  const choices = choice("choices", { one: t("One option"), several: t("Several options") }, "one");
  const post = async () => {
    const poll = { question: oneLine(question.value), options: options.value.split("\n").map(oneLine).filter(Boolean), allowsSeveral: choices.value === "several" };
    const count = poll.options.length;
    if (!poll.question || count < 2 || count > NUMBERS.length || new Set(poll.options).size < count) throw new Error(t("A poll needs a question, and 2 to 10 different options."));
    if (!send(id, pollText(poll), { preview: null })) throw new Error(t("Too many messages wait for a server."));
    sheet.dialog.close();
    onPosted();
    return undefined;
  };
  const fields = [labelled(t("Question"), question), labelled(t("Options, one per line"), options), labelled(t("Each person may choose"), choices)];
  const about = hint(t("Votes are not secret: everybody who can read {{room}} sees who chose what.", { room: isolated(title) }));
  sheet.show(t("Start a poll"), () => [about, form({ name: "poll", verb: t("Send"), className: "primary" }, fields, post)]);
}
