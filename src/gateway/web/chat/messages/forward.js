// The dialog that forwards a message. It posts a link and no copy, so the message keeps its readers, and follows its edits and its deletion.

import { chat } from "../model/state.js";
import { say } from "../shell/notice.js";
import { isolated } from "../text/text.js";
import { Sheet, choice, form, hint, labelled } from "../widgets/dialog.js";
import { element } from "../widgets/dom.js";
import { linkTo } from "./jump.js";
import { send } from "./messaging.js";
import { drafted } from "./quoted.js";

/** @param {string} id of the message's room @param {number} seq */
export function forward(id, seq) {
  const sheet = new Sheet("Forward");
  const rooms = (chat.roster?.sorted ?? []).filter((room) => !room.whyNoWriting && !room.isVisited && (room.isPrivate || chat.session?.isIn(room.id)));
  const titles = Object.fromEntries(rooms.map((room) => [room.id, room.title]));
  const target = Object.assign(choice("room", { "": "Choose a room or a conversation", ...titles }, ""), { required: true, autofocus: true });
  const comment = element("textarea", { name: "comment", dir: "auto", rows: 2 });
  const source = chat.rooms.get(id);
  const isPrivate = source?.isLocked || source?.isConversation;
  sheet.show("Forward", async () => {
    const link = await linkTo(id, seq);
    const post = async () => {
      if (!send(target.value, `${comment.value.trim()}\n${link}`.trim())) throw new Error("Too many messages wait for a server.");
      sheet.dialog.close();
      say(`Forwarded to ${isolated(titles[target.value])}.`);
      return undefined;
    };
    return [
      // A link in the message must not lead away from the dialog.
      Object.assign(drafted(link), { onclick: () => false }),
      hint(isPrivate ? "This message is private. People who cannot read it here get only a link that they cannot open." : ""),
      form({ name: "forward", verb: "Forward", className: "primary" }, [labelled("To", target), labelled("Comment", comment)], post),
    ];
  });
}
